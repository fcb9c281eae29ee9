//! What is remembered is damaged, lost or old: it is noticed, said, and put right from another copy.

use std::fs;
use std::path::PathBuf;

use super::*;
use crate::released::copy;

#[test]
fn a_state_from_a_newer_version_is_refused() {
    require_tier!(Tier::Sshd);
    let lab = fawn();
    let host = lab.host("fawn");
    let before = host.snapshot();
    let project = Project::new(&lab, &one(RUNBOOK));
    project.apply().code(0);
    let path = project.path(".tune/state.json");
    let export = fs::read_to_string(&path).unwrap();
    let newer = newer(&export);
    project.write("newer.json", &newer);
    let file = project.path("newer.json");
    project.run(&format!("state import {}", file.display())).code(1).says("newer");
    fs::write(&path, &newer).unwrap();
    project.plan().code(1).says("newer");
    fs::write(&path, &export).unwrap();
    project.destroy().code(0);
    host.assert_as(&before);
}

/// The same export with a version that no program knows yet.
fn newer(export: &str) -> String {
    let at = export.find("version\": ").unwrap() + "version\": ".len();
    let digits = export[at..].chars().take_while(char::is_ascii_digit).count();
    assert!(digits > 0, "{export}");
    format!("{}999{}", &export[..at], &export[at + digits..])
}

/// Something that happens to the bytes of a file.
type Damage = fn(&mut Vec<u8>);

/// The files of the database, largest first.
pub(super) fn database(project: &Project) -> Vec<PathBuf> {
    let files = project.files();
    let mut files: Vec<_> = files
        .into_iter()
        .filter(|(path, bytes)| path.starts_with(project.path(".tune/db")) && !bytes.is_empty())
        .collect();
    files.sort_by_key(|(_, bytes)| std::cmp::Reverse(bytes.len()));
    assert!(!files.is_empty());
    files.into_iter().map(|(path, _)| path).collect()
}

#[test]
fn a_damaged_database_is_rebuilt_from_the_export() {
    require_tier!(Tier::Sshd);
    let lab = fawn();
    let host = lab.host("fawn");
    let before = host.snapshot();
    let damages: [(&str, Damage); 5] = [
        ("cut off", |bytes| bytes.truncate(bytes.len() / 3)),
        ("emptied", Vec::clear),
        ("zeroed", |bytes| bytes.fill(0)),
        ("overwritten", |bytes| bytes.fill(b'x')),
        ("bits flipped", |bytes| {
            for byte in bytes.iter_mut().step_by(97) {
                *byte ^= 0x10;
            }
        }),
    ];
    for (what, damage) in damages {
        let project = Project::new(&lab, &one(RUNBOOK));
        project.apply().code(0);
        for path in database(&project) {
            let mut bytes = fs::read(&path).unwrap();
            damage(&mut bytes);
            fs::write(&path, bytes).unwrap();
        }
        // Plans do not even look at it.
        project.plan().code(0);
        println!("{what}");
        project.destroy().code(0).says("export at serial 2");
        host.assert_as(&before);
    }
}

#[test]
fn a_database_that_is_gone_is_rebuilt_too() {
    require_tier!(Tier::Sshd);
    let lab = fawn();
    let host = lab.host("fawn");
    let before = host.snapshot();
    let project = Project::new(&lab, &one(RUNBOOK));
    project.apply().code(0);
    fs::remove_dir_all(project.path(".tune/db")).unwrap();
    project.plan().code(0);
    project.destroy().code(0);
    host.assert_as(&before);
}

#[test]
fn an_export_that_is_gone_or_damaged_is_no_loss() {
    require_tier!(Tier::Sshd);
    let lab = fawn();
    let host = lab.host("fawn");
    let before = host.snapshot();
    let project = Project::new(&lab, &one(RUNBOOK));
    project.apply().code(0);
    for damage in [None, Some("{\"version\": 1, \"seri"), Some("")] {
        let path = project.path(".tune/state.json");
        match damage {
            None => fs::remove_file(&path).unwrap(),
            Some(text) => fs::write(&path, text).unwrap(),
        }
        // A plan cannot know what is managed then, and must not say that nothing is.
        project.run("plan -destroy").one_of(&[0, 1]).1.never_says("Nothing is recorded");
        project.apply().code(0);
        project.plan().code(0);
    }
    project.destroy().code(0);
    host.assert_as(&before);
}

