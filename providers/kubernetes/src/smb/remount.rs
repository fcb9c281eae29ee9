//! Mounting a share anew: every workload that uses it stops, the driver unmounts it on each node, one workload starts first, and
//! then the others.
//!
//! How many pods a workload had stands in an annotation that is written together with the stop. So whoever comes after a kill
//! knows what to start.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};
use sha2::{Digest as _, Sha256};
use tune_core::text::visible;

use super::volume::{User, Volume};
use crate::maker::Maker;
use crate::names::names;
use crate::object::annotate;
use crate::suspension::{RECONCILE, is_left_alone};
use crate::workload;
use crate::workload::progress::{Progress, Step};

/// The annotation of a workload that is stopped.
const STOPPED: &str = "tune/stopped";

/// What a workload was like before it was stopped.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Stopped {
    /// How many pods it had.
    replicas: i64,
    /// Where they were.
    nodes: BTreeSet<String>,
    /// Whether Flux would have started it again in the middle, and was told to leave it alone.
    leaves_alone: bool,
}

/// Returns what a stopped workload was like.
fn stopped(workload: &Json) -> Option<Stopped> {
    workload["metadata"]["annotations"][STOPPED].as_str().and_then(|text| serde_json::from_str(text).ok())
}

/// Returns a workload without pods, which remembers how many it had.
fn stop(workload: &Json, nodes: BTreeSet<String>) -> Json {
    let mut changed = workload.clone();
    let first = || Stopped {
        replicas: workload["spec"]["replicas"].as_i64().unwrap_or(1),
        nodes: BTreeSet::new(),
        leaves_alone: matches!(Maker::of(&workload["metadata"]), Some(Maker::Kustomization(_)))
            && !is_left_alone(workload),
    };
    // Somebody may have started it in the middle. Then it is stopped once more, and is in the end as it was at first.
    let stopped = Stopped { nodes, ..stopped(workload).unwrap_or_else(first) };
    annotate(&mut changed, STOPPED, serde_json::to_string(&stopped).ok());
    if stopped.leaves_alone {
        annotate(&mut changed, RECONCILE, Some("disabled".to_owned()));
    }
    changed["spec"]["replicas"] = json!(0);
    changed
}

/// Returns a workload with the pods that it had.
fn start(workload: &Json) -> Option<Json> {
    let stopped = stopped(workload)?;
    let mut changed = workload.clone();
    annotate(&mut changed, STOPPED, None);
    if stopped.leaves_alone {
        annotate(&mut changed, RECONCILE, None);
    }
    changed["spec"]["replicas"] = json!(stopped.replicas);
    Some(changed)
}

impl User {
    pub(super) fn is_stopped(&self) -> bool {
        stopped(&self.stored).is_some()
    }

    /// Returns the workload without pods.
    pub(crate) fn stopped(&self) -> Json {
        stop(&self.stored, self.nodes().collect())
    }

    /// Returns the workload with the pods that it had.
    pub(crate) fn started(&self) -> Option<Json> {
        start(&self.stored)
    }

    /// Returns the nodes where its pods are, or were before it was stopped.
    pub(crate) fn nodes(&self) -> impl Iterator<Item = String> {
        let before = stopped(&self.stored).into_iter().flat_map(|stopped| stopped.nodes);
        before.chain(self.pods.iter().map(|pod| pod.spec.node_name.clone())).filter(|node| !node.is_empty())
    }
}

impl Volume {
    /// Names the pods that use the volume now, and its mounts: after it was mounted anew they are others.
    pub(crate) fn mark(&self) -> String {
        let pods = self.users.iter().flat_map(|user| &user.pods).filter(|pod| !pod.is_going());
        let mut uids: Vec<&str> = pods.map(|pod| pod.metadata.uid.as_str()).collect();
        uids.sort_unstable();
        uids.extend(self.mounts.values().filter_map(|mounted| mounted.as_ref().ok()?.as_deref()));
        data_encoding::HEXLOWER.encode(&Sha256::digest(uids.join(" "))[..8])
    }

    /// Returns the workloads that are to have pods.
    pub(crate) fn working(&self) -> Vec<&User> {
        self.users.iter().filter(|user| user.stored["spec"]["replicas"] != 0).collect()
    }

    /// Returns whether somebody else has started a workload that was stopped for the share.
    pub(crate) fn is_disturbed(&self) -> bool {
        self.working().into_iter().any(User::is_stopped)
    }

    /// Returns how far the share is from being mounted everywhere as the volume says.
    pub(crate) fn progress(&self, stored: &Json) -> Progress {
        let named = |users: &[&User]| {
            let all: Vec<String> = users.iter().map(|user| user.id.to_string()).collect();
            names(&all.iter().map(String::as_str).collect::<Vec<_>>())
        };
        let ids = |users: &[&User]| users.iter().map(|user| user.id.clone()).collect::<Vec<workload::Id>>();
        if let Some((node, why)) = self.mounts.iter().find_map(|(node, it)| Some((node, it.as_ref().err()?))) {
            return Progress::waits(format!(
                "`{}` to tell how the share is mounted: {}",
                visible(node, 80),
                visible(why, 200)
            ));
        }
        let (down, up): (Vec<&User>, Vec<&User>) = self.users.iter().partition(|user| user.is_stopped());
        let working = self.working();
        if !working.is_empty() && !self.stale(stored).is_empty() {
            return Progress::next(format!("{} to stop", named(&working)), Step::Stop(ids(&working)));
        }
        if !down.is_empty() && working.is_empty() {
            // As long as one pod is left on a node, the next one gets the mount that is there.
            if let Some(pod) = self.users.iter().flat_map(|user| &user.pods).next() {
                return Progress::waits(format!("pod `{}` to end", visible(&pod.metadata.name, 80)));
            }
            if let Some((node, _)) = self.mounts.iter().find(|(_, mounted)| matches!(mounted, Ok(Some(_)))) {
                return Progress::waits(format!("the share to be unmounted on `{}`", visible(node, 80)));
            }
        }
        for user in &up {
            if let Some(refused) = &user.refused {
                let why = visible(&refused.why, 300);
                return Progress::fails(format!("the share cannot be mounted for {}: {why}", user.id));
            }
            if let Some(what) = &user.progress.waits_for {
                return Progress { waits_for: Some(format!("{}: {what}", user.id)), ..user.progress.clone() };
            }
        }
        match (down.as_slice(), working.is_empty()) {
            ([], _) => Progress::default(),
            ([first, ..], true) => {
                Progress::next(format!("{} to start first", first.id), Step::Start(vec![first.id.clone()]))
            }
            (others, false) => Progress::next(format!("{} to start", named(others)), Step::Start(ids(others))),
        }
    }
}
