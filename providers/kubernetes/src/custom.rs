//! Fields of a custom resource whose operator makes pods of it, such as a tenant control plane.
//!
//! What an operator does with a field is its own business. A field that reserves something for a component is looked for in the
//! pods: `…resources.apiServer.requests.cpu` in the container `kube-apiserver`.

use std::collections::BTreeSet;
use std::fmt;

use serde_json::{Value as Json, json};
use tune_core::item::{ItemKey, Raw};
use tune_core::reading::{ItemReading, Unreadable};
use tune_core::text::visible;

use crate::codes::NOT_MANAGEABLE;
use crate::object::{annotate, is_name, reading, unknown};
use crate::quantity;
use crate::workload::progress::Progress;
use crate::workload::{Container, Workload};

/// The annotation that names the maps which are there only because `tune` has set something in them.
pub(crate) const ADDED: &str = "tune/added";

/// One object, with the API that its kind is from.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Id {
    pub(crate) kind: String,
    pub(crate) version: String,
    pub(crate) group: String,
    pub(crate) namespace: String,
    pub(crate) name: String,
}

impl Id {
    /// Reads what [`Display`](fmt::Display) prints.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let mut parts = text.split('/');
        let (of, namespace, name) = (parts.next()?, parts.next()?, parts.next()?);
        let (kind, rest) = of.split_once('.')?;
        let (version, group) = rest.split_once('.')?;
        let [kind, version, group, namespace, name] = [kind, version, group, namespace, name].map(str::to_owned);
        let id = Self { kind, version, group, namespace, name };
        (parts.next().is_none() && id.is_valid()).then_some(id)
    }

    /// Returns whether its parts can be what they say. They become parts of a path.
    pub(crate) fn is_valid(&self) -> bool {
        let is_kind = self.kind.starts_with(|c: char| c.is_ascii_uppercase());
        is_kind
            && self.kind.chars().all(|c| c.is_ascii_alphanumeric())
            && self.version.starts_with('v')
            && self.version.chars().all(|c| c.is_ascii_alphanumeric())
            && self.group.contains('.')
            && [&self.group, &self.namespace, &self.name].into_iter().all(|name| is_name(name))
    }
}

impl fmt::Display for Id {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}.{}/{}/{}", self.kind, self.version, self.group, self.namespace, self.name)
    }
}

/// Returns the steps to a field, `spec.replicas`, or `None` if a text does not lead to one that a person sets.
pub(crate) fn steps(path: &str) -> Option<Vec<&str>> {
    let is_step = |step: &&str| !step.is_empty() && step.chars().all(|c| c.is_ascii_alphanumeric() || "-_".contains(c));
    let steps: Vec<&str> = path.split('.').collect();
    (steps.len() > 1 && steps.len() < 30 && steps[0] == "spec" && steps.iter().all(is_step)).then_some(steps)
}

/// Returns the path of the field that an item is.
fn path(key: &ItemKey) -> Option<&str> {
    let (id, path) = key.0.match_indices('/').nth(2).map(|(at, _)| (&key.0[..at], &key.0[at + 1..]))?;
    Id::parse(id).and_then(|_| steps(path)).map(|_| path)
}

/// Returns whether a field is an amount of something: `requests.cpu`.
pub(crate) fn is_amount(steps: &[&str]) -> bool {
    steps.len() > 2 && ["requests", "limits"].contains(&steps[steps.len() - 2])
}

/// Returns the one form of all forms that mean the same. A field's form is its JSON.
pub(crate) fn canonical(key: &ItemKey, raw: &Raw) -> Raw {
    let (Some(steps), Raw::Text(text)) = (path(key).and_then(steps), raw) else { return raw.clone() };
    match serde_json::from_str(text) {
        Ok(Json::String(amount)) if is_amount(&steps) => Raw::Text(quantity::canonical(&amount)),
        Ok(value) if is_amount(&steps) => Raw::Text(quantity::canonical(&value.to_string())),
        Ok(value) => Raw::Text(value.to_string()),
        Err(_) => raw.clone(),
    }
}

