//! Workloads of Kubernetes: the real binary against a real API server, with the real controllers and scheduler. Its pods are
//! empty.

use std::fs;
use std::process::Stdio;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use serde_json::{Value as Json, json};

use tune_lab::kubernetes::{ADMIN, Cluster, SOMEBODY, get, make_etcd, make_kind, missing, send};
use tune_testkit::skip_unless;

use crate::support::{Project, root};

/// How long controllers may take for what they do by themselves.
const SOON: Duration = Duration::from_mins(2);

/// Returns the cluster of all tests, which ends with the process. Each test has a namespace of its own.
pub(crate) fn cluster() -> &'static Cluster {
    static CLUSTER: Mutex<Option<&'static Cluster>> = Mutex::new(None);
    let mut cluster = CLUSTER.lock().unwrap_or_else(PoisonError::into_inner);
    cluster.get_or_insert_with(|| {
        Box::leak(Box::new(Cluster::start(&[("node-1", "16Gi"), ("node-2", "16Gi"), ("node-3", "64Gi")]).unwrap()))
    })
}

pub(crate) fn path(sort: &str, namespace: &str, name: &str) -> String {
    format!("/apis/apps/v1/namespaces/{namespace}/{sort}/{name}")
}

/// Returns what of an object is its own: no counters, and no names of who wrote it.
pub(crate) fn own(object: &Json) -> Json {
    json!({ "annotations": object["metadata"]["annotations"], "spec": object["spec"] })
}

pub(crate) fn wait_until(what: &str, condition: impl Fn() -> bool) {
    let start = Instant::now();
    while !condition() {
        assert!(start.elapsed() < SOON, "not within {SOON:?}: {what}");
        thread::sleep(Duration::from_millis(100));
    }
}

/// Makes a namespace with a Deployment of two pods.
pub(crate) fn make_web(namespace: &str, marks: &Json) {
    let cluster = cluster();
    send(cluster, "POST", "/api/v1/namespaces", &json!({ "metadata": { "name": namespace } })).unwrap();
    let labels = json!({ "app": "web" });
    let container = json!({
        "name": "web", "image": "web", "args": ["--workers", "2"], "env": [{ "name": "LEVEL", "value": "info" }],
        "resources": { "requests": { "cpu": "0.1" } },
    });
    let mut deployment = json!({
        "metadata": { "name": "web" },
        "spec": {
            "replicas": 2,
            "selector": { "matchLabels": labels },
            "template": { "metadata": { "labels": labels }, "spec": { "containers": [container] } },
        },
    });
    for (name, value) in marks.as_object().unwrap() {
        deployment["metadata"][name] = value.clone();
    }
    // Their pods count as ready as soon as they tell so; a test need not wait for more.
    deployment["spec"]["template"]["spec"]["readinessGates"] = json!([]);
    deployment["spec"]["template"]["spec"]["containers"][0]["readinessProbe"] =
        json!({ "exec": { "command": ["true"] } });
    send(cluster, "POST", &format!("/apis/apps/v1/namespaces/{namespace}/deployments"), &deployment).unwrap();
    wait_until("the Deployment has its pods", || {
        get(cluster, &path("deployments", namespace, "web")).unwrap()["status"]["availableReplicas"] == 2
    });
}

pub(crate) fn project(text: &str) -> Project {
    Project::new(text).variable("KUBECONFIG", cluster().kubeconfig(ADMIN).to_str().unwrap())
}

pub(crate) fn web(namespace: &str, settings: &str) -> String {
    format!(
        "tune {{\n  name = \"{namespace}\"\n}}\n\nprovider \"kubernetes\" {{}}\n\nresource \"kubernetes_workload\" \"web\" {{\n  kind      = \"Deployment\"\n  \
         namespace = \"{namespace}\"\n  name      = \"web\"\n\n  container \"web\" {{\n    {settings}\n  }}\n}}\n"
    )
}

#[track_caller]
pub(crate) fn assert_contains(text: &str, parts: &[&str]) {
    let words = text.split_whitespace().filter(|word| *word != "│").collect::<Vec<_>>().join(" ");
    for part in parts {
        assert!(words.contains(part), "nothing says `{part}`:\n{text}");
    }
}

