//! `tune state`: what is recorded, as a thing of its own.

use std::collections::BTreeSet;
use std::fs;
use std::path::PathBuf;

use clap::{Args, Subcommand};
use tune_core::Address;
use tune_core::journal;
use tune_core::resource::Transport;
use tune_core::state::State as Recorded;
use tune_core::text::{shell_word, visible};
use tune_engine::rebuild::Rebuilt;
use tune_engine::store::Holder;
use tune_engine::store::local::{self, Export};
use tune_engine::{Clock as _, EngineError, Store as _, StoreError, SystemClock};

use crate::args::{Global, VariableOptions};
use crate::exit::{Exit, Failure};
use crate::kinds;
use crate::progress::Progress;
use crate::project::{self, Need};
use crate::render::diagnostic::{self, Notice};
use crate::render::{originals, reason, recorded};
use crate::secrets::Secrets;
use crate::session;
use crate::terminal::{self, Stream};

/// Works with the state: everything that is recorded.
#[derive(Debug, Subcommand)]
pub(crate) enum State {
    Init(Init),
    List(List),
    Show(Show),
    Export(ExportState),
    Import(Import),
    Rm(Remove),
}

/// Creates the state and its key, so that a plan can be saved before the first apply.
#[derive(Debug, Args)]
pub(crate) struct Init {}

/// Lists all managed resources.
#[derive(Debug, Args)]
pub(crate) struct List {}

/// Shows what is recorded for resources, with the original values.
#[derive(Debug, Args)]
pub(crate) struct Show {
    /// Resources; an address without a key means all instances.
    #[arg(required = true)]
    addresses: Vec<Address>,
}

/// Prints the whole state as JSON, for `state import`.
#[derive(Debug, Args)]
pub(crate) struct ExportState {}

/// Replaces the state, by an export or by what the hosts remember.
#[derive(Debug, Args)]
#[group(id = "source", required = true)]
pub(crate) struct Import {
    /// A file that `state export` printed.
    #[arg(group = "source")]
    file: Option<PathBuf>,

    /// Rebuilds the state from what the configuration's hosts remember.
    #[arg(long, group = "source")]
    from_hosts: bool,

    /// Which state to rebuild, if the hosts remember several.
    #[arg(long, value_name = "ID", requires = "from_hosts")]
    lineage: Option<String>,

    #[command(flatten)]
    variables: VariableOptions,
}

/// Forgets resources and leaves their live values as they are. Prints the original values first, as HCL.
#[derive(Debug, Args)]
pub(crate) struct Remove {
    /// Resources; an address without a key means all instances.
    #[arg(required = true)]
    addresses: Vec<Address>,
}

impl State {
    pub(crate) fn run(&self, global: &Global) -> Result<Exit, Failure> {
        match self {
            Self::Init(_) => init(global),
            Self::List(_) => list(global),
            Self::Show(show) => show.run(global),
            Self::Export(_) => export(global),
            Self::Import(import) => import.run(global),
            Self::Rm(remove) => remove.run(global),
        }
    }
}

fn init(global: &Global) -> Result<Exit, Failure> {
    drop(session::open_store("state init", global)?);
    terminal::print("The state is there, with its key. Plans can be saved with `tune plan -out=FILE`.\n")?;
    Ok(Exit::Done)
}

fn list(global: &Global) -> Result<Exit, Failure> {
    let export = session::read_export(global)?;
    let mut lines = String::new();
    for address in export.state.resources.keys() {
        lines.push_str(&address.to_string());
        lines.push('\n');
    }
    terminal::print(&lines)?;
    Ok(Exit::Done)
}

fn export(global: &Global) -> Result<Exit, Failure> {
    let export = session::read_export(global)?;
    terminal::print(&local::print_export(&export))?;
    Ok(Exit::Done)
}

impl Show {
    fn run(&self, global: &Global) -> Result<Exit, Failure> {
        let mut state = session::read_export(global)?.state;
        let chosen: BTreeSet<Address> = chosen(&state, &self.addresses)?.into_iter().collect();
        state.items.retain(|_, record| chosen.contains(&record.owner));
        terminal::print(&recorded::text(&state, &kinds::all(), terminal::width()))?;
        Ok(Exit::Done)
    }
}

impl Import {
    fn run(&self, global: &Global) -> Result<Exit, Failure> {
        let export = match &self.file {
            Some(file) => {
                let bytes = fs::read(file).map_err(|error| {
                    let message = format!("cannot read `{}`", file.display());
                    Failure::new(Notice { causes: vec![error.kind().to_string()], ..Notice::error(message) })
                })?;
                let opened = Secrets::of(global)?.keyring.open(bytes);
                let opened = opened.map_err(|why| StoreError::Sealed { path: file.clone(), why })?;
                local::parse_export(file, &String::from_utf8_lossy(&opened.content))?
            }
            None => self.rebuild(global)?,
        };
        let holder = Holder::this_process("state import", SystemClock.now());
        let warnings = local::import(Secrets::of(global)?.state.clone(), &holder, global.lock_timeout, &export)?;
        let warnings: Vec<Notice> = warnings.into_iter().map(Notice::warning).collect();
        terminal::complain(&diagnostic::text(&warnings, terminal::width()));
        // An export of an earlier version may hold secrets.
        drop(session::open_store("state import", global)?);
        let (resources, items) = (export.state.resources.len(), export.state.items.len());
        terminal::print(&format!("Imported: {resources} resources with {items} recorded values.\n"))?;
        Ok(Exit::Done)
    }

