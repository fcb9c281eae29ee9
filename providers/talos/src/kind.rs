//! The kind `talos_patch`: parts of a machine configuration. It also judges what other kinds want on a Talos node.

use std::path::Path;
use std::sync::Arc;

use schemars::JsonSchema;
use serde::Deserialize;
use tune_core::activation::{Activation, Verb};
use tune_core::address::Address;
use tune_core::contract::{self, Desired, DesiredItem, Impact, ItemImpact, Keeping, Kind, Question};
use tune_core::item::{ItemKey, Raw};
use tune_core::path::AttributePath;
use tune_core::problem::{Advice, Code, Explanation, Problem};
use tune_core::reading::Reading;
use tune_core::resource::Resource;
use tune_core::schema::{HostReference, KindSchema};
use tune_core::text::visible;
use tune_core::value::{Value, decode};
use tune_remote::Half;
use tune_source::Folder;

use crate::codes::{
    BAD_PATCH, BAD_VALUE, CONTROL_PLANE_GOES, DECREASE, GENERATED, HALF, INSTALL, KEEPALIVE, MOVED, NO_PARAMETER,
    OF_SETTINGS, OWN_ARGUMENT, PENDING as PENDING_CODE, SECRET,
};
use crate::config::Config;
use crate::effect::{Effect, effect, meant, own_argument};
use crate::form;
use crate::leaf::{DocumentId, Leaf, Step};
use crate::leaves::{self, Wanted, Wrong};
use crate::node::{key_of, leaf_of, parameter};
use crate::parameter::{Parameter, Tree, is_value};
use crate::place::{home, taken};
use crate::{secret, yaml};

/// The kind's name.
pub(crate) const KIND: &str = "talos_patch";
/// Evidence: the release of the node, `1.13`.
pub(crate) const RELEASE: &str = "release";
/// Evidence: the kinds of documents that the node has, between blanks.
pub(crate) const DOCUMENTS: &str = "documents";
/// Evidence: there for a control plane.
pub(crate) const CONTROL_PLANE: &str = "control plane";
/// Kernel parameters of which each half of a pair clears the other.
const HALVES: [&str; 4] =
    ["vm.dirty_ratio", "vm.dirty_bytes", "vm.dirty_background_ratio", "vm.dirty_background_bytes"];
/// What is reloaded where the kernel has other values than the configuration.
const PARAMETERS: &str = "kernel parameters";
/// Evidence: what somebody else has under way there.
pub(crate) const PENDING: &str = "pending";
/// The items that are of something which is not there, one on each line.
pub(crate) const GONE: &str = "gone";

/// A part of the machine configuration of a Talos node. It is applied live where Talos can do that. What needs a reboot is
/// staged, and the plan shows the reboot. Only what is written is managed, and `destroy` restores what was there, absences
/// included.
#[derive(Debug, Deserialize, JsonSchema)]
#[schemars(title = "talos_patch")]
#[serde(deny_unknown_fields)]
struct Attributes {
    /// The node: a host with `connection = "talos"`.
    host: HostReference,
    /// What should be, as in a patch for `talosctl`: `{ machine = { sysctls = { "vm.swappiness" = "10" } } }`. A list holds
    /// several documents. Lists get only what they lack. `{ "$patch" = "delete" }` in the place of a value removes it.
    #[serde(default, rename = "patch")]
    _patch: Option<serde_json::Value>,
    /// The same as YAML: the path of a patch in the folder of the configuration. Not together with `patch`.
    #[serde(default)]
    file: Option<String>,
}

/// The kind `talos_patch`.
#[derive(Debug)]
struct TalosPatch {
    schema: KindSchema,
    folder: Folder,
}

/// Returns the kind; files with patches lie below `folder`, the configuration's.
pub fn kind(folder: &Path) -> Arc<dyn Kind> {
    Arc::new(TalosPatch { schema: KindSchema::of::<Attributes>(KIND), folder: Folder::new(folder) })
}

fn bad(path: AttributePath, message: impl Into<String>, help: Option<&str>) -> Problem {
    let problem = Problem::new(BAD_PATCH, path, message, "not a patch");
    match help {
        Some(help) => problem.with_help(help),
        None => problem,
    }
}

