//! The manual of the language's own blocks: what each one is for, and everything that it takes. A test keeps it equal to
//! what `module/declare` accepts; `docs/reference/language.md` is printed from it.

/// One block of the language.
#[derive(Debug, Clone, Copy)]
pub struct BlockManual {
    /// Its type.
    pub kind: &'static str,
    /// How it begins: `host "NAME"`.
    pub usage: &'static str,
    /// What it is for, as Markdown.
    pub text: &'static str,
    /// Everything that it takes.
    pub words: &'static [Word],
}

/// One attribute of a block, or a block in it.
#[derive(Debug, Clone, Copy)]
pub struct Word {
    /// Its name.
    pub name: &'static str,
    /// What it takes: a type, `block`, or `NAME, NAME` for the attributes of a block in it.
    pub takes: &'static str,
    /// What it means, as Markdown.
    pub text: &'static str,
}

const fn word(name: &'static str, takes: &'static str, text: &'static str) -> Word {
    Word { name, takes, text }
}

const COUNT: Word = word(
    "count",
    "whole number",
    "makes this many instances, `NAME[0]` and so on. `count.index` is the number of each",
);
const FOR_EACH: Word = word(
    "for_each",
    "map, set of strings or block",
    "makes one instance for each element, `NAME[\"key\"]`, with `each.key` and `each.value`. `for_each = host.k3s` \
     takes the instances of a block",
);
const DEPENDS_ON: Word = word(
    "depends_on",
    "list of references",
    "what must be done first. References in expressions count without being listed",
);
const PROVIDER: Word = word(
    "provider",
    "`NAME` or `NAME.ALIAS`",
    "which `provider` block, for kinds that live in an API. By default the one without an alias",
);
const ASSERT: Word = word("assert", "block, any number", "`condition` must hold; otherwise `error_message` is shown");

