//! The kind as its callers see it, without a cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use tune_core::address::Address;
use tune_core::reading::{Facts, Reading};
use tune_core::resource::Lifecycle;
use tune_core::value::Value;

use super::seen::Node;
use super::*;
use crate::object::Object;

/// Returns `cilium_maps.home` with these attributes.
fn resource(attributes: &[(&str, Value)]) -> Resource {
    Resource {
        address: Address::new(KIND, "home"),
        provider: None,
        attributes: attributes.iter().map(|(name, value)| ((*name).to_owned(), value.clone())).collect(),
        depends_on: BTreeSet::new(),
        lifecycle: Lifecycle::default(),
        sensitive: [].into(),
    }
}

fn sizes(tcp: i64, any: i64, nat: i64) -> Vec<(&'static str, Value)> {
    vec![("ct_tcp", Value::from(tcp)), ("ct_any", Value::from(any)), ("nat", Value::from(nat))]
}

#[test]
fn the_published_schema_is_current() {
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../schema/cilium_maps.json");
    let current = format!("{:#}\n", kind().schema().json);
    if std::env::var_os("TUNE_REGENERATE").is_some() {
        fs::write(&file, &current).unwrap();
    }
    let is_current = fs::read_to_string(&file).unwrap_or_default() == current;
    assert!(is_current, "schema/cilium_maps.json is stale: run the tests once with TUNE_REGENERATE=1");
}

#[test]
fn what_no_agent_starts_with_is_a_mistake() {
    let said = |attributes: &[(&str, Value)]| {
        let problems = kind().desired(&resource(attributes)).err().unwrap_or_default();
        problems.into_iter().map(|problem| format!("{}: {}", problem.path, problem.message)).collect::<Vec<_>>()
    };
    assert!(said(&sizes(524_288, 262_144, 262_144)).is_empty());
    assert_eq!(said(&sizes(512, 262_144, 262_144)), ["ct_tcp: `ct_tcp` cannot be 512"]);
    assert_eq!(
        said(&sizes(1024, 1024, 4096)),
        ["nat: `nat` is 4096, and the connections that it is for are only 2048"]
    );
    assert_eq!(said(&[]), [": no map is managed"]);
    assert_eq!(said(&[("policy", Value::from(70_000))]), ["policy: `policy` cannot be 70000"]);
    assert_eq!(said(&[("lb", Value::from(1)), ("owner", Value::from("kill"))]), ["owner: an owner cannot be \"kill\""]);
    assert_eq!(said(&[("lb", Value::from(1)), ("namespace", Value::from("../x"))]).len(), 1);
}

/// What the runbook meant, in the words of the chart.
#[test]
fn row_4_1_the_chart_gets_values_that_it_has() {
    let desired = kind().desired(&resource(&sizes(524_288, 262_144, 262_144))).unwrap();
    assert_eq!(
        kind().render(&desired).unwrap(),
        "# For a HelmRelease of Flux below `spec.values`, for Helm in the file with the values.\nbpf:\n  ctTcpMax: 524288\n  \
         ctAnyMax: 262144\n  natMax: 262144\n"
    );
}

/// Returns what is said of a change where nodes have these sizes for TCP: problems with `!`, dangers with `?`, activations with
/// `@`, advice with `-`.
fn said(attributes: &[(&str, Value)], config: &Json, seen: &Seen) -> Vec<String> {
    let desired = kind().desired(&resource(attributes)).unwrap();
    let id = Id::new("kube-system", None);
    let stored = json!({ "metadata": { "name": CONFIG, "namespace": "kube-system" }, "data": config });
    let object = Object::new(&crate::object::Id::Cilium(id.clone()), stored);
    let item = |key: &ItemKey| (key.clone(), object.item(&(KIND.to_owned(), key.clone())));
    let evidence = BTreeMap::from([(id.to_string(), serde_json::to_string(seen).unwrap())]);
    let reading = Reading { items: desired.items.iter().map(|it| item(&it.key)).collect(), evidence: evidence.into() };
    let (facts, recorded) = (Facts::default(), BTreeSet::new());
    let question =
        Question { desired: &desired, reading: &reading, facts: &facts, recorded: &recorded, is_revert: false };
    let Impact { items, advice, problems, .. } = kind().impact(&question);
    let problems = problems.iter().map(|problem| format!("! {}", problem.message));
    let of = items.values().flat_map(|item| {
        let dangers = item.needs.values().map(|danger| format!("? {danger}"));
        dangers.chain(item.activations.iter().map(|activation| format!("@ {activation}"))).collect::<Vec<_>>()
    });
    let of: BTreeSet<String> = of.collect();
    problems.chain(of).chain(advice.iter().map(|advice| format!("- {} {}", advice.code, advice.text))).collect()
}

