//! A connection as the engine sees it: digests go in and come out, and no answer repeats a secret.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use tune_core::activation::Activation;
use tune_core::contract::{
    ActivationRequest, Batch, Connection, ConnectionError, Connector, Outcome, Pending, ReadRequest, Sent, TargetStatus,
};
use tune_core::item::Raw;
use tune_core::plan::LOST_SECRET;
use tune_core::reading::{HostReading, ItemReading, Layer};
use tune_core::resource::Host;
use tune_core::secret;
use tune_core::source::{Command, CommandOutput, Tunnel};
use tune_core::text::visible;

use super::ledger::Carried;
use super::{ItemName, Vault};

#[derive(Debug)]
pub(super) struct GuardedConnector {
    pub(super) inner: Arc<dyn Connector>,
    pub(super) vault: Arc<Vault>,
}

impl Connector for GuardedConnector {
    fn connect(&self, host: &Host) -> Arc<dyn Connection> {
        let (inner, vault) = (self.inner.connect(host), Arc::clone(&self.vault));
        Arc::new(GuardedConnection { inner, vault, host: host.clone(), carried: Mutex::default() })
    }
}

#[derive(Debug)]
pub(super) struct GuardedConnection {
    pub(super) inner: Arc<dyn Connection>,
    pub(super) vault: Arc<Vault>,
    pub(super) host: Host,
    /// What the ledgers there say of secrets, by lineage and item.
    pub(super) carried: Mutex<BTreeMap<(String, ItemName), Carried>>,
}

impl GuardedConnection {
    pub(super) async fn look(&self, request: &ReadRequest) -> Result<HostReading, ConnectionError> {
        let mut answer = self.inner.read(request).await?;
        // They come first, because they tell which items are secret.
        for ledger in answer.facts.ledgers.iter_mut().flatten() {
            if self.hear(ledger).await? {
                answer.facts.to_seal.insert(ledger.lineage.clone());
            }
        }
        for unusable in &mut answer.facts.unusable {
            self.hear(&mut unusable.remains.ledger).await?;
        }
        for (kind, reading) in &mut answer.readings {
            for (key, found) in &mut reading.items {
                match found {
                    Ok(found) => self.guard(&(kind.clone(), key.clone()), found),
                    Err(why) => self.vault.redact(&mut why.message),
                }
            }
        }
        answer.facts.unusable.iter_mut().for_each(|unusable| self.vault.redact(&mut unusable.message));
        Ok(answer)
    }

    fn guard(&self, item: &ItemName, found: &mut ItemReading) {
        found.raw = self.vault.guarded(item, std::mem::replace(&mut found.raw, Raw::Absent));
        let layers = [&mut found.running, &mut found.configured, &mut found.next_start];
        // What still runs may be a secret that has left the configuration.
        let mut texts = layers.iter().filter_map(|layer| layer.value.as_deref());
        let is_secret = found.raw.is_secret()
            || self.vault.is_secret_item(item)
            || texts.any(|text| !secret::find(text).is_empty());
        for layer in layers.into_iter().filter(|_| is_secret) {
            let Some(text) = layer.value.take() else { continue };
            if let Raw::Secret(digest) = self.vault.hide(item, &Raw::Text(text)) {
                layer.value = Some(Layer::value_of_secret(&digest));
            }
        }
    }

    async fn write(&self, batch: &Batch) -> Result<Vec<Outcome>, ConnectionError> {
        let has_secrets = {
            let memory = self.vault.memory();
            !memory.forms.is_empty() || !memory.remembered.is_empty()
        };
        // A ledger may be long, and is not gone through for each of thousands of batches without need.
        let mut outcomes = if has_secrets {
            let opened = self.opened(batch).await.map_err(|error| ConnectionError { sent: Sent::No, ..error })?;
            let outcomes = self.inner.apply(&opened).await?;
            self.written(batch).await;
            outcomes
        } else {
            self.inner.apply(batch).await?
        };
        for (item, outcome) in batch.items.iter().zip(&mut outcomes) {
            if let Outcome::Conflict { live } | Outcome::Broken { live: Some(live), .. } = outcome {
                *live = self.vault.guarded(&(item.kind.clone(), item.key.clone()), live.clone());
            }
            if let Outcome::Refused { message } | Outcome::Broken { message, .. } = outcome {
                self.vault.redact(message);
            }
        }
        Ok(outcomes)
    }

    /// Returns a batch as the system must get it. A digest is never written in the place of a value.
    async fn opened(&self, batch: &Batch) -> Result<Batch, ConnectionError> {
        self.hear_unknown(batch).await?;
        let mut opened = batch.clone();
        for item in &mut opened.items {
            for form in [&mut item.change.before, &mut item.change.after] {
                *form = self.vault.open(form).ok_or_else(|| ConnectionError {
                    code: LOST_SECRET,
                    sent: Sent::No,
                    transient: false,
                    message: format!("a secret value of `{}` is not known here", visible(&item.key.0, 200)),
                    help: Some("give the key that it was sealed with".to_owned()),
                })?;
            }
        }
        self.tell(batch, &mut opened).await?;
        Ok(opened)
    }

    fn redacted<'a, T>(
        &'a self,
        work: impl Future<Output = Result<T, ConnectionError>> + Send + 'a,
    ) -> Pending<'a, Result<T, ConnectionError>> {
        Box::pin(async move {
            work.await.map_err(|mut error| {
                self.vault.redact(&mut error.message);
                error
            })
        })
    }
}

impl Connection for GuardedConnection {
    fn read<'a>(&'a self, request: &'a ReadRequest) -> Pending<'a, Result<HostReading, ConnectionError>> {
        self.redacted(self.look(request))
    }

    fn apply<'a>(&'a self, batch: &'a Batch) -> Pending<'a, Result<Vec<Outcome>, ConnectionError>> {
        self.redacted(self.write(batch))
    }

    fn confirm<'a>(&'a self, batch: &'a Batch) -> Pending<'a, Result<(), ConnectionError>> {
        self.redacted(self.inner.confirm(batch))
    }

    fn target_status<'a>(&'a self, activation: &'a Activation) -> Pending<'a, Result<TargetStatus, ConnectionError>> {
        self.redacted(async move {
            let mut status = self.inner.target_status(activation).await?;
            status.waits_for.iter_mut().for_each(|text| self.vault.redact(text));
            Ok(status)
        })
    }

    fn activate<'a>(&'a self, order: &'a ActivationRequest) -> Pending<'a, Result<(), ConnectionError>> {
        self.redacted(self.inner.activate(order))
    }

    fn command<'a>(&'a self, command: &'a Command) -> Pending<'a, Result<CommandOutput, ConnectionError>> {
        self.redacted(async move {
            let output = self.inner.command(command).await?;
            let mut complaint = String::from_utf8_lossy(&output.complaint).into_owned();
            self.vault.redact(&mut complaint);
            Ok(CommandOutput { complaint: complaint.into_bytes(), ..output })
        })
    }

    fn tunnel<'a>(&'a self, to: &'a str) -> Pending<'a, Result<Tunnel, ConnectionError>> {
        self.redacted(self.inner.tunnel(to))
    }

    fn close(&self) -> Pending<'_, ()> {
        self.inner.close()
    }
}
