//! The kind as its callers see it, and a share on its way to other options, without a cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use serde::Deserialize as _;
use tune_core::address::Address;
use tune_core::reading::{Facts, Reading};
use tune_core::resource::{Consent, Lifecycle};
use tune_core::value::Value;

use super::volume::{Refused, User};
use super::*;
use crate::object::{Object, Runs};
use crate::workload;
use crate::workload::pod::Pod;
use crate::workload::progress::{Progress, Step};

const OLD: &str = "rw,cache=strict,soft,serverino,actimeo=1";
const NEW: &str = "rw,cache=loose,soft,serverino,actimeo=1";

fn options(options: &[(&str, Value)]) -> Value {
    Value::Map(options.iter().map(|(name, value)| ((*name).to_owned(), value.clone())).collect())
}

/// Returns `smb_volume.media` with these attributes.
fn resource(attributes: &[(&str, Value)]) -> Resource {
    let attributes = attributes.iter().map(|(name, value)| ((*name).to_owned(), value.clone()));
    Resource {
        address: Address::new(KIND, "media"),
        provider: None,
        attributes: attributes.collect(),
        depends_on: BTreeSet::new(),
        lifecycle: Lifecycle::default(),
        sensitive: [].into(),
    }
}

fn loose(more: &[(&str, Value)]) -> Resource {
    let own = [("volume", Value::from("media")), ("mount_options", options(&[("cache", Value::from("loose"))]))];
    resource(&[&own, more].concat())
}

/// A volume whose list has these options.
fn stored(list: &[&str]) -> Json {
    json!({
        "metadata": { "name": "media" },
        "spec": { "csi": { "driver": DRIVER, "volumeHandle": "nas/media" }, "mountOptions": list },
    })
}

/// A Deployment with one pod on this node, or none.
fn user(name: &str, node: Option<&str>) -> User {
    let id = workload::Id::parse(&format!("deployment/media/{name}")).unwrap();
    let pod = |node: &str| {
        Pod::deserialize(json!({ "metadata": { "name": name, "uid": name }, "spec": { "nodeName": node } })).unwrap()
    };
    let stored = json!({ "metadata": { "name": name }, "spec": { "replicas": i32::from(node.is_some()) } });
    User { id, stored, pods: node.map(pod).into_iter().collect(), progress: Progress::default(), refused: None }
}

fn volume(users: Vec<User>, mounts: &[(&str, Option<&str>)]) -> Volume {
    let mounts = mounts.iter().map(|(node, options)| ((*node).to_owned(), Ok(options.map(str::to_owned)))).collect();
    Volume { users, mounts, ..Volume::default() }
}

#[test]
fn the_published_schema_is_current() {
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../schema/smb_volume.json");
    let current = format!("{:#}\n", kind().schema().json);
    if std::env::var_os("TUNE_REGENERATE").is_some() {
        fs::write(&file, &current).unwrap();
    }
    let is_current = fs::read_to_string(&file).unwrap_or_default() == current;
    assert!(is_current, "schema/smb_volume.json is stale: run the tests once with TUNE_REGENERATE=1");
}

#[test]
fn every_mistake_is_named() {
    let said = |resource: &Resource| {
        let problems = kind().desired(resource).err().unwrap_or_default();
        problems.into_iter().map(|it| format!("{}: {}", it.path, it.message)).collect::<Vec<_>>()
    };
    let written = options(&[
        ("cahce", Value::from("loose")),
        ("password", Value::from("hunter2")),
        ("nobrl", Value::Bool(true)),
        ("brl", Value::Bool(true)),
    ]);
    assert_eq!(
        said(&resource(&[("volume", Value::from("media")), ("mount_options", written)])),
        [
            "mount_options[\"cahce\"]: a share of SMB has no mount option `cahce`",
            "mount_options[\"nobrl\"]: `nobrl` contradicts another option",
            "mount_options[\"password\"]: `password` is not set here",
        ]
    );
    let one = ("mount_options", options(&[("nobrl", Value::Bool(true))]));
    assert_eq!(said(&resource(std::slice::from_ref(&one))), ["volume: one volume or one storage class is wanted"]);
    let class = [("storage_class", Value::from("smb")), one, ("remount", Value::from("now"))];
    assert_eq!(said(&resource(&class)), ["remount: a storage class is mounted nowhere"]);
}

