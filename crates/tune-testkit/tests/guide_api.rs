//! The second provider that `docs/writing-a-provider.md` shows: a kind that lives in an API. It is compiled here and kept to the
//! contract, on a service in memory.

#![expect(clippy::unwrap_used, reason = "a broken test ends and says why")]

use std::collections::BTreeMap;
use std::io;
use std::path::Path;
use std::sync::{Arc, LazyLock, Mutex};
use std::time::Duration;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader, DuplexStream, duplex};
use tune_api::http::{Answer, Bytes, Client, Dial, Method, Network, Request, StatusCode, Stream, Unanswered, header};
use tune_api::ledgers::{Field, Ledgers, NoRoom};
use tune_api::{Api, ApiProvider, Apis, Failure, ItemName, Meaning, Objects, Way};
use tune_core::address::Address;
use tune_core::contract::{
    Batch, BatchItem, Connection, Connector, Desired, DesiredItem, Epoch, Impact, Kind, Lookup, Outcome, Pending,
    Question, ReadRequest,
};
use tune_core::item::{self, ItemKey, Raw};
use tune_core::ledger::{Entries, Ledger, LedgerEntry};
use tune_core::path::AttributePath;
use tune_core::problem::{Code, Explanation, Problem};
use tune_core::reading::{ItemReading, Layer, Unreadable};
use tune_core::resource::{self, Become, Host, Provider, Resource, Transport};
use tune_core::schema::KindSchema;
use tune_core::value::{Value, decode};
use tune_engine::{Keyring, Vault};
use tune_source::Folder;
use tune_testkit::contract::{Fixture, Sample};

/// How long the answers about a zone may be kept.
#[derive(Debug, Deserialize, schemars::JsonSchema)]
#[schemars(title = "dns_zone")]
#[serde(deny_unknown_fields)]
struct Attributes {
    /// The zone's name, for example `example.org`.
    zone: String,
    /// For how many seconds.
    ttl: u32,
    /// For how many seconds the answer that there is no such name may be kept.
    negative_ttl: Option<u32>,
    /// What another server must know to copy the zone.
    transfer_key: Option<String>,
}

/// The kind `dns_zone`.
#[derive(Debug)]
struct DnsZone(KindSchema);

fn kind() -> Arc<dyn Kind> {
    let mut schema = KindSchema::of::<Attributes>("dns_zone");
    schema.provider = Some("dns");
    Arc::new(DnsZone(schema))
}

tune_core::codes! {
    EXPLANATIONS:
    BAD_ZONE = "tune::dns::bad_zone", "`zone` is not the name of a zone",
        "Write it in small letters, without a dot at its end.";
    BAD_PROVIDER = "tune::dns::bad_provider", "a `provider \"dns\"` block is mistaken",
        "It takes the `endpoint` of the service and a `token`.";
    NO_ANSWER = "tune::dns::no_answer", "the service did not do what it was asked",
        "The message says what it answered, or why there was no answer.";
}

fn is_zone(name: &str) -> bool {
    !name.is_empty() && name.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || "-.".contains(c))
}

/// The item whose value nobody may see.
const KEY: &str = "transfer_key";

/// Takes the key of an item apart: `example.org/ttl`.
fn parts(key: &ItemKey) -> Option<(&str, &str)> {
    key.0.split_once('/').filter(|(zone, time)| is_zone(zone) && ["ttl", "negative_ttl", KEY].contains(time))
}

impl Kind for DnsZone {
    fn schema(&self) -> &KindSchema {
        &self.0
    }

