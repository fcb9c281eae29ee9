//! Rebuilding a state from the ledgers that every host carries: `state import -from-hosts`. It is how a person says that
//! what the hosts name was set by this configuration. Only the history of runs is not there.

use std::collections::BTreeMap;

use tune_core::Address;
use tune_core::contract::{Kinds, ReadRequest};
use tune_core::identity::Kinship;
use tune_core::ledger::{Ledger, Unusable};
use tune_core::plan::{self, Operation, Request, Rolling, Selection};
use tune_core::reading::Snapshot;
use tune_core::resource::Host;
use tune_core::state::State;

use crate::engine::Engine;
use crate::watch::Watch;

/// Why no state could be rebuilt.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum RebuildError {
    /// No host carries a ledger.
    #[error("no host carries a ledger of this configuration")]
    Nothing,
    /// Hosts carry ledgers of several states.
    #[error("the hosts carry ledgers of {} states", lineages.len())]
    SeveralLineages {
        /// Each with the hosts that carry it.
        lineages: BTreeMap<String, Vec<Address>>,
    },
    /// A state rebuilt from a part of the hosts would forget the others.
    #[error("`{host}` could not be read: {message}")]
    Unreachable {
        /// The host.
        host: Address,
        /// Why, without a full stop.
        message: String,
    },
    /// Only root may read ledgers.
    #[error("the ledgers on `{host}` can only be read by root")]
    NotRoot {
        /// The host.
        host: Address,
    },
    /// A ledger that may belong to the state cannot be used, and without it something would be forgotten.
    #[error("the ledger `{lineage}` on `{host}` {message}")]
    Unusable {
        /// The host.
        host: Box<Address>,
        /// The state that the ledger belongs to.
        lineage: String,
        /// What is wrong, without a full stop.
        message: String,
    },
    /// Two machines say that they are the same one.
    #[error("`{first}` and `{second}` carry the ledger of the same machine: one is a copy of the other")]
    Copies {
        /// One of them.
        first: Box<Address>,
        /// The other one.
        second: Box<Address>,
    },
}

/// A state that was made of ledgers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Rebuilt {
    /// What they tell.
    pub state: State,
    /// Whose they are, where nothing shows that they are this configuration's.
    pub perhaps_of: Option<String>,
}

impl Engine {
    /// Rebuilds a lost state from the ledgers of these hosts, and adds it to what is known, if that is the same state. Where
    /// they carry several, `lineage` chooses among them, or else what the configuration is. It is not stored yet.
    pub async fn rebuild(
        &self,
        hosts: &BTreeMap<Address, Host>,
        known: &State,
        lineage: Option<&str>,
        watch: &dyn Watch,
    ) -> Result<Rebuilt, RebuildError> {
        let request = ReadRequest { everything: true, ..ReadRequest::default() };
        let questions = hosts.iter().map(|(name, host)| (name.clone(), (host.clone(), request.clone()))).collect();
        let snapshot = self.read_all(&questions, watch).await;
        from_ledgers(&self.kinds, hosts, &snapshot, known, lineage)
    }
}

