//! A node's configuration as it was read, with what `tune` keeps in its annotations, and what a change makes of it.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use tune_api::ledgers::{Field, Ledgers};
use tune_core::item::Raw;
use tune_core::secret::SENSITIVE;

use crate::config::Config;
use crate::effect::{Effect, effect};
use crate::kind::KIND;
use crate::leaf::{Leaf, Step, digest};
use crate::node::{Whole, key_of, leaf_of, parameter};
use crate::place::place;
use crate::yaml::{self, Node};
use crate::{form, secret};

/// The annotations of the node that hold what `tune` needs.
const LEDGER: &str = "tune/ledger";
const SINCE_START: &str = "tune/until-reboot";

pub(crate) static FIELD: Field = Field {
    noun: "machine",
    name: "the annotations",
    beginning: "tune: how to put back what was changed in the ",
    end: "",
    // Kubernetes takes 256 KiB for all annotations of a node.
    room: 200_000,
    uid_item: None,
};

/// What runs until the next start, in the place of what is configured since: by setting, nothing for what was absent.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
struct SinceStart {
    boot: String,
    runs: BTreeMap<String, Option<String>>,
}

/// A node's configuration, as it was read.
#[derive(Debug)]
pub(crate) struct Machine {
    /// What runs.
    pub(crate) active: Config,
    /// What the next start takes.
    pub(crate) persistent: Config,
    pub(crate) boot: String,
    release: (u32, u32),
    since_start: SinceStart,
    pub(crate) ledgers: Ledgers,
    /// By file; nothing for one that is not there. Only what a plan asks about.
    pub(crate) kernel: BTreeMap<String, Option<String>>,
}

/// What one request does to a configuration.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct Change {
    /// Each setting, and what it becomes.
    pub(crate) put: Vec<(Leaf, Option<Node>)>,
    /// What becomes of the annotation with the ledger.
    pub(crate) ledger: Note,
}

/// What becomes of an annotation.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) enum Note {
    #[default]
    Stays,
    Becomes(String),
    Goes,
}

fn annotation(name: &str) -> Leaf {
    let keys = ["machine", "nodeAnnotations", name].map(|key| Step::Key(key.to_owned()));
    Leaf { document: crate::leaf::DocumentId::main(), path: keys.into() }
}

fn annotated(config: &Config, name: &str) -> Option<String> {
    let leaf = annotation(name);
    config.find(&place(config, &leaf))?.as_text().map(str::to_owned)
}

/// Returns the text of the ledgers in a configuration.
pub(crate) fn ledger_text(config: &Config) -> Option<String> {
    annotated(config, LEDGER)
}

/// Returns what a configuration has for a setting, as people write it.
pub(crate) fn value(config: &Config, leaf: &Leaf) -> Option<String> {
    config.find(&place(config, leaf)).map(|node| form::shown(&form::raw(Some(node))))
}

pub(crate) fn put(config: &mut Config, leaf: &Leaf, to: Option<&Node>) {
    let leaf = place(config, leaf);
    config.put(&leaf, to);
}

impl Machine {
    pub(crate) fn of(active: Config, persistent: Config, boot: String, release: (u32, u32)) -> Self {
        let ledgers = Ledgers::read(&FIELD, Whole, None, ledger_text(&persistent).as_deref());
        let since_start = annotated(&persistent, SINCE_START).and_then(|text| serde_json::from_str(&text).ok());
        let since_start = since_start.filter(|since: &SinceStart| since.boot == boot);
        let since_start = since_start.unwrap_or_else(|| SinceStart { boot: boot.clone(), runs: BTreeMap::new() });
        Self { active, persistent, boot, release, since_start, ledgers, kernel: BTreeMap::new() }
    }

