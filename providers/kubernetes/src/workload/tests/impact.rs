//! What a plan says of a change, by what is true in the cluster.

use std::collections::BTreeSet;

use serde_json::{Value as Json, json};
use tune_core::contract::{Impact, Question};
use tune_core::reading::{Facts, Reading};

use super::*;
use crate::object::{Id, Object};
use crate::workload::progress::{Told, progress};
use crate::workload::seen::{Bounds, NODES, Seen, evidence_of};

const ID: &str = "statefulset/steward-system/steward-etcd";

/// The StatefulSet of the third runbook: nothing is reserved for it, and nothing tells when a member is ready.
fn etcd() -> Json {
    json!({
        "metadata": { "name": "steward-etcd", "generation": 1 },
        "spec": {
            "replicas": 3,
            "template": { "spec": { "containers": [
                { "name": "etcd", "command": ["etcd", "--snapshot-count=8000"], "resources": {} },
                { "name": "sidecar", "resources": { "requests": { "cpu": "3" } } },
            ] } },
        },
        "status": { "observedGeneration": 1, "replicas": 3, "updatedReplicas": 3, "availableReplicas": 3 },
    })
}

/// Returns what is said of a change of this object: problems with `!`, dangers with `?`, activations with `@`, advice with `-`.
fn said(object: &Json, settings: Value, may_change: bool) -> Vec<String> {
    let desired = kind().desired(&resource(settings)).unwrap();
    let id = Id::parse(ID).unwrap();
    let Id::Workload(workload) = &id else { panic!("{id}") };
    let progress = progress(workload, object, &[], &Told::default());
    let object = Object::new(&id, object.clone());
    let owner = object.maker.as_ref().map(|maker| maker.sentence(None));
    let seen = Seen { owner, may_change: Some(may_change), ..Seen::new(&object, &progress) };
    let range = json!({ "spec": { "limits": [{ "type": "Container", "max": { "memory": "2Gi" } }] } });
    let quota = json!({ "status": { "hard": { "requests.memory": "4Gi" }, "used": { "requests.memory": "1Gi" } } });
    let nodes = [("cpu", "4"), ("memory", "16Gi")].into_iter().collect::<BTreeMap<_, _>>();
    let text = |value: Result<String, serde_json::Error>| value.unwrap();
    let evidence = BTreeMap::from([
        (ID.to_owned(), text(serde_json::to_string(&seen))),
        (NODES.to_owned(), text(serde_json::to_string(&nodes))),
        (evidence_of("steward-system"), text(serde_json::to_string(&Bounds::new(&[range], &[quota])))),
    ]);
    let items = desired
        .items
        .iter()
        .map(|item| (item.key.clone(), object.item(&(KIND.to_owned(), item.key.clone()))))
        .collect();
    let reading = Reading { items, evidence: evidence.into() };
    let (facts, recorded) = (Facts::default(), BTreeSet::new());
    let question =
        Question { desired: &desired, reading: &reading, facts: &facts, recorded: &recorded, is_revert: false };
    let Impact { items, advice, problems, .. } = kind().impact(&question);
    let problems = problems.iter().map(|problem| format!("! {}", problem.message));
    let dangers = items.values().flat_map(|item| item.needs.values().map(|danger| format!("? {danger}")));
    let activations =
        items.values().flat_map(|item| item.activations.iter().map(|activation| format!("@ {activation}")));
    problems.chain(dangers).chain(activations).chain(advice.iter().map(|advice| format!("- {}", advice.code))).collect()
}

fn requests(name: &str, amount: &str) -> Value {
    map([("requests", map([(name, Value::from(amount))]))])
}

#[test]
fn a_change_rolls_the_pods_and_no_change_does_not() {
    let argument = |count: i64| map([("args", map([("--snapshot-count", Value::from(count))]))]);
    let told = said(&etcd(), argument(50_000), true);
    assert_eq!(told, [format!("@ rolling restart of {ID}"), "- tune::kubernetes::etcd_snapshots".to_owned()]);
    assert!(said(&etcd(), argument(8000), true).is_empty());
    // Somebody has changed it, and its pods are on their way.
    let mut rolling = etcd();
    rolling["status"]["updatedReplicas"] = json!(1);
    assert_eq!(said(&rolling, argument(8000), true), [format!("@ rolling restart of {ID}")]);
}

#[test]
fn a_word_behind_a_switch_is_not_taken_for_its_value() {
    let wanted = |value: Value| map([("args", map([("--verbose", value)]))]);
    let mut object = etcd();
    let mut told = |words: &[&str], value: Value| {
        object["spec"]["template"]["spec"]["containers"][0]["command"] = json!(words);
        said(&object, wanted(value), true)
    };
    let refused = told(&["cli", "--verbose", "serve"], Value::Bool(false));
    assert_eq!(refused[0], "! `serve` may be the value of `--verbose`, or what the program is to do");
    for (words, value) in [
        (["cli", "--verbose", "true"].as_slice(), Value::Bool(false)),
        (&["cli", "--verbose=auto"], Value::Bool(false)),
        (&["cli", "--verbose", "low"], Value::from("high")),
    ] {
        assert!(!told(words, value)[0].starts_with('!'), "{words:?}");
    }
}

#[test]
fn what_no_pod_could_start_with_is_refused() {
    for (settings, expected) in [
        (
            requests("cpu", "1500m"),
            "a pod of statefulset/steward-system/steward-etcd would fit on no node: the largest has 4 of cpu",
        ),
        (requests("memory", "3Gi"), "the namespace `steward-system` allows a container 2Gi of memory, not 3Gi"),
        (requests("memory", "1100Mi"), "the quota of the namespace `steward-system` has not enough memory left"),
        (
            map([("requests", map([("cpu", Value::from("500m"))])), ("limits", map([("cpu", Value::from("0.2"))]))]),
            "`etcd` requests 500m of cpu and is limited to 0.2",
        ),
    ] {
        let said = said(&etcd(), settings, true);
        assert!(said.contains(&format!("! {expected}")), "{said:?}");
    }
    let good = said(&etcd(), requests("memory", "512Mi"), true);
    assert_eq!(good, [format!("@ rolling restart of {ID}")]);
}

#[test]
fn an_owner_must_be_asked_and_a_missing_right_is_named() {
    let mut owned = etcd();
    owned["metadata"]["annotations"] =
        json!({ "meta.helm.sh/release-name": "steward", "meta.helm.sh/release-namespace": "steward-system" });
    let told = said(&owned, requests("cpu", "500m"), true);
    assert!(told[0].starts_with("? Helm makes it as the release `steward-system/steward`"), "{told:?}");
    let told = said(&etcd(), requests("cpu", "500m"), false);
    assert_eq!(told[0], "! the user may not change statefulsets in the namespace `steward-system`");
}

#[test]
fn row_3_2_a_limit_of_cpu_is_advised_against() {
    let limits = map([("limits", map([("cpu", Value::from("2")), ("memory", Value::from("1Gi"))]))]);
    let told = said(&etcd(), limits, true);
    assert!(told.contains(&"- tune::kubernetes::limits_cpu".to_owned()), "{told:?}");
}

#[test]
fn a_single_pod_is_away_meanwhile() {
    let mut single = etcd();
    single["spec"]["replicas"] = json!(1);
    for name in ["replicas", "updatedReplicas", "availableReplicas"] {
        single["status"][name] = json!(1);
    }
    let told = said(&single, requests("cpu", "500m"), true);
    assert!(told.contains(&"- tune::kubernetes::only_pod".to_owned()), "{told:?}");
}
