//! From attributes to items, or to every mistake in them. Nothing here depends on a cluster.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde_json::json;
use tune_core::address::Address;
use tune_core::contract::{Desired, DesiredItem};
use tune_core::item::{ItemKey, Raw};
use tune_core::path::AttributePath;
use tune_core::problem::Problem;
use tune_core::resource::Resource;
use tune_core::schema::KindSchema;
use tune_core::text::visible;
use tune_core::value::{Scalar, Value};

use super::key::{self, Key, Part, Sort};
use crate::codes::{BAD_VALUE, BAD_WORKLOAD};
use crate::object::{Id, is_name};
use crate::quantity::billionths;
use crate::{custom, makers};

/// Resources, arguments and environment of the containers in a Deployment, a StatefulSet or a DaemonSet, and fields of a
/// custom resource whose operator makes such a workload.
///
/// The object must exist. Only what you write is managed; everything else in it stays as it is. The controller of
/// the workload replaces the pods, and `tune` watches until every pod runs with the new values. `tune destroy` restores the
/// original settings.
#[derive(Debug, JsonSchema)]
#[schemars(title = "kubernetes_workload")]
#[expect(dead_code, reason = "its fields are looked at as a schema; the attributes are read one by one")]
struct Attributes {
    /// What it is: `Deployment`, `StatefulSet` or `DaemonSet`. Beside `api_version` the kind of a custom resource, such as
    /// `TenantControlPlane`.
    kind: String,
    /// The API of a custom resource: `steward.butlerlabs.dev/v1alpha1`.
    api_version: Option<String>,
    /// Its namespace.
    namespace: String,
    /// Its name.
    name: String,
    /// A container of its pods, by name.
    #[schemars(extend("x-tune-block" = true))]
    container: Option<BTreeMap<String, Container>>,
    /// Fields of a custom resource by their paths: `{ "spec.replicas" = 3 }`.
    fields: Option<BTreeMap<String, Scalar>>,
    /// With `"suspend"`, Flux leaves the object alone until `tune destroy`.
    owner: Option<makers::Owner>,
}

/// What is managed of one container.
#[derive(Debug, JsonSchema)]
#[expect(dead_code, reason = "its fields are looked at as a schema; the attributes are read one by one")]
struct Container {
    /// What is reserved for it: `{ cpu = "500m", memory = "512Mi" }`.
    requests: Option<BTreeMap<String, Scalar>>,
    /// What it may use at most.
    limits: Option<BTreeMap<String, Scalar>>,
    /// Arguments that begin with a dash, wherever the workload has them: `{ "--snapshot-count" = 50000 }`.
    args: Option<BTreeMap<String, Scalar>>,
    /// Variables of its environment. One that is `sensitive` is never shown, but whoever may read the workload reads it.
    env: Option<BTreeMap<String, Scalar>>,
    /// Variables of its environment that have their values from Secrets of the namespace: `{ PASSWORD = "SECRET/KEY" }`.
    secrets: Option<BTreeMap<String, String>>,
}

/// Returns the schema of the kind.
pub(crate) fn schema() -> KindSchema {
    KindSchema { provider: Some("kubernetes"), ..KindSchema::of::<Attributes>(super::KIND) }
}

