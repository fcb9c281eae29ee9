//! One setting on each sort of system, for tests of what must hold on all of them.

mod numbers;

use serde_json::{Value as Json, json};
use tokio::runtime::Runtime;
use tune_lab::kubernetes::{get, make_kind, missing, send};
use tune_talos_sim::Release;
use tune_testkit::lab::{Lab, Tier};

pub(crate) use self::numbers::{cilium, class, zfs};
use crate::kubernetes::{self, cluster, make_web};
use crate::support::Project;
use crate::talos::{self as nodes, Cluster};

/// A system with one setting that takes any address.
pub(crate) trait System {
    /// Returns what it is called in `tests/released`.
    fn name(&self) -> &'static str;
    /// Returns a new checkout that wants the value of an expression. `more` goes into the resource.
    fn project(&self, value: &str, more: &str) -> Project;
    fn value(&self) -> String;
    /// Changes the value as a colleague does.
    fn set(&self, value: &str);
    /// Makes everything as an apply of this value does, but for the ledger.
    fn set_as_tuned(&self, value: &str) {
        self.set(value);
    }
    /// Returns the text of the ledger; an empty one where there is none.
    fn ledger(&self) -> String;
    fn set_ledger(&self, text: &str);
    /// Returns everything that `tune` keeps there.
    fn traces(&self) -> String {
        self.ledger()
    }
    /// Returns the value, and whatever else a stranger could see.
    fn in_sight(&self) -> (String, String) {
        (self.value(), self.traces())
    }
    /// Changes the value as its owner does.
    fn upgrade(&self, value: &str) {
        self.set(value);
    }
    /// Puts another one of the same name in its place, with this value. Returns whether that is a whole machine.
    fn make_anew(&self, _: &str) -> bool {
        unimplemented!("{} is in no random program", self.name())
    }
    /// Returns whether others than root can read that.
    fn is_read_by_others(&self) -> bool {
        true
    }
    /// Returns whether a secret there needs the user's key.
    fn needs_key(&self) -> bool {
        false
    }
}

/// Makes a test for each system of each function that takes one.
macro_rules! on_every_system {
    ($($test:ident),*) => {
        $(mod $test { $crate::systems::on_every_system!(@ $test: host, talos, workload, custom, proxmox); })*
    };
    (@ $test:ident: $($system:ident),*) => {
        $(#[test]
        fn $system() {
            let system = $crate::systems::$system(stringify!($test));
            tune_testkit::skip_unless!(system.as_ref().map(drop));
            super::$test(&system.unwrap());
        })*
    };
}
pub(crate) use on_every_system;

fn named(name: &str, text: &str) -> String {
    format!(
        "tune {{\n  name = \"{name}\"\n}}\n\nvariable \"it\" {{\n  sensitive = true\n  default = \"\"\n}}\n\n{text}"
    )
}

pub(crate) struct Host(Lab);

/// A text, in a plain file of the lab that keeps whatever is written.
const PARAMETER: &str = "vm.numa_zonelist_order";

pub(crate) fn host(_: &str) -> Result<Host, String> {
    tune_testkit::lab::require(Tier::Sshd).map_err(|why| why.to_string())?;
    let lab = Lab::create(Tier::Sshd, &["fawn"]);
    lab.host("fawn").write_file("/etc/machine-id", "00000000000040008000000000000001\n");
    Ok(Host(lab))
}

