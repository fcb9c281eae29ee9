//! One container, as a workload's template and a pod have it alike: what a setting is, and how it is changed without touching
//! anything else.

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize;
use serde_json::{Map, Value as Json, json};
use tune_core::item::Raw;
use tune_core::reading::Unreadable;
use tune_core::text::visible;

use crate::codes::{NO_COMMAND, NOT_MANAGEABLE};
use crate::workload::key::Part;
use crate::workload::words::{self, Twice};

/// As much of a container as settings are about.
#[derive(Debug, Clone, Default, PartialEq, Deserialize)]
#[serde(default)]
pub(crate) struct Container {
    pub(crate) name: String,
    pub(crate) image: String,
    pub(crate) command: Vec<String>,
    pub(crate) args: Vec<String>,
    env: Vec<Variable>,
    pub(crate) resources: Resources,
    #[serde(rename = "readinessProbe")]
    readiness_probe: Option<serde::de::IgnoredAny>,
}

#[derive(Debug, Clone, Default, PartialEq, Deserialize)]
#[serde(default)]
struct Variable {
    name: String,
    value: String,
    #[serde(rename = "valueFrom")]
    value_from: Option<Json>,
}

/// What is reserved for a container, and what it may use at most.
#[derive(Debug, Clone, Default, PartialEq, Deserialize)]
#[serde(default)]
pub(crate) struct Resources {
    pub(crate) requests: BTreeMap<String, String>,
    pub(crate) limits: BTreeMap<String, String>,
}

/// In which list of a container its arguments stand.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum List {
    Command,
    Args,
}

impl Container {
    /// Returns whether something tells when it is ready for work.
    pub(crate) fn has_probe(&self) -> bool {
        self.readiness_probe.is_some()
    }

    /// Returns what a setting is, byte for byte.
    pub(crate) fn get(&self, part: &Part) -> Result<Raw, Unreadable> {
        let found = match part {
            Part::Request(name) => self.resources.requests.get(name).cloned(),
            Part::Limit(name) => self.resources.limits.get(name).cloned(),
            Part::Argument(name) => self.argument(name)?,
            Part::Variable(name) => self.variable(name)?,
            Part::Secret(name) => self.secret(name)?,
        };
        Ok(found.map_or(Raw::Absent, Raw::Text))
    }

    fn argument(&self, name: &str) -> Result<Option<String>, Unreadable> {
        let container = &self.name;
        let twice = |Twice| {
            let message = format!("`{name}` stands more than once in the arguments of `{container}`");
            unmanageable(message, "remove one of them first, or leave both alone")
        };
        let of = |list| words::get(self.words(list), name).map_err(twice);
        match (of(List::Command)?, of(List::Args)?) {
            (Some(_), Some(_)) => return Err(twice(Twice)),
            (None, None) => {}
            (one, other) => return Ok(one.or(other)),
        }
        if let Some(shell) = self.shell() {
            let message = format!("the container `{container}` starts with a script for `{shell}`");
            return Err(unmanageable(message, "change the script where it is written"));
        }
        if self.args.is_empty() && self.command.is_empty() {
            return Err(Unreadable {
                code: NO_COMMAND,
                message: format!("the arguments of `{container}` are in its image"),
                help: Some(
                    "write `command` or `args` into the workload first, with everything that the image has".to_owned(),
                ),
            });
        }
        Ok(None)
    }

    fn variable(&self, name: &str) -> Result<Option<String>, Unreadable> {
        let mut found = self.env.iter().filter(|variable| variable.name == name);
        let first = found.next();
        let message = match first {
            _ if found.next().is_some() => {
                format!("`{name}` stands more than once in the environment of `{}`", self.name)
            }
            Some(Variable { value_from: Some(from), .. }) => {
                let from = from.as_object().and_then(|from| from.keys().next()).map_or("", String::as_str);
                format!("`{name}` of `{}` comes from elsewhere, by `{}`", self.name, visible(from, 40))
            }
            first => return Ok(first.map(|variable| variable.value.clone())),
        };
        let help = match first {
            Some(Variable { value_from: Some(from), .. }) if from["secretKeyRef"].is_object() => {
                "write in `secrets` which Secret it has its value from, or change that Secret"
            }
            _ => "change it where its value is written",
        };
        Err(unmanageable(message, help))
    }

