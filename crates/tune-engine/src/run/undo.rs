//! Putting a member back: what it wrote is undone, the last first; what took effect is activated back, and nothing
//! else is; then it is read.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use tokio::time::{self, Instant};
use tune_core::Address;
use tune_core::activation::{Activation, Verb, coalesced};
use tune_core::contract::{Pending, ReadRequest};
use tune_core::item::HostId;
use tune_core::journal::{ActivationOutcome, Event};
use tune_core::plan::{Member, Side, Wave};
use tune_core::rollout::Rollout;

use super::activation::{Activations, GLANCE};
use super::facts::Facts;
use super::groups::{Blocked, Groups};
use super::pause::Pause;
use super::underway::Away;
use super::{JournalError, MemberError, UnknownOutcome};
use crate::reason::{Failure, Reason};
use crate::report::{Awaited, ResourceOutcome, Took};
use crate::stop::{Stop, Urgency};
use crate::together::side_by_side;
use crate::watch::Phase;

/// How much longer a machine is waited for whose time is over: who comes a moment too late is still put back.
const LATECOMER: Duration = Duration::from_secs(15);

/// Why a member is put back, and so what must be spared while it is down.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Because {
    /// It failed: whatever of it and of its guests works all the same must be spared.
    ItFailed,
    /// The run failed: it works, so its gates must pass, and its group must be able to spare it.
    TheRunFailed,
}

/// Puts members back.
#[derive(Debug, Clone, Copy)]
pub(super) struct Undo<'u, 'r> {
    pub(super) facts: Facts<'u, 'r>,
    pub(super) groups: Groups<'u>,
    pub(super) activations: Activations<'u, 'r>,
    pub(super) stop: &'u Stop,
}

impl Undo<'_, '_> {
    /// Waits until every group can spare what a member takes down; returns that.
    pub(super) async fn wait_until_spared(
        &self,
        rules: &Rollout,
        member: &Member,
        because: Because,
    ) -> Result<BTreeSet<Address>, Reason> {
        let until = Instant::now() + rules.timeout;
        let (mut pause, mut said) = (Pause::default(), None);
        loop {
            let reason = match self.spared(rules, member, because).await {
                Ok(down) => return Ok(down),
                // Guests may move meanwhile, so even what must not be is waited for.
                Err(blocked) => blocked.failure().reason,
            };
            let now = Instant::now();
            if now >= until {
                return Err(reason);
            }
            if said.as_ref() != Some(&reason) {
                self.facts.run.phase(member, Phase::Held { reason: reason.clone() });
                said = Some(reason);
            }
            // The last look is the one at the very end of the time.
            time::sleep_until((now + pause.next()).min(until)).await;
        }
    }

    /// Returns what a member takes down, if every group can spare that at this moment.
    pub(super) async fn spared(
        &self,
        rules: &Rollout,
        member: &Member,
        because: Because,
    ) -> Result<BTreeSet<Address>, Blocked> {
        let down = self.facts.down_now(member).await?;
        // Where nothing is interrupted, nobody is missed.
        if !down.is_empty() {
            match because {
                Because::ItFailed => self.groups.can_lose(rules, &member.host, &down).await?,
                Because::TheRunFailed => self.groups.can_spare(rules, &down).await?,
            }
        }
        Ok(down)
    }

    /// Undoes what was done for a member. `took` is what was activated for it; `in_vain` says that all of its time was
    /// waited for it.
    pub(super) async fn undo(
        &self,
        rules: &Rollout,
        member: &Member,
        took: &[Took],
        because: Because,
        in_vain: bool,
    ) -> Result<(), MemberError> {
        self.facts.run.phase(member, Phase::Undoing);
        let mut away = self.away_of(member).await;
        self.undo_waves(&member.waves, &away).await?;
        self.nothing_stuck(member)?;
        let has_begun_anew = self.activate_back(rules, member, took, because).await?;
        if !away.is_empty() {
            // What was undone elsewhere, in the configuration of a virtual machine for example, may have brought it back.
            self.wait_for(member, &mut away, in_vain && !has_begun_anew).await?;
            self.undo_waves(&member.waves, &Away::new()).await?;
            self.nothing_stuck(member)?;
            self.activate_back(rules, member, took, because).await?;
        }
        self.facts.underway.note(member, |taken| taken.until = Instant::now() + rules.timeout);
        self.facts.verify(member, Side::Before).await?;
        self.facts.run.journal().note(Event::Verified(member.resources().cloned().collect()));
        Ok(())
    }

