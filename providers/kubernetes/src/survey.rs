//! Reading objects for a plan, with everything that tells what a change of them would do.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use futures_util::future::{join, join3};
use kube::api::ListParams;
use serde_json::Value as Json;
use tune_api::{Failure as _, Meaning};
use tune_core::contract::ReadRequest;
use tune_core::reading::Unreadable;

use crate::around::Around;
use crate::cilium::Agents;
use crate::cluster::{Cluster, Listed, UNKNOWN_KIND, side_by_side};
use crate::codes::NO_WORKLOAD;
use crate::collection::Collection;
use crate::failure::Failure;
use crate::maker::{Flux, Maker, Name};
use crate::object::{Id, NO_KIND, Object, Runs};
use crate::objects::{HELM, Live};
use crate::workload::pod::Pod;
use crate::workload::progress::{self, Progress, Told};
use crate::workload::requests::selector;
use crate::workload::seen::{self, NODES, Seen};
use crate::workload::{self, Sort, Workload};
use crate::{asked, smb, suspension};

/// From so many on, the objects of one namespace are read as a list.
pub(crate) const LISTED: usize = 2;

type Read = BTreeMap<Id, Result<Object, Unreadable>>;

impl Live {
    /// Reads objects, and returns them with the evidence for a plan.
    pub(crate) async fn survey(
        &self,
        request: &ReadRequest,
        ids: &BTreeSet<Id>,
    ) -> Result<(Read, BTreeMap<String, String>), Failure> {
        let answers = asked::answers(&self.cluster, request);
        let (read, mut evidence, mut around) = Box::pin(join3(self.stored(ids), answers, self.around(ids))).await;
        // What may pass is asked again, all of it.
        if let Some(failure) = read.values().filter_map(|object| object.as_ref().err()).find(|it| it.may_pass()) {
            return Err(failure.clone());
        }
        let (mut objects, mut found) = (BTreeMap::new(), BTreeMap::new());
        for (id, stored) in read {
            match stored {
                Ok(stored) => drop(objects.insert(id.clone(), Object::new(&id, stored))),
                Err(failure) => drop(found.insert(id.clone(), Err(self.unreadable(&id, &failure)))),
            }
        }
        if !objects.is_empty() {
            let flux = self.cluster.flux(objects.values().map(|object| &object.maker)).await;
            for object in objects.values_mut() {
                object.take(&flux);
            }
            let progress = self.run(&mut objects, &mut around, false).await?;
            evidence
                .as_mut()
                .map_err(|failure| failure.clone())?
                .extend(Box::pin(self.evidence(request, &objects, &progress, (&flux, &around))).await);
        }
        found.extend(objects.into_iter().map(|(id, object)| (id, Ok(object))));
        Ok((found, evidence?))
    }

    /// Reads objects: those of one kind and namespace together, where there are several.
    async fn stored(&self, ids: &BTreeSet<Id>) -> BTreeMap<Id, Result<Json, Failure>> {
        let mut groups: BTreeMap<String, (Collection, Vec<&Id>)> = BTreeMap::new();
        let mut all = BTreeMap::new();
        for id in ids {
            match self.collection(id).await {
                Ok(of) => groups.entry(of.path(Some(id.namespace()))).or_insert((of, Vec::new())).1.push(id),
                Err(failure) => drop(all.insert(id.clone(), Err(failure))),
            }
        }
        // A node that has no settings of its own has an object that sets nothing.
        let or_empty = |id: &Id, found: Result<Json, Failure>| match (id, found) {
            (Id::Cilium(id), Err(Failure::Status { code: 404, message })) => {
                id.empty().ok_or(Failure::Status { code: 404, message })
            }
            (_, found) => found,
        };
        let read = groups.into_values().map(|(of, ids)| async move {
            let namespace = ids[0].namespace();
            if ids.len() < LISTED {
                let one = self.cluster.get(&of, namespace, ids[0].name()).await;
                return vec![(ids[0].clone(), or_empty(ids[0], one))];
            }
            let listed = self.cluster.objects(&of, Some(namespace), ListParams::default()).await.map(|listed| {
                let named = |object: Json| Some((object["metadata"]["name"].as_str()?.to_owned(), object));
                listed.into_iter().filter_map(named).collect::<BTreeMap<_, _>>()
            });
            let mut listed = match listed {
                Ok(listed) => listed,
                Err(failure) => return ids.into_iter().map(|id| (id.clone(), Err(failure.clone()))).collect(),
            };
            let gone = || Failure::Status { code: 404, message: String::new() };
            ids.into_iter().map(|id| (id.clone(), or_empty(id, listed.remove(id.name()).ok_or_else(gone)))).collect()
        });
        all.extend(side_by_side(read).await.into_iter().flatten());
        all
    }

