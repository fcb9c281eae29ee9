//! The kind as its callers see it, and the contract that every provider keeps.

mod contract;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use tune_core::address::Address;
use tune_core::item::FileState;
use tune_core::reading::Facts;
use tune_core::resource::Lifecycle;
use tune_core::value::Value;

use super::*;
use crate::mounts::{drop_in, place_of, unit};

const MOUNTED: &str = "rw,relatime,vers=3.1.1,cache=strict,username=a,uid=1000,forceuid,gid=0,noforcegid,addr=10.0.0.1,file_mode=0755,\
                       dir_mode=0755,soft,nounix,serverino,mapposix,nobrl,rsize=1,wsize=1,echo_interval=60,actimeo=1,closetimeo=1";

fn resource(path: &str, options: &[&str]) -> Resource {
    let attributes = BTreeMap::from([
        ("host".to_owned(), Value::from("host.a")),
        ("path".to_owned(), Value::from(path)),
        ("options".to_owned(), Value::List(options.iter().map(|option| Value::from(*option)).collect())),
    ]);
    let (depends_on, lifecycle) = (BTreeSet::new(), Lifecycle::default());
    Resource {
        address: Address::new(KIND, "a"),
        provider: None,
        attributes,
        depends_on,
        lifecycle,
        sensitive: BTreeSet::new(),
    }
}

#[test]
fn the_published_schema_is_current() {
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../schema/smb_mount.json");
    let current = format!("{:#}\n", kind().schema().json);
    if std::env::var_os("TUNE_REGENERATE").is_some() {
        fs::write(&file, &current).unwrap();
    }
    let is_current = fs::read_to_string(&file).unwrap_or_default() == current;
    assert!(is_current, "schema/smb_mount.json is stale: run the tests once with TUNE_REGENERATE=1");
}

/// As `systemd-escape -p` does it.
#[test]
fn a_place_has_the_unit_that_systemd_gives_it() {
    for (place, name) in [
        ("/mnt/media", "mnt-media"),
        ("/mnt/my-nas", "mnt-my\\x2dnas"),
        ("/mnt/with space", "mnt-with\\x20space"),
        ("/.hidden/a.b", "\\x2ehidden-a.b"),
    ] {
        assert_eq!(unit(place), name);
        assert_eq!(place_of(&drop_in(place)).as_deref(), Some(place));
    }
    for key in
        ["/etc/passwd", "/etc/systemd/system/.mount.d/zz-tune.conf", "/etc/systemd/system/a--b.mount.d/zz-tune.conf"]
    {
        assert_eq!(place_of(&ItemKey::from(key)), None, "{key}");
    }
}

#[test]
fn every_mistake_is_named_and_no_password_is() {
    let said = |path: &str, options: &[&str]| {
        let problems = kind().desired(&resource(path, options)).err().unwrap_or_default();
        problems.into_iter().map(|it| format!("{}: {} ({})", it.path, it.message, it.label)).collect::<Vec<_>>()
    };
    assert!(said("/mnt/media", &["credentials=/etc/nas.cred", "cache=strict", "nobrl"]).is_empty());
    assert_eq!(
        said("mnt", &["cahce=strict", "password=hunter2", "nobrl=1", "x-systemd.automount"]),
        [
            "path: `mnt` is no place where a share is mounted (it begins with a slash: `/mnt/media`)",
            "options[0]: a share of SMB has no mount option `cahce` (did you mean `cache`?)",
            "options[1]: `password` does not belong here (keep it in the file that `credentials` names)",
            "options[2]: `nobrl` has another value (it takes `true` or `false`)",
            "options[3]: a share of SMB has no mount option `x-systemd.automount` (what is for systemd stays in `/etc/fstab`)",
        ]
    );
    assert_eq!(
        said("/mnt/a", &["cache=strict"]),
        ["options: nobody logs in with these options (there is no `credentials`)"]
    );
}

/// Returns what is said of a change: problems with `!`, dangers with `?`, activations with `@`, advice with `-`.
fn said(options: &[&str], table: &str) -> Vec<String> {
    judged(&kind().desired(&resource("/mnt/media", options)).unwrap(), &Raw::Absent, &[(mounts::TABLE, table)])
}

