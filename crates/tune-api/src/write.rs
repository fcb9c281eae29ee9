//! Writing one object. The items of one resource become one change, guarded by what was read for it. An API may do half of
//! it, store something else, or lose the answer; so what is there is read again, and put back where it is not as it should be.
//!
//! What is needed to put an object back stands on the object before anything is changed, and goes only when every value was
//! seen to be back.
//!
//! A guarded change may be sent again when its answer was lost: whichever arrives first changes what guards it, and the other
//! one is refused.

use std::time::Duration;

use tune_core::contract::{BatchItem, Outcome};
use tune_core::item::Raw;
use tune_core::ledger::{Entries, Ledger};
use tune_core::text::visible;

use crate::claims::Claims;
use crate::failure::{Failure, Meaning};
use crate::objects::{ItemName, Objects, Sent};
use crate::pause::Pauses;

/// How often the ledger is written before a change, where somebody takes it away again.
const STEPS: u32 = 4;
/// How long putting back is tried.
const RESTORE: Duration = Duration::from_secs(30);

/// One item of a group, with its place in the batch.
#[derive(Debug)]
pub(crate) struct Item<'a> {
    pub(crate) index: usize,
    pub(crate) name: ItemName,
    pub(crate) wanted: &'a BatchItem,
}

impl Item<'_> {
    /// So an item is forgotten that has gone with what it was a part of.
    fn stays_absent(&self) -> bool {
        self.wanted.change.before == Raw::Absent && self.wanted.change.after == Raw::Absent
    }
}

/// What became of one group.
#[derive(Debug)]
pub(crate) struct Written {
    pub(crate) outcomes: Vec<(usize, Outcome)>,
    /// Whether something was sent that may still take effect.
    pub(crate) is_open: bool,
}

/// One object, and who writes it.
#[derive(Debug)]
pub(crate) struct Writer<'a, O: Objects> {
    pub(crate) objects: &'a O,
    pub(crate) id: &'a O::Id,
    /// What the object carries afterwards, if all went well.
    pub(crate) claims: Claims,
    /// What it carried for this state when it was first read.
    pub(crate) first: Entries,
}

enum Attempt<F> {
    Over(Vec<(usize, Outcome)>),
    /// A step is made, and the next one can follow at once.
    Next,
    /// Not yet: somebody holds the object, or nobody knows what happened.
    Again(F),
    /// It was answered, and what is there now cannot be read.
    Unseen(F),
    /// Everything is as it should be, but for the ledger.
    Untidy(F),
}

