//! An object of the cluster as it was read: what names it, who makes it, the ledgers that it carries, and its items.

use std::fmt;

use serde_json::{Value as Json, json};
use tune_api::ItemName;
use tune_api::ledgers::{Field, Ledgers};
use tune_core::activation::{Activation, Verb};
use tune_core::item::{ItemKey, Raw};
use tune_core::reading::{ItemReading, Layer, Reading, Unreadable};
use tune_core::text::visible;

use crate::cilium::{self, Maps};
use crate::codes::{NO_CONTAINER, NO_WORKLOAD, UNKNOWN_ITEM};
use crate::custom::{self, Custom};
use crate::maker::{Flux, Maker};
use crate::smb::{self, Volume};
use crate::suspension;
use crate::workload::{self, Workload};

/// The annotation in which an object carries what was there before.
pub(crate) const LEDGER: &str = "tune/ledger";

pub(crate) static FIELD: Field = Field {
    noun: "the",
    name: "the annotations",
    beginning: "tune: how to put back what was changed in ",
    end: "",
    // The API server takes 256 KiB for all annotations of an object, and others have some too.
    room: 200_000,
    uid_item: None,
};

/// How it is said that an API is not served.
pub(crate) const NO_KIND: &str = "the cluster knows no kind";
/// How a restart of Cilium's agents is named, before their namespace.
const AGENTS: &str = "Cilium's agents";
/// How the restart of those that use a volume is named, before the volume.
const USERS: &str = "what uses ";
/// How that of one is named, before its node and its namespace.
const AGENT: &str = "Cilium's agent on ";

/// What names an object, in three parts: `statefulset/steward-system/etcd`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Id {
    /// The settings of Cilium's agents.
    Cilium(cilium::Id),
    Custom(custom::Id),
    Volume(smb::Id),
    Workload(workload::Id),
}

impl Id {
    /// Reads what [`Display`](fmt::Display) prints.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let workload = || workload::Id::parse(text).map(Self::Workload);
        let cilium = || cilium::Id::parse(text).map(Self::Cilium);
        let volume = || smb::Id::parse(text).map(Self::Volume);
        workload().or_else(cilium).or_else(volume).or_else(|| custom::Id::parse(text).map(Self::Custom))
    }

    /// Returns the object that an item is of. The key may come from a state or an annotation.
    pub(crate) fn of(key: &ItemKey) -> Option<Self> {
        let first = |parts: usize| {
            let end = key.0.match_indices('/').nth(parts - 1).map_or(key.0.len(), |(at, _)| at);
            Self::parse(&key.0[..end])
        };
        // What is in no namespace has two parts.
        first(2).filter(|id| matches!(id, Self::Volume(_))).or_else(|| first(3))
    }

    /// Returns its namespace; a volume has none.
    pub(crate) fn namespace(&self) -> &str {
        match self {
            Self::Cilium(id) => &id.namespace,
            Self::Custom(id) => &id.namespace,
            Self::Volume(_) => "",
            Self::Workload(id) => &id.namespace,
        }
    }

    pub(crate) fn name(&self) -> &str {
        match self {
            Self::Cilium(id) => &id.name,
            Self::Custom(id) => &id.name,
            Self::Volume(id) => &id.name,
            Self::Workload(id) => &id.name,
        }
    }

    /// Returns another object of the same kind.
    pub(crate) fn named(&self, namespace: String, name: String) -> Self {
        match self {
            Self::Cilium(_) => Self::Cilium(cilium::Id { namespace, name }),
            Self::Custom(id) => Self::Custom(custom::Id { namespace, name, ..id.clone() }),
            Self::Volume(id) => Self::Volume(smb::Id { is_class: id.is_class, name }),
            Self::Workload(id) => Self::Workload(workload::Id { namespace, sort: id.sort, name }),
        }
    }

    /// Returns the group and the name by which rules know its kind.
    pub(crate) fn rule(&self) -> (String, String) {
        match self {
            Self::Cilium(id) if id.node().is_some() => ("cilium.io".to_owned(), "ciliumnodeconfigs".to_owned()),
            Self::Cilium(_) => (String::new(), "configmaps".to_owned()),
            Self::Volume(id) if id.is_class => ("storage.k8s.io".to_owned(), "storageclasses".to_owned()),
            Self::Volume(_) => (String::new(), "persistentvolumes".to_owned()),
            Self::Workload(id) => ("apps".to_owned(), id.sort.resource().to_owned()),
            Self::Custom(id) => {
                // As Kubernetes itself guesses it.
                let kind = id.kind.to_ascii_lowercase();
                let plural = match kind.strip_suffix('y') {
                    Some(stem) => format!("{stem}ies"),
                    None if kind.ends_with('s') => format!("{kind}es"),
                    None => format!("{kind}s"),
                };
                (id.group.clone(), plural)
            }
        }
    }

    /// Returns what makes a change of the object run. The agent of a node and those that use a volume are away for a while;
    /// everything else is replaced one after another, and something always works.
    pub(crate) fn activation(&self) -> Activation {
        let id = match self {
            Self::Cilium(id) => id,
            Self::Volume(id) => return Activation::of(Verb::Restart, format!("{USERS}{id}")),
            Self::Custom(_) | Self::Workload(_) => return Activation::of(Verb::RollingRestart, self.to_string()),
        };
        match id.node() {
            Some(node) => Activation::of(Verb::Restart, format!("{AGENT}{node} ({})", id.namespace)),
            None => Activation::of(Verb::RollingRestart, format!("{AGENTS} ({})", id.namespace)),
        }
    }

    /// Returns the object that an activation is about.
    pub(crate) fn of_activation(activation: &Activation) -> Option<Self> {
        let id = match activation.subject.strip_suffix(')').and_then(|subject| subject.split_once(" (")) {
            Some((agents, namespace)) => {
                Self::parse(&cilium::Id::new(namespace, agents.strip_prefix(AGENT)).to_string())
            }
            None => Self::parse(activation.subject.strip_prefix(USERS).unwrap_or(&activation.subject)),
        };
        id.filter(|id| id.activation() == *activation)
    }

    /// Returns the key of the item that says whether its maker leaves the object alone.
    pub(crate) fn owner(&self) -> ItemKey {
        ItemKey(format!("{self}/owner"))
    }
}

