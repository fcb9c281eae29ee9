//! `tune show`.

use std::path::PathBuf;

use clap::Args;
use tune_core::plan::{Operation, Selection};
use tune_core::state::State;
use tune_engine::saved_plan::Shown;
use tune_engine::store::local;

use super::plan::{self, Form, Kept};
use crate::args::{Global, SelectionOptions, VariableOptions};
use crate::exit::{Exit, Failure};
use crate::kinds;
use crate::progress::Progress;
use crate::project::{self, Need};
use crate::render::recorded;
use crate::saved;
use crate::session;
use crate::terminal::{self, Stream};

/// Shows every managed value with its original. With a saved plan, shows that.
///
/// Where there is no state, it asks the hosts.
#[derive(Debug, Args)]
pub(crate) struct Show {
    /// A plan that `tune plan -out` saved.
    #[arg(value_name = "FILE", conflicts_with = "markdown")]
    plan: Option<PathBuf>,

    /// Prints the state's export, or the saved plan, as JSON.
    #[arg(long, conflicts_with = "markdown")]
    json: bool,

    /// Plans, and prints the plan as Markdown for a comment on a pull request, as `plan -markdown` does.
    #[arg(long)]
    markdown: bool,

    #[command(flatten)]
    variables: VariableOptions,
}

impl Show {
    pub(crate) fn run(&self, global: &Global) -> Result<Exit, Failure> {
        if let Some(path) = &self.plan {
            let Shown { text, json, .. } = saved::shown(global, path)?;
            terminal::print(&if self.json { format!("{json:#}\n") } else { text })?;
            return Ok(Exit::Done);
        }
        if self.markdown {
            let all = SelectionOptions::default();
            plan::show(global, &self.variables, &all, &Operation::Apply, Form::Markdown, &Kept::default())?;
            return Ok(Exit::Done);
        }
        let export = session::read_export(global)?;
        let text = if self.json {
            local::print_export(&export)
        } else if export.state.lineage.is_empty() {
            let unknown = "There is no state here, and the hosts could not be asked. `tune plan` says why.\n";
            self.of_hosts(global).unwrap_or_else(|_| unknown.to_owned())
        } else {
            recorded::text(&export.state, &kinds::all(), terminal::width())
        };
        terminal::print(&text)?;
        Ok(Exit::Done)
    }

    /// Returns what the hosts remember of this configuration.
    fn of_hosts(&self, global: &Global) -> Result<String, Failure> {
        let session = session::begin(global)?;
        let progress = Progress::on(Stream::Error);
        let planned = session::block_on(async {
            let result = async {
                let project = project::load(&session, global, &self.variables, Need::Record, &progress).await?;
                let state = session::remembered(&project, &State::default(), false);
                let all = (&Operation::Destroy, &Selection::default());
                session::plan(&session.engine, &project, all, (&state, &[]), &progress).await
            };
            let result = result.await;
            progress.clear();
            session::close(&session.engine).await;
            result
        })?;
        let known = recorded::text(planned.state(&State::default()), &kinds::all(), terminal::width());
        let more =
            "There is no state here, and the hosts may know more than they told. `tune plan -destroy` says why.\n";
        Ok(match (planned.resources.is_empty(), planned.owed.is_empty()) {
            (_, true) => known,
            (true, false) => more.to_owned(),
            (false, false) => format!("{known}\n{more}"),
        })
    }
}
