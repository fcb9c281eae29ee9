//! What a provider is. Its pure half is a [`Kind`]: schema, desired items, judgement. Its effectful half is reached
//! through a [`Connection`], which carries all kinds of one host at once so that a whole plan costs one round trip.
//!
//! A provider knows no HCL, no positions in files, no terminal; it neither sleeps nor retries. The engine owns
//! deadlines, back-off and concurrency.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use crate::activation::Activation;
use crate::address::Address;
use crate::item::{Change, ItemKey, Raw};
use crate::ledger::Ledger;
use crate::path::AttributePath;
use crate::problem::{Advice, Code, Explanation, Problem};
use crate::reading::{Facts, HostReading, Reading};
use crate::resource::{Consent, Host, Resource};
use crate::retry::Class;
use crate::schema::KindSchema;
use crate::secret;
use crate::source::{Command, CommandOutput, Tunnel};

/// The pure half of a provider: one kind of resource.
pub trait Kind: Debug + Send + Sync {
    /// Returns the attributes that the configuration may write.
    fn schema(&self) -> &KindSchema;

    /// Returns the manual entries of every code that this kind reports.
    fn explanations(&self) -> &'static [Explanation];

    /// Returns the items that a resource wants, or every mistake in its attributes. No I/O: it must give the same
    /// answer on any machine.
    fn desired(&self, resource: &Resource) -> Result<Desired, Vec<Problem>>;

    /// Returns the canonical form of an item: two forms are equal in effect exactly when their canonical forms are
    /// equal. Applying it twice is applying it once.
    fn canonical(&self, key: &ItemKey, raw: &Raw) -> Raw;

    /// Returns whether two forms of an item are equal in effect. A kind has its own answer only where that depends on the
    /// system that one of them was read from.
    fn same(&self, key: &ItemKey, a: &Raw, b: &Raw) -> bool {
        a == b || self.canonical(key, a) == self.canonical(key, b)
    }

    /// Judges what writing one resource's desired items over what was read would do. Asked about items that are
    /// already so as well, because advice is about them too.
    fn impact(&self, question: &Question<'_>) -> Impact;

    /// Returns the item by which the reading shows that `tune` wrote this item before: the file that carries its mark
    /// and concerns this item, or the item itself. Where that is not recorded either, the record was lost and the
    /// original is unknown: what is there now must not be taken for it.
    fn marked_by(&self, key: &ItemKey, reading: &Reading) -> Option<ItemKey> {
        let _ = (key, reading);
        None
    }

    /// Returns whether what an item was a part of certainly exists no more: a container, a disk, an interface. Then there
    /// is nothing to put back.
    fn is_gone(&self, _: &ItemKey, _: &Reading) -> bool {
        false
    }

    /// Returns the codes of advice which says that the next boot undoes a value that is written.
    fn undone_at_boot(&self) -> &'static [Code] {
        &[]
    }

