//! What the name of a value says. Whole words count: `MAX_TOKENS` has no token in it.

/// Words for what a person types. They also end longer words: `PGPASSWORD`, `cipassword`.
const PASSWORDS: [&str; 5] = ["password", "passwd", "passphrase", "requirepass", "masterauth"];
/// Other words that name a secret, also as the end of a longer one: `jointoken`.
const ENDINGS: [&str; 7] = ["token", "secret", "apikey", "authkey", "accesskey", "privatekey", "secretkey"];
/// Words that name a secret only as the last one: `DB_PASS`, and not `--pass-host-header`.
const LAST: [&str; 9] = ["pass", "pw", "pwd", "psk", "credential", "credentials", "creds", "authorization", "cookie"];
/// What makes a secret of a `key` behind it.
const KEYS: &str = "access account admin api app auth client encryption fastopen hmac jwt license master preshared \
                    private session shared signing";
/// Last words that name a secret where the value looks drawn by lot.
const DOUBTFUL: [&str; 5] = ["key", "auth", "salt", "sig", "signature"];
/// Words that make a name one about a secret: `PASSWORD_FILE`, `--token-ttl`.
const ABOUT: &str = "age algorithm audience backend cache command count dir directory duration enabled encryption \
                     endpoint engine env expiration expiry field file filename format id interval issuer label length \
                     lifetime limit location manager method mode mount name names namespace path period policy prefix \
                     provider ref scope selector size source store strategy timeout ttl type uri url version webhook";

fn is_among(list: &str, word: &str) -> bool {
    list.split(' ').any(|known| known == word)
}

/// Returns the words of a name, however they are joined: `apiToken`, `API_TOKEN`, `--api-token`.
fn words(name: &str) -> Vec<String> {
    let mut words: Vec<String> = Vec::new();
    let mut last = ' ';
    for c in name.chars() {
        if c.is_ascii_alphabetic() {
            let goes_on = last.is_ascii_uppercase() || (last.is_ascii_lowercase() && c.is_ascii_lowercase());
            match words.last_mut().filter(|_| goes_on) {
                Some(word) => word.push(c.to_ascii_lowercase()),
                None => words.push(c.to_ascii_lowercase().to_string()),
            }
        }
        last = c;
    }
    words
}

/// How sure a name is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Hint {
    /// Only the value can tell.
    Doubtful,
    /// A secret, or the path of a file with one.
    Secret,
    /// A password, which may look like anything.
    Password,
}

/// Returns what a name says of its value; `None` for that of a setting.
pub(super) fn hint(name: &str) -> Option<Hint> {
    let words = words(name);
    let first = words.iter().rposition(|word| is_among(ABOUT, word)).map_or(0, |about| about + 1);
    let of = |at: usize| {
        let (word, is_last) = (words[at].as_str(), at + 1 == words.len());
        let before = at.checked_sub(1).map_or("", |before| words[before].as_str());
        let ends = |list: &[&str]| list.iter().any(|ending| word.ends_with(ending));
        if ends(&PASSWORDS) {
            Some(Hint::Password)
        } else if ends(&ENDINGS) || (is_last && LAST.contains(&word)) || (word == "key" && is_among(KEYS, before)) {
            Some(Hint::Secret)
        } else {
            (is_last && DOUBTFUL.contains(&word) && before != "public").then_some(Hint::Doubtful)
        }
    };
    (first..words.len()).filter_map(of).max()
}

/// Returns whether a name is that of a secret, whatever its value is.
pub fn is_secret_name(name: &str) -> bool {
    hint(name) >= Some(Hint::Secret)
}

/// Returns whether the name of a value says that it is a secret. Numbers, switches and durations are none.
pub fn is_secret(name: &str, value: &str) -> bool {
    !is_measure(value) && hint(name).is_some_and(|hint| hint.covers(value))
}

impl Hint {
    /// Returns whether a value with such a name is a secret.
    pub(super) fn covers(self, value: &str) -> bool {
        let is_switch = is_among("true false yes no on off null none", &value.to_ascii_lowercase());
        if is_switch || is_placeholder(value) {
            return false;
        }
        match self {
            Self::Password => true,
            Self::Secret => !is_measure(value) && !is_path(value),
            Self::Doubtful => looks_random(value),
        }
    }
}

/// Returns whether a text only stands for a value that is elsewhere: `$(DB_PASSWORD)`, `${var.token}`, `***`.
pub(super) fn is_placeholder(value: &str) -> bool {
    let is_in = |open: &str, close: char| {
        value.strip_prefix(open).and_then(|rest| rest.strip_suffix(close)).is_some_and(|name| !name.contains(close))
    };
    value.chars().all(|c| c == '*') || is_in("$(", ')') || is_in("${", '}')
}

/// A number or a duration: `4096`, `-0.5`, `1h30m`.
fn is_measure(value: &str) -> bool {
    let value = value.strip_prefix('-').unwrap_or(value);
    let mut units = value.split(|c: char| c.is_ascii_digit() || c == '.');
    value.len() <= 20
        && value.starts_with(|c: char| c.is_ascii_digit())
        && units.all(|unit| ["", "ns", "us", "ms", "s", "m", "h", "d"].contains(&unit))
}

/// Base64 may begin with a slash too, and is told by its capitals.
fn is_path(value: &str) -> bool {
    let first = value.strip_prefix('/').and_then(|rest| rest.split('/').next());
    first.is_some_and(|first| first.chars().all(|c| c.is_ascii_lowercase() || "._-".contains(c)))
        && !value.contains(['+', '='])
}

/// Returns whether a text is long, and hexadecimal or in base64.
pub(super) fn looks_random(value: &str) -> bool {
    let count = |test: fn(&u8) -> bool| value.bytes().filter(test).count();
    let is_mixed = count(u8::is_ascii_uppercase) * 5 >= value.len() && count(u8::is_ascii_lowercase) > 0;
    value.len() >= 16
        && value.chars().all(|c| c.is_ascii_alphanumeric() || "+/=_-".contains(c))
        && (is_mixed || count(u8::is_ascii_digit) * 4 >= value.len())
        && !is_path(value)
}
