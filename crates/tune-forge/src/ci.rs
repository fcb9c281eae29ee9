//! What the job that we run in tells of itself: the repository, the pull request, the commit, the run. Pure: the variables
//! and the event are given.

use std::collections::BTreeMap;
use std::path::PathBuf;

use reqwest::Url;
use serde_json::Value as Json;

use crate::forge::{Forge, Page, Repository, address};
use crate::marker::Run;
use crate::token::Token;

/// What a job tells. What is missing there, a person has to say.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Job {
    /// The repository that the job runs for; of a fork's pull request the one that it was made for.
    pub repository: Option<Repository>,
    /// The pull request.
    pub pull_request: Option<PullRequest>,
    /// The commit that is planned, and not one that a CI merged for a test.
    pub commit: Option<String>,
    /// The run, to tell older from newer.
    pub run: Option<Run>,
    /// The page of the job.
    pub page: Option<Url>,
    /// The token of the job.
    pub token: Option<Token>,
    /// The file whose text the CI shows on the page of the run.
    pub summary: Option<PathBuf>,
    /// Whether it runs for a pull request from another repository, whose author may be anybody.
    pub is_from_fork: bool,
}

/// Which pull request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum PullRequest {
    /// The one with this number.
    Number(u64),
    /// The one that this commit came in with, or is the newest one of.
    OfCommit(String),
}

/// The token for any forge.
const TOKEN: &str = "TUNE_FORGE_TOKEN";

/// Names the file with the event that started the job.
pub const EVENT: &str = "GITHUB_EVENT_PATH";

/// Variables, where an empty one is as good as none.
struct Variables<'a>(&'a BTreeMap<String, String>);

impl<'a> Variables<'a> {
    fn text(&self, name: &str) -> Option<&'a str> {
        self.0.get(name).map(|value| value.trim()).filter(|value| !value.is_empty())
    }

    fn owned(&self, name: &str) -> Option<String> {
        self.text(name).map(str::to_owned)
    }

    fn number(&self, name: &str) -> Option<u64> {
        self.text(name)?.parse().ok()
    }

    fn address(&self, name: &str) -> Option<Url> {
        address(self.text(name)?)
    }

    /// What is missing counts as the first one.
    fn run(&self, ci: &str, names: &[&str]) -> Option<Run> {
        let numbers: Vec<Option<u64>> = names.iter().map(|name| self.number(name)).collect();
        let number = numbers.iter().map(|number| number.unwrap_or_default()).collect();
        numbers.iter().any(Option::is_some).then(|| Run { ci: ci.to_owned(), number })
    }

    fn token(&self, names: &[&str]) -> Option<Token> {
        std::iter::once(&TOKEN).chain(names).find_map(|name| Token::new(self.text(name)?))
    }
}

/// Returns the variables that hold a token for a forge, the best one first.
pub fn token_names(forge: Forge) -> &'static [&'static str] {
    match forge {
        Forge::GitHub => &["GITHUB_TOKEN", "GH_TOKEN"],
        Forge::GitLab => &["GITLAB_TOKEN"],
        Forge::Gitea => &["FORGEJO_TOKEN", "GITEA_TOKEN"],
    }
}

/// Returns the token that a person has for a forge outside of its own CI.
pub fn token(variables: &BTreeMap<String, String>, forge: Forge) -> Option<Token> {
    Variables(variables).token(token_names(forge))
}

impl Job {
    /// Reads what a CI has set. `event` is what the file [`EVENT`] holds.
    pub fn read(variables: &BTreeMap<String, String>, event: &Json) -> Self {
        let variables = Variables(variables);
        let is = |name: &str| variables.text(name).is_some_and(|value| value != "false");
        // The runners of Gitea and Forgejo say that they are GitHub's too.
        let job = if is("FORGEJO_ACTIONS") || is("GITEA_ACTIONS") || is("GITHUB_ACTIONS") {
            actions(&variables, event)
        } else if is("GITLAB_CI") {
            gitlab(&variables)
        } else if variables.text("CI") == Some("woodpecker") {
            woodpecker(&variables)
        } else if is("DRONE") {
            drone(&variables)
        } else if is("TF_BUILD") {
            azure(&variables)
        } else if is("JENKINS_URL") {
            jenkins(&variables)
        } else {
            Self::default()
        };
        Self { is_from_fork: is_from_fork(&variables, event), ..job }
    }
}

