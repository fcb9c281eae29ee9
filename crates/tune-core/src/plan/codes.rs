//! What a plan can be refused for: the codes and their manual entries.

use crate::problem::{Code, Explanation};

/// Two resources want the same item.
pub const CLAIMED_TWICE: Code = Code("tune::plan::claimed_twice");
/// Another state manages the item.
pub const CLAIMED: Code = Code("tune::plan::claimed_by_another_state");
/// Two `host` blocks are one machine.
pub const SAME_MACHINE: Code = Code("tune::plan::same_machine");
/// Another machine answers under a known address.
pub const OTHER_MACHINE: Code = Code("tune::plan::other_machine");
/// A danger that the user has not accepted.
pub const CONSENT: Code = Code("tune::plan::consent");
/// A secret that is not marked as one, or whose original cannot be kept without more.
pub const SECRET: Code = Code("tune::plan::secret");
/// A sensitive value in the place of a name.
pub const SECRET_NAME: Code = Code("tune::plan::secret_name");
/// A secret that is to be put back and cannot be had.
pub const LOST_SECRET: Code = Code("tune::plan::lost_secret");
/// A revert that `prevent_revert` forbids.
pub const PREVENTED: Code = Code("tune::plan::prevent_revert");
/// A revert whose original is not known.
pub const UNKNOWN_ORIGINAL: Code = Code("tune::plan::unknown_original");
/// The run that should be rolled back does not exist or cannot be.
pub const NO_SUCH_RUN: Code = Code("tune::plan::no_such_run");
/// Later runs changed what should be rolled back.
pub const LATER_RUNS: Code = Code("tune::plan::later_runs");
/// Only root can apply.
pub const NOT_ROOT: Code = Code("tune::plan::not_root");
/// A ledger on a host is damaged, or of a newer program.
pub const UNUSABLE_LEDGER: Code = Code("tune::plan::unusable_ledger");
/// What is recorded as an original may have been set by `tune`.
pub const PERHAPS_OURS: Code = Code("tune::plan::perhaps_ours");
/// What was managed exists no more.
pub const GONE: Code = Code("tune::plan::gone");
/// What another configuration manages.
pub const OTHERS: Code = Code("tune::plan::others");
/// Nothing can be recorded on a host.
pub const NO_RECORD: Code = Code("tune::plan::no_record");
/// The hosts have seen runs that the state does not know.
pub const STALE_STATE: Code = Code("tune::plan::stale_state");
/// Nothing of that name exists.
pub const NO_SUCH_ADDRESS: Code = Code("tune::plan::no_such_address");

/// It is not known what a guest runs on, and a machine goes down that it may run on.
pub const UNKNOWN_PLACE: Code = Code("tune::plan::unknown_place");
/// A group would lose more members than it can spare.
pub const OUTAGE: Code = Code("tune::plan::outage");
/// A boot would activate what somebody else left pending.
pub const FOREIGN_PENDING: Code = Code("tune::plan::foreign_pending");
/// The machine that runs `tune` would be interrupted.
pub const OWN_MACHINE: Code = Code("tune::plan::own_machine");
/// Members of a rollout wait for each other.
pub const ROLLING_CYCLE: Code = Code("tune::plan::rolling_cycle");
/// A host is a member of two rollouts.
pub const TWO_ROLLOUTS: Code = Code("tune::plan::two_rollouts");