fn nodes(sizes: &[(&str, u64)]) -> BTreeMap<String, Node> {
    let node = |(name, tcp): &(&str, u64)| {
        let sizes = [(sizes::CT_TCP, *tcp), (sizes::CT_ANY, tcp / 2), (sizes::NAT, *tcp)];
        let sizes = sizes.map(|(key, size)| (key.to_owned(), size)).into();
        ((*name).to_owned(), Node { cpus: 4, sizes, ..Node::default() })
    };
    sizes.iter().map(node).collect()
}

fn has(said: &[String], start: &str) -> bool {
    said.iter().any(|line| line.starts_with(start))
}

#[test]
fn row_4_2_a_raise_for_one_node_is_a_decrease_for_another() {
    let seen = Seen { nodes: nodes(&[("small", 131_072), ("large", 569_120)]), ..Seen::default() };
    let told = said(&[("ct_tcp", Value::from(524_288))], &json!({}), &seen);
    assert!(told.contains(&"@ rolling restart of Cilium's agents (kube-system)".to_owned()), "{told:?}");
    let fewer = told.iter().find(|line| line.contains("fewer_entries")).unwrap();
    assert!(fewer.contains("less than some nodes have now: `ct_tcp` is 569120 on large"), "{fewer}");
}

#[test]
fn row_4_3_what_is_configured_and_not_in_the_kernel_is_not_done() {
    let config = json!({ "bpf-ct-global-tcp-max": "524288" });
    let wanted = [("ct_tcp", Value::from(524_288))];
    let told = said(&wanted, &config, &Seen { nodes: nodes(&[("a", 131_072)]), ..Seen::default() });
    assert!(has(&told, "@ rolling restart"), "{told:?}");
    assert!(said(&wanted, &config, &Seen { nodes: nodes(&[("a", 524_288)]), ..Seen::default() }).is_empty());
}

#[test]
fn a_node_with_sizes_of_its_own_is_not_like_the_others() {
    let config = json!({ "bpf-ct-global-tcp-max": "524288" });
    let mut nodes = nodes(&[("a", 524_288), ("big", 1_048_576)]);
    nodes.get_mut("big").unwrap().own = [(sizes::CT_TCP.to_owned(), "1048576".to_owned())].into();
    let seen = Seen { nodes, ..Seen::default() };
    assert!(said(&[("ct_tcp", Value::from(524_288))], &config, &seen).is_empty());
    let told = said(&[("ct_tcp", Value::from(262_144))], &config, &seen);
    assert!(told.iter().any(|line| line.contains("`ct_tcp` is 524288 on a.")), "{told:?}");
}

#[test]
fn row_4_22_whoever_changes_a_size_empties_the_map_in_either_direction() {
    let seen = || Seen { nodes: nodes(&[("a", 524_288)]), ..Seen::default() };
    let told = said(&[("ct_tcp", Value::from(1_048_576))], &json!({}), &seen());
    let lost = told.iter().find(|line| line.contains("connections_lost")).unwrap();
    assert!(lost.ends_with("So it is when the sizes are put back."), "{lost}");
}

#[test]
fn what_an_agent_would_not_survive_is_refused() {
    let small = || nodes(&[("a", 131_072)]);
    // Without a size of its own, the agent computes one that fits.
    assert!(!has(
        &said(&[("ct_tcp", Value::from(1024))], &json!({}), &Seen { nodes: small(), ..Seen::default() }),
        "!"
    ));
    let told = said(
        &[("ct_tcp", Value::from(1024))],
        &json!({}),
        &Seen { nodes: small(), nat: Some(131_072), ..Seen::default() },
    );
    assert!(has(&told, "! on `a` `nat` is 131072, and the connections that it is for are only 66560"), "{told:?}");
    let one = [("nat", Value::from(262_144))];
    let told = said(&one, &json!({}), &Seen { nodes: small(), ..Seen::default() });
    assert!(has(&told, "! on `a` `nat` is 262144, and the connections that it is for are only 196608"), "{told:?}");
    let told = said(
        &[("ct_tcp", Value::from(524_290))],
        &json!({}),
        &Seen { nodes: small(), is_distributed: true, ..Seen::default() },
    );
    assert!(has(&told, "! `ct_tcp` is 524290, which is no multiple of 4"), "{told:?}");
}

