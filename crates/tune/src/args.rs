//! The command line as a whole: what can be said before every command, and the commands. Each command's own options
//! stand in its own file; their doc comments are the help.

use std::path::PathBuf;
use std::sync::OnceLock;
use std::time::Duration;

use clap::{ArgAction, ArgMatches, Args, FromArgMatches, Parser, Subcommand};
use tune_core::Address;
use tune_core::resource::Consent;

use crate::commands;
use crate::secrets::Secrets;

/// Tunes clusters that already run, and restores what was there before.
///
/// Reads `*.tune.hcl` in the current folder, compares it with the live systems, shows a plan and applies it. The original
/// of every value is recorded first, and `tune destroy` restores it.
///
/// Long options take one dash or two.
#[derive(Debug, Parser)]
#[command(
    name = "tune",
    version,
    propagate_version = false,
    disable_help_subcommand = true,
    infer_long_args = false,
    max_term_width = 100
)]
pub(crate) struct Arguments {
    /// Options of every command.
    #[command(flatten)]
    pub(crate) global: Global,
    /// What to do.
    #[command(subcommand)]
    pub(crate) command: Command,
}

/// Options of every command.
#[derive(Debug, Args)]
#[command(next_help_heading = "Options of every command")]
pub(crate) struct Global {
    /// Works in this folder instead of the current one.
    #[arg(long, global = true, value_name = "DIR", default_value = ".", hide_default_value = true)]
    pub(crate) chdir: PathBuf,

    /// Lets modules, and files that functions read, lie anywhere in this folder, which must contain the configuration's.
    /// Without it, a configuration can read only its own folder.
    #[arg(long, global = true, value_name = "DIR")]
    pub(crate) module_root: Option<PathBuf>,

    /// Reads and changes at most this many hosts at the same time. By default 32 are read and 10 changed.
    #[arg(long, global = true, value_name = "N", value_parser = parse_parallelism)]
    pub(crate) parallelism: Option<usize>,

    /// Waits this long while somebody else holds the state, for example `30s` or `5m`.
    #[arg(long, global = true, value_name = "TIME", default_value = "0s", value_parser = parse_duration)]
    pub(crate) lock_timeout: Duration,

    /// Prints without colours, as `NO_COLOR` does.
    #[arg(long, global = true)]
    pub(crate) no_color: bool,

    /// What [`Secrets::of`] has made for this folder.
    #[arg(skip)]
    pub(crate) secrets: OnceLock<Secrets>,
}

/// What to do.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    Check(commands::check::Check),
    Fmt(commands::fmt::Fmt),
    Validate(commands::validate::Validate),
    Test(commands::test::Test),
    Graph(commands::graph::Graph),
    Render(commands::render::Render),
    Console(commands::console::Console),
    Plan(commands::plan::Plan),
    Apply(commands::apply::Apply),
    Destroy(commands::destroy::Destroy),
    Rollback(commands::rollback::Rollback),
    History(commands::history::History),
    Show(commands::show::Show),
    Comment(commands::comment::Comment),
    Output(commands::output::Output),
    #[command(subcommand)]
    State(commands::state::State),
    Unlock(commands::unlock::Unlock),
    Schema(commands::schema::Schema),
    Explain(commands::explain::Explain),
    Completions(commands::completions::Completions),
    Version(commands::version::Version),
}

impl Command {
    /// Returns whether the command may write to a host or to the state.
    pub(crate) fn writes(&self) -> bool {
        matches!(self, Self::Apply(_) | Self::Destroy(_) | Self::Rollback(_) | Self::State(_))
    }
}

/// Values for the configuration's variables, in the order of the command line.
#[derive(Debug)]
pub(crate) struct VariableOptions {
    /// Every `-var`, `-var-file` and `-var-command`.
    pub(crate) given: Vec<Given>,
    /// Whether a person may be asked for what is missing.
    pub(crate) input: bool,
}

/// One option that gives values.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Given {
    /// `-var NAME=VALUE`.
    Variable(String),
    /// `-var-file FILE`.
    File(PathBuf),
    /// `-var-command NAME=COMMAND`.
    Command(String),
}

/// The options as clap knows them: it keeps values by name, and their order has to be put together again.
#[derive(Debug, Args)]
#[command(next_help_heading = "Variables")]
struct TypedVariables {
    /// Gives a variable a value. Can be repeated; the last one wins.
    #[arg(long, value_name = "NAME=VALUE", action = ArgAction::Append)]
    var: Vec<String>,

    /// Takes values from a file. One that `sops` or `age` has encrypted is opened, and its values are sensitive. Can be repeated.
    #[arg(long, value_name = "FILE", action = ArgAction::Append)]
    var_file: Vec<PathBuf>,

    /// Gives a variable what a command of the shell prints, as a sensitive value. Can be repeated.
    #[arg(long, value_name = "NAME=COMMAND", action = ArgAction::Append)]
    var_command: Vec<String>,

    /// Whether to ask for missing values on a terminal.
    #[arg(long, value_name = "BOOL", default_value_t = true, action = ArgAction::Set)]
    input: bool,
}