fn is_from_fork(variables: &Variables<'_>, event: &Json) -> bool {
    let differ = |one: &str, other: &str| variables.text(one).is_some_and(|one| Some(one) != variables.text(other));
    // A fork that was deleted since has no name.
    let is_other = |of: &Json, field: &str| {
        of.is_object() && of[field]["full_name"].as_str() != variables.text("GITHUB_REPOSITORY")
    };
    is_other(&event["pull_request"]["head"], "repo")
        || is_other(&event["workflow_run"], "head_repository")
        || differ("CI_MERGE_REQUEST_SOURCE_PROJECT_ID", "CI_MERGE_REQUEST_PROJECT_ID")
        || variables.text("SYSTEM_PULLREQUEST_ISFORK") == Some("True")
        || variables.text("CHANGE_FORK").is_some()
}

fn actions(variables: &Variables<'_>, event: &Json) -> Job {
    let api = variables.address("GITHUB_API_URL");
    let says_gitea = ["FORGEJO_ACTIONS", "GITEA_ACTIONS"].iter().any(|name| variables.text(name).is_some());
    let forge = if says_gitea || api.as_ref().is_some_and(|api| api.path().trim_end_matches('/').ends_with("/api/v1")) {
        Forge::Gitea
    } else {
        Forge::GitHub
    };
    let server = variables.address("GITHUB_SERVER_URL");
    let api = api.or_else(|| Some(forge.api(server.as_ref()?)));
    let repository = api.zip(variables.owned("GITHUB_REPOSITORY"));
    let repository = repository.map(|(api, path)| Repository { forge, api, path });
    // This one goes on where another run, perhaps of a fork, has ended, and speaks for that.
    let earlier = &event["workflow_run"];
    let ci = if forge == Forge::Gitea { "gitea" } else { "github" };
    let run = match earlier["id"].as_u64() {
        Some(id) => {
            let number = |name: &str| earlier[name].as_u64().unwrap_or_default();
            Some(Run { ci: ci.to_owned(), number: vec![id, number("run_number"), number("run_attempt")] })
        }
        None => variables.run(ci, &["GITHUB_RUN_ID", "GITHUB_RUN_NUMBER", "GITHUB_RUN_ATTEMPT"]),
    };
    let page = earlier["html_url"].as_str().and_then(address).or_else(|| {
        let name = if forge == Forge::Gitea { "GITHUB_RUN_NUMBER" } else { "GITHUB_RUN_ID" };
        let run = variables.number(name)?;
        let server = server.as_ref()?.as_str().trim_end_matches('/');
        let repository = &repository.as_ref()?.path;
        address(&format!("{server}/{repository}/actions/runs/{run}"))
    });
    // A comment on a pull request is an event of the default branch: what was checked out since is not told.
    let is_comment = event["comment"].is_object();
    let commits = [&event["pull_request"]["head"]["sha"], &earlier["head_sha"]];
    let commit = commits.into_iter().find_map(|commit| commit.as_str().map(str::to_owned));
    let commit = commit.or_else(|| variables.owned("GITHUB_SHA").filter(|_| !is_comment));
    let mut tokens = token_names(forge).to_vec();
    tokens.extend(["GITHUB_TOKEN"].iter().filter(|_| forge == Forge::Gitea));
    let pull_request = number_in(event).or_else(|| {
        let (_, after) = variables.text("GITHUB_REF")?.split_once("refs/pull/")?;
        after.split('/').next()?.parse().ok()
    });
    Job {
        is_from_fork: false,
        repository,
        pull_request: pull_request.map(PullRequest::Number).or_else(|| commit.clone().map(PullRequest::OfCommit)),
        commit,
        run,
        page,
        token: variables.token(&tokens),
        summary: variables.text("GITHUB_STEP_SUMMARY").map(PathBuf::from),
    }
}

/// The number of the pull request that an event is about.
fn number_in(event: &Json) -> Option<u64> {
    let pull_request = &event["pull_request"];
    if pull_request.is_object() {
        return pull_request["number"].as_u64().or_else(|| event["number"].as_u64());
    }
    if event["issue"]["pull_request"].is_object() {
        return event["issue"]["number"].as_u64();
    }
    // `refs/heads/gh-readonly-queue/main/pr-104-6dcb09b…`
    let in_queue = |head: &str| head.rsplit_once("/pr-")?.1.split('-').next()?.parse().ok();
    let queued = event["merge_group"]["head_ref"].as_str().and_then(in_queue);
    queued.or_else(|| event["workflow_run"]["pull_requests"][0]["number"].as_u64())
}

