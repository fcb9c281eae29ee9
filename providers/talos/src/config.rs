//! A machine configuration: its documents, what a leaf is in them, and what they would be if it were something else.

use std::collections::BTreeMap;

use crate::leaf::{DocumentId, Leaf, Step, identity, is_item, keys, member};
use crate::schema;
use crate::yaml::{self, Mistake, Node, Scalar, Shape};

/// One document.
#[derive(Clone, PartialEq, Eq)]
pub struct Document {
    /// Its kind and name.
    pub id: DocumentId,
    /// What it says, without `apiVersion` and `kind`.
    pub body: Node,
}

/// The documents of a configuration, in their order.
#[derive(Clone, PartialEq, Eq, Default)]
pub struct Config {
    /// The documents.
    pub documents: Vec<Document>,
}

/// Shows nothing of what is in it: it holds the keys of the cluster.
impl std::fmt::Debug for Document {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Document").field("id", &self.id).finish_non_exhaustive()
    }
}

impl std::fmt::Debug for Config {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_list().entries(&self.documents).finish()
    }
}

impl Document {
    /// Returns the document that a node is.
    pub fn from_node(mut node: Node) -> Result<Document, Mistake> {
        let line = node.line;
        let text = |key: &str| node.get(key).and_then(Node::as_text).map(str::to_owned);
        let kind = text("kind").filter(|kind| !kind.is_empty());
        let name = text("name").filter(|_| kind.is_some());
        let Some(entries) = node.as_map_mut() else {
            let help = Some("Write it as `machine:` with the keys below it, as `talosctl` takes it.");
            return Err(Mistake { line, message: "this is no part of a machine configuration".to_owned(), help });
        };
        if kind.is_some() {
            entries.shift_remove("kind");
            if entries.shift_remove("apiVersion").is_none() {
                return Err(Mistake {
                    line,
                    message: "a document with a `kind` needs an `apiVersion`".to_owned(),
                    help: None,
                });
            }
        }
        let id = kind.map_or_else(DocumentId::main, |kind| DocumentId { kind, name });
        Ok(Document { id, body: node })
    }

    /// Returns the node that the document is written as.
    pub fn to_node(&self) -> Node {
        if self.id.is_main() {
            return self.body.clone();
        }
        let head =
            [("apiVersion", schema::MAIN), ("kind", &self.id.kind)].map(|(key, text)| (key, Scalar::plain(text)));
        let head = head.map(|(key, text)| (key.to_owned(), Shape::Scalar(text).into()));
        let name = self.id.name.iter().map(|name| ("name".to_owned(), Node::text(name)));
        let body = self.body.as_map().into_iter().flatten().map(|(key, node)| (key.clone(), node.clone()));
        // What is in the body counts for the name, and stands in its place.
        Node::map(head.into_iter().chain(name).chain(body))
    }

    /// Whether it has nothing but its name. One that Talos made may say nothing in many words, and stays.
    fn is_empty(&self) -> bool {
        !self.id.is_main() && self.body.as_map().into_iter().flatten().all(|(key, _)| key == "name")
    }
}

/// Returns one text for all spellings of a part.
pub(crate) fn canonical(node: &Node) -> String {
    yaml::flow(&crate::leaf::canonical(node, yaml::Typing::Free))
}

impl Config {
    /// Returns what is equal for all configurations that say the same.
    pub(crate) fn canonical(&self) -> BTreeMap<&DocumentId, String> {
        self.documents.iter().map(|document| (&document.id, canonical(&document.body))).collect()
    }

    /// Reads the text that a node has of its configuration.
    pub fn read(text: &str) -> Result<Config, Mistake> {
        let documents = yaml::documents(text)?.into_iter().map(Document::from_node);
        Ok(Config { documents: documents.collect::<Result<_, _>>()? })
    }

    /// Returns a document.
    pub fn document(&self, id: &DocumentId) -> Option<&Document> {
        self.documents.iter().find(|document| document.id == *id)
    }

    /// Returns whether there is a document of a kind.
    pub fn has(&self, kind: &str) -> bool {
        self.documents.iter().any(|document| document.id.kind == kind)
    }

    /// Returns what is at a path of keys in the main document.
    pub fn main(&self, path: &[&str]) -> Option<&Node> {
        self.document(&DocumentId::main())?.body.at(path).filter(|node| !node.is_null())
    }

    /// Returns whether the node is a control plane.
    pub fn is_control_plane(&self) -> bool {
        self.main(&["machine", "type"])
            .and_then(Node::as_text)
            .is_some_and(|kind| ["controlplane", "init"].contains(&kind))
    }

