//! The outputs of the last apply. They are kept beside the state, so that `tune output` asks no host; what is a secret is
//! named there without its value.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};
use tune_config::Output;
use tune_core::Value;
use tune_engine::{StateFolder, StoreError};

use crate::exit::Failure;
use crate::render::diagnostic::{self, Notice};
use crate::terminal;

/// The file, in the folder of the state.
const FILE: &str = "outputs.json";
/// The file's format. One that is newer is refused.
const FORMAT: u32 = 1;

/// Every output by its name.
pub(crate) type Outputs = BTreeMap<String, Kept>;

/// An output as it is kept, and as `tune output -json` prints it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Kept {
    /// Whether it is a secret; its value is `null` then.
    pub(crate) sensitive: bool,
    /// Its type in the words of `terraform output -json`.
    #[serde(rename = "type")]
    pub(crate) of_type: Json,
    /// Its value.
    pub(crate) value: Json,
}

#[derive(Serialize, Deserialize)]
struct File {
    format: u32,
    outputs: Outputs,
}

/// Keeps the outputs of an apply, in the place of those of the one before. What was applied is applied, so a failure here is
/// said, and no error.
pub(crate) fn keep(folder: &StateFolder, outputs: &BTreeMap<String, Output>) {
    if let Err(failure) = write(folder, outputs) {
        terminal::complain(&diagnostic::text(&failure.notices, terminal::width()));
    }
}

fn write(folder: &StateFolder, outputs: &BTreeMap<String, Output>) -> Result<(), Failure> {
    let path = folder.join(FILE);
    if outputs.is_empty() && !path.exists() {
        return Ok(());
    }
    let outputs = outputs.iter().map(|(name, output)| (name.clone(), Kept::of(output))).collect();
    let mut text = serde_json::to_string_pretty(&File { format: FORMAT, outputs }).map_err(io::Error::from)?;
    text.push('\n');
    folder.write(&path, text).map_err(|error| unusable(&path, &error.to_string()))
}

/// Does what [`read`] does for a plan, which is no worse without them.
pub(crate) fn seen(folder: &StateFolder) -> Outputs {
    read(folder).unwrap_or_else(|failure| {
        terminal::complain(&diagnostic::text(&failure.notices, terminal::width()));
        Outputs::new()
    })
}

/// Returns the outputs of the last apply; none before the first one.
pub(crate) fn read(folder: &StateFolder) -> Result<Outputs, Failure> {
    let path = folder.join(FILE);
    let text = match folder.read(&path) {
        Ok(Some(file)) => file.content,
        Ok(None) => return Ok(Outputs::new()),
        Err(StoreError::Io { source, .. }) => return Err(unusable(&path, &source.kind().to_string())),
        Err(StoreError::Damaged { what, .. }) => return Err(unusable(&path, &what)),
        Err(error) => return Err(error.into()),
    };
    match serde_json::from_slice::<File>(&text) {
        Ok(file) if file.format == FORMAT => Ok(file.outputs),
        Ok(file) => Err(unusable(&path, &format!("it has the format {}, of a newer version", file.format))),
        Err(error) => Err(unusable(&path, &error.to_string())),
    }
}

fn unusable(path: &Path, why: &str) -> Failure {
    let message = format!("the outputs of the last apply cannot be used: `{}`", path.display());
    let notice = Notice { causes: vec![why.to_owned()], ..Notice::error(message) };
    Failure::new(notice.help("run `tune apply`, which writes them anew, also when there is nothing to change"))
}

impl Kept {
    fn of(output: &Output) -> Self {
        let value = if output.sensitive { Json::Null } else { json!(output.value) };
        Self { sensitive: output.sensitive, of_type: type_of(&output.value), value }
    }

    /// Returns the value as the language writes it.
    pub(crate) fn shown(&self) -> String {
        match Value::try_from(self.value.clone()) {
            _ if self.sensitive => "(sensitive)".to_owned(),
            Ok(value) => value.to_string(),
            Err(_) => self.value.to_string(),
        }
    }
}

