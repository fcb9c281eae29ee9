//! Every place where a machine configuration keeps a secret.

use serde_json::{Value as Json, json};
use tune_talos_sim::Release;

use super::{ACCEPT, assert_files_clean, assert_no_canary, run};
use crate::support::Project;
use crate::talos::{Cluster, one};

const NODE: &str = "10.5.0.2";

/// Parts of the main document, each by its path and with a secret below it.
fn parts() -> Vec<(&'static str, Json)> {
    let login =
        json!({ "auth": { "username": "me", "password": "canary", "auth": "canary", "identityToken": "canary" } });
    let interface = json!({ "interface": "wg0", "wireguard": { "privateKey": "canary" }, "vip": { "hcloud": { "apiToken": "canary" } } });
    let logs =
        json!({ "endpoint": "tcp://u:canary@logs:1", "format": "json_lines", "extraTags": { "token": "canary" } });
    let pod = json!({ "metadata": { "name": "a" }, "spec": { "containers": [{ "env": [{ "name": "TOKEN", "value": "canary" }] }] } });
    vec![
        (
            "machine/registries",
            json!({ "config": { "a": login, "b": { "tls": { "clientIdentity": { "crt": "a", "key": "canary" } } } },
            "mirrors": { "a": { "endpoints": ["https://u:canary@mirror"] } } }),
        ),
        ("machine/network", json!({ "interfaces": [interface] })),
        ("machine/systemDiskEncryption", json!({ "state": encryption() })),
        ("machine/files", json!([{ "content": "a\ncanary\n", "permissions": 420, "path": "/var/a", "op": "create" }])),
        ("machine/env", json!({ "https_proxy": "http://u:canary@proxy:3128" })),
        ("machine/logging", json!({ "destinations": [logs] })),
        ("machine/pods", json!([pod])),
        ("cluster/extraManifestHeaders", json!({ "Authorization": "canary" })),
        ("cluster/inlineManifests", json!([{ "name": "a", "contents": "canary" }])),
    ]
}

fn encryption() -> Json {
    json!({ "provider": "luks2", "keys": [{ "static": { "passphrase": "canary" }, "slot": 0 }] })
}

fn documents() -> Vec<Json> {
    let all = [
        json!({ "kind": "RegistryAuthConfig", "name": "c", "username": "me", "password": "canary" }),
        json!({ "kind": "RegistryTLSConfig", "name": "c", "clientIdentity": { "cert": "a", "key": "canary" } }),
        json!({ "kind": "UserVolumeConfig", "name": "a", "provisioning": { "maxSize": "1GiB" }, "encryption": encryption() }),
        json!({ "kind": "WireguardConfig", "name": "a", "privateKey": "canary", "peers": [{ "publicKey": "a", "presharedKey": "canary" }] }),
        json!({ "kind": "HCloudVIPConfig", "name": "a", "link": "eth0", "apiToken": "canary" }),
        json!({ "kind": "EtcFileConfig", "name": "a", "mode": 420, "contents": "canary" }),
        json!({ "kind": "ExtensionServiceConfig", "name": "a", "environment": ["A=canary"], "configFiles": [{ "content": "canary", "mountPath": "/a" }] }),
        json!({ "kind": "SideroLinkConfig", "apiUrl": "https://omni/?jointoken=canary", "uniqueToken": "canary" }),
    ];
    let versioned = |mut document: Json| {
        document["apiVersion"] = json!("v1alpha1");
        document
    };
    all.map(versioned).into()
}

fn at((path, value): (&str, Json)) -> Json {
    path.rsplit('/').fold(value, |value, key| json!({ key: value }))
}

fn everything() -> Vec<Json> {
    parts().into_iter().map(at).chain(documents()).collect()
}

/// Returns the lines of the configuration, in whichever order and quotes they stand.
fn lines(cluster: &Cluster) -> Vec<String> {
    let mut lines: Vec<String> = cluster.config(NODE).replace(['\'', '"'], "").lines().map(str::to_owned).collect();
    lines.sort();
    lines
}

fn assert_clean(project: &Project, cluster: &Cluster) {
    assert_files_clean(project);
    lines(cluster)
        .iter()
        .filter(|line| line.contains("tune/"))
        .for_each(|line| assert_no_canary("an annotation", line));
}

