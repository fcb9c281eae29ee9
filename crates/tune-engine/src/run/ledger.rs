//! What a host's ledger says at one point of a run: the state's part for that host, with the run's steps laid over it.

use std::collections::BTreeMap;

use tune_core::Address;
use tune_core::item::{HostId, ItemId, ItemKey, Raw};
use tune_core::journal::{Header, Intent, Purpose, StepOutcome, StepStatus};
use tune_core::ledger::{Entries, Ledger, LedgerEntry, Resources};
use tune_core::state::{HostRecord, Original, Record, ResourceRecord, State};

/// How steps that are under way are regarded.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Assume {
    /// They may or may not have their effect: both values could be ours.
    Either,
    /// They have it; what is being undone is undone.
    Success,
}

/// Returns the lineage under which a state keeps its ledger on a machine.
pub(crate) fn lineage<'a>(state: &'a str, record: Option<&'a HostRecord>) -> &'a str {
    record.and_then(|record| record.ledger.as_ref()).map_or(state, |mark| &mark.lineage)
}

/// What a host's ledger says of its items and of the resources that own them. A copy shares everything with what it was copied
/// from, and a change of one item costs no more where there are many.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct Managed {
    pub(crate) entries: Entries,
    pub(super) resources: Resources,
    /// How many items each owner has.
    owned: rpds::RedBlackTreeMapSync<String, usize>,
}

impl Managed {
    /// Makes an item say this, or nothing. `about` tells what must be known of a resource.
    fn set<'a>(
        &mut self,
        key: (String, ItemKey),
        entry: Option<LedgerEntry>,
        about: impl Fn(&Address) -> Option<&'a ResourceRecord>,
    ) {
        let before = self.entries.get(&key).map(|entry| entry.address.clone());
        let after = entry.as_ref().map(|entry| entry.address.clone());
        match entry {
            Some(entry) => self.entries.insert_mut(key, entry),
            None => {
                self.entries.remove_mut(&key);
            }
        }
        if before == after {
            return;
        }
        if let Some(owner) = before {
            match self.owned.get(&owner).copied().unwrap_or(0) {
                0 | 1 => {
                    self.owned.remove_mut(&owner);
                    if let Ok(address) = owner.parse() {
                        self.resources.remove_mut(&address);
                    }
                }
                count => self.owned.insert_mut(owner, count - 1),
            }
        }
        let Some(owner) = after else { return };
        let count = self.owned.get(&owner).copied().unwrap_or(0);
        if count == 0
            && let Ok(address) = owner.parse()
            && let Some(record) = about(&address)
        {
            self.resources.insert_mut(address, record.clone());
        }
        self.owned.insert_mut(owner, count + 1);
    }
}

/// Returns what must be known of a resource, where that is more than on which machine it is.
fn says_more<'a>(record: Option<&'a ResourceRecord>, host: &HostId) -> Option<&'a ResourceRecord> {
    record.filter(|record| **record != ResourceRecord::on(host.clone()))
}

/// Returns the ledger of one host that says this, while a run is under way.
pub(crate) fn ledger(
    base: &State,
    header: &Header,
    host: &HostId,
    soaks: &BTreeMap<Address, Option<String>>,
    managed: Managed,
) -> Ledger {
    let record = header.hosts.get(host).or_else(|| base.hosts.get(host));
    let mut rests = base.soaks.clone();
    for (rollout, until) in soaks {
        match until {
            Some(until) => rests.insert(rollout.clone(), until.clone()),
            None => rests.remove(rollout),
        };
    }
    Ledger {
        lineage: lineage(&header.lineage, record).to_owned(),
        epoch: header.run,
        writer: header.by.clone(),
        host_id: host.0.clone(),
        identity: base.identity.carried(),
        resources: managed.resources,
        soaks: rests,
        entries: managed.entries,
    }
}

/// Returns the ledger of one host that says what a state does.
pub(crate) fn of_state(state: &State, by: &str, id: &HostId, record: &HostRecord) -> Ledger {
    let managed = recorded(state, &BTreeMap::new(), id);
    Ledger {
        lineage: lineage(&state.lineage, Some(record)).to_owned(),
        epoch: state.last_run,
        writer: by.to_owned(),
        host_id: id.0.clone(),
        identity: state.identity.carried(),
        resources: managed.resources,
        soaks: state.soaks.clone(),
        entries: managed.entries,
    }
}

/// What a run knows of the resources that it is about.
pub(crate) type Planned = BTreeMap<Address, ResourceRecord>;

