//! A leaf: the smallest thing that is managed, recorded and put back. It has a text, which names its item in plans and in the
//! state: `machine.sysctls["vm.swappiness"]`, `KubeletConfig.extraArgs.max-pods`, `VolumeConfig("EPHEMERAL").mount.secure`,
//! `machine.network.interfaces[interface="eth0"].mtu`, `machine.certSANs[="10.0.0.1"]`.

use std::fmt;
use std::str::FromStr;

use sha2::{Digest as _, Sha256};

use crate::schema::{self, MAIN, Rule};
use crate::secret;
use crate::yaml::{Node, Shape, Typing, flow};

/// What tells the documents of a configuration apart.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct DocumentId {
    /// Its kind; [`MAIN`] for the document with `machine` and `cluster`.
    pub kind: String,
    /// Its name, for kinds of which there can be several.
    pub name: Option<String>,
}

/// One step into a document.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Step {
    /// The key of a map.
    Key(String),
    /// The item of a list whose key has a value.
    Item {
        /// The key.
        by: String,
        /// Its value, as [`identity`] writes it.
        value: String,
    },
    /// The item of a list that is this value, as [`identity`] writes it. It is there or it is not.
    Member(String),
}

/// Where something stands in a configuration.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Leaf {
    /// The document.
    pub document: DocumentId,
    /// The way to it; empty for the whole document.
    pub path: Vec<Step>,
}

impl DocumentId {
    /// Returns the document with `machine` and `cluster`.
    pub fn main() -> DocumentId {
        DocumentId::of(MAIN)
    }

    /// Returns the only document of a kind.
    pub fn of(kind: &str) -> DocumentId {
        DocumentId { kind: kind.to_owned(), name: None }
    }

    /// Returns whether it is the document with `machine` and `cluster`.
    pub fn is_main(&self) -> bool {
        self.kind == MAIN
    }
}

impl Leaf {
    /// Returns the keys on the way. The items of lists have none of their own.
    pub fn keys(&self) -> Vec<&str> {
        keys(&self.path)
    }

    /// Returns what Talos does with it when it is merged.
    pub fn rule(&self) -> Rule {
        schema::rule(&self.document.kind, &self.keys())
    }

    /// Returns the keys below a root, if it is below that.
    pub fn below(&self, kind: &str, root: &[&str]) -> Option<Vec<&str>> {
        let keys = self.keys();
        let is_below = self.document.kind == kind && keys.len() > root.len() && keys[..root.len()] == *root;
        is_below.then(|| keys[root.len()..].to_vec())
    }
}

pub(crate) fn keys(path: &[Step]) -> Vec<&str> {
    let keys = path.iter().filter_map(|step| if let Step::Key(key) = step { Some(key.as_str()) } else { None });
    keys.collect()
}

/// Returns the form of a value in which all that mean the same are equal.
#[must_use]
pub fn canonical(node: &Node, typing: Typing) -> Node {
    match &node.shape {
        Shape::Scalar(scalar) => Shape::Scalar(scalar.canonical(typing)).into(),
        Shape::List(items) => Node::list(items.iter().map(|item| canonical(item, typing)).collect()),
        Shape::Map(entries) => {
            // Talos leaves out of a structure what is nothing.
            let said = entries.iter().filter(|(_, node)| typing != Typing::Field || !node.is_zero());
            let mut said: Vec<(&String, Node)> = said.map(|(key, node)| (key, canonical(node, typing))).collect();
            said.sort_by_key(|(key, _)| *key);
            Node::map(said)
        }
    }
}

/// Returns what tells a value apart within a list: the text of a scalar, and a digest of anything larger. A whole file with its
/// content is no name.
pub fn identity(node: &Node, typing: Typing) -> String {
    let node = canonical(node, typing);
    if let Some(text) = node.as_text().filter(|text| text.len() <= 100 && !text.starts_with('#')) {
        return text.to_owned();
    }
    digest(&flow(&node))
}

/// Returns a short name for a text of any length.
pub(crate) fn digest(text: &str) -> String {
    Sha256::digest(text).iter().take(6).fold("#".to_owned(), |text, byte| format!("{text}{byte:02x}"))
}

impl fmt::Display for DocumentId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.name {
            Some(name) => write!(f, "{}({})", self.kind, text(name)),
            None => f.write_str(&self.kind),
        }
    }
}

impl fmt::Display for Leaf {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if !self.document.is_main() || self.path.is_empty() {
            write!(f, "{}", self.document)?;
        }
        for (index, step) in self.path.iter().enumerate() {
            match step {
                Step::Key(key) if index == 0 && self.document.is_main() && is_word(key) => f.write_str(key)?,
                Step::Key(key) if is_word(key) => write!(f, ".{key}")?,
                Step::Key(key) => write!(f, "[{}]", text(key))?,
                Step::Item { by, value } => write!(f, "[{by}={}]", text(value))?,
                Step::Member(value) => write!(f, "[={}]", text(value))?,
            }
        }
        Ok(())
    }
}

/// Whether a key needs no quotes.
fn is_word(key: &str) -> bool {
    key.starts_with(|c: char| c.is_ascii_alphabetic())
        && key.chars().all(|c| c.is_ascii_alphanumeric() || "_-".contains(c))
}

