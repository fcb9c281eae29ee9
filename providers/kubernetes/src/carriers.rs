//! Finding the objects that carry a ledger, where neither a state nor a configuration names them. Only metadata is listed.

use std::collections::BTreeMap;

use kube::api::ListParams;
use serde::Deserialize;
use serde_json::Value as Json;
use tune_api::ledgers::Ledgers;
use tune_api::{Failure as _, Meaning};

use crate::cluster::side_by_side;
use crate::collection::Collection;
use crate::failure::Failure;
use crate::object::{FIELD, Id, LEDGER};
use crate::objects::Live;
use crate::workload::{self, Sort};
use crate::{cilium, smb};

/// Groups with many objects, and nothing in them that a person sets.
const OF_THE_CLUSTER: [&str; 4] =
    ["coordination.k8s.io", "discovery.k8s.io", "events.k8s.io", "rbac.authorization.k8s.io"];

#[derive(Default, Deserialize)]
#[serde(default)]
struct Metadata {
    namespace: String,
    name: String,
    annotations: BTreeMap<String, String>,
}

impl Metadata {
    fn carried(&self, id: Id) -> Option<(Id, Option<Ledgers>)> {
        let ledgers = Ledgers::read(&FIELD, &id, None, Some(self.annotations.get(LEDGER)?));
        Some((id, Some(ledgers)))
    }

    /// Returns what its ledgers call a custom resource. One object has a name for each version of its API.
    fn names(&self, of: &Collection) -> Vec<Id> {
        let lines = self.annotations.get(LEDGER).into_iter().flat_map(|text| text.lines());
        let named = lines.filter_map(|line| line.split([' ', ':']).find_map(Id::parse));
        let own = [&of.kind, &of.group, &self.namespace, &self.name];
        named
            .filter(|id| matches!(id, Id::Custom(id) if [&id.kind, &id.group, &id.namespace, &id.name] == own))
            .collect()
    }
}

type Carriers = BTreeMap<Id, Option<Ledgers>>;

impl Live {
    /// Returns the workloads, volumes and settings of Cilium that carry a ledger.
    pub(crate) async fn carriers(&self) -> Result<Carriers, Failure> {
        let none = String::new;
        let workload = |sort| Id::Workload(workload::Id { namespace: none(), sort, name: none() });
        let volume = |is_class| Id::Volume(smb::Id { is_class, name: none() });
        let cilium = [None, Some("")].map(|node| Id::Cilium(cilium::Id::new("", node)));
        let sorts = Sort::ALL.map(workload).into_iter().chain([false, true].map(volume)).chain(cilium);
        let lists = sorts.map(|sort| async move {
            let is_one = matches!(&sort, Id::Cilium(id) if id.node().is_none());
            let fields = is_one.then(|| format!("metadata.name={}", cilium::CONFIG));
            let parameters = ListParams { field_selector: fields, ..ListParams::default() };
            let all: Vec<Metadata> = self.cluster.metadata(&self.collection(&sort).await?, None, parameters).await?;
            let carried = |it: &Metadata| it.carried(sort.named(it.namespace.clone(), it.name.clone()));
            Ok::<Carriers, Failure>(all.iter().filter_map(carried).collect())
        });
        let mut all = BTreeMap::new();
        for found in side_by_side(lists).await {
            match found {
                Ok(found) => all.extend(found),
                // Who may not list a whole cluster sees the objects that are asked about. Not every cluster has Cilium.
                Err(failure) if [Meaning::Forbidden, Meaning::Gone].contains(&failure.meaning()) => {}
                Err(failure) => return Err(failure),
            }
        }
        Ok(all)
    }

    /// Returns the custom resources that carry a ledger.
    pub(crate) async fn custom_carriers(&self) -> Result<Carriers, Failure> {
        let lists = self.custom_kinds().await?.into_iter().map(|of| async move {
            let all: Vec<Metadata> = or_none(self.cluster.metadata(&of, None, ListParams::default()).await)?;
            let carried = all.iter().flat_map(|it| it.names(&of).into_iter().filter_map(|id| it.carried(id)));
            Ok(carried.collect::<Carriers>())
        });
        let all: Result<Vec<Carriers>, Failure> = side_by_side(lists).await.into_iter().collect();
        Ok(all?.into_iter().flatten().collect())
    }

    /// Returns every kind that `api_version` can name, in one of its versions.
    async fn custom_kinds(&self) -> Result<Vec<Collection>, Failure> {
        let apis = or_none(self.cluster.at("/apis").await)?;
        let versions = each(&apis["groups"]).flat_map(|group| each(&group["versions"]));
        let versions = versions.filter_map(|version| version["groupVersion"].as_str()?.split_once('/'));
        let mut asked = Vec::new();
        for (group, version) in versions {
            if group.contains('.') && !OF_THE_CLUSTER.contains(&group) {
                asked.push(async move { (group, version, self.cluster.at(&format!("/apis/{group}/{version}")).await) });
            }
        }
        let mut kinds = BTreeMap::new();
        for (group, version, answer) in side_by_side(asked).await {
            for it in each(&or_none(answer)?["resources"]).filter(|it| it["namespaced"] == true) {
                let can = |verb: &str| each(&it["verbs"]).any(|known| known == verb);
                if let (Some(name), Some(kind), true) =
                    (it["name"].as_str(), it["kind"].as_str(), can("list") && can("patch"))
                {
                    let of = Collection { kind: kind.to_owned(), ..Collection::new(group, version, name) };
                    kinds.insert((group, kind.to_owned()), of);
                }
            }
        }
        Ok(kinds.into_values().collect())
    }
}

fn each(list: &Json) -> impl Iterator<Item = &Json> {
    list.as_array().into_iter().flatten()
}

/// Many a cluster has an API whose server or webhook is down. That must not stop the plans for everything else.
fn or_none<T: Default>(answer: Result<T, Failure>) -> Result<T, Failure> {
    match answer {
        Err(Failure::Status { code, .. }) if code != 429 => Ok(T::default()),
        answer => answer,
    }
}
