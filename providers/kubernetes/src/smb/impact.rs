//! What other mount options would do: who has to stop for them, whose data is at risk, and which of them do nothing.

use std::collections::{BTreeMap, BTreeSet};

use tune_core::contract::{DesiredItem, Effect, Impact, ItemImpact, Question};
use tune_core::path::AttributePath;
use tune_core::problem::{Advice, Code, Problem};
use tune_core::resource::Consent;

use super::seen::Seen;
use super::{WHEN, setting_of};
use crate::codes::{
    LOOSE_CACHE, NOBODYS_POD, OLD_MOUNT, OPTION_DOES_NOTHING, OPTION_EXPLAINED, SAME_HANDLE, SILENT_NODE, SUSPENDED,
};
use crate::makers;
use crate::names::names;
use crate::object::{Id, text};
use tune_cifs as options;

/// Codes of advice that every plan repeats.
pub(crate) static LASTING: &[Code] = &[SUSPENDED, OLD_MOUNT];

/// Judges the items of one resource.
pub(crate) fn impact(question: &Question<'_>) -> Impact {
    let mut impact = Impact::default();
    let id = question.desired.items.first().and_then(|item| Id::of(&item.key));
    let Some(Id::Volume(of)) = &id else { return impact };
    let (Some(id), Some(mut seen)) = (&id, Seen::of(question.reading, of)) else { return impact };
    let live = |item: &DesiredItem| Some(&question.reading.items.get(&item.key)?.as_ref().ok()?.raw);
    let is_option = |item: &&DesiredItem| item.key != id.owner() && setting_of(&item.key) != Some(WHEN);
    let options: Vec<&DesiredItem> =
        question.desired.items.iter().filter(is_option).filter(|item| live(item).is_some()).collect();
    // An option is judged beside those that come with it.
    seen.options.extend(options.iter().filter_map(|item| text(&item.want)).map(str::to_owned));
    let is_so = |item: &DesiredItem| live(item) == Some(&item.want);
    // Whoever had it mounted at once wants that when it is put back too.
    let is_now = seen.is_now || question.desired.items.iter().any(|item| setting_of(&item.key) == Some(WHEN));
    let is_used = seen.users.values().any(|nodes| !nodes.is_empty()) || seen.waits_for.is_some();
    let changes = options.iter().any(|item| !is_so(item));
    let restarts = is_now && is_used && (changes || !seen.stale.is_empty() || seen.waits_for.is_some());
    for item in &options {
        let mut judged = ItemImpact::default();
        if restarts {
            judged.effect = Effect::Activation;
            judged.activations = BTreeSet::from([id.activation()]);
            let danger = format!("{} while the share is mounted anew", stops(&seen));
            judged.needs.insert(Consent::Outage, danger);
        } else if !is_so(item) && is_used {
            judged.effect = Effect::Activation;
        }
        judged.lingers = lingers(&seen, item, live(item).and_then(text)).filter(|_| !restarts);
        if !is_so(item) {
            judged.needs.extend(makers::needs(question, id, seen.owner.as_ref()));
            judged.needs.extend(stale_data(&seen, item));
        }
        impact.items.insert(item.key.clone(), judged);
    }
    impact.advice = makers::advice(question, id, seen.suspends.as_ref());
    let Some(first) = options.iter().find(|item| !is_so(item)).or(options.first()) else { return impact };
    if changes {
        impact.problems = makers::problems(id, &first.path, seen.may_change, seen.is_busy.as_ref());
    }
    if restarts {
        impact.problems.extend(obstacles(&seen, &first.path, question.is_revert));
    }
    impact.advice.extend(options.iter().flat_map(|item| explained(&seen, item, is_so(item))));
    if !restarts && !question.is_revert && (changes || !seen.stale.is_empty()) && is_used {
        impact.advice.push(Advice { code: OLD_MOUNT, path: first.path.clone(), text: old_mounts(&seen) });
    }
    impact
}

/// Returns where the share stays mounted with something else than an item wants. `listed` is what the volume says now.
fn lingers(seen: &Seen, item: &DesiredItem, listed: Option<&str>) -> Option<String> {
    let (setting, want) = (setting_of(&item.key)?, text(&item.want));
    let others = seen.mounts.iter().filter_map(|(node, mounted)| {
        let shown = options::shown(setting, mounted)?;
        // Where the kernel's default is not known, it is enough that the node has what leaves the list.
        let is_other = !options::is_so(setting, want, mounted) || (want != listed && listed == Some(&shown));
        is_other.then(|| {
            if shown.is_empty() { format!("no `{setting}` on {node}") } else { format!("`{shown}` on {node}") }
        })
    });
    let others: Vec<String> =
        others.chain(seen.silent.keys().map(|node| format!("unknown options on {node}"))).collect();
    (!others.is_empty()).then(|| {
        format!(
            "the share stays mounted with {}. Stop every pod there that uses it once, and run this again; or apply with \
             `remount = \"now\"` first",
            others.join(", ")
        )
    })
}

