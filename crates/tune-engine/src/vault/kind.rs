//! A kind as the engine sees it: it is asked about digests, and judges the values behind them.

use std::fmt::Write as _;
use std::sync::Arc;

use tune_core::contract::{Desired, DesiredItem, Impact, Keeping, Kind, Question};
use tune_core::item::{ItemKey, Raw};
use tune_core::plan::SECRET_NAME;
use tune_core::problem::{Code, Explanation, Problem};
use tune_core::reading::{ItemReading, Layer, Reading};
use tune_core::resource::Resource;
use tune_core::schema::KindSchema;
use tune_core::secret::{KnownSecrets, SENSITIVE};
use tune_core::text::visible;
use tune_core::{AttributePath, Value};

use super::{ItemName, Vault};

/// A shorter secret is a part of some name by chance.
const TELLING: usize = 4;

#[derive(Debug)]
pub(super) struct GuardedKind {
    pub(super) inner: Arc<dyn Kind>,
    pub(super) vault: Arc<Vault>,
}

impl GuardedKind {
    fn item(&self, key: &ItemKey) -> ItemName {
        (self.inner.schema().kind.to_owned(), key.clone())
    }

    fn opened(&self, raw: &Raw) -> Raw {
        self.vault.open(raw).unwrap_or_else(|| raw.clone())
    }

    fn opened_items(&self, desired: &Desired) -> Desired {
        let items = desired.items.iter().map(|item| DesiredItem { want: self.opened(&item.want), ..item.clone() });
        Desired { items: items.collect(), ..desired.clone() }
    }

    /// Returns a reading with these items as they were read.
    fn opened_reading<'k>(&self, reading: &Reading, keys: impl Iterator<Item = &'k ItemKey>) -> Reading {
        let mut reading = reading.clone();
        for key in keys {
            let Some(Ok(found)) = reading.items.get_mut(key) else { continue };
            found.raw = self.opened(&found.raw);
            for layer in [&mut found.running, &mut found.configured, &mut found.next_start] {
                if let Some(Raw::Text(text)) = layer.secret().and_then(|secret| self.vault.open(&secret)) {
                    layer.value = Some(text);
                }
            }
        }
        reading
    }

    /// Puts digests in the place of what is called sensitive, and of what looks so.
    fn hide(&self, desired: &mut Desired, is_sensitive: impl Fn(&AttributePath) -> bool) {
        let kind = desired.kind_of_items(self.inner.schema().kind).to_owned();
        let is_file = |item: &DesiredItem| matches!(item.want, Raw::File(_));
        // A file beside values holds them once more, for the next boot.
        let files_too = desired.items.iter().any(|item| !is_file(item) && is_sensitive(&item.path));
        for item in &mut desired.items {
            let first = (kind.clone(), item.key.clone());
            let is_declared = is_sensitive(&item.path) || (files_too && is_file(item));
            if is_declared {
                self.vault.memory().declared.insert(first.clone());
            } else if self.vault.secrets(&first, &item.want).is_empty() {
                continue;
            }
            let name = self.vault.name(&first, [&item.want]);
            item.want = self.vault.hide(&name, &item.want);
            item.key.clone_from(&name.1);
            self.vault.memory().declared.extend(is_declared.then_some(name));
        }
    }

    fn redacted(&self, mut problems: Vec<Problem>) -> Vec<Problem> {
        for problem in &mut problems {
            for text in [&mut problem.message, &mut problem.label].into_iter().chain(&mut problem.help) {
                self.vault.redact_own(text);
            }
        }
        problems
    }

    /// Returns what is made of a form. What is made of a secret is one.
    fn through(&self, key: &ItemKey, raw: &Raw, make: impl FnOnce(&Raw) -> Option<Raw>) -> Option<Raw> {
        if !raw.is_secret() {
            return make(raw);
        }
        Some(self.vault.hide(&self.item(key), &make(&self.vault.open(raw)?)?))
    }
}

/// Returns the mistake of a sensitive value that says which thing is meant: names are shown.
fn as_name(path: &AttributePath, value: &Value, desired: &Desired) -> Option<Problem> {
    let text = value.as_str().filter(|text| text.len() >= TELLING);
    let mut items = desired.items.iter().filter(|item| item.path.touches(path)).peekable();
    let is_name = items.peek().is_none() || items.any(|item| text.is_some_and(|text| item.key.0.contains(text)));
    (is_name && !value.leaves().is_empty()).then(|| {
        let message = format!("a secret cannot be used in `{}`", visible(&path.to_string(), 120));
        Problem::new(SECRET_NAME, path.clone(), message, "it names something, and names are shown")
            .with_help("use `nonsensitive(…)` if it really is no secret: it will be shown and recorded")
    })
}

fn has_secret(found: &ItemReading) -> bool {
    let layers = [&found.running, &found.configured, &found.next_start];
    found.raw.is_secret() || layers.into_iter().find_map(Layer::secret).is_some()
}

impl Kind for GuardedKind {
    fn schema(&self) -> &KindSchema {
        self.inner.schema()
    }

