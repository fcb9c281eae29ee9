//! A node's machine configuration as the object of an API: what is read of it, and how it is written. It carries the ledger
//! itself, in an annotation of the node.
//!
//! Talos has no write that is refused where somebody else was quicker. So what was sent is read again, and where it is not
//! there, that counts as outdated.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::{join, join_all, join3};
use tokio::sync::OnceCell;
use tune_api::ledgers::{Field, Ledgers, NoRoom};
use tune_api::{Failure as _, Found, ItemName, Looks, Meaning, Objects, Rest};
use tune_core::activation::{Activation, Verb};
use tune_core::contract::{
    ActivationRequest, ConnectionError, Keeping, KeyRequest, Kind, ReadRequest, Sent, TargetStatus,
};
use tune_core::item::{ItemKey, Raw};
use tune_core::ledger::Ledger;
use tune_core::reading::{Facts, ItemReading, Layer, Unreadable};
use tune_core::rollout::Quorum;
use tune_source::Url;

use crate::codes::{NOT_A_SETTING, QUORUM, REFUSED, UNREADABLE};
use crate::config::Config;
use crate::etcd;
use crate::failure::Failure;
use crate::form;
use crate::kind::{CONTROL_PLANE, DOCUMENTS, GONE, KIND, PENDING, RELEASE};
use crate::leaf::{Leaf, Step};
use crate::leaves::tree;
use crate::machine::{Change, FIELD, Machine, Note, put, token, value};
use crate::parameter::{Parameter, is_value};
use crate::place::place;
use crate::send::{Stored, merged};
use crate::status::Status;
use crate::talosctl::{ASK, Talosctl};
use crate::yaml::Node;

/// How long the kernel may take for a value: one key that it refuses delays all others by up to a minute.
const KERNEL: Duration = Duration::from_secs(75);
/// How often a value that left the configuration is looked at: a quarter of a second in all. It may go back to the same.
const RESTORED: u32 = 4;
/// The only object of a node. Its name begins the key of each item.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Whole;

impl fmt::Display for Whole {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("configuration")
    }
}

/// Returns the key of the item that a setting is.
pub(crate) fn key_of(leaf: &Leaf) -> ItemKey {
    ItemKey(format!("{Whole}/{leaf}"))
}

/// Returns the setting that an item is.
pub(crate) fn leaf_of(key: &ItemKey) -> Option<Leaf> {
    key.0.strip_prefix("configuration/")?.parse().ok()
}

/// One node.
pub(crate) struct TalosNode {
    pub(crate) talosctl: Talosctl,
    pub(crate) kind: Arc<dyn Kind>,
    release: OnceCell<(u32, u32)>,
    token: OnceCell<Option<String>>,
}

/// Shows no token.
impl fmt::Debug for TalosNode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("TalosNode").field("talosctl", &self.talosctl).finish_non_exhaustive()
    }
}

impl TalosNode {
    pub(crate) fn new(talosctl: Talosctl, kind: Arc<dyn Kind>) -> Self {
        Self { talosctl, kind, release: OnceCell::new(), token: OnceCell::new() }
    }

    /// Returns the release of the node. A program that is older than the node would damage its configuration.
    async fn release(&self) -> Result<(u32, u32), Failure> {
        let ask = || async {
            let text = self.talosctl.ask(&["version"]).await?;
            let mut tags = text.lines().filter_map(|line| line.trim().strip_prefix("Tag:")).map(str::trim);
            let (program, node) = (tags.next().unwrap_or_default(), tags.next().unwrap_or_default());
            match (release(program), release(node)) {
                (Some(old), Some(new)) if old < new => {
                    Err(Failure::TooOld { program: program.to_owned(), node: node.to_owned() })
                }
                (_, Some(new)) => Ok(new),
                (_, None) => Err(Failure::Said("it does not tell its version".to_owned())),
            }
        };
        self.release.get_or_try_init(ask).await.copied()
    }

    async fn boot(&self) -> Result<String, Failure> {
        Ok(self.talosctl.read("/proc/sys/kernel/random/boot_id").await?.unwrap_or_default())
    }