/// The whole example: every member runs with the new values, one was replaced after another, and it comes back as it was.
#[test]
fn row_3_23_members_are_replaced_one_after_another_and_put_back() {
    skip_unless!(missing());
    make_etcd(cluster(), "steward-system", 2).unwrap();
    let set = || get(cluster(), &path("statefulsets", "steward-system", "steward-etcd")).unwrap();
    wait_until("the members run", || set()["status"]["availableReplicas"] == 2);
    let before = own(&set());
    let text = fs::read_to_string(root().join("examples/etcd-statefulset/etcd-statefulset.tune.hcl")).unwrap();
    // With a name, nobody else in this cluster takes it for their own.
    let project = project(&format!("tune {{\n  name = \"etcd\"\n}}\n\n{text}"));
    let plan = project.run(&["plan", "-detailed-exitcode"]).code(2).stdout;
    assert_contains(&plan, &["8000 -> 50000", "rolling restart of statefulset/steward-system/steward-etcd"]);
    project.run(&["apply", "-auto-approve"]).code(0);
    let pods = get(cluster(), "/api/v1/namespaces/steward-system/pods").unwrap();
    let pods = pods["items"].as_array().unwrap();
    assert_eq!(pods.len(), 2);
    for pod in pods {
        let container = &pod["spec"]["containers"][0];
        assert_eq!(container["resources"]["requests"], json!({ "cpu": "500m", "memory": "512Mi" }));
        assert_eq!(container["command"][3], "--snapshot-count=50000");
    }
    // Nothing tells when a member is ready, so the second waited until the first had run for a while.
    let mut starts: Vec<jiff::Timestamp> =
        pods.iter().map(|pod| pod["status"]["startTime"].as_str().unwrap().parse().unwrap()).collect();
    starts.sort();
    assert!(starts[1].duration_since(starts[0]).as_secs() >= 28, "{starts:?}");
    assert_eq!(set()["spec"]["minReadySeconds"], Json::Null);
    project.run(&["plan", "-detailed-exitcode"]).code(0);
    project.run(&["destroy", "-auto-approve"]).code(0);
    assert_eq!(own(&set()), before);
}

#[test]
fn arguments_and_variables_change_and_come_back_and_another_checkout_can_do_it() {
    skip_unless!(missing());
    make_web("loss", &json!({}));
    let deployment = || get(cluster(), &path("deployments", "loss", "web")).unwrap();
    let before = own(&deployment());
    let text =
        web("loss", "args = { \"--workers\" = 4, \"--debug\" = true }\n    env  = { LEVEL = \"warn\", NEW = 1 }");
    project(&text).run(&["apply", "-auto-approve"]).code(0);
    let container = deployment()["spec"]["template"]["spec"]["containers"][0].clone();
    assert_eq!(container["args"], json!(["--workers", "4", "--debug=true"]));
    assert_eq!(container["env"], json!([{ "name": "LEVEL", "value": "warn" }, { "name": "NEW", "value": "1" }]));
    // The state is lost; the object itself says what was there.
    let other = project(&text);
    other.run(&["destroy", "-auto-approve"]).code(0);
    let mut after = own(&deployment());
    let mut before = before;
    for object in [&mut after, &mut before] {
        object["annotations"].as_object_mut().unwrap().remove("deployment.kubernetes.io/revision");
    }
    assert_eq!(after, before);
}

#[test]
fn pods_that_do_not_start_are_not_all_replaced_and_the_old_values_come_back() {
    skip_unless!(missing());
    make_web("crash", &json!({}));
    let deployment = || get(cluster(), &path("deployments", "crash", "web")).unwrap();
    let said =
        project(&web("crash", "env = { FAILS = \"CrashLoopBackOff\" }")).run(&["apply", "-auto-approve"]).code(3);
    assert_contains(&said.stdout, &["CrashLoopBackOff"]);
    assert_eq!(
        deployment()["spec"]["template"]["spec"]["containers"][0]["env"],
        json!([{ "name": "LEVEL", "value": "info" }])
    );
    assert!(deployment()["status"]["availableReplicas"].as_i64().unwrap() >= 1);
}