/// Every block of the language.
pub const LANGUAGE: &[BlockManual] = &[
    BlockManual {
        kind: "tune",
        usage: "tune",
        text: "Settings of the configuration itself. There is at most one such block.",
        words: &[
            word(
                "name",
                "string",
                "identifies this configuration on its hosts, wherever it is checked out. By default its place in the \
                 git repository does",
            ),
            word(
                "required_version",
                "string",
                "which versions of `tune` can use it: `\">= 0.2, < 1.0\"`, `\"~> 0.2\"`",
            ),
        ],
    },
    BlockManual {
        kind: "variable",
        usage: "variable \"NAME\"",
        text: "A value that is given from outside, `var.NAME`. It has [several sources](#values-of-variables).",
        words: &[
            word(
                "type",
                "type",
                "`string`, `number`, `bool`, `any`, `host`, `list(…)`, `set(…)`, `map(…)`, `tuple([…])`, `object({ … \
                 })` with `optional(TYPE, DEFAULT)` for attributes. By default any value is accepted. A `host` can \
                 only be given by a `module` block",
            ),
            word("default", "plain value", "the value if none is given. Without a default, one must be given"),
            word("description", "string", "what it is for; shown when `tune` asks for the value"),
            word(
                "sensitive",
                "bool",
                "the value, and everything made from it, is never shown, and is in no state and no saved plan",
            ),
            word("ephemeral", "bool", "the same as `sensitive`"),
            word("nullable", "bool", "`false` replaces `null` by the default. `true` by default"),
            word(
                "validation",
                "block, any number",
                "`condition` must hold for every value; otherwise `error_message` is shown",
            ),
        ],
    },
    BlockManual {
        kind: "locals",
        usage: "locals",
        text: "Named values: each attribute is one, `local.NAME`. There can be many such blocks.",
        words: &[],
    },
    BlockManual {
        kind: "output",
        usage: "output \"NAME\"",
        text: "A value that is printed after an apply. In a module, the caller uses it as `module.CALL.NAME`.",
        words: &[
            word("value", "any value, required", "the value"),
            word("description", "string", "what it is"),
            word("sensitive", "bool", "hides it; required if it is made from a secret"),
            word("precondition", "block, any number", "`condition` must hold, or the plan fails with `error_message`"),
        ],
    },
    BlockManual {
        kind: "host",
        usage: "host \"NAME\"",
        text: "A machine that `tune` [reaches by ssh](../guides/reaching-hosts.md), or the one that it runs on. In an \
               expression it is an object with `address`, `key`, `name` and `user`.",
        words: &[
            word(
                "address",
                "string",
                "any destination that `ssh` takes: a name, an address, an alias. Required for ssh",
            ),
            word("user", "string", "the remote user; by default that of your ssh configuration"),
            word("port", "whole number", "the remote port; by default that of your ssh configuration"),
            word("connection", "`\"ssh\"` or `\"local\"`", "`\"local\"` is this machine. `\"ssh\"` by default"),
            word("become", "`\"sudo\"`", "becomes root with `sudo -n`, or with `doas -n` on a host without sudo"),
            word("ssh_config", "string", "an ssh configuration file in this folder, used instead of yours"),
            word("name", "string", "the machine's name for itself; by default the first part of `address`"),
            COUNT,
            FOR_EACH,
        ],
    },
    BlockManual {
        kind: "provider",
        usage: "provider \"NAME\"",
        text: "An API in which resources live. Kinds on hosts need none. Each provider has its own attributes: see \
               [providers](providers).",
        words: &[word(
            "alias",
            "string",
            "distinguishes several of one kind: `provider = NAME.ALIAS`. The one without an alias is the default",
        )],
    },
    BlockManual {
        kind: "resource",
        usage: "resource \"KIND\" \"NAME\"",
        text: "Settings that `tune` brings about and keeps. Only what is written is managed; everything else stays as \
               it is. Each kind has its own attributes: see [resources](resources). A reference to it, `KIND.NAME`, \
               gives its *desired* values.",
        words: &[COUNT, FOR_EACH, DEPENDS_ON, PROVIDER, word("lifecycle", "block", "see [below](#lifecycle)")],
    },
    BlockManual {
        kind: "data",
        usage: "data \"SOURCE\" \"NAME\"",
        text: "Something to look up while planning; the answer is `data.SOURCE.NAME`. Looking it up changes nothing. \
               Each source has its own attributes and answer: see [sources](sources).",
        words: &[
            COUNT,
            FOR_EACH,
            DEPENDS_ON,
            PROVIDER,
            word("lifecycle", "block", "`precondition` and `postcondition` only; see [below](#lifecycle)"),
        ],
    },
    BlockManual {
        kind: "module",
        usage: "module \"NAME\"",
        text: "Includes another folder of configuration. All other attributes set its variables; its outputs are \
               `module.NAME.OUTPUT`.",
        words: &[
            word(
                "source",
                "string, required",
                "the folder, `\"./modules/x\"`. One outside the configuration's folder, `\"../../modules/x\"`, needs \
                 `-module-root`",
            ),
            word(
                "providers",
                "map of names",
                "which provider the module uses for each of its own, without quotes: `{ proxmox = proxmox.lab }`",
            ),
            COUNT,
            FOR_EACH,
            DEPENDS_ON,
        ],
    },
    BlockManual {
        kind: "check",
        usage: "check \"NAME\"",
        text: "Conditions over the live systems. `tune check` asks them at once; a `rollout` that names the check in \
               `gates` waits for them. By itself a check stops nothing. A plan asks no probe; it warns if a condition \
               fails without one.",
        words: &[
            word(
                "probe",
                "block `probe \"SOURCE\" \"NAME\"`, any number",
                "something to look up each time the check is asked; the answer is `probe.SOURCE.NAME`, in this check \
                 only. Sources that run a command work here and not in `data`",
            ),
            ASSERT,
        ],
    },
    BlockManual {
        kind: "policy",
        usage: "policy \"NAME\"",
        text: "What must hold of every plan that has something to do. Where it does not, `plan`, `apply`, `destroy` and \
               `rollback` refuse it and end with 6. The conditions name the plan as those of a \
               [test](../guides/testing.md#what-an-assertion-may-name) do, and `plan.time`, the moment in UTC. What asks for \
               the time stops an apply only, and a plan says so. The [guide to CI](../guides/ci.md#policies) has examples.",
        words: &[ASSERT],
    },
    BlockManual {
        kind: "rollout",
        usage: "rollout \"NAME\"",
        text: "Which hosts are restarted one after another, and how. See [Rolling changes](../concepts/rolling.md).",
        words: &[
            word(
                "members",
                "list or map of hosts, required",
                "the hosts; a list keeps its order, a map is sorted by its keys",
            ),
            word(
                "last",
                "host, list or map of hosts",
                "hosts that go last. If it is made from `data`, that is read again before each member",
            ),
            word(
                "max_unavailable",
                "whole number or `\"25%\"`",
                "how many can be down at a time, including those that are down already. 1 by default; a quorum may \
                 allow fewer",
            ),
            word("canary", "whole number", "how many go in the first turn, before turns of `max_unavailable`"),
            word("gates", "list of checks", "must pass before the first member and after each"),
            word("settle", "length of time", "how long the gates must hold without a break. `\"10s\"` by default"),
            word(
                "timeout",
                "length of time",
                "how long a member may take, from its restart until its gates hold. `\"10m\"` by default",
            ),
            word("soak", "length of time", "how long to rest after each turn. None by default"),
            word(
                "on_failure",
                "`\"revert_member\"`, `\"revert_run\"` or `\"halt\"`",
                "restores the member that failed, or everything that the run did, or nothing. `\"revert_member\"` by \
                 default",
            ),
            word(
                "lifecycle",
                "block",
                "`accept` with `\"outage\"` or `\"foreign_pending\"` only; see [below](#lifecycle)",
            ),
        ],
    },
];