impl System for Host {
    fn name(&self) -> &'static str {
        "host"
    }

    fn project(&self, value: &str, more: &str) -> Project {
        let text = format!(
            "host \"fawn\" {{\n  address = \"fawn\"\n}}\n\nresource \"sysctl\" \"it\" {{\n  host = host.fawn\n  settings = {{ \
             \"{PARAMETER}\" = {value} }}\n  {more}\n}}\n"
        );
        Project::new(&named("it", &text)).variable("TUNE_SSH_CONFIG", self.0.ssh_config().to_str().unwrap())
    }

    fn value(&self) -> String {
        self.0.host("fawn").sysctl(PARAMETER).unwrap()
    }

    fn set(&self, value: &str) {
        self.0.host("fawn").set_sysctl(PARAMETER, value);
    }

    fn set_as_tuned(&self, value: &str) {
        self.set(value);
        let text =
            format!("# Managed by tune: edits are lost. Change the configuration instead.\n{PARAMETER} = {value}\n");
        self.0.host("fawn").write_file("/etc/sysctl.d/99-zz-tune-it.conf", text);
    }

    fn ledger(&self) -> String {
        self.0.host("fawn").exec("cat /var/lib/tune/*/ledger.json 2>/dev/null; true").success()
    }

    fn set_ledger(&self, text: &str) {
        let lineage = text.split("\"lineage\": \"").nth(1).and_then(|rest| rest.split('"').next()).unwrap();
        self.0.host("fawn").write_file("/var/lib/tune/.made", "");
        self.0.host("fawn").write_file(&format!("/var/lib/tune/{lineage}/ledger.json"), text);
    }

    fn traces(&self) -> String {
        self.0.host("fawn").exec("find /var/lib/tune /etc/sysctl.d/*tune* 2>/dev/null; true").success()
    }

    fn make_anew(&self, value: &str) -> bool {
        let script = "rm -rf /var/lib/tune /run/tune /etc/sysctl.d/*tune* /etc/ssh/*.pub; \
                      tr -d - </proc/sys/kernel/random/uuid >/etc/machine-id";
        self.0.host("fawn").exec(script).success();
        self.set(value);
        true
    }

    fn is_read_by_others(&self) -> bool {
        false
    }
}

pub(crate) struct Talos(Cluster);

const NODE: &str = "10.5.0.2";

#[expect(clippy::unnecessary_wraps, reason = "other systems may be missing")]
pub(crate) fn talos(_: &str) -> Result<Talos, String> {
    Ok(Talos(Cluster::pretended(Release::V13, 1, 0)))
}

impl Talos {
    /// Returns what the configuration has behind a key, on one line.
    fn line(&self, key: &str) -> String {
        let config = self.0.config(NODE);
        let text =
            config.lines().find_map(|line| line.trim().strip_prefix(key)?.strip_prefix(": ")).unwrap_or_default();
        serde_json::from_str(text).unwrap_or_else(|_| text.trim_matches('\'').to_owned())
    }
}

impl System for Talos {
    fn name(&self) -> &'static str {
        "talos"
    }

    fn project(&self, value: &str, more: &str) -> Project {
        let patch = format!("{{ cluster = {{ extraManifestHeaders = {{ Referer = {value} }} }} }}\n  {more}");
        self.0.project(&named("it", &nodes::one(&patch)))
    }

    fn value(&self) -> String {
        self.line("Referer")
    }

    fn set(&self, value: &str) {
        let patch = json!({ "cluster": { "extraManifestHeaders": { "Referer": value } } });
        self.0.patch(NODE, "--mode=no-reboot", &patch.to_string());
    }

    fn make_anew(&self, value: &str) -> bool {
        if !self.ledger().is_empty() {
            self.0.patch(NODE, "--mode=no-reboot", "machine: {nodeAnnotations: {$patch: delete}}");
        }
        self.0.nodes().reinstall(NODE).unwrap();
        self.set(value);
        true
    }

    fn ledger(&self) -> String {
        self.line("tune/ledger")
    }

    fn set_ledger(&self, text: &str) {
        let patch = json!({ "machine": { "nodeAnnotations": { "tune/ledger": text } } });
        self.0.patch(NODE, "--mode=no-reboot", &patch.to_string());
    }
}

/// A Deployment or a custom resource, in a namespace of its own.
pub(crate) struct Object {
    pub(crate) namespace: String,
    pub(crate) path: String,
    is_custom: bool,
    /// What its owner has of it.
    manifest: Json,
}

