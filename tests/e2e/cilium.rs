//! Cilium's maps: the real binary against a real API server, with stand-ins for the agents. There is one Cilium in the cluster,
//! so one test after another uses it, and each leaves it as it was.

use std::fs;
use std::sync::{Mutex, MutexGuard, PoisonError};

use serde_json::{Value as Json, json};
use tune_lab::kubernetes::{get, make_cilium, missing, send};
use tune_testkit::lab::{Lab, Tier};
use tune_testkit::{require_tier, skip_unless};

use crate::kubernetes::{assert_contains, cluster, project};
use crate::support::root;

pub(crate) const CONFIG: &str = "/api/v1/namespaces/kube-system/configmaps/cilium-config";
const RELEASE: &str = "/apis/helm.toolkit.fluxcd.io/v2/namespaces/kube-system/helmreleases/cilium";

pub(crate) fn cilium() -> MutexGuard<'static, bool> {
    static IS_MADE: Mutex<bool> = Mutex::new(false);
    let mut is_made = IS_MADE.lock().unwrap_or_else(PoisonError::into_inner);
    if !*is_made {
        make_cilium(cluster(), "kube-system").unwrap();
        *is_made = true;
    }
    is_made
}

/// Returns what is stored of the settings and of the HelmRelease that makes them.
fn stored() -> (Json, Json) {
    let (config, release) = (get(cluster(), CONFIG).unwrap(), get(cluster(), RELEASE).unwrap());
    let of =
        |object: &Json, name: &str| json!({ "annotations": object["metadata"]["annotations"], name: object[name] });
    (of(&config, "data"), of(&release, "spec"))
}

/// Returns when each agent was started, by node.
fn agents() -> Vec<(String, String)> {
    let pods = get(cluster(), "/api/v1/namespaces/kube-system/pods?labelSelector=k8s-app%3Dcilium").unwrap();
    let text = |value: &Json| value.as_str().unwrap_or_default().to_owned();
    let pods = pods["items"].as_array().unwrap().iter();
    let mut all: Vec<_> = pods.map(|pod| (text(&pod["spec"]["nodeName"]), text(&pod["metadata"]["uid"]))).collect();
    all.sort();
    all
}

fn maps(settings: &str) -> String {
    format!(
        "tune {{\n  name = \"maps\"\n}}\n\nprovider \"kubernetes\" {{}}\n\nresource \"cilium_maps\" \"home\" {{\n  {settings}\n}}\n"
    )
}

/// The whole example. Every agent restarts for the new sizes, and again when they are put back.
#[test]
fn row_4_22_putting_back_restarts_the_agents_too() {
    skip_unless!(missing());
    let _one_at_a_time = cilium();
    let (before, first) = (stored(), agents());
    let text = fs::read_to_string(root().join("examples/cilium/cilium.tune.hcl")).unwrap();
    let project = project(&format!("tune {{\n  name = \"cilium\"\n}}\n\n{text}"));
    let plan = project.run(&["plan", "-detailed-exitcode"]).code(2).stdout;
    assert_contains(&plan, &["`ct_tcp` is 607061 on node-3", "sets `bpf.mapMax`, which its chart does not have"]);
    project.run(&["apply", "-auto-approve"]).code(0);
    let (config, release) = stored();
    assert_eq!(
        (&config["data"]["bpf-ct-global-tcp-max"], &release["spec"]["suspend"]),
        (&json!("524288"), &json!(true))
    );
    let second = agents();
    assert!(first.iter().zip(&second).all(|(one, other)| one.0 == other.0 && one.1 != other.1), "{first:?} {second:?}");
    // Whoever looks later is told that Flux waits.
    assert_contains(
        &project.run(&["plan", "-detailed-exitcode"]).code(0).stdout,
        &["Flux does not upgrade the HelmRelease"],
    );
    assert_contains(
        &project.run(&["destroy", "-auto-approve"]).code(0).stdout,
        &["forgets the connections of its node"],
    );
    assert_eq!(stored(), before);
    assert!(second.iter().zip(&agents()).all(|(one, other)| one.1 != other.1));
}

/// Flux has upgraded the release and says that it is ready; the agents still work with the old sizes.
#[test]
fn row_4_3_a_release_that_is_ready_proves_nothing() {
    skip_unless!(missing());
    let _one_at_a_time = cilium();
    let upgrade =
        |size: Json| send(cluster(), "PATCH", CONFIG, &json!({ "data": { "bpf-ct-global-any-max": size } })).unwrap();
    upgrade(json!("262144"));
    let project = project(&maps("ct_any = 262144"));
    let plan = project.run(&["plan", "-detailed-exitcode"]).code(2).stdout;
    assert_contains(
        &plan,
        &[
            "rolling restart of Cilium's agents (kube-system)",
            "in effect: 303530 on node-3, 75882 on node-1 and node-2",
        ],
    );
    project.run(&["apply", "-auto-approve"]).code(0);
    project.run(&["plan", "-detailed-exitcode"]).code(0);
    // What was there before is what Flux has written.
    project.run(&["destroy", "-auto-approve"]).code(0);
    assert_eq!(stored().0["data"]["bpf-ct-global-any-max"], "262144");
    // The next upgrade takes it away again, and the agents must hear of that too.
    upgrade(Json::Null);
    let again = self::project(&maps("ratio = 0.0025"));
    again.run(&["apply", "-auto-approve"]).code(0);
    again.run(&["destroy", "-auto-approve"]).code(0);
}

