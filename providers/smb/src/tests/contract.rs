//! The contract that every provider keeps, over a machine in memory.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use tune_core::contract::{Connection, Connector, Kind};
use tune_core::item::{ItemKey, Raw};
use tune_core::plan::{Operation, Selection};
use tune_core::resource::{Become, Host, Transport};
use tune_remote::HostKind;
use tune_testkit::contract::{Fixture, Sample};
use tune_testkit::faults::Faults;
use tune_testkit::fleet::{Fleet, Home, host_address};
use tune_testkit::store::Disk;
use tune_testkit::world::{Knob, Machine, Node, Rule, World};

use super::{MOUNTED, resource, with_login};

struct InMemory(World);

impl InMemory {
    fn new() -> Self {
        let world = World::new([crate::kind() as Arc<dyn HostKind>], &Faults::default());
        let mut machine = Machine::new("local");
        let lines = ["media", "music"].map(|share| format!("//nas/{share} /mnt/{share} cifs {MOUNTED} 0 0"));
        machine.values.insert(crate::mounts::TABLE.to_owned(), Knob::new(&lines.join("\n"), Rule::Any));
        world.add("local", machine);
        Self(world)
    }
}

impl Fixture for InMemory {
    fn kind(&self) -> Arc<dyn Kind> {
        crate::kind()
    }

    fn connection(&self) -> Arc<dyn Connection> {
        let (address, name) = (host_address("local"), "local".to_owned());
        self.0.connect(&Host { name, address, transport: Transport::Local, become_: Become::No })
    }

    fn samples(&self) -> Vec<Sample> {
        let want = |place: &str, options: &[&str]| {
            let desired = crate::kind().desired(&resource(place, options)).unwrap();
            desired.items.into_iter().next().unwrap()
        };
        let sample = |place: &str| {
            let after = want(place, &["guest", "nobrl", "actimeo=30"]);
            let foreign = want(place, &["guest"]).want;
            Sample { key: after.key, after: after.want, foreign, spellings: Vec::new() }
        };
        let [after, foreign] = ["one", "two"].map(|password| with_login(password).unwrap().items.remove(0));
        let login = Sample { key: after.key, after: after.want, foreign: foreign.want, spellings: Vec::new() };
        vec![sample("/mnt/media"), sample("/mnt/music"), login]
    }

    fn write_by_hand(&self, key: &ItemKey, raw: &Raw) {
        self.0.drift("local", crate::KIND, key, raw);
    }

    fn everything(&self) -> BTreeMap<String, String> {
        let machine = self.0.machine("local");
        let files = machine.files.into_iter().map(|(path, file)| (path, format!("{file:?}")));
        files.chain(machine.ledgers.into_iter().map(|(lineage, ledger)| (lineage, format!("{ledger:?}")))).collect()
    }
}

tune_testkit::contract!(InMemory::new());

#[test]
fn a_lost_state_loses_nothing() {
    let fixture = InMemory::new();
    fixture.0.switch("local", Node::new(Duration::ZERO, Duration::ZERO, Duration::ZERO));
    let before = fixture.everything();
    let mut fleet = Fleet::new(fixture.0.clone(), Home::Memory(Disk::default()));
    fleet.identity.name = Some("it".to_owned());
    fleet.host("local");
    let mut resource = resource("/mnt/media", &["guest", "nobrl"]);
    resource.attributes.insert("host".to_owned(), "host.local".into());
    fleet.resources.insert(resource.address.clone(), resource);
    let ended = fleet.run(&Operation::Apply, &Selection::default());
    assert_ne!(fixture.everything(), before, "{ended:?}");
    fleet.turn_to(Home::Memory(Disk::default()));
    fleet.resources.clear();
    let ended = fleet.run(&Operation::Destroy, &Selection::default());
    assert_eq!(fixture.everything(), before, "{ended:?}");
}
