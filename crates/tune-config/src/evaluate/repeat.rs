//! `for`: a list or an object made from every element of another.

use std::collections::btree_map::Entry;
use std::sync::Arc;

use super::Evaluator;
use super::budget::{MAX_ROUNDS, MAX_WEIGHT};
use crate::code;
use crate::convert::{given, text_of};
use crate::diagnostic::{Diagnostic, shown};
use crate::syntax::ir::{Binding, ExprId, For};
use crate::types::Type;
use crate::value::{Data, Entries, Value};

/// What a `for` goes through.
pub(super) enum Elements {
    /// The parts of what is a secret as a whole are not marked for that.
    Known {
        pairs: Vec<(Value, Value)>,
        sensitive: bool,
    },
    Unknown,
    Poison,
}

/// What an object is made of while it grows.
#[derive(Default)]
#[expect(clippy::struct_excessive_bools, reason = "each holds without the others")]
struct Growing {
    entries: Entries,
    groups: std::collections::BTreeMap<Arc<str>, Vec<Value>>,
    sensitive: bool,
    secret_key: bool,
    unknown: bool,
    poison: bool,
    weight: u64,
}

impl Evaluator<'_> {
    pub(super) fn repeat(&mut self, repeat: &For, id: ExprId) -> Value {
        let (pairs, sensitive) = match self.elements(&repeat.binding) {
            Elements::Known { pairs, sensitive } => (pairs, sensitive),
            Elements::Unknown => {
                return Value::unknown(if repeat.key.is_some() { Type::map(Type::Any) } else { Type::list(Type::Any) });
            }
            Elements::Poison => return Value::POISON,
        };
        let around = self.enter_loop(pairs.len(), id);
        // Nobody knows how many elements a condition lets through.
        if repeat.condition.is_some() {
            self.budget.rounds = around;
        }
        let value = self.with_secret(sensitive, |this, sensitive| this.collect(repeat, &pairs, sensitive, id));
        self.budget.rounds = around;
        value
    }

    /// Counts a loop among those around it, and ends the evaluation before work that is hopeless. Returns their rounds
    /// without it.
    pub(super) fn enter_loop(&mut self, length: usize, id: ExprId) -> u64 {
        let around = self.budget.rounds;
        self.budget.rounds = around.saturating_mul(length as u64);
        if self.budget.rounds > MAX_ROUNDS {
            self.spend(u64::MAX, id);
        }
        around
    }

    fn collect(&mut self, repeat: &For, pairs: &[(Value, Value)], sensitive: bool, id: ExprId) -> Value {
        let mut growing = Growing { sensitive, ..Growing::default() };
        let mut items = Vec::new();
        for pair in pairs {
            self.with_bound(&repeat.binding, pair, sensitive, |this| match repeat.key {
                _ if !this.is_wanted(repeat, &mut growing) => {}
                None => {
                    let item = this.evaluate(repeat.value);
                    growing.weight += item.weight();
                    items.push(item);
                }
                Some(key) => this.entry(repeat, key, &mut growing),
            });
            if !self.spend(1, id) {
                return Value::POISON;
            }
            // It is refused as it stands.
            if growing.weight > MAX_WEIGHT {
                break;
            }
        }
        if growing.poison {
            return Value::POISON;
        }
        if growing.unknown {
            let of = if repeat.key.is_some() { Type::map(Type::Any) } else { Type::list(Type::Any) };
            return Value::unknown(of).mark(growing.sensitive);
        }
        let grouped = growing.groups.into_iter().map(|(key, values)| (key, Value::list(values)));
        match repeat.key {
            None => Value::list(items),
            Some(_) if repeat.grouping => Value::map(grouped.collect()),
            Some(_) => Value::map(growing.entries),
        }
        .mark(growing.sensitive)
        .mark_keys(growing.secret_key)
    }

    /// Returns the key and the value of each element.
    pub(super) fn elements(&mut self, binding: &Binding) -> Elements {
        let collection = self.evaluate(binding.collection);
        let sensitive = collection.sensitive;
        let pairs = match &collection.data {
            Data::Poison => return Elements::Poison,
            Data::Unknown(_) => return Elements::Unknown,
            Data::List(list) => {
                list.items.iter().enumerate().map(|(at, item)| (Value::integer(at), item.clone())).collect()
            }
            Data::Set(list) => list.items.iter().map(|item| (item.clone(), item.clone())).collect(),
            Data::Map(map) => {
                map.entries.iter().map(|(key, value)| (Value::string(key.clone()), value.clone())).collect()
            }
            _ => {
                let label = format!("a list, a set or a map is needed, but this is {}", given(&collection));
                self.fail(code::EXPRESSION, binding.collection, "`for` has nothing to go through", label);
                return Elements::Poison;
            }
        };
        Elements::Known { pairs, sensitive }
    }

    pub(super) fn with_bound(
        &mut self,
        binding: &Binding,
        (key, value): &(Value, Value),
        sensitive: bool,
        run: impl FnOnce(&mut Self),
    ) {
        let before = self.bound.len();
        if binding.has_key {
            self.bound.push(key.clone().mark(sensitive));
        }
        self.bound.push(value.clone().mark(sensitive));
        run(self);
        self.bound.truncate(before);
    }

    fn is_wanted(&mut self, repeat: &For, growing: &mut Growing) -> bool {
        let Some(condition) = repeat.condition else { return true };
        let choice = self.evaluate(condition);
        growing.sensitive |= choice.sensitive;
        let wanted = self.as_bool(&choice, condition, "the condition of a `for`");
        if wanted.is_none() {
            growing.unknown |= choice.is_unknown();
            growing.poison |= !choice.is_unknown();
        }
        wanted == Some(true)
    }

    fn entry(&mut self, repeat: &For, key_id: ExprId, growing: &mut Growing) {
        let key = self.evaluate(key_id);
        let value = self.evaluate(repeat.value);
        growing.weight += value.weight();
        growing.sensitive |= key.sensitive;
        growing.secret_key |= key.sensitive;
        let Some(text) = text_of(&key) else {
            growing.unknown |= key.is_unknown();
            growing.poison |= !key.is_unknown();
            if !key.is_unknown() && !key.is_poison() {
                let label = format!("a string is needed, but this is {}", given(&key));
                self.fail(code::EXPRESSION, key_id, "a key must be a string", label);
            }
            return;
        };
        if repeat.grouping {
            growing.groups.entry(text).or_default().push(value);
            return;
        }
        match growing.entries.entry(text) {
            Entry::Vacant(entry) => _ = entry.insert(value),
            Entry::Occupied(entry) => {
                growing.poison = true;
                let message = if growing.sensitive {
                    "two elements give the same key".to_owned()
                } else {
                    format!("two elements give the key `{}`", shown(entry.key()))
                };
                let span = self.arena.span(key_id);
                let help = "write `...` after the value to collect all values of one key in a list";
                self.report(
                    Diagnostic::error(code::DUPLICATE, span, message, "not different for every element").help(help),
                );
            }
        }
    }
}