/// A StatefulSet waits for a broken pod for ever, even if the next one would be good.
#[test]
fn a_member_that_does_not_start_makes_room_for_its_old_values() {
    skip_unless!(missing());
    make_etcd(cluster(), "stuck", 2).unwrap();
    let set = || get(cluster(), &path("statefulsets", "stuck", "steward-etcd")).unwrap();
    wait_until("the members run", || set()["status"]["availableReplicas"] == 2);
    let before = own(&set());
    let text = web("stuck", "env = { FAILS = \"CrashLoopBackOff\" }").replace("Deployment", "StatefulSet");
    let text = text.replace("\"web\"\n\n", "\"steward-etcd\"\n\n").replace("container \"web\"", "container \"etcd\"");
    let said = project(&text).run(&["apply", "-auto-approve"]).code(3);
    assert_contains(&said.stdout, &["everything is as it was before"]);
    assert_eq!(set()["status"]["availableReplicas"], 2);
    assert_eq!(own(&set())["spec"], before["spec"]);
}

#[test]
fn row_3_22_who_else_writes_the_object_is_asked_first() {
    skip_unless!(missing());
    make_web(
        "owned",
        &json!({ "annotations": { "meta.helm.sh/release-name": "web", "meta.helm.sh/release-namespace": "owned" } }),
    );
    let text = web("owned", "requests = { cpu = \"200m\" }");
    let refused = project(&text).run(&["plan"]).code(1);
    assert_contains(&refused.stderr, &["Helm makes it as the release `owned/web`", "accept = [\"owner\"]"]);
    let patch = project(&text).run(&["render", "kubernetes_workload.web"]).code(0).stdout;
    assert_contains(&patch, &["kind: Deployment", "resources: {\"requests\":{\"cpu\":\"200m\"}}"]);
    let accepted = text.replace("  container", "  lifecycle {\n    accept = [\"owner\"]\n  }\n\n  container");
    let project = project(&accepted);
    project.run(&["apply", "-auto-approve"]).code(0);
    // It was accepted, so nobody is asked again when it goes.
    project.run(&["destroy", "-auto-approve"]).code(0);
    let requests =
        &get(cluster(), &path("deployments", "owned", "web")).unwrap()["spec"]["template"]["spec"]["containers"][0];
    assert_eq!(requests["resources"]["requests"]["cpu"], "100m");
}

#[test]
fn what_is_missing_is_named() {
    skip_unless!(missing());
    make_web("rights", &json!({}));
    let text = web("rights", "requests = { cpu = \"200m\" }");
    let somebody = Project::new(&text).variable("KUBECONFIG", cluster().kubeconfig(SOMEBODY).to_str().unwrap());
    // What cannot be read is left out of a plan.
    let said = |project: &Project| {
        let said = project.run(&["plan"]).code(0);
        said.stdout + &said.stderr
    };
    let refused = said(&somebody);
    assert_contains(&refused, &["cannot get resource \"deployments\"", "resources: [deployments], verbs: [get]"]);
    let gone = said(&project(&text.replace("name      = \"web\"", "name      = \"wep\"")));
    assert_contains(&gone, &["the cluster has no Deployment `wep` in the namespace `rights`"]);
    let wrong = said(&project(&text.replace("container \"web\"", "container \"wep\"")));
    assert_contains(&wrong, &["has no container `wep`", "write one of `web`"]);
    let nowhere = Project::new(&text).run(&["plan"]).code(1).stderr;
    assert_contains(&nowhere, &["tune::kubernetes::no_kubeconfig", ".kube/config"]);
}

