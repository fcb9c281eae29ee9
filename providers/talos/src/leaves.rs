//! What a patch asks for, leaf by leaf, as strategic merge sees it: structures are gone through, lists are asked for what they
//! lack, and `$patch: delete` asks for absence.

use std::collections::BTreeMap;

use tune_core::{AttributePath, Value};

use crate::config::Document;
use crate::leaf::{DocumentId, Leaf, Step, canonical, identity, keys};
use crate::parameter::{Parameter, Tree};
use crate::schema::{self, Rule};
use crate::yaml::{Mistake, Node, Shape};

/// One leaf that a patch asks for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Wanted {
    /// The leaf, where the patch has it. [`place`](crate::place::place) says where a node has it.
    pub leaf: Leaf,
    /// What it should be; `None` for absent.
    pub want: Option<Node>,
    /// Where the patch asks for it.
    pub at: At,
}

/// A place in a patch: in an attribute, and in a file.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Default)]
pub struct At {
    /// The path in the attribute.
    pub path: AttributePath,
    /// The line in the file; 0 in an attribute.
    pub line: usize,
}

/// Something that a patch cannot ask for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Wrong {
    /// Where.
    pub at: At,
    /// What is wrong: lower case, no full stop.
    pub message: String,
    /// What to do, as one imperative sentence.
    pub help: Option<&'static str>,
}

/// The keys of the main document.
const MAIN_KEYS: [&str; 5] = ["version", "debug", "persist", "machine", "cluster"];

/// Returns the documents that an attribute holds: an object, or a list of them.
pub fn attribute(name: &str, value: &Value) -> Vec<(AttributePath, Node)> {
    let path = AttributePath::attribute(name);
    match value {
        Value::List(documents) => {
            let documents = documents.iter().enumerate();
            documents.map(|(index, document)| (path.clone().index(index), Node::from(document))).collect()
        }
        document => vec![(path, Node::from(document))],
    }
}

/// Returns what a patch asks for, in the order in which it is done, or every mistake in it.
pub fn leaves(documents: impl IntoIterator<Item = (AttributePath, Node)>) -> Result<Vec<Wanted>, Vec<Wrong>> {
    let mut walk = Walk::default();
    for (path, node) in documents {
        let at = At { path, line: node.line };
        walk.document(&node, &at);
    }
    if walk.wanted.is_empty() && walk.wrong.is_empty() {
        let help = Some("Write what should be, for example `machine = { sysctls = { \"vm.swappiness\" = \"10\" } }`.");
        walk.wrong.push(Wrong { at: At::default(), message: "the patch asks for nothing".to_owned(), help });
    }
    if walk.wrong.is_empty() { Ok(walk.wanted) } else { Err(walk.wrong) }
}

#[derive(Default)]
struct Walk {
    wanted: Vec<Wanted>,
    known: BTreeMap<Leaf, usize>,
    wrong: Vec<Wrong>,
}

impl At {
    fn key(&self, key: &str, node: &Node) -> At {
        At { path: self.path.clone().key(key), line: node.line }
    }

    fn index(&self, index: usize, node: &Node) -> At {
        At { path: self.path.clone().index(index), line: node.line }
    }
}

impl Walk {
    fn refuse(&mut self, at: &At, message: impl Into<String>, help: Option<&'static str>) {
        self.wrong.push(Wrong { at: at.clone(), message: message.into(), help });
    }

    fn want(&mut self, document: &DocumentId, path: &[Step], want: Option<&Node>, at: &At) {
        let leaf = Leaf { document: document.clone(), path: path.to_vec() };
        let typing = leaf.rule().typing();
        let want = want.cloned();
        let form = |want: &Option<Node>| want.as_ref().map(|node| canonical(node, typing));
        if let Some(known) = self.known.get(&leaf) {
            if form(&self.wanted[*known].want) != form(&want) {
                self.refuse(at, format!("the patch asks for `{leaf}` twice, and differently"), None);
            }
            return;
        }
        self.known.insert(leaf.clone(), self.wanted.len());
        self.wanted.push(Wanted { leaf, want, at: at.clone() });
    }

    fn document(&mut self, node: &Node, at: &At) {
        let is_deleted = match is_deletion(node) {
            Ok(is_deleted) => is_deleted,
            Err(message) => return self.refuse(at, message, None),
        };
        let is_json_patch = |node: &Node| node.get("op").is_some() && node.get("path").is_some();
        if is_json_patch(node) || node.as_list().is_some_and(|items| items.iter().any(is_json_patch)) {
            let help = Some("Write what should be: `machine:` with the keys below it.");
            return self.refuse(at, "this is a JSON patch, which says what to do and not what should be", help);
        }
        let document = match Document::from_node(node.clone()) {
            Ok(document) => document,
            Err(Mistake { message, help, .. }) => return self.refuse(at, message, help),
        };
        if is_deleted {
            if document.id.is_main() {
                return self.refuse(at, "the document with `machine` and `cluster` cannot be deleted", None);
            }
            return self.want(&document.id, &[], None, at);
        }
        let count = self.wanted.len() + self.wrong.len();
        if let (Some(_), Some(name)) = (&document.id.name, document.body.get("name")) {
            self.want(&document.id, &[Step::Key("name".to_owned())], Some(name), &at.key("name", name));
        }
        for (key, node) in document.body.as_map().into_iter().flatten() {
            let at = at.key(key, node);
            match document.id.is_main() {
                true if key == "version" => {}
                true if !MAIN_KEYS.contains(&key.as_str()) => {
                    let help =
                        Some("Put it below `machine` or `cluster`, or name the document's `apiVersion` and `kind`.");
                    self.refuse(
                        &at,
                        format!("a machine configuration has no `{}`", tune_core::text::visible(key, 60)),
                        help,
                    );
                }
                false if key == "name" && document.id.name.is_some() => {}
                _ => self.node(&document.id, &mut vec![Step::Key(key.clone())], node, &at),
            }
        }
        if self.wanted.len() + self.wrong.len() == count && !document.id.is_main() {
            self.refuse(at, format!("the document `{}` asks for nothing", document.id), None);
        }
    }

