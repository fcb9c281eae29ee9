//! The connection to one API: reads and writes in the order of their epochs, each object with its own ledger.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures_util::future::{join, join_all};
use tune_core::activation::Activation;
use tune_core::contract::{
    ActivationRequest, Batch, Connection, ConnectionError, Epoch, Fence, KeyRequest, Lookup, Outcome, Pending,
    ReadRequest, Sent, TargetStatus,
};
use tune_core::item::ItemKey;
use tune_core::ledger::{Entries, Ledger, Unusable};
use tune_core::reading::{HostReading, Reading, Unreadable};
use tune_core::text::visible;

use crate::claims::{self, Carried, Claims};
use crate::codes::NOTHING_SAID;
use crate::epochs::Epochs;
use crate::failure::{Failure, Meaning};
use crate::follow::Followed;
use crate::ledgers::Ledgers;
use crate::objects::{Found, Objects};
use crate::pause::Pauses;
use crate::write::{self, Item, Writer};

/// The connection to an API whose objects a provider knows how to read and write.
#[derive(Debug)]
pub struct Api<O: Objects> {
    objects: O,
    epochs: Epochs<O::Id>,
    /// What each object was last seen to carry.
    carried: Mutex<BTreeMap<O::Id, Carried>>,
    /// The same when it was first read, which is what the plan has heard.
    first: Mutex<BTreeMap<O::Id, Carried>>,
    followed: Followed,
}

impl<O: Objects> Api<O> {
    /// Returns the connection; nothing is sent yet.
    pub fn new(objects: O) -> Self {
        Self {
            objects,
            epochs: Epochs::default(),
            carried: Mutex::default(),
            first: Mutex::default(),
            followed: Followed::default(),
        }
    }
}

impl<O: Objects> Connection for Api<O> {
    fn read<'a>(&'a self, request: &'a ReadRequest) -> Pending<'a, Result<HostReading, ConnectionError>> {
        Box::pin(self.look(request))
    }

    fn apply<'a>(&'a self, batch: &'a Batch) -> Pending<'a, Result<Vec<Outcome>, ConnectionError>> {
        Box::pin(self.write(batch))
    }

    /// Nothing is armed: no change of an object cuts the way to its API.
    fn confirm<'a>(&'a self, _: &'a Batch) -> Pending<'a, Result<(), ConnectionError>> {
        Box::pin(async { Ok(()) })
    }

    fn target_status<'a>(&'a self, activation: &'a Activation) -> Pending<'a, Result<TargetStatus, ConnectionError>> {
        Box::pin(self.objects.target_status(activation))
    }

    fn activate<'a>(&'a self, order: &'a ActivationRequest) -> Pending<'a, Result<(), ConnectionError>> {
        Box::pin(async move {
            self.enter(&order.lineage, order.epoch)?;
            if let Some(rest) = self.objects.activate(order).await? {
                self.followed.follow(rest);
            }
            Ok(())
        })
    }

    fn own_key<'a>(
        &'a self,
        kind: &'a str,
        key: &'a ItemKey,
        request: KeyRequest,
    ) -> Pending<'a, Result<Option<String>, ConnectionError>> {
        Box::pin(async move {
            let Ok(id) = self.objects.object_of(kind, key) else { return Ok(None) };
            match self.objects.own_key(&id, key, request).await {
                Err(failure) if [Meaning::Forbidden, Meaning::Gone].contains(&failure.meaning()) => Ok(None),
                found => found.map_err(|failure| failure.error(self.objects.name())),
            }
        })
    }

    /// What is idle closes by itself.
    fn close(&self) -> Pending<'_, ()> {
        Box::pin(async {})
    }
}

