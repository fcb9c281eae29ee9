//! What `tune` remembers: for every managed item its original and what was last applied, and how each host was
//! reached. These are plain values; storing them is the engine's task.

use std::collections::{BTreeMap, BTreeSet};

use crate::activation::Activation;
use crate::address::Address;
use crate::identity::Identity;
use crate::item::{Change, HostId, ItemId, ItemKey, Raw};
use crate::reading::Facts;
use crate::resource::{Become, Consent, Transport};

/// Everything that is remembered between runs.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct State {
    /// Names this state among all states; empty before the first apply.
    pub lineage: String,
    /// Grows by one with every change of the state.
    pub serial: u64,
    /// The number of the latest run.
    pub last_run: u64,
    /// The configuration that it belongs to.
    pub identity: Identity,
    /// Adopted machines.
    pub hosts: BTreeMap<HostId, HostRecord>,
    /// Managed items.
    pub items: BTreeMap<ItemId, Record>,
    /// Resources that own items.
    pub resources: BTreeMap<Address, ResourceRecord>,
    /// Rollouts that are paused: until when each one rests before its next batch, in RFC 3339.
    pub soaks: BTreeMap<Address, String>,
    /// Items that may have been set by another configuration. They are known, and not put back until a person says whose
    /// they are.
    pub doubted: BTreeSet<ItemId>,
    /// Items that were given up for good, with the run that did: a ledger that was written before may still name them.
    pub given_up: BTreeMap<ItemId, u64>,
}

impl State {
    /// Returns what is managed on one machine.
    pub fn items_on(&self, host: &HostId) -> impl Iterator<Item = (&ItemId, &Record)> {
        let first = ItemId { host: host.clone(), kind: String::new(), key: ItemKey(String::new()) };
        self.items.range(first..).take_while(move |(id, _)| id.host == *host)
    }
}

/// How a machine was reached and recognised.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HostRecord {
    /// Its name in the configuration when it was last seen.
    pub address: Address,
    /// How it was reached; never a credential.
    pub transport: Transport,
    /// How commands got their privileges.
    pub become_: Become,
    /// Its `/etc/machine-id`.
    pub machine_id: Option<String>,
    /// Fingerprints of its ssh host keys.
    pub host_keys: BTreeSet<String>,
    /// The ledger there that is this state's own, as it was last seen or written.
    pub ledger: Option<Mark>,
    /// What tells the objects of an API from later ones of the same names, as [`Facts::objects`] has it.
    pub uids: BTreeMap<String, String>,
}

/// Which ledger on a machine is meant, and how new it is.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Mark {
    /// The lineage that it stands under.
    pub lineage: String,
    /// The run that wrote it.
    pub epoch: u64,
}

impl HostRecord {
    /// Returns whether these are the facts of another machine: of what is known on both sides, machine id and ssh host
    /// keys, everything differs.
    pub fn is_another(&self, facts: &Facts) -> bool {
        let same_id = match (&facts.machine_id, &self.machine_id) {
            (Some(now), Some(then)) => Some(now == then),
            _ => None,
        };
        let same_keys = if facts.host_keys.is_empty() || self.host_keys.is_empty() {
            None
        } else {
            Some(!facts.host_keys.is_disjoint(&self.host_keys))
        };
        matches!((same_id, same_keys), (Some(false), Some(false) | None) | (None, Some(false)))
    }

    /// Returns the object of an item, if that was deleted and made anew.
    pub fn made_anew<'f>(&self, facts: &'f Facts, key: &ItemKey) -> Option<&'f str> {
        let object = facts.object_of(key)?;
        (facts.objects[object].as_ref()? != self.uids.get(object)?).then_some(object)
    }
}

/// One managed item.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Record {
    /// The resource that owns it.
    pub owner: Address,
    /// What was there before `tune` first managed it.
    pub original: Original,
    /// What `tune` last wrote or accepted.
    pub applied: Raw,
    /// The run that rolled the item back to a value from before an earlier run, until it is applied again.
    pub rolled_back_in: Option<u64>,
    /// What was not seen to take place since `applied` was put back: until then the running system may use what `tune`
    /// had made of it, and a reading need not show that, because a file that is gone names no value.
    pub owes: BTreeSet<Activation>,
}

impl Record {
    /// Returns its original, where that is known, and what was last applied.
    pub fn forms(&self) -> impl Iterator<Item = &Raw> {
        let original = if let Original::Known { raw, .. } = &self.original { Some(raw) } else { None };
        original.into_iter().chain([&self.applied])
    }
}

/// What was there first.
///
/// Invariant: while the item stays managed this is never overwritten.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Original {
    /// Read before the first apply that managed the item.
    Known {
        /// The restorable form.
        raw: Raw,
        /// What the next boot would have yielded, with its source, for people.
        next_boot: Option<String>,
        /// The run that recorded it.
        run: u64,
        /// When, in RFC 3339.
        time: String,
    },
    /// Lost: `tune` wrote here before, but no record of what was there survived.
    Unknown,
}

/// What must be known of a resource when its block is gone.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ResourceRecord {
    /// The machine that it lives on.
    pub host: HostId,
    /// Resources that it depended on, so that it is reverted before them.
    pub depends_on: BTreeSet<Address>,
    /// Whether reverting it is refused.
    pub prevent_revert: bool,
    /// The host that is down while it is activated, where that is another one than `host`.
    pub guest: Option<Address>,
    /// The dangers that were accepted when it was last changed. They are for its revert, too.
    pub accept: BTreeSet<Consent>,
}

impl ResourceRecord {
    /// Returns what is known of a resource of which nothing but its machine is.
    pub fn on(host: HostId) -> Self {
        Self { host, depends_on: BTreeSet::new(), prevent_revert: false, guest: None, accept: BTreeSet::new() }
    }
}

/// What one finished run did.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RunRecord {
    /// Its number, counted from 1.
    pub number: u64,
    /// `apply`, `destroy`, `rollback 3`, …
    pub command: String,
    /// Who ran it: `user@machine`.
    pub by: String,
    /// When it began, in RFC 3339.
    pub started: String,
    /// When it ended, in RFC 3339.
    pub finished: String,
    /// How it ended.
    pub result: RunResult,
    /// What it changed and left changed.
    pub changes: BTreeMap<ItemId, RunChange>,
    /// What it activated, in order.
    pub activations: Vec<RunActivation>,
}

/// One activation of a run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RunActivation {
    /// The machine or API that did it.
    pub host: HostId,
    /// What was done.
    pub activation: Activation,
    /// How long it took until it was back, in seconds; `None` if it was never seen to be back.
    pub seconds: Option<u64>,
}

/// One item that a run changed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RunChange {
    /// The resource that owned it.
    pub owner: Address,
    /// From what to what.
    pub change: Change,
}

/// How a run ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RunResult {
    /// Everything that was planned is done.
    Done,
    /// Something failed; everything that the run did is undone.
    Undone,
    /// Something failed and was put back; the rest is done.
    Partial,
    /// It rests between two batches of a rollout; the next apply goes on.
    Paused,
    /// An undo could not be completed, or an outcome is not known.
    Stuck,
}
