//! A run: the stages of a plan one after another, the hosts of a wave and the members of a turn side by side, every
//! intent durable before it is sent. Settling an interrupted run uses the same parts.

#![expect(clippy::result_large_err, reason = "a failure is rare, and holds all that a person must know")]

mod activation;
mod ahead;
mod batch;
mod course;
mod facts;
mod finish;
mod gate;
mod groups;
mod journal;
mod lanes;
mod ledger;
mod look;
mod member;
mod pause;
mod policy;
mod recover;
mod soak;
mod steps;
mod turn;
mod underway;
mod undo;
mod unwind;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, MutexGuard};

use tune_core::Address;
use tune_core::contract::{Epoch, Kind};
use tune_core::graph;
use tune_core::item::{HostId, ItemId};
use tune_core::journal::{Event, Header, Intent, StepNumber, StepOutcome, StepStatus};
use tune_core::plan::{Member, Plan, PlannedHost, ResourcePlan, Step};
use tune_core::resource::{Host, Transport};
use tune_core::state::{HostRecord, State};

pub(crate) use self::finish::Gathered;
pub(crate) use self::journal::{Journal, JournalError, UnknownOutcome};
pub(crate) use self::ledger::{lineage, of_state};

use self::course::Course;
use self::gate::Gates;
use crate::conduct::Conduct;
use crate::engine::Engine;
use crate::error::EngineError;
use crate::ledgers::{Carried, Rewrite};
use crate::reason::{Failure, Reason, Warning};
use crate::report::{Conflict, ItemFailure, NotStarted, Report, Unread};
use crate::stop::Stop;
use crate::store::{Committed, Store};
use crate::watch::{Phase, RunEvent, Watch};

/// Why the way of a member ends before its end.
#[derive(Debug)]
enum MemberError {
    /// Nothing more may be sent to anybody.
    Journal,
    /// The member failed.
    Failed(Box<Failure>),
}

impl MemberError {
    /// Returns what went wrong with the member, if anything did.
    fn split(end: Result<(), Self>) -> Result<Option<Failure>, JournalError> {
        match end {
            Ok(()) => Ok(None),
            Err(Self::Journal) => Err(JournalError),
            Err(Self::Failed(failure)) => Ok(Some(*failure)),
        }
    }
}

impl From<JournalError> for MemberError {
    fn from(_: JournalError) -> Self {
        Self::Journal
    }
}

impl From<Failure> for MemberError {
    fn from(failure: Failure) -> Self {
        Self::Failed(Box::new(failure))
    }
}

impl From<Reason> for MemberError {
    fn from(reason: Reason) -> Self {
        Failure::from(reason).into()
    }
}

/// One run in progress.
#[derive(Debug)]
pub(crate) struct Run<'a> {
    pub(crate) engine: &'a Engine,
    pub(crate) watch: &'a dyn Watch,
    /// The state before the run.
    pub(crate) base: State,
    pub(crate) header: Header,
    /// Items of which a write may cut the connection; `None` when the plan is gone, so that each of them might.
    pub(crate) cutting: Option<BTreeSet<ItemId>>,
    /// Machines that are not waited for, because nothing on them is meant.
    pub(crate) left_out: BTreeSet<HostId>,
    journal: Mutex<Journal<'a>>,
}

impl<'a> Run<'a> {
    pub(crate) fn new(
        engine: &'a Engine,
        watch: &'a dyn Watch,
        base: State,
        cutting: Option<BTreeSet<ItemId>>,
        journal: Journal<'a>,
    ) -> Self {
        let header = journal.progress.header.clone();
        Self { engine, watch, base, header, cutting, left_out: BTreeSet::new(), journal: Mutex::new(journal) }
    }

    /// Never held while waiting: everything runs in one task.
    pub(crate) fn journal(&self) -> MutexGuard<'_, Journal<'a>> {
        self.journal.lock().expect("no holder of this lock panics")
    }

