//! What a change of a machine would do: which options take effect at once and which wait for a power cycle, what else
//! that would activate, what the user must consent to, and what cannot work.

use std::collections::{BTreeMap, BTreeSet};

use tune_core::activation::{Activation, Verb};
use tune_core::contract::{DesiredItem, Effect, Impact, ItemImpact, Question};
use tune_core::item::{ItemKey, Raw};
use tune_core::path::AttributePath;
use tune_core::problem::Problem;
use tune_core::reading::Reading;
use tune_core::resource::Consent;
use tune_core::secret;
use tune_core::text::visible;

use crate::codes::{DISPLAY, HIBERNATED, NO_DEVICE, NO_VM, NOT_ALLOWED, OLD_LIMIT, ROOT_ONLY};
use crate::forecast::{self, Forecast};
use crate::key::{Key, Place};
use crate::permissions::{self, Need, POWER};
use crate::property::PropertyString;
use crate::rules::{self, Machine, Part};
use crate::table::{DRIVE, ROOT, grammar};
use crate::vm::{self, Cluster, Entry, LastCluster, Vm};
use crate::{advice, notes, releases};

/// One item with everything that is known of it.
#[derive(Debug)]
pub(crate) struct Judged<'a> {
    pub(crate) key: &'a Key,
    pub(crate) item: &'a DesiredItem,
    /// Whether it is as desired already.
    pub(crate) is_so: bool,
    /// What becomes of it when it is written.
    pub(crate) forecast: Forecast,
    /// Whether a power cycle is due for it.
    pub(crate) waits: bool,
}

/// Judges the items of one resource.
pub(crate) fn impact(question: &Question<'_>, clusters: &LastCluster) -> Impact {
    let mut impact = Impact::default();
    let items: Vec<(Key, &DesiredItem)> =
        question.desired.items.iter().filter_map(|item| Some((Key::parse(&item.key)?, item))).collect();
    let Some((first, _)) = items.first() else { return impact };
    let vmid = first.vmid;
    let Some(vm) = vm::vm_of(question.reading, vmid) else { return impact };
    let cluster = clusters.of(question.reading);
    // What is so already is not written, even where it would be another text.
    let written = items.iter().filter(|(_, item)| !is_so(question, item));
    let after = forecast::after(&vm, written.map(|(key, item)| (key, &item.want)));
    let text_after = |key: &Key| after.get(&key.option).and_then(Option::as_deref);
    let judged: Vec<Judged<'_>> =
        items.iter().filter_map(|(key, item)| judge(question, &vm, key, item, text_after(key))).collect();
    let foreign = foreign(question, vmid, &vm);
    for one in &judged {
        impact.items.insert(one.item.key.clone(), item_impact(question, &vm, one, &foreign));
    }
    let part = Part {
        items: &items,
        others: &others(question.reading, vmid, &items),
        cycled: judged.iter().find(|one| one.waits).map(|one| one.item),
    };
    impact.problems = rules::problems(&Machine::new(&after, &vm, &cluster), &part);
    let changed = || judged.iter().filter(|one| !one.is_so);
    impact.problems.extend(releases::problems(changed().map(|one| (one.key, one.item)), cluster.capabilities.release));
    impact.problems.extend(hibernated(vmid, &vm, changed().next()));
    impact.problems.extend(old_display(&vm, &judged).filter(|_| !question.is_revert));
    impact.problems.extend(old_limits(&vm, &judged));
    impact.problems.extend(not_allowed(&cluster, vmid, &vm, &judged, &after));
    impact.advice = advice::advice(question, vmid, &vm, &judged, &after);
    if !question.is_revert && judged.iter().any(|one| !one.is_so || !question.recorded.contains(&one.item.key)) {
        notes::preflight(question, &cluster, (vmid, &vm), &after, &mut impact);
    }
    impact.runs_on = cluster.node_hosts.get(&vm.node).and_then(|host| host.parse().ok());
    impact.is_off = !vm.running;
    impact.carriers = cluster.node_hosts.values().map(|host| host.parse().ok()).collect();
    impact
}

