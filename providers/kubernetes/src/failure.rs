//! What went wrong with a request, in the words of the API server.

use std::error::Error;
use std::io::ErrorKind;

use kube::client::AuthError;
use tune_api::Meaning;
use tune_core::problem::Code;
use tune_core::secret::{KnownSecrets, redacted};
use tune_core::text::visible;

use crate::codes::{NO_ANSWER, NO_KUBECONFIG, NOT_ALLOWED, REFUSED, UNVERIFIED};

/// What the API server says of a JSON Patch that does not fit the object.
const DOES_NOT_FIT: &str = "the server rejected our request due to an error in our request";

/// A request that came to nothing.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Failure {
    /// The kubeconfig, or the login that it describes, cannot be used.
    Login(String),
    /// The kubeconfig switches the check of the certificate off.
    Unverified,
    /// The API server answered with a status.
    Status { code: u16, message: String },
    /// No connection came about.
    Unreached(String),
    /// The connection ended before the answer was complete.
    Lost(String),
}

impl From<kube::Error> for Failure {
    fn from(error: kube::Error) -> Self {
        match error {
            kube::Error::Api(status) => Self::Status { code: status.code, message: status.message },
            kube::Error::Auth(error) => Self::Login(login(&error)),
            error => Self::of_connection(&error),
        }
    }
}

impl From<std::io::Error> for Failure {
    fn from(error: std::io::Error) -> Self {
        Self::of_connection(&error)
    }
}

impl Failure {
    /// Returns it without the secrets of an object. The server and its webhooks quote what they refuse.
    pub(crate) fn about(mut self, object: &serde_json::Value) -> Self {
        if let Self::Status { message, .. } = &mut self {
            *message = KnownSecrets::in_json(object).removed_from(message);
        }
        self
    }

