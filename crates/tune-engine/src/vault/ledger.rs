//! Secrets in ledgers. That of a host is a file that only root reads, and holds them as they are. That of an API is read by
//! many, and holds each behind its digest in an envelope: `DIGEST ENVELOPE`.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{MutexGuard, PoisonError};

use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};
use tune_core::contract::{Batch, ConnectionError, KeyRequest, Lookup, ReadRequest, Sent};
use tune_core::item::{ItemKey, Raw};
use tune_core::ledger::{Ledger, LedgerEntry};
use tune_core::plan::SECRET;
use tune_core::text::visible;

use super::connection::GuardedConnection;
use super::{Exposure, ItemName};
use crate::envelope::{self, Envelope, Salt};
use crate::store::Key;
use crate::store::mirror::RawText;

/// A longer value of ours is only recognised and not kept: annotations have little room, and the original needs it.
const LONGEST_OF_OURS: usize = 4096;
/// The salt of a key that is no passphrase.
pub(super) const UNSALTED: Salt = [0; 16];

/// What an envelope holds.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Enclosed {
    Form(RawText),
    Fingerprint([u8; 32]),
}

/// What a ledger says of an item with a secret.
#[derive(Clone, Default)]
pub(super) struct Carried {
    /// As it stands there; `None` where nothing does.
    entry: Option<LedgerEntry>,
    /// What the next ledger makes of it, where it stands there in the clear.
    exposure: Option<Exposure>,
}

/// Shows nothing of it.
impl std::fmt::Debug for Carried {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Carried(…)")
    }
}

/// What the secrets of one item are sealed with.
enum Sealer {
    Nothing,
    User,
    Key(Key),
}