/// Returns who stops, with the nodes.
fn stops(seen: &Seen) -> String {
    let on = |(user, nodes): (&String, &BTreeSet<String>)| {
        let nodes: Vec<&str> = nodes.iter().map(String::as_str).collect();
        if nodes.is_empty() { user.clone() } else { format!("{user} (on {})", names(&nodes)) }
    };
    let users: Vec<String> = seen.users.iter().map(on).collect();
    let verb = if users.len() == 1 { "stops" } else { "stop" };
    format!("{} {verb}", names(&users.iter().map(String::as_str).collect::<Vec<_>>()))
}

/// Returns the danger of a cache that does not hear of others.
fn stale_data(seen: &Seen, item: &DesiredItem) -> BTreeMap<Consent, String> {
    let is_loose = text(&item.want) == Some("cache=loose") && seen.writers > 1;
    let danger = || {
        let text = format!(
            "{} pods write to this share, and with `cache = \"loose\"` none hears of the others: old data may be read, and written \
             back. Programs on the NAS itself cannot be counted",
            seen.writers
        );
        (Consent::DataLoss, text)
    };
    is_loose.then(danger).into_iter().collect()
}

/// Returns why the workloads must not be stopped.
fn obstacles(seen: &Seen, path: &AttributePath, is_revert: bool) -> Vec<Problem> {
    let without = if is_revert { "or apply once without `remount`" } else { "or leave `remount` out" };
    let mut problems = Vec::new();
    let mut problem = |code: Code, message: String, label: &str, help: &str| {
        problems.push(Problem::new(code, path.clone(), message, label).with_help(help).that_stops_applying());
    };
    if let Some((pod, why)) = seen.nobodys.iter().next() {
        let help = &format!("stop it yourself first, {without}");
        problem(NOBODYS_POD, format!("pod `{pod}` uses the volume: {why}"), "nobody would start it again", help);
    }
    if !seen.twins.is_empty() {
        let twins = names(&seen.twins.iter().map(String::as_str).collect::<Vec<_>>());
        let message = format!("{twins} and this volume have the same `volumeHandle`");
        let help = &format!("give each volume a handle of its own, {without}");
        problem(SAME_HANDLE, message, "they share one mount, with the options of the first", help);
    }
    if let Some((node, why)) = seen.silent.iter().next() {
        let message = format!("`{node}` does not tell how the share is mounted: {why}");
        let help = "bring the node and its pod of the driver back first, and let the user run commands there";
        problem(SILENT_NODE, message, "nobody could tell whether it worked", help);
    }
    problems
}

/// Returns which nodes have the old options, and for how long.
fn old_mounts(seen: &Seen) -> String {
    let nodes: Vec<&str> = match seen.stale.len() {
        0 => seen.users.values().flatten().map(String::as_str).collect::<BTreeSet<_>>().into_iter().collect(),
        _ => seen.stale.keys().map(String::as_str).collect(),
    };
    let on = if nodes.is_empty() { String::new() } else { format!(" on {}", names(&nodes)) };
    format!(
        "The share stays mounted with other options{on} until every pod there that uses it has stopped once. A rolling restart \
         is not enough. `remount = \"now\"` does it."
    )
}

/// Returns what people get wrong about an option.
fn explained(seen: &Seen, item: &DesiredItem, is_so: bool) -> Vec<Advice> {
    let Some(option) = text(&item.want).filter(|_| !is_so) else { return Vec::new() };
    let say = |code: Code, text: &str| vec![Advice { code, path: item.path.clone(), text: text.to_owned() }];
    let has = |setting: &str| options::get(&seen.options, setting).is_ok_and(|option| option.is_some());
    match option {
        "noatime" => say(
            OPTION_DOES_NOTHING,
            "`noatime` changes nothing: the kernel never writes access times to a share of SMB.",
        ),
        "cache=loose" => say(
            LOOSE_CACHE,
            "`cache = \"strict\"`, which is the default, caches too, for as long as the server grants that. `loose` goes on when \
             it does not: whatever else writes to the share, also on the NAS itself, is seen late or overwritten.",
        ),
        "nobrl" => say(
            OPTION_EXPLAINED,
            "With `nobrl` locks stay on the node. SQLite needs that on many servers; two nodes then do not see each other's locks.",
        ),
        _ if option.starts_with("actimeo=") && (has("acregmax") || has("acdirmax")) => say(
            OPTION_DOES_NOTHING,
            "The kernel ignores `actimeo` behind `acregmax` or `acdirmax`, which are in the list. Remove those.",
        ),
        _ if option.starts_with("echo_interval=") => say(
            OPTION_EXPLAINED,
            "After three times `echo_interval` without an answer the kernel connects anew. TCP's keepalive does not count for a share.",
        ),
        _ if option.starts_with("actimeo=") => say(
            OPTION_EXPLAINED,
            "With a long `actimeo` a program sees the size of a file as it was that many seconds ago, also while another one writes it.",
        ),
        _ => Vec::new(),
    }
}
