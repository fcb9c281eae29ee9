//! The provider for Kubernetes: the kind `kubernetes_workload` for what runs in pods, `cilium_maps` for the maps that Cilium has
//! in the kernel of every node, and `smb_volume` for the mount options of shares.
//!
//! Each kind has a pure half in a folder of its own ([`workload`], [`cilium`], [`smb`]): what a resource wants, and what a change would
//! do. Both live in objects of the cluster ([`object`]), which others may write too ([`maker`], [`suspension`]).
//!
//! The other half makes requests ([`cluster`]) with the login of a [kubeconfig](settings), and says how an object is read and
//! written ([`objects`], [`survey`]). Order, waiting, trying again and putting back are the business of `tune-api`.

mod around;
mod asked;
mod carriers;
mod cilium;
mod cluster;
mod codes;
mod collection;
mod custom;
mod failure;
mod helm;
mod key_secret;
mod maker;
mod makers;
mod managers;
mod names;
mod object;
mod objects;
mod quantity;
mod settings;
mod smb;
mod sources;
mod stored;
mod survey;
mod suspension;
mod workload;

use std::path::Path;
use std::sync::{Arc, LazyLock};

use tune_api::{Api, ApiProvider};
use tune_core::contract::{Connection, Kind};
use tune_core::problem::{Code, Problem};
use tune_core::resource::Provider;
use tune_core::schema::KindSchema;
use tune_core::source::Source;

use crate::objects::Live;
use crate::settings::Settings;

/// Clusters of Kubernetes.
#[derive(Debug)]
struct Kubernetes;

/// Returns the provider, for a program's list of APIs.
pub fn provider() -> Arc<dyn ApiProvider> {
    Arc::new(Kubernetes)
}

impl ApiProvider for Kubernetes {
    fn schema(&self) -> &'static KindSchema {
        static SCHEMA: LazyLock<KindSchema> = LazyLock::new(settings::schema);
        &SCHEMA
    }

    fn kinds(&self) -> Vec<Arc<dyn Kind>> {
        vec![cilium::kind(), smb::kind(), workload::kind()]
    }

    fn sources(&self) -> Vec<Arc<dyn Source>> {
        sources::sources()
    }

    fn connect(&self, block: &Provider, folder: &Path) -> Result<Arc<dyn Connection>, Vec<Problem>> {
        Ok(Arc::new(Api::new(Live::new(Settings::read(block, folder)?))))
    }

    fn not_configured(&self) -> Code {
        codes::NOT_CONFIGURED
    }
}
