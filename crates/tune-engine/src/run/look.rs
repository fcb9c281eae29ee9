//! Looking behind the fence: once nothing that was sent earlier can take effect any more, what is there is read and
//! judged. Without a fence nothing is assumed.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use tune_core::contract::{Connection, ConnectionError, Fence, Kind, Lookup, OVERTAKEN, ReadRequest};
use tune_core::item::{HostId, ItemId, ItemKey, Raw};
use tune_core::journal::{Event, Intent, StepNumber, StepOutcome, StepStatus, judge};
use tune_core::ledger::Ledger;
use tune_core::reading::HostReading;
use tune_core::resource::Host;

use super::Run;
use super::journal::{Journal, UnknownOutcome};
use crate::reason::Warning;
use crate::retry::Tries;
use crate::watch::RunEvent;

impl Run<'_> {
    /// Settles every step of a host whose outcome is not known, as far as looking can. What stays open is doubted.
    pub(super) async fn look(&self, host: &HostId, unknown: UnknownOutcome) {
        let lookups = self.open_items(host);
        if lookups.is_empty() {
            return;
        }
        let reached = self.host(host);
        self.watch.event(RunEvent::Fencing { host: reached.address.clone(), reason: unknown.reason.clone() });
        let connection = self.engine.connection(&reached).await;
        match self.read_behind_fence(&*connection, (host, &reached), &lookups).await {
            Ok(answer) if self.header.hosts.get(host).is_some_and(|record| record.is_another(&answer.facts)) => {
                let reason = format!("another machine answers as `{}`", reached.address);
                let help = Some("bring the machine back under its address, then apply again".to_owned());
                self.journal().unknown.insert(host.clone(), UnknownOutcome { reason, help });
            }
            Ok(answer) => self.judge_all(host, &answer, &unknown),
            Err(error) if error.code == OVERTAKEN => self.give_way(host),
            Err(error) => {
                let unknown = UnknownOutcome { reason: error.message, help: error.help };
                self.journal().unknown.insert(host.clone(), unknown);
            }
        }
    }

    /// A later run of this state has been on the host, so it has settled what this one left there. Steps of this run can have
    /// no effect any more, and nothing is recorded for them: the next plan takes from the host's ledger what there is.
    fn give_way(&self, host: &HostId) {
        let mut journal = self.journal();
        let open = journal.on(host).filter(|(_, (_, status))| !matches!(status, StepStatus::Settled(_)));
        let open: Vec<_> = open.map(|(step, (_, status))| (step, *status == StepStatus::Undoing)).collect();
        for (step, is_undone) in open {
            let message = "a later run of this state has been there, and what it left counts".to_owned();
            let outcome = if is_undone { StepOutcome::Undone } else { StepOutcome::NotDone { message } };
            journal.note(Event::Settle { step, outcome });
        }
        journal.unknown.remove(host);
        journal.untidy.remove(host);
        journal.warnings.push(Warning::LaterRuns { host: self.host(host).address });
    }

    /// Looks at what an interrupted run left open on a host.
    pub(crate) async fn look_again(&self, host: &HostId) {
        let reason = format!("run {} was interrupted before it took effect", self.header.run);
        self.look(host, UnknownOutcome { reason, help: None }).await;
    }

    /// Makes sure that nothing which was sent to a host earlier can still take effect; returns whether the host said so.
    pub(super) async fn shut_out(&self, host: &HostId) -> bool {
        let reached = self.host(host);
        let connection = self.engine.connection(&reached).await;
        self.read_behind_fence(&*connection, (host, &reached), &[]).await.is_ok()
    }

    fn open_items(&self, host: &HostId) -> Vec<Lookup> {
        let journal = self.journal();
        let mut keys: BTreeMap<String, BTreeSet<ItemKey>> = BTreeMap::new();
        for (_, (intent, status)) in journal.on(host) {
            if !matches!(status, StepStatus::Settled(_)) {
                keys.entry(intent.id.kind.clone()).or_default().insert(intent.id.key.clone());
            }
        }
        keys.into_iter().map(|(kind, keys)| Lookup { kind, keys }).collect()
    }

    /// Asks until the host answers or the time is up: what cut the connection may heal, and the host may be restoring
    /// by itself.
    async fn read_behind_fence(
        &self,
        connection: &dyn Connection,
        (id, host): (&HostId, &Host),
        lookups: &[Lookup],
    ) -> Result<HostReading, ConnectionError> {
        let limits = &self.engine.limits;
        // What was sent before held steps of this run, so it ends by itself within their time.
        let steps = self.journal().on(id).count();
        let patience = limits.patience(steps);
        let deadline = patience + limits.read(steps);
        self.journal().sent_to.insert(id.clone());
        let look_within = if self.left_out.contains(id) { Duration::ZERO } else { limits.look_within };
        let mut tries = Tries::new(limits.retry_within(look_within), &host.address, self.watch);
        loop {
            let fence = Fence { lineage: self.lineage(id).to_owned(), epoch: self.next_epoch(), patience };
            let request = ReadRequest { lookups: lookups.to_vec(), fence: Some(fence), ..ReadRequest::default() };
            let answer = self.engine.ask(connection, host, &request, deadline).await;
            if let Some(answer) = tries.take(answer).await {
                return answer;
            }
        }
    }

    fn judge_all(&self, host: &HostId, answer: &HostReading, unknown: &UnknownOutcome) {
        let mut found: BTreeMap<(&str, &ItemKey), &Raw> = BTreeMap::new();
        let mut unread = None;
        for (kind, reading) in &answer.readings {
            for (key, item) in &reading.items {
                match item {
                    Ok(item) => {
                        found.insert((kind, key), &item.raw);
                    }
                    Err(_) if self.kind(kind).is_some_and(|kind| kind.is_gone(key, reading)) => {
                        found.insert((kind, key), &Raw::Absent);
                    }
                    Err(why) => unread = Some(UnknownOutcome { reason: why.message.clone(), help: why.help.clone() }),
                }
            }
        }
        let ledgers = answer.facts.ledgers.as_deref().unwrap_or_default();
        let (own, others): (Vec<&Ledger>, Vec<&Ledger>) =
            ledgers.iter().partition(|ledger| ledger.lineage == self.lineage(host));
        // What another state took over before this run's ledger was there has never been this run's.
        let is_anothers = |id: &ItemId| {
            let slot = (id.kind.clone(), id.key.clone());
            let names = |ledgers: &[&Ledger]| ledgers.iter().any(|ledger| ledger.entries.contains_key(&slot));
            names(&others) && !names(&own)
        };
        let mut journal = self.journal();
        let mut judged: Vec<(StepNumber, StepOutcome)> = Vec::new();
        let mut open = false;
        for (step, (intent, status)) in journal.on(host) {
            if matches!(status, StepStatus::Settled(_)) {
                continue;
            }
            let found = found.get(&(intent.id.kind.as_str(), &intent.id.key));
            let found = self.kind(&intent.id.kind).zip(found.copied());
            let outcome = found.and_then(|(kind, live)| match judge(kind, intent, status, live) {
                Some(_) if is_anothers(&intent.id) && *status == StepStatus::Undoing => Some(StepOutcome::Undone),
                Some(_) if is_anothers(&intent.id) => Some(never_done()),
                Some(StepOutcome::Stuck { .. }) if is_copied(kind, &journal, host, (intent, live)) => {
                    Some(if *status == StepStatus::Undoing { StepOutcome::Done } else { never_done() })
                }
                outcome => outcome,
            });
            match outcome {
                Some(StepOutcome::NotDone { .. }) if intent.change.before != intent.change.after => {
                    judged.push((step, StepOutcome::NotDone { message: unknown.reason.clone() }));
                }
                Some(outcome) => judged.push((step, outcome)),
                None => open = true,
            }
        }
        for (step, outcome) in judged {
            journal.note(Event::Settle { step, outcome });
        }
        if open {
            let reason = format!("`{}` did not say what is there now", self.host(host).address);
            journal.unknown.insert(host.clone(), unread.unwrap_or(UnknownOutcome { reason, help: None }));
        } else {
            journal.unknown.remove(host);
        }
    }
}

/// The outcome of a step that wrote nothing, although its item is not as before.
fn never_done() -> StepOutcome {
    StepOutcome::NotDone { message: "it never took effect".to_owned() }
}

/// Returns whether an item is what the system made of it when another step of this run wrote the one that sets it.
fn is_copied(kind: &dyn Kind, journal: &Journal<'_>, host: &HostId, (intent, live): (&Intent, &Raw)) -> bool {
    let key = &intent.id.key;
    let Some(general) = kind.set_by(key) else { return false };
    let is_made_of = |form: &Raw| kind.copied(key, form).is_some_and(|made| kind.same(key, live, &made));
    let mut others = journal.on(host).map(|(_, (other, _))| other);
    others.any(|other| {
        let is_it = other.id.kind == intent.id.kind && other.id.key == general;
        is_it && (is_made_of(&other.change.before) || is_made_of(&other.change.after))
    })
}
