//! Programs that give secrets: `sops`, `age`, and whatever `-var-command` names. Only the command line names one, so no
//! configuration can make `tune` run anything.

use std::env;
use std::io::{self, Read};
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, kill_process_group};
use tune_core::secret;

use crate::render::diagnostic::Notice;
use crate::{args, comment, terminal};

/// How long a program may take, for example `5m`.
const TIMEOUT: &str = "TUNE_SECRET_TIMEOUT";
const USUAL_TIMEOUT: Duration = Duration::from_mins(1);
/// No secret is longer, in bytes.
const LONGEST: u64 = 4 << 20;
/// How a line begins that a program meant for a person.
const REMARKS: [&str; 7] = ["warn", "notice", "note:", "info", "error", "deprecat", "a new "];

/// Returns the value that a command prints for a variable.
pub(crate) fn printed_by(name: &str, line: &str) -> Result<String, Notice> {
    // The line itself may have a token in it.
    let what = format!("the command for `{name}`");
    let printed = run(&what, Command::new("sh").args(["-c", line]))?;
    let value = printed.strip_suffix('\n').map_or(&*printed, |line| line.strip_suffix('\r').unwrap_or(line));
    let first = value.trim_start_matches(|c: char| !c.is_alphanumeric()).to_lowercase();
    if value.is_empty() {
        return Err(Notice::error(format!("{what} printed nothing")));
    }
    if value.contains('\n') && REMARKS.iter().any(|remark| first.starts_with(remark)) {
        let notice = Notice::error(format!("{what} printed a warning before the value"));
        return Err(notice.help("run it yourself to see it; silence it, or end the command with `| tail -n 1`"));
    }
    Ok(value.to_owned())
}

/// Returns the text of a file that `sops` or `age` has encrypted; `None` for any other one. `bytes` are what it holds.
pub(crate) fn decrypted(path: &Path, bytes: &[u8]) -> Option<Result<String, Notice>> {
    let text = String::from_utf8_lossy(bytes);
    if text.starts_with("age-encryption.org/") || text.starts_with("-----BEGIN AGE ENCRYPTED FILE") {
        return Some(opened_by_age(path));
    }
    (text.contains("ENC[AES256_GCM,") && text.contains("lastmodified")).then(|| {
        // Of any other file sops knows only the bytes.
        let has_values =
            path.extension().is_some_and(|ending| ["yaml", "yml", "json", "env"].iter().any(|it| ending == *it));
        let mut sops = Command::new("sops");
        sops.arg("--decrypt").args(has_values.then_some("--output-type=json")).arg(Path::new(".").join(path));
        run(&format!("`sops` for `{}`", path.display()), &mut sops)
    })
}

/// Returns the text of a file that `age` has encrypted. The identity is where `sops` looks for it, unless another is named.
pub(crate) fn opened_by_age(path: &Path) -> Result<String, Notice> {
    let named = |name: &str| env::var_os(name).filter(|path| !path.is_empty()).map(PathBuf::from);
    let settings = named("XDG_CONFIG_HOME").or_else(|| Some(named("HOME")?.join(".config")));
    let usual = settings.map(|folder| folder.join("sops/age/keys.txt")).filter(|file| file.exists());
    let mut age = Command::new("age");
    age.arg("--decrypt");
    if let Some(identity) = named("TUNE_AGE_IDENTITY").or_else(|| named("SOPS_AGE_KEY_FILE")).or(usual) {
        age.arg("--identity").arg(identity);
    }
    run(&format!("`age` for `{}`", path.display()), age.arg("--").arg(path)).map_err(|notice| match notice.help {
        Some(_) => notice,
        None => notice.help("name the file with your identity in `TUNE_AGE_IDENTITY`"),
    })
}

fn read(stream: Option<impl Read + Send + 'static>) -> JoinHandle<io::Result<Vec<u8>>> {
    thread::spawn(|| {
        let mut bytes = Vec::new();
        stream.map_or(Ok(0), |stream| stream.take(LONGEST + 1).read_to_end(&mut bytes)).map(|_| bytes)
    })
}

/// Returns what a program prints. No part of that is ever in a message.
fn run(what: &str, command: &mut Command) -> Result<String, Notice> {
    if comment::job().0.is_from_fork {
        let notice = Notice::error(format!("{what} is not run for a pull request from a fork"));
        return Err(notice.help("its author could print every secret; read it, then push it as a branch of your own"));
    }
    let limit = env::var(TIMEOUT).map_or(Ok(USUAL_TIMEOUT), |text| args::parse_duration(&text));
    let limit = limit.map_err(|why| Notice::error(format!("`{TIMEOUT}`: {why}")))?;
    let failed =
        |error: io::Error| Notice { causes: vec![error.to_string()], ..Notice::error(format!("cannot run {what}")) };
    // Where a person sits, it may ask for a password.
    let is_alone = !terminal::can_ask();
    if is_alone {
        command.stdin(Stdio::null()).stderr(Stdio::piped()).process_group(0);
    }
    let spawned = command.stdout(Stdio::piped()).spawn();
    let mut child = spawned.map_err(|error| failed(error).help("install it, or put it on PATH"))?;
    let (printed, complaint) = (read(child.stdout.take()), read(child.stderr.take()));
    let began = Instant::now();
    let status = loop {
        // An agent that it has started may hold the other stream for hours.
        let ended = child.try_wait().map_err(failed)?;
        if let Some(status) = ended.filter(|it| printed.is_finished() && (it.success() || complaint.is_finished())) {
            break status;
        }
        if began.elapsed() > limit {
            if is_alone {
                let _ = kill_process_group(Pid::from_child(&child), Signal::KILL);
            }
            let _ = child.kill().and_then(|()| child.wait());
            let notice = Notice::error(format!("{what} gave no answer within {} s", limit.as_secs()));
            return Err(
                notice.help(format!("if it waits for a password, log in first; `{TIMEOUT}=5m` gives it more time"))
            );
        }
        thread::sleep(Duration::from_millis(5));
    };
    let bytes =
        |reader: JoinHandle<io::Result<Vec<u8>>>| reader.join().expect("reading does not panic").map_err(failed);
    let printed = bytes(printed)?;
    if printed.len() as u64 > LONGEST {
        return Err(Notice::error(format!("{what} printed more than {} MiB", LONGEST >> 20)));
    }
    if !status.success() {
        let said = secret::redacted(String::from_utf8_lossy(&bytes(complaint)?).trim());
        let causes = Some(said).filter(|said| !said.is_empty()).into_iter().collect();
        return Err(Notice { causes, ..Notice::error(format!("{what} failed ({status})")) });
    }
    String::from_utf8(printed).ok().filter(|text| !text.contains('\0')).ok_or_else(|| {
        let notice = Notice::error(format!("{what} printed a NUL, or bytes that are no text"));
        notice.help("a setting is text: encode it, for example with `base64`")
    })
}