/// What an apply will do with one output, in the words of `terraform show -json PLAN`.
#[derive(Debug, Serialize, JsonSchema)]
pub(crate) struct OutputChange {
    /// `create`, `update`, `delete` or `no-op`.
    actions: [&'static str; 1],
    /// Its value after the last apply; `null` for a secret.
    before: Json,
    /// Its value after this one; `null` for a secret.
    after: Json,
    /// Whether it was a secret.
    before_sensitive: bool,
    /// Whether it will be one.
    after_sensitive: bool,
}

/// Returns what an apply will do with every output.
pub(crate) fn changes(before: &Outputs, planned: &BTreeMap<String, Output>) -> BTreeMap<String, OutputChange> {
    let planned: Outputs = planned.iter().map(|(name, output)| (name.clone(), Kept::of(output))).collect();
    let names = before.keys().chain(planned.keys());
    let change = |name: &String| {
        let (before, after) = (before.get(name), planned.get(name));
        let action = match (before, after) {
            (None, _) => "create",
            (_, None) => "delete",
            (Some(before), Some(after)) if before == after => "no-op",
            _ => "update",
        };
        let value = |kept: Option<&Kept>| kept.map_or(Json::Null, |kept| kept.value.clone());
        let is_secret = |kept: Option<&Kept>| kept.is_some_and(|kept| kept.sensitive);
        OutputChange {
            actions: [action],
            before: value(before),
            after: value(after),
            before_sensitive: is_secret(before),
            after_sensitive: is_secret(after),
        }
    };
    names.map(|name| (name.clone(), change(name))).collect()
}

/// Returns what changes as lines for a person; nothing where all stays as it is.
pub(crate) fn changes_text(before: &Outputs, planned: &BTreeMap<String, Output>) -> String {
    let planned: Outputs = planned.iter().map(|(name, output)| (name.clone(), Kept::of(output))).collect();
    let names: std::collections::BTreeSet<&String> = before.keys().chain(planned.keys()).collect();
    let changed: Vec<&String> = names.into_iter().filter(|name| before.get(*name) != planned.get(*name)).collect();
    let width = changed.iter().map(|name| name.len()).max().unwrap_or(0);
    let lines = changed.iter().map(|name| {
        let shown = |kept: &Kept| tune_core::text::visible(&kept.shown(), 500);
        match (before.get(*name).map(shown), planned.get(*name).map(shown)) {
            (Some(before), Some(after)) => format!("  ~ {name:width$} = {before} -> {after}\n"),
            (None, Some(after)) => format!("  + {name:width$} = {after}\n"),
            (before, None) => format!("  - {name:width$} = {}\n", before.unwrap_or_default()),
        }
    });
    let lines: String = lines.collect();
    if lines.is_empty() { lines } else { format!("\nChanges to outputs:\n\n{lines}") }
}

fn type_of(value: &Value) -> Json {
    match value {
        Value::Null => json!("dynamic"),
        Value::Bool(_) => json!("bool"),
        Value::Number(_) => json!("number"),
        Value::String(_) => json!("string"),
        Value::List(items) => json!(["tuple", items.iter().map(type_of).collect::<Vec<_>>()]),
        Value::Map(entries) => {
            let types: BTreeMap<&String, Json> = entries.iter().map(|(name, value)| (name, type_of(value))).collect();
            json!(["object", types])
        }
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    fn output(value: Value, sensitive: bool) -> Output {
        Output { value, sensitive, description: None }
    }

    #[test]
    fn what_was_kept_is_read_again_without_secrets() {
        let folder = tempfile::tempdir().unwrap();
        fs::create_dir(folder.path().join(".tune")).unwrap();
        assert!(read(&folder.path().into()).unwrap().is_empty());
        let outputs = BTreeMap::from([
            ("list".to_owned(), output(Value::List(vec![Value::from("a"), Value::from(true)]), false)),
            ("pw".to_owned(), output(Value::from("hunter2"), true)),
        ]);
        write(&folder.path().into(), &outputs).unwrap();
        let text = fs::read_to_string(folder.path().join(".tune").join(FILE)).unwrap();
        assert!(!text.contains("hunter2"), "{text}");
        let kept = read(&folder.path().into()).unwrap();
        assert_eq!(
            json!(kept["list"]),
            json!({"sensitive": false, "type": ["tuple", ["string", "bool"]], "value": ["a", true]})
        );
        assert_eq!(json!(kept["pw"]), json!({"sensitive": true, "type": "string", "value": null}));
        write(&folder.path().into(), &BTreeMap::new()).unwrap();
        assert!(read(&folder.path().into()).unwrap().is_empty());
    }

    #[test]
    fn a_file_of_a_newer_version_is_refused() {
        let folder = tempfile::tempdir().unwrap();
        fs::create_dir(folder.path().join(".tune")).unwrap();
        fs::write(folder.path().join(".tune").join(FILE), r#"{"format": 2, "outputs": {}}"#).unwrap();
        let causes = read(&folder.path().into()).unwrap_err().notices.remove(0).causes;
        assert_eq!(causes, ["it has the format 2, of a newer version"]);
    }

    #[test]
    fn a_plan_says_which_outputs_change() {
        let before = Outputs::from([
            ("gone".to_owned(), Kept::of(&output(Value::from("x"), false))),
            ("same".to_owned(), Kept::of(&output(Value::from("x"), false))),
            ("size".to_owned(), Kept::of(&output(Value::from("1"), false))),
        ]);
        let planned = BTreeMap::from([
            ("new".to_owned(), output(Value::from("hunter2"), true)),
            ("same".to_owned(), output(Value::from("x"), false)),
            ("size".to_owned(), output(Value::from("2"), false)),
        ]);
        let text = changes_text(&before, &planned);
        assert_eq!(
            text,
            "\nChanges to outputs:\n\n  - gone = \"x\"\n  + new  = (sensitive)\n  ~ size = \"1\" -> \"2\"\n"
        );
        let changes = json!(changes(&before, &planned));
        assert_eq!(changes["size"]["actions"], json!(["update"]));
        assert_eq!(changes["new"]["after"], Json::Null);
        assert_eq!(changes["same"]["actions"], json!(["no-op"]));
        assert_eq!(changes_text(&before, &BTreeMap::new()).matches("  - ").count(), 3);
    }
}
