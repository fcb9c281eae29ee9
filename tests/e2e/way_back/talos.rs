//! Talos nodes on their way back: which node it is, whole documents, and colleagues who write at the same time.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;

use tune_talos_sim::Release;

use super::{APPLY, DESTROY};
use crate::kubernetes::assert_contains;
use crate::secrets::run;
use crate::talos::{Cluster, assert_same, one};

const NODE: &str = "10.5.0.2";
const LABEL: &str = r#"{ machine = { nodeLabels = { ours = "yes" } } }"#;

#[test]
fn a_node_is_known_by_what_it_is() {
    let cluster = Cluster::pretended(Release::V13, 1, 1);
    let project = cluster.project(&one(LABEL));
    run(&project, APPLY, 0);
    let project = project.file("main.tune.hcl", one(LABEL).replace(NODE, "10.5.0.3"));
    assert_contains(&run(&project, APPLY, 1), &["another machine answers"]);
    let twin =
        one(LABEL).replace("\"node\"", "\"twin\"").replace("host.node", "host.twin").replace("\"it\"", "\"twin\"");
    assert_contains(&run(&project.file("main.tune.hcl", one(LABEL) + &twin), "plan", 1), &["are the same machine"]);
}

#[test]
fn a_document_goes_in_one_step_and_one_that_went_is_forgotten() {
    let cluster = Cluster::pretended(Release::V13, 1, 0);
    let before = cluster.config(NODE);
    let vlan =
        |more: &str| format!(r#"{{ "apiVersion": "v1alpha1", "kind": "VLANConfig", "name": "eth0.100", {more} }}"#);
    let whole = vlan(r#""vlanID": 100, "parent": "eth0""#);
    let project = cluster.project(&one(&whole));
    run(&project, APPLY, 0);
    run(&project, DESTROY, 0);
    assert_same(&cluster.config(NODE), &before);

    cluster.patch(NODE, "--mode=no-reboot", &whole);
    let project = cluster.project(&one(&vlan(r#""vlanID": 200"#)));
    run(&project, APPLY, 0);
    cluster.patch(NODE, "--mode=no-reboot", &vlan(r#""$patch": "delete""#));
    assert_contains(&run(&project, DESTROY, 0), &["tune::plan::gone"]);
    assert_same(&cluster.config(NODE), &before);
}

/// Before two of three writes, after `tune` has read.
#[test]
fn a_patch_between_our_read_and_our_write_stays() {
    let cluster = Cluster::pretended(Release::V13, 1, 0);
    let program = cluster.programs().join("talosctl");
    fs::rename(&program, cluster.programs().join("talosctl.real")).unwrap();
    let script = r#"#!/bin/sh
        case $* in *apply-config*)
            echo >>"$0.writes"; n=$(wc -l <"$0.writes")
            [ $((n % 3)) = 0 ] || "$0.real" -n 10.5.0.2 patch mc -p "machine: {nodeLabels: {theirs$n: x}}" </dev/null >/dev/null 2>&1
        esac
        exec "$0.real" "$@""#;
    fs::write(&program, script).unwrap();
    fs::set_permissions(&program, fs::Permissions::from_mode(0o755)).unwrap();
    let project = cluster.project(&one(LABEL));
    for command in [APPLY, DESTROY] {
        run(&project, command, 0);
        let writes = fs::read(program.with_extension("writes")).unwrap().len();
        let config = cluster.config(NODE);
        assert_eq!(
            (config.matches("theirs").count(), config.contains("ours")),
            (writes - writes / 3, command == APPLY)
        );
    }
}
