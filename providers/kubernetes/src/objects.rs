//! The objects of a cluster as `tune-api` wants them: one request reads one, one writes one, and each carries its ledger in an
//! annotation.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use futures_util::future::join;
use serde_json::Value as Json;
use tune_api::ledgers::{Field, Ledgers, NoRoom};
use tune_api::{Failure as _, Found, ItemName, Meaning, Objects, Rest};
use tune_core::activation::Activation;
use tune_core::contract::{
    ActivationRequest, ConnectionError, KeyRequest, Kind, ReadRequest, Sent, TargetStatus, UNIT_FAILED,
};
use tune_core::item::{ItemKey, Raw};
use tune_core::ledger::Ledger;
use tune_core::reading::{Facts, ItemReading, Unreadable};
use tune_core::secret::KnownSecrets;
use tune_core::text::visible;

use crate::around::Around;
use crate::cilium::{self, Heard, Maps};
use crate::cluster::Cluster;
use crate::codes::REFUSED;
use crate::collection::Collection;
use crate::custom;
use crate::failure::Failure;
use crate::object::{Change, FIELD, Id, LEDGER, Object, Runs, annotate, unknown};
use crate::settings::Settings;
use crate::smb;
use crate::suspension;
use crate::workload::progress::{self, Progress, Step};
use crate::workload::{self, Sort};

/// How many seconds a look waits for something to happen, where nothing has happened since the last one.
const WATCHED: u32 = 5;

/// The objects of one cluster.
#[derive(Debug)]
pub(crate) struct Live {
    pub(crate) cluster: Cluster,
    pub(crate) heard: Heard,
    kinds: [Arc<dyn Kind>; 3],
    /// What is waited for, by the subject of its activation: an object, and the version in which it was seen last.
    watched: Mutex<BTreeMap<String, Watched>>,
    pub(crate) remounts: smb::Remounts,
}

#[derive(Debug)]
struct Watched {
    of: Collection,
    namespace: String,
    name: String,
    version: String,
}

impl Live {
    /// Returns the objects of a cluster; nothing is sent yet.
    pub(crate) fn new(settings: Settings) -> Self {
        Self {
            cluster: Cluster::new(settings),
            heard: Heard::default(),
            kinds: [workload::kind(), cilium::kind(), smb::kind()],
            watched: Mutex::default(),
            remounts: smb::Remounts::default(),
        }
    }

    /// Returns where the objects are that an id is one of.
    pub(crate) async fn collection(&self, id: &Id) -> Result<Collection, Failure> {
        match id {
            Id::Cilium(id) if id.node().is_some() => self.cluster.node_configs().await,
            Id::Cilium(_) => Ok(Collection::core("configmaps")),
            Id::Custom(id) => self.cluster.custom(&id.group, Some(&id.version), &id.kind).await,
            Id::Volume(id) if id.is_class => Ok(Collection::new("storage.k8s.io", "v1", "storageclasses")),
            Id::Volume(_) => Ok(Collection::core("persistentvolumes")),
            Id::Workload(id) => Ok(Collection::new("apps", "v1", id.sort.resource())),
        }
    }

    /// Reads an object, and the HelmRelease that makes it.
    async fn object(&self, id: &Id) -> Result<Object, Failure> {
        let stored = self.cluster.get(&self.collection(id).await?, id.namespace(), id.name()).await;
        let stored = match (id, stored) {
            (Id::Cilium(of), Err(failure)) if Failure::meaning(&failure) == Meaning::Gone => {
                of.empty().ok_or(failure)?
            }
            (_, stored) => stored?,
        };
        let mut object = Object::new(id, stored);
        let flux = self.cluster.flux([&object.maker]).await;
        object.take(&flux);
        Ok(object)
    }

    async fn look_at(&self, id: &Id) -> Result<(Object, Progress), Failure> {
        let mut objects = BTreeMap::from([(id.clone(), self.object(id).await?)]);
        let mut around = Around::default();
        if let Id::Cilium(_) = id {
            around.nodes = self.cluster.around(&Collection::core("nodes"), None).await;
        }
        let mut progress = self.run(&mut objects, &mut around, true).await?;
        // A program that ends says why, and may quote what it was given.
        if let (Some(object), Some(why)) = (objects.get(id), progress.get_mut(id).and_then(|it| it.failed.as_mut())) {
            *why = KnownSecrets::in_json(&object.stored).removed_from(why);
        }
        if let (Some(Runs::Volume(volume)), Some(progress)) = (objects.get(id).map(|it| &it.runs), progress.get_mut(id))
        {
            self.remounts.limit(&id.activation().subject, volume, progress);
        }
        let gone = || Failure::Status { code: 404, message: String::new() };
        objects.remove(id).zip(progress.remove(id)).ok_or_else(gone)
    }

