//! The stable codes of everything that this provider reports, and their manual entries.

use std::sync::LazyLock;

use tune_core::problem::Explanation;

// What is said of a cluster and of requests.
tune_core::codes! {
    OF_CLUSTERS:
    BAD_PROVIDER = "tune::kubernetes::bad_provider", "a `provider \"kubernetes\"` block cannot be used",
        "Without attributes, `tune` finds the cluster as `kubectl` does: in the file that KUBECONFIG names, in \
         `~/.kube/config`, or in the pod that it runs in. `kubeconfig` and `context` choose another one.";
    BUSY = "tune::kubernetes::busy", "Helm is at work on the object",
        "An upgrade of the release is under way, or was killed in the middle. Until it is over, it may write the object. \
         `helm history NAME -n NAMESPACE` shows it. One that was killed ends with `helm rollback`, or with \
         `flux reconcile helmrelease NAME --force`.";
    NOT_ALLOWED = "tune::kubernetes::not_allowed", "the user may not do this in the cluster",
        "The message names the missing rule. Add it to a Role or a ClusterRole of the user, or choose another user with \
         `context`.";
    NOT_CONFIGURED = "tune::kubernetes::not_configured", "no provider block says how to reach the cluster",
        "The state names a cluster, and how to log in is never stored. Put the block `provider \"kubernetes\"` back.";
    NOT_SUSPENDED = "tune::kubernetes::not_suspended", "there is nobody who can be suspended",
        "`owner = \"suspend\"` is for objects that Flux makes. Helm, Argo CD, k3s and operators write theirs again when \
         somebody or something wants it. `lifecycle { accept = [\"owner\"] }` changes the object all the same.";
    NO_ANSWER = "tune::kubernetes::no_answer", "the API server gives no usable answer",
        "`kubectl get --raw /readyz` with the same kubeconfig and context shows whether the API server can be reached.";
    NO_KUBECONFIG = "tune::kubernetes::no_kubeconfig", "the kubeconfig cannot be used",
        "`kubectl --kubeconfig FILE --context NAME version` shows the same error. A program that the file names for the \
         login must be on PATH.";
    REFUSED = "tune::kubernetes::refused", "the API server refuses a request",
        "The API server or an admission webhook did not take the change. Nothing was changed.";
    SUSPENDED = "tune::kubernetes::suspended", "Flux leaves an object alone because `tune` manages it",
        "Flux would write its own values again. So what you change in Git for this object does nothing until `tune \
         destroy`, or until `owner` is removed. Write the values into Git, remove the resource, and run `tune apply`: then \
         everything is as Git says.";
    UNVERIFIED = "tune::kubernetes::unverified", "the kubeconfig does not check the certificate of the API server",
        "With `insecure-skip-tls-verify` anybody on the way can read the login and change what is written. Put the \
         certificate of the cluster's authority into the kubeconfig in its place, as `certificate-authority-data`.";
}