    /// Returns what is pending there that `tune` did not write.
    pub(crate) fn foreign(&self) -> Option<&'static str> {
        let mut explained = self.active.clone();
        for leaf in self.ledgers.each().flat_map(|ledger| ledger.entries.keys()).filter_map(|(_, key)| leaf_of(key)) {
            if effect(&leaf, self.release) == Effect::Staged {
                put(&mut explained, &leaf, self.persistent.find(&place(&self.persistent, &leaf)));
            }
        }
        (explained.canonical() != self.persistent.canonical()).then_some("tried or staged")
    }

    /// Returns whether a setting is of something with a name that is not there: an interface, a disk, a document.
    pub(crate) fn has_lost(&self, leaf: &Leaf) -> bool {
        let Leaf { document, mut path } = place(&self.persistent, leaf);
        let whole = path.iter().rposition(|step| matches!(step, Step::Item { .. })).map(|at| at + 1);
        let Some(length) = whole.or(document.name.as_ref().map(|_| 0)) else { return false };
        path.truncate(length);
        self.persistent.find(&Leaf { document, path }).is_none()
    }

    /// Returns what the running node uses.
    pub(crate) fn running(&self, leaf: &Leaf) -> Option<String> {
        if let Some(file) = parameter(leaf).map(|parameter| parameter.file())
            && let Some(value) = self.kernel.get(&file)
        {
            return value.as_deref().map(|value| value.split_whitespace().collect::<Vec<_>>().join(" "));
        }
        match self.since_start.runs.get(&leaf.to_string()) {
            Some(form) => form.as_ref().map(|form| form::shown(&Raw::Text(form.clone()))),
            None => value(&self.active, leaf),
        }
    }

    /// Returns what runs after a change, and what the next start takes then.
    pub(crate) fn after(&self, change: &Change) -> (Config, Config) {
        let (mut active, mut next) = (self.active.clone(), self.persistent.clone());
        let mut since_start = self.since_start.clone();
        // An item of a list goes with its key, once everything else in it has.
        let mut settings: Vec<_> = change.put.iter().collect();
        settings.sort_by_key(|(leaf, to)| (to.is_none() && is_own_key(leaf)).then_some(Reverse(leaf.path.len())));
        for (leaf, to) in settings {
            let when = effect(leaf, self.release);
            put(&mut next, leaf, to.as_ref());
            if when != Effect::Staged {
                put(&mut active, leaf, to.as_ref());
            }
            if when == Effect::NextStart {
                let runs = || self.active.find(&place(&self.active, leaf)).map(yaml::flow);
                since_start.runs.entry(leaf.to_string()).or_insert_with(runs);
            }
        }
        let is_back = |leaf: &str, runs: &Option<String>| {
            let now = leaf.parse().ok().and_then(|leaf: Leaf| next.find(&place(&next, &leaf)).map(yaml::flow));
            now == *runs || now.map(|now| self.hidden(&now)) == *runs
        };
        since_start.runs.retain(|leaf, runs| !is_back(leaf, runs));
        for (leaf, runs) in &mut since_start.runs {
            let (Ok(leaf), Some(form)) = (leaf.parse(), runs) else { continue };
            if !form.starts_with(SENSITIVE) && self.is_secret(&leaf, form) {
                *form = self.hidden(form);
            }
        }
        let mut notes = match &change.ledger {
            Note::Stays => Vec::new(),
            Note::Becomes(text) => vec![(LEDGER, Some(text.clone()))],
            Note::Goes => vec![(LEDGER, None)],
        };
        let text = serde_json::to_string(&since_start).expect("strings always become JSON");
        notes.push((SINCE_START, (!since_start.runs.is_empty()).then_some(text)));
        for (name, text) in notes {
            let text = text.map(Node::text);
            for config in [&mut active, &mut next] {
                put(config, &annotation(name), text.as_ref());
            }
        }
        (active, next)
    }

    /// Returns whether a setting waits for the next start.
    pub(crate) fn waits_for_start(&self, leaf: &Leaf) -> bool {
        let is_staged = value(&self.active, leaf) != value(&self.persistent, leaf);
        is_staged || self.since_start.runs.contains_key(&leaf.to_string())
    }

    /// Returns what stands for a secret that still runs: enough to tell when it is configured again.
    fn hidden(&self, form: &str) -> String {
        format!("{SENSITIVE}{}", digest(&format!("{form}\n{}", token(&self.persistent).unwrap_or_default())))
    }

    fn is_secret(&self, leaf: &Leaf, form: &str) -> bool {
        let item = (KIND.to_owned(), key_of(leaf));
        let mut entries = self.ledgers.each().filter_map(|ledger| ledger.entries.get(&item));
        entries.any(|entry| entry.forms().any(Raw::is_secret))
            || form::node(&Raw::Text(form.to_owned())).is_some_and(|node| !secret::below(leaf, &node).is_empty())
    }
}

/// Returns what only those know who may read a whole configuration, with every secret in it.
pub(crate) fn token(config: &Config) -> Option<&str> {
    config.main(&["machine", "token"])?.as_text().filter(|token| !token.is_empty())
}

/// Returns whether a setting is the key that tells an item of a list from the others.
fn is_own_key(leaf: &Leaf) -> bool {
    matches!(&leaf.path[..], [.., Step::Item { by, .. }, Step::Key(key)] if by == key)
}
