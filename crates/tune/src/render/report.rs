//! What became of a run: what is down, then how it ended, counted from what happened; then every host and resource with
//! why; and at last what to type next.

use std::collections::{BTreeMap, BTreeSet};

use tune_config::Configuration;
use tune_core::Address;
use tune_core::contract::{self, Kinds};
use tune_core::item::{ItemId, Raw};
use tune_core::plan::{Member, Plan};
use tune_core::state::RunResult;
use tune_core::text;
use tune_engine::outage::Outage;
use tune_engine::report::{ItemFailure, NotStarted, StuckItem};
use tune_engine::{MemberOutcome, Report, ResourceOutcome, Settled, Urgency};

use super::columns::{self, Row};
use super::{group, members, next, reason};
use crate::paint;

/// Messages from hosts are cut after this many characters.
const LONGEST_MESSAGE: usize = 600;

/// So many different things are said of hosts and resources that share a fate.
const MOST_LINES: usize = 12;

/// A run in the words of its command.
#[derive(Debug, Clone)]
pub(crate) struct Words {
    /// `Apply`, `Destroy`, `Rollback`.
    pub(crate) name: &'static str,
    /// What goes on with it: `tune apply`.
    pub(crate) again: String,
    /// Whether what it did may be offered to be rolled back. What was reverted is not managed any more.
    pub(crate) offers_rollback: bool,
}

/// A run that has ended, with everything that helps to tell of it.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Ended<'a> {
    /// What became of it.
    pub(crate) report: &'a Report,
    /// The kinds that know how to show their items.
    pub(crate) kinds: &'a Kinds,
    /// Its words.
    pub(crate) words: &'a Words,
    /// How the program is called where the person is: `tune`, or with the folder of the configuration.
    pub(crate) tune: &'a str,
    /// What it was to do; not known of one that another process began.
    pub(crate) plan: Option<&'a Plan>,
    /// Where everything is written.
    pub(crate) configuration: Option<&'a Configuration>,
    /// What a look at the machines showed that are down.
    pub(crate) outage: &'a Outage,
}

/// What became of a host or a resource, in the order in which it is shown: who needs help first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Fate {
    Down,
    Stuck,
    Unknown,
    Failed,
    PutBack,
    Skipped,
    Unread,
    Owed,
    Done,
    NotBegun,
}

impl Fate {
    /// The order in which a headline counts them.
    const COUNTED: [Self; 10] = [
        Self::Done,
        Self::PutBack,
        Self::Failed,
        Self::Down,
        Self::Stuck,
        Self::Unknown,
        Self::Skipped,
        Self::Unread,
        Self::Owed,
        Self::NotBegun,
    ];

    pub(crate) fn label(self) -> &'static str {
        match self {
            Self::Down => "down",
            Self::Stuck => "stuck",
            Self::Unknown => "not known",
            Self::Failed => "failed",
            Self::PutBack => "put back",
            Self::Skipped => "left alone",
            Self::Unread => "not read",
            Self::Owed => "owed",
            Self::Done => "done",
            Self::NotBegun => "not begun",
        }
    }
}

/// One host or resource, with what to say of it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Entry {
    pub(crate) fate: Fate,
    pub(crate) name: String,
    pub(crate) remark: String,
    /// Whether the remark holds an amount, which is that of each where several share it.
    pub(crate) is_amount: bool,
}

impl Entry {
    pub(crate) fn new(fate: Fate, name: String, remark: String) -> Self {
        Self { fate, name, remark, is_amount: false }
    }
}