    fn of_connection(error: &(dyn Error + 'static)) -> Self {
        let mut next = Some(error);
        while let Some(cause) = next {
            if cause.is::<rustls::Error>() {
                return Self::Login(chain(error));
            }
            let kind = cause.downcast_ref::<std::io::Error>().map(std::io::Error::kind);
            let never_arrived = [
                ErrorKind::ConnectionRefused,
                ErrorKind::HostUnreachable,
                ErrorKind::NetworkUnreachable,
                ErrorKind::AddrNotAvailable,
            ];
            // A name without an address has no kind of its own.
            let is_unknown = cause.to_string().starts_with("failed to lookup address");
            if is_unknown || kind.is_some_and(|kind| never_arrived.contains(&kind)) {
                return Self::Unreached(chain(error));
            }
            next = match cause.downcast_ref::<std::io::Error>() {
                Some(io) => io.get_ref().map(|inner| inner as &(dyn Error + 'static)).or_else(|| cause.source()),
                None => cause.source(),
            };
        }
        Self::Lost(chain(error))
    }
}

/// Returns why the login that a kubeconfig describes does not come about. What its program prints may be a token.
fn login(error: &AuthError) -> String {
    match error {
        AuthError::AuthExecRun { out, .. } => {
            format!("its program ended with {}: {}", out.status, String::from_utf8_lossy(&out.stderr).trim())
        }
        AuthError::AuthExecParse(_) | AuthError::ParseTokenKey(_) => "its program printed no credential".to_owned(),
        error => error.to_string(),
    }
}

/// Returns the last cause of an error: those before it name the layers of a library.
fn chain(error: &(dyn Error + 'static)) -> String {
    let mut last = error;
    while let Some(cause) = last.source() {
        last = cause;
    }
    last.to_string()
}

impl tune_api::Failure for Failure {
    fn meaning(&self) -> Meaning {
        match self {
            Self::Login(_) | Self::Unverified => Meaning::Refused,
            Self::Unreached(_) => Meaning::NotSent,
            Self::Lost(_) => Meaning::Lost,
            Self::Status { code, message } => match code {
                404 => Meaning::Gone,
                409 => Meaning::Outdated,
                // A patch is made of the object that was read. If it does not fit, that object has changed.
                422 if message == DOES_NOT_FIT => Meaning::Outdated,
                401 | 403 => Meaning::Forbidden,
                // 410: a long list has changed too much while it was read.
                410 | 429 => Meaning::NotSent,
                500.. => Meaning::Lost,
                _ => Meaning::Refused,
            },
        }
    }

    fn text(&self) -> String {
        match self {
            Self::Login(why) => format!("the login cannot be used: {}", visible(why, 300)),
            Self::Unverified => "the kubeconfig does not check the certificate of the API server".to_owned(),
            Self::Status { code: 401, .. } => "the API server does not know the user".to_owned(),
            Self::Status { message, .. } => visible(&redacted(message.trim_end_matches('.')), 500),
            Self::Unreached(why) => format!("the API server cannot be reached: {}", visible(why, 300)),
            Self::Lost(why) => format!("the API server gave no answer: {}", visible(why, 300)),
        }
    }

    fn words(&self, api: &str) -> (Code, String, Option<String>) {
        let (code, help) = match self {
            Self::Login(_) => (NO_KUBECONFIG, Some("try the same file with `kubectl version`".to_owned())),
            Self::Unverified => (
                UNVERIFIED,
                Some("put `certificate-authority-data` in the place of `insecure-skip-tls-verify`".to_owned()),
            ),
            Self::Status { code: 401, .. } => {
                (NO_KUBECONFIG, Some("the login may have expired: try `kubectl auth whoami`".to_owned()))
            }
            Self::Status { code: 403, message } => (NOT_ALLOWED, rule(message)),
            Self::Status { code: ..500, .. } => (REFUSED, None),
            Self::Status { .. } | Self::Unreached(_) | Self::Lost(_) => {
                (NO_ANSWER, Some("`kubectl get --raw /readyz` shows whether the API server works".to_owned()))
            }
        };
        (code, format!("`{}`: {}", visible(api, 120), self.text()), help)
    }
}

/// Returns the rule that a refusal is about: `User "u" cannot list resource "pods" in API group "" in the namespace "n"`.
fn rule(message: &str) -> Option<String> {
    let (_, rest) = message.split_once(" cannot ")?;
    let (verb, rest) = rest.split_once(" resource \"")?;
    let (resource, rest) = rest.split_once("\" in API group \"")?;
    let (group, _) = rest.split_once('"')?;
    let is_plain = |text: &str| text.chars().all(|c| c.is_ascii_alphanumeric() || "./-".contains(c));
    [verb, resource, group].into_iter().all(is_plain).then(|| grant(group, resource, &[verb]))
}

/// Returns what to add to a role.
pub(crate) fn grant(group: &str, resource: &str, verbs: &[&str]) -> String {
    let verbs = verbs.join(", ");
    format!(
        "add this rule to the user's role: `- {{apiGroups: [\"{group}\"], resources: [{resource}], verbs: [{verbs}]}}`"
    )
}

#[cfg(test)]
mod tests {
    use tune_api::Failure as _;

    use super::*;

    #[test]
    fn a_refusal_names_the_missing_rule() {
        let message =
            "pods is forbidden: User \"tune\" cannot list resource \"pods\" in API group \"\" in the namespace \"n\"";
        let failure = Failure::Status { code: 403, message: message.to_owned() };
        assert_eq!(failure.meaning(), Meaning::Forbidden);
        let (code, _, help) = failure.words("home");
        assert_eq!(code, NOT_ALLOWED);
        let expected = "add this rule to the user's role: `- {apiGroups: [\"\"], resources: [pods], verbs: [list]}`";
        assert_eq!(help.as_deref(), Some(expected));
    }

    #[test]
    fn what_may_have_had_an_effect_is_lost() {
        let of = |code, message: &str| Failure::Status { code, message: message.to_owned() }.meaning();
        for (code, meaning) in [
            (400, Meaning::Refused),
            (404, Meaning::Gone),
            (409, Meaning::Outdated),
            (422, Meaning::Refused),
            (429, Meaning::NotSent),
            (500, Meaning::Lost),
            (503, Meaning::Lost),
            (504, Meaning::Lost),
        ] {
            assert_eq!(of(code, "x"), meaning, "{code}");
        }
        assert_eq!(of(422, DOES_NOT_FIT), Meaning::Outdated);
    }
}