    /// Returns what a leaf is; `None` if it is absent.
    pub fn find(&self, leaf: &Leaf) -> Option<&Node> {
        let mut node = &self.document(&leaf.document)?.body;
        for (index, step) in leaf.path.iter().enumerate() {
            node = match step {
                Step::Key(key) => node.get(key)?,
                Step::Item { by, value } => node.as_list()?.iter().find(|item| is_item(item, by, value))?,
                Step::Member(value) => {
                    let typing = schema::rule(&leaf.document.kind, &keys(&leaf.path[..index])).typing();
                    let items = node.as_list()?;
                    &items[member(items, value, typing)?]
                }
            };
        }
        (!node.is_null()).then_some(node)
    }

    /// Makes a leaf what it should be; `None` takes it away, with everything around it that says nothing then.
    pub fn put(&mut self, leaf: &Leaf, to: Option<&Node>) {
        let place = self.documents.iter().position(|document| document.id == leaf.document);
        let Some(to) = to else {
            let Some(place) = place else { return };
            let document = &mut self.documents[place];
            // What has a name stays until that is taken away, because it was there before. Then all of it goes: Talos refuses a
            // document without its required fields.
            let is_name = |step: &Step| *step == Step::Key("name".to_owned());
            let may_go = match &leaf.path[..] {
                [] => true,
                [step] if is_name(step) && document.id.name.is_some() => true,
                path => {
                    take(&mut document.body, path, &leaf.document.kind, 0);
                    document.id.name.is_none() && document.is_empty()
                }
            };
            if may_go {
                self.documents.remove(place);
            }
            return;
        };
        let place = place.unwrap_or_else(|| {
            let name = leaf.document.name.iter().map(|name| ("name", Node::text(name)));
            self.documents.push(Document { id: leaf.document.clone(), body: Node::map(name) });
            self.documents.len() - 1
        });
        set(&mut self.documents[place].body, &leaf.path, &leaf.document.kind, 0, to);
    }
}

fn typing_at(kind: &str, path: &[Step], index: usize) -> yaml::Typing {
    schema::rule(kind, &keys(&path[..index])).typing()
}

/// Puts a value at a path, and makes what is missing on the way.
fn set(node: &mut Node, path: &[Step], kind: &str, index: usize, to: &Node) {
    let Some(step) = path.get(index) else {
        *node = to.clone();
        return;
    };
    let wants_list = !matches!(step, Step::Key(_));
    if wants_list != node.as_list().is_some() || !wants_list && node.as_map().is_none() {
        *node = if wants_list { Node::list(Vec::new()) } else { Node::map::<String>([]) };
    }
    match (step, &mut node.shape) {
        (Step::Key(key), Shape::Map(entries)) => {
            let entry = entries.entry(key.clone()).or_insert_with(|| Shape::Scalar(yaml::Scalar::plain("null")).into());
            set(entry, path, kind, index + 1, to);
        }
        (Step::Item { by, value }, Shape::List(items)) => {
            let place = items.iter().position(|item| is_item(item, by, value)).unwrap_or_else(|| {
                // The key that tells items apart comes first, with its own type.
                let is_own_key = path.get(index + 1) == Some(&Step::Key(by.clone()));
                items.push(Node::map([(by, if is_own_key { to.clone() } else { Node::text(value) })]));
                items.len() - 1
            });
            set(&mut items[place], path, kind, index + 1, to);
        }
        (Step::Member(value), Shape::List(items)) => {
            let typing = typing_at(kind, path, index);
            match member(items, value, typing) {
                Some(place) => items[place] = to.clone(),
                None => items.push(to.clone()),
            }
        }
        _ => {}
    }
}

/// Takes away what is at a path, and every structure on the way that is empty then.
fn take(node: &mut Node, path: &[Step], kind: &str, index: usize) {
    let Some(step) = path.get(index) else { return };
    let is_last = index + 1 == path.len();
    match (step, &mut node.shape) {
        (Step::Key(key), Shape::Map(entries)) => {
            let Some(inner) = entries.get_mut(key) else { return };
            if !is_last {
                take(inner, path, kind, index + 1);
            }
            if is_last || inner.as_scalar().is_none() && inner.is_zero() {
                entries.shift_remove(key);
            }
        }
        (Step::Item { by, value }, Shape::List(items)) => {
            let Some(place) = items.iter().position(|item| is_item(item, by, value)) else { return };
            let is_own_key = path.get(index + 1) == Some(&Step::Key(by.clone())) && index + 2 == path.len();
            let has_more = items[place]
                .as_map()
                .is_some_and(|entries| entries.iter().any(|(key, node)| key != by && !node.is_zero()));
            if is_last || is_own_key && !has_more {
                items.remove(place);
            } else if !is_own_key {
                take(&mut items[place], path, kind, index + 1);
            }
        }
        (Step::Member(value), Shape::List(items)) => {
            let typing = typing_at(kind, path, index);
            if let Some(place) = member(items, value, typing) {
                items.remove(place);
            }
            items.retain(|item| identity(item, typing) != *value);
        }
        _ => {}
    }
}