/// The runbook deletes the volume to change its list.
#[test]
fn row_4_12_the_list_changes_in_place_and_comes_back_in_its_order() {
    let of = |name: &str, form: Option<&str>| {
        let form = form.map_or(Raw::Absent, |form| Raw::Text(form.to_owned()));
        (ItemKey(format!("persistentvolume/media/{name}")), form)
    };
    let before = stored(&["dir_mode=0777", "cache=none", "noserverino"]);
    let mut object = before.clone();
    let wanted = [of("cache", Some("cache=loose")), of("serverino", None), of("actimeo", Some("actimeo=60"))];
    put(&mut object, wanted.iter().map(|(key, want)| (key, want)));
    assert_eq!(object["spec"]["mountOptions"], json!(["dir_mode=0777", "cache=loose", "actimeo=60"]));
    let back = [of("serverino", Some("noserverino")), of("cache", Some("cache=none")), of("actimeo", None)];
    put(&mut object, back.iter().map(|(key, want)| (key, want)));
    assert_eq!(object, before);
}

#[test]
fn an_option_that_stood_twice_stands_twice_again() {
    let before = stored(&["actimeo=10", "dir_mode=0777", "actimeo=20"]);
    let mut object = before.clone();
    let key = ItemKey::from("persistentvolume/media/actimeo");
    for want in ["actimeo=30", "actimeo=20"] {
        put(&mut object, [(&key, &Raw::Text(want.to_owned()))]);
    }
    assert_eq!(object, before);
}

#[test]
fn row_4_24_a_list_that_was_absent_is_absent_again() {
    let mut absent = stored(&[]);
    absent["spec"].as_object_mut().unwrap().remove("mountOptions");
    let mut object = absent.clone();
    let key = ItemKey::from("persistentvolume/media/cache");
    for want in [Raw::Text("cache=loose".to_owned()), Raw::Absent] {
        put(&mut object, [(&key, &want)]);
    }
    assert_eq!(object, absent);
}

/// Returns what is said of a change: problems with `!`, dangers with `?`, activations with `@`, advice with `-`.
fn said(resource: &Resource, stored: &Json, volume: Volume) -> Vec<String> {
    let desired = kind().desired(resource).unwrap();
    let id = Id { is_class: false, name: "media".to_owned() };
    let mut object = Object::new(&crate::object::Id::Volume(id.clone()), stored.clone());
    let seen = Seen { waits_for: volume.progress(stored).waits_for, ..Seen::new(&volume, stored) };
    object.runs = Runs::Volume(volume);
    let evidence = BTreeMap::from([(id.to_string(), serde_json::to_string(&seen).unwrap())]);
    let items = desired.items.iter().map(|it| (it.key.clone(), object.item(&(KIND.to_owned(), it.key.clone()))));
    let reading = Reading { items: items.collect(), evidence: evidence.into() };
    let (facts, recorded) = (Facts::default(), BTreeSet::new());
    let Impact { items, advice, problems, .. } = kind().impact(&Question {
        desired: &desired,
        reading: &reading,
        facts: &facts,
        recorded: &recorded,
        is_revert: false,
    });
    let of = items.values().flat_map(|item| {
        let dangers = item.needs.iter().map(|(consent, danger)| format!("? {}: {danger}", consent.word()));
        dangers.chain(item.activations.iter().map(|activation| format!("@ {activation}"))).collect::<Vec<_>>()
    });
    let of: BTreeSet<String> = of.collect();
    let problems = problems.iter().map(|problem| format!("! {}", problem.message));
    problems.chain(of).chain(advice.iter().map(|advice| format!("- {} {}", advice.code, advice.text))).collect()
}

fn has(said: &[String], start: &str) -> bool {
    said.iter().any(|line| line.starts_with(start))
}

#[test]
fn row_4_8_whoever_writes_beside_a_loose_cache_loses_data() {
    let volume = |writers: usize| Volume { writers, ..volume(vec![user("a", Some("n"))], &[("n", Some(OLD))]) };
    let told = said(&loose(&[]), &stored(&["cache=strict"]), volume(3));
    assert!(has(&told, &format!("? {}: 3 pods write to this share", Consent::DataLoss.word())), "{told:?}");
    assert!(has(&told, "- tune::smb::loose_cache"), "{told:?}");
    assert!(!has(&said(&loose(&[]), &stored(&["cache=strict"]), volume(1)), "?"));
}

