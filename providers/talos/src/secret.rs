//! Where a machine configuration keeps secrets, and what an item of a list is called that holds one.

use tune_core::secret::{self, KnownSecrets, MASK};

use crate::config::Config;
use crate::leaf::{Leaf, Step, digest, identity};
use crate::schema::{self, Rule};
use crate::yaml::{Node, Shape, Typing};

/// How the paths end of what is a secret whatever it looks like: what Talos' own `Redact` replaces and no name tells, and files
/// and headers, which may hold anything.
const PLACES: &[&[&str]] = &[
    &["ca", "key"],
    &["aggregatorCA", "key"],
    &["issuingCA", "key"],
    &["serviceAccount", "key"],
    &["clientIdentity", "key"],
    &["auth", "auth"],
    &["RegistryAuthConfig", "auth"],
    &["cluster", "id"],
    &["DiscoveryIdentityConfig", "clusterID"],
    &["machine", "files", "content"],
    &["cluster", "inlineManifests", "contents"],
    &["EtcFileConfig", "contents"],
    &["ExtensionServiceConfig", "configFiles", "content"],
    &["ExtensionServiceConfig", "environment"],
];
/// What tells the items of a list apart, and is no secret.
const NAMES: [&str; 7] = ["path", "slot", "name", "publicKey", "metadata", "endpoint", "url"];

/// Returns every secret in what stands at a place, however deep.
pub(crate) fn below(leaf: &Leaf, node: &Node) -> Vec<String> {
    let mut path = [vec![leaf.document.kind.as_str()], leaf.keys()].concat();
    let mut found = Vec::new();
    collect(&mut path, node, &mut found);
    found
}

/// Returns every secret of a configuration.
pub(crate) fn all(config: &Config) -> KnownSecrets {
    let mut known = KnownSecrets::default();
    for document in &config.documents {
        known.extend(below(&Leaf { document: document.id.clone(), path: Vec::new() }, &document.body));
    }
    known
}

/// `path` begins with the kind of the document.
fn collect<'a>(path: &mut Vec<&'a str>, node: &'a Node, found: &mut Vec<String>) {
    let mut within = |name: Option<&'a str>, inner: &'a Node, path: &mut Vec<&'a str>| {
        let depth = path.len();
        path.extend(name);
        collect(path, inner, found);
        path.truncate(depth);
    };
    match &node.shape {
        Shape::Map(entries) => {
            // A variable or a header of a static pod.
            let called = node.get("name").and_then(Node::as_text);
            for (key, inner) in entries {
                within(called.filter(|_| key == "value").or(Some(key)), inner, path);
            }
        }
        Shape::List(items) => {
            let mut option = None;
            for item in items {
                let own = item.as_text().filter(|word| word.starts_with('-'));
                within(option.filter(|_| own.is_none()), item, path);
                option = own.filter(|word| !word.contains('='));
            }
        }
        Shape::Scalar(scalar) if scalar.is_null() || scalar.text().is_empty() => {}
        Shape::Scalar(scalar) => {
            let (name, text) = (path[path.len() - 1], scalar.text());
            // Where Talos chose the name, digits are a passphrase too.
            let is_field = schema::rule(path[0], &path[1..]) == Rule::Usual && !path.contains(&"extraTags");
            let is_place = PLACES.iter().any(|end| path.ends_with(end)) || (is_field && secret::is_secret_name(name));
            let is_manifest = text.lines().any(|line| line.trim() == "kind: Secret");
            found.extend((is_place || is_manifest).then(|| text.to_owned()));
            found.extend(secret::in_value(name, text));
        }
    }
}

/// Returns the place of an item of a list by something else than its value. So the next secret takes the place of this one.
pub(crate) fn renamed(leaf: &Leaf, node: &Node) -> Option<Leaf> {
    let (Step::Member(_), list) = leaf.path.split_last()? else { return None };
    let step = if let Some(text) = node.as_text() {
        Step::Member(name_of_text(text))
    } else {
        let (by, own) = NAMES.iter().find_map(|by| Some((by, node.get(by)?)))?;
        Step::Item { by: (*by).to_owned(), value: name_of_key(own) }
    };
    Some(Leaf { document: leaf.document.clone(), path: [list, &[step]].concat() })
}

