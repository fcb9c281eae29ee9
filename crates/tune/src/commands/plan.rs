//! `tune plan`.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use clap::Args;
use tune_core::plan::{Operation, Plan as Planned};
use tune_engine::saved_plan::Shown;
use tune_engine::store::local::Export;
use tune_engine::{Recording, StateFolder};

use crate::args::{Global, SelectionOptions, VariableOptions};
use crate::comment::{self, Announcement, Writer};
use crate::exit::{Exit, Failure};
use crate::outputs::{self, Outputs};
use crate::progress::Progress;
use crate::project::{self, Need, Project};
use crate::render::markdown::{self, Comment};
use crate::render::{diagnostic, json, plan, reach};
use crate::saved::{self, Destination};
use crate::scope;
use crate::secrets::Secrets;
use crate::session;
use crate::terminal::{self, Stream};

/// Shows what an apply would do. Changes nothing, and writes no file except those that `-out` and `-record` name.
#[derive(Debug, Args)]
#[expect(clippy::struct_excessive_bools, reason = "each is a switch of the command line")]
pub(crate) struct Plan {
    /// Plans to restore every original.
    #[arg(long, conflicts_with = "refresh_only")]
    destroy: bool,

    /// Plans only to accept the live values as last applied; originals stay.
    #[arg(long)]
    refresh_only: bool,

    /// Exits with 2 if changes are pending, with 0 if there are none.
    #[arg(long)]
    detailed_exitcode: bool,

    /// Prints the plan as JSON.
    #[arg(long, conflicts_with = "markdown")]
    json: bool,

    /// Prints the plan as Markdown, for a comment on a pull request.
    #[arg(long)]
    markdown: bool,

    /// Writes the plan on the pull request that the job runs for, as `tune comment` does with a saved one; or on the one whose
    /// page is given.
    #[arg(long, value_name = "URL", num_args = 0..=1, require_equals = true, default_missing_value = "")]
    comment: Option<String>,

    /// Saves the plan in this file. `tune apply FILE` does it, or refuses if anything has moved.
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,

    /// Records everything that the plan looked at in this file, for `tune test`.
    #[arg(long, value_name = "FILE")]
    record: Option<PathBuf>,

    #[command(flatten)]
    selection: SelectionOptions,

    #[command(flatten)]
    pub(crate) variables: VariableOptions,
}

/// How a plan is printed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Form {
    Text,
    Json,
    Markdown,
}

impl Plan {
    pub(crate) fn run(&self, global: &Global) -> Result<Exit, Failure> {
        let operation = match (self.destroy, self.refresh_only) {
            (true, _) => Operation::Destroy,
            (_, true) => Operation::RefreshOnly,
            _ => Operation::Apply,
        };
        let form = match (self.json, self.markdown) {
            (true, _) => Form::Json,
            (_, true) => Form::Markdown,
            _ => Form::Text,
        };
        let kept = Kept {
            record: self.record.as_deref(),
            out: self.out.as_deref().map(|path| Destination::of(global, path)).transpose()?,
            comment: Writer::beside(self.comment.as_deref())?,
        };
        let planned = show(global, &self.variables, &self.selection, &operation, form, &kept)?;
        // What was changed by others and is to be accepted is a difference too, although no host is written to.
        let accepts = operation == Operation::RefreshOnly && planned.has_work();
        let pending = self.detailed_exitcode && (planned.has_changes() || accepts);
        Ok(if pending { Exit::Pending } else { Exit::Done })
    }
}

/// What is kept of a plan beyond what is printed.
#[derive(Debug, Default)]
pub(crate) struct Kept<'a> {
    /// Where everything is written that it looked at.
    record: Option<&'a Path>,
    /// Where it is saved.
    out: Option<Destination>,
    /// Who writes it on its pull request.
    comment: Option<Writer>,
}

