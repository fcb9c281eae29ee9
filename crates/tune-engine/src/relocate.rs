//! The machines of an interrupted run may have other addresses by now. They are found by what they are.

use std::collections::BTreeMap;
use std::time::Duration;

use tune_core::Address;
use tune_core::contract::{Pending, ReadRequest};
use tune_core::item::HostId;
use tune_core::reading::Facts;
use tune_core::resource::{Host, Transport};
use tune_core::state::HostRecord;

use crate::engine::Engine;
use crate::together::side_by_side;

/// One that is booting is waited for later, under the address that it had.
const GLANCE: Duration = Duration::from_secs(15);

impl Engine {
    /// Brings up to date how the machines of a run are reached, as far as the configuration knows better.
    pub(crate) async fn relocate(&self, records: &mut BTreeMap<HostId, HostRecord>, hosts: &BTreeMap<Address, Host>) {
        // An API is always reached as the configuration says.
        let hosts: Vec<&Host> = hosts.values().filter(|host| !matches!(host.transport, Transport::Api(_))).collect();
        if matches!(hosts[..], [only] if records.values().any(|record| record.transport == only.transport)) {
            return;
        }
        let asked = hosts.into_iter().map(|host| -> Pending<'_, _> {
            Box::pin(async move {
                let answer = self.ask(&*self.connection(host).await, host, &ReadRequest::default(), GLANCE).await;
                Some((host, answer.ok()?.facts))
            })
        });
        let answers: Vec<(&Host, Facts)> =
            side_by_side(self.limits.reads, asked.collect()).await.into_iter().flatten().collect();
        for (id, record) in records {
            let found: Vec<_> = answers.iter().filter(|(host, facts)| is_it((id, record), host, facts)).collect();
            if let [(host, _)] = found[..] {
                (record.address, record.transport) = (host.address.clone(), host.transport.clone());
                record.become_ = host.become_;
            }
        }
    }
}

/// A clone may have every sign of the machine, so its name or its ledger must say so too.
fn is_it((id, record): (&HostId, &HostRecord), host: &Host, facts: &Facts) -> bool {
    (record.machine_id.is_some() || !record.host_keys.is_empty())
        && (&record.machine_id, &record.host_keys) == (&facts.machine_id, &facts.host_keys)
        && (host.address == record.address || facts.ledgers.iter().flatten().any(|ledger| ledger.host_id == id.0))
}
