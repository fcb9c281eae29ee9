//! Comments as commands see them: what is said of which configuration, and what happens where it may not be written.

mod place;

use std::convert::Infallible;
use std::time::Duration;

use clap::Args;
use serde::{Deserialize, Serialize};
use serde_json::Value as Json;
use tune_core::secret::masked_forms;
use tune_core::text;
use tune_forge::ci::{Job, PullRequest};
use tune_forge::marker::Key;
use tune_forge::message::{Frame, Message};
use tune_forge::{Forge, ForgeError, Outcome, Place, Repository, Target, summary};

pub(crate) use self::place::job;
use crate::args::{Global, parse_duration};
use crate::exit::Failure;
use crate::identity;
use crate::project::Project;
use crate::render::diagnostic::{self, Notice};
use crate::render::markdown::Comment;
use crate::session;
use crate::signals::Signals;
use crate::terminal;
use place::Destination;

/// How long a forge may keep `-comment` of another command waiting.
const PATIENCE: Duration = Duration::from_mins(5);

/// How a comment is written.
#[derive(Debug, Clone, Args)]
pub(crate) struct CommentOptions {
    /// The page of the pull request, as a browser shows it. Without it the environment of the job tells, or the commit.
    #[arg(long, value_name = "URL")]
    to: Option<String>,

    /// Keeps one issue of the repository instead: open for as long as there is something to do.
    #[arg(long)]
    issue: bool,

    /// Prints what would be sent, and where; sends nothing.
    #[arg(long)]
    pub(crate) dry_run: bool,

    /// Gives up after this time, however long the forge wants to be left alone.
    #[arg(long, value_name = "TIME", default_value = "5m", value_parser = parse_duration)]
    timeout: Duration,
}

/// What is said of one configuration. A saved plan carries it.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Announcement {
    name: Option<String>,
    folder: String,
    comment: Comment,
}

/// Who writes comments, and where.
#[derive(Debug)]
pub(crate) struct Writer {
    options: CommentOptions,
    job: Job,
    destination: Destination,
    /// Whether the output of the job says the same already.
    is_shown: bool,
}

impl Announcement {
    /// Returns what there is to say of a configuration.
    pub(crate) fn new(project: &Project, comment: Comment) -> Self {
        let name = project.configuration.name.clone();
        Self { name, folder: identity::place(&project.path), comment }
    }

    /// Returns why there is nothing else to say. The configuration may be what could not be read, so its name is not known.
    pub(crate) fn of_failure(global: &Global, headline: &str, notices: &[Notice]) -> Self {
        let notices: Vec<Notice> = notices.iter().map(harmless).collect();
        Self { name: None, folder: identity::place(&global.chdir), comment: Comment::of_failure(headline, &notices) }
    }

    /// Returns the same as it is kept in a saved plan.
    pub(crate) fn to_json(&self) -> Result<Json, Failure> {
        Ok(serde_json::to_value(self).map_err(std::io::Error::from)?)
    }

    /// Returns what a person calls the configuration; empty where it is the only one of a repository.
    fn called(&self) -> &str {
        self.name.as_deref().unwrap_or(&self.folder)
    }

    /// Returns the text, and all of what is sent.
    fn message(&self, job: &Job, is_issue: bool) -> (String, Message) {
        let key = Key { name: self.name.clone(), folder: self.folder.clone() };
        let frame = Frame::new(key, job);
        // Byte for byte, so it still fits.
        let text = masked_forms(&self.comment.text(self.called(), frame.room()));
        let message = frame.around(&text, !is_issue || self.comment.has_work());
        (text, message)
    }

    fn target(&self, pull_request: Option<&PullRequest>) -> Target {
        let title = || match self.called() {
            "" => "tune: the systems differ from their configuration".to_owned(),
            name => format!("tune: {} differs from its configuration", text::visible(name, 100)),
        };
        pull_request.cloned().map_or_else(|| Target::Issue(title()), Target::PullRequest)
    }
}

