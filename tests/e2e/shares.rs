//! Shares of SMB: the real binary against a real API server, with a stand-in for the driver that mounts them.

use std::fs;
use std::process::{Command, Stdio};
use std::sync::Once;
use std::thread;
use std::time::Duration;

use serde_json::{Value as Json, json};
use tune_lab::kubernetes::{ADMIN, get, make_driver, make_home, make_media, missing, mounts, send};
use tune_talos_sim::Release;
use tune_testkit::skip_unless;

use crate::kubernetes::{assert_contains, cluster, own, path, project, wait_until};
use crate::support::root;
use crate::talos::Cluster as Nodes;

const OPTIONS: [&str; 2] = ["dir_mode=0777", "noserverino"];

/// Makes a namespace with two workloads on one share, each with its volume, and waits until they run.
fn make(namespace: &str) -> (String, String) {
    static DRIVER: Once = Once::new();
    DRIVER.call_once(|| {
        make_driver(cluster()).unwrap();
        let driver = || get(cluster(), &path("daemonsets", "kube-system", "csi-smb-node")).unwrap();
        wait_until("the driver runs", || driver()["status"]["numberAvailable"] == 3);
    });
    let names = (format!("{namespace}-a"), format!("{namespace}-b"));
    for name in [&names.0, &names.1] {
        make_media(cluster(), namespace, name, &OPTIONS).unwrap();
        wait_until("it runs", || deployment(namespace, name)["status"]["availableReplicas"] == 1);
    }
    names
}

fn deployment(namespace: &str, name: &str) -> Json {
    get(cluster(), &path("deployments", namespace, name)).unwrap()
}

fn volume(name: &str) -> Json {
    get(cluster(), &format!("/api/v1/persistentvolumes/{name}-media-smb")).unwrap()
}

/// Returns how the share of a workload is mounted where its pod is.
fn mounted(namespace: &str, name: &str) -> String {
    let pods = get(cluster(), &format!("/api/v1/namespaces/{namespace}/pods")).unwrap();
    let mut pods = pods["items"].as_array().unwrap().iter();
    let pod = pods.find(|pod| pod["metadata"]["name"].as_str().unwrap().starts_with(name)).unwrap();
    let table = mounts(cluster(), pod["spec"]["nodeName"].as_str().unwrap()).unwrap();
    let sum = digest(&format!("{name}-media-smb"));
    table.lines().find(|line| line.contains(&sum)).unwrap().to_owned()
}

fn digest(handle: &str) -> String {
    let said = Command::new("sh").args(["-c", "printf %s \"$1\" | sha256sum", "sh", handle]).output().unwrap();
    String::from_utf8(said.stdout).unwrap()[..64].to_owned()
}

fn text(names: &[&str], options: &str, more: &str) -> String {
    let names: Vec<String> = names.iter().map(|name| format!("\"{name}-media-smb\"")).collect();
    format!(
        "tune {{\n  name = \"shares-{}\"\n}}\n\nprovider \"kubernetes\" {{}}\n\nresource \"smb_volume\" \"media\" {{\n  \
         for_each      = toset([{}])\n  volume        = each.key\n  mount_options = {{ {options} }}\n{more}}}\n",
        names[0].trim_matches('"'),
        names.join(", ")
    )
}

const NOW: &str = "  remount       = \"now\"\n\n  lifecycle {\n    accept = [\"outage\", \"data_loss\"]\n  }\n";

/// The runbook's script deletes pods, claims and volumes. Here the share is mounted anew, and everything else stays.
#[test]
fn row_4_13_shares_are_mounted_anew_and_nothing_is_deleted() {
    skip_unless!(missing());
    let (a, b) = make("anew");
    let before = || (own(&volume(&a)), own(&volume(&b)), deployment("anew", &a)["spec"].clone());
    let (first, uid) = (before(), volume(&a)["metadata"]["uid"].clone());
    let options = "cache = \"loose\", actimeo = 60";
    let refused = project(&text(&[&a, &b], options, "  remount       = \"now\"\n")).run(&["plan"]).code(1).stderr;
    assert_contains(&refused, &["2 pods write to this share", "stops while the share is mounted anew"]);
    let project = project(&text(&[&a, &b], options, NOW));
    project.run(&["apply", "-auto-approve"]).code(0);
    for name in [&a, &b] {
        assert!(mounted("anew", name).contains("cache=loose"), "{}", mounted("anew", name));
        assert!(mounted("anew", name).contains("actimeo=60"));
    }
    assert_eq!(volume(&a)["metadata"]["uid"], uid);
    project.run(&["plan", "-detailed-exitcode"]).code(0);
    project.run(&["destroy", "-auto-approve"]).code(0);
    assert_eq!(before(), first);
    assert!(mounted("anew", &a).contains("cache=strict"));
}