    pub(crate) fn into_journal(self) -> Journal<'a> {
        self.journal.into_inner().expect("no holder of this lock panics")
    }

    pub(crate) fn kind(&self, kind: &str) -> Option<&dyn Kind> {
        self.engine.kinds.get(kind).map(|kind| &**kind)
    }

    /// Returns the lineage under which this state's ledger on a machine stands.
    pub(crate) fn lineage(&self, id: &HostId) -> &str {
        let record = self.header.hosts.get(id).or_else(|| self.base.hosts.get(id));
        ledger::lineage(&self.header.lineage, record)
    }

    /// Returns how a machine of this run is reached.
    pub(crate) fn host(&self, id: &HostId) -> Host {
        let record = self.header.hosts.get(id).or_else(|| self.base.hosts.get(id));
        let record = record.expect("every step's machine is in the header");
        Host {
            name: record.address.own_name(),
            address: record.address.clone(),
            transport: record.transport.clone(),
            become_: record.become_,
        }
    }

    /// Tells how far a member is.
    fn phase(&self, member: &Member, phase: Phase) {
        self.watch.event(RunEvent::Member { member: member.host.clone(), phase });
    }

    /// Returns the place of what is sent next in the order of everything sent. Each try of it has one of its own.
    pub(crate) fn next_epoch(&self) -> Epoch {
        Epoch { run: self.header.run, sequence: self.journal().store.next_sequence() }
    }

    /// Sends steps of one host and brings each of their resources to an end: as wanted, as before, or named as stuck.
    async fn settle_host(&self, host: &HostId, steps: &[StepNumber]) -> Result<(), JournalError> {
        if self.journal().broken.is_some() {
            return Err(JournalError);
        }
        for part in self.parts(steps) {
            let part = self.still_wanted(part);
            if part.is_empty() {
                continue;
            }
            if let Some(unknown) = self.send(host, &part).await {
                return self.bring_to_an_end(host, Some(unknown)).await;
            }
        }
        self.bring_to_an_end(host, None).await
    }

    /// Splits steps after those that may cut the connection: what makes their value outlive a boot is only sent once it
    /// is confirmed that the host can still be reached.
    fn parts<'b>(&self, steps: &'b [StepNumber]) -> Vec<&'b [StepNumber]> {
        let journal = self.journal();
        let cuts = |step: &StepNumber| {
            self.cutting.as_ref().is_some_and(|cutting| cutting.contains(&journal.step(*step).0.id))
        };
        steps.chunk_by(|step, next| !cuts(step) || cuts(next)).collect()
    }

    /// Leaves out the steps of a resource of which an earlier part failed.
    fn still_wanted(&self, part: &[StepNumber]) -> Vec<StepNumber> {
        let mut journal = self.journal();
        let mut wanted = Vec::new();
        for step in part {
            let owner = &journal.step(*step).0.owner;
            let failed = |(_, (_, status)): (StepNumber, &(Intent, StepStatus))| {
                !matches!(status, StepStatus::Started | StepStatus::Settled(StepOutcome::Done))
            };
            if journal.is_amiss(owner) && journal.of(owner).any(failed) {
                journal.note(Event::Settle { step: *step, outcome: StepOutcome::NotTried });
            } else {
                wanted.push(*step);
            }
        }
        wanted
    }
}

impl Engine {
    /// Executes a plan exactly. `command` is how the run is called in the history (`apply`), `by` who runs it
    /// (`user@machine`).
    #[expect(clippy::too_many_arguments, reason = "each is another thing, and all are needed")]
    pub async fn run(
        &self,
        store: &mut dyn Store,
        plan: &Plan,
        conduct: &Conduct<'_>,
        command: &str,
        by: &str,
        watch: &dyn Watch,
        stop: &Stop,
    ) -> Result<Report, EngineError> {
        refuse(store, plan)?;
        let mut warnings = remember(store, plan)?;
        let gathered = gathered(plan);
        if !plan.has_work() {
            warnings.extend(self.renew_ledgers(store, plan, None, by, watch).await?);
            return Ok(Report { warnings, ..gathered.nothing_to_do() });
        }
        let header = self.header(store.state(), plan, command, by);
        let (steps, cutting) = steps::steps(plan, &header);
        let base = store.state().clone();
        Gates { engine: self, plan, conduct }.pass_before_all(&base, (watch, stop)).await?;
        store.append(&[Event::Begin(header.clone())])?;
        watch.event(RunEvent::Begun { number: header.run, waves: plan.waves().count() });
        let run = Run::new(self, watch, base, Some(cutting), Journal::begun(store, header));
        let gathered = Course::new(&run, plan, conduct, stop, steps, gathered).follow().await;
        let carried = run.journal().carried();
        let mut report = run.finish(gathered)?;
        if !report.open {
            warnings.extend(self.settle_ledgers(store, &carried, watch).await);
            warnings.extend(self.renew_ledgers(store, plan, Some(&carried), by, watch).await?);
        }
        report.warnings.extend(warnings);
        Ok(report)
    }

    /// Writes the ledgers of hosts that do not carry what the state knows of them, where `run` did not write them anyway.
    async fn renew_ledgers(
        &self,
        store: &mut dyn Store,
        plan: &Plan,
        run: Option<&Carried>,
        by: &str,
        watch: &dyn Watch,
    ) -> Result<Vec<Warning>, EngineError> {
        let is_due = |id: &HostId, planned: &PlannedHost| {
            let is_written = run.is_some_and(|run| run.hosts.contains_key(id));
            // In an API each thing is written by itself.
            let is_api = matches!(planned.host.transport, Transport::Api(_));
            planned.outdated_ledger && planned.uid == 0 && (is_api || !is_written)
        };
        let due = plan.hosts.iter().filter(|(id, planned)| is_due(id, planned));
        let due: Vec<(HostId, HostRecord)> = due.map(|(id, host)| (id.clone(), steps::host_record(host))).collect();
        if due.is_empty() {
            return Ok(Vec::new());
        }
        let mut warnings = Vec::new();
        if due.iter().any(|(_, record)| !matches!(record.transport, Transport::Api(_))) {
            // What is sent must be later than everything that the hosts have seen.
            let mut state = store.state().clone();
            state.last_run = state.last_run.max(plan.latest_run()) + 1;
            state.serial += 1;
            warnings = not_exported(store.replace(state)?);
        }
        let state = store.state();
        let ledgers = due.into_iter().map(|(id, record)| {
            let ledger = of_state(state, by, &id, &record);
            let follows = record.ledger.as_ref().map(|mark| mark.epoch);
            Rewrite::to(record, follows, ledger)
        });
        let ledgers = ledgers.collect();
        let unwritten = self.write_ledgers(store, ledgers, watch).await;
        warnings.extend(unwritten.into_iter().map(Warning::from));
        Ok(warnings)
    }
}

