//! What apply, destroy and rollback have in common: settle what was interrupted, plan, ask, run, report.

use std::collections::BTreeMap;
use std::time::Duration;

use tune_config::Configuration;
use tune_core::journal::Event;
use tune_core::plan::{Operation, Plan, Selection};
use tune_engine::outage::Outage;
use tune_engine::{Clock as _, Conduct, Engine, Report, StateFolder, Stop, Store, SystemClock, Urgency};

use crate::args::{Global, VariableOptions};
use crate::comment::{Announcement, Writer};
use crate::exit::{Exit, Failure};
use crate::paint;
use crate::policy;
use crate::progress::Progress;
use crate::project::{self, Need, Project};
use crate::render::diagnostic::{self, Notice};
use crate::render::markdown::Comment;
use crate::render::report::{Ended, Words};
use crate::render::{output, plan, reach, report, undone};
use crate::saved::Saved;
use crate::scope;
use crate::secrets::Secrets;
use crate::session;
use crate::signals::Signals;
use crate::terminal::{self, Stream};

/// How often lines that show a time are drawn again.
const TICK: Duration = Duration::from_secs(1);

/// What is to be done.
#[derive(Debug)]
pub(crate) struct Order {
    /// Where desired values come from.
    pub(crate) operation: Operation,
    /// Which part is meant.
    pub(crate) selection: Selection,
    /// What the history calls it: `apply`, `rollback 3`.
    pub(crate) command: String,
    /// What it is called in sentences.
    pub(crate) words: Words,
    /// What a person is asked.
    pub(crate) question: &'static str,
    /// Whether to go on without asking.
    pub(crate) approved: bool,
    /// The longest rest between two batches to sit through.
    pub(crate) wait: Duration,
    /// What must be the plan; then nobody is asked, because it was reviewed.
    pub(crate) promised: Option<Saved>,
    /// Who writes on its pull request what came of it.
    pub(crate) comment: Option<Writer>,
}

/// What a person types to go on with an order.
#[derive(Debug)]
struct Typed {
    words: Words,
    tune: String,
}

/// Carries an order out, from the lock to the last line.
pub(crate) fn carry_out(
    global: &Global,
    variables: &VariableOptions,
    need: Need,
    order: &Order,
) -> Result<Exit, Failure> {
    let session = session::begin(global)?;
    session::block_on(async {
        let mut said = None;
        let result = async {
            let progress = Progress::on(Stream::Output);
            let project = project::load(&session, global, variables, need, &progress).await;
            progress.clear();
            let project = project?;
            let mut store = session::open_own_store(&project, &order.command, global)?;
            let again = scope::again(&order.words.again, global, variables, order, &project);
            let typed = Typed { words: Words { again, ..order.words.clone() }, tune: scope::tune(global) };
            let exit = go(&session.engine, &project, &mut store, order, &typed, &mut said).await;
            if matches!(exit, Ok(Exit::Done)) {
                keep_outputs(&Secrets::of(global)?.state, &project, order);
            }
            session::close_store(&store, global)?;
            exit
        };
        let result = result.await;
        session::close(&session.engine).await;
        // By now nobody waits for the state any more, however long a forge takes.
        if let Some(writer) = &order.comment
            && let Some(announcement) = announcement(global, &result, said)
        {
            writer.write_after(&announcement).await;
        }
        result
    })
}

/// Returns what is to be said of a run on its pull request, where `said` is what the run itself had to say.
fn announcement(global: &Global, result: &Result<Exit, Failure>, said: Option<Announcement>) -> Option<Announcement> {
    match result {
        // Without a notice it is the plan that says why.
        Err(failure) if !failure.notices.is_empty() => {
            Some(Announcement::of_failure(global, "the apply failed", &failure.notices))
        }
        Ok(Exit::Stuck) if said.is_none() => {
            Some(Announcement::of_failure(global, "an interrupted run could not be settled", &[]))
        }
        _ => said,
    }
}