/// Returns what a resource wants, or all its mistakes.
pub(crate) fn desired(resource: &Resource) -> Result<Desired, Vec<Problem>> {
    let mut problems = Vec::new();
    let id = id(&resource.attributes, &mut problems);
    let map = |name: &str| match resource.attributes.get(name) {
        Some(Value::Map(map)) => map.clone(),
        _ => BTreeMap::new(),
    };
    let (containers, fields) = (map("container"), map("fields"));
    let is_custom = resource.attributes.contains_key("api_version") && !matches!(id, Some(Id::Workload(_)));
    for (name, of, is_wrong) in [
        ("container", "a custom resource", is_custom && !containers.is_empty()),
        ("fields", "a Deployment, a StatefulSet or a DaemonSet", !is_custom && !fields.is_empty()),
    ] {
        if is_wrong {
            let path = AttributePath::attribute(name);
            problems.push(bad(path, format!("`{name}` is not for {of}"), "this is written in another way there"));
        }
    }
    let mut items = Vec::new();
    for (name, container) in &containers {
        let path = AttributePath::attribute("container").key(name);
        if !is_name(name) {
            problems.push(bad(
                path,
                format!("`{}` cannot be the name of a container", visible(name, 80)),
                "no such name",
            ));
            continue;
        }
        let Value::Map(groups) = container else { continue };
        for (of, settings) in groups {
            let Value::Map(settings) = settings else { continue };
            for (setting, value) in settings {
                let path = path.clone().name(of).key(setting);
                match item(of, setting, value, path) {
                    Ok((part, path, want)) => items.push((Setting::Part(name.clone(), part), path, want)),
                    Err(problem) => problems.push(*problem),
                }
            }
        }
    }
    for (name, value) in &fields {
        match field(name, value, AttributePath::attribute("fields").key(name)) {
            Ok((path, want)) => items.push((Setting::Field(name.clone()), path, want)),
            Err(problem) => problems.push(*problem),
        }
    }
    if items.is_empty() && problems.is_empty() {
        let problem = bad(AttributePath::default(), "nothing of the workload is managed".to_owned(), "nothing to set");
        problems.push(problem.with_help("write a `container` block with what is to be set, or remove the resource"));
    }
    let owner = id.as_ref().and_then(|id| makers::item(id, resource, &mut problems));
    let Some(id) = id.filter(|_| problems.is_empty()) else { return Err(problems) };
    let item = |(setting, path, want)| DesiredItem { key: key_of(&id, setting), path, want };
    let host = resource.provider.clone().unwrap_or_else(|| Address::new("provider", "kubernetes"));
    let items = owner.into_iter().chain(items.into_iter().map(item)).collect();
    Ok(Desired::new(host, items))
}

/// One setting of an object.
enum Setting {
    /// Of the container with this name.
    Part(String, Part),
    /// Of a custom resource.
    Field(String),
}

fn key_of(id: &Id, setting: Setting) -> ItemKey {
    match (id, setting) {
        (Id::Workload(id), Setting::Part(container, part)) => Key { id: id.clone(), container, part }.item(),
        (id, Setting::Field(path) | Setting::Part(path, _)) => ItemKey(format!("{id}/{path}")),
    }
}

fn bad(path: AttributePath, message: String, label: &str) -> Problem {
    Problem::new(BAD_WORKLOAD, path, message, label)
}

fn id(attributes: &BTreeMap<String, Value>, problems: &mut Vec<Problem>) -> Option<Id> {
    let text = |name: &str| attributes.get(name).and_then(Value::as_str).unwrap_or_default();
    let sort = Sort::ALL.into_iter().find(|sort| sort.kind().eq_ignore_ascii_case(text("kind")));
    let api = attributes.get("api_version").and_then(Value::as_str).filter(|api| *api != "apps/v1" || sort.is_none());
    if sort.is_none() && api.is_none() {
        let message = format!("`{}` is no workload that can be tuned", visible(text("kind"), 80));
        let problem = bad(AttributePath::attribute("kind"), message, "no such kind");
        let help = "write `Deployment`, `StatefulSet` or `DaemonSet`, or the `api_version` of the custom resource too";
        problems.push(problem.with_help(help));
    }
    let count = problems.len();
    for name in ["namespace", "name"] {
        if !is_name(text(name)) {
            let message = format!("`{}` cannot be the name of an object", visible(text(name), 80));
            problems.push(bad(
                AttributePath::attribute(name),
                message,
                "lower-case letters, digits and dashes are wanted",
            ));
        }
    }
    let [kind, namespace, name] = ["kind", "namespace", "name"].map(|name| text(name).to_owned());
    let Some(api) = api else { return Some(Id::Workload(key::Id { namespace, sort: sort?, name })) };
    let (group, version) = api.split_once('/').unwrap_or_default();
    let id = custom::Id { kind, version: version.to_owned(), group: group.to_owned(), namespace, name };
    if problems.len() == count && !id.is_valid() {
        let message = format!("`{}` of `{}` is no custom resource", visible(text("kind"), 80), visible(api, 80));
        let problem = bad(AttributePath::attribute("api_version"), message, "no such API");
        let help = "write both as a manifest has them: `steward.butlerlabs.dev/v1alpha1` and `TenantControlPlane`";
        problems.push(problem.with_help(help));
    }
    Some(Id::Custom(id))
}