    fn node(&mut self, document: &DocumentId, path: &mut Vec<Step>, node: &Node, at: &At) {
        match is_deletion(node) {
            Ok(true) if node.as_map().is_some_and(|entries| entries.len() > 1) => {
                let help = Some("Delete it, or say what should be in it.");
                return self.refuse(at, "nothing can stand beside `$patch: delete`", help);
            }
            Ok(true) => return self.want(document, path, None, at),
            Ok(false) => {}
            Err(message) => return self.refuse(at, message, None),
        }
        let rule = schema::rule(&document.kind, &keys(path));
        match (&node.shape, rule) {
            // What says nothing asks for nothing.
            _ if node.is_null() => {}
            (Shape::Scalar(_), _) | (_, Rule::Whole) | (Shape::List(_), Rule::Texts) => {
                self.want(document, path, Some(node), at);
            }
            (Shape::Map(entries), _) => {
                for (key, node) in entries {
                    let at = at.key(key, node);
                    if let Some(key) = usual_key(&document.kind, &keys(path), key) {
                        path.push(Step::Key(key));
                    } else {
                        self.refuse(
                            &at,
                            format!("`{}` is no kernel parameter", tune_core::text::visible(key, 80)),
                            None,
                        );
                        continue;
                    }
                    self.node(document, path, node, &at);
                    path.pop();
                }
            }
            (Shape::List(items), rule) => {
                for (index, item) in items.iter().enumerate() {
                    self.item(document, path, item, rule, &at.index(index, item));
                }
            }
        }
    }

    fn item(&mut self, document: &DocumentId, path: &mut Vec<Step>, item: &Node, rule: Rule, at: &At) {
        let is_deleted = match is_deletion(item) {
            Ok(is_deleted) => is_deleted,
            Err(message) => return self.refuse(at, message, None),
        };
        let others: Vec<&String> =
            item.as_map().into_iter().flatten().map(|(key, _)| key).filter(|key| *key != "$patch").collect();
        let by = match rule {
            _ if is_deleted => match others[..] {
                [by] => Some(by.as_str()),
                _ => return self.refuse(at, "one other key must say which item is deleted", None),
            },
            Rule::By(keys) => match keys.iter().find(|key| item.get(key).is_some_and(|node| !node.is_null())) {
                Some(by) => Some(*by),
                None => return self.refuse(at, format!("an item here needs `{}`", keys.join("` or `")), None),
            },
            _ => None,
        };
        let Some(by) = by else {
            path.push(Step::Member(identity(item, rule.typing())));
            self.want(document, path, Some(item), at);
            path.pop();
            return;
        };
        let Some(own) = item.get(by) else { return };
        path.push(Step::Item { by: by.to_owned(), value: crate::secret::name_of_key(own) });
        if is_deleted {
            self.want(document, path, None, at);
        } else {
            for (key, node) in [(by, own)]
                .into_iter()
                .chain(item.as_map().into_iter().flatten().map(|(key, node)| (key.as_str(), node)))
            {
                let at = at.key(key, node);
                path.push(Step::Key(key.to_owned()));
                if key == by {
                    self.want(document, path, Some(node), &at);
                } else {
                    self.node(document, path, node, &at);
                }
                path.pop();
            }
        }
        path.pop();
    }
}

/// Returns whether a map asks for what it stands for to be absent.
fn is_deletion(node: &Node) -> Result<bool, &'static str> {
    match node.get("$patch").map(|patch| patch.as_text()) {
        None => Ok(false),
        Some(Some("delete")) => Ok(true),
        Some(_) => Err("`$patch` can only be `delete`"),
    }
}

/// Returns a key in its usual spelling; `None` for one that cannot be.
fn usual_key(kind: &str, map: &[&str], key: &str) -> Option<String> {
    match tree(kind, map) {
        Some(tree) => Parameter::new(tree, key).map(|parameter| parameter.key()),
        None => Some(key.to_owned()),
    }
}

/// Returns which kernel parameters a map holds, if it holds some.
pub(crate) fn tree(kind: &str, map: &[&str]) -> Option<Tree> {
    match (kind, map) {
        (schema::MAIN, ["machine", "sysctls"]) | ("SysctlConfig", ["params"]) => Some(Tree::Sysctl),
        (schema::MAIN, ["machine", "sysfs"]) | ("SysfsConfig", ["params"]) => Some(Tree::Sysfs),
        _ => None,
    }
}
