//! The user's key: a passphrase that seals the state, saved plans, and the originals of secrets in APIs.

use std::collections::BTreeMap;
use std::fmt;
use std::num::NonZeroU32;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use ring::pbkdf2;

use crate::clock::random;
use crate::envelope::{self, BEGINNING, Envelope, Salt};
use crate::store::Key;

/// What OWASP asks of PBKDF2 with SHA-256. It belongs to the version of the envelope.
const ROUNDS: NonZeroU32 = NonZeroU32::new(600_000).expect("it is not zero");

/// The key that seals, and the one from before it was changed, which only opens. The default has neither.
#[derive(Debug, Clone, Default)]
pub struct Keyring {
    current: Option<Arc<Passphrase>>,
    old: Option<Arc<Passphrase>>,
}

/// What bytes that may be sealed hold.
#[derive(Debug, PartialEq, Eq)]
pub struct Unsealed {
    /// The content.
    pub content: Vec<u8>,
    /// Whether they would be written in another way: with another key, with one, or without.
    pub is_outdated: bool,
}

/// Why sealed bytes stay shut.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum SealError {
    /// No key was given.
    #[error("it is sealed, and no key is given")]
    NoKey,
    /// Another key was given.
    #[error("it is sealed with another key than the one that is given")]
    OtherKey,
    /// No key would open them.
    #[error("it was changed or cut off after it was sealed")]
    Damaged,
}

struct Passphrase {
    text: String,
    /// The first one that was met is used again, because each costs a tenth of a second.
    salt: OnceLock<Salt>,
    keys: Mutex<BTreeMap<Salt, Key>>,
}

/// Shows nothing of it.
impl fmt::Debug for Passphrase {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Passphrase(…)")
    }
}

impl Passphrase {
    fn key(&self, salt: &Salt) -> Key {
        let derive = || {
            let mut bytes = [0; 32];
            pbkdf2::derive(pbkdf2::PBKDF2_HMAC_SHA256, ROUNDS, salt, self.text.as_bytes(), &mut bytes);
            Key::new(bytes)
        };
        self.keys.lock().unwrap_or_else(PoisonError::into_inner).entry(*salt).or_insert_with(derive).clone()
    }

    fn open(&self, envelope: &Envelope) -> Option<Vec<u8>> {
        let content = envelope.open(&self.key(&envelope.salt))?;
        self.salt.get_or_init(|| envelope.salt);
        Some(content)
    }
}

impl Keyring {
    /// Returns the keyring with these passphrases.
    pub fn new(current: Option<String>, old: Option<String>) -> Self {
        let of = |text| Arc::new(Passphrase { text, salt: OnceLock::new(), keys: Mutex::default() });
        Self { current: current.map(of), old: old.map(of) }
    }

    /// Returns whether it has a key that seals.
    pub fn seals(&self) -> bool {
        self.current.is_some()
    }

    /// Returns the envelope with this content, where there is a key.
    pub(crate) fn envelope(&self, content: &[u8]) -> Option<String> {
        let passphrase = self.current.as_ref()?;
        let salt = passphrase.salt.get_or_init(random);
        Some(envelope::seal(&passphrase.key(salt), salt, content))
    }

    /// Returns bytes as they are stored: sealed where there is a key.
    pub fn seal(&self, content: Vec<u8>) -> Vec<u8> {
        self.envelope(&content).map_or(content, |text| (text + "\n").into_bytes())
    }

    /// Returns what stored bytes hold, sealed or not.
    pub fn open(&self, stored: Vec<u8>) -> Result<Unsealed, SealError> {
        if !stored.starts_with(BEGINNING.as_bytes()) {
            return Ok(Unsealed { content: stored, is_outdated: self.seals() });
        }
        let envelope = Envelope::parse(&stored).ok_or(SealError::Damaged)?;
        let mut error = SealError::NoKey;
        for (passphrase, is_outdated) in [(&self.current, false), (&self.old, true)] {
            let Some(passphrase) = passphrase else { continue };
            if let Some(content) = passphrase.open(&envelope) {
                return Ok(Unsealed { content, is_outdated });
            }
            error = SealError::OtherKey;
        }
        Err(error)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_its_key_opens_it_and_damage_is_no_wrong_key() {
        let of = |current: Option<&str>, old: Option<&str>| Keyring::new(current.map(Into::into), old.map(Into::into));
        let one = of(Some("one"), None);
        let sealed = one.seal(b"content".to_vec());
        let opened = |is_outdated| Ok(Unsealed { content: b"content".to_vec(), is_outdated });
        assert_eq!(one.seal(b"content".to_vec()), sealed);
        assert_eq!(one.open(sealed.clone()), opened(false));
        assert_eq!(one.open(b"content".to_vec()), opened(true));
        assert_eq!(of(None, Some("one")).open(sealed.clone()), opened(true));
        assert_eq!(of(Some("two"), None).open(sealed.clone()), Err(SealError::OtherKey));
        assert_eq!(of(None, None).open(sealed.clone()), Err(SealError::NoKey));
        for at in BEGINNING.len()..sealed.len() - 1 {
            let mut damaged = sealed.clone();
            damaged[at] ^= 1;
            assert_eq!(one.open(damaged), Err(SealError::Damaged), "byte {at}");
        }
    }
}