    /// Waits until something may have changed since the last look.
    async fn wait(&self, subject: &str) {
        let watched = self.watched.lock().unwrap_or_else(PoisonError::into_inner).remove(subject);
        if let Some(Watched { of, namespace, name, version }) = watched {
            self.cluster.changes(&of, (&namespace, &name), &version, WATCHED).await;
        }
    }

    /// Remembers what to wait for before the next look.
    async fn watch(&self, subject: &str, object: &Object) {
        // The controller writes there how many pods it has.
        let (of, stored) = match &object.runs {
            Runs::Cilium(maps) => (Ok(Collection::new("apps", "v1", Sort::DaemonSet.resource())), &maps.agents.set),
            // Its workloads are many.
            Runs::Volume(_) => return,
            Runs::Custom(_) | Runs::Workload(_) => (self.collection(&object.id).await, &object.stored),
        };
        let text = |name: &str| stored["metadata"][name].as_str().map(str::to_owned);
        if let (Ok(of), Some(namespace), Some(name), Some(version)) =
            (of, text("namespace"), text("name"), text("resourceVersion"))
        {
            let watched = Watched { of, namespace, name, version };
            self.watched.lock().unwrap_or_else(PoisonError::into_inner).insert(subject.to_owned(), watched);
        }
    }

    fn error(&self, failure: &Failure) -> ConnectionError {
        failure.error(&self.cluster.name)
    }
}

impl Objects for Live {
    type Id = Id;
    type Object = Object;
    type Change = Change;
    type Failure = Failure;

    const SYSTEM: &'static str = "Kubernetes";
    const FIELD: &'static Field = &FIELD;
    /// The API server gives a request up after a minute.
    const HORIZON: Duration = Duration::from_mins(1);

    fn name(&self) -> &str {
        &self.cluster.name
    }

    fn kind(&self, name: &str) -> Option<&dyn Kind> {
        self.kinds.iter().find(|kind| kind.schema().kind == name).map(|kind| &**kind)
    }

    fn object_of(&self, kind: &str, key: &ItemKey) -> Result<Id, Unreadable> {
        // A question may be about an object as a whole.
        Id::of(key).filter(|_| self.kind(kind).is_some()).ok_or_else(|| unknown(key))
    }

    /// Only those that carry something: all others are as they were.
    async fn list(&self) -> Result<BTreeMap<Id, Option<Ledgers>>, Failure> {
        let (known, custom) = Box::pin(join(self.carriers(), self.custom_carriers())).await;
        Ok(known?.into_iter().chain(custom?).collect())
    }

    async fn look(&self, id: &Id) -> Result<Object, Failure> {
        self.object(id).await
    }

    async fn read(&self, request: &ReadRequest, ids: &BTreeSet<Id>) -> Result<Found<Self>, Failure> {
        let (identity, survey) = Box::pin(join(self.cluster.identity(), self.survey(request, ids))).await;
        let ((uid, authority), (objects, evidence)) = (identity?, survey?);
        let facts = Facts {
            machine_id: uid,
            host_keys: authority.into_iter().collect(),
            hostname: self.cluster.name.clone(),
            ..Facts::default()
        };
        Ok(Found { facts, objects, evidence: Arc::new(evidence) })
    }

    fn item(&self, object: &Object, item: &ItemName) -> Result<ItemReading, Unreadable> {
        object.item(item)
    }