/// The small nodes have not enough memory for this.
#[test]
fn the_first_agent_that_crashes_is_the_last_one() {
    skip_unless!(missing());
    let _one_at_a_time = cilium();
    let (before, first) = (stored(), agents());
    let all = "ct_tcp = 16777216\n  ct_any = 16777216\n  nat = 16777216\n  neigh = 16777216\n  owner = \"suspend\"";
    let said = project(&maps(all)).run(&["apply", "-auto-approve"]).code(3).stdout;
    assert_contains(&said, &["CrashLoopBackOff", "everything is as it was before"]);
    assert_eq!(stored(), before);
    let others = |all: &[(String, String)]| all[1..].to_vec();
    assert_eq!(others(&agents()), others(&first));
}

#[test]
fn row_4_1_the_place_to_change_is_named() {
    skip_unless!(missing());
    let _one_at_a_time = cilium();
    let project = project(&maps("ct_tcp = 524288"));
    let refused = project.run(&["plan"]).code(1).stderr;
    let place = "the HelmRelease `kube-system/cilium` (`./kubernetes/apps` of the GitRepository `home`)";
    assert_contains(&refused, &[place, "accept = [\"owner\"]"]);
    assert_contains(&project.run(&["render", "cilium_maps.home"]).code(0).stdout, &["bpf: ctTcpMax: 524288"]);
}

/// The nodes are hosts of a rollout: the agent of each restarts in its turn, and its sizes are its own.
#[test]
fn nodes_are_members_of_a_rollout() {
    skip_unless!(missing());
    require_tier!(Tier::Sshd);
    let _one_at_a_time = cilium();
    let (before, first) = (stored(), agents());
    let lab = Lab::create(Tier::Sshd, &["node-1", "node-2"]);
    let text = r#"provider "kubernetes" {}

host "node" {
  for_each = toset(["node-1", "node-2"])
  address  = each.key
}

check "cilium" {
  probe "cilium_status" "all" {}

  assert {
    condition     = probe.cilium_status.all.ready
    error_message = "An agent of Cilium is not as it should be."
  }
}

rollout "nodes" {
  members = values(host.node)
  gates   = [check.cilium]
  settle  = "1s"
}

resource "cilium_maps" "node" {
  for_each = host.node
  node     = each.key
  host     = each.value
  ct_tcp   = 262144
}
"#;
    let project = project(text).variable("TUNE_SSH_CONFIG", &lab.ssh_config().to_string_lossy());
    let plan = project.run(&["plan", "-detailed-exitcode"]).code(2).stdout;
    assert_contains(&plan, &["restart of Cilium's agent on node-1 (kube-system)", "one at a time"]);
    project.run(&["apply", "-auto-approve"]).code(0);
    project.run(&["plan", "-detailed-exitcode"]).code(0);
    let own = "/apis/cilium.io/v2/namespaces/kube-system/ciliumnodeconfigs";
    let configs = get(cluster(), own).unwrap();
    assert_eq!(configs["items"][0]["spec"]["defaults"], json!({ "bpf-ct-global-tcp-max": "262144" }));
    let second = agents();
    let is_new: Vec<bool> = first.iter().zip(&second).map(|(one, other)| one.1 != other.1).collect();
    assert_eq!(is_new, [true, true, false]);
    project.run(&["destroy", "-auto-approve"]).code(0);
    assert_eq!(get(cluster(), own).unwrap()["items"], json!([]));
    assert_eq!(stored(), before);
}

#[test]
fn row_4_26_connections_are_counted_and_not_estimated() {
    skip_unless!(missing());
    let _one_at_a_time = cilium();
    let text = r#"provider "kubernetes" {}

data "cilium_status" "all" {
  counts = true
}

data "helm_release" "cilium" {
  namespace = "kube-system"
  name      = "cilium"
}

data "kubernetes_nodes" "all" {}

output "said" {
  value = {
    sizes       = { for name, node in data.cilium_status.all.nodes : name => node.sizes.ct_tcp }
    connections = [for node in data.cilium_status.all.nodes : node.connections]
    full        = [for node in data.cilium_status.all.nodes : node.full]
    unknown     = data.helm_release.cilium.unknown_values
    names       = data.kubernetes_nodes.all.names
    ready       = data.kubernetes_nodes.all.ready && data.cilium_status.all.ready && data.cilium_status.all.pending == []
  }
}
"#;
    let project = project(text);
    project.run(&["apply", "-auto-approve"]).code(0);
    let said: Json = serde_json::from_str(&project.run(&["output", "-json", "said"]).code(0).stdout).unwrap();
    assert_eq!(
        said,
        json!({
            "sizes": { "node-1": 151_765, "node-2": 151_765, "node-3": 607_061 },
            "connections": [3, 3, 3],
            "full": [0, 0, 0],
            "unknown": ["bpf.mapMax"],
            "names": ["node-1", "node-2", "node-3"],
            "ready": true,
        })
    );
}
