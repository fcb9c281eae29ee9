//! Each rule on a simulated cluster: what a plan refuses would not have worked, and what it allows works. And with changes of
//! all kinds at once: a clean plan never leaves a machine off.

use std::collections::BTreeMap;

use tune_core::contract::{Impact, Outcome, Question};
use tune_core::item::{ItemKey, Raw};
use tune_core::reading::{Facts, Reading};
use tune_core::value::Value;
use tune_testkit::random::Random;

use super::lab::{Lab, VMID, cluster};
use crate::forecast;
use crate::key::Key;
use crate::rules::{Machine, RULES, Then};
use crate::tests::{text, wanted};
use crate::vm::{self, LastCluster};

type Wanted = Vec<(&'static str, Value)>;

/// One rule tried.
struct Example {
    rule: &'static str,
    /// What the machine has beside the usual.
    has: &'static str,
    /// What breaks the rule.
    broken: Wanted,
    /// What the help of the problem leads to; nothing where no token may do it, or the simulated host has no such device.
    good: Wanted,
}

fn example<const B: usize, const G: usize>(
    rule: &'static str,
    has: &'static str,
    broken: [(&'static str, Value); B],
    good: [(&'static str, Value); G],
) -> Example {
    Example { rule, has, broken: broken.into(), good: good.into() }
}

fn of(text: &str) -> Value {
    Value::from(text)
}

fn n(number: i64) -> Value {
    Value::from(number)
}

const ON: Value = Value::Bool(true);
const OFF: Value = Value::Bool(false);

#[rustfmt::skip]
fn examples() -> Vec<Example> {
    let (aio, cache, queues) = ("disk/scsi0/aio", "disk/scsi0/cache", "disk/scsi0/queues");
    let nodes = "numa: 1\nnuma0: cpus=0-1,memory=2048";
    let e1000 = "net0: e1000=BC:24:11:00:01:07,bridge=vmbr0";
    vec![
        example("an iothread has its controller", "scsihw: virtio-scsi-pci", [("disk/scsi0/iothread", ON)], [("disk/scsi0/iothread", ON), ("scsihw", of("virtio-scsi-single"))]),
        example("native I/O goes past the host's cache", "", [(aio, of("native")), (cache, of("writeback"))], [(aio, of("native")), (cache, of("none"))]),
        example("limits of a disk go together", "", [("disk/scsi0/mbps_max", n(5))], [("disk/scsi0/mbps", n(5)), ("disk/scsi0/mbps_max", n(10))]),
        example("a burst is not below its limit", "", [("disk/scsi0/iops_max", n(100))], [("disk/scsi0/iops", n(50)), ("disk/scsi0/iops_max", n(100))]),
        example("a disk has queues that exist", "", [(queues, n(2000))], [(queues, n(4))]),
        example("a disk forgets its writes on old machine types only", "", [("disk/scsi0/snapshot", ON)], [("disk/scsi0/snapshot", ON), ("machine", of("pc-i440fx-9.2"))]),
        example("queues and packet size are for virtio", e1000, [("network/net0/queues", n(4))], [("network/net0/queues", n(4)), ("network/net0/model", of("virtio"))]),
        example("a packet is as large as IP needs", "", [("network/net0/mtu", n(500))], [("network/net0/mtu", n(1400))]),
        example("vcpus fit into the sockets", "", [("vcpus", n(4))], [("vcpus", n(4)), ("cores", n(4))]),
        example("the node has the processors", "", [("cores", n(32))], [("cores", n(16))]),
        example("the weight is one of control groups", "", [("cpuunits", n(20_000))], [("cpuunits", n(10_000))]),
        example("UEFI has a 64-bit processor", "", [("bios", of("ovmf")), ("cpu", of("kvm32"))], [("bios", of("ovmf")), ("cpu", of("x86-64-v2-AES"))]),
        example("the host's processor is there with KVM only", "", [("kvm", OFF), ("cpu", of("host"))], [("kvm", OFF), ("cpu", of("qemu64"))]),
        example("addresses have a width that exists", "cpu: kvm64", [("cpu/phys-bits", of("20"))], [("cpu/phys-bits", of("40"))]),
        example("the node's processors have the features", "", [("cpu", of("x86-64-v4"))], [("cpu", of("x86-64-v3"))]),
        example("the machine keeps no more than it has", "", [("balloon", n(4096))], [("balloon", n(1024))]),
        example("pluggable memory needs numa", "", [("hotplug", of("disk,memory"))], [("hotplug", of("disk,memory")), ("numa", ON)]),
        example("pluggable memory has no nodes of its own", nodes, [("hotplug", of("disk,memory"))], [("hotplug", of("disk"))]),
        example("pluggable memory begins at 1024 MiB", "numa: 1", [("hotplug", of("memory")), ("memory", n(512))], [("hotplug", of("memory")), ("memory", n(1024))]),
        example("pluggable memory has an end", "numa: 1", [("hotplug", of("memory")), ("memory", n(1_048_576))], [("hotplug", of("memory")), ("memory", n(4096))]),
        example("pluggable memory excludes virtiofs", "numa: 1\nvirtiofs0: home", [("hotplug", of("memory"))], []),
        example("memory is plugged in whole modules", "numa: 1\nhotplug: memory", [("memory", n(3000))], [("memory", n(3072))]),
        example("nodes of memory are the whole memory", nodes, [("memory", n(4096))], [("memory", n(4096)), ("numa0/memory", n(4096))]),
        example("nodes of memory have processors that exist", nodes, [("cores", n(1))], [("cores", n(1)), ("numa0/cpus", of("0"))]),
        example("a node of memory says how it keeps to the host's", nodes, [("numa0/hostnodes", of("0"))], [("numa0/hostnodes", of("0")), ("numa0/policy", of("bind"))]),
        example("huge pages need numa", "", [("hugepages", of("1024"))], []),
        example("the node has the memory", "", [("memory", n(200_000))], [("memory", n(4096))]),
        example("the node knows the machine type", "", [("machine", of("pc-q35-11.0"))], [("machine", of("pc-q35-10.2"))]),
        example("the IOMMU fits the machine type", "", [("machine/viommu", of("intel"))], [("machine/viommu", of("intel")), ("machine/type", of("q35"))]),
        example("devices that are passed through fit the machine type", "ostype: l26\nusb5: spice", [("ostype", of("other"))], [("ostype", of("win11"))]),
        example("the clipboard has a display", "", [("vga/clipboard", of("vnc")), ("vga/type", of("none"))], [("vga/clipboard", of("vnc")), ("vga/type", of("virtio"))]),
        example("the boot order has devices that are there", "", [("boot/order", of("scsi0;scsi7"))], [("boot/order", of("scsi0"))]),
        example("there is one boot order", "", [("bootdisk", of("scsi0"))], [("boot/order", of("scsi0"))]),
        example("an option has its main part", "", [("cpu/flags", of("+aes"))], [("cpu/flags", of("+aes")), ("cpu/cputype", of("qemu64"))]),
        example("processors do not stand still", "", [("freeze", ON)], [("freeze", OFF)]),
    ]
}

/// The usual machine with some lines in the place of its own.
async fn lab(lines: &str) -> Lab {
    let usual = "agent: 0\nboot: order=scsi0;net0\ncores: 2\nmemory: 2048\nname: k3s\nnet0: \
                 virtio=BC:24:11:00:01:07,bridge=vmbr0\nscsi0: imgs:107/vm-107-disk-0.raw,size=32G\nscsihw: virtio-scsi-single";
    let lines: BTreeMap<&str, &str> =
        usual.lines().chain(lines.lines()).filter_map(|line| line.split_once(": ")).collect();
    let config: Vec<String> = lines.iter().map(|(key, value)| format!("{key}: {value}\n")).collect();
    let config = config.concat();
    Lab::start(cluster().vm(VMID, "pve1", &config).running(VMID)).await
}

/// What a plan says, and the rules that the machine would break.
async fn plan(lab: &Lab, attributes: &[(&'static str, Value)]) -> (Impact, Reading, Vec<&'static str>) {
    let desired = wanted(attributes);
    let keys: Vec<String> = desired.items.iter().map(|item| item.key.0.clone()).collect();
    let reading = lab.read(&keys).await.unwrap().readings.remove("proxmox_vm").unwrap();
    let question = Question {
        desired: &desired,
        reading: &reading,
        facts: &Facts::default(),
        recorded: &[].into(),
        is_revert: false,
    };
    let impact = lab.kind.impact(&question);
    let (vm, cluster) = (vm::vm_of(&reading, VMID).unwrap(), LastCluster::default().of(&reading));
    let is_so =
        |key: &ItemKey, want: &Raw| reading.items[key].as_ref().is_ok_and(|found| lab.kind.same(key, &found.raw, want));
    let written = desired.items.iter().filter(|item| !is_so(&item.key, &item.want));
    let items: Vec<(Key, &Raw)> = written.map(|item| (Key::parse(&item.key).unwrap(), &item.want)).collect();
    let after = forecast::after(&vm, items.iter().map(|(key, want)| (key, *want)));
    let machine = Machine::new(&after, &vm, &cluster);
    let broken = RULES.iter().filter(|rule| !(rule.find)(&machine).is_empty()).map(|rule| rule.name).collect();
    (impact, reading, broken)
}

/// Does what is wanted whatever the plan says of it, with a power cycle; returns why it is not so then.
async fn happens(lab: &Lab, attributes: &[(&'static str, Value)], reading: &Reading) -> Result<(), String> {
    let desired = wanted(attributes);
    let text_of = |raw: &Raw| if let Raw::Text(text) = raw { text.clone() } else { String::new() };
    let changes: Vec<(String, String, String)> = desired
        .items
        .iter()
        .filter_map(|item| {
            let found = reading.items[&item.key].as_ref().ok()?;
            let name = item.key.0.split_once('/')?.1.to_owned();
            Some((name, text_of(&found.raw), text_of(&item.want)))
        })
        .collect();
    let changes: Vec<(&str, &str, &str)> =
        changes.iter().map(|(key, before, after)| (key.as_str(), before.as_str(), after.as_str())).collect();
    let outcomes = lab.apply(&changes).await;
    if let Some(outcome) = outcomes.iter().find(|outcome| **outcome != Outcome::Done) {
        return Err(format!("{outcome:?}"));
    }
    lab.control.guest_power_off(VMID);
    lab.control.settle().await;
    lab.control.start(VMID)?;
    let status = lab.target_status().await.unwrap();
    if let Some(waits_for) = status.waits_for.filter(|on| on.contains("the VM")) {
        return Err(waits_for);
    }
    for item in &desired.items {
        let now = lab.item(item.key.0.split_once('/').unwrap().1).await.unwrap().raw;
        if !lab.kind.same(&item.key, &now, &item.want) {
            return Err(format!("{} is {now:?}", item.key));
        }
    }
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn what_a_plan_refuses_would_not_have_worked_and_what_it_allows_does() {
    let mut missing: Vec<&str> = RULES.iter().map(|rule| rule.name).collect();
    assert!(RULES.iter().all(|rule| !rule.source.is_empty()), "every rule names where it comes from");
    let mut wrong = Vec::new();
    for Example { rule, has, broken, good } in examples() {
        missing.retain(|name| *name != rule);
        let of_rule = RULES.iter().find(|known| known.name == rule).unwrap();
        let before = lab(has).await;
        let (impact, reading, breaks) = plan(&before, &broken).await;
        if !breaks.contains(&rule) || !impact.problems.iter().any(|problem| problem.code == of_rule.code) {
            wrong.push(format!("{rule}: not refused, but {breaks:?} {:?}", impact.problems));
        }
        let end = happens(&before, &broken, &reading).await;
        if end.is_ok() && of_rule.then != Then::Ignored {
            wrong.push(format!("{rule}: it was refused, and it would have worked"));
        }
        if good.is_empty() {
            continue;
        }
        let before = lab(has).await;
        let (impact, reading, _) = plan(&before, &good).await;
        if !impact.problems.is_empty() {
            wrong.push(format!("{rule}: what helps is refused: {:?}", impact.problems));
        }
        if let Err(why) = happens(&before, &good, &reading).await {
            wrong.push(format!("{rule}: what helps does not: {why}"));
        }
    }
    assert_eq!(wrong, Vec::<String>::new());
    assert_eq!(missing, Vec::<&str>::new(), "these rules have no example");
}

/// What a person may write, of which much does not go together.
fn choices() -> Vec<(&'static str, Vec<Value>)> {
    let all = |texts: &[&str]| texts.iter().map(|text| of(text)).collect::<Vec<_>>();
    let numbers = |numbers: &[i64]| numbers.iter().copied().map(n).collect::<Vec<_>>();
    let flag = || vec![ON, OFF];
    vec![
        ("agent", flag()),
        ("balloon", numbers(&[0, 512, 2048, 8192])),
        ("bios", all(&["ovmf", "seabios"])),
        ("cores", numbers(&[1, 2, 4, 8, 17])),
        ("cpu", all(&["host", "kvm64", "kvm32", "x86-64-v2-AES", "x86-64-v4", "Skylake-Server"])),
        ("disk/scsi0/aio", all(&["native", "threads", "io_uring"])),
        ("disk/scsi0/cache", all(&["none", "writeback", "writethrough", "directsync"])),
        ("disk/scsi0/discard", flag()),
        ("disk/scsi0/iops", numbers(&[0, 100, 1000])),
        ("disk/scsi0/iops_max", numbers(&[0, 50, 500])),
        ("disk/scsi0/iothread", flag()),
        ("disk/scsi0/queues", numbers(&[2, 4, 1500])),
        ("disk/scsi0/serial", all(&["S1"])),
        ("hotplug", all(&["0", "1", "cpu", "disk,memory,network", "cpu,disk,memory,network,usb"])),
        ("kvm", flag()),
        ("machine", all(&["q35", "pc", "pc-i440fx-9.2", "pc-q35-12.0"])),
        ("memory", numbers(&[512, 1024, 2048, 3000, 4096, 8192])),
        ("network/net0/host-tunnel", flag()),
        ("network/net0/model", all(&["virtio", "e1000"])),
        ("network/net0/mtu", numbers(&[1, 400, 1400])),
        ("network/net0/queues", numbers(&[0, 4])),
        ("numa", flag()),
        ("numa0/memory", numbers(&[1024, 2048])),
        ("scsihw", all(&["lsi", "virtio-scsi-pci", "virtio-scsi-single"])),
        ("sockets", numbers(&[1, 2])),
        ("vcpus", numbers(&[1, 2, 4, 8])),
    ]
}

const MACHINES: [&str; 5] = [
    "",
    "hotplug: cpu,disk,memory,network,usb\nnuma: 1\nmemory: 4096",
    "numa: 1\nnuma0: cpus=0-1,memory=2048",
    "hotplug: cpu,network\nvcpus: 1\ncpu: host",
    "net0: e1000=BC:24:11:00:01:07,bridge=vmbr0\nscsihw: lsi\nmachine: q35",
];

/// How many machines are tried with changes of all kinds.
const SEEDS: u64 = 250;

#[tokio::test(start_paused = true)]
async fn a_clean_plan_never_leaves_a_machine_off() {
    let choices = choices();
    let (mut clean, mut refused) = (0, 0);
    let mut wrong = Vec::new();
    for seed in 0..SEEDS {
        let mut random = Random::new(seed);
        let lab = lab(MACHINES[random.below(MACHINES.len())]).await;
        let mut changes = Wanted::new();
        for _ in 0..=random.below(5) {
            let (name, values) = &choices[random.below(choices.len())];
            if !changes.iter().any(|(other, _)| other == name) {
                changes.push((*name, values[random.below(values.len())].clone()));
            }
        }
        let (impact, reading, broken) = plan(&lab, &changes).await;
        let end = happens(&lab, &changes, &reading).await;
        let is_firm = |name: &str| RULES.iter().any(|rule| rule.name == name && rule.then != Then::Ignored);
        match end {
            Err(why) if impact.problems.is_empty() => wrong.push(format!("{seed}: {changes:?} was allowed, and {why}")),
            Ok(()) if broken.iter().any(|name| is_firm(name)) => {
                wrong.push(format!("{seed}: {changes:?} was refused, and works: {broken:?}"));
            }
            Ok(()) => clean += 1,
            Err(_) => refused += 1,
        }
    }
    assert_eq!(wrong, Vec::<String>::new());
    assert!(clean > 50 && refused > 50, "{clean} clean plans, {refused} refused");
}

#[tokio::test(start_paused = true)]
async fn a_power_cycle_that_somebody_else_made_impossible_is_refused() {
    let lab = lab("numa: 1\nnuma0: cpus=0-1,memory=2048").await;
    let waiting = lab.control.config(VMID).unwrap() + "\n[PENDING]\nmemory: 4096\n";
    lab.control.write_config(VMID, &waiting);
    let (impact, ..) = plan(&lab, &[("scsihw", of("virtio-scsi-pci"))]).await;
    let messages: Vec<&str> = impact.problems.iter().map(|problem| problem.message.as_str()).collect();
    assert_eq!(
        messages,
        ["the power cycle would leave the machine off: `memory` is 4096 MiB, and `numa0` has 2048 MiB"]
    );
    // What takes effect at once does not send it down.
    assert_eq!(plan(&lab, &[("onboot", ON)]).await.0.problems, []);
}

#[tokio::test(start_paused = true)]
async fn what_is_the_default_already_needs_no_power_cycle() {
    let lab = lab("").await;
    let defaults =
        [("vga", of("std")), ("network/net0/mtu", n(1)), ("machine", of("pc")), ("disk/scsi0/iothread", OFF)];
    let (impact, reading, _) = plan(&lab, &defaults).await;
    assert_eq!(impact.problems, []);
    assert!(impact.items.values().all(|item| item.activations.is_empty()), "{:?}", impact.items);
    let found = reading.items.iter().map(|(key, found)| (key, found.as_ref().unwrap().raw.clone()));
    let all_so = found.into_iter().all(|(key, raw)| {
        let want = wanted(&defaults).items.into_iter().find(|item| item.key == *key).unwrap().want;
        lab.kind.same(key, &raw, &want)
    });
    assert!(all_so);
    // Absence means another display for an old Windows, and that is said.
    let old = self::lab("ostype: wxp").await;
    let (impact, ..) = plan(&old, &[("vga", of("std"))]).await;
    assert_eq!(impact.problems[0].help.as_deref(), Some("run `qm set 107 --vga std` on its node, once"));
}

#[tokio::test(start_paused = true)]
async fn upper_and_lower_case_count_in_tags_where_the_cluster_says_so() {
    let tags = [("tags", Value::List(vec![of("Prod"), of("web")]))];
    let with = |style: &str| cluster().datacenter(style).vm(VMID, "pve1", "cores: 2\ntags: prod;web\n").running(VMID);
    let differs = |lab: &Lab, reading: &Reading| {
        let found = reading.items[&ItemKey::from("107/tags")].as_ref().unwrap();
        !lab.kind.same(&"107/tags".into(), &found.raw, &text("Prod;web"))
    };
    let exact = Lab::start(with("tag-style: case-sensitive=1\n")).await;
    let (_, reading, _) = plan(&exact, &tags).await;
    assert!(differs(&exact, &reading), "`prod` is not `Prod` there");
    assert_eq!(happens(&exact, &tags, &reading).await, Ok(()));
    assert!(exact.control.config(VMID).unwrap().contains("tags: Prod;web\n"), "{:?}", exact.control.config(VMID));
    let (_, reading, _) = plan(&exact, &tags).await;
    assert!(!differs(&exact, &reading), "a plan right after an apply is empty");
    assert_eq!(exact.item("tags").await.unwrap().configured.value.as_deref(), Some("Prod;web"));
    let usual = Lab::start(with("")).await;
    let (_, reading, _) = plan(&usual, &tags).await;
    assert!(!differs(&usual, &reading), "Proxmox keeps both in lower case");
}

#[tokio::test(start_paused = true)]
async fn a_token_may_change_a_network_device_of_release_7() {
    let config = "cores: 2\nnet0: virtio=BC:24:11:00:01:07,bridge=vmbr0\n";
    let lab = Lab::start(
        cluster()
            .release("7.4-3")
            .user("net@pve", "secret")
            .role("Net", &["VM.Audit", "VM.Config.Network", "VM.Config.Memory", "VM.PowerMgmt"])
            .vm(VMID, "pve1", config)
            .running(VMID),
    )
    .await;
    let queues = [("network/net0/queues", n(2))];
    let (impact, reading, _) = plan(&lab, &queues).await;
    assert_eq!(impact.problems, []);
    assert_eq!(happens(&lab, &queues, &reading).await, Ok(()));
    let asked = |lab: &Lab| lab.control.requests().iter().filter(|request| request.path.ends_with("/version")).count();
    assert_eq!(asked(&lab), 1, "the release is asked for once");
    let (impact, reading, _) = plan(&lab, &[("allow-ksm", OFF)]).await;
    assert_eq!(impact.problems[0].message, "Proxmox VE 7.4 does not know `allow-ksm`");
    assert!(happens(&lab, &[("allow-ksm", OFF)], &reading).await.is_err());
    let other = Lab::start(cluster()).await;
    plan(&other, &[("onboot", ON)]).await;
    assert_eq!(asked(&other), 0, "where nothing depends on it, it is not asked for");
}
