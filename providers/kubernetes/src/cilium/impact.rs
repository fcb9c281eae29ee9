//! What other sizes would do: which agents would not start, which nodes get less than they have, and what is lost.

use std::collections::{BTreeMap, BTreeSet};

use tune_core::contract::{DesiredItem, Effect, Impact, ItemImpact, Question};
use tune_core::path::AttributePath;
use tune_core::problem::{Advice, Code, Problem};

use super::agents::is_other;
use super::desired::too_many;
use super::seen::Seen;
use super::sizes::{CT_ANY, CT_TCP, NAT, Size, canonical, canonical_form};
use crate::codes::{
    AGENTS_AWAY, CONNECTIONS_LOST, FEWER_ENTRIES, NAT_SIZE, NO_AGENTS, NO_SUCH_VALUE, NOT_DIVISIBLE, RESTARTS_ITSELF,
    SILENT_AGENTS, TWO_CILIUMS,
};
use crate::makers;
use crate::names::names;
use crate::object::{Id, text};

/// One size with what was read of it.
struct Judged<'a> {
    size: &'static Size,
    item: &'a DesiredItem,
    /// The number of entries that is wanted; a part of the memory is none.
    entries: Option<u64>,
    is_so: bool,
}

/// Judges the items of one resource.
pub(crate) fn impact(question: &Question<'_>) -> Impact {
    let mut impact = Impact::default();
    let id = question.desired.items.first().and_then(|item| Id::of(&item.key));
    let Some(Id::Cilium(of)) = &id else { return impact };
    let (Some(id), Some(seen)) = (&id, Seen::of(question.reading, of)) else { return impact };
    // With its node the agent has gone, and only the settings are left to take away.
    if question.is_revert && of.node().is_some() && seen.nodes.is_empty() {
        return impact;
    }
    let judged: Vec<Judged<'_>> = question.desired.items.iter().filter_map(|item| judge(question, item)).collect();
    for one in &judged {
        let is_pending = seen.waits_for.is_some() || lacking(&seen, one).next().is_some();
        let mut item = ItemImpact::default();
        if !one.is_so || is_pending {
            item.effect = Effect::Activation;
            item.activations = BTreeSet::from([id.activation()]);
        }
        if !one.is_so {
            item.needs = makers::needs(question, id, seen.owner.as_ref());
        }
        impact.items.insert(one.item.key.clone(), item);
    }
    impact.advice = makers::advice(question, id, seen.suspends.as_ref());
    let restarts = judged.iter().find(|one| !impact.items[&one.item.key].activations.is_empty());
    let Some(path) = restarts.map(|one| &one.item.path) else { return impact };
    if judged.iter().any(|one| !one.is_so) {
        impact.problems = makers::problems(id, path, seen.may_change, seen.is_busy.as_ref());
    }
    impact.problems.extend(of_agents(of, &seen, path));
    impact.problems.extend(of_sizes(&seen, &judged));
    impact.advice.extend(advice(&seen, &judged, path));
    impact
}

fn judge<'a>(question: &Question<'_>, item: &'a DesiredItem) -> Option<Judged<'a>> {
    let live = &question.reading.items.get(&item.key)?.as_ref().ok()?.raw;
    let entries = text(&item.want).and_then(|text| text.parse().ok());
    Some(Judged {
        size: Size::of(&item.key)?,
        item,
        entries,
        is_so: canonical_form(live) == canonical_form(&item.want),
    })
}

/// Returns the nodes whose kernel has not what a setting says.
fn lacking<'a>(seen: &'a Seen, one: &'a Judged<'_>) -> impl Iterator<Item = &'a str> {
    let has_other = |has: &u64| one.entries.is_some_and(|wanted| is_other(wanted, *has));
    seen.nodes
        .iter()
        .filter(|(_, node)| !node.own.contains_key(one.size.key))
        .filter(move |(_, node)| node.sizes.get(one.size.key).is_some_and(has_other))
        .map(|(name, _)| name.as_str())
}

/// Returns why the agents must not be restarted now.
fn of_agents(of: &super::Id, seen: &Seen, path: &AttributePath) -> Vec<Problem> {
    let namespace = &of.namespace;
    let mut problems = Vec::new();
    let mut problem = |code: Code, message: String, label: &str, help: &str| {
        problems.push(Problem::new(code, path.clone(), message, label).with_help(help).that_stops_applying());
    };
    if seen.nodes.is_empty() {
        let (place, help) = match of.node() {
            Some(node) => (format!("on a node `{node}`"), "run `kubectl get nodes`"),
            None => (format!("in the namespace `{namespace}`"), "write the `namespace` of the DaemonSet `cilium`"),
        };
        let message = format!("no agent of Cilium runs {place}");
        problem(NO_AGENTS, message, "there is nothing to restart", help);
    }
    if !seen.others.is_empty() {
        let others = names(&seen.others.iter().map(String::as_str).collect::<Vec<_>>());
        let message = format!("agents of Cilium run in `{namespace}` and also in {others}");
        problem(TWO_CILIUMS, message, "both use the same maps of a node", "remove one of them first");
    }
    let silent: Vec<(&str, &String)> =
        seen.nodes.iter().filter_map(|(name, node)| Some((name.as_str(), node.silent.as_ref()?))).collect();
    if let Some((_, why)) = silent.first() {
        let nodes = names(&silent.iter().map(|(name, _)| *name).collect::<Vec<_>>());
        let message = format!("the agent on {nodes} gives no answer: {why}");
        let help = "let the user run commands in the pods of Cilium: `get` and `create` for `pods/exec`";
        problem(SILENT_AGENTS, message, "nobody could tell whether it worked", help);
    }
    problems
}