    /// Returns the codes of advice that every plan repeats, because it holds for as long as the resource is there.
    fn lasting(&self) -> &'static [Code] {
        &[]
    }

    /// Returns the item that sets this one too when it is written, because the system copies its value. What is particular
    /// is written after what is general, and neither counts as somebody else's change of the other.
    fn set_by(&self, key: &ItemKey) -> Option<ItemKey> {
        let _ = key;
        None
    }

    /// Returns what the system makes of the item when the one that [sets it](Kind::set_by) is brought into the form
    /// `general`; for a form that was read, what the item was at that moment.
    fn copied(&self, key: &ItemKey, general: &Raw) -> Option<Raw> {
        let _ = (key, general);
        None
    }

    /// Returns the registered [connection](crate::connection::ConnectionKind) of the hosts that resources of this kind live
    /// on; `None` for hosts with a shell, and for what lives in an API.
    fn connection(&self) -> Option<&'static str> {
        None
    }

    /// Returns what a resource of the kind `kind` is on a host of this kind's own [`connection`](Kind::connection), given
    /// what it wants where there is a shell; or why there can be nothing like it there. This kind judges the resource from
    /// then on.
    fn translate(&self, kind: &str, desired: Desired) -> Result<Desired, Vec<Problem>> {
        let _ = desired;
        Err(vec![no_shell(kind)])
    }

    /// Returns what whoever makes the whole configuration of a host must put there, so that the next one keeps what a
    /// resource wants; `None` where nobody does that.
    fn render(&self, desired: &Desired) -> Option<String> {
        let _ = desired;
        None
    }

    /// Returns a restorable form as a person reads it, on one line. The caller escapes it.
    fn show(&self, key: &ItemKey, raw: &Raw) -> String {
        let _ = key;
        match raw {
            Raw::Absent => "absent".to_owned(),
            Raw::Text(text) => text.split_whitespace().collect::<Vec<_>>().join(" "),
            Raw::File(file) => format!("{} bytes, mode {:04o}", file.content.len(), file.mode),
            Raw::Secret(_) => secret::SENSITIVE.to_owned(),
        }
    }

    /// Returns what an item is called in a plan: `vm.swappiness`, or a file's path.
    fn label(&self, key: &ItemKey) -> String {
        key.0.clone()
    }

    /// Returns the secrets in a form; one is enough to make all of it a secret. A kind has its own answer where it knows
    /// more than the text tells: the name of the value, or the places where its system keeps keys.
    fn secrets(&self, _: &ItemKey, raw: &Raw) -> Vec<String> {
        secret::in_form(raw)
    }

    /// Returns the key under which an item goes when its form is a secret, where the usual one is made of that form.
    fn key_of_secret(&self, _: &ItemKey, _: &Raw) -> Option<ItemKey> {
        None
    }

    /// Returns the code with which a secret is refused.
    fn secret_code(&self) -> Code {
        crate::plan::SECRET
    }

    /// Returns how the original of an item is kept where it is a secret.
    fn keeping(&self, _: &ItemKey) -> Keeping {
        let has_shell = self.schema().provider.is_none() && self.connection().is_none();
        if has_shell { Keeping::OnHost } else { Keeping::NeedsKey }
    }

    /// Returns whether a form stands for a secret that cannot be had. The engine's vault answers that, and no provider.
    fn is_lost(&self, _: &Raw) -> bool {
        false
    }
}

/// How the original of a secret is kept.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Keeping {
    /// In the ledger of a host, which only root reads.
    OnHost,
    /// In a ledger that others read, sealed with this: `a key in a Secret`. [`Connection::own_key`] gives it.
    Sealed(&'static str),
    /// The system has no place for a key, so the user must have one.
    NeedsKey,
}

/// What is wanted of the key that a system keeps for an item.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum KeyRequest {
    /// To read it. This changes nothing.
    Find,
    /// To read it, and to make one where there is none.
    Make,
    /// To remove one that was made.
    Remove,
}

/// The kinds that a program knows, by name.
pub type Kinds = BTreeMap<&'static str, Arc<dyn Kind>>;

/// Returns what an item is called, by its key where the program does not know its kind: a state may have been written by
/// another version.
pub fn label(kinds: &Kinds, kind: &str, key: &ItemKey) -> String {
    kinds.get(kind).map_or_else(|| key.0.clone(), |kind| kind.label(key))
}

/// What one resource wants.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Desired {
    /// The host or the API that its items are read from and written to.
    pub host: Address,
    /// The host that is down while this resource is activated, where that is another one: the guest of a virtual
    /// machine.
    pub guest: Option<Address>,
    /// The kind that its items are of, where that is another one than its own. A thing that resources of several kinds can
    /// ask for is an item of one kind only: so two of them never claim it, and it keeps its original when it moves from one
    /// to the other.
    pub kind: Option<&'static str>,
    /// Its items, in the order in which they are written: running values before files, so that a value that hangs the
    /// host does not survive a reboot.
    pub items: Vec<DesiredItem>,
}

impl Desired {
    /// Returns what a resource wants whose items are of its own kind, and which takes no other host down.
    pub fn new(host: Address, items: Vec<DesiredItem>) -> Self {
        Self { host, guest: None, kind: None, items }
    }

    /// Returns the kind that the items are of, for a resource of the kind `own`.
    pub fn kind_of_items<'a>(&self, own: &'a str) -> &'a str {
        self.kind.unwrap_or(own)
    }
}

/// One item that a resource wants.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DesiredItem {
    /// Which item. It is a claim too: two resources may not want the same item of one host.
    pub key: ItemKey,
    /// The attribute that asks for it.
    pub path: AttributePath,
    /// Its form after an apply.
    pub want: Raw,
}

