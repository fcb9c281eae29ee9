//! What is remembered, once the hosts have been heard. Each of them carries its own part of the state, so what they say
//! counts wherever the state is lost, old, or in another checkout of the same configuration.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use super::compare::{host_ids, same};
use super::damage::{Damage, damage};
use super::{Asked, Matching, Request, Wanted};
use crate::address::Address;
use crate::contract::{Kind, Kinds};
use crate::identity::Kinship;
use crate::item::{HostId, ItemId, ItemKey, Raw};
use crate::journal::forget_what_owns_nothing;
use crate::ledger::{Ledger, LedgerEntry};
use crate::reading::{Facts, HostReading, Snapshot};
use crate::resource::Transport;
use crate::state::{HostRecord, Mark, Original, Record, ResourceRecord, State};

impl Wanted {
    /// Has everything read that a ledger of the state's own names and the state does not, because what it is now tells what
    /// to think of it. Returns whether there is any that was not read yet.
    pub fn hear(&mut self, request: &Request<'_>, matching: &Matching, snapshot: &Snapshot) -> bool {
        let mut heard: BTreeMap<Address, BTreeSet<(String, ItemKey)>> = BTreeMap::new();
        for (name, asked) in &matching.asked {
            let Some(Ok(answer @ HostReading { facts, .. })) = snapshot.get(name) else { continue };
            let objects = of_earlier_objects(request.kinds, request.state, asked, answer)
                .into_iter()
                .map(|(_, it)| it.to_owned());
            self.made_anew.entry(name.clone()).or_default().extend(objects);
            for ledger in facts.ledgers.iter().flatten() {
                if request.state.identity.differs_by_folder(&ledger.identity)
                    && self.asks_for_all(request, name, ledger)
                {
                    self.copies.insert(ledger.lineage.clone());
                }
            }
            for own in own_ledgers(request.state, self, name, asked, facts) {
                let is_known = |(kind, key): &(String, ItemKey)| {
                    let id = |host: &HostId| ItemId { host: host.clone(), kind: kind.clone(), key: key.clone() };
                    asked.record.as_ref().is_some_and(|host| request.state.items.contains_key(&id(host)))
                };
                let unknown = own.ledger.entries.keys().filter(|key| !is_known(key));
                let known = self.heard.get(name);
                let new = unknown.filter(|key| known.is_none_or(|known| !known.contains(*key)));
                heard.entry(name.clone()).or_default().extend(new.cloned());
            }
        }
        heard.retain(|_, keys| !keys.is_empty());
        let is_new = !heard.is_empty();
        for (name, keys) in heard {
            self.heard.entry(name).or_default().extend(keys);
        }
        is_new
    }
}

/// Returns what is remembered after the ledgers on the hosts have been taken in; `None` where they say nothing new.
///
/// What a ledger names and the state does not is taken in, unless it was given up, or let go of by a run that could not tidy
/// the ledger: then the state is as new, and the value is not ours any more. Of what both name, the newer one counts.
/// What only the state names stays, because a ledger may be gone: it is forgotten only where a newer ledger does not have
/// it and the value from before is back.
///
/// Asking again with what was returned returns `None`, unless more was read meanwhile.
pub fn join(request: &Request<'_>, wanted: &Wanted, matching: &Matching, snapshot: &Snapshot) -> Option<State> {
    let mut joining = Joining {
        request,
        wanted,
        snapshot,
        state: Cow::Borrowed(request.state),
        newest: (request.state.last_run, None),
    };
    let ids = host_ids(matching, snapshot);
    for (name, asked) in &matching.asked {
        let Some(Ok(HostReading { facts, .. })) = snapshot.get(name) else { continue };
        let record = asked.record.as_ref().and_then(|id| request.state.hosts.get(id));
        if record.is_some_and(|record| record.is_another(facts)) {
            continue;
        }
        let own = own_ledgers(request.state, wanted, name, asked, facts);
        let Some(first) = own.first() else { continue };
        let id = asked.record.clone().unwrap_or_else(|| {
            let known = HostId(first.ledger.host_id.clone());
            // A machine that was copied carries the ledger of the one that it is a copy of.
            if joining.state.hosts.contains_key(&known) { ids[name].clone() } else { known }
        });
        for own in &own {
            joining.take(name, asked, (&id, facts), own);
        }
        // Two checkouts that began at once have a ledger each, and either may have written last.
        for (key, entry) in own.iter().filter(|_| own.len() > 1).flat_map(|own| &own.ledger.entries) {
            let item = ItemId { host: id.clone(), kind: key.0.clone(), key: key.1.clone() };
            if let Some(record) =
                joining.state.items.get(&item).and_then(|it| joining.still_ours(name, &item, it, entry))
            {
                joining.state.to_mut().items.insert(item, record);
            }
        }
        joining.forget(name, (&id, asked), &own);
        joining.recognise(&id, facts);
    }
    for (name, asked) in &matching.asked {
        let Some(Ok(answer)) = snapshot.get(name) else { continue };
        let earlier = of_earlier_objects(request.kinds, &joining.state, asked, answer);
        for (item, _) in &earlier {
            joining.state.to_mut().items.remove(item);
        }
        if !earlier.is_empty() {
            forget_what_owns_nothing(joining.state.to_mut());
        }
    }
    if let (_, Some(ledger)) = joining.newest
        && joining.state.soaks != ledger.soaks
    {
        joining.state.to_mut().soaks.clone_from(&ledger.soaks);
    }
    match joining.state {
        Cow::Borrowed(_) => None,
        Cow::Owned(state) => Some(state).filter(|state| state != request.state),
    }
}

