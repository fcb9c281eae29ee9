//! What nodes answer: the API behind `talosctl`, with its errors and its roles.

mod apply;
mod resources;

pub(crate) use apply::{Applied, ApplyMode, Request};
pub(crate) use resources::{Definition, Resource, definition, following, list};

use std::fmt;
use std::io;
use std::time::Duration;

use crate::release::Release;
use crate::talosconfig::Context;
use crate::world::{Moment, Node, Power, Role, World};

/// An error of the API.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Status {
    code: &'static str,
    message: String,
}

impl fmt::Display for Status {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "rpc error: code = {} desc = {}", self.code, self.message)
    }
}

impl Status {
    pub(crate) fn new(code: &'static str, message: impl Into<String>) -> Status {
        Status { code, message: message.into() }
    }

    pub(crate) fn unavailable(reason: &str) -> Status {
        Status::new("Unavailable", format!("connection error: desc = \"{reason}\""))
    }

    fn dial(address: &str, reason: &str) -> Status {
        Status::unavailable(&format!("transport: Error while dialing: dial tcp {address}: connect: {reason}"))
    }
}

impl From<io::Error> for Status {
    fn from(error: io::Error) -> Status {
        Status::new("Internal", format!("the stand-in's files cannot be used: {error}"))
    }
}

/// A connection to the proxy in front of the nodes.
#[derive(Debug)]
pub(crate) struct Session {
    pub(crate) world: World,
    role: Role,
    /// Whether the call looks at nodes until something is so.
    pub(crate) is_watching: bool,
}

impl Session {
    /// Connects with what a talosconfig says.
    pub(crate) fn connect(world: &World, context: &Context, client: Release) -> Result<Session, Status> {
        let Some(first) = context.endpoints.first() else {
            return Err(Status::new("Internal", "there is no endpoint"));
        };
        if !context.endpoints.iter().any(|endpoint| answers(world, endpoint)) {
            return Err(Status::dial(&with_port(first), "connection refused"));
        }
        if context.authority != world.cluster.authority {
            let reason = "transport: authentication handshake failed: tls: failed to verify certificate: x509: certificate signed \
                          by unknown authority (possibly because of \\\"x509: Ed25519 verification failure\\\" while trying to \
                          verify candidate authority certificate \\\"talos\\\")";
            return Err(Status::unavailable(reason));
        }
        let alert = match world.cluster.certificates.get(&context.certificate) {
            Some((role, None)) => return Ok(Session { world: world.clone(), role: *role, is_watching: false }),
            Some((role, Some(end))) if *end > world.clock.now() => {
                return Ok(Session { world: world.clone(), role: *role, is_watching: false });
            }
            Some(_) => "expired certificate",
            None => "unknown certificate authority",
        };
        // Which of the two a client sees is a race; the releases were recorded like this.
        Err(match client {
            Release::V13 if alert.starts_with("unknown") => {
                Status::new("Unavailable", "write tcp 127.0.0.1:41910->127.0.0.1:50000: write: broken pipe")
            }
            _ => Status::unavailable(&format!("error reading server preface: remote error: tls: {alert}")),
        })
    }

    pub(crate) fn allow(&self, roles: &[Role]) -> Result<(), Status> {
        if roles.contains(&self.role) { Ok(()) } else { Err(Status::new("PermissionDenied", "not authorized")) }
    }

    /// Asks one node.
    pub(crate) fn with<T>(
        &self,
        node: &str,
        action: impl FnOnce(&mut Node, Moment) -> Result<T, Status>,
    ) -> Result<T, Status> {
        let Some(address) = self.world.address(node) else {
            self.world.clock.wait(Duration::from_millis(100));
            return Err(Status::dial(&with_port(node), "no route to host"));
        };
        let (answer, patience) = self.world.with(address, |node, now| {
            (node.answers().then(|| action(node, now)), Duration::from_millis(node.pace.stop))
        })?;
        answer.unwrap_or_else(|| {
            // The client dials once more before it gives up, unless it looks again all the time.
            if !self.is_watching {
                self.world.clock.wait(patience);
            }
            Err(Status::dial(&with_port(address), "connection refused"))
        })
    }

    pub(crate) fn look(&self, node: &str) -> Result<Node, Status> {
        self.with(node, |node, _| Ok(node.clone()))
    }

    /// Returns what a file of a node holds.
    pub(crate) fn read(&self, node: &str, path: &str) -> Result<String, Status> {
        self.with(node, |node, _| {
            self.allow(&[Role::Admin])?;
            let missing = || Status::new("NotFound", format!("stat {path}: no such file or directory"));
            match path.strip_prefix("/proc/sys/") {
                Some("kernel/random/boot_id") => Ok(format!("{}\n", node.boot_id)),
                Some(parameter) if node.kernel.is_folder(parameter) => {
                    Err(Status::new("Unknown", "path must be a regular file"))
                }
                Some(parameter) => node.kernel.read(parameter).map(|value| format!("{value}\n")).ok_or_else(missing),
                None if path == "/etc/machine-id" => Ok(node.machine_id.clone()),
                None if path == "/proc/mounts" => Ok(include_str!("mounts.txt").to_owned()),
                None => Err(missing()),
            }
        })
    }

    /// Orders a reboot.
    pub(crate) fn reboot(&self, node: &str) -> Result<(), Status> {
        self.with(node, |node, now| {
            self.allow(&[Role::Admin, Role::Operator])?;
            node.reboot(now);
            Ok(())
        })
    }
}

/// Whether there is an API at an endpoint.
fn answers(world: &World, endpoint: &str) -> bool {
    let address = with_port(endpoint);
    let node = || world.look(world.address(address.strip_suffix(":50000")?)?).ok();
    address == world.cluster.endpoint || node().is_some_and(|node| !matches!(node.power, Power::Away(_)))
}

fn with_port(address: &str) -> String {
    if address.contains(':') { address.to_owned() } else { format!("{address}:50000") }
}