/// The manual entries of the codes above.
pub const EXPLANATIONS: &[Explanation] = &[
    Explanation {
        code: CLAIMED_TWICE,
        title: "two resources manage the same thing",
        text: "Only one resource may manage a setting or a file, because two would undo each other. Remove the setting \
               from one of them. The two halves of a pair (`vm.dirty_ratio` and `vm.dirty_bytes`) count as one \
               setting, because the kernel clears one when the other is written.",
    },
    Explanation {
        code: CLAIMED,
        title: "another state manages this setting on this host",
        text: "A ledger on the host says that another `tune` state manages this setting. Two configurations would undo \
               each other's work and record each other's values as originals. Restore the setting in the other \
               configuration first, with `tune destroy -target=ADDRESS`.\n\n\
               A configuration is known by the `name` in its `tune` block, by its place in the git repository, or else by \
               its folder. If both are the same configuration, give them the same name. If the other one no longer exists, run `sh \
               /var/lib/tune/LINEAGE/undo.sh` on the host, which restores what it had set.",
    },
    Explanation {
        code: SAME_MACHINE,
        title: "two host blocks are the same machine",
        text: "Both hosts have the same machine id and the same boot id, so they are one machine. It would be changed \
               twice and count as two members. Keep one of the two blocks.",
    },
    Explanation {
        code: OTHER_MACHINE,
        title: "another machine answers under this address",
        text: "A host is recognised by its machine id and its ssh host keys, recorded when it was adopted. Both are \
               different now: the address belongs to another machine, or the machine was reinstalled. Nothing is \
               written to it. After a reinstallation, the old originals are meaningless. `tune state rm` forgets the \
               resources there and prints their originals first; then apply adopts the new machine.",
    },
    Explanation {
        code: CONSENT,
        title: "a change needs your consent",
        text: "The change is dangerous, and a reviewer should see that in the configuration. Add the word from the \
               message to `lifecycle { accept = [...] }` in the resource, or change the value.\n\n\
               A revert asks too. What a block accepted at its last change still counts when the block is gone, and \
               `-accept=WORD` accepts a danger for the reverts of one run.",
    },
    Explanation {
        code: SECRET,
        title: "a value is a secret",
        text: "Its name or its form says so. Take a new value from a variable with `sensitive = true`, or write \
               `sensitive(…)` around it. Then it is set like any other, and never shown.\n\n\
               In an API, a secret that is overwritten is kept sealed, and cannot be restored without the key. That needs \
               `lifecycle { accept = [\"secret\"] }`. Proxmox has no place for a key, so it also needs yours, in \
               `TUNE_KEY`.",
    },
    Explanation {
        code: SECRET_NAME,
        title: "a secret stands in the place of a name",
        text: "The value of a setting can be a secret. What says which setting is meant cannot: plans and the state show \
               hosts, objects, paths and the names of settings. Use `nonsensitive(…)` if it really is no secret.",
    },
    Explanation {
        code: LOST_SECRET,
        title: "a secret cannot be put back",
        text: "The state has only a digest of it, and the system has it sealed with a key that is not here, or has it no \
               more. Nothing of the resource is written.\n\n\
               Give the key in `TUNE_KEY`, or in `TUNE_OLD_KEY` if it was changed since. If it is lost, set the value by \
               hand, or give the resource up with `tune state rm`. Only originals are kept: to go back to a secret that an \
               earlier apply has set, apply that value again.",
    },
    Explanation {
        code: PREVENTED,
        title: "`prevent_revert` forbids this revert",
        text: "The resource has `lifecycle { prevent_revert = true }`, or had it when it was last applied. So neither \
               `tune destroy` nor removing its block restores the originals. Set it to false and apply once, leave the \
               resource out with `-exclude`, or forget it with `tune state rm`.",
    },
    Explanation {
        code: UNKNOWN_ORIGINAL,
        title: "the original value is not known",
        text: "`tune` wrote this value, but neither the state nor the host's ledger knows the original. The present \
               value cannot be used instead. `-unknown=keep` leaves the live value as it is and forgets the setting.",
    },
    Explanation {
        code: NO_SUCH_RUN,
        title: "there is no such run to roll back",
        text: "`tune history` lists the runs that are recorded, with their numbers.",
    },
    Explanation {
        code: LATER_RUNS,
        title: "later runs changed the same settings",
        text: "A rollback restores the values from before a run. That would silently undo later runs that changed the \
               same settings. Roll the later run back first, or use `-through` to undo them together.",
    },
    Explanation {
        code: NOT_ROOT,
        title: "only root can apply on this host",
        text: "Commands on this host run as an ordinary user. That is enough to read most values, but every change \
               needs root. Log in as root (`user = \"root\"`) or set `become = \"sudo\"` for the host.",
    },
    Explanation {
        code: NO_RECORD,
        title: "nothing can be recorded on this host",
        text: "Before it changes anything on a host, tune records the original values in `/var/lib/tune`. That file \
               system is read-only. Linux does this after a disk error: see `dmesg`. Afterwards `mount -o remount,rw` \
               makes it writable again.",
    },
    Explanation {
        code: STALE_STATE,
        title: "the state is older than what the hosts have seen",
        text: "A host knows a later run than the state here: an older copy of the state was restored, or somebody ran \
               `tune` from another checkout. Every host records its originals and what was last applied, and the newer \
               record counts. The next apply brings the state here up to date; you do not have to do anything.",
    },
    Explanation {
        code: UNUSABLE_LEDGER,
        title: "a ledger on a host cannot be used",
        text: "Every host has a ledger for each state that manages something there, with the originals and what was \
               last applied. An entry whose checksum does not match is never used, because a flipped bit would become \
               an original. If the state knows all that the ledger said, the next apply writes it again. Otherwise it is \
               never overwritten: its whole entries count, no value there is taken for an original, and a destroy ends \
               with exit code 5. If the ledger comes from a newer version, use that version.",
    },
    Explanation {
        code: GONE,
        title: "what was managed exists no more",
        text: "Its owner has removed the container, the disk, the interface or the whole object, or has made another one \
               of the same name. There is nothing to restore, so the next run forgets it. A new object has originals of \
               its own.",
    },
    Explanation {
        code: OTHERS,
        title: "another configuration manages something here",
        text: "Nothing is managed from this folder, and a destroy leaves the settings of others alone. If that \
               configuration is yours and is gone, `tune state import -from-hosts -lineage=ID` takes its settings over.",
    },
    Explanation {
        code: PERHAPS_OURS,
        title: "what is recorded may have been set by tune",
        text: "The host has a file that `tune` wrote, but neither the state nor the host's ledger has the original \
               values. `/etc` was restored from a backup, or the file was copied from another machine. The present \
               values are recorded as the originals, and `tune destroy` restores those. To keep older values, set them \
               by hand before the first apply.",
    },
    Explanation {
        code: NO_SUCH_ADDRESS,
        title: "an option names a resource that does not exist",
        text: "`-target`, `-exclude` and `-overwrite-drift` take addresses of resources in the configuration or in \
               the state, such as `sysctl.etcd` for all instances or `sysctl.etcd[\"pve\"]` for one. \
               `tune state list` prints those of the state.",
    },
    Explanation {
        code: OUTAGE,
        title: "a group would lose more members than it can spare",
        text: "A group that votes, such as etcd, works only while more than half of its members do: of three, one may \
               be down; of two or one, none. If a gate of the rollout knows who votes, this limit holds whatever \
               `max_unavailable` says; otherwise `max_unavailable` is the limit. Guests that go down with their \
               hypervisor count too. To accept a short outage, write `lifecycle { accept = [\"outage\"] }` in the \
               rollout. The members still go one after another.",
    },
    Explanation {
        code: UNKNOWN_PLACE,
        title: "it is not known which machine a guest runs on",
        text: "A reboot or a power cycle takes down the guests that run on the machine. So `tune` asks where every \
               guest of the configuration runs, also when a plan concerns only a part of it. One guest could not be \
               located, and its group might lose too many members. Fix the reason from the message, or accept a short \
               outage with `lifecycle { accept = [\"outage\"] }` in the rollout of that group.",
    },
    Explanation {
        code: FOREIGN_PENDING,
        title: "a boot would activate somebody else's pending change",
        text: "The machine has pending changes that `tune` did not make: a newer kernel, an edited unit, a pending \
               option. The reboot or power cycle of this plan would activate them too. If one of them is bad, this \
               plan would get the blame. Activate them by hand first, or accept them with `lifecycle { accept = \
               [\"foreign_pending\"] }` in the resource or the rollout.",
    },
    Explanation {
        code: OWN_MACHINE,
        title: "the machine that runs tune would be interrupted",
        text: "`tune` would stop in the middle of the run, and nothing would check whether the machine comes back. Run \
               it from another machine. With `-allow-self` this machine goes last, and the next `tune apply` checks \
               the result.",
    },
    Explanation {
        code: ROLLING_CYCLE,
        title: "the order of the members contradicts the order of the resources",
        text: "All changes of a member are made in one turn. So if a resource of the first member depends on one of \
               the second, no order works. Remove the dependency, or change the order of the members. Guests also wait \
               for the hypervisor that they run on.",
    },
    Explanation {
        code: TWO_ROLLOUTS,
        title: "a host is a member of two rollouts",
        text: "A rollout decides when a host is restarted, which gates must pass, and what happens when it fails. Two \
               rollouts could contradict each other. Put the host into one of them.",
    },
    Explanation {
        code: crate::contract::NOT_A_HOST,
        title: "something needs a host of another sort",
        text: "Commands, and files such as those below `/etc`, need a machine with a shell, reached by ssh or locally. An API \
               has none, nor has a host with another `connection`. And a resource that is about such a connection needs a \
               host that has it. Name another `host`, or use a kind of resource that works there.",
    },
];
