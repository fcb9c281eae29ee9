//! What commit `71658f1` stored on every system opens, is cleaned of the secrets that it kept, and is taken back.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use crate::secrets::{KEY, assert_clean, looks, run};
use crate::support::Project;
use crate::systems::{System, on_every_system};

/// What was there, and what that version has put in its place.
const FIRST: &str = "https://u:canary-first@a.example/";
const OURS: &str = "https://u:canary-ours@a.example/";

pub(crate) fn stored(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/released").join(path)
}

/// Lays out a stored folder as it lay beside the configuration.
pub(crate) fn copy(from: &Path, to: &Path) {
    fs::create_dir_all(to).unwrap();
    for entry in fs::read_dir(from).unwrap() {
        let entry = entry.unwrap();
        let target = to.join(entry.file_name());
        if entry.path().is_dir() {
            copy(&entry.path(), &target);
        } else {
            fs::copy(entry.path(), &target).unwrap();
            fs::set_permissions(&target, fs::Permissions::from_mode(0o600)).unwrap();
        }
    }
}

/// Makes a system as that version left it. Gives the configuration, with the state where the system can be the same one.
fn as_left(system: &dyn System, story: &str) -> Project {
    let folder = stored(&format!("2/{}/{story}", system.name()));
    system.set_as_tuned(OURS);
    system.set_ledger(&fs::read_to_string(folder.join("ledger")).unwrap());
    let project = system.project(&format!("sensitive(\"{OURS}\")"), "");
    if folder.join("state").exists() {
        copy(&folder.join("state"), &project.path().join(".tune"));
    }
    project
}

fn whole(system: &dyn System) {
    let key = if system.needs_key() { KEY } else { "" };
    let project = as_left(system, "whole").variable("TUNE_KEY", key);
    let has_state = project.path().join(".tune").exists();
    looks(&project);
    let said = run(&project, "apply -auto-approve", 0);
    assert_eq!(said.contains("The state held secrets in the clear"), has_state, "{said}");
    assert_eq!(said.contains("held a secret in the clear. It is cleaned"), system.is_read_by_others(), "{said}");
    assert_clean(&project, system);
    assert!(!project.path().join(".tune/originals").exists());
    assert!(!run(&project, "apply -auto-approve", 0).contains("in the clear"));
    // In another checkout, whose configuration is still as it was written then.
    run(&system.project(&format!("\"{OURS}\""), "").variable("TUNE_KEY", key), "destroy -auto-approve", 0);
    assert_eq!((system.value().as_str(), system.traces().as_str()), (FIRST, ""));
}

fn interrupted(system: &dyn System) {
    let project = as_left(system, "interrupted");
    run(&project, "destroy -auto-approve", 0);
    assert_clean(&project, system);
    assert_eq!((system.value().as_str(), system.traces().as_str()), (FIRST, ""));
}

on_every_system!(whole, interrupted);

/// A new configuration from Git took the annotation away, so the state has the only copy.
#[test]
fn an_original_that_no_ledger_has_outlives_the_cleaning() {
    let system = crate::systems::talos("whole").unwrap();
    let project = as_left(&system, "whole");
    system.set_ledger("gone");
    run(&project, "state init", 0);
    assert_clean(&project, &system);
    run(&project, "destroy -auto-approve", 0);
    assert_eq!(system.value(), FIRST);
}
