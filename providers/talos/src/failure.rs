//! Why a call of `talosctl` came to nothing. The program ends with 1 whatever happened, so the code of the server in its text
//! decides; the texts around it differ between releases.

use tune_api::Meaning;
use tune_core::problem::Code;
use tune_core::secret::redacted;
use tune_core::text::visible;

use crate::codes::{AWAY, CERTIFICATE, NO_CONFIG, NO_PROGRAM, NOT_ALLOWED, NOT_IN_EFFECT, PENDING, REFUSED, TOO_OLD};

/// A call that failed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Failure {
    /// There is no `talosctl`.
    NoProgram(String),
    /// Nothing says how the cluster is reached.
    NoConfig(String),
    /// The program is older than the node.
    TooOld { program: String, node: String },
    /// It was ended, because it took too long.
    Late,
    /// A signal ended it.
    Killed(i32),
    /// What the program said, without anything that may hold a key.
    Said(String),
    /// Somebody else has a change under way.
    Pending(&'static str),
    /// Somebody else wrote at the same time.
    Overwritten,
    /// The node took it, and does not use it.
    NotInEffect(String),
}

impl Failure {
    /// Takes in what the program printed.
    pub(crate) fn said(complaint: &str) -> Self {
        // The difference of two configurations shows keys.
        let text = complaint.split("\ndiff:").next().unwrap_or_default();
        let text = text.split("\nUsage:").next().unwrap_or_default();
        let is_noise = |line: &&str| {
            let line = line.trim();
            !(line.is_empty()
                || line.starts_with("patched ")
                || line.starts_with("WARNING:")
                || line.ends_with("occurred:"))
        };
        let lines: Vec<&str> = text.lines().filter(is_noise).map(|line| line.trim().trim_start_matches("* ")).collect();
        let text = lines.join("; ");
        let short = text.split_once("desc = ").map_or(text.as_str(), |(_, rest)| rest);
        let code = text.split_once("code = ").and_then(|(_, rest)| rest.split_whitespace().next());
        Self::Said(code.map_or_else(|| short.to_owned(), |code| format!("{code}: {short}")))
    }

    fn has(&self, texts: &[&str]) -> bool {
        matches!(self, Self::Said(said) if texts.iter().any(|text| said.contains(text)))
    }
}

const NOT_TRUSTED: &[&str] = &["x509", "certificate", "broken pipe", "tls:"];

impl tune_api::Failure for Failure {
    fn meaning(&self) -> Meaning {
        match self {
            Self::NoProgram(_) | Self::NoConfig(_) | Self::TooOld { .. } | Self::Pending(_) | Self::NotInEffect(_) => {
                Meaning::Refused
            }
            Self::Late | Self::Killed(_) => Meaning::Lost,
            Self::Overwritten => Meaning::Outdated,
            _ if self.has(&["PermissionDenied"]) => Meaning::Forbidden,
            _ if self.has(NOT_TRUSTED) => Meaning::Refused,
            _ if self.has(&[
                "while dialing",
                "no route to host",
                "connection refused",
                "another apply configuration",
            ]) =>
            {
                Meaning::NotSent
            }
            _ if self.has(&["node is rebooting"]) => Meaning::NotSent,
            _ if self.has(&["Unavailable", "DeadlineExceeded", "Canceled", "EOF", "transport"]) => Meaning::Lost,
            Self::Said(_) => Meaning::Refused,
        }
    }

    fn text(&self) -> String {
        match self {
            Self::NoProgram(why) => format!("`talosctl` cannot be run: {why}"),
            Self::NoConfig(path) => format!("there is no talosconfig at `{}`", visible(path, 200)),
            Self::TooOld { program, node } => {
                format!("`talosctl` is {} and the node {}", visible(program, 40), visible(node, 40))
            }
            Self::Late => "`talosctl` gave no answer in time".to_owned(),
            Self::Killed(signal) => format!("`talosctl` was ended by signal {signal}"),
            Self::Said(text) => visible(&redacted(text), 400),
            Self::Pending(what) => format!("a {what} change of somebody else is pending there"),
            Self::Overwritten => "somebody else wrote the configuration at the same time".to_owned(),
            Self::NotInEffect(why) => why.clone(),
        }
    }

    fn words(&self, node: &str) -> (Code, String, Option<String>) {
        let node = visible(node, 120);
        let (code, help) = match self {
            Self::NoProgram(_) => (NO_PROGRAM, "install `talosctl` in the version of the nodes".to_owned()),
            Self::NoConfig(_) => {
                (NO_CONFIG, "set `talosconfig` in the host block, or the variable TALOSCONFIG".to_owned())
            }
            Self::TooOld { node, .. } => (TOO_OLD, format!("install `talosctl` {}", visible(node, 40))),
            Self::Pending(_) => (PENDING, "confirm it or take it back, then run the same command again".to_owned()),
            Self::NotInEffect(_) => (NOT_IN_EFFECT, "see `talosctl dmesg` on the node".to_owned()),
            _ if self.has(&["failed to determine endpoints"]) => {
                (NO_CONFIG, "set `endpoints` or `context` in the host block".to_owned())
            }
            _ if self.has(NOT_TRUSTED) => {
                (CERTIFICATE, "get a new talosconfig: its certificate is expired or of another cluster".to_owned())
            }
            _ => match self.meaning() {
                Meaning::Forbidden => {
                    (NOT_ALLOWED, "use a talosconfig with the role os:admin: the configuration holds keys".to_owned())
                }
                Meaning::Refused => return (REFUSED, format!("`{node}` refuses: {}", self.text()), None),
                _ => (AWAY, "check that the node runs, and `endpoints`".to_owned()),
            },
        };
        (code, format!("`{node}`: {}", self.text()), Some(help))
    }
}

#[cfg(test)]
mod tests {
    use tune_api::Failure as _;

    use super::*;

    #[test]
    fn the_code_of_the_server_decides() {
        let dial = "error reading: rpc error: code = Unavailable desc = connection error: desc = \"transport: Error while \
                    dialing: dial tcp 10.5.0.9:50000: connect: no route to host\"";
        for (said, meaning) in [
            (dial, Meaning::NotSent),
            ("rpc error: code = Unavailable desc = error reading from server: EOF", Meaning::Lost),
            ("1 error occurred:\n\t* rpc error: code = PermissionDenied desc = not authorized\n\n", Meaning::Forbidden),
            ("10.5.0.2: rpc error: code = InvalidArgument desc = unknown keys found", Meaning::Refused),
            (
                "rpc error: code = FailedPrecondition desc = another apply configuration is already in progress",
                Meaning::NotSent,
            ),
            ("rpc error: code = Unavailable desc = write tcp 1->2: write: broken pipe", Meaning::Refused),
        ] {
            assert_eq!(Failure::said(said).meaning(), meaning, "{said}");
        }
    }

    #[test]
    fn no_difference_of_configurations_is_kept() {
        let said = "patched MachineConfigs.config.talos.dev/v1alpha1 at the node 10.5.0.2\n1 error occurred:\n\t* 10.5.0.2: \
                    rpc error: code = InvalidArgument desc = this config change can't be applied in immediate \
                    mode\ndiff:\n--- a\n+++ b\n     token: abc\n";
        let failure = Failure::said(said);
        assert_eq!(failure.text(), "InvalidArgument: this config change can't be applied in immediate mode");
    }
}
