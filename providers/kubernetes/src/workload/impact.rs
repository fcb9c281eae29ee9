//! What a change of a workload would do: whose value it replaces, whether new pods can start, and who is away meanwhile.

use std::collections::{BTreeMap, BTreeSet};

use tune_core::contract::{DesiredItem, Effect, Impact, ItemImpact, Question};
use tune_core::item::Raw;
use tune_core::path::AttributePath;
use tune_core::problem::{Advice, Code, Problem};
use tune_core::text::visible;

use super::etcd;
use super::key::{Key, Part, Sort};
use super::seen::{Amounts, Bounds, NODES, Seen};
use crate::codes::{CHANGED_ON_THE_WAY, DOES_NOT_FIT, HELD_BACK, LIMITS_CPU, NOT_MANAGEABLE, ONLY_POD, SNAPSHOTS};
use crate::makers;
use crate::object::{Id, text};
use crate::quantity::billionths;

/// One item with what was read of it.
struct Judged<'a> {
    /// `None` for a field of a custom resource.
    key: Option<Key>,
    item: &'a DesiredItem,
    live: &'a Raw,
    /// Whether the object says so already.
    is_so: bool,
}

/// Judges the items of one resource.
pub(crate) fn impact(question: &Question<'_>) -> Impact {
    let mut impact = Impact::default();
    let Some(id) = question.desired.items.first().and_then(|item| Id::of(&item.key)) else { return impact };
    let Some(seen) = Seen::of(question.reading, &id) else { return impact };
    let judged: Vec<Judged<'_>> = question.desired.items.iter().filter_map(|item| judge(question, &id, item)).collect();
    for one in &judged {
        impact.items.insert(one.item.key.clone(), item_impact(question, &id, &seen, one));
        // Neither keeps the workload from saying what it said.
        if !question.is_revert {
            impact.problems.extend(on_the_way(question, &seen, one));
            impact.problems.extend(no_value(&seen, one));
        }
    }
    impact.advice = makers::advice(question, &id, seen.suspends.as_ref());
    let changed = judged.iter().find(|one| !one.is_so).map(|one| &one.item.path);
    impact.advice.extend(advice(&id, &seen, &judged, changed));
    let Some(path) = changed else { return impact };
    if let Some(why) = &seen.held_back {
        let message = format!("the pods of {id} would keep their old values: {why}");
        let problem = Problem::new(HELD_BACK, path.clone(), message, "no pod would get it");
        let help = match &id {
            Id::Workload(it) if it.sort == Sort::Deployment => {
                format!("run `kubectl -n {} rollout resume deployment/{}` first", it.namespace, it.name)
            }
            _ => "let its controller replace the pods first".to_owned(),
        };
        impact.problems.push(problem.with_help(help).that_stops_applying());
    }
    impact.problems.extend(makers::problems(&id, path, seen.may_change, seen.is_busy.as_ref()));
    if let Id::Workload(_) = &id {
        impact.problems.extend(amounts(question, &id, &seen, &judged));
    }
    impact
}

/// Whether the makers of an object leave it alone is judged by whoever knows them.
fn judge<'a>(question: &Question<'a>, id: &Id, item: &'a DesiredItem) -> Option<Judged<'a>> {
    let live = &question.reading.items.get(&item.key)?.as_ref().ok()?.raw;
    let is_so = super::canonical(&item.key, live) == super::canonical(&item.key, &item.want);
    (item.key != id.owner()).then(|| Judged { key: Key::parse(&item.key), item, live, is_so })
}

fn item_impact(question: &Question<'_>, id: &Id, seen: &Seen, one: &Judged<'_>) -> ItemImpact {
    let mut impact = ItemImpact::default();
    if !one.is_so || (seen.waits_for.is_some() && seen.held_back.is_none()) {
        impact.effect = Effect::Activation;
        impact.activations = BTreeSet::from([id.activation()]);
    }
    if !one.is_so {
        impact.needs = makers::needs(question, id, seen.owner.as_ref());
    }
    impact
}

/// Returns the problem of a setting that the pods do not get, although they are all as new as the workload.
fn on_the_way(question: &Question<'_>, seen: &Seen, one: &Judged<'_>) -> Option<Problem> {
    let found = question.reading.items.get(&one.item.key)?.as_ref().ok()?;
    let (said, runs) = (found.configured.value.as_ref()?, found.running.value.as_ref()?);
    let key = one.key.as_ref()?;
    let is_other = seen.waits_for.is_none() && seen.held_back.is_none() && said != runs;
    is_other.then(|| {
        let label = key.label();
        let message = format!(
            "the workload says `{label}` is {}, and its pods run with {}",
            visible(said, 80),
            visible(runs, 80)
        );
        Problem::new(
            CHANGED_ON_THE_WAY,
            one.item.path.clone(),
            message,
            "something changes the pods while they are made",
        )
        .with_help("look for a VerticalPodAutoscaler or an admission webhook that is about these pods")
        .that_stops_applying()
    })
}

/// Returns the problem of a switch whose value may be none: in `--verbose serve`, `serve` is what the program is to do.
fn no_value(seen: &Seen, one: &Judged<'_>) -> Option<Problem> {
    let Some(Key { container, part: Part::Argument(name), .. }) = &one.key else { return None };
    let (live, want) = (text(one.live)?, text(&one.item.want)?);
    let is_switch = |text: &str| ["true", "false"].contains(&text) || text == name;
    let is_apart = seen.containers.iter().any(|it| it.name == *container && it.apart.contains(name));
    (is_apart && is_switch(want) && !is_switch(live)).then(|| {
        let message = format!("`{}` may be the value of `{name}`, or what the program is to do", visible(live, 80));
        let problem = Problem::new(NOT_MANAGEABLE, one.item.path.clone(), message, "nobody could tell");
        problem
            .with_help(format!("write `{name}=true` or `{name}=false` into the workload first"))
            .that_stops_applying()
    })
}