/// By default nobody is stopped, and every plan says what still runs with the old options.
#[test]
fn row_4_15_what_is_mounted_counts_and_not_what_the_volume_says() {
    skip_unless!(missing());
    let (a, _) = make("later");
    let project = project(&text(&[&a], "actimeo = 30", ""));
    project.run(&["apply", "-auto-approve"]).code(0);
    assert!(mounted("later", &a).contains("actimeo=1,"));
    let plan = project.run(&["plan", "-detailed-exitcode"]).code(0).stdout;
    assert_contains(&plan, &["The share stays mounted with other options"]);
    // Somebody stops it for another reason.
    let scale = |replicas: u32| {
        let scaled = json!({ "spec": { "replicas": replicas } });
        send(cluster(), "PATCH", &path("deployments", "later", &a), &scaled).unwrap();
        wait_until("it is scaled", || {
            deployment("later", &a)["status"]["availableReplicas"].as_u64().unwrap_or(0) == u64::from(replicas)
        });
    };
    scale(0);
    thread::sleep(Duration::from_millis(500));
    scale(1);
    let plan = project.run(&["plan", "-detailed-exitcode"]).code(0).stdout;
    assert!(!plan.contains("stays mounted"), "{plan}");
    // The way back takes the same, and is owed until then, in every checkout.
    for project in [&project, &self::project(&text(&[&a], "actimeo = 30", ""))] {
        let said = project.run(&["destroy", "-auto-approve"]).code(5).stdout;
        assert_contains(&said, &["stays mounted with `actimeo=30` on node-"]);
        assert_eq!(volume(&a)["spec"]["mountOptions"], json!(OPTIONS));
    }
    scale(0);
    wait_until("it is unmounted", || !project.run(&["plan", "-destroy"]).code(0).stdout.contains("stays mounted"));
    project.run(&["destroy", "-auto-approve"]).code(0);
    assert_eq!(volume(&a)["metadata"]["annotations"]["tune/ledger"], Json::Null);
}

/// Somebody's own pod uses the volume: first before the plan, then from the moment in which the program stops.
#[test]
fn a_pod_that_holds_the_share_is_named_and_nothing_stays_stopped() {
    skip_unless!(missing());
    let (a, _) = make("held");
    let configuration = text(&[&a], "actimeo = 30", NOW);
    let project = project(&configuration);
    project.run(&["apply", "-auto-approve"]).code(0);
    // Its consent outlives the block.
    let project = project.file("main.tune.hcl", configuration.split("resource").next().unwrap());
    let pods = "/api/v1/namespaces/held/pods";
    let own = get(cluster(), pods).unwrap()["items"][0].take();
    let debug = json!({ "metadata": { "name": "debug" }, "spec": own["spec"] });
    let remove = || {
        send(cluster(), "DELETE", &format!("{pods}/debug"), &json!({})).unwrap();
        wait_until("it is gone", || get(cluster(), &format!("{pods}/debug")).is_err());
    };
    send(cluster(), "POST", pods, &debug).unwrap();
    assert_contains(&project.run(&["destroy", "-auto-approve"]).code(1).stderr, &["debug` uses the volume"]);
    remove();

    let own = format!("{pods}/{}", own["metadata"]["name"].as_str().unwrap());
    let hold = |by: Json| send(cluster(), "PATCH", &own, &json!({ "metadata": { "finalizers": by } })).unwrap();
    let has = |replicas: u32| deployment("held", &a)["spec"]["replicas"] == replicas;
    hold(json!(["a.example/hold"]));
    thread::scope(|scope| {
        let run = scope.spawn(|| project.run(&["destroy", "-auto-approve"]).code(3).stdout);
        wait_until("it is stopped", || has(0));
        send(cluster(), "POST", pods, &debug).unwrap();
        wait_until("it is started", || has(1));
        remove();
        hold(Json::Null);
        assert_contains(&run.join().unwrap(), &["debug` keeps the share mounted"]);
    });
    assert_eq!(deployment("held", &a)["status"]["availableReplicas"], 1);
}