fn gitlab(variables: &Variables<'_>) -> Job {
    let commits = ["CI_MERGE_REQUEST_SOURCE_BRANCH_SHA", "CI_COMMIT_SHA"];
    let commit = commits.into_iter().find_map(|name| variables.owned(name));
    let request = variables.owned("CI_MERGE_REQUEST_PROJECT_ID").zip(variables.number("CI_MERGE_REQUEST_IID"));
    // A pipeline of a branch names up to four, as `group/project!333`.
    let open = || {
        let first = variables.text("CI_OPEN_MERGE_REQUESTS")?.split(',').next()?;
        let (project, number) = first.rsplit_once('!')?;
        Some((project.to_owned(), number.parse().ok()?))
    };
    let (project, number) = match request.or_else(open) {
        Some((project, number)) => (Some(project), Some(number)),
        None => (variables.owned("CI_PROJECT_ID"), None),
    };
    let repository = variables.address("CI_API_V4_URL").zip(project);
    Job {
        is_from_fork: false,
        repository: repository.map(|(api, path)| Repository { forge: Forge::GitLab, api, path }),
        pull_request: number.map(PullRequest::Number).or_else(|| commit.clone().map(PullRequest::OfCommit)),
        commit,
        run: variables.run("gitlab", &["CI_PIPELINE_ID", "CI_JOB_ID"]),
        page: variables.address("CI_JOB_URL"),
        // The token that every job has can read notes and cannot write them.
        token: variables.token(token_names(Forge::GitLab)),
        summary: None,
    }
}

fn woodpecker(variables: &Variables<'_>) -> Job {
    let forge = match variables.text("CI_FORGE_TYPE") {
        Some("github") => Some(Forge::GitHub),
        Some("gitlab") => Some(Forge::GitLab),
        Some("gitea" | "forgejo") => Some(Forge::Gitea),
        _ => None,
    };
    let place = forge.zip(variables.address("CI_FORGE_URL")).zip(variables.owned("CI_REPO"));
    let repository = place.map(|((forge, home), path)| Repository { forge, api: forge.api(&home), path });
    let mut run = variables.run("woodpecker", &["CI_PIPELINE_NUMBER"]);
    // What is started again gets a new number, and is as old as the first one.
    if let (Some(run), Some(first)) = (&mut run, variables.number("CI_PIPELINE_PARENT").filter(|first| *first > 0)) {
        run.number.insert(0, first);
    }
    common(variables, repository, run, ["CI_COMMIT_PULL_REQUEST", "CI_COMMIT_SHA", "CI_PIPELINE_URL"])
}

fn drone(variables: &Variables<'_>) -> Job {
    let repository = variables.text("DRONE_REPO_LINK").and_then(|link| Page::parse(link, None));
    let run = variables.run("drone", &["DRONE_BUILD_NUMBER"]);
    let names = ["DRONE_PULL_REQUEST", "DRONE_COMMIT_SHA", "DRONE_BUILD_LINK"];
    common(variables, repository.map(|page| page.repository), run, names)
}

fn azure(variables: &Variables<'_>) -> Job {
    // Azure's own repositories speak another language.
    let is_github = variables.text("BUILD_REPOSITORY_PROVIDER") == Some("GitHub");
    let link = variables.text("BUILD_REPOSITORY_URI").filter(|_| is_github).and_then(|link| Page::parse(link, None));
    let run = variables.run("azure", &["BUILD_BUILDID"]);
    // Of a pull request the other one is merged for a test.
    let commits = ["SYSTEM_PULLREQUEST_SOURCECOMMITID", "BUILD_SOURCEVERSION"];
    let commit = commits.into_iter().find(|name| variables.text(name).is_some()).unwrap_or_default();
    common(variables, link.map(|page| page.repository), run, ["SYSTEM_PULLREQUEST_PULLREQUESTNUMBER", commit, ""])
}

fn jenkins(variables: &Variables<'_>) -> Job {
    let change = variables.text("CHANGE_URL").and_then(|link| Page::parse(link, None));
    let run = variables.run("jenkins", &["BUILD_NUMBER"]);
    common(variables, change.map(|page| page.repository), run, ["CHANGE_ID", "GIT_COMMIT", "BUILD_URL"])
}

/// Reads the number, the commit and the page of a job whose CI belongs to no forge.
fn common(
    variables: &Variables<'_>,
    repository: Option<Repository>,
    run: Option<Run>,
    [number, commit, page]: [&str; 3],
) -> Job {
    let commit = variables.owned(commit);
    let number = variables.number(number).map(PullRequest::Number);
    Job {
        is_from_fork: false,
        pull_request: number.or_else(|| commit.clone().map(PullRequest::OfCommit)),
        commit,
        run,
        page: variables.address(page),
        token: repository.as_ref().and_then(|repository| variables.token(token_names(repository.forge))),
        repository,
        summary: None,
    }
}

#[cfg(test)]
mod tests;
