//! A volume as it was read: who uses it, and how its share is mounted on each node.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value as Json;
use tune_core::item::{ItemKey, Raw};
use tune_core::reading::{ItemReading, Unreadable};
use tune_core::text::visible;

use tune_cifs as options;

use super::{DRIVER, REMOUNT, WHEN, list, setting_of};
use crate::codes::{NOT_MANAGEABLE, NOT_SMB};
use crate::names::names;
use crate::object::{reading, unknown};
use crate::workload;
use crate::workload::pod::Pod;
use crate::workload::progress::Progress;

/// What was read of a volume beside the object itself. Of a storage class that is nothing.
#[derive(Debug, Default)]
pub(crate) struct Volume {
    /// The workloads whose pods use it, also those that are stopped for it.
    pub(crate) users: Vec<User>,
    /// Pods that nobody would start again, each with why.
    pub(crate) nobodys: BTreeMap<String, String>,
    /// How the share is mounted, by node: the options, `None` where it is not, or why that is not known.
    pub(crate) mounts: BTreeMap<String, Result<Option<String>, String>>,
    /// Other volumes with the same handle, which share the mount.
    pub(crate) twins: BTreeSet<String>,
    /// How many pods may write to the same share, by whichever volume.
    pub(crate) writers: usize,
}

/// A workload that uses a volume.
#[derive(Debug, Clone)]
pub(crate) struct User {
    pub(crate) id: workload::Id,
    pub(crate) stored: Json,
    pub(crate) pods: Vec<Pod>,
    pub(crate) progress: Progress,
    /// Why the share cannot be mounted for one of its pods.
    pub(crate) refused: Option<Refused>,
}

/// A share that could not be mounted for a pod.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Refused {
    pub(crate) pod: String,
    pub(crate) why: String,
    /// How often that was tried.
    pub(crate) count: u64,
}

impl Volume {
    pub(crate) fn item(&self, stored: &Json, item: &ItemKey) -> Result<ItemReading, Unreadable> {
        let setting = setting_of(item).ok_or_else(|| unknown(item))?;
        if setting == WHEN {
            let text = stored["metadata"]["annotations"][REMOUNT].as_str();
            return Ok(reading(text.map_or(Raw::Absent, |text| Raw::Text(text.to_owned())), text.map(str::to_owned)));
        }
        let driver = stored["spec"]["csi"]["driver"].as_str().or(stored["provisioner"].as_str());
        if driver != Some(DRIVER) {
            let message = format!("the volume is from `{}`", visible(driver.unwrap_or("another driver"), 80));
            let help = format!("name a volume of `{DRIVER}`");
            return Err(Unreadable { code: NOT_SMB, message, help: Some(help) });
        }
        let list = list(stored).unwrap_or_default();
        let option = options::get(&list, setting).map_err(|entry| Unreadable {
            code: NOT_MANAGEABLE,
            message: format!("one entry of the list holds several options: `{}`", visible(entry, 120)),
            help: Some("give each option an entry of its own first".to_owned()),
        })?;
        let mut running = self.running(setting, option);
        // It is not as it was before until its programs are.
        if self.users.iter().any(|user| user.is_stopped() || user.progress.waits_for.is_some()) {
            running = Some(format!("{}, while a program is not up", running.as_deref().unwrap_or("absent")));
        }
        Ok(reading(option.map_or(Raw::Absent, |option| Raw::Text(option.to_owned())), running))
    }

    /// Returns what the nodes have of a setting, where that can be seen: the option itself if all have it.
    fn running(&self, setting: &str, option: Option<&str>) -> Option<String> {
        let mounted = self.mounts.iter().filter_map(|(node, mounted)| Some((node, mounted.as_ref().ok()?.as_ref()?)));
        let mut nodes: BTreeMap<String, Vec<&str>> = BTreeMap::new();
        let mut is_so = true;
        for (node, mounted) in mounted {
            is_so &= options::is_so(setting, option, mounted);
            nodes.entry(options::shown(setting, mounted)?).or_default().push(node);
        }
        if is_so {
            return option.map(str::to_owned);
        }
        let one = |(shown, nodes): (String, Vec<&str>)| format!("{shown} on {}", names(&nodes));
        Some(nodes.into_iter().map(one).collect::<Vec<_>>().join("; "))
    }

    /// Returns the nodes that have mounted the share with other options, each with the settings that differ.
    pub(crate) fn stale(&self, stored: &Json) -> BTreeMap<&str, Vec<&'static str>> {
        let list = list(stored).unwrap_or_default();
        let mounted = self.mounts.iter().filter_map(|(node, mounted)| Some((node, mounted.as_ref().ok()?.as_ref()?)));
        let differing = mounted.map(|(node, mounted)| (node.as_str(), options::differing(&list, mounted)));
        differing.filter(|(_, settings)| !settings.is_empty()).collect()
    }
}