    /// Reads what runs by what objects say, and returns how far that is. `is_under_way` says that the agents of Cilium are being
    /// restarted.
    pub(crate) async fn run(
        &self,
        objects: &mut BTreeMap<Id, Object>,
        around: &mut Around,
        is_under_way: bool,
    ) -> Result<BTreeMap<Id, Progress>, Failure> {
        let custom = objects.iter().filter(|(_, object)| matches!(object.runs, Runs::Custom(_)));
        let made = custom.map(|(id, object)| async move { (id.clone(), self.made(object).await) });
        let made: BTreeMap<Id, BTreeMap<workload::Id, Json>> = side_by_side(made).await.into_iter().collect();
        let own = objects.iter().filter_map(|(id, object)| match id {
            Id::Workload(id) => Some((id.clone(), &object.stored)),
            Id::Cilium(_) | Id::Custom(_) | Id::Volume(_) => None,
        });
        let workloads: BTreeMap<workload::Id, &Json> =
            own.chain(made.values().flatten().map(|(id, stored)| (id.clone(), stored))).collect();
        let mut pods = self.cluster.pods_of(&workloads, &mut around.pods).await;
        let no_pods = Vec::new();
        let progress = workloads.iter().map(|(id, stored)| {
            let pods = pods.get(id).unwrap_or(&no_pods);
            async move { (id.clone(), self.cluster.progress(id, stored, pods).await) }
        });
        let mut far: BTreeMap<workload::Id, Progress> = side_by_side(progress).await.into_iter().collect();
        let agents = self.agents(objects, &around.nodes, is_under_way).await?;
        let of_volumes = objects.iter().filter(|(id, _)| matches!(id, Id::Volume(of) if !of.is_class));
        let of_volumes = of_volumes.map(|(id, object)| (id.name().to_owned(), &object.stored)).collect();
        let mut volumes = self.cluster.volumes(&of_volumes).await;
        let mut all = BTreeMap::new();
        for (id, object) in objects.iter_mut() {
            let progress = match &mut object.runs {
                Runs::Cilium(maps) => {
                    maps.agents = agents.get(id.namespace()).cloned().unwrap_or_default();
                    match &maps.node {
                        Some(node) => maps.agents.progress_on(node).0,
                        None => maps.agents.progress(),
                    }
                }
                Runs::Custom(custom) => {
                    let made = made.get(id).into_iter().flatten();
                    let workload = |(id, stored): (&workload::Id, &Json)| Workload {
                        pods: pods.remove(id).unwrap_or_default(),
                        ..Workload::new(id, stored)
                    };
                    custom.made = made.map(workload).collect();
                    let far = custom.made.iter().filter_map(|made| far.remove(&made.id)).collect();
                    custom.progress(&object.stored, far)
                }
                Runs::Volume(volume) => {
                    *volume = volumes.remove(id.name()).unwrap_or_default();
                    volume.progress(&object.stored)
                }
                Runs::Workload(workload) => {
                    workload.pods = pods.remove(&workload.id).unwrap_or_default();
                    let progress = far.remove(&workload.id).unwrap_or_default();
                    workload.is_rolling = progress.waits_for.is_some();
                    progress
                }
            };
            all.insert(id.clone(), progress);
        }
        Ok(all)
    }

