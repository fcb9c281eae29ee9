//! What a node refuses in a configuration. Of the many checks of the real one these are those that a patch meets most.

use std::collections::BTreeSet;
use std::net::IpAddr;

use super::{Config, Document};
use crate::duration;
use crate::release::Release;
use crate::yaml::Value;

/// For what a configuration is checked.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Mode {
    /// A node that is installed.
    Installed,
    /// A machine that is still to be installed.
    Metal,
}

/// Writes several errors as one, as Go's `multierror` does.
pub(crate) fn errors(errors: &[String]) -> String {
    let count = if errors.len() == 1 { "1 error".to_owned() } else { format!("{} errors", errors.len()) };
    let points: Vec<String> = errors.iter().map(|error| format!("* {error}")).collect();
    format!("{count} occurred:\n\t{}\n\n", points.join("\n\t"))
}

/// Returns everything that is wrong with a configuration.
pub(crate) fn problems(config: &Config, mode: Mode) -> Vec<String> {
    let mut problems = Vec::new();
    if let Some(main) = config.main() {
        let found = in_main(config, main, mode);
        if !found.is_empty() {
            problems.push(format!("v1alpha1.Config: {}", errors(&found)));
        }
    }
    for document in config.documents().filter(|document| document.kind == "WatchdogTimerConfig") {
        let timeout = document.at(&["timeout"]).and_then(Value::as_str).and_then(duration::parse);
        if timeout.is_some_and(|timeout| timeout.as_secs() < 10) {
            problems.push("WatchdogTimerConfig: watchdog timeout: minimum value is 10s".to_owned());
        }
    }
    for (kind, field) in [("VLANConfig", "vlanID"), ("VLANConfig", "parent"), ("UserVolumeConfig", "provisioning")] {
        let lacking = config.documents().filter(|document| document.kind == kind && document.at(&[field]).is_none());
        problems.extend(lacking.map(|_| format!("{kind}: {field} must be specified")));
    }
    if config.release == Release::V14 {
        problems.extend(config.documents().filter_map(|document| conflict(config, document)));
        problems.extend(misplaced(config));
    }
    problems
}

fn in_main(config: &Config, main: &Document, mode: Mode) -> Vec<String> {
    if main.at(&["machine"]).is_none() {
        return vec!["machine instructions are required".to_owned()];
    }
    let is_set = |path: &[&str]| main.at(path).is_some();
    let kind = main.at(&["machine", "type"]).and_then(Value::as_str).unwrap_or_default();
    let is_control_plane = config.is_control_plane();
    let mut found: Vec<&str> = Vec::new();
    if is_set(&["cluster"]) {
        if config.release == Release::V13 && !is_set(&["cluster", "controlPlane", "endpoint"]) {
            found.push("cluster controlplane endpoint is required");
        } else if !is_control_plane {
            if is_set(&["cluster", "etcd"]) {
                found.push("etcd config is only allowed on control plane machines");
            }
            if is_set(&["cluster", "ca", "key"]) {
                found.push("cluster CA key is not allowed on non-controlplane nodes (.cluster.ca)");
            }
        }
    } else {
        found.push("cluster instructions are required");
    }
    let mut found: Vec<String> = found.into_iter().map(str::to_owned).collect();
    if mode == Mode::Metal && config.release == Release::V13 && !is_set(&["machine", "install"]) {
        found.push("install instructions are required in \"metal\" mode".to_owned());
    }
    if !is_set(&["machine", "ca"]) && !is_set(&["machine", "acceptedCAs"]) {
        found.push("issuing CA or some accepted CAs are required (.machine.ca, machine.acceptedCAs)".to_owned());
    }
    match kind {
        "controlplane" | "init" if !is_set(&["machine", "ca"]) => {
            found.push("issuing CA is required (.machine.ca)".to_owned());
        }
        "worker" if is_set(&["machine", "ca", "key"]) => {
            found.push("issuing Talos API CA key is not allowed on non-controlplane nodes (.machine.ca)".to_owned());
        }
        "" | "controlplane" | "init" | "worker" => {}
        kind => found.push(format!("unknown machine type {kind:?}")),
    }
    found.extend(in_kubelet(main));
    if main.at(&["persist"]) == Some(&Value::Bool(false)) {
        found.push(".persist should be enabled".to_owned());
    }
    found
}

/// What a kubelet's configuration must not set.
const PROTECTED: [&str; 13] = [
    "apiVersion",
    "authentication",
    "authorization",
    "cgroupRoot",
    "kind",
    "kubeletCgroups",
    "port",
    "protectKernelDefaults",
    "resolvConf",
    "rotateCertificates",
    "systemCgroups",
    "staticPodPath",
    "seccompDefault",
];

