//! The ledgers that an object of an API carries itself: one line of text for each state that manages something of it, in a
//! field that people may write in too. What they wrote stays as it is, byte for byte.
//!
//! A copy of an object carries the same text. So a line names the object that it is about: by its id, and by something that a
//! copy does not have. A line about another object is a text like any other.

use std::fmt::Display;

use tune_core::ledger::{Ledger, LedgerEntry, Unusable, text};
use tune_core::text::{is_nearly, visible};

use crate::claims::{part, prefix, same};

/// What only a ledger has.
const MARK: &str = "\"entries\":[{\"kind\":";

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
    /// What it says, or what is wrong with it.
    ledger: Result<Ledger, Box<Unusable>>,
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
        if let Some(stored) =
            found.whole.as_deref().filter(|whole| whole.contains(field.beginning) || whole.contains(MARK))
        {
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
        self.lines.iter().filter_map(|line| Some(Unusable::clone(line.ledger.as_ref().err()?)))
    }

    /// Returns what a copy of the object does not have.
    pub fn uid(&self) -> Option<&str> {
        self.uid.as_deref()
    }

    /// Returns the whole field with this ledger in it and `text` as what people wrote. Lines of other states stay, and so does
    /// everything where it says all that already. `None` is an empty field.
    pub fn with(&self, text: Option<&str>, ledger: &Ledger) -> Result<Option<String>, NoRoom> {
        let (own, others): (Vec<&Line>, Vec<&Line>) = self.lines.iter().partition(|line| line.gives_way_to(ledger));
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
    fn line_of(&self, line: &str) -> Option<Result<Ledger, Box<Unusable>>> {
        // A wrong letter may stand anywhere, so two things tell that a line is ours, and two what it is about.
        let named = line.trim().strip_prefix(self.field.beginning).map(|rest| rest.split([' ', ':']).next());
        if named.is_none() && !line.contains(MARK) {
            return None;
        }
        let prefix = prefix(&self.id);
        if named.flatten().is_none_or(|id| !id.is_empty() && id != self.id)
            && !line.contains(&format!("\"key\":\"{prefix}"))
        {
            return None;
        }
        let (head, rest) = line.split_at(line.find('{').unwrap_or(0));
        // One that is itself managed is another one now.
        let is_managed = self.field.uid_item.is_some_and(|item| rest.contains(&format!("\"{prefix}{item}\"")));
        let uid = head.rsplit_once(" (").and_then(|(_, rest)| Some(rest.split_once(')')?.0));
        if !is_managed && uid.zip(self.uid()).is_some_and(|(uid, own)| !is_nearly(uid, own)) {
            return None;
        }
        // Whoever cut the end off left the rest whole.
        let json = rest.rfind('}').map_or(rest, |end| &rest[..=end]);
        Some(text::from_json(json.as_bytes()).map(|ledger| part(&ledger, &prefix)).map_err(|error| {
            let mut remains = text::salvage(line.as_bytes(), &error);
            remains.ledger = part(&remains.ledger, &prefix);
            if remains.ledger.lineage.is_empty()
                || !remains.ledger.lineage.bytes().all(|c| c.is_ascii_alphanumeric() || c == b'-')
            {
                "unknown".clone_into(&mut remains.ledger.lineage);
            }
            let Field { name, noun, .. } = self.field;
            let message = format!("in {name} of {noun} {} {}", self.id, visible(&error.to_string(), 300));
            Box::new(Unusable { lineage: visible(&remains.ledger.lineage, 128), message, object: prefix, remains })
        }))
    }
}

impl Line {
    /// A damaged one gives way only to a ledger that says all that it said.
    fn gives_way_to(&self, ledger: &Ledger) -> bool {
        match &self.ledger {
            Ok(there) => there.lineage == ledger.lineage,
            Err(damaged) => {
                let is_own = self.text.contains(&ledger.lineage) || !damaged.remains.ledger.entries.is_empty();
                is_own && damaged.remains.is_covered_by(ledger.entries.keys())
            }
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
        assert_eq!(written(&ledgers, &ledger("theirs", &[])), Some(damaged));
        assert_eq!(written(&ledgers, &ours), Some(whole));
    }

    #[test]
    fn no_wrong_letter_hides_a_line_or_has_it_overwritten() {
        let of = |text: Option<&str>| Ledgers::read(&NOTES, 107, Some("4fa1-77".to_owned()), text);
        let ours = ledger("ours", &["1".to_owned(), "2".to_owned()]);
        let whole = written(&of(None), &ours).unwrap();
        for at in 0..whole.len() {
            let damaged = format!("{}Z{}", &whole[..at], &whole[at + 1..]);
            let ledgers = of(Some(&damaged));
            let Some(unusable) = ledgers.unusable().next() else {
                assert_eq!(ledgers.each().next(), Some(&ours), "{damaged}");
                continue;
            };
            assert!(!unusable.remains.ledger.entries.is_empty(), "{damaged}");
            assert!(written(&ledgers, &ledger("ours", &["1".to_owned()])).unwrap().contains(&damaged));
            assert_eq!(written(&ledgers, &ours).as_ref(), Some(&whole), "{damaged}");
        }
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
        for copy in [of("107", "bb", whole.as_deref()), of("108", "a", whole.as_deref())] {
            assert_eq!((copy.each().count(), copy.text()), (0, whole.as_deref()));
        }
    }
}