    /// Asks the agents of Cilium in every namespace where an object is about them.
    async fn agents(
        &self,
        objects: &BTreeMap<Id, Object>,
        nodes: &[Json],
        is_under_way: bool,
    ) -> Result<BTreeMap<String, Arc<Agents>>, Failure> {
        let mut managed: BTreeMap<&str, BTreeSet<String>> = BTreeMap::new();
        for object in objects.values().filter(|object| matches!(object.runs, Runs::Cilium(_))) {
            let entries = object.ledgers.each().flat_map(|ledger| &ledger.entries);
            let names = entries.filter_map(|((_, key), _)| Some(key.0.rsplit('/').next()?.to_owned()));
            managed.entry(object.id.namespace()).or_default().extend(names);
        }
        let agents = managed.into_iter().map(|(namespace, managed)| async move {
            let mut agents = self.cluster.agents(namespace, managed, nodes, &self.heard).await?;
            if is_under_way {
                agents.old = Some(self.heard.old(namespace, &agents));
            }
            Ok((namespace.to_owned(), Arc::new(agents)))
        });
        side_by_side(agents).await.into_iter().collect()
    }

    /// Returns the workloads that an operator has made of a custom resource.
    async fn made(&self, object: &Object) -> BTreeMap<workload::Id, Json> {
        let (namespace, uid) = (object.id.namespace(), &object.stored["metadata"]["uid"]);
        let lists = Sort::ALL.map(|sort| async move {
            let of = Collection::new("apps", "v1", sort.resource());
            (sort, self.cluster.around(&of, Some(namespace)).await)
        });
        let all =
            side_by_side(lists).await.into_iter().flat_map(|(sort, all)| all.into_iter().map(move |it| (sort, it)));
        let is_own = |it: &Json| {
            let owners = it["metadata"]["ownerReferences"].as_array();
            owners.into_iter().flatten().any(|owner| owner["controller"] == true && owner["uid"] == *uid)
        };
        let named = |(sort, it): (Sort, Json)| {
            let name = it["metadata"]["name"].as_str()?.to_owned();
            Some((workload::Id { namespace: namespace.to_owned(), sort, name }, it))
        };
        all.filter(|(_, it)| is_own(it)).filter_map(named).collect()
    }

    async fn evidence(
        &self,
        request: &ReadRequest,
        objects: &BTreeMap<Id, Object>,
        progress: &BTreeMap<Id, Progress>,
        (flux, around): (&Flux, &Around),
    ) -> BTreeMap<String, String> {
        // Only what Helm makes can be under way there.
        let of_helm = objects.values().filter(|object| object.release_name().is_some());
        let of_helm: BTreeSet<&str> = of_helm.map(Object::release_namespace).collect();
        let unfinished =
            of_helm.into_iter().map(|namespace| async move { (namespace, self.cluster.unfinished(namespace).await) });
        let unfinished: BTreeMap<&str, Vec<(String, String)>> = side_by_side(unfinished).await.into_iter().collect();
        let counts = asked::wants_counts(request);
        let seen = objects.iter().map(|(id, object)| {
            let owner = object.maker.as_ref().map(|maker| maker.sentence(Some(flux)));
            let owner = owner.filter(|_| !suspension::is_left_alone(&object.stored));
            let suspends = object.maker.as_ref().and_then(Maker::suspended);
            let may_change = around.may_change(id);
            let is_busy = object.release_name().and_then(|release| {
                let (_, status) =
                    unfinished.get(object.release_namespace())?.iter().find(|(name, _)| name == release)?;
                Some(format!("Helm has not finished with the release `{release}`: it is `{status}`"))
            });
            let progress = &progress[id];
            async move {
                let text = match &object.runs {
                    Runs::Cilium(maps) => {
                        let seen = self.cluster.cilium_seen((object, maps), &around.nodes, counts).await;
                        let waits_for = progress.waits_for.clone();
                        json(&crate::cilium::Seen { owner, suspends, is_busy, may_change, waits_for, ..seen })
                    }
                    Runs::Volume(volume) => {
                        let waits_for = progress.waits_for.clone();
                        let seen = smb::Seen::new(volume, &object.stored);
                        json(&smb::Seen { owner, suspends, is_busy, may_change, waits_for, ..seen })
                    }
                    Runs::Custom(_) | Runs::Workload(_) => {
                        json(&Seen { owner, suspends, is_busy, may_change, ..Seen::new(object, progress) })
                    }
                };
                (id.to_string(), text)
            }
        });
        let seen = side_by_side(seen).await.into_iter();
        let wanted = asked::wanted_of_logs(request);
        let logged = wanted.iter().filter_map(|(id, wanted)| match &objects.get(&Id::parse(id)?)?.runs {
            Runs::Workload(workload) => Some(wanted.iter().map(move |wanted| (workload, wanted))),
            Runs::Cilium(_) | Runs::Custom(_) | Runs::Volume(_) => None,
        });
        let logged = logged.flatten().map(|(workload, (key, words))| async move {
            (key.0.clone(), self.cluster.logged(workload, words).await.to_string())
        });
        let logged = side_by_side(logged).await;
        let bounds = around.bounds.iter().map(|(namespace, bounds)| (seen::evidence_of(namespace), json(bounds)));
        seen.chain(bounds).chain(logged).chain([(NODES.to_owned(), json(&seen::largest(&around.nodes)))]).collect()
    }

