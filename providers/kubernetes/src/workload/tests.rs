//! The kind as its callers see it, without a cluster.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use tune_core::address::Address;
use tune_core::resource::Lifecycle;
use tune_core::value::Value;

use super::*;

mod impact;

/// Returns an object of a configuration.
fn map<const N: usize>(entries: [(&str, Value); N]) -> Value {
    Value::Map(entries.into_iter().map(|(name, value)| (name.to_owned(), value)).collect())
}

/// Returns `kubernetes_workload.etcd`: the StatefulSet of the third runbook, with these settings of its container.
fn resource(settings: Value) -> Resource {
    let attributes = [
        ("kind", Value::from("StatefulSet")),
        ("namespace", Value::from("steward-system")),
        ("name", Value::from("steward-etcd")),
        ("container", map([("etcd", settings)])),
    ];
    Resource {
        address: Address::new(KIND, "etcd"),
        provider: None,
        attributes: attributes.into_iter().map(|(name, value)| (name.to_owned(), value)).collect::<BTreeMap<_, _>>(),
        depends_on: std::collections::BTreeSet::new(),
        lifecycle: Lifecycle::default(),
        sensitive: [].into(),
    }
}

fn mistakes(resource: &Resource) -> Vec<String> {
    let problems = kind().desired(resource).err().unwrap_or_default();
    problems.iter().map(|problem| format!("{}: {} ({})", problem.path, problem.message, problem.label)).collect()
}

#[test]
fn the_published_schemas_are_current() {
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../schema/kubernetes_workload.json");
    let current = format!("{:#}\n", kind().schema().json);
    if std::env::var_os("TUNE_REGENERATE").is_some() {
        fs::write(&file, &current).unwrap();
    }
    let published = fs::read_to_string(&file).unwrap_or_default();
    assert!(
        published == current,
        "schema/kubernetes_workload.json is stale: run the tests once with TUNE_REGENERATE=1"
    );
    for source in crate::sources::sources() {
        tune_source::testing::check_schema(&*source);
    }
}

#[test]
fn settings_become_items_as_they_were_spelled() {
    let settings = map([
        ("requests", map([("cpu", Value::from("0.5")), ("memory", Value::from("512Mi"))])),
        ("args", map([("--snapshot-count", Value::from(50_000)), ("--debug", Value::from(true))])),
        ("env", map([("GOGC", Value::from(50))])),
    ]);
    let desired = kind().desired(&resource(settings)).unwrap();
    assert_eq!(desired.host.to_string(), "provider.kubernetes");
    let items: Vec<String> = desired.items.iter().map(|item| format!("{} {:?}", item.key, item.want)).collect();
    let of = "statefulset/steward-system/steward-etcd/etcd";
    assert_eq!(
        items,
        [
            format!("{of}/args/--debug Text(\"true\")"),
            format!("{of}/args/--snapshot-count Text(\"50000\")"),
            format!("{of}/env/GOGC Text(\"50\")"),
            format!("{of}/requests/cpu Text(\"0.5\")"),
            format!("{of}/requests/memory Text(\"512Mi\")"),
        ]
    );
}

#[test]
fn every_mistake_is_named_at_its_place() {
    let settings = map([
        ("requests", map([("cpu", Value::from("half")), ("memory", Value::from("-1Gi"))])),
        ("args", map([("snapshot-count", Value::from(1)), ("--a=b", Value::from(1))])),
        ("env", map([("A B", Value::from(1)), ("C", Value::Null), ("DB_PASSWORD", Value::from("hunter2"))])),
        ("secrets", map([("D", Value::from("hunter2"))])),
    ]);
    assert_eq!(
        mistakes(&resource(settings)),
        [
            "container[\"etcd\"].args[\"--a=b\"]: `--a=b` is not the name of an argument; it begins with a dash and \
             stands without its value (no such name)",
            "container[\"etcd\"].args[\"snapshot-count\"]: `snapshot-count` is not the name of an argument; it begins with \
             a dash and stands without its value (no such name)",
            "container[\"etcd\"].env[\"A B\"]: `A B` is not the name of a variable (no such name)",
            "container[\"etcd\"].env[\"C\"]: `C` has no value (`null` is not a value)",
            "container[\"etcd\"].requests[\"cpu\"]: `half` is no amount of cpu (it takes a quantity such as `500m`, `2` or \
             `512Mi`)",
            "container[\"etcd\"].requests[\"memory\"]: `-1Gi` is no amount of memory (it takes a quantity such as `500m`, \
             `2` or `512Mi`)",
            "container[\"etcd\"].secrets[\"D\"]: `D` names no key of a Secret (it takes `SECRET/KEY`)",
        ]
    );
    let mut wrong = resource(map([]));
    wrong.attributes.insert("kind".to_owned(), Value::from("Job"));
    wrong.attributes.insert("name".to_owned(), Value::from("../secrets/x"));
    assert_eq!(
        mistakes(&wrong),
        [
            "kind: `Job` is no workload that can be tuned (no such kind)",
            "name: `../secrets/x` cannot be the name of an object (lower-case letters, digits and dashes are wanted)",
        ]
    );
    assert_eq!(mistakes(&resource(map([]))), [": nothing of the workload is managed (nothing to set)"]);
}

