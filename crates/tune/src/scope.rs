//! What the options of a command line mean in a configuration: a host stands for everything on it. And the other way
//! round: the command line that goes on with what was asked.

use std::collections::BTreeSet;

use tune_core::Address;
use tune_core::plan::{Plan, Selection};
use tune_core::secret;
use tune_core::state::{RunRecord, State};
use tune_core::text::shell_word;

use crate::args::{Given, Global, VariableOptions};
use crate::commands::run::Order;
use crate::exit::Failure;
use crate::project::Project;
use crate::render::diagnostic::Notice;
use crate::render::item::Context;

/// Returns a selection of resources, in which every host is replaced by what is on it.
pub(crate) fn resolved(typed: &Selection, project: &Project, state: &State) -> Result<Selection, Failure> {
    let all = |wanted: &[Address], may_be_empty: bool| -> Result<Vec<Address>, Failure> {
        let mut resources = Vec::new();
        for address in wanted {
            if !is_place(address) {
                resources.push(address.clone());
                continue;
            }
            let found = on(address, project, state);
            let is_known = project.configuration.hosts.keys().any(|host| address.selects(host));
            if found.is_empty() && !(may_be_empty && is_known) {
                let notice = Notice::error(format!("nothing is managed on `{address}`"));
                return Err(Failure::new(notice.help("write a host as in `host.k3s[\"pve\"]`, or name a resource")));
            }
            resources.extend(found);
        }
        Ok(resources)
    };
    Ok(Selection { target: all(&typed.target, false)?, exclude: all(&typed.exclude, true)?, ..typed.clone() })
}

fn is_place(address: &Address) -> bool {
    address.kind == "host" || address.kind == "provider"
}

/// Returns the resources whose items are on a host or that stand for it as a guest, those that only the state remembers as
/// well.
fn on(place: &Address, project: &Project, state: &State) -> BTreeSet<Address> {
    let is_there = |address: &Address| place.selects(address);
    let configured = project.configuration.resources.iter().filter(|(address, resource)| {
        let desired = project.kinds.get(address.kind.as_str()).and_then(|kind| kind.desired(resource).ok());
        desired.is_some_and(|desired| is_there(&desired.host) || desired.guest.as_ref().is_some_and(is_there))
    });
    let recorded = state.resources.iter().filter(|(_, record)| {
        let host = state.hosts.get(&record.host).map(|host| &host.address);
        host.is_some_and(is_there) || record.guest.as_ref().is_some_and(is_there)
    });
    configured.map(|(address, _)| address).chain(recorded.map(|(address, _)| address)).cloned().collect()
}

impl Project {
    /// Returns what a plan of this configuration is shown with.
    pub(crate) fn context<'a>(&'a self, plan: &'a Plan, state: &'a State, runs: &'a [RunRecord]) -> Context<'a> {
        let (sources, answers) = (&self.sources, &self.answers);
        Context { runs, sources, answers, ..Context::of(plan, &self.kinds, plan.state(state)) }
    }
}

/// Returns how the program is called so that it works in the same folder.
pub(crate) fn tune(global: &Global) -> String {
    if global.chdir == std::path::Path::new(".") {
        return "tune".to_owned();
    }
    format!("tune -chdir={}", shell_word(&global.chdir.to_string_lossy()))
}

/// Returns the command that goes on with an order, as it must be typed here: in the same folder, for the same part, with the
/// same values, except those that are secret.
pub(crate) fn again(
    command: &str,
    global: &Global,
    variables: &VariableOptions,
    order: &Order,
    project: &Project,
) -> String {
    let mut words = vec![command.replacen("tune", &tune(global), 1)];
    let selection = &order.selection;
    let mut add = |option: &str, value: &str| words.push(format!("-{option}={}", shell_word(value)));
    selection.target.iter().for_each(|address| add("target", &address.to_string()));
    selection.exclude.iter().for_each(|address| add("exclude", &address.to_string()));
    selection.skip_gates.iter().for_each(|gate| add("skip-gate", &gate.to_string()));
    selection.accept.iter().for_each(|consent| add("accept", consent.word()));
    for given in &variables.given {
        match given {
            Given::File(path) => add("var-file", &path.to_string_lossy()),
            Given::Variable(text) if !secret::find(text).is_empty() => {}
            Given::Command(text) => {
                let (name, line) = text.split_once('=').unwrap_or_default();
                add("var-command", &format!("{name}={}", secret::redacted(line)));
            }
            Given::Variable(text) => {
                let name = text.split('=').next().unwrap_or_default().trim();
                if project.configuration.variables.get(name).is_some_and(|variable| !variable.sensitive) {
                    add("var", text);
                }
            }
        }
    }
    if selection.allow_self {
        words.push("-allow-self".to_owned());
    }
    words.join(" ")
}