    fn explanations(&self) -> &'static [Explanation] {
        EXPLANATIONS
    }

    fn desired(&self, resource: &Resource) -> Result<Desired, Vec<Problem>> {
        let wrong = |name: &str, message: String| {
            vec![Problem::new(BAD_ZONE, AttributePath::attribute(name), message, "not a zone")]
        };
        let Attributes { zone, ttl, negative_ttl, transfer_key } =
            decode(&resource.attributes).map_err(|_| wrong("zone", "an attribute has the wrong type".to_owned()))?;
        if !is_zone(&zone) {
            return Err(wrong("zone", format!("`{zone}` is not the name of a zone")));
        }
        let host = resource.provider.clone().unwrap_or_else(|| Address::new("provider", "dns"));
        let item = |(name, want): (&str, Raw)| DesiredItem {
            key: ItemKey(format!("{zone}/{name}")),
            path: AttributePath::attribute(name),
            want,
        };
        let times = [("ttl", Some(ttl)), ("negative_ttl", negative_ttl)];
        let times = times.into_iter().filter_map(|(name, seconds)| Some((name, Raw::Text(seconds?.to_string()))));
        let key = transfer_key.map(|key| (KEY, Raw::Text(key)));
        Ok(Desired::new(host, times.chain(key).map(item).collect()))
    }

    fn canonical(&self, _: &ItemKey, raw: &Raw) -> Raw {
        match raw {
            Raw::Text(text) => Raw::Text(text.trim().to_owned()),
            _ => raw.clone(),
        }
    }

    fn impact(&self, _: &Question<'_>) -> Impact {
        Impact::default()
    }

    fn secrets(&self, key: &ItemKey, raw: &Raw) -> Vec<String> {
        match (raw, parts(key)) {
            (Raw::Text(text), Some((_, KEY))) => vec![text.clone()],
            _ => Vec::new(),
        }
    }
}

/// A service that answers questions about names.
#[derive(Debug, Deserialize, schemars::JsonSchema)]
#[schemars(title = "dns")]
#[serde(deny_unknown_fields)]
#[expect(dead_code, reason = "`WAY` reads how the API is reached")]
struct Block {
    /// Where it answers, for example `https://dns.example`.
    endpoint: String,
    /// The SHA-256 fingerprint of its certificate, where no authority that this machine trusts has signed that.
    tls_fingerprint: Option<String>,
    /// The token by which it knows who asks.
    #[schemars(extend("x-tune-secret" = true))]
    token: String,
}

const WAY: Way = Way {
    bad_block: BAD_PROVIDER,
    bad_tls: BAD_PROVIDER,
    example: "https://dns.example",
    port: 443,
    fingerprint: "run `openssl x509 -noout -fingerprint -sha256 -in CERTIFICATE` on the server",
    authority: "copy the certificate of the authority into the configuration's folder",
};

/// Services of this sort.
#[derive(Debug)]
struct Dns(Arc<dyn Dial>);

/// Returns the provider, for a program's list of APIs.
pub fn provider() -> Arc<dyn ApiProvider> {
    Arc::new(Dns(Arc::new(Network)))
}

impl ApiProvider for Dns {
    fn schema(&self) -> &'static KindSchema {
        static SCHEMA: LazyLock<KindSchema> = LazyLock::new(|| KindSchema::of::<Block>("dns"));
        &SCHEMA
    }

    fn kinds(&self) -> Vec<Arc<dyn Kind>> {
        vec![kind()]
    }

    fn connect(&self, block: &Provider, folder: &Path) -> Result<Arc<dyn Connection>, Vec<Problem>> {
        // The text of the error may quote the token.
        let Block { token, .. } = decode(&block.attributes).map_err(|_| {
            vec![Problem::new(BAD_PROVIDER, AttributePath::default(), "an attribute has the wrong type", "")]
        })?;
        let mut problems = Vec::new();
        let endpoints = WAY.endpoints(&block.attributes, &mut problems);
        let tls = WAY.tls(&block.attributes, |path| Folder::new(folder).read(path), &mut problems);
        let (Some(tls), Some(first)) = (tls, endpoints.first()) else { return Err(problems) };
        let name = first.origin();
        let http = Client::new(endpoints, tls, Arc::clone(&self.0), Duration::from_secs(30));
        Ok(Arc::new(Api::new(Zones { name, http, token: Token(token), kind: kind() })))
    }
}

/// A token, which nothing shows.
struct Token(String);

impl std::fmt::Debug for Token {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Token")
    }
}

/// A request that came to nothing.
#[derive(Debug, Clone, PartialEq)]
enum Failed {
    Unanswered(Unanswered),
    Refused(StatusCode),
}