#[test]
fn what_is_given_up_belongs_to_nobody() {
    skip_unless!(missing());
    make_web("given-up", &json!({}));
    let own = project(&web("given-up", "requests = { cpu = \"200m\" }"));
    own.run(&["apply", "-auto-approve"]).code(0);
    own.run(&["state", "rm", "kubernetes_workload.web"]).code(0);
    let object = get(cluster(), &path("deployments", "given-up", "web")).unwrap();
    assert!(object["metadata"]["annotations"]["tune/ledger"].is_null(), "{}", object["metadata"]["annotations"]);
    let requests = &object["spec"]["template"]["spec"]["containers"][0]["resources"]["requests"];
    assert_eq!(requests["cpu"], "200m");
}

#[test]
fn a_workload_that_goes_in_the_middle_is_not_waited_for() {
    skip_unless!(missing());
    make_web("gone", &json!({}));
    let own = project(&web("gone", "requests = { cpu = \"200m\" }"));
    let place = path("deployments", "gone", "web");
    let somebody = Controller::start(move || {
        let object = get(cluster(), &place).unwrap_or_default();
        if object["spec"]["template"]["spec"]["containers"][0]["resources"]["requests"]["cpu"] == "200m" {
            let _ = send(cluster(), "DELETE", &place, &json!({}));
        }
    });
    let failed = own.run(&["apply", "-auto-approve"]).code(4);
    assert_contains(&failed.stdout, &["deployment/gone/web failed: `kubernetes`: deployments.apps \"web\" not found"]);
    drop(somebody);
    let left = own.run(&["destroy", "-auto-approve"]).code(0);
    assert_contains(&left.stdout, &["the cluster has no Deployment `web`", "It is forgotten"]);
}

/// Nobody could wait for these pods: the way back must not either.
#[test]
fn a_killed_apply_whose_pods_cannot_start_is_put_back() {
    skip_unless!(missing());
    make_web("killed-apply", &json!({}));
    let stored = || get(cluster(), &path("deployments", "killed-apply", "web")).unwrap();
    let patience = json!({ "spec": { "progressDeadlineSeconds": 3600 } });
    send(cluster(), "PATCH", &path("deployments", "killed-apply", "web"), &patience).unwrap();
    let quota = json!({ "metadata": { "name": "none" }, "spec": { "hard": { "pods": "0" } } });
    send(cluster(), "POST", "/api/v1/namespaces/killed-apply/resourcequotas", &quota).unwrap();
    let before = own(&stored());
    let project = project(&web("killed-apply", "args = { \"--workers\" = 4 }"));
    let mut run = project.command();
    let mut run = run.args(["apply", "-auto-approve"]).stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
    wait_until("it is written", || own(&stored()) != before);
    run.kill().unwrap();
    run.wait().unwrap();
    project.run(&["destroy", "-auto-approve"]).code(0);
    assert_eq!(own(&stored())["spec"], before["spec"]);
}

