//! The kind `cilium_maps`: how much the maps of Cilium's agents have room for.
//!
//! The settings stand in the ConfigMap `cilium-config`, whoever has written them there. Those of one node stand in a
//! CiliumNodeConfig that `tune` makes for it. They are in effect when the agent of each node has started with them and its kernel
//! has such maps ([`agents`]).

mod agents;
mod desired;
mod impact;
mod maps;
mod requests;
mod seen;
mod sizes;

use std::fmt::{self, Write as _};
use std::sync::Arc;

use serde_json::{Value as Json, json};
use tune_core::contract::{Desired, Impact, Keeping, Kind, Question};
use tune_core::item::{ItemKey, Raw};
use tune_core::problem::{Code, Explanation, Problem};
use tune_core::reading::Reading;
use tune_core::resource::Resource;
use tune_core::schema::KindSchema;

pub(crate) use self::agents::Agents;
pub(crate) use self::maps::Maps;
pub(crate) use self::requests::Heard;
pub(crate) use self::seen::{Node, Seen};
pub(crate) use self::sizes::SIZES;
use self::sizes::{Size, canonical_form};
use crate::object::{is_name, text};
use crate::{codes, makers};

/// The name of the kind.
pub(crate) const KIND: &str = "cilium_maps";
/// The ConfigMap with the settings of all agents.
pub(crate) const CONFIG: &str = "cilium-config";

/// How the CiliumNodeConfig for one node is called, before the name of the node.
const OWN: &str = "tune-";

/// The settings of all agents in a namespace, or of the agent of one node.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Id {
    pub(crate) namespace: String,
    /// The name of the object.
    pub(crate) name: String,
}

impl Id {
    pub(crate) fn new(namespace: &str, node: Option<&str>) -> Self {
        let name = node.map_or_else(|| CONFIG.to_owned(), |node| format!("{OWN}{node}"));
        Self { namespace: namespace.to_owned(), name }
    }

    /// Reads what [`Display`](fmt::Display) prints.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let (of, rest) = text.split_once('/')?;
        let (namespace, name) = rest.split_once('/')?;
        let id = Self { namespace: namespace.to_owned(), name: name.to_owned() };
        (is_name(namespace) && is_name(name) && of == id.word() && (name == CONFIG || id.node().is_some()))
            .then_some(id)
    }

    /// Returns the node, where the settings are those of one.
    pub(crate) fn node(&self) -> Option<&str> {
        self.name.strip_prefix(OWN)
    }

    fn word(&self) -> &'static str {
        if self.name == CONFIG { "configmap" } else { "ciliumnodeconfig" }
    }

    /// Returns an object that sets nothing, for a node that has none yet.
    pub(crate) fn empty(&self) -> Option<Json> {
        let selector = json!({ "matchLabels": { "kubernetes.io/hostname": self.node()? } });
        Some(json!({
            "metadata": { "name": self.name, "namespace": self.namespace },
            "spec": { "nodeSelector": selector, "defaults": {} },
        }))
    }
}

impl fmt::Display for Id {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}/{}", self.word(), self.namespace, self.name)
    }
}

/// The kind `cilium_maps`.
#[derive(Debug)]
struct CiliumMaps {
    schema: KindSchema,
}

/// Returns the kind, for a program's list of kinds.
pub(crate) fn kind() -> Arc<dyn Kind> {
    Arc::new(CiliumMaps { schema: desired::schema() })
}

impl Kind for CiliumMaps {
    fn schema(&self) -> &KindSchema {
        &self.schema
    }

    fn explanations(&self) -> &'static [Explanation] {
        codes::OF_CILIUM
    }

    fn desired(&self, resource: &Resource) -> Result<Desired, Vec<Problem>> {
        desired::desired(resource)
    }

    fn canonical(&self, _: &ItemKey, raw: &Raw) -> Raw {
        canonical_form(raw)
    }

    fn is_gone(&self, key: &ItemKey, reading: &Reading) -> bool {
        crate::object::is_gone(key, reading)
    }

    fn impact(&self, question: &Question<'_>) -> Impact {
        impact::impact(question)
    }

    fn lasting(&self) -> &'static [Code] {
        makers::LASTING
    }

    fn render(&self, desired: &Desired) -> Option<String> {
        values(desired)
    }

    fn keeping(&self, _: &ItemKey) -> Keeping {
        crate::key_secret::KEEPING
    }

    fn label(&self, key: &ItemKey) -> String {
        let last = || key.0.rsplit('/').next().unwrap_or_default();
        Size::of(key).map_or_else(last, |size| size.name).to_owned()
    }
}

/// Returns where an object has its settings.
pub(crate) fn settings(object: &Json) -> &Json {
    if object["spec"].is_object() { &object["spec"]["defaults"] } else { &object["data"] }
}

/// Returns the values of the chart that set the same. For one node it has none.
fn values(desired: &Desired) -> Option<String> {
    if desired.items.iter().any(|item| item.key.0.starts_with("ciliumnodeconfig/")) {
        return None;
    }
    let mut all =
        "# For a HelmRelease of Flux below `spec.values`, for Helm in the file with the values.\nbpf:\n".to_owned();
    let before = all.len();
    for item in &desired.items {
        if let (Some(size), Some(value)) = (Size::of(&item.key), text(&item.want)) {
            let _ = writeln!(all, "  {}: {value}", size.value);
        }
    }
    (all.len() > before).then_some(all)
}

/// Brings these settings into these forms.
pub(crate) fn put<'a>(config: &mut Json, items: impl IntoIterator<Item = (&'a ItemKey, &'a Raw)>) {
    for (item, want) in items {
        let Some(size) = Size::of(item) else { continue };
        let now = settings(config)[size.key].as_str().map_or(Raw::Absent, |text| Raw::Text(text.to_owned()));
        if canonical_form(&now) == canonical_form(want) {
            continue;
        }
        let place = if config["spec"].is_object() { &mut config["spec"]["defaults"] } else { &mut config["data"] };
        match (text(want), place.as_object_mut()) {
            (Some(text), Some(data)) => drop(data.insert(size.key.to_owned(), json!(text))),
            (Some(text), None) => *place = json!({ size.key: text }),
            (None, Some(data)) => drop(data.remove(size.key)),
            (None, None) => {}
        }
    }
}

#[cfg(test)]
mod tests;
