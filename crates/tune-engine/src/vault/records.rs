//! Secrets in what is recorded here: the state, the history, a journal, a recording. A value stands there in the clear if an
//! earlier version wrote it, or if it was not called sensitive then.

use std::collections::BTreeMap;
use std::sync::Arc;

use tune_core::Value;
use tune_core::item::{ItemId, Raw};
use tune_core::journal::{ActivationOutcome, Event, Purpose, StepOutcome};
use tune_core::secret::{self, MASK};
use tune_core::state::{Original, RunRecord, State};

use super::ledger::UNSALTED;
use super::{ItemName, Vault};
use crate::envelope::{self, Envelope};
use crate::recording::Recording;
use crate::store::Key;
use crate::store::mirror::RawText;

fn name_of(id: &ItemId) -> ItemName {
    (id.kind.clone(), id.key.clone())
}

fn known(original: &mut Original) -> Option<&mut Raw> {
    match original {
        Original::Known { raw, .. } => Some(raw),
        Original::Unknown => None,
    }
}

/// What the next boot would have yielded is mostly the original once more.
fn without_next_boot(original: &mut Original) {
    if let Original::Known { raw: Raw::Secret(_), next_boot, .. } = original {
        *next_boot = None;
    }
}

impl Vault {
    /// Makes digests with the key of a state from now on.
    pub(crate) fn use_key(&self, key: Key, state: &State) {
        let mut memory = self.memory();
        memory.key = key;
        memory.is_lasting = !state.lineage.is_empty();
    }

    /// Puts digests in the place of the secrets among the forms of an item. Returns whether there were any.
    fn clean_item(&self, id: &mut ItemId, mut forms: Vec<&mut Raw>) -> bool {
        let first = name_of(id);
        forms.retain(|raw| self.is_clear(&first, raw));
        if forms.is_empty() {
            return false;
        }
        let item = self.name(&first, forms.iter().map(|raw| &**raw));
        for raw in forms {
            *raw = self.hide(&item, raw);
        }
        id.key = item.1;
        true
    }

    /// Takes the secrets out of a state and its history. Returns whether there were any.
    pub fn clean(&self, state: &mut State, runs: &mut [RunRecord]) -> bool {
        let mut was_clear = false;
        let mut renamed = BTreeMap::new();
        let mut clean = |id: ItemId, forms: Vec<&mut Raw>| {
            let mut now = id.clone();
            if self.clean_item(&mut now, forms) {
                was_clear = true;
                renamed.insert(id, now.clone());
            }
            now
        };
        let items = std::mem::take(&mut state.items).into_iter().map(|(id, mut record)| {
            let id = clean(id, known(&mut record.original).into_iter().chain([&mut record.applied]).collect());
            without_next_boot(&mut record.original);
            if record.forms().any(Raw::is_secret) {
                self.memory().remembered.insert(name_of(&id));
            }
            (id, record)
        });
        state.items = items.collect();
        for run in runs {
            let changes = std::mem::take(&mut run.changes).into_iter();
            let changes =
                changes.map(|(id, mut it)| (clean(id, vec![&mut it.change.before, &mut it.change.after]), it));
            run.changes = changes.collect();
        }
        for (old, new) in renamed {
            if state.doubted.remove(&old) {
                state.doubted.insert(new.clone());
            }
            if let Some(run) = state.given_up.remove(&old) {
                state.given_up.insert(new, run);
            }
        }
        was_clear
    }

    /// The same for the journal of a run.
    pub(crate) fn clean_journal(&self, events: &mut [Event]) -> bool {
        let before = events.to_vec();
        let mut items = BTreeMap::new();
        for event in &mut *events {
            match event {
                Event::Intend { step, intent } => {
                    let mut original = match &mut intent.purpose {
                        Purpose::Manage { adopt } => adopt.as_mut(),
                        Purpose::RollBack | Purpose::Release => None,
                    };
                    let mut forms = vec![&mut intent.change.before, &mut intent.change.after];
                    forms.extend(original.as_deref_mut().and_then(known));
                    self.clean_item(&mut intent.id, forms);
                    original.into_iter().for_each(without_next_boot);
                    if intent.change.before.is_secret() || intent.change.after.is_secret() {
                        self.memory().remembered.insert(name_of(&intent.id));
                    }
                    items.insert(*step, name_of(&intent.id));
                }
                Event::Settle { step, outcome: StepOutcome::Stuck { live, message } } => {
                    *live = live.take().zip(items.get(step)).map(|(live, item)| self.guarded(item, live));
                    *message = secret::redacted(message);
                }
                Event::Settle { outcome: StepOutcome::NotDone { message }, .. }
                | Event::Activated { outcome: ActivationOutcome::Failed { message }, .. } => {
                    *message = secret::redacted(message);
                }
                _ => {}
            }
        }
        events != before
    }

    /// Returns, in an envelope, the secret originals of a state that no ledger was seen to hold; `None` if there are none.
    pub(crate) fn only_copies(&self, state: &State) -> Option<String> {
        let memory = self.memory();
        let originals = state.items.values().filter_map(|record| match &record.original {
            Original::Known { raw: Raw::Secret(digest), .. } if !memory.in_ledgers.contains(digest) => {
                Some((digest, RawText::from(memory.forms.get(digest)?)))
            }
            _ => None,
        });
        let originals: BTreeMap<&String, RawText> = originals.collect();
        let content = serde_json::to_vec(&originals).expect("texts are always JSON");
        (!originals.is_empty()).then(|| envelope::seal(&memory.key, &UNSALTED, &content))
    }

    /// Takes in what [`Vault::only_copies`] returned.
    pub(crate) fn learn_copies(&self, sealed: &[u8]) {
        let mut memory = self.memory();
        let content = Envelope::parse(sealed).and_then(|envelope| envelope.open(&memory.key)).unwrap_or_default();
        let originals: BTreeMap<String, RawText> = serde_json::from_slice(&content).unwrap_or_default();
        memory.forms.extend(originals.into_iter().filter_map(|(digest, form)| Some((digest, form.try_into().ok()?))));
    }

    /// Takes the secrets out of what was read beside the items: other people's files, options and answers.
    pub fn clean_recording(&self, recording: &mut Recording) {
        let readings = recording.hosts.values_mut().flatten().flat_map(|host| host.kinds.values_mut());
        for text in readings.flat_map(|reading| Arc::make_mut(&mut reading.evidence).values_mut()) {
            *text = self.memory().texts.redacted_document(text);
        }
        for datum in recording.data.values_mut() {
            match &mut datum.answer {
                Ok(answer) => self.clean_value("", answer),
                Err(why) => self.redact(&mut why.message),
            }
        }
    }

    fn clean_value(&self, name: &str, value: &mut Value) {
        match value {
            Value::String(text) if secret::is_secret(name, text) => MASK.clone_into(text),
            Value::String(text) => self.redact(text),
            Value::List(items) => items.iter_mut().for_each(|item| self.clean_value(name, item)),
            Value::Map(entries) => entries.iter_mut().for_each(|(name, inner)| self.clean_value(name, inner)),
            Value::Null | Value::Bool(_) | Value::Number(_) => {}
        }
    }
}