#[test]
fn row_4_9_an_option_that_is_overruled_is_found() {
    let wanted =
        resource(&[("volume", Value::from("media")), ("mount_options", options(&[("actimeo", Value::from(60))]))]);
    let of = |list: &[&str]| said(&wanted, &stored(list), volume(Vec::new(), &[]));
    assert!(of(&["acregmax=5"]).iter().any(|line| line.contains("The kernel ignores `actimeo`")));
    assert!(of(&[]).iter().any(|line| line.contains("sees the size of a file as it was")));
    let both = options(&[("actimeo", Value::from(60)), ("acregmax", Value::from(5))]);
    let both = resource(&[("volume", Value::from("media")), ("mount_options", both)]);
    let told = said(&both, &stored(&[]), volume(Vec::new(), &[]));
    assert!(told.iter().any(|line| line.contains("The kernel ignores `actimeo`")), "{told:?}");
}

#[test]
fn row_4_18_a_dead_server_is_noticed_by_its_echo() {
    let echo = options(&[("echo_interval", Value::from(10))]);
    let wanted = resource(&[("volume", Value::from("media")), ("mount_options", echo)]);
    let told = said(&wanted, &stored(&[]), volume(Vec::new(), &[]));
    assert!(told.iter().any(|line| line.contains("TCP's keepalive does not count for a share")), "{told:?}");
}

#[test]
fn row_4_10_an_option_that_does_nothing_is_found() {
    let wanted =
        resource(&[("volume", Value::from("media")), ("mount_options", options(&[("noatime", Value::Bool(true))]))]);
    let told = said(&wanted, &stored(&[]), volume(Vec::new(), &[]));
    assert!(has(&told, "- tune::smb::does_nothing `noatime` changes nothing"), "{told:?}");
}

#[test]
fn row_4_11_a_strict_cache_caches_too() {
    let told = said(&loose(&[]), &stored(&[]), volume(Vec::new(), &[]));
    assert!(
        told.iter().any(|line| line.contains("`cache = \"strict\"`, which is the default, caches too")),
        "{told:?}"
    );
}

/// What the volume says is not what a node has mounted.
#[test]
fn row_4_14_a_share_that_is_still_mounted_as_before_is_named() {
    let mounted = || volume(vec![user("a", Some("n"))], &[("n", Some(OLD))]);
    let told = said(&loose(&[]), &stored(&["cache=loose"]), mounted());
    assert!(has(&told, "- tune::smb::old_mount The share stays mounted with other options on n"), "{told:?}");
    assert!(!has(&told, "@"), "{told:?}");
    let now = loose(&[("remount", Value::from("now"))]);
    let told = said(&now, &stored(&["cache=loose"]), mounted());
    assert!(has(&told, "@ restart of what uses persistentvolume/media"), "{told:?}");
    assert!(has(&told, "? outage: deployment/media/a (on n) stops while the share is mounted anew"), "{told:?}");
    let done = volume(vec![user("a", Some("n"))], &[("n", Some(NEW))]);
    let mut as_wanted = stored(&["cache=loose"]);
    as_wanted["metadata"]["annotations"] = json!({ "tune/remount": "now" });
    assert!(said(&now, &as_wanted, done).is_empty());
}

#[test]
fn whoever_would_not_come_back_is_not_stopped() {
    let now = loose(&[("remount", Value::from("now"))]);
    let of = |change: fn(&mut Volume)| {
        let mut volume = volume(vec![user("a", Some("n"))], &[("n", Some(OLD))]);
        change(&mut volume);
        said(&now, &stored(&[]), volume)
    };
    let told = of(|it| drop(it.nobodys.insert("job".to_owned(), "it belongs to no Deployment".to_owned())));
    assert!(has(&told, "! pod `job` uses the volume"), "{told:?}");
    let told = of(|it| it.twins = ["other".to_owned()].into());
    assert!(has(&told, "! other and this volume have the same `volumeHandle`"), "{told:?}");
    let told = of(|it| drop(it.mounts.insert("m".to_owned(), Err("away".to_owned()))));
    assert!(has(&told, "! `m` does not tell how the share is mounted: away"), "{told:?}");
}

