//! A Kubernetes cluster on this machine: the real API server, controllers and scheduler over a real etcd. Only the kubelets are
//! stand-ins, so nothing runs in the pods.

mod agent;
mod certificates;
mod cilium;
mod containers;
mod kubelets;
mod shares;

use std::env;
use std::fs::{self, File};
use std::io;
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc;
use std::thread;
use std::time::Duration;

use serde_json::{Value as Json, json};
use tempfile::TempDir;

pub use self::cilium::{make_cilium, make_kind};
pub use self::shares::{make_driver, make_media, mounts};

/// The programs that it is made of.
const PROGRAMS: [&str; 4] = ["etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"];
/// The place of the API server among the programs that were started.
const SERVER: usize = 1;
/// How long the API server may take to start on a busy machine.
const START: Duration = Duration::from_mins(3);
/// The user who may do everything.
pub const ADMIN: &str = "admin";
/// The user who may do only what RBAC objects allow.
pub const SOMEBODY: &str = "somebody";

/// A cluster, which ends with this value or with the process.
#[derive(Debug)]
pub struct Cluster {
    folder: TempDir,
    /// Ends the keeper, and with it every program.
    keeper: Option<(mpsc::Sender<Restart>, thread::JoinHandle<()>)>,
}

/// Has the API server stop and start again.
#[derive(Debug)]
struct Restart;

/// Returns which program the cluster lacks here, as a phrase.
pub fn missing() -> Result<(), String> {
    let path = env::var_os("PATH").unwrap_or_default();
    let is_there = |program: &&str| env::split_paths(&path).any(|folder| folder.join(program).is_file());
    match PROGRAMS.iter().find(|program| !is_there(program)) {
        Some(program) if *program == "etcd" => Err("`etcd` is not on PATH; Debian has it in `etcd-server`".to_owned()),
        Some(program) => Err(format!("`{program}` is not on PATH; conda-forge has it in `kubernetes-server`")),
        None => Ok(()),
    }
}

impl Cluster {
    /// Starts a cluster and returns when it takes pods. Its nodes have 4 processors, and each the memory that stands behind its
    /// name: `16Gi`.
    pub fn start(nodes: &[(&str, &str)]) -> io::Result<Self> {
        let folder = tempfile::tempdir()?;
        certificates::write(folder.path())?;
        let port = free_port()?;
        for user in [ADMIN, SOMEBODY] {
            kubeconfig(folder.path(), user, port)?;
        }
        let tokens = format!("{ADMIN}-token,{ADMIN},1,\"system:masters\"\n{SOMEBODY}-token,{SOMEBODY},2\n");
        fs::write(folder.path().join("tokens.csv"), tokens)?;
        let (said, started) = mpsc::channel();
        let (stop, stopped) = mpsc::channel();
        let path = folder.path().to_owned();
        let nodes = nodes.iter().map(|(name, memory)| ((*name).to_owned(), (*memory).to_owned())).collect();
        // The programs end with the thread that started them, so it is one that stays.
        let keeper = thread::spawn(move || keep(&path, port, nodes, &said, &stopped));
        let cluster = Self { folder, keeper: Some((stop, keeper)) };
        started.recv().map_err(io::Error::other)??;
        Ok(cluster)
    }

    /// Stops the API server and starts it again. It is away for some seconds from when this returns.
    pub fn restart_server(&self) {
        if let Some((keeper, _)) = &self.keeper {
            let _ = keeper.send(Restart);
        }
    }

    /// Returns the kubeconfig of a user.
    pub fn kubeconfig(&self, user: &str) -> PathBuf {
        self.folder.path().join(format!("{user}.kubeconfig"))
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        if let Some((stop, keeper)) = self.keeper.take() {
            drop(stop);
            let _ = keeper.join();
        }
    }
}

/// Returns a port that nothing listens on.
fn free_port() -> io::Result<u16> {
    Ok(TcpListener::bind(("127.0.0.1", 0))?.local_addr()?.port())
}