impl From<Unanswered> for Failed {
    fn from(unanswered: Unanswered) -> Self {
        Self::Unanswered(unanswered)
    }
}

impl Failure for Failed {
    fn meaning(&self) -> Meaning {
        match self {
            Self::Unanswered(unanswered) => unanswered.meaning(),
            Self::Refused(StatusCode::NOT_FOUND) => Meaning::Gone,
            Self::Refused(StatusCode::PRECONDITION_FAILED) => Meaning::Outdated,
            Self::Refused(StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN) => Meaning::Forbidden,
            Self::Refused(StatusCode::TOO_MANY_REQUESTS) => Meaning::NotSent,
            Self::Refused(status) if status.is_server_error() => Meaning::Lost,
            Self::Refused(_) => Meaning::Refused,
        }
    }

    fn text(&self) -> String {
        match self {
            Self::Unanswered(unanswered) => unanswered.to_string(),
            Self::Refused(status) => format!("it answered {status}"),
        }
    }

    fn words(&self, api: &str) -> (Code, String, Option<String>) {
        let message = match self {
            Self::Unanswered(unanswered) => unanswered.message(api),
            Self::Refused(status) => format!("`{api}` answered {status}"),
        };
        (NO_ANSWER, message, None)
    }
}

/// The zones of one service.
#[derive(Debug)]
struct Zones {
    name: String,
    http: Client,
    token: Token,
    kind: Arc<dyn Kind>,
}

/// A zone as it was read.
#[derive(Debug)]
struct Zone {
    times: BTreeMap<String, u32>,
    transfer_key: String,
    version: u64,
    ledgers: Ledgers,
}

/// What the service says of a zone.
#[derive(Debug, Clone, Serialize, Deserialize)]
struct Said {
    times: BTreeMap<String, u32>,
    transfer_key: String,
    comment: String,
    version: u64,
}

/// What one request changes.
#[derive(Debug, Default, PartialEq, Serialize, Deserialize)]
struct Change {
    times: BTreeMap<String, u32>,
    transfer_key: Option<String>,
    comment: Option<String>,
}

/// Where a zone carries what was there before.
static COMMENT: Field = Field {
    noun: "zone",
    name: "the comments",
    beginning: "tune: how to put back what was changed in ",
    end: "",
    room: 65_536,
    uid_item: None,
};

impl Zones {
    /// Sends a request; `If-Match` guards it where there is a version.
    async fn call<T: DeserializeOwned>(
        &self,
        method: Method,
        path: &str,
        change: Option<(u64, &Change)>,
    ) -> Result<T, Failed> {
        let body = change.map(|(_, change)| serde_json::to_vec(change).expect("texts and numbers can be written"));
        let mut request = Request::new(Bytes::from(body.unwrap_or_default()));
        *request.method_mut() = method;
        *request.uri_mut() = path.parse().map_err(|_| Failed::Refused(StatusCode::NOT_FOUND))?;
        let token =
            format!("Bearer {}", self.token.0).parse().map_err(|_| Failed::Refused(StatusCode::UNAUTHORIZED))?;
        request.headers_mut().insert(header::AUTHORIZATION, token);
        if let Some((version, _)) = change {
            request.headers_mut().insert(header::IF_MATCH, version.into());
        }
        let read = |Answer { status, body, .. }: Answer| match serde_json::from_slice(&body) {
            Ok(said) if status.is_success() => Ok(said),
            _ => Err(Failed::Refused(status)),
        };
        self.http.send(&request, read).await
    }
}

impl Objects for Zones {
    type Id = String;
    type Object = Zone;
    type Change = Change;
    type Failure = Failed;

    const SYSTEM: &'static str = "The service";
    const FIELD: &'static Field = &COMMENT;
    const HORIZON: Duration = Duration::from_secs(30);

    fn name(&self) -> &str {
        &self.name
    }

    fn kind(&self, name: &str) -> Option<&dyn Kind> {
        (name == "dns_zone").then_some(&*self.kind)
    }

    fn object_of(&self, _: &str, key: &ItemKey) -> Result<String, Unreadable> {
        let unknown = || Unreadable { code: BAD_ZONE, message: format!("`{key}` is no item of a zone"), help: None };
        parts(key).map(|(zone, _)| zone.to_owned()).ok_or_else(unknown)
    }