/// Returns the summary of a run.
pub(crate) fn text(ended: Ended<'_>, screen: usize) -> String {
    let report = ended.report;
    let entries = entries(ended);
    let mut rows: Vec<Row> = headlines(ended, &entries).into_iter().map(|line| Row::new(0, line)).collect();
    rows.push(Row::blank());
    members::failures(report, &mut rows);
    for (fate, lines) in by_fate(entries) {
        let left_out = lines.len().saturating_sub(MOST_LINES);
        let more: usize = lines.iter().skip(MOST_LINES).map(|(_, names)| names.len()).sum();
        for (number, ((remark, is_amount), names)) in lines.into_iter().take(MOST_LINES).enumerate() {
            let shown = if number == 0 { fate.label() } else { "" };
            let each = if names.len() > 1 && is_amount { " each" } else { "" };
            let left = format!("{} {}", columns::padded(shown, 11), group::many(group::by_block(names), 3));
            rows.push(Row::new(2, left).remark(format!("{remark}{each}")));
        }
        if left_out > 0 {
            rows.push(Row::new(14, format!("… and {more} more")));
        }
    }
    stuck(ended, screen, &mut rows);
    for warning in &report.warnings {
        rows.push(Row::new(2, paint::notable(format!("Note: {}", reason::warning(warning)))));
    }
    if rows.last().is_some_and(|row| !row.left.is_empty()) {
        rows.push(Row::blank());
    }
    rows.extend(next::rows(ended, screen));
    let mut text = columns::lay_out(&rows, screen);
    text.truncate(text.trim_end().len());
    text.push('\n');
    text
}

/// Returns what settling an interrupted run came to.
pub(crate) fn settled(
    settled: &Settled,
    kinds: &Kinds,
    configuration: &Configuration,
    tune: &str,
    screen: usize,
) -> String {
    let number = settled.report.number.map(|number| format!("Run {number}")).unwrap_or_default();
    let safe = |shown: &str| text::visible(shown, 200);
    let intro = format!(
        "{number} ({} by {}, begun {}) was interrupted. ",
        safe(&settled.command),
        safe(&settled.by),
        safe(&settled.started)
    );
    let outcome = if settled.report.open { "It cannot be settled yet." } else { "It is settled now:" };
    let (name, unproved) =
        if settled.is_unproved { ("Writing", "Its values were not seen in effect. ") } else { ("That run", "") };
    let words = Words { name, again: format!("{tune} apply"), offers_rollback: false };
    let ended = Ended {
        report: &settled.report,
        kinds,
        words: &words,
        tune,
        plan: None,
        configuration: Some(configuration),
        outage: &Outage::default(),
    };
    let intro = columns::wrap(&format!("{intro}{unproved}{outcome}"), screen).join("\n");
    format!("{intro}\n\n{}\n", text(ended, screen))
}

/// Returns how a run ended, what is down first.
fn headlines(ended: Ended<'_>, entries: &[Entry]) -> Vec<String> {
    let Ended { report, words, .. } = ended;
    let name = words.name;
    let run = report.number.map(|number| format!(" Run {number}")).unwrap_or_default();
    let counts = counts(entries);
    let failed = entries.iter().any(|entry| matches!(entry.fate, Fate::Failed | Fate::PutBack));
    if report.open {
        let line = format!("✘ {name} broke off, and what became of it is not known: {counts}.{run} stays open.");
        return vec![paint::removed(line)];
    }
    if report.result == RunResult::Stuck {
        let mut lines = down(ended);
        if lines.is_empty() {
            let names = entries.iter().filter(|entry| matches!(entry.fate, Fate::Stuck | Fate::Failed));
            let names = group::many(names.map(|entry| entry.name.clone()).collect(), 3);
            lines.push(format!("✘ STUCK: {names} is neither as wanted nor as before, and needs a person"));
        }
        lines.push(format!("✘ {name} failed: {counts}.{run}"));
        return lines.into_iter().map(paint::removed).collect();
    }
    let line = if report.stopped > Urgency::None && !is_whole(report) && !failed {
        paint::changed(format!("◐ Stopped, as you asked: {counts}.{run}"))
    } else if report.result == RunResult::Paused {
        paint::changed(format!("◐ {name} rests between two batches: {counts}.{run}"))
    } else if report.result == RunResult::Done && is_whole(report) {
        paint::added(format!("✔ {name} complete!{run}: {}.", sums(report)))
    } else if report.result == RunResult::Undone && report.is_untouched() {
        paint::removed(format!("✘ {name} failed, and nothing was changed: {counts}.{run}"))
    } else if report.result == RunResult::Undone
        && !report.members.iter().any(|member| matches!(member.outcome, MemberOutcome::Failed { .. }))
    {
        paint::removed(format!("✘ {name} failed, and everything is as it was before: {counts}.{run}"))
    } else if failed || report.halted.is_some() {
        paint::removed(format!("✘ {name} failed: {counts}.{run}"))
    } else {
        paint::changed(format!("◐ {name} is not complete: {counts}.{run}"))
    };
    vec![line]
}

