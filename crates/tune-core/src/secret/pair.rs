//! Secrets that stand behind their name in a text: `password=…`, `"token": "…"`, `--api-key …`. The text may be a file, a
//! command line, JSON, YAML, or the complaint of a program that quotes one of those.

use std::ops::Range;

use super::name::{Hint, hint};
use super::runs;

/// No name is longer.
const LONGEST_NAME: usize = 100;
/// How far behind a name its value is looked for, where both are values of their own.
const NEAR: usize = 80;

/// Returns where a text holds such secrets.
pub(super) fn find(text: &str) -> Vec<Range<usize>> {
    let mut found: Vec<Range<usize>> = Vec::new();
    // What the name of a variable said, in `name: DB_PASSWORD, value: …`, and where.
    let mut announced: Option<(Hint, usize)> = None;
    let mut last = "";
    for (at, name) in runs(text, |c| c.is_ascii_alphanumeric() || "_.-".contains(c)) {
        let before = std::mem::replace(&mut last, name);
        let end = at + name.len();
        if name.len() > LONGEST_NAME || found.last().is_some_and(|place| at < place.end) {
            continue;
        }
        // QEMU has `-object secret,id=a,data=…`.
        if before.eq_ignore_ascii_case("name") || (before, name) == ("-object", "secret") {
            announced = hint(name).map(|hint| (hint, end));
        }
        let Some(start) = start_of_value(text, name, end) else { continue };
        if ["user", "username"].contains(&name) {
            // mount.cifs takes `user=NAME%PASSWORD`.
            let value = value(text, name, start);
            let is_option = text[end..].starts_with('=') && !text[..at].ends_with(['?', '&']);
            let percent = text[value.clone()].find('%').filter(|_| is_option);
            found.extend(percent.map(|at| value.start + at + 1..value.end));
            continue;
        }
        let is_value = ["value", "Value", "data"].contains(&name);
        let near = announced.take_if(|_| is_value).filter(|(_, there)| at <= there + NEAR);
        // The end of a path names a file, and a complaint about it follows.
        let is_file = text[..at].ends_with('/') && text[end..].starts_with(':');
        let Some(hint) = near.map(|(hint, _)| hint).or_else(|| hint(name)).filter(|_| !is_file) else { continue };
        let value = value(text, name, start);
        if hint.covers(&text[value.clone()]) {
            found.push(value);
        }
    }
    found
}

/// Returns where the value begins that a name is given, if it is given one.
fn start_of_value(text: &str, name: &str, end: usize) -> Option<usize> {
    let behind = text[end..].trim_start_matches(['"', '\'', '\\']);
    let sign = behind.trim_start_matches([' ', '\t']);
    let rest = match sign.strip_prefix(['=', ':']) {
        // A comparison, or a code such as `tune::talos::secret`.
        Some(rest) if rest.starts_with(['=', ':']) => return None,
        Some(rest) => rest,
        None if name.starts_with('-') && behind.starts_with([' ', ',']) => {
            Some(&behind[1..]).filter(|rest| !rest.trim_start_matches([' ', '"', '\'', '\\']).starts_with('-'))?
        }
        None => return None,
    };
    Some(text.len() - rest.trim_start_matches([' ', '\t']).len())
}

/// Returns the value that begins at `start`, without its quotes. A structure is none: each of its parts has a name.
fn value(text: &str, name: &str, start: usize) -> Range<usize> {
    let rest = &text[start..];
    let until = |from: usize, is_end: &dyn Fn(usize, char) -> bool| {
        let end = rest[from..].char_indices().find(|(at, c)| *c == '\n' || is_end(from + at, *c));
        start + from..end.map_or(text.len(), |(at, _)| start + from + at)
    };
    if let Some(quote) = ["\\\"", "\"", "'"].into_iter().find(|quote| rest.starts_with(quote)) {
        return until(quote.len(), &|at, _| rest[at..].starts_with(quote) && !rest[..at].ends_with('\\'));
    }
    if rest.starts_with(['{', '[']) {
        return start..start;
    }
    // A header has blanks in it, and a list of keys has commas.
    let ends = match name.to_ascii_lowercase() {
        name if name.ends_with("authorization") || name.ends_with("cookie") => "\"'`\r",
        name if name.ends_with("fastopen_key") => " \t\"'`\r",
        _ => " \t,\"'`\r",
    };
    until(0, &|_, c| ends.contains(c))
}
