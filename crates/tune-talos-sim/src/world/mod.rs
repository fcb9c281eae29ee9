//! The nodes and what is around them. Everything is in files, so that calls side by side, and calls that are killed, are real.

mod clock;
mod kernel;
mod kubelet;
mod node;
pub(crate) mod random;
mod resource;

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};

use rustix::fs::FlockOperation;
use serde::{Deserialize, Serialize};

pub(crate) use clock::{Clock, Moment, timestamp};
pub(crate) use kernel::{defaults, specs};
pub(crate) use kubelet::etcd_arguments;
pub(crate) use node::{Node, Power, Stored};
pub(crate) use random::{secret as random_secret, uuid as random_id};
pub(crate) use resource::Stamp;

use crate::release::Release;

/// How long things take, in milliseconds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Pace {
    /// From the order of a reboot until the API is gone.
    pub stop: u64,
    /// How long it is gone.
    pub away: u64,
    /// From then until all services run.
    pub services: u64,
    /// From an applied configuration until the kernel has its values.
    pub lag: u64,
}

impl Pace {
    /// Like the nodes that were recorded.
    pub const RECORDED: Pace = Pace { stop: 1000, away: 4000, services: 1000, lag: 50 };
    /// As short as can be, for tests.
    pub const QUICK: Pace = Pace { stop: 50, away: 250, services: 100, lag: 20 };
}

/// What a client certificate allows.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Role {
    /// `os:admin`.
    Admin,
    /// `os:operator`.
    Operator,
    /// `os:reader`.
    Reader,
}

/// What is the same for all nodes.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Cluster {
    pub(crate) release: Release,
    /// The address of the proxy in front of the nodes.
    pub(crate) endpoint: String,
    /// The certificate authority, as a talosconfig has it.
    pub(crate) authority: String,
    /// Client certificates, and since when they are no longer valid.
    pub(crate) certificates: BTreeMap<String, (Role, Option<Moment>)>,
    /// The nodes' addresses and names, control planes first.
    pub(crate) nodes: Vec<(String, String)>,
    /// Placeholders of the first configurations, and what stands there.
    pub(crate) secrets: BTreeMap<String, String>,
}

/// What members of etcd agree on.
#[derive(Debug, Clone, Serialize, Deserialize)]
struct Consensus {
    leader: Option<String>,
    /// When it was elected. Who starts later has lost the lead.
    elected: Moment,
    since: Moment,
}

/// The folder that everything is in.
#[derive(Debug, Clone)]
pub(crate) struct World {
    folder: PathBuf,
    pub(crate) cluster: Cluster,
    pub(crate) clock: Clock,
}

impl World {
    /// Makes nodes in a folder.
    pub(crate) fn create(folder: &Path, release: Release, counts: (u8, u8), pace: Pace) -> io::Result<World> {
        fs::create_dir_all(folder.join("nodes"))?;
        let (control_planes, workers) = counts;
        let names = (1..=control_planes).map(|n| format!("cp{n}")).chain((1..=workers).map(|n| format!("w{n}")));
        let nodes = names.enumerate().map(|(index, name)| (format!("10.5.0.{}", index + 2), name)).collect();
        let templates = start(release);
        let placeholders =
            templates.iter().flat_map(|text| text.split('<').skip(1).filter_map(|rest| rest.split_once('>')));
        let placeholders = placeholders.map(|(name, _)| name).filter(|name| *name != "name");
        let cluster = Cluster {
            release,
            endpoint: "127.0.0.1:50000".to_owned(),
            authority: random::secret(),
            certificates: BTreeMap::new(),
            nodes,
            secrets: placeholders.map(|name| (format!("<{name}>"), random::secret())).collect(),
        };
        let world = World { folder: folder.to_owned(), cluster, clock: Clock::new(folder) };
        let now = world.clock.now();
        for (index, (address, name)) in world.cluster.nodes.iter().enumerate() {
            let template = templates[usize::from(index >= control_planes.into())];
            let mut text = template.replace("<name>", name);
            for (placeholder, secret) in &world.cluster.secrets {
                text = text.replace(placeholder, secret);
            }
            let node = Node::new(address.clone(), name.clone(), &text, release, pace, now);
            world.store(&world.node_file(address), &node)?;
        }
        world.save()?;
        Ok(world)
    }

    pub(crate) fn open(folder: &Path) -> io::Result<World> {
        let cluster = load(&folder.join("cluster.json"))?;
        Ok(World { folder: folder.to_owned(), cluster, clock: Clock::new(folder) })
    }

