//! What other options would do: when they take effect, and what is lost with them.

use std::collections::BTreeSet;

use tune_core::activation::{Activation, Verb};
use tune_core::contract::{DesiredItem, Effect, Impact, ItemImpact, Question};
use tune_core::problem::{Advice, Problem};
use tune_core::resource::Consent;
use tune_remote::Evidence;

use crate::codes::{LEFT_OUT, LOOSE, NOT_MOUNTED, UNMOUNTS};
use crate::mounts;

/// What the kernel takes where nothing is said, of the options that it cannot change while a share is mounted.
const DEFAULTS: [&str; 7] =
    ["vers=3.1.1", "vers=3", "vers=default", "soft", "echo_interval=60", "sec=ntlmssp", "serverino"];

/// Judges the files of one resource.
pub(crate) fn impact(question: &Question<'_>) -> Impact {
    let (logins, drop_ins): (Vec<_>, Vec<_>) =
        question.desired.items.iter().partition(|item| mounts::is_credentials(&item.key));
    let mut impact = Impact::default();
    for one in drop_ins.into_iter().map(|item| of_options(question, item)) {
        impact.items.extend(one.items);
        impact.advice.extend(one.advice);
        impact.problems.extend(one.problems);
    }
    impact.items.extend(logins.into_iter().filter_map(|item| Some((item.key.clone(), of_login(question, item)?))));
    impact
}

/// A session keeps its login, and only a new mount proves another one.
fn of_login(question: &Question<'_>, item: &DesiredItem) -> Option<ItemImpact> {
    let place = mounts::place_of(&item.key)?;
    let found = question.reading.items.get(&item.key)?.as_ref().ok()?;
    (found.raw != item.want).then(|| ItemImpact {
        effect: Effect::Activation,
        activations: [Activation::of(Verb::Restart, format!("{}.mount", mounts::unit(&place)))].into(),
        needs: [(Consent::Outage, format!("`{place}` is unmounted for a moment, to log in anew"))].into(),
        ..ItemImpact::default()
    })
}

fn of_options(question: &Question<'_>, item: &DesiredItem) -> Impact {
    let mut impact = Impact::default();
    let (Some(place), Some(Ok(found))) = (mounts::place_of(&item.key), question.reading.items.get(&item.key)) else {
        return impact;
    };
    let evidence = Evidence::from_texts(&question.reading.evidence);
    let mut judged = ItemImpact { effect: Effect::Activation, ..ItemImpact::default() };
    let unit = format!("{}.mount", mounts::unit(&place));
    let wanted = mounts::options(&item.want);
    let Some(mounted) = mounts::mounted(&evidence, &place) else {
        if wanted.is_some() && found.raw != item.want {
            let message = format!("no share of SMB is mounted at `{place}`");
            let problem = Problem::new(NOT_MOUNTED, item.path.clone(), message, "there is nothing to change");
            impact.problems.push(problem.with_help("mount it first").that_stops_applying());
        }
        // Whoever puts a share back that was mounted mounts it again.
        impact.items.insert(item.key.clone(), ItemImpact::default());
        return impact;
    };
    let is_so = found.raw == item.want;
    // Where the drop-in goes, the options of `/etc/fstab` count again.
    let options = wanted.clone().unwrap_or_else(|| mounts::own_options(&evidence, &place));
    let differing = tune_cifs::differing(&options, &mounted);
    if !is_so || (wanted.is_some() && !differing.is_empty()) {
        let mut before = mounts::options(&found.raw).unwrap_or_default();
        before.retain(|option| !DEFAULTS.contains(&option.as_str()) || options.contains(option));
        let fixed = tune_cifs::fixed(&options, &before, &mounted);
        let verb = if fixed.is_some() { Verb::Restart } else { Verb::Reload };
        judged.activations = BTreeSet::from([Activation::of(verb, unit)]);
        if let Some(setting) = fixed {
            let danger = format!("`{place}` is unmounted for a moment, because `{setting}` cannot be changed before");
            judged.needs.insert(Consent::Outage, danger);
            let text = format!(
                "Whatever has a file open below `{place}` keeps the share from being unmounted. Stop it first."
            );
            impact.advice.push(Advice { code: UNMOUNTS, path: item.path.clone(), text });
        }
    }
    if wanted.is_some() && !is_so {
        if options.iter().any(|option| option == "cache=loose") {
            let text = "With `cache=loose` this host does not hear of other writers: what they write is seen late or \
                        overwritten. Nobody can count those on the server itself.";
            impact.advice.push(Advice { code: LOOSE, path: item.path.clone(), text: text.to_owned() });
        }
        let left_out = tune_cifs::left_out(&options, &mounted);
        if !left_out.is_empty() {
            let text = format!(
                "The share has {} now, which the list does not name: the kernel's own default takes its place.",
                left_out.iter().map(|option| format!("`{option}`")).collect::<Vec<_>>().join(", ")
            );
            impact.advice.push(Advice { code: LEFT_OUT, path: item.path.clone(), text });
        }
    }
    impact.items.insert(item.key.clone(), judged);
    impact
}