/// Returns what a field of a custom resource is to be, as JSON.
fn field(name: &str, value: &Value, path: AttributePath) -> Result<(AttributePath, Raw), Box<Problem>> {
    let shown = visible(name, 120);
    let Some(steps) = custom::steps(name) else {
        let problem = Problem::new(BAD_VALUE, path, format!("`{shown}` is not the path of a field"), "no such path");
        return Err(Box::new(problem.with_help("write the names down to one value: `spec.replicas`")));
    };
    let text = match value {
        Value::Number(number) if !custom::is_amount(&steps) => number.to_string(),
        Value::Bool(value) => value.to_string(),
        Value::Number(_) | Value::String(_) => json!(plain(value).unwrap_or_default()).to_string(),
        _ => return Err(Box::new(no_value(&shown, path))),
    };
    if custom::is_amount(&steps) {
        check_amount(steps[steps.len() - 1], &plain(value).unwrap_or_default(), &path)?;
    }
    Ok((path, Raw::Text(text)))
}

/// Returns whether a text can be a key of a Secret.
fn is_key(text: &str) -> bool {
    let text = text.strip_suffix('?').unwrap_or(text);
    !text.is_empty() && text.chars().all(|c| c.is_ascii_alphanumeric() || "-._".contains(c))
}

/// Returns a value as a text.
fn plain(value: &Value) -> Option<String> {
    match value {
        Value::Bool(value) => Some(value.to_string()),
        Value::Number(number) => Some(number.to_string()),
        Value::String(text) => Some(text.clone()),
        _ => None,
    }
}

fn no_value(shown: &str, path: AttributePath) -> Problem {
    let problem = Problem::new(BAD_VALUE, path, format!("`{shown}` has no value"), "`null` is not a value");
    problem.with_help("to stop managing it, remove it: what was there before is put back then")
}

fn check_amount(name: &str, text: &str, path: &AttributePath) -> Result<(), Box<Problem>> {
    if billionths(text).is_some_and(|amount| amount >= 0) {
        return Ok(());
    }
    let message = format!("`{}` is no amount of {}", visible(text, 80), visible(name, 80));
    let label = "it takes a quantity such as `500m`, `2` or `512Mi`";
    Err(Box::new(Problem::new(BAD_VALUE, path.clone(), message, label)))
}

fn item(
    of: &str,
    setting: &str,
    value: &Value,
    path: AttributePath,
) -> Result<(Part, AttributePath, Raw), Box<Problem>> {
    let name = setting.to_owned();
    let part = match of {
        "requests" => Part::Request(name),
        "limits" => Part::Limit(name),
        "args" => Part::Argument(name),
        "secrets" => Part::Secret(name),
        _ => Part::Variable(name),
    };
    let shown = visible(setting, 80);
    let wrong = |message: String, label: &str| Problem::new(BAD_VALUE, path.clone(), message, label);
    if !part.is_valid() {
        let what = match &part {
            Part::Argument(_) => "an argument; it begins with a dash and stands without its value",
            Part::Variable(_) | Part::Secret(_) => "a variable",
            Part::Request(_) | Part::Limit(_) => "a resource",
        };
        return Err(Box::new(wrong(format!("`{shown}` is not the name of {what}"), "no such name")));
    }
    let Some(text) = plain(value) else { return Err(Box::new(no_value(&shown, path))) };
    if text.contains('\0') {
        return Err(Box::new(wrong(format!("`{shown}` has a NUL in it"), "no program could be started with it")));
    }
    if matches!(part, Part::Request(_) | Part::Limit(_)) {
        check_amount(setting, &text, &path)?;
    }
    let is_place = |text: &str| text.split_once('/').is_some_and(|(secret, key)| is_name(secret) && is_key(key));
    if matches!(part, Part::Secret(_)) && !is_place(&text) {
        // It may be the secret itself.
        return Err(Box::new(wrong(format!("`{shown}` names no key of a Secret"), "it takes `SECRET/KEY`")));
    }
    Ok((part, path, Raw::Text(text)))
}
