//! What a provider knows of its API: what an object is there, and how one is read and written.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{Debug, Display};
use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use tune_core::activation::Activation;
use tune_core::contract::{
    self, ActivationRequest, ConnectionError, KeyRequest, Kind, NOT_A_HOST, ReadRequest, TargetStatus,
};
use tune_core::item::{ItemKey, Raw};
use tune_core::ledger::Ledger;
use tune_core::problem::Code;
use tune_core::reading::{Facts, ItemReading, Unreadable};
use tune_core::text::visible;

use crate::codes::{NOT_SETTLED, STALE};
use crate::failure::Failure;
use crate::follow::Rest;
use crate::ledgers::{Field, Ledgers, NoRoom};

/// An item's kind and its key.
pub type ItemName = (String, ItemKey);

/// The objects of one API: virtual machines, objects of Kubernetes, nodes. [`Api`](crate::Api) makes a connection of them.
///
/// An object is what can be read at once, written with one guarded request, and carries its own ledger. An item is a part of
/// one, and its key says of which: `107/cores`.
pub trait Objects: Debug + Sized + Send + Sync + 'static {
    /// What names an object.
    type Id: Clone + Ord + Debug + Display + Send + Sync;
    /// An object as it was read, with what guards a write of it: a digest, a version.
    type Object: Debug + Send + Sync;
    /// What one request does to an object. The default does nothing.
    type Change: Debug + Default + PartialEq + Send + Sync;
    /// A request that came to nothing.
    type Failure: Failure;

    /// What people call the system: `Proxmox`.
    const SYSTEM: &'static str;
    /// The field in which an object carries its ledgers.
    const FIELD: &'static Field;
    /// How long after it was sent a request whose answer was lost may still take effect.
    const HORIZON: Duration;
    /// The code of the error by which something is refused that was made before the last fence.
    const STALE: Code = STALE;
    /// The code of the error by which a fence says that something may still take effect.
    const NOT_SETTLED: Code = NOT_SETTLED;

    /// Returns where the API answers, for people.
    fn name(&self) -> &str;

    /// Returns how long a write waits for somebody who holds the object.
    fn patience(&self) -> Duration {
        Duration::from_mins(2)
    }

    /// Returns the kind by its name, if its items live here.
    fn kind(&self, name: &str) -> Option<&dyn Kind>;

    /// Returns the object that an item is of. Keys also come back from the state and from ledgers, so they are checked again.
    fn object_of(&self, kind: &str, key: &ItemKey) -> Result<Self::Id, Unreadable>;

    /// Returns every object that the user may see, with what it carries where the list shows that. All others are looked at.
    fn list(&self) -> impl Future<Output = Result<BTreeMap<Self::Id, Option<Ledgers>>, Self::Failure>> + Send;

    /// Reads one object.
    fn look(&self, id: &Self::Id) -> impl Future<Output = Result<Self::Object, Self::Failure>> + Send;

    /// Reads objects for a plan, and whatever the kinds need to judge a change of them. An API that lists whole objects, or
    /// that has evidence and facts of its own, does it in its own way.
    fn read(
        &self,
        _: &ReadRequest,
        ids: &BTreeSet<Self::Id>,
    ) -> impl Future<Output = Result<Found<Self>, Self::Failure>> + Send {
        async move {
            let looks = ids.iter().map(|id| async move { (id.clone(), self.look(id).await) });
            let objects = join_all(looks).await.into_iter();
            let objects =
                objects.map(|(id, object)| (id, object.map_err(|failure| failure.unreadable(self.name())))).collect();
            let facts = Facts { hostname: self.name().to_owned(), ..Facts::default() };
            Ok(Found { facts, objects, evidence: Arc::default() })
        }
    }

    /// Returns one item of an object.
    fn item(&self, object: &Self::Object, item: &ItemName) -> Result<ItemReading, Unreadable>;

    /// Returns the ledgers that an object carries.
    fn ledgers<'o>(&self, object: &'o Self::Object) -> &'o Ledgers;

    /// Returns what tells an object from one that is made later under the same name.
    fn uid<'o>(&self, object: &'o Self::Object) -> Option<&'o str> {
        self.ledgers(object).uid()
    }

    /// Returns what brings items into these forms and leaves everything else as it is.
    fn change(&self, object: &Self::Object, items: &[(&ItemName, &Raw)]) -> Self::Change;

    /// Makes a change leave the object with `ledger` in its field, beside whatever else it does.
    fn carry(&self, object: &Self::Object, change: &mut Self::Change, ledger: &Ledger) -> Result<(), NoRoom>;

    /// Sends a change, which the API refuses if the object is not as it was read any more.
    fn write(
        &self,
        id: &Self::Id,
        object: &Self::Object,
        change: &Self::Change,
    ) -> impl Future<Output = Result<(), Self::Failure>> + Send;

    /// Returns what brings an object back after a write that failed or was stored otherwise. `sent` is everything that was
    /// written since it was as in `before`, with the answers.
    fn back(&self, before: &Self::Object, now: &Self::Object, sent: &[Sent<Self>]) -> Self::Change {
        let items = sent.iter().flat_map(|sent| &sent.items);
        let forms: Vec<(&ItemName, Raw)> =
            items.filter_map(|item| Some((item, self.item(before, item).ok()?.raw))).collect();
        self.change(now, &forms.iter().map(|(item, raw)| (*item, raw)).collect::<Vec<_>>())
    }

    /// Returns what is wrong with an item although the API shows it as it was, after everything that was `sent`.
    fn harm(&self, _: &ItemName, _sent: &[Sent<Self>]) -> Option<String> {
        None
    }

    /// Returns what is said of a request about an object that came to nothing, and what to do about it where that is known.
    fn advice(&self, _: &Self::Id, failure: &Self::Failure) -> String {
        failure.text()
    }

    /// Returns the objects whose field for the ledger the user may write. Of others the state alone remembers.
    fn may_carry(&self, ids: BTreeSet<Self::Id>) -> impl Future<Output = BTreeSet<Self::Id>> + Send {
        async { ids }
    }

    /// Returns what seals the secrets of an item, where the API has a place for that which only few can read.
    fn own_key(
        &self,
        _: &Self::Id,
        _: &ItemKey,
        _: KeyRequest,
    ) -> impl Future<Output = Result<Option<String>, Self::Failure>> + Send {
        async { Ok(None) }
    }

    /// Returns whether an item is configured otherwise than it runs: its original stays in the ledger until it does not.
    fn still_runs(&self, _: &Self::Object, _: &ItemName) -> bool {
        false
    }

    /// Returns what is under way at these objects and may still change them, as a phrase.
    fn under_way(&self, _: &BTreeSet<Self::Id>) -> impl Future<Output = Option<String>> + Send {
        async { None }
    }

    /// Looks at what an activation is about. A look begins nothing.
    fn target_status(
        &self,
        activation: &Activation,
    ) -> impl Future<Output = Result<TargetStatus, ConnectionError>> + Send {
        async { Err(cannot(self.name(), activation)) }
    }

    /// Begins an activation, unless the start that the order names is gone already. Returns what remains to be done until it is
    /// complete, where the API does not do it by itself.
    fn activate(
        &self,
        order: &ActivationRequest,
    ) -> impl Future<Output = Result<Option<Rest>, ConnectionError>> + Send {
        async { Err(cannot(self.name(), &order.activation)) }
    }
}

/// What was read for a plan.
#[derive(Debug)]
pub struct Found<O: Objects> {
    /// What is true of the API as a whole.
    pub facts: Facts,
    /// Every object that was asked about.
    pub objects: BTreeMap<O::Id, Result<O::Object, Unreadable>>,
    /// Texts that the kinds need to judge a change.
    pub evidence: Arc<BTreeMap<String, String>>,
}

/// A change that was sent, and what became of it.
#[derive(Debug)]
pub struct Sent<O: Objects> {
    /// The items that it was to bring into other forms; none where it was to bring everything back.
    pub items: Vec<ItemName>,
    /// What was sent.
    pub change: O::Change,
    /// What was answered.
    pub answer: Result<(), O::Failure>,
}

fn cannot(api: &str, activation: &Activation) -> ConnectionError {
    let message = format!("`{}` cannot do a {activation}", visible(api, 120));
    ConnectionError { code: NOT_A_HOST, sent: contract::Sent::No, transient: false, message, help: None }
}
