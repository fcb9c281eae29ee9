//! The provider for shares of SMB that hosts mount: kind `smb_mount`.
//!
//! systemd makes a unit of every line in `/etc/fstab`. A drop-in beside the unit gives it other options, for now and for the next
//! boot, and nothing of what somebody else wrote is touched. A reload of the unit has the kernel take them while the share
//! stays mounted. What is in effect stands in the mount table.

mod codes;
mod desired;
mod impact;
mod mounts;

use std::sync::Arc;

use tune_core::contract::{Desired, Impact, Kind, Question};
use tune_core::item::{ItemKey, Raw};
use tune_core::problem::{Explanation, Problem};
use tune_core::reading::{ItemReading, Layer, Reading, Unreadable};
use tune_core::resource::Resource;
use tune_core::schema::KindSchema;
use tune_remote::drop_in::is_ours;
use tune_remote::{Evidence, Found, HostKind, Target};

/// The name of the kind.
const KIND: &str = "smb_mount";

/// The kind `smb_mount`.
#[derive(Debug)]
pub struct SmbMount {
    schema: KindSchema,
}

/// Returns the kind, for a program's list of kinds.
pub fn kind() -> Arc<SmbMount> {
    Arc::new(SmbMount { schema: desired::schema() })
}

impl Kind for SmbMount {
    fn schema(&self) -> &KindSchema {
        &self.schema
    }

    fn explanations(&self) -> &'static [Explanation] {
        codes::EXPLANATIONS
    }

    fn desired(&self, resource: &Resource) -> Result<Desired, Vec<Problem>> {
        desired::desired(resource)
    }

    fn canonical(&self, _: &ItemKey, raw: &Raw) -> Raw {
        raw.clone()
    }

    fn impact(&self, question: &Question<'_>) -> Impact {
        impact::impact(question)
    }

    fn marked_by(&self, key: &ItemKey, reading: &Reading) -> Option<ItemKey> {
        match reading.items.get(key) {
            Some(Ok(ItemReading { raw: Raw::File(state), .. })) => {
                is_ours(&String::from_utf8_lossy(&state.content)).then(|| key.clone())
            }
            _ => None,
        }
    }

    fn show(&self, _: &ItemKey, raw: &Raw) -> String {
        mounts::options(raw).map_or_else(|| "absent".to_owned(), |options| options.join(","))
    }

    fn label(&self, key: &ItemKey) -> String {
        mounts::place_of(key).filter(|_| !mounts::is_credentials(key)).unwrap_or_else(|| key.0.clone())
    }

    fn secrets(&self, key: &ItemKey, raw: &Raw) -> Vec<String> {
        match raw {
            Raw::File(file) if mounts::is_credentials(key) => {
                let text = String::from_utf8_lossy(&file.content);
                text.lines().filter_map(|line| line.strip_prefix("password=")).map(str::to_owned).collect()
            }
            _ => tune_core::secret::in_form(raw),
        }
    }
}

impl HostKind for SmbMount {
    fn target(&self, key: &ItemKey) -> Option<Target> {
        mounts::place_of(key).map(|_| Target::File { path: key.0.clone() })
    }

    fn evidence(&self) -> &'static [&'static str] {
        &[mounts::TABLE, mounts::FSTAB]
    }

    fn beside(&self, key: &ItemKey) -> Vec<String> {
        mounts::place_of(key).iter().flat_map(|place| mounts::unit_files(place)).collect()
    }

    fn layers(&self, key: &ItemKey, found: &Found, evidence: &Evidence) -> Result<ItemReading, Unreadable> {
        let options = mounts::options(&found.raw);
        let mounted = mounts::place_of(key).and_then(|place| mounts::mounted(evidence, &place));
        let configured = Layer {
            value: options.as_ref().map(|options| options.join(",")),
            source: options.as_ref().map(|_| key.0.clone()),
        };
        let is_so = |mounted: &String| {
            options.as_ref().is_some_and(|options| tune_cifs::differing(options, mounted).is_empty())
        };
        let running = match mounted {
            Some(mounted) if is_so(&mounted) => configured.value.clone(),
            Some(mounted) => Some(tune_cifs::all_shown(&mounted)),
            None => Some("not mounted".to_owned()),
        };
        Ok(ItemReading {
            raw: found.raw.clone(),
            running: Layer { value: running, source: None },
            next_start: configured.clone(),
            configured,
            writable: found.writable,
        })
    }
}

#[cfg(test)]
mod tests;
