//! The requests that are made to an API server, whatever the objects are.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use futures_util::io::copy_buf;
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use k8s_openapi::api::core::v1 as core;
use kube::Client;
use kube::api::{
    Api, AttachParams, DeleteParams, GetParams, ListParams, Patch, PatchParams, PostParams, Preconditions, WatchParams,
};
use kube::core::Request;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Value as Json, json};
use sha2::{Digest as _, Sha256};
use tokio::io::AsyncReadExt as _;
use tokio::sync::OnceCell;
use tokio::task::spawn_blocking;
use tokio::time::timeout;
use tune_core::text::visible;

use crate::collection::Collection;
use crate::failure::Failure;
use crate::managers::{self, TUNE};
use crate::object::LEDGER;
use crate::settings::Settings;
use crate::stored::Stored;

/// How many objects one answer holds. A long list comes in parts.
const PART: u32 = 2000;
/// How many requests are under way at once.
const SIDE_BY_SIDE: usize = 32;
/// How often fields are given back while a controller keeps writing the status.
const GIVE_BACK: usize = 30;
/// How far back the log of a container is read, in seconds.
const LATELY: u32 = 600;
/// How long a command in a container may take. A node that is away would take much longer to say so.
const COMMAND: Duration = Duration::from_secs(10);

/// What is said where a cluster has nothing of a kind.
pub(crate) const UNKNOWN_KIND: &str = "the cluster does not know this kind";
/// From so many bytes on, an answer is taken apart on a thread of its own.
const LONG: usize = 100_000;

/// What an answer can be read as.
pub(crate) trait Answer: DeserializeOwned + Send + 'static {}

impl<T: DeserializeOwned + Send + 'static> Answer for T {}

/// One cluster, with a login that is made when something is asked for the first time.
#[derive(Debug)]
pub(crate) struct Cluster {
    pub(crate) name: String,
    settings: Settings,
    session: OnceCell<Session>,
    /// Which version and which name the API server has for what it was asked for by kind.
    discovered: Mutex<BTreeMap<String, String>>,
    /// How often a share could not be mounted for a pod when that was told last. It may have changed since.
    pub(crate) told: Mutex<BTreeMap<String, u64>>,
}

struct Session {
    client: Client,
    /// The fingerprint of the certificate of the cluster's authority.
    authority: Option<String>,
}

impl std::fmt::Debug for Session {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Session").field("authority", &self.authority).finish_non_exhaustive()
    }
}

#[derive(Deserialize)]
struct Page<T> {
    /// `null` where there are none.
    items: Option<Vec<T>>,
    metadata: PageMetadata,
}

#[derive(Deserialize)]
struct PageMetadata {
    #[serde(rename = "continue")]
    next: Option<String>,
    #[serde(rename = "resourceVersion", default)]
    version: String,
}

/// A list as it was at one moment.
#[derive(Debug)]
pub(crate) struct Listed<T> {
    pub(crate) all: Vec<T>,
    version: u64,
}

impl<T> Listed<T> {
    /// Returns whether it shows everything that had happened when an object was in the form in which it was read. All objects of a
    /// cluster count their versions together.
    pub(crate) fn is_as_new_as(&self, object: &Json) -> bool {
        let version = object["metadata"]["resourceVersion"].as_str().and_then(|version| version.parse().ok());
        version.is_some_and(|version: u64| version <= self.version)
    }
}

/// Runs requests, some at a time, and returns their answers in any order.
pub(crate) fn side_by_side<F: Future>(requests: impl IntoIterator<Item = F>) -> impl Future<Output = Vec<F::Output>> {
    let requests: Vec<F> = requests.into_iter().collect();
    stream::iter(requests).buffer_unordered(SIDE_BY_SIDE).collect()
}

type Made = Result<http::Request<Vec<u8>>, kube::core::request::Error>;

fn made(request: Made) -> Result<http::Request<Vec<u8>>, Failure> {
    request.map_err(|error| Failure::from(kube::Error::BuildRequest(error)))
}

impl Cluster {
    pub(crate) fn new(settings: Settings) -> Self {
        Self {
            name: settings.name(),
            settings,
            session: OnceCell::new(),
            discovered: Mutex::default(),
            told: Mutex::default(),
        }
    }

    async fn session(&self) -> Result<&Session, Failure> {
        let connect = || async {
            let (client, authority) = self.settings.connect().await?;
            let authority = authority.map(|certificate| data_encoding::HEXLOWER.encode(&Sha256::digest(certificate)));
            Ok(Session { client, authority })
        };
        self.session.get_or_try_init(connect).await
    }