    fn explanations(&self) -> &'static [Explanation] {
        self.inner.explanations()
    }

    fn desired(&self, resource: &Resource) -> Result<Desired, Vec<Problem>> {
        self.vault.never_repeat(resource.sensitive_values().flat_map(|(_, value)| value.leaves()));
        let mut desired = self.inner.desired(resource).map_err(|mut problems| {
            let written = KnownSecrets::in_json(&serde_json::json!(resource.attributes));
            for problem in &mut problems {
                problem.message = written.removed_from(&problem.message);
                // It may have the value in another spelling: "did you mean 420?"
                problem.help.take_if(|_| resource.sensitive.contains(&problem.path.by_keys()));
            }
            self.redacted(problems)
        })?;
        self.hide(&mut desired, |path| resource.is_sensitive(path));
        let names = resource.sensitive_values().filter_map(|(path, value)| as_name(path, value, &desired));
        let names: Vec<Problem> = names.collect();
        if names.is_empty() { Ok(desired) } else { Err(names) }
    }

    fn canonical(&self, key: &ItemKey, raw: &Raw) -> Raw {
        self.through(key, raw, |raw| Some(self.inner.canonical(key, raw))).unwrap_or_else(|| raw.clone())
    }

    fn same(&self, key: &ItemKey, a: &Raw, b: &Raw) -> bool {
        if !a.is_secret() && !b.is_secret() {
            return self.inner.same(key, a, b);
        }
        a == b || self.vault.open(a).zip(self.vault.open(b)).is_some_and(|(a, b)| self.inner.same(key, &a, &b))
    }

    fn impact(&self, question: &Question<'_>) -> Impact {
        let found = |item: &DesiredItem| question.reading.items.get(&item.key)?.as_ref().ok();
        let is_secret = |item: &&DesiredItem| item.want.is_secret() || found(item).is_some_and(has_secret);
        let secrets: Vec<&DesiredItem> = question.desired.items.iter().filter(is_secret).collect();
        let mut impact = if secrets.is_empty() {
            self.inner.impact(question)
        } else {
            let desired = &self.opened_items(question.desired);
            let reading = &self.opened_reading(question.reading, secrets.iter().map(|item| &item.key));
            self.inner.impact(&Question { desired, reading, ..*question })
        };
        let dangers = impact.items.values_mut().flat_map(|item| item.needs.values_mut());
        for text in impact.advice.iter_mut().map(|advice| &mut advice.text).chain(dangers) {
            self.vault.redact_own(text);
        }
        Impact { problems: self.redacted(impact.problems), ..impact }
    }

    fn marked_by(&self, key: &ItemKey, reading: &Reading) -> Option<ItemKey> {
        match reading.items.get(key) {
            Some(Ok(found)) if has_secret(found) => {
                self.inner.marked_by(key, &self.opened_reading(reading, std::iter::once(key)))
            }
            _ => self.inner.marked_by(key, reading),
        }
    }

    fn is_gone(&self, key: &ItemKey, reading: &Reading) -> bool {
        self.inner.is_gone(key, reading)
    }

    fn undone_at_boot(&self) -> &'static [Code] {
        self.inner.undone_at_boot()
    }

    fn lasting(&self) -> &'static [Code] {
        self.inner.lasting()
    }

    fn set_by(&self, key: &ItemKey) -> Option<ItemKey> {
        self.inner.set_by(key)
    }

    fn copied(&self, key: &ItemKey, general: &Raw) -> Option<Raw> {
        self.through(key, general, |general| self.inner.copied(key, general))
    }

    fn connection(&self) -> Option<&'static str> {
        self.inner.connection()
    }

    fn translate(&self, kind: &str, desired: Desired) -> Result<Desired, Vec<Problem>> {
        let here = self.inner.translate(kind, self.opened_items(&desired));
        let mut here = here.map_err(|problems| self.redacted(problems))?;
        let secrets: Vec<&DesiredItem> = desired.items.iter().filter(|item| item.want.is_secret()).collect();
        self.hide(&mut here, |path| secrets.iter().any(|item| item.path == *path));
        Ok(here)
    }

    fn render(&self, desired: &Desired) -> Option<String> {
        let (secrets, items): (Vec<_>, Vec<_>) = desired.items.iter().cloned().partition(|item| item.want.is_secret());
        self.inner.render(&self.opened_items(desired))?;
        let mut text = self.inner.render(&Desired { items, ..desired.clone() }).unwrap_or_default();
        for item in secrets {
            let _ = writeln!(text, "# Left out, because it is a secret: {}", visible(&self.label(&item.key), 300));
        }
        Some(text)
    }

    fn show(&self, key: &ItemKey, raw: &Raw) -> String {
        if raw.is_secret() { SENSITIVE.to_owned() } else { self.inner.show(key, raw) }
    }

    fn label(&self, key: &ItemKey) -> String {
        self.inner.label(key)
    }

    fn secrets(&self, key: &ItemKey, raw: &Raw) -> Vec<String> {
        self.vault.secrets(&self.item(key), &self.opened(raw))
    }

    fn secret_code(&self) -> Code {
        self.inner.secret_code()
    }

    fn keeping(&self, key: &ItemKey) -> Keeping {
        match self.inner.keeping(key) {
            Keeping::Sealed(_) | Keeping::NeedsKey if self.vault.keyring.seals() => Keeping::Sealed("your key"),
            keeping => keeping,
        }
    }

    fn is_lost(&self, raw: &Raw) -> bool {
        matches!(raw, Raw::Secret(digest) if !self.vault.memory().forms.contains_key(digest))
    }
}
