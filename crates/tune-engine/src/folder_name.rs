//! What names a configuration that has neither a name nor a repository: its folder, and the machine that this is on.

use std::path::Path;

use tune_core::reading::Facts;

/// Returns what this machine calls itself.
pub(crate) fn machine() -> String {
    hostname::get().map_or_else(|_| "localhost".to_owned(), |name| name.to_string_lossy().into_owned())
}

/// Returns `MACHINE:PATH`.
pub fn folder_name(folder: &Path) -> String {
    format!("{}:{}", machine(), folder.canonicalize().as_deref().unwrap_or(folder).display())
}

/// A folder of this machine that is gone may have moved here, so it tells nobody apart any more.
pub(crate) fn forget_gone_folders(facts: &mut Facts) {
    let is_gone = |name: &mut String| {
        name.split_once(':')
            .is_some_and(|(on, path)| on == machine() && Path::new(path).try_exists().is_ok_and(|is| !is))
    };
    let remains = facts.unusable.iter_mut().map(|unusable| &mut unusable.remains.ledger);
    for ledger in facts.ledgers.iter_mut().flatten().chain(remains) {
        ledger.identity.folder.take_if(is_gone);
    }
}
