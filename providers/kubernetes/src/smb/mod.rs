//! The kind `smb_volume`: mount options of volumes on a share.
//!
//! They stand in the PersistentVolume and can be changed there. The driver reads them when it mounts the share on a node, for the
//! first pod there, and unmounts it after the last one. So another option is in effect when every pod of a node has stopped once
//! ([`remount`]).

mod desired;
mod impact;
mod orders;
mod remount;
mod requests;
mod seen;
mod volume;

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;

use serde_json::{Value as Json, json};
use tune_cifs as options;
use tune_core::contract::{Desired, Impact, Keeping, Kind, Question};
use tune_core::item::{ItemKey, Raw};
use tune_core::problem::{Code, Explanation, Problem};
use tune_core::reading::Reading;
use tune_core::resource::Resource;
use tune_core::schema::KindSchema;
use tune_core::secret::redacted;

pub(crate) use self::orders::Remounts;
pub(crate) use self::seen::Seen;
pub(crate) use self::volume::Volume;
use crate::codes;
use crate::object::{annotate, is_name, text};

/// The name of the kind.
pub(crate) const KIND: &str = "smb_volume";
/// The driver whose volumes they are.
pub(crate) const DRIVER: &str = "smb.csi.k8s.io";
/// The annotation with the list as it was before the first change.
pub(crate) const LIST: &str = "tune/mount-options";
/// The annotation that says when changed options are to take effect.
const REMOUNT: &str = "tune/remount";
/// The item of that.
const WHEN: &str = "remount";

/// A PersistentVolume, or a StorageClass for those to come.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Id {
    pub(crate) is_class: bool,
    pub(crate) name: String,
}

impl Id {
    /// Reads what [`Display`](fmt::Display) prints.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let (of, name) = text.split_once('/')?;
        let is_class = match of {
            "persistentvolume" => false,
            "storageclass" => true,
            _ => return None,
        };
        is_name(name).then(|| Self { is_class, name: name.to_owned() })
    }
}

impl fmt::Display for Id {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", if self.is_class { "storageclass" } else { "persistentvolume" }, self.name)
    }
}

/// The kind `smb_volume`.
#[derive(Debug)]
struct SmbVolume {
    schema: KindSchema,
}

/// Returns the kind, for a program's list of kinds.
pub(crate) fn kind() -> Arc<dyn Kind> {
    Arc::new(SmbVolume { schema: desired::schema() })
}

impl Kind for SmbVolume {
    fn schema(&self) -> &KindSchema {
        &self.schema
    }

    fn explanations(&self) -> &'static [Explanation] {
        codes::OF_SMB
    }

    fn desired(&self, resource: &Resource) -> Result<Desired, Vec<Problem>> {
        desired::desired(resource)
    }

    fn canonical(&self, _: &ItemKey, raw: &Raw) -> Raw {
        raw.clone()
    }

    fn is_gone(&self, key: &ItemKey, reading: &Reading) -> bool {
        crate::object::is_gone(key, reading)
    }

    fn impact(&self, question: &Question<'_>) -> Impact {
        impact::impact(question)
    }

    fn lasting(&self) -> &'static [Code] {
        impact::LASTING
    }

    fn render(&self, desired: &Desired) -> Option<String> {
        patch(desired)
    }

    fn show(&self, _: &ItemKey, raw: &Raw) -> String {
        let text = text(raw).unwrap_or("absent");
        text.split_once('=').map_or(text, |(_, value)| value).to_owned()
    }

    fn keeping(&self, _: &ItemKey) -> Keeping {
        crate::key_secret::KEEPING
    }

    fn label(&self, key: &ItemKey) -> String {
        setting_of(key).unwrap_or(&key.0).to_owned()
    }
}

/// Returns what an item is a setting of: `cache`.
fn setting_of(key: &ItemKey) -> Option<&str> {
    key.0.splitn(3, '/').nth(2)
}

/// Returns the mount options of an object; `None` where it has no list of them.
fn list(object: &Json) -> Option<Vec<String>> {
    let list = if object["spec"].is_object() { &object["spec"]["mountOptions"] } else { &object["mountOptions"] };
    let list = list.as_array()?.iter();
    Some(list.filter_map(|option| option.as_str().map(str::to_owned)).collect())
}

fn store(object: &mut Json, list: Option<Vec<String>>) {
    let at = if object["spec"].is_object() { &mut object["spec"] } else { object };
    let Some(at) = at.as_object_mut() else { return };
    match list {
        Some(list) => drop(at.insert("mountOptions".to_owned(), json!(list))),
        None => drop(at.remove("mountOptions")),
    }
}

/// Returns the options of a list that count: of one that stands there twice, the last.
fn in_effect(list: &[String]) -> BTreeSet<&str> {
    let mut settings = BTreeSet::new();
    let counts = |entry: &&str| entry.contains(',') || options::setting(entry).is_none_or(|it| settings.insert(it));
    list.iter().rev().map(String::as_str).filter(counts).collect()
}

/// Brings these options of an object into these forms. When the same options are there as before the first change, they stand in
/// the same order, and an absent list is absent.
pub(crate) fn put<'a>(object: &mut Json, items: impl IntoIterator<Item = (&'a ItemKey, &'a Raw)>) {
    let now = list(object);
    let mut wanted = now.clone().unwrap_or_default();
    for (item, want) in items {
        match setting_of(item) {
            Some(WHEN) => annotate(object, REMOUNT, text(want).map(str::to_owned)),
            Some(setting) => options::set(&mut wanted, setting, text(want)),
            None => {}
        }
    }
    if wanted == now.clone().unwrap_or_default() {
        return;
    }
    let whole = |entry: String| wanted.iter().find(|it| redacted(it) == entry).cloned().unwrap_or(entry);
    let first = first_list(object).map_or(now, |FirstList(first)| Some(first?.into_iter().map(whole).collect()));
    let is_back = in_effect(&wanted) == in_effect(first.as_deref().unwrap_or_default());
    annotate(object, LIST, if is_back { None } else { serde_json::to_string(&first).ok() });
    store(object, if is_back { first } else { Some(wanted) });
    redact_list(object);
}

/// The list as it was before the first change; `None` where there was none.
#[derive(serde::Deserialize)]
struct FirstList(Option<Vec<String>>);

fn first_list(object: &Json) -> Option<FirstList> {
    serde_json::from_str(object["metadata"]["annotations"][LIST].as_str()?).ok()
}

/// Takes a password out of the copy of the list. It is never changed, so the list itself has it.
pub(crate) fn redact_list(object: &mut Json) {
    if let Some(FirstList(Some(first))) = first_list(object) {
        let first: Vec<String> = first.iter().map(|entry| redacted(entry)).collect();
        annotate(object, LIST, Some(json!(first).to_string()));
    }
}

/// Returns a patch for whoever makes the volume. A list is replaced as a whole, so it names only what belongs into it.
fn patch(desired: &Desired) -> Option<String> {
    let id = desired.items.iter().find_map(|item| crate::object::Id::of(&item.key))?;
    let options = desired.items.iter().filter(|item| setting_of(&item.key) != Some(WHEN));
    let options: Vec<String> = options.filter_map(|item| Some(format!("#   - {}\n", text(&item.want)?))).collect();
    Some(format!("# Into `mountOptions` of {id}:\n{}", options.concat()))
}

#[cfg(test)]
mod tests;
