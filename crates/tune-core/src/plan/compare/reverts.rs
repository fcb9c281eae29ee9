//! A revert is a change: its kind judges all of it together, and what that says holds as it does for an apply.

use std::collections::BTreeMap;

use super::Planning;
use crate::address::Address;
use crate::contract::{Desired, DesiredItem, Impact, Question};
use crate::item::{HostId, ItemKey};
use crate::path::AttributePath;
use crate::plan::{CONSENT, ItemPlan, Operation, ResourcePlan, Step};
use crate::problem::{Problem, Stops};
use crate::resource::Consent;
use crate::state::Original;

/// What is judged together: the items of one kind on one machine, and in an API those of one object.
type Place<'a> = (&'a Address, String, &'a str);

impl<'a> Planning<'a> {
    /// Judges everything that is put back.
    pub(super) fn judge_reverts(&mut self) {
        let names: BTreeMap<&HostId, &Address> =
            self.matching.asked.iter().filter_map(|(name, asked)| Some((asked.record.as_ref()?, name))).collect();
        let mut resources = std::mem::take(&mut self.plan.resources);
        for (address, resource) in &mut resources {
            let mut places: BTreeMap<Place<'_>, Vec<(usize, DesiredItem)>> = BTreeMap::new();
            for (at, item) in resource.items.iter().enumerate() {
                if let (Some(wanted), Some(host)) = (self.wanted_back(item), names.get(&item.id.host)) {
                    let place = (*host, item.id.kind.clone(), self.object(host, &item.id.key));
                    places.entry(place).or_default().push((at, wanted));
                }
            }
            for (place, items) in places {
                let (positions, items): (Vec<usize>, Vec<DesiredItem>) = items.into_iter().unzip();
                resource.accept.extend(&self.request.selection.accept);
                if let Some(impact) = self.impact(address, &place, items) {
                    self.take_in((address, place.0), resource, &positions, impact);
                }
            }
        }
        self.plan.resources = resources;
    }

    /// What is back already may not be in effect: its file is as it was, and what runs was loaded before.
    fn wanted_back(&self, item: &ItemPlan) -> Option<DesiredItem> {
        let want = match (&item.step, &self.request.state.items.get(&item.id)?.original) {
            (Step::Revert(change), _) => change.after.clone(),
            (Step::Forget, Original::Known { .. }) if !self.gone.contains(&item.id) => item.live.clone()?,
            _ => return None,
        };
        Some(DesiredItem { key: item.id.key.clone(), path: AttributePath::default(), want })
    }

    fn object(&self, host: &Address, key: &ItemKey) -> &'a str {
        self.reading(host, "").ok().and_then(|(_, facts)| facts.object_of(key)).unwrap_or_default()
    }

    fn impact(
        &self,
        address: &Address,
        (host, kind, object): &Place<'_>,
        mut items: Vec<DesiredItem>,
    ) -> Option<Impact> {
        let (reading, facts) = self.reading(host, kind).ok()?;
        // What the resource still wants of the object is written with it: an old limit may fit only the new request.
        let stays = self.wanted.desired.get(address).filter(|desired| desired.host == **host && !object.is_empty());
        items.extend(stays.into_iter().flat_map(|it| &it.items).filter(|it| it.key.0.starts_with(object)).cloned());
        let recorded = &items.iter().map(|item| item.key.clone()).collect();
        let desired = &Desired::new((*host).clone(), items);
        let judge = self.judge(address, host).or_else(|| self.kind(kind))?;
        Some(judge.impact(&Question { desired, reading, facts, recorded, is_revert: true }))
    }

    fn take_in(
        &mut self,
        (address, host): (&Address, &Address),
        resource: &mut ResourcePlan,
        at: &[usize],
        mut impact: Impact,
    ) {
        let mut problems = Vec::new();
        let mut acts = false;
        for at in at {
            let item = &mut resource.items[*at];
            let judged = impact.items.remove(&item.id.key).unwrap_or_default();
            item.effect = judged.effect;
            item.may_cut_connection = judged.may_cut_connection;
            item.activations.extend(judged.activations);
            // After a rollback it stays managed, and every plan says so.
            let is_rollback = matches!(self.request.operation, Operation::Rollback { .. });
            if let Some(reason) = judged.lingers.filter(|_| item.activations.is_empty() && !is_rollback) {
                self.owe(address, host, Some(&item.id), &reason);
                if item.step == Step::Forget {
                    item.step = Step::Keep;
                }
            }
            if item.step.change().is_none() && item.activations.is_empty() {
                continue;
            }
            acts = true;
            for (consent, danger) in judged.needs.into_iter().filter(|(consent, _)| consent.holds_for_reverts()) {
                if resource.accept.contains(&consent) {
                    item.accepted.insert(consent, danger);
                } else {
                    problems.push(self.unaccepted(address, consent, danger));
                }
            }
        }
        if !acts {
            return;
        }
        let is_ours = |path: &AttributePath| *path == AttributePath::default();
        for problem in impact.problems.into_iter().filter(|problem| is_ours(&problem.path)) {
            match problem.stops {
                Stops::Applying => problems.push(problem),
                // Nobody can edit an original, so what would be a mistake in a configuration must not bar the way back.
                Stops::Planning => self.advise(address, problem.code, format!("Once it is back, {}.", problem.message)),
            }
        }
        for problem in problems {
            if !self.plan.problems.iter().any(|it| it.address == *address && it.problem.message == problem.message) {
                self.problem(address, problem);
            }
        }
        let advice = impact.advice.into_iter().filter(|advice| is_ours(&advice.path));
        self.plan.advice.extend(advice.map(|advice| (address.clone(), advice)));
    }

    fn unaccepted(&self, address: &Address, consent: Consent, danger: String) -> Problem {
        let option = format!("give `-accept={}`", consent.word());
        let help = if self.request.resources.contains_key(address) {
            format!("{}, or {option}", consent.how_to_accept())
        } else {
            format!("to accept it for `{address}`, {option}")
        };
        Problem::new(CONSENT, AttributePath::default(), danger, "not done without your consent").with_help(help)
    }
}