// What is said of workloads.
tune_core::codes! {
    OF_WORKLOADS:
    BAD_VALUE = "tune::kubernetes::bad_value", "a setting of a container has no such value",
        "Resources take quantities such as `500m` and `1Gi`. Arguments and variables take a text, a number or a bool.";
    BAD_WORKLOAD = "tune::kubernetes::bad_workload", "a `kubernetes_workload` block cannot be used",
        "`kind`, `namespace` and `name` say which object is meant, and each `container` block says what is managed of \
         the container of that name.";
    CHANGED_ON_THE_WAY = "tune::kubernetes::changed_on_the_way", "pods do not get what the workload says",
        "Something changes the pods while they are made: a VerticalPodAutoscaler, or an admission webhook. As long as \
         that is so, a change of the workload does nothing. Change it there.";
    DOES_NOT_FIT = "tune::kubernetes::does_not_fit", "a pod with these requests would never start",
        "The API server takes any request, and the pod then waits for ever. `kubectl describe nodes` shows what a node \
         can give, `kubectl describe limitrange,quota` what the namespace allows.";
    HELD_BACK = "tune::kubernetes::held_back", "the controller does not bring changes to the pods",
        "A paused Deployment, a StatefulSet with a `partition` and the update strategy `OnDelete` all keep old pods until \
         somebody acts. `tune` does not do it, because somebody wanted it that way.";
    LIMITS_CPU = "tune::kubernetes::limits_cpu", "a CPU limit stops a process that the node has time for",
        "With a limit, the kernel stops the container for the rest of each tenth of a second in which it has used up its \
         share, however idle the node is. A database such as etcd misses heartbeats then. A request without a limit \
         guarantees the same share and takes nothing away.";
    NO_COMMAND = "tune::kubernetes::no_command", "the arguments of this container are in its image",
        "The workload sets neither `command` nor `args`, so the program starts as the image says. One argument in the \
         workload would replace all of those. Write the whole list into the workload first.";
    NO_CONTAINER = "tune::kubernetes::no_container", "the workload has no container of this name",
        "The name of the block `container` must be that of a container in the pod template.";
    NO_WORKLOAD = "tune::kubernetes::no_workload", "there is no such workload",
        "`tune` changes workloads that exist. `kubectl get deployments,statefulsets,daemonsets -A` lists them.";
    NOT_MANAGEABLE = "tune::kubernetes::not_manageable", "this setting cannot be changed here",
        "Its value does not stand in the workload as a text of its own: it comes from a Secret or a ConfigMap, it stands \
         there twice, or it is a part of a shell script.";
    ONLY_POD = "tune::kubernetes::only_pod", "the workload is away while its pod is replaced",
        "There is one pod, or all are stopped before new ones start. Whoever uses the workload must bear that.";
    OWNED = "tune::kubernetes::owned", "somebody else writes this object too",
        "What Flux, Helm, Argo CD, k3s or an operator writes, it will write again. The lasting way is to change it there: \
         `tune render ADDRESS` prints a patch. `lifecycle { accept = [\"owner\"] }` changes the object all the same.";
    SNAPSHOTS = "tune::kubernetes::etcd_snapshots", "what another `--snapshot-count` does to etcd",
        "etcd keeps the changes since the last snapshot in memory, and reads them again when it starts. Up to etcd 3.5 it \
         writes a snapshot after 100000 changes if nothing is said, from 3.6 on after 10000.";
    UNKNOWN_ITEM = "tune::kubernetes::unknown_item", "a recorded item is no setting of a workload",
        "The state or the object's annotation names something that this version of `tune` does not know.";
}

// What is said of Cilium.
tune_core::codes! {
    pub(crate) OF_CILIUM:
    AGENTS_AWAY = "tune::cilium::agents_away", "the agent of a node that is away is not restarted",
        "It reads its settings when the node starts, so it has the new ones then. `tune plan` shows whether that is so.";
    BAD_SIZE = "tune::cilium::bad_size", "a `cilium_maps` block cannot be used",
        "An agent does not start with a size that is out of bounds. The reference of the resource names them.";
    CONNECTIONS_LOST = "tune::cilium::connections_lost", "another size empties the maps of a node",
        "The kernel cannot resize a map. The agent makes a new one when it starts, and the connections of the node are not in \
         it. Those that go through a service or through NAT may break, and clients connect anew.";
    FEWER_ENTRIES = "tune::cilium::fewer_entries", "this is less than some nodes have now",
        "Without a size of its own, a map grows with the memory of its node: 131072 TCP connections up to 15 GiB, 569120 with \
         60 GiB. One number for all nodes is a raise for small ones and a decrease for large ones. `ratio` raises it \
         everywhere.";
    NAT_SIZE = "tune::cilium::nat_size", "there are more translated addresses than connections",
        "Each translated address belongs to a connection. An agent whose `nat` is more than `ct_tcp` and `ct_any` together does \
         not start. Two thirds of both are enough.";
    NO_AGENTS = "tune::cilium::no_agents", "no agent of Cilium was found",
        "The agents are the pods with the label `k8s-app=cilium`. `kubectl get pods -A -l k8s-app=cilium` shows their namespace.";
    NO_SUCH_VALUE = "tune::cilium::no_such_value", "the release sets values that its chart does not have",
        "Helm and Flux take any value and say that all is well. `bpf.mapMax`, for example, is in no chart of Cilium. `tune render \
         ADDRESS` prints the values that set the same as the resource.";
    NOT_DIVISIBLE = "tune::cilium::not_divisible", "the size is no multiple of the number of processors",
        "With `bpf.distributedLRU` each processor has its own part of a map, and the kernel rounds the size up. The agent then \
         finds another size than it wants at every start, and makes the map anew.";
    RESTARTS_ITSELF = "tune::cilium::restarts_itself", "the chart restarts the agents when a value changes",
        "With `rollOutCiliumPods` the pods change with every setting, and the DaemonSet replaces two at a time.";
    SILENT_AGENTS = "tune::cilium::silent_agents", "an agent cannot be asked",
        "`tune` runs a command in each agent, because only there is the size of the maps known. The user needs the verbs `get` \
         and `create` for `pods/exec` in the namespace of Cilium.";
    TWO_CILIUMS = "tune::cilium::two_ciliums", "Cilium is installed twice",
        "The agents of both use the same maps in the kernel of a node, and make them anew whenever the other has changed them.";
}

