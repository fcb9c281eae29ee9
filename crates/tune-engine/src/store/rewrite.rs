//! Writing everything in the folder anew: without secrets that stood in it, or with another key.
//!
//! The database tells that this is due, so it is exchanged after everything but the current export, which is made from it.
//! Whoever is killed on the way begins again.

use std::fs;
use std::io;
use std::path::Path;

use super::database::{self, Content, Database};
use super::folder::StateFolder;
use super::{StoreError, export};
use crate::vault::Vault;

/// The file with the secret originals that no ledger was seen to hold yet.
const ORIGINALS: &str = "originals";
/// Where the next database is built.
const NEXT: &str = ".next";

/// Lets the vault know the originals that only this folder may hold.
pub(super) fn read_originals(folder: &StateFolder, vault: &Vault) {
    if let Ok(sealed) = fs::read(folder.join(ORIGINALS)) {
        vault.learn_copies(&sealed);
    }
}

/// Keeps those originals, and no others.
pub(super) fn keep_originals(folder: &StateFolder, vault: &Vault, content: &Content) -> Result<(), StoreError> {
    let path = folder.join(ORIGINALS);
    match vault.only_copies(&content.state) {
        Some(sealed) => export::write_atomically(&path, sealed.as_bytes()),
        None => remove(&path),
    }
}

/// Returns whether there are such originals.
pub(super) fn has_originals(folder: &StateFolder) -> bool {
    folder.join(ORIGINALS).exists()
}

/// Writes every file beside the database and the current export anew. What cannot be read cannot be cleaned, and goes.
pub(super) fn files(folder: &StateFolder, vault: &Vault) -> Result<(), StoreError> {
    for (_, path) in export::generations(folder)? {
        match export::read_file(folder, &path) {
            Ok(Some(mut kept)) => {
                vault.clean(&mut kept.state, &mut kept.runs);
                folder.write(&path, export::print_export(&kept))?;
            }
            _ => remove(&path)?,
        }
    }
    for path in export::entries(folder)? {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        if name.starts_with("damaged-") || name == "copied" {
            remove(&path)?;
        } else if let ("key" | "outputs.json", Ok(Some(file))) = (&*name, folder.read(&path)) {
            folder.write(&path, file.content)?;
        }
    }
    Ok(())
}

/// Puts a new database with this content in the place of the old one, whose log keeps what was overwritten.
pub(super) fn database(folder: &StateFolder, old: Database, content: &Content) -> Result<Database, StoreError> {
    let next = StateFolder { path: folder.join(NEXT), ..folder.clone() };
    old.write_anew(&next, content).map_err(|fault| fault.at(folder))?;
    drop(old);
    rename(&database::place(folder), &next.join("old"))?;
    finish(folder)?;
    Database::open(folder).map(|(database, _)| database).map_err(|fault| fault.at(folder))
}

/// Ends an exchange of databases: the next one counts once the old one has made room.
pub(super) fn finish(folder: &StateFolder) -> Result<(), StoreError> {
    let next = folder.join(NEXT);
    if next.join("old").exists() && database::place(&next).exists() {
        rename(&database::place(&next), &database::place(folder))?;
    }
    remove(&next)
}

fn rename(from: &Path, to: &Path) -> Result<(), StoreError> {
    let done = fs::rename(from, to).and_then(|()| fs::File::open(to.join(".."))?.sync_all());
    done.map_err(|source| StoreError::Io { what: "replace", path: to.to_owned(), source })
}

fn remove(path: &Path) -> Result<(), StoreError> {
    match if path.is_dir() { fs::remove_dir_all(path) } else { fs::remove_file(path) } {
        Err(source) if source.kind() != io::ErrorKind::NotFound => {
            Err(StoreError::Io { what: "remove", path: path.to_owned(), source })
        }
        _ => Ok(()),
    }
}