/// Says of every machine that is down what it is, what is known of it, and what the others can still do.
fn down(ended: Ended<'_>) -> Vec<String> {
    let Ended { report, plan, outage, .. } = ended;
    let machine = |host: &Address| {
        let member = plan.into_iter().flat_map(Plan::members).find(|member| member.host == *host);
        let cycled = member.into_iter().flat_map(|member| &member.activations).map(|planned| &planned.activation);
        let vm = cycled.into_iter().find(|it| it.verb == tune_core::activation::Verb::PowerCycle);
        vm.map_or_else(|| host.to_string(), |vm| format!("VM {} ({host})", text::visible(&vm.subject, 40)))
    };
    let mut lines: Vec<String> = Vec::new();
    for (host, awaited) in &report.away {
        let state = if outage.off.contains(host) { "is OFF" } else { "is DOWN" };
        lines.push(format!("✘ STUCK: {} {state}. It waits for {}", machine(host), reason::awaited(awaited)));
    }
    if !lines.is_empty() {
        lines.extend(outage.votes.iter().map(|(check, quorum)| {
            let (healthy, voters, of) = (quorum.healthy, quorum.voters, &quorum.of);
            let left = match healthy.saturating_sub(voters / 2 + 1) {
                _ if healthy <= voters / 2 => ", which is NO majority",
                0 => ", and can spare none of them",
                _ => "",
            };
            format!("  {of} has {healthy} of {voters} members{left} ({check})")
        }));
    }
    lines
}

/// Counts what happened: `2 done, 1 put back, 3 not begun`.
fn counts(entries: &[Entry]) -> String {
    let count = |fate: Fate| match entries.iter().filter(|entry| entry.fate == fate).count() {
        0 => None,
        // What is left alone is one value each, beside others of its resource that are done.
        1 if fate == Fate::Skipped => Some("1 value left alone".to_owned()),
        count if fate == Fate::Skipped => Some(format!("{count} values left alone")),
        count => Some(format!("{count} {}", fate.label())),
    };
    let counted: Vec<String> = Fate::COUNTED.into_iter().filter_map(count).collect();
    if counted.is_empty() { "nothing was begun".to_owned() } else { counted.join(", ") }
}

fn sums(report: &Report) -> String {
    let done = report.resources.values().filter_map(|outcome| match outcome {
        ResourceOutcome::Done { written, recorded } => Some((*written, *recorded)),
        _ => None,
    });
    match done.fold((0, 0), |sum, one| (sum.0 + one.0, sum.1 + one.1)) {
        (written, 0) => format!("{written} written and read back"),
        (written, recorded) => format!("{written} written and read back, {recorded} only recorded"),
    }
}

/// Returns whether everything is as wanted.
pub(crate) fn is_whole(report: &Report) -> bool {
    let done = |outcome: &ResourceOutcome| matches!(outcome, ResourceOutcome::Done { .. });
    report.resources.values().all(done)
        && report.conflicts.is_empty()
        && report.unread.is_empty()
        && report.owed.is_empty()
}

