//! What is read of members, and judged: before they are begun, after they were changed, after they were put back.

use std::collections::{BTreeMap, BTreeSet};

use tokio::time::{self, Instant};
use tune_core::Address;
use tune_core::contract::{Pending, label};
use tune_core::item::{HostId, ItemId, Raw};
use tune_core::plan::{Judgement, Member, Plan, Side, judge_member, member_lookups};
use tune_core::reading::HostReading;

use super::Run;
use super::groups::Blocked;
use super::pause::Pause;
use super::underway::Underway;
use crate::reason::{Difference, Failure, Reason};
use crate::report::Awaited;
use crate::together::side_by_side;
use crate::watch::Phase;

/// What the machines of a member answered, each with why it did not.
pub(super) type Answers = BTreeMap<HostId, Result<HostReading, Reason>>;

/// Reads members of a plan.
#[derive(Debug, Clone, Copy)]
pub(super) struct Facts<'f, 'r> {
    pub(super) run: &'f Run<'r>,
    pub(super) plan: &'f Plan,
    pub(super) underway: &'f Underway,
}

impl Facts<'_, '_> {
    /// Reads everything that concerns a member, as far as it is not known to be silent.
    pub(super) async fn read(&self, member: &Member) -> Answers {
        let run = self.run;
        let silent = &self.underway.silent(member);
        let lookups = member_lookups(self.plan, member);
        let reads = lookups.iter().map(|(id, request)| -> Pending<'_, _> {
            Box::pin(async move {
                if let Some(reason) = silent.get(id) {
                    return (id.clone(), Err(reason.clone()));
                }
                let host = run.host(id);
                let answer = run.engine.read_one(&host, request, run.watch).await;
                let record = run.header.hosts.get(id);
                let answer = match answer {
                    Ok(answer) if record.is_some_and(|record| record.is_another(&answer.facts)) => {
                        Err(Reason::AnotherMachine { host: host.address })
                    }
                    Ok(answer) => Ok(answer),
                    Err(error) => Err(Reason::Said(error.message)),
                };
                (id.clone(), answer)
            })
        });
        side_by_side(run.engine.limits.reads, reads.collect()).await.into_iter().collect()
    }

    /// Reads a member before it is begun. Returns what it would take down, as the facts are now. A plan is never changed
    /// silently: what no longer fits it stops the run.
    pub(super) async fn before(&self, member: &Member) -> Result<BTreeSet<Address>, Blocked> {
        let answers = self.read(member).await;
        if let Some(reason) = answers.values().find_map(|answer| answer.as_ref().err()) {
            return Err(Blocked::for_now(reason.clone()));
        }
        let judgement = self.judge(member, answers, Side::Found);
        if let Some((item, live)) = judgement.differing.first() {
            return Err(Blocked::for_good(Reason::Changed(self.difference(item, live, Side::Found))));
        }
        if let Some(what) = judgement.foreign.first() {
            let reason = Reason::ForeignPending { member: member.host.clone(), what: what.clone() };
            return Err(Blocked::for_good(reason));
        }
        all_placed(judgement)
    }

    /// Returns what a member takes down, as the facts are now, while it is put back.
    pub(super) async fn down_now(&self, member: &Member) -> Result<BTreeSet<Address>, Blocked> {
        let answers = self.read(member).await;
        all_placed(self.judge(member, answers, Side::Before))
    }

    /// Reads whether the running system uses one side of the plan, as soon as everything answers.
    pub(super) async fn verify(&self, member: &Member, side: Side) -> Result<(), Failure> {
        self.run.phase(member, Phase::Verifying);
        let until = self.underway.until(&[member]);
        let mut pause = Pause::default();
        loop {
            let answers = self.read(member).await;
            let away = answers.values().find_map(|answer| answer.as_ref().err());
            let lacking = match away {
                Some(reason) => {
                    let because = Box::new(reason.clone());
                    let awaited = Awaited::Answer { because: because.clone() };
                    Some(Failure::away(Reason::NotReadable { because }, awaited))
                }
                None => self.unread(member, &answers).map(Failure::from),
            };
            match lacking {
                None => {
                    self.uses(member, answers, side)?;
                    self.run.phase(member, Phase::Verified);
                    return Ok(());
                }
                Some(failure) if Instant::now() >= until => return Err(failure),
                Some(_) => time::sleep(pause.next()).await,
            }
        }
    }

    fn uses(&self, member: &Member, answers: Answers, side: Side) -> Result<(), Reason> {
        let judgement = self.judge(member, answers, side);
        // Whoever runs there now went down with it, or came since and is up.
        self.underway.note(member, |taken| taken.down.extend(judgement.down.iter().cloned()));
        if let Some((item, live)) = judgement.differing.first() {
            return Err(Reason::Differs(self.difference(item, live, side)));
        }
        let left = judgement.activations.iter().find_map(|(host, left)| Some((host, left.iter().next()?)));
        left.map_or(Ok(()), |(host, activation)| {
            let host = self.run.host(host).address;
            Err(Reason::NotInEffect { side, host, activation: activation.clone() })
        })
    }

    /// Judges what was read; nothing is said about machines that gave no answer.
    pub(super) fn judge(&self, member: &Member, answers: Answers, side: Side) -> Judgement {
        let readings = answers.into_iter().filter_map(|(host, answer)| Some((host, answer.ok()?))).collect();
        judge_member(&self.run.engine.kinds, self.plan, member, &readings, side)
    }

    /// Returns what an item is and what it should be.
    pub(super) fn difference(&self, item: &ItemId, live: &Raw, side: Side) -> Difference {
        let kind = self.run.kind(&item.kind);
        let label = label(&self.run.engine.kinds, &item.kind, &item.key);
        let show = |raw: &Raw| kind.map_or_else(|| "something else".to_owned(), |kind| kind.show(&item.key, raw));
        let planned = self.plan.resources.values().flat_map(|resource| &resource.items).find(|known| known.id == *item);
        let wanted = planned.and_then(|planned| match (planned.step.change(), side) {
            (_, Side::Before) if planned.fallback.is_some() => planned.fallback.as_ref(),
            (Some(change), Side::Found | Side::Before) => Some(&change.before),
            (Some(change), Side::After) => Some(&change.after),
            (None, _) => planned.live.as_ref(),
        });
        let host = self.run.host(&item.host).address;
        Difference { item: label, host, is: show(live), should: wanted.map(show) }
    }

    /// Returns why an item that the run writes cannot be read now, if there is one.
    fn unread(&self, member: &Member, answers: &Answers) -> Option<Reason> {
        let items = member.resources().flat_map(|address| &self.plan.resources[address].items);
        let written = items.filter(|item| item.step.change().is_some() || !item.activations.is_empty());
        for item in written {
            let Some(Ok(answer)) = answers.get(&item.id.host) else { continue };
            if let Some(Err(error)) = answer.item(&item.id.kind, &item.id.key) {
                let (item, message) = (item.id.key.to_string(), error.message.clone());
                return Some(Reason::ItemNotReadable { item, message });
            }
        }
        None
    }
}

/// What goes down, where it is known of everybody who may.
fn all_placed(judgement: Judgement) -> Result<BTreeSet<Address>, Blocked> {
    match judgement.perhaps_down.first_key_value() {
        Some((guest, message)) => {
            Err(Blocked::for_now(Reason::UnknownPlace { guest: guest.clone(), message: message.clone() }))
        }
        None => Ok(judgement.down),
    }
}