    async fn list(&self) -> Result<BTreeMap<String, Option<Ledgers>>, Failed> {
        let zones: Vec<String> = self.call(Method::GET, "/zones", None).await?;
        Ok(zones.into_iter().map(|zone| (zone, None)).collect())
    }

    async fn look(&self, zone: &String) -> Result<Zone, Failed> {
        let Said { times, transfer_key, comment, version } =
            self.call(Method::GET, &format!("/zones/{zone}"), None).await?;
        let comment = Some(comment.as_str()).filter(|comment| !comment.is_empty());
        let ledgers = Ledgers::read(&COMMENT, zone, None, comment);
        Ok(Zone { times, transfer_key, version, ledgers })
    }

    fn item(&self, zone: &Zone, (_, key): &ItemName) -> Result<ItemReading, Unreadable> {
        let seconds = parts(key).and_then(|(_, name)| zone.times.get(name));
        let raw = match (seconds, parts(key)) {
            (Some(seconds), _) => Raw::Text(seconds.to_string()),
            (None, Some((_, KEY))) => Raw::Text(zone.transfer_key.clone()),
            (None, _) => Raw::Absent,
        };
        let layer = Layer { value: Some(self.kind.show(key, &raw)), source: None };
        let (running, configured, next_start) = (layer.clone(), layer.clone(), layer);
        Ok(ItemReading { raw, running, configured, next_start, writable: true })
    }

    fn ledgers<'o>(&self, zone: &'o Zone) -> &'o Ledgers {
        &zone.ledgers
    }

    fn change(&self, zone: &Zone, items: &[(&ItemName, &Raw)]) -> Change {
        let mut change = Change::default();
        for ((_, key), want) in items {
            let (Some((_, name)), Raw::Text(text)) = (parts(key), want) else { continue };
            if name == KEY {
                change.transfer_key = Some(text.clone()).filter(|key| *key != zone.transfer_key);
                continue;
            }
            let seconds = text.trim().parse().ok().filter(|seconds| zone.times.get(name) != Some(seconds));
            change.times.extend(seconds.map(|seconds| (name.to_owned(), seconds)));
        }
        change
    }

    fn carry(&self, zone: &Zone, change: &mut Change, ledger: &Ledger) -> Result<(), NoRoom> {
        let whole = zone.ledgers.with(zone.ledgers.text(), ledger)?;
        change.comment = (whole.as_deref() != zone.ledgers.whole()).then(|| whole.unwrap_or_default());
        Ok(())
    }

    async fn write(&self, zone: &String, found: &Zone, change: &Change) -> Result<(), Failed> {
        let path = format!("/zones/{zone}");
        self.call::<Said>(Method::PATCH, &path, Some((found.version, change))).await.map(drop)
    }
}

/// The service, in memory.
#[derive(Debug, Clone)]
struct Service(Arc<Mutex<BTreeMap<String, Said>>>);

impl Service {
    fn new() -> Self {
        let times = ["ttl", "negative_ttl"].map(|name| (name.to_owned(), 3600)).into();
        let transfer_key = "first key".to_owned();
        let zone = Said { times, transfer_key, comment: "people's".to_owned(), version: 1 };
        Self(Arc::new(Mutex::new([("home.example".to_owned(), zone)].into())))
    }

    fn apis(&self) -> (Apis, Host) {
        let texts = [("endpoint", "http://localhost:8053"), ("token", "secret")];
        let attributes = texts.map(|(name, text)| (name.to_owned(), Value::from(text))).into();
        let address = Address::new("provider", "dns");
        let blocks = [(address.clone(), Provider { address: address.clone(), attributes })].into();
        let api = resource::Api { provider: "dns".to_owned(), endpoint: "http://localhost:8053".to_owned() };
        let host = Host { name: "dns".to_owned(), address, transport: Transport::Api(api), become_: Become::No };
        (Apis::new(vec![Arc::new(Dns(Arc::new(self.clone())))], &blocks, Path::new(".")).unwrap(), host)
    }