/// What the `lifecycle` block of a resource takes.
pub const LIFECYCLE: &[Word] = &[
    word(
        "accept",
        "list of strings",
        "dangers that you accept: `\"data_loss\"` (acknowledged data may be lost), `\"irreversible\"` (it cannot be \
         undone), `\"decrease\"` (the live value is higher), `\"outage\"` (a group loses its quorum, or all of its \
         members), `\"foreign_pending\"` (somebody else's pending change takes effect too), `\"owner\"` (somebody else \
         writes the same object and may undo the change)",
    ),
    word("prevent_revert", "bool", "refuses to restore the original, even after the block is removed"),
    word("precondition", "block, any number", "`condition` must hold first, or the plan fails with `error_message`"),
    word("postcondition", "block, any number", "the same afterwards. `self` is the desired resource, or the answer"),
];

#[cfg(test)]
mod tests {
    use super::*;
    use crate::module::{known_words, lifecycle_words};
    use std::collections::BTreeSet;

    #[test]
    fn the_manual_names_exactly_what_is_accepted() {
        let known = known_words();
        let named: BTreeSet<&str> = LANGUAGE.iter().map(|block| block.kind).collect();
        assert_eq!(named, known.keys().copied().collect::<BTreeSet<_>>(), "blocks");
        assert_eq!(named.len(), LANGUAGE.len(), "a block twice");
        for block in LANGUAGE {
            let words: BTreeSet<&str> = block.words.iter().map(|word| word.name).collect();
            assert_eq!(words.len(), block.words.len(), "a word twice in `{}`", block.kind);
            assert_eq!(words, known[block.kind], "`{}`", block.kind);
            assert!(block.usage.starts_with(block.kind));
        }
        let lifecycle: BTreeSet<&str> = LIFECYCLE.iter().map(|word| word.name).collect();
        assert_eq!(lifecycle, lifecycle_words());
    }
}
