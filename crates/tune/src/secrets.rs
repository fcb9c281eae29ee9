//! The user's key, and the vault that every command shares which reads the state or a system.

pub(crate) mod helper;

use std::path::Path;
use std::sync::Arc;

use tune_engine::vault::Exposure;
use tune_engine::{Keyring, StateFolder, Vault};

use crate::args::Global;
use crate::exit::Failure;
use crate::render::diagnostic::Notice;
use crate::{kinds, project};

/// The passphrase that seals.
const KEY: &str = "TUNE_KEY";
/// The one from before it was changed.
const OLD_KEY: &str = "TUNE_OLD_KEY";
/// The file beside the configuration that holds the passphrase for recipients of `age`.
const KEY_FILE: &str = "tune.key.age";
/// What is sealed may be read by many, who can try passphrases at home.
const SHORTEST: usize = 12;

/// What stands between a command and every secret.
#[derive(Debug)]
pub(crate) struct Secrets {
    /// The user's key.
    pub(crate) keyring: Keyring,
    /// The folder of the state, sealed with it.
    pub(crate) state: StateFolder,
    /// Knows what digests stand for.
    pub(crate) vault: Arc<Vault>,
}

impl Secrets {
    /// Returns those of the folder that a command works in. The key is fetched when it is first needed.
    pub(crate) fn of(global: &Global) -> Result<&Self, Failure> {
        if let Some(secrets) = global.secrets.get() {
            return Ok(secrets);
        }
        let folder = project::folder(global)?;
        let keyring = Keyring::new(key(folder.path())?, variable(OLD_KEY));
        let state = StateFolder::new(folder.path(), keyring.clone());
        let vault = Vault::new(kinds::unguarded(folder.path()), keyring.clone());
        Ok(global.secrets.get_or_init(|| Self { keyring, state, vault }))
    }

    /// Returns what is to be said of ledgers that held a secret in the clear.
    pub(crate) fn warnings(&self) -> Vec<Notice> {
        let warning = |(host, exposure)| {
            let (now, help) = match exposure {
                Exposure::Cleaned => ("It is cleaned", ""),
                Exposure::SealedByState => (
                    "It is cleaned, and only `.tune/key` of this folder opens the original",
                    "; apply once with `TUNE_KEY`, so that others can restore it too",
                ),
                Exposure::Remains => {
                    ("It still does, because there is no key", "; apply once with `TUNE_KEY` to seal it")
                }
            };
            Notice::warning(format!("The ledger on `{host}` held a secret in the clear. {now}."))
                .help(format!("change that secret, because others could read it{help}"))
        };
        self.vault.exposed().into_iter().map(warning).collect()
    }
}

/// A CI sets an empty variable for a secret that it does not have, and may keep the line break of one that was pasted.
fn variable(name: &str) -> Option<String> {
    Some(std::env::var_os(name)?.to_string_lossy().trim().to_owned()).filter(|text| !text.is_empty())
}

fn key(folder: &Path) -> Result<Option<String>, Failure> {
    let file = folder.join(KEY_FILE);
    let (key, from) = match variable(KEY) {
        Some(key) => (key, KEY),
        None if file.exists() => (helper::opened_by_age(&file).map_err(Failure::new)?.trim().to_owned(), KEY_FILE),
        None => return Ok(None),
    };
    if key.chars().count() < SHORTEST {
        let notice = Notice::error(format!("the key in `{from}` has fewer than {SHORTEST} characters"));
        return Err(Failure::new(notice.help("make one with `head -c 32 /dev/urandom | base64`")));
    }
    Ok(Some(key))
}