    fn ledgers<'o>(&self, object: &'o Object) -> &'o Ledgers {
        &object.ledgers
    }

    /// The settings of a node come and go by our own hand.
    fn uid<'o>(&self, object: &'o Object) -> Option<&'o str> {
        object.stored["metadata"]["uid"]
            .as_str()
            .filter(|_| !matches!(&object.id, Id::Cilium(id) if id.node().is_some()))
    }

    fn change(&self, object: &Object, items: &[(&ItemName, &Raw)]) -> Change {
        object.change(items.iter().map(|((_, item), want)| (item, *want)))
    }

    fn carry(&self, object: &Object, change: &mut Change, ledger: &Ledger) -> Result<(), NoRoom> {
        let whole = object.ledgers.with(object.ledgers.text(), ledger)?;
        let mut wanted = change.object.take().unwrap_or_else(|| object.stored.clone());
        // What helps to put something back goes with the last that there is to put back.
        if whole.is_none() {
            for name in [smb::LIST, custom::ADDED] {
                if wanted["metadata"]["annotations"][name].is_string() {
                    annotate(&mut wanted, name, None);
                }
            }
            change.release = change.release.take().or_else(|| suspension::forgotten(object));
        }
        smb::redact_list(&mut wanted);
        annotate(&mut wanted, LEDGER, whole);
        change.object = Some(wanted).filter(|wanted| *wanted != object.stored);
        Ok(())
    }

    /// A maker is suspended before the object is changed, and goes on when that is as it was.
    async fn write(&self, id: &Id, object: &Object, change: &Change) -> Result<(), Failure> {
        let release = || async {
            match (&object.release, &change.release) {
                (Some(from), Some(to)) => {
                    let of = self.cluster.custom(HELM, None, "HelmRelease").await?;
                    self.cluster.change(&of, from, to).await
                }
                _ => Ok(()),
            }
        };
        let is_suspended = change.release.as_ref().is_some_and(|release| release["spec"]["suspend"] == true);
        if is_suspended {
            release().await?;
        }
        if let Some(wanted) = &change.object {
            let of = self.collection(id).await?;
            match id {
                // The settings of a node have an object of their own only while there are some.
                Id::Cilium(id) if id.empty().is_some_and(|empty| is_same(wanted, &empty)) => {
                    self.cluster.delete(&of, &object.stored).await?;
                }
                _ if object.stored["metadata"]["resourceVersion"].is_null() => self.cluster.create(&of, wanted).await?,
                _ => self.cluster.change(&of, &object.stored, wanted).await?,
            }
        }
        if is_suspended { Ok(()) } else { release().await }
    }

    async fn own_key(&self, id: &Id, item: &ItemKey, request: KeyRequest) -> Result<Option<String>, Failure> {
        self.cluster.key(id, item, request).await
    }

    async fn target_status(&self, activation: &Activation) -> Result<TargetStatus, ConnectionError> {
        let id = subject(activation)?;
        self.wait(&activation.subject).await;
        let (object, progress) = self.look_at(&id).await.map_err(|failure| {
            let error = self.error(&failure);
            if failure.meaning() == Meaning::Gone { ConnectionError { code: UNIT_FAILED, ..error } } else { error }
        })?;
        // Somebody must act, or give up.
        let is_stranded = progress.step.is_some() || progress.failed.is_some();
        if progress.waits_for.is_some() && !is_stranded {
            self.watch(&activation.subject, &object).await;
        }
        let mark = match &object.runs {
            Runs::Cilium(Maps { node: Some(node), agents }) => agents.progress_on(node).1,
            Runs::Volume(volume) => self.remounts.mark(&activation.subject, volume),
            _ => object.stored["metadata"]["generation"].to_string(),
        };
        Ok(TargetStatus { mark, waits_for: progress.waits_for, is_stranded })
    }

    /// The controllers begin by themselves. What they leave to others is done here, one step at a time.
    async fn activate(&self, order: &ActivationRequest) -> Result<Option<Rest>, ConnectionError> {
        let id = subject(&order.activation)?;
        let (object, progress) = self.look_at(&id).await.map_err(|failure| self.error(&failure))?;
        if let Runs::Cilium(Maps { node: Some(node), agents }) = &object.runs
            && let Some(agent) = agents.on(Some(node)).find(|agent| agent.pod.metadata.uid == order.mark)
        {
            let pod = &agent.pod.metadata;
            let gone = self.cluster.delete_pod(id.namespace(), &pod.name, &pod.uid).await;
            return gone.map(|()| None).map_err(|failure| self.error(&failure));
        }
        if let Runs::Volume(volume) = &object.runs {
            return self.remount((volume, &object.stored), progress, order).await.map(|()| None);
        }
        if let Some(why) = progress.failed {
            return Err(not_sent(why));
        }
        let done = match (progress.step, &id) {
            (Some(Step::Delete { name, uid }), _) => self.cluster.delete_pod(id.namespace(), &name, &uid).await,
            (Some(Step::Release), Id::Workload(workload)) => match progress::released(&object.stored, workload.sort) {
                Some(released) => {
                    let of = Collection::new("apps", "v1", workload.sort.resource());
                    self.cluster.change(&of, &object.stored, &released).await
                }
                None => Ok(()),
            },
            _ => Ok(()),
        };
        match done {
            // Somebody was faster, and the next look tells what is left.
            Err(failure) if [Meaning::Gone, Meaning::Outdated].contains(&Failure::meaning(&failure)) => Ok(None),
            done => done.map(|()| None).map_err(|failure| self.error(&failure)),
        }
    }
}

/// Returns whether two objects say the same, whoever wrote them.
fn is_same(one: &Json, other: &Json) -> bool {
    one["spec"] == other["spec"] && one["metadata"]["annotations"] == other["metadata"]["annotations"]
}

/// The API of the HelmReleases.
pub(crate) const HELM: &str = "helm.toolkit.fluxcd.io";

/// Returns the object that an activation is about.
fn subject(activation: &Activation) -> Result<Id, ConnectionError> {
    Id::of_activation(activation)
        .ok_or_else(|| not_sent(format!("a cluster cannot do a {}", visible(&activation.to_string(), 120))))
}

pub(crate) fn not_sent(message: String) -> ConnectionError {
    ConnectionError { code: REFUSED, sent: Sent::No, transient: false, message, help: None }
}
