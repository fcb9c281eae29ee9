//! Telling secrets from settings: by the name of a value, by its form, and because it was seen before.
//!
//! This is the one judgement for all systems. A kind adds the places that only it knows in
//! [`Kind::secrets`](crate::contract::Kind::secrets).

mod form;
mod known;
mod name;
mod pair;
#[cfg(test)]
mod tests;

use std::ops::Range;

pub use known::KnownSecrets;
pub use name::{is_secret, is_secret_name};

use crate::item::Raw;

/// What people see in the place of a secret value.
pub const SENSITIVE: &str = "(sensitive)";
/// What stands in a text where a secret was. It tells no length.
pub const MASK: &str = "***";

/// Returns where a text holds secrets, in order and without overlaps.
pub fn find(text: &str) -> Vec<Range<usize>> {
    joined(form::find(text).into_iter().chain(pair::find(text)).collect())
}

/// Returns the secrets in a value that has a name: all of it where the name says so.
pub fn in_value(name: &str, value: &str) -> Vec<String> {
    if is_secret(name, value) {
        return vec![value.to_owned()];
    }
    find(value).into_iter().map(|range| value[range].to_owned()).collect()
}

/// Returns the secrets in a restorable form, as far as its own text tells.
pub fn in_form(raw: &Raw) -> Vec<String> {
    match raw {
        Raw::Absent | Raw::Secret(_) => Vec::new(),
        Raw::Text(text) => in_value("", text),
        Raw::File(file) => in_value("", &String::from_utf8_lossy(&file.content)),
    }
}

/// Returns a text without its secrets.
pub fn redacted(text: &str) -> String {
    replaced(text, find(text), |_| MASK.to_owned())
}

/// Returns a text with stars in these places, byte for byte and line for line, so that positions in it stay true.
pub fn masked(text: &str, places: Vec<Range<usize>>) -> String {
    replaced(text, places, |secret| secret.bytes().map(|byte| if byte == b'\n' { '\n' } else { '*' }).collect())
}

/// Returns a sentence of ours, [`masked`] where it quotes what is a secret by its form. Names tell nothing there: advice
/// speaks of `password = …` without giving one.
pub fn masked_forms(text: &str) -> String {
    masked(text, form::find(text))
}

fn replaced(text: &str, places: Vec<Range<usize>>, with: impl Fn(&str) -> String) -> String {
    let (mut shown, mut done) = (String::with_capacity(text.len()), 0);
    for place in joined(places) {
        shown.push_str(&text[done..place.start]);
        done = place.end;
        shown.push_str(&with(&text[place]));
    }
    shown + &text[done..]
}

fn joined(mut places: Vec<Range<usize>>) -> Vec<Range<usize>> {
    places.retain(|place| !place.is_empty());
    places.sort_by_key(|place| place.start);
    places.dedup_by(|next, last| {
        let touches = next.start <= last.end;
        if touches {
            last.end = last.end.max(next.end);
        }
        touches
    });
    places
}

/// Returns the longest runs of characters that belong together, each with where it begins.
fn runs(text: &str, belongs: impl Fn(char) -> bool) -> impl Iterator<Item = (usize, &str)> {
    let mut at = 0;
    std::iter::from_fn(move || {
        let start = at + text[at..].find(&belongs)?;
        at = text[start..].find(|c| !belongs(c)).map_or(text.len(), |length| start + length);
        Some((start, &text[start..at]))
    })
}