#[test]
fn a_lost_state_is_rebuilt_from_the_hosts() {
    require_tier!(Tier::Sshd);
    let lab = Lab::create(Tier::Sshd, &["fawn", "doe"]);
    let before: Vec<_> = lab.hosts().map(Host::snapshot).collect();
    let text = hosts(&["fawn", "doe"]) + &sysctl("a", "fawn", RUNBOOK, "") + &sysctl("b", "doe", RUNBOOK, "");
    let project = Project::new(&lab, &text);
    project.apply().code(0);
    fs::remove_dir_all(project.path(".tune")).unwrap();
    let applied: Vec<_> = lab.hosts().map(Host::snapshot).collect();
    // The hosts say whose the values are, and what was there first.
    project.plan().code(0).says("No changes");
    assert!(!project.path(".tune").exists());
    // Half of the hosts would be half of the state.
    lab.host("doe").stop_ssh();
    project.run("state import -from-hosts").code(1).says("doe");
    lab.host("doe").start_ssh();
    project.run("state import -from-hosts").code(0);
    for (host, applied) in lab.hosts().zip(&applied) {
        host.assert_as(applied);
    }
    assert_eq!(project.run("state list").code(0).stdout, "sysctl.a\nsysctl.b\n");
    project.plan().code(0);
    project.destroy().code(0);
    for (host, before) in lab.hosts().zip(&before) {
        host.assert_as(before);
    }
}

#[test]
fn where_state_and_ledger_are_lost_what_is_there_is_recorded_and_that_is_said() {
    require_tier!(Tier::Sshd);
    let lab = fawn();
    let host = lab.host("fawn");
    let project = Project::new(&lab, &one(RUNBOOK));
    project.apply().code(0);
    fs::remove_dir_all(project.path(".tune")).unwrap();
    host.remove("/var/lib/tune");
    let found = host.snapshot();
    project.plan().code(2).says("tune::plan::perhaps_ours").says("may have been set by tune before");
    project.apply().code(0);
    project.destroy().code(0);
    host.assert_as(&found);
}