#[test]
fn each_is_set_changed_and_taken_away_again() {
    let cluster = Cluster::pretended(Release::V14, 1, 0);
    let before = lines(&cluster);
    let patch = Json::from(everything()).to_string();
    let text = format!("variable \"it\" {{\n  sensitive = true\n}}\n{}", one(&patch.replace("canary", "${var.it}")));
    let mut project = cluster.project(&text);
    for value in ["canary-ours", "canary-next"] {
        project = project.variable("TUNE_VAR_it", value);
        run(&project, "apply -auto-approve", 0);
        let count = |word| cluster.config(NODE).matches(word).count();
        assert_eq!([count(value), count("canary")], [patch.matches("canary").count(); 2]);
        run(&project, "plan -detailed-exitcode -record=recorded", 0);
        run(&project, "render talos_patch.it", 0);
        assert_clean(&project, &cluster);
    }
    run(&project, "destroy -auto-approve", 0);
    assert_eq!(lines(&cluster), before);
}

#[test]
fn each_is_found_below_a_part_that_is_removed() {
    let cluster = Cluster::pretended(Release::V14, 1, 0);
    for patch in everything() {
        cluster.patch(NODE, "--mode=no-reboot", &patch.to_string());
        assert!(
            run(&cluster.project(&one(&patch.to_string())), "validate", 1).contains("tune::talos::secret"),
            "{patch}"
        );
    }
    let before = lines(&cluster);
    let without = |path| at((path, json!({ "$patch": "delete" })));
    let documents = documents().into_iter().map(|mut document| {
        document.as_object_mut().unwrap().retain(|key, _| ["apiVersion", "kind", "name"].contains(&key.as_str()));
        document["$patch"] = json!("delete");
        document
    });
    let removals: Vec<Json> = parts().into_iter().map(|(path, _)| without(path)).chain(documents).collect();
    for patch in removals.iter().cloned().chain(["machine", "cluster", "cluster/etcd"].map(without)) {
        let said = run(&cluster.project(&one(&patch.to_string())), "plan", 1);
        assert!(said.contains("tune::talos::secret") && said.contains("(sensitive) -> absent"), "{said}");
    }
    let text = format!("tune {{\n  name = \"it\"\n}}\n{}", one(&format!("{}\n  {ACCEPT}", Json::from(removals))));
    let project = cluster.project(&text);
    run(&project, "apply -auto-approve", 0);
    assert_no_canary("the node", &cluster.config(NODE));
    assert_files_clean(&project);
    run(&cluster.project(&text), "destroy -auto-approve", 0);
    assert_eq!(lines(&cluster), before);
}

/// Until its reboot a node remembers what etcd still runs with.
#[test]
fn what_still_runs_is_not_told_either() {
    let cluster = Cluster::pretended(Release::V13, 1, 0);
    cluster.patch(NODE, "--mode=no-reboot", r#"{"cluster": {"etcd": {"extraArgs": {"log-outputs": "canary-first"}}}}"#);
    let patch = r#"{ cluster = { etcd = { extraArgs = { "log-outputs" = sensitive("canary-ours") } } } }"#;
    let project = cluster.project(&one(&format!("{patch}\n  {ACCEPT}")));
    run(&project, "apply -auto-approve", 0);
    assert!(cluster.config(NODE).contains("tune/until-reboot"));
    assert_clean(&project, &cluster);
    run(&project, "destroy -auto-approve", 0);
    assert_eq!(cluster.nodes().etcd_arguments("cp1").unwrap(), ["--log-outputs=canary-first"]);
}

#[test]
fn a_file_of_100_kb_is_changed_and_what_the_node_refuses_is_not_repeated() {
    let cluster = Cluster::pretended(Release::V14, 1, 0);
    let before = lines(&cluster);
    let patch =
        r#"{ machine = { files = [{ content = var.it, permissions = 420, path = "/var/a", op = "create" }] } }"#;
    let text = format!("tune {{\n  name = \"it\"\n}}\nvariable \"it\" {{\n  ephemeral = true\n}}\n{}", one(patch));
    for line in ["canary-01\n", "canary-2\r\n"] {
        run(&cluster.project(&text).variable("TUNE_VAR_it", &line.repeat(10_000)), "apply -auto-approve", 0);
    }
    run(&cluster.project(&text).variable("TUNE_VAR_it", "x"), "destroy -auto-approve", 0);
    let refused = cluster.project(&one(r#"{ machine = { time = { disabled = sensitive("canary-is-no-bool") } } }"#));
    assert!(run(&refused, "apply -auto-approve", 3).contains("***"));
    assert_files_clean(&refused);
    assert_eq!(lines(&cluster), before);
}
