//! `tune output`.

use clap::Args;
use serde_json::Value as Json;

use crate::args::Global;
use crate::exit::{Exit, Failure};
use crate::outputs;
use crate::render::diagnostic::Notice;
use crate::secrets::Secrets;
use crate::terminal;

/// Prints the outputs of the last apply. Reaches no host.
///
/// Secrets are not kept, so none is printed.
#[derive(Debug, Args)]
pub(crate) struct Output {
    /// Only this output.
    name: Option<String>,

    /// Prints JSON: the value of one output, or an object with `value`, `type` and `sensitive` for each.
    #[arg(long, conflicts_with = "raw")]
    json: bool,

    /// Prints a string, a number or a bool without quotes and without a line break.
    #[arg(long, requires = "name")]
    raw: bool,
}

impl Output {
    pub(crate) fn run(&self, global: &Global) -> Result<Exit, Failure> {
        let kept = outputs::read(&Secrets::of(global)?.state)?;
        let Some(name) = &self.name else {
            let text = if self.json {
                serde_json::to_string_pretty(&kept).map_err(std::io::Error::from)? + "\n"
            } else {
                let width = kept.keys().map(String::len).max().unwrap_or(0);
                let lines = kept.iter().map(|(name, output)| format!("{name:width$} = {}\n", output.shown()));
                lines.collect::<Vec<_>>().concat()
            };
            if kept.is_empty() && !self.json {
                terminal::complain("There are no outputs: no `output` block was there at the last `tune apply`.\n");
            }
            terminal::print(&text)?;
            return Ok(Exit::Done);
        };
        let Some(output) = kept.get(name) else {
            let notice =
                Notice::error(format!("the last apply had no output `{}`", tune_core::text::visible(name, 60)));
            let known: Vec<String> = kept.keys().map(|name| format!("`{name}`")).collect();
            let help = if known.is_empty() {
                "write an `output` block, and run `tune apply`".to_owned()
            } else {
                format!("it had {}; a new one is there after `tune apply`", known.join(", "))
            };
            return Err(Failure::new(notice.help(help)));
        };
        if output.sensitive {
            let notice = Notice::error(format!("`{name}` is a secret, and its value is not kept"));
            return Err(Failure::new(notice.help("read it where it comes from")));
        }
        terminal::print(&match (&output.value, self.raw) {
            (Json::String(text), true) => text.clone(),
            (Json::Number(_) | Json::Bool(_), true) => output.value.to_string(),
            (_, true) => {
                let notice = Notice::error(format!("`{name}` is neither a text nor a number nor a bool"));
                return Err(Failure::new(notice.help("use `-json` in place of `-raw`")));
            }
            _ if self.json => format!("{}\n", output.value),
            _ => format!("{}\n", output.shown()),
        })?;
        Ok(Exit::Done)
    }
}