/// Returns whether the device of an item was removed, or its whole machine. One that is only hidden from the user was not.
pub(crate) fn is_gone(item: &ItemKey, reading: &Reading, clusters: &LastCluster) -> bool {
    let (Some(key), Some(why)) = (Key::parse(item), reading.failure(item)) else { return false };
    let cluster = clusters.of(reading);
    let may_see = |all| permissions::may(all, &format!("/vms/{}", key.vmid), "VM.Audit");
    (why.code == NO_DEVICE && vm::vm_of(reading, key.vmid).is_some_and(|vm| !vm.options.contains_key(&key.option)))
        || (why.code == NO_VM && cluster.permissions.as_ref().is_some_and(may_see))
}

/// Returns items of the machine that other resources manage.
fn others(reading: &Reading, vmid: u32, items: &[(Key, &DesiredItem)]) -> Vec<Key> {
    let of_machine = ItemKey(format!("{vmid}/"))..ItemKey(format!("{vmid}0"));
    let keys = reading.items.range(of_machine).filter_map(|(key, _)| Key::parse(key));
    keys.filter(|key| !items.iter().any(|(own, _)| own == key)).collect()
}

/// Returns the problem of a machine whose memory lies on the disk: it takes no changes, and that does not pass by itself.
fn hibernated(vmid: u32, vm: &Vm, changed: Option<&Judged<'_>>) -> Option<Problem> {
    let one = changed.filter(|_| vm.lock.as_deref() == Some("suspended"))?;
    let message = format!("VM {vmid} is suspended to disk, and takes no changes until it runs again");
    let help = format!("start it first, with `qm start {vmid}` on the node `{}`", visible(&vm.node, 40));
    Some(
        Problem::new(HIBERNATED, one.item.path.clone(), message, "it is hibernated")
            .with_help(help)
            .that_stops_applying(),
    )
}

/// Returns the problem of a display that counts as the default and is not: without `vga`, a machine with a Windows before
/// Vista has `cirrus` (qemu-server 9.2.6, QemuServer.pm, `get_vga_properties`).
fn old_display(vm: &Vm, judged: &[Judged<'_>]) -> Option<Problem> {
    let configured = |option: &str| vm.options.get(option).and_then(Entry::configured).unwrap_or_default();
    let system = Some(configured("ostype")).filter(|system| ["wxp", "w2k", "w2k3"].contains(system))?;
    let is_said = PropertyString::parse(grammar("type"), configured("vga")).get("type").is_some();
    let of_display = |one: &&Judged<'_>| one.key.option == "vga" && one.key.sub.as_deref() == Some("type");
    let one = judged.iter().find(of_display).filter(|one| one.is_so && !is_said)?;
    let message = format!("without `vga`, a machine with `ostype = \"{system}\"` has `cirrus`, and not `std`");
    let problem = Problem::new(DISPLAY, one.item.path.clone(), message, "it would not be written");
    Some(problem.with_help(format!("run `qm set {} --vga std` on its node, once", one.key.vmid)))
}

fn is_so(question: &Question<'_>, item: &DesiredItem) -> bool {
    let found = question.reading.items.get(&item.key).and_then(|found| found.as_ref().ok());
    found.is_some_and(|found| crate::same(&item.key, &found.raw, &item.want))
}

fn judge<'a>(
    question: &Question<'_>,
    vm: &Vm,
    key: &'a Key,
    item: &'a DesiredItem,
    after: Option<&str>,
) -> Option<Judged<'a>> {
    question.reading.items.get(&item.key)?.as_ref().ok()?;
    let same = |raw: &Raw| crate::same(&item.key, raw, &item.want);
    let current = vm.options.get(&key.option).and_then(|entry| entry.current.as_deref());
    let runs = same(&vm::bare(key, current));
    let is_so = is_so(question, item);
    let forecast = forecast::forecast(vm, key, after);
    let waits = vm.running
        && match forecast {
            _ if is_so => !runs,
            Forecast::Silent => true,
            Forecast::Pending => !runs,
            Forecast::AtOnce | Forecast::Replugged => false,
        };
    Some(Judged { key, item, is_so, forecast, waits })
}