    /// Returns why this node must stay up: without its member, etcd would have no majority. Whatever gates there are, this is
    /// looked at just before a reboot. A single member is nobody's majority but its own, and the plan says that it goes.
    async fn costs_quorum(&self) -> Option<String> {
        let members = etcd::table(&self.talosctl.ask(&["etcd", "members"]).await.ok()?);
        let ask = |row: &BTreeMap<String, String>| {
            let url = row.get("CLIENT URLS").and_then(|urls| Url::parse(urls.split(',').next()?.trim()).ok());
            let member = url.map(|url| self.talosctl.to(url.place.host));
            async move { member?.ask(&["etcd", "status"]).await.ok() }
        };
        let voters = || members.iter().filter(|row| row.get("LEARNER").is_none_or(|learner| learner != "true"));
        let status = join_all(voters().map(ask)).await;
        let is_well = |status: &Option<String>| status.as_ref().is_some_and(|status| !status.contains("no leader"));
        let quorum = Quorum::of(voters().count(), status.iter().filter(|status| is_well(status)).count());
        let is_own = |row: &BTreeMap<String, String>| {
            row.get("CLIENT URLS").is_some_and(|urls| urls.contains(&format!("//{}:", self.talosctl.node)))
        };
        // Nobody loses a member that is down already.
        let is_lost = voters().zip(&status).any(|(row, status)| is_own(row) && !is_well(status));
        (quorum.voters > 1 && quorum.allows_down() == 0 && !is_lost).then(|| {
            let node = tune_core::text::visible(&self.talosctl.node, 120);
            format!(
                "`{node}` stays up: {} of {} members of etcd are well, so none can be spared",
                quorum.healthy, quorum.voters
            )
        })
    }

    /// Has Talos write kernel parameters again that are configured and are not what the kernel has: it does that only with a
    /// change, so they leave the configuration for a moment.
    async fn write_again(&self) -> Result<(), Failure> {
        let machine = self.look(&Whole).await?;
        if let Some(what) = machine.foreign() {
            return Err(Failure::Pending(what));
        }
        let managed: BTreeSet<Leaf> = machine
            .ledgers
            .each()
            .flat_map(|ledger| ledger.entries.keys())
            .filter_map(|(_, key)| leaf_of(key))
            .collect();
        let found = managed.into_iter().filter_map(|leaf| {
            let wanted = machine.active.find(&place(&machine.active, &leaf))?.clone();
            Some((parameter(&leaf)?, leaf, wanted))
        });
        let found = join_all(found.map(|(parameter, leaf, wanted)| async move {
            let has = self.talosctl.read(&parameter.file()).await.ok().flatten().unwrap_or_default();
            (!is_value(&has, wanted.as_text().unwrap_or_default())).then_some((leaf, Some(wanted)))
        }));
        let stale: Vec<(Leaf, Option<Node>)> = found.await.into_iter().flatten().collect();
        if stale.is_empty() {
            return Ok(());
        }
        let mut without = machine.active.clone();
        for (leaf, _) in &stale {
            put(&mut without, leaf, None);
        }
        self.talosctl.change(&machine.active, &without).await?;
        let gone: Vec<_> = stale.iter().map(|(leaf, _)| (leaf.clone(), None)).collect();
        let _ = self.until_in_effect(&gone, &machine.active).await;
        self.talosctl.change(&without, &machine.active).await?;
        self.until_in_effect(&stale, &machine.active).await
    }