/// Plans and runs; leaves in `said` what is to be said of it on a pull request.
async fn go(
    engine: &Engine,
    project: &Project,
    store: &mut dyn Store,
    order: &Order,
    typed: &Typed,
    said: &mut Option<Announcement>,
) -> Result<Exit, Failure> {
    let progress = Progress::on(Stream::Output);
    if let (Some(saved), Some(Event::Begin(header))) = (&order.promised, store.open_run().and_then(<[Event]>::first)) {
        return Err(saved.refuse_open_run(header.run));
    }
    if settle(engine, project, store, (&order.selection, &typed.tune), &progress).await? {
        return Ok(Exit::Stuck);
    }
    let (state, runs) = (session::remembered(project, store.state(), true), store.runs().to_vec());
    if let Some(undone) = undone::by(&order.operation, &state, &runs) {
        terminal::print(&undone)?;
        return Ok(Exit::Done);
    }
    let selection = scope::resolved(&order.selection, project, &state)?;
    let wanted = (&order.operation, &selection);
    let planned = session::plan(engine, project, wanted, (&state, &runs), &progress).await;
    progress.clear();
    let planned = planned?;
    if let Some(saved) = &order.promised {
        saved.holds(engine, project, &selection, &planned)?;
    }
    let context = project.context(&planned, &state, &runs);
    *said = order.comment.as_ref().map(|_| Announcement::new(project, Comment::of_plan(context)));
    let (shown, last) = plan::parts(context, terminal::width());
    terminal::print(&shown)?;
    if !planned.problems.is_empty() {
        let notices = reach::notices(&planned, &planned.problems, &project.configuration);
        terminal::complain(&diagnostic::after_plan(&notices, terminal::width()));
        terminal::print(&last)?;
        return Err(Failure { exit: Exit::of_mistakes(&planned.problems), notices: Vec::new() });
    }
    terminal::print(&last)?;
    let skipped: Vec<String> = order.selection.skip_gates.iter().map(ToString::to_string).collect();
    if planned.has_work() && !skipped.is_empty() {
        let text =
            format!("\nThis run does not wait for {}, because you said so; its record tells.\n", skipped.join(", "));
        terminal::print(&paint::notable(text))?;
    }
    if planned.has_work() && !order.approved && order.promised.is_none() {
        approve(order.question).await?;
        policy::hold(project, &planned, &SystemClock.now())?;
    }
    progress.expect(&planned);
    let report = execute(engine, project, store, &planned, order, &progress).await?;
    let outage = outage(engine, project, &planned, &report, order, &progress).await;
    let ended = Ended {
        report: &report,
        kinds: &project.kinds,
        words: &typed.words,
        tune: &typed.tune,
        plan: Some(&planned),
        configuration: Some(&project.configuration),
        outage: &outage,
    };
    // Where nothing can be done there may still be something to say about why, and what to type.
    let has_news = planned.has_work() || !report.conflicts.is_empty();
    if has_news {
        terminal::print(&format!("\n{}", report::text(ended, terminal::width())))?;
    }
    if order.comment.is_some() && has_news {
        *said = Some(Announcement::new(project, Comment::of_run(ended, context)));
    }
    let exit = Exit::of_report(&report);
    if exit == Exit::Done && planned.has_work() {
        terminal::print(&plan::undone_at_boot(context, terminal::width()))?;
    }
    if order.operation == Operation::Apply && exit == Exit::Done {
        terminal::print(&outputs(&project.configuration))?;
    }
    Ok(exit)
}

/// Keeps the outputs of an apply that is done. After a whole destroy there are none.
fn keep_outputs(state: &StateFolder, project: &Project, order: &Order) {
    let is_whole = order.selection.target.is_empty() && order.selection.exclude.is_empty();
    match order.operation {
        Operation::Apply => crate::outputs::keep(state, &project.configuration.outputs),
        Operation::Destroy if is_whole => crate::outputs::keep(state, &BTreeMap::new()),
        _ => {}
    }
}

/// Looks at what is down after a run, unless somebody is in a hurry.
async fn outage(
    engine: &Engine,
    project: &Project,
    planned: &Plan,
    report: &Report,
    order: &Order,
    progress: &Progress,
) -> Outage {
    if report.away.is_empty() || report.stopped == Urgency::Now {
        return Outage::default();
    }
    progress.tell("Looking at what is down …\n");
    let away = report.away.keys().cloned().collect();
    let outage = engine.outage(planned, &away, &conduct(project, order)).await;
    progress.clear();
    outage
}

