//! The kinds whose settings take only numbers.

use std::sync::MutexGuard;

use serde_json::{Value as Json, json};
use tune_lab::kubernetes::{get, missing, send};

use super::{Host, System, named};
use crate::kubernetes::{self, cluster};
use crate::support::Project;

pub(crate) struct Zfs(Host);

const TIMEOUT: &str = "/sys/module/zfs/parameters/zfs_txg_timeout";

pub(crate) fn zfs(test: &str) -> Result<Zfs, String> {
    let host = super::host(test)?;
    host.0.host("fawn").set_module("zfs", &[("zfs_txg_timeout", 0o644, "5")]);
    Ok(Zfs(host))
}

impl System for Zfs {
    fn name(&self) -> &'static str {
        "zfs"
    }

    fn project(&self, value: &str, more: &str) -> Project {
        let text = format!(
            "host \"fawn\" {{\n  address = \"fawn\"\n}}\n\nresource \"zfs_module\" \"it\" {{\n  host = host.fawn\n  \
             parameters = {{ zfs_txg_timeout = {value} }}\n  {more}\n}}\n"
        );
        self.0.project(value, more).file("main.tune.hcl", named("it", &text))
    }

    fn value(&self) -> String {
        self.0.0.host("fawn").text(TIMEOUT).trim().to_owned()
    }

    fn set(&self, value: &str) {
        self.0.0.host("fawn").exec(&format!("echo {value} >{TIMEOUT}")).success();
    }

    fn ledger(&self) -> String {
        self.0.ledger()
    }

    fn set_ledger(&self, text: &str) {
        self.0.set_ledger(text);
    }
}

/// A storage class, or the settings of Cilium.
pub(crate) struct Settings {
    name: String,
    path: String,
    cilium: Option<MutexGuard<'static, bool>>,
}

const SIZE: &str = "bpf-neigh-global-max";

pub(crate) fn class(test: &str) -> Result<Settings, String> {
    missing()?;
    let (all, name) = ("/apis/storage.k8s.io/v1/storageclasses", test.replace('_', "-"));
    send(cluster(), "POST", all, &json!({ "metadata": { "name": name }, "provisioner": "smb.csi.k8s.io" })).unwrap();
    Ok(Settings { path: format!("{all}/{name}"), name, cilium: None })
}

pub(crate) fn cilium(_: &str) -> Result<Settings, String> {
    missing()?;
    Ok(Settings {
        name: "maps".to_owned(),
        path: crate::cilium::CONFIG.to_owned(),
        cilium: Some(crate::cilium::cilium()),
    })
}

impl Settings {
    fn text(&self, pointer: &str) -> String {
        get(cluster(), &self.path).unwrap().pointer(pointer).and_then(Json::as_str).unwrap_or_default().to_owned()
    }
}

impl System for Settings {
    fn name(&self) -> &'static str {
        "settings"
    }

    fn project(&self, value: &str, more: &str) -> Project {
        let block = match self.cilium {
            Some(_) => format!("\"cilium_maps\" \"it\" {{\n  neigh = {value}\n  owner = \"suspend\""),
            None => format!(
                "\"smb_volume\" \"it\" {{\n  storage_class = \"{}\"\n  mount_options = {{ actimeo = {value} }}",
                self.name
            ),
        };
        kubernetes::project(&named(
            &self.name,
            &format!("provider \"kubernetes\" {{}}\n\nresource {block}\n  {more}\n}}\n"),
        ))
    }

    fn value(&self) -> String {
        match self.cilium {
            Some(_) => self.text(&format!("/data/{SIZE}")),
            None => self.text("/mountOptions/0").replace("actimeo=", ""),
        }
    }

    fn set(&self, value: &str) {
        let patch = match self.cilium {
            Some(_) => json!({ "data": { SIZE: value } }),
            None => json!({ "mountOptions": [format!("actimeo={value}")] }),
        };
        send(cluster(), "PATCH", &self.path, &patch).unwrap();
    }

    fn ledger(&self) -> String {
        self.text("/metadata/annotations/tune~1ledger")
    }

    fn set_ledger(&self, text: &str) {
        send(cluster(), "PATCH", &self.path, &json!({ "metadata": { "annotations": { "tune/ledger": text } } }))
            .unwrap();
    }
}