/// Returns every amount with which a new pod would not start.
fn amounts(question: &Question<'_>, id: &Id, seen: &Seen, judged: &[Judged<'_>]) -> Vec<Problem> {
    let namespace = id.namespace();
    let bounds = Bounds::of(question.reading, namespace);
    let nodes: BTreeMap<String, String> =
        question.reading.evidence.get(NODES).and_then(|text| serde_json::from_str(text).ok()).unwrap_or_default();
    let after = after(seen, judged);
    let mut problems = Vec::new();
    let mut problem = |path: &AttributePath, message: String, label: &str| {
        problems.push(Problem::new(DOES_NOT_FIT, path.clone(), message, label).that_stops_applying());
    };
    let mut resources = BTreeSet::new();
    for one in judged.iter().filter(|one| !one.is_so) {
        let (Some(key), Raw::Text(want)) = (&one.key, &one.item.want) else { continue };
        let (Some(name), Some(amount)) = (resource(&key.part), billionths(want)) else { continue };
        let container = after.iter().find(|container| container.name == key.container);
        let other = |of: fn(&Amounts) -> &BTreeMap<String, String>| container.and_then(|it| of(it).get(name));
        let (request, limit) = (other(|it| &it.requests), other(|it| &it.limits));
        if let (Some(request), Some(limit)) = (request, limit)
            && billionths(request) > billionths(limit)
        {
            let message = format!("`{}` requests {request} of {name} and is limited to {limit}", key.container);
            problem(&one.item.path, message, "the API server would refuse");
        }
        let shown = visible(want, 40);
        if let Some(most) = bounds.most.get(name).filter(|most| Some(amount) > billionths(most)) {
            let message = format!("the namespace `{namespace}` allows a container {most} of {name}, not {shown}");
            problem(&one.item.path, message, "no pod could be made");
        }
        if let Some(least) = bounds.least.get(name).filter(|least| Some(amount) < billionths(least)) {
            let message = format!("the namespace `{namespace}` wants {least} of {name} for a container, not {shown}");
            problem(&one.item.path, message, "no pod could be made");
        }
        // What all containers of a pod request together is asked once.
        if let Part::Request(name) = &key.part
            && resources.insert(name)
        {
            let total = |containers: &[Amounts]| -> i128 {
                containers.iter().filter_map(|it| billionths(it.requests.get(name)?)).sum()
            };
            let (before, now) = (total(&seen.containers), total(&after));
            if let Some(most) = nodes.get(name).filter(|most| billionths(most).is_some_and(|most| now > most)) {
                let message = format!("a pod of {id} would fit on no node: the largest has {most} of {name}");
                problem(&one.item.path, message, "its pods would never start");
            }
            let more = (now - before).max(0) * i128::from(seen.pods);
            if bounds.left.get(&format!("requests.{name}")).is_some_and(|left| more > *left) {
                let message = format!("the quota of the namespace `{namespace}` has not enough {name} left");
                problem(&one.item.path, message, "some pods could not be made");
            }
        }
    }
    problems
}

fn resource(part: &Part) -> Option<&str> {
    match part {
        Part::Request(name) | Part::Limit(name) => Some(name),
        Part::Argument(_) | Part::Variable(_) | Part::Secret(_) => None,
    }
}

/// Returns what the containers have after the change.
fn after(seen: &Seen, judged: &[Judged<'_>]) -> Vec<Amounts> {
    let mut containers = seen.containers.clone();
    for (one, key) in judged.iter().filter_map(|one| Some((one, one.key.as_ref()?))) {
        let Some(container) = containers.iter_mut().find(|it| it.name == key.container) else { continue };
        let (amounts, name) = match &key.part {
            Part::Request(name) => (&mut container.requests, name),
            Part::Limit(name) => (&mut container.limits, name),
            Part::Argument(_) | Part::Variable(_) | Part::Secret(_) => continue,
        };
        match &one.item.want {
            Raw::Text(text) => drop(amounts.insert(name.clone(), text.clone())),
            Raw::Absent | Raw::File(_) | Raw::Secret(_) => drop(amounts.remove(name)),
        }
    }
    containers
}

fn advice(id: &Id, seen: &Seen, judged: &[Judged<'_>], changed: Option<&AttributePath>) -> Vec<Advice> {
    let advice = |code: Code, path: &AttributePath, text: String| Advice { code, path: path.clone(), text };
    let mut all = Vec::new();
    if let Some(path) = changed.filter(|_| seen.goes_away) {
        let text = format!("Nothing does the work of {id} while its pod is replaced.");
        all.push(advice(ONLY_POD, path, text));
    }
    for one in judged {
        let (Some(key), Some(want)) = (&one.key, text(&one.item.want)) else { continue };
        match &key.part {
            Part::Limit(name) if name == "cpu" => {
                let text = "With a limit of cpu the kernel stops the container whenever it has used up its share, however \
                            idle the node is. A request alone guarantees the same share.";
                all.push(advice(LIMITS_CPU, &one.item.path, text.to_owned()));
            }
            Part::Argument(name) if name == etcd::SNAPSHOT_COUNT && !one.is_so => {
                let version = seen.containers.iter().find(|it| it.name == key.container).and_then(|it| it.etcd);
                let said = version.and_then(|version| etcd::snapshots(version, text(one.live), want));
                all.extend(said.map(|said| advice(SNAPSHOTS, &one.item.path, said)));
            }
            _ => {}
        }
    }
    all
}
