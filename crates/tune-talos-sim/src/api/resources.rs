//! The resources of a node, as `talosctl get` asks for them.

use super::{Session, Status};
use crate::config::Config;
use crate::world::{self, Moment, Node, Role, Stamp, timestamp};
use crate::yaml::{Tree, Value};

/// A type of resources.
#[derive(Debug)]
pub(crate) struct Definition {
    pub(crate) type_name: &'static str,
    pub(crate) display: &'static str,
    pub(crate) namespace: &'static str,
    aliases: &'static [&'static str],
    /// Further columns of a table, with their paths in the content.
    pub(crate) columns: &'static [(&'static str, &'static str)],
    is_sensitive: bool,
    list: fn(&Node, Moment) -> Vec<Resource>,
}

#[derive(Debug, Clone)]
pub(crate) struct Resource {
    pub(crate) id: String,
    stamp: Stamp,
    owner: Option<&'static str>,
    pub(crate) spec: Tree,
}

const DEFINITIONS: [Definition; 7] = [
    Definition {
        type_name: "MachineConfigs.config.talos.dev",
        display: "MachineConfig",
        namespace: "config",
        aliases: &["mc", "mcs"],
        columns: &[],
        is_sensitive: true,
        list: machine_configs,
    },
    Definition {
        type_name: "KernelParamStatuses.runtime.talos.dev",
        display: "KernelParamStatus",
        namespace: "runtime",
        aliases: &["sysctls", "kernelparameters", "kernelparams"],
        columns: &[("CURRENT", "current"), ("DEFAULT", "default"), ("UNSUPPORTED", "unsupported")],
        is_sensitive: false,
        list: kernel_statuses,
    },
    Definition {
        type_name: "KernelParamSpecs.runtime.talos.dev",
        display: "KernelParamSpec",
        namespace: "runtime",
        aliases: &[],
        columns: &[],
        is_sensitive: false,
        list: |node, _| kernel_specs(node, world::specs(&node.config()), "runtime.KernelParamConfigController"),
    },
    Definition {
        type_name: "KernelParamDefaultSpecs.runtime.talos.dev",
        display: "KernelParamDefaultSpec",
        namespace: "runtime",
        aliases: &[],
        columns: &[],
        is_sensitive: false,
        list: |node, _| kernel_specs(node, world::defaults(node.release), "runtime.KernelParamDefaultsController"),
    },
    Definition {
        type_name: "MachineStatuses.runtime.talos.dev",
        display: "MachineStatus",
        namespace: "runtime",
        aliases: &[],
        columns: &[("STAGE", "stage"), ("READY", "status.ready")],
        is_sensitive: false,
        list: machine_status,
    },
    Definition {
        type_name: "KubeletSpecs.kubernetes.talos.dev",
        display: "KubeletSpec",
        namespace: "k8s",
        aliases: &[],
        columns: &[],
        is_sensitive: true,
        list: kubelet_spec,
    },
    Definition {
        type_name: "EtcdSpecs.etcd.talos.dev",
        display: "EtcdSpec",
        namespace: "etcd",
        aliases: &[],
        columns: &[
            ("NAME", "name"),
            ("ADVERTISEDADDRESSES", "advertisedAddresses"),
            ("LISTENPEERADDRESSES", "listenPeerAddresses"),
            ("LISTENCLIENTADDRESSES", "listenClientAddresses"),
        ],
        is_sensitive: false,
        list: etcd_spec,
    },
];

/// Returns the type that people mean by a word.
pub(crate) fn definition(name: &str) -> Result<&'static Definition, Status> {
    let name = name.to_lowercase();
    let is_meant = |definition: &&Definition| {
        let full = definition.type_name.to_lowercase();
        let plural = full.split('.').next().unwrap_or_default();
        name == full
            || name == plural
            || name == definition.display.to_lowercase()
            || definition.aliases.contains(&&*name)
    };
    let found = DEFINITIONS.iter().find(is_meant);
    found.ok_or_else(|| Status::new("NotFound", format!("resource {name:?} is not registered")))
}

/// Returns the resources of a type on a node, or the one with an id.
pub(crate) fn list(
    session: &Session,
    node: &str,
    definition: &Definition,
    id: Option<&str>,
) -> Result<Vec<Resource>, Status> {
    session.with(node, |node, now| {
        if definition.is_sensitive {
            session.allow(&[Role::Admin])?;
        }
        let resources = (definition.list)(node, now);
        let Some(id) = id else { return Ok(resources) };
        let found = resources.into_iter().find(|resource| resource.id == id);
        found.map(|resource| vec![resource]).ok_or_else(|| {
            let (kind, namespace) = (definition.type_name, definition.namespace);
            Status::new("NotFound", format!("resource {kind}({namespace}/{id}@undefined) doesn't exist"))
        })
    })
}

/// Returns the version of the running configuration that follows one, once there is one.
pub(crate) fn following(session: &Session, node: &Node, version: u64) -> Option<Resource> {
    let mut node = node.clone();
    node.active = session.world.text(&node, version + 1)?;
    machine_configs(&node, node.booted).pop()
}

