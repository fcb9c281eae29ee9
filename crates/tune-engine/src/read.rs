//! Reading hosts: side by side, with a deadline, and again where trying again can help. A read has no effect, so it may
//! always be repeated.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use tune_core::Address;
use tune_core::contract::{Connection, ConnectionError, Pending, ReadRequest};
use tune_core::plan::{self, Mistake, Operation, Plan, Request, Selection};
use tune_core::reading::{HostReading, Snapshot, Unreachable};
use tune_core::resource::Host;
use tune_core::state::State;

use crate::engine::Engine;
use crate::error::RESTLESS;
use crate::folder_name::forget_gone_folders;
use crate::retry::{Tries, within};
use crate::together::side_by_side;
use crate::watch::{RunEvent, Watch};

/// How often the hosts are asked until it is clear which recorded machine each of them is. Two rounds are enough for
/// machines that do not change places meanwhile.
const ROUNDS: usize = 4;

impl Engine {
    /// Reads everything that the request concerns and returns the plan, or every mistake that shows before anything is
    /// read. Writes nothing anywhere.
    pub async fn plan(&self, request: &Request<'_>, watch: &dyn Watch) -> Result<Plan, Vec<Mistake>> {
        let made_for = request.state;
        let mut joined: Option<Arc<State>> = None;
        let mut wanted = match plan::wanted(request) {
            // Perhaps only the hosts know what is meant.
            Err(mistakes) if mistakes.iter().all(|mistake| mistake.problem.code == plan::NO_SUCH_ADDRESS) => {
                joined = self.hear_all(request, watch).await?.map(Arc::new);
                plan::wanted(&remembering(request, joined.as_deref()))?
            }
            wanted => wanted?,
        };
        let mut snapshot = Snapshot::new();
        let mut asked: BTreeMap<Address, (Host, ReadRequest)> = BTreeMap::new();
        let mut rounds = 0;
        loop {
            let request = &remembering(request, joined.as_deref());
            let matching = plan::matching(request, &wanted, &snapshot);
            let mut lookups = plan::lookups(request, &wanted, &matching);
            let missing: BTreeMap<Address, (Host, ReadRequest)> = matching
                .asked
                .iter()
                .filter_map(|(name, who)| Some((name.clone(), (who.host.clone(), lookups.remove(name)?))))
                .filter(|(name, question)| asked.get(name) != Some(question))
                .collect();
            if !missing.is_empty() && rounds < ROUNDS {
                rounds += 1;
                snapshot.extend(self.read_all(&missing, watch).await);
                asked.extend(missing);
                continue;
            }
            snapshot.extend(missing.into_keys().map(|name| (name, Err(restless()))));
            if wanted.hear(request, &matching, &snapshot) {
                rounds = 0;
                continue;
            }
            if let Some(state) = plan::join(request, &wanted, &matching, &snapshot) {
                wanted = wanted.renewed(&remembering(request, Some(&state)))?;
                joined = Some(Arc::new(state));
                rounds = 0;
                continue;
            }
            let plan = plan::plan(request, &wanted, &matching, &snapshot);
            // Only now it is known that guests which nobody asked for may go down too.
            if wanted.ask_more(request, &plan) {
                rounds = 0;
            } else {
                // It is a plan for the state as it is stored, whatever the hosts added.
                return Ok(Plan { joined, lineage: made_for.lineage.clone(), serial: made_for.serial, ..plan });
            }
        }
    }

    /// Returns what every host of the configuration remembers, for a selection that names something unknown here.
    async fn hear_all(&self, request: &Request<'_>, watch: &dyn Watch) -> Result<Option<State>, Vec<Mistake>> {
        let everything = Selection::default();
        let request = Request { selection: &everything, operation: &Operation::Destroy, ..*request };
        let wanted = plan::wanted(&request)?;
        let matching = plan::matching(&request, &wanted, &Snapshot::new());
        let mut lookups = plan::lookups(&request, &wanted, &matching);
        let questions = matching.asked.iter();
        let questions =
            questions.filter_map(|(name, who)| Some((name.clone(), (who.host.clone(), lookups.remove(name)?))));
        let snapshot = self.read_all(&questions.collect(), watch).await;
        Ok(plan::join(&request, &wanted, &plan::matching(&request, &wanted, &snapshot), &snapshot))
    }

    /// Reads hosts side by side.
    pub(crate) async fn read_all(
        &self,
        questions: &BTreeMap<Address, (Host, ReadRequest)>,
        watch: &dyn Watch,
    ) -> Snapshot {
        watch.event(RunEvent::Reading { hosts: questions.keys().cloned().collect() });
        let reads = questions.iter().map(|(name, (host, request))| -> Pending<'_, _> {
            Box::pin(async move {
                let mut answer = self.read_one(host, request, watch).await;
                if let Ok(answer) = &mut answer {
                    forget_gone_folders(&mut answer.facts);
                }
                let error = answer.as_ref().err().map(|error| error.message.clone());
                watch.event(RunEvent::HostRead { host: name.clone(), error });
                (name.clone(), answer.map_err(unreachable))
            })
        });
        side_by_side(self.limits.reads, reads.collect()).await.into_iter().collect()
    }

    /// Reads one host, again where that can help.
    pub(crate) async fn read_one(
        &self,
        host: &Host,
        request: &ReadRequest,
        watch: &dyn Watch,
    ) -> Result<HostReading, ConnectionError> {
        let connection = self.connection(host).await;
        let deadline = self.limits.read(request.items());
        let mut tries = Tries::new(self.limits.retry(), &host.address, watch);
        loop {
            let answer = self.ask(&*connection, host, request, deadline).await;
            if let Some(answer) = tries.take(answer).await {
                return answer;
            }
        }
    }

    /// Asks once, and no longer than `deadline`.
    pub(crate) async fn ask(
        &self,
        connection: &dyn Connection,
        host: &Host,
        request: &ReadRequest,
        deadline: Duration,
    ) -> Result<HostReading, ConnectionError> {
        within(deadline, &host.address, connection.read(request)).await
    }

    /// Returns the connection to a host, the same one each time.
    pub(crate) async fn connection(&self, host: &Host) -> Arc<dyn Connection> {
        let key = (host.address.clone(), host.transport.clone(), host.become_);
        let mut connections = self.connections.lock().await;
        Arc::clone(connections.entry(key).or_insert_with(|| self.connector.connect(host)))
    }
}

/// Returns the request with what the hosts added to what is remembered.
fn remembering<'a>(request: &Request<'a>, joined: Option<&'a State>) -> Request<'a> {
    Request { state: joined.unwrap_or(request.state), ..*request }
}

fn unreachable(error: ConnectionError) -> Unreachable {
    Unreachable { code: error.code, message: error.message, help: error.help }
}

fn restless() -> Unreachable {
    Unreachable {
        code: RESTLESS,
        message: "another machine answered each time that this host was asked".to_owned(),
        help: Some("look which machines share this address".to_owned()),
    }
}