/// Returns every host and every resource once: a resource whose host was taken as a member is told of with that.
fn entries(ended: Ended<'_>) -> Vec<Entry> {
    let Ended { report, kinds, plan, .. } = ended;
    let members = plan.into_iter().flat_map(Plan::members);
    let of_members: BTreeSet<&Address> = members.flat_map(Member::resources).collect();
    let mut entries = members::entries(report, plan, |why| not_started(why, kinds));
    for (address, outcome) in &report.resources {
        let (fate, remark) = match outcome {
            ResourceOutcome::Done { written, recorded } => (Fate::Done, amounts(*written, *recorded)),
            ResourceOutcome::PutBack { failures, undone: 0 } if !failures.is_empty() => {
                (Fate::Failed, format!("{}; it is as it was before", reasons(failures, kinds)))
            }
            ResourceOutcome::PutBack { failures, undone } => {
                (Fate::PutBack, with_undone(&reasons(failures, kinds), *undone))
            }
            ResourceOutcome::NotStarted(why) => (Fate::NotBegun, not_started(why, kinds)),
            ResourceOutcome::Stuck { undone, .. } => (Fate::Stuck, with_undone("see below", *undone)),
            ResourceOutcome::Unknown { host, reason, .. } => (Fate::Unknown, format!("{host}: {}", safe(reason))),
        };
        // What is wrong with one resource of a member is said of it too; that the others share its fate is not.
        let has_news = matches!(fate, Fate::Stuck | Fate::Unknown | Fate::Failed)
            || matches!(outcome, ResourceOutcome::PutBack { failures, .. } if !failures.is_empty());
        if !of_members.contains(address) || has_news {
            let is_amount = fate == Fate::Done;
            entries.push(Entry { is_amount, ..Entry::new(fate, address.to_string(), remark) });
        }
    }
    entries.extend(report.conflicts.iter().map(|conflict| {
        let shown = |raw: Option<&Raw>| raw.map_or("unknown".to_owned(), |raw| show(kinds, &conflict.item, raw));
        let remark = format!(
            "{}: before {}, ours {}, now {}; changed by somebody else",
            label(kinds, &conflict.item),
            show(kinds, &conflict.item, &conflict.original),
            shown(conflict.applied.as_ref()),
            shown(conflict.live.as_ref()),
        );
        Entry::new(Fate::Skipped, conflict.address.to_string(), remark)
    }));
    entries.extend(report.unread.iter().map(|unread| {
        let remark = format!("{}: {}", label(kinds, &unread.failure.item), why(unread.failure.message.as_deref()));
        Entry::new(Fate::Unread, unread.address.to_string(), remark)
    }));
    entries.extend(report.owed.iter().map(|owed| {
        let remark = format!("{}: {}", owed.host, safe(&owed.reason));
        Entry::new(Fate::Owed, owed.address.to_string(), remark)
    }));
    entries
}

/// Names by what is to be said of them, and whether that is an amount.
type Remarks = Vec<((String, bool), Vec<String>)>;

/// Who needs help comes first; those with one remark share a line, in the order of the run.
fn by_fate(entries: Vec<Entry>) -> BTreeMap<Fate, Remarks> {
    let mut fates: BTreeMap<Fate, Remarks> = BTreeMap::new();
    for Entry { fate, name, remark, is_amount } in entries {
        let lines = fates.entry(fate).or_default();
        match lines.iter_mut().find(|((other, _), _)| *other == remark) {
            Some((_, names)) => names.push(name),
            None => lines.push(((remark, is_amount), vec![name])),
        }
    }
    fates
}