impl TalosPatch {
    fn wanted(&self, resource: &Resource) -> Result<(Address, Vec<Wanted>), Vec<Problem>> {
        let attributes: Attributes = decode(&resource.attributes)
            .map_err(|error| vec![bad(AttributePath::default(), error.to_string(), None)])?;
        let host = AttributePath::attribute("host");
        let address = attributes.host.0.parse().map_err(|_| vec![bad(host, "this is no host", None)])?;
        let inline = resource.attributes.get("patch").filter(|value| **value != Value::Null);
        let place = AttributePath::attribute("file");
        let documents = match (inline, &attributes.file) {
            (Some(inline), None) => leaves::attribute("patch", inline),
            (None, Some(file)) => {
                let text = self.folder.read(file);
                let help =
                    "name a file with a patch, as `talosctl patch` takes it, inside the folder of the configuration";
                let text = text.map_err(|error| vec![bad(place.clone(), error.message, Some(help))])?;
                let text = String::from_utf8_lossy(&text);
                let documents = yaml::documents(&text).map_err(|mistake| {
                    let message = format!("`{}`, line {}: {}", visible(file, 200), mistake.line, mistake.message);
                    vec![bad(place.clone(), message, mistake.help)]
                })?;
                documents.into_iter().map(|document| (place.clone(), document)).collect()
            }
            (Some(_), Some(_)) => {
                let help = Some("keep one of the two");
                return Err(vec![bad(place, "`patch` and `file` exclude each other", help)]);
            }
            (None, None) => {
                let help = Some("write `patch` or `file`");
                return Err(vec![bad(AttributePath::default(), "nothing says what should be", help)]);
            }
        };
        let problem = |wrong: Wrong| {
            let line = attributes.file.as_ref().filter(|_| wrong.at.line > 0);
            let line = line.map(|file| format!("`{}`, line {}: ", visible(file, 200), wrong.at.line));
            let root = if attributes.file.is_some() { place.clone() } else { wrong.at.path };
            bad(root, format!("{}{}", line.unwrap_or_default(), wrong.message), wrong.help)
        };
        let wanted = leaves::leaves(documents).map_err(|wrong| wrong.into_iter().map(problem).collect::<Vec<_>>())?;
        Ok((address, wanted))
    }
}

/// Returns the item that a setting is, or why it can be none.
fn item(wanted: Wanted, is_file: bool) -> Result<DesiredItem, Problem> {
    let leaf = home(wanted.leaf);
    let path = if is_file { AttributePath::attribute("file") } else { wanted.at.path };
    if let Some(field) = meant(&leaf) {
        let message = format!("a machine configuration has no `{leaf}`");
        return Err(bad(path, message, Some(&format!("did you mean `{field}`?"))));
    }
    if leaf.keys() == ["machine", "type"] {
        let message = "the type of a node cannot be changed: it is installed anew for that";
        return Err(bad(path, message, Some("remove it")));
    }
    if let Some(program) = own_argument(&leaf).filter(|_| wanted.want.is_some()) {
        let message = format!("Talos gives {program} this argument itself: `{leaf}`");
        return Err(
            Problem::new(OWN_ARGUMENT, path, message, "accepted by the node, and harmful").with_help("remove it")
        );
    }
    Ok(DesiredItem { key: key_of(&leaf), path, want: form::raw(wanted.want.as_ref()) })
}

impl Kind for TalosPatch {
    fn schema(&self) -> &KindSchema {
        &self.schema
    }

