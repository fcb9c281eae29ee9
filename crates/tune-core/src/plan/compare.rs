//! The planner: readings against what is wanted and what is recorded, item by item.

mod configured;
mod guests;
mod recorded;
mod reverts;
mod unheard;
mod unproved;

use std::collections::{BTreeMap, BTreeSet};

use super::damage::Damage;
use super::join::own_ledgers;
use super::wanted::judge_on;
use super::{
    Adopted, Asked, CLAIMED, GONE, ItemPlan, Matching, Mistake, NOT_ROOT, Operation, Owed, PERHAPS_OURS, Plan,
    PlannedHost, Request, ResourcePlan, STALE_STATE, Step, Wanted, schedule,
};
use crate::address::Address;
use crate::contract::{self, Kind};
use crate::item::{HostId, ItemId, ItemKey, Raw};
use crate::ledger::{Ledger, LedgerEntry, Unusable};
use crate::path::AttributePath;
use crate::problem::{Advice, Problem};
use crate::reading::{Facts, HostReading, ItemReading, Layer, Reading, Snapshot, Unreachable, Unreadable};
use crate::resource::Transport;
use crate::state::{Mark, Original, Record, ResourceRecord};
use crate::text;

/// Returns the plan for what is wanted, given who answered and what was read.
///
/// `snapshot` must hold an answer for every name in `matching`, read with `lookups`.
pub fn plan(request: &Request<'_>, wanted: &Wanted, matching: &Matching, snapshot: &Snapshot) -> Plan {
    let mut planning = Planning {
        request: *request,
        wanted,
        matching,
        snapshot,
        ids: host_ids(matching, snapshot),
        own: own(request, wanted, matching, snapshot),
        losses: BTreeMap::new(),
        gone: BTreeSet::new(),
        plan: Plan {
            operation: request.operation.clone(),
            lineage: request.state.lineage.clone(),
            serial: request.state.serial,
            joined: None,
            identity: request.state.identity.clone(),
            resources: BTreeMap::new(),
            hosts: BTreeMap::new(),
            guests: BTreeMap::new(),
            stages: Vec::new(),
            rollouts: BTreeMap::new(),
            checks: BTreeMap::new(),
            problems: matching.problems.clone(),
            advice: Vec::new(),
            owed: Vec::new(),
        },
    };
    planning.hosts();
    match request.operation {
        Operation::Apply => {
            planning.configured();
            planning.left_over();
        }
        Operation::Destroy => {
            planning.left_over();
            planning.unheard();
        }
        Operation::RefreshOnly => planning.refreshed(),
        Operation::Rollback { run, through } => planning.rolled_back(*run, *through),
    }
    planning.finish()
}

/// One planning in progress: what it starts from, and the plan so far.
struct Planning<'a> {
    request: Request<'a>,
    wanted: &'a Wanted,
    matching: &'a Matching,
    snapshot: &'a Snapshot,
    ids: BTreeMap<&'a Address, HostId>,
    /// The ledgers on each host that are this state's own.
    own: BTreeMap<&'a Address, Vec<&'a Ledger>>,
    /// The ledgers on each host that cannot be read, and may have said more than is known.
    losses: BTreeMap<&'a Address, Vec<(&'a Unusable, Damage)>>,
    /// Recorded items of something that exists no more.
    gone: BTreeSet<ItemId>,
    plan: Plan,
}

fn own<'a>(
    request: &Request<'_>,
    wanted: &Wanted,
    matching: &'a Matching,
    snapshot: &'a Snapshot,
) -> BTreeMap<&'a Address, Vec<&'a Ledger>> {
    let mut own = BTreeMap::new();
    for (address, asked) in &matching.asked {
        let Some(Ok(HostReading { facts, .. })) = snapshot.get(address) else { continue };
        let ledgers = own_ledgers(request.state, wanted, address, asked, facts);
        own.insert(address, ledgers.into_iter().map(|own| own.ledger).collect());
    }
    own
}