/// A list shows what each object carries. So what somebody else manages costs no request for each, and no right to read it.
#[test]
fn what_others_manage_is_known_from_lists() {
    skip_unless!(missing());
    make_web("listed", &json!({}));
    let text = web("listed", "requests = { cpu = \"200m\" }");
    let own = project(&text);
    own.run(&["apply", "-auto-approve"]).code(0);
    let role = json!({
        "metadata": { "name": "lists" },
        "rules": [{ "apiGroups": ["apps"], "resources": ["deployments"], "verbs": ["list"] }],
    });
    let binding = json!({
        "metadata": { "name": "lists" },
        "roleRef": { "apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "lists" },
        "subjects": [{ "apiGroup": "rbac.authorization.k8s.io", "kind": "User", "name": SOMEBODY }],
    });
    for (sort, object) in [("clusterroles", &role), ("clusterrolebindings", &binding)] {
        send(cluster(), "POST", &format!("/apis/rbac.authorization.k8s.io/v1/{sort}"), object).unwrap();
    }
    let other = Project::new(&text).variable("KUBECONFIG", cluster().kubeconfig(SOMEBODY).to_str().unwrap());
    let said = other.run(&["plan", "-destroy"]).code(0);
    assert_contains(&said.stdout, &["? web requests cpu", "cannot get resource \"deployments\""]);
    own.run(&["destroy", "-auto-approve"]).code(0);
}

/// Does something again and again, as controllers do, until it is dropped.
struct Controller {
    is_over: Arc<AtomicBool>,
    thread: Option<thread::JoinHandle<()>>,
}

impl Controller {
    fn start(step: impl Fn() + Send + 'static) -> Self {
        let is_over = Arc::new(AtomicBool::new(false));
        let seen = Arc::clone(&is_over);
        let work = move || {
            while !seen.load(Ordering::Relaxed) {
                step();
                thread::sleep(Duration::from_millis(100));
            }
        };
        Self { is_over, thread: Some(thread::spawn(work)) }
    }
}

impl Drop for Controller {
    fn drop(&mut self) {
        self.is_over.store(true, Ordering::Relaxed);
        let _ = self.thread.take().map(thread::JoinHandle::join);
    }
}

/// Flux writes its own values every moment, unless the object says that it is to be left alone.
#[test]
fn flux_leaves_alone_what_is_managed_and_comes_back_after_it() {
    skip_unless!(missing());
    let label = |name: &str| format!("kustomize.toolkit.fluxcd.io/{name}");
    make_web("flux", &json!({ "labels": { label("name"): "apps", label("namespace"): "flux-system" } }));
    let deployment = || get(cluster(), &path("deployments", "flux", "web")).unwrap();
    let cpu =
        |object: &Json| object["spec"]["template"]["spec"]["containers"][0]["resources"]["requests"]["cpu"].clone();
    let _flux = Controller::start(move || {
        let now = get(cluster(), &path("deployments", "flux", "web")).unwrap();
        let is_left_alone = now["metadata"]["annotations"][label("reconcile")] == "disabled";
        if !is_left_alone && cpu(&now) != "100m" {
            let own = json!([{ "name": "web", "resources": { "requests": { "cpu": "100m" } } }]);
            let mut containers = now["spec"]["template"]["spec"]["containers"].clone();
            containers[0]["resources"] = own[0]["resources"].clone();
            let wanted = json!({ "spec": { "template": { "spec": { "containers": containers } } } });
            let _ = send(cluster(), "PATCH", &path("deployments", "flux", "web"), &wanted);
        }
    });
    let text =
        web("flux", "requests = { cpu = \"200m\" }").replace("  container", "  owner     = \"suspend\"\n\n  container");
    let project = project(&text);
    project.run(&["apply", "-auto-approve"]).code(0);
    thread::sleep(Duration::from_secs(1));
    assert_eq!(cpu(&deployment()), "200m");
    assert_contains(&project.run(&["plan", "-detailed-exitcode"]).code(0).stdout, &["Flux does not write this object"]);
    project.run(&["destroy", "-auto-approve"]).code(0);
    let after = deployment();
    assert_eq!((cpu(&after), &after["metadata"]["annotations"][label("reconcile")]), (json!("100m"), &Json::Null));
}

/// An operator makes a Deployment of a tenant control plane, and corrects whatever else writes that.
#[test]
fn row_3_7_the_operator_brings_it_to_the_pods() {
    skip_unless!(missing());
    make_kind(cluster(), "steward.example", "v1alpha1", "TenantControlPlane").unwrap();
    send(cluster(), "POST", "/api/v1/namespaces", &json!({ "metadata": { "name": "tenants" } })).unwrap();
    let all = "/apis/steward.example/v1alpha1/namespaces/tenants/tenantcontrolplanes";
    let tenant = json!({
        "apiVersion": "steward.example/v1alpha1", "kind": "TenantControlPlane", "metadata": { "name": "a" },
        "spec": { "controlPlane": { "deployment": { "replicas": 1 } } },
    });
    send(cluster(), "POST", all, &tenant).unwrap();
    let stored = move || get(cluster(), &format!("{all}/a")).unwrap();
    let before = own(&stored());
    let deployment = || path("deployments", "tenants", "a");
    let _operator = Controller::start(move || {
        let tenant = stored();
        let wanted = &tenant["spec"]["controlPlane"]["deployment"]["resources"]["apiServer"];
        let wanted = if wanted.is_null() { json!({}) } else { wanted.clone() };
        let labels = json!({ "app": "a" });
        let container = json!({ "name": "kube-apiserver", "image": "x", "resources": wanted });
        let owner = json!([{
            "apiVersion": "steward.example/v1alpha1", "kind": "TenantControlPlane", "name": "a", "controller": true,
            "uid": tenant["metadata"]["uid"],
        }]);
        let made = json!({
            "metadata": { "name": "a", "ownerReferences": owner },
            "spec": {
                "selector": { "matchLabels": labels },
                "template": { "metadata": { "labels": labels }, "spec": { "containers": [container] } },
            },
        });
        match get(cluster(), &deployment()) {
            Err(_) => drop(send(cluster(), "POST", "/apis/apps/v1/namespaces/tenants/deployments", &made)),
            Ok(now) if now["spec"]["template"]["spec"]["containers"][0]["resources"] != wanted => {
                let _ = send(cluster(), "PATCH", &deployment(), &json!({ "spec": made["spec"] }));
            }
            Ok(_) => {}
        }
    });
    wait_until("the operator has made the Deployment", || {
        get(cluster(), &deployment()).is_ok_and(|it| it["status"]["availableReplicas"] == 1)
    });
    let text = r#"tune {
  name = "tenants"
}

provider "kubernetes" {}

resource "kubernetes_workload" "tenant" {
  api_version = "steward.example/v1alpha1"
  kind        = "TenantControlPlane"
  namespace   = "tenants"
  name        = "a"

  fields = {
    "spec.controlPlane.deployment.resources.apiServer.requests.cpu" = "250m"
  }
}
"#;
    let project = project(text);
    project.run(&["apply", "-auto-approve"]).code(0);
    let pods = get(cluster(), "/api/v1/namespaces/tenants/pods").unwrap();
    assert_eq!(pods["items"][0]["spec"]["containers"][0]["resources"]["requests"]["cpu"], "250m");
    project.run(&["plan", "-detailed-exitcode"]).code(0);
    project.run(&["destroy", "-auto-approve"]).code(0);
    assert_eq!(own(&stored()), before);
    let gone = text.replace("steward.example/v1alpha1", "other.example/v1");
    let said = self::project(&gone).run(&["plan"]).code(0).stdout;
    assert_contains(&said, &["the cluster knows no kind `TenantControlPlane` in `other.example/v1`"]);
}

