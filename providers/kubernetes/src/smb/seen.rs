//! What a plan needs to know beside the options themselves, as it travels with a reading.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use serde_json::Value as Json;
use tune_core::reading::Reading;

use super::Id;
use super::volume::Volume;

/// A volume, who uses it, and who makes it.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Seen {
    /// Who writes the volume too, and when.
    pub(crate) owner: Option<String>,
    /// Who is left waiting for as long as `tune` manages it, as a sentence.
    pub(crate) suspends: Option<String>,
    /// What its makers are doing, so that nothing must be changed now.
    pub(crate) is_busy: Option<String>,
    /// Whether the user may change it, where somebody says.
    pub(crate) may_change: Option<bool>,
    /// What is waited for until the share is mounted as the volume says, and everything runs.
    pub(crate) waits_for: Option<String>,
    /// Whether the user has it mounted at once.
    pub(crate) is_now: bool,
    /// The workloads that use it, each with its nodes.
    pub(crate) users: BTreeMap<String, BTreeSet<String>>,
    /// Pods that nobody would start again, each with why.
    pub(crate) nobodys: BTreeMap<String, String>,
    /// The nodes where it is mounted with other options, each with the settings that differ.
    pub(crate) stale: BTreeMap<String, Vec<String>>,
    /// How it is mounted, by node.
    pub(crate) mounts: BTreeMap<String, String>,
    /// Nodes that do not tell how it is mounted, each with why.
    pub(crate) silent: BTreeMap<String, String>,
    /// Other volumes with the same handle.
    pub(crate) twins: BTreeSet<String>,
    /// How many pods may write to the same share.
    pub(crate) writers: usize,
    /// The options that stand in the list, in their order.
    pub(crate) options: Vec<String>,
}

impl Seen {
    /// Returns what the volume says itself.
    pub(crate) fn new(volume: &Volume, stored: &Json) -> Self {
        let owned = |settings: Vec<&str>| settings.into_iter().map(str::to_owned).collect();
        let silent = volume.mounts.iter().filter_map(|(node, it)| Some((node.clone(), it.as_ref().err()?.clone())));
        Self {
            is_now: stored["metadata"]["annotations"][super::REMOUNT] == "now",
            users: volume.users.iter().map(|user| (user.id.to_string(), user.nodes().collect())).collect(),
            nobodys: volume.nobodys.clone(),
            stale: volume.stale(stored).into_iter().map(|(node, it)| (node.to_owned(), owned(it))).collect(),
            mounts: volume.mounts.iter().filter_map(|(node, it)| Some((node.clone(), it.clone().ok()??))).collect(),
            silent: silent.collect(),
            twins: volume.twins.clone(),
            writers: volume.writers,
            options: super::list(stored).unwrap_or_default(),
            ..Self::default()
        }
    }

    pub(crate) fn of(reading: &Reading, id: &Id) -> Option<Self> {
        serde_json::from_str(reading.evidence.get(&id.to_string())?).ok()
    }
}