    /// Returns an error if only a person can bring something of a member in order.
    fn nothing_stuck(&self, member: &Member) -> Result<(), Failure> {
        let journal = self.facts.run.journal();
        for address in member.resources() {
            let outcome = journal.outcome(address);
            if let Some(outcome @ (ResourceOutcome::Stuck { .. } | ResourceOutcome::Unknown { .. })) = outcome {
                return Err(Reason::Resource { address: address.clone(), outcome: Box::new(outcome) }.into());
            }
        }
        Ok(())
    }

    /// Activates what is needed before that is in effect again which was in effect before: nothing, if nothing took
    /// effect. Returns whether anything was interrupted for it.
    async fn activate_back(
        &self,
        rules: &Rollout,
        member: &Member,
        took: &[Took],
        because: Because,
    ) -> Result<bool, MemberError> {
        let mut asked: BTreeMap<HostId, BTreeSet<Activation>> = BTreeMap::new();
        let answers = self.facts.read(member).await;
        // A boot image that was built with the new files would bring them back.
        for planned in &member.activations {
            let is_image = planned.activation.verb == Verb::BootImage;
            let answers = answers.get(&planned.host).is_some_and(Result::is_ok);
            if is_image && answers && took.iter().any(|took| took.activation == planned.activation) {
                asked.entry(planned.host.clone()).or_default().insert(planned.activation.clone());
            }
        }
        for (host, activations) in self.facts.judge(member, answers, Side::Before).activations {
            asked.entry(host).or_default().extend(activations);
        }
        // Nobody loses a machine that is off already, so it is started whatever its group could spare.
        let mut is_off = BTreeSet::new();
        for planned in &member.activations {
            if self.is_stranded(&planned.host, &planned.activation).await {
                asked.entry(planned.host.clone()).or_default().insert(planned.activation.clone());
                is_off.insert(&planned.activation);
            }
        }
        let mut has_begun_anew = false;
        for activation in coalesced(&asked.values().flatten().cloned().collect()) {
            has_begun_anew |= activation.verb.interrupts();
            if activation.verb.interrupts() && !is_off.contains(&activation) {
                // However long the undo took: that it can be spared must be so now.
                let spared = self.wait_until_spared(rules, member, because).await;
                spared.map_err(|because| Reason::NotActivatedBack {
                    activation: activation.clone(),
                    because: Box::new(because),
                })?;
            }
            for host in asked.iter().filter(|(_, asked)| asked.contains(&activation)).map(|(host, _)| host) {
                self.activations.carry_out(member, (host, &activation), rules.timeout).await?;
            }
        }
        Ok(has_begun_anew)
    }

    /// Returns whether a machine lies where a request of this run left it.
    async fn is_stranded(&self, host: &HostId, activation: &Activation) -> bool {
        let run = self.facts.run;
        let was_lost = run.journal().progress.activations.iter().any(|known| {
            let failed = matches!(known.outcome, Some(ActivationOutcome::Failed { .. }));
            known.host == *host && known.activation == *activation && failed
        });
        if !was_lost {
            return false;
        }
        let reached = run.host(host);
        let connection = run.engine.connection(&reached).await;
        let status = run.glance(&*connection, &reached, activation).await;
        status.is_ok_and(|status| status.is_stranded)
    }