/// Makes durable what the hosts knew and the state did not, before anything is done that relies on it.
fn remember(store: &mut dyn Store, plan: &Plan) -> Result<Vec<Warning>, EngineError> {
    let before = store.state();
    // A state in which nothing was ever done needs no name.
    let identity = plan.identity.carried();
    let is_named = identity == before.identity || (before.lineage.is_empty() && !plan.has_work());
    if plan.joined.is_none() && is_named {
        return Ok(Vec::new());
    }
    let state = State { identity, serial: before.serial + 1, ..plan.state(before).clone() };
    Ok(not_exported(store.replace(state)?))
}

/// Returns the warning that the plain copy of the state could not be written, if so.
pub(crate) fn not_exported(committed: Committed) -> Vec<Warning> {
    committed.export.err().map(|error| Warning::NotExported { message: chain(&error) }).into_iter().collect()
}

/// An error with everything behind it, on one line.
fn chain(error: &dyn std::error::Error) -> String {
    let mut text = error.to_string();
    let mut next = error.source();
    while let Some(source) = next {
        text = format!("{text}: {source}");
        next = source.source();
    }
    text
}

/// What must be settled before each resource: what it depends on, or what depends on it where it is put back.
pub(super) type WaitsFor = BTreeMap<Address, BTreeSet<Address>>;

pub(super) fn waits_for(plan: &Plan) -> WaitsFor {
    let edges = |configured: bool| -> WaitsFor {
        let resources = plan.resources.iter().filter(|(_, resource)| resource.configured == configured);
        resources.map(|(address, resource)| (address.clone(), resource.depends_on.clone())).collect()
    };
    let mut waits_for = graph::reversed(&edges(false));
    waits_for.extend(edges(true));
    waits_for
}

fn unreadable(resource: &ResourcePlan) -> impl Iterator<Item = ItemFailure> {
    resource.items.iter().filter_map(|item| match &item.step {
        Step::Unreadable(why) => Some(ItemFailure { item: item.id.clone(), message: Some(why.message.clone()) }),
        _ => None,
    })
}

/// What must hold before a plan may be executed.
fn refuse(store: &dyn Store, plan: &Plan) -> Result<(), EngineError> {
    if let Some(Event::Begin(header)) = store.open_run().and_then(|events| events.first()) {
        return Err(EngineError::OpenRun { number: header.run });
    }
    let state = store.state();
    if (&plan.lineage, plan.serial) != (&state.lineage, state.serial) {
        return Err(EngineError::Stale { planned: plan.serial, now: state.serial });
    }
    if !plan.problems.is_empty() {
        return Err(EngineError::Mistakes(plan.problems.clone()));
    }
    let working = plan.resources.values().filter(|resource| resource.has_work());
    let powerless = working.filter_map(|resource| plan.hosts.get(&resource.host)).find(|host| host.uid != 0);
    match powerless {
        Some(host) => Err(EngineError::NotRoot { host: host.host.address.clone(), uid: host.uid }),
        None => Ok(()),
    }
}

/// What the plan says that the report repeats.
fn gathered(plan: &Plan) -> Gathered {
    let mut gathered = Gathered { owed: plan.owed.clone(), members: turn::untouched(plan), ..Gathered::default() };
    for (address, resource) in &plan.resources {
        if resource.has_work() {
            gathered.planned.insert(address.clone());
        } else if resource.configured && unreadable(resource).next().is_some() {
            let why = unreadable(resource).next().map(NotStarted::Unreadable);
            gathered.planned.insert(address.clone());
            gathered.not_started.extend(why.map(|why| (address.clone(), why)));
        }
        for item in &resource.items {
            if let Step::Conflict { original } = &item.step {
                gathered.conflicts.push(Conflict {
                    address: address.clone(),
                    item: item.id.clone(),
                    original: original.clone(),
                    applied: item.applied.clone(),
                    live: item.live.clone(),
                });
            }
        }
        if !resource.configured {
            let unread = unreadable(resource).map(|failure| Unread { address: address.clone(), failure });
            gathered.unread.extend(unread);
        }
    }
    gathered
}