    pub(crate) async fn send<T: Answer>(&self, request: Made) -> Result<T, Failure> {
        let request = made(request)?;
        let mut answer = Vec::new();
        copy_buf(self.session().await?.client.request_stream(request).await?, &mut answer).await?;
        let is_long = answer.len() > LONG;
        let lost = |error: &dyn Display| Failure::Lost(error.to_string());
        // Text is taken apart faster than bytes that may be none.
        let read = move || {
            let answer = String::from_utf8(answer).map_err(|error| lost(&error))?;
            serde_json::from_str(&answer).map_err(|error| lost(&error))
        };
        // Meanwhile the next ones arrive.
        if is_long { spawn_blocking(read).await.map_err(|error| lost(&error))? } else { read() }
    }

    /// Reads a list in parts, each with the request that `part` makes of these parameters.
    async fn parts<T: Answer>(
        &self,
        mut parameters: ListParams,
        part: impl Fn(&ListParams) -> Made,
    ) -> Result<Listed<T>, Failure> {
        parameters.limit = Some(PART);
        let mut all = Vec::new();
        loop {
            let page: Page<T> = self.send(part(&parameters)).await?;
            all.extend(page.items.into_iter().flatten());
            parameters.continue_token = page.metadata.next.filter(|next| !next.is_empty());
            if parameters.continue_token.is_none() {
                // All parts show the same moment.
                return Ok(Listed { all, version: page.metadata.version.parse().unwrap_or(0) });
            }
        }
    }

    /// Reads every object of a collection, or of one namespace in it, that a selector is about.
    pub(crate) async fn listed<T: Answer>(
        &self,
        of: &Collection,
        namespace: Option<&str>,
        parameters: ListParams,
    ) -> Result<Listed<T>, Failure> {
        let path = of.path(namespace);
        self.parts(parameters, |parameters| Request::new(path.as_str()).list(parameters)).await
    }

    /// The same, whenever that was.
    pub(crate) async fn all<T: Answer>(
        &self,
        of: &Collection,
        namespace: Option<&str>,
        parameters: ListParams,
    ) -> Result<Vec<T>, Failure> {
        self.listed(of, namespace, parameters).await.map(|listed| listed.all)
    }

    /// Reads whole objects of a collection, or of one namespace in it.
    pub(crate) async fn objects(
        &self,
        of: &Collection,
        namespace: Option<&str>,
        parameters: ListParams,
    ) -> Result<Vec<Json>, Failure> {
        let all = self.all::<Stored>(of, namespace, parameters).await?;
        Ok(all.into_iter().map(|Stored(object)| object).collect())
    }

    /// The same for what only advice is made of: without the right to see it there is none.
    pub(crate) async fn around(&self, of: &Collection, namespace: Option<&str>) -> Vec<Json> {
        self.objects(of, namespace, ListParams::default()).await.unwrap_or_default()
    }

    /// Returns the metadata of every object that a selector is about. Nothing else of them is read.
    pub(crate) async fn metadata<T: Answer>(
        &self,
        of: &Collection,
        namespace: Option<&str>,
        parameters: ListParams,
    ) -> Result<Vec<T>, Failure> {
        #[derive(Deserialize)]
        struct Object<T> {
            metadata: T,
        }
        let path = of.path(namespace);
        let part = |parameters: &ListParams| Request::new(path.as_str()).list_metadata(parameters);
        let listed: Listed<Object<T>> = self.parts(parameters, part).await?;
        Ok(listed.all.into_iter().map(|object| object.metadata).collect())
    }

    /// Reads what the server says of its own API at a path.
    pub(crate) async fn at(&self, path: &str) -> Result<Json, Failure> {
        self.send(http::Request::get(path).body(Vec::new()).map_err(kube::core::request::Error::BuildRequest)).await
    }

    /// Reads one object.
    pub(crate) async fn get(&self, of: &Collection, namespace: &str, name: &str) -> Result<Json, Failure> {
        let request = Request::new(of.path(Some(namespace))).get(name, &GetParams::default());
        self.send(request).await.map(|Stored(object)| object)
    }

    /// Brings an object from one form into another. The server refuses it if the object is not in the first one any more.
    pub(crate) async fn change(&self, of: &Collection, from: &Json, to: &Json) -> Result<(), Failure> {
        let patch = json_patch::diff(from, to);
        // Nobody else wants our annotations, so they may be ours until the last one goes.
        let is_note = to["metadata"]["annotations"][LEDGER].is_string()
            && patch.0.iter().all(|step| step.path().as_str().starts_with("/metadata/annotations"));
        let before = if is_note { None } else { Some(self.with_managers(of, from).await?) };
        let written = self.patch(of, from, json!(patch)).await.map_err(|failure| failure.about(to))?;
        if let Some(before) = before {
            // The change is made. What could not be given back now is with the next one.
            let _ = self.give_back(of, &before, &written).await;
        }
        Ok(())
    }