pub(crate) fn workload(test: &str) -> Result<Object, String> {
    missing()?;
    let namespace = format!("w-{}", test.replace('_', "-"));
    make_web(&namespace, &json!({}));
    let path = kubernetes::path("deployments", &namespace, "web");
    let spec = get(cluster(), &path).unwrap()["spec"].take();
    let manifest =
        json!({ "apiVersion": "apps/v1", "kind": "Deployment", "metadata": { "name": "web" }, "spec": spec });
    Ok(Object { path, namespace, is_custom: false, manifest })
}

pub(crate) fn custom(test: &str) -> Result<Object, String> {
    static KIND: std::sync::Once = std::sync::Once::new();
    missing()?;
    KIND.call_once(|| make_kind(cluster(), "a.example", "v1", "Thing").unwrap());
    let namespace = format!("c-{}", test.replace('_', "--"));
    send(cluster(), "POST", "/api/v1/namespaces", &json!({ "metadata": { "name": namespace } })).unwrap();
    let all = format!("/apis/a.example/v1/namespaces/{namespace}/things");
    let thing =
        json!({ "apiVersion": "a.example/v1", "kind": "Thing", "metadata": { "name": "web" }, "spec": { "url": "" } });
    send(cluster(), "POST", &all, &thing).unwrap();
    Ok(Object { path: format!("{all}/web"), namespace, is_custom: true, manifest: thing })
}

impl Object {
    pub(crate) fn stored(&self) -> Json {
        get(cluster(), &self.path).unwrap()
    }

    fn pointer(&self) -> &'static str {
        if self.is_custom { "/spec/url" } else { "/spec/template/spec/containers/0/env/0/value" }
    }
}

impl System for Object {
    fn name(&self) -> &'static str {
        if self.is_custom { "custom" } else { "workload" }
    }

    fn project(&self, value: &str, more: &str) -> Project {
        let setting = if self.is_custom {
            format!("api_version = \"a.example/v1\"\n  kind = \"Thing\"\n  fields = {{ \"spec.url\" = {value} }}")
        } else {
            format!("kind = \"Deployment\"\n  container \"web\" {{\n    env = {{ LEVEL = {value} }}\n  }}")
        };
        let namespace = &self.namespace;
        let text = format!(
            "provider \"kubernetes\" {{}}\n\nresource \"kubernetes_workload\" \"it\" {{\n  namespace = \"{namespace}\"\n  name = \
             \"web\"\n  {setting}\n  {more}\n}}\n"
        );
        kubernetes::project(&named(namespace, &text))
    }

    fn value(&self) -> String {
        self.stored().pointer(self.pointer()).and_then(Json::as_str).unwrap_or_default().to_owned()
    }

    fn set(&self, value: &str) {
        let mut object = if self.is_custom { json!({ "spec": { "url": "" } }) } else { self.stored() };
        *object.pointer_mut(self.pointer()).unwrap() = json!(value);
        send(cluster(), "PATCH", &self.path, &json!({ "spec": object["spec"] })).unwrap();
        kubernetes::wait_until("its pods have it", || {
            let now = self.stored();
            let counts = ["replicas", "updatedReplicas", "availableReplicas"].map(|count| now["status"][count] == 2);
            self.is_custom
                || (now["status"]["observedGeneration"] == now["metadata"]["generation"] && counts == [true; 3])
        });
    }

    fn ledger(&self) -> String {
        self.stored()["metadata"]["annotations"]["tune/ledger"].as_str().unwrap_or_default().to_owned()
    }

    fn set_ledger(&self, text: &str) {
        send(cluster(), "PATCH", &self.path, &json!({ "metadata": { "annotations": { "tune/ledger": text } } }))
            .unwrap();
    }

    fn in_sight(&self) -> (String, String) {
        let stored = self.stored();
        let managers =
            stored["metadata"]["managedFields"].as_array().unwrap().iter().filter(|it| it["subresource"].is_null());
        let managers: Vec<_> = managers.map(|it| [&it["manager"], &it["fieldsV1"]]).collect();
        let notes = stored["metadata"]["annotations"].to_string().contains("tune/");
        (self.value(), json!([stored["spec"], managers, notes, self.traces()]).to_string())
    }

    /// On the server's side and without force, as Helm 4 does.
    fn upgrade(&self, value: &str) {
        let mut object = self.manifest.clone();
        *object.pointer_mut(self.pointer()).unwrap() = json!(value);
        send(cluster(), "APPLY", &format!("{}?fieldManager=kubectl", self.path), &object).unwrap();
        self.set(value);
    }

    fn make_anew(&self, value: &str) -> bool {
        send(cluster(), "DELETE", &self.path, &json!({})).unwrap();
        for all in ["/apis/apps/v1/namespaces/_/replicasets", "/api/v1/namespaces/_/pods"] {
            send(cluster(), "DELETE", &all.replace('_', &self.namespace), &json!({})).unwrap();
        }
        self.upgrade(value);
        false
    }

    fn traces(&self) -> String {
        let secrets = get(cluster(), &format!("/api/v1/namespaces/{}/secrets", self.namespace)).unwrap();
        secrets["items"].as_array().unwrap().iter().map(Json::to_string).chain([self.ledger()]).collect()
    }
}

