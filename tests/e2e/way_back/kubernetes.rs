//! Workloads on their way back: who owns their fields, what forbids it, and what "before" is.

use std::process::Stdio;

use serde_json::json;
use tune_lab::kubernetes::{missing, send};
use tune_testkit::skip_unless;

use super::{APPLY, DESTROY, without_blocks};
use crate::kubernetes::{assert_contains, cluster, wait_until};
use crate::secrets::run;
use crate::systems::{System as _, workload};

#[test]
fn the_owner_keeps_its_fields_also_those_that_an_earlier_version_took() {
    skip_unless!(missing());
    let system = workload("fields").unwrap();
    system.make_anew("first");
    let (before, project) = (system.in_sight(), system.project("\"ours\"", ""));
    run(&project, APPLY, 0);
    system.upgrade("upgraded");
    let mut spec = system.stored()["spec"].take();
    spec["template"]["spec"]["containers"][0]["env"][0]["value"] = json!("ours");
    send(cluster(), "PATCH", &format!("{}?fieldManager=tune", system.path), &json!({ "spec": spec })).unwrap();
    run(&project, DESTROY, 0);
    assert_eq!(system.in_sight(), before);
}

#[test]
fn what_forbids_an_apply_forbids_a_revert() {
    skip_unless!(missing());
    let system = workload("guards").unwrap();
    let patch = |patch| send(cluster(), "PATCH", &system.path, &patch).unwrap();
    let project = system.project("\"ours\"", "");
    run(&project, APPLY, 0);
    patch(json!({ "spec": { "paused": true } }));
    assert_contains(&run(&project, DESTROY, 1), &["kubectl -n w-guards rollout resume deployment/web"]);

    patch(json!({ "spec": { "paused": null }, "metadata": { "annotations": { "meta.helm.sh/release-name": "web" } } }));
    let labels = json!({ "owner": "helm", "name": "web", "status": "pending-upgrade", "version": "2" });
    let secrets = "/api/v1/namespaces/w-guards/secrets";
    let release = json!({ "metadata": { "name": "web", "labels": labels }, "type": "helm.sh/release.v1" });
    send(cluster(), "POST", secrets, &release).unwrap();
    let project = without_blocks(project);
    assert_contains(&run(&project, APPLY, 1), &["pending-upgrade"]);
    assert_eq!(system.value(), "ours");
    send(cluster(), "DELETE", &format!("{secrets}/web"), &json!({})).unwrap();
    run(&project, DESTROY, 0);
}

#[test]
fn before_is_what_was_there_before_the_run_that_was_interrupted() {
    skip_unless!(missing());
    let system = workload("half-way").unwrap();
    let before = system.stored()["spec"].take();
    let project = system.project("\"info\", FAILS = \"CrashLoopBackOff\"", "");
    let mut child = project.command().args(APPLY.split(' ')).stdout(Stdio::piped()).spawn().unwrap();
    let lines = std::io::BufRead::lines(std::io::BufReader::new(child.stdout.as_mut().unwrap()));
    assert!(lines.map(Result::unwrap).any(|line| line.contains("waiting for")));
    child.kill().unwrap();
    child.wait().unwrap();
    assert_contains(&run(&project, APPLY, 3), &["were not seen in effect", "if this one fails, absent is put back"]);
    assert_eq!(system.stored()["spec"], before);
    assert!(!run(&project, DESTROY, 0).contains("rolling restart"));
}

#[test]
fn a_container_and_a_workload_that_were_removed_are_forgotten() {
    skip_unless!(missing());
    let system = workload("removed").unwrap();
    let project = system.project("\"ours\"", "");
    run(&project, APPLY, 0);
    let mut spec = system.stored()["spec"].take();
    spec["template"]["spec"]["containers"][0]["name"] = json!("app");
    send(cluster(), "PATCH", &system.path, &json!({ "spec": spec })).unwrap();
    let project = without_blocks(project);
    assert_contains(&run(&project, APPLY, 0), &["Nothing is left to put back", "has no container `web`"]);
    assert!(!run(&project, APPLY, 0).contains("container"));
    assert_eq!(system.traces(), "");

    system.make_anew("second");
    let project = system.project("\"ours\"", "");
    run(&project, APPLY, 0);
    send(cluster(), "DELETE", &system.path, &json!({})).unwrap();
    wait_until("it is gone", || tune_lab::kubernetes::get(cluster(), &system.path).is_err());
    run(&project, DESTROY, 0);
    assert_eq!(run(&project, "state list", 0), "");
}