/// Returns the items whose objects were made anew, each with its object. One that came back from a backup, with its
/// ledger and our value, is the same to us.
fn of_earlier_objects<'a>(
    kinds: &Kinds,
    state: &State,
    asked: &Asked,
    answer: &'a HostReading,
) -> Vec<(ItemId, &'a str)> {
    let facts = &answer.facts;
    let host = asked.record.as_ref().and_then(|id| state.hosts.get_key_value(id));
    let Some((id, host)) = host.filter(|(_, host)| !host.uids.is_empty() && !host.is_another(facts)) else {
        return Vec::new();
    };
    let is_carried = |item: &ItemId| {
        let key = (item.kind.clone(), item.key.clone());
        let live =
            kinds.get(item.kind.as_str()).zip(answer.item(&item.kind, &item.key).and_then(|it| it.as_ref().ok()));
        let mut ours = facts.ledgers.iter().flatten().filter_map(|it| it.entries.get(&key)).flat_map(|it| &it.ours);
        ours.any(|ours| live.is_none_or(|(kind, live)| kind.is_lost(ours) || kind.same(&item.key, ours, &live.raw)))
    };
    let anew = state.items_on(id).filter_map(|(item, _)| Some((item, host.made_anew(facts, &item.key)?)));
    anew.filter(|(item, _)| !is_carried(item)).map(|(item, object)| (item.clone(), object)).collect()
}

/// A ledger that belongs to a state.
#[derive(Debug, Clone, Copy)]
pub(super) struct Own<'a> {
    pub(super) ledger: &'a Ledger,
    /// Whether that is certain. Otherwise only what the configuration asks for under the same name is taken for its own.
    is_certain: bool,
}

/// Returns the ledgers on a machine that belong to a state, first the one that the state writes there.
pub(super) fn own_ledgers<'a>(
    state: &State,
    wanted: &Wanted,
    name: &Address,
    asked: &Asked,
    facts: &'a Facts,
) -> Vec<Own<'a>> {
    let record = asked.record.as_ref().and_then(|id| state.hosts.get(id));
    let mark = record.and_then(|record| record.ledger.as_ref()).map(|mark| mark.lineage.as_str());
    // Lower is better.
    let rank = |ledger: &Ledger| match state.identity.kinship(&ledger.identity) {
        _ if mark == Some(&ledger.lineage) => Some(0),
        _ if !state.lineage.is_empty() && state.lineage == ledger.lineage => Some(1),
        Kinship::Same => Some(2),
        Kinship::Unknown | Kinship::Other => None,
    };
    let ledgers = || facts.ledgers.iter().flatten();
    let mut own: Vec<(u8, &Ledger)> = ledgers().filter_map(|ledger| Some((rank(ledger)?, ledger))).collect();
    let damaged = facts.unusable.iter().filter(|it| damage(state, wanted, asked, it) == Damage::Own);
    own.extend(damaged.map(|it| (3, &it.remains.ledger)));
    own.sort_by_key(|(rank, ledger)| (*rank, std::cmp::Reverse(ledger.epoch)));
    if !own.is_empty() {
        return own.into_iter().map(|(_, ledger)| Own { ledger, is_certain: true }).collect();
    }
    if asked.record.as_ref().is_some_and(|id| state.items_on(id).next().is_some()) {
        return Vec::new();
    }
    let may_be = ledgers().filter(|ledger| {
        (state.identity.kinship(&ledger.identity) == Kinship::Unknown || wanted.copies.contains(&ledger.lineage))
            && ledger.entries.iter().any(|(key, entry)| wanted.asks_for(name, key, entry))
    });
    let newest = may_be.max_by_key(|ledger| ledger.epoch);
    newest.into_iter().map(|ledger| Own { ledger, is_certain: false }).collect()
}