// What is said of volumes on shares of SMB.
tune_core::codes! {
    pub(crate) OF_SMB:
    BAD_OPTION = "tune::smb::bad_option", "a share of SMB has no such mount option, or no such value for it",
        "The kernel refuses the whole list if one option is wrong, and pods wait in ContainerCreating. `man mount.cifs` explains \
         each option.";
    BAD_VOLUME = "tune::smb::bad_volume", "a `smb_volume` block cannot be used",
        "It names one PersistentVolume or one StorageClass, and at least one option.";
    LOOSE_CACHE = "tune::smb::loose_cache", "with `cache=loose` a node does not hear of other writers",
        "With `cache=strict` the server tells a node when somebody else wants to write, and the node forgets what it has cached. With \
         `loose` it does not listen. That is safe only if one node writes, and nothing on the NAS itself does.";
    NOBODYS_POD = "tune::smb::nobodys_pod", "a pod would not come back",
        "To mount a share anew, every pod that uses it must stop. `tune` stops Deployments and StatefulSets, because they start \
         again with as many pods as before. Jobs, DaemonSets and single pods do not.";
    NOT_SMB = "tune::smb::not_smb", "the volume is not from the driver for SMB",
        "Only volumes of `smb.csi.k8s.io` are managed. `kubectl get pv NAME -o jsonpath={.spec.csi.driver}` prints the driver.";
    OLD_MOUNT = "tune::smb::old_mount", "a share is still mounted with the old options",
        "The driver mounts a share on a node for the first pod, and unmounts it after the last one. A rolling restart starts the new \
         pod before the old one ends, so the share stays mounted. `remount = \"now\"` has every pod stop once.";
    OPTION_DOES_NOTHING = "tune::smb::does_nothing", "a mount option changes nothing",
        "The kernel takes it and does not use it.";
    OPTION_EXPLAINED = "tune::smb::option", "what a mount option does",
        "Each option that caches or locks less takes something away from programs that share files.";
    SAME_HANDLE = "tune::smb::same_handle", "two volumes have the same `volumeHandle`",
        "The driver mounts them once, with the options of whichever comes first. Give each a handle of its own.";
    SILENT_NODE = "tune::smb::silent_node", "a node does not tell how a share is mounted",
        "`tune` reads the mount table in the pod of the driver, `csi-smb-node`. It must run there, and the user needs the verbs `get` \
         and `create` for `pods/exec` in its namespace.";
}

/// The manual entry of each code that the kinds share, or that is about workloads.
pub(crate) static EXPLANATIONS: LazyLock<Vec<Explanation>> =
    LazyLock::new(|| OF_CLUSTERS.iter().chain(OF_WORKLOADS).copied().collect());