/// Returns a form as a person reads it.
pub(crate) fn show(key: &ItemKey, raw: &Raw) -> String {
    let Raw::Text(text) = raw else { return "absent".to_owned() };
    let json = path(key).and_then(|_| serde_json::from_str(text).ok());
    let text = if let Some(Json::String(text)) = json { text } else { text.clone() };
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Returns what an item is called in a plan, below the object's own name.
pub(crate) fn label(key: &ItemKey) -> String {
    let last = || key.0.rsplit('/').next().unwrap_or_default();
    path(key).unwrap_or_else(last).to_owned()
}

/// A custom resource as it was read.
#[derive(Debug)]
pub(crate) struct Custom {
    pub(crate) id: Id,
    /// The workloads that its operator has made of it.
    pub(crate) made: Vec<Workload>,
}

impl Custom {
    pub(crate) fn new(id: &Id) -> Self {
        Self { id: id.clone(), made: Vec::new() }
    }

    pub(crate) fn item(&self, stored: &Json, item: &ItemKey) -> Result<ItemReading, Unreadable> {
        let path = path(item).ok_or_else(|| unknown(item))?;
        let steps = steps(path).unwrap_or_default();
        let mut at = stored;
        for (depth, step) in steps.iter().enumerate() {
            if !at.is_object() && !at.is_null() {
                let parent = visible(&steps[..depth].join("."), 120);
                let message =
                    format!("`{parent}` of {} is no map, so there is no `{}` in it", self.id, visible(path, 120));
                let help = "`tune` manages single values in maps: change a list where it is written".to_owned();
                return Err(Unreadable { code: NOT_MANAGEABLE, message, help: Some(help) });
            }
            at = &at[*step];
        }
        let raw = match at {
            Json::Null => Raw::Absent,
            Json::Object(_) | Json::Array(_) => {
                let message = format!("`{}` of {} is not a single value", visible(path, 120), self.id);
                let help = "write the path of one value in it".to_owned();
                return Err(Unreadable { code: NOT_MANAGEABLE, message, help: Some(help) });
            }
            value => Raw::Text(value.to_string()),
        };
        Ok(reading(raw, self.running(&steps)))
    }

    /// Returns what the pods have of an amount.
    fn running(&self, steps: &[&str]) -> Option<String> {
        let (workload, container) = self.component(steps)?;
        let part = &steps[steps.len() - 2..];
        let key = ItemKey(format!("{}/{}/{}/{}", workload.id, container.name, part[0], part[1]));
        workload.item(&key).ok()?.running.value
    }

    /// Returns the container that an amount is for.
    fn component(&self, steps: &[&str]) -> Option<(&Workload, &Container)> {
        if !is_amount(steps) {
            return None;
        }
        let plain = |name: &str| name.replace('-', "").to_ascii_lowercase();
        let component = plain(steps[steps.len() - 3]);
        let containers = self.made.iter().flat_map(|made| made.containers.iter().map(move |it| (made, it)));
        let mut meant = containers.filter(|(_, container)| plain(&container.name).ends_with(&component));
        meant.next().filter(|_| meant.next().is_none())
    }

    /// Returns how far its operator is. `made` says how far the workloads are.
    pub(crate) fn progress(&self, stored: &Json, made: Vec<Progress>) -> Progress {
        let generation = |pointer: &str| stored.pointer(pointer).and_then(Json::as_i64);
        if stored["metadata"]["deletionTimestamp"].is_string() {
            return Progress::fails(format!("{} is being deleted", self.id));
        }
        if generation("/status/observedGeneration").is_some_and(|seen| Some(seen) < generation("/metadata/generation"))
        {
            return Progress::waits("its operator to see the change".to_owned());
        }
        if let Some(progress) = made.into_iter().find(|progress| progress.waits_for.is_some()) {
            return progress;
        }
        let mut amounts = Vec::new();
        find_amounts(&stored["spec"], &mut vec!["spec"], &mut amounts);
        let is_late = |(steps, amount): &(Vec<&str>, &str)| {
            let Some((_, container)) = self.component(steps) else { return false };
            let resources = &container.resources;
            let of = if steps[steps.len() - 2] == "requests" { &resources.requests } else { &resources.limits };
            let has = of.get(steps[steps.len() - 1]).map(|has| quantity::canonical(has));
            has != Some(quantity::canonical(amount))
        };
        match amounts.iter().find(|amount| is_late(amount)) {
            Some((steps, _)) => {
                Progress::waits(format!("its operator to bring `{}` to the pods", visible(&steps.join("."), 120)))
            }
            None => Progress::default(),
        }
    }
}

/// Finds every amount below a value.
fn find_amounts<'j>(value: &'j Json, at: &mut Vec<&'j str>, found: &mut Vec<(Vec<&'j str>, &'j str)>) {
    for (name, value) in value.as_object().into_iter().flatten() {
        at.push(name);
        match value {
            Json::String(text) if is_amount(at) => found.push((at.clone(), text)),
            _ => find_amounts(value, at, found),
        }
        at.pop();
    }
}

