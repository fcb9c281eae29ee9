//! The ledgers that an object of an API carries itself: one line of text for each state that manages something of it, in a
//! field that people may write in too. What they wrote stays as it is, byte for byte.
//!
//! A copy of an object carries the same text. So a line names the object that it is about: by its id, and by something that a
//! copy does not have. A line about another object is a text like any other.

use std::fmt::Display;

use tune_core::ledger::{Ledger, LedgerEntry, Unusable, text};
use tune_core::text::visible;

use crate::claims::{part, prefix, same};

/// A text field of every object of an API.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Field {
    /// What people call an object, before its id: `VM`.
    pub noun: &'static str,
    /// What it is called, as a plural: `the notes`.
    pub name: &'static str,
    /// How a line begins, up to the id of the object: with what it is, for a person who opens the field in an editor.
    pub beginning: &'static str,
    /// How a line ends.
    pub end: &'static str,
    /// How many characters the API takes.
    pub room: usize,
    /// The part of an item's key that stands for what tells an object from its copies, where that can be managed too.
    pub uid_item: Option<&'static str>,
}

/// The field of one object, taken apart.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Ledgers {
    field: &'static Field,
    id: String,
    /// What a copy of the object does not have, where there is such a thing.
    uid: Option<String>,
    /// As it is stored.
    whole: Option<String>,
    /// What people wrote; `None` where that is nothing.
    text: Option<String>,
    lines: Vec<Line>,
}

/// A line of `tune`'s about this object.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Line {
    text: String,
    /// What it says, or what is wrong with it, as it goes on after the ledger's name.
    ledger: Result<Ledger, String>,
}

/// The field would be longer than the API takes.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{field} of {object} have no room for what was there before: they would be {excess} characters too long")]
pub struct NoRoom {
    /// What the field is called.
    pub field: &'static str,
    /// What the object is called.
    pub object: String,
    /// By how many characters.
    pub excess: usize,
}

impl Ledgers {
    /// Takes apart what the field of an object holds. `uid` is what a copy of the object does not have.
    pub fn read(field: &'static Field, id: impl Display, uid: Option<String>, whole: Option<&str>) -> Self {
        let whole = whole.map(str::to_owned);
        let mut found = Self { field, id: id.to_string(), uid, text: whole.clone(), whole, lines: Vec::new() };
        if let Some(stored) = found.whole.as_deref().filter(|whole| whole.contains(field.beginning)) {
            let (mut lines, mut text) = (Vec::new(), Vec::new());
            for line in stored.split('\n') {
                match found.line_of(line) {
                    Some(ledger) => lines.push(Line { text: line.to_owned(), ledger }),
                    None => text.push(line),
                }
            }
            found.text = Some(text.join("\n")).filter(|text| !text.is_empty());
            found.lines = lines;
        }
        found
    }

    /// Returns what people wrote.
    pub fn text(&self) -> Option<&str> {
        self.text.as_deref()
    }

    /// Returns the whole field as it is stored.
    pub fn whole(&self) -> Option<&str> {
        self.whole.as_deref()
    }

    /// Returns what the object carries, one for each state.
    pub fn each(&self) -> impl Iterator<Item = &Ledger> {
        self.lines.iter().filter_map(|line| line.ledger.as_ref().ok())
    }

    /// Returns what the object carries and nobody can read.
    pub fn unusable(&self) -> impl Iterator<Item = Unusable> {
        self.lines.iter().filter_map(|line| {
            let error = line.ledger.as_ref().err()?;
            // A damaged line may still say whose it is.
            let lineage = line.text.split_once("\"lineage\":\"").and_then(|(_, rest)| rest.split('"').next());
            let Field { name, noun, .. } = self.field;
            let message = format!("in {name} of {noun} {} {}", self.id, visible(error, 300));
            Some(Unusable { lineage: visible(lineage.unwrap_or("?"), 128), message })
        })
    }