impl<O: Objects> Writer<'_, O> {
    /// Writes the items of one resource, within a time.
    pub(crate) async fn write(&mut self, items: &[Item<'_>], limit: Duration) -> Written {
        let mut pauses = Pauses::within(limit);
        let (mut is_open, mut steps) = (false, 0);
        loop {
            let (message, is_done) = match self.attempt(items).await {
                Attempt::Over(outcomes) => return Written { outcomes, is_open: false },
                Attempt::Next if steps < STEPS => {
                    steps += 1;
                    continue;
                }
                Attempt::Next => ("its ledger does not stay as it is written".to_owned(), false),
                Attempt::Again(failure) => {
                    is_open |= failure.meaning() == Meaning::Lost;
                    (self.objects.advice(self.id, &failure), false)
                }
                Attempt::Unseen(failure) => {
                    is_open = true;
                    (failure.text(), false)
                }
                Attempt::Untidy(failure) => {
                    is_open |= failure.meaning() == Meaning::Lost;
                    (failure.text(), true)
                }
            };
            if !pauses.pause().await {
                // Or the ledger says more than is managed there; whoever looks again brings it up to date.
                let is_unknown = is_open || is_done;
                let outcome = if is_unknown { Outcome::Unknown } else { Outcome::Refused { message } };
                return Written { outcomes: all(items, &outcome), is_open };
            }
        }
    }

    async fn attempt(&mut self, items: &[Item<'_>]) -> Attempt<O::Failure> {
        let refused = |message: String| Attempt::Over(all(items, &Outcome::Refused { message }));
        let before = match self.objects.look(self.id).await {
            Ok(found) => found,
            Err(failure) if failure.may_pass() => return Attempt::Again(failure),
            Err(failure) if failure.meaning() == Meaning::Gone && items.iter().all(Item::stays_absent) => {
                self.claims.now.entries = Entries::default();
                return Attempt::Over(all(items, &Outcome::Done));
            }
            Err(failure) => return refused(self.objects.advice(self.id, &failure)),
        };
        if let Err(message) = self.claim(&before, items) {
            return refused(message);
        }
        let (due, mut outcomes) = judge(self.objects, &before, items);
        let wanted: Vec<(&ItemName, &Raw)> = due.iter().map(|item| (&item.name, &item.wanted.change.after)).collect();
        let mut change = self.objects.change(&before, &wanted);
        if change == O::Change::default() {
            outcomes.extend(due.iter().map(|item| (item.index, Outcome::Done)));
            return self.finish(&before, items, outcomes).await;
        }
        if self.claims.may_carry {
            let names = || due.iter().map(|item| &item.name);
            let ledger = self.claims.with_originals(names());
            if let Err(no_room) = self.objects.carry(&before, &mut change, &ledger) {
                return refused(no_room.to_string());
            }
            if !self.claims.are_in(self.objects.ledgers(&before), names()) {
                return self.carry_first(&before).await.unwrap_or_else(refused);
            }
        } else if due.iter().any(|item| self.claims.keeps_secret(&item.name)) {
            return refused(format!("a secret would be lost, because this user may not write {}", O::FIELD.name));
        }
        let answer = self.objects.write(self.id, &before, &change).await;
        if let Err(failure) = &answer
            && (failure.meaning() == Meaning::Outdated || failure.may_pass())
        {
            return Attempt::Again(failure.clone());
        }
        let after = match self.objects.look(self.id).await {
            Ok(after) => after,
            Err(failure) => return Attempt::Unseen(failure),
        };
        let differing = due.iter().find(|item| !is(self.objects, &after, item, &item.wanted.change.after));
        let message = match (&answer, differing) {
            (Ok(()), None) => {
                outcomes.extend(due.iter().map(|item| (item.index, Outcome::Done)));
                return self.finish(&after, items, outcomes).await;
            }
            (Ok(()), Some(item)) => self.stored_otherwise(item, &after),
            // Half of it counts as refused, whatever is there.
            (Err(failure), _) => self.objects.advice(self.id, failure),
        };
        let first = Sent { items: due.iter().map(|item| item.name.clone()).collect(), change, answer };
        let (now, sent) = self.restore(&before, after, first).await;
        outcomes.extend(due.iter().map(|item| (item.index, self.put_back(item, &now, &sent, &message))));
        Attempt::Over(outcomes)
    }

    /// Takes in what was written on the object since the plan was made. The error is why nothing may be changed.
    fn claim(&mut self, found: &O::Object, items: &[Item<'_>]) -> Result<(), String> {
        let there = self.objects.ledgers(found);
        self.claims.take_in(there);
        keep_what_is_ours(self.objects, &mut self.claims.now, (&Entries::default(), &self.first), found);
        if let Some(message) = self.claims.overtaken(there) {
            return Err(message);
        }
        let taken = items.iter().find_map(|item| Some((item, self.claims.taken(there, &item.name)?)));
        taken.map_or(Ok(()), |(item, who)| {
            let label = self.label(item);
            let id = self.id;
            Err(format!(
                "since the plan was made, {who} has come to manage `{label}` of {} {id}: make a new plan",
                O::FIELD.noun
            ))
        })
    }

    /// Writes down what is needed to put everything back, before anything is changed. The error is why nothing may be changed.
    async fn carry_first(&mut self, found: &O::Object) -> Result<Attempt<O::Failure>, String> {
        let mut change = O::Change::default();
        self.objects.carry(found, &mut change, &self.claims.now).map_err(|no_room| no_room.to_string())?;
        match self.objects.write(self.id, found, &change).await {
            Ok(()) => Ok(Attempt::Next),
            Err(failure) if failure.meaning() == Meaning::Outdated || failure.may_pass() => Ok(Attempt::Again(failure)),
            Err(failure) if failure.meaning() == Meaning::Forbidden => {
                self.claims.may_carry = false;
                Ok(Attempt::Next)
            }
            Err(failure) => Err(self.objects.advice(self.id, &failure)),
        }
    }

    /// Brings the ledger up to date, once every item was seen to be as it should be: only then an original may go.
    async fn finish(
        &mut self,
        found: &O::Object,
        items: &[Item<'_>],
        outcomes: Vec<(usize, Outcome)>,
    ) -> Attempt<O::Failure> {
        if !outcomes.iter().all(|(_, outcome)| *outcome == Outcome::Done) {
            return Attempt::Over(outcomes);
        }
        let ledger = self.claims.once_done(items.iter().map(|item| &item.name));
        let mut ledger = with_what_still_runs(self.objects, ledger, found);
        keep_what_is_ours(self.objects, &mut ledger, (&self.claims.now.entries, &self.first), found);
        if self.claims.may_carry {
            let mut change = O::Change::default();
            if let Err(no_room) = self.objects.carry(found, &mut change, &ledger) {
                let message = no_room.to_string();
                return Attempt::Over(all(items, &Outcome::Refused { message }));
            }
            if change != O::Change::default()
                && let Err(failure) = self.objects.write(self.id, found, &change).await
                && failure.meaning() != Meaning::Forbidden
            {
                return Attempt::Untidy(failure);
            }
        }
        self.claims.now = ledger;
        Attempt::Over(outcomes)
    }

    /// Puts back what a failed write may have left; the ledger keeps what is needed for it. Returns what is there then, and
    /// everything that was sent.
    async fn restore(&self, before: &O::Object, mut now: O::Object, first: Sent<O>) -> (O::Object, Vec<Sent<O>>) {
        let mut pauses = Pauses::within(RESTORE);
        let mut sent = vec![first];
        loop {
            let mut change = self.objects.back(before, &now, &sent);
            if self.claims.may_carry {
                let mut ledger = self.claims.now.clone();
                keep_what_is_ours(self.objects, &mut ledger, (&Entries::default(), &self.first), &now);
                // It was there before, so there is room for it.
                let _ = self.objects.carry(&now, &mut change, &ledger);
            }
            if change == O::Change::default() {
                return (now, sent);
            }
            // What else the answer says does not matter: what is there is read again.
            let answer = self.objects.write(self.id, &now, &change).await;
            sent.push(Sent { items: Vec::new(), change, answer });
            if let Ok(found) = self.objects.look(self.id).await {
                now = found;
            }
            if !pauses.pause().await {
                return (now, sent);
            }
        }
    }

    fn put_back(&self, item: &Item<'_>, now: &O::Object, sent: &[Sent<O>], message: &str) -> Outcome {
        let live = self.objects.item(now, &item.name).ok().map(|found| found.raw);
        match self.objects.harm(&item.name, sent) {
            Some(harm) => Outcome::Broken { message: format!("{message}; {harm}"), live },
            None if is(self.objects, now, item, &item.wanted.change.before) => {
                Outcome::Refused { message: message.to_owned() }
            }
            None => Outcome::Broken { message: message.to_owned(), live },
        }
    }

    fn stored_otherwise(&self, item: &Item<'_>, after: &O::Object) -> String {
        let show = |raw: &Raw| {
            let kind = self.objects.kind(&item.wanted.kind);
            visible(&kind.map_or_else(|| format!("{raw:?}"), |kind| kind.show(&item.wanted.key, raw)), 80)
        };
        let stored = match self.objects.item(after, &item.name) {
            Ok(found) => show(&found.raw),
            Err(why) => why.message,
        };
        format!(
            "{} stored {stored} for `{}` in place of {}",
            O::SYSTEM,
            self.label(item),
            show(&item.wanted.change.after)
        )
    }

    fn label(&self, item: &Item<'_>) -> String {
        let kind = self.objects.kind(&item.wanted.kind);
        kind.map_or_else(|| item.wanted.key.0.clone(), |kind| kind.label(&item.wanted.key))
    }
}

/// Brings what an object carries up to date without writing anything else, and returns what that is then. One that is gone
/// carries nothing.
pub(crate) async fn tidy<O: Objects>(
    objects: &O,
    id: &O::Id,
    ledger: &Ledger,
    known: (&Entries, &Entries),
    limit: Duration,
) -> Result<Ledger, O::Failure> {
    let mut pauses = Pauses::within(limit);
    loop {
        let failure = match tidy_once(objects, id, ledger, known).await {
            Err(failure) if failure.meaning() == Meaning::Gone => {
                return Ok(Ledger { entries: Entries::default(), ..ledger.clone() });
            }
            Err(failure) if failure.meaning() == Meaning::Outdated || failure.may_pass() => failure,
            answer => return answer,
        };
        if !pauses.pause().await {
            return Err(failure);
        }
    }
}

async fn tidy_once<O: Objects>(
    objects: &O,
    id: &O::Id,
    ledger: &Ledger,
    known: (&Entries, &Entries),
) -> Result<Ledger, O::Failure> {
    let found = objects.look(id).await?;
    let mut ledger = with_what_still_runs(objects, ledger.clone(), &found);
    keep_what_is_ours(objects, &mut ledger, known, &found);
    let mut change = O::Change::default();
    // What does not fit is written with the next change, or refused there.
    if objects.carry(&found, &mut change, &ledger).is_ok() && change != O::Change::default() {
        objects.write(id, &found, &change).await?;
    }
    Ok(ledger)
}

/// Adds what an object carries of items that are let go of while it still runs as `tune` made it: until its activation they are
/// not as they were.
fn with_what_still_runs<O: Objects>(objects: &O, mut ledger: Ledger, found: &O::Object) -> Ledger {
    let own = objects.ledgers(found).each().filter(|there| there.lineage == ledger.lineage);
    let there: Vec<_> = own.flat_map(|there| &there.entries).collect();
    for (item, entry) in there {
        if !ledger.entries.contains_key(item) && objects.still_runs(found, item) {
            ledger.entries.insert_mut(item.clone(), entry.clone());
        }
    }
    ledger
}

/// Adds the values that another checkout has written meanwhile: each is ours until another one is read back. An item is let go of
/// on purpose if `known` names it, or if an earlier run left it as it was `first` seen.
fn keep_what_is_ours<O: Objects>(
    objects: &O,
    ledger: &mut Ledger,
    (known, first): (&Entries, &Entries),
    found: &O::Object,
) {
    let Some(there) = objects.ledgers(found).each().find(|there| there.lineage == ledger.lineage) else { return };
    for (item, entry) in &there.entries {
        let (Some(kind), Ok(live)) = (objects.kind(&item.0), objects.item(found, item)) else { continue };
        // A secret that stands there in the clear is being sealed, perhaps under another key of the item.
        if entry.forms().any(|raw| !raw.is_secret() && !kind.secrets(&item.1, raw).is_empty()) {
            continue;
        }
        let is_live = |raw: &Raw| kind.same(&item.1, &live.raw, raw);
        let Some(ours) = entry.ours.iter().find(|raw| is_live(raw)) else { continue };
        let is_new = there.epoch >= ledger.epoch || first.get(item) != Some(entry);
        let is_news = is_new && !known.contains_key(item) && !entry.original.iter().any(is_live);
        match ledger.entries.get_mut(item) {
            Some(next) if !next.forms().any(|raw| raw.is_secret() || is_live(raw)) => next.ours.push(ours.clone()),
            None if is_news => ledger.entries.insert_mut(item.clone(), entry.clone()),
            _ => {}
        }
    }
}

fn all(items: &[Item<'_>], outcome: &Outcome) -> Vec<(usize, Outcome)> {
    items.iter().map(|item| (item.index, outcome.clone())).collect()
}

/// Returns the items that must be written, and the outcome of every other one. After the first that is neither as before nor
/// as after, none is tried.
fn judge<'a, 'b, O: Objects>(
    objects: &O,
    found: &O::Object,
    items: &'a [Item<'b>],
) -> (Vec<&'a Item<'b>>, Vec<(usize, Outcome)>) {
    let (mut due, mut outcomes) = (Vec::new(), Vec::new());
    let mut failed = false;
    for item in items {
        let change = &item.wanted.change;
        let outcome = match objects.item(found, &item.name) {
            _ if failed => Outcome::NotTried,
            Err(_) if item.stays_absent() => Outcome::Done,
            Err(why) => Outcome::Refused { message: why.message },
            Ok(live) if same(objects, item, &live.raw, &change.after) => Outcome::Done,
            Ok(live) if same(objects, item, &live.raw, &change.before) => {
                due.push(item);
                continue;
            }
            Ok(live) => Outcome::Conflict { live: live.raw },
        };
        failed |= outcome != Outcome::Done;
        outcomes.push((item.index, outcome));
    }
    (due, outcomes)
}

/// Returns whether an object has an item in a form.
fn is<O: Objects>(objects: &O, found: &O::Object, item: &Item<'_>, form: &Raw) -> bool {
    objects.item(found, &item.name).is_ok_and(|live| same(objects, item, &live.raw, form))
}

fn same<O: Objects>(objects: &O, item: &Item<'_>, a: &Raw, b: &Raw) -> bool {
    objects.kind(&item.wanted.kind).is_some_and(|kind| kind.same(&item.wanted.key, a, b))
}