/// Brings these fields of an object into these forms.
pub(crate) fn put<'a>(object: &mut Json, items: impl IntoIterator<Item = (&'a ItemKey, &'a Raw)>) {
    let stored = object["metadata"]["annotations"][ADDED].as_str().unwrap_or_default().to_owned();
    let mut added: BTreeSet<String> = stored.split_whitespace().map(str::to_owned).collect();
    for (item, want) in items {
        let Some(steps) = path(item).and_then(steps) else { continue };
        let now = steps.iter().try_fold(&*object, |at, step| at.get(*step)).filter(|now| !now.is_null());
        let now = now.map_or(Raw::Absent, |now| Raw::Text(now.to_string()));
        if canonical(item, &now) == canonical(item, want) {
            continue;
        }
        match want {
            Raw::Text(text) => set(object, &steps, serde_json::from_str(text).unwrap_or_default(), &mut added),
            Raw::Absent | Raw::File(_) | Raw::Secret(_) => remove(object, &steps, &mut added),
        }
    }
    let now = added.into_iter().collect::<Vec<_>>().join(" ");
    if now != stored {
        annotate(object, ADDED, Some(now).filter(|now| !now.is_empty()));
    }
}

fn set(object: &mut Json, steps: &[&str], value: Json, added: &mut BTreeSet<String>) {
    let mut at = object;
    let last = steps.len() - 1;
    for (depth, step) in steps[..last].iter().enumerate() {
        if !at[step].is_object() && !at[step].is_null() {
            return;
        }
        if at[step].is_null() {
            at[step] = json!({});
            added.insert(steps[..=depth].join("."));
        }
        at = &mut at[step];
    }
    at[steps[last]] = value;
}