impl fmt::Display for Id {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Cilium(id) => id.fmt(f),
            Self::Custom(id) => id.fmt(f),
            Self::Volume(id) => id.fmt(f),
            Self::Workload(id) => id.fmt(f),
        }
    }
}

/// Returns whether a text can be the name of an object or of a container. It becomes a part of a path.
pub(crate) fn is_name(text: &str) -> bool {
    let is_end = |c: Option<char>| c.is_some_and(|c| c.is_ascii_lowercase() || c.is_ascii_digit());
    let is_inner = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || "-.".contains(c);
    text.len() <= 253 && is_end(text.chars().next()) && is_end(text.chars().last()) && text.chars().all(is_inner)
}

/// An object as it was read.
#[derive(Debug)]
pub(crate) struct Object {
    pub(crate) id: Id,
    /// Everything that is stored, but for who wrote which field.
    pub(crate) stored: Json,
    pub(crate) ledgers: Ledgers,
    /// Who makes it, and will make it again.
    pub(crate) maker: Option<Maker>,
    /// Flux's HelmRelease, where that makes it and can be read.
    pub(crate) release: Option<Json>,
    pub(crate) runs: Runs,
}

/// What runs by what an object says.
#[derive(Debug)]
pub(crate) enum Runs {
    Cilium(Maps),
    Custom(Custom),
    Volume(Volume),
    Workload(Workload),
}

/// What makes an object as it is wanted.
#[derive(Debug, Default, PartialEq)]
pub(crate) struct Change {
    /// The form that the object is to have; `None` where it stays as it is.
    pub(crate) object: Option<Json>,
    /// The form that the HelmRelease is to have which makes it.
    pub(crate) release: Option<Json>,
}

impl Object {
    pub(crate) fn new(id: &Id, mut stored: Json) -> Self {
        let maker = Maker::of(&stored["metadata"]);
        let runs = match id {
            Id::Cilium(id) => Runs::Cilium(Maps { node: id.node().map(str::to_owned), ..Maps::default() }),
            Id::Custom(id) => Runs::Custom(Custom::new(id)),
            Id::Volume(_) => Runs::Volume(Volume::default()),
            Id::Workload(id) => Runs::Workload(Workload::new(id, &stored)),
        };
        if let Some(metadata) = stored["metadata"].as_object_mut() {
            metadata.remove("managedFields");
        }
        let ledgers = Ledgers::read(&FIELD, id, None, stored["metadata"]["annotations"][LEDGER].as_str());
        Self { id: id.clone(), stored, ledgers, maker, release: None, runs }
    }

    /// Takes in what Flux says of the HelmRelease that makes it.
    pub(crate) fn take(&mut self, flux: &Flux) {
        if let Some(Maker::HelmRelease(name)) = &self.maker {
            self.release = flux.releases.get(name).cloned();
        }
    }

    /// Returns the name of the Helm release that it belongs to.
    pub(crate) fn release_name(&self) -> Option<&str> {
        self.stored["metadata"]["annotations"]["meta.helm.sh/release-name"].as_str()
    }

    /// Returns the namespace of that.
    pub(crate) fn release_namespace(&self) -> &str {
        let namespace = self.stored["metadata"]["annotations"]["meta.helm.sh/release-namespace"].as_str();
        namespace.unwrap_or_else(|| self.id.namespace())
    }