struct Joining<'a> {
    request: &'a Request<'a>,
    wanted: &'a Wanted,
    snapshot: &'a Snapshot,
    state: Cow<'a, State>,
    /// The latest run that is known, and the ledger that told of it.
    newest: (u64, Option<&'a Ledger>),
}

impl<'a> Joining<'a> {
    fn take(&mut self, name: &Address, asked: &Asked, (id, facts): (&HostId, &Facts), own: &Own<'a>) {
        let Own { ledger, is_certain } = *own;
        if self.state.lineage.is_empty() {
            self.state.to_mut().lineage.clone_from(&ledger.lineage);
        }
        if is_certain && self.state.identity.origin.is_none() && ledger.identity.origin.is_some() {
            self.state.to_mut().identity.origin.clone_from(&ledger.identity.origin);
        }
        if ledger.epoch > self.newest.0 {
            self.newest = (ledger.epoch, Some(ledger));
        }
        let is_newer = self.is_newer(id, ledger);
        for (key, entry) in &ledger.entries {
            let item = ItemId { host: id.clone(), kind: key.0.clone(), key: key.1.clone() };
            let known = self.state.items.get(&item);
            let is_newer = is_newer || known.is_some_and(|record| self.opens_more(&item, record, entry));
            let says_nothing_new = match known {
                // A run that did not come to its end leaves other values of ours, and so does another checkout.
                Some(record) => !is_newer && entry.ours.iter().all(|ours| *ours == record.applied),
                None => self.state.given_up.get(&item).is_some_and(|run| ledger.epoch < *run),
            };
            if says_nothing_new {
                continue;
            }
            let known = known.cloned();
            if known.is_none() && !is_newer && self.is_let_go(name, &item, entry) {
                continue;
            }
            let next = match &known {
                Some(record) if !is_newer => self.still_ours(name, &item, record, entry),
                known => Some(self.record(name, &item, known.as_ref(), entry, ledger)),
            };
            let Some(next) = next.filter(|next| Some(next) != known.as_ref()) else { continue };
            self.resource(&next.owner, id, ledger, is_newer);
            let in_doubt = known.is_none() && (entry.doubted || !is_certain) && !self.wanted.asks_for(name, key, entry);
            let state = self.state.to_mut();
            if in_doubt {
                state.doubted.insert(item.clone());
            }
            state.items.insert(item, next);
            state.hosts.entry(id.clone()).or_insert_with(|| HostRecord {
                address: asked.host.address.clone(),
                transport: asked.host.transport.clone(),
                become_: asked.host.become_,
                machine_id: facts.machine_id.clone(),
                host_keys: facts.host_keys.clone(),
                uids: BTreeMap::new(),
                ledger: Some(Mark { lineage: ledger.lineage.clone(), epoch: ledger.epoch }),
            });
        }
    }

    /// Notes the signs of a machine and of its objects that are not known yet: its ledger shows that it is the one.
    fn recognise(&mut self, id: &HostId, facts: &Facts) {
        let Some(known) = self.state.hosts.get(id) else { return };
        let managed: BTreeSet<&str> =
            self.state.items_on(id).filter_map(|(item, _)| facts.object_of(&item.key)).collect();
        let uids =
            facts.uids().filter(|(object, _)| managed.contains(object.as_str())).chain(known.uids.clone()).collect();
        let host =
            HostRecord { machine_id: known.machine_id.clone().or(facts.machine_id.clone()), uids, ..known.clone() };
        if host != *known {
            self.state.to_mut().hosts.insert(id.clone(), host);
        }
    }

    /// Returns whether a ledger tells of later runs than the state knows of that machine.
    fn is_newer(&self, id: &HostId, ledger: &Ledger) -> bool {
        let mark = self.request.state.hosts.get(id).and_then(|record| record.ledger.as_ref());
        match mark.filter(|mark| mark.lineage == ledger.lineage) {
            Some(mark) => ledger.epoch > mark.epoch,
            // The runs of another state are counted on their own.
            None => ledger.lineage != self.request.state.lineage || ledger.epoch > self.request.state.last_run,
        }
    }

