//! The ledger as text: versioned JSON, written as types of its own so that the core's types can change without changing
//! what is on hosts. A host stores it as `ledger.json`, readable; a thing that lives in an API carries it on one line.

mod salvage;

use std::collections::BTreeMap;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde::{Deserialize, Serialize};

pub use self::salvage::salvage;
use super::{Entries, Ledger, LedgerEntry};
use crate::activation::{Activation, Verb};
use crate::address::Address;
use crate::identity::Identity;
use crate::item::{FileState, HostId, ItemKey, Raw};
use crate::resource::Consent;
use crate::state::ResourceRecord;

/// The newest version, with secrets and a checksum for each entry. This program reads every earlier one.
const VERSION: u32 = 3;

/// Why a stored ledger cannot be read. Each goes on after the ledger's name.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum LedgerError {
    /// It is not what this program writes.
    #[error("is damaged: {0}")]
    Damaged(String),
    /// A later program wrote it.
    #[error("has version {0}, and this program knows versions up to {VERSION}")]
    Newer(u32),
}

#[derive(Serialize, Deserialize)]
struct Version {
    version: u32,
}

/// What is at its default is left out, because the notes of a thing in an API are short.
#[derive(Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Stored {
    version: u32,
    /// CRC-32 of the rest as compact JSON, in hexadecimal. Version 1 has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    sum: Option<String>,
    lineage: String,
    epoch: u64,
    writer: String,
    host_id: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    name: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    origin: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    folder: Option<String>,
    entries: Vec<StoredEntry>,
    /// When the runs began that recorded the originals.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    runs: BTreeMap<u64, String>,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    resources: BTreeMap<String, StoredResource>,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    soaks: BTreeMap<String, String>,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct StoredEntry {
    kind: String,
    key: String,
    address: String,
    original: Option<StoredRaw>,
    ours: Vec<StoredRaw>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    run: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    rolled_back_in: Option<u64>,
    /// Each as its verb, a space, and what it is done to.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    owes: Vec<String>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    doubted: bool,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    secret: bool,
    /// CRC-32 of the rest, and of what is known of its resource. Versions 1 and 2 have none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    sum: Option<String>,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct StoredResource {
    /// Missing where it is the host of the ledger.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    host: Option<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    depends_on: Vec<String>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    prevent_revert: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    guest: Option<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    accept: Vec<String>,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
enum StoredRaw {
    Absent,
    Text(String),
    File { content: String, mode: String, uid: u32, gid: u32 },
    Sealed(String),
}

/// Returns the text of `ledger.json`.
pub fn to_json(ledger: &Ledger) -> Vec<u8> {
    let mut json = serde_json::to_vec_pretty(&stored(ledger)).expect("strings and numbers always become JSON");
    json.push(b'\n');
    json
}

/// Returns the same text on one line, for a note or an annotation.
pub fn to_line(ledger: &Ledger) -> String {
    serde_json::to_string(&stored(ledger)).expect("strings and numbers always become JSON")
}