    /// Returns the status and the content of an answer.
    fn answer(&self, method: &str, path: &str, version: Option<u64>, body: &[u8]) -> (u16, String) {
        let mut zones = self.0.lock().unwrap();
        let Some(name) = path.strip_prefix("/zones/") else {
            return (200, serde_json::to_string(&zones.keys().collect::<Vec<_>>()).unwrap());
        };
        let Some(zone) = zones.get_mut(name) else { return (404, String::new()) };
        if method == "PATCH" {
            if version != Some(zone.version) {
                return (412, String::new());
            }
            let change: Change = serde_json::from_slice(body).unwrap();
            zone.times.extend(change.times);
            zone.transfer_key = change.transfer_key.unwrap_or_else(|| zone.transfer_key.clone());
            zone.comment = change.comment.unwrap_or_else(|| zone.comment.clone());
            zone.version += 1;
        }
        (200, serde_json::to_string(zone).unwrap())
    }

    async fn serve(self, stream: DuplexStream) -> Option<()> {
        let mut stream = BufReader::new(stream);
        loop {
            let (mut first, mut version, mut length) = (String::new(), None, 0);
            stream.read_line(&mut first).await.ok().filter(|read| *read > 0)?;
            loop {
                let mut line = String::new();
                stream.read_line(&mut line).await.ok()?;
                match line.trim().split_once(": ") {
                    Some(("if-match", value)) => version = value.parse().ok(),
                    Some(("content-length", value)) => length = value.parse().ok()?,
                    Some(_) => {}
                    None => break,
                }
            }
            let mut body = vec![0; length];
            stream.read_exact(&mut body).await.ok()?;
            let mut words = first.split(' ');
            let (status, text) = self.answer(words.next()?, words.next()?, version, &body);
            let answer = format!("HTTP/1.1 {status} Said\r\ncontent-length: {}\r\n\r\n{text}", text.len());
            stream.write_all(answer.as_bytes()).await.ok()?;
        }
    }
}

impl Dial for Service {
    fn dial<'a>(&'a self, _: &'a str, _: u16) -> Pending<'a, io::Result<Box<dyn Stream>>> {
        let (ours, theirs) = duplex(1 << 16);
        tokio::spawn(self.clone().serve(theirs));
        Box::pin(async { Ok(Box::new(ours) as Box<dyn Stream>) })
    }
}

struct InMemory(Service, Arc<dyn Connection>);

/// Returns the connection as the engine has it, in a checkout of its own whose user has a key.
fn guarded(service: &Service) -> Arc<dyn Connection> {
    let keyring = Keyring::new(Some("the key of the team".to_owned()), None);
    let (apis, host) = service.apis();
    Vault::new([("dns_zone", kind())].into(), keyring).connector(Arc::new(apis)).connect(&host)
}

impl InMemory {
    fn new() -> Self {
        let service = Service::new();
        let (apis, host) = service.apis();
        Self(service, apis.connect(&host))
    }
}

impl Fixture for InMemory {
    fn kind(&self) -> Arc<dyn Kind> {
        kind()
    }

    fn connection(&self) -> Arc<dyn Connection> {
        Arc::clone(&self.1)
    }

    fn samples(&self) -> Vec<Sample> {
        let text = |text: &str| Raw::Text(text.to_owned());
        let sample = |name: &str, after: &str, spellings: Vec<Raw>| Sample {
            key: ItemKey(format!("home.example/{name}")),
            after: text(after),
            foreign: text("60"),
            spellings,
        };
        let key = ItemKey(format!("home.example/{KEY}"));
        let (after, foreign) = (text("ours"), text("theirs"));
        vec![
            sample("ttl", "300", vec![text(" 300")]),
            sample("negative_ttl", "30", vec![]),
            Sample { key, after, foreign, spellings: vec![] },
        ]
    }

    fn write_by_hand(&self, key: &ItemKey, raw: &Raw) {
        let Raw::Text(text) = raw else { unreachable!("samples are texts") };
        let (zone, name) = parts(key).unwrap();
        let mut zones = self.0.0.lock().unwrap();
        let zone = zones.get_mut(zone).unwrap();
        if name == KEY {
            zone.transfer_key.clone_from(text);
        } else {
            zone.times.insert(name.to_owned(), text.parse().unwrap());
        }
        zone.version += 1;
    }

