//! The kind `kubernetes_workload`: settings of what runs in pods.
//!
//! Its pure half says which settings a resource wants ([`desired`]), how far the pods have them ([`progress`]) and what a
//! change would do ([`impact`]). A setting is a part of a [`container`], in the template and in each pod alike.

mod container;
mod desired;
mod etcd;
mod found;
mod impact;
mod key;
pub(crate) mod pod;
pub(crate) mod progress;
mod render;
pub(crate) mod requests;
pub(crate) mod seen;
mod words;

use std::sync::Arc;

use tune_core::contract::{Desired, Impact, Keeping, Kind, Question};
use tune_core::item::{ItemKey, Raw};
use tune_core::problem::{Code, Explanation, Problem};
use tune_core::reading::Reading;
use tune_core::resource::Resource;
use tune_core::schema::KindSchema;
use tune_core::secret;

pub(crate) use self::container::Container;
pub(crate) use self::found::Workload;
use self::key::Part;
pub(crate) use self::key::{Id, Key, Sort};
use crate::{codes, custom, makers};

/// The name of the kind.
pub(crate) const KIND: &str = "kubernetes_workload";

/// The kind `kubernetes_workload`.
#[derive(Debug)]
struct KubernetesWorkload {
    schema: KindSchema,
}

/// Returns the kind, for a program's list of kinds.
pub(crate) fn kind() -> Arc<dyn Kind> {
    Arc::new(KubernetesWorkload { schema: desired::schema() })
}

fn canonical(key: &ItemKey, raw: &Raw) -> Raw {
    match Key::parse(key) {
        Some(key) => found::canonical(&key.part, raw),
        None => custom::canonical(key, raw),
    }
}

impl Kind for KubernetesWorkload {
    fn schema(&self) -> &KindSchema {
        &self.schema
    }

    fn explanations(&self) -> &'static [Explanation] {
        &codes::EXPLANATIONS
    }

    fn desired(&self, resource: &Resource) -> Result<Desired, Vec<Problem>> {
        desired::desired(resource)
    }

    fn canonical(&self, key: &ItemKey, raw: &Raw) -> Raw {
        canonical(key, raw)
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
        render::patch(desired)
    }

    fn show(&self, key: &ItemKey, raw: &Raw) -> String {
        custom::show(key, raw)
    }

    fn secrets(&self, key: &ItemKey, raw: &Raw) -> Vec<String> {
        let Raw::Text(text) = raw else { return Vec::new() };
        match Key::parse(key).map(|key| key.part) {
            // A switch has its own name for a value.
            Some(Part::Argument(name) | Part::Variable(name)) if name != *text => secret::in_value(&name, text),
            Some(_) => Vec::new(),
            None => secret::in_value(key.0.rsplit(['.', '/']).next().unwrap_or_default(), &custom::show(key, raw)),
        }
    }

    fn keeping(&self, _: &ItemKey) -> Keeping {
        crate::key_secret::KEEPING
    }

    fn label(&self, key: &ItemKey) -> String {
        Key::parse(key).map_or_else(|| custom::label(key), |key| key.label())
    }
}

#[cfg(test)]
mod tests;
