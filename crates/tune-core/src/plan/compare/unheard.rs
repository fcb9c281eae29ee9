//! What the ledgers leave open: a host that tells nothing, a ledger that cannot be read, and those of other configurations.

use std::collections::BTreeSet;

use super::{Planning, undo_command};
use crate::address::Address;
use crate::item::{ItemId, ItemKey};
use crate::ledger::{Ledger, Unusable};
use crate::path::AttributePath;
use crate::plan::damage::{Damage, damage};
use crate::plan::{Asked, OTHERS, UNUSABLE_LEDGER};
use crate::problem::{Advice, Code};
use crate::reading::{Facts, Unreadable};
use crate::text::{shell_word, visible};

/// So many resources of another configuration are named.
const MOST_NAMED: usize = 8;

impl Planning<'_> {
    /// Names what keeps a destroy from knowing that everything is back.
    pub(super) fn unheard(&mut self) {
        let is_whole = self.request.selection.target.is_empty() && self.request.selection.exclude.is_empty();
        for (address, asked) in &self.matching.asked {
            let facts = match self.snapshot.get(address) {
                Some(Ok(answer)) => &answer.facts,
                Some(Err(unreachable)) => {
                    self.owe_wanted(address, "", &unreachable.message);
                    continue;
                }
                None => continue,
            };
            if facts.ledgers.is_none() {
                self.owe_wanted(address, "", "only root can see what is managed there");
            }
            for (unusable, _) in self.losses.get(address).cloned().unwrap_or_default() {
                let reason = format!("its ledger {}; {}", unusable.message, way_out(asked, unusable));
                if !self.owe_wanted(address, &unusable.object, &reason) && is_whole {
                    self.owe(address, address, None, &reason);
                }
            }
            if self.request.state.items.is_empty() {
                let own: Vec<&String> = self.own[address].iter().map(|own| &own.lineage).collect();
                for ledger in facts.ledgers.iter().flatten().filter(|ledger| !own.contains(&&ledger.lineage)) {
                    self.advise(address, OTHERS, of_another(ledger));
                }
            }
        }
    }

    /// Whatever the configuration asks for where nothing is told may be tuned there. Returns whether there is any.
    fn owe_wanted(&mut self, host: &Address, object: &str, reason: &str) -> bool {
        let (wanted, state) = (self.wanted, self.request.state);
        let mut is_any = false;
        for ((on, kind, key), owner) in &wanted.claimed {
            let id = ItemId { host: self.ids[host].clone(), kind: kind.clone(), key: key.clone() };
            let is_known = state.items.contains_key(&id) || state.given_up.keys().any(|it| it.key == *key);
            if on == host && key.0.starts_with(object) && wanted.selected.contains(owner) && !is_known {
                self.owe(owner, host, Some(&id), reason);
                is_any = true;
            }
        }
        is_any
    }

    /// Returns why what an item is now must not be taken for its original.
    pub(super) fn lost_original(
        &self,
        host: &Address,
        key: &ItemKey,
        looks_ours: impl Fn() -> bool,
    ) -> Option<Unreadable> {
        let mut losses = self.losses.get(host)?.iter().filter(|(unusable, _)| key.0.starts_with(&unusable.object));
        let (unusable, _) =
            losses.find(|(it, damage)| *damage == Damage::Own || it.remains.keys.contains(&key.0) || looks_ours())?;
        Some(Unreadable {
            code: UNUSABLE_LEDGER,
            message: "its original may stand in a ledger that cannot be read".to_owned(),
            help: Some(way_out(&self.matching.asked[host], unusable)),
        })
    }

    pub(super) fn advise(&mut self, address: &Address, code: Code, text: String) {
        self.plan.advice.push((address.clone(), Advice { code, path: AttributePath::default(), text }));
    }
}

impl<'a> Planning<'a> {
    /// Names ledgers that cannot be used, and notes those with which something may be lost.
    pub(super) fn unusable_ledgers(&mut self, address: &'a Address, asked: &Asked, facts: &'a Facts) {
        for unusable in &facts.unusable {
            let damage = damage(self.request.state, self.wanted, asked, unusable);
            let then = match damage {
                Damage::Known => "It is this state's own, and the next apply writes it anew.",
                Damage::Foreign => "It belongs to another state, so what that one manages there is not known here.",
                Damage::Own => "It is this configuration's own. Its whole entries count, and it is never overwritten.",
                Damage::Unclear => "It belongs to another state, or to one of this configuration that is lost.",
            };
            let text = format!("The ledger `{}` on `{address}` {}. {then}", unusable.lineage, unusable.message);
            self.advise(address, UNUSABLE_LEDGER, text);
            if matches!(damage, Damage::Own | Damage::Unclear) {
                self.losses.entry(address).or_default().push((unusable, damage));
            }
        }
    }
}

fn way_out(asked: &Asked, unusable: &Unusable) -> String {
    if asked.host.transport.has_shell() {
        format!("`{}` on the host puts back what it names", undo_command(&unusable.lineage))
    } else if unusable.remains.size == 0 {
        "try again when it can be read".to_owned()
    } else {
        "mend that line, or set each `original` in it by hand and remove it".to_owned()
    }
}

fn of_another(ledger: &Ledger) -> String {
    let owners: BTreeSet<&str> = ledger.entries.values().map(|entry| entry.address.as_str()).collect();
    let more = if owners.len() > MOST_NAMED { ", …" } else { "" };
    let owners: Vec<&str> = owners.into_iter().take(MOST_NAMED).collect();
    let option = shell_word(&visible(&format!("-lineage={}", ledger.lineage), 200));
    format!(
        "Nothing is managed here. Left alone: {}{more} of {}. Its state is {option}.",
        owners.join(", "),
        ledger.whose()
    )
}