/// What a kind is asked to judge: one resource, all of it.
#[derive(Debug, Clone, Copy)]
pub struct Question<'a> {
    /// What the resource wants, or for a revert, what was there first.
    pub desired: &'a Desired,
    /// What was read; it may hold items of other resources of the kind on that host too.
    pub reading: &'a Reading,
    /// What is true of the host.
    pub facts: &'a Facts,
    /// The desired items that `tune` manages already. A file in the place of any other one is somebody else's.
    pub recorded: &'a BTreeSet<ItemKey>,
    /// Whether values are put back. All that is said counts as for an apply, so advice on the choice of a value stays out.
    pub is_revert: bool,
}

/// What a kind has to say about one resource's change.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Impact {
    /// By item; an item without an entry has the default impact.
    pub items: BTreeMap<ItemKey, ItemImpact>,
    /// True and useful, and not asked for.
    pub advice: Vec<Advice>,
    /// Reasons why the change must not be made; they stop the apply.
    pub problems: Vec<Problem>,
    /// The host that the guest of this resource runs on now, as read: when that host is down, so is the guest.
    pub runs_on: Option<Address>,
    /// The hosts that can carry the guest of this resource, wherever it moves. Without an answer every host may.
    pub carriers: Option<BTreeSet<Address>>,
    /// Whether the machine of the guest of this resource is off, as read: then nothing else explains why it is silent.
    pub is_off: bool,
}

/// What writing one item does.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct ItemImpact {
    /// When it takes effect.
    pub effect: Effect,
    /// What must still be done, once the item is as desired, before the running system uses it. Also asked of items that
    /// are as desired already: something here means that what is configured is not in effect. Empty exactly when the
    /// running system uses the desired value, or when writing it is enough.
    pub activations: BTreeSet<Activation>,
    /// Whether the change may cut the connection, so that a detached restore must be armed first.
    pub may_cut_connection: bool,
    /// Dangers that need the user's consent, each with a sentence that says what would happen.
    pub needs: BTreeMap<Consent, String>,
    /// Where another value stays in use that no activation ends, and what ends it. A revert stays owed until then.
    pub lingers: Option<String>,
}

/// When a written item takes effect.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub enum Effect {
    /// As soon as it is written.
    #[default]
    AtOnce,
    /// When the machine boots the next time, which is soon enough: what runs now has its own item.
    NextBoot,
    /// When its activations are done.
    Activation,
}

/// Opens connections. Opening is lazy: nothing is sent before the first request.
pub trait Connector: Debug + Send + Sync {
    /// Returns the connection to a host or an API.
    fn connect(&self, host: &Host) -> Arc<dyn Connection>;
}

/// A boxed future, so that connections can be trait objects.
pub type Pending<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// The effectful half: one host or one API. Each call is one round trip to a host.
pub trait Connection: Debug + Send + Sync {
    /// Reads facts and every lookup. With a fence it first takes the host's lock and raises its epoch, so that nothing
    /// that was sent earlier can take effect any more, and only then looks.
    fn read<'a>(&'a self, request: &'a ReadRequest) -> Pending<'a, Result<HostReading, ConnectionError>>;

    /// Writes the ledger, then every item in order, each by compare-and-set and read back. After a failed item the
    /// rest of the same group is not tried; other groups go on. Gives one outcome per item, in order. An answer that
    /// broke off leaves at least one outcome unknown, because the ledger that stays may not have been written.
    fn apply<'a>(&'a self, batch: &'a Batch) -> Pending<'a, Result<Vec<Outcome>, ConnectionError>>;

    /// Confirms, over a new connection, that the host can still be reached, and thereby disarms the detached restore
    /// that `batch` armed.
    fn confirm<'a>(&'a self, batch: &'a Batch) -> Pending<'a, Result<(), ConnectionError>>;

    /// Looks at what an activation is about: which start of it this is, and whether it is up. A failed look tells
    /// nothing but that it is not up yet.
    fn target_status<'a>(&'a self, activation: &'a Activation) -> Pending<'a, Result<TargetStatus, ConnectionError>> {
        Box::pin(async move { Err(cannot(activation)) })
    }

    /// Begins an activation, unless the start that `order` names is gone already. A reload, a restart and a boot image
    /// are complete when this returns; a reboot and a power cycle are only under way, and [`Connection::target_status`] tells
    /// when they are back.
    fn activate<'a>(&'a self, order: &'a ActivationRequest) -> Pending<'a, Result<(), ConnectionError>> {
        Box::pin(async move { Err(cannot(&order.activation)) })
    }