    /// Writes down what is the same for all nodes.
    pub(crate) fn save(&self) -> io::Result<()> {
        self.store(&self.folder.join("cluster.json"), &self.cluster)
    }

    /// The address of a node that is called by its name or address.
    pub(crate) fn address(&self, node: &str) -> Option<&str> {
        let mut nodes = self.cluster.nodes.iter();
        nodes.find(|(address, name)| address == node || name == node).map(|(address, _)| address.as_str())
    }

    /// Does something with a node. Others that want the same node wait meanwhile.
    pub(crate) fn with<T>(&self, address: &str, action: impl FnOnce(&mut Node, Moment) -> T) -> io::Result<T> {
        let path = self.node_file(address);
        let _lock = lock(&path)?;
        let mut node: Node = load(&path)?;
        let now = self.clock.now();
        node.advance(now);
        let version = node.active.stamp.version;
        let result = action(&mut node, now);
        if node.active.stamp.version != version {
            self.store(&self.text_file(&node, node.active.stamp.version), &node.active)?;
        }
        self.store(&path, &node)?;
        Ok(result)
    }

    /// Returns a version of a node's running configuration, once there is one. A watch must miss none.
    pub(crate) fn text(&self, node: &Node, version: u64) -> Option<Stored> {
        load(&self.text_file(node, version)).ok()
    }

    fn text_file(&self, node: &Node, version: u64) -> PathBuf {
        self.folder.join(format!("{}-{version}.json", node.boot_id))
    }

    /// Returns a node as it is at this moment.
    pub(crate) fn look(&self, address: &str) -> io::Result<Node> {
        self.with(address, |node, _| node.clone())
    }

    /// Returns who leads etcd, after an election if that is needed, and the index of the log.
    pub(crate) fn consensus(&self, forfeits: Option<&str>) -> io::Result<(Option<String>, u64)> {
        let nodes: Vec<Node> =
            self.cluster.nodes.iter().map(|(address, _)| self.look(address)).collect::<Result<_, _>>()?;
        let path = self.folder.join("etcd.json");
        let _lock = lock(&path)?;
        let now = self.clock.now();
        let first = || Consensus { leader: None, elected: now, since: now };
        let mut consensus: Consensus = if path.exists() { load(&path)? } else { first() };
        let voters = nodes.iter().filter(|node| node.is_control_plane()).count();
        let healthy: Vec<&Node> = nodes.iter().filter(|node| node.runs_etcd(now)).collect();
        let leader = healthy.iter().find(|node| Some(&node.address) == consensus.leader.as_ref());
        let goes_on = leader
            .is_some_and(|leader| leader.booted <= consensus.elected && forfeits != Some(leader.address.as_str()));
        if healthy.len() <= voters / 2 {
            consensus.leader = None;
        } else if !goes_on {
            let other =
                healthy.iter().find(|node| Some(&node.address) != consensus.leader.as_ref()).or(healthy.first());
            consensus.leader = other.map(|node| node.address.clone());
            consensus.elected = now;
        }
        self.store(&path, &consensus)?;
        Ok((consensus.leader, 190_000 + (now - consensus.since) / 100))
    }

    fn node_file(&self, address: &str) -> PathBuf {
        self.folder.join("nodes").join(format!("{address}.json"))
    }

    /// Replaces a file as a whole, so that a killed call leaves the old one or the new one.
    fn store(&self, path: &Path, value: &impl Serialize) -> io::Result<()> {
        let mut file = tempfile::NamedTempFile::new_in(&self.folder)?;
        file.write_all(&serde_json::to_vec(value)?)?;
        file.persist(path).map(drop).map_err(|error| error.error)
    }
}

/// The first configurations of a control plane and of a worker.
fn start(release: Release) -> [&'static str; 2] {
    match release {
        Release::V13 => [include_str!("start/controlplane-1.13.yaml"), include_str!("start/worker-1.13.yaml")],
        Release::V14 => [include_str!("start/controlplane-1.14.yaml"), include_str!("start/worker-1.14.yaml")],
    }
}

fn load<T: for<'a> Deserialize<'a>>(path: &Path) -> io::Result<T> {
    Ok(serde_json::from_slice(&fs::read(path)?)?)
}

fn lock(path: &Path) -> io::Result<File> {
    let file = File::create(path.with_extension("lock"))?;
    rustix::fs::flock(&file, FlockOperation::LockExclusive)?;
    Ok(file)
}