impl Resource {
    pub(crate) fn version(&self) -> u64 {
        self.stamp.version
    }

    /// The whole resource, as YAML and JSON show it.
    pub(crate) fn tree(&self, definition: &Definition) -> Tree {
        let Tree::Map(mut metadata) = Tree::map([
            ("namespace", Tree::text(definition.namespace)),
            ("type", Tree::text(definition.type_name)),
            ("id", Tree::text(&self.id)),
            ("version", Tree::word(self.stamp.version)),
            ("owner", self.owner.map_or(Tree::Blank, Tree::text)),
            ("phase", Tree::text("running")),
            ("created", Tree::word(timestamp(self.stamp.created))),
            ("updated", Tree::word(timestamp(self.stamp.updated))),
        ]) else {
            return Tree::Blank;
        };
        if definition.display == "MachineConfig" {
            metadata.push(("annotations".to_owned(), Tree::map([("talos.dev/yaml-spec", Tree::word(1))])));
        }
        Tree::map([("metadata", Tree::Map(metadata)), ("spec", self.spec.clone())])
    }
}

fn machine_configs(node: &Node, _: Moment) -> Vec<Resource> {
    let resource = |id: &str, stored: &world::Stored| Resource {
        id: id.to_owned(),
        stamp: stored.stamp.clone(),
        owner: None,
        spec: Tree::text(&stored.text),
    };
    vec![resource("persistent", &node.persistent), resource("v1alpha1", &node.active)]
}

fn kernel_statuses(node: &Node, _: Moment) -> Vec<Resource> {
    let statuses = node.kernel.statuses.iter().map(|(id, status)| Resource {
        id: id.clone(),
        stamp: status.stamp.clone(),
        owner: Some("runtime.KernelParamSpecController"),
        spec: Tree::map([
            ("current", Tree::text(&status.current)),
            ("default", Tree::text(status.default.as_deref().unwrap_or_default())),
            ("unsupported", Tree::word(false)),
        ]),
    });
    statuses.collect()
}

fn kernel_specs(node: &Node, specs: impl IntoIterator<Item = (String, String)>, owner: &'static str) -> Vec<Resource> {
    let specs = specs.into_iter().map(|(id, value)| Resource {
        id,
        stamp: Stamp::new(node.booted),
        owner: Some(owner),
        spec: Tree::map([("value", Tree::text(value)), ("ignoreErrors", Tree::word(false))]),
    });
    specs.collect()
}

fn machine_status(node: &Node, now: Moment) -> Vec<Resource> {
    let is_ready = node.is_ready(now);
    let spec = Tree::map([
        ("stage", Tree::text(if is_ready { "running" } else { "booting" })),
        ("status", Tree::map([("ready", Tree::word(is_ready)), ("unmetConditions", Tree::List(Vec::new()))])),
    ]);
    let stamp = Stamp { version: if is_ready { 2 } else { 1 }, created: node.booted, updated: now };
    vec![Resource { id: "machine".to_owned(), stamp, owner: None, spec }]
}

fn texts<T: AsRef<str>>(items: impl IntoIterator<Item = T>) -> Tree {
    Tree::List(items.into_iter().map(|item| Tree::text(item.as_ref())).collect())
}

fn kubelet_spec(node: &Node, _: Moment) -> Vec<Resource> {
    let Some(stamp) = &node.kubelet.stamp else { return Vec::new() };
    let spec = Tree::map([
        ("image", Tree::text(&node.kubelet.spec.image)),
        ("args", texts(&node.kubelet.spec.arguments)),
        ("expectedNodename", Tree::text(&node.name)),
        ("config", Tree::from(&node.kubelet.config(node.release))),
    ]);
    vec![Resource { id: "kubelet".to_owned(), stamp: stamp.clone(), owner: Some("k8s.KubeletSpecController"), spec }]
}

/// The arguments of the next start, not those that etcd runs with.
fn etcd_spec(node: &Node, _: Moment) -> Vec<Resource> {
    let config: Config = node.config();
    if !config.is_control_plane() {
        return Vec::new();
    }
    let arguments = world::etcd_arguments(&config).into_iter();
    let arguments = arguments.map(|(name, values)| (name, Tree::map([("values", texts(values))])));
    let image = config.at(&["cluster", "etcd", "image"]).and_then(Value::as_str);
    let spec = Tree::map([
        ("name", Tree::text(&node.name)),
        ("advertisedAddresses", texts([&node.address])),
        ("listenPeerAddresses", texts(["0.0.0.0"])),
        ("listenClientAddresses", texts(["0.0.0.0"])),
        ("image", Tree::text(image.unwrap_or(node.release.etcd_image()))),
        ("extraArgs", Tree::Map(arguments.collect())),
    ]);
    let stamp = Stamp::new(node.booted);
    vec![Resource { id: "etcd".to_owned(), stamp, owner: Some("etcd.SpecController"), spec }]
}