    /// Gives every field back to whoever had it before a write.
    async fn give_back(&self, of: &Collection, before: &Json, written: &Json) -> Result<(), Failure> {
        let mut now = written.clone();
        for _ in 0..GIVE_BACK {
            let all = managers::given_back(managers::of(before), managers::of(written), managers::of(&now));
            if all == managers::of(&now) {
                break;
            }
            // An empty list would count as no change.
            let all = if all.is_empty() { json!([{}]) } else { json!(all) };
            match self.patch(of, &now, json!([{ "op": "add", "path": "/metadata/managedFields", "value": all }])).await
            {
                Err(Failure::Status { code: 409, .. }) => now = self.with_managers(of, written).await?,
                answer => return answer.map(drop),
            }
        }
        Ok(())
    }

    /// Reads the metadata of an object again, with who wrote which field.
    async fn with_managers(&self, of: &Collection, object: &Json) -> Result<Json, Failure> {
        let request = Request::new(of.path(object["metadata"]["namespace"].as_str()));
        self.send(request.get_metadata(object["metadata"]["name"].as_str().unwrap_or_default(), &GetParams::default()))
            .await
    }

    /// Sends the steps of a JSON patch for an object in the version in which it was read, and returns what it is then.
    async fn patch(&self, of: &Collection, object: &Json, mut steps: Json) -> Result<Json, Failure> {
        let metadata = &object["metadata"];
        if let Some(steps) = steps.as_array_mut() {
            // An old version is a conflict, where a failed `test` would be an invalid request without a reason.
            steps.push(
                json!({ "op": "replace", "path": "/metadata/resourceVersion", "value": metadata["resourceVersion"] }),
            );
        }
        let patch = json_patch::Patch::deserialize(steps).expect("these are steps of a patch");
        let parameters = PatchParams { field_manager: Some(TUNE.to_owned()), ..PatchParams::default() };
        let request = Request::new(of.path(metadata["namespace"].as_str()));
        self.send(request.patch(metadata["name"].as_str().unwrap_or_default(), &parameters, &Patch::<()>::Json(patch)))
            .await
    }

    /// Makes an object. The server refuses it if there is one already.
    pub(crate) async fn create(&self, of: &Collection, object: &Json) -> Result<(), Failure> {
        let mut object = object.clone();
        let api = if of.group.is_empty() { of.version.clone() } else { format!("{}/{}", of.group, of.version) };
        object["apiVersion"] = json!(api);
        object["kind"] = json!(of.kind);
        let parameters = PostParams { field_manager: Some(TUNE.to_owned()), ..PostParams::default() };
        let request = Request::new(of.path(object["metadata"]["namespace"].as_str()));
        let answer: Result<Json, Failure> =
            self.send(request.create(&parameters, object.to_string().into_bytes())).await;
        answer.map(drop)
    }

    /// Deletes an object, if it is still in the form in which it was read.
    pub(crate) async fn delete(&self, of: &Collection, object: &Json) -> Result<(), Failure> {
        let metadata = &object["metadata"];
        let text = |name: &str| metadata[name].as_str().map(str::to_owned);
        let preconditions = Some(Preconditions { uid: text("uid"), resource_version: text("resourceVersion") });
        let parameters = DeleteParams { preconditions, ..DeleteParams::default() };
        let request = Request::new(of.path(metadata["namespace"].as_str()));
        let answer: Result<Json, Failure> =
            self.send(request.delete(&text("name").unwrap_or_default(), &parameters)).await;
        answer.map(drop)
    }

    /// Waits until an object is another one than it was in the version `since`, or until some seconds are over.
    pub(crate) async fn changes(&self, of: &Collection, (namespace, name): (&str, &str), since: &str, seconds: u32) {
        let parameters =
            WatchParams::default().timeout(seconds).disable_bookmarks().fields(&format!("metadata.name={name}"));
        let Ok(request) = made(Request::new(of.path(Some(namespace))).watch(&parameters, since)) else { return };
        let Ok(session) = self.session().await else { return };
        // Whatever comes, be it that the version is too old: it is time to look.
        if let Ok(events) = session.client.request_events::<Json>(request).await {
            let _ = Box::pin(events.into_stream()).next().await;
        }
    }

    /// Runs a command in a container and returns what it prints.
    pub(crate) async fn command(
        &self,
        namespace: &str,
        (pod, container): (&str, &str),
        command: &[&str],
    ) -> Result<String, Failure> {
        let pods: Api<core::Pod> = Api::namespaced(self.session().await?.client.clone(), namespace);
        let parameters = AttachParams::default().container(container).stderr(false).max_stdout_buf_size(1 << 16);
        let run = async {
            let mut process = pods.exec(pod, command.iter().copied(), &parameters).await?;
            let mut said = Vec::new();
            if let Some(mut output) = process.stdout() {
                output.read_to_end(&mut said).await.map_err(|error| Failure::Lost(error.to_string()))?;
            }
            let status = match process.take_status() {
                Some(status) => status.await,
                None => None,
            };
            match status {
                Some(status) if status.status.as_deref() == Some("Success") => {
                    Ok(String::from_utf8_lossy(&said).into_owned())
                }
                Some(status) => {
                    let why = status.message.unwrap_or_default();
                    Err(Failure::Lost(format!("the command failed: {}", visible(&why, 200))))
                }
                None => Err(Failure::Lost("the connection ended too early".to_owned())),
            }
        };
        let late = |_| Failure::Lost(format!("there was no answer within {} seconds", COMMAND.as_secs()));
        timeout(COMMAND, run).await.map_err(late)?
    }