    /// Waits until the kernel has what was configured.
    async fn until_in_effect(&self, put: &[(Leaf, Option<Node>)], before: &Config) -> Result<(), Failure> {
        let waits = put.iter().filter_map(|(leaf, to)| Some((parameter(leaf)?, leaf, to)));
        let waits = waits.map(|(parameter, leaf, to)| async move {
            let wanted = to.as_ref().and_then(Node::as_text);
            let was = before.find(&place(before, leaf)).and_then(Node::as_text).unwrap_or_default();
            let (mut looks, mut looked) = (Looks::within(KERNEL), 0);
            let mut has = None;
            while (wanted.is_some() || looked < RESTORED) && looks.another().await {
                looked += 1;
                has = self.talosctl.read(&parameter.file()).await.ok().flatten();
                let is_so = has.as_deref().is_some_and(|has| match wanted {
                    Some(wanted) => is_value(has, wanted),
                    // What comes back is not known here, only that it is another value.
                    None => !is_value(has, was),
                });
                if is_so {
                    return Ok(());
                }
            }
            let Some(wanted) = wanted else { return Ok(()) };
            let has = has.unwrap_or_else(|| "no such parameter".to_owned());
            let key = parameter.key();
            Err(Failure::NotInEffect(format!("the kernel has {has} for `{key}` and does not take {wanted}")))
        });
        join_all(waits).await.into_iter().collect()
    }
}

/// Returns the numbers of `v1.13.9` that decide.
fn release(tag: &str) -> Option<(u32, u32)> {
    let mut numbers = tag.trim_start_matches('v').split('.');
    Some((numbers.next()?.parse().ok()?, numbers.next()?.parse().ok()?))
}

/// Returns the kernel parameter that a setting is.
pub(crate) fn parameter(leaf: &Leaf) -> Option<Parameter> {
    let Some((Step::Key(key), map)) = leaf.path.split_last() else { return None };
    Parameter::new(tree(&leaf.document.kind, &crate::leaf::keys(map))?, key)
}

impl Objects for TalosNode {
    type Id = Whole;
    type Object = Machine;
    type Change = Change;
    type Failure = Failure;

    const SYSTEM: &'static str = "Talos";
    const FIELD: &'static Field = &FIELD;
    /// How long the program and the node may still work on what was sent.
    const HORIZON: Duration = Duration::from_secs(20);

    fn name(&self) -> &str {
        &self.talosctl.node
    }

    fn kind(&self, name: &str) -> Option<&dyn Kind> {
        (name == KIND).then_some(&*self.kind)
    }

    fn object_of(&self, kind: &str, key: &ItemKey) -> Result<Whole, Unreadable> {
        if kind == KIND && leaf_of(key).is_some() {
            return Ok(Whole);
        }
        let message = format!("`{}` is no setting of a machine configuration", tune_core::text::visible(&key.0, 200));
        Err(Unreadable { code: NOT_A_SETTING, message, help: None })
    }

    async fn list(&self) -> Result<BTreeMap<Whole, Option<Ledgers>>, Failure> {
        Ok([(Whole, None)].into())
    }

    async fn look(&self, _: &Whole) -> Result<Machine, Failure> {
        let release = self.release().await?;
        let (configurations, boot) = join(self.talosctl.configurations(), self.boot()).await;
        let Stored { active, persistent, .. } = configurations?;
        Ok(Machine::of(active, persistent, boot?, release))
    }

