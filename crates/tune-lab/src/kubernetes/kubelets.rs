//! Stand-ins for kubelets: they keep their nodes registered, and their pods become ready and go as pods do.
//!
//! A container fails on purpose where its environment has the variable `FAILS`: its value is the reason that is shown, such as
//! `CrashLoopBackOff`.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::pin::pin;
use std::time::Duration;
use std::{io, mem};

use futures_util::StreamExt as _;
use kube::api::{WatchEvent, WatchParams};
use kube::config::{KubeConfigOptions, Kubeconfig};
use kube::core::Request;
use kube::{Client, Config};
use serde_json::{Value as Json, json};
use tokio::time::error::Elapsed;
use tokio::time::{Instant, sleep, timeout};

use super::{agent, shares};

const LEASES: &str = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases";
/// How soon something is tried again.
const TICK: Duration = Duration::from_millis(100);
/// How long the server may take for an answer. The nodes must not be lost meanwhile.
const ANSWER: Duration = Duration::from_secs(15);
/// How often a node says that it lives, and how long a list of pods counts where nothing is heard.
const HEARTBEAT: Duration = Duration::from_secs(10);

/// Returns a client with the login of a kubeconfig.
pub(super) async fn client(kubeconfig: &Path) -> io::Result<Client> {
    let file = Kubeconfig::read_from(kubeconfig).map_err(io::Error::other)?;
    let config = Config::from_custom_kubeconfig(file, &KubeConfigOptions::default()).await.map_err(io::Error::other)?;
    Client::try_from(config).map_err(io::Error::other)
}

pub(super) async fn ask(client: &Client, method: &str, path: &str, body: Option<&Json>) -> Result<Json, kube::Error> {
    let (method, content) = match method {
        "APPLY" => ("PATCH", "application/apply-patch+yaml"),
        "PATCH" => (method, "application/merge-patch+json"),
        _ => (method, "application/json"),
    };
    let request = http::Request::builder().method(method).uri(path).header("content-type", content);
    let request = request.body(body.map(Json::to_string).unwrap_or_default().into_bytes());
    let answer = client.request(request.map_err(kube::Error::HttpError)?);
    let late = |late: Elapsed| kube::Error::Service(late.into());
    timeout(ANSWER, answer).await.map_err(late)?
}

/// Makes one request.
pub(super) fn once(kubeconfig: &Path, method: &str, path: &str, body: Option<&Json>) -> io::Result<Json> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(async { ask(&client(kubeconfig).await?, method, path, body).await.map_err(io::Error::other) })
}

/// Waits until an object is there.
pub(super) async fn answers(client: &Client, path: &str, limit: Duration) -> io::Result<()> {
    let until = Instant::now() + limit;
    loop {
        match ask(client, "GET", path, None).await {
            Ok(_) => return Ok(()),
            Err(error) if Instant::now() >= until => return Err(io::Error::other(error)),
            Err(_) => sleep(TICK).await,
        }
    }
}

/// Makes nodes. Commands in their containers are answered at `port`.
pub(super) async fn register(client: &Client, nodes: &[(String, String)], port: u16) -> io::Result<()> {
    for (name, memory) in nodes {
        let size = json!({ "cpu": "4", "memory": memory, "ephemeral-storage": "100Gi", "pods": "110" });
        let node = json!({
            "apiVersion": "v1",
            "kind": "Node",
            "metadata": { "name": name, "labels": { "kubernetes.io/hostname": name, "kubernetes.io/os": "linux" } },
            "status": {
                "capacity": size,
                "allocatable": size,
                "conditions": ready(),
                "addresses": [{ "type": "InternalIP", "address": "127.0.0.1" }],
                "daemonEndpoints": { "kubeletEndpoint": { "Port": port } },
            },
        });
        ask(client, "POST", "/api/v1/nodes", Some(&node)).await.map_err(io::Error::other)?;
        let lease = json!({ "apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": { "name": name } });
        ask(client, "POST", LEASES, Some(&lease)).await.map_err(io::Error::other)?;
        renew(client, name).await;
    }
    Ok(())
}