/// Names every machine: as recorded, or for a new one after its machine id, its host key, or at last its address.
pub(super) fn host_ids<'a>(matching: &'a Matching, snapshot: &Snapshot) -> BTreeMap<&'a Address, HostId> {
    let mut taken: BTreeSet<HostId> = matching.asked.values().filter_map(|asked| asked.record.clone()).collect();
    let mut ids = BTreeMap::new();
    for (address, asked) in &matching.asked {
        let id = asked.record.clone().unwrap_or_else(|| {
            let facts = snapshot.get(address).and_then(|answer| answer.as_ref().ok()).map(|answer| &answer.facts);
            let key = facts.and_then(|facts| facts.host_keys.first().cloned());
            let machine = facts.and_then(|facts| facts.machine_id.clone());
            // Clones share a machine id, and sometimes the host keys too.
            let names = [machine, key, Some(address.to_string())].into_iter().flatten();
            let free = names.map(HostId).find(|id| !taken.contains(id));
            free.unwrap_or_else(|| HostId(format!("{address} (new)")))
        });
        taken.insert(id.clone());
        ids.insert(address, id);
    }
    ids
}

impl<'a> Planning<'a> {
    fn hosts(&mut self) {
        for (address, asked) in &self.matching.asked {
            let Some(Ok(HostReading { facts, .. })) = self.snapshot.get(address) else { continue };
            let ledger = self.own[address].first().copied();
            let epoch = ledger.map_or(0, |ledger| ledger.epoch);
            if epoch > self.request.state.last_run && !asked.only_tells && !self.wanted.afresh {
                let text = format!(
                    "The state here knows {} runs, and `{address}` has seen run {epoch}: an older copy was put back, or \
                     somebody worked from another checkout. What the hosts say counts, so nothing is lost.",
                    self.request.state.last_run
                );
                let advice = Advice { code: STALE_STATE, path: AttributePath::default(), text };
                self.plan.advice.push((address.clone(), advice));
            }
            self.unusable_ledgers(address, asked, facts);
            for object in self.wanted.made_anew.get(address).into_iter().flatten() {
                let object = object.trim_end_matches('/');
                self.advise(
                    address,
                    GONE,
                    format!("`{object}` was made anew. The originals of the earlier one are forgotten."),
                );
            }
            let outdated_ledger = self.is_ledger_outdated(address, asked, facts);
            if asked.only_heard && !outdated_ledger && !self.losses.contains_key(address) {
                continue;
            }
            let record = asked.record.as_ref().and_then(|id| self.request.state.hosts.get(id));
            let mark = record.and_then(|record| record.ledger.as_ref()).map(|mark| &mark.lineage);
            let lineage = ledger.map(|ledger| &ledger.lineage).or(mark).unwrap_or(&self.request.state.lineage);
            let known = record.into_iter().flat_map(|record| record.uids.clone());
            let planned = PlannedHost {
                uids: known.chain(facts.uids()).collect(),
                host: asked.host.clone(),
                machine_id: facts.machine_id.clone(),
                host_keys: facts.host_keys.clone(),
                hostname: facts.hostname.clone(),
                uid: facts.uid,
                boot_id: facts.boot_id.clone(),
                waits_for_boot: facts.waits_for_boot.clone(),
                latest_run: epoch.max(facts.latest_runs.get(lineage).copied().unwrap_or(0)),
                ledger: ledger.map(|ledger| Mark { lineage: ledger.lineage.clone(), epoch }),
                outdated_ledger,
            };
            self.plan.hosts.insert(self.ids[address].clone(), planned);
        }
    }