    /// Returns the end of what a container has logged lately.
    pub(crate) async fn log(&self, namespace: &str, (pod, container): (&str, &str)) -> Option<String> {
        let path = format!(
            "/api/v1/namespaces/{namespace}/pods/{pod}/log?container={container}&sinceSeconds={LATELY}&limitBytes=4194304"
        );
        let request = http::Request::get(path).body(Vec::new()).ok()?;
        self.session().await.ok()?.client.request_text(request).await.ok()
    }

    /// Returns whether the user may change objects of a collection; `None` where nobody says.
    pub(crate) async fn may_change(&self, of: &Collection, namespace: &str) -> Option<bool> {
        let attributes = json!({ "namespace": namespace, "verb": "patch", "group": of.group, "resource": of.resource });
        let review = json!({
            "apiVersion": "authorization.k8s.io/v1",
            "kind": "SelfSubjectAccessReview",
            "spec": { "resourceAttributes": attributes },
        });
        let request = Request::new("/apis/authorization.k8s.io/v1/selfsubjectaccessreviews")
            .create(&PostParams::default(), review.to_string().into_bytes());
        let answer: Json = self.send(request).await.ok()?;
        answer["status"]["allowed"].as_bool()
    }

    /// Returns what tells this cluster from others: the uid of a namespace that each has, where the user may see that, and the
    /// fingerprint of its authority.
    pub(crate) async fn identity(&self) -> Result<(Option<String>, Option<String>), Failure> {
        let namespace = Request::new("/api/v1/namespaces").get("kube-system", &GetParams::default());
        let uid = match self.send::<Json>(namespace).await {
            Ok(namespace) => namespace["metadata"]["uid"].as_str().map(|uid| format!("kubernetes:{uid}")),
            Err(Failure::Status { code: 403 | 404, .. }) => None,
            Err(failure) => return Err(failure),
        };
        Ok((uid, self.session().await?.authority.clone()))
    }

    /// Returns the collection of a kind that somebody has added to the cluster. `version` is the preferred one where it is
    /// not known.
    pub(crate) async fn custom(&self, group: &str, version: Option<&str>, kind: &str) -> Result<Collection, Failure> {
        let version = if let Some(version) = version {
            version.to_owned()
        } else {
            let path = format!("/apis/{group}");
            self.discover(&path, |found| found["preferredVersion"]["version"].as_str().map(str::to_owned)).await?
        };
        let path = format!("/apis/{group}/{version}");
        let name = |found: &Json| {
            let mut all = found["resources"].as_array()?.iter();
            let is_it = |it: &&Json| it["kind"] == kind && !it["name"].as_str().unwrap_or("/").contains('/');
            all.find(is_it)?["name"].as_str().map(str::to_owned)
        };
        let resource = self.discover(&format!("{path}#{kind}"), name).await?;
        Ok(Collection { group: group.to_owned(), version, resource, kind: kind.to_owned() })
    }

    /// Returns what `find` finds in the answer of a path, asked once. What stands after a `#` tells two questions apart.
    async fn discover(&self, key: &str, find: impl Fn(&Json) -> Option<String>) -> Result<String, Failure> {
        let known = || self.discovered.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(found) = known().get(key) {
            return Ok(found.clone());
        }
        let path = key.split('#').next().unwrap_or_default();
        let gone = || Failure::Status { code: 404, message: UNKNOWN_KIND.to_owned() };
        let answer = self.at(path).await.map_err(|failure| match failure {
            Failure::Status { code: 404, .. } => gone(),
            failure => failure,
        })?;
        let found = find(&answer).ok_or_else(gone)?;
        known().insert(key.to_owned(), found.clone());
        Ok(found)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_must_not_be_older_than_what_an_object_says() {
        let listed = Listed::<Json> { all: Vec::new(), version: 1000 };
        let of = |version: &str| json!({ "metadata": { "resourceVersion": version } });
        assert!(listed.is_as_new_as(&of("999")) && listed.is_as_new_as(&of("1000")));
        assert!(
            !listed.is_as_new_as(&of("1001")) && !listed.is_as_new_as(&of("x")) && !listed.is_as_new_as(&json!({}))
        );
    }
}
