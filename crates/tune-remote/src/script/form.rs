//! Restorable forms and places as words of shell: what the scripts compare and write.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use data_encoding::HEXLOWER;
use sha2::{Digest as _, Sha256};
use tune_core::item::Raw;

use crate::kind::{Half, Spelling, Target};
use crate::script::quote::quote;

/// Contents that a script carries, by their SHA-256. They travel in base64, so that no byte of them is ever shell.
#[derive(Debug, Default)]
pub(crate) struct Contents(BTreeMap<String, Vec<u8>>);

impl Contents {
    /// Adds a content and returns its name, the digest that the host checks it against.
    pub(crate) fn add(&mut self, bytes: impl Into<Vec<u8>>) -> String {
        let bytes = bytes.into();
        let digest = HEXLOWER.encode(&Sha256::digest(&bytes));
        self.0.insert(digest.clone(), bytes);
        digest
    }

    /// Returns the shell function `content SHA256`, which prints a content in base64.
    pub(crate) fn function(&self) -> String {
        let mut text = String::from("content() {\n  case $1 in\n");
        for (name, bytes) in &self.0 {
            let _ = writeln!(text, "  {name}) printf '%s\\n' '{}' ;;", wrapped(bytes));
        }
        text.push_str("  *) return 1 ;;\n  esac\n}\n");
        text
    }
}

/// Returns the form of an item that lives at `target` as one quoted word, and adds the content of a file to `contents`.
pub(crate) fn form(target: &Target, raw: &Raw, contents: &mut Contents) -> String {
    match raw {
        Raw::Absent => "absent".to_owned(),
        Raw::Secret(_) => "unknown".to_owned(),
        Raw::Text(text) => quote(&match Half::of(raw).filter(|_| matches!(target, Target::Either { .. })) {
            Some(Half { name, value }) => format!("half {name} {value}"),
            None => format!("text {text}"),
        }),
        Raw::File(file) => {
            let digest = contents.add(file.content.clone());
            format!("'file {:o} {} {} {digest}'", file.mode, file.uid, file.gid)
        }
    }
}

/// Returns where an item lives as words of shell, with how its values are spelled.
pub(crate) fn place(target: &Target, spellings: &[Spelling], root: &str) -> String {
    let path = |path: &str| quote(&format!("{root}{path}"));
    match target {
        Target::Value { path: value } if spellings.is_empty() => format!("value {}", path(value)),
        Target::Value { path: value } => {
            let word = |spelling: &Spelling| match spelling {
                Spelling::Same(one, other) => format!("{one}={other}"),
                Spelling::Menu => "[]".to_owned(),
            };
            let words: Vec<String> = spellings.iter().map(word).collect();
            format!("value {} {}", path(value), quote(&words.join(" ")))
        }
        Target::Either { first, second } => {
            format!("either {} {} {} {}", quote(&first.0), path(&first.1), quote(&second.0), path(&second.1))
        }
        Target::Copied { path: value, copies } => {
            let (head, tail) = &copies.around;
            let who = if copies.to_all { "all" } else { "own" };
            let opposite = copies.opposite.as_deref().map_or_else(|| "''".to_owned(), path);
            format!("copied {} {} {} {who} {opposite}", path(value), path(head), quote(tail))
        }
        Target::Reported { path: value, table, field } => {
            format!("reported {} {} {}", path(value), path(table), quote(field))
        }
        Target::File { path: file } => format!("file {}", path(file)),
    }
}

/// Returns why no script can write this form there, if so.
pub(crate) fn impossible(target: &Target, raw: &Raw) -> Option<&'static str> {
    match (target, raw) {
        (_, Raw::Absent) | (Target::File { .. }, Raw::File(_)) => None,
        (Target::File { .. }, Raw::Text(_)) => Some("a file cannot hold the form of a value"),
        (_, Raw::Secret(_)) => Some("a digest cannot be written in the place of a secret"),
        (_, Raw::File(_)) => Some("a value cannot hold the form of a file"),
        (_, Raw::Text(text)) if text.contains(['\0', '\n']) => Some("a value is one line of text"),
        (Target::Either { first, second }, Raw::Text(_)) => {
            let is_named = Half::of(raw).is_some_and(|half| half.name == first.0 || half.name == second.0);
            (!is_named).then_some("the value names neither of its two files")
        }
        (Target::Value { .. } | Target::Copied { .. } | Target::Reported { .. }, Raw::Text(_)) => None,
    }
}

/// Returns the form that a script printed; `content` is what it printed about a file's bytes. `None` for what no form
/// of ours can say, such as a symbolic link.
pub(crate) fn parse(text: &str, content: Option<Vec<u8>>) -> Option<Raw> {
    if text == "absent" {
        return Some(Raw::Absent);
    }
    if let Some(value) = text.strip_prefix("text ") {
        return Some(Raw::Text(value.to_owned()));
    }
    if let Some(half) = text.strip_prefix("half ") {
        let (name, value) = half.split_once(' ')?;
        return Some(Half { name, value }.raw());
    }
    let mut words = text.strip_prefix("file ")?.split(' ');
    let mode = u32::from_str_radix(words.next()?, 8).ok()?;
    let uid = words.next()?.parse().ok()?;
    let gid = words.next()?.parse().ok()?;
    Some(Raw::File(tune_core::item::FileState { content: content?, mode, uid, gid }))
}

/// Base64 in lines, because a script is also read by people.
fn wrapped(bytes: &[u8]) -> String {
    let encoded = STANDARD.encode(bytes);
    let mut text = String::with_capacity(encoded.len() + encoded.len() / 100);
    for (index, c) in encoded.chars().enumerate() {
        if index > 0 && index % 100 == 0 {
            text.push('\n');
        }
        text.push(c);
    }
    text
}