    /// Returns the whole field with this ledger in it and `text` as what people wrote. Lines of other states stay, and so does
    /// everything where it says all that already. `None` is an empty field.
    pub fn with(&self, text: Option<&str>, ledger: &Ledger) -> Result<Option<String>, NoRoom> {
        let (own, others): (Vec<&Line>, Vec<&Line>) =
            self.lines.iter().partition(|line| line.belongs_to(&ledger.lineage));
        let is_there = match own.as_slice() {
            [] => ledger.entries.is_empty(),
            [line] => line.ledger.as_ref().is_ok_and(|there| same(there, ledger)),
            _ => false,
        };
        if is_there && text == self.text() {
            return Ok(self.whole.clone());
        }
        let mut excess = 0;
        for ledger in [ledger.clone(), shortened(ledger)] {
            let own = (!ledger.entries.is_empty()).then(|| self.line(&ledger));
            let lines = others.iter().map(|line| line.text.as_str()).chain(own.as_deref());
            let whole = text.into_iter().chain(lines).collect::<Vec<_>>().join("\n");
            excess = whole.chars().count().saturating_sub(self.field.room);
            if excess == 0 {
                return Ok(Some(whole).filter(|whole| !whole.is_empty()));
            }
        }
        Err(NoRoom { field: self.field.name, object: format!("{} {}", self.field.noun, self.id), excess })
    }

    fn line(&self, ledger: &Ledger) -> String {
        let uid = self.uid.as_ref().map(|uid| format!(" ({uid})")).unwrap_or_default();
        // Where the line is a comment, it could end early at an angle bracket.
        let json = text::to_line(ledger).replace('<', "\\u003c").replace('>', "\\u003e");
        format!("{}{}{uid}: {json}{}", self.field.beginning, self.id, self.field.end)
    }

    /// Returns what a line says of this object; `None` if it is somebody else's line, or about another object.
    fn line_of(&self, line: &str) -> Option<Result<Ledger, String>> {
        let (name, json) = line.trim().strip_prefix(self.field.beginning)?.split_once(": ").unwrap_or_default();
        let (id, uid) = name.split_once(" (").map_or((name, None), |(id, uid)| (id, uid.strip_suffix(')')));
        if id.is_empty() {
            return Some(Err("is damaged: it does not say what it is about".to_owned()));
        }
        if id != self.id {
            return None;
        }
        let prefix = prefix(&self.id);
        // Whoever cut the end off left the rest whole.
        let json = json.strip_suffix(self.field.end).unwrap_or(json);
        let ledger = match text::from_json(json.as_bytes()) {
            Ok(ledger) => part(&ledger, &prefix),
            Err(error) => return Some(Err(error.to_string())),
        };
        // One that is itself managed is another one now.
        let uid_item = self.field.uid_item.map(|item| format!("{prefix}{item}"));
        let is_managed = uid_item.is_some_and(|item| ledger.entries.keys().any(|(_, key)| key.0 == item));
        let is_copy = uid.is_some_and(|uid| self.uid.as_deref().is_some_and(|own| own != uid));
        (is_managed || !is_copy).then_some(Ok(ledger))
    }
}

impl Line {
    fn belongs_to(&self, lineage: &str) -> bool {
        match &self.ledger {
            Ok(ledger) => ledger.lineage == lineage,
            Err(_) => !lineage.is_empty() && self.text.contains(lineage),
        }
    }
}