fn kubeconfig(folder: &Path, user: &str, port: u16) -> io::Result<()> {
    let config = json!({
        "apiVersion": "v1",
        "kind": "Config",
        "current-context": "lab",
        "contexts": [{ "name": "lab", "context": { "cluster": "lab", "user": user } }],
        "clusters": [{ "name": "lab", "cluster": {
            "server": format!("https://127.0.0.1:{port}"),
            "certificate-authority": folder.join("ca.crt"),
        } }],
        "users": [{ "name": user, "user": { "token": format!("{user}-token") } }],
    });
    fs::write(folder.join(format!("{user}.kubeconfig")), config.to_string())
}

/// Starts everything, tells how that went, and ends everything when nobody wants it any more.
fn keep(
    folder: &Path,
    port: u16,
    nodes: Vec<(String, String)>,
    said: &mpsc::Sender<io::Result<()>>,
    orders: &mpsc::Receiver<Restart>,
) {
    let (mut children, mut etcd) = (Vec::new(), String::new());
    let runtime = tokio::runtime::Runtime::new();
    let started = runtime.and_then(|runtime| {
        let mut programs = Programs { folder, children: &mut children };
        etcd = programs.start_etcd()?;
        programs.start_server(&etcd, port)?;
        let client = runtime.block_on(kubelets::client(&folder.join("admin.kubeconfig")))?;
        runtime.block_on(kubelets::answers(&client, "/api/v1/namespaces/default", START))?;
        programs.start_controllers()?;
        // The account that pods run as.
        runtime.block_on(kubelets::answers(&client, "/api/v1/namespaces/default/serviceaccounts/default", START))?;
        let port = runtime.block_on(containers::serve(folder))?;
        runtime.block_on(kubelets::register(&client, &nodes, port))?;
        let nodes = nodes.into_iter().map(|(name, _)| name).collect();
        runtime.spawn(kubelets::run(client, nodes, folder.to_owned()));
        Ok(runtime)
    });
    let runtime = match started {
        Ok(runtime) => Some(runtime),
        Err(error) => {
            let _ = said.send(Err(io::Error::other(format!("{error}\n{}", logs(folder)))));
            None
        }
    };
    if runtime.is_some() && said.send(Ok(())).is_ok() {
        while let Ok(Restart) = orders.recv() {
            let server = &mut children[SERVER];
            let _ = server.kill();
            let _ = server.wait();
            // Whoever waits for it says that it is away.
            let _ = Programs { folder, children: &mut children }.start_server(&etcd, port);
            let last = children.len() - 1;
            children.swap(SERVER, last);
        }
    }
    for child in children.iter_mut().rev() {
        let _ = child.kill();
        let _ = child.wait();
    }
}

/// Returns the end of what each program said.
fn logs(folder: &Path) -> String {
    let log = |program: &&str| {
        let text = fs::read_to_string(folder.join(format!("{program}.log"))).ok()?;
        let lines: Vec<&str> = text.lines().collect();
        Some(format!("{program}: {}", lines[lines.len().saturating_sub(5)..].join("\n")))
    };
    PROGRAMS.iter().filter_map(log).collect::<Vec<_>>().join("\n")
}

/// The programs of a cluster, with their files in one folder.
struct Programs<'a> {
    folder: &'a Path,
    children: &'a mut Vec<Child>,
}

