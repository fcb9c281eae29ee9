//! Secrets that stand beside what is managed in an object of Kubernetes.

use serde_json::json;
use tune_lab::kubernetes::{get, missing, send};
use tune_testkit::skip_unless;

use super::{assert_clean, assert_files_clean, assert_no_canary, looks, run};
use crate::kubernetes::{cluster, project, wait_until, web};
use crate::support::Project;
use crate::systems::workload;

#[test]
fn numbers_and_switches_are_taken_and_names_are_no_place_for_a_secret() {
    let settings = r#"env = { MAX_TOKENS = 4096, TOKENIZERS_PARALLELISM = false }
    args = { "--max-num-batched-tokens" = 8192, "--token-ttl" = "1h", "--authentication-token-webhook" = true }"#;
    run(&Project::new(&web("a", settings)), "validate", 0);
    for refused in [r#"env = { PASSWORD = "canary" }"#, r#"args = { "--header" = "Authorization: Basic canary" }"#] {
        assert!(run(&Project::new(&web("a", refused)), "validate", 1).contains("may hold a secret"));
    }
    let named = web("a", settings).replace("namespace = \"a\"", "namespace = sensitive(\"canary\")");
    assert!(run(&Project::new(&named), "validate", 1).contains("tune::plan::secret_name"));
}

/// A policy of the cluster refuses the change, and quotes the container.
#[test]
fn the_error_of_an_api_repeats_no_secret() {
    skip_unless!(missing());
    let system = workload("error").unwrap();
    let mut spec = system.stored()["spec"].clone();
    let container = &mut spec["template"]["spec"]["containers"][0];
    container["env"] = json!([{ "name": "DB_PASSWORD", "value": "canary-variable" }]);
    container["args"] = json!(["--token", "canary-argument"]);
    container["readinessProbe"] =
        json!({ "httpGet": { "port": 80, "httpHeaders": [{ "name": "Authorization", "value": "canary-header" }] } });
    send(cluster(), "PATCH", &system.path, &json!({ "spec": spec })).unwrap();
    let it = "object.spec.template.spec.containers[0]";
    let quoted = ["env[0].value", "env[1].value", "args[1]", "readinessProbe.httpGet.httpHeaders[0].value"];
    let policy = json!({
        "matchConstraints": {
            "namespaceSelector": { "matchLabels": { "kubernetes.io/metadata.name": system.namespace } },
            "resourceRules": [{ "apiGroups": ["apps"], "apiVersions": ["v1"], "operations": ["UPDATE"], "resources": ["deployments"] }],
        },
        "validations": [{ "expression": format!("size({it}.env) < 2"), "messageExpression": quoted.map(|part| format!("{it}.{part}")).join(" + ' ' + ") }],
    });
    let binding = json!({ "policyName": "quote", "validationActions": ["Deny"] });
    for (kind, spec) in [("validatingadmissionpolicies", policy), ("validatingadmissionpolicybindings", binding)] {
        let object = json!({ "metadata": { "name": "quote" }, "spec": spec });
        send(cluster(), "POST", &format!("/apis/admissionregistration.k8s.io/v1/{kind}"), &object).unwrap();
    }
    spec["template"]["spec"]["containers"][0]["env"].as_array_mut().unwrap().push(json!({ "name": "A", "value": "a" }));
    let tried = || send(cluster(), "PATCH", &format!("{}?dryRun=All", system.path), &json!({ "spec": spec }));
    wait_until("the policy holds", || tried().is_err());
    let project = project(&web(&system.namespace, r#"env = { NEW = sensitive("canary-ours") }"#));
    looks(&project);
    let said = run(&project, "apply -auto-approve", 3);
    assert!(said.contains("*** *** *** ***"), "{said}");
    assert_clean(&project, &system);
}

#[test]
fn a_password_among_the_options_of_a_share_is_not_copied() {
    skip_unless!(missing());
    let (classes, options) =
        ("/apis/storage.k8s.io/v1/storageclasses", json!(["cache=none", "password=canary", "uid=1"]));
    let class = json!({ "metadata": { "name": "login" }, "provisioner": "smb.csi.k8s.io", "mountOptions": options });
    send(cluster(), "POST", classes, &class).unwrap();
    let project = project(
        "tune {\n  name = \"login\"\n}\nprovider \"kubernetes\" {}\nresource \"smb_volume\" \"a\" {\n  storage_class = \"login\"\n  \
         mount_options = { cache = \"strict\" }\n}\n",
    );
    let stored = || get(cluster(), &format!("{classes}/login")).unwrap();
    run(&project, "apply -auto-approve", 0);
    looks(&project);
    assert_no_canary("an annotation", &stored()["metadata"].to_string());
    assert_files_clean(&project);
    run(&project, "destroy -auto-approve", 0);
    assert_eq!(stored()["mountOptions"], options);
}
