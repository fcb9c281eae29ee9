//! The stable codes of everything that is reported about Talos nodes, and their manual entries.

// What is said of nodes, whichever kind or source asks.
tune_core::codes! {
    pub(crate) OF_NODES:
    AWAY = "tune::talos::away", "a Talos node does not answer",
        "`talosctl` could not reach the node through any endpoint. Try `talosctl --nodes ADDRESS version`. \
         `endpoints` are the control planes that this machine can reach; `address` is the node as they see it.";
    BAD_HOST = "tune::talos::bad_host", "the host block of a Talos node cannot be used",
        "`address` is the IP address or the name of one node, as its control planes know it: `address = \
         \"10.5.0.2\"`. Each node has a host block of its own.";
    CERTIFICATE = "tune::talos::certificate", "the node and `talosctl` do not trust each other",
        "The talosconfig holds a client certificate, which is valid for a year. If it is expired or belongs to \
         another cluster, make a new one: `talosctl --nodes CONTROL_PLANE config new` with a talosconfig that still \
         works, or `talosctl gen config` with the secrets of the cluster.";
    NO_CONFIG = "tune::talos::no_config", "nothing says how the cluster is reached",
        "`talosctl` needs a talosconfig with endpoints. It is searched for in `talosconfig` of the host block, in the \
         variable TALOSCONFIG, and in `~/.talos/config`.";
    NO_PROGRAM = "tune::talos::no_program", "`talosctl` cannot be run",
        "`tune` reaches Talos nodes through your own `talosctl`, which must be on PATH. Install the version of your \
         nodes or a newer one.";
    NO_SHELL = "tune::talos::no_shell", "a Talos node has no shell",
        "Only `talosctl` can be run for a Talos node: a command that begins with the word `talosctl` is run on this \
         machine, for that node. Use the sources `talos_node` and `talos_etcd` to ask how a node is, and `http` or \
         `tcp` with an address to reach a service from here.";
    NOT_ALLOWED = "tune::talos::not_allowed", "the talosconfig does not allow this",
        "The machine configuration holds the keys of the cluster, so only the role `os:admin` may read or write it. \
         With `os:reader`, `talos_node` and `talos_etcd` still answer.";
    NOT_A_SETTING = "tune::talos::not_a_setting", "a recorded item is no setting of a machine configuration",
        "The state or the node's annotation names something that this version of `tune` does not know.";
    PENDING = "tune::talos::pending", "somebody else has a change under way on the node",
        "The configuration that runs and the one on disk differ, and `tune` did not do that: somebody staged a change \
         for the next reboot, or tries one that goes back by itself. Writing now would throw it away or make it \
         permanent. Compare `talosctl get machineconfig persistent` with `talosctl get machineconfig v1alpha1`.";
    QUORUM = "tune::talos::quorum", "a reboot would cost etcd its majority",
        "A control plane goes down only while enough other members of etcd are well. `talosctl etcd status` on each control \
         plane shows which one is not. Put the nodes into a rollout with a gate that asks `talos_etcd`: then the next one waits \
         for that by itself.";
    REFUSED = "tune::talos::refused", "a Talos node refuses a request",
        "The node checked the configuration and did not take it. Nothing was changed.";
    TOO_OLD = "tune::talos::too_old", "`talosctl` is older than the node",
        "An older program does not know every part of a newer configuration and could damage it. Install `talosctl` \
         in the version of the newest node.";
    UNREADABLE = "tune::talos::unreadable", "a setting cannot be read",
        "The node answered, and the setting is in no form that `tune` knows.";
}

// What is said of settings.
tune_core::codes! {
    pub(crate) OF_SETTINGS:
    BAD_PATCH = "tune::talos::bad_patch", "a patch of a machine configuration cannot be used",
        "Write in `patch` what you would write in a patch for `talosctl`: `patch = { machine = { sysctls = { … } } \
         }`. Or name a file with that as YAML in `file`. Only what is written is managed.";
    BAD_VALUE = "tune::talos::bad_value", "a kernel parameter wants a number",
        "The kernel has a number for this parameter. It would refuse anything else, and Talos would delay every other \
         kernel parameter of the node meanwhile.";
    DECREASE = "tune::talos::decrease", "the new value is lower than the one in use",
        "The setting is a limit, and the running value is higher than the new one. Defaults of newer kernels are \
         often higher than the values in old guides: `fs.file-max` for example is practically unlimited.";
    GENERATED = "tune::talos::generated", "the next `apply-config` of a whole file undoes this",
        "If talhelper, Terraform or a file in Git makes the whole machine configuration, the next `talosctl \
         apply-config` replaces everything that is not in there. Put the same patch there too. `tune render ADDRESS` \
         prints it.";
    KEEPALIVE = "tune::talos::keepalive", "keepalive times do not reach every connection",
        "The kernel uses these values only for sockets that asked for keepalive, and each pod has a network of its \
         own with its own values. Mounts of SMB shares use their own `echo_interval`.";
    CONTROL_PLANE_GOES = "tune::talos::control_plane", "a control plane reboots",
        "While it is away, so are its API server and its member of etcd. With a single control plane, the whole API is away. \
         `tune` begins only while etcd can spare the node. A rollout with a gate on `talos_etcd` also decides the order, waits, and \
         restores a node whose new value is bad for the cluster.";
    INSTALL = "tune::talos::install", "the setting counts at an installation or upgrade only",
        "The running node does not use what is in `machine.install`. The next `talosctl upgrade` does.";
    MOVED = "tune::talos::moved", "the node has this setting in a document of its own",
        "Talos 1.14 has moved parts of `machine` and `cluster` into documents such as `KubeletConfig`. On a node that has such a \
         document, the old place is refused or ignored. Write the setting as part of the document, with its `apiVersion` and \
         `kind`. The reference of Talos lists the fields.";
    HALF = "tune::talos::half", "the kernel uses the other half of this pair",
        "`vm.dirty_ratio` and `vm.dirty_bytes` are one setting: the kernel clears one when the other is written, and so are their \
         `background` forms. Talos restores each key by itself, so what was there could not be restored without a reboot. Set the \
         half that is in use.";
    NO_PARAMETER = "tune::talos::no_parameter", "the node's kernel has no such parameter",
        "Talos would accept the key all the same, try it again and again, and delay every other kernel parameter of \
         the node meanwhile. Check the spelling. A parameter of a module appears when the module is loaded.";
    NOT_IN_EFFECT = "tune::talos::not_in_effect", "the node took a value and does not use it",
        "The value was put back. `talosctl dmesg` tells why the kernel refused it. One key that the kernel refuses \
         delays all others of the node.";
    OWN_ARGUMENT = "tune::talos::own_argument", "Talos sets this argument itself",
        "A node accepts the argument without a word. Then etcd does not start after the next reboot, or the kubelet \
         takes no further change.";
    SECRET = "tune::talos::secret", "the setting may hold a secret",
        "Take a key, a token, a password or a file from a variable with `sensitive = true`, or write `sensitive(…)` around \
         it; for a patch in a file, around its path. Then it is set like any other value, and never shown.\n\n\
         A secret that is replaced or removed, also with a part that it lies below, is kept sealed in an annotation of \
         the node: with your key, or else with the node's `machine.token`. It cannot be restored without that, so it \
         needs `lifecycle { accept = [\"secret\"] }`.";
}