    async fn read(&self, request: &ReadRequest, _: &BTreeSet<Whole>) -> Result<Found<Self>, Failure> {
        let leaves = request.lookups.iter().flat_map(|lookup| &lookup.keys).filter_map(leaf_of);
        let files: BTreeSet<String> = leaves.filter_map(|leaf| parameter(&leaf)).map(|found| found.file()).collect();
        let kernel = files.into_iter().map(|file| async move {
            let value = self.talosctl.read(&file).await;
            value.map(|value| (file, value))
        });
        let about = join3(self.release(), self.boot(), self.talosctl.read("/etc/machine-id"));
        let (about, configurations, kernel) = join3(about, self.talosctl.configurations(), join_all(kernel)).await;
        // Of several failures the version says most.
        let (release, boot) = (about.0?, about.1?);
        let Stored { active, persistent, .. } = configurations?;
        let mut machine = Machine::of(active, persistent, boot, release);
        machine.kernel = kernel.into_iter().collect::<Result<_, _>>()?;
        let hostname = ["HostnameConfig.hostname", "machine.network.hostname"].into_iter().find_map(|name| {
            let leaf: Leaf = name.parse().ok()?;
            machine.active.find(&leaf)?.as_text().map(str::to_owned)
        });
        let mut evidence = BTreeMap::from([(RELEASE.to_owned(), format!("{}.{}", release.0, release.1))]);
        let kinds: Vec<&str> = machine.active.documents.iter().map(|document| document.id.kind.as_str()).collect();
        evidence.insert(DOCUMENTS.to_owned(), kinds.join(" "));
        if machine.active.is_control_plane() {
            evidence.insert(CONTROL_PLANE.to_owned(), String::new());
        }
        evidence.extend(machine.foreign().map(|pending| (PENDING.to_owned(), pending.to_owned())));
        let keys = request.lookups.iter().flat_map(|lookup| &lookup.keys);
        let is_gone = |key: &&ItemKey| leaf_of(key).is_some_and(|leaf| machine.has_lost(&leaf));
        evidence.insert(GONE.to_owned(), keys.filter(is_gone).map(|key| key.0.as_str()).collect::<Vec<_>>().join("\n"));
        let facts = Facts {
            // Talos makes it of the node's identity, which a new installation changes.
            machine_id: about.2?.filter(|id| !id.is_empty()),
            boot_id: Some(machine.boot.clone()),
            hostname: hostname.unwrap_or_else(|| self.talosctl.node.clone()),
            ..Facts::default()
        };
        Ok(Found { facts, objects: [(Whole, Ok(machine))].into(), evidence: Arc::new(evidence) })
    }

    fn item(&self, machine: &Machine, (_, key): &ItemName) -> Result<ItemReading, Unreadable> {
        let leaf = leaf_of(key).ok_or_else(|| Unreadable {
            code: UNREADABLE,
            message: "this is no setting".to_owned(),
            help: None,
        })?;
        let placed = place(&machine.persistent, &leaf);
        let stored = value(&machine.persistent, &leaf);
        let source = stored.is_some().then(|| placed.to_string());
        let stored = Layer { value: stored, source };
        let running = Layer { value: machine.running(&leaf), source: None };
        // What the kernel has without being told is its default.
        let is_default = stored.value.is_none() && parameter(&leaf).is_some();
        Ok(ItemReading {
            raw: form::raw(machine.persistent.find(&placed)),
            next_start: if is_default { running.clone() } else { stored.clone() },
            running,
            configured: stored,
            writable: true,
        })
    }

