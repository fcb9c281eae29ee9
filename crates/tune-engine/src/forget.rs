//! Forgetting resources without touching their live values: `state rm`. The hosts' ledgers forget with the state, as
//! far as the hosts can be reached; otherwise the items would stay claimed there.

use std::collections::{BTreeMap, BTreeSet};

use tune_core::Address;
use tune_core::item::{HostId, ItemId};
use tune_core::journal::{Event, Header, forget_what_owns_nothing};
use tune_core::plan::Selection;
use tune_core::state::{HostRecord, Record, RunRecord, RunResult, State};

use crate::engine::Engine;
use crate::error::EngineError;
use crate::ledgers::Unwritten;
use crate::reason::Warning;
use crate::run::not_exported;
use crate::settle::unknown;
use crate::store::Store;
use crate::watch::Watch;

/// What was forgotten.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Forgotten {
    /// The records, with the originals.
    pub items: BTreeMap<ItemId, Record>,
    /// The open run that ended with it, although a host is missing.
    pub ended_run: Option<u64>,
    /// What could not be tidied.
    pub warnings: Vec<Warning>,
}

impl Engine {
    /// Forgets everything that is recorded for these resources, here and in the ledgers of the hosts that can be
    /// reached. Live values stay as they are. A run that waits for a host that never comes back ends this way too.
    pub async fn forget(
        &self,
        store: &mut dyn Store,
        addresses: &[Address],
        by: &str,
        watch: &dyn Watch,
    ) -> Result<Forgotten, EngineError> {
        let without = Selection { exclude: addresses.to_vec(), ..Selection::default() };
        let settled = self.settle_for(store, &without, &BTreeMap::new(), watch).await?;
        if let Some(Event::Begin(header)) = store.open_run().and_then(<[Event]>::first) {
            return Err(EngineError::OpenRun { number: header.run });
        }
        let waited = settled.filter(|settled| unknown(&settled.report).next().is_some());
        let ended_run = waited.and_then(|settled| settled.report.number);
        let mut state = store.state().clone();
        let selected = |owner: &Address| addresses.iter().any(|wanted| wanted.selects(owner));
        let items: BTreeMap<ItemId, Record> = state.items.extract_if(.., |_, record| selected(&record.owner)).collect();
        if items.is_empty() {
            return Ok(Forgotten { ended_run, ..Forgotten::default() });
        }
        let header = self.forgetting(&state, &items, by);
        let hosts: BTreeSet<&HostId> = items.keys().map(|id| &id.host).collect();
        let hosts: Vec<(HostId, HostRecord)> =
            hosts.into_iter().filter_map(|id| Some((id.clone(), state.hosts.get(id)?.clone()))).collect();
        // A host that is away keeps its ledger for now, and what it says then counts no more.
        state.given_up.extend(items.keys().map(|id| (id.clone(), header.run)));
        forget_what_owns_nothing(&mut state);
        state.serial += 1;
        state.last_run = header.run;
        store.append(&[Event::Begin(header.clone()), Event::End(RunResult::Done)])?;
        let mut warnings = not_exported(store.commit(state, self.record(header))?);
        let forgotten = items.keys().cloned().collect();
        let unwritten = self.shorten_ledgers(store, &hosts, &forgotten, by, watch).await;
        let claims = |Unwritten { host, message }| Warning::LedgerClaims { host, message };
        warnings.extend(unwritten.into_iter().map(claims));
        Ok(Forgotten { items, ended_run, warnings })
    }

    /// Forgetting is a run of its own: the history tells of it, and its number is above all that the hosts have seen.
    fn forgetting(&self, state: &State, items: &BTreeMap<ItemId, Record>, by: &str) -> Header {
        let owners: BTreeSet<String> = items.values().map(|record| record.owner.to_string()).collect();
        Header {
            run: state.last_run + 1,
            command: format!("state rm {}", owners.into_iter().collect::<Vec<_>>().join(" ")),
            by: by.to_owned(),
            started: self.clock.now(),
            lineage: state.lineage.clone(),
            hosts: BTreeMap::new(),
            resources: BTreeMap::new(),
        }
    }

    fn record(&self, header: Header) -> RunRecord {
        RunRecord {
            activations: Vec::new(),
            number: header.run,
            command: header.command,
            by: header.by,
            started: header.started,
            finished: self.clock.now(),
            result: RunResult::Done,
            changes: BTreeMap::new(),
        }
    }
}