/// Returns a notice without passwords. Once a text is cut, it cannot be seen where one ends.
fn harmless(notice: &Notice) -> Notice {
    let mut notice = notice.clone();
    let labels = notice.places.iter_mut().map(|place| &mut place.label);
    for text in notice.causes.iter_mut().chain(&mut notice.help).chain(labels).chain([&mut notice.message]) {
        *text = masked_forms(text);
    }
    notice
}

/// Returns what would be sent, and where. Nobody needs a forge or a token to read it.
pub(crate) fn preview(options: &CommentOptions, announcement: &Announcement) -> Result<String, Failure> {
    let (job, variables) = place::job();
    let (_, message) = announcement.message(&job, options.issue);
    let Some(destination) = Destination::find(options, &job, &variables)? else {
        let where_to = "Would write this; nothing here tells where, which is what `-to=URL` is for";
        return Ok(format!("{where_to}:\n\n{}", message.body));
    };
    let place = match announcement.target(destination.pull_request.as_ref()) {
        Target::PullRequest(PullRequest::Number(number)) => format!("on pull request {number}"),
        Target::PullRequest(PullRequest::OfCommit(commit)) => format!("on the pull request of commit {commit}"),
        Target::Issue(title) if message.is_news => format!("as the issue \"{title}\""),
        Target::Issue(title) => format!("in the issue \"{title}\" and close it, if there is one"),
    };
    let Repository { api, path, .. } = &destination.repository;
    // In a job of GitLab a project is a number.
    let project = if path.contains('/') { "" } else { "project " };
    let line = text::visible(&format!("Would write this {place} of {project}{path}, through {api}"), 1000);
    let token =
        if destination.token.is_some() { String::new() } else { format!(" But {}.", destination.without_token()) };
    Ok(format!("{line}.{token}\n\n{}", message.body))
}

/// Writes why a command has ended before there was anything else to say, where somebody writes at all. Returns the failure.
pub(crate) fn failed(writer: Option<&Writer>, global: &Global, headline: &str, failure: Failure) -> Failure {
    let Some(writer) = writer else { return failure };
    let announcement = Announcement::of_failure(global, headline, &failure.notices);
    let Err(failure) = session::block_on::<Infallible>(async {
        writer.write_after(&announcement).await;
        Err(failure)
    });
    failure
}

impl Writer {
    /// Finds out where to write, before anything else is done.
    pub(crate) fn new(options: CommentOptions) -> Result<Self, Failure> {
        let (job, variables) = place::job();
        let destination = Destination::find(&options, &job, &variables)?;
        let destination = destination.ok_or_else(|| place::nowhere("it is not known where to write the comment"))?;
        Ok(Self { options, job, destination, is_shown: false })
    }

    /// Returns who does what `-comment` of another command asks for; its value may be a page.
    pub(crate) fn beside(page: Option<&str>) -> Result<Option<Self>, Failure> {
        let options = |page: &str| {
            let to = Some(page.to_owned()).filter(|page| !page.is_empty());
            CommentOptions { to, issue: false, dry_run: false, timeout: PATIENCE }
        };
        let writer = page.map(|page| Self::new(options(page))).transpose()?;
        Ok(writer.map(|writer| Self { is_shown: true, ..writer }))
    }

    /// Writes what is to be said, unless it stands there already or a newer run has said more. Where that is not allowed the
    /// job's summary gets it, and nothing has failed.
    pub(crate) async fn write(&self, announcement: &Announcement) -> Result<(), Failure> {
        let (text, message) = announcement.message(&self.job, self.options.issue);
        let Some(token) = self.destination.token.clone() else {
            return self.fall_back(&text, &self.destination.without_token(), None);
        };
        let target = announcement.target(self.destination.pull_request.as_ref());
        let place = Place { repository: self.destination.repository.clone(), target, token };
        let mut signals = Signals::listen()?;
        let written = tokio::select! {
            written = tune_forge::keep(&place, &message, self.options.timeout) => written,
            () = signals.next() => {
                let message = format!("interrupted; the {} may be missing, or older than this", self.noun());
                return Err(Failure::new(Notice::error(message)));
            }
        };
        match written {
            Ok(outcome) => {
                terminal::complain(&self.said(&outcome));
                Ok(())
            }
            Err(error) => match self.destination.missing(&error) {
                Some(why) => self.fall_back(&text, &why, Some(&error)),
                None => Err(self.failed(&text, &error)),
            },
        }
    }

