//! What planning starts from.

use std::collections::{BTreeMap, BTreeSet};

use crate::address::Address;
use crate::contract::Kinds;
use crate::resource::{Consent, Host, Resource};
use crate::rollout::{Check, Rollout};
use crate::source::Sources;
use crate::state::{RunRecord, State};

/// Where desired values come from.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Operation {
    /// From the configuration.
    Apply,
    /// From the recorded originals.
    Destroy,
    /// From the live systems: what is there is accepted as last applied. Originals stay.
    RefreshOnly,
    /// From what one run recorded as `before`.
    Rollback {
        /// The run that is undone, and with `through` every later run that touched the same items.
        run: u64,
        /// Whether later runs may be undone with it.
        through: bool,
    },
}

/// Which part of everything is meant, and what may be overridden.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Selection {
    /// Only these and what they depend on; empty means all.
    pub target: Vec<Address>,
    /// Not these, nor what depends on them.
    pub exclude: Vec<Address>,
    /// Reverts go ahead here although somebody else changed the value.
    pub overwrite_drift: Vec<Address>,
    /// Items whose original is unknown are left as they are and forgotten, where their revert would be refused.
    pub keep_unknown: bool,
    /// Checks that no rollout waits for in this run.
    pub skip_gates: BTreeSet<Address>,
    /// Whether the machine that runs `tune` may be interrupted, last of all.
    pub allow_self: bool,
    /// Dangers that are accepted for every revert: its block may be gone.
    pub accept: BTreeSet<Consent>,
}

/// Everything that planning starts from, apart from what is read.
#[derive(Debug, Clone, Copy)]
pub struct Request<'a> {
    /// Where desired values come from.
    pub operation: &'a Operation,
    /// The kinds that are known.
    pub kinds: &'a Kinds,
    /// The configuration's hosts.
    pub hosts: &'a BTreeMap<Address, Host>,
    /// The configuration's resources.
    pub resources: &'a BTreeMap<Address, Resource>,
    /// What is remembered.
    pub state: &'a State,
    /// Finished runs, for a rollback.
    pub runs: &'a [RunRecord],
    /// Which part is meant.
    pub selection: &'a Selection,
    /// How hosts are taken one after another, and what is asked of the world meanwhile.
    pub rolling: Rolling<'a>,
}

/// What the order of disruptive work starts from.
#[derive(Debug, Clone, Copy)]
pub struct Rolling<'a> {
    /// The configuration's rollouts.
    pub rollouts: &'a BTreeMap<Address, Rollout>,
    /// The configuration's checks.
    pub checks: &'a BTreeMap<Address, Check>,
    /// The kinds of sources that are known.
    pub sources: &'a Sources,
    /// The boot id of the machine that runs `tune`.
    pub controller: Option<&'a str>,
}

impl Rolling<'static> {
    /// Returns what a configuration without rollouts starts from.
    pub fn none() -> Self {
        static ROLLOUTS: BTreeMap<Address, Rollout> = BTreeMap::new();
        static CHECKS: BTreeMap<Address, Check> = BTreeMap::new();
        static SOURCES: Sources = Sources::new();
        Self { rollouts: &ROLLOUTS, checks: &CHECKS, sources: &SOURCES, controller: None }
    }
}