#[test]
fn where_the_agents_are_not_as_they_should_be_nothing_is_restarted() {
    let wanted = [("ct_tcp", Value::from(524_288))];
    let mut silent = nodes(&[("a", 131_072)]);
    silent.get_mut("a").unwrap().silent = Some("forbidden".to_owned());
    for (seen, expected) in [
        (Seen::default(), "! no agent of Cilium runs in the namespace `kube-system`"),
        (
            Seen { nodes: nodes(&[("a", 1)]), others: ["cilium".to_owned()].into(), ..Seen::default() },
            "! agents of Cilium run in `kube-system` and also in cilium",
        ),
        (Seen { nodes: silent, ..Seen::default() }, "! the agent on a gives no answer: forbidden"),
        (
            Seen { nodes: nodes(&[("a", 1)]), is_busy: Some("Helm has not finished".to_owned()), ..Seen::default() },
            "! Helm has not finished",
        ),
        (
            Seen { nodes: nodes(&[("a", 1)]), may_change: Some(false), ..Seen::default() },
            "! the user may not change configmaps in the namespace `kube-system`",
        ),
    ] {
        let told = said(&wanted, &json!({}), &seen);
        assert!(has(&told, expected), "{told:?}");
    }
}

#[test]
fn whoever_writes_it_too_is_asked_or_suspended() {
    let owner = Some("Flux makes it from the HelmRelease `kube-system/cilium`".to_owned());
    let seen = || Seen {
        nodes: nodes(&[("a", 131_072)]),
        owner: owner.clone(),
        suspends: Some("Flux waits.".to_owned()),
        unknown_values: vec!["bpf.mapMax".to_owned()],
        release: "kube-system/cilium".to_owned(),
        ..Seen::default()
    };
    let told = said(&[("ct_tcp", Value::from(524_288))], &json!({}), &seen());
    assert!(has(&told, "? Flux makes it from the HelmRelease `kube-system/cilium`: change it there"), "{told:?}");
    assert!(told.iter().any(|line| line.contains("The release `kube-system/cilium` sets `bpf.mapMax`")), "{told:?}");
    let mut release = json!({ "metadata": { "name": "cilium" }, "spec": {} });
    release["spec"]["suspend"] = json!(false);
    let told = said(&[("ct_tcp", Value::from(524_288)), ("owner", Value::from("suspend"))], &json!({}), &seen());
    assert!(!has(&told, "?") && has(&told, "- tune::kubernetes::suspended Flux waits."), "{told:?}");
}

#[test]
fn the_sizes_of_one_node_stand_in_an_object_of_their_own() {
    let wanted = [("node", Value::from("node-1")), ("host", Value::from("host.a")), ("ct_tcp", Value::from(262_144))];
    let desired = kind().desired(&resource(&wanted)).unwrap();
    assert_eq!(desired.guest, Some(Address::new("host", "a")));
    let item = &desired.items[0];
    assert_eq!(item.key.0, "ciliumnodeconfig/kube-system/tune-node-1/bpf-ct-global-tcp-max");
    let before = Id::new("kube-system", Some("node-1")).empty().unwrap();
    let mut object = before.clone();
    put(&mut object, [(&item.key, &item.want)]);
    assert_eq!(object["spec"]["defaults"], json!({ "bpf-ct-global-tcp-max": "262144" }));
    put(&mut object, [(&item.key, &Raw::Absent)]);
    assert_eq!(object, before);
    for (wrong, said) in [
        ([("host", Value::from("host.a")), ("lb", Value::from(1))], "`host` is only for the sizes of one node"),
        ([("node", Value::from("A B")), ("lb", Value::from(1))], "`A B` cannot be the name of a node"),
    ] {
        assert_eq!(kind().desired(&resource(&wrong)).unwrap_err()[0].message, said);
    }
}
