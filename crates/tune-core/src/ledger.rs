//! What every host carries about itself: originals, claims and the last values of ours. It is the third copy of the
//! state, and what `undo.sh` on the host is made from.

pub mod text;

use std::collections::{BTreeMap, BTreeSet};

use crate::activation::Activation;
use crate::address::Address;
use crate::identity::Identity;
use crate::item::{ItemKey, Raw};
use crate::state::ResourceRecord;

/// What is managed on one host, by kind and item. A copy shares everything with what it was copied from, because every
/// batch carries two ledgers of its host that differ in little.
pub type Entries = rpds::RedBlackTreeMapSync<(String, ItemKey), LedgerEntry>;

/// What must be known of resources, by address; shared in the same way.
pub type Resources = rpds::RedBlackTreeMapSync<Address, ResourceRecord>;

/// The part of one state that concerns one host.
///
/// It holds everything that a plan needs, so that no other copy of the state has to survive.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Ledger {
    /// The state that this ledger belongs to.
    pub lineage: String,
    /// The highest run that wrote here; a script of an earlier run must not write any more.
    pub epoch: u64,
    /// Who ran that run: `user@machine`.
    pub writer: String,
    /// The host's id in that state.
    pub host_id: String,
    /// The configuration that asked for all this, wherever it was checked out.
    pub identity: Identity,
    /// What must be known of the resources when their blocks are gone.
    pub resources: Resources,
    /// Rollouts that rest, with the time in RFC 3339 until which each one does.
    pub soaks: BTreeMap<Address, String>,
    /// What is managed.
    pub entries: Entries,
}

/// One managed item on a host.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct LedgerEntry {
    /// The resource that owned the item when the ledger was written, as text.
    pub address: String,
    /// What was there before the first change; `None` if that is not known.
    pub original: Option<Raw>,
    /// Every value that could be ours: the last applied one, and what a run in progress changes from and to. An undo
    /// touches the item only while it holds one of these.
    pub ours: Vec<Raw>,
    /// The run that recorded the original, and when, in RFC 3339.
    pub recorded: Option<(u64, String)>,
    /// The run that rolled the item back, until it is applied again.
    pub rolled_back_in: Option<u64>,
    /// What was not seen to take place since the item was put back.
    pub owes: BTreeSet<Activation>,
    /// Whether another configuration may have set it.
    pub doubted: bool,
    /// Whether its values are secrets, in a ledger that only root reads and that holds them as they are.
    pub is_secret: bool,
}

impl LedgerEntry {
    /// Returns its original, where that is known, and every value that could be ours.
    pub fn forms(&self) -> impl Iterator<Item = &Raw> {
        self.original.iter().chain(&self.ours)
    }
}

impl Ledger {
    /// Returns whose it is, for people: the configuration, who wrote last, and since when.
    pub fn whose(&self) -> String {
        let place = match &self.identity {
            Identity { name: Some(name), .. } => format!("the configuration \"{name}\""),
            Identity { origin: Some(origin), .. } => {
                let (commit, folder) = origin.split_once(':').unwrap_or_default();
                format!("the folder `./{folder}` of the repository that begins with commit {commit:.7}")
            }
            Identity { folder: Some(folder), .. } => format!("the folder `{folder}`"),
            _ => "a configuration without a name".to_owned(),
        };
        let since = self.entries.values().filter_map(|entry| Some(&entry.recorded.as_ref()?.1)).min();
        let since =
            since.filter(|time| !time.is_empty()).map(|time| format!(", there since {time}")).unwrap_or_default();
        format!("{place}, last written in run {} by {}{since}", self.epoch, self.writer)
    }
}

/// How the lineage of a ledger on a host ends that stands beside a damaged one, so that this is not overwritten.
pub const BESIDE: &str = "-rest";

/// A ledger that cannot be used.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Unusable {
    /// The state that it belongs to, as its place says.
    pub lineage: String,
    /// What is wrong, without a full stop.
    pub message: String,
    /// What the keys of its items begin with; empty for the ledger of a whole host.
    pub object: String,
    /// What can still be had of it.
    pub remains: Remains,
}

/// What can still be had of a ledger that cannot be used.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Remains {
    /// The entries that are whole, and whose it seems to be.
    pub ledger: Ledger,
    /// How many entries it had at least; 0 where there is no text to tell.
    pub size: usize,
    /// The keys that stand in it, whole or not.
    pub keys: BTreeSet<String>,
}

impl Remains {
    /// Returns whether nothing is lost with it for somebody who knows these items.
    pub fn is_covered_by<'a>(&self, items: impl IntoIterator<Item = &'a (String, ItemKey)>) -> bool {
        let items: BTreeSet<_> = items.into_iter().collect();
        items.len() >= self.size.max(1) && self.ledger.entries.keys().all(|key| items.contains(key))
    }
}