impl Programs<'_> {
    fn run(&mut self, program: &str, arguments: &[&str]) -> io::Result<()> {
        let log = File::create(self.folder.join(format!("{program}.log")))?;
        // Whatever becomes of this process, nothing is left behind.
        let mut command = Command::new("setpriv");
        command.args(["--pdeathsig", "KILL", program]).args(arguments).current_dir(self.folder);
        self.children.push(command.stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log).spawn()?);
        Ok(())
    }

    /// Starts etcd and returns where it answers.
    fn start_etcd(&mut self) -> io::Result<String> {
        let (client, peer) = (free_port()?, free_port()?);
        let (client, peer) = (format!("http://127.0.0.1:{client}"), format!("http://127.0.0.1:{peer}"));
        let of_etcd = [
            "--name=lab".to_owned(),
            "--data-dir=etcd".to_owned(),
            "--unsafe-no-fsync".to_owned(),
            format!("--listen-client-urls={client}"),
            format!("--advertise-client-urls={client}"),
            format!("--listen-peer-urls={peer}"),
            format!("--initial-advertise-peer-urls={peer}"),
            format!("--initial-cluster=lab={peer}"),
        ];
        self.run("etcd", &of_etcd.each_ref().map(String::as_str))?;
        Ok(client)
    }

    fn start_server(&mut self, etcd: &str, port: u16) -> io::Result<()> {
        let arguments = [
            &format!("--etcd-servers={etcd}"),
            &format!("--secure-port={port}"),
            "--bind-address=127.0.0.1",
            "--advertise-address=127.0.0.1",
            "--endpoint-reconciler-type=none",
            "--tls-cert-file=server.crt",
            "--tls-private-key-file=server.key",
            "--client-ca-file=ca.crt",
            "--token-auth-file=tokens.csv",
            "--authorization-mode=RBAC",
            "--service-account-issuer=https://lab",
            "--service-account-signing-key-file=accounts.key",
            "--service-account-key-file=accounts.pub",
            "--service-cluster-ip-range=10.96.0.0/16",
            // The stand-ins for kubelets speak WebSocket, and not what came before it.
            "--feature-gates=TranslateStreamCloseWebsocketRequests=false",
        ];
        self.run("kube-apiserver", &arguments)
    }

    fn start_controllers(&mut self) -> io::Result<()> {
        let login = ["--kubeconfig=admin.kubeconfig", "--leader-elect=false", "--secure-port=0"];
        let keys = ["--service-account-private-key-file=accounts.key", "--root-ca-file=ca.crt"];
        // By itself it makes 20 requests in a second, which is little for many objects.
        let pace = ["--kube-api-qps=1000", "--kube-api-burst=1000"];
        self.run("kube-controller-manager", &[&login[..], &keys, &pace].concat())?;
        self.run("kube-scheduler", &login)
    }
}

/// Starts the cluster of the examples: three nodes with an etcd, Cilium, and two media programs on shares.
pub fn make_home() -> io::Result<Cluster> {
    let cluster = Cluster::start(&[("node-1", "16Gi"), ("node-2", "16Gi"), ("node-3", "64Gi")])?;
    make_etcd(&cluster, "steward-system", 3)?;
    make_cilium(&cluster, "kube-system")?;
    make_driver(&cluster)?;
    for name in ["radarr", "sabnzbd"] {
        make_media(&cluster, "media", name, &["dir_mode=0777", "file_mode=0777", "noserverino"])?;
    }
    Ok(cluster)
}

/// Makes an etcd as a chart makes it that many control planes share: nothing is reserved for it, its flags are in `command`,
/// and nothing tells when a member is ready.
pub fn make_etcd(cluster: &Cluster, namespace: &str, members: u32) -> io::Result<()> {
    let labels = json!({ "app": "steward-etcd" });
    send(cluster, "POST", "/api/v1/namespaces", &json!({ "metadata": { "name": namespace } }))?;
    let command = ["etcd", "--data-dir=/var/run/etcd", "--auto-compaction-retention=5m", "--snapshot-count=8000"];
    let set = json!({
        "metadata": { "name": "steward-etcd" },
        "spec": {
            "replicas": members,
            "serviceName": "steward-etcd",
            "podManagementPolicy": "Parallel",
            "selector": { "matchLabels": labels },
            "template": {
                "metadata": { "labels": labels },
                "spec": { "containers": [
                    { "name": "etcd", "image": "quay.io/coreos/etcd:v3.5.17", "command": command, "resources": {} },
                ] },
            },
        },
    });
    send(cluster, "POST", &format!("/apis/apps/v1/namespaces/{namespace}/statefulsets"), &set).map(drop)
}

/// Returns an object as `kubectl get -o json` shows it, for tests.
pub fn get(cluster: &Cluster, path: &str) -> io::Result<Json> {
    kubelets::once(&cluster.kubeconfig(ADMIN), "GET", path, None)
}

/// Sends an object, for tests: `POST` makes one, `PATCH` merges, `APPLY` is a server-side apply, `DELETE` removes.
pub fn send(cluster: &Cluster, method: &str, path: &str, object: &Json) -> io::Result<Json> {
    kubelets::once(&cluster.kubeconfig(ADMIN), method, path, Some(object))
}
