//! `docs/reference/files.md` lists every file that the binary writes. It is compared with what real runs leave.

use std::collections::BTreeSet;
use std::fs;

use super::loss::database;
use super::*;
use crate::released::copy;
use crate::support::root;

/// The files and folders of the page, as it names them: `.tune/state.SERIAL.json`, `/run/tune/`.
fn listed() -> BTreeSet<String> {
    let page = fs::read_to_string(root().join("docs/reference/files.md")).unwrap();
    let rows = page.lines().filter_map(|line| line.strip_prefix("| `"));
    rows.filter_map(|row| row.split('`').next()).filter(|name| name.contains('/')).map(str::to_owned).collect()
}

/// Whether a name of the page stands for a file. A folder stands for everything in it.
fn stands_for(name: &str, file: &str) -> bool {
    let (names, parts): (Vec<&str>, Vec<&str>) =
        (name.trim_end_matches('/').split('/').collect(), file.split('/').collect());
    let fits = if name.ends_with('/') { parts.len() > names.len() } else { parts.len() == names.len() };
    fits && names.iter().zip(parts).all(|(name, part)| is_called(name, part))
}

/// Capitals and `…` stand for anything.
fn is_called(name: &str, part: &str) -> bool {
    let is_free = |c: char| c.is_ascii_uppercase() || c == '…';
    let (Some(start), Some(end)) = (name.split(is_free).next(), name.rsplit(is_free).next()) else { return false };
    if start == name {
        part == name
    } else {
        part.len() > start.len() + end.len() && part.starts_with(start) && part.ends_with(end)
    }
}

/// Returns what the page calls the files that the binary has left, and fails if it does not list one of them.
#[track_caller]
pub(super) fn found(project: &Project, host: &Host) -> BTreeSet<String> {
    let folder = project.path("");
    let beside = project
        .files()
        .into_keys()
        .filter(|path| path.is_file())
        .map(|path| path.strip_prefix(&folder).unwrap().display().to_string());
    let there = host.exec("find /var/lib/tune /run/tune -type f").stdout;
    let files = beside.filter(|path| path.starts_with(".tune/")).chain(there.lines().map(str::to_owned));
    let listed = listed();
    let name = |file: String| {
        let name = listed.iter().find(|name| stands_for(name, &file));
        name.unwrap_or_else(|| panic!("docs/reference/files.md does not list {file}")).clone()
    };
    files.map(name).collect()
}

#[test]
fn the_page_lists_every_file_that_is_written_and_no_other() {
    require_tier!(Tier::Sshd);
    let lab = fawn();
    let host = lab.host("fawn");
    // Its folder is made for the file of the resource.
    host.exec("rm -r /etc/sysctl.d").success();
    let first = Project::new(&lab, &one(RUNBOOK));
    first.apply().code(0);
    // The copy of a folder begins something new, and its database is damaged.
    let mine = hosts(&["fawn"]) + &sysctl("mine", "fawn", r#""vm.max_map_count" = 262144"#, "");
    let second = Project::new(&lab, &(mine + "output \"map\" {\n  value = 262144\n}\n"));
    copy(&first.path(".tune"), &second.path(".tune"));
    second.apply().code(0);
    for path in database(&second) {
        let bytes = fs::read(&path).unwrap();
        fs::write(&path, &bytes[..bytes.len() / 3]).unwrap();
    }
    second.apply().code(0);
    // A restore by the host and old secrets have tests of their own; the rest is there only while it is written.
    let rare = [".tune/.unfinished-…", ".tune/.next/", ".tune/originals", "/var/lib/tune/LINEAGE/restore.log"]
        .map(str::to_owned);
    let found = found(&second, host).into_iter().chain(rare).collect::<BTreeSet<_>>();
    assert_eq!(found, listed());
}