/// Returns what a ledger cannot do without: who manages what, and what was there before.
fn shortened(ledger: &Ledger) -> Ledger {
    let entry = |entry: &LedgerEntry| LedgerEntry { recorded: None, ..entry.clone() };
    Ledger {
        lineage: ledger.lineage.clone(),
        epoch: ledger.epoch,
        host_id: ledger.host_id.clone(),
        identity: ledger.identity.clone(),
        entries: ledger.entries.iter().map(|(key, long)| (key.clone(), entry(long))).collect(),
        ..Ledger::default()
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use tune_core::item::{ItemKey, Raw};

    use super::*;

    const NOTES: Field = Field {
        noun: "VM",
        name: "the notes",
        beginning: "<!-- tune: how to put back what was changed on VM ",
        end: " -->",
        room: 8192,
        uid_item: Some("smbios1"),
    };

    fn ledger(lineage: &str, values: &[String]) -> Ledger {
        let entry = |(index, value): (usize, &String)| {
            let entry = LedgerEntry {
                address: "proxmox_vm.k3s".to_owned(),
                original: Some(Raw::Text(value.clone())),
                ours: vec![Raw::Absent],
                ..LedgerEntry::default()
            };
            (("proxmox_vm".to_owned(), ItemKey(format!("107/net{index}/rate"))), entry)
        };
        Ledger {
            lineage: lineage.to_owned(),
            epoch: 3,
            writer: "me@here".to_owned(),
            host_id: "cluster".to_owned(),
            entries: values.iter().enumerate().map(entry).collect(),
            ..Ledger::default()
        }
    }

    fn read(text: Option<&str>) -> Ledgers {
        Ledgers::read(&NOTES, 107, None, text)
    }

    /// Returns the field after a ledger was written into it.
    fn written(ledgers: &Ledgers, ledger: &Ledger) -> Option<String> {
        ledgers.with(ledgers.text(), ledger).unwrap()
    }

    proptest! {
        #[test]
        fn texts_come_back_byte_for_byte_and_ledgers_too(
            text in "([ -~äß→-]|\n|<!-- |-->){0,30}",
            values in proptest::collection::vec("([ -~ä]|\n|-->|<!--){0,10}", 1..4),
        ) {
            let text = Some(text.trim_end()).filter(|text| !text.is_empty());
            let (ours, theirs) = (ledger("ours", &values), ledger("theirs", &values[..1]));
            let once = written(&read(text), &ours);
            // The comment is one, and ends where it should.
            let line = once.as_deref().unwrap().lines().last().unwrap();
            prop_assert_eq!((line.find("-->"), line.rfind("<!--")), (Some(line.len() - 3), Some(0)));
            let both = written(&read(once.as_deref()), &theirs);
            let ledgers = read(both.as_deref());
            prop_assert_eq!(ledgers.text(), text);
            prop_assert_eq!(ledgers.each().collect::<Vec<_>>(), [&ours, &theirs]);
            let without = written(&ledgers, &Ledger { entries: [].into_iter().collect(), ..ours });
            let last = written(&read(without.as_deref()), &Ledger { entries: [].into_iter().collect(), ..theirs });
            prop_assert_eq!(last.as_deref(), text);
        }
    }

    #[test]
    fn a_damaged_line_is_nobodys_text_and_the_next_ledger_takes_its_place() {
        let ours = ledger("ours", &["1".to_owned()]);
        let whole = written(&read(Some("mine")), &ours).unwrap();
        let damaged = whole.replace("\"epoch\"", "\"epoxh\"");
        let ledgers = read(Some(&damaged));
        assert_eq!((ledgers.text(), ledgers.each().count()), (Some("mine"), 0));
        let said: Vec<Unusable> = ledgers.unusable().collect();
        assert_eq!(said[0].lineage, "ours");
        assert!(said[0].message.starts_with("in the notes of VM 107 is damaged: "), "{}", said[0].message);
        assert_eq!(written(&ledgers, &ledger("theirs", &["1".to_owned()])).unwrap().lines().count(), 3);
        assert_eq!(written(&ledgers, &ours), Some(whole));
    }

    #[test]
    fn where_there_is_little_room_only_the_needed_is_written() {
        let ours = ledger("ours", &vec!["1".to_owned(); 9]);
        let length = written(&read(None), &ours).unwrap().len();
        let tight = "x".repeat(NOTES.room - length);
        let whole = written(&read(Some(&tight)), &ours).unwrap();
        let ledgers = read(Some(&whole));
        let there = ledgers.each().next().unwrap();
        assert!(whole.len() <= NOTES.room && there.entries.values().all(|entry| entry.original.is_some()));
        let full = read(Some(&"x".repeat(NOTES.room - 100)));
        let no_room = full.with(full.text(), &ours).unwrap_err();
        assert!(no_room.excess > 100);
        assert!(no_room.to_string().starts_with("the notes of VM 107 have no room"), "{no_room}");
    }

    #[test]
    fn a_copy_does_not_hear_what_was_written_for_the_first_one() {
        let of = |id: &str, uid: &str, text: Option<&str>| Ledgers::read(&NOTES, id, Some(uid.to_owned()), text);
        let whole = written(&of("107", "a", Some("mine")), &ledger("ours", &["1".to_owned()]));
        assert_eq!(of("107", "a", whole.as_deref()).each().count(), 1);
        for copy in [of("107", "b", whole.as_deref()), of("108", "a", whole.as_deref())] {
            assert_eq!((copy.each().count(), copy.text()), (0, whole.as_deref()));
        }
    }
}
