//! Talos nodes: the real binary, and a `talosctl` that answers for nodes in a folder. Where `TUNE_TALOSCTL` and
//! `TUNE_TALOSCONFIG` name a real program and a cluster, the tests that need nothing but that run against those.

use std::env;
use std::fs;
use std::os::unix::fs::symlink;
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::OnceLock;
use std::thread;
use std::time::Duration;

use tempfile::TempDir;
use tune_talos_sim::{FOLDER_VARIABLE, Nodes, Pace, RELEASE_VARIABLE, Release, Role};

use crate::support::{Project, root};

const KEEPALIVE: &str = "/proc/sys/net/ipv4/tcp_keepalive_time";
const BOOT: &str = "/proc/sys/kernel/random/boot_id";
/// The nodes of every cluster here, control planes first.
const NODES: [&str; 4] = ["10.5.0.2", "10.5.0.3", "10.5.0.4", "10.5.0.5"];

/// Nodes, and the program that reaches them.
pub(crate) struct Cluster {
    folder: TempDir,
    /// What stands behind the nodes, where they are not real.
    nodes: Option<Nodes>,
    talosconfig: PathBuf,
}

/// Returns the stand-in for `talosctl`, built if that was not done yet.
fn stand_in() -> &'static Path {
    static PROGRAM: OnceLock<PathBuf> = OnceLock::new();
    PROGRAM.get_or_init(|| {
        let program = Path::new(env!("CARGO_BIN_EXE_tune")).with_file_name("talosctl");
        let mut cargo = Command::new(env!("CARGO"));
        cargo.current_dir(root()).args(["build", "--quiet", "--locked", "--package", "tune-talos-sim"]);
        let target = program.parent().and_then(Path::parent).unwrap();
        assert!(cargo.env("CARGO_TARGET_DIR", target).status().unwrap().success());
        program
    })
}

impl Cluster {
    /// Nodes of which a test needs to see or change what no API shows.
    pub(crate) fn pretended(release: Release, control_planes: u8, workers: u8) -> Cluster {
        let folder = tempfile::tempdir().unwrap();
        let nodes = Nodes::create(&folder.path().join("nodes"), release, control_planes, workers, Pace::QUICK).unwrap();
        let talosconfig = nodes.talosconfig(Role::Admin).unwrap();
        // Until their services run.
        nodes.pass(Duration::from_millis(300));
        let cluster = Cluster { folder, nodes: Some(nodes), talosconfig };
        fs::create_dir(cluster.programs()).unwrap();
        symlink(stand_in(), cluster.programs().join("talosctl")).unwrap();
        cluster
    }

    /// Every cluster at hand: the real one where there is one, and otherwise one of each release.
    fn all() -> Vec<Cluster> {
        let (Some(program), Some(talosconfig)) = (env::var_os("TUNE_TALOSCTL"), env::var_os("TUNE_TALOSCONFIG")) else {
            return [Release::V13, Release::V14].map(|release| Cluster::pretended(release, 3, 1)).into();
        };
        let cluster = Cluster { folder: tempfile::tempdir().unwrap(), nodes: None, talosconfig: talosconfig.into() };
        fs::create_dir(cluster.programs()).unwrap();
        symlink(program, cluster.programs().join("talosctl")).unwrap();
        vec![cluster]
    }

    pub(crate) fn programs(&self) -> PathBuf {
        self.folder.path().join("bin")
    }

    pub(crate) fn nodes(&self) -> &Nodes {
        self.nodes.as_ref().unwrap()
    }

    /// A configuration whose runs reach these nodes.
    pub(crate) fn project(&self, text: &str) -> Project {
        let path = env::join_paths([self.programs(), "/usr/bin".into(), "/bin".into()]).unwrap();
        let project = Project::new(text).variable("PATH", path.to_str().unwrap());
        let project = project.variable("TALOSCONFIG", self.talosconfig.to_str().unwrap());
        match &self.nodes {
            Some(nodes) => project.variable(FOLDER_VARIABLE, nodes.folder().to_str().unwrap()),
            None => project,
        }
    }