    /// Returns whether a host does not carry what the state knows of it: its ledger is gone or damaged, or names what was
    /// given up.
    fn is_ledger_outdated(&self, address: &Address, asked: &Asked, facts: &Facts) -> bool {
        if facts.ledgers.is_none() {
            return false;
        }
        if self.own[address].iter().any(|ledger| facts.to_seal.contains(&ledger.lineage)) {
            return true;
        }
        let state = self.request.state;
        let items = || asked.record.as_ref().into_iter().flat_map(|id| state.items_on(id));
        if matches!(asked.host.transport, Transport::Api(_)) {
            // The things behind an API carry their parts themselves, and only those that were read are heard.
            let is_read = |item: &ItemId| {
                let reading = self.reading(address, &item.kind).ok();
                reading.is_some_and(|(reading, _)| matches!(reading.items.get(&item.key), Some(Ok(_))))
            };
            let is_carried = |item: &ItemId| {
                let key = (item.kind.clone(), item.key.clone());
                self.own[address].iter().any(|ledger| ledger.entries.contains_key(&key))
            };
            return items().any(|(item, _)| !is_carried(item) && is_read(item));
        }
        let mut keys = items().map(|(item, _)| (item.kind.clone(), item.key.clone()));
        match self.own[address].first() {
            Some(ledger) => {
                let count = asked.record.as_ref().map_or(0, |id| state.items_on(id).count());
                ledger.identity != state.identity.carried()
                    || ledger.entries.size() != count
                    || keys.any(|key| !ledger.entries.contains_key(&key))
            }
            None => keys.next().is_some(),
        }
    }

    /// Drops resources of which nothing is to be said, and brings the rest in order.
    fn finish(mut self) -> Plan {
        let mut named = BTreeSet::new();
        for resource in self.plan.resources.values() {
            let Some(host) = self.plan.hosts.get(&resource.host) else { continue };
            if host.uid != 0 && resource.has_work() && named.insert(host.host.address.clone()) {
                let problem = Problem::new(
                    NOT_ROOT,
                    AttributePath::default(),
                    format!("commands on `{}` run as user {}", host.host.address, host.uid),
                    "only root can apply",
                )
                .with_help("apply as root, or set `become = \"sudo\"` for the host")
                .that_stops_applying();
                self.plan.problems.push(Mistake { address: host.host.address.clone(), problem, related: None });
            }
        }
        self.plan.problems.extend(super::record::read_only(&self.plan, self.request.operation, self.snapshot));
        self.guests();
        schedule::schedule(&mut self.plan, &self.request);
        self.plan.advice.sort();
        self.plan.advice.dedup();
        self.plan
    }

    fn problem(&mut self, address: &Address, problem: Problem) {
        self.plan.problems.push(Mistake { address: address.clone(), problem, related: None });
    }

