//! The ready-made files for CI: each forge takes them, and every copy that the guide asks for can be made.

use std::fs;
use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpListener;
use std::path::Path;
use std::process::Command;

use tempfile::TempDir;
use tune_testkit::skip_unless;

use crate::comments::wanting;
use crate::secrets::KEY;
use crate::support::{Project, root};

/// A repository that has copied the files for a forge, with the commands of the guide.
fn copied(forge: &str) -> TempDir {
    let guide = fs::read_to_string(root().join("docs/guides/ci.md")).unwrap();
    let section = guide.split(&format!("\n### {forge}\n")).nth(1).unwrap();
    let commands = section.split("```sh\n").nth(1).unwrap().split("```").next().unwrap();
    let repository = tempfile::tempdir().unwrap();
    let copied = Command::new("sh")
        .args(["-euc", &format!("git init -q .\n{commands}")])
        .env("TUNE", root())
        .current_dir(repository.path())
        .status();
    assert!(copied.unwrap().success(), "{commands}");
    repository
}

/// Says that a program is there.
fn found(program: &str) -> Result<(), String> {
    Command::new(program).arg("--help").output().map(drop).map_err(|_| format!("no `{program}`"))
}

#[track_caller]
fn assert_fine(program: &str, arguments: &[&str], folder: &Path) {
    let output = Command::new(program).args(arguments).current_dir(folder).output().unwrap();
    let said = [output.stdout, output.stderr].map(|said| String::from_utf8_lossy(&said).into_owned()).concat();
    assert!(output.status.success(), "{program} {}:\n{said}", arguments.join(" "));
}

#[test]
fn the_files_for_each_forge_are_copied_as_the_guide_says() {
    let files = [
        ("GitHub", [".github/workflows/tune.yml", ".github/actions/tune/action.yml"].as_slice()),
        ("GitLab", &[".gitlab-ci.yml"]),
        ("Forgejo", &[".forgejo/workflows/tune.yml", ".forgejo/actions/tune/action.yml"]),
    ];
    for (forge, files) in files {
        let repository = copied(forge);
        for file in files.iter().chain(&["ci/apply-reviewed"]) {
            assert!(repository.path().join(file).is_file(), "{forge}: no {file}");
        }
    }
}

#[test]
fn github_takes_its_workflow() {
    skip_unless!(found("actionlint"));
    assert_fine("actionlint", &[], copied("GitHub").path());
}

#[test]
fn forgejo_takes_its_workflow() {
    skip_unless!(found("actionlint"));
    // Runners have other labels there.
    let arguments = ["-ignore", "label \"docker\" is unknown", ".forgejo/workflows/tune.yml"];
    assert_fine("actionlint", &arguments, copied("Forgejo").path());
}

#[test]
fn gitlab_takes_its_pipeline() {
    // The program has the published schema in it.
    skip_unless!(found("check-jsonschema"));
    let arguments = ["--builtin-schema", "vendor.gitlab-ci", ".gitlab-ci.yml"];
    assert_fine("check-jsonschema", &arguments, copied("GitLab").path());
}

/// Returns a shell that runs a part of a workflow in a project, which also stands for `/tmp`. It has no forge.
fn steps(file: &str, (from, to): (&str, &str), project: &Project) -> Command {
    let text = fs::read_to_string(root().join("examples/ci").join(file)).unwrap();
    let script =
        text[text.find(from).unwrap()..].split(to).next().unwrap().replace("/tmp/", "./").replace(" -comment", "");
    let tune = Path::new(env!("CARGO_BIN_EXE_tune")).parent().unwrap().display();
    let mut shell = Command::new("sh");
    shell.args(["-ec", &script]).current_dir(project.path()).env_clear().env("PATH", format!("{tune}:/usr/bin:/bin"));
    shell
}

#[test]
fn the_storage_of_gitlab_does_not_get_the_token() {
    skip_unless!(found("curl"));
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let answers = [format!("302 Found\r\nLocation: {url}/storage\r\n\r\n"), "200 OK\r\n\r\nthe plan".to_owned()];
    let server = std::thread::spawn(move || {
        answers.map(|answer| {
            let (mut stream, _) = listener.accept().unwrap();
            let head: String =
                BufReader::new(&stream).lines().map(Result::unwrap).take_while(|it| !it.is_empty()).collect();
            write!(stream, "HTTP/1.0 {answer}").unwrap();
            head.contains("canary")
        })
    });
    let project = Project::empty();
    let mut job = steps("gitlab.yml", ("if ! next=", "apt-get"), &project);
    assert!(job.env("plan", url).env("CI_JOB_TOKEN", "canary").status().unwrap().success());
    assert_eq!(fs::read_to_string(project.path().join("reviewed")).unwrap(), "the plan");
    assert_eq!(server.join().unwrap(), [true, false]);
}

#[test]
fn forgejo_gets_a_sealed_plan_or_none() {
    let project = Project::new(&wanting(7));
    let plan = |key: &str| {
        steps("forgejo.yml", ("test -n \"$TUNE_KEY", "env:"), &project).env("TUNE_KEY", key).output().unwrap();
        fs::read_to_string(project.path().join("reviewed")).ok()
    };
    assert_eq!(plan(""), None);
    assert!(!plan(KEY).unwrap().contains("swappiness"));
    assert!(project.variable("TUNE_KEY", KEY).run(&["show", "reviewed"]).code(0).stdout.contains("swappiness"));
}
