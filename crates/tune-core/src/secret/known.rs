//! Secrets that were seen, so that they are recognised where a system repeats one without its name.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::ops::Range;

use serde_json::Value as Json;

use super::{MASK, find, in_value, is_secret, replaced};
use crate::text::visible;

/// A secret is recognised by so many of its first bytes, because a message may cut it off.
const HEAD: usize = 6;

/// Secrets that were seen.
#[derive(Clone, Default)]
pub struct KnownSecrets {
    by_head: BTreeMap<Vec<u8>, BTreeSet<String>>,
}

/// Shows none of them.
impl fmt::Debug for KnownSecrets {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("KnownSecrets(…)")
    }
}

impl Extend<String> for KnownSecrets {
    fn extend<I: IntoIterator<Item = String>>(&mut self, secrets: I) {
        for secret in secrets {
            let json = Json::from(secret.as_str()).to_string();
            let escaped = [json[1..json.len() - 1].to_owned(), visible(&secret, usize::MAX)];
            let lines = secret.lines().map(str::trim).filter(|line| line.len() >= HEAD).map(str::to_owned);
            for form in lines.chain(escaped).chain([secret.clone()]).filter(|form| !form.trim().is_empty()) {
                self.by_head.entry(form.as_bytes()[..form.len().min(HEAD)].to_vec()).or_default().insert(form);
            }
        }
    }
}

impl KnownSecrets {
    /// Returns the secrets in a document.
    pub fn in_json(document: &Json) -> Self {
        let mut known = Self::default();
        each_text("", &mut document.clone(), &mut |name, text| known.extend(in_value(name, text)));
        known
    }

    /// Returns what a system said, without these secrets and without any that shows what it is.
    pub fn redacted(&self, text: &str) -> String {
        replaced(text, [self.places(text), find(text)].concat(), |_| MASK.to_owned())
    }

    /// The same for a text that may be JSON, which it then stays.
    pub fn redacted_document(&self, text: &str) -> String {
        let Ok(whole @ (Json::Object(_) | Json::Array(_))) = serde_json::from_str(text) else {
            return self.redacted(text);
        };
        let mut document = whole.clone();
        each_text("", &mut document, &mut |name, text| {
            *text = if is_secret(name, text) { MASK.to_owned() } else { self.redacted(text) };
        });
        if document == whole { text.to_owned() } else { document.to_string() }
    }

    /// Returns a sentence of ours without these secrets.
    pub fn removed_from(&self, text: &str) -> String {
        replaced(text, self.places(text), |_| MASK.to_owned())
    }

    fn places(&self, text: &str) -> Vec<Range<usize>> {
        let mut places: Vec<Range<usize>> = Vec::new();
        for (start, _) in text.char_indices().take_while(|_| !self.by_head.is_empty()) {
            if places.last().is_some_and(|last| start < last.end) {
                continue;
            }
            let rest = &text.as_bytes()[start..];
            let alike = (1..=HEAD.min(rest.len())).filter_map(|length| self.by_head.get(&rest[..length])).flatten();
            places.extend(alike.filter_map(|secret| end_of(secret, text, start)).max().map(|end| start..end));
        }
        places
    }
}

/// Returns where a secret ends that begins at `start`: whole, or cut off. A short one counts only as a word.
fn end_of(secret: &str, text: &str, start: usize) -> Option<usize> {
    let common = secret.bytes().zip(text[start..].bytes()).take_while(|(one, other)| one == other).count();
    let end = text.floor_char_boundary(start + common);
    let rest = &text[end..];
    let is_word = !text[..start].ends_with(char::is_alphanumeric) && !rest.starts_with(char::is_alphanumeric);
    let is_cut = rest.starts_with('…') || rest.starts_with("...");
    let is_it = if secret.len() < HEAD { is_word } else { common == secret.len() || is_cut };
    is_it.then_some(end)
}

/// Visits every text of a document with the name that it goes by.
fn each_text(name: &str, value: &mut Json, visit: &mut impl FnMut(&str, &mut String)) {
    match value {
        Json::String(text) => visit(name, text),
        Json::Array(items) => {
            let mut option = None;
            for item in items {
                let own = item.as_str().filter(|word| word.starts_with('-')).map(str::to_owned);
                each_text(option.as_deref().filter(|_| own.is_none()).unwrap_or(name), item, visit);
                option = own.filter(|word| !word.contains('='));
            }
        }
        Json::Object(entries) => {
            let called = entries.get("name").and_then(Json::as_str).unwrap_or(name).to_owned();
            for (key, inner) in entries {
                let is_value = ["value", "current", "pending"].contains(&key.as_str());
                each_text(if is_value { &called } else { key }, inner, visit);
            }
        }
        Json::Null | Json::Bool(_) | Json::Number(_) => {}
    }
}