    /// Undoes what these waves did, the last first, except on machines that do not answer: there everything stays
    /// recorded as it is.
    pub(super) async fn undo_waves(&self, waves: &[Wave], away: &Away) -> Result<(), JournalError> {
        let Facts { run, plan, .. } = self.facts;
        for wave in waves.iter().rev() {
            let machines: BTreeSet<HostId> =
                plan.machines(wave).into_iter().filter(|machine| !away.contains_key(machine)).collect();
            let _lanes = self.activations.lanes.take(&machines).await;
            let is_here = |address: &&Address| {
                let items = &plan.resources[*address].items;
                items.iter().all(|item| machines.contains(&item.id.host))
            };
            let owners = wave.batches.values().flatten().filter(is_here).cloned();
            run.journal().condemned.extend(owners);
            let undone = machines.iter().map(|machine| -> Pending<'_, _> { Box::pin(self.undo_on(machine)) });
            let undone = side_by_side(run.engine.limits.parallelism, undone.collect()).await;
            undone.into_iter().collect::<Result<(), JournalError>>()?;
        }
        Ok(())
    }

    async fn undo_on(&self, machine: &HostId) -> Result<(), JournalError> {
        let run = self.facts.run;
        let unknown = {
            let journal = run.journal();
            let known = journal.unknown.get(machine).cloned();
            let earlier =
                || UnknownOutcome { reason: "it is not known what became of earlier steps".to_owned(), help: None };
            journal.has_unknown(machine).then(|| known.unwrap_or_else(earlier))
        };
        if unknown.is_none() && !run.has_to_undo(machine) {
            return Ok(());
        }
        run.journal().untidy.insert(machine.clone());
        run.bring_to_an_end(machine, unknown).await
    }

    async fn away_of(&self, member: &Member) -> Away {
        let answers = self.facts.read(member).await;
        answers.into_iter().filter_map(|(host, answer)| Some((host, answer.err()?))).collect()
    }

    /// Returns which machines of a wave do not answer.
    pub(super) async fn away(&self, wave: &Wave) -> Away {
        let Facts { run, plan, .. } = self.facts;
        let machines = plan.machines(wave);
        let reads = machines.iter().map(|machine| -> Pending<'_, _> {
            Box::pin(async move {
                let host = run.host(machine);
                let answer = run.engine.read_one(&host, &ReadRequest::default(), run.watch).await;
                answer.err().map(|error| (machine.clone(), Reason::Said(error.message)))
            })
        });
        side_by_side(run.engine.limits.reads, reads.collect()).await.into_iter().flatten().collect()
    }

    /// Asks a machine that was waited for in vain once more, and not for long. While it is silent, nothing else is asked
    /// of it.
    pub(super) async fn look_once_more(&self, member: &Member) {
        let Facts { run, plan, .. } = self.facts;
        let machine = plan.hosts.iter().find(|(_, planned)| planned.host.address == member.host);
        let Some((id, _)) = machine else { return };
        let host = run.host(id);
        let connection = run.engine.connection(&host).await;
        let answer = run.engine.ask(&*connection, &host, &ReadRequest::default(), GLANCE).await;
        let silent = answer.err().map(|error| (id.clone(), Reason::Said(error.message)));
        self.facts.underway.note(member, |taken| taken.silent = silent.into_iter().collect());
    }

    /// Waits for machines that do not answer: for as long as an undo waits for a host, or only a moment for one that was
    /// waited for in vain already.
    async fn wait_for(&self, member: &Member, away: &mut Away, in_vain: bool) -> Result<(), Failure> {
        let run = self.facts.run;
        let until = Instant::now() + if in_vain { LATECOMER } else { run.engine.limits.look_within };
        let mut pause = Pause::default();
        loop {
            if in_vain {
                self.look_once_more(member).await;
            } else {
                self.facts.underway.note(member, |taken| taken.silent.clear());
            }
            *away = self.away_of(member).await;
            let Some((host, reason)) = away.first_key_value() else { return Ok(()) };
            run.phase(member, Phase::Unreachable { reason: reason.clone() });
            let because = Box::new(reason.clone());
            let awaited = Awaited::Answer { because: because.clone() };
            self.facts.underway.note(member, |taken| taken.awaited = Some(awaited.clone()));
            if Instant::now() >= until || self.stop.urgency() == Urgency::Now {
                let reason = Reason::Unreachable { host: run.host(host).address, because };
                return Err(Failure::away(reason, awaited));
            }
            time::sleep(pause.next()).await;
            self.facts.underway.note(member, |taken| taken.awaited = None);
        }
    }
}
