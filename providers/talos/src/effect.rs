//! What a node does with a setting: when it takes effect, and which settings nobody can or may manage.

use crate::leaf::Leaf;
use crate::schema::MAIN;

/// When a running node uses a setting that is in its configuration.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Effect {
    /// A moment after the configuration was taken.
    Live,
    /// With the next start, although the configuration is taken live.
    NextStart,
    /// A node of 1.13 or older takes it only staged, and uses it after the next start.
    Staged,
}

/// The parts of `machine` that a node of 1.13 changes live.
const LIVE: &[&str] = &[
    "time",
    "ca",
    "acceptedCAs",
    "certSANs",
    "install",
    "network",
    "sysfs",
    "sysctls",
    "logging",
    "controlPlane",
    "kubelet",
    "kernel",
    "registries",
    "pods",
    "seccompProfiles",
    "nodeAnnotations",
    "nodeLabels",
    "nodeTaints",
];

/// The same for `machine.features`.
const LIVE_FEATURES: &[&str] =
    &["kubernetesTalosAPIAccess", "kubePrism", "hostDNS", "imageCache", "nodeAddressSortAlgorithm"];

/// Returns when a setting takes effect on a node of a release; `(1, 14)` is Talos 1.14.
pub(crate) fn effect(leaf: &Leaf, release: (u32, u32)) -> Effect {
    match leaf.keys()[..] {
        // No controller restarts etcd, and nobody else may.
        ["cluster", "etcd", ..] if leaf.document.kind == MAIN => Effect::NextStart,
        _ if leaf.document.kind != MAIN || release >= (1, 14) => Effect::Live,
        ["machine", "features", feature, ..] if LIVE_FEATURES.contains(&feature) => Effect::Live,
        ["machine", part, ..] if LIVE.contains(&part) => Effect::Live,
        ["debug" | "cluster", ..] => Effect::Live,
        _ => Effect::Staged,
    }
}

/// Arguments that Talos sets itself. A node takes them, and then etcd does not start, or the kubelet takes no change any more.
const OWN_ETCD: &[&str] = &[
    "name",
    "auto-tls",
    "peer-auto-tls",
    "data-dir",
    "listen-peer-urls",
    "listen-client-urls",
    "client-cert-auth",
    "cert-file",
    "key-file",
    "trusted-ca-file",
    "peer-client-cert-auth",
    "peer-cert-file",
    "peer-key-file",
    "peer-trusted-ca-file",
    "experimental-initial-corrupt-check",
    "experimental-watch-progress-notify-interval",
    "experimental-compact-hash-check-enabled",
];
const OWN_KUBELET: &[&str] =
    &["bootstrap-kubeconfig", "kubeconfig", "container-runtime", "container-runtime-endpoint", "config", "cert-dir"];

/// The fields of `machine` and `cluster`, for whoever mistypes one. A newer release may have more.
const FIELDS: &[(&str, &[&str])] = &[
    (
        "machine",
        &[
            "type",
            "token",
            "ca",
            "acceptedCAs",
            "certSANs",
            "controlPlane",
            "kubelet",
            "pods",
            "network",
            "disks",
            "install",
            "files",
            "env",
            "time",
            "sysctls",
            "sysfs",
            "registries",
            "systemDiskEncryption",
            "features",
            "udev",
            "logging",
            "kernel",
            "seccompProfiles",
            "baseRuntimeSpecOverrides",
            "nodeLabels",
            "nodeAnnotations",
            "nodeTaints",
        ],
    ),
    (
        "cluster",
        &[
            "id",
            "secret",
            "controlPlane",
            "clusterName",
            "network",
            "token",
            "aescbcEncryptionSecret",
            "secretboxEncryptionSecret",
            "ca",
            "acceptedCAs",
            "aggregatorCA",
            "serviceAccount",
            "apiServer",
            "controllerManager",
            "proxy",
            "scheduler",
            "discovery",
            "etcd",
            "coreDNS",
            "externalCloudProvider",
            "extraManifests",
            "extraManifestHeaders",
            "inlineManifests",
            "adminKubeconfig",
            "allowSchedulingOnMasters",
            "allowSchedulingOnControlPlanes",
        ],
    ),
];

/// Returns the field that was meant, where somebody wrote one that is nearly its name.
pub(crate) fn meant(leaf: &Leaf) -> Option<&'static str> {
    let keys = leaf.keys();
    let [part, field, ..] = keys[..] else { return None };
    let (_, fields) = FIELDS.iter().find(|(name, _)| leaf.document.kind == MAIN && *name == part)?;
    if fields.contains(&field) {
        return None;
    }
    fields.iter().find(|name| strsim::damerau_levenshtein(name, field) <= 2).copied()
}

/// Returns which program Talos gives an argument itself, if it does.
pub(crate) fn own_argument(leaf: &Leaf) -> Option<&'static str> {
    match leaf.keys()[..] {
        ["cluster", "etcd", "extraArgs", argument] if OWN_ETCD.contains(&argument) => Some("etcd"),
        ["machine", "kubelet", "extraArgs", argument] if OWN_KUBELET.contains(&argument) => Some("the kubelet"),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn leaf(text: &str) -> Leaf {
        text.parse().unwrap()
    }

    #[test]
    fn only_some_settings_need_another_start() {
        for (text, old, new) in [
            ("machine.sysctls[\"vm.swappiness\"]", Effect::Live, Effect::Live),
            ("machine.kubelet.extraArgs.max-pods", Effect::Live, Effect::Live),
            ("machine.features.hostDNS.enabled", Effect::Live, Effect::Live),
            ("machine.features.rbac", Effect::Staged, Effect::Live),
            ("machine.env.TUNE", Effect::Staged, Effect::Live),
            ("cluster.etcd.extraArgs.snapshot-count", Effect::NextStart, Effect::NextStart),
            ("WatchdogTimerConfig.timeout", Effect::Live, Effect::Live),
        ] {
            assert_eq!((effect(&leaf(text), (1, 13)), effect(&leaf(text), (1, 14))), (old, new), "{text}");
        }
    }
}
