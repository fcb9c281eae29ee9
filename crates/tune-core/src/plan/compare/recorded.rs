//! Items that are recorded: putting originals back, accepting what is live, and undoing a run.

use std::collections::BTreeMap;

use super::{Planning, same};
use crate::address::Address;
use crate::contract::{Desired, Kind};
use crate::item::{Change, ItemId, Raw};
use crate::path::AttributePath;
use crate::plan::{GONE, ItemPlan, LATER_RUNS, NO_SUCH_RUN, Operation, PREVENTED, Step, UNKNOWN_ORIGINAL, secrets};
use crate::problem::{Code, Problem};
use crate::reading::{ItemReading, Unreadable};
use crate::state::{Original, Record};

/// Why something is not put back that a ledger names and nobody here remembers.
const PERHAPS_ANOTHERS: &str =
    "another configuration may have set it; `tune state import -from-hosts` says that it was this one";

/// A host answered, but said nothing about an item.
pub(super) fn not_read() -> Unreadable {
    Unreadable {
        code: Code("tune::plan::not_read"),
        message: "the host gave no answer about this item".to_owned(),
        help: None,
    }
}

impl Planning<'_> {
    /// Plans the revert of every selected item that nothing wants any more.
    pub(super) fn left_over(&mut self) {
        for (id, record, asked) in self.recorded_items() {
            if !self.wanted.selected.contains(&record.owner) {
                continue;
            }
            let claim =
                |host: &Address| self.wanted.claimed.contains_key(&(host.clone(), id.kind.clone(), id.key.clone()));
            let is_wanted = asked.as_ref().is_some_and(claim);
            if is_wanted && *self.request.operation == Operation::Apply {
                continue;
            }
            if !is_wanted && self.request.state.doubted.contains(&id) {
                let host = asked.unwrap_or_else(|| self.request.state.hosts[&id.host].address.clone());
                self.owe(&record.owner, &host, Some(&id), PERHAPS_ANOTHERS);
                continue;
            }
            if self.refuses_revert(&record.owner) {
                let label = self.label(&id);
                self.problem(
                    &record.owner,
                    Problem::new(
                        PREVENTED,
                        AttributePath::default(),
                        format!("`prevent_revert` forbids putting back `{label}` of `{}`", record.owner),
                        "",
                    )
                    .with_help("set `prevent_revert = false` and apply, or leave the resource out with `-exclude`"),
                );
                continue;
            }
            self.with_found(&id, &record, asked.as_ref(), |planning, kind, found| {
                planning.revert(kind, &id, &record, found)
            });
        }
        self.order_reverts();
        self.judge_reverts();
    }

    /// Accepts what is live as last applied.
    pub(super) fn refreshed(&mut self) {
        for (id, record, asked) in self.recorded_items() {
            if !self.wanted.selected.contains(&record.owner) {
                continue;
            }
            self.with_found(&id, &record, asked.as_ref(), |planning, kind, found| {
                let step = if same(kind, &id.key, &found.raw, &record.applied) { Step::Keep } else { Step::Record };
                Some(planning.item(&id, AttributePath::default(), found, step))
            });
        }
    }

    /// Plans the undoing of a past run, for what is still as that run left it.
    pub(super) fn rolled_back(&mut self, number: u64, through: bool) {
        let place = Address::new("run", &number.to_string());
        let Some(run) = self.request.runs.iter().find(|run| run.number == number) else {
            self.problem(
                &place,
                Problem::new(NO_SUCH_RUN, AttributePath::default(), format!("there is no run {number}"), "")
                    .with_help("see `tune history` for the runs that are recorded"),
            );
            return;
        };
        let mut changes: BTreeMap<ItemId, Change> =
            run.changes.iter().map(|(id, change)| (id.clone(), change.change.clone())).collect();
        let mut changed_again: BTreeMap<ItemId, Vec<Problem>> = BTreeMap::new();
        for later in self.request.runs.iter().filter(|later| later.number > number) {
            for (id, change) in &mut changes {
                let Some(again) = later.changes.get(id) else { continue };
                if !through {
                    let label = self.label(id);
                    let message =
                        format!("run {} changed `{label}` of `{}` after run {number}", later.number, again.owner);
                    let problem = Problem::new(LATER_RUNS, AttributePath::default(), message, "")
                        .with_help(format!("roll run {} back first, or give `-through` to undo both", later.number));
                    changed_again.entry(id.clone()).or_default().push(problem);
                    continue;
                }
                change.after = again.change.after.clone();
            }
        }
        let recorded: BTreeMap<ItemId, (Record, Option<Address>)> =
            self.recorded_items().into_iter().map(|(id, record, asked)| (id, (record, asked))).collect();
        for (id, change) in changes {
            let Some((record, asked)) = recorded.get(&id) else {
                let message =
                    format!("`{}` is not managed any more, so run {number} cannot be undone for it", self.label(&id));
                let problem = Problem::new(NO_SUCH_RUN, AttributePath::default(), message, "");
                self.problem(&place, problem.with_help("apply the configuration to manage it again"));
                continue;
            };
            if !self.wanted.selected.contains(&record.owner) {
                continue;
            }
            let changed_again = changed_again.remove(&id).unwrap_or_default();
            self.with_found(&id, record, asked.as_ref(), |planning, kind, found| {
                // What is back already needs nothing, whoever brought it back.
                let is_back = same(kind, &id.key, &found.raw, &change.before);
                if !is_back && !changed_again.is_empty() {
                    for problem in changed_again {
                        planning.problem(&place, problem);
                    }
                    return None;
                }
                let step = if is_back {
                    Step::Keep
                } else if kind.is_lost(&change.before) {
                    Step::Unreadable(secrets::lost())
                } else if same(kind, &id.key, &found.raw, &change.after) || planning.overwrites(&record.owner) {
                    Step::Revert(Change { before: found.raw.clone(), after: change.before.clone() })
                } else {
                    Step::Conflict { original: change.before.clone() }
                };
                Some(planning.item(&id, AttributePath::default(), found, step))
            });
        }
        self.order_reverts();
        self.judge_reverts();
    }

    /// Looks an item up in what was read and adds what `decide` says of it; an item whose machine is away is owed.
    fn with_found(
        &mut self,
        id: &ItemId,
        record: &Record,
        asked: Option<&Address>,
        decide: impl FnOnce(&mut Self, &dyn Kind, &ItemReading) -> Option<ItemPlan>,
    ) {
        let name = asked.cloned().unwrap_or_else(|| self.request.state.hosts[&id.host].address.clone());
        let kinds = self.request.kinds;
        let Some(kind) = kinds.get(id.kind.as_str()) else { return };
        let reading = match self.reading(&name, &id.kind) {
            Ok((reading, _)) => reading,
            Err(unreachable) => {
                let reason = unreachable.message.clone();
                self.owe(&record.owner, &name, Some(id), &reason);
                return;
            }
        };
        let planned = match reading.items.get(&id.key) {
            Some(Ok(found)) => decide(self, &**kind, found),
            Some(Err(why)) => Some(self.unreadable(id, AttributePath::default(), why.clone())),
            None => Some(self.unreadable(id, AttributePath::default(), not_read())),
        };
        let Some(mut planned) = planned else { return };
        let lets_go = matches!(self.request.operation, Operation::Apply | Operation::Destroy);
        let is_ours = planned.live.as_ref() == Some(&record.applied);
        if lets_go && planned.step != Step::Forget && !is_ours && kind.is_gone(&id.key, reading) {
            let why = reading.failure(&id.key).map(|why| why.message.clone());
            let why = why.unwrap_or_else(|| format!("`{}` exists no more", self.label(id)));
            self.advise(&record.owner, GONE, format!("Nothing is left to put back: {why}. It is forgotten."));
            self.gone.insert(id.clone());
            planned = ItemPlan { step: Step::Forget, live: Some(Raw::Absent), ..planned };
        }
        self.resource(&record.owner, &id.host).items.push(planned);
    }

    fn revert(&mut self, kind: &dyn Kind, id: &ItemId, record: &Record, found: &ItemReading) -> Option<ItemPlan> {
        let original = match &record.original {
            Original::Known { raw, .. } => &self.as_general_wants(kind, id, raw).unwrap_or_else(|| raw.clone()),
            Original::Unknown if self.request.selection.keep_unknown => {
                return Some(self.item(id, AttributePath::default(), found, Step::Forget));
            }
            Original::Unknown => {
                let message = format!("what `{}` of `{}` was before is not known", self.label(id), record.owner);
                self.problem(
                    &record.owner,
                    Problem::new(UNKNOWN_ORIGINAL, AttributePath::default(), message, "")
                        .with_help("leave the live value and forget the item with `-unknown=keep`"),
                );
                return None;
            }
        };
        let is = |raw: &Raw| same(kind, &id.key, &found.raw, raw);
        let step = if is(original) {
            Step::Forget
        } else if kind.is_lost(original) {
            Step::Unreadable(secrets::lost())
        } else if is(&record.applied) || self.overwrites(&record.owner) {
            Step::Revert(Change { before: found.raw.clone(), after: original.clone() })
        } else {
            Step::Conflict { original: original.clone() }
        };
        let mut planned = self.item(id, AttributePath::default(), found, step);
        if matches!(planned.step, Step::Forget) {
            planned.activations.clone_from(&record.owes);
        }
        Some(planned)
    }

    /// What an item is without a wish of its own, where the one that sets it stays wanted, and had set it before.
    fn as_general_wants(&self, kind: &dyn Kind, id: &ItemId, original: &Raw) -> Option<Raw> {
        let general = ItemId { key: kind.set_by(&id.key)?, ..id.clone() };
        let Original::Known { raw, .. } = &self.request.state.items.get(&general)?.original else { return None };
        if !same(kind, &id.key, &kind.copied(&id.key, raw)?, original) {
            return None;
        }
        let is_wanted = |(address, desired): (&Address, &Desired)| {
            let here = desired.kind_of_items(&address.kind) == id.kind && self.ids.get(&desired.host) == Some(&id.host);
            desired.items.iter().find(|item| here && item.key == general.key).map(|item| item.want.clone())
        };
        kind.copied(&id.key, &self.wanted.desired.iter().find_map(is_wanted)?)
    }

    /// Running values before files, whatever the order in which items are recorded.
    fn order_reverts(&mut self) {
        for resource in self.plan.resources.values_mut() {
            secrets::hold_back(&mut resource.items);
            resource.items.sort_by_key(|item| match (&item.step, &item.live) {
                (Step::Revert(_) | Step::Forget | Step::Conflict { .. }, Some(Raw::File(_))) => 2,
                (Step::Revert(_) | Step::Forget | Step::Conflict { .. }, _) => 0,
                _ => 1,
            });
        }
    }

    fn refuses_revert(&self, owner: &Address) -> bool {
        let configured = self.request.resources.get(owner).map(|resource| resource.lifecycle.prevent_revert);
        let recorded = self.request.state.resources.get(owner).map(|record| record.prevent_revert);
        // For a resource that is still configured, what is written there now counts; a destroy asks both.
        match self.request.operation {
            Operation::Destroy => configured.unwrap_or(false) || recorded.unwrap_or(false),
            _ => configured.or(recorded).unwrap_or(false),
        }
    }

    fn overwrites(&self, owner: &Address) -> bool {
        self.request.selection.overwrite_drift.iter().any(|wanted| wanted.selects(owner))
    }
}