/// The server does not speak this version, so the first pod stays in ContainerCreating.
#[test]
fn a_share_that_cannot_be_mounted_is_mounted_as_before() {
    skip_unless!(missing());
    let (a, b) = make("refused");
    let before = volume(&a)["spec"].clone();
    let project = project(&text(&[&a, &b], "vers = \"2.1\"", NOW));
    let said = project.run(&["apply", "-auto-approve"]).code(3).stdout;
    assert_contains(&said, &["Operation not supported"]);
    assert_eq!(volume(&a)["spec"], before);
    for name in [&a, &b] {
        assert_eq!(deployment("refused", name)["status"]["availableReplicas"], 1);
    }
    // Nothing is owed for it.
    assert_contains(&project.run(&["plan", "-destroy"]).code(0).stdout, &["Nothing is recorded"]);
}

/// Whoever was stopped starts again with the next command, even if `tune` was killed.
#[test]
fn what_a_killed_run_has_stopped_starts_with_the_next() {
    skip_unless!(missing());
    let (a, _) = make("killed");
    let project = project(&text(&[&a], "cache = \"none\"", NOW));
    let mut run = Command::new(env!("CARGO_BIN_EXE_tune"));
    run.args(["apply", "-auto-approve"]).current_dir(project.path()).env("KUBECONFIG", cluster().kubeconfig(ADMIN));
    let mut run = run.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
    wait_until("it is stopped", || deployment("killed", &a)["spec"]["replicas"] == 0);
    run.kill().unwrap();
    run.wait().unwrap();
    project.run(&["apply", "-auto-approve"]).code(0);
    assert_eq!(deployment("killed", &a)["spec"]["replicas"], 1);
    assert_eq!(deployment("killed", &a)["metadata"]["annotations"]["tune/stopped"], Json::Null);
    assert!(mounted("killed", &a).contains("cache=none"));
}

#[test]
fn row_4_20_words_are_counted_in_the_log_of_every_pod() {
    skip_unless!(missing());
    let (a, _) = make("logs");
    let text = format!(
        "provider \"kubernetes\" {{}}\n\ndata \"kubernetes_workload\" \"a\" {{\n  kind      = \"Deployment\"\n  namespace = \"logs\"\n  \
         name      = \"{a}\"\n  log       = \"input/output error\"\n}}\n\noutput \"logged\" {{\n  value = data.kubernetes_workload.a.logged\n}}\n"
    );
    let project = project(&text);
    project.run(&["apply", "-auto-approve"]).code(0);
    assert_eq!(project.run(&["output", "-json", "logged"]).code(0).stdout.trim(), "1");
}

/// The whole example, with Talos nodes beside the cluster. It has a cluster of its own, because it takes every volume there.
#[test]
fn row_4_21_one_command_takes_all_of_it_back() {
    skip_unless!(missing());
    let home = make_home().unwrap();
    wait_until("Cilium and the media programs run", || {
        let agents = get(&home, &path("daemonsets", "kube-system", "cilium")).unwrap();
        let is_up = |name| get(&home, &path("deployments", "media", name)).unwrap()["status"]["availableReplicas"] == 1;
        agents["status"]["numberAvailable"] == 3 && ["radarr", "sabnzbd"].into_iter().all(is_up)
    });
    let nodes = Nodes::pretended(Release::V14, 3, 1);
    let example = root().join("examples/talos-cilium-smb/talos-cilium-smb.tune.hcl");
    let project = nodes.project(&fs::read_to_string(example).unwrap());
    let project = project.variable("KUBECONFIG", home.kubeconfig(ADMIN).to_str().unwrap());
    let volumes = || get(&home, "/api/v1/persistentvolumes").unwrap()["items"].as_array().unwrap().clone();
    let state = || {
        let cilium = get(&home, "/api/v1/namespaces/kube-system/configmaps/cilium-config").unwrap();
        (cilium["data"].clone(), volumes().iter().map(own).collect::<Vec<_>>())
    };
    let before = state();
    let said = project.run(&["apply", "-auto-approve"]).code(0).stdout;
    assert_contains(&said, &["smb_volume.media[\"radarr-media-smb\"]", "sysctl.nas[\"cp1\"]", "cilium_maps.home"]);
    assert_ne!(state(), before);
    project.run(&["plan", "-detailed-exitcode"]).code(0);
    project.run(&["destroy", "-auto-approve"]).code(0);
    assert_eq!(state(), before);
}
