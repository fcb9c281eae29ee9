//! Sending a configuration without undoing a colleague's. Talos has no write that is refused where somebody was quicker, and
//! keeps no earlier text. So the configuration is watched while it is sent: what slipped in before ours is sent again, merged.

use std::time::Duration;

use serde::Deserialize;
use tokio::io::{AsyncBufReadExt as _, BufReader, Lines};
use tokio::process::{Child, ChildStdout};

use crate::config::{Config, Document};
use crate::failure::Failure;
use crate::machine::ledger_text;
use crate::secret;
use crate::talosctl::Talosctl;
use crate::yaml::{self, Node};

/// How long sending a configuration may take.
const SEND: Duration = Duration::from_mins(1);
/// How long a watch may take to tell what is there already.
const TELL: Duration = Duration::from_secs(10);
/// How often somebody may slip in, one time after another.
const ROUNDS: usize = 20;
/// The id of the configuration that runs.
const ACTIVE: &str = "v1alpha1";

#[derive(Deserialize)]
struct Resource {
    metadata: Metadata,
    spec: String,
}

#[derive(Deserialize)]
struct Metadata {
    id: String,
    #[serde(default)]
    version: u64,
}

impl Resource {
    fn config(&self) -> Result<Config, Failure> {
        Config::read(&self.spec).map_err(|mistake| {
            Failure::Said(format!("its configuration cannot be read: line {}: {}", mistake.line, mistake.message))
        })
    }
}

/// What a node has stored.
pub(crate) struct Stored {
    pub(crate) active: Config,
    pub(crate) persistent: Config,
    /// It rises with each write of the active one.
    version: u64,
}

/// Each text of the active configuration, from the present one on.
struct Watch {
    lines: Lines<BufReader<ChildStdout>>,
    _child: Child,
}

impl Watch {
    async fn next(&mut self) -> Option<(u64, Config)> {
        let mut text = String::new();
        while !text.ends_with("\n}") {
            text.push('\n');
            text += &tokio::time::timeout(TELL, self.lines.next_line()).await.ok()?.ok()??;
        }
        let resource: Resource = serde_json::from_str(&text).ok()?;
        Some((resource.metadata.version, resource.config().ok()?))
    }

    /// Reads on to the text that was sent. Returns its version, and the text before it where that is not the first one.
    async fn until(&mut self, sent: &Config, latest: u64) -> Option<(u64, Option<Config>)> {
        let (sent, mut before) = (sent.canonical(), None);
        loop {
            match self.next().await? {
                (version, config) if config.canonical() == sent => return Some((version, before)),
                (version, _) if version >= latest => return None,
                (_, config) => before = Some(config),
            }
        }
    }
}

impl Talosctl {
    pub(crate) async fn configurations(&self) -> Result<Stored, Failure> {
        let text = self.ask(&["get", "machineconfig", "--output", "json"]).await?;
        let all: Result<Vec<Resource>, _> = serde_json::Deserializer::from_str(&text).into_iter().collect();
        let all = all.map_err(|_| Failure::Said("its configuration is in no known form".to_owned()))?;
        let named = |id: &str| all.iter().find(|resource| resource.metadata.id == id);
        let active = named(ACTIVE).ok_or_else(|| Failure::Said("it has no configuration".to_owned()))?;
        // One that never had another on disk.
        let persistent = named("persistent").unwrap_or(active).config()?;
        Ok(Stored { active: active.config()?, persistent, version: active.metadata.version })
    }

    /// Sends a whole configuration. It holds every key of the cluster, so it is in no file and in no argument.
    pub(crate) async fn send(&self, config: &Config, mode: &str) -> Result<(), Failure> {
        let documents: Vec<String> =
            config.documents.iter().map(|document| yaml::document(&document.to_node())).collect();
        let mode = format!("--mode={mode}");
        let arguments = ["apply-config", "--file", "/dev/stdin", &mode];
        let printed = self.call(&arguments, documents.join("---\n").as_bytes(), SEND).await?;
        if printed.status == 0 {
            return Ok(());
        }
        // Talos quotes what it refuses.
        Err(Failure::said(&secret::all(config).removed_from(&String::from_utf8_lossy(&printed.complaint))))
    }

