//! What the evidence says about the machine: how it boots, what is mounted, which modules it loads, and which files
//! take part at the next boot. This module draws no conclusion for a setting.

use tune_core::item::{ItemKey, Raw};
use tune_core::reading::Layer;
use tune_remote::{Evidence, Half};

use crate::boot::{Boot, Outcome, Program, Setting};
use crate::copied;
use crate::drop_in;
use crate::files;
use crate::known;
use crate::pairs;
use crate::value;

/// Every file that is looked at beside the parameters themselves.
pub(crate) const EVIDENCE: &[&str] = &[
    "/etc/sysctl.d/*.conf",
    "/run/sysctl.d/*.conf",
    "/usr/local/lib/sysctl.d/*.conf",
    "/usr/lib/sysctl.d/*.conf",
    "/lib/sysctl.d/*.conf",
    "/etc/sysctl.conf",
    "/etc/modules",
    "/etc/modules-load.d/*.conf",
    "/run/modules-load.d/*.conf",
    "/usr/local/lib/modules-load.d/*.conf",
    "/usr/lib/modules-load.d/*.conf",
    INIT,
    MOUNTS,
    KUBELET_STATE,
    ADDRESSES,
    "/proc/sys/net/ipv6/conf/*/accept_ra",
    TUNED,
    "/run/tuned/tuned.pid",
    "/etc/systemd/system/multi-user.target.wants/tuned.service",
    "/proc/sys/vm/dirty_ratio",
    "/proc/sys/vm/dirty_bytes",
    "/proc/sys/vm/dirty_background_ratio",
    "/proc/sys/vm/dirty_background_bytes",
];

/// What is only looked at for being there: udev keeps what it knows of devices, where it runs at all.
pub(crate) const TIMES: &[&str] = &[UDEV];

const UDEV: &str = "/run/udev/data";
const ADDRESSES: &str = "/proc/net/if_inet6";
const TUNED: &str = "/etc/tuned/tuned-main.conf";
const INIT: &str = "/proc/1/comm";
const MOUNTS: &str = "/proc/self/mountinfo";
/// Every kubelet keeps this file, and nothing secret is in it.
const KUBELET_STATE: &str = "/var/lib/kubelet/cpu_manager_state";

/// What process 1 is called where something other than systemd boots the machine. Any other name is that of a
/// container's main program, for which the rules of systemd are as good as any.
const OTHER_INITS: &[&str] = &["init", "openrc-init", "runit", "s6-svscan", "dinit", "finit", "busybox", "procd"];

/// Targets of links by which a configuration manager generates `/etc`.
const STORES: &[&str] = &["/nix/store/", "/etc/static/", "/gnu/store/"];

/// Returns the program that sets parameters at boot.
pub(crate) fn boot_program(evidence: &Evidence) -> Program {
    if other_init(evidence).is_some() { Program::Procps } else { Program::Systemd }
}

/// Returns what process 1 is called, where it is an init system other than systemd.
pub(crate) fn other_init(evidence: &Evidence) -> Option<&str> {
    let name = evidence.files.get(INIT)?.trim();
    OTHER_INITS.contains(&name).then_some(name)
}

/// Returns whether pods run on this machine.
pub(crate) fn runs_pods(evidence: &Evidence) -> bool {
    evidence.files.contains_key(KUBELET_STATE) || evidence.unreadable.contains_key(KUBELET_STATE)
}

/// Returns whether a file tells the boot to load the module. The two spellings of a module's name are the same.
pub(crate) fn loads_module(evidence: &Evidence, module: &str) -> bool {
    let plain = |name: &str| name.replace('-', "_");
    let lists = evidence.files.iter().filter(|(path, _)| path.contains("/modules-load.d/") || *path == "/etc/modules");
    lists.flat_map(|(_, text)| text.lines()).any(|line| {
        let line = line.trim();
        !line.starts_with(['#', ';']) && line.split_whitespace().next().is_some_and(|name| plain(name) == plain(module))
    })
}

