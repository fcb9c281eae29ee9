//! The connection `talos`: a node of Talos Linux as a host, reached by the user's own `talosctl`.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use schemars::JsonSchema;
use serde::Deserialize;
use tune_api::{Api, Failure as _};
use tune_core::activation::Activation;
use tune_core::connection::ConnectionKind;
use tune_core::contract::{
    ActivationRequest, Batch, Connection, ConnectionError, Connector, KeyRequest, Kind, Outcome, Pending, ReadRequest,
    Sent, TargetStatus,
};
use tune_core::item::ItemKey;
use tune_core::path::AttributePath;
use tune_core::problem::{Explanation, Problem};
use tune_core::reading::HostReading;
use tune_core::resource::{Host, Transport};
use tune_core::schema::KindSchema;
use tune_core::source::{Command, CommandOutput, Tunnel};
use tune_core::text::visible;
use tune_core::value::Value;

use crate::codes::{BAD_HOST, NO_SHELL, OF_NODES};
use crate::node::TalosNode;
use crate::talosctl::{Slots, Talosctl};

/// The word after `connection` in a `host` block.
pub(crate) const TALOS: &str = "talos";

/// A node of Talos Linux. It is reached by `talosctl`, which must be on PATH, and has no shell.
#[derive(Debug, Deserialize, JsonSchema)]
#[schemars(title = "talos")]
#[serde(deny_unknown_fields)]
#[expect(dead_code, reason = "`Talosctl` reads them")]
struct Attributes {
    /// The IP address or the name of the node, as the control planes know it.
    address: String,
    /// The path of the talosconfig, relative to the folder of the configuration. By default `talosctl` finds it itself: in
    /// the variable TALOSCONFIG, and in `~/.talos/config`.
    talosconfig: Option<String>,
    /// The context in the talosconfig, if it is not the current one.
    context: Option<String>,
    /// The control planes through which the node is reached, if they are not those of the context.
    endpoints: Option<Vec<String>>,
}

/// The connection `talos`.
#[derive(Debug)]
struct Talos {
    schema: KindSchema,
    folder: PathBuf,
    kind: Arc<dyn Kind>,
    slots: Slots,
}

/// Returns the connection; a talosconfig lies below `folder`, the configuration's, unless its path is absolute.
pub fn connection(folder: &Path) -> Arc<dyn ConnectionKind> {
    let schema = KindSchema::of::<Attributes>(TALOS);
    Arc::new(Talos { schema, folder: folder.to_owned(), kind: crate::kind(folder), slots: Slots::default() })
}

impl Connector for Talos {
    fn connect(&self, host: &Host) -> Arc<dyn Connection> {
        let nothing = BTreeMap::new();
        let attributes = match &host.transport {
            Transport::Registered(registered) => &registered.attributes,
            _ => &nothing,
        };
        let talosctl = Talosctl::new(attributes, &self.folder, self.slots.clone());
        Arc::new(Reached { api: Api::new(TalosNode::new(talosctl.clone(), Arc::clone(&self.kind))), talosctl })
    }
}

impl ConnectionKind for Talos {
    fn schema(&self) -> &KindSchema {
        &self.schema
    }

    fn explanations(&self) -> &'static [Explanation] {
        OF_NODES
    }

    fn check(&self, attributes: &BTreeMap<String, Value>) -> Vec<Problem> {
        let address = attributes.get("address").and_then(Value::as_str).unwrap_or_default();
        let is_one = !address.is_empty() && !address.starts_with('-') && !address.contains([',', ' ', '/']);
        if is_one {
            return Vec::new();
        }
        let message = format!("`{}` is not the address of one node", visible(address, 120));
        let problem = Problem::new(BAD_HOST, AttributePath::attribute("address"), message, "one address is wanted");
        vec![problem.with_help("write it like `10.5.0.2`, and one host block for each node")]
    }
}

/// The connection to one node: its configuration, and commands for `talosctl`.
#[derive(Debug)]
struct Reached {
    api: Api<TalosNode>,
    talosctl: Talosctl,
}

impl Reached {
    fn no_shell(&self, what: &str) -> ConnectionError {
        ConnectionError {
            code: NO_SHELL,
            sent: Sent::No,
            transient: false,
            message: format!("`{}` is a Talos node, which has no shell for {what}", visible(&self.talosctl.node, 120)),
            help: Some("ask `talos_node` or `talos_etcd`, or run a command that begins with `talosctl`".to_owned()),
        }
    }
}

impl Connection for Reached {
    fn read<'a>(&'a self, request: &'a ReadRequest) -> Pending<'a, Result<HostReading, ConnectionError>> {
        self.api.read(request)
    }

    fn apply<'a>(&'a self, batch: &'a Batch) -> Pending<'a, Result<Vec<Outcome>, ConnectionError>> {
        self.api.apply(batch)
    }

    fn confirm<'a>(&'a self, batch: &'a Batch) -> Pending<'a, Result<(), ConnectionError>> {
        self.api.confirm(batch)
    }

    fn target_status<'a>(&'a self, activation: &'a Activation) -> Pending<'a, Result<TargetStatus, ConnectionError>> {
        self.api.target_status(activation)
    }

    fn activate<'a>(&'a self, order: &'a ActivationRequest) -> Pending<'a, Result<(), ConnectionError>> {
        self.api.activate(order)
    }

    fn own_key<'a>(
        &'a self,
        kind: &'a str,
        key: &'a ItemKey,
        request: KeyRequest,
    ) -> Pending<'a, Result<Option<String>, ConnectionError>> {
        self.api.own_key(kind, key, request)
    }

    /// `talosctl` is run here, for this node.
    fn command<'a>(&'a self, command: &'a Command) -> Pending<'a, Result<CommandOutput, ConnectionError>> {
        Box::pin(async move {
            let Some(("talosctl", arguments)) = command.words.split_first().map(|(name, rest)| (name.as_str(), rest))
            else {
                return Err(self.no_shell("a command"));
            };
            let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
            let printed = self.talosctl.call(&arguments, &command.input, command.deadline).await;
            let mut printed = printed.map_err(|failure| failure.error(&self.talosctl.node))?;
            printed.output.truncate(command.output_limit);
            printed.complaint.truncate(command.output_limit);
            Ok(CommandOutput { status: printed.status, output: printed.output, complaint: printed.complaint })
        })
    }

    fn tunnel<'a>(&'a self, _: &'a str) -> Pending<'a, Result<Tunnel, ConnectionError>> {
        Box::pin(async { Err(self.no_shell("a way to a port")) })
    }

    fn close(&self) -> Pending<'_, ()> {
        self.api.close()
    }
}
