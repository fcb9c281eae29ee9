//! Bytes that only a key opens, as one line of text: ChaCha20-Poly1305 with a nonce that is a keyed digest of the content.
//! So the same content gives the same text, and a ledger that says nothing new is not written again.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use ring::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};

use crate::store::Key;

/// How every envelope begins. The number is the version of the format.
pub(crate) const BEGINNING: &str = "tune-sealed-1:";

/// What makes the keys of one passphrase differ.
pub(crate) type Salt = [u8; 16];

/// An envelope that is whole.
#[derive(Debug)]
pub(crate) struct Envelope {
    pub(crate) salt: Salt,
    nonce: [u8; NONCE_LEN],
    sealed: Vec<u8>,
}

fn cipher(key: &Key) -> LessSafeKey {
    LessSafeKey::new(UnboundKey::new(&CHACHA20_POLY1305, &key.derive("cipher", &[])).expect("it has 32 bytes"))
}

/// Returns the envelope with this content.
pub(crate) fn seal(key: &Key, salt: &Salt, content: &[u8]) -> String {
    let nonce: [u8; NONCE_LEN] = *key.derive("nonce", content).first_chunk().expect("a digest is longer");
    let mut sealed = content.to_vec();
    let done = cipher(key).seal_in_place_append_tag(Nonce::assume_unique_for_key(nonce), Aad::empty(), &mut sealed);
    done.expect("nothing here has hundreds of gigabytes");
    let mut bytes = [salt.as_slice(), &nonce, &sealed].concat();
    // Without it, damage could not be told from a wrong key.
    bytes.extend(crc32fast::hash(&bytes).to_be_bytes());
    format!("{BEGINNING}{}", STANDARD.encode(bytes))
}

impl Envelope {
    /// Reads what [`seal`] returned; `None` if it is damaged.
    pub(crate) fn parse(text: &[u8]) -> Option<Self> {
        let bytes = STANDARD.decode(text.strip_prefix(BEGINNING.as_bytes())?.trim_ascii_end()).ok()?;
        let (whole, sum) = bytes.split_last_chunk()?;
        let (salt, rest) = whole.split_first_chunk()?;
        let (nonce, sealed) = rest.split_first_chunk()?;
        let is_whole = crc32fast::hash(whole) == u32::from_be_bytes(*sum);
        is_whole.then(|| Self { salt: *salt, nonce: *nonce, sealed: sealed.to_vec() })
    }

    /// Returns the content; `None` for another key.
    pub(crate) fn open(&self, key: &Key) -> Option<Vec<u8>> {
        let (mut bytes, nonce) = (self.sealed.clone(), Nonce::assume_unique_for_key(self.nonce));
        cipher(key).open_in_place(nonce, Aad::empty(), &mut bytes).ok().map(|content| content.to_vec())
    }
}
