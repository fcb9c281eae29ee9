//! Secrets are set, changed and restored on every system, and a canary in each is found nowhere else.

mod keys;
mod kubernetes;
mod talos;

use std::process::Stdio;

use crate::kubernetes::wait_until;
use crate::support::Project;
use crate::systems::{System, on_every_system};

/// A part of every secret here, and how it looks in base64, wherever it begins.
const CANARY: [&str; 4] = ["canary", "Y2FuYXJ5", "NhbmFye", "jYW5hcn"];
pub(crate) const KEY: &str = "the key of the team";
const ACCEPT: &str = "lifecycle {\n    accept = [\"secret\"]\n  }";

#[track_caller]
fn assert_no_canary(place: &str, text: &str) {
    assert!(!CANARY.iter().any(|canary| text.contains(canary)), "{place} tells a secret:\n{}", text.replace('\0', ""));
}

/// Runs a command that tells no secret, and returns its words.
#[track_caller]
pub(crate) fn run(project: &Project, command: &str, code: i32) -> String {
    said(project, &command.split(' ').collect::<Vec<_>>(), code)
}

#[track_caller]
fn said(project: &Project, arguments: &[&str], code: i32) -> String {
    let said = project.run(arguments).code(code);
    let text = said.stdout + &said.stderr;
    assert_no_canary(&arguments.join(" "), &text);
    text.split_whitespace().filter(|word| *word != "│").collect::<Vec<_>>().join(" ")
}

/// Runs everything that only looks.
#[track_caller]
pub(crate) fn looks(project: &Project) {
    let plans =
        ["plan -out=saved -record=recorded", "plan -destroy -json", "show -json saved", "comment -dry-run saved"];
    for command in plans.into_iter().chain(["show", "state export", "history"]) {
        run(project, command, 0);
    }
}

/// Fails if a file that `tune` wrote has a secret.
#[track_caller]
fn assert_files_clean(project: &Project) {
    for (path, bytes) in project.listing().into_iter().filter(|(path, _)| !path.ends_with("main.tune.hcl")) {
        assert_no_canary(&path.to_string_lossy(), &String::from_utf8_lossy(&bytes.unwrap_or_default()));
    }
}

/// The same for what it keeps on the system, too.
#[track_caller]
pub(crate) fn assert_clean(project: &Project, system: &dyn System) {
    assert_files_clean(project);
    assert_no_canary(system.name(), &system.traces());
}

/// A checkout that wants a secret which nothing but its mark tells from a setting.
fn wanting(system: &dyn System, value: &str) -> Project {
    let key = if system.needs_key() { KEY } else { "" };
    system.project("var.it", ACCEPT).variable("TUNE_VAR_it", value).variable("TUNE_KEY", key)
}

fn a_secret_is_set_changed_and_restored(system: &dyn System) {
    system.set("canary-first");
    let mut project = wanting(system, "");
    for value in ["canary-ours", "canary-next"] {
        project = project.variable("TUNE_VAR_it", value);
        looks(&project);
        assert!(run(&project, "apply -auto-approve", 0).contains("(sensitive) -> (sensitive)"));
        assert_eq!(system.value(), value);
        assert_clean(&project, system);
    }
    run(&project, "plan -detailed-exitcode", 0);
    system.set("canary-rotated");
    assert!(run(&project, "plan -detailed-exitcode", 2).contains("changed by somebody else"));
    looks(&project);
    run(&project, "apply saved", 0);
    // The state has lost its key, and another checkout knows not even that this is a secret.
    std::fs::remove_file(project.path().join(".tune/key")).unwrap();
    assert!(run(&project, "plan -destroy", 0).contains("(sensitive) -> (sensitive)"));
    let other = system.project("\"x\"", "").variable("TUNE_KEY", if system.needs_key() { KEY } else { "" });
    run(&other, "destroy -auto-approve", 0);
    assert_eq!((system.value().as_str(), system.traces().as_str()), ("canary-first", ""));
    assert_files_clean(&other);
}

fn a_kill_tells_and_loses_nothing(system: &dyn System) {
    system.set("canary-first");
    let project = wanting(system, "canary-ours");
    let mut command = project.command();
    let mut child =
        command.args(["apply", "-auto-approve"]).stdin(Stdio::null()).stdout(Stdio::null()).spawn().unwrap();
    wait_until("the original is kept", || !system.ledger().is_empty());
    child.kill().and_then(|()| child.wait()).unwrap();
    assert_clean(&project, system);
    let project = project.variable("TUNE_VAR_it", "another");
    run(&project, "destroy -auto-approve", 0);
    assert_eq!((system.value().as_str(), system.traces().as_str()), ("canary-first", ""));
    assert_files_clean(&project);
}

fn a_login_in_an_address_is_a_secret(system: &dyn System) {
    system.set("https://u:canary-first@a.example/");
    let written = system.project("\"postgres://u:canary-ours@db/x\"", "");
    for command in ["validate", "validate -json", "apply -auto-approve"] {
        assert!(run(&written, command, 1).contains("may hold a secret"));
    }
    let project = system.project("\"plain\"", "").variable("TUNE_KEY", KEY);
    let said = run(&project, "plan", i32::from(system.is_read_by_others()));
    assert!(said.contains("(sensitive) -> plain"), "{said}");
    assert_eq!(said.contains("cannot be restored without the key"), system.is_read_by_others(), "{said}");
    let keyless = system.project("\"plain\"", ACCEPT);
    let said = run(&keyless, "plan -record=recorded", i32::from(system.needs_key()));
    assert_eq!(said.contains("TUNE_KEY"), system.needs_key(), "{said}");
    assert_files_clean(&keyless);
}

on_every_system!(
    a_secret_is_set_changed_and_restored,
    a_kill_tells_and_loses_nothing,
    a_login_in_an_address_is_a_secret
);

#[test]
fn a_refused_password_is_not_in_the_code_frame() {
    let volume = "provider \"kubernetes\" {}\nresource \"smb_volume\" \"a\" {\n  volume = \"a\"";
    let mount = "host \"a\" {\n  address = \"a\"\n}\nresource \"smb_mount\" \"a\" {\n  host = host.a\n  path = \"/a\"";
    let long = format!("mount_options = {{ password = \"{}\", cach = 1 }}", "canary".repeat(40));
    for (resource, line) in [
        (volume, "mount_options = { password = \"canary\" }"),
        (volume, "password = \"canary\""),
        (volume, "password = \"canary"),
        (volume, &long),
        (mount, "options = [\"user=me\", \"password=canary\"]"),
        (mount, "options = [\"user=me%canary\"]"),
        (mount, "options = []\n  credentials = { username = \"me\", password = \"canary\" }"),
    ] {
        assert!(run(&Project::new(&format!("{resource}\n  {line}\n}}\n")), "validate", 1).contains("***"), "{line}");
    }
}

#[test]
fn git_takes_nothing_of_the_state() {
    let project = Project::new("").file(".tune/outputs.json", "{}");
    run(&project, "state init", 0);
    let mut git = std::process::Command::new("sh");
    let added =
        git.args(["-c", "git init -q && git add -A && git ls-files"]).current_dir(project.path()).output().unwrap();
    assert_eq!(String::from_utf8_lossy(&added.stdout), "main.tune.hcl\n");
}