    /// Changes in the running configuration what differs between two. Where a colleague has changed the same, theirs stays.
    pub(crate) async fn change(&self, from: &Config, to: &Config) -> Result<Stored, Failure> {
        let (mut watch, (mut version, mut base)) = match self.watch().await {
            Some((watch, first)) => (Some(watch), first),
            None => (None, self.configurations().await.map(|now| (now.version, now.active))?),
        };
        let mut sent = merged(from, to, &base).ok_or(Failure::Overwritten)?;
        let mut gave_way = false;
        for _ in 0..ROUNDS {
            self.send(&sent, "no-reboot").await?;
            let now = self.configurations().await?;
            let is_alone = now.version <= version + 1;
            let told = match &mut watch {
                Some(watch) if !is_alone => watch.until(&sent, now.version).await,
                _ => None,
            };
            match told {
                Some((ours, Some(theirs))) if theirs.canonical() != base.canonical() => {
                    let both = merged(&base, &sent, &theirs);
                    gave_way |= both.is_none();
                    (version, base) = (ours, std::mem::replace(&mut sent, both.unwrap_or(theirs)));
                }
                None if !is_alone && now.active.canonical() == sent.canonical() => break,
                _ if gave_way => return Err(Failure::Overwritten),
                _ => return Ok(now),
            }
        }
        Err(Failure::Said(
            "somebody else wrote at the same moment, and that change may be undone: make it again".to_owned(),
        ))
    }

    async fn watch(&self) -> Option<(Watch, (u64, Config))> {
        let mut child = self.command(&["get", "machineconfig", ACTIVE, "--watch", "--output", "json"]).spawn().ok()?;
        let mut watch = Watch { lines: BufReader::new(child.stdout.take()?).lines(), _child: child };
        let first = watch.next().await?;
        Some((watch, first))
    }
}

/// Two have changed the same thing.
struct Conflict;

/// Returns a configuration with what both have changed of `base`; `None` where they contradict each other.
pub(crate) fn merged(base: &Config, ours: &Config, theirs: &Config) -> Option<Config> {
    if theirs == base {
        return Some(ours.clone());
    }
    // Another run has written, so what ours may do must be decided anew.
    if ledger_text(theirs) != ledger_text(base) {
        return None;
    }
    let mut documents = Vec::new();
    for Document { id, .. } in
        theirs.documents.iter().chain(ours.documents.iter().filter(|it| theirs.document(&it.id).is_none()))
    {
        let body = merge([base, ours, theirs].map(|config| config.document(id).map(|document| &document.body))).ok()?;
        documents.extend(body.map(|body| Document { id: id.clone(), body }));
    }
    Some(Config { documents })
}

fn merge(all @ [base, ours, theirs]: [Option<&Node>; 3]) -> Result<Option<Node>, Conflict> {
    let same = |one: Option<&Node>, other: Option<&Node>| {
        one.map(crate::config::canonical) == other.map(crate::config::canonical)
    };
    if same(base, ours) || same(ours, theirs) {
        return Ok(theirs.cloned());
    }
    if same(base, theirs) {
        return Ok(ours.cloned());
    }
    if all.iter().flatten().any(|node| node.as_map().is_none()) {
        return Err(Conflict);
    }
    let mut entries = Vec::new();
    for key in [theirs, ours].into_iter().flatten().filter_map(Node::as_map).flat_map(|map| map.keys()) {
        if !entries.iter().any(|(known, _)| *known == key) {
            entries.extend(merge(all.map(|node| node?.get(key)))?.map(|node| (key, node)));
        }
    }
    Ok((!entries.is_empty()).then(|| Node::map(entries)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_changes_stay_unless_they_are_of_the_same() {
        let config = |text: &str| Config::read(&format!("machine: {{type: worker, {text}}}")).unwrap();
        for (base, ours, theirs, both) in [
            ("", "sysctls: {a: x}", "sysctls: {b: y}", Some("sysctls: {b: y, a: x}")),
            ("sysctls: {a: x}", "", "sysctls: {a: x, b: y}", Some("sysctls: {b: y}")),
            ("sysctls: {a: x}", "sysctls: {a: o}", "sysctls: {a: t}", None),
            ("certSANs: [a]", "certSANs: [a, o]", "certSANs: [a, t]", None),
        ] {
            assert_eq!(merged(&config(base), &config(ours), &config(theirs)), both.map(config), "{ours} and {theirs}");
        }
    }
}