/// Settles an interrupted run and says what came of it; returns whether it could not be settled.
async fn settle(
    engine: &Engine,
    project: &Project,
    store: &mut dyn Store,
    (selection, tune): (&Selection, &str),
    progress: &Progress,
) -> Result<bool, Failure> {
    let Some(Event::Begin(header)) = store.open_run().and_then(<[Event]>::first) else { return Ok(false) };
    let number = header.run;
    let mut signals = Signals::listen()?;
    let settled = tokio::select! {
        settled = engine.settle_for(store, selection, &project.configuration.hosts, progress) => settled,
        () = signals.next() => {
            progress.clear();
            let notice = Notice::error(format!("interrupted; run {number} is still open"));
            let notice = notice.help("the next `tune apply` finds out what became of it");
            return Err(Failure { exit: Exit::Stuck, notices: vec![notice] });
        }
    };
    progress.clear();
    let Some(settled) = settled? else { return Ok(false) };
    terminal::print(&report::settled(&settled, &project.kinds, &project.configuration, tune, terminal::width()))?;
    Ok(settled.report.open)
}

/// Asks for consent; anything but `yes` is a no.
pub(super) async fn approve(question: &str) -> Result<(), Failure> {
    if !terminal::can_ask() {
        let notice = Notice::error("nobody can be asked whether to go on, and nothing was changed");
        return Err(Failure::new(notice.help("look at the plan, then give `-auto-approve`")));
    }
    let text = format!("\n{question}\n  Only `yes` is taken for a yes.\n\n  Your answer: ");
    let mut signals = Signals::listen()?;
    // Waiting for a line blocks, and Ctrl-C must still be heard.
    let asked = tokio::task::spawn_blocking(move || terminal::ask(&text));
    let answer = tokio::select! {
        answer = asked => answer.map_err(std::io::Error::from)??,
        () = signals.next() => None,
    };
    if answer.as_deref().is_some_and(is_yes) {
        return Ok(());
    }
    Err(Failure::new(Notice::error("you did not say `yes`, so nothing was changed")))
}

fn is_yes(answer: &str) -> bool {
    answer.trim() == "yes"
}

/// Runs the plan. The first Ctrl-C lets what is running come to its end, the second does not wait.
async fn execute(
    engine: &Engine,
    project: &Project,
    store: &mut dyn Store,
    planned: &Plan,
    order: &Order,
    progress: &Progress,
) -> Result<Report, Failure> {
    let stop = Stop::default();
    let by = session::by();
    let mut signals = Signals::listen()?;
    let mut ticks = tokio::time::interval(TICK);
    let conduct = conduct(project, order);
    let command = recorded(order);
    let run = engine.run(store, planned, &conduct, &command, &by, progress, &stop);
    tokio::pin!(run);
    let report = loop {
        tokio::select! {
            report = &mut run => break report,
            _ = ticks.tick() => progress.tick(),
            () = signals.next() => {
                let said = match stop.ask() {
                    Urgency::Now => "Stopping now. What became of what was sent is found out by the next `tune apply`.\n",
                    _ => "Stopping: what has begun is brought to its end. Ctrl-C again stops at once.\n",
                };
                progress.tell(said);
            }
        }
    };
    progress.clear();
    Ok(report?)
}

fn conduct<'a>(project: &'a Project, order: &Order) -> Conduct<'a> {
    Conduct {
        live: &*project.configuration.live,
        sources: &project.sources,
        hosts: &project.configuration.hosts,
        wait: order.wait,
    }
}

/// What the history calls a run: its command, and what it was told not to wait for.
fn recorded(order: &Order) -> String {
    let skipped = order.selection.skip_gates.iter().map(|gate| format!(" -skip-gate={gate}"));
    skipped.fold(order.command.clone(), |command, skipped| command + &skipped)
}

fn outputs(configuration: &Configuration) -> String {
    output::text(&configuration.outputs)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_yes_is_a_yes() {
        assert!(is_yes("yes") && is_yes(" yes "));
        for answer in ["", "y", "Yes", "YES", "no", "yes please", "ja"] {
            assert!(!is_yes(answer), "{answer}");
        }
    }
}