/// Returns every size with which an agent would not start, or not keep its maps.
fn of_sizes(seen: &Seen, judged: &[Judged<'_>]) -> Vec<Problem> {
    let mut problems = Vec::new();
    let wanted = |key: &str| judged.iter().find(|one| one.size.key == key);
    let path = [NAT, CT_TCP, CT_ANY].into_iter().filter_map(wanted).find(|one| !one.is_so).map(|one| &one.item.path);
    // What is put back may have no size of its own. The agent computes one then that fits.
    let is_known = [NAT, CT_TCP, CT_ANY].into_iter().filter_map(wanted).all(|one| one.entries.is_some());
    if let Some(path) = path.filter(|_| is_known) {
        let too_many = seen.nodes.iter().find_map(|(name, node)| {
            let own = |key: &str| node.own.get(key).and_then(|text| canonical(text).parse().ok());
            let wanted = |key: &str| own(key).or_else(|| wanted(key)?.entries);
            let after = |key: &str| wanted(key).or_else(|| node.sizes.get(key).copied());
            let nat = wanted(NAT).or(seen.nat);
            Some((name, too_many(after(CT_TCP)?, after(CT_ANY)?, nat?)?))
        });
        if let Some((node, why)) = too_many {
            let message = format!("on `{node}` {why}");
            let problem = Problem::new(NAT_SIZE, path.clone(), message, "its agent would not start");
            problems.push(problem.with_help("write `ct_tcp`, `ct_any` and `nat` together").that_stops_applying());
        }
    }
    let cpus = seen.nodes.values().map(|node| node.cpus.max(1)).fold(1, least_common_multiple);
    for one in judged.iter().filter(|one| seen.is_distributed && !one.is_so && !one.size.maps.is_empty()) {
        let Some(entries) = one.entries.filter(|entries| entries % cpus != 0) else { continue };
        let message = format!("`{}` is {entries}, which is no multiple of {cpus}", one.size.name);
        let problem = Problem::new(NOT_DIVISIBLE, one.item.path.clone(), message, "each start would empty the map");
        let next = entries.div_ceil(cpus) * cpus;
        problems.push(problem.with_help(format!("write {next}")).that_stops_applying());
    }
    problems
}

fn least_common_multiple(one: u64, other: u64) -> u64 {
    let (mut a, mut b) = (one, other);
    while b != 0 {
        (a, b) = (b, a % b);
    }
    one / a * other
}

/// Returns which nodes would get less than they have, and what they have.
fn fewer(seen: &Seen, one: &Judged<'_>) -> Option<String> {
    let wanted = one.entries?;
    let mut fewer: BTreeMap<u64, Vec<&str>> = BTreeMap::new();
    for (name, node) in seen.nodes.iter().filter(|(_, node)| !node.own.contains_key(one.size.key)) {
        if let Some(has) = node.sizes.get(one.size.key).filter(|has| **has > wanted) {
            fewer.entry(*has).or_default().push(name);
        }
    }
    let nodes: Vec<String> = fewer.iter().rev().map(|(has, nodes)| format!("{has} on {}", names(nodes))).collect();
    (!nodes.is_empty()).then(|| format!("`{}` is {}", one.size.name, nodes.join(", ")))
}

fn advice(seen: &Seen, judged: &[Judged<'_>], path: &AttributePath) -> Vec<Advice> {
    let mut all = Vec::new();
    let mut say = |code: Code, path: &AttributePath, text: String| all.push(Advice { code, path: path.clone(), text });
    let text = "An agent whose maps get another size forgets the connections of its node when it restarts: those through \
                services and NAT may break, such as mounts of a NAS. So it is when the sizes are put back.";
    say(CONNECTIONS_LOST, path, text.to_owned());
    let fewer: Vec<(&Judged<'_>, String)> =
        judged.iter().filter(|one| !one.is_so).filter_map(|one| Some((one, fewer(seen, one)?))).collect();
    if let Some((first, _)) = fewer.first() {
        let text = format!(
            "This is less than some nodes have now: {}. Without a size of its own, a map grows with the memory of its node.",
            fewer.iter().map(|(_, what)| what.as_str()).collect::<Vec<_>>().join("; ")
        );
        say(FEWER_ENTRIES, &first.item.path, text);
    }
    if !seen.away.is_empty() {
        let nodes = names(&seen.away.iter().map(String::as_str).collect::<Vec<_>>());
        say(AGENTS_AWAY, path, format!("{nodes} gives no answer. Its agent takes the new sizes when the node starts."));
    }
    if !seen.unknown_values.is_empty() {
        let values: Vec<String> = seen.unknown_values.iter().map(|value| format!("`{value}`")).collect();
        let text = format!(
            "The release `{}` sets {}, which its chart does not have. That does nothing, and Flux and Helm do not say so.",
            seen.release,
            values.join(", ")
        );
        say(NO_SUCH_VALUE, path, text);
    }
    if seen.restarts_itself && seen.owner.is_some() {
        let text = "When its values change, the chart itself restarts the agents, two at a time, and asks nobody. With \
                    `rollOutCiliumPods: false` it leaves that to `tune`.";
        say(RESTARTS_ITSELF, path, text.to_owned());
    }
    all
}