    fn unreadable(&self, id: &Id, failure: &Failure) -> Unreadable {
        if failure.meaning() != Meaning::Gone {
            return failure.unreadable(&self.cluster.name);
        }
        // One that is missing sets nothing, so it is the kind that the cluster does not know.
        if let Id::Cilium(of) = id
            && of.node().is_some()
        {
            let message = "the cluster has no settings of Cilium for single nodes".to_owned();
            let help = "leave `node` out, or upgrade Cilium to 1.13".to_owned();
            return Unreadable { code: NO_WORKLOAD, message, help: Some(help) };
        }
        if let Id::Volume(of) = id {
            let (what, short) = if of.is_class { ("StorageClass", "sc") } else { ("PersistentVolume", "pv") };
            let message = format!("the cluster has no {what} `{}`", of.name);
            return Unreadable { code: NO_WORKLOAD, message, help: Some(format!("run `kubectl get {short}`")) };
        }
        if let (Id::Custom(of), Failure::Status { message, .. }) = (id, failure)
            && message == UNKNOWN_KIND
        {
            let message = format!("{NO_KIND} `{}` in `{}/{}`", of.kind, of.group, of.version);
            return Unreadable { code: NO_WORKLOAD, message, help: Some("run `kubectl api-resources`".to_owned()) };
        }
        let (_, resource) = id.rule();
        let (what, namespace) = match id {
            Id::Cilium(_) => ("ConfigMap", id.namespace()),
            Id::Custom(id) => (id.kind.as_str(), id.namespace.as_str()),
            Id::Volume(_) => ("volume", ""),
            Id::Workload(id) => (id.sort.kind(), id.namespace.as_str()),
        };
        let message = format!("the cluster has no {what} `{}` in the namespace `{namespace}`", id.name());
        let help = match id {
            Id::Cilium(_) => "write the `namespace` of Cilium, which `kubectl get cm -A` shows".to_owned(),
            _ => format!(
                "run `kubectl -n {namespace} get {resource}`; `tune state rm` forgets one that is gone for good"
            ),
        };
        Unreadable { code: NO_WORKLOAD, message, help: Some(help) }
    }
}

