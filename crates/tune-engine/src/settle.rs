//! Settling a run whose process died: the journal says what was intended, a look behind the fence says what became of
//! it. What is whole is finished, what is in part is undone.

use std::collections::{BTreeMap, BTreeSet};

use tokio::time::Instant;
use tune_core::Address;
use tune_core::contract::Pending;
use tune_core::item::HostId;
use tune_core::journal::{Event, Header, Progress, StepOutcome, replay};
use tune_core::plan::Selection;
use tune_core::resource::Host;

use crate::engine::Engine;
use crate::error::EngineError;
use crate::report::{Report, ResourceOutcome, Settled};
use crate::run::{Gathered, Journal, JournalError, Run};
use crate::store::Store;
use crate::together::side_by_side;
use crate::watch::{RunEvent, Watch};

impl Engine {
    /// Settles the open run of an interrupted process, if there is one: looks behind the fence at what is not known,
    /// finishes or undoes, and records it. While a host is missing the run stays open.
    pub async fn settle(&self, store: &mut dyn Store, watch: &dyn Watch) -> Result<Option<Settled>, EngineError> {
        self.settle_for(store, &Selection::default(), &BTreeMap::new(), watch).await
    }

    /// Settles the open run as [`Engine::settle`] does, for a command that concerns only a part. A host of which nothing is
    /// selected is asked, and not waited for; if only such hosts are missing, the run is ended without them. What is not
    /// known there stays recorded. `hosts` are those of the configuration.
    pub async fn settle_for(
        &self,
        store: &mut dyn Store,
        selection: &Selection,
        hosts: &BTreeMap<Address, Host>,
        watch: &dyn Watch,
    ) -> Result<Option<Settled>, EngineError> {
        let Some(events) = store.open_run() else { return Ok(None) };
        let mut progress = replay(events)?;
        let header = progress.header.clone();
        watch.event(RunEvent::Settling { number: header.run, command: header.command.clone() });
        self.relocate(&mut progress.header.hosts, hosts).await;
        let base = store.state().clone();
        let ended = progress.end.is_some();
        let left_out = left_out(&progress, selection);
        let mut run = Run::new(self, watch, base, None, Journal::resumed(store, progress));
        run.left_out = left_out;
        let mut gathered =
            Gathered { planned: header.resources.keys().cloned().collect(), interrupted: true, ..Gathered::default() };
        // What was ordered comes first: while a machine boots it answers nothing.
        // Also where it was seen to be back: the dead run may have waited for its gates.
        let had_members_down = !run.journal().progress.activations.is_empty();
        gathered.away = run.recover_activations().await.into_iter().collect();
        if had_members_down {
            let _ = self.resumed.set(Instant::now());
        }
        let hosts = run.journal().hosts();
        let recoveries =
            hosts.iter().map(|host| -> Pending<'_, Result<(), JournalError>> { Box::pin(run.recover(host)) });
        // A broken journal shows at the end, where everything is reported.
        let _ = side_by_side(self.limits.parallelism, recoveries.collect()).await;
        if !ended {
            let _ = run.unwind_across_hosts(&hosts).await;
        }
        let is_unproved = run.journal().progress.activated().last().is_some_and(|last| last.seconds.is_none());
        let carried = run.journal().carried();
        let mut report = run.finish(gathered)?;
        if report.open && unknown(&report).all(|(address, host)| leaves_out(selection, address, host)) {
            self.leave_open_run(store, watch)?;
            report.open = false;
        }
        if !report.open {
            report.warnings.extend(self.settle_ledgers(store, &carried, watch).await);
        }
        Ok(Some(Settled { command: header.command, by: header.by, started: header.started, is_unproved, report }))
    }

    /// Ends the open run although it is not known of some steps what became of them. Each stays recorded with its original,
    /// and the host's own ledger names both values that may be there, so the next plan that reaches the host sees which.
    pub(crate) fn leave_open_run(&self, store: &mut dyn Store, watch: &dyn Watch) -> Result<Option<u64>, EngineError> {
        let Some(events) = store.open_run() else { return Ok(None) };
        let progress = replay(events)?;
        let Header { run: number, resources, .. } = progress.header.clone();
        let base = store.state().clone();
        let unsettled: Vec<_> = progress.unsettled().map(|(step, _)| step).collect();
        let run = Run::new(self, watch, base, None, Journal::resumed(store, progress));
        for step in unsettled {
            let message = "its host was away, and the run was ended without it".to_owned();
            run.journal().note(Event::Settle { step, outcome: StepOutcome::Stuck { live: None, message } });
        }
        let gathered = Gathered { planned: resources.into_keys().collect(), interrupted: true, ..Gathered::default() };
        run.finish(gathered)?;
        Ok(Some(number))
    }
}

/// Returns the resources of which it is not known what became of them, each with its host.
pub(crate) fn unknown(report: &Report) -> impl Iterator<Item = (&Address, &Address)> {
    report.resources.iter().filter_map(|(address, outcome)| match outcome {
        ResourceOutcome::Unknown { host, .. } => Some((address, host)),
        _ => None,
    })
}

/// Returns whether a selection does without a resource, or without its host.
fn leaves_out(selection: &Selection, address: &Address, host: &Address) -> bool {
    let names = |list: &[Address]| list.iter().any(|wanted| wanted.selects(address) || wanted.selects(host));
    names(&selection.exclude) || (!selection.target.is_empty() && !names(&selection.target))
}

/// Returns the hosts on which everything that is open is left out by the selection.
fn left_out(progress: &Progress, selection: &Selection) -> BTreeSet<HostId> {
    let is_left_out = |host: &HostId, address: &Address| {
        let name = progress.header.hosts.get(host).map(|record| &record.address);
        name.is_some_and(|name| leaves_out(selection, address, name))
    };
    let steps = progress.unsettled().map(|(_, intent)| (&intent.id.host, is_left_out(&intent.id.host, &intent.owner)));
    let activations = progress.activating().map(|(_, activating)| {
        let host = &activating.host;
        (host, activating.resources.iter().all(|address| is_left_out(host, address)))
    });
    let mut hosts: BTreeMap<&HostId, bool> = BTreeMap::new();
    for (host, is_left_out) in steps.chain(activations) {
        *hosts.entry(host).or_insert(true) &= is_left_out;
    }
    hosts.into_iter().filter(|(_, is_left_out)| *is_left_out).map(|(host, _)| host.clone()).collect()
}

impl Run<'_> {
    /// Looks where outcomes are not known, undoes what is in part, and tidies the ledger. Where every outcome was
    /// written down as done, the host's script had ended, so there is nothing to look at; but the process may have died
    /// before it tidied, or before it could say that the host was away.
    async fn recover(&self, host: &HostId) -> Result<(), JournalError> {
        self.journal().untidy.insert(host.clone());
        self.look_again(host).await;
        self.bring_to_an_end(host, None).await
    }
}