    /// Runs a program; for probes only. Fails with [`NOT_A_HOST`] on an API.
    fn command<'a>(&'a self, command: &'a Command) -> Pending<'a, Result<CommandOutput, ConnectionError>> {
        let _ = command;
        Box::pin(async { Err(not_a_host("a command")) })
    }

    /// Opens a way to a port as the host sees it, `NAME:PORT`. Fails with [`NOT_A_HOST`] on an API.
    fn tunnel<'a>(&'a self, to: &'a str) -> Pending<'a, Result<Tunnel, ConnectionError>> {
        let _ = to;
        Box::pin(async { Err(not_a_host("a way to a port")) })
    }

    /// Returns what seals the secrets of an item in its ledger: something that only those can read who may read the secrets of
    /// this system. `None` where there is no such thing, or none for this user.
    fn own_key<'a>(
        &'a self,
        _kind: &'a str,
        _: &'a ItemKey,
        _: KeyRequest,
    ) -> Pending<'a, Result<Option<String>, ConnectionError>> {
        Box::pin(async { Ok(None) })
    }

    /// Closes the connection; the next request opens a new one.
    fn close(&self) -> Pending<'_, ()>;
}

/// An activation that is to be done now.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ActivationRequest {
    /// The state on whose behalf it is sent.
    pub lineage: String,
    /// Its place in the order of everything sent.
    pub epoch: Epoch,
    /// What is done.
    pub activation: Activation,
    /// The [`TargetStatus::mark`] from before: another one there means that it has happened already.
    pub mark: String,
    /// After how long the target gives up by itself, for example a guest that does not shut down.
    pub deadline: Duration,
}

/// What one look at the target of an activation showed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TargetStatus {
    /// Names this start of it: the boot id, a unit's invocation id, the process id of a virtual machine. Another start has
    /// another mark.
    pub mark: String,
    /// What is still waited for before it counts as up, for example `units to start`; `None` when it is up.
    pub waits_for: Option<String>,
    /// Whether it lies where an order left it and nothing is under way that would bring it up: a look changes nothing, so
    /// only another order does.
    pub is_stranded: bool,
}

/// The code for what needs a host of another sort, mostly one with a shell.
pub const NOT_A_HOST: Code = Code("tune::plan::not_a_host");

/// The problem of a resource that needs a shell where there is none.
pub(crate) fn no_shell(kind: &str) -> Problem {
    let message = format!("a `{kind}` needs a host with a shell");
    Problem::new(NOT_A_HOST, AttributePath::attribute("host"), message, "this host is reached in another way")
}

fn cannot(activation: &Activation) -> ConnectionError {
    ConnectionError {
        code: NOT_A_HOST,
        sent: Sent::No,
        transient: false,
        message: format!("this connection cannot do a {activation}"),
        help: None,
    }
}

fn not_a_host(what: &str) -> ConnectionError {
    ConnectionError {
        code: NOT_A_HOST,
        sent: Sent::No,
        transient: false,
        message: format!("{what} needs a host with a shell, and this connection leads to none"),
        help: None,
    }
}

/// Everything asked of one host at once.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct ReadRequest {
    /// What to read.
    pub lookups: Vec<Lookup>,
    /// Whether to make sure first that nothing sent earlier can still take effect.
    pub fence: Option<Fence>,
    /// Whether every ledger is wanted, also of things that no lookup names. A host has one for all that is on it. In an
    /// API each thing carries its own, so this costs a request for each; without it only what is read anyway is looked
    /// at. Where one cannot be read, it is among the unusable ledgers; without any lookup the read fails then, because the
    /// others would be taken for the whole.
    pub everything: bool,
}

impl ReadRequest {
    /// Returns how many items are looked up.
    pub fn items(&self) -> usize {
        self.lookups.iter().map(|lookup| lookup.keys.len()).sum()
    }
}

/// Returns what so many items add to the time that a request may take: a host that starts a program or two for each must be
/// able to do thousands, also while it is busy.
pub fn time_for(items: usize) -> Duration {
    const EACH: Duration = Duration::from_millis(250);
    EACH.saturating_mul(u32::try_from(items).unwrap_or(u32::MAX))
}