    fn explanations(&self) -> &'static [Explanation] {
        OF_SETTINGS
    }

    fn desired(&self, resource: &Resource) -> Result<Desired, Vec<Problem>> {
        let (host, wanted) = self.wanted(resource)?;
        let is_file = resource.attributes.get("file").is_some_and(|file| *file != Value::Null);
        let (mut items, mut problems) = (Vec::new(), Vec::new());
        for wanted in wanted {
            match item(wanted, is_file) {
                Ok(item) => items.push(item),
                Err(problem) => problems.push(problem),
            }
        }
        if problems.is_empty() { Ok(Desired::new(host, items)) } else { Err(problems) }
    }

    fn canonical(&self, key: &ItemKey, raw: &Raw) -> Raw {
        leaf_of(key).map_or_else(|| raw.clone(), |leaf| form::canonical(&leaf, raw))
    }

    fn is_gone(&self, key: &ItemKey, reading: &Reading) -> bool {
        reading.evidence.get(GONE).is_some_and(|keys| keys.lines().any(|gone| gone == key.0))
    }

    fn impact(&self, question: &Question<'_>) -> Impact {
        impact(question)
    }

    fn connection(&self) -> Option<&'static str> {
        Some(crate::connection::TALOS)
    }

    fn translate(&self, kind: &str, desired: Desired) -> Result<Desired, Vec<Problem>> {
        if kind != "sysctl" {
            let path = AttributePath::attribute("host");
            let message = format!("there is no `{kind}` on a Talos node");
            let problem = Problem::new(contract::NOT_A_HOST, path, message, "this host has no shell");
            return Err(vec![problem.with_help("say it in a `talos_patch`, if the machine configuration has it")]);
        }
        // What a drop-in does elsewhere is done by the machine configuration itself.
        let values = desired.items.into_iter().filter(|item| !matches!(item.want, Raw::File(_)));
        let items = values.filter_map(|item| {
            let (name, value) = match (Half::of(&item.want), &item.want) {
                (Some(half), _) if item.key.0.contains('|') => (half.name.to_owned(), half.value.to_owned()),
                (_, Raw::Text(value)) => (item.key.0.clone(), value.clone()),
                _ => return None,
            };
            let name = Parameter::new(Tree::Sysctl, &name)?.key();
            let path = ["machine", "sysctls", &name].map(|key| Step::Key(key.to_owned()));
            let leaf = Leaf { document: DocumentId::main(), path: path.into() };
            Some(DesiredItem { key: key_of(&leaf), path: item.path, want: form::raw(Some(&yaml::Node::text(value))) })
        });
        let items = items.collect();
        Ok(Desired { kind: Some(KIND), items, ..desired })
    }

    fn render(&self, desired: &Desired) -> Option<String> {
        let mut config = Config::default();
        for item in &desired.items {
            let leaf = leaf_of(&item.key)?;
            let deletion = || yaml::Node::map([("$patch", yaml::Node::text("delete"))]);
            config.put(&leaf, Some(&form::node(&item.want).unwrap_or_else(deletion)));
        }
        let documents = config.documents.iter().map(|document| yaml::document(&document.to_node()));
        Some(documents.collect::<Vec<_>>().join("---\n"))
    }

    fn show(&self, _: &ItemKey, raw: &Raw) -> String {
        form::shown(raw)
    }

    fn secrets(&self, key: &ItemKey, raw: &Raw) -> Vec<String> {
        let place = leaf_of(key).zip(form::node(raw));
        place.map_or_else(|| tune_core::secret::in_form(raw), |(leaf, node)| secret::below(&leaf, &node))
    }

    fn key_of_secret(&self, key: &ItemKey, raw: &Raw) -> Option<ItemKey> {
        Some(key_of(&secret::renamed(&leaf_of(key)?, &form::node(raw)?)?))
    }

    fn secret_code(&self) -> Code {
        SECRET
    }

    fn keeping(&self, key: &ItemKey) -> Keeping {
        let has_token = leaf_of(key).is_some_and(|leaf| matches!(leaf.keys()[..], ["machine"] | ["machine", "token"]));
        if has_token { Keeping::NeedsKey } else { Keeping::Sealed("the node's `machine.token`") }
    }

    fn label(&self, key: &ItemKey) -> String {
        match leaf_of(key) {
            Some(leaf) => parameter(&leaf).map_or_else(|| leaf.to_string(), |parameter| parameter.key()),
            None => key.0.clone(),
        }
    }
}

/// Parameters of which more is more, and which guides of older kernels lower without meaning to.
fn is_limit(name: &str) -> bool {
    let limits = ["file-max", "somaxconn", "nr_open", "pid_max", "threads-max"];
    let last = name.rsplit('.').next().unwrap_or_default();
    limits.contains(&last)
        || ["_max", "-max", "_backlog", "_instances", "_watches", "max_map_count"].iter().any(|end| last.ends_with(end))
}