    fn ledgers<'o>(&self, machine: &'o Machine) -> &'o Ledgers {
        &machine.ledgers
    }

    fn change(&self, machine: &Machine, items: &[(&ItemName, &Raw)]) -> Change {
        let put = items.iter().filter_map(|((_, key), want)| {
            let leaf = leaf_of(key)?;
            let live = form::raw(machine.persistent.find(&place(&machine.persistent, &leaf)));
            (!form::same(&leaf, &live, want)).then(|| (leaf, form::node(want)))
        });
        Change { put: put.collect(), ledger: Note::Stays }
    }

    fn carry(&self, machine: &Machine, change: &mut Change, ledger: &Ledger) -> Result<(), NoRoom> {
        let whole = machine.ledgers.with(machine.ledgers.text(), ledger)?;
        change.ledger = match whole {
            whole if whole.as_deref() == machine.ledgers.whole() => Note::Stays,
            Some(text) => Note::Becomes(text),
            None => Note::Goes,
        };
        Ok(())
    }

    async fn write(&self, _: &Whole, machine: &Machine, change: &Change) -> Result<(), Failure> {
        if let Some(what) = machine.foreign() {
            return Err(Failure::Pending(what));
        }
        let (active, next) = machine.after(change);
        let talosctl = &self.talosctl;
        let mut now = if active == machine.active {
            talosctl.configurations().await?
        } else {
            talosctl.change(&machine.active, &active).await?
        };
        // Last of all, because the next configuration that is taken live would drop it.
        if next != active {
            talosctl.send(&merged(&active, &next, &now.active).ok_or(Failure::Overwritten)?, "staged").await?;
            now = talosctl.configurations().await?;
        }
        let stored = now.persistent;
        let is_lost = |(leaf, to): &(Leaf, Option<Node>)| {
            let form = |config: &Config| form::raw(config.find(&place(config, leaf)));
            let (stored, before) = (form(&stored), form(&machine.persistent));
            form::same(leaf, &stored, &before) && !form::same(leaf, &stored, &form::raw(to.as_ref()))
        };
        if change.put.iter().any(is_lost) {
            return Err(Failure::Overwritten);
        }
        self.until_in_effect(&change.put, &machine.persistent).await
    }

    fn advice(&self, _: &Whole, failure: &Failure) -> String {
        match failure {
            Failure::Pending(_) => format!("{}: confirm it or take it back first", failure.text()),
            _ => failure.text(),
        }
    }

    async fn own_key(&self, _: &Whole, key: &ItemKey, request: KeyRequest) -> Result<Option<String>, Failure> {
        if request == KeyRequest::Remove || self.kind.keeping(key) == Keeping::NeedsKey {
            return Ok(None);
        }
        let ask = || async { Ok(token(&self.talosctl.configurations().await?.persistent).map(str::to_owned)) };
        self.token.get_or_try_init(ask).await.cloned()
    }

    fn still_runs(&self, machine: &Machine, (_, key): &ItemName) -> bool {
        leaf_of(key).is_some_and(|leaf| machine.waits_for_start(&leaf))
    }

    async fn target_status(&self, activation: &Activation) -> Result<TargetStatus, ConnectionError> {
        let failed = |failure: Failure| failure.error(&self.talosctl.node);
        can_do(activation, &self.talosctl.node)?;
        let status = self.talosctl.ask(&["get", "machinestatus", "--output", "json"]);
        let (mark, status, etcd) = join3(self.boot(), status, self.talosctl.ask(&["etcd", "status"])).await;
        let waits_for = Status::of(&status.map_err(failed)?).waits_for();
        let etcd = match etcd {
            Ok(status) if !status.contains("no leader") => None,
            Ok(_) => Some("etcd to have a leader"),
            Err(failure) if failure.text().contains("only available on control plane") => None,
            Err(_) => Some("its etcd"),
        };
        let waits_for = waits_for.or_else(|| etcd.map(str::to_owned));
        Ok(TargetStatus { mark: mark.map_err(failed)?, waits_for, is_stranded: false })
    }

    async fn activate(&self, order: &ActivationRequest) -> Result<Option<Rest>, ConnectionError> {
        let failed = |failure: Failure| failure.error(&self.talosctl.node);
        can_do(&order.activation, &self.talosctl.node)?;
        if order.activation.verb == Verb::Reload {
            return self.write_again().await.map_err(failed).map(|()| None);
        }
        if self.boot().await.map_err(failed)? != order.mark {
            return Ok(None);
        }
        if let Some(message) = self.costs_quorum().await {
            let help = Some("wait until etcd is whole, or mend the other control planes first".to_owned());
            return Err(ConnectionError { code: QUORUM, sent: Sent::No, transient: true, message, help });
        }
        // A leader that goes without a word costs the cluster an election. A worker has none to give.
        let _ = self.talosctl.call(&["etcd", "forfeit-leadership"], &[], ASK).await;
        match self.talosctl.ask(&["reboot", "--wait=false"]).await {
            // It may take the answer with it.
            Err(failure) if failure.meaning() != Meaning::Lost => Err(failed(failure)),
            Err(failure) => Err(ConnectionError { sent: Sent::Perhaps, ..failed(failure) }),
            Ok(_) => Ok(None),
        }
    }
}

fn can_do(activation: &Activation, node: &str) -> Result<(), ConnectionError> {
    if [Verb::Reboot, Verb::Reload].contains(&activation.verb) {
        return Ok(());
    }
    let message = format!("`{}` is a Talos node, which cannot do a {activation}", tune_core::text::visible(node, 120));
    Err(ConnectionError { code: REFUSED, sent: Sent::No, transient: false, message, help: None })
}
