//! What a test has of the nodes: it makes them, looks behind the API, and does to them what happens in real life.

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use crate::release::Release;
use crate::talosconfig::{self, Context};
use crate::world::{Pace, Role, World, random_secret};

/// The variable that tells the program where the nodes are.
pub const FOLDER_VARIABLE: &str = "TUNE_TALOS_SIM";
/// The variable that makes the program another release than the nodes, such as `1.13`.
pub const RELEASE_VARIABLE: &str = "TUNE_TALOS_SIM_RELEASE";

/// Nodes in a folder: `cp1`, `cp2`, ... at `10.5.0.2` and so on, then the workers `w1`, ....
#[derive(Debug)]
pub struct Nodes {
    folder: PathBuf,
    world: World,
}

impl Nodes {
    /// Makes nodes that run.
    pub fn create(folder: &Path, release: Release, control_planes: u8, workers: u8, pace: Pace) -> io::Result<Nodes> {
        let world = World::create(folder, release, (control_planes, workers), pace)?;
        Ok(Nodes { folder: folder.to_owned(), world })
    }

    /// The folder that everything is in.
    pub fn folder(&self) -> &Path {
        &self.folder
    }

    /// The nodes' addresses and names, control planes first.
    pub fn list(&self) -> &[(String, String)] {
        &self.world.cluster.nodes
    }

    /// Makes a talosconfig with a certificate of a role, and returns its path.
    pub fn talosconfig(&self, role: Role) -> io::Result<PathBuf> {
        self.issue(role, None)
    }

    /// The same with a certificate that is no longer valid.
    pub fn expired_talosconfig(&self) -> io::Result<PathBuf> {
        self.issue(Role::Admin, Some(0))
    }

    fn issue(&self, role: Role, end: Option<u64>) -> io::Result<PathBuf> {
        let certificate = random_secret();
        let mut world = World::open(&self.folder)?;
        world.cluster.certificates.insert(certificate.clone(), (role, end));
        world.save()?;
        let context = Context {
            endpoints: vec![world.cluster.endpoint.clone()],
            nodes: Vec::new(),
            authority: world.cluster.authority.clone(),
            certificate,
        };
        let path = self.folder.join(format!("talosconfig-{}", world.cluster.certificates.len()));
        fs::write(&path, talosconfig::text(&context))?;
        Ok(path)
    }

    /// What stands for each placeholder in the first configurations: nothing of it may ever be shown.
    pub fn secrets(&self) -> &BTreeMap<String, String> {
        &self.world.cluster.secrets
    }

    /// Makes waiting take no time, also for the program. Only for calls that follow each other.
    pub fn skip_waits(&self) -> io::Result<()> {
        self.world.clock.skip_waits()
    }

    /// Lets time pass.
    pub fn pass(&self, duration: Duration) {
        self.world.clock.wait(duration);
    }

    /// Returns what a node's kernel has, by its path below `/proc/sys`.
    pub fn kernel_value(&self, node: &str, path: &str) -> io::Result<Option<String>> {
        self.world.with(self.address(node)?, |node, _| node.kernel.read(path))
    }

    /// Sets a value behind everybody's back. It is refused as the kernel refuses it.
    pub fn set_kernel_value(&self, node: &str, path: &str, value: &str) -> io::Result<()> {
        let set = self.world.with(self.address(node)?, |node, _| node.kernel.write(path, value))?;
        set.map_err(|()| io::Error::other(format!("the kernel does not take {value:?} for {path}")))
    }

    /// Returns the configuration that runs, and the one of the next start.
    pub fn configurations(&self, node: &str) -> io::Result<(String, String)> {
        self.world.with(self.address(node)?, |node, _| (node.active.text.clone(), node.persistent.text.clone()))
    }

    /// Returns the id of the present start.
    pub fn boot_id(&self, node: &str) -> io::Result<String> {
        self.world.with(self.address(node)?, |node, _| node.boot_id.clone())
    }

    /// Returns the arguments that etcd runs with.
    pub fn etcd_arguments(&self, node: &str) -> io::Result<Vec<String>> {
        self.world.with(self.address(node)?, |node, _| node.etcd_arguments.clone())
    }

    /// Makes the next outage of a node longer.
    pub fn delay_return(&self, node: &str, by: Duration) -> io::Result<()> {
        let by = u64::try_from(by.as_millis()).unwrap_or(u64::MAX);
        self.world.with(self.address(node)?, |node, _| node.delay = by)
    }

    /// Restarts a node, as somebody at its power button does.
    pub fn reboot(&self, node: &str) -> io::Result<()> {
        self.world.with(self.address(node)?, crate::world::Node::reboot)
    }

    /// Gives a node another identity, as a new installation does.
    pub fn reinstall(&self, node: &str) -> io::Result<()> {
        self.world.with(self.address(node)?, |node, _| node.machine_id = crate::world::random::uuid().replace('-', ""))
    }

    fn address(&self, node: &str) -> io::Result<&str> {
        self.world.address(node).ok_or_else(|| io::Error::other(format!("there is no node {node}")))
    }
}
