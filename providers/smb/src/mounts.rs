//! Where the options of a mount stand: in a drop-in of its unit, and in the table of mounts.

use tune_core::item::{ItemKey, Raw};
use tune_remote::Evidence;

/// What is mounted, as the kernel says it.
pub(crate) const TABLE: &str = "/proc/mounts";
/// What is mounted at boot.
pub(crate) const FSTAB: &str = "/etc/fstab";
const UNITS: &str = "/etc/systemd/system/";
/// The last of all drop-ins counts.
const FILE: &str = ".mount.d/zz-tune.conf";
/// What stands around the name of a unit in the path of its credentials.
const CREDENTIALS: (&str, &str) = ("/etc/tune/", ".credentials");
/// The line with the options in it.
const OPTIONS: &str = "Options=";

/// Returns the name of the unit that mounts a place, without its ending: systemd has names of its own for paths.
pub(crate) fn unit(place: &str) -> String {
    let escaped = |(at, byte): (usize, u8)| match byte {
        b'/' => "-".to_owned(),
        b'.' if at == 0 => "\\x2e".to_owned(),
        b'a'..=b'z' | b'A'..=b'Z' | b'0'..=b'9' | b':' | b'_' | b'.' => char::from(byte).to_string(),
        byte => format!("\\x{byte:02x}"),
    };
    place.trim_matches('/').bytes().enumerate().map(escaped).collect()
}

/// Returns the drop-in for a place.
pub(crate) fn drop_in(place: &str) -> ItemKey {
    ItemKey(format!("{UNITS}{}{FILE}", unit(place)))
}

/// Returns the file with the login for a place. Its path stands among the options, where a backslash would mean something.
pub(crate) fn credentials(place: &str) -> ItemKey {
    ItemKey(format!("{}{}{}", CREDENTIALS.0, unit(place).replace('\\', "+"), CREDENTIALS.1))
}

/// Returns whether an item is such a file.
pub(crate) fn is_credentials(key: &ItemKey) -> bool {
    key.0.starts_with(CREDENTIALS.0)
}

/// Returns the files in which the unit of a place may stand, first the one that counts. systemd makes the last of `/etc/fstab`.
pub(crate) fn unit_files(place: &str) -> [String; 2] {
    [UNITS, "/run/systemd/generator/"].map(|folder| format!("{folder}{}.mount", unit(place)))
}

/// Returns the options that count where there is no drop-in.
pub(crate) fn own_options(evidence: &Evidence, place: &str) -> Vec<String> {
    let unit = unit_files(place).into_iter().find_map(|path| evidence.files.get(&path));
    let of_table = || options_in(evidence.files.get(FSTAB)?, place);
    unit.and_then(|text| listed(text))
        .or_else(|| Some(of_table()?.split(',').map(str::to_owned).collect()))
        .unwrap_or_default()
}

/// Returns the place that a file of ours is for.
pub(crate) fn place_of(key: &ItemKey) -> Option<String> {
    let (folder, ending) = if is_credentials(key) { CREDENTIALS } else { (UNITS, FILE) };
    let unit = key.0.strip_prefix(folder)?.strip_suffix(ending)?;
    let unit = &*if is_credentials(key) { unit.replace('+', "\\") } else { unit.to_owned() };
    let mut place = String::new();
    let mut rest = unit;
    while let Some(c) = rest.chars().next() {
        if let Some(escaped) = rest.strip_prefix("\\x").and_then(|rest| rest.get(..2)) {
            place.push(char::from(u8::from_str_radix(escaped, 16).ok()?));
            rest = &rest[4..];
            continue;
        }
        place.push(if c == '-' { '/' } else { c });
        rest = &rest[c.len_utf8()..];
    }
    let place = format!("/{place}");
    // A unit that is written in another way is none of ours.
    (!unit.is_empty() && is_place(&place) && self::unit(&place) == unit).then_some(place)
}

/// Returns whether a share can be mounted at a path and be known by it.
pub(crate) fn is_place(place: &str) -> bool {
    let is_step = |step: &str| !step.is_empty() && step != "." && step != "..";
    place.len() < 200
        && place.strip_prefix('/').is_some_and(|rest| rest.split('/').all(is_step))
        && place.chars().all(|c| c.is_ascii_graphic() || c == ' ')
}

/// Returns the options that a file of ours sets.
pub(crate) fn options(raw: &Raw) -> Option<Vec<String>> {
    let Raw::File(state) = raw else { return None };
    listed(&String::from_utf8_lossy(&state.content))
}

fn listed(text: &str) -> Option<Vec<String>> {
    let options = text.lines().find_map(|line| line.strip_prefix(OPTIONS))?;
    Some(options.split(',').map(|option| option.replace("%%", "%")).collect())
}

/// Returns the lines of a drop-in with these options.
pub(crate) fn lines(options: &[String]) -> [String; 2] {
    // A percent sign has a meaning in units.
    ["[Mount]".to_owned(), format!("{OPTIONS}{}", options.join(",").replace('%', "%%"))]
}

/// Returns with which options a share of SMB is mounted at a place; of several the last one is seen.
pub(crate) fn mounted(evidence: &Evidence, place: &str) -> Option<String> {
    options_in(evidence.files.get(TABLE)?, place)
}

fn options_in(table: &str, place: &str) -> Option<String> {
    let escaped = place.replace(' ', "\\040");
    let mut mounts =
        table.lines().filter(|line| !line.starts_with('#')).map(|line| line.split_whitespace().collect::<Vec<_>>());
    let found = mounts.rfind(|words| words.get(1) == Some(&escaped.as_str()))?;
    (found.get(2) == Some(&"cifs")).then(|| found.get(3).map(|options| (*options).to_owned()))?
}
