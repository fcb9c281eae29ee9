//! What was found: the readings of one moment, and the facts about each machine that planning needs.

use std::collections::{BTreeMap, BTreeSet};

use crate::address::Address;
use crate::item::{ItemKey, Raw};
use crate::ledger::{Ledger, Unusable};
use crate::problem::Code;
use crate::secret::SENSITIVE;

/// One layer of an item, as a person reads it.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Layer {
    /// The value in canonical form; `None` where the layer says nothing about the item.
    pub value: Option<String>,
    /// Where the value comes from, for example `/etc/sysctl.d/99-sysctl.conf:3`.
    pub source: Option<String>,
}

impl Layer {
    /// Returns the value of a layer that holds a secret with this digest.
    pub fn value_of_secret(digest: &str) -> String {
        format!("{SENSITIVE} {digest}")
    }

    /// Returns the secret that it holds, if it holds one.
    pub fn secret(&self) -> Option<Raw> {
        Some(Raw::Secret(self.value.as_ref()?.strip_prefix(SENSITIVE)?.strip_prefix(' ')?.to_owned()))
    }

    /// Returns the value as people see it.
    pub fn shown(&self) -> Option<&str> {
        self.secret().map_or(self.value.as_deref(), |_| Some(SENSITIVE))
    }
}

/// One item as found.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ItemReading {
    /// The restorable form of what an apply would overwrite.
    pub raw: Raw,
    /// What the system uses now.
    pub running: Layer,
    /// What `tune` has set to be used.
    pub configured: Layer,
    /// What the next boot would yield if nothing is changed.
    pub next_start: Layer,
    /// Whether the user that commands run as may write it, as far as permissions and mounts tell.
    pub writable: bool,
}

/// Why one item could not be read, although its host answered.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Unreadable {
    /// The stable code.
    pub code: Code,
    /// What is wrong: lower case, no full stop.
    pub message: String,
    /// What to do, as one imperative sentence.
    pub help: Option<String>,
}

/// All items of one lookup as found, with what was read beside them.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Reading {
    /// The items that were asked for.
    pub items: BTreeMap<ItemKey, Result<ItemReading, Unreadable>>,
    /// Texts that the kind needs to judge a change, by name: for example every file that decides the next boot.
    /// Shared, because all lookups of one kind on one host see the same.
    pub evidence: std::sync::Arc<BTreeMap<String, String>>,
}

impl Reading {
    /// Returns whether an item was read, and does not exist.
    pub fn is_absent(&self, key: &ItemKey) -> bool {
        matches!(self.items.get(key), Some(Ok(found)) if found.raw == Raw::Absent)
    }

    /// Returns why an item could not be read.
    pub fn failure(&self, key: &ItemKey) -> Option<&Unreadable> {
        self.items.get(key)?.as_ref().err()
    }
}

/// What is true of a machine as a whole.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Facts {
    /// `/etc/machine-id`, where there is one.
    pub machine_id: Option<String>,
    /// The kernel's id of this boot.
    pub boot_id: Option<String>,
    /// SHA-256 fingerprints of the machine's own ssh host keys.
    pub host_keys: BTreeSet<String>,
    /// The machine's name for itself.
    pub hostname: String,
    /// The kernel's release.
    pub kernel: String,
    /// The user that commands run as; 0 where no user stands in the way, as where there is no shell.
    pub uid: u32,
    /// The kind of container that the commands see, `None` on a machine or in a virtual machine.
    pub container: Option<String>,
    /// Memory in KiB.
    pub memory_kib: Option<u64>,
    /// Whether any swap is in use.
    pub swap_active: Option<bool>,
    /// What a reboot would activate that `tune` did not write, as phrases: `the newer kernel 6.1.0-30-amd64`.
    pub waits_for_boot: Vec<String>,
    /// Whether nothing can be recorded on the machine, because what holds `/var/lib/tune` is read-only.
    pub is_read_only: bool,
    /// Every ledger on the machine; `None` when the user may not look.
    pub ledgers: Option<Vec<Ledger>>,
    /// Ledgers on the machine that are there and cannot be used.
    pub unusable: Vec<Unusable>,
    /// The states whose ledgers hold a secret in the clear, or sealed with another key than it would be now.
    pub to_seal: BTreeSet<String>,
    /// By state, the latest run that has looked at the machine or written to it since it booted; it refuses earlier ones,
    /// whether a ledger is left or not.
    pub latest_runs: BTreeMap<String, u64>,
    /// The objects of an API that were read, by what the keys of their items begin with (`107/`). Each has what tells it
    /// from another one of the same name, where there is such a thing.
    pub objects: BTreeMap<String, Option<String>>,
}

impl Facts {
    /// Returns the object that an item is of.
    pub fn object_of(&self, key: &ItemKey) -> Option<&str> {
        key.0.match_indices('/').find_map(|(at, _)| Some(self.objects.get_key_value(&key.0[..=at])?.0.as_str()))
    }

    /// Returns the uids of the objects that have one.
    pub fn uids(&self) -> impl Iterator<Item = (String, String)> {
        self.objects.iter().filter_map(|(object, uid)| Some((object.clone(), uid.clone()?)))
    }
}

/// Why nothing could be read from a host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Unreachable {
    /// The stable code.
    pub code: Code,
    /// What is wrong: lower case, no full stop.
    pub message: String,
    /// What to do, as one imperative sentence.
    pub help: Option<String>,
}

/// What one host answered.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HostReading {
    /// The machine as a whole.
    pub facts: Facts,
    /// What was asked for, by kind.
    pub readings: BTreeMap<String, Reading>,
}

impl HostReading {
    /// Returns one item as found; `None` if it was not asked for.
    pub fn item(&self, kind: &str, key: &ItemKey) -> Option<&Result<ItemReading, Unreadable>> {
        self.readings.get(kind)?.items.get(key)
    }
}

/// All readings of one moment, by the name under which a host was asked.
pub type Snapshot = BTreeMap<Address, Result<HostReading, Unreachable>>;