#[test]
fn an_older_state_put_back_loses_nothing() {
    require_tier!(Tier::Sshd);
    let lab = fawn();
    let host = lab.host("fawn");
    let before = host.snapshot();
    let project = Project::new(&lab, &one(r#""vm.swappiness" = 10"#));
    project.apply().code(0);
    let (kept, old) = (project.path(".tune"), project.path("old"));
    copy(&kept, &old);
    project.edit(&one(RUNBOOK));
    project.apply().code(0);
    fs::remove_dir_all(&kept).unwrap();
    fs::rename(&old, &kept).unwrap();
    project.plan().code(0).says("tune::plan::stale_state");
    project.destroy().code(0);
    host.assert_as(&before);
    project.plan().code(2);
}

#[test]
fn an_older_export_that_was_imported_loses_nothing() {
    require_tier!(Tier::Sshd);
    let lab = fawn();
    let host = lab.host("fawn");
    let before = host.snapshot();
    let first = hosts(&["fawn"]) + &sysctl("a", "fawn", r#""vm.max_map_count" = 262144"#, "");
    let project = Project::new(&lab, &first);
    project.apply().code(0);
    project.write("old.json", project.run("state export").code(0).stdout);
    project.edit(&(first + &sysctl("b", "fawn", r#""vm.swappiness" = 10"#, "")));
    project.apply().code(0);
    project.run(&format!("state import {}", project.path("old.json").display())).code(0);
    project.destroy().code(0);
    host.assert_as(&before);
}

#[test]
fn a_damaged_ledger_is_written_anew_and_that_of_another_state_stops_nobody() {
    require_tier!(Tier::Sshd);
    let lab = fawn();
    let host = lab.host("fawn");
    let before = host.snapshot();
    let project = Project::new(&lab, &one(RUNBOOK));
    project.apply().code(0);
    let ledger = format!("{}/ledger.json", ledger(host));
    let whole = host.text(&ledger);
    // One bit of an original.
    host.write_file(&ledger, whole.replace(r#""text": "60""#, r#""text": "70""#));
    project.plan().code(0).says("tune::plan::unusable_ledger").says("does not match its checksum");
    project.apply().code(0);
    project.plan().code(0).never_says("unusable_ledger");
    assert!(host.text(&ledger).contains(r#""text": "60""#));
    host.write_file(&ledger, "{ not json");
    let other = Project::new(&lab, &(hosts(&["fawn"]) + &sysctl("mine", "fawn", r#""vm.max_map_count" = 262144"#, "")));
    other.apply().code(0).says("It belongs to another state");
    other.destroy().code(0);
    project.destroy().code(0);
    host.assert_as(&before);
}

#[test]
fn a_destroy_without_a_state_finds_what_is_its_own() {
    require_tier!(Tier::Sshd);
    let lab = fawn();
    let host = lab.host("fawn");
    let before = host.snapshot();
    let named = |text: &str| format!("tune {{\n  name = \"db\"\n}}\n{text}");
    let more = one(RUNBOOK) + &sysctl("more", "fawn", r#""vm.max_map_count" = 262144"#, "prevent_revert = false");
    let more = more.replace("prevent_revert = false", "");
    let first = Project::new(&lab, &named(&more));
    first.apply().code(0);
    let applied = host.snapshot();
    // A clone is the same owner, also after a block was removed.
    let clone = Project::new(&lab, &named(&more));
    clone.plan().code(0).says("No changes");
    assert!(!clone.path(".tune").exists());
    clone.edit(&named(&one(RUNBOOK)));
    clone.plan().code(2).says("sysctl.more").says("1 to revert");
    clone.destroy().code(0).says("Destroy complete");
    host.assert_as(&before);
    // The first one sees it, and begins anew when it is told to.
    first.plan().code(2);
    first.destroy().code(0);
    host.assert_as(&before);
    first.apply().code(0);
    assert_untouched(host, &applied);
    first.destroy().code(0);
    host.assert_as(&before);
}

#[test]
fn a_git_clone_is_the_same_owner_and_another_folder_is_not() {
    require_tier!(Tier::Sshd);
    let lab = fawn();
    let host = lab.host("fawn");
    let before = host.snapshot();
    let first = Project::new(&lab, &one(RUNBOOK));
    let git = |folder: &std::path::Path, arguments: &str| {
        let name = ["-c", "user.name=t", "-c", "user.email=t@t", "-C"];
        let mut command = std::process::Command::new("git");
        assert!(command.args(name).arg(folder).args(arguments.split(' ')).status().unwrap().success());
    };
    git(&first.path(""), "init -q");
    git(&first.path(""), "add main.tune.hcl");
    git(&first.path(""), "commit -q -m first");
    first.apply().code(0);
    let clone = Project::new(&lab, &hosts(&["fawn"]));
    copy(&first.path(".git"), &clone.path(".git"));
    clone.plan().code(2).says("sysctl.etcd").says("1 to revert");
    // Another folder of the same repository is another configuration.
    let text = |path: std::path::PathBuf| path.to_string_lossy().into_owned();
    let other = Project::new(&lab, &one(RUNBOOK)).with_variable("GIT_DIR", &text(first.path(".git")));
    let above = text(other.path("..").canonicalize().unwrap());
    let other = other.with_variable("GIT_WORK_TREE", &above);
    other.plan().code(1).says("tune::plan::claimed_by_another_state");
    other.destroy().code(0).says("Nothing is recorded");
    clone.destroy().code(0);
    host.assert_as(&before);
}

#[test]
fn where_nobody_says_whose_it_is_only_what_is_asked_for_is_taken_over() {
    require_tier!(Tier::Sshd);
    let lab = fawn();
    let host = lab.host("fawn");
    let before = host.snapshot();
    let more = sysctl("more", "fawn", r#""vm.max_map_count" = 262144"#, "");
    Project::new(&lab, &(one(RUNBOOK) + &more)).apply().code(0);
    let clone = Project::new(&lab, &one(RUNBOOK));
    clone.apply().code(5).says("sysctl.more").says("tune state import -from-hosts");
    assert_value(host, "vm.max_map_count", "262144");
    clone.destroy().code(5).says("sysctl.more");
    assert_value(host, "vm.swappiness", "60");
    clone.run("state import -from-hosts").code(0);
    clone.destroy().code(0);
    host.assert_as(&before);
    // Where nothing at all is asked for, everything is named.
    Project::new(&lab, &more.replace("resource", &(hosts(&["fawn"]) + "resource"))).apply().code(0);
    let empty = Project::new(&lab, &hosts(&["fawn"]));
    empty.destroy().code(0).says("sysctl.more");
    empty.run("state import -from-hosts").code(1).says("sysctl.more");
    empty.run(&format!("state import -from-hosts -lineage={}", ledger(host).rsplit('/').next().unwrap())).code(0);
    empty.destroy().code(0);
    host.assert_as(&before);
}

#[test]
fn a_copied_folder_that_begins_something_new_leaves_the_first_alone() {
    require_tier!(Tier::Sshd);
    let lab = fawn();
    let host = lab.host("fawn");
    let before = host.snapshot();
    let first = Project::new(&lab, &one(RUNBOOK));
    first.apply().code(0);
    let new = hosts(&["fawn"]) + &sysctl("mine", "fawn", r#""vm.max_map_count" = 262144"#, "");
    let second = Project::new(&lab, &new);
    copy(&first.path(".tune"), &second.path(".tune"));
    second.apply().code(0).says("the state here is a copy of the one in");
    assert_value(host, "vm.swappiness", "10");
    first.plan().code(0);
    second.plan().code(0).never_says("is a copy");
    first.destroy().code(0);
    assert_value(host, "vm.max_map_count", "262144");
    second.destroy().code(0);
    host.assert_as(&before);
}