#[test]
fn row_3_22_the_chart_gets_the_same_as_a_patch() {
    let settings = map([
        ("requests", map([("cpu", Value::from("500m"))])),
        ("args", map([("--snapshot-count", Value::from(50_000))])),
        ("env", map([("GOGC", Value::from(50))])),
    ]);
    let desired = kind().desired(&resource(settings)).unwrap();
    assert_eq!(
        kind().render(&desired).unwrap(),
        r#"apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: steward-etcd
  namespace: steward-system
spec:
  template:
    spec:
      containers:
        - name: etcd
          env: [{"name":"GOGC","value":"50"}]
          resources: {"requests":{"cpu":"500m"}}
# Add "--snapshot-count=50000" to the arguments of the container etcd.
"#
    );
}

/// Returns `kubernetes_workload.etcd` as a custom resource with these fields.
fn tenant(fields: Value) -> Resource {
    let mut tenant = resource(map([]));
    tenant.attributes.remove("container");
    for (name, value) in [
        ("kind", Value::from("TenantControlPlane")),
        ("api_version", Value::from("steward.butlerlabs.dev/v1alpha1")),
        ("fields", fields),
    ] {
        tenant.attributes.insert(name.to_owned(), value);
    }
    tenant
}

#[test]
fn row_3_7_the_custom_resource_is_changed_and_not_what_is_made_of_it() {
    let cpu = "spec.controlPlane.deployment.resources.apiServer.requests.cpu";
    let fields = map([(cpu, Value::from("250m")), ("spec.replicas", Value::from(3))]);
    let desired = kind().desired(&tenant(fields)).unwrap();
    let items: Vec<String> = desired.items.iter().map(|item| format!("{} {:?}", item.key, item.want)).collect();
    let id = "TenantControlPlane.v1alpha1.steward.butlerlabs.dev/steward-system/steward-etcd";
    assert_eq!(items, [format!("{id}/{cpu} Text(\"\\\"250m\\\"\")"), format!("{id}/spec.replicas Text(\"3\")")]);
    assert_eq!(kind().show(&desired.items[0].key, &desired.items[0].want), "250m");
    assert_eq!(kind().label(&desired.items[0].key), cpu);
    assert!(kind().render(&desired).unwrap().contains("\"requests\":{\"cpu\":\"250m\"}"));
}

#[test]
fn mistakes_in_fields_are_named() {
    let fields = map([
        ("spec", Value::from(1)),
        ("spec.adminPassword", Value::from("hunter2")),
        ("spec.x.requests.cpu", Value::from("half")),
    ]);
    assert_eq!(
        mistakes(&tenant(fields)),
        [
            "fields[\"spec\"]: `spec` is not the path of a field (no such path)",
            "fields[\"spec.x.requests.cpu\"]: `half` is no amount of cpu (it takes a quantity such as `500m`, `2` or `512Mi`)",
        ]
    );
    let mut wrong = tenant(map([("spec.x", Value::from(1))]));
    wrong.attributes.insert("api_version".to_owned(), Value::from("v1"));
    assert_eq!(mistakes(&wrong), ["api_version: `TenantControlPlane` of `v1` is no custom resource (no such API)"]);
    let mut both = resource(map([("env", map([("A", Value::from(1))]))]));
    both.attributes.insert("fields".to_owned(), map([("spec.x", Value::from(1))]));
    let said =
        "fields: `fields` is not for a Deployment, a StatefulSet or a DaemonSet (this is written in another way there)";
    assert_eq!(mistakes(&both), [said]);
}