fn impact(question: &Question<'_>) -> Impact {
    let mut impact = Impact::default();
    let evidence = &question.reading.evidence;
    let release = evidence.get(RELEASE).and_then(|text| {
        let (major, minor) = text.split_once('.')?;
        Some((major.parse().ok()?, minor.parse().ok()?))
    });
    let documents: Vec<&str> = evidence.get(DOCUMENTS).map(|kinds| kinds.split(' ').collect()).unwrap_or_default();
    let mut changes = None;
    for item in &question.desired.items {
        let (Some(leaf), Some(Ok(found))) = (leaf_of(&item.key), question.reading.items.get(&item.key)) else {
            continue;
        };
        let path = item.path.clone();
        let is_so = form::same(&leaf, &found.raw, &item.want);
        let running = found.running.value.as_deref();
        if !is_so {
            changes.get_or_insert_with(|| path.clone());
        }
        if let (Some(parameter), Some(wanted)) = (parameter(&leaf), form::node(&item.want)) {
            let name = parameter.key();
            let wanted = wanted.as_text().unwrap_or_default().to_owned();
            let Some(running) = running else {
                let message = format!("the node's kernel has no `{}`", visible(&name, 120));
                let problem = Problem::new(NO_PARAMETER, path, message, "it would delay every other parameter");
                impact.problems.push(problem.with_help("check the spelling"));
                continue;
            };
            let are_numbers = |text: &str| text.split_whitespace().all(|word| word.parse::<i128>().is_ok());
            if !running.is_empty() && are_numbers(running) && !are_numbers(&wanted) {
                let message = format!("`{}` cannot be `{}`", visible(&name, 120), visible(&wanted, 80));
                impact.problems.push(Problem::new(BAD_VALUE, path, message, "the kernel has a number there"));
                continue;
            }
            if HALVES.contains(&name.as_str()) && running == "0" && found.raw == Raw::Absent && wanted != "0" {
                let message = format!("`{name}` is not in use on this node, and setting it would clear the other half");
                let problem = Problem::new(HALF, path, message, "what was there could not be restored");
                impact.problems.push(problem.with_help("set the half that is in use"));
                continue;
            }
            if is_so && !is_value(running, &wanted) {
                let activations = [Activation::of(Verb::Reload, PARAMETERS)].into();
                let needs = ItemImpact { effect: contract::Effect::Activation, activations, ..ItemImpact::default() };
                impact.items.insert(item.key.clone(), needs);
            }
            if question.is_revert {
                continue;
            }
            let lowered = running.parse::<u128>().ok().zip(wanted.trim().parse::<u128>().ok());
            if is_limit(&name) && lowered.is_some_and(|(now, wanted)| wanted < now) {
                let text = format!("`{name}` is {running} on this node, so {wanted} lowers it.");
                impact.advice.push(Advice { code: DECREASE, path: path.clone(), text });
            }
            if name.starts_with("net.ipv4.tcp_keepalive_") && !impact.advice.iter().any(|known| known.code == KEEPALIVE)
            {
                let text = "Keepalive times count only for sockets that ask for keepalive, and not inside of pods. Mounts of SMB \
                            shares have `echo_interval` for that.";
                impact.advice.push(Advice { code: KEEPALIVE, path, text: text.to_owned() });
            }
            continue;
        }
        if let Some(document) = taken(&leaf, &documents).filter(|_| !is_so) {
            let message = format!("this node has `{leaf}` in its document `{document}`");
            let problem = Problem::new(MOVED, path, message, "refused or ignored in this place");
            impact.problems.push(problem.with_help(format!("write it in a document with `kind = \"{document}\"`")));
            continue;
        }
        if leaf.keys().starts_with(&["machine", "install"]) && !is_so {
            let text = format!("`{leaf}` counts at the next installation or upgrade of the node.");
            impact.advice.push(Advice { code: INSTALL, path: path.clone(), text });
        }
        let when = release.map_or(Effect::Live, |release| effect(&leaf, release));
        if when != Effect::Live {
            let is_in_effect = form::runs(&leaf, running, &item.want);
            if !is_in_effect
                && evidence.contains_key(CONTROL_PLANE)
                && !impact.advice.iter().any(|known| known.code == CONTROL_PLANE_GOES)
            {
                let text =
                    "This node is a control plane: while it reboots, its API server and its member of etcd are away.";
                impact.advice.push(Advice { code: CONTROL_PLANE_GOES, path, text: text.to_owned() });
            }
            let activations = (!is_in_effect).then(|| Activation::machine(Verb::Reboot)).into_iter().collect();
            let needs = ItemImpact { effect: contract::Effect::Activation, activations, ..ItemImpact::default() };
            impact.items.insert(item.key.clone(), needs);
        }
    }
    let Some(path) = changes else { return impact };
    with_other_writers(impact, question, path)
}

/// Adds what is to be said of a change because of those who write the configuration too.
fn with_other_writers(mut impact: Impact, question: &Question<'_>, path: AttributePath) -> Impact {
    if let Some(pending) = question.reading.evidence.get(PENDING) {
        let message = format!("a {pending} change of somebody else is pending on this node");
        let problem = Problem::new(PENDING_CODE, path, message, "writing now would decide about it");
        let problem = problem.with_help("confirm it or take it back first");
        impact.problems.push(if question.is_revert { problem.that_stops_applying() } else { problem });
        return impact;
    }
    if question.is_revert {
        return impact;
    }
    let text = "If a file in Git or a generator such as talhelper makes the whole machine configuration, the next \
                `talosctl apply-config` undoes this. `tune render` prints the patch to put there.";
    impact.advice.push(Advice { code: GENERATED, path, text: text.to_owned() });
    impact
}