    /// Returns where a variable has its value from: `SECRET/KEY`. It ends with `?` if the pod starts without that too.
    fn secret(&self, name: &str) -> Result<Option<String>, Unreadable> {
        let mut found = self.env.iter().filter(|variable| variable.name == name);
        let (Some(first), None) = (found.next(), found.next()) else { return self.variable(name) };
        let from = first.value_from.as_ref().map_or(&Json::Null, |from| &from["secretKeyRef"]);
        let (Some(secret), Some(key)) = (from["name"].as_str(), from["key"].as_str()) else {
            let message = format!("`{name}` of `{}` does not come from a Secret", self.name);
            return Err(unmanageable(
                message,
                "remove it from the workload first: its value would be kept in clear text",
            ));
        };
        let end = if from["optional"] == true { "?" } else { "" };
        Ok(Some(format!("{secret}/{key}{end}")))
    }

    /// Returns the shell whose script the container starts with.
    fn shell(&self) -> Option<&str> {
        let words: Vec<&str> = self.command.iter().chain(&self.args).map(String::as_str).collect();
        // Another program may start the shell.
        let has_script = |at: &usize| {
            let mut flags = words[at + 1..].iter().take_while(|word| word.starts_with('-'));
            match words[*at].rsplit('/').next().unwrap_or_default() {
                "sh" | "bash" | "ash" | "dash" | "zsh" => {
                    flags.any(|flag| !flag.starts_with("--") && flag.ends_with('c'))
                }
                "node" | "perl" | "ruby" => flags.any(|flag| *flag == "-e"),
                program => program.starts_with("python") && flags.any(|flag| *flag == "-c"),
            }
        };
        (0..words.len()).find(has_script).map(|at| words[at])
    }

    fn words(&self, list: List) -> &Vec<String> {
        match list {
            List::Command => &self.command,
            List::Args => &self.args,
        }
    }

    /// Returns the list that an argument stands in, or is added to.
    fn list_of(&self, name: &str) -> List {
        let is_in = |list| matches!(words::get(self.words(list), name), Ok(Some(_)));
        // Where there is a command and nothing else, the command holds the arguments. Behind its `--` there are none.
        let is_new_in_command = || !is_in(List::Args) && (self.args.is_empty() || words::is_closed(&self.command));
        if is_in(List::Command) || is_new_in_command() { List::Command } else { List::Args }
    }

    /// Returns the long arguments whose value is a word of its own. A short one may hold a secret itself: `-phunter2`.
    pub(crate) fn apart(&self) -> BTreeSet<String> {
        let lists = [&self.command, &self.args].into_iter();
        let of = |list| move |word: &&String| word.starts_with("--") && words::is_apart(list, word);
        lists.flat_map(|list: &Vec<String>| list.iter().filter(of(list))).cloned().collect()
    }
}

fn unmanageable(message: String, help: &str) -> Unreadable {
    Unreadable { code: NOT_MANAGEABLE, message, help: Some(help.to_owned()) }
}

/// Brings one setting of a container into a form. What cannot be managed stays as it is.
pub(crate) fn put(container: &mut Json, part: &Part, want: &Raw) {
    let text = match want {
        Raw::Text(text) => Some(text.as_str()),
        Raw::Absent | Raw::File(_) | Raw::Secret(_) => None,
    };
    match part {
        Part::Request(name) => resource(container, "requests", name, text),
        Part::Limit(name) => resource(container, "limits", name, text),
        Part::Argument(name) => argument(container, name, text),
        Part::Variable(name) => variable(container, name, text.map(|text| json!({ "name": name, "value": text }))),
        Part::Secret(name) => variable(container, name, text.and_then(|text| from_secret(name, text))),
    }
}

fn resource(container: &mut Json, of: &str, name: &str, text: Option<&str>) {
    let Some(text) = text else {
        let Some(amounts) = container.pointer_mut(&format!("/resources/{of}")).and_then(Json::as_object_mut) else {
            return;
        };
        amounts.remove(name);
        // An empty map is not stored.
        if amounts.is_empty()
            && let Some(resources) = container["resources"].as_object_mut()
        {
            resources.remove(of);
        }
        return;
    };
    let mut at = container;
    for step in ["resources", of] {
        if !at[step].is_object() {
            at[step] = Json::Object(Map::new());
        }
        at = &mut at[step];
    }
    at[name] = json!(text);
}

