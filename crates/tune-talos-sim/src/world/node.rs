//! One node: its configurations, its kernel and its power. Time passes when somebody looks.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::clock::{Moment, milliseconds};
use super::kernel::Kernel;
use super::kubelet::{self, Kubelet};
use super::resource::Stamp;
use super::{Pace, random};
use crate::config::Config;
use crate::release::Release;

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Node {
    pub(crate) address: String,
    pub(crate) name: String,
    pub(crate) release: Release,
    pub(crate) pace: Pace,
    /// What runs: the resource `v1alpha1`.
    pub(crate) active: Stored,
    /// What the next start takes: the resource `persistent`.
    pub(crate) persistent: Stored,
    tried: Option<Tried>,
    pub(crate) power: Power,
    pub(crate) machine_id: String,
    pub(crate) boot_id: String,
    pub(crate) booted: Moment,
    /// A configuration was applied with a reboot; until then nothing else is taken.
    pub(crate) is_rebooting: bool,
    pub(crate) kernel: Kernel,
    pub(crate) kubelet: Kubelet,
    /// The argument that keeps etcd from starting.
    pub(crate) etcd_refuses: Option<String>,
    /// The arguments that etcd runs with.
    pub(crate) etcd_arguments: Vec<String>,
    /// How much longer than usual the next outage lasts.
    pub(crate) delay: u64,
}

/// A configuration as a resource.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Stored {
    pub(crate) text: String,
    pub(crate) stamp: Stamp,
}

/// A configuration that comes back when nobody confirms the tried one.
#[derive(Debug, Clone, Serialize, Deserialize)]
struct Tried {
    until: Moment,
    fallback: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Power {
    Up,
    /// A reboot was ordered. The API answers until then.
    Stopping(Moment),
    /// It comes back then.
    Away(Moment),
}

impl Node {
    pub(crate) fn new(address: String, name: String, config: &str, release: Release, pace: Pace, now: Moment) -> Node {
        let stored = Stored { text: config.to_owned(), stamp: Stamp::new(now) };
        let mut node = Node {
            address,
            name,
            release,
            pace,
            active: stored.clone(),
            persistent: stored,
            tried: None,
            power: Power::Up,
            machine_id: random::uuid().replace('-', ""),
            boot_id: random::uuid(),
            booted: now,
            is_rebooting: false,
            kernel: Kernel::boot(),
            kubelet: Kubelet::default(),
            etcd_refuses: None,
            etcd_arguments: Vec::new(),
            delay: 0,
        };
        node.start(now);
        node
    }

    /// What runs.
    pub(crate) fn config(&self) -> Config {
        Config::read(&self.active.text, self.release).expect("only what could be read was stored")
    }

    pub(crate) fn is_control_plane(&self) -> bool {
        self.config().is_control_plane()
    }

    /// Whether the API answers.
    pub(crate) fn answers(&self) -> bool {
        !matches!(self.power, Power::Away(_))
    }

    /// Whether everything has started.
    pub(crate) fn is_ready(&self, now: Moment) -> bool {
        self.answers() && now >= self.booted + self.pace.services
    }

    pub(crate) fn runs_etcd(&self, now: Moment) -> bool {
        self.is_ready(now) && self.etcd_refuses.is_none() && self.is_control_plane()
    }

    /// Lets everything happen that is due.
    pub(crate) fn advance(&mut self, now: Moment) {
        while let Some(moment) = self.next_event().filter(|moment| *moment <= now) {
            match self.power {
                Power::Stopping(at) if at == moment => {
                    let away = self.pace.away + std::mem::take(&mut self.delay);
                    self.power = Power::Away(moment + away);
                }
                Power::Away(until) if until == moment => {
                    self.power = Power::Up;
                    self.boot_id = random::uuid();
                    self.start(moment);
                }
                _ if self.tried.as_ref().is_some_and(|tried| tried.until == moment) => {
                    if let Some(tried) = self.tried.take() {
                        self.activate(tried.fallback, moment);
                    }
                }
                _ => self.kernel.reconcile(&self.config(), self.release, moment),
            }
        }
    }

    fn next_event(&self) -> Option<Moment> {
        let power = match self.power {
            Power::Up => None,
            Power::Stopping(at) | Power::Away(at) => Some(at),
        };
        if matches!(self.power, Power::Away(_)) {
            return power;
        }
        let tried = self.tried.as_ref().map(|tried| tried.until);
        [power, tried, self.kernel.due].into_iter().flatten().min()
    }

    /// A start takes what is persistent. Nothing that was tried survives it.
    fn start(&mut self, now: Moment) {
        self.booted = now;
        self.tried = None;
        self.is_rebooting = false;
        self.active = Stored { text: self.persistent.text.clone(), stamp: Stamp::new(now) };
        self.persistent.stamp = Stamp::new(now);
        let config = self.config();
        self.kernel = Kernel::boot();
        self.kernel.reconcile(&config, self.release, now);
        self.kubelet = Kubelet::default();
        self.kubelet.follow(&config, &self.name, &self.address, now);
        let arguments = kubelet::etcd_arguments(&config);
        self.etcd_refuses = arguments.keys().find(|name| kubelet::is_denied_to_etcd(name)).cloned();
        let arguments = arguments
            .into_iter()
            .flat_map(|(name, values)| values.into_iter().map(move |value| format!("--{name}={value}")));
        self.etcd_arguments = if self.etcd_refuses.is_none() { arguments.collect() } else { Vec::new() };
    }

    /// Makes a configuration the running one.
    pub(crate) fn activate(&mut self, text: String, now: Moment) {
        self.active.text = text;
        self.active.stamp.touch(now);
        let config = self.config();
        self.kernel.notice(now, self.pace.lag);
        self.kubelet.follow(&config, &self.name, &self.address, now);
    }

    /// Makes a configuration the one of the next start.
    pub(crate) fn persist(&mut self, text: String, now: Moment) {
        self.persistent.text = text;
        self.persistent.stamp.touch(now);
    }

    /// Makes a configuration the running one for some time.
    pub(crate) fn try_out(&mut self, text: String, timeout: Duration, now: Moment) {
        // A try within a try falls back to what was tried first.
        self.tried = Some(Tried { until: now + milliseconds(timeout), fallback: self.active.text.clone() });
        self.activate(text, now);
    }

    /// Lets what is tried stay, until the next start.
    pub(crate) fn end_try(&mut self) {
        self.tried = None;
    }

    pub(crate) fn reboot(&mut self, now: Moment) {
        if self.power == Power::Up {
            self.power = Power::Stopping(now + self.pace.stop);
        }
    }
}
