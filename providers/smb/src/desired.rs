//! From attributes to the files, or to every mistake in them.

use schemars::JsonSchema;
use serde::Deserialize;
use tune_cifs::Mistake;
use tune_core::contract::{Desired, DesiredItem};
use tune_core::item::{FileState, Raw};
use tune_core::path::AttributePath;
use tune_core::problem::Problem;
use tune_core::resource::Resource;
use tune_core::schema::{HostReference, KindSchema};
use tune_core::text::visible;
use tune_core::value::decode;
use tune_remote::drop_in;

use crate::codes::{BAD_MOUNT, NO_LOGIN};
use crate::mounts;

/// The options of a share of SMB that a host mounts, by `/etc/fstab` or by a unit of systemd.
///
/// They take effect while the share stays mounted, and again at every boot. `tune` writes them into a drop-in of the unit and
/// changes nothing else; `tune destroy` removes it.
#[derive(Debug, Deserialize, JsonSchema)]
#[schemars(title = "smb_mount")]
#[serde(deny_unknown_fields)]
pub(crate) struct Attributes {
    /// The host.
    host: HostReference,
    /// Where the share is mounted: `/mnt/media`.
    path: String,
    /// Every option, as `/etc/fstab` has them: `["credentials=/etc/nas.cred", "uid=1000", "cache=strict"]`. What is not in the list
    /// is as the kernel takes it by itself.
    options: Vec<String>,
    /// Who logs in, in the place of `credentials=FILE` among the options. It is written into a file in `/etc/tune` that only
    /// root reads, and the share is mounted anew with it.
    credentials: Option<Credentials>,
}

/// A login at the server.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Credentials {
    /// The user.
    username: String,
    /// The password, from a `sensitive` variable.
    password: String,
    /// The domain or the workgroup.
    domain: Option<String>,
}

impl Credentials {
    /// Returns the file as mount.cifs reads it; `None` where a value does not fit on a line.
    fn file(self) -> Option<Raw> {
        let lines = [("username", Some(self.username)), ("password", Some(self.password)), ("domain", self.domain)];
        let lines = lines.into_iter().filter_map(|(name, value)| Some(format!("{name}={}", value?)));
        let text: Option<String> = lines.map(|line| (!line.contains(char::is_control)).then(|| line + "\n")).collect();
        Some(Raw::File(FileState { mode: 0o600, ..FileState::public(text?) }))
    }
}

/// Who logs in, and to what. The kernel takes these too, and they are no secrets.
const OF_LOGIN: [&str; 9] =
    ["cred", "credentials", "dom", "domain", "guest", "multiuser", "user", "username", "workgroup"];

/// Returns the schema of the kind.
pub(crate) fn schema() -> KindSchema {
    KindSchema::of::<Attributes>(crate::KIND)
}

/// Returns what a resource wants, or all its mistakes.
pub(crate) fn desired(resource: &Resource) -> Result<Desired, Vec<Problem>> {
    let wrong = |path: AttributePath, message: String, label: &str| Problem::new(BAD_MOUNT, path, message, label);
    let Attributes { host, path: place, mut options, credentials } = decode(&resource.attributes)
        .map_err(|error| vec![wrong(AttributePath::default(), error.to_string(), "cannot be used")])?;
    let mut problems = Vec::new();
    let place = place.trim_end_matches('/');
    if !mounts::is_place(place) {
        let message = format!("`{}` is no place where a share is mounted", visible(place, 120));
        problems.push(wrong(AttributePath::attribute("path"), message, "it begins with a slash: `/mnt/media`"));
    }
    for (at, option) in options.iter().enumerate() {
        let path = AttributePath::attribute("options").index(at);
        problems.extend(mistake(option).map(|(message, label)| wrong(path, message, &label)));
    }
    let name = |option: &String| option.split('=').next().unwrap_or_default().to_owned();
    let logs_in = |option: &String| OF_LOGIN[..].contains(&name(option).as_str()) || option.starts_with("sec=krb5");
    let mut items = Vec::new();
    if let Some(credentials) = credentials {
        let (key, path) = (mounts::credentials(place), AttributePath::attribute("credentials"));
        if let Some(other) = options.iter().find(|option| logs_in(option) && *option != "multiuser") {
            let message = format!("`credentials` and the option `{}` exclude each other", name(other));
            problems.push(wrong(path.clone(), message, "both say who logs in"));
        }
        options.push(format!("credentials={key}"));
        match credentials.file() {
            Some(want) => items.push(DesiredItem { key, path, want }),
            None => {
                problems.push(wrong(
                    path,
                    "a login has a control character in it".to_owned(),
                    "each value is one line",
                ));
            }
        }
    }
    if problems.is_empty() && !options.iter().any(logs_in) {
        let message = "nobody logs in with these options".to_owned();
        let problem = Problem::new(NO_LOGIN, AttributePath::attribute("options"), message, "there is no `credentials`");
        problems.push(problem.with_help("write `credentials=FILE`, as `/etc/fstab` has it"));
    }
    let Ok(host) = host.0.parse() else { return Err(problems) };
    if !problems.is_empty() {
        return Err(problems);
    }
    let want = drop_in::file(mounts::lines(&options).into_iter());
    items.push(DesiredItem { key: mounts::drop_in(place), path: AttributePath::attribute("options"), want });
    Ok(Desired::new(host, items))
}

/// Returns what is wrong with one option, as a message and what stands under it.
fn mistake(option: &str) -> Option<(String, String)> {
    let (name, value) = option.split_once('=').unwrap_or((option, "true"));
    let shown = visible(name, 80);
    let is_text = !value.is_empty() && value.chars().all(|c| c.is_ascii_graphic() && c != ',' && c != '"' && c != '\\');
    if OF_LOGIN.contains(&name) {
        return (!is_text)
            .then(|| (format!("`{shown}` has no such value"), "letters, digits and slashes are wanted".to_owned()));
    }
    match tune_cifs::wanted(name, value) {
        Ok((_, Some(written))) if written == option => None,
        Ok(_) => Some((format!("`{shown}` takes no value"), "write it without one".to_owned())),
        // It may be a password.
        Err(Mistake::Elsewhere) => {
            Some((format!("`{shown}` does not belong here"), "keep it in the file that `credentials` names".to_owned()))
        }
        Err(Mistake::Takes(takes)) => Some((format!("`{shown}` has another value"), format!("it takes {takes}"))),
        Err(Mistake::Unknown(Some(near))) => {
            Some((format!("a share of SMB has no mount option `{shown}`"), format!("did you mean `{near}`?")))
        }
        Err(Mistake::Unknown(None)) => {
            let label = "what is for systemd stays in `/etc/fstab`".to_owned();
            Some((format!("a share of SMB has no mount option `{shown}`"), label))
        }
    }
}
