//! The user's own `talosctl`: one call for one node at a time.

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::os::unix::process::ExitStatusExt as _;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::Arc;
use std::time::Duration;

use tokio::io::AsyncWriteExt as _;
use tokio::process::Command;
use tokio::sync::Semaphore;
use tune_core::text::visible;
use tune_core::value::Value;
use tune_source::path_of_login;

use crate::failure::Failure;

/// How many calls are made at the same time: 16 nodes with a few each. Every one is a process of some size.
const SIDE_BY_SIDE: usize = 48;
/// How long a call that only asks may take. The program itself gives up on a node that is away after 20 seconds.
pub(crate) const ASK: Duration = Duration::from_secs(30);

/// Calls that are made at the same time.
#[derive(Debug, Clone)]
pub(crate) struct Slots(Arc<Semaphore>);

impl Default for Slots {
    fn default() -> Self {
        Self(Arc::new(Semaphore::new(SIDE_BY_SIDE)))
    }
}

/// The way to one node.
#[derive(Debug, Clone)]
pub(crate) struct Talosctl {
    /// Its address, as the endpoints know it.
    pub(crate) node: String,
    talosconfig: Option<PathBuf>,
    options: Vec<String>,
    slots: Slots,
}

/// What a call printed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Printed {
    pub(crate) status: i32,
    pub(crate) output: Vec<u8>,
    pub(crate) complaint: Vec<u8>,
}

impl Talosctl {
    /// Returns the way that the attributes of a `host` block describe.
    pub(crate) fn new(attributes: &BTreeMap<String, Value>, folder: &Path, slots: Slots) -> Self {
        let text = |name: &str| attributes.get(name).and_then(Value::as_str);
        let mut options = Vec::new();
        if let Some(context) = text("context") {
            options.extend(["--context".to_owned(), context.to_owned()]);
        }
        if let Some(Value::List(endpoints)) = attributes.get("endpoints") {
            for endpoint in endpoints.iter().filter_map(Value::as_str) {
                options.extend(["--endpoints".to_owned(), endpoint.to_owned()]);
            }
        }
        let talosconfig = text("talosconfig").map(|path| path_of_login(folder, path));
        Self { node: text("address").unwrap_or_default().to_owned(), talosconfig, options, slots }
    }

    /// Returns the way to another node of the same cluster.
    pub(crate) fn to(&self, node: String) -> Self {
        Self { node, ..self.clone() }
    }

    /// Returns a call that is not begun yet.
    pub(crate) fn command(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new("talosctl");
        if let Some(path) = &self.talosconfig {
            command.arg("--talosconfig").arg(path);
        }
        command.args(&self.options).args(["--nodes", &self.node]).args(arguments);
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).kill_on_drop(true);
        command
    }

    /// Makes a call that succeeds, and returns what it printed.
    pub(crate) async fn ask(&self, arguments: &[&str]) -> Result<String, Failure> {
        let printed = self.call(arguments, &[], ASK).await?;
        if printed.status == 0 {
            return Ok(String::from_utf8_lossy(&printed.output).into_owned());
        }
        Err(Failure::said(&String::from_utf8_lossy(&printed.complaint)))
    }

    /// Makes a call, and gives the program `input` to read.
    pub(crate) async fn call(&self, arguments: &[&str], input: &[u8], limit: Duration) -> Result<Printed, Failure> {
        // The program would make an empty file in the place of one that is missing.
        let named = self.talosconfig.clone().or_else(|| std::env::var_os("TALOSCONFIG").map(PathBuf::from));
        if let Some(path) = named.filter(|path| !path.as_os_str().is_empty() && !path.exists()) {
            return Err(Failure::NoConfig(path.to_string_lossy().into_owned()));
        }
        let _slot = self.slots.0.acquire().await;
        let mut command = self.command(arguments);
        // Whoever types Ctrl-C means this program, which ends what has begun.
        command.process_group(0);
        let run = async {
            let mut child = command.spawn()?;
            if let Some(mut stdin) = child.stdin.take() {
                // Whoever does not read it says why.
                let _ = stdin.write_all(input).await;
            }
            child.wait_with_output().await
        };
        let output = tokio::time::timeout(limit, run).await.map_err(|_| Failure::Late)?;
        let output = output.map_err(|error| {
            let is_missing = error.kind() == ErrorKind::NotFound;
            Failure::NoProgram(if is_missing {
                "it is not on PATH".to_owned()
            } else {
                visible(&error.to_string(), 200)
            })
        })?;
        if let Some(signal) = output.status.signal() {
            return Err(Failure::Killed(signal));
        }
        Ok(Printed { status: output.status.code().unwrap_or(1), output: output.stdout, complaint: output.stderr })
    }

    /// Reads a file of one line; `None` where there is none.
    pub(crate) async fn read(&self, path: &str) -> Result<Option<String>, Failure> {
        match self.ask(&["read", path]).await {
            Ok(text) => Ok(Some(text.trim_end_matches('\n').to_owned())),
            Err(Failure::Said(said)) if said.contains("no such file") => Ok(None),
            Err(failure) => Err(failure),
        }
    }
}
