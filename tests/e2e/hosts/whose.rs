//! Whose a setting is and where its machine is, when folders, addresses and states change.

use std::fs;
use std::process::Command;

use super::*;

#[test]
fn two_scratch_folders_are_two_configurations() {
    require_tier!(Tier::Sshd);
    let lab = fawn();
    let before = lab.host("fawn").snapshot();
    let first = Project::new(&lab, &one(r#""vm.swappiness" = 10"#));
    first.apply().code(0);
    let folder = first.path("").file_name().unwrap().to_str().unwrap().to_owned();
    let second = Project::new(&lab, &one(r#""vm.max_map_count" = 262144"#));
    second.apply().code(1).says(&folder).says("tune { name =");
    second.edit(&hosts(&["fawn"]));
    second.destroy().code(0).says("Nothing is managed here").says(&folder).says("sysctl.etcd").never_says("owed");
    second.run("state import -from-hosts").code(1).says("nothing was imported").says("-lineage=");
    assert_value(lab.host("fawn"), "vm.swappiness", "10");

    let git = "git init -q && git add . && git -c user.name=t -c user.email=t@t commit -qm first";
    assert!(Command::new("sh").args(["-c", git]).current_dir(first.path("")).status().unwrap().success());
    first.destroy().code(0).never_says("another checkout");
    lab.host("fawn").assert_as(&before);
}

#[test]
fn an_empty_state_can_be_imported() {
    require_tier!(Tier::Sshd);
    let lab = fawn();
    let before = lab.host("fawn").snapshot();
    let project = Project::new(&lab, &one(RUNBOOK));
    project.write("empty.json", project.run("state export").code(0).stdout);
    project.apply().code(0);
    project.run(&format!("state import {}", project.path("empty.json").display())).code(0);
    project.destroy().code(0);
    lab.host("fawn").assert_as(&before);
}

#[test]
fn one_wrong_letter_costs_one_entry() {
    require_tier!(Tier::Sshd);
    let lab = fawn();
    let host = lab.host("fawn");
    let before = host.snapshot();
    let project = Project::new(&lab, &one(RUNBOOK));
    project.apply().code(0);
    fs::remove_dir_all(project.path(".tune")).unwrap();
    let home = ledger(host);
    host.exec(&format!(r#"sed -i 's/"60"/"70"/' {home}/ledger.json"#)).success();
    let undo = format!("sh {home}/undo.sh");
    project.destroy().code(5).says(&undo);
    assert_value(host, "vm.dirty_ratio", "20");
    assert_value(host, "vm.swappiness", "10");
    host.exec(&undo).success();
    project.destroy().code(0);
    host.assert_as(&before);
}

#[test]
fn the_machine_of_a_killed_run_is_found_at_its_new_address() {
    require_tier!(Tier::Sshd);
    let lab = fawn();
    let host = lab.host("fawn");
    let before = host.snapshot();
    let project = Project::new(&lab, &one(RUNBOOK));
    let hold = host.hold_sysctl("vm.swappiness");
    let run = project.start("apply -auto-approve");
    assert!(hold.wait_for_writer(SOON));
    run.kill();
    hold.release();
    host.move_ssh("moved");
    project.edit(&one(RUNBOOK).replace("address = \"fawn\"", "address = \"moved\""));
    project.destroy().code(0);
    host.assert_as(&before);
}

/// The script ends as in a power cut, just after the mark of the folder has gone.
#[test]
fn a_cut_in_the_last_moment_leaves_no_folder() {
    require_tier!(Tier::Sshd);
    let lab = fawn();
    let host = lab.host("fawn");
    let cut = "#!/bin/sh\n/bin/${0##*/} \"$@\" || exit\n\
               [ ! -e /tmp/cut ] || [ -e /var/lib/tune/.made ] || { /bin/rm /tmp/cut; kill -9 $PPID; }\n";
    host.write_file("/tmp/script", cut);
    host.exec("for it in rm mv; do install -D /tmp/script /usr/local/bin/$it; done").success();
    let project = Project::new(&lab, &one(RUNBOOK));
    project.apply().code(0);
    host.write_file("/tmp/cut", "");
    project.destroy().code(0);
    assert_eq!(host.exec("ls -d /tmp/cut /var/lib/tune*").stdout, "");
}
