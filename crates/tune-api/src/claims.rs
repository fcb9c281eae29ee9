//! What one object has to carry. A host has one ledger for everything that is managed on it; in an API each object carries its
//! own part, and the whole is what the objects say together.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;

use tune_core::contract::Batch;
use tune_core::item::{ItemKey, Raw};
use tune_core::ledger::{Entries, Ledger};
use tune_core::text::visible;

use crate::ledgers::Ledgers;

/// Returns what the keys of an object's items begin with: `107/`.
pub(crate) fn prefix(id: &impl Display) -> String {
    format!("{id}/")
}

/// Returns what a ledger says of one object: the items whose keys begin with `prefix`, of every kind.
pub(crate) fn part(ledger: &Ledger, prefix: &str) -> Ledger {
    let mut entries = Entries::default();
    let mut from = String::new();
    // For each kind its items stand together, and among them those of one object.
    while let Some(((kind, _), _)) = ledger.entries.range((from, ItemKey(String::new()))..).next() {
        let first = (kind.clone(), ItemKey(prefix.to_owned()));
        let own = ledger.entries.range(first..);
        for (key, entry) in own.take_while(|((of, key), _)| of == kind && key.0.starts_with(prefix)) {
            entries.insert_mut(key.clone(), entry.clone());
        }
        from = format!("{kind}\0");
    }
    owned(Ledger { entries, ..ledger.clone() })
}

/// Leaves out resources that own nothing in a ledger.
fn owned(mut ledger: Ledger) -> Ledger {
    let owners: BTreeSet<&str> = ledger.entries.values().map(|entry| entry.address.as_str()).collect();
    let owning = ledger.resources.iter().filter(|(address, _)| owners.contains(address.to_string().as_str()));
    let resources = owning.map(|(address, record)| (address.clone(), record.clone())).collect();
    ledger.resources = resources;
    ledger
}

/// Returns whether two ledgers say the same, whoever wrote them.
pub(crate) fn same(one: &Ledger, other: &Ledger) -> bool {
    let (epoch, writer) = (other.epoch, other.writer.clone());
    Ledger { epoch, writer, ..one.clone() } == *other
}

/// Returns what objects say together, one ledger for each state.
pub(crate) fn whole<'a>(objects: impl IntoIterator<Item = &'a Ledgers>) -> Vec<Ledger> {
    let mut all: BTreeMap<&str, Ledger> = BTreeMap::new();
    for part in objects.into_iter().flat_map(Ledgers::each) {
        let Some(known) = all.get_mut(part.lineage.as_str()) else {
            all.insert(&part.lineage, part.clone());
            continue;
        };
        let older = if part.epoch > known.epoch { std::mem::replace(known, part.clone()) } else { part.clone() };
        for (key, entry) in &older.entries {
            known.entries.insert_mut(key.clone(), entry.clone());
        }
        for (address, record) in &older.resources {
            if !known.resources.contains_key(address) {
                known.resources.insert_mut(address.clone(), record.clone());
            }
        }
    }
    all.into_values().collect()
}

/// What an object was last seen to carry, by state; `None` where that is not known any more.
pub(crate) type Carried = BTreeMap<String, Option<Ledger>>;

/// What one object has to carry for the state that writes.
#[derive(Debug, Clone)]
pub(crate) struct Claims {
    /// What holds whichever way a write goes.
    pub(crate) now: Ledger,
    /// What holds once everything is done.
    after: Ledger,
    /// What was there when the plan was made, where the object was read for it.
    seen: Option<Carried>,
    /// Whether the user may write the field. Without that the state alone remembers.
    pub(crate) may_carry: bool,
}

impl Claims {
    /// Returns what a batch says of the object whose items' keys begin with `prefix`.
    pub(crate) fn of(batch: &Batch, prefix: &str, seen: Option<Carried>, may_carry: bool) -> Self {
        let now = part(&batch.ledger, prefix);
        let after = batch.ledger_after.as_ref().map_or_else(Ledger::default, |after| part(after, prefix));
        Self { now, after, seen, may_carry }
    }