/// Items that failed for one reason share it.
fn reasons(failures: &[ItemFailure], kinds: &Kinds) -> String {
    let mut reasons: Vec<(Option<&str>, Vec<String>)> = Vec::new();
    for failure in failures {
        let item = label(kinds, &failure.item);
        let message = failure.message.as_deref();
        match reasons.iter_mut().find(|(other, _)| *other == message) {
            Some((_, items)) => items.push(item),
            None => reasons.push((message, vec![item])),
        }
    }
    let said = reasons.into_iter().map(|(message, items)| format!("{}: {}", group::many(items, 3), why(message)));
    said.collect::<Vec<_>>().join("; ")
}

/// Says why an item was not done.
fn why(message: Option<&str>) -> String {
    message.map_or_else(|| "not tried, because the time was up".to_owned(), safe)
}

fn stuck(ended: Ended<'_>, screen: usize, rows: &mut Vec<Row>) {
    let Ended { report, kinds, tune, .. } = ended;
    for (address, outcome) in &report.resources {
        match outcome {
            ResourceOutcome::Stuck { items, .. } => {
                for item in items {
                    stuck_item(address, item, kinds, rows);
                }
                rows.extend(next::out_of_stuck(address, tune, screen));
            }
            ResourceOutcome::Unknown { help: Some(help), items, .. } => {
                let items = items.iter().map(|id| label(kinds, id)).collect();
                rows.push(Row::new(4, format!("{address}  {}", group::many(items, 4))));
                rows.push(Row::new(6, safe(help)));
            }
            _ => {}
        }
    }
}

fn stuck_item(address: &Address, item: &StuckItem, kinds: &Kinds, rows: &mut Vec<Row>) {
    let now = item.now.as_ref().map_or("not known".to_owned(), |raw| show(kinds, &item.item, raw));
    rows.push(Row::blank());
    rows.push(Row::new(4, format!("{}  {}", paint::strong(address), label(kinds, &item.item))));
    rows.push(Row::new(6, format!("before  {}", show(kinds, &item.item, &item.before))));
    rows.push(Row::new(6, format!("ours    {}", show(kinds, &item.item, &item.ours))));
    rows.push(Row::new(6, format!("now     {now}")));
    rows.push(Row::new(6, safe(&item.message)));
}

fn not_started(cause: &NotStarted, kinds: &Kinds) -> String {
    match cause {
        NotStarted::Dependency(address) => format!("waits for {address}"),
        NotStarted::UnknownOutcome(host) => format!("what became of earlier steps on {host} is not known"),
        // The headline says it.
        NotStarted::Stopped | NotStarted::Halted => String::new(),
        NotStarted::Resting(until) => format!("its rollout rests until {}", safe(until)),
        NotStarted::Unreadable(failure) => {
            format!("{}: {}", label(kinds, &failure.item), why(failure.message.as_deref()))
        }
        NotStarted::Interrupted => "not begun before the run was interrupted".to_owned(),
    }
}

fn amounts(written: usize, recorded: usize) -> String {
    match (written, recorded) {
        (written, 0) => format!("{written} written"),
        (0, recorded) => format!("{recorded} recorded"),
        (written, recorded) => format!("{written} written, {recorded} recorded"),
    }
}

fn with_undone(what: &str, undone: usize) -> String {
    let sum = match undone {
        0 => return what.to_owned(),
        1 => "1 write is undone".to_owned(),
        _ => format!("{undone} writes are undone"),
    };
    // What was put back with its member did not fail by itself.
    if what.is_empty() { sum } else { format!("{what}; {sum}") }
}

/// Returns what an item is called.
pub(super) fn label(kinds: &Kinds, id: &ItemId) -> String {
    safe(&contract::label(kinds, &id.kind, &id.key))
}

/// Returns what an item holds, as a person reads it.
pub(super) fn show(kinds: &Kinds, id: &ItemId, raw: &Raw) -> String {
    safe(&kinds.get(id.kind.as_str()).map_or_else(|| format!("{raw:?}"), |kind| kind.show(&id.key, raw)))
}

fn safe(shown: &str) -> String {
    text::visible(shown, LONGEST_MESSAGE)
}

#[cfg(test)]
mod tests;