    /// Writes as [`Self::write`] does after something that counts for more: a comment that fails changes nothing about how
    /// that ended.
    pub(crate) async fn write_after(&self, announcement: &Announcement) {
        if let Err(failure) = self.write(announcement).await {
            terminal::complain(&diagnostic::text(&failure.notices, terminal::width()));
        }
    }

    fn noun(&self) -> &'static str {
        if self.options.issue { "issue" } else { "comment" }
    }

    fn said(&self, outcome: &Outcome) -> String {
        let noun = self.noun();
        let (said, page) = match outcome {
            Outcome::Written(page) => (format!("Wrote the {noun}"), page),
            Outcome::Stands(page) => (format!("The {noun} says so already"), page),
            Outcome::Outrun(page) => (format!("A newer run has written the {noun}, which stays as it is"), page),
            Outcome::Silent => (format!("There is nothing to say, and no {noun}"), &None),
        };
        let page = page.as_ref().map(|page| format!(": {}", text::visible(page, 500))).unwrap_or_default();
        format!("{said}{page}\n")
    }

    /// Keeps the text where people find it, and says why it is there. Nothing has failed.
    fn fall_back(&self, text: &str, why: &str, error: Option<&ForgeError>) -> Result<(), Failure> {
        let noun = self.noun();
        let place = self.keep_aside(text, &format!("No {noun} was written, because {why}."))?;
        let notice = Notice::warning(format!("no {noun} was written, because {why}"));
        let causes = error.map(ToString::to_string).filter(|cause| cause != why).into_iter().collect();
        let notice = Notice { causes, code: Some(error.map_or(tune_forge::NOT_ALLOWED, ForgeError::code)), ..notice };
        terminal::complain(&diagnostic::text(&[notice.help(place)], terminal::width()));
        Ok(())
    }

    fn failed(&self, text: &str, error: &ForgeError) -> Failure {
        let noun = self.noun();
        let kept = self.keep_aside(text, &format!("No {noun} was written: the forge could not be used."));
        let notice = Notice::error(format!("the {noun} could not be written"));
        let help = match error {
            ForgeError::Refused { status: 404, .. } => "look at the address, and whether the token may see it",
            ForgeError::Elsewhere { .. } => "give the address that it sends to",
            ForgeError::Unreachable { reason, .. } if reason.contains("certificate") => {
                "`SSL_CERT_FILE` can name a file with the authorities to trust"
            }
            // So Gitea and Forgejo answer for a pull request that is not there.
            ForgeError::Refused { status: 500, .. } if self.destination.repository.forge == Forge::Gitea => {
                "look at the number of the pull request; if it is right, run the job again"
            }
            _ => "run the job again; what stands there may be older than this",
        };
        let help = kept.map_or_else(|_| help.to_owned(), |place| format!("{help}; {place}"));
        Failure::new(Notice { causes: vec![error.to_string()], code: Some(error.code()), ..notice }.help(help))
    }

    /// Writes a text to the job's summary, or else to the output, and returns where it is.
    fn keep_aside(&self, text: &str, why: &str) -> Result<&'static str, Failure> {
        let text = format!("{text}\n{why}\n\n");
        let is_kept = self.job.summary.as_ref().is_some_and(|path| summary::append(path, &text).is_ok());
        // Most servers that speak as Gitea does take a summary and show it to nobody.
        let is_read = is_kept && self.destination.repository.forge != Forge::Gitea;
        if !is_read && !self.is_shown {
            terminal::print(&text)?;
        }
        Ok(match (is_read, is_kept) {
            (true, _) => "the text is in the summary of the job",
            (false, true) => "the text is in the output of the job, and in its summary where the server shows one",
            (false, false) => "the text is in the output of the job",
        })
    }
}
