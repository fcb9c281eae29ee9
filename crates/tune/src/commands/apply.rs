//! `tune apply`.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use tune_core::Address;
use tune_core::plan::{Operation, Selection};

use super::destroy;
use super::run::{self, Order};
use crate::args::{Global, PatienceOptions, SelectionOptions, VariableOptions};
use crate::comment::{self, Writer};
use crate::exit::{Exit, Failure};
use crate::project::Need;
use crate::render::report::Words;
use crate::saved::Saved;
use crate::session;

/// Changes the hosts as the configuration says, and reads every value back.
///
/// Settles an interrupted run first, shows the plan, and asks before it changes anything. The original of each value is
/// recorded first.
///
/// With a plan that `tune plan -out` saved, it does exactly what that plan says, without asking. If anything has moved
/// since, it names it and changes nothing.
#[derive(Debug, Args)]
pub(crate) struct Apply {
    /// A saved plan. Give the same values for variables as to `tune plan`.
    #[arg(value_name = "FILE", conflicts_with_all = ["refresh_only", "target", "exclude", "skip_gate", "allow_self", "accept", "overwrite_drift"])]
    plan: Option<PathBuf>,

    /// Goes on without asking.
    #[arg(long)]
    auto_approve: bool,

    /// Writes what came of it in the place of its plan, on the pull request that the applied commit belongs to; or on the one
    /// whose page is given.
    #[arg(long, value_name = "URL", num_args = 0..=1, require_equals = true, default_missing_value = "")]
    comment: Option<String>,

    /// Accepts the live values as last applied; changes no setting.
    #[arg(long)]
    refresh_only: bool,

    /// Restores the settings of this resource that left the configuration, even if somebody else has changed them. Can
    /// be repeated.
    #[arg(long, value_name = "ADDRESS")]
    overwrite_drift: Vec<Address>,

    #[command(flatten)]
    patience: PatienceOptions,

    #[command(flatten)]
    selection: SelectionOptions,

    #[command(flatten)]
    variables: VariableOptions,
}

impl Apply {
    pub(crate) fn run(&self, global: &Global) -> Result<Exit, Failure> {
        let comment = Writer::beside(self.comment.as_deref())?;
        let saved = self.plan.as_deref().map(|path| Saved::read(global, path)).transpose();
        let saved = saved.map_err(|failure| comment::failed(comment.as_ref(), global, "the apply failed", failure))?;
        let (operation, selection) = if let Some(saved) = &saved {
            (saved.plan.promise.operation(), saved.plan.promise.selection())
        } else {
            let operation = if self.refresh_only { Operation::RefreshOnly } else { Operation::Apply };
            let overwrite_drift = self.overwrite_drift.clone();
            (operation, Selection { overwrite_drift, ..session::selection(&self.selection) })
        };
        let need = if operation == Operation::Apply { Need::Values } else { Need::Record };
        let wait = self.patience.wait;
        let order = match operation {
            Operation::Destroy => destroy::order(selection, self.auto_approve, wait),
            operation => order(operation, selection, self.auto_approve, wait),
        };
        run::carry_out(global, &self.variables, need, &Order { promised: saved, comment, ..order })
    }
}

fn order(operation: Operation, selection: Selection, approved: bool, wait: Duration) -> Order {
    let command = if operation == Operation::RefreshOnly { "apply -refresh-only" } else { "apply" };
    Order {
        operation,
        selection,
        command: command.to_owned(),
        words: Words { name: "Apply", again: "tune apply".to_owned(), offers_rollback: true },
        question: "Do you want to perform these actions?",
        approved,
        wait,
        promised: None,
        comment: None,
    }
}