    /// Returns what `talosctl` prints for a node.
    pub(crate) fn ask(&self, node: &str, arguments: &[&str]) -> String {
        let mut command = Command::new(self.programs().join("talosctl"));
        command.env("TALOSCONFIG", &self.talosconfig).args(["--nodes", node]).args(arguments);
        command.envs(self.nodes.iter().map(|nodes| (FOLDER_VARIABLE, nodes.folder())));
        let output = command.stdin(Stdio::null()).output().unwrap();
        assert!(output.status.success(), "{arguments:?}: {}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8(output.stdout).unwrap().trim_end().to_owned()
    }

    pub(crate) fn config(&self, node: &str) -> String {
        self.ask(node, &["get", "machineconfig", "v1alpha1", "--output", "jsonpath={.spec}"])
    }

    pub(crate) fn patch(&self, node: &str, mode: &str, patch: &str) {
        self.ask(node, &["patch", "machineconfig", mode, "--patch", patch]);
    }
}

/// One node with a patch.
pub(crate) fn one(patch: &str) -> String {
    format!(
        "host \"node\" {{\n  connection = \"talos\"\n  address    = \"10.5.0.2\"\n}}\n\n\
         resource \"talos_patch\" \"it\" {{\n  host  = host.node\n  patch = {patch}\n}}\n"
    )
}

const SYSCTL: &str = r#"{ machine = { sysctls = { "net.ipv4.tcp_keepalive_time" = "300" } } }"#;

fn example() -> String {
    fs::read_to_string(root().join("examples/talos/talos.tune.hcl")).unwrap()
}

/// Fails if two configurations differ in more than the sort of their quotes.
#[track_caller]
pub(crate) fn assert_same(after: &str, before: &str) {
    let lines = |text: &str| text.replace('\'', "\"").lines().map(str::to_owned).collect::<Vec<_>>();
    let (after, before) = (lines(after), lines(before));
    let only = |one: &[String], other: &[String]| -> Vec<String> {
        one.iter().filter(|line| !other.contains(line)).cloned().collect()
    };
    assert_eq!((only(&after, &before), only(&before, &after)), (Vec::new(), Vec::new()));
    assert_eq!(after, before);
}

#[track_caller]
fn assert_contains(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "nothing says `{part}`:\n{text}");
    }
}

/// The whole example: live on every node, proved in every kernel, and back as it was.
#[test]
fn row_4_4_the_runbooks_parameters_are_set_live_and_put_back() {
    for cluster in Cluster::all() {
        let project = cluster.project(&example());
        let configs = NODES.map(|node| cluster.config(node));
        let kernel = NODES.map(|node| cluster.ask(node, &["read", "/proc/sys/net/core/netdev_max_backlog"]));
        let plan = project.run(&["plan", "-detailed-exitcode"]).code(2).stdout;
        assert_contains(&plan, &["no interruption", "leads etcd, so it goes last", "tune::talos::keepalive"]);
        project.run(&["apply", "-auto-approve"]).code(0);
        for node in NODES {
            assert_eq!(cluster.ask(node, &["read", "/proc/sys/net/core/netdev_max_backlog"]), "5000");
        }
        project.run(&["plan", "-detailed-exitcode"]).code(0);
        project.run(&["destroy", "-auto-approve"]).code(0);
        for ((node, config), value) in NODES.iter().zip(configs).zip(kernel) {
            assert_eq!(cluster.ask(node, &["read", "/proc/sys/net/core/netdev_max_backlog"]), value);
            assert_same(&cluster.config(node), &config);
        }
    }
}