fn argument(container: &mut Json, name: &str, text: Option<&str>) {
    let Ok(now) = Container::deserialize(&*container) else { return };
    let list = now.list_of(name);
    let mut words = now.words(list).clone();
    if words::set(&mut words, name, text).is_err() || words == *now.words(list) {
        return;
    }
    let field = match list {
        List::Command => "command",
        List::Args => "args",
    };
    store(container, field, words.into_iter().map(Json::String).collect());
}

/// Returns a variable that has its value from a Secret.
fn from_secret(name: &str, text: &str) -> Option<Json> {
    let (place, is_optional) = text.strip_suffix('?').map_or((text, false), |place| (place, true));
    let (secret, key) = place.split_once('/')?;
    let mut from = json!({ "name": secret, "key": key });
    if is_optional {
        from["optional"] = json!(true);
    }
    Some(json!({ "name": name, "valueFrom": { "secretKeyRef": from } }))
}

fn variable(container: &mut Json, name: &str, wanted: Option<Json>) {
    let mut variables = container["env"].as_array().cloned().unwrap_or_default();
    let place = variables.iter().position(|variable| variable["name"] == name);
    match (place, wanted) {
        (Some(at), Some(wanted)) => variables[at] = wanted,
        (None, Some(wanted)) => variables.push(wanted),
        (Some(at), None) => drop(variables.remove(at)),
        (None, None) => return,
    }
    store(container, "env", variables);
}