impl GuardedConnection {
    fn carried(&self) -> MutexGuard<'_, BTreeMap<(String, ItemName), Carried>> {
        self.carried.lock().unwrap_or_else(PoisonError::into_inner)
    }

    async fn own_key(&self, (kind, key): &ItemName, request: KeyRequest) -> Result<Option<Key>, ConnectionError> {
        let bytes = self.inner.own_key(kind, key, request).await?;
        Ok(bytes.map(|bytes| Key::new(Sha256::digest(bytes).into())))
    }

    /// Learns the secrets of a ledger, and leaves digests in their place. Returns whether it is to be sealed anew.
    pub(super) async fn hear(&self, ledger: &mut Ledger) -> Result<bool, ConnectionError> {
        let vault = &self.vault;
        let mut is_outdated = false;
        for (first, there) in &ledger.entries.clone() {
            let is_clear = there.forms().any(|raw| vault.is_clear(first, raw));
            if !is_clear && !there.is_secret && !there.forms().any(Raw::is_secret) {
                continue;
            }
            let item = vault.name(first, there.forms());
            let mut entry = LedgerEntry { is_secret: false, ..there.clone() };
            let mut keys = None;
            for raw in entry.original.iter_mut().chain(&mut entry.ours) {
                if let Raw::Secret(text) = raw {
                    let (form, was_outdated) = self.unseal(&item, text, &mut keys).await?;
                    is_outdated |= was_outdated;
                    *raw = form;
                } else if there.is_secret || vault.is_clear(first, raw) {
                    *raw = vault.hide(&item, raw);
                }
            }
            let is_exposed = is_clear && !self.host.transport.has_shell();
            is_outdated |= is_exposed;
            if let Some(Raw::Secret(digest)) = &entry.original {
                vault.memory().in_ledgers.insert(digest.clone());
            }
            vault.memory().remembered.insert(item.clone());
            let mut carried = self.carried();
            let carried = carried.entry((ledger.lineage.clone(), item.clone())).or_default();
            carried.entry = Some(there.clone());
            carried.exposure = carried.exposure.or(is_exposed.then_some(Exposure::Cleaned));
            ledger.entries.remove_mut(first);
            ledger.entries.insert_mut(item, entry);
        }
        Ok(is_outdated)
    }

    /// Returns the digest of a sealed form, with this state's key where some key opens it, and whether another one should.
    async fn unseal(
        &self,
        item: &ItemName,
        text: &str,
        keys: &mut Option<Vec<Key>>,
    ) -> Result<(Raw, bool), ConnectionError> {
        let vault = &self.vault;
        let (digest, sealed) = text.split_once(' ').unwrap_or((text, ""));
        let opened = match Envelope::parse(sealed.as_bytes()) {
            Some(envelope) if envelope.salt == UNSALTED => {
                if keys.is_none() {
                    let own = self.own_key(item, KeyRequest::Find).await?;
                    *keys = Some(own.into_iter().chain([vault.memory().key.clone()]).collect());
                }
                keys.iter().flatten().find_map(|key| envelope.open(key)).map(|content| (content, vault.keyring.seals()))
            }
            Some(_) => vault.keyring.open(sealed.into()).ok().map(|opened| (opened.content, opened.is_outdated)),
            None => None,
        };
        let form = opened.and_then(|(content, is_outdated)| match serde_json::from_slice(&content).ok()? {
            Enclosed::Fingerprint(sum) => Some((Raw::Secret(vault.digest(&sum)), is_outdated)),
            Enclosed::Form(form) => {
                let form = Raw::try_from(form).ok()?;
                // A state that has lost its key knows it by this one.
                vault.memory().forms.entry(digest.to_owned()).or_insert_with(|| form.clone());
                Some((vault.hide(item, &form), is_outdated))
            }
        });
        Ok(form.unwrap_or_else(|| (Raw::Secret(digest.to_owned()), false)))
    }

    /// Reads what a batch says of secrets that nobody has told yet. After a kill, a ledger is written before any was read.
    pub(super) async fn hear_unknown(&self, batch: &Batch) -> Result<(), ConnectionError> {
        let name = |item: &ItemName| (batch.lineage.clone(), item.clone());
        let is_unknown = |raw: &Raw| raw.is_secret() && self.vault.open(raw).is_none();
        let mut keys: BTreeMap<&String, BTreeSet<ItemKey>> = BTreeMap::new();
        for (item, entry) in &batch.ledger.entries {
            if entry.forms().any(is_unknown) && !self.carried().contains_key(&name(item)) {
                keys.entry(&item.0).or_default().insert(item.1.clone());
            }
        }
        if !keys.is_empty() {
            let lookups = keys.into_iter().map(|(kind, keys)| Lookup { kind: kind.clone(), keys }).collect();
            self.look(&ReadRequest { lookups, ..ReadRequest::default() }).await?;
        }
        Ok(())
    }

    /// Gives `told` the ledgers of a batch as the system is to carry them.
    pub(super) async fn tell(&self, batch: &Batch, told: &mut Batch) -> Result<(), ConnectionError> {
        let mut sealers: BTreeMap<ItemName, Sealer> = BTreeMap::new();
        for ledger in [&mut told.ledger].into_iter().chain(&mut told.ledger_after) {
            for (item, entry) in &ledger.entries.clone() {
                if !entry.forms().any(Raw::is_secret) {
                    continue;
                }
                let there = self.carried().entry((batch.lineage.clone(), item.clone())).or_default().entry.clone();
                if !sealers.contains_key(item) {
                    sealers.insert(item.clone(), self.sealer(batch, item, entry).await?);
                }
                let there = there.unwrap_or_default();
                let sealed = |raw: &Raw, longest| self.sealed(item, raw, &sealers[item], longest);
                let mut entry = LedgerEntry { is_secret: self.host.transport.has_shell(), ..entry.clone() };
                // What no key here opens stays as it stands there, for whoever has one.
                entry.original = entry.original.map(|raw| sealed(&raw, usize::MAX).or(there.original).unwrap_or(raw));
                let mut ours: Vec<Raw> = entry.ours.iter().filter_map(|raw| sealed(raw, LONGEST_OF_OURS)).collect();
                if ours.len() < entry.ours.len() {
                    let earlier: Vec<Raw> = there.ours.into_iter().filter(|raw| !ours.contains(raw)).collect();
                    ours.splice(0..0, earlier);
                }
                ledger.entries.insert_mut(item.clone(), LedgerEntry { ours, ..entry });
            }
        }
        Ok(())
    }

    async fn sealer(&self, batch: &Batch, item: &ItemName, entry: &LedgerEntry) -> Result<Sealer, ConnectionError> {
        if self.host.transport.has_shell() {
            return Ok(Sealer::Nothing);
        }
        if self.vault.keyring.seals() {
            return Ok(Sealer::User);
        }
        if let Some(key) = self.own_key(item, KeyRequest::Make).await? {
            return Ok(Sealer::Key(key));
        }
        let mut writes = batch.items.iter().filter(|it| (&it.kind, &it.key) == (&item.0, &item.1)).map(|it| &it.change);
        let original = entry.original.as_ref().filter(|original| original.is_secret());
        if writes.any(|change| Some(&change.before) == original && change.before != change.after) {
            let name = visible(&item.1.0, 200);
            let message = format!("`{name}` is a secret, and this user may not keep a key for its original there");
            let help = Some("give a key of your own in `TUNE_KEY`, or let the user read and create Secrets".to_owned());
            return Err(ConnectionError { code: SECRET, sent: Sent::No, transient: false, message, help });
        }
        let (key, is_lasting) = {
            let memory = self.vault.memory();
            (memory.key.clone(), memory.is_lasting)
        };
        let mut carried = self.carried();
        let exposure = carried.get_mut(&(batch.lineage.clone(), item.clone())).and_then(|it| it.exposure.as_mut());
        let Some(exposure) = exposure else { return Ok(Sealer::Key(key)) };
        // A job that throws its state away would take the only key with it.
        let stays = !is_lasting && original.is_some();
        *exposure = if stays { Exposure::Remains } else { Exposure::SealedByState };
        Ok(if stays { Sealer::Nothing } else { Sealer::Key(key) })
    }

    /// Returns a form as a ledger has it; `None` for a secret that is not known.
    fn sealed(&self, item: &ItemName, raw: &Raw, sealer: &Sealer, longest: usize) -> Option<Raw> {
        let Raw::Secret(digest) = raw else { return Some(raw.clone()) };
        let form = self.vault.open(raw)?;
        let mut content = serde_json::to_vec(&Enclosed::Form((&form).into())).ok()?;
        if content.len() > longest {
            content = serde_json::to_vec(&Enclosed::Fingerprint(self.vault.fingerprint(item, &form))).ok()?;
        }
        let envelope = match sealer {
            Sealer::Nothing => return Some(form),
            Sealer::User => self.vault.keyring.envelope(&content)?,
            Sealer::Key(key) => envelope::seal(key, &UNSALTED, &content),
        };
        Some(Raw::Secret(format!("{digest} {envelope}")))
    }

    /// Notes what the ledger that ends a run has cleaned, and removes keys that seal nothing any more.
    pub(super) async fn written(&self, batch: &Batch) {
        if !batch.items.is_empty() {
            return;
        }
        let carried = self.carried().clone();
        for (name, carried) in carried.iter().filter(|((lineage, _), _)| *lineage == batch.lineage) {
            let entry = batch.ledger_after.as_ref().and_then(|after| after.entries.get(&name.1));
            let stays = entry.is_some_and(|entry| entry.forms().any(Raw::is_secret));
            if let Some(exposure) = carried.exposure.map(|exposure| if stays { exposure } else { Exposure::Cleaned }) {
                let mut memory = self.vault.memory();
                let worst = memory.exposed.entry(self.host.address.clone()).or_insert(exposure);
                *worst = exposure.max(*worst);
            }
            // One that cannot be removed opens nothing, and harms nobody.
            if !stays && self.own_key(&name.1, KeyRequest::Remove).await.is_ok() {
                self.carried().remove(name);
            }
        }
    }
}