/// Removes a field, and with it the maps that came with it.
fn remove(object: &mut Json, steps: &[&str], added: &mut BTreeSet<String>) {
    for depth in (0..steps.len()).rev() {
        let Some(Json::Object(map)) = steps[..depth].iter().try_fold(&mut *object, |at, step| at.get_mut(*step)) else {
            return;
        };
        map.remove(steps[depth]);
        if !map.is_empty() || !added.remove(&steps[..depth].join(".")) {
            return;
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const ID: &str = "TenantControlPlane.v1alpha1.steward.example/tenants/a";

    fn key(path: &str) -> ItemKey {
        ItemKey(format!("{ID}/{path}"))
    }

    fn text(text: &str) -> Raw {
        Raw::Text(text.to_owned())
    }

    fn custom(made: Vec<Workload>) -> Custom {
        Custom { made, ..Custom::new(&Id::parse(ID).unwrap()) }
    }

    /// The Deployment that an operator makes of a tenant control plane, with this request for its API server.
    fn made(cpu: &str) -> Workload {
        let id = crate::workload::Id::parse("deployment/tenants/a").unwrap();
        let container = |name: &str| json!({ "name": name, "resources": { "requests": { "cpu": cpu } } });
        let containers = ["kube-apiserver", "kube-scheduler", "kube-controller-manager"].map(container);
        let mut made = Workload::new(&id, &json!({ "spec": { "template": { "spec": { "containers": containers } } } }));
        made.pods = vec![serde::Deserialize::deserialize(json!({ "spec": { "containers": containers } })).unwrap()];
        made
    }

    #[test]
    fn row_3_7_a_component_has_what_its_control_plane_says() {
        let path = "spec.controlPlane.deployment.resources.apiServer.requests.cpu";
        let stored = json!({ "spec": { "controlPlane": { "deployment": { "resources": {
            "apiServer": { "requests": { "cpu": "250m" } },
        } } } } });
        let late = custom(vec![made("100m")]);
        let item = late.item(&stored, &key(path)).unwrap();
        assert_eq!((item.raw, item.running.value.as_deref()), (text("\"250m\""), Some("100m")));
        let waits_for = late.progress(&stored, vec![Progress::default()]).waits_for.unwrap();
        assert_eq!(waits_for, format!("its operator to bring `{path}` to the pods"));
        assert_eq!(custom(vec![made("0.25")]).progress(&stored, vec![Progress::default()]), Progress::default());
    }

    /// The runbook lists defaults that the operator does not set.
    #[test]
    fn row_3_6_what_nobody_has_set_is_absent() {
        let stored = json!({ "spec": { "controlPlane": {} } });
        let path = "spec.controlPlane.deployment.resources.scheduler.requests.cpu";
        assert_eq!(custom(Vec::new()).item(&stored, &key(path)).unwrap().raw, Raw::Absent);
    }

    #[test]
    fn only_single_values_are_managed() {
        let stored = json!({ "spec": { "a": { "b": 1 } } });
        assert!(custom(Vec::new()).item(&stored, &key("spec.a")).unwrap_err().message.contains("not a single value"));
        let stored = json!({ "spec": { "hosts": [{ "host": "a" }], "free": "text" } });
        for (path, parent) in [("spec.hosts.0.host", "spec.hosts"), ("spec.free.x", "spec.free")] {
            let said = custom(Vec::new()).item(&stored, &key(path)).unwrap_err().message;
            assert!(said.starts_with(&format!("`{parent}` of ")), "{said}");
            let mut object = stored.clone();
            put(&mut object, [(&key(path), &text("1"))]);
            assert_eq!(object, stored);
        }
        for wrong in ["spec", "status.x", "spec..a", "spec.a/b", "spec.a b", ""] {
            assert!(custom(Vec::new()).item(&stored, &key(wrong)).is_err(), "{wrong}");
        }
    }

    #[test]
    fn amounts_are_compared_by_what_they_mean() {
        let of = |path: &str, form: &str| canonical(&key(path), &text(form));
        assert_eq!(of("spec.x.requests.cpu", "\"0.5\""), of("spec.x.requests.cpu", "\"500m\""));
        assert_eq!(of("spec.x.requests.cpu", "1"), of("spec.x.requests.cpu", "\"1000m\""));
        assert_ne!(of("spec.version", "\"0.5\""), of("spec.version", "\"500m\""));
        assert_eq!(show(&key("spec.version"), &text("\"v1\"")), "v1");
    }

    proptest! {
        #[test]
        fn maps_that_were_not_there_go_again(
            empty in proptest::sample::subsequence(vec!["a", "b", "c"], 0..4),
            order in proptest::collection::vec((0_usize..4, any::<bool>()), 1..10),
        ) {
            let paths = ["spec.a.x", "spec.a.deep.y", "spec.b.deep.deeper.z", "spec.w"];
            let spec: Json = empty.into_iter().map(|name| (name.to_owned(), json!({}))).collect::<serde_json::Map<_, _>>().into();
            let before = json!({ "metadata": {}, "spec": spec });
            let mut object = before.clone();
            for (index, comes) in order {
                let want = if comes { text("1") } else { Raw::Absent };
                put(&mut object, [(&key(paths[index]), &want)]);
                prop_assert_eq!(custom(Vec::new()).item(&object, &key(paths[index])).unwrap().raw, want);
            }
            for path in paths {
                put(&mut object, [(&key(path), &Raw::Absent)]);
            }
            prop_assert_eq!(object, before);
        }
    }
}
