//! Where a comment belongs: what the job that we run in tells, or the page that a person gives.

use std::collections::BTreeMap;
use std::fs;

use tune_core::text;
use tune_forge::ci::{self, Job, PullRequest};
use tune_forge::{Forge, ForgeError, Page, Repository, Token};

use super::CommentOptions;
use crate::exit::Failure;
use crate::render::diagnostic::Notice;

/// Where to write, and who does.
#[derive(Debug)]
pub(super) struct Destination {
    pub(super) repository: Repository,
    /// Missing for an issue.
    pub(super) pull_request: Option<PullRequest>,
    pub(super) token: Option<Token>,
    /// Whether a person has typed it, and may have mistyped it.
    is_typed: bool,
}

/// Returns what the job tells that we run in, and what else is in the environment.
pub(crate) fn job() -> (Job, BTreeMap<String, String>) {
    let texts = |(name, value): (std::ffi::OsString, std::ffi::OsString)| {
        Some((name.into_string().ok()?, value.into_string().ok()?))
    };
    let variables: BTreeMap<String, String> = std::env::vars_os().filter_map(texts).collect();
    let event = variables.get(ci::EVENT).and_then(|path| serde_json::from_slice(&fs::read(path).ok()?).ok());
    (Job::read(&variables, &event.unwrap_or_default()), variables)
}

/// Returns the failure where it is not known where to write.
pub(super) fn nowhere(message: impl Into<String>) -> Failure {
    let notice = Notice { code: Some(tune_forge::NOWHERE), ..Notice::error(message) };
    Failure::new(notice.help("give the page of the pull request, as the browser shows it: `https://…/pull/7`"))
}

impl Destination {
    /// Finds out where to write; `None` where nothing tells.
    pub(super) fn find(
        options: &CommentOptions,
        job: &Job,
        variables: &BTreeMap<String, String>,
    ) -> Result<Option<Self>, Failure> {
        let Some(to) = &options.to else {
            let pull_request = job.pull_request.clone().filter(|_| !options.issue);
            let repository = job.repository.clone().filter(|_| options.issue || pull_request.is_some());
            let token = job.token.clone();
            return Ok(repository.map(|repository| Self { repository, pull_request, token, is_typed: false }));
        };
        let is_none_of =
            |what: &str| nowhere(format!("`{}` is no page of {what}", text::visible(&tune_forge::place_of(to), 200)));
        let page = Page::parse(to, job.repository.as_ref()).ok_or_else(|| is_none_of("a repository"))?;
        let number = page.number.filter(|_| !options.issue);
        if number.is_none() && !options.issue {
            return Err(is_none_of("a pull request"));
        }
        // The token of a job is for its own forge.
        let is_own = job.repository.as_ref().is_some_and(|own| own.api.origin() == page.repository.api.origin());
        let token = if is_own { job.token.clone() } else { ci::token(variables, page.repository.forge) };
        let pull_request = number.map(PullRequest::Number);
        Ok(Some(Self { repository: page.repository, pull_request, token, is_typed: true }))
    }

    /// What a token needs to be allowed to write.
    fn permission(&self) -> &'static str {
        match (self.repository.forge, &self.pull_request) {
            (Forge::GitHub, Some(_)) => "pull-requests: write",
            (Forge::GitHub, None) => "issues: write",
            (Forge::GitLab, _) => "api",
            (Forge::Gitea, _) => "write:issue",
        }
    }

    /// Returns why nothing can be written without a token.
    pub(super) fn without_token(&self) -> String {
        let names: Vec<String> =
            ci::token_names(self.repository.forge).iter().map(|name| format!("`{name}`")).collect();
        format!("there is no token in {}; it needs `{}`", names.join(" or "), self.permission())
    }

    /// Returns what is missing where we are not allowed to write; `None` where something is wrong.
    pub(super) fn missing(&self, error: &ForgeError) -> Option<String> {
        let own = [self.permission().to_owned()];
        let needed = |needs: &[String]| {
            let needs = if needs.is_empty() { &own } else { needs };
            needs.iter().map(|name| format!("`{name}`")).collect::<Vec<_>>().join(" or ")
        };
        Some(match error {
            ForgeError::Refused { status: 423, .. } => {
                "the repository is archived, and nobody may write there".to_owned()
            }
            ForgeError::Refused { status: 403, said, needs } => {
                let said = said.to_lowercase();
                if said.contains("archived") {
                    "the repository is archived, and nobody may write there".to_owned()
                } else if said.contains("lock") {
                    "the conversation is locked, and the token lacks write access to the repository".to_owned()
                } else {
                    format!("the token lacks {}", needed(needs))
                }
            }
            ForgeError::Refused { status: 401, needs, .. } => {
                format!("the forge does not take the token; it needs {}", needed(needs))
            }
            ForgeError::BadToken => format!("what stands in the place of the token is none; it needs {}", needed(&[])),
            // What a person has typed and is not there is a mistake. A job knows its own pull request.
            ForgeError::Refused { status: 404, .. } if !self.is_typed => {
                format!("the token may not see the repository; it needs {}", needed(&[]))
            }
            ForgeError::NoPullRequest { commit } => {
                format!("no pull request belongs to commit {}", text::visible(commit, 60))
            }
            _ => return None,
        })
    }
}