/// Returns what a state says of one host, where a run knows more of some resources.
pub(crate) fn recorded(base: &State, planned: &Planned, host: &HostId) -> Managed {
    let mut managed = Managed::default();
    for (id, record) in base.items_on(host) {
        let about = |owner: &Address| says_more(planned.get(owner).or_else(|| base.resources.get(owner)), host);
        managed.set(key(id), Some(as_recorded(base, id, record)), about);
    }
    managed
}

/// Brings one item of a ledger up to date: as the state has it, with each step of the item laid over that.
pub(crate) fn refresh<'a>(
    managed: &mut Managed,
    base: &State,
    header: &Header,
    id: &ItemId,
    steps: impl Iterator<Item = (&'a (Intent, StepStatus), Assume)>,
) {
    let mut entry = base.items.get(id).map(|record| as_recorded(base, id, record));
    for ((intent, status), assume) in steps {
        lay_over(&mut entry, header.run, intent, status, assume);
    }
    let about = |owner: &Address| header.resources.get(owner).or_else(|| base.resources.get(owner));
    managed.set(key(id), entry, |owner| says_more(about(owner), &id.host));
}

fn key(id: &ItemId) -> (String, ItemKey) {
    (id.kind.clone(), id.key.clone())
}

fn as_recorded(base: &State, id: &ItemId, record: &Record) -> LedgerEntry {
    LedgerEntry {
        address: record.owner.to_string(),
        original: known(&record.original),
        ours: vec![record.applied.clone()],
        recorded: when(&record.original),
        rolled_back_in: record.rolled_back_in,
        owes: record.owes.clone(),
        doubted: base.doubted.contains(id),
        is_secret: false,
    }
}

fn lay_over(entry: &mut Option<LedgerEntry>, run: u64, intent: &Intent, status: &StepStatus, assume: Assume) {
    match (status, assume) {
        (StepStatus::Settled(StepOutcome::NotDone { .. } | StepOutcome::NotTried), _) => {}
        (StepStatus::Settled(StepOutcome::Undone), _) | (StepStatus::Undoing, Assume::Success) => {
            if let Some((entry, fallback)) = entry.as_mut().zip(intent.fallback.clone()) {
                entry.ours = vec![fallback];
            }
        }
        (StepStatus::Settled(StepOutcome::Done), _) | (StepStatus::Started, Assume::Success) => match intent.purpose {
            Purpose::Release => *entry = None,
            Purpose::Manage { .. } | Purpose::RollBack => {
                if let Some(entry) = managed(entry, intent) {
                    entry.address = intent.owner.to_string();
                    entry.ours = vec![intent.change.after.clone()];
                    entry.doubted = false;
                    entry.rolled_back_in = (intent.purpose == Purpose::RollBack).then_some(run);
                    entry.owes.clear();
                }
            }
        },
        (StepStatus::Settled(StepOutcome::Stuck { .. }) | StepStatus::Started | StepStatus::Undoing, _) => {
            let Some(entry) = managed(entry, intent) else { return };
            let Intent { change, purpose, .. } = intent;
            // The last one is what a rebuilt state takes for last applied: for a release that is what is there before.
            let values = match purpose {
                Purpose::Release => [&change.after, &change.before],
                Purpose::Manage { .. } | Purpose::RollBack => [&change.before, &change.after],
            };
            for value in intent.fallback.iter().chain(values) {
                entry.ours.retain(|ours| ours != value);
                entry.ours.push(value.clone());
            }
        }
    }
}

/// An item without an entry gets one when it is adopted; a release or a rollback of something unknown has none.
fn managed<'a>(entry: &'a mut Option<LedgerEntry>, intent: &Intent) -> Option<&'a mut LedgerEntry> {
    if let Purpose::Manage { adopt } = &intent.purpose {
        let adopted = || LedgerEntry {
            address: intent.owner.to_string(),
            original: adopt.as_ref().and_then(known),
            recorded: adopt.as_ref().and_then(when),
            ..LedgerEntry::default()
        };
        return Some(entry.get_or_insert_with(adopted));
    }
    entry.as_mut()
}

fn known(original: &Original) -> Option<Raw> {
    match original {
        Original::Known { raw, .. } => Some(raw.clone()),
        Original::Unknown => None,
    }
}

fn when(original: &Original) -> Option<(u64, String)> {
    match original {
        Original::Known { run, time, .. } => Some((*run, time.clone())),
        Original::Unknown => None,
    }
}