fn in_kubelet(main: &Document) -> Vec<String> {
    let subnets =
        main.at(&["machine", "kubelet", "nodeIP", "validSubnets"]).and_then(Value::as_list).unwrap_or_default();
    let bad = subnets.iter().filter_map(Value::as_str).filter(|subnet| !is_subnet(subnet.trim_start_matches('!')));
    let mut found: Vec<String> = bad.map(|subnet| format!("kubelet nodeIP subnet is not valid: {subnet:?}")).collect();
    let extra = main.at(&["machine", "kubelet", "extraConfig"]).and_then(Value::as_map);
    let protected = PROTECTED.iter().filter(|field| extra.is_some_and(|extra| extra.contains_key(**field)));
    found.extend(protected.map(|field| format!("kubelet configuration field {field:?} can't be overridden")));
    found
}

fn is_subnet(text: &str) -> bool {
    let (address, bits) = text.split_once('/').unwrap_or((text, "0"));
    address.parse::<IpAddr>().is_ok() && bits.parse::<u8>().is_ok()
}

/// What documents of 1.14 do not stand next to: the first path that is set in the main document decides.
const CONFLICTS: [(&str, &str, &str); 17] = [
    (
        "DiscoveryServiceConfig",
        "cluster.discovery",
        "discovery service is already configured in .cluster.discovery of the v1alpha1 config",
    ),
    (
        "DiscoveryIdentityConfig",
        "cluster.id",
        "cluster identity is already configured in .cluster.id/.cluster.secret of the v1alpha1 config",
    ),
    (
        "DiscoveryIdentityConfig",
        "cluster.secret",
        "cluster identity is already configured in .cluster.id/.cluster.secret of the v1alpha1 config",
    ),
    (
        "UnattendedInstallConfig",
        "machine.install",
        "UnattendedInstallConfig config is incompatible with v1alpha1 config (.machine.install)",
    ),
    ("HostnameConfig", "machine.network.hostname", "static hostname is already set in v1alpha1 config"),
    (
        "KubeNodeConfig",
        "cluster.allowSchedulingOnControlPlanes",
        ".cluster.allowSchedulingOnControlPlanes is already set in v1alpha1 config",
    ),
    (
        "KubeNodeConfig",
        "machine.kubelet.skipNodeRegistration",
        ".machine.kubelet.skipNodeRegistration is already set in v1alpha1 config",
    ),
    (
        "KubeNodeConfig",
        "machine.kubelet.registerWithFQDN",
        ".machine.kubelet.registerWithFQDN is already set in v1alpha1 config",
    ),
    ("KubeNodeConfig", "machine.kubelet.nodeIP", ".machine.kubelet.nodeIP is already set in v1alpha1 config"),
    ("KubeNodeConfig", "machine.nodeLabels", ".machine.nodeLabels is already set in v1alpha1 config"),
    ("KubeNodeConfig", "machine.nodeAnnotations", ".machine.nodeAnnotations is already set in v1alpha1 config"),
    ("KubeNodeConfig", "machine.nodeTaints", ".machine.nodeTaints is already set in v1alpha1 config"),
    ("KubeletConfig", "machine.kubelet", "kubelet config is already set in v1alpha1 config (.machine.kubelet)"),
    (
        "KubeAPIServerConfig",
        "cluster.apiServer",
        "kube-apiserver config is already set in v1alpha1 config (.cluster.apiServer)",
    ),
    (
        "KubeControllerManagerConfig",
        "cluster.controllerManager",
        "kube-controller-manager config is already set in v1alpha1 config (.cluster.controllerManager)",
    ),
    (
        "KubeSchedulerConfig",
        "cluster.scheduler",
        "kube-scheduler config is already set in v1alpha1 config (.cluster.scheduler)",
    ),
    ("KubeCoreDNSConfig", "cluster.coreDNS", "CoreDNS config is already set in v1alpha1 config (.cluster.coreDNS)"),
];

fn conflict(config: &Config, document: &Document) -> Option<String> {
    let mut conflicts = CONFLICTS.iter().filter(|(kind, ..)| *kind == document.kind);
    let is_set = |path: &str| config.at(&path.split('.').collect::<Vec<_>>()).is_some();
    conflicts.find(|(_, path, _)| is_set(path)).map(|(.., message)| (*message).to_owned())
}

/// Kinds that only a control plane has.
const CONTROL_PLANE: [&str; 14] = [
    "KubeAPIServerConfig",
    "KubeAdmissionControlConfig",
    "KubeAggregatorCAConfig",
    "KubeAuditPolicyConfig",
    "KubeAuthenticationConfig",
    "KubeAuthorizerConfig",
    "KubeControllerManagerConfig",
    "KubeCoreDNSConfig",
    "KubeEtcdEncryptionConfig",
    "KubeFlannelCNIConfig",
    "KubeProxyConfig",
    "KubeSchedulerConfig",
    "KubeServiceAccountConfig",
    "KubeTalosAPIAccessConfig",
];

fn misplaced(config: &Config) -> Option<String> {
    let kinds = config.documents().map(|document| document.kind.as_str());
    let kinds: BTreeSet<&str> = kinds.filter(|kind| CONTROL_PLANE.contains(kind)).collect();
    let kinds: Vec<&str> = kinds.into_iter().collect();
    (!kinds.is_empty() && !config.is_control_plane()).then(|| {
        format!("the following document kinds are only allowed on control plane machines: [{}]", kinds.join(" "))
    })
}