    pub(crate) fn item(&self, (kind, item): &ItemName) -> Result<ItemReading, Unreadable> {
        let kind_of_it = match &self.runs {
            Runs::Cilium(_) => cilium::KIND,
            Runs::Volume(_) => smb::KIND,
            Runs::Custom(_) | Runs::Workload(_) => workload::KIND,
        };
        if kind != kind_of_it {
            return Err(unknown(item));
        }
        if *item == self.id.owner() {
            return suspension::item(self);
        }
        match &self.runs {
            Runs::Cilium(maps) => maps.item(&self.stored, item),
            Runs::Custom(custom) => custom.item(&self.stored, item),
            Runs::Volume(volume) => volume.item(&self.stored, item),
            Runs::Workload(workload) => workload.item(item),
        }
    }

    /// Returns what brings these items into these forms.
    pub(crate) fn change<'a>(&self, items: impl IntoIterator<Item = (&'a ItemKey, &'a Raw)>) -> Change {
        let owner = self.id.owner();
        let (of_owner, items): (Vec<_>, Vec<_>) = items.into_iter().partition(|(item, _)| **item == owner);
        let mut wanted = self.stored.clone();
        match &self.runs {
            Runs::Cilium(_) => cilium::put(&mut wanted, items),
            Runs::Custom(_) => custom::put(&mut wanted, items),
            Runs::Volume(_) => smb::put(&mut wanted, items),
            Runs::Workload(workload) => workload.put(&mut wanted, items),
        }
        let release = of_owner.first().and_then(|(_, want)| suspension::put(self, &mut wanted, want));
        Change { object: Some(wanted).filter(|wanted| *wanted != self.stored), release }
    }
}

/// Gives an object an annotation, or takes it away.
pub(crate) fn annotate(object: &mut Json, name: &str, text: Option<String>) {
    let Some(metadata) = object["metadata"].as_object_mut() else { return };
    let annotations = metadata.entry("annotations").or_insert_with(|| json!({}));
    if let Some(annotations) = annotations.as_object_mut() {
        match text {
            Some(text) => drop(annotations.insert(name.to_owned(), json!(text))),
            None => drop(annotations.remove(name)),
        }
        // Without any, there is no map of them.
        if annotations.is_empty() {
            metadata.remove("annotations");
        }
    }
}

/// Returns what was read of an item whose form is `raw`, where pods run with `running`.
pub(crate) fn reading(raw: Raw, running: Option<String>) -> ItemReading {
    let configured = Layer { value: text(&raw).map(str::to_owned), source: None };
    let running = Layer { value: running, source: None };
    ItemReading { raw, running, next_start: configured.clone(), configured, writable: true }
}

pub(crate) fn text(raw: &Raw) -> Option<&str> {
    match raw {
        Raw::Text(text) => Some(text),
        Raw::Absent | Raw::File(_) | Raw::Secret(_) => None,
    }
}

/// Returns whether the container of an item was removed, or its whole object.
pub(crate) fn is_gone(key: &ItemKey, reading: &Reading) -> bool {
    // An object outlives a version of its API, and a HelmRelease stays suspended without it.
    let is_deleted =
        |why: &Unreadable| !why.message.starts_with(NO_KIND) && Id::of(key).is_some_and(|id| id.owner() != *key);
    reading.failure(key).is_some_and(|why| why.code == NO_CONTAINER || (why.code == NO_WORKLOAD && is_deleted(why)))
}

pub(crate) fn unknown(item: &ItemKey) -> Unreadable {
    let message = format!("`{}` is no setting of a cluster", visible(&item.0, 120));
    Unreadable { code: UNKNOWN_ITEM, message, help: Some("use the version of `tune` that wrote it".to_owned()) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_item_is_of_one_object() {
        for (key, id) in [
            ("statefulset/n/etcd/etcd/args/--snapshot-count", Some("statefulset/n/etcd")),
            ("deployment/n/web/owner", Some("deployment/n/web")),
            ("deployment/n/web", Some("deployment/n/web")),
            ("configmap/kube-system/cilium-config/bpf-nat-global-max", Some("configmap/kube-system/cilium-config")),
            ("configmap/kube-system/other/x", None),
            ("ciliumnodeconfig/kube-system/tune-node-1/owner", Some("ciliumnodeconfig/kube-system/tune-node-1")),
            ("ciliumnodeconfig/kube-system/cilium-config/x", None),
            ("TenantControlPlane.v1.a.example/n/t/spec.x", Some("TenantControlPlane.v1.a.example/n/t")),
            ("TenantControlPlane.v1.a.example/../t/spec.x", None),
            ("persistentvolume/media/cache", Some("persistentvolume/media")),
            ("storageclass/smb/owner", Some("storageclass/smb")),
            ("pod/n/x/spec", None),
            ("", None),
        ] {
            let found = Id::of(&ItemKey::from(key));
            assert_eq!(found.as_ref().map(ToString::to_string).as_deref(), id, "{key}");
            assert_eq!(found.as_ref().and_then(|id| Id::of_activation(&id.activation())), found, "{key}");
        }
    }
}