/// Plans, prints the plan, and fails if something forbids to apply it.
pub(crate) fn show(
    global: &Global,
    variables: &VariableOptions,
    selection: &SelectionOptions,
    operation: &Operation,
    form: Form,
    kept: &Kept<'_>,
) -> Result<Planned, Failure> {
    let need = if *operation == Operation::Apply { Need::Values } else { Need::Record };
    let typed = session::selection(selection);
    let session = session::begin_with(global, kept.record.is_some())?;
    let progress = Progress::on(Stream::Error);
    let found = session::block_on(async {
        let result = async {
            let project = project::load(&session, global, variables, need, &progress).await?;
            let export = session::read_own_export(&project, global)?;
            if let (Some(_), Some(run)) = (&kept.out, &export.open_run) {
                return Err(saved::refuse_open_run(run));
            }
            let state = export.seen();
            let selection = scope::resolved(&typed, &project, &state)?;
            let recorded = (&state, &*export.runs);
            let planned =
                session::plan(&session.engine, &project, (operation, &selection), recorded, &progress).await?;
            Ok((project, export, planned, selection))
        };
        let result = result.await;
        progress.clear();
        session::close(&session.engine).await;
        result
    });
    let (project, export, planned, selection) = match found {
        Ok(found) => found,
        Err(failure) => return Err(comment::failed(kept.comment.as_ref(), global, "the plan failed", failure)),
    };
    let (shown, last) = text(&planned, &project, (&Secrets::of(global)?.state, &export), form)?;
    terminal::print(&shown)?;
    let notices = reach::notices(&planned, planned.failures(), &project.configuration);
    terminal::complain(&diagnostic::after_plan(&notices, terminal::width()));
    terminal::print(&last)?;
    let context = project.context(&planned, &export.state, &export.runs);
    let is_said = kept.out.is_some() || kept.comment.is_some();
    let announcement = is_said.then(|| Announcement::new(&project, Comment::of_plan(context)));
    let write = |(writer, announcement): (&Writer, &Announcement)| session::block_on(writer.write(announcement));
    // The plan is true, whatever becomes of its files, and those are written, whatever becomes of the comment.
    let written = kept.comment.as_ref().zip(announcement.as_ref()).map_or(Ok(()), write);
    if !notices.is_empty() {
        let notices = written.err().map(|failure| failure.notices).unwrap_or_default();
        return Err(Failure { exit: Exit::of_mistakes(planned.failures()), notices });
    }
    if let (Some(out), Some(announcement)) = (&kept.out, &announcement) {
        let document = json::document(&planned, &project.kinds, None);
        let shown = Shown {
            text: plan::text(context, terminal::WIDTH_OF_A_FILE),
            json: serde_json::to_value(document).map_err(std::io::Error::from)?,
            comment: announcement.to_json()?,
        };
        let said = out.save(&session.engine, &project, &selection, &planned, shown)?;
        if form == Form::Text { terminal::print(&said)? } else { terminal::complain(&said) }
    }
    if let (Some(path), Some(recorder)) = (kept.record, &session.recorder) {
        let mut recording = recorder.recording(export, session::boot_id());
        Secrets::of(global)?.vault.clean_recording(&mut recording);
        record(&global.chdir.join(path), &recording)?;
    }
    written?;
    Ok(planned)
}

/// Writes the recording, once the plan is known to be a good one.
fn record(path: &Path, recording: &Recording) -> Result<(), Failure> {
    tune_engine::recording::write(path, recording)?;
    terminal::complain(&format!("Recorded what the plan looked at: {}\n", path.display()));
    Ok(())
}

/// Returns the plan, and what is to be said after everything else.
fn text(
    planned: &Planned,
    project: &Project,
    (state, export): (&StateFolder, &Export),
    form: Form,
) -> Result<(String, String), Failure> {
    let context = project.context(planned, &export.state, &export.runs);
    let before = if planned.operation == Operation::Apply { outputs::seen(state) } else { Outputs::new() };
    let none = BTreeMap::new();
    let wanted = if planned.operation == Operation::Apply { &project.configuration.outputs } else { &none };
    let whole = match form {
        Form::Text => {
            let running = export.open_run.as_ref().map(plan::running).unwrap_or_default();
            let (text, last) = plan::parts(context, terminal::width());
            return Ok((running + &text + &outputs::changes_text(&before, wanted), last));
        }
        Form::Markdown => markdown::text(context),
        Form::Json => {
            let document = json::document(planned, &project.kinds, export.open_run.as_ref());
            let document = document.with(outputs::changes(&before, wanted));
            serde_json::to_string_pretty(&document).map_err(std::io::Error::from)? + "\n"
        }
    };
    Ok((whole, String::new()))
}
