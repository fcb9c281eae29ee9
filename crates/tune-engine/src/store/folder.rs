//! The folder `.tune`, and the one way in which a file in it is read and written: sealed where the user has a key.

use std::fs::{self, DirBuilder, File};
use std::io;
use std::ops::Deref;
use std::os::unix::fs::{DirBuilderExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};

use super::StoreError;
use super::export::write_atomically;
use crate::keyring::{Keyring, SealError, Unsealed};

/// The folder of a state, with the key that its files are sealed with.
#[derive(Debug, Clone)]
pub struct StateFolder {
    pub(super) path: PathBuf,
    pub(super) keyring: Keyring,
}

impl StateFolder {
    /// Returns the folder beside the configuration in `dir`. It need not be there.
    pub fn new(dir: &Path, keyring: Keyring) -> Self {
        Self { path: dir.join(".tune"), keyring }
    }

    /// Returns what a file in it holds; `None` if there is none.
    pub fn read(&self, path: &Path) -> Result<Option<Unsealed>, StoreError> {
        let path = path.to_owned();
        match fs::read(&path).map(|stored| self.keyring.open(stored)) {
            Ok(Ok(unsealed)) => Ok(Some(unsealed)),
            Ok(Err(why @ SealError::Damaged)) => Err(StoreError::Damaged { path, what: why.to_string() }),
            Ok(Err(why)) => Err(StoreError::Sealed { path, why }),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(source) => Err(StoreError::Io { what: "read", path, source }),
        }
    }

    /// Writes a file in it, as a whole or not at all.
    pub fn write(&self, path: &Path, content: impl Into<Vec<u8>>) -> Result<(), StoreError> {
        write_atomically(path, &self.keyring.seal(content.into()))
    }

    /// Makes sure of the folder, which nobody else may read and git must not take: it holds a key, and what was on the hosts.
    pub(super) fn create(&self) -> Result<(), StoreError> {
        let create = || {
            match DirBuilder::new().mode(0o700).create(&self.path) {
                Ok(()) => File::open(self.path.join(".."))?.sync_all()?,
                Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
                Err(error) => return Err(error),
            }
            if fs::metadata(&self.path)?.permissions().mode() & 0o077 != 0 {
                fs::set_permissions(&self.path, fs::Permissions::from_mode(0o700))?;
            }
            let ignore = self.path.join(".gitignore");
            if !fs::metadata(&ignore).is_ok_and(|found| found.len() > 0) {
                fs::write(&ignore, "*\n")?;
                fs::set_permissions(&ignore, fs::Permissions::from_mode(0o600))?;
            }
            Ok(())
        };
        create().map_err(|source| StoreError::Io { what: "create", path: self.path.clone(), source })
    }
}

/// The folder beside the configuration in this one, without a key.
impl From<&Path> for StateFolder {
    fn from(dir: &Path) -> Self {
        Self::new(dir, Keyring::default())
    }
}

impl Deref for StateFolder {
    type Target = Path;

    fn deref(&self) -> &Path {
        &self.path
    }
}