/// Every workload stops, the share goes from every node, one comes back first, and then the others.
#[test]
fn row_4_25_one_workload_is_the_first_to_come_back() {
    let wanted = stored(&["cache=loose"]);
    let mut now = volume(vec![user("a", Some("n")), user("b", Some("m"))], &[("n", Some(OLD)), ("m", Some(OLD))]);
    let mut order = Vec::new();
    for _ in 0..9 {
        let Progress { waits_for, step, failed } = now.progress(&wanted);
        assert_eq!(failed, None);
        let Some(what) = waits_for else { break };
        match step {
            Some(Step::Stop(ids)) => {
                order.push(format!("stop {}", ids.len()));
                now.users.iter_mut().for_each(|user| user.stored = user.stopped());
            }
            Some(Step::Start(ids)) => {
                order.push(format!("start {}", ids.len()));
                for user in now.users.iter_mut().filter(|user| ids.contains(&user.id)) {
                    user.stored = user.started().unwrap();
                }
            }
            // The pods end, and then the driver unmounts.
            _ if now.users.iter().any(|user| !user.pods.is_empty()) => {
                order.push(what);
                now.users.iter_mut().for_each(|user| user.pods.clear());
            }
            _ => {
                order.push(what);
                now.mounts.values_mut().for_each(|mounted| *mounted = Ok(None));
            }
        }
    }
    assert_eq!(order, ["stop 2", "pod `a` to end", "the share to be unmounted on `m`", "start 1", "start 1"]);
    assert!(
        now.users
            .iter()
            .all(|user| user.stored == json!({ "metadata": { "name": user.id.name }, "spec": { "replicas": 1 } }))
    );
}

/// A person, or a controller, does not know why it is down.
#[test]
fn what_somebody_starts_in_the_middle_is_stopped_again() {
    let wanted = stored(&["cache=loose"]);
    let mut now = volume(vec![user("a", Some("n"))], &[("n", Some(OLD))]);
    let before = now.users[0].stored.clone();
    now.users[0].stored = now.users[0].stopped();
    assert!(!now.is_disturbed());
    now.users[0].stored["spec"]["replicas"] = json!(2);
    assert!(now.is_disturbed());
    assert!(matches!(now.progress(&wanted).step, Some(Step::Stop(ids)) if ids.len() == 1));
    now.users[0].stored = now.users[0].stopped();
    assert_eq!(now.users[0].stored["spec"]["replicas"], 0);
    // Where it was started after all had gone, nothing is left to do but to remember no more of it.
    now.users[0].stored["spec"]["replicas"] = json!(2);
    now.mounts = [("n".to_owned(), Ok(Some(NEW.to_owned())))].into();
    assert!(matches!(now.progress(&wanted).step, Some(Step::Start(ids)) if ids.len() == 1));
    assert_eq!(now.users[0].started().unwrap(), before);
}

#[test]
fn row_4_19_a_share_that_cannot_be_mounted_ends_it() {
    let mut first = user("a", Some("n"));
    let why = "mount error(22): Invalid argument".to_owned();
    first.refused = Some(Refused { pod: "a".to_owned(), why, count: 3 });
    let failed = volume(vec![first], &[("n", None)]).progress(&stored(&["cache=loose"])).failed.unwrap();
    assert_eq!(failed, "the share cannot be mounted for deployment/media/a: mount error(22): Invalid argument");
}

#[tokio::test(start_paused = true)]
async fn nobody_stays_stopped_for_a_share_that_is_never_unmounted() {
    let stopped = User { stored: user("a", Some("node-1")).stopped(), ..user("a", None) };
    let (volume, remounts) = (volume(vec![stopped], &[("node-1", Some("rw"))]), Remounts::default());
    let failure = || {
        let mut progress = volume.progress(&stored(&[]));
        remounts.limit("media", &volume, &mut progress);
        progress.failed
    };
    assert_eq!(failure(), None);
    tokio::time::advance(tune_core::rollout::Rollout::TIMEOUT / 2).await;
    assert_eq!(failure().unwrap(), "it waited in vain for the share to be unmounted on `node-1`");
}