/// A guide from before newer kernels says `fs.file-max = 2097152`.
#[test]
fn row_4_4_a_lower_limit_is_called_lower() {
    let cluster = Cluster::pretended(Release::V14, 1, 0);
    cluster.nodes().set_kernel_value("cp1", "net/core/somaxconn", "8192").unwrap();
    let project = cluster.project(&one(r#"{ machine = { sysctls = { "net.core.somaxconn" = "1024" } } }"#));
    let plan = project.run(&["plan"]).code(0).stdout;
    assert_contains(&plan, &["8192 -> 1024", "tune::talos::decrease"]);
}

/// Neither an upgrade nor a reboot is what puts a sysctl into effect.
#[test]
fn row_4_5_nothing_is_upgraded() {
    for cluster in Cluster::all() {
        let before = (cluster.ask(NODES[0], &["version"]), cluster.ask(NODES[0], &["read", BOOT]));
        let project = cluster.project(&one(SYSCTL));
        project.run(&["apply", "-auto-approve"]).code(0);
        assert_eq!(cluster.ask(NODES[0], &["read", KEEPALIVE]), "300");
        project.run(&["destroy", "-auto-approve"]).code(0);
        assert_eq!((cluster.ask(NODES[0], &["version"]), cluster.ask(NODES[0], &["read", BOOT])), before);
    }
}

/// An argument of etcd is in effect when etcd runs with it: that takes a reboot, one control plane after another, the leader
/// last.
#[test]
fn row_4_6_a_reboot_is_planned_only_where_it_is_needed() {
    for release in [Release::V13, Release::V14] {
        let cluster = Cluster::pretended(release, 3, 0);
        let text = example().replace("workers        = { w1 = \"10.5.0.5\" }", "workers        = {}");
        let start = text.find("resource \"sysctl\"").unwrap();
        let end = text.find("data \"talos_etcd\"").unwrap();
        let patch = "resource \"talos_patch\" \"etcd\" {\n  for_each = host.node\n  host     = each.value\n  patch    = { cluster = \
                     { etcd = { extraArgs = { \"snapshot-count\" = \"50000\" } } } }\n}\n\n";
        let project = cluster.project(&format!("{}{patch}{}", &text[..start], &text[end..]));
        let boots = ["cp1", "cp2", "cp3"].map(|node| cluster.nodes().boot_id(node).unwrap());
        let plan = project.run(&["plan"]).code(0).stdout;
        assert_contains(&plan, &["needs a reboot", "leads etcd, so it goes last", "3 reboots"]);
        project.run(&["apply", "-auto-approve"]).code(0);
        for (node, boot) in ["cp1", "cp2", "cp3"].iter().zip(&boots) {
            assert_eq!(cluster.nodes().etcd_arguments(node).unwrap(), ["--snapshot-count=50000"]);
            assert_ne!(cluster.nodes().boot_id(node).unwrap(), *boot);
        }
        project.run(&["plan", "-detailed-exitcode"]).code(0);
        project.run(&["destroy", "-auto-approve"]).code(0);
        assert_eq!(cluster.nodes().etcd_arguments("cp1").unwrap(), Vec::<String>::new());
    }
}

/// A configuration that says so is no proof: the kernel is read.
#[test]
fn row_4_7_what_the_kernel_has_counts_and_not_what_is_configured() {
    let cluster = Cluster::pretended(Release::V13, 1, 0);
    let project = cluster.project(&one(SYSCTL));
    project.run(&["apply", "-auto-approve"]).code(0);
    cluster.nodes().set_kernel_value("cp1", "net/ipv4/tcp_keepalive_time", "7200").unwrap();
    let plan = project.run(&["plan", "-detailed-exitcode"]).code(2).stdout;
    assert_contains(&plan, &["configured already, and not in effect", "reload of kernel parameters"]);
    project.run(&["apply", "-auto-approve"]).code(0);
    assert_eq!(cluster.ask(NODES[0], &["read", KEEPALIVE]), "300");
}

/// Taking the patch back is enough: no upgrade and no reboot, and a default of Talos comes back as what it was.
#[test]
fn row_4_23_putting_back_restores_the_default_live() {
    for cluster in Cluster::all() {
        let (value, config) = (cluster.ask(NODES[0], &["read", KEEPALIVE]), cluster.config(NODES[0]));
        let project = cluster.project(&one(SYSCTL));
        project.run(&["apply", "-auto-approve"]).code(0);
        let moved = project.file("main.tune.hcl", "");
        moved.run(&["apply", "-auto-approve"]).code(0);
        assert_eq!(cluster.ask(NODES[0], &["read", KEEPALIVE]), value);
        assert_same(&cluster.config(NODES[0]), &config);
    }
}

/// Up to 1.13 the environment of a node takes a reboot: the change is staged last, and the reboot is in the plan.
#[test]
fn what_cannot_go_live_is_staged_just_before_the_reboot() {
    let cluster = Cluster::pretended(Release::V13, 1, 1);
    let text = one(r#"{ machine = { env = { TUNE = "1" }, sysctls = { "vm.swappiness" = "10" } } }"#);
    let project = cluster.project(&text.replace("10.5.0.2", "10.5.0.3"));
    let plan = project.run(&["plan"]).code(0).stdout;
    assert_contains(&plan, &["needs a reboot", "1 reboot"]);
    let boot = cluster.nodes().boot_id("w1").unwrap();
    project.run(&["apply", "-auto-approve"]).code(0);
    let (active, persistent) = cluster.nodes().configurations("w1").unwrap();
    assert_contains(&active, &["TUNE: \"1\"", "vm.swappiness"]);
    assert_eq!(active, persistent);
    assert_ne!(cluster.nodes().boot_id("w1").unwrap(), boot);
    project.run(&["destroy", "-auto-approve"]).code(0);
    assert!(!cluster.nodes().configurations("w1").unwrap().0.contains("TUNE"));
}

/// Somebody tries or stages a change: a plan does not end it, and an apply does not decide about it.
#[test]
fn a_pending_change_of_somebody_else_is_left_alone() {
    for mode in ["--mode=staged", "--mode=try"] {
        let cluster = Cluster::pretended(Release::V13, 1, 0);
        cluster.patch(NODES[0], mode, r#"{"machine": {"sysctls": {"vm.swappiness": "5"}}}"#);
        let before = cluster.nodes().configurations("cp1").unwrap();
        let project = cluster.project(&one(SYSCTL));
        let said = project.run(&["apply", "-auto-approve"]).code(1);
        assert_contains(&format!("{}{}", said.stdout, said.stderr), &["tune::talos::pending"]);
        assert_eq!(cluster.nodes().configurations("cp1").unwrap(), before, "{mode}");
    }
}

/// Every way of not getting at a node has a name and something to do.
#[test]
fn whoever_cannot_reach_a_node_is_told_what_to_do() {
    let cluster = Cluster::pretended(Release::V14, 1, 0);
    let plan = |project: &Project| {
        let said = project.run(&["plan"]).code(1);
        format!("{}{}", said.stdout, said.stderr)
    };
    let project = || cluster.project(&one(SYSCTL));
    let config = |path: PathBuf| project().variable("TALOSCONFIG", path.to_str().unwrap());
    assert_contains(&plan(&project().variable("PATH", "/nowhere")), &["tune::talos::no_program", "not on PATH"]);
    let missing = cluster.folder.path().join("missing");
    assert_contains(&plan(&config(missing.clone())), &["tune::talos::no_config"]);
    assert!(!missing.exists(), "`talosctl` made a file in the place of the one that is missing");
    assert_contains(&plan(&config(cluster.nodes().expired_talosconfig().unwrap())), &["tune::talos::certificate"]);
    assert_contains(
        &plan(&config(cluster.nodes().talosconfig(Role::Reader).unwrap())),
        &["tune::talos::not_allowed", "os:admin"],
    );
    assert_contains(&plan(&project().variable(RELEASE_VARIABLE, "1.13")), &["tune::talos::too_old", "v1.14"]);
    let away = cluster.project(&one(SYSCTL).replace("10.5.0.2", "10.5.0.9"));
    assert_contains(&plan(&away), &["tune::talos::away", "no route to host"]);
}

#[test]
fn what_a_node_would_swallow_is_refused_before_it_is_sent() {
    let cluster = Cluster::pretended(Release::V13, 1, 0);
    let before = cluster.nodes().configurations("cp1").unwrap();
    for (patch, code) in [
        (r#"{ machine = { sysctls = { "vm.swapiness" = "10" } } }"#, "tune::talos::no_parameter"),
        (r#"{ machine = { sysctls = { "vm.swappiness" = "low" } } }"#, "tune::talos::bad_value"),
        (r#"{ cluster = { etcd = { extraArgs = { name = "x" } } } }"#, "tune::talos::own_argument"),
        (r#"{ machine = { token = "x" } }"#, "tune::talos::secret"),
        (r#"{ machine = { sysctls = { "vm.dirty_bytes" = "268435456" } } }"#, "tune::talos::half"),
        (r#"{ sysctls = { "vm.swappiness" = "10" } }"#, "tune::talos::bad_patch"),
        (r#"{ machine = { sysctl = { "vm.swappiness" = "10" } } }"#, "did you mean `sysctls`?"),
        (r#"{ machine = { type = "worker" } }"#, "installed anew"),
    ] {
        let said = cluster.project(&one(patch)).run(&["apply", "-auto-approve"]).code(1);
        assert_contains(&format!("{}{}", said.stdout, said.stderr), &[code]);
    }
    assert_eq!(cluster.nodes().configurations("cp1").unwrap(), before);
}

/// Talos 1.14 refuses or ignores an old place beside the document that took it over. Where a document has the same setting, it is
/// written there.
#[test]
fn a_setting_that_has_moved_is_written_where_the_node_reads_it_or_refused() {
    let cluster = Cluster::pretended(Release::V14, 1, 0);
    let project = cluster.project(&one("{ machine = { features = { kubePrism = { port = 7446 } } } }"));
    project.run(&["apply", "-auto-approve"]).code(0);
    assert_contains(&cluster.config(NODES[0]), &["kind: KubePrismConfig\nport: 7446"]);
    project.run(&["destroy", "-auto-approve"]).code(0);
    let mounts = r#"{ machine = { kubelet = { extraMounts = [{ destination = "/var/mnt/a", type = "bind" }] } } }"#;
    let said = cluster.project(&one(mounts)).run(&["plan"]).code(1);
    assert_contains(&format!("{}{}", said.stdout, said.stderr), &["tune::talos::moved", "kind = \"KubeletConfig\""]);
}

/// Also without a rollout: etcd keeps its majority.
#[test]
fn a_control_plane_stays_up_while_etcd_cannot_spare_it() {
    let cluster = Cluster::pretended(Release::V13, 3, 0);
    cluster.patch("10.5.0.4", "--mode=no-reboot", r#"{"cluster": {"etcd": {"extraArgs": {"name": "x"}}}}"#);
    cluster.nodes().reboot("cp3").unwrap();
    cluster.nodes().pass(Duration::from_secs(1));
    let boot = cluster.nodes().boot_id("cp1").unwrap();
    let project = cluster.project(&one(r#"{ cluster = { etcd = { extraArgs = { "snapshot-count" = "50000" } } } }"#));
    let said = project.run(&["apply", "-auto-approve"]).code(3);
    assert_contains(&format!("{}{}", said.stdout, said.stderr), &["tune::talos::control_plane", "none can be spared"]);
    assert_eq!(cluster.nodes().boot_id("cp1").unwrap(), boot);
}

/// A Ctrl-C reaches every program that the terminal knows; what has begun is ended all the same.
#[test]
fn ctrl_c_does_not_cut_off_a_call() {
    let cluster = Cluster::pretended(Release::V13, 1, 0);
    for millis in [200, 400, 600] {
        let project = cluster.project(&one(SYSCTL));
        let mut command = project.command();
        command.args(["apply", "-auto-approve"]).stdin(Stdio::null()).stdout(Stdio::piped()).process_group(0);
        let child = command.spawn().unwrap();
        thread::sleep(Duration::from_millis(millis));
        let group = rustix::process::Pid::from_child(&child);
        rustix::process::kill_process_group(group, rustix::process::Signal::INT).unwrap();
        let output = child.wait_with_output().unwrap();
        let said = String::from_utf8_lossy(&output.stdout);
        assert!(!said.contains("failed"), "{said}");
        project.run(&["apply", "-auto-approve"]).code(0);
        project.run(&["destroy", "-auto-approve"]).code(0);
    }
}

/// The kernel refuses a value that Talos has taken: it goes back, and nothing else of the node waits for it.
#[test]
fn a_value_that_the_kernel_refuses_is_put_back() {
    let cluster = Cluster::pretended(Release::V14, 1, 0);
    let before = cluster.config(NODES[0]);
    let project = cluster.project(&one(r#"{ machine = { sysctls = { "vm.swappiness" = "500" } } }"#));
    let said = project.run(&["apply", "-auto-approve"]).code(3);
    assert_contains(&format!("{}{}", said.stdout, said.stderr), &["vm.swappiness"]);
    assert_same(&cluster.config(NODES[0]), &before);
}

/// Killed at any moment, the next run ends at the same place, and the originals are there.
#[test]
fn a_kill_loses_nothing() {
    let cluster = Cluster::pretended(Release::V13, 1, 0);
    let before = cluster.config(NODES[0]);
    let text = one(r#"{ machine = { sysctls = { "vm.swappiness" = "10", "net.core.somaxconn" = "9000" } } }"#);
    for millis in [150, 300, 450, 600] {
        let project = cluster.project(&text);
        let mut command = project.command();
        command.args(["apply", "-auto-approve"]).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
        let mut child = command.spawn().unwrap();
        thread::sleep(Duration::from_millis(millis));
        child.kill().unwrap();
        child.wait().unwrap();
        project.run(&["apply", "-auto-approve"]).code(0);
        assert_eq!(cluster.nodes().kernel_value("cp1", "vm/swappiness").unwrap().as_deref(), Some("10"));
        project.run(&["destroy", "-auto-approve"]).code(0);
        assert_same(&cluster.config(NODES[0]), &before);
    }
}

/// 1.13 has no lock: whoever writes last wins, and whoever lost looks again.
#[test]
fn two_controllers_at_once_both_get_what_they_want() {
    let cluster = Cluster::pretended(Release::V13, 1, 0);
    let other = one(r#"{ machine = { sysctls = { "vm.swappiness" = "10" } } }"#);
    let (first, second) = (cluster.project(&one(SYSCTL)), cluster.project(&other));
    thread::scope(|scope| {
        for project in [&first, &second] {
            scope.spawn(|| project.run(&["apply", "-auto-approve"]).code(0));
        }
    });
    // Who was overwritten without a trace is told by the next plan, and an apply mends it.
    for project in [&first, &second] {
        project.run(&["apply", "-auto-approve"]).code(0);
    }
    for project in [&first, &second] {
        project.run(&["plan", "-detailed-exitcode"]).code(0);
    }
}

/// Nobody reboots a control plane while another one is down, and a single one only with consent.
#[test]
fn quorum_decides_who_may_reboot() {
    let patch = r#"{ cluster = { etcd = { extraArgs = { "snapshot-count" = "50000" } } } }"#;
    let gate = "check \"etcd\" {\n  probe \"talos_etcd\" \"now\" {\n    hosts = [HOSTS]\n  }\n  assert {\n    condition     = probe.talos_etcd.now.has_leader\n    error_message = \"no leader\"\n  }\n}\n\nrollout \"all\" {\n  members = \
                MEMBERS\n  gates   = [check.etcd]\n}\n";
    let single = Cluster::pretended(Release::V14, 1, 0);
    let text =
        format!("{}\n{}", one(patch), gate.replace("HOSTS", "host.node").replace("MEMBERS", "{ a = host.node }"));
    let said = single.project(&text).run(&["plan"]).code(1);
    assert_contains(&format!("{}{}", said.stdout, said.stderr), &["outage"]);

    let three = Cluster::pretended(Release::V14, 3, 0);
    let others = "host \"other\" {\n  for_each   = { b = \"10.5.0.3\", c = \"10.5.0.4\" }\n  connection = \"talos\"\n  address    = \
                  each.value\n}\n";
    let gate = gate.replace("HOSTS", "host.node, host.other[\"b\"], host.other[\"c\"]");
    let gate = gate.replace("MEMBERS", "merge({ a = host.node }, host.other)");
    let text = format!("{}\n{others}\n{gate}", one(patch));
    let boot = three.nodes().boot_id("cp1").unwrap();
    three.nodes().delay_return("cp3", Duration::from_secs(4)).unwrap();
    three.nodes().reboot("cp3").unwrap();
    three.nodes().pass(Duration::from_millis(500));
    let said = three.project(&text).run(&["apply", "-auto-approve"]).code(0);
    assert_contains(&said.stdout, &["has 2 of 3 voters and cannot spare `host.node`"]);
    assert_ne!(three.nodes().boot_id("cp1").unwrap(), boot);
}

#[test]
fn a_node_and_its_etcd_can_be_asked() {
    for cluster in Cluster::all() {
        let text = "host \"node\" {\n  connection = \"talos\"\n  address    = \"10.5.0.2\"\n}\n\ndata \"talos_node\" \"one\" {\n  host = \
                    host.node\n}\n\noutput \"node\" {\n  value = \"${data.talos_node.one.stage} ${data.talos_node.one.ready} \
                    ${data.talos_node.one.pending}\"\n}\n";
        let said = cluster.project(text).run(&["plan"]).code(0);
        assert_contains(&said.stdout, &["running true false"]);
    }
}

/// What a patch is in `tune`, it is in Git, too.
#[test]
fn a_resource_is_rendered_as_the_patch_for_git() {
    let project = Project::new(&example());
    let patch = project.run(&["render", "sysctl.nas"]).code(0).stdout;
    assert_contains(&patch, &["machine:\n    sysctls:\n", "net.ipv4.tcp_keepalive_time: \"600\"\n"]);
    project.run(&["render", "sysctl.nowhere"]).code(1);
    let local = Project::new(
        "host \"this\" {\n  connection = \"local\"\n}\n\nresource \"sysctl\" \"a\" {\n  host     = host.this\n  settings = { \
         \"vm.swappiness\" = 7 }\n}\n",
    );
    assert_contains(&local.run(&["render", "sysctl.a"]).code(1).stderr, &["an apply is enough"]);
}