/// Returns whether the parameter's file is the kernel's own, and not one that somebody mounted over it.
pub(crate) fn is_kernels_own(evidence: &Evidence, proc_path: &str) -> bool {
    let Some(mounts) = evidence.files.get(MOUNTS) else { return true };
    let above = mounts.lines().filter_map(|line| {
        let (fields, rest) = line.split_once(" - ")?;
        let point = fields.split(' ').nth(4)?;
        let below = proc_path.strip_prefix(point)?;
        let covers = point == "/" || below.is_empty() || below.starts_with('/');
        covers.then(|| (point.len(), rest.split(' ').next().unwrap_or_default()))
    });
    // Of two mounts on one point the later one is seen.
    above.max_by_key(|(length, _)| *length).is_none_or(|(_, kind)| kind == "proc")
}

/// Returns a file of `/etc/sysctl.d` that a configuration manager generates.
pub(crate) fn generated(evidence: &Evidence) -> Option<&str> {
    let is_generated = |(path, to): &(&String, &String)| {
        path.starts_with("/etc/sysctl.d/") && STORES.iter().any(|store| to.starts_with(store))
    };
    evidence.links.iter().find(is_generated).map(|(path, _)| path.as_str())
}

/// An IPv6 address of an interface.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Address<'a> {
    /// In 32 hexadecimal digits.
    pub(crate) digits: &'a str,
    /// Whether it is good for one link only.
    pub(crate) is_link_local: bool,
    /// Whether it has no end; those that a router announced have one.
    pub(crate) is_permanent: bool,
    pub(crate) interface: &'a str,
}

/// Returns every IPv6 address but the loopback's own: address, index, prefix length, scope, flags and interface, as
/// `if6_seq_show` in `net/ipv6/addrconf.c` prints them.
pub(crate) fn addresses(evidence: &Evidence) -> impl Iterator<Item = Address<'_>> {
    let lines = evidence.files.get(ADDRESSES).into_iter().flat_map(|text| text.lines());
    lines.filter_map(|line| {
        let [digits, _, _, scope, flags, interface] = line.split_whitespace().collect::<Vec<_>>()[..] else {
            return None;
        };
        let flags = u32::from_str_radix(flags, 16).ok()?;
        (scope != "10").then_some(Address {
            digits,
            is_link_local: scope == "20",
            is_permanent: flags & 0x80 != 0,
            interface,
        })
    })
}

/// Returns whether TuneD runs here and applies `/etc/sysctl.conf` last whenever it starts, as it does unless
/// `reapply_sysctl` is off: `_apply_system_sysctl` in `tuned/plugins/plugin_sysctl.py` of TuneD 2.
pub(crate) fn tuned_applies_again(evidence: &Evidence) -> bool {
    let runs = |path: &String| path.ends_with("/tuned.pid") || path.ends_with("/tuned.service");
    let is_off = |text: &String| {
        text.lines().filter_map(|line| line.split_once('=')).any(|(name, value)| {
            name.trim() == "reapply_sysctl" && matches!(value.trim().to_lowercase().as_str(), "0" | "false")
        })
    };
    evidence.files.keys().chain(evidence.links.keys()).any(runs) && !evidence.files.get(TUNED).is_some_and(is_off)
}

/// Returns an item's setting, for a forecast. `live` is its form.
pub(crate) fn setting<'a>(evidence: &Evidence, item: &'a ItemKey, live: &Raw) -> Setting<'a> {
    let names = pairs::names_of(item);
    let text = match live {
        Raw::Text(_) if pairs::pair_of(item).is_some() => Half::of(live).map_or("", |half| half.value),
        Raw::Text(text) => copied::value(&item.0, text),
        Raw::Absent | Raw::File(_) | Raw::Secret(_) => "",
    };
    let is_number = !names.iter().any(|name| known::is_text(name) || value::is_special(name));
    let count = value::numbers(text).filter(|_| is_number).map_or(0, |numbers| numbers.len());
    // The loopback interface is there before udev, whose rule leaves it out.
    let appears = evidence.times.contains_key(UDEV) && known::interface(&item.0).is_some();
    Setting { names, count, appears }
}

