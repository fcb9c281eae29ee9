//! What names a workload, and what names one setting of it: `statefulset/steward-system/etcd/etcd/requests/cpu`.

use std::fmt;

use serde::{Deserialize, Serialize};
use tune_core::item::ItemKey;

use crate::object::is_name;

/// The sort of a workload.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, schemars::JsonSchema)]
pub(crate) enum Sort {
    DaemonSet,
    Deployment,
    StatefulSet,
}

impl Sort {
    pub(crate) const ALL: [Self; 3] = [Self::DaemonSet, Self::Deployment, Self::StatefulSet];

    /// As manifests have it.
    pub(crate) fn kind(self) -> &'static str {
        match self {
            Self::DaemonSet => "DaemonSet",
            Self::Deployment => "Deployment",
            Self::StatefulSet => "StatefulSet",
        }
    }

    /// As `kubectl` takes it.
    pub(crate) fn word(self) -> &'static str {
        match self {
            Self::DaemonSet => "daemonset",
            Self::Deployment => "deployment",
            Self::StatefulSet => "statefulset",
        }
    }

    /// As paths of the API and rules have it.
    pub(crate) fn resource(self) -> &'static str {
        match self {
            Self::DaemonSet => "daemonsets",
            Self::Deployment => "deployments",
            Self::StatefulSet => "statefulsets",
        }
    }
}

/// One workload.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Id {
    pub(crate) namespace: String,
    pub(crate) sort: Sort,
    pub(crate) name: String,
}

impl Id {
    /// Reads what [`Display`](fmt::Display) prints.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let mut parts = text.split('/');
        let (sort, namespace, name) = (parts.next()?, parts.next()?, parts.next()?);
        let sort = Sort::ALL.into_iter().find(|known| known.word() == sort)?;
        (parts.next().is_none() && is_name(namespace) && is_name(name)).then(|| Self {
            namespace: namespace.to_owned(),
            sort,
            name: name.to_owned(),
        })
    }
}

impl fmt::Display for Id {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}/{}", self.sort.word(), self.namespace, self.name)
    }
}

/// One setting of a container.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Part {
    /// What is reserved for it: `cpu`.
    Request(String),
    /// What it may use at most.
    Limit(String),
    /// An argument that begins with a dash.
    Argument(String),
    /// A variable of its environment.
    Variable(String),
    /// Which key of which Secret a variable of its environment has its value from.
    Secret(String),
}

/// One setting of one container of a workload.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Key {
    pub(crate) id: Id,
    pub(crate) container: String,
    pub(crate) part: Part,
}

impl Key {
    /// Reads an item's key, which may come from a state or an annotation.
    pub(crate) fn parse(key: &ItemKey) -> Option<Self> {
        let (end, _) = key.0.match_indices('/').nth(2)?;
        let id = Id::parse(&key.0[..end])?;
        let mut parts = key.0[end + 1..].splitn(3, '/');
        let (container, of, name) = (parts.next()?, parts.next()?, parts.next()?.to_owned());
        let part = match of {
            "requests" => Part::Request(name),
            "limits" => Part::Limit(name),
            "args" => Part::Argument(name),
            "env" => Part::Variable(name),
            "secrets" => Part::Secret(name),
            _ => return None,
        };
        (is_name(container) && part.is_valid()).then(|| Self { id, container: container.to_owned(), part })
    }

    pub(crate) fn item(&self) -> ItemKey {
        let (of, name) = match &self.part {
            Part::Request(name) => ("requests", name),
            Part::Limit(name) => ("limits", name),
            Part::Argument(name) => ("args", name),
            Part::Variable(name) => ("env", name),
            Part::Secret(name) => ("secrets", name),
        };
        ItemKey(format!("{}/{}/{of}/{name}", self.id, self.container))
    }

    /// What it is called in a plan, below the workload's own name.
    pub(crate) fn label(&self) -> String {
        let container = &self.container;
        match &self.part {
            Part::Request(name) => format!("{container} requests {name}"),
            Part::Limit(name) => format!("{container} limits {name}"),
            Part::Argument(name) => format!("{container} {name}"),
            Part::Variable(name) => format!("{container} env {name}"),
            Part::Secret(name) => format!("{container} secret {name}"),
        }
    }
}

impl Part {
    /// Returns whether the name can be one of its sort.
    pub(crate) fn is_valid(&self) -> bool {
        let is = |name: &str, others: &str| {
            !name.is_empty()
                && name.len() <= 200
                && name.chars().all(|c| c.is_ascii_alphanumeric() || others.contains(c))
        };
        match self {
            Self::Request(name) | Self::Limit(name) => is(name, "-._/"),
            Self::Argument(name) => name.trim_start_matches('-') != name && is(name.trim_start_matches('-'), "-._"),
            Self::Variable(name) | Self::Secret(name) => {
                is(name, "-._") && !name.starts_with(|c: char| c.is_ascii_digit())
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_comes_back_as_it_was_and_nothing_else_is_one() {
        for key in [
            "statefulset/steward-system/steward-etcd/etcd/args/--snapshot-count",
            "deployment/default/web/app/requests/nvidia.com/gpu",
            "daemonset/kube-system/cilium/cilium-agent/env/GOMEMLIMIT",
            "deployment/a/b/c/args/-v",
        ] {
            let key = ItemKey::from(key);
            assert_eq!(Key::parse(&key).unwrap().item(), key);
        }
        for key in [
            "",
            "pod/a/b/c/env/X",
            "deployment/a/../c/env/X",
            "deployment/a/b/c/env",
            "deployment/a/b/c/env/",
            "deployment/a/b/c/env/1X",
            "deployment/a/b/c/args/snapshot-count",
            "deployment/a/b/c/args/--a=b",
            "deployment/a/b/C/env/X",
            "deployment/a/b/c/volumes/X",
        ] {
            assert_eq!(Key::parse(&ItemKey::from(key)), None, "{key}");
        }
    }
}
