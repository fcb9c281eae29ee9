//! The secrets in the text of a configuration, which a code frame must not show. The text may be broken, so it is scanned and
//! not parsed.

use std::ops::Range;

use tune_core::secret;

/// Which values are hidden.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Hidden {
    /// Those that are secrets by their name or their form.
    Secrets,
    /// All that are texts. The mistake is about a secret, which may look like anything, and so may its neighbours.
    Texts,
}

/// Returns the text with stars in the place of these values, byte for byte.
pub(super) fn masked(text: &str, hidden: Hidden) -> String {
    let literals = literals(text);
    let is_quoted =
        |at: usize| literals.get(literals.partition_point(|it| it.end <= at)).is_some_and(|it| it.start <= at);
    let mut places = secret::find(text);
    places.retain(|place| is_quoted(place.start) || !is_expression(&text[place.clone()]));
    let mut variable = "";
    for literal in &literals {
        let before = &text[text.floor_char_boundary(literal.start.saturating_sub(200))..literal.start];
        let before = before.trim_end().rsplit('\n').next().unwrap_or_default();
        if before.trim_start() == "variable \"" {
            variable = &text[literal.clone()];
        }
        let assigned = before.rsplit_once('=').filter(|(_, between)| !between.contains([',', '{']));
        let name = assigned.and_then(|(name, _)| name.split_whitespace().next_back()).unwrap_or_default();
        let name = if name == "default" { variable } else { name };
        let is_name = text[literal.end..].trim_start_matches(['"', ' ']).starts_with(['=', '{']);
        let value = &text[literal.clone()];
        let is_hidden = (hidden == Hidden::Texts && value != "delete") || secret::is_secret(name, value);
        places.extend((is_hidden && !is_name).then(|| literal.clone()));
    }
    secret::masked(text, places)
}

/// Returns whether what stands behind a name says where the value comes from.
fn is_expression(word: &str) -> bool {
    let begins = |start: &&str| word.starts_with(start);
    word.contains('(') || ["var.", "local.", "each.", "data.", "module.", "string", "<<"].iter().any(begins)
}

/// Returns what stands between quotes and in heredocs, in order.
fn literals(text: &str) -> Vec<Range<usize>> {
    let (mut found, mut at) = (Vec::new(), 0);
    while let Some(start) = text[at..].find(['"', '<']).map(|next| at + next + 1) {
        let rest = &text[start..];
        let literal = if text[..start].ends_with('"') { Some(0..quoted(rest)) } else { heredoc(rest) };
        let literal = literal.map(|inner| start + inner.start..start + inner.end);
        at = literal.as_ref().map_or(start, |literal| text.ceil_char_boundary(literal.end + 1));
        found.extend(literal);
    }
    found
}

/// Returns how long a string is, up to its quote or the end of its line.
fn quoted(rest: &str) -> usize {
    let mut is_escaped = false;
    let end = rest.find(|c| {
        let ends = c == '\n' || (c == '"' && !is_escaped);
        is_escaped = c == '\\' && !is_escaped;
        ends
    });
    end.unwrap_or(rest.len())
}

/// Returns the lines of a heredoc, given what follows its first bracket.
fn heredoc(rest: &str) -> Option<Range<usize>> {
    let named = rest.strip_prefix('<')?.trim_start_matches('-');
    let (mark, after) = named.split_at(named.find(|c: char| !c.is_alphanumeric() && c != '_')?);
    let body = after.trim_start_matches('\r').strip_prefix('\n')?;
    let length: usize = body.split_inclusive('\n').take_while(|line| line.trim() != mark).map(str::len).sum();
    let start = rest.len() - body.len();
    Some(start..start + length)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_go_and_names_and_references_stay() {
        for (hidden, text) in [
            (Hidden::Secrets, "mount_options = { password = \"CANARY\", cache = \"loose\" }"),
            (Hidden::Secrets, "password = CANARY\napi_token = var.token\n# token = \"CANARY\""),
            (Hidden::Secrets, "options = [\"uid=1\", \"password=CANARY\"]\npassword = \"CANARY"),
            (Hidden::Secrets, "privateKey = <<-END\nCANARY\n  END\nmtu = \"1\""),
            (Hidden::Secrets, "variable \"db_password\" {\n  default = \"CANARY\"\n}"),
            (Hidden::Secrets, "token = trimspace(\"CANARY\")"),
            (Hidden::Texts, "files = [{ \"content\" = \"CANARY\", mode = 420, a = { \"$patch\" = \"delete\" } }]"),
        ] {
            assert_eq!(masked(text, hidden), text.replace("CANARY", "******"));
        }
    }
}