fn item_impact(question: &Question<'_>, vm: &Vm, one: &Judged<'_>, foreign: &[String]) -> ItemImpact {
    let vmid = one.key.vmid;
    let mut impact = ItemImpact::default();
    if one.waits {
        impact.effect = Effect::Activation;
        impact.activations = BTreeSet::from([Activation::of(Verb::PowerCycle, vmid.to_string())]);
        if !foreign.is_empty() {
            let danger = format!(
                "the power cycle of VM {vmid} would also activate what somebody else left pending: {}",
                foreign.join(", ")
            );
            impact.needs.insert(Consent::ForeignPending, danger);
        }
    }
    let entry = vm.options.get(&one.key.option);
    if let Some(text) = entry.filter(|_| !one.is_so && !question.recorded.contains(&one.item.key)).and_then(|entry| {
        let (current, configured) =
            (vm::bare(one.key, entry.current.as_deref()), vm::bare(one.key, entry.configured()));
        (entry.is_pending() && current != configured).then(|| crate::show(&one.item.key, &configured))
    }) {
        let danger =
            format!("somebody left `{}` of VM {vmid} pending as {text}, which would be replaced", one.key.label());
        impact.needs.entry(Consent::ForeignPending).or_insert(danger);
    }
    if let Some(danger) = data_loss(one) {
        impact.needs.insert(Consent::DataLoss, danger);
    }
    impact
}

fn data_loss(one: &Judged<'_>) -> Option<String> {
    let Raw::Text(want) = &one.item.want else { return None };
    let disk = &one.key.option;
    match (one.key.sub.as_deref()?, want.as_str()) {
        ("cache", "unsafe") => Some(format!(
            "with `cache = \"unsafe\"` what the guest flushes to `{disk}` is not flushed: a crash of the host loses \
             acknowledged writes"
        )),
        ("snapshot", "1") => Some(format!(
            "with `snapshot` everything that is written to `{disk}` is thrown away when the machine stops"
        )),
        _ => None,
    }
}

/// Returns the disks whose change would take a limit away that stands there in an old notation: Proxmox makes `mbps=0.000`
/// of it with any write of the disk.
fn old_limits(vm: &Vm, judged: &[Judged<'_>]) -> Vec<Problem> {
    let mut disks = BTreeSet::new();
    let changing = judged.iter().filter(|one| !one.is_so && matches!(Place::of(&one.key.option), Some(Place::Disk(_))));
    let old_limit = |one: &Judged<'_>| {
        let disk = &one.key.option;
        let string = PropertyString::parse(DRIVE, vm.options.get(disk)?.configured()?);
        let old = ["bps", "bps_rd", "bps_wr"].into_iter().find(|limit| string.get(limit).is_some())?;
        disks.insert(disk.clone()).then(|| {
            let value = visible(string.get(old).unwrap_or_default(), 40);
            let message =
                format!("`{disk}` has the old limit `{old}={value}`, which Proxmox drops with any change of the disk");
            let vmid = one.key.vmid;
            Problem::new(OLD_LIMIT, one.item.path.clone(), message, "the limit would be lost")
                .with_help(format!(
                    "write it as `m{old}`, in megabytes, on the node first: `qm config {vmid}` shows the disk"
                ))
                .that_stops_applying()
        })
    };
    changing.filter_map(old_limit).collect()
}

/// Returns what is pending in a machine and is nobody's here, as phrases.
fn foreign(question: &Question<'_>, vmid: u32, vm: &Vm) -> Vec<String> {
    let is_ours = |key: &Key| question.reading.items.contains_key(&key.item());
    let pending = vm.options.iter().filter(|(_, entry)| entry.is_pending());
    let mut phrases = Vec::new();
    for (option, entry) in pending {
        let key = |sub: Option<&str>| Key { vmid, option: option.clone(), sub: sub.map(str::to_owned) };
        match Place::of(option).and_then(Place::string) {
            Some((grammar, _)) if !entry.delete && entry.current.is_some() => {
                for (sub, before, after) in differences(grammar, entry) {
                    if !is_ours(&key(Some(&sub))) {
                        phrases.push(phrase(&format!("{option}.{sub}"), before.as_deref(), after.as_deref()));
                    }
                }
            }
            Some((_, rows)) if !entry.delete && rows.iter().any(|row| is_ours(&key(Some(row.name)))) => {}
            _ if is_ours(&key(None)) => {}
            _ => phrases.push(phrase(option, entry.current.as_deref(), entry.configured())),
        }
    }
    phrases
}

