//! What is written is what was read, and what a resource wants.

use std::collections::BTreeMap;
use std::path::Path;

use proptest::prelude::*;
use tune_core::item::Raw;
use tune_core::resource::{Lifecycle, Resource};
use tune_core::{Address, Value};
use tune_talos_sim::{Nodes, Pace, Release};

use crate::config::Config;
use crate::yaml::{self, Node, Scalar, Shape};

#[test]
fn the_published_schemas_are_current() {
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../schema/talos_patch.json");
    let current = format!("{:#}\n", crate::kind(Path::new(".")).schema().json);
    if std::env::var_os("TUNE_REGENERATE").is_some() {
        std::fs::write(&file, &current).unwrap();
    }
    let published = std::fs::read_to_string(&file).unwrap_or_default();
    assert!(published == current, "schema/talos_patch.json is stale: run the tests once with TUNE_REGENERATE=1");
    for source in crate::sources() {
        tune_source::testing::check_schema(&*source);
    }
}

fn written(config: &Config) -> String {
    let documents = config.documents.iter().map(|document| yaml::document(&document.to_node()));
    documents.collect::<Vec<_>>().join("---\n")
}

/// Whoever compares a configuration before and after sees nothing but what was changed.
#[test]
fn a_configuration_that_is_not_changed_is_written_as_it_was() {
    for release in [Release::V13, Release::V14] {
        let folder = tempfile::tempdir().unwrap();
        let nodes = Nodes::create(folder.path(), release, 1, 1, Pace::QUICK).unwrap();
        for name in ["cp1", "w1"] {
            let (text, _) = nodes.configurations(name).unwrap();
            let text = text.replace('\'', "\"");
            let config = Config::read(&text).unwrap();
            let again = written(&config);
            assert_eq!(Config::read(&again).unwrap(), config);
            let differing: Vec<_> = text.lines().zip(again.lines()).filter(|(old, new)| old != new).collect();
            assert_eq!(differing, [], "{name}");
        }
    }
}

fn any_node() -> impl Strategy<Value = Node> {
    let text = prop_oneof!["\\PC{0,12}", "[a-z: #|>-]{0,9}", "([a-z ]{0,5}\n){0,3}", "[0-9._e+-]{0,6}"];
    let scalar = text.prop_map(|text| Node::from(Shape::Scalar(Scalar::quoted(text))));
    scalar.prop_recursive(4, 24, 4, |inner| {
        prop_oneof![
            proptest::collection::vec(inner.clone(), 0..4).prop_map(Node::list),
            proptest::collection::btree_map("\\PC{0,6}", inner, 0..4).prop_map(Node::map),
        ]
    })
}

proptest! {
    #[test]
    fn whatever_is_written_is_read_back(node in any_node()) {
        let whole = Node::map([("a", node)]);
        prop_assert_eq!(&yaml::documents(&yaml::document(&whole)).unwrap()[0], &whole);
        prop_assert_eq!(&yaml::documents(&yaml::flow(&whole)).unwrap()[0], &whole);
    }
}

/// A list is asked only for what it lacks, and what others have in it stays.
#[test]
fn of_a_list_only_what_is_missing_is_added_and_taken_away() {
    let mut config = Config::read("machine:\n    certSANs:\n        - one\n        - two\n").unwrap();
    let before = config.clone();
    let leaf: crate::leaf::Leaf = "machine.certSANs[=\"three\"]".parse().unwrap();
    config.put(&leaf, Some(&Node::text("three")));
    assert_eq!(written(&config), "machine:\n    certSANs:\n        - one\n        - two\n        - \"three\"\n");
    config.put(&leaf, None);
    assert_eq!(config, before);
}

fn resource(attributes: &[(&str, Value)]) -> Resource {
    let host = ("host".to_owned(), Value::from("host.node"));
    let attributes = attributes.iter().map(|(name, value)| ((*name).to_owned(), value.clone()));
    Resource {
        address: Address::new("talos_patch", "one"),
        attributes: attributes.chain([host]).collect(),
        provider: None,
        depends_on: std::collections::BTreeSet::new(),
        lifecycle: Lifecycle::default(),
        sensitive: [].into(),
    }
}

fn map(entries: &[(&str, Value)]) -> Value {
    Value::Map(entries.iter().map(|(name, value)| ((*name).to_owned(), value.clone())).collect::<BTreeMap<_, _>>())
}

#[test]
fn only_what_is_written_is_wanted() {
    let kind = crate::kind(Path::new("."));
    let sysctls = map(&[("vm.swappiness", Value::from("10")), ("net/core/somaxconn", Value::from("4096"))]);
    let patch = map(&[("machine", map(&[("sysctls", sysctls)]))]);
    let desired = kind.desired(&resource(&[("patch", patch)])).unwrap();
    let items: Vec<_> = desired.items.iter().map(|item| (kind.label(&item.key), item.want.clone())).collect();
    let text = |text: &str| Raw::Text(text.to_owned());
    assert_eq!(
        items,
        [("net.core.somaxconn".to_owned(), text("\"4096\"")), ("vm.swappiness".to_owned(), text("\"10\""))]
    );
    assert_eq!(
        kind.render(&desired).unwrap(),
        "machine:\n    sysctls:\n        net.core.somaxconn: \"4096\"\n        vm.swappiness: \"10\"\n"
    );
}

#[test]
fn a_file_is_a_patch_as_people_have_it_in_git() {
    let folder = tempfile::tempdir().unwrap();
    let write = |text: &str| std::fs::write(folder.path().join("patch.yaml"), text).unwrap();
    let kind = crate::kind(folder.path());
    let wanted = resource(&[("file", Value::from("patch.yaml"))]);
    write("\u{feff}# sysctls\r\nmachine:\r\n  sysctls:\r\n    vm.swappiness: 10 # less\r\n");
    let desired = kind.desired(&wanted).unwrap();
    assert_eq!(desired.items[0].want, Raw::Text("10".to_owned()));
    write("x: &some\n  vm.swappiness: 10\nmachine:\n  sysctls: *some\n");
    assert!(kind.desired(&wanted).unwrap_err()[0].message.contains("has no `x`"));
    write("machine:\n  sysctls: &some {vm.swappiness: 10}\n  nodeLabels: *some\n");
    assert_eq!(kind.desired(&wanted).unwrap().items.len(), 2);
    let mistake = |text: &str| {
        write(text);
        kind.desired(&wanted).unwrap_err().remove(0).message
    };
    assert_eq!(mistake("machine:\n\tsysctls: {}\n"), "`patch.yaml`, line 2: the line is indented with a tab");
    assert!(mistake("sysctls:\n  a.b: 1\n").contains("a machine configuration has no `sysctls`"));
    write("machine:\n  token: x\n");
    let token = kind.desired(&wanted).unwrap().items.remove(0);
    assert_eq!(kind.secrets(&token.key, &token.want)[0], "x");
    let etcd = "cluster:\n  etcd:\n    extraArgs:\n      name: x\n";
    assert!(mistake(etcd).contains("Talos gives etcd this argument itself"));
}
