//! What released versions stored keeps opening, whole: states, ledgers, saved plans and recordings.

use std::fs;

use super::*;
use crate::released::{copy, stored};

/// The machine on which the stored data was made.
const MACHINE: &str = "00000000000040008000000000000001\n";

/// The configuration as that version left it, without a state.
fn project(lab: &Lab, story: &str) -> Project {
    Project::new(lab, &fs::read_to_string(stored(story).join("main.tune.hcl")).unwrap())
}

/// The host as that version left it: its values, its file, and the ledger. Gives what was there before.
fn tuned(host: &Host, story: &str, dirty_ratio: &str) -> Snapshot {
    host.write_file("/etc/machine-id", MACHINE);
    let before = host.snapshot();
    let ledgers = stored(story).join("ledger");
    for ledger in fs::read_dir(ledgers).unwrap().map(|entry| entry.unwrap().path()) {
        let name = ledger.file_name().unwrap().to_string_lossy().into_owned();
        if !ledger.is_dir() {
            host.write_file(&format!("/var/lib/tune/{name}"), fs::read(&ledger).unwrap());
            continue;
        }
        for file in fs::read_dir(&ledger).unwrap().map(|entry| entry.unwrap()) {
            let path = format!("/var/lib/tune/{name}/{}", file.file_name().to_string_lossy());
            host.write_file(&path, fs::read(file.path()).unwrap());
        }
    }
    let settings = [("vm.dirty_background_ratio", "3"), ("vm.dirty_ratio", dirty_ratio), ("vm.swappiness", "10")];
    let mut text = "# Managed by tune: edits are lost. Change the configuration instead.\n".to_owned();
    for (key, value) in settings {
        host.set_sysctl(key, value);
        text = text + key + " = " + value + "\n";
    }
    host.write_file(DROP_IN, text);
    before
}

#[test]
fn a_state_of_version_1_opens_whole() {
    require_tier!(Tier::Sshd);
    let lab = fawn();
    let host = lab.host("fawn");
    let before = tuned(host, "1/whole", "7");
    let project = project(&lab, "1/whole");
    copy(&stored("1/whole/state"), &project.path(".tune"));
    project.plan().code(0).says("No changes");
    project.run("history").code(0).says("2026-12-18");
    project.run("state show sysctl.etcd").code(0).says("vm.dirty_ratio").says("20");
    project.destroy().code(0).says("Destroy complete");
    host.assert_as(&before);
}

#[test]
fn a_run_that_version_1_did_not_end_is_settled() {
    require_tier!(Tier::Sshd);
    let lab = fawn();
    let host = lab.host("fawn");
    let before = tuned(host, "1/interrupted", "5");
    let project = project(&lab, "1/interrupted");
    copy(&stored("1/interrupted/state"), &project.path(".tune"));
    project.apply().code(0);
    project.plan().code(0).says("No changes");
    project.destroy().code(0).says("Destroy complete");
    host.assert_as(&before);
}

#[test]
fn a_ledger_of_version_1_is_enough() {
    require_tier!(Tier::Sshd);
    let lab = fawn();
    let host = lab.host("fawn");
    let before = tuned(host, "1/whole", "7");
    let project = project(&lab, "1/whole");
    project.run("state import -from-hosts").code(0);
    project.plan().code(0).says("No changes");
    project.destroy().code(0).says("Destroy complete");
    host.assert_as(&before);
}

#[test]
fn a_saved_plan_of_version_1_is_shown_and_compared() {
    require_tier!(Tier::Sshd);
    let lab = fawn();
    tuned(lab.host("fawn"), "1/whole", "7");
    let project = project(&lab, "1/whole");
    copy(&stored("1/whole/state"), &project.path(".tune"));
    for name in ["before.tuneplan", "destroy.tuneplan"] {
        fs::copy(stored("1/whole").join(name), project.path(name)).unwrap();
    }
    project.run("show before.tuneplan").code(0).says("vm.dirty_ratio = 20 -> 5");
    project.run("show destroy.tuneplan").code(0).says("vm.dirty_ratio = 7 -> 20");
    // The first is from before two applies. The second would fit, but it was made for a host with other ssh keys.
    project.run("apply before.tuneplan").code(1).says("the state moved on");
    project.run("apply destroy.tuneplan").code(1).says("`host.fawn` is another machine");
}

#[test]
fn a_recording_of_version_1_is_planned_against() {
    require_tier!(Tier::Sshd);
    let lab = fawn();
    let project = project(&lab, "1/whole");
    fs::copy(stored("1/whole/after.recording"), project.path("after.json")).unwrap();
    let run = |name: &str, settings: &str, condition: &str| {
        format!(
            "run \"{name}\" {{\n  {settings}\n  assert {{\n    condition = {condition}\n    error_message = \"no\"\n  }}\n}}\n"
        )
    };
    let tests = "test {\n  recording = \"after.json\"\n}\n".to_owned()
        + &run("as_applied_but_for_one", "", "plan.summary.change == 1")
        + &run("put_back", "plan_options {\n    mode = \"destroy\"\n  }", "plan.summary.revert == 1");
    project.write("main.tunetest.hcl", tests);
    project.run("test").code(0).says("2 passed");
}