/// Returns the live value of a parameter that was read as evidence.
pub(crate) fn live<'a>(evidence: &'a Evidence, proc_path: &str) -> Option<&'a str> {
    evidence.files.get(proc_path).map(|text| text.trim())
}

/// Returns the files that take part in a boot, with one of them replaced.
///
/// A link that leads nowhere takes part too: it hides files of its name in other directories.
pub(crate) fn files<'a>(
    evidence: &'a Evidence,
    replaced: Option<(&'a str, &'a str)>,
) -> impl Iterator<Item = (&'a str, &'a str)> + Clone {
    let found = evidence.files.iter().map(|(path, text)| (path.as_str(), text.as_str()));
    let dangling = evidence.links.keys().filter(|path| !evidence.files.contains_key(*path));
    found
        .chain(dangling.map(|path| (path.as_str(), "")))
        .filter(move |(path, _)| replaced.is_none_or(|(other, _)| *path != other))
        .chain(replaced)
}

/// Returns a file that takes part in a boot but could not be read.
pub(crate) fn unreadable(evidence: &Evidence) -> Option<&str> {
    evidence.unreadable.keys().find(|path| files::counts(path)).map(String::as_str)
}

/// What the files of a machine set, worked out once for all its parameters.
#[derive(Debug)]
pub(crate) struct Files {
    /// At the next boot if nothing is changed; nothing, if a file that takes part cannot be read.
    next_boot: Option<Boot>,
    /// By those that are ours, of whichever resource.
    ours: Boot,
}

impl Files {
    /// Returns what the files say.
    pub(crate) fn of(evidence: &Evidence) -> Self {
        let next_boot = unreadable(evidence).is_none().then(|| Boot::of(boot_program(evidence), files(evidence, None)));
        let ours =
            files(evidence, None).filter(|(path, text)| path.starts_with("/etc/sysctl.d/") && drop_in::is_ours(text));
        Self { next_boot, ours: Boot::of(Program::Systemd, ours) }
    }
}

/// Returns what the next boot would make of an item's setting if nothing is changed.
pub(crate) fn next_boot(files: &Files, setting: &Setting<'_>, item: &ItemKey, show: impl Fn(&Raw) -> String) -> Layer {
    let Some(boot) = &files.next_boot else { return Layer::default() };
    let kernel_default = |source| Layer { value: Some("kernel default".to_owned()), source };
    match boot.outcome(setting) {
        Outcome::KernelDefault => kernel_default(None),
        Outcome::Excluded(source) => kernel_default(Some(source)),
        Outcome::Set(set) => {
            Layer { value: Some(show(&raw_of(item, &set.name, &set.value))), source: Some(set.source()) }
        }
    }
}

/// Returns what a file of ours, of whichever resource, sets the item's setting to.
pub(crate) fn configured(files: &Files, setting: &Setting<'_>, item: &ItemKey, show: impl Fn(&Raw) -> String) -> Layer {
    match files.ours.outcome(setting) {
        // What sets it by the way is a line for another item.
        Outcome::Set(set) if pairs::names_of(item).contains(&set.name.as_str()) => {
            Layer { value: Some(show(&raw_of(item, &set.name, &set.value))), source: Some(set.source()) }
        }
        _ => Layer::default(),
    }
}