    fn everything(&self) -> BTreeMap<String, String> {
        let zones = self.0.0.lock().unwrap();
        zones
            .iter()
            .map(|(name, zone)| {
                let Said { times, transfer_key, comment, .. } = zone;
                (name.clone(), format!("{times:?} {transfer_key} {comment}"))
            })
            .collect()
    }
}

tune_testkit::contract!(InMemory::new());

/// A secret is changed and put back, by another checkout, and nothing that people see ever holds it.
#[tokio::test]
async fn a_secret_stays_on_its_object() {
    let service = Service::new();
    let name = ("dns_zone".to_owned(), ItemKey(format!("home.example/{KEY}")));
    let batch = |run: u64, before: &Raw, after: &Raw, entry: Option<LedgerEntry>| Batch {
        lineage: "one".to_owned(),
        epoch: Epoch { run, sequence: 1 },
        items: vec![BatchItem {
            kind: name.0.clone(),
            key: name.1.clone(),
            change: resource_change(before, after),
            group: 0,
        }],
        ledger: ledger(run, entry.clone().into_iter().map(|entry| (name.clone(), entry)).collect()),
        ledger_after: entry
            .filter(|_| run == 1)
            .map(|entry| ledger(run, [(name.clone(), entry)].into_iter().collect())),
        follows: None,
        deadline: Duration::from_secs(10),
        restore_after: None,
    };
    let lookups = vec![Lookup { kind: name.0.clone(), keys: [name.1.clone()].into() }];
    let (connection, request) = (guarded(&service), ReadRequest { lookups, ..ReadRequest::default() });
    let first = connection.read(&request).await.unwrap().item(&name.0, &name.1).cloned().unwrap().unwrap().raw;
    assert!(first.is_secret());
    let ours = Raw::Text("ours".to_owned());
    let entry = LedgerEntry { original: Some(first.clone()), ours: vec![ours.clone()], ..LedgerEntry::default() };
    let outcomes = connection.apply(&batch(1, &first, &ours, Some(entry))).await.unwrap();
    assert_eq!(outcomes, [Outcome::Done]);
    let zone = service.0.lock().unwrap()["home.example"].clone();
    assert_eq!(zone.transfer_key, "ours");
    assert!(!zone.comment.contains("first key"));

    let connection = guarded(&service);
    let reading = connection.read(&request).await.unwrap();
    let there = reading.facts.ledgers.unwrap()[0].entries[&name].clone();
    let live = reading.readings["dns_zone"].items[&name.1].as_ref().unwrap().raw.clone();
    assert!(there.ours.contains(&live), "it is known as ours, whatever the key");
    let original = there.original.clone().unwrap();
    assert_eq!(connection.apply(&batch(2, &live, &original, Some(there))).await.unwrap(), [Outcome::Done]);
    let zone = service.0.lock().unwrap()["home.example"].clone();
    assert_eq!((zone.transfer_key.as_str(), zone.comment.as_str()), ("first key", "people's"));
}

fn resource_change(before: &Raw, after: &Raw) -> item::Change {
    item::Change { before: before.clone(), after: after.clone() }
}

fn ledger(epoch: u64, entries: Entries) -> Ledger {
    Ledger { lineage: "one".to_owned(), epoch, entries, ..Ledger::default() }
}

#[test]
fn a_program_registers_the_provider_by_its_name() {
    let provider = provider();
    assert_eq!(provider.schema().kind, "dns");
    assert!(provider.kinds().iter().all(|kind| kind.schema().provider == Some("dns")));
}

#[test]
fn the_guide_names_every_method_that_an_api_needs() {
    let guide = include_str!("../../../docs/writing-a-provider.md");
    for method in ["object_of", "list", "look", "item", "ledgers", "change", "carry", "write", "meaning", "connect"] {
        assert!(guide.contains(&format!("`{method}`")), "the guide forgets `{method}`");
    }
}