    /// Takes in what another checkout of the same state has come to manage on the object since the plan was made.
    pub(crate) fn take_in(&mut self, there: &Ledgers) {
        let Some(seen) = &self.seen else { return };
        let known = match seen.get(&self.now.lineage) {
            Some(None) => return,
            Some(Some(known)) => known.entries.clone(),
            None => Entries::default(),
        };
        let own = there.each().filter(|there| there.lineage == self.now.lineage);
        for (key, entry) in own.flat_map(|there| &there.entries) {
            if !known.contains_key(key) && !self.now.entries.contains_key(key) {
                self.now.entries.insert_mut(key.clone(), entry.clone());
                self.after.entries.insert_mut(key.clone(), entry.clone());
            }
        }
    }

    /// Returns why nothing may be written: a later run of the same state has been here.
    pub(crate) fn overtaken(&self, there: &Ledgers) -> Option<String> {
        let own = there.each().find(|there| there.lineage == self.now.lineage)?;
        (own.epoch > self.now.epoch).then(|| {
            format!(
                "run {} of {} has written here, and this is run {}: make a new plan",
                own.epoch,
                visible(&own.writer, 80),
                self.now.epoch
            )
        })
    }

    /// Returns who has come to manage an item since the plan was made, if that is another state: the item must be left alone.
    pub(crate) fn taken(&self, there: &Ledgers, item: &(String, ItemKey)) -> Option<String> {
        let seen = self.seen.as_ref()?;
        let is_news = |there: &&Ledger| match seen.get(&there.lineage) {
            Some(None) => false,
            Some(Some(known)) => !known.entries.contains_key(item),
            None => true,
        };
        let others = there.each().filter(|there| there.lineage != self.now.lineage);
        let other = others.filter(|there| there.entries.contains_key(item)).find(is_news)?;
        Some(format!("run {} of {}", other.epoch, visible(&other.writer, 80)))
    }

    /// Returns whether an item stays managed with an original that is a secret, of which the state has only a digest.
    pub(crate) fn keeps_secret(&self, item: &(String, ItemKey)) -> bool {
        self.after.entries.get(item).and_then(|entry| entry.original.as_ref()).is_some_and(Raw::is_secret)
    }

    /// Returns what holds once these items are done.
    pub(crate) fn once_done<'a>(&self, items: impl IntoIterator<Item = &'a (String, ItemKey)>) -> Ledger {
        self.laid_over(items, true)
    }

    /// Returns what holds once these items are done, with the originals of those that are let go of. They go only when the
    /// values are seen to be back.
    pub(crate) fn with_originals<'a>(&self, items: impl IntoIterator<Item = &'a (String, ItemKey)>) -> Ledger {
        self.laid_over(items, false)
    }

    fn laid_over<'a>(&self, items: impl IntoIterator<Item = &'a (String, ItemKey)>, lets_go: bool) -> Ledger {
        let mut ledger = self.now.clone();
        for (address, record) in &self.after.resources {
            ledger.resources.insert_mut(address.clone(), record.clone());
        }
        for key in items {
            match self.after.entries.get(key) {
                Some(entry) => ledger.entries.insert_mut(key.clone(), entry.clone()),
                None if lets_go => {
                    ledger.entries.remove_mut(key);
                }
                None => {}
            }
        }
        owned(ledger)
    }

    /// Returns whether an object carries everything that could be needed to put these items back, whichever way a write goes.
    pub(crate) fn are_in<'a>(&self, there: &Ledgers, items: impl IntoIterator<Item = &'a (String, ItemKey)>) -> bool {
        let there = there.each().find(|ledger| ledger.lineage == self.now.lineage);
        items.into_iter().all(|key| {
            let Some(wanted) = self.now.entries.get(key) else { return true };
            let Some(there) = there.and_then(|there| there.entries.get(key)) else { return false };
            let is_known = |value: &Raw| there.ours.contains(value) || there.original.as_ref() == Some(value);
            there.original == wanted.original && wanted.ours.iter().all(is_known)
        })
    }
}
