//! What is true of a machine as a whole, from the files of a survey.

use std::collections::{BTreeMap, BTreeSet};

use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, STANDARD_NO_PAD};
use sha2::{Digest as _, Sha256};
use tune_core::ledger::text::LedgerError;
use tune_core::ledger::{self, Ledger, Unusable};
use tune_core::reading::Facts;
use tune_core::text::visible;

use crate::boot;
use crate::script::read::STATUS;
use crate::survey::{Survey, Type};

/// Where all ledgers of a host are.
const LEDGERS: &str = "/var/lib/tune";

/// Returns the facts.
pub(crate) fn facts(survey: &Survey) -> Facts {
    let line = |path: &str| text(survey, path).map(|text| text.trim().to_owned()).filter(|text| !text.is_empty());
    let kernel = line("/proc/sys/kernel/osrelease").unwrap_or_default();
    let container = container(survey);
    let (ledgers, unusable) = ledgers(survey);
    Facts {
        waits_for_boot: boot::waits_for_boot(survey, &kernel, container.is_some()),
        machine_id: line("/etc/machine-id")
            .or_else(|| line("/var/lib/dbus/machine-id"))
            .filter(|id| id != "uninitialized"),
        boot_id: line("/proc/sys/kernel/random/boot_id"),
        host_keys: host_keys(survey),
        hostname: line("/proc/sys/kernel/hostname").unwrap_or_default(),
        kernel,
        uid: uid(survey).unwrap_or(u32::MAX),
        container,
        memory_kib: text(survey, "/proc/meminfo").and_then(|text| memory(&text)),
        swap_active: text(survey, "/proc/swaps").map(|text| text.lines().count() > 1),
        // Only root is kept out by nothing else.
        is_read_only: uid(survey) == Some(0) && survey.paths.get(LEDGERS).is_some_and(|seen| !seen.writable),
        ledgers,
        unusable,
        objects: std::collections::BTreeMap::new(),
        to_seal: BTreeSet::new(),
        latest_runs: latest_runs(survey),
    }
}

/// What the fences and batches of each state have left, a run and a number within it.
fn latest_runs(survey: &Survey) -> BTreeMap<String, u64> {
    let files = survey.marks.get("mark:/run/tune/epoch.*").into_iter().flatten();
    let run = |path: &String| {
        let (_, lineage) = path.rsplit_once("epoch.")?;
        let run = text(survey, path)?.split_whitespace().next()?.parse().ok()?;
        Some((lineage.to_owned(), run))
    };
    files.filter_map(run).collect()
}

fn text(survey: &Survey, path: &str) -> Option<String> {
    survey.content(path).map(|bytes| String::from_utf8_lossy(bytes).into_owned())
}

/// The fingerprints as ssh prints them, of the public keys that the machine shows.
fn host_keys(survey: &Survey) -> BTreeSet<String> {
    let keys = survey.marks.get("mark:/etc/ssh/ssh_host_*_key.pub").into_iter().flatten();
    keys.filter_map(|path| text(survey, path)).filter_map(|key| fingerprint(&key)).collect()
}

fn fingerprint(key: &str) -> Option<String> {
    let blob = STANDARD.decode(key.split_whitespace().nth(1)?).ok()?;
    Some(format!("SHA256:{}", STANDARD_NO_PAD.encode(Sha256::digest(blob))))
}

/// The effective user of the process that read the files.
fn uid(survey: &Survey) -> Option<u32> {
    let status = text(survey, STATUS)?;
    status.lines().find_map(|line| line.strip_prefix("Uid:"))?.split_whitespace().nth(1)?.parse().ok()
}

fn container(survey: &Survey) -> Option<String> {
    if let Some(kind) = text(survey, "/run/systemd/container").map(|text| text.trim().to_owned()) {
        return Some(if kind.is_empty() { "container".to_owned() } else { kind });
    }
    let exists =
        |path: &str| survey.paths.get(path).is_some_and(|seen| seen.kind != Type::Absent && seen.kind != Type::Hidden);
    if exists("/run/.containerenv") {
        return Some("podman".to_owned());
    }
    if exists("/.dockerenv") {
        return Some("docker".to_owned());
    }
    let environment = survey.content("/proc/1/environ")?;
    let kind = environment.split(|&byte| byte == 0).find_map(|entry| entry.strip_prefix(b"container="))?;
    Some(String::from_utf8_lossy(kind).into_owned()).filter(|kind| !kind.is_empty())
}

fn memory(meminfo: &str) -> Option<u64> {
    meminfo.lines().find_map(|line| line.strip_prefix("MemTotal:"))?.split_whitespace().next()?.parse().ok()
}

fn damaged(lineage: &str, json: &[u8], error: &LedgerError) -> Unusable {
    let mut remains = ledger::text::salvage(json, error);
    let is_lost = remains.ledger.entries.size() < remains.size;
    remains.ledger.lineage = format!("{lineage}{}", if is_lost { ledger::BESIDE } else { "" });
    Unusable {
        lineage: visible(lineage, 128),
        message: visible(&error.to_string(), 300),
        object: String::new(),
        remains,
    }
}

/// Returns every ledger, `None` when the user may not look, and those that are there and cannot be used.
fn ledgers(survey: &Survey) -> (Option<Vec<Ledger>>, Vec<Unusable>) {
    let (mut ledgers, mut unusable) = (Vec::new(), Vec::new());
    match survey.paths.get(LEDGERS).map(|all| (all.kind, all.readable)) {
        Some((Type::Absent, _)) => return (Some(ledgers), unusable),
        Some((Type::Directory, true)) => {}
        _ => return (None, unusable),
    }
    for path in survey.marks.get("mark:/var/lib/tune/*/ledger.json").into_iter().flatten() {
        match survey.paths.get(path).map(|seen| (seen.kind, seen.content.as_ref())) {
            Some((Type::File, Some(Ok(json)))) => match ledger::text::from_json(json) {
                Ok(ledger) => ledgers.push(ledger),
                Err(error) => unusable.push(damaged(path.rsplit('/').nth(1).unwrap_or_default(), json, &error)),
            },
            Some((Type::Absent, _)) => {}
            // Somebody else's: the user may not look.
            _ => return (None, unusable),
        }
    }
    (Some(ledgers), unusable)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fingerprint_is_the_one_that_ssh_prints() {
        let key = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIOMqqnkVzrm0SdG6UOoqKLsabgH5C9okWi0dh2l9GKJl github";
        assert_eq!(fingerprint(key).as_deref(), Some("SHA256:+DiY3wvvV6TuJJhbpZisF/zLDA0zPMSvHdkr4UvCOqU"));
        assert_eq!(fingerprint("ssh-ed25519 !!!"), None);
        assert_eq!(fingerprint(""), None);
    }

    #[test]
    fn memory_is_found() {
        assert_eq!(memory("MemFree: 1 kB\nMemTotal:       24 kB\n"), Some(24));
        assert_eq!(memory(""), None);
    }
}
