//! The Secret with the key that seals the values of one item. Whoever may read an object reads its ledger, and only those who
//! may read Secrets can open what is secret in it.

use data_encoding::{BASE64, HEXLOWER};
use serde_json::json;
use sha2::{Digest as _, Sha256};
use tune_core::contract::{Keeping, KeyRequest};
use tune_core::item::ItemKey;

use crate::cluster::Cluster;
use crate::collection::Collection;
use crate::failure::Failure;
use crate::object::Id;

/// How every kind of a cluster keeps the original of a secret.
pub(crate) const KEEPING: Keeping = Keeping::Sealed("a key in a Secret of the cluster");

impl Cluster {
    /// Reads, makes or removes the key of an item.
    pub(crate) async fn key(&self, id: &Id, item: &ItemKey, request: KeyRequest) -> Result<Option<String>, Failure> {
        let secrets = Collection { kind: "Secret".to_owned(), ..Collection::core("secrets") };
        let namespace = Some(id.namespace()).filter(|namespace| !namespace.is_empty()).unwrap_or("kube-system");
        let name = format!("tune-key-{}", HEXLOWER.encode(&Sha256::digest(&item.0)[..8]));
        match (self.get(&secrets, namespace, &name).await, request) {
            (Ok(secret), KeyRequest::Remove) => self.delete(&secrets, &secret).await.map(|()| None),
            (Err(Failure::Status { code: 404, .. }), KeyRequest::Make) => {
                let mut key = [0; 32];
                let random = rustls::crypto::ring::default_provider().secure_random.fill(&mut key);
                random.expect("every Linux has a random source");
                let key = BASE64.encode(&key);
                let about = format!("Opens what was in {item} before tune changed it. `tune destroy` removes it.");
                let metadata = json!({
                    "name": name,
                    "namespace": namespace,
                    "labels": { "app.kubernetes.io/managed-by": "tune" },
                    "annotations": { "kubernetes.io/description": about },
                });
                let secret = json!({ "metadata": metadata, "immutable": true, "data": { "key": key } });
                self.create(&secrets, &secret).await.map(|()| Some(key))
            }
            (secret, _) => Ok(secret?["data"]["key"].as_str().map(str::to_owned)),
        }
    }
}