    /// Returns whether a ledger has the secrets that a record names by the digests of a key which is gone.
    fn opens_more(&self, item: &ItemId, record: &Record, entry: &LedgerEntry) -> bool {
        let kind = self.request.kinds.get(item.kind.as_str());
        let is_lost = |raw: &Raw| kind.is_some_and(|kind| kind.is_lost(raw));
        record.forms().any(is_lost) && !entry.forms().any(is_lost)
    }

    /// Returns the record that an entry makes of an item.
    fn record(
        &mut self,
        name: &Address,
        item: &ItemId,
        known: Option<&Record>,
        entry: &LedgerEntry,
        ledger: &Ledger,
    ) -> Record {
        let known = known.cloned();
        let original = match (&entry.original, known.as_ref().map(|record| &record.original)) {
            // The state says more of the same.
            (Some(raw), Some(original @ Original::Known { raw: same, .. })) if raw == same => original.clone(),
            (Some(raw), _) => {
                let (run, time) = entry.recorded.clone().unwrap_or((ledger.epoch, String::new()));
                Original::Known { raw: raw.clone(), next_boot: None, run, time }
            }
            (None, Some(original)) => original.clone(),
            (None, None) => Original::Unknown,
        };
        let live = self.live(name, item);
        let is_live = |ours: &&Raw| live.is_some_and(|(kind, live)| same(kind, &item.key, live, ours));
        let applied = entry.ours.iter().find(is_live).or(entry.ours.last()).or(entry.original.as_ref());
        Record {
            owner: entry.address.parse().unwrap_or_else(|_| Address::new(&item.kind, "unnamed")),
            original,
            applied: applied.cloned().unwrap_or(Raw::Absent),
            rolled_back_in: entry.rolled_back_in,
            owes: entry.owes.clone(),
        }
    }

    fn is_let_go(&self, name: &Address, item: &ItemId, entry: &LedgerEntry) -> bool {
        let live = self.live(name, item);
        live.is_some_and(|(kind, live)| !entry.ours.iter().any(|ours| same(kind, &item.key, live, ours)))
    }

    /// A run that ended before it could say so may have left another value of ours than the one that is recorded.
    fn still_ours(&self, name: &Address, item: &ItemId, record: &Record, entry: &LedgerEntry) -> Option<Record> {
        let (kind, live) = self.live(name, item)?;
        let is = |raw: &Raw| same(kind, &item.key, live, raw);
        let is_original = matches!(&record.original, Original::Known { raw, .. } if is(raw));
        if is(&record.applied) || is_original {
            return None;
        }
        let applied = entry.ours.iter().find(|ours| is(ours))?.clone();
        Some(Record { applied, ..record.clone() })
    }

    fn resource(&mut self, owner: &Address, id: &HostId, ledger: &Ledger, is_newer: bool) {
        let known = self.state.resources.get(owner);
        if known.is_some() && !is_newer {
            return;
        }
        let mut told = ledger.resources.get(owner).or(known).cloned().unwrap_or_else(|| ResourceRecord::on(id.clone()));
        if told.host.0 == ledger.host_id {
            told.host.clone_from(id);
        }
        if known != Some(&told) {
            self.state.to_mut().resources.insert(owner.clone(), told);
        }
    }

    /// Forgets what newer ledgers do not have any more, as far as it is seen to be back.
    fn forget(&mut self, name: &Address, (id, asked): (&HostId, &Asked), own: &[Own<'_>]) {
        // The things behind an API have a ledger each, and only some of them were asked.
        let is_api = matches!(asked.host.transport, Transport::Api(_));
        if is_api || !own.iter().all(|own| own.is_certain && self.is_newer(id, own.ledger)) {
            return;
        }
        let state = self.request.state;
        for (item, record) in state.items_on(id) {
            let key = (item.kind.clone(), item.key.clone());
            let Original::Known { raw, .. } = &record.original else { continue };
            let is_named = own.iter().any(|own| own.ledger.entries.contains_key(&key));
            if !is_named && self.live(name, item).is_some_and(|(kind, live)| same(kind, &item.key, live, raw)) {
                self.state.to_mut().items.remove(item);
            }
        }
        if let Cow::Owned(state) = &mut self.state {
            forget_what_owns_nothing(state);
        }
    }

    /// Returns what an item is now, if it was read.
    fn live(&self, name: &Address, item: &ItemId) -> Option<(&'a dyn Kind, &'a Raw)> {
        let answer = self.snapshot.get(name)?.as_ref().ok()?;
        let found = answer.item(&item.kind, &item.key)?.as_ref().ok()?;
        Some((&**self.request.kinds.get(item.kind.as_str())?, &found.raw))
    }
}