    fn kind(&self, kind: &str) -> Option<&'a dyn Kind> {
        self.request.kinds.get(kind).map(|kind| &**kind)
    }

    fn label(&self, id: &ItemId) -> String {
        contract::label(self.request.kinds, &id.kind, &id.key)
    }

    /// Returns the kind that knows what a change of a resource does on the host that is asked as `name`.
    fn judge(&self, resource: &Address, name: &Address) -> Option<&'a dyn Kind> {
        let asked = self.matching.asked.get(name)?;
        judge_on(self.request.kinds, &resource.kind, &asked.host.transport)
    }

    /// What was read for the items of one kind on one host.
    fn reading(&self, address: &Address, kind: &str) -> Result<(&'a Reading, &'a Facts), &'a Unreachable> {
        match self.snapshot.get(address) {
            Some(Ok(answer)) => Ok((answer.readings.get(kind).unwrap_or(&EMPTY), &answer.facts)),
            Some(Err(unreachable)) => Err(unreachable),
            None => Ok((&EMPTY, &NO_FACTS)),
        }
    }

    fn item(&self, id: &ItemId, path: AttributePath, found: &ItemReading, step: Step) -> ItemPlan {
        ItemPlan {
            id: id.clone(),
            path,
            step,
            live: Some(found.raw.clone()),
            applied: self.request.state.items.get(id).map(|record| record.applied.clone()),
            fallback: None,
            adopt: None,
            running: found.running.clone(),
            next_start: found.next_start.clone(),
            effect: crate::contract::Effect::default(),
            activations: BTreeSet::new(),
            may_cut_connection: false,
            reversible: true,
            accepted: BTreeMap::new(),
        }
    }

    fn unreadable(&self, id: &ItemId, path: AttributePath, why: Unreadable) -> ItemPlan {
        ItemPlan {
            id: id.clone(),
            path,
            step: Step::Unreadable(why),
            live: None,
            applied: self.request.state.items.get(id).map(|record| record.applied.clone()),
            fallback: None,
            adopt: None,
            running: Layer::default(),
            next_start: Layer::default(),
            effect: crate::contract::Effect::default(),
            activations: BTreeSet::new(),
            may_cut_connection: false,
            reversible: true,
            accepted: BTreeMap::new(),
        }
    }

    /// Returns the original of an item that is not recorded yet: what was read, unless the item was given up and its value
    /// is still ours.
    fn adopt(&self, kind: &dyn Kind, id: &ItemId, host: &Address, found: &ItemReading) -> Adopted {
        let key = (id.kind.clone(), id.key.clone());
        let mut entries = self.own.get(host).into_iter().flatten().filter_map(|ledger| ledger.entries.get(&key));
        let is_ours = |entry: &&LedgerEntry| entry.ours.iter().any(|ours| same(kind, &id.key, ours, &found.raw));
        if let Some(entry) = entries.find(is_ours) {
            return Adopted::Recovered(entry.original.clone());
        }
        if let Some(raw) = self.before_general(kind, id, &found.raw) {
            return Adopted::Recovered(Some(raw));
        }
        let next_boot =
            found.next_start.shown().filter(|_| !found.raw.is_secret()).map(|value| match &found.next_start.source {
                Some(source) => format!("{value} ({source})"),
                None => value.to_owned(),
            });
        Adopted::Read { raw: found.raw.clone(), next_boot }
    }

    /// Says it where what is recorded as the original may be `tune`'s own: its mark is there, and nobody remembers why.
    fn perhaps_ours(&mut self, address: &Address, kind: &dyn Kind, item: &ItemPlan, reading: &Reading) {
        let Some(mark) = kind.marked_by(&item.id.key, reading) else { return };
        // A mark that is recorded itself tells nothing new: only the item was let go of.
        let is_recorded = self.request.state.items.contains_key(&ItemId { key: mark.clone(), ..item.id.clone() });
        if is_recorded || !matches!(item.adopt, Some(Adopted::Read { .. })) {
            return;
        }
        let text = format!(
            "`{}` may have been set by tune before: {} is there, and neither the state nor the host knows what was there \
             first. What is there now is recorded, and a destroy leaves it so.",
            kind.label(&item.id.key),
            if mark == item.id.key {
                "its file with tune's mark".to_owned()
            } else {
                format!("`{}`", kind.label(&mark))
            },
        );
        self.plan.advice.push((address.clone(), Advice { code: PERHAPS_OURS, path: item.path.clone(), text }));
    }

    /// What an item was before the one that sets it was written: that changed this one too, and nothing has since.
    fn before_general(&self, kind: &dyn Kind, id: &ItemId, live: &Raw) -> Option<Raw> {
        let general = self.request.state.items.get(&ItemId { key: kind.set_by(&id.key)?, ..id.clone() })?;
        let Original::Known { raw, .. } = &general.original else { return None };
        let is_copy = same(kind, &id.key, &kind.copied(&id.key, &general.applied)?, live);
        if is_copy { kind.copied(&id.key, raw) } else { None }
    }

    /// Reports an item that another state manages; returns whether one does.
    fn check_claims(
        &mut self,
        address: &Address,
        id: &ItemId,
        path: &AttributePath,
        (host, facts): (&Address, &Facts),
    ) -> bool {
        let key = (id.kind.clone(), id.key.clone());
        let own = self.own.get(host);
        let is_own = |ledger: &Ledger| own.into_iter().flatten().any(|own| own.lineage == ledger.lineage);
        let mut ledgers = facts.ledgers.iter().flatten();
        let Some(ledger) = ledgers.find(|ledger| ledger.entries.contains_key(&key) && !is_own(ledger)) else {
            return false;
        };
        let label = self.label(id);
        let owner = &ledger.entries[&key].address;
        let same = if self.request.state.identity.differs_by_folder(&ledger.identity) {
            "if both folders are one configuration, write the same `tune { name = \"…\" }` in both, and apply there first. \
             If not, give each its own name, resources and settings, or "
        } else {
            ""
        };
        self.problem(
            address,
            Problem::new(
                CLAIMED,
                path.clone(),
                format!("`{label}` is managed by another state, `{}`", ledger.lineage),
                format!("there it is `{owner}` of {}", ledger.whose()),
            )
            .with_help(format!(
                "{same}revert it there first; if that configuration is gone, {}",
                undo_without_it(&self.matching.asked[host].host.transport, &ledger.lineage)
            )),
        );
        true
    }

    fn resource(&mut self, address: &Address, host: &HostId) -> &mut ResourcePlan {
        let configured = self.request.resources.get(address);
        let recorded = self.request.state.resources.get(address);
        let depends_on = match (configured, recorded) {
            (Some(resource), _) => resource.depends_on.clone(),
            (None, Some(record)) => record.depends_on.clone(),
            (None, None) => BTreeSet::new(),
        };
        let is_configured = *self.plan_operation() == Operation::Apply && configured.is_some();
        let prevent_revert = match (configured, recorded) {
            (Some(resource), _) => resource.lifecycle.prevent_revert,
            (None, Some(record)) => record.prevent_revert,
            (None, None) => false,
        };
        let differs = |record: &ResourceRecord| {
            record.host != *host || record.depends_on != depends_on || record.prevent_revert != prevent_revert
        };
        let outdated = is_configured && recorded.is_some_and(differs);
        self.plan.resources.entry(address.clone()).or_insert_with(|| ResourcePlan {
            host: host.clone(),
            configured: is_configured,
            depends_on,
            prevent_revert,
            guest: recorded.and_then(|record| record.guest.clone()),
            accept: configured
                .map(|it| &it.lifecycle.accept)
                .or(recorded.map(|it| &it.accept))
                .cloned()
                .unwrap_or_default(),
            outdated,
            renamed_from: BTreeSet::new(),
            items: Vec::new(),
        })
    }

    fn plan_operation(&self) -> &Operation {
        self.request.operation
    }

    fn owe(&mut self, owner: &Address, host: &Address, id: Option<&ItemId>, reason: &str) {
        let is_it = |owed: &&mut Owed| owed.address == *owner && owed.host == *host && owed.reason == reason;
        if let Some(owed) = self.plan.owed.iter_mut().find(is_it) {
            owed.items.extend(id.cloned());
            return;
        }
        let items = id.into_iter().cloned().collect();
        self.plan.owed.push(Owed { address: owner.clone(), host: host.clone(), items, reason: reason.to_owned() });
    }

    /// Recorded items with the name under which their machine was asked, if it was.
    fn recorded_items(&self) -> Vec<(ItemId, Record, Option<Address>)> {
        let asked_as = |host: &HostId| {
            let asked = self.matching.asked.iter().find(|(_, asked)| asked.record.as_ref() == Some(host));
            asked.map(|(address, _)| address.clone())
        };
        let names: BTreeMap<&HostId, Option<Address>> =
            self.request.state.hosts.keys().map(|id| (id, asked_as(id))).collect();
        let items = self.request.state.items.iter();
        items.map(|(id, record)| (id.clone(), record.clone(), names.get(&id.host).cloned().flatten())).collect()
    }
}

/// Returns what to do to put back what a ledger names, without the configuration that it belongs to.
fn undo_without_it(transport: &Transport, lineage: &str) -> String {
    if transport.has_shell() {
        return format!("run `{}` on the host", undo_command(lineage));
    }
    let option = text::shell_word(&text::visible(&format!("-lineage={lineage}"), 200));
    format!(
        "run `tune state import -from-hosts {option}` in a new folder that names only this host, then `tune destroy`"
    )
}

/// Returns the command that puts back, on a host with a shell, what a ledger there names.
fn undo_command(lineage: &str) -> String {
    format!("sh {}", text::shell_word(&text::visible(&format!("/var/lib/tune/{lineage}/undo.sh"), 200)))
}

/// Returns whether two forms mean the same to the kind.
pub(super) fn same(kind: &dyn Kind, key: &ItemKey, a: &Raw, b: &Raw) -> bool {
    kind.same(key, a, b)
}

static EMPTY: std::sync::LazyLock<Reading> = std::sync::LazyLock::new(Reading::default);
static NO_FACTS: std::sync::LazyLock<Facts> = std::sync::LazyLock::new(Facts::default);