impl Cluster {
    /// Returns the pods of workloads, by workload. What is `known` already must be as new as its workloads are: one that is done may
    /// still have had old pods a moment before.
    async fn pods_of(
        &self,
        workloads: &BTreeMap<workload::Id, &Json>,
        known: &mut BTreeMap<String, Listed<Pod>>,
    ) -> BTreeMap<workload::Id, Vec<Pod>> {
        let mut namespaces: BTreeMap<&str, Vec<&Json>> = BTreeMap::new();
        for (id, workload) in workloads {
            namespaces.entry(&id.namespace).or_default().push(workload);
        }
        let read = namespaces.into_iter().map(|(namespace, workloads)| {
            let is_new = |listed: &Listed<Pod>| workloads.iter().all(|workload| listed.is_as_new_as(workload));
            let known = known.remove(namespace).filter(is_new);
            (namespace, known, workloads)
        });
        let read = read.map(|(namespace, known, workloads)| async move {
            let selector = if let [workload] = *workloads { selector(workload) } else { None };
            // Who may not see pods sees what their controller counts.
            let pods = match known {
                Some(known) => known.all,
                None => self.pods(namespace, selector).await.unwrap_or_default(),
            };
            pods.into_iter().filter_map(|pod| Some((pod.workload(namespace)?, pod))).collect::<Vec<_>>()
        });
        let mut all: BTreeMap<workload::Id, Vec<Pod>> = BTreeMap::new();
        for (id, pod) in side_by_side(read).await.into_iter().flatten() {
            if workloads.contains_key(&id) {
                all.entry(id).or_default().push(pod);
            }
        }
        all
    }

    /// Returns how often some words were logged lately by the pods of a workload.
    async fn logged(&self, workload: &Workload, words: &str) -> usize {
        let words = &words.to_lowercase();
        let containers = workload.pods.iter().flat_map(|pod| pod.spec.containers.iter().map(move |it| (pod, it)));
        let counts = containers.map(|(pod, container)| async move {
            let place = (pod.metadata.name.as_str(), container.name.as_str());
            let log = self.log(&workload.id.namespace, place).await;
            log.map_or(0, |log| log.lines().filter(|line| line.to_lowercase().contains(words)).count())
        });
        side_by_side(counts).await.into_iter().sum()
    }

    /// Returns how far a workload is.
    async fn progress(&self, id: &workload::Id, workload: &Json, pods: &[Pod]) -> Progress {
        let progress = progress::progress(id, workload, pods, &Told::default());
        if progress.waits_for.is_none() || progress.step.is_some() {
            return progress;
        }
        // Only while it waits there is something to ask.
        let hash = async { if id.sort == Sort::Deployment { self.template(id, workload).await } else { None } };
        let (refused, hash) = join(self.refused(id), hash).await;
        progress::progress(id, workload, pods, &Told { refused, hash })
    }

    /// Reads what Flux makes objects from, as far as the user may see it.
    pub(crate) async fn flux<'a>(&self, makers: impl IntoIterator<Item = &'a Option<Maker>>) -> Flux {
        let makers: BTreeSet<&Maker> = makers.into_iter().flatten().collect();
        let (mut releases, mut kustomizations) = (BTreeSet::new(), BTreeSet::new());
        for maker in makers {
            match maker {
                Maker::HelmRelease(name) => drop(releases.insert(name.clone())),
                Maker::Kustomization(name) => drop(kustomizations.insert(name.clone())),
                _ => {}
            }
        }
        let releases = self.named(HELM, "HelmRelease", releases).await;
        // A HelmRelease stands in Git too.
        let of_releases = releases.values().filter_map(|release| match Maker::of(&release["metadata"]) {
            Some(Maker::Kustomization(name)) => Some(name),
            _ => None,
        });
        kustomizations.extend(of_releases);
        let kustomizations = self.named("kustomize.toolkit.fluxcd.io", "Kustomization", kustomizations).await;
        Flux { releases, kustomizations }
    }

    async fn named(&self, group: &str, kind: &str, names: BTreeSet<Name>) -> BTreeMap<Name, Json> {
        if names.is_empty() {
            return BTreeMap::new();
        }
        let Ok(of) = self.custom(group, None, kind).await else { return BTreeMap::new() };
        let of = &of;
        let read = names.into_iter().map(|name| async move {
            let mut found = self.get(of, &name.namespace, &name.name).await.ok()?;
            if let Some(metadata) = found["metadata"].as_object_mut() {
                metadata.remove("managedFields");
            }
            Some((name, found))
        });
        side_by_side(read).await.into_iter().flatten().collect()
    }
}

fn json(value: &impl serde::Serialize) -> String {
    serde_json::to_string(value).unwrap_or_default()
}