fn judged(desired: &Desired, there: &Raw, files: &[(&str, &str)]) -> Vec<String> {
    let files = files.iter().map(|(path, text)| ((*path).to_owned(), (*text).to_owned())).collect();
    let evidence = Evidence { files, ..Evidence::default() };
    let found = Found { raw: there.clone(), writable: true, mode: None };
    let items = desired.items.iter().map(|it| (it.key.clone(), kind().layers(&it.key, &found, &evidence))).collect();
    let reading = Reading { items, evidence: evidence.to_texts().into() };
    let (facts, recorded) = (Facts::default(), BTreeSet::new());
    let Impact { items, advice, problems, .. } =
        kind().impact(&Question { desired, reading: &reading, facts: &facts, recorded: &recorded, is_revert: false });
    let problems = problems.iter().map(|problem| format!("! {}", problem.message));
    let of = items.values().flat_map(|item| {
        let dangers = item.needs.values().map(|danger| format!("? {danger}"));
        dangers.chain(item.activations.iter().map(|activation| format!("@ {activation}"))).collect::<Vec<_>>()
    });
    problems.chain(of).chain(advice.iter().map(|advice| format!("- {} {}", advice.code, advice.text))).collect()
}

#[test]
fn options_change_while_the_share_stays_mounted() {
    let table = format!("//nas/media /mnt/media cifs {MOUNTED} 0 0\n");
    assert_eq!(said(&["guest", "uid=1000", "nobrl", "actimeo=30"], &table), ["@ reload of mnt-media.mount"]);
    let told = said(&["guest", "cache=loose"], &table);
    assert!(told.iter().any(|line| line.starts_with("- tune::smb_mount::loose")), "{told:?}");
    assert!(told.iter().any(|line| line.contains("The share has `nobrl`, `uid=1000` now")), "{told:?}");
    assert_eq!(said(&["guest", "nobrl"], ""), ["! no share of SMB is mounted at `/mnt/media`"]);
    assert_eq!(said(&["guest"], "/dev/sda /mnt/media ext4 rw 0 0\n"), ["! no share of SMB is mounted at `/mnt/media`"]);
}

#[test]
fn a_file_says_what_it_sets() {
    let desired = kind().desired(&resource("/mnt/media", &["credentials=/etc/100%.cred", "nobrl"])).unwrap();
    let item = &desired.items[0];
    assert_eq!(kind().show(&item.key, &item.want), "credentials=/etc/100%.cred,nobrl");
    let Raw::File(FileState { content, .. }) = &item.want else { panic!() };
    assert!(String::from_utf8_lossy(content).ends_with("[Mount]\nOptions=credentials=/etc/100%%.cred,nobrl\n"));
}

#[test]
fn what_a_reload_has_set_a_reload_takes_back() {
    let mut back = kind().desired(&resource("/mnt/media", &["guest", "vers=3.0", "actimeo=30"])).unwrap();
    let ours = std::mem::replace(&mut back.items[0].want, Raw::Absent);
    let table = format!("//nas/media /mnt/media cifs {} 0 0\n", MOUNTED.replace("3.1.1", "3.0"));
    let said = |fstab: &str| judged(&back, &ours, &[(mounts::TABLE, &table), (mounts::FSTAB, fstab)]);
    assert_eq!(said("//nas/media\t/mnt/media  cifs guest,vers=3.0,_netdev 0 0"), ["@ reload of mnt-media.mount"]);
    assert!(said("//nas/media /mnt/media cifs guest,vers=2.1 0 0")[0].starts_with("? `/mnt/media` is unmounted"));
}

fn with_login(password: &str) -> Result<Desired, Vec<Problem>> {
    let mut resource = resource("/mnt/media", &["nobrl", "uid=1000"]);
    let login = [("username", "a"), ("password", password)].map(|(name, text)| (name.to_owned(), Value::from(text)));
    resource.attributes.insert("credentials".to_owned(), Value::Map(login.into()));
    kind().desired(&resource)
}

#[test]
fn a_login_is_a_secret_file_and_takes_a_new_mount() {
    let desired = with_login("a,b c").unwrap();
    let [login, options] = &desired.items[..] else { panic!("{desired:?}") };
    assert_eq!(login.want, Raw::File(FileState { mode: 0o600, ..FileState::public("username=a\npassword=a,b c\n") }));
    assert_eq!([login, options].map(|it| kind().secrets(&it.key, &it.want).is_empty()), [false, true]);
    assert_eq!(kind().show(&options.key, &options.want), format!("nobrl,uid=1000,credentials={}", login.key));
    let table = format!("//nas/media /mnt/media cifs {MOUNTED} 0 0\n");
    let said = judged(&desired, &Raw::Absent, &[(mounts::TABLE, &table)]);
    assert!(said.contains(&"@ restart of mnt-media.mount".to_owned()), "{said:?}");
    assert!(with_login("a\nusername=root").unwrap_err()[0].message.contains("control character"));
}