/// Returns the sub-options that are pending: `(name, before, after)`.
fn differences(grammar: crate::property::Grammar, entry: &Entry) -> Vec<(String, Option<String>, Option<String>)> {
    let entries = |text: Option<&str>| -> BTreeMap<String, String> {
        let string = PropertyString::parse(grammar, text.unwrap_or_default());
        string.entries().into_iter().map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
    };
    let (before, after) = (entries(entry.current.as_deref()), entries(entry.configured()));
    let names: BTreeSet<&String> = before.keys().chain(after.keys()).collect();
    let differing = names.into_iter().filter(|name| before.get(*name) != after.get(*name));
    differing.map(|name| (name.clone(), before.get(name).cloned(), after.get(name).cloned())).collect()
}

fn phrase(name: &str, before: Option<&str>, after: Option<&str>) -> String {
    let shown = |text: Option<&str>| match text {
        None => "absent".to_owned(),
        Some(text) if secret::in_value(name, text).is_empty() => visible(text, 80),
        Some(_) => secret::SENSITIVE.to_owned(),
    };
    format!("`{name}` {} -> {}", shown(before), shown(after))
}

/// Returns every privilege that the user lacks, each on the first item that needs it.
fn not_allowed(
    cluster: &Cluster,
    vmid: u32,
    vm: &Vm,
    judged: &[Judged<'_>],
    after: &BTreeMap<String, Option<String>>,
) -> Vec<Problem> {
    let mut needed: BTreeMap<Need, &AttributePath> = BTreeMap::new();
    for one in judged.iter().filter(|one| !one.is_so) {
        let option = &one.key.option;
        let before = vm.options.get(option).and_then(|entry| entry.current.as_deref());
        let after = after.get(option).and_then(Option::as_deref);
        for need in permissions::needs(one.key, before, after, cluster.capabilities.release) {
            needed.entry(need).or_insert(&one.item.path);
        }
    }
    if let Some(one) = judged.iter().find(|one| one.waits) {
        needed.entry(Need::on_vm(vmid, POWER)).or_insert(&one.item.path);
    }
    let missing = permissions::missing(cluster, &needed.keys().cloned().collect());
    let user = visible(&cluster.user, 80);
    let problem = |need: &Need| {
        let path = needed[need].clone();
        if need.privilege == ROOT {
            return Problem::new(
                ROOT_ONLY,
                path,
                format!("`{user}` may not change this"),
                "only root@pam itself may, and no token",
            )
            .with_help("log in as root@pam with a password, or set it on the node with `qm set`")
            .that_stops_applying();
        }
        let or = need.or.map(|other| format!(" or {other}")).unwrap_or_default();
        let message = format!("`{user}` lacks the privilege {}{or} on {}", need.privilege, need.path);
        // One role for everything that is missing there: the lines are the same for each, and are run once.
        let here = missing.iter().filter(|other| other.path == need.path && other.privilege != ROOT);
        let lacking = here.map(|other| other.privilege).collect();
        Problem::new(NOT_ALLOWED, path, message, "the API would refuse")
            .with_help(permissions::grant(cluster, &need.path, &lacking))
            .that_stops_applying()
    };
    missing.iter().map(problem).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_somebody_left_pending_tells_no_secret() {
        assert_eq!(phrase("cipassword", None, Some("hunter2")), "`cipassword` absent -> (sensitive)");
        assert_eq!(phrase("args", Some("-S"), Some("-spice port=1,password=hunter2")), "`args` -S -> (sensitive)");
    }
}
