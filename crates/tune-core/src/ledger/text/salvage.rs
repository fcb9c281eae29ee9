//! What can still be had of a text that is no whole ledger. Nothing is guessed: an entry counts only by its own checksum.

use std::collections::BTreeMap;

use serde::de::DeserializeOwned;

use super::{LedgerError, Stored, StoredEntry, StoredResource, entry_sum, loaded};
use crate::ledger::Remains;

/// Each entry has each of these once, and no text can imitate them, because its quotes are escaped.
const MARKS: [&str; 3] = ["\"kind\":", "\"address\":", "\"ours\":"];

/// Returns what remains of a text that could not be read for this reason.
pub fn salvage(json: &[u8], error: &LedgerError) -> Remains {
    let text = &*String::from_utf8_lossy(json);
    let mut resources = BTreeMap::new();
    let (mut entries, mut rest) = (Vec::new(), text);
    let of_resources = text.rfind("\"resources\":").map_or("", |at| &text[at..]);
    for start in text.match_indices(MARKS[0]).filter_map(|(at, _)| text[..at].rfind('{')) {
        let Some((mut entry, after)) = first::<StoredEntry>(&text[start..]) else { continue };
        let resource: Option<StoredResource> = field(of_resources, &entry.address);
        if entry.sum.take() == Some(entry_sum(&entry, resource.as_ref())) {
            resources.extend(resource.map(|resource| (entry.address.clone(), resource)));
            entries.push(entry);
            rest = after;
        }
    }
    let is_cut = entries.is_empty() || !rest.contains([']', '}']);
    let counted = MARKS.iter().map(|mark| text.matches(mark).count());
    let size = match error {
        LedgerError::Newer(_) => usize::MAX,
        LedgerError::Damaged(_) => counted.fold(entries.len() + usize::from(is_cut), usize::max),
    };
    let stored = Stored {
        lineage: field(text, "lineage").unwrap_or_default(),
        epoch: field(text, "epoch").unwrap_or_default(),
        writer: field(text, "writer").unwrap_or_default(),
        host_id: field(text, "host_id").unwrap_or_default(),
        name: field(text, "name"),
        origin: field(text, "origin"),
        folder: field(text, "folder"),
        runs: field(text, "runs").unwrap_or_default(),
        entries,
        resources,
        ..Stored::default()
    };
    let keys = text.match_indices("\"key\":").filter_map(|(at, _)| field(&text[at..], "key")).collect();
    Remains { ledger: loaded(stored).unwrap_or_default(), size, keys }
}

/// Returns the value that a text begins with, and what follows it.
fn first<T: DeserializeOwned>(text: &str) -> Option<(T, &str)> {
    let mut values = serde_json::Deserializer::from_str(text).into_iter();
    Some((values.next()?.ok()?, &text[values.byte_offset()..]))
}

fn field<T: DeserializeOwned>(text: &str, name: &str) -> Option<T> {
    Some(first(text.split_once(&format!("{}:", serde_json::to_string(name).ok()?))?.1)?.0)
}