/// A set of items of one kind.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Lookup {
    /// The kind.
    pub kind: String,
    /// The items.
    pub keys: BTreeSet<ItemKey>,
}

/// The barrier behind which a host may be looked at after something was sent to it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Fence {
    /// The state whose scripts are shut out.
    pub lineage: String,
    /// The run that looks: scripts of earlier runs, and of this run sent before, refuse to write afterwards.
    pub epoch: Epoch,
    /// How long to wait for a running script to end.
    pub patience: Duration,
}

/// The order of everything that is sent to a host: run, then position in the run. The host refuses to write for an
/// epoch that is not above every fence and every batch that it has seen.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Epoch {
    /// The run's number.
    pub run: u64,
    /// Counts what was sent in this run.
    pub sequence: u64,
}

/// Writes for one host, sent as one.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Batch {
    /// The state on whose behalf it is sent.
    pub lineage: String,
    /// Its place in the order of everything sent.
    pub epoch: Epoch,
    /// What the items are, in order; items of one resource stand together.
    pub items: Vec<BatchItem>,
    /// The host's ledger while the batch runs: it must cover both `before` and `after` of every item.
    pub ledger: Ledger,
    /// The host's ledger once every item succeeded; `None` removes it. If any item failed, `ledger` stays.
    pub ledger_after: Option<Ledger>,
    /// The run that wrote the ledger which the plan saw, 0 where there was none. If another one has written there since,
    /// nothing is done: this ledger would drop what that one recorded. `None` where it is not known, or where this run has
    /// written there already.
    pub follows: Option<u64>,
    /// How long the host may work on it before it must stop by itself.
    pub deadline: Duration,
    /// Set when an item may cut the connection: how long the host waits for [`Connection::confirm`] before it restores
    /// every `before` by itself. Then `ledger_after` covers `before` too.
    pub restore_after: Option<Duration>,
}

/// One write.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BatchItem {
    /// The kind.
    pub kind: String,
    /// The item.
    pub key: ItemKey,
    /// From what to what. `before == after` checks that the value is still so and records it in the ledger.
    pub change: Change,
    /// Items with the same number belong to one resource.
    pub group: usize,
}

/// What became of one write.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Outcome {
    /// Written and read back: it is `after`, or was so already.
    Done,
    /// Neither `before` nor `after` was there; nothing was written.
    Conflict {
        /// What was there.
        live: Raw,
    },
    /// The system refused; what was there before is still there, or was put back at once.
    Refused {
        /// What the system said or stored instead, without a full stop.
        message: String,
    },
    /// The write went wrong and what is there now is neither `before` nor `after`.
    Broken {
        /// What went wrong, without a full stop.
        message: String,
        /// What is there now, where that could be read.
        live: Option<Raw>,
    },
    /// An earlier item of the same group failed, or the batch ran out of time before this one.
    NotTried,
    /// No answer arrived for this item.
    Unknown,
}

/// The code of the error by which a host says that another run holds it. It has an exit code of its own, so the engine
/// must know it.
pub const BUSY: Code = Code("tune::remote::busy");

/// The code of the error by which a host says that a later run of the same state has been there. What an earlier one sent
/// can have no effect any more.
pub const OVERTAKEN: Code = Code("tune::remote::stale");

/// Whether a failed request can have had an effect.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Sent {
    /// It was certainly not sent: it may be tried again.
    No,
    /// It may have been sent: only a fenced look can tell.
    Perhaps,
}

/// The code of a look, or of a request, that finds something failed or gone: no waiting brings it back.
pub const UNIT_FAILED: Code = Code("tune::remote::unit_failed");

/// Why a host did not do what it was asked.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct ConnectionError {
    /// The stable code, for example `tune::remote::host_key_changed`.
    pub code: Code,
    /// Whether anything can have happened.
    pub sent: Sent,
    /// Whether trying again a little later can help.
    pub transient: bool,
    /// What is wrong: lower case, no full stop, names the host.
    pub message: String,
    /// What to do, as one imperative sentence.
    pub help: Option<String>,
}

impl ConnectionError {
    /// Returns what this says about [trying again](crate::retry).
    pub fn class(&self) -> Class {
        match (self.transient, self.sent) {
            (false, _) => Class::Permanent,
            (true, Sent::No) => Class::NotSent,
            (true, Sent::Perhaps) => Class::Lost,
        }
    }
}
