//! The way back, on every system: after a loss, after damage, and after whatever a seed comes up with.

mod kubernetes;
mod program;
mod talos;

use std::collections::BTreeSet;
use std::fs;

use crate::kubernetes::assert_contains;
use crate::secrets::run;
use crate::support::{Project, root};
use crate::systems::{self, System, on_every_system};

const APPLY: &str = "apply -auto-approve";
const DESTROY: &str = "destroy -auto-approve";

/// Returns the configuration without its resources.
fn without_blocks(project: Project) -> Project {
    let text = fs::read_to_string(project.path().join("main.tune.hcl")).unwrap();
    project.file("main.tune.hcl", text.split("resource \"").next().unwrap())
}

/// The state is lost, and so is the block. Then a letter of the ledger is wrong, too.
fn after_a_loss(system: &dyn System) {
    let before = system.value();
    run(&system.project("\"80000\"", ""), APPLY, 0);
    assert_contains(&run(&system.project("\"80000\"", ""), "show", 0), &["80000"]);
    run(&without_blocks(system.project("1", "")), "state import -from-hosts", 0);

    let (whole, project) = (system.ledger(), system.project("\"80000\"", ""));
    let damaged = whole.replace("80000", "80001");
    system.set_ledger(&damaged);
    for command in [APPLY, DESTROY, DESTROY] {
        assert_contains(&run(&project, command, 5), &["does not match its checksum"]);
        assert!(system.ledger().contains(&damaged), "it was overwritten:\n{}", system.ledger());
    }
    assert_eq!(system.value(), "80000");

    system.set_ledger(&whole);
    run(&without_blocks(system.project("1", "")), DESTROY, 0);
    assert_eq!((system.value(), system.traces()), (before, String::new()));
}

/// Makes a test of a loss for each form of each kind, and one that no kind is left out.
macro_rules! losses {
    ($($kind:literal: $($system:ident),*;)*) => {
        mod after_a_loss { $($crate::systems::on_every_system!(@ after_a_loss: $($system),*);)* }

        #[test]
        fn every_kind_is_tried_with_a_loss() {
            let pages = fs::read_dir(root().join("docs/reference/resources")).unwrap();
            let kinds: BTreeSet<_> = pages.map(|page| page.unwrap().path().file_stem().unwrap().to_owned()).collect();
            assert_eq!(kinds, [$($kind.into()),*].into());
        }
    };
}

losses! {
    "cilium_maps": cilium;
    "kubernetes_workload": workload, custom;
    "proxmox_vm": proxmox;
    // No share can be mounted in the lab. Its provider has `a_lost_state_loses_nothing`, with a machine in memory.
    "smb_mount": ;
    "smb_volume": class;
    "sysctl": host;
    "talos_patch": talos;
    "zfs_module": zfs;
}

/// Both checkouts count their runs alike, so neither ledger is the newer one.
fn of_another_checkout(system: &dyn System) {
    system.set("first");
    let ours = system.project("\"ours\"", "");
    run(&ours, APPLY, 0);
    let theirs = system.project("\"theirs\"", "");
    crate::released::copy(&ours.path().join(".tune"), &theirs.path().join(".tune"));
    let ledger = system.ledger();
    run(&theirs, APPLY, 0);
    // Their write is lost to one that was made at the same moment.
    system.set_as_tuned("ours");
    system.set_ledger(&ledger);
    run(&theirs, DESTROY, 0);
    assert_eq!((system.value().as_str(), system.traces().as_str()), ("first", ""));
}

on_every_system!(of_another_checkout);

#[test]
fn a_disk_and_a_machine_that_were_removed_are_forgotten() {
    let system = systems::proxmox("").unwrap();
    let control = system.running.control();
    system.set_line("scsi1: ", "imgs:100/vm-100-disk-1.raw,size=1G");
    let project = system.project("\"ours\"", "disk \"scsi1\" {\n cache = \"writeback\"\n}");
    run(&project, APPLY, 0);
    control.write_config(100, &control.config(100).unwrap().replace("\nscsi1: ", "\nscsi2: "));
    assert_contains(&run(&project, DESTROY, 0), &["Nothing is left to put back: VM 100 has no `scsi1`"]);
    assert_eq!((system.value().as_str(), system.traces().as_str()), ("-S", ""));

    let project = system.project("\"ours\"", "");
    run(&project, APPLY, 0);
    control.remove_vm(100);
    assert_contains(&run(&project, DESTROY, 0), &["tune::plan::gone"]);
    assert_eq!(run(&project, "state list", 0), "");
}

#[test]
fn an_original_that_loses_data_needs_consent() {
    let system = systems::proxmox("").unwrap();
    system.set_line("scsi1: ", "imgs:100/vm-100-disk-1.raw,cache=unsafe,size=1G");
    let project = system.project("\"-S\"", "disk \"scsi1\" {\n cache = \"writeback\"\n}");
    run(&project, APPLY, 0);
    let project = without_blocks(project);
    for command in [APPLY, DESTROY, "rollback -auto-approve 1"] {
        assert_contains(&run(&project, command, 1), &["acknowledged writes", "`-accept=data_loss`"]);
    }
    assert_contains(&run(&project, "plan -accept=data_loss -out=saved", 0), &["With your consent"]);
    run(&project, "apply saved", 0);
    assert!(system.running.control().config(100).unwrap().contains("cache=unsafe"));
}