/// What a node says of itself.
fn ready() -> Json {
    json!([{ "type": "Ready", "status": "True", "reason": "KubeletReady" }])
}

/// Without a fresh lease a node counts as lost after 40 seconds.
async fn renew(client: &Client, node: &str) {
    let spec = json!({ "holderIdentity": node, "leaseDurationSeconds": 40, "renewTime": now(".000000Z") });
    // What fails is done again with the next one.
    let _ = ask(client, "PATCH", &format!("{LEASES}/{node}"), Some(&json!({ "spec": spec }))).await;
}

/// Returns the time as the API server takes it.
fn now(end: &str) -> String {
    jiff::Timestamp::now().strftime(&format!("%Y-%m-%dT%H:%M:%S{end}")).to_string()
}

/// Looks after the pods of the nodes, for ever.
pub(super) async fn run(client: Client, nodes: Vec<String>, folder: PathBuf) {
    let mut heartbeat = Instant::now();
    loop {
        let all = ask(&client, "GET", "/api/v1/pods", None).await.unwrap_or_default();
        let version = all["metadata"]["resourceVersion"].as_str().unwrap_or("0");
        let events = match Request::new("/api/v1/pods").watch(&WatchParams::default(), version) {
            Ok(request) => timeout(ANSWER, client.request_events::<Json>(request)).await,
            Err(error) => Ok(Err(kube::Error::BuildRequest(error))),
        };
        let Ok(Ok(events)) = events else {
            sleep(TICK).await;
            continue;
        };
        let mut events = pin!(events);
        // What is left to do, by the uid of the pod.
        let mut left: BTreeMap<String, Json> =
            all["items"].as_array().into_iter().flatten().map(|pod| (uid(pod), pod.clone())).collect();
        let mut tried = None;
        loop {
            if heartbeat.elapsed() >= HEARTBEAT {
                // Somebody has counted the nodes as lost.
                let is_late = heartbeat.elapsed() >= 3 * HEARTBEAT;
                heartbeat = Instant::now();
                for node in &nodes {
                    renew(&client, node).await;
                    if is_late {
                        let status = json!({ "status": { "conditions": ready() } });
                        let _ = ask(&client, "PATCH", &format!("/api/v1/nodes/{node}/status"), Some(&status)).await;
                    }
                }
            }
            if tried.is_none_or(|tried: Instant| tried.elapsed() >= TICK) {
                for (uid, pod) in mem::take(&mut left) {
                    let is_here =
                        pod["spec"]["nodeName"].as_str().is_some_and(|name| nodes.iter().any(|it| it == name));
                    if is_here && !step(&client, &pod, &folder).await {
                        left.insert(uid, pod);
                    }
                }
                tried = Some(Instant::now());
            }
            let pause = if left.is_empty() { HEARTBEAT } else { TICK };
            match timeout(pause, events.next()).await {
                Err(_) if left.is_empty() => break,
                Err(_) | Ok(Some(Ok(WatchEvent::Bookmark(_)))) => {}
                Ok(Some(Ok(WatchEvent::Added(pod) | WatchEvent::Modified(pod)))) => drop(left.insert(uid(&pod), pod)),
                Ok(Some(Ok(WatchEvent::Deleted(pod)))) => drop(left.remove(&uid(&pod))),
                // It is over, or has missed something.
                Ok(None | Some(Ok(WatchEvent::Error(_)) | Err(_))) => break,
            }
        }
    }
}

fn uid(pod: &Json) -> String {
    pod["metadata"]["uid"].as_str().unwrap_or_default().to_owned()
}

