//! The one place that knows secrets. It stands between the engine and every [`kind`] and [`connection`]: on its inner side
//! a secret is a [`Raw::Secret`], a digest with the key of the state, and so it is in every plan, journal, state and
//! recording. Providers see values as they are, and need to know nothing of this.
//!
//! It lives as long as the program. What must outlive that is on the systems themselves, in their [`ledger`]s.

mod connection;
mod kind;
mod ledger;
mod records;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use sha2::{Digest as _, Sha256};
use tune_core::Address;
use tune_core::contract::{Connector, Kind, Kinds};
use tune_core::item::{ItemKey, Raw};
use tune_core::secret::{self, KnownSecrets};

use crate::keyring::Keyring;
use crate::store::Key;
use crate::store::mirror::RawText;

/// An item's kind and its key.
type ItemName = (String, ItemKey);

/// Knows which digest stands for which secret.
pub struct Vault {
    /// The kinds as their providers wrote them.
    kinds: Kinds,
    keyring: Keyring,
    memory: Mutex<Memory>,
}

struct Memory {
    key: Key,
    /// Whether the key is that of a state which was there before this command, and so is likely to be there after it.
    is_lasting: bool,
    forms: BTreeMap<String, Raw>,
    texts: KnownSecrets,
    /// Items whose value the configuration calls sensitive.
    declared: BTreeSet<ItemName>,
    /// Items of which a secret is recorded. Whatever is read there may be the next one.
    remembered: BTreeSet<ItemName>,
    /// The digests of what a ledger was seen to hold.
    in_ledgers: BTreeSet<String>,
    /// What became of ledgers that held a secret in the clear.
    exposed: BTreeMap<Address, Exposure>,
}

/// What became of a ledger that held a secret in the clear, where others can read it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Exposure {
    /// It does so no more.
    Cleaned,
    /// The same, and only the key of this state opens it.
    SealedByState,
    /// It still does, because there is no key that would last.
    Remains,
}

/// Shows nothing of it.
impl fmt::Debug for Vault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Vault(…)")
    }
}

impl Vault {
    /// Returns a vault that knows no secret yet, with a key that nobody keeps.
    pub fn new(kinds: Kinds, keyring: Keyring) -> Arc<Self> {
        let memory = Memory {
            key: Key::of_nobody(),
            is_lasting: false,
            forms: BTreeMap::new(),
            texts: KnownSecrets::default(),
            declared: BTreeSet::new(),
            remembered: BTreeSet::new(),
            in_ledgers: BTreeSet::new(),
            exposed: BTreeMap::new(),
        };
        Arc::new(Self { kinds, keyring, memory: Mutex::new(memory) })
    }

    /// Returns the kinds as the engine must see them.
    pub fn kinds(self: &Arc<Self>) -> Kinds {
        let guarded = |inner| Arc::new(kind::GuardedKind { inner, vault: Arc::clone(self) }) as Arc<dyn Kind>;
        self.kinds.iter().map(|(name, kind)| (*name, guarded(Arc::clone(kind)))).collect()
    }

    /// Returns connections as the engine must see them.
    pub fn connector(self: &Arc<Self>, inner: Arc<dyn Connector>) -> Arc<dyn Connector> {
        Arc::new(connection::GuardedConnector { inner, vault: Arc::clone(self) })
    }

    /// Takes in secrets that are no items, such as the token of an API, so that no answer of a system repeats them.
    pub fn never_repeat(&self, secrets: impl IntoIterator<Item = String>) {
        self.memory().texts.extend(secrets);
    }

    /// Returns the hosts and APIs whose ledgers held a secret in the clear and were written since.
    pub fn exposed(&self) -> BTreeMap<Address, Exposure> {
        self.memory().exposed.clone()
    }

    fn memory(&self) -> MutexGuard<'_, Memory> {
        self.memory.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the secrets in a form, as far as it shows them.
    fn secrets(&self, (kind, key): &ItemName, raw: &Raw) -> Vec<String> {
        match self.kinds.get(kind.as_str()) {
            _ if matches!(raw, Raw::Absent | Raw::Secret(_)) => Vec::new(),
            Some(kind) => kind.secrets(key, raw),
            None => secret::in_form(raw),
        }
    }

    /// Returns whether a form is a secret in the clear.
    fn is_clear(&self, item: &ItemName, raw: &Raw) -> bool {
        matches!(raw, Raw::Text(_) | Raw::File(_))
            && (!self.secrets(item, raw).is_empty() || self.memory().declared.contains(item))
    }

    /// Returns whether everything that is read of an item is a secret.
    fn is_secret_item(&self, item: &ItemName) -> bool {
        let memory = self.memory();
        memory.declared.contains(item) || memory.remembered.contains(item)
    }

    /// Returns a form that was read, as the engine may see it.
    fn guarded(&self, item: &ItemName, raw: Raw) -> Raw {
        if self.is_secret_item(item) || self.is_clear(item, &raw) { self.hide(item, &raw) } else { raw }
    }

    /// Returns what stands for a secret. That something is absent is none.
    fn hide(&self, item: &ItemName, raw: &Raw) -> Raw {
        if matches!(raw, Raw::Absent | Raw::Secret(_)) {
            return raw.clone();
        }
        let mut texts = self.secrets(item, raw);
        if texts.is_empty() && matches!(raw, Raw::Text(_)) {
            texts.extend(self.kinds.get(item.0.as_str()).map(|kind| kind.show(&item.1, raw)));
        }
        let alias = self.digest(&self.fingerprint(item, raw));
        let digest = self.digest(&sum(item, raw));
        let mut memory = self.memory();
        memory.texts.extend(texts);
        memory.forms.entry(alias).or_insert_with(|| raw.clone());
        memory.forms.insert(digest.clone(), raw.clone());
        Raw::Secret(digest)
    }

    /// Returns what is equal for all forms that mean the same.
    fn fingerprint(&self, item: &ItemName, raw: &Raw) -> [u8; 32] {
        sum(item, &self.kinds.get(item.0.as_str()).map_or_else(|| raw.clone(), |kind| kind.canonical(&item.1, raw)))
    }

    fn digest(&self, sum: &[u8]) -> String {
        self.memory().key.digest("secret", sum).split_off(32)
    }

    /// Returns a form as it is; `None` for a secret that nobody has told.
    fn open(&self, raw: &Raw) -> Option<Raw> {
        match raw {
            Raw::Secret(digest) => self.memory().forms.get(digest).cloned(),
            clear => Some(clear.clone()),
        }
    }

    /// Returns the name under which an item goes that has these forms: its key must not tell a secret either.
    fn name<'r>(&self, item: &ItemName, forms: impl IntoIterator<Item = &'r Raw>) -> ItemName {
        let secret = forms.into_iter().find(|raw| self.is_clear(item, raw));
        let key = secret.and_then(|raw| self.kinds.get(item.0.as_str())?.key_of_secret(&item.1, raw));
        (item.0.clone(), key.unwrap_or_else(|| item.1.clone()))
    }

    /// Takes every secret out of what a system said.
    fn redact(&self, text: &mut String) {
        *text = self.memory().texts.redacted(text);
    }

    /// Takes every secret out of a sentence of ours.
    fn redact_own(&self, text: &mut String) {
        *text = secret::masked_forms(&self.memory().texts.removed_from(text));
    }
}

/// The item is part of it, so that two things with one secret do not show that they are alike.
fn sum((kind, key): &ItemName, raw: &Raw) -> [u8; 32] {
    Sha256::digest(serde_json::to_vec(&(kind, &key.0, RawText::from(raw))).expect("texts are always JSON")).into()
}