/// The restorable form of an item whose setting has this value under this name.
fn raw_of(item: &ItemKey, name: &str, value: &str) -> Raw {
    if pairs::pair_of(item).is_some() { Half { name, value }.raw() } else { Raw::Text(value.to_owned()) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeMap;

    fn evidence(files: &[(&str, &str)]) -> Evidence {
        let files = files.iter().map(|(path, text)| ((*path).to_owned(), (*text).to_owned())).collect();
        Evidence { files, ..Evidence::default() }
    }

    #[test]
    fn process_one_tells_how_the_machine_boots() {
        for (name, expect) in
            [("systemd\n", Program::Systemd), ("init\n", Program::Procps), ("sleep\n", Program::Systemd)]
        {
            assert_eq!(boot_program(&evidence(&[(INIT, name)])), expect, "{name}");
        }
        assert_eq!(boot_program(&Evidence::default()), Program::Systemd);
    }

    #[test]
    fn mounts_over_parameters_are_seen() {
        let mounts = "30 1 0:5 / / rw - overlay overlay rw\n\
                      31 30 0:6 / /proc rw,nosuid shared:3 - proc proc rw\n\
                      32 31 0:6 /sys /proc/sys ro - proc proc rw\n\
                      33 32 0:7 / /proc/sys/vm rw - tmpfs tmpfs rw\n";
        let evidence = evidence(&[(MOUNTS, mounts)]);
        assert!(!is_kernels_own(&evidence, "/proc/sys/vm/swappiness"));
        assert!(is_kernels_own(&evidence, "/proc/sys/kernel/panic"));
        assert!(is_kernels_own(&evidence, "/proc/sys/vmx/y"));
        assert!(is_kernels_own(&Evidence::default(), "/proc/sys/vm/swappiness"));
    }

    #[test]
    fn modules_are_found_in_either_spelling() {
        let evidence = evidence(&[
            ("/etc/modules-load.d/k8s.conf", "# nf_conntrack\nbr-netfilter\n"),
            ("/etc/modules", "overlay"),
            ("/etc/sysctl.d/a.conf", "ip_vs"),
        ]);
        assert!(loads_module(&evidence, "br_netfilter") && loads_module(&evidence, "overlay"));
        assert!(!loads_module(&evidence, "nf_conntrack") && !loads_module(&evidence, "ip_vs"));
    }

    #[test]
    fn tuned_applies_sysctl_conf_again_unless_told_not_to() {
        let running = ("/run/tuned/tuned.pid", "812\n");
        assert!(tuned_applies_again(&evidence(&[running])));
        assert!(tuned_applies_again(&evidence(&[running, (TUNED, "# reapply_sysctl = 0\nreapply_sysctl = 1\n")])));
        assert!(!tuned_applies_again(&evidence(&[running, (TUNED, "reapply_sysctl = False\n")])));
        assert!(!tuned_applies_again(&evidence(&[(TUNED, "reapply_sysctl = 1\n")])));
    }

    #[test]
    fn addresses_are_told_apart() {
        let evidence = evidence(&[(
            ADDRESSES,
            "00000000000000000000000000000001 01 80 10 80       lo\n\
             fe80000000000000505ba3fffeab5e17 05 40 20 80     eth0\n\
             20010db8000000000000000000000001 05 40 00 00     eth0\n",
        )]);
        let shown: Vec<_> = addresses(&evidence).map(|it| (it.interface, it.is_link_local, it.is_permanent)).collect();
        assert_eq!(shown, [("eth0", true, true), ("eth0", false, false)]);
    }

    #[test]
    fn a_generated_etc_is_noticed() {
        let linked = |to: &str| Evidence {
            links: BTreeMap::from([("/etc/sysctl.d/60-nixos.conf".to_owned(), to.to_owned())]),
            ..Evidence::default()
        };
        assert!(generated(&linked("/etc/static/sysctl.d/60-nixos.conf")).is_some());
        assert!(generated(&linked("../sysctl.conf")).is_none());
    }

    #[test]
    fn a_link_to_nowhere_hides_other_files() {
        let mut evidence = evidence(&[("/usr/lib/sysctl.d/50-x.conf", "vm.swappiness = 1")]);
        let key = ItemKey::from("vm.swappiness");
        let show = |raw: &Raw| format!("{raw:?}");
        let live = Raw::Text("60".to_owned());
        let forecast =
            |evidence: &Evidence| next_boot(&Files::of(evidence), &setting(evidence, &key, &live), &key, show);
        assert_eq!(forecast(&evidence).source.unwrap(), "/usr/lib/sysctl.d/50-x.conf:1");
        evidence.links.insert("/etc/sysctl.d/50-x.conf".to_owned(), "/nowhere".to_owned());
        assert_eq!(forecast(&evidence).value.unwrap(), "kernel default");
    }
}