/// Says why a pod cannot start yet. There is one event for each pod, which counts.
async fn refuse(client: &Client, pod: &Json, why: &str) {
    let text = |name: &str| pod["metadata"][name].as_str().unwrap_or_default();
    let (path, name) = (format!("/api/v1/namespaces/{}/events", text("namespace")), format!("{}.mount", text("name")));
    let event = json!({
        "metadata": { "name": name, "namespace": text("namespace") },
        "involvedObject": { "kind": "Pod", "namespace": text("namespace"), "name": text("name"), "uid": text("uid") },
        "type": "Warning", "reason": "FailedMount", "message": format!("MountVolume.MountDevice failed: {why}"), "count": 3,
    });
    let _ = ask(client, "POST", &path, Some(&event)).await;
}

/// Does what a kubelet would do next for a pod. Returns whether it is done; otherwise it must be tried again.
async fn step(client: &Client, pod: &Json, folder: &Path) -> bool {
    let metadata = &pod["metadata"];
    let text = |name: &str| metadata[name].as_str().unwrap_or_default();
    let path = format!("/api/v1/namespaces/{}/pods/{}", text("namespace"), text("name"));
    if metadata["deletionTimestamp"].is_string() {
        shares::unmount(pod, folder);
        let options = json!({ "gracePeriodSeconds": 0, "preconditions": { "uid": metadata["uid"] } });
        // The first request may only shorten its time. It is done when the pod is gone.
        let gone = ask(client, "DELETE", &path, Some(&options)).await;
        return matches!(gone, Err(kube::Error::Api(status)) if status.code == 404);
    }
    // It began before, so it is as it stays.
    if pod["status"]["startTime"].is_string() {
        return true;
    }
    if let Err(why) = shares::mount(client, pod, folder).await {
        refuse(client, pod, &why).await;
        return false;
    }
    let began = now("Z");
    // What is no agent starts in any case.
    let started = agent::start(client, pod, folder).await;
    let containers = pod["spec"]["containers"].as_array().into_iter().flatten().map(|container| {
        let variables = container["env"].as_array().into_iter().flatten();
        let fails = variables.filter(|variable| variable["name"] == "FAILS").find_map(|it| it["value"].as_str());
        let fails = fails.or(started.as_ref().err().map(|_| "CrashLoopBackOff"));
        let state = match fails {
            Some(reason) => json!({ "waiting": { "reason": reason, "message": "back-off 40s restarting failed container" } }),
            None => json!({ "running": { "startedAt": began } }),
        };
        json!({
            "name": container["name"],
            "image": container["image"],
            "imageID": "",
            "ready": fails.is_none(),
            "restartCount": if fails.is_some() { 3 } else { 0 },
            "state": state,
            "lastState": match &started {
                Err(why) => json!({ "terminated": { "exitCode": 1, "reason": "Error", "message": why, "finishedAt": began } }),
                Ok(()) => json!({}),
            },
        })
    });
    let containers: Vec<Json> = containers.collect();
    let is_ready = containers.iter().all(|container| container["ready"] == true);
    let condition = |of: &str, is_so: bool| json!({ "type": of, "status": if is_so { "True" } else { "False" }, "lastTransitionTime": began });
    let scheduled =
        pod["status"]["conditions"].as_array().into_iter().flatten().filter(|it| it["type"] == "PodScheduled");
    let conditions: Vec<Json> = scheduled
        .cloned()
        .chain([condition("Initialized", true), condition("ContainersReady", is_ready), condition("Ready", is_ready)])
        .collect();
    let status = json!({
        "phase": "Running",
        "startTime": began,
        "podIP": "10.244.0.1",
        "podIPs": [{ "ip": "10.244.0.1" }],
        "conditions": conditions,
        "containerStatuses": containers,
    });
    match ask(client, "PATCH", &format!("{path}/status"), Some(&json!({ "status": status }))).await {
        Err(kube::Error::Api(status)) => status.code == 404,
        done => done.is_ok(),
    }
}
