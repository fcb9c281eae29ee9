//! The list of providers. A new kind is one line here and one in `Cargo.toml`.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use tune_api::ApiProvider;
use tune_core::connection::{ConnectionKind, ConnectionKinds};
use tune_core::contract::{Kind, Kinds};
use tune_core::problem::Explanation;
use tune_core::schema::KindSchema;
use tune_core::source::Sources;
use tune_engine::{Keyring, Vault};
use tune_remote::HostKind;

/// Returns every kind whose items live on hosts, by name.
pub(crate) fn on_hosts() -> BTreeMap<&'static str, Arc<dyn HostKind>> {
    let kinds: [Arc<dyn HostKind>; 3] = [tune_smb::kind(), tune_sysctl::kind(), tune_zfs::kind()];
    kinds.into_iter().map(|kind| (kind.schema().kind, kind)).collect()
}

/// Returns every sort of API: what its `provider` block takes, the kinds that live there, and what can be asked.
pub(crate) fn in_apis() -> Vec<Arc<dyn ApiProvider>> {
    vec![tune_proxmox::provider(), tune_kubernetes::provider()]
}

/// Returns every kind, by name, for a program that reads no configuration.
pub(crate) fn all() -> Kinds {
    in_folder(Path::new("."))
}

/// Returns every kind, by name; files that resources name lie below `folder`, the configuration's.
pub(crate) fn in_folder(folder: &Path) -> Kinds {
    Vault::new(unguarded(folder), Keyring::default()).kinds()
}

/// Returns the same as the providers wrote them, for a vault to stand before.
pub(crate) fn unguarded(folder: &Path) -> Kinds {
    let mut all: Kinds = on_hosts().into_iter().map(|(name, kind)| (name, kind as Arc<dyn Kind>)).collect();
    let others = in_apis().into_iter().flat_map(|api| api.kinds()).chain([tune_talos::kind(folder)]);
    all.extend(others.map(|kind| (kind.schema().kind, kind)));
    all
}

/// Returns what each kind of `provider` block takes.
pub(crate) fn providers() -> Vec<&'static KindSchema> {
    in_apis().into_iter().map(|api| api.schema()).collect()
}

/// Returns every connection beside `ssh` and `local` that a `host` block can name; files that hosts are given lie below
/// `folder`, the configuration's.
pub(crate) fn connections(folder: &Path) -> ConnectionKinds {
    let connections: [Arc<dyn ConnectionKind>; 1] = [tune_talos::connection(folder)];
    connections.into_iter().map(|connection| (connection.schema().kind, connection)).collect()
}

/// Returns every kind of source, by name; files that they are told of lie below `folder`, the configuration's.
pub(crate) fn sources(folder: &Path) -> Sources {
    let lists = [tune_etcd::sources(folder), tune_probe::sources(folder), tune_k3s::sources(), tune_talos::sources()];
    let of_apis = in_apis().into_iter().flat_map(|api| api.sources());
    lists.into_iter().flatten().chain(of_apis).map(|source| (source.schema().kind, source)).collect()
}

/// Returns the manual entries of every code that this program knows, sorted by code.
pub(crate) fn explanations() -> Vec<Explanation> {
    let fixed = [
        tune_api::EXPLANATIONS,
        tune_config::EXPLANATIONS,
        tune_core::plan::EXPLANATIONS,
        tune_engine::EXPLANATIONS,
        tune_forge::EXPLANATIONS,
        tune_remote::EXPLANATIONS,
        tune_source::EXPLANATIONS,
    ];
    let mut all: Vec<Explanation> = fixed.into_iter().flatten().copied().collect();
    all.extend(self::all().values().flat_map(|kind| kind.explanations()));
    all.extend(sources(Path::new(".")).values().flat_map(|source| source.explanations()));
    all.extend(connections(Path::new(".")).values().flat_map(|connection| connection.explanations()));
    all.sort_by_key(|explanation| explanation.code);
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_code_is_explained_once() {
        let codes: Vec<_> = explanations().into_iter().map(|explanation| explanation.code).collect();
        let mut once = codes.clone();
        once.dedup();
        assert_eq!(codes, once);
        assert!(codes.iter().all(|code| code.0.starts_with("tune::")), "{codes:?}");
    }
}