impl FromArgMatches for VariableOptions {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let typed = TypedVariables::from_arg_matches(matches)?;
        let places = |name: &str| matches.indices_of(name).into_iter().flatten();
        let variables = places("var").zip(typed.var.into_iter().map(Given::Variable));
        let files = places("var_file").zip(typed.var_file.into_iter().map(Given::File));
        let commands = places("var_command").zip(typed.var_command.into_iter().map(Given::Command));
        let mut given: Vec<(usize, Given)> = variables.chain(files).chain(commands).collect();
        given.sort_by_key(|(place, _)| *place);
        let asks = std::env::var_os("TUNE_INPUT").is_none_or(|value| value != "0" && value != "false");
        Ok(Self { given: given.into_iter().map(|(_, given)| given).collect(), input: typed.input && asks })
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        *self = Self::from_arg_matches(matches)?;
        Ok(())
    }
}

impl Args for VariableOptions {
    fn augment_args(command: clap::Command) -> clap::Command {
        TypedVariables::augment_args(command)
    }

    fn augment_args_for_update(command: clap::Command) -> clap::Command {
        TypedVariables::augment_args_for_update(command)
    }
}

/// Which part of everything is meant.
#[derive(Debug, Args, Default)]
#[command(next_help_heading = "Selection")]
pub(crate) struct SelectionOptions {
    /// Only this resource and what it depends on. An address without a key means all instances, a host means everything
    /// on it. Can be repeated.
    #[arg(long, value_name = "ADDRESS", action = ArgAction::Append)]
    pub(crate) target: Vec<Address>,

    /// Leaves out this resource and what depends on it. A host means everything on it, so you can go on without one that
    /// does not answer. Can be repeated.
    #[arg(long, value_name = "ADDRESS", action = ArgAction::Append)]
    pub(crate) exclude: Vec<Address>,

    /// Does not wait for this gate, for example `check.etcd`. Can be repeated.
    #[arg(long, value_name = "CHECK", action = ArgAction::Append)]
    pub(crate) skip_gate: Vec<Address>,

    /// Allows to interrupt the machine that runs tune, last of all.
    #[arg(long)]
    pub(crate) allow_self: bool,

    /// Accepts a danger of what is reverted, with a word of `lifecycle.accept`. Can be repeated.
    #[arg(long, value_name = "WORD", value_parser = parse_consent)]
    pub(crate) accept: Vec<Consent>,
}

fn parse_consent(word: &str) -> Result<Consent, String> {
    Consent::named(word).ok_or_else(|| format!("write one of {}", Consent::ALL.map(|(_, word)| word).join(", ")))
}

/// How patient a run is.
#[derive(Debug, Args)]
pub(crate) struct PatienceOptions {
    /// Waits out a `soak` of up to this length. A longer one pauses the run, and the next apply goes on.
    #[arg(long, value_name = "TIME", default_value = "15m", value_parser = parse_duration)]
    pub(crate) wait: Duration,
}

fn parse_parallelism(text: &str) -> Result<usize, String> {
    match text.parse() {
        Ok(0) => Err("nothing could be done with 0; the least is 1".to_owned()),
        Ok(number) => Ok(number),
        Err(_) => Err("write a whole number, for example 10".to_owned()),
    }
}

/// Reads `30s`, `5m`, `1h30m` or a plain number of seconds.
pub(crate) fn parse_duration(text: &str) -> Result<Duration, String> {
    let wrong = || "write a time such as `30s`, `5m` or `1h30m`".to_owned();
    if let Ok(seconds) = text.parse() {
        return Ok(Duration::from_secs(seconds));
    }
    let mut seconds = 0_u64;
    let mut rest = text;
    while let Some(end) = rest.find(|c: char| !c.is_ascii_digit()) {
        let number: u64 = rest[..end].parse().map_err(|_| wrong())?;
        let unit = match rest[end..].chars().next() {
            Some('s') => 1,
            Some('m') => 60,
            Some('h') => 3600,
            _ => return Err(wrong()),
        };
        seconds = number.checked_mul(unit).and_then(|more| seconds.checked_add(more)).ok_or_else(wrong)?;
        rest = &rest[end + 1..];
    }
    if rest.is_empty() && !text.is_empty() { Ok(Duration::from_secs(seconds)) } else { Err(wrong()) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::CommandFactory as _;

    #[test]
    fn the_command_line_is_consistent() {
        Arguments::command().debug_assert();
    }

    #[test]
    fn variables_keep_the_order_of_the_command_line() {
        let typed = ["tune", "plan", "--var", "a=1", "--var-file=f", "--var=a=2", "--input=false"];
        let arguments = Arguments::try_parse_from(typed).unwrap();
        let Command::Plan(plan) = arguments.command else { panic!("another command") };
        let text = |value: &str| Given::Variable(value.to_owned());
        assert_eq!(plan.variables.given, [text("a=1"), Given::File("f".into()), text("a=2")]);
        assert!(!plan.variables.input);
    }

    #[test]
    fn durations_are_read_as_people_write_them() {
        let check = |text: &str, expect: Option<u64>| {
            assert_eq!(parse_duration(text).ok(), expect.map(Duration::from_secs), "{text}");
        };
        check("0s", Some(0));
        check("45", Some(45));
        check("1h30m", Some(5400));
        check("5m", Some(300));
        for wrong in ["", "s", "5x", "1m30", "-5s", "99999999999999999999h"] {
            check(wrong, None);
        }
    }
}