#[test]
fn an_object_without_room_for_its_ledger_is_left_alone() {
    skip_unless!(missing());
    make_web("full", &json!({ "annotations": { "notes": "x".repeat(262_000) } }));
    let deployment = || get(cluster(), &path("deployments", "full", "web")).unwrap();
    let before = own(&deployment());
    let said = project(&web("full", "requests = { cpu = \"200m\" }")).run(&["apply", "-auto-approve"]).code(3);
    assert_contains(&said.stdout, &["Too long: may not be more than 262144 bytes"]);
    assert_eq!(own(&deployment()), before);
}

/// The members go on to restart one after another while nobody can be asked.
#[test]
fn the_api_server_may_restart_in_the_middle() {
    skip_unless!(missing());
    let cluster = Cluster::start(&[("node-1", "16Gi")]).unwrap();
    make_etcd(&cluster, "steward-system", 2).unwrap();
    let set = || get(&cluster, &path("statefulsets", "steward-system", "steward-etcd"));
    wait_until("the members run", || set().unwrap()["status"]["availableReplicas"] == 2);
    let text = fs::read_to_string(root().join("examples/etcd-statefulset/etcd-statefulset.tune.hcl")).unwrap();
    let project = Project::new(&text).variable("KUBECONFIG", cluster.kubeconfig(ADMIN).to_str().unwrap());
    thread::scope(|scope| {
        scope.spawn(|| {
            wait_until("a member is replaced", || set().is_ok_and(|set| set["status"]["updatedReplicas"] == 1));
            cluster.restart_server();
        });
        project.run(&["apply", "-auto-approve"]).code(0);
    });
    assert_eq!(set().unwrap()["status"]["updatedReplicas"], 2);
    project.run(&["plan", "-detailed-exitcode"]).code(0);
}