    fn rebuild(&self, global: &Global) -> Result<Export, Failure> {
        let session = session::begin(global)?;
        let progress = Progress::on(Stream::Error);
        session::block_on(async {
            let result = async {
                let project = project::load(&session, global, &self.variables, Need::Values, &progress).await?;
                let hosts = &project.configuration.hosts;
                // Whatever cannot be read is what an import is for.
                let known = session::read_export(global).unwrap_or_default();
                let state = session::remembered(&project, &known.state, true);
                let Rebuilt { state: rebuilt, perhaps_of } =
                    session.engine.rebuild(hosts, &state, self.lineage.as_deref(), &progress).await?;
                let is_written_here = |address| project.configuration.resources.contains_key(address);
                if let Some(whose) = perhaps_of.filter(|_| !rebuilt.resources.keys().all(is_written_here)) {
                    progress.clear();
                    confirm(&rebuilt, &whose).await?;
                }
                let runs = if rebuilt.lineage == state.lineage { known.runs } else { Vec::new() };
                Ok(Export { state: rebuilt, runs, open_run: None })
            };
            let result = result.await;
            progress.clear();
            session::close(&session.engine).await;
            result
        })
    }
}

/// Asks before anything is taken over that may be a colleague's: the next apply would put it back.
async fn confirm(state: &Recorded, whose: &str) -> Result<(), Failure> {
    terminal::print(&recorded::text(state, &kinds::all(), terminal::width()))?;
    let whose = visible(whose, 400);
    if terminal::can_ask() {
        return super::run::approve(&format!(
            "This is of {whose}.\nTake it over? What is not written here will be reverted."
        ))
        .await;
    }
    let option = shell_word(&visible(&format!("-lineage={}", state.lineage), 200));
    let notice = Notice::error(format!("nothing was imported: this is of {whose}"));
    Err(Failure::new(
        notice.help(format!("if that is yours, add `{option}`; what is not written here will be reverted")),
    ))
}

impl Remove {
    fn run(&self, global: &Global) -> Result<Exit, Failure> {
        let mut store = session::open_store("state rm", global)?;
        // What an interrupted run began to manage can be given up too.
        let state = match store.open_run() {
            Some(events) => journal::remembered(store.state(), events).map_err(EngineError::from)?,
            None => store.state().clone(),
        };
        let addresses = chosen(&state, &self.addresses)?;
        let kinds = kinds::all();
        // What cannot be got back any more must be on the screen before it is forgotten.
        terminal::print(&originals::hcl(&state, &addresses, &kinds))?;
        let session = session::begin(global)?;
        let progress = Progress::on(Stream::Error);
        let forgotten = session::block_on(async {
            let given_up = state.items.iter().filter(|(_, record)| addresses.contains(&record.owner));
            let mut hosts = given_up.filter_map(|(id, _)| state.hosts.get(&id.host));
            // Only the configuration says how to log in at an API. Without it, the ledgers there stay, and that is said.
            if hosts.any(|host| matches!(host.transport, Transport::Api(_))) {
                let variables = VariableOptions { given: Vec::new(), input: false };
                let _ = project::load(&session, global, &variables, Need::Record, &progress).await;
            }
            let forgotten = session.engine.forget(&mut store, &addresses, &session::by(), &progress).await;
            progress.clear();
            session::close(&session.engine).await;
            Ok(forgotten?)
        })?;
        let warnings: Vec<Notice> =
            forgotten.warnings.iter().map(|warning| Notice::warning(reason::warning(warning))).collect();
        terminal::complain(&diagnostic::text(&warnings, terminal::width()));
        session::close_store(&store, global)?;
        let ended = forgotten.ended_run.map(|run| format!(" Run {run} does not wait for it any more, and is ended."));
        let count = forgotten.items.len();
        let values = if count == 1 { "value is" } else { "values are" };
        let ended = ended.unwrap_or_default();
        terminal::print(&format!(
            "\nForgotten: {count} recorded {values} not managed any more; nothing was changed.{ended}\n"
        ))?;
        Ok(Exit::Done)
    }
}

/// Returns the recorded resources that the addresses select, or the first address that selects none.
fn chosen(state: &Recorded, addresses: &[Address]) -> Result<Vec<Address>, Failure> {
    let mut chosen = BTreeSet::new();
    for wanted in addresses {
        let selected: Vec<&Address> = state.resources.keys().filter(|address| wanted.selects(address)).collect();
        if selected.is_empty() {
            let notice = Notice::error(format!("`{wanted}` is not in the state"));
            return Err(Failure::new(notice.help("`tune state list` prints what is")));
        }
        chosen.extend(selected.into_iter().cloned());
    }
    Ok(chosen.into_iter().collect())
}