/// An empty list is not stored.
fn store(container: &mut Json, field: &str, list: Vec<Json>) {
    let Some(container) = container.as_object_mut() else { return };
    if list.is_empty() {
        container.remove(field);
    } else {
        container.insert(field.to_owned(), Json::Array(list));
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn get(container: &Json, part: &Part) -> Result<Raw, String> {
        Container::deserialize(container).unwrap().get(part).map_err(|error| error.message)
    }

    fn text(text: &str) -> Raw {
        Raw::Text(text.to_owned())
    }

    #[test]
    fn row_3_3_arguments_stand_where_the_workload_has_them() {
        let part = Part::Argument("--snapshot-count".to_owned());
        for (mut container, after) in [
            // As the steward chart has it: the flags are in `command`.
            (
                json!({ "name": "etcd", "command": ["etcd", "--snapshot-count=8000"] }),
                json!({ "name": "etcd", "command": ["etcd", "--snapshot-count=50000"] }),
            ),
            (
                json!({ "name": "etcd", "command": ["etcd"] }),
                json!({ "name": "etcd", "command": ["etcd", "--snapshot-count=50000"] }),
            ),
            (
                json!({ "name": "etcd", "command": ["etcd"], "args": ["--name=a"] }),
                json!({ "name": "etcd", "command": ["etcd"], "args": ["--name=a", "--snapshot-count=50000"] }),
            ),
            (
                json!({ "name": "etcd", "command": ["etcd", "--", "x"], "args": ["y"] }),
                json!({ "name": "etcd", "command": ["etcd", "--snapshot-count=50000", "--", "x"], "args": ["y"] }),
            ),
            (
                json!({ "name": "etcd", "command": ["tini", "--"], "args": ["etcd"] }),
                json!({ "name": "etcd", "command": ["tini", "--"], "args": ["etcd", "--snapshot-count=50000"] }),
            ),
            (
                json!({ "name": "etcd", "args": ["--snapshot-count", "1"] }),
                json!({ "name": "etcd", "args": ["--snapshot-count", "50000"] }),
            ),
        ] {
            let (before, found) = (container.clone(), get(&container, &part).unwrap());
            put(&mut container, &part, &text("50000"));
            assert_eq!(container, after);
            put(&mut container, &part, &found);
            assert_eq!(container, before);
        }
    }

    #[test]
    fn row_3_9_every_other_argument_stays() {
        let command =
            ["etcd", "--auto-compaction-mode=periodic", "--auto-compaction-retention=5m", "--snapshot-count=8000"];
        let mut container = json!({ "name": "etcd", "command": command });
        put(&mut container, &Part::Argument("--snapshot-count".to_owned()), &text("50000"));
        assert_eq!(container["command"].as_array().unwrap()[..3], json!(command[..3]).as_array().unwrap()[..]);
    }

    #[test]
    fn what_has_no_text_of_its_own_is_refused() {
        let flag = Part::Argument("--a".to_owned());
        let variable = Part::Variable("A".to_owned());
        for (container, part, said) in [
            (json!({ "name": "c" }), &flag, "the arguments of `c` are in its image"),
            (
                json!({ "name": "c", "command": ["/bin/sh", "-ec"], "args": ["exec x --a=1"] }),
                &flag,
                "the container `c` starts with a script for `/bin/sh`",
            ),
            (
                json!({ "name": "c", "command": ["dumb-init", "--"], "args": ["/bin/bash", "-c", "exec x --a=1"] }),
                &flag,
                "the container `c` starts with a script for `/bin/bash`",
            ),
            (
                json!({ "name": "c", "args": ["--a=1", "--a=2"] }),
                &flag,
                "`--a` stands more than once in the arguments of `c`",
            ),
            (
                json!({ "name": "c", "env": [{ "name": "A", "valueFrom": { "secretKeyRef": { "name": "s", "key": "k" } } }] }),
                &variable,
                "`A` of `c` comes from elsewhere, by `secretKeyRef`",
            ),
            (
                json!({ "name": "c", "env": [{ "name": "A" }, { "name": "A" }] }),
                &variable,
                "`A` stands more than once in the environment of `c`",
            ),
        ] {
            assert_eq!(get(&container, part).unwrap_err(), said);
        }
        // Behind a script there can be arguments too, and an older `tune` has put some there. They must go again.
        let behind = json!({ "name": "c", "command": ["tini", "--"], "args": ["sh", "-c", "x", "--a=1"] });
        assert_eq!(get(&behind, &flag), Ok(text("1")));
        // A variable without a value is empty, and not absent.
        assert_eq!(get(&json!({ "name": "c", "env": [{ "name": "A" }] }), &variable), Ok(text("")));
    }

    #[test]
    fn a_variable_takes_its_value_from_another_secret() {
        let part = Part::Secret("A".to_owned());
        let from = |name: &str| json!({ "name": name, "key": "k", "optional": true });
        let mut container =
            json!({ "name": "c", "env": [{ "name": "A", "valueFrom": { "secretKeyRef": from("old") } }] });
        let before = container.clone();
        assert_eq!(get(&container, &part), Ok(text("old/k?")));
        put(&mut container, &part, &text("new/k?"));
        assert_eq!(container["env"][0]["valueFrom"]["secretKeyRef"], from("new"));
        put(&mut container, &part, &text("old/k?"));
        assert_eq!(container, before);
        let plain = json!({ "name": "c", "env": [{ "name": "A", "value": "hunter2" }] });
        assert_eq!(get(&plain, &part).unwrap_err(), "`A` of `c` does not come from a Secret");
        assert_eq!(get(&json!({ "name": "c" }), &part), Ok(Raw::Absent));
    }

    #[test]
    fn what_may_be_a_secret_is_no_name_of_an_argument() {
        let container = json!({ "name": "c", "args": ["-phunter2", "db", "--level", "info", "--x=1"] });
        assert_eq!(Container::deserialize(container).unwrap().apart(), ["--level".to_owned()].into());
    }

    proptest! {
        #[test]
        fn whatever_is_changed_comes_back_as_it_was(
            requests in proptest::collection::btree_map("cpu|memory", "[1-9]", 0..3),
            env in proptest::sample::subsequence(vec!["A", "B", "C"], 0..4),
            command in proptest::option::of(Just(["run", "--x=1"])),
            args in proptest::collection::vec("--[yz]=[0-9]", 0..3),
        ) {
            let mut container = json!({ "name": "c", "image": "i", "resources": {} });
            if !requests.is_empty() {
                container["resources"]["requests"] = json!(requests);
            }
            for (field, list) in [
                ("env", env.iter().map(|name| json!({ "name": name, "value": "1" })).collect::<Vec<_>>()),
                ("command", command.iter().flatten().map(|word| json!(word)).collect()),
                ("args", args.iter().map(|word| json!(word)).collect()),
            ] {
                store(&mut container, field, list);
            }
            let parts = [
                Part::Request("cpu".to_owned()),
                Part::Limit("cpu".to_owned()),
                Part::Argument("--x".to_owned()),
                Part::Argument("--y".to_owned()),
                Part::Variable("B".to_owned()),
            ];
            let before = container.clone();
            let found: Vec<_> = parts.iter().filter_map(|part| Some((part, get(&before, part).ok()?))).collect();
            for (part, _) in &found {
                put(&mut container, part, &text("7"));
                prop_assert_eq!(get(&container, part), Ok(text("7")));
            }
            for (part, raw) in found.iter().rev() {
                put(&mut container, part, raw);
            }
            prop_assert_eq!(container, before);
        }
    }
}
