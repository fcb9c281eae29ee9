//! `get`: resources as a table, YAML, JSON or a part of them. Only the running configuration can be watched.

use std::os::unix::process::parent_id;
use std::thread;
use std::time::Duration;

use super::{Exit, Talosctl, table};
use crate::api::{self, Definition, Resource};
use crate::config;
use crate::json;
use crate::release::Release;
use crate::yaml::{self, OldWords, Tree};

enum Output {
    Table,
    Yaml,
    Json,
    /// The keys to a part.
    Path(Vec<String>),
}

impl Output {
    fn of(name: &str) -> Result<Output, Exit> {
        match name {
            "table" => return Ok(Output::Table),
            "yaml" => return Ok(Output::Yaml),
            "json" => return Ok(Output::Json),
            _ => {}
        }
        let path = name.strip_prefix("jsonpath=").and_then(|path| path.strip_prefix("{.")?.strip_suffix('}'));
        let path = path.ok_or_else(|| Exit::Error(format!("output format {name:?} is not supported")))?;
        // A dot within a key has a backslash before it.
        let path = path.replace("\\.", "\0").split('.').map(|key| key.replace('\0', ".")).collect();
        Ok(Output::Path(path))
    }
}

impl Talosctl<'_, '_> {
    pub(super) fn get(&mut self) -> Result<(), Exit> {
        self.check_versions()?;
        let output = Output::of(self.options.get("output").unwrap_or("table"))?;
        let nodes = self.nodes()?;
        let session = self.session().map_err(Exit::Error)?;
        let id = self.options.arguments.get(1).map(String::as_str);
        let is_watched = self.options.has("watch") && id == Some("v1alpha1");
        let refuse = |error: api::Status| Exit::Error(error.to_string());
        // The first node says what the type is.
        if let Some(node) = nodes.first() {
            session.look(node).map_err(refuse)?;
        }
        let definition = api::definition(&self.options.arguments[0]).map_err(refuse)?;
        let (mut found, mut errors) = (Vec::new(), Vec::new());
        for node in &nodes {
            match api::list(&session, node, definition, id) {
                Ok(resources) => found.extend(resources.into_iter().map(|resource| (node.clone(), resource))),
                Err(error) if self.release == Release::V14 => {
                    let action = if id.is_some() { "getting resource" } else { "listing resources" };
                    errors.push(format!("error {action} on node {node}: {error}"));
                }
                Err(error) => errors.push(error.to_string()),
            }
        }
        let text = render(&output, definition, &found).map_err(Exit::Error)?;
        self.print(&text)?;
        if let ([(address, first)], true) = (&found[..], is_watched) {
            let (node, mut version, parent) = (session.look(address).map_err(refuse)?, first.version(), parent_id());
            while parent_id() == parent && parent != 1 {
                self.call.stdout.flush()?;
                thread::sleep(Duration::from_millis(10));
                if let Some(next) = api::following(&session, &node, version) {
                    version = next.version();
                    self.print(&render(&output, definition, &[(address.clone(), next)]).map_err(Exit::Error)?)?;
                }
            }
        }
        match (errors.is_empty(), self.release) {
            (true, _) => Ok(()),
            (false, Release::V14) => Err(Exit::Error(errors.join("\n"))),
            (false, Release::V13) => Err(Exit::Error(config::errors(&errors))),
        }
    }
}

fn render(output: &Output, definition: &Definition, found: &[(String, Resource)]) -> Result<String, String> {
    let mut text = String::new();
    for (index, (node, resource)) in found.iter().enumerate() {
        let Tree::Map(mut whole) = resource.tree(definition) else { continue };
        match output {
            Output::Table => return Ok(rows(definition, found)),
            Output::Yaml => {
                if index > 0 {
                    text += "---\n";
                }
                text += &["node: ", node, "\n", &yaml::text(&Tree::Map(whole), OldWords::Double)].concat();
            }
            Output::Json => {
                whole.push(("node".to_owned(), Tree::text(node)));
                text += &json::text(&Tree::Map(whole));
                text.push('\n');
            }
            Output::Path(path) => {
                whole.push(("node".to_owned(), Tree::text(node)));
                text += &part(&Tree::Map(whole), path)?;
                text.push('\n');
            }
        }
    }
    if found.is_empty() && matches!(output, Output::Table) {
        return Ok(rows(definition, found));
    }
    Ok(text)
}

fn part(whole: &Tree, path: &[String]) -> Result<String, String> {
    for length in 1..=path.len() {
        if whole.at(&path[..length]).is_none() {
            return Err(format!("error finding result for jsonpath: {} is not found", path[length - 1]));
        }
    }
    Ok(match whole.at(path) {
        Some(Tree::Text(text) | Tree::Word(text)) => text.clone(),
        Some(tree) => json::text(tree),
        None => String::new(),
    })
}

fn rows(definition: &Definition, found: &[(String, Resource)]) -> String {
    let mut header = table::row(["NODE", "NAMESPACE", "TYPE", "ID", "VERSION"]);
    header.extend(definition.columns.iter().map(|(name, _)| (*name).to_owned()));
    let mut rows = vec![header];
    for (node, resource) in found {
        let mut row =
            table::row([node, definition.namespace, definition.display, &resource.id, &resource.version().to_string()]);
        row.extend(definition.columns.iter().map(|(_, path)| {
            let path: Vec<String> = path.split('.').map(str::to_owned).collect();
            match resource.spec.at(&path) {
                Some(Tree::Text(text) | Tree::Word(text)) => text.clone(),
                Some(Tree::List(items)) => json::text(&Tree::List(items.clone())).split_whitespace().collect(),
                _ => String::new(),
            }
        }));
        rows.push(row);
    }
    table::text(&rows)
}