fn text(text: &str) -> String {
    serde_json::Value::from(text).to_string()
}

/// A text that names no leaf.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("this names nothing in a machine configuration")]
pub struct NoLeaf;

impl FromStr for Leaf {
    type Err = NoLeaf;

    fn from_str(text: &str) -> Result<Leaf, NoLeaf> {
        let mut rest = text;
        let mut document = DocumentId::main();
        let mut path = Vec::new();
        if text.starts_with(|c: char| c.is_ascii_uppercase()) || text == MAIN {
            document.kind = word(&mut rest)?;
            if let Some(name) = rest.strip_prefix('(') {
                rest = name;
                document.name = Some(quoted(&mut rest)?);
                rest = rest.strip_prefix(')').ok_or(NoLeaf)?;
            }
        } else if !text.starts_with('[') {
            path.push(Step::Key(word(&mut rest)?));
        }
        while !rest.is_empty() {
            if let Some(key) = rest.strip_prefix('.') {
                rest = key;
                path.push(Step::Key(word(&mut rest)?));
                continue;
            }
            rest = rest.strip_prefix('[').ok_or(NoLeaf)?;
            path.push(if let Some(value) = rest.strip_prefix('=') {
                rest = value;
                Step::Member(quoted(&mut rest)?)
            } else if rest.starts_with('"') {
                Step::Key(quoted(&mut rest)?)
            } else {
                let by = word(&mut rest)?;
                rest = rest.strip_prefix('=').ok_or(NoLeaf)?;
                Step::Item { by, value: quoted(&mut rest)? }
            });
            rest = rest.strip_prefix(']').ok_or(NoLeaf)?;
        }
        let leaf = Leaf { document, path };
        // One leaf has one text, or it could be claimed twice.
        if leaf.to_string() == text { Ok(leaf) } else { Err(NoLeaf) }
    }
}

fn word(rest: &mut &str) -> Result<String, NoLeaf> {
    let end = rest.find(|c: char| !c.is_ascii_alphanumeric() && !"_-".contains(c)).unwrap_or(rest.len());
    let (word, tail) = rest.split_at(end);
    *rest = tail;
    if is_word(word) { Ok(word.to_owned()) } else { Err(NoLeaf) }
}

fn quoted(rest: &mut &str) -> Result<String, NoLeaf> {
    let mut texts = serde_json::Deserializer::from_str(rest).into_iter::<String>();
    let text = texts.next().and_then(Result::ok).ok_or(NoLeaf)?;
    *rest = &rest[texts.byte_offset()..];
    Ok(text)
}

/// Returns whether a node is the item that a step names.
pub(crate) fn is_item(node: &Node, by: &str, value: &str) -> bool {
    node.get(by).is_some_and(|found| identity(found, Typing::Field) == value || secret::name_of_key(found) == value)
}

/// Returns where a list has the item that a step names by its value, or by what a secret value is called. Of several the last
/// counts, because `tune` adds at the end.
pub(crate) fn member(items: &[Node], value: &str, typing: Typing) -> Option<usize> {
    let is_called_so = |item: &Node| item.as_text().is_some_and(|text| secret::name_of_text(text) == value);
    items.iter().position(|item| identity(item, typing) == value).or_else(|| items.iter().rposition(is_called_so))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn every_leaf_has_one_text() {
        for text in [
            "machine.sysctls[\"vm.swappiness\"]",
            "machine.certSANs[=\"10.0.0.1\"]",
            "machine.files[=\"#0123456789ab\"]",
            "machine.network.interfaces[interface=\"eth0\"].vlans[vlanId=\"7\"].mtu",
            "SysctlConfig.params[\"net/ipv4/ip_forward\"]",
            "VolumeConfig(\"EPHEMERAL\").mount.secure",
            "VolumeConfig(\"EPHEMERAL\")",
        ] {
            let leaf: Leaf = text.parse().unwrap();
            assert_eq!(leaf.to_string(), text);
        }
    }

    #[test]
    fn what_is_no_leaf_is_refused() {
        for text in [
            "",
            "machine.",
            "machine[sysctls]",
            "machine[\"sysctls\"]",
            "machine.sysctls[\"a\"",
            "machine..a",
            "machine.a]",
            "VolumeConfig(EPHEMERAL)",
            "machine.a[=\"x\"] ",
            "../etc/passwd",
        ] {
            assert_eq!(text.parse::<Leaf>(), Err(NoLeaf), "{text}");
        }
    }

    fn any_step() -> impl Strategy<Value = Step> {
        prop_oneof![
            "\\PC{0,8}".prop_map(Step::Key),
            ("[a-z][a-zA-Z]{0,5}", "\\PC{0,8}").prop_map(|(by, value)| Step::Item { by, value }),
            "\\PC{0,8}".prop_map(Step::Member),
        ]
    }

    proptest! {
        #[test]
        fn a_leaf_is_read_back(kind in "[A-Z][A-Za-z]{1,6}", name in proptest::option::of("\\PC{0,8}"), path in proptest::collection::vec(any_step(), 0..4)) {
            let leaf = Leaf { document: DocumentId { kind, name }, path };
            prop_assert_eq!(leaf.to_string().parse::<Leaf>().unwrap(), leaf);
        }
    }
}