impl<O: Objects> Api<O> {
    async fn look(&self, request: &ReadRequest) -> Result<HostReading, ConnectionError> {
        let objects = &self.objects;
        let keys = request.lookups.iter().flat_map(|lookup| lookup.keys.iter().map(|key| (&lookup.kind, key)));
        let ids: BTreeSet<O::Id> = keys.filter_map(|(kind, key)| objects.object_of(kind, key).ok()).collect();
        if let Some(fence) = &request.fence {
            self.settle(fence, &ids).await?;
        }
        let listed = async { if request.everything { objects.list().await } else { Ok(BTreeMap::new()) } };
        let (found, listed) = Box::pin(join(objects.read(request, &ids), listed)).await;
        let mut found = found.map_err(|failure| failure.error(objects.name()))?;
        let listed = listed.map_err(|failure| failure.error(objects.name()))?;
        let (others, unread) = self.others(listed, &found, request.lookups.is_empty()).await?;
        let read = found.objects.iter().filter_map(|(id, object)| Some((id, objects.ledgers(object.as_ref().ok()?))));
        let ledgers: BTreeMap<&O::Id, &Ledgers> = read.chain(&others).collect();
        found.facts.ledgers = Some(claims::whole(ledgers.values().copied()));
        found.facts.unusable.extend(ledgers.values().flat_map(|ledgers| ledgers.unusable()).chain(unread));
        for (id, object) in &found.objects {
            let uid = object.as_ref().ok().and_then(|object| objects.uid(object));
            found.facts.objects.insert(claims::prefix(id), uid.map(str::to_owned));
        }
        let (mut carried, mut first) = (self.carried(), self.first.lock().unwrap_or_else(PoisonError::into_inner));
        for (id, ledgers) in ledgers {
            let of_state = |ledger: &Ledger| (ledger.lineage.clone(), Some(ledger.clone()));
            carried.insert(id.clone(), ledgers.each().map(of_state).collect());
            first.entry(id.clone()).or_insert_with(|| carried[id].clone());
        }
        let item = |kind: &str, key: &ItemKey| {
            let id = objects.object_of(kind, key)?;
            let object = found.objects.get(&id).ok_or_else(|| unread_object::<O>(&id))?;
            objects.item(object.as_ref().map_err(Clone::clone)?, &(kind.to_owned(), key.clone()))
        };
        let reading = |lookup: &Lookup| {
            let items = lookup.keys.iter().map(|key| (key.clone(), item(&lookup.kind, key))).collect();
            (lookup.kind.clone(), Reading { items, evidence: Arc::clone(&found.evidence) })
        };
        let readings = request.lookups.iter().map(reading).collect();
        Ok(HostReading { facts: found.facts, readings })
    }

    /// Returns what every other object carries of those that were listed, and which of them cannot be read: what is managed there
    /// may be named nowhere else.
    async fn others(
        &self,
        listed: BTreeMap<O::Id, Option<Ledgers>>,
        found: &Found<O>,
        is_all: bool,
    ) -> Result<(BTreeMap<O::Id, Ledgers>, Vec<Unusable>), ConnectionError> {
        let others = listed.into_iter().filter(|(id, _)| !matches!(found.objects.get(id), Some(Ok(_))));
        let looks = others.map(|(id, ledgers)| async move {
            let ledgers = match ledgers {
                Some(ledgers) => Ok(ledgers),
                None => self.objects.look(&id).await.map(|object| self.objects.ledgers(&object).clone()),
            };
            (ledgers, id)
        });
        let (mut read, mut unread) = (BTreeMap::new(), Vec::new());
        for (answer, id) in join_all(looks).await {
            match answer {
                Ok(ledgers) => {
                    read.insert(id, ledgers);
                }
                // It went meanwhile.
                Err(failure) if failure.meaning() == Meaning::Gone => {}
                // Whoever asks for nothing else would take a part for the whole.
                Err(failure) if is_all => {
                    let error = failure.error(self.objects.name());
                    let message = format!("{} {id} cannot be read: {}", O::FIELD.noun, error.message);
                    return Err(ConnectionError { message, ..error });
                }
                Err(failure) => {
                    let at = format!("in {} of {} {id}", O::FIELD.name, O::FIELD.noun);
                    let message = format!("{at} cannot be read: {}", failure.text());
                    unread.push(Unusable {
                        lineage: "?".to_owned(),
                        message,
                        object: claims::prefix(&id),
                        ..Unusable::default()
                    });
                }
            }
        }
        Ok((read, unread))
    }

    async fn write(&self, batch: &Batch) -> Result<Vec<Outcome>, ConnectionError> {
        self.enter(&batch.lineage, batch.epoch)?;
        let mut outcomes = vec![Outcome::NotTried; batch.items.len()];
        let mut groups: BTreeMap<O::Id, BTreeMap<usize, Vec<Item<'_>>>> = BTreeMap::new();
        for (index, wanted) in batch.items.iter().enumerate() {
            let name = (wanted.kind.clone(), wanted.key.clone());
            match self.objects.object_of(&wanted.kind, &wanted.key) {
                Ok(id) => {
                    let of_object = groups.entry(id).or_default();
                    of_object.entry(wanted.group).or_default().push(Item { index, name, wanted });
                }
                Err(why) => outcomes[index] = Outcome::Refused { message: why.message },
            }
        }
        let limit = batch.deadline.min(self.objects.patience());
        let may_carry = &self.may_carry(batch, groups.keys().cloned().collect()).await;
        // One object after another would wait for each other's locks for nothing.
        let written = join_all(groups.iter().map(|(id, groups)| async move {
            let seen = self.carried().get(id).cloned();
            let claims = Claims::of(batch, &claims::prefix(id), seen, may_carry.contains(id));
            let mut writer = Writer { objects: &self.objects, id, claims, first: self.first(id, &batch.lineage) };
            let mut written = Vec::new();
            for items in groups.values() {
                written.push(writer.write(items, limit).await);
            }
            (id, written, writer.claims)
        }));
        for (id, groups, claims) in written.await {
            if groups.iter().any(|group| group.is_open) {
                self.epochs.lost(id);
            }
            let mut all_done = true;
            for (index, outcome) in groups.into_iter().flat_map(|group| group.outcomes) {
                all_done &= outcome == Outcome::Done;
                outcomes[index] = outcome;
            }
            if claims.may_carry {
                self.carries(id, &batch.lineage, all_done.then_some(claims.now));
            }
        }
        self.tidy(batch, &groups.into_keys().collect(), limit).await?;
        Ok(outcomes)
    }

