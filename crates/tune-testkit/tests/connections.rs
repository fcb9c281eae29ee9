//! Members without a shell: machines in memory that the registered connection `box` reaches, as a Talos node is by its API.
//! One kind writes there, and a `param` block means items of that kind.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use schemars::JsonSchema;
use tune_core::contract::{Desired, Impact, Kind, Question};
use tune_core::item::{ItemKey, Raw};
use tune_core::plan::{CLAIMED_TWICE, Operation, Selection};
use tune_core::problem::{Explanation, Problem};
use tune_core::reading::{ItemReading, Unreadable};
use tune_core::resource::{Lifecycle, Registered, Resource, Transport};
use tune_core::rollout::{Check, Rollout};
use tune_core::schema::KindSchema;
use tune_core::state::RunResult;
use tune_core::{Address, Value};
use tune_remote::{Evidence, Found, HostKind, Target};
use tune_testkit::faults::Faults;
use tune_testkit::fleet::{Fleet, Home, host_address};
use tune_testkit::param::{self, Param};
use tune_testkit::store::Disk;
use tune_testkit::votes;
use tune_testkit::world::{Group, Node, World};

const MEMBERS: [&str; 3] = ["doe", "elk", "fox"];

/// What machines are made of that the connection `box` reaches.
#[derive(Debug)]
struct InBox;

#[derive(JsonSchema)]
#[expect(dead_code, reason = "only its schema is looked at")]
struct Attributes {
    host: String,
    values: BTreeMap<String, String>,
}

impl Kind for InBox {
    fn schema(&self) -> &KindSchema {
        static SCHEMA: LazyLock<KindSchema> = LazyLock::new(|| KindSchema::of::<Attributes>("in_box"));
        &SCHEMA
    }

    fn explanations(&self) -> &'static [Explanation] {
        &[]
    }

    fn desired(&self, resource: &Resource) -> Result<Desired, Vec<Problem>> {
        Param.desired(resource)
    }

    fn canonical(&self, key: &ItemKey, raw: &Raw) -> Raw {
        Param.canonical(key, raw)
    }

    fn impact(&self, question: &Question<'_>) -> Impact {
        Param.impact(question)
    }

    fn connection(&self) -> Option<&'static str> {
        Some("box")
    }

    fn translate(&self, kind: &str, desired: Desired) -> Result<Desired, Vec<Problem>> {
        assert_eq!(kind, "param");
        Ok(Desired { kind: Some("in_box"), ..desired })
    }
}

impl HostKind for InBox {
    fn target(&self, key: &ItemKey) -> Option<Target> {
        Param.target(key)
    }

    fn evidence(&self) -> &'static [&'static str] {
        Param.evidence()
    }

    fn layers(&self, key: &ItemKey, found: &Found, evidence: &Evidence) -> Result<ItemReading, Unreadable> {
        Param.layers(key, found, evidence)
    }
}

/// Three members that vote, none of which has a shell.
fn fleet() -> Fleet {
    let world = World::new([Arc::new(Param) as Arc<dyn HostKind>, Arc::new(InBox)], &Faults::default());
    for name in MEMBERS {
        world.add(name, param::machine(name));
        world.switch(name, Node::new(Duration::from_secs(30), Duration::from_secs(2), Duration::from_secs(5)));
    }
    let members = BTreeSet::from(MEMBERS.map(str::to_owned));
    let leader = MEMBERS[0].to_owned();
    let group = Group { cap: 1, votes: true, spares: 0, accepts_outage: false, leader, members, most: 0 };
    world.group("herd", group);
    let mut fleet = Fleet::new(world, Home::Memory(Disk::default()));
    for name in MEMBERS {
        fleet.host(name);
        let attributes = BTreeMap::from([("address".to_owned(), Value::from(name))]);
        let reached = Registered { connection: "box".to_owned(), attributes };
        fleet.hosts.get_mut(&host_address(name)).expect("it was just added").transport = Transport::Registered(reached);
    }
    let check = Address::new("check", "herd");
    let mut rollout = Rollout::new(Address::new("rollout", "herd"), MEMBERS.map(host_address).into());
    rollout.gates = vec![check.clone()];
    fleet.rollouts.insert(rollout.address.clone(), rollout);
    fleet.checks.insert(check.clone(), Check { address: check, probes: vec![votes::query("now", "herd")] });
    fleet
}

fn want(fleet: &mut Fleet, kind: &str, host: &str, key: &str) {
    let values = BTreeMap::from([(key.to_owned(), Value::from("new"))]);
    let host_value = Value::String(host_address(host).to_string());
    let address = Address::new(kind, host);
    let resource = Resource {
        address: address.clone(),
        attributes: BTreeMap::from([("host".to_owned(), host_value), ("values".to_owned(), Value::Map(values))]),
        provider: None,
        depends_on: BTreeSet::new(),
        lifecycle: Lifecycle::default(),
        sensitive: [].into(),
    };
    fleet.resources.insert(address, resource);
}

fn in_use(fleet: &Fleet, key: &str) -> Vec<String> {
    MEMBERS.iter().map(|name| param::in_use(&fleet.world.machine(name), key).unwrap_or("none").to_owned()).collect()
}

/// The restart of an agent interrupts a member, and so does a reboot: both are done one member after another.
#[test]
fn members_without_a_shell_are_changed_one_after_another() {
    for key in ["restart.a", "boot.a"] {
        let mut fleet = fleet();
        for name in MEMBERS {
            want(&mut fleet, "param", name, key);
        }
        for (operation, used) in [(Operation::Apply, "new"), (Operation::Destroy, "old")] {
            let ended = fleet.run(&operation, &Selection::default());
            assert_eq!(ended.report().map(|report| report.result), Some(RunResult::Done), "{key} {ended:?}");
            assert_eq!(in_use(&fleet, key), [used; 3], "{key}");
            let (state, _) = fleet.remembered();
            let expect = if used == "new" { 3 } else { 0 };
            assert_eq!(state.items.keys().filter(|id| id.kind == "in_box").count(), expect, "{key}");
        }
        assert_eq!(fleet.world.groups()["herd"].most, 1, "{key}");
        assert_eq!(fleet.faults().violations(), Vec::<String>::new(), "{key}");
    }
}

#[test]
fn blocks_of_two_kinds_cannot_have_one_thing() {
    let mut fleet = fleet();
    want(&mut fleet, "param", "doe", "boot.a");
    want(&mut fleet, "in_box", "doe", "restart.a");
    assert!(fleet.plan(&Operation::Apply, &Selection::default()).is_ok());
    want(&mut fleet, "in_box", "doe", "boot.a");
    let mistakes = fleet.plan(&Operation::Apply, &Selection::default()).expect_err("both want it");
    assert_eq!(mistakes.iter().map(|mistake| mistake.problem.code).collect::<Vec<_>>(), [CLAIMED_TWICE]);
}