fn stored(ledger: &Ledger) -> Stored {
    let entry = |((kind, key), entry): (&(String, ItemKey), &LedgerEntry)| StoredEntry {
        kind: kind.clone(),
        key: key.0.clone(),
        address: entry.address.clone(),
        original: entry.original.as_ref().map(store),
        ours: entry.ours.iter().map(store).collect(),
        run: entry.recorded.as_ref().map(|(run, _)| *run),
        rolled_back_in: entry.rolled_back_in,
        owes: entry.owes.iter().map(|owed| format!("{} {}", owed.verb.word(), owed.subject)).collect(),
        doubted: entry.doubted,
        secret: entry.is_secret,
        sum: None,
    };
    let resource = |record: &ResourceRecord| StoredResource {
        host: Some(record.host.0.clone()).filter(|host| *host != ledger.host_id),
        depends_on: record.depends_on.iter().map(ToString::to_string).collect(),
        prevent_revert: record.prevent_revert,
        guest: record.guest.as_ref().map(ToString::to_string),
        accept: record.accept.iter().map(|consent| consent.word().to_owned()).collect(),
    };
    let mut stored = Stored {
        version: VERSION,
        sum: None,
        lineage: ledger.lineage.clone(),
        epoch: ledger.epoch,
        writer: ledger.writer.clone(),
        host_id: ledger.host_id.clone(),
        name: ledger.identity.name.clone(),
        origin: ledger.identity.origin.clone(),
        folder: ledger.identity.folder.clone(),
        entries: ledger.entries.iter().map(entry).collect(),
        runs: ledger.entries.values().filter_map(|entry| entry.recorded.clone()).collect(),
        resources: ledger.resources.iter().map(|(name, record)| (name.to_string(), resource(record))).collect(),
        soaks: ledger.soaks.iter().map(|(name, until)| (name.to_string(), until.clone())).collect(),
    };
    for entry in &mut stored.entries {
        entry.sum = Some(entry_sum(entry, stored.resources.get(&entry.address)));
    }
    stored.sum = Some(sum(&stored));
    stored
}

/// An entry is not put back without knowing who goes down with it, so its resource is a part of it.
fn entry_sum(entry: &StoredEntry, resource: Option<&StoredResource>) -> String {
    sum(&(entry, resource))
}

/// Returns the checksum of something that has none yet.
fn sum(stored: &impl Serialize) -> String {
    let json = serde_json::to_vec(stored).expect("strings and numbers always become JSON");
    format!("{:08x}", crc32fast::hash(&json))
}

/// Returns the ledger of a text that [`to_json`] or [`to_line`] made, in this version or an earlier one.
pub fn from_json(json: &[u8]) -> Result<Ledger, LedgerError> {
    let damaged = |error: serde_json::Error| LedgerError::Damaged(error.to_string());
    let Version { version } = serde_json::from_slice(json).map_err(damaged)?;
    if version > VERSION {
        return Err(LedgerError::Newer(version));
    }
    let mut stored: Stored = serde_json::from_slice(json).map_err(damaged)?;
    let told = stored.sum.take();
    if told.is_some() || version != 1 {
        // A flipped bit must never become an original.
        if told != Some(sum(&stored)) {
            return Err(LedgerError::Damaged("its content does not match its checksum".to_owned()));
        }
    }
    loaded(stored)
}

fn loaded(stored: Stored) -> Result<Ledger, LedgerError> {
    let host = HostId(stored.host_id.clone());
    let mut entries = Entries::default();
    for entry in stored.entries {
        let loaded = LedgerEntry {
            address: entry.address,
            original: entry.original.map(load).transpose()?,
            ours: entry.ours.into_iter().map(load).collect::<Result<_, _>>()?,
            recorded: entry.run.map(|run| (run, stored.runs.get(&run).cloned().unwrap_or_default())),
            rolled_back_in: entry.rolled_back_in,
            owes: entry.owes.iter().map(|owed| activation(owed)).collect::<Result<_, _>>()?,
            doubted: entry.doubted,
            is_secret: entry.secret,
        };
        entries.insert_mut((entry.kind, ItemKey(entry.key)), loaded);
    }
    let resource = |record: StoredResource| -> Result<ResourceRecord, LedgerError> {
        Ok(ResourceRecord {
            host: record.host.map_or_else(|| host.clone(), HostId),
            depends_on: record.depends_on.iter().map(|name| address(name)).collect::<Result<_, _>>()?,
            prevent_revert: record.prevent_revert,
            guest: record.guest.as_deref().map(address).transpose()?,
            accept: record.accept.iter().filter_map(|word| Consent::named(word)).collect(),
        })
    };
    let resources = stored.resources.into_iter().map(|(name, record)| Ok((address(&name)?, resource(record)?)));
    let soaks = stored.soaks.into_iter().map(|(name, until)| Ok((address(&name)?, until)));
    Ok(Ledger {
        lineage: stored.lineage,
        epoch: stored.epoch,
        writer: stored.writer,
        host_id: stored.host_id,
        identity: Identity { name: stored.name, origin: stored.origin, folder: stored.folder },
        resources: resources.collect::<Result<_, _>>()?,
        soaks: soaks.collect::<Result<_, _>>()?,
        entries,
    })
}