/// The options `args` of a machine that is off. Its cloud-init has a password.
pub(crate) struct Proxmox {
    pub(crate) running: tune_pve_sim::Running,
    _runtime: Runtime,
}

#[expect(clippy::unnecessary_wraps, reason = "other systems may be missing")]
pub(crate) fn proxmox(_: &str) -> Result<Proxmox, String> {
    let runtime = Runtime::new().unwrap();
    let cluster = tune_pve_sim::Cluster::builder().plain_http().user("root@pam", "the password");
    let cluster = cluster.storage("imgs", "images").volume("imgs:100/vm-100-disk-1.raw", 1 << 30);
    let cluster = cluster.vm(100, "pve1", "args: -S\ncipassword: canary-of-cloud-init\nname: it\n");
    Ok(Proxmox { running: runtime.block_on(cluster.start()).unwrap(), _runtime: runtime })
}

impl Proxmox {
    /// Returns the line of the machine's file that begins so, without that beginning.
    fn line(&self, beginning: &str) -> String {
        let config = self.running.control().config(100).unwrap();
        config.lines().find_map(|line| line.strip_prefix(beginning)).unwrap_or_default().to_owned()
    }

    pub(crate) fn set_line(&self, beginning: &str, text: &str) {
        let config = self.running.control().config(100).unwrap();
        let others: String = config.split_inclusive('\n').filter(|line| !line.starts_with(beginning)).collect();
        self.running.control().write_config(100, &format!("{beginning}{text}\n{others}"));
    }
}

impl System for Proxmox {
    fn name(&self) -> &'static str {
        "proxmox"
    }

    fn project(&self, value: &str, more: &str) -> Project {
        let url = self.running.url();
        let text = format!(
            "provider \"proxmox\" {{\n  endpoint = \"{url}\"\n  username = \"root@pam\"\n  password = \"the password\"\n}}\n\n\
             resource \"proxmox_vm\" \"it\" {{\n  vmid = 100\n  args = {value}\n  {more}\n}}\n"
        );
        Project::new(&named("it", &text))
    }

    fn value(&self) -> String {
        self.line("args: ")
    }

    fn set(&self, value: &str) {
        self.set_line("args: ", value);
    }

    fn ledger(&self) -> String {
        self.line("#")
    }

    fn set_ledger(&self, text: &str) {
        self.set_line("#", text);
    }

    fn make_anew(&self, value: &str) -> bool {
        let uuid = format!("{}-0000-4000-8000-000000000000", format!("{:02x}", value.len()).repeat(4));
        self.running.control().write_config(100, &format!("args: {value}\nname: it\nsmbios1: uuid={uuid}\n"));
        false
    }

    fn needs_key(&self) -> bool {
        true
    }
}