    /// Returns the objects whose ledger the user may write. Where nothing is to be written nobody is asked.
    async fn may_carry(&self, batch: &Batch, ids: BTreeSet<O::Id>) -> BTreeSet<O::Id> {
        if batch.ledger.entries.is_empty() { ids } else { self.objects.may_carry(ids).await }
    }

    fn carried(&self) -> MutexGuard<'_, BTreeMap<O::Id, Carried>> {
        self.carried.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn first(&self, id: &O::Id, lineage: &str) -> Entries {
        let first = self.first.lock().unwrap_or_else(PoisonError::into_inner);
        first.get(id).and_then(|of| Some(of.get(lineage)?.as_ref()?.entries.clone())).unwrap_or_default()
    }

    fn carries(&self, id: &O::Id, lineage: &str, ledger: Option<Ledger>) {
        self.carried().entry(id.clone()).or_default().insert(lineage.to_owned(), ledger);
    }

    /// Brings the ledgers of other objects than those of a batch up to date: where it is not known how a write ended, and when
    /// nothing but the ledger is sent, wherever they say something else or nothing.
    async fn tidy(&self, batch: &Batch, but: &BTreeSet<O::Id>, limit: Duration) -> Result<(), ConnectionError> {
        let after = batch.ledger_after.as_ref().unwrap_or(&batch.ledger);
        let wanted = |id: &O::Id| {
            let part = claims::part(after, &claims::prefix(id));
            if batch.ledger_after.is_some() { part } else { Ledger { entries: Entries::default(), ..part } }
        };
        let is_so = |known: Option<&Option<Ledger>>, wanted: &Ledger| match known {
            Some(Some(known)) => claims::same(known, wanted),
            Some(None) => false,
            None => wanted.entries.is_empty(),
        };
        let mut stale: BTreeMap<O::Id, Ledger> = BTreeMap::new();
        for (id, of) in self.carried().iter().filter(|(id, _)| !but.contains(id)) {
            let known = of.get(&batch.lineage);
            if matches!(known, Some(None)) || batch.items.is_empty() {
                let wanted = wanted(id);
                if !is_so(known, &wanted) {
                    stale.insert(id.clone(), wanted);
                }
            }
        }
        let may_carry = self.may_carry(batch, stale.keys().cloned().collect()).await;
        stale.retain(|id, _| may_carry.contains(id));
        let tidied = stale.iter().map(|(id, ledger)| async move {
            (
                id,
                write::tidy(&self.objects, id, ledger, (&batch.ledger.entries, &self.first(id, &batch.lineage)), limit)
                    .await,
            )
        });
        for (id, answer) in join_all(tidied).await {
            match answer {
                Ok(ledger) => self.carries(id, &batch.lineage, Some(ledger)),
                // What else was sent has its outcomes, and the next batch tries again.
                Err(_) if !batch.items.is_empty() => {}
                Err(failure) => return Err(failure.error(self.objects.name())),
            }
        }
        Ok(())
    }

    /// Takes what is sent in the order of its epochs: nothing goes out for one that is not above all before it.
    fn enter(&self, lineage: &str, epoch: Epoch) -> Result<(), ConnectionError> {
        if self.epochs.enter(lineage, epoch) {
            return Ok(());
        }
        let api = visible(self.objects.name(), 120);
        let message = format!("`{api}` has been looked at since this was made, so it is not sent");
        Err(ConnectionError { code: O::STALE, sent: Sent::No, transient: false, message, help: None })
    }

    /// Waits until nothing that was sent before can take effect any more.
    async fn settle(&self, fence: &Fence, ids: &BTreeSet<O::Id>) -> Result<(), ConnectionError> {
        self.enter(&fence.lineage, fence.epoch)?;
        let mut pauses = Pauses::within(fence.patience);
        loop {
            let waits_for = match self.epochs.unsettled(O::HORIZON) {
                Some(id) => Some(format!("a lost write to {} {id}", O::FIELD.noun)),
                None => self.objects.under_way(ids).await,
            };
            let Some(waits_for) = waits_for else { return Ok(()) };
            if !pauses.pause().await {
                let api = visible(self.objects.name(), 120);
                return Err(ConnectionError {
                    code: O::NOT_SETTLED,
                    sent: Sent::No,
                    transient: true,
                    message: format!("`{api}` has not come to rest: it waits for {waits_for}"),
                    help: Some("wait until that is over, and run the same command again".to_owned()),
                });
            }
        }
    }
}

fn unread_object<O: Objects>(id: &O::Id) -> Unreadable {
    let message = format!("the API said nothing of {} {id}", O::FIELD.noun);
    Unreadable { code: NOTHING_SAID, message, help: None }
}