fn address(text: &str) -> Result<Address, LedgerError> {
    text.parse().map_err(|error: crate::address::AddressError| LedgerError::Damaged(error.to_string()))
}

fn activation(text: &str) -> Result<Activation, LedgerError> {
    let (word, subject) = text.split_once(' ').unwrap_or((text, ""));
    let verb = Verb::ALL.into_iter().find(|(_, known)| *known == word);
    let (verb, _) = verb.ok_or_else(|| LedgerError::Damaged(format!("`{text}` is no activation")))?;
    Ok(Activation::of(verb, subject))
}

fn store(raw: &Raw) -> StoredRaw {
    match raw {
        Raw::Absent => StoredRaw::Absent,
        Raw::Secret(sealed) => StoredRaw::Sealed(sealed.clone()),
        Raw::Text(text) => StoredRaw::Text(text.clone()),
        Raw::File(file) => StoredRaw::File {
            content: STANDARD.encode(&file.content),
            mode: format!("{:04o}", file.mode),
            uid: file.uid,
            gid: file.gid,
        },
    }
}

fn load(stored: StoredRaw) -> Result<Raw, LedgerError> {
    Ok(match stored {
        StoredRaw::Absent => Raw::Absent,
        StoredRaw::Sealed(sealed) => Raw::Secret(sealed),
        StoredRaw::Text(text) => Raw::Text(text),
        StoredRaw::File { content, mode, uid, gid } => Raw::File(FileState {
            content: STANDARD.decode(content).map_err(|error| LedgerError::Damaged(error.to_string()))?,
            mode: u32::from_str_radix(&mode, 8).map_err(|error| LedgerError::Damaged(error.to_string()))?,
            uid,
            gid,
        }),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn raw() -> impl Strategy<Value = Raw> {
        prop_oneof![
            Just(Raw::Absent),
            "[a-f ]{0,12}".prop_map(Raw::Secret),
            ".{0,12}".prop_map(Raw::Text),
            (proptest::collection::vec(any::<u8>(), 0..40), 0u32..0o10000, any::<u32>(), any::<u32>())
                .prop_map(|(content, mode, uid, gid)| Raw::File(FileState { content, mode, uid, gid })),
        ]
    }

    fn entry() -> impl Strategy<Value = LedgerEntry> {
        let owes = proptest::collection::btree_set(
            (0..Verb::ALL.len(), "[a-z ]{0,4}").prop_map(|(verb, on)| Activation::of(Verb::ALL[verb].0, &on)),
            0..2,
        );
        let values = (proptest::option::of(raw()), proptest::collection::vec(raw(), 0..3));
        (".{0,12}", values, proptest::option::of(0..3u64), proptest::option::of(any::<u64>()), owes, any::<bool>())
            .prop_map(|(address, (original, ours), recorded, rolled_back_in, owes, doubted)| LedgerEntry {
                address,
                original,
                ours,
                recorded: recorded.map(|run| (run, format!("when run {run} began"))),
                rolled_back_in,
                owes,
                doubted,
                is_secret: recorded == Some(0),
            })
    }

    fn resource() -> impl Strategy<Value = ResourceRecord> {
        ("[hx]", any::<bool>(), any::<bool>(), any::<bool>()).prop_map(|(host, depends, prevent_revert, has_guest)| {
            ResourceRecord {
                host: HostId(host),
                depends_on: depends.then(|| Address::new("sysctl", "base")).into_iter().collect(),
                prevent_revert,
                guest: has_guest.then(|| Address::new("host", "guest")),
                accept: depends.then_some(Consent::Outage).into_iter().collect(),
            }
        })
    }

    fn ledger() -> impl Strategy<Value = Ledger> {
        let key = ("[a-z]{1,4}", ".{0,8}".prop_map(ItemKey));
        let names = (proptest::option::of(".{1,4}"), proptest::option::of("[0-9a-f]{4}:[a-z/]{0,4}"));
        let resources = proptest::collection::btree_map("[a-z]{1,3}", resource(), 0..3);
        (proptest::collection::btree_map(key, entry(), 0..4), any::<u64>(), ".{0,12}", names, resources).prop_map(
            |(entries, epoch, writer, (name, origin), resources)| {
                let owner = |(name, record): (String, ResourceRecord)| (Address::new("sysctl", &name), record);
                Ledger {
                    lineage: "l".into(),
                    epoch,
                    writer,
                    host_id: "h".into(),
                    identity: Identity { folder: origin.clone(), name, origin },
                    soaks: resources.keys().map(|name| (Address::new("rollout", name), name.clone())).collect(),
                    resources: resources.into_iter().map(owner).collect(),
                    entries: entries.into_iter().collect(),
                }
            },
        )
    }

    proptest! {
        #[test]
        fn what_is_stored_is_loaded(ledger in ledger()) {
            let line = to_line(&ledger);
            prop_assert!(!line.contains('\n'));
            prop_assert_eq!(from_json(&to_json(&ledger)), Ok(ledger.clone()));
            prop_assert_eq!(from_json(line.as_bytes()), Ok(ledger));
        }

        #[test]
        fn a_flipped_bit_never_becomes_an_original(ledger in ledger(), position: proptest::sample::Index, bit in 0..8u8) {
            let mut json = to_json(&ledger);
            let position = position.index(json.len());
            json[position] ^= 1 << bit;
            match from_json(&json) {
                Ok(read) => prop_assert_eq!(read, ledger, "it stood between two words"),
                Err(error) => {
                    let remains = salvage(&json, &error);
                    prop_assert!(remains.size >= ledger.entries.size());
                    prop_assert!(remains.ledger.entries.size() + 1 >= ledger.entries.size(), "it costs one entry");
                    for (key, entry) in &remains.ledger.entries {
                        prop_assert!(entry.forms().eq(ledger.entries[key].forms()));
                    }
                }
            }
        }
    }

    #[test]
    fn a_later_version_is_named_and_damage_is_noticed() {
        assert_eq!(from_json(br#"{"version": 7, "anything": []}"#), Err(LedgerError::Newer(7)));
        for damage in [&b""[..], b"{", b"[]", br#"{"version": 1}"#, b"\xff"] {
            assert!(matches!(from_json(damage), Err(LedgerError::Damaged(_))));
        }
    }

    /// The form of version 1 must stay readable for ever.
    #[test]
    fn version_1_is_readable() {
        let json = br#"{
          "version": 1, "lineage": "l", "epoch": 3, "writer": "a@b", "host_id": "h",
          "entries": [
            { "kind": "sysctl", "key": "vm.swappiness", "address": "sysctl.etcd",
              "original": { "text": "60" }, "ours": [{ "text": "10" }] },
            { "kind": "sysctl", "key": "/etc/sysctl.d/99-a.conf", "address": "sysctl.etcd",
              "original": "absent",
              "ours": [{ "file": { "content": "YQo=", "mode": "0644", "uid": 0, "gid": 0 } }] },
            { "kind": "sysctl", "key": "vm.laptop_mode", "address": "sysctl.etcd", "original": null, "ours": [] }
          ]
        }"#;
        let ledger = from_json(json).unwrap();
        assert_eq!(ledger.epoch, 3);
        let originals: Vec<_> = ledger.entries.values().map(|entry| entry.original.clone()).collect();
        assert_eq!(originals, [Some(Raw::Absent), None, Some(Raw::Text("60".into()))]);
        assert_eq!(ledger.identity, Identity::default());
    }
}
