//! Secrets that show what they are: a login in an address, a private key, a token that begins with its issuer's mark.

use std::ops::Range;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

use super::name::{hint, is_placeholder, looks_random};
use super::runs;

/// How tokens begin: those of age, GitHub, GitLab, Vault, Tailscale, Slack and Hugging Face, and hashes of `crypt`.
const MARKS: [&str; 15] = [
    "AGE-SECRET-KEY-",
    "ghp_",
    "gho_",
    "ghs_",
    "github_pat_",
    "glpat-",
    "hvs.",
    "tskey-",
    "xoxb-",
    "hf_",
    "$5$",
    "$6$",
    "$y$",
    "$2a$",
    "$2y$",
];
/// Addresses that are the secret themselves, behind these parts.
const WEBHOOKS: [&str; 2] = ["hooks.slack.com/services/", "discord.com/api/webhooks/"];

/// Returns where a text holds such secrets.
pub(super) fn find(text: &str) -> Vec<Range<usize>> {
    let mut found = private_keys(text);
    let mut last = "";
    for (at, word) in runs(text, |c| !c.is_whitespace() && !"\"'`<>\\".contains(c)) {
        let places = logins(word).into_iter().chain(queries(word)).chain(tokens(word)).chain(credentials(last, word));
        let places = places.filter(|place| !is_placeholder(&word[place.clone()]));
        found.extend(places.map(|place| at + place.start..at + place.end));
        last = word;
    }
    found
}

/// What stands between the two lines of PEM; the second may have been cut off.
fn private_keys(text: &str) -> Vec<Range<usize>> {
    let mut found = Vec::new();
    let mut at = 0;
    while let Some(begin) = text[at..].find("-----BEGIN ") {
        let label = at + begin + 5;
        let Some(length) = text[label..].find("-----") else { break };
        let body = label + length + 5;
        at = text[body..].find("-----END").map_or(text.len(), |end| body + end);
        if text[label..body].contains("PRIVATE KEY") {
            found.push(body..at);
        }
    }
    found
}

/// `https://USER:PASSWORD@HOST`, `https://TOKEN@HOST`, and the first without a scheme, as proxies and MySQL take it.
fn logins(word: &str) -> Vec<Range<usize>> {
    if !word.contains('@') {
        return Vec::new();
    }
    let mut found = Vec::new();
    let mut at = 0;
    for part in word.split("://") {
        found.extend(login(part, at > 0).map(|place| at + place.start..at + place.end));
        at += part.len() + 3;
    }
    found
}

fn login(address: &str, has_scheme: bool) -> Option<Range<usize>> {
    let (login, host) = address.rsplit_once('@')?;
    let Some((user, password)) = login.split_once(':') else {
        return (has_scheme && !login.contains('/') && looks_random(login)).then_some(0..login.len());
    };
    let is_port = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    let is_in_path = user.contains(['/', '[']) || password.split_once('/').is_some_and(|(port, _)| is_port(port));
    // Without a scheme it may be the digest of an image, a snapshot, a task of Proxmox or an address of mail.
    let mut parts = host.split([':', '/']);
    let (name, port) = (parts.next()?, parts.next().unwrap_or_default());
    let is_server = host.starts_with("tcp(") || is_port(port) || (name.contains('.') && !user.ends_with("mailto"));
    (!is_in_path && name != "sha256" && (has_scheme || is_server)).then_some(user.len() + 1..login.len())
}

/// What the query of an address calls a secret. There a `key` is one, whatever it looks like.
fn queries(word: &str) -> Vec<Range<usize>> {
    if !word.contains("://") {
        return Vec::new();
    }
    let hooks = WEBHOOKS.iter().filter_map(|hook| Some(word.find(hook)? + hook.len()..word.len()));
    let start = word.find('?').map_or(word.len(), |mark| mark + 1);
    let values = runs(&word[start..], |c| c != '&').filter_map(|(at, part)| {
        let (name, _) = part.split_once('=')?;
        hint(name).map(|_| start + at + name.len() + 1..start + at + part.len())
    });
    hooks.chain(values).collect()
}

fn tokens(word: &str) -> impl Iterator<Item = Range<usize>> {
    let is_token = |part: &str| {
        let is_web_token = part.starts_with("eyJ") && part.contains(".eyJ");
        let is_marked = MARKS.iter().any(|mark| part.starts_with(mark)) && part.contains(|c: char| c.is_ascii_digit());
        // Talos and kubeconfigs wrap PEM in base64 once more.
        let head = part.get(..48).filter(|head| head.starts_with("LS0tLS1CRUdJTi")).and_then(decoded);
        is_web_token || is_marked || head.is_some_and(|head| head.contains("PRIVATE KEY"))
    };
    let parts = runs(word, |c| c.is_ascii_alphanumeric() || "+/_.$-".contains(c));
    let parts = parts.filter(move |(_, part)| part.len() >= 20 && is_token(part));
    let of_k3s = word.find("::server:").filter(|_| word.contains("K10")).map(|at| at + 9..word.len());
    parts.map(|(at, part)| at..at + part.len()).chain(of_k3s)
}

/// What follows the scheme of an `Authorization` header, or curl's option for a user.
fn credentials(before: &str, word: &str) -> Option<Range<usize>> {
    let is_english = word.len() < 16 && word.trim_end_matches([',', '.', ';']).chars().all(|c| c.is_ascii_lowercase());
    match before.rsplit([':', '=']).next()? {
        "Bearer" | "bearer" if !is_english => Some(0..word.len()),
        "Basic" if decoded(word)?.contains(':') => Some(0..word.len()),
        "-u" | "--user" if !word.starts_with(|c: char| c.is_ascii_digit()) && !word.contains("://") => {
            Some(word.find(':')? + 1..word.len())
        }
        _ => None,
    }
}

fn decoded(text: &str) -> Option<String> {
    String::from_utf8(STANDARD.decode(text).ok()?).ok()
}