/// Returns what the value is called that tells an item from the others.
pub(crate) fn name_of_key(node: &Node) -> String {
    let with_secret = node.as_text().filter(|text| !secret::find(text).is_empty());
    with_secret.map_or_else(|| identity(node, Typing::Field), secret::redacted)
}

/// Returns what a secret text is called in a list: `TOKEN=***`, `https://me:***@mirror`.
pub(crate) fn name_of_text(text: &str) -> String {
    let is_name = |name: &str| name.len() <= 40 && name.chars().all(|c| c.is_ascii_alphanumeric() || "_.-".contains(c));
    match (text.split_once('='), secret::redacted(text)) {
        // Base64 ends with the same sign.
        (Some((name, value)), _) if is_name(name) && !value.trim_matches('=').is_empty() => format!("{name}={MASK}"),
        (_, redacted) if redacted != text && redacted != MASK => redacted,
        _ => digest(text),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::yaml;

    fn node(text: &str) -> Node {
        yaml::documents(text).unwrap().remove(0)
    }

    #[test]
    fn a_secret_is_found_below_whatever_is_touched() {
        for (leaf, text) in [
            ("machine.token", "CANARY"),
            ("cluster", "{etcd: {ca: {crt: a, key: CANARY}}}"),
            ("machine.registries", "{config: {harbor: {auth: {username: me, auth: CANARY}}}}"),
            ("machine.network.interfaces[interface=\"wg0\"]", "{wireguard: {privateKey: CANARY}}"),
            ("machine.logging", "{destinations: [{endpoint: 'tcp://u:CANARY@logs:1'}]}"),
            ("machine.pods", "[{env: [{name: API_TOKEN, value: CANARY}]}]"),
            ("machine.pods", "[{args: [--password, CANARY]}]"),
            ("UserVolumeConfig(\"a\")", "{encryption: {keys: [{slot: 0, static: {passphrase: CANARY}}]}}"),
            ("SideroLinkConfig", "{apiUrl: 'https://omni/?jointoken=CANARY'}"),
        ] {
            let mut found = below(&leaf.parse().unwrap(), &node(text));
            found.dedup();
            assert_eq!(found, ["CANARY"], "{leaf}");
        }
        let of = |leaf: &str, text: &str| below(&leaf.parse().unwrap(), &node(text));
        assert_eq!(of("RegistryAuthConfig(\"a\")", "{username: me, password: 1234}"), ["1234"]);
        assert!(of("machine.env", "{MAX_TOKENS: 4096, USE_TOKEN: true}").is_empty());
    }

    #[test]
    fn an_item_of_a_list_is_not_called_by_its_secret() {
        for (item, name) in [
            ("A=CANARY", "[=\"A=***\"]"),
            ("https://u:CANARY@mirror", "[=\"https://u:***@mirror\"]"),
            ("{content: CANARY, path: /var/a}", "[path=\"/var/a\"]"),
            ("{endpoint: 'tcp://u:CANARY@logs:1'}", "[endpoint=\"tcp://u:***@logs:1\"]"),
        ] {
            let leaf = renamed(&"machine.list[=\"x\"]".parse().unwrap(), &node(item)).unwrap();
            assert_eq!(leaf.to_string(), format!("machine.list{name}"));
            let before = Config::read("machine: {list: [other]}").unwrap();
            let mut config = before.clone();
            for value in [node(item), node(&item.replace("CANARY", "NEXT"))] {
                config.put(&leaf, Some(&value));
                assert_eq!(config.main(&["machine", "list"]), Some(&Node::list(vec![node("other"), value])));
            }
            config.put(&leaf, None);
            assert_eq!(config, before);
        }
    }
}
