//! What is remembered beside machines, resources and items, as it is written down in the export and in the database.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tune_core::identity::Identity;
use tune_core::item::{HostId, ItemId, ItemKey};
use tune_core::state::State;

use super::mirror::{Nonsense, address};

/// What is remembered beside machines, resources and items.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub(super) struct RestText {
    /// The name of the configuration that the state belongs to.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    name: Option<String>,
    /// The first commit of its repository, and the folder in it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    origin: Option<String>,
    /// The machine and the folder that it lies in, where it has neither.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    folder: Option<String>,
    /// Rollouts that are paused, with the time in RFC 3339 until which each one rests.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    soaks: BTreeMap<String, String>,
    /// Items that another configuration may have set.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    doubted: Vec<IdText>,
    /// Items that were given up, which a ledger may still name.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    given_up: Vec<GivenUpText>,
}

/// The identity of an item.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
struct IdText {
    /// The machine.
    host: String,
    /// The kind.
    kind: String,
    /// The item among all of its kind there.
    key: String,
}

/// An item that was given up.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
struct GivenUpText {
    #[serde(flatten)]
    item: IdText,
    /// The run that did.
    run: u64,
}

impl From<&ItemId> for IdText {
    fn from(id: &ItemId) -> Self {
        Self { host: id.host.0.clone(), kind: id.kind.clone(), key: id.key.0.clone() }
    }
}

impl From<IdText> for ItemId {
    fn from(text: IdText) -> Self {
        Self { host: HostId(text.host), kind: text.kind, key: ItemKey(text.key) }
    }
}

impl From<&State> for RestText {
    fn from(state: &State) -> Self {
        let Identity { name, origin, folder } = state.identity.clone();
        Self {
            name,
            origin,
            folder,
            soaks: state.soaks.iter().map(|(rollout, until)| (rollout.to_string(), until.clone())).collect(),
            doubted: state.doubted.iter().map(Into::into).collect(),
            given_up: state.given_up.iter().map(|(id, run)| GivenUpText { item: id.into(), run: *run }).collect(),
        }
    }
}

impl RestText {
    /// Adds it to the state that it belongs to.
    pub(super) fn add_to(self, state: &mut State) -> Result<(), Nonsense> {
        state.identity = Identity { name: self.name, origin: self.origin, folder: self.folder };
        let soaks = self.soaks.into_iter().map(|(rollout, until)| Ok((address(&rollout)?, until)));
        state.soaks = soaks.collect::<Result<_, _>>()?;
        state.doubted = self.doubted.into_iter().map(Into::into).collect();
        state.given_up = self.given_up.into_iter().map(|text| (text.item.into(), text.run)).collect();
        Ok(())
    }
}
