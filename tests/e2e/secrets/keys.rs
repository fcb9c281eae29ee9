//! The user's key, and the programs that give secrets.

use std::process::Command;

use tune_testkit::skip_unless;

use super::{KEY, run, said, wanting};
use crate::support::Project;
use crate::systems::{System as _, talos};

const OTHER: &str = "the key of somebody else";
/// Tells how long the value is, and that it is a secret although nothing here says so.
const LENGTH: &str =
    "variable \"it\" {}\noutput \"it\" {\n  value = \"${nonsensitive(length(var.it))} ${issensitive(var.it)}\"\n}\n";

fn files_with(project: &Project, word: &str) -> usize {
    project.listing().into_values().flatten().filter(|bytes| String::from_utf8_lossy(bytes).contains(word)).count()
}

#[test]
fn a_key_is_given_changed_missed_and_taken_away() {
    let system = talos("").unwrap();
    system.set("canary-first");
    let project = wanting(&system, "canary-ours");
    run(&project, "apply -auto-approve", 0);
    assert!(files_with(&project, "Referer") > 2);

    let project = project.variable("TUNE_KEY", KEY);
    run(&project, "apply -auto-approve", 0);
    run(&project, "plan -destroy -out=saved", 0);
    assert_eq!(files_with(&project, "Referer"), 1, "only the configuration can be read");

    let mut project = project;
    for (key, why) in [("", "no key is given"), (OTHER, "another key")] {
        project = project.variable("TUNE_KEY", key);
        for command in ["show", "show saved", "destroy -auto-approve", "state import -from-hosts"] {
            assert!(run(&project, command, 1).contains(why));
        }
        // Without the state, nothing is put back and nothing is lost.
        let stranger = wanting(&system, "canary-ours").variable("TUNE_KEY", key);
        assert!(run(&stranger, "destroy -auto-approve", 5).contains("no key here opens"));
        run(&stranger, "apply -auto-approve", 0);
    }

    let project = project.variable("TUNE_OLD_KEY", KEY);
    run(&project, "apply -auto-approve", 0);
    let project = project.variable("TUNE_KEY", "").variable("TUNE_OLD_KEY", OTHER);
    run(&project, "apply -auto-approve", 0);
    run(&project.variable("TUNE_OLD_KEY", ""), "destroy -auto-approve", 0);
    assert_eq!(system.value(), "canary-first");
}

#[test]
fn a_command_gives_a_value_or_is_told_why_not() {
    for (command, code, words) in [
        ("echo canary", 0, "6 true"),
        ("printf 'canary\\nb\\n\\n'", 0, "9 true"),
        ("echo 'WARNING: old' >&2; echo canary", 0, "6 true"),
        ("yes canary | head -c 100000", 0, "100000 true"),
        ("echo '[WARN] old'; echo canary", 1, "a warning before the value"),
        ("printf 'canary\\0'", 1, "NUL"),
        ("true", 1, "printed nothing"),
        ("yes canary", 1, "more than 4 MiB"),
        ("echo canary; echo 'Your passphrase?' >&2; read answer", 1, "Your passphrase?"),
        ("echo canary; sleep 600", 1, "no answer within 1 s"),
    ] {
        let limit = if command.contains("sleep") { "1s" } else { "5m" };
        let project = Project::new(LENGTH).variable("TUNE_SECRET_TIMEOUT", limit);
        let said = said(&project, &["plan", &format!("-var-command=it={command}")], code);
        assert!(said.contains(words), "{command}: {said}");
    }
}

#[test]
fn nothing_is_fetched_for_the_pull_request_of_a_fork() {
    for (head, code) in [("us/infra", 0), ("them/infra", 1)] {
        let event = serde_json::json!({ "pull_request": { "head": { "repo": { "full_name": head } } } });
        let project = Project::new(LENGTH).file("event", event.to_string()).variable("GITHUB_EVENT_PATH", "event");
        let project = project.variable("GITHUB_ACTIONS", "true").variable("GITHUB_REPOSITORY", "us/infra");
        said(&project, &["plan", "-var-command=it=touch asked; echo canary"], code);
        assert_eq!(project.path().join("asked").exists(), code == 0);
    }
}

#[test]
fn sops_and_age_open_values_and_the_key() {
    for program in ["sops", "age"] {
        skip_unless!(Command::new(program).arg("--help").output().map_err(|_| format!("no `{program}`")));
    }
    let project = Project::new(LENGTH);
    let script = r#"age-keygen -o me; age-keygen -o stranger; to=$(age-keygen -y me)
        echo 'it: canary' >a.yaml; echo 'it = "canary"' | tee b.hcl | age -r "$to" -o c.age
        for file in a.yaml b.hcl; do sops --encrypt --age "$to" --in-place $file; done
        head -c 32 /dev/urandom | base64 | age --armor -r "$to" -o tune.key.age"#;
    let made = Command::new("sh").args(["-ec", script]).current_dir(project.path()).output().unwrap();
    assert!(made.status.success(), "{made:?}");
    let project = project.variable("SOPS_AGE_KEY_FILE", "me");
    for file in ["a.yaml", "b.hcl", "c.age"] {
        assert!(run(&project, &format!("apply -auto-approve -var-file={file}"), 0).contains("6 true"));
    }
    assert!(run(&project, "output", 0).contains("6 true"));
    assert_eq!(files_with(&project, "6 true"), 0);
    assert!(run(&project.variable("SOPS_AGE_KEY_FILE", "stranger"), "output", 1).contains("no identity matched"));
}