/// Returns the state that these hosts' ledgers tell of, with what is known already, if that is the same state. Where they
/// carry those of several, `lineage` chooses, or else what the configuration is.
fn from_ledgers(
    kinds: &Kinds,
    hosts: &BTreeMap<Address, Host>,
    snapshot: &Snapshot,
    known: &State,
    lineage: Option<&str>,
) -> Result<Rebuilt, RebuildError> {
    let mut found: Vec<(&Address, &Ledger)> = Vec::new();
    for name in hosts.keys() {
        let facts = match snapshot.get(name) {
            Some(Ok(answer)) => &answer.facts,
            Some(Err(why)) => {
                return Err(RebuildError::Unreachable { host: name.clone(), message: why.message.clone() });
            }
            None => {
                return Err(RebuildError::Unreachable { host: name.clone(), message: "it was not asked".to_owned() });
            }
        };
        let ledgers = facts.ledgers.as_ref().ok_or_else(|| RebuildError::NotRoot { host: name.clone() })?;
        found.extend(ledgers.iter().map(|ledger| (name, ledger)));
        let meant = lineage.or(Some(known.lineage.as_str()).filter(|lineage| !lineage.is_empty()));
        let may_be_own = |it: &Unusable| !known.identity.is_certainly_not(&it.remains.ledger.identity);
        if let Some(unusable) =
            facts.unusable.iter().find(|it| meant.map_or(may_be_own(it), |meant| meant == it.lineage))
        {
            let Unusable { lineage, message, .. } = unusable.clone();
            return Err(RebuildError::Unusable { host: Box::new(name.clone()), lineage, message });
        }
    }
    let mut is_certain = true;
    if let Some(lineage) = lineage {
        found.retain(|(_, ledger)| ledger.lineage == lineage);
    } else {
        let kinship = |ledger: &Ledger| match known.identity.kinship(&ledger.identity) {
            _ if !known.lineage.is_empty() && ledger.lineage == known.lineage => Kinship::Same,
            // Whoever imports may have come from there, and is asked.
            Kinship::Other if known.identity.differs_by_folder(&ledger.identity) => Kinship::Unknown,
            kinship => kinship,
        };
        let closest = found.iter().map(|(_, ledger)| kinship(ledger)).max().unwrap_or(Kinship::Unknown);
        found.retain(|(_, ledger)| kinship(ledger) == closest && closest != Kinship::Other);
        choose(&found, closest)?;
        is_certain = closest == Kinship::Same;
    }
    let mut carriers: BTreeMap<&str, &Address> = BTreeMap::new();
    for (name, ledger) in &found {
        if let Some(first) = carriers.insert(&ledger.host_id, name).filter(|first| first != name) {
            return Err(RebuildError::Copies { first: Box::new(first.clone()), second: Box::new((*name).clone()) });
        }
    }
    let newest = found.iter().max_by_key(|(_, ledger)| ledger.epoch).ok_or(RebuildError::Nothing)?.1;
    let is_known = !known.lineage.is_empty() && found.iter().any(|(_, ledger)| ledger.lineage == known.lineage);
    let begin = if is_known {
        known.clone()
    } else {
        State { lineage: newest.lineage.clone(), identity: known.identity.clone(), ..State::default() }
    };
    let (resources, selection) = (BTreeMap::new(), Selection::default());
    let request = Request {
        operation: &Operation::Destroy,
        kinds,
        hosts,
        resources: &resources,
        state: &begin,
        runs: &[],
        selection: &selection,
        rolling: Rolling::none(),
    };
    let wanted = plan::wanted(&request).expect("a request without resources has no mistakes");
    let matching = plan::matching(&request, &wanted, snapshot);
    let mut state = plan::join(&request, &wanted, &matching, snapshot).unwrap_or_else(|| begin.clone());
    // Whoever rebuilds a state says that all this is theirs.
    state.doubted.clear();
    state.last_run = state.last_run.max(newest.epoch) + UNSEEN_RUNS;
    state.serial = state.serial.max(state.last_run);
    state.identity = state.identity.carried();
    Ok(Rebuilt { state, perhaps_of: (!is_certain).then(|| newest.whose()) })
}

/// Makes sure that it is clear which state is meant. What says that it is this configuration's own is, whatever its lineage.
fn choose(found: &[(&Address, &Ledger)], closest: Kinship) -> Result<(), RebuildError> {
    let mut lineages: BTreeMap<String, Vec<Address>> = BTreeMap::new();
    for (name, ledger) in found {
        lineages.entry(ledger.lineage.clone()).or_default().push((*name).clone());
    }
    if lineages.len() > 1 && closest != Kinship::Same {
        Err(RebuildError::SeveralLineages { lineages })
    } else {
        Ok(())
    }
}

/// A host whose ledger went away again may have been fenced by later runs than any ledger tells, and would refuse every
/// run up to those. The next run is numbered past them.
const UNSEEN_RUNS: u64 = 100;
