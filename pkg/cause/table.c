/*
 * The patterns match messages of kubeadm, kubelet, etcd and containerd. Root causes, such as a full
 * disk or a wrong clock, come first. What is often only a consequence comes last.
 */
#include "cause/table.h"

#define NEW_KUBELET_CONF \
	"on a control-plane node, create a new kubelet.conf with 'kubeadm kubeconfig user " \
	"--org system:nodes --client-name system:node:NODE'; copy it to the node and restart " \
	"the kubelet"

const struct cause_rule cause_rules[] = {
	{ "disk-full", "disk", "^full (/[^ ]*)", "the file system of {1} is full",
	  "free some space there, then run hactl again" },
	{ "too-many-files", NULL, "inotify[^:]*: no space left|fsnotify watcher: no space left",
	  "the node ran out of file handles or inotify watches",
	  "raise the limits: 'sysctl -w fs.inotify.max_user_instances=1024 "
	  "fs.inotify.max_user_watches=524288'; add both to /etc/sysctl.d to make them permanent" },
	{ "disk-full", NULL, "no space left on device|\\[ERROR .*[Dd]isk",
	  "a file system on the node is full",
	  "free some space (find it with 'df -h'), then run hactl again" },
	{ "inodes-out", "disk", "^inodes (/[^ ]*)", "the file system of {1} has no inodes left",
	  "delete files there (check with 'df -i'), then run hactl again" },
	{ "read-only", "disk", "^read-only (/[^ ]*)", "the file system of {1} is read-only",
	  "check 'dmesg' for disk errors, remount it, then run hactl again" },
	{ "read-only", NULL, "[Rr]ead-only file system", "a file system on the node is read-only",
	  "check 'dmesg' for disk errors, remount it, then run hactl again" },
	{ "runtime-down", "units", "^(masked|stopped|failed) (containerd|crio)$",
	  "the container runtime is not running",
	  "check 'systemctl status containerd' on the node, start it, then run hactl again" },
	{ "kubelet-masked", "units", "^masked kubelet$", "the kubelet service is masked",
	  "run 'systemctl unmask kubelet' on the node, then run hactl again" },
	{ "kubelet-missing", "units", "^missing kubelet$", "the kubelet service does not exist",
	  "install the kubelet package on the node, then run hactl again" },
	{ "kubelet-down", "units", "^(stopped|failed) kubelet$", "the kubelet is not running",
	  "run 'systemctl enable --now kubelet' on the node, then run hactl again; if it stops, "
	  "check 'journalctl -u kubelet'" },
	/* Before the quota: a new member of etcd repeats old alarms in its log. */
	{ "webhook", "kubelet", "Unable to register node.*failed calling webhook \\\\?\"([^\"\\]+)",
	  "the admission webhook {1} does not answer",
	  "start its pods, or set its failurePolicy to Ignore, then run hactl again" },
	{ "webhook", "kubelet",
	  "Unable to register node.*admission webhook \\\\?\"([^\"\\]+)\\\\?\" denied",
	  "the admission webhook {1} refuses the node",
	  "exempt nodes from it, then run hactl again" },
	{ "etcd-no-space", NULL, "database space exceeded|alarm:NOSPACE|NOSPACE alarm",
	  "etcd's database has reached its quota",
	  "run 'hactl etcd defrag --disarm', or raise --quota-backend-bytes on etcd" },
	{ "out-of-memory", "kernel", "^[^a-z]*Out of memory: [Kk]ill|oom-kill:",
	  "the node ran out of memory and the kernel killed a process",
	  "give the node more memory; a control-plane node needs at least 2 GiB" },
	{ "swap-on", NULL, "\\[ERROR Swap\\]|running with swap on is not supported",
	  "swap is on, and the kubelet does not start with swap",
	  "run 'swapoff -a' and remove the swap entry from /etc/fstab" },
	{ "cgroups-missing", NULL, "missing required cgroups: ([a-z_]+( [a-z_]+)*)",
	  "the kubelet needs cgroup controllers that are off: {1}",
	  "remove cgroup_disable from the kernel's command line or, on a Raspberry Pi, add "
	  "cgroup_enable=memory to /boot/firmware/cmdline.txt; then reboot" },
	{ "cgroup-v1", "kubelet", "configured to not run on a host using cgroup v1",
	  "the kubelet does not start with cgroup v1",
	  "switch the node to cgroup v2, or set 'failCgroupV1: false' in the "
	  "KubeletConfiguration" },
	{ "cgroup-driver", NULL,
	  "kubelet cgroup driver: \\\\?\"?([a-z]+)\\\\?\"? is different from|expected cgroupsPath "
	  "to be of format",
	  "the kubelet and the container runtime use different cgroup drivers",
	  "make them match: SystemdCgroup in containerd's config.toml, cgroupDriver in the "
	  "KubeletConfiguration" },
	{ "clock", NULL,
	  "x509: certificate has expired or is not yet valid: current time [^ ]+ is before",
	  "the node's clock is slow, so certificates are not valid yet",
	  "set the clock ('timedatectl set-ntp true'), then run hactl again" },
	{ "clock", "certificates", "^early ([^ ,]+), by",
	  "the node's clock is slow, so {1} is not valid yet",
	  "set the clock ('timedatectl set-ntp true'), then run hactl again" },
	{ "ca-expired", "certificates", "^expired ([^ ]*ca\\.crt)",
	  "the CA certificate {1} has expired",
	  "on a new cluster, create a new CA with 'kubeadm init phase certs'; on an existing one, "
	  "run 'hactl certs renew --ca'" },
	{ "certificate-damaged", "certificates", "^damaged ([^ ]*ca\\.crt)",
	  "{1} does not contain a certificate",
	  "copy it from another control-plane node, or restore it from a copy; do not create a new "
	  "CA" },
	{ "certificate-damaged", "certificates", "^damaged ([^ ]*kubelet-client-current\\.pem)",
	  "{1} does not contain a certificate", NEW_KUBELET_CONF },
	{ "certificate-damaged", "certificates", "^damaged ([^ ]*)",
	  "{1} does not contain a certificate",
	  "restore it from a copy; without one, move it and its key away, and run 'kubeadm init "
	  "phase certs all --config FILE' on the node; FILE needs the cluster's "
	  "ClusterConfiguration, and this node's name and address" },
	{ "certificate-expired", "certificates", "^expired ([^ ]*kubelet-client-current\\.pem)",
	  "the kubelet's client certificate {1} has expired", NEW_KUBELET_CONF },
	{ "certificate-expired", "certificates", "^expired ([^ ]*)",
	  "the certificate {1} has expired", "run 'hactl certs renew'" },
	{ "certificate-expired", NULL,
	  "x509: certificate has expired or is not yet valid: current time [^ ]+ is after",
	  "a certificate has expired",
	  "find it with 'hactl certs check', and run 'hactl certs renew'" },
	{ "wrong-ca", "certificates", "^stranger ([^ ]+)",
	  "{1} is signed by another CA; it was left by another cluster",
	  "move the file away, or run 'kubeadm reset' if the node is not in a cluster, then run "
	  "hactl again" },
	{ "wrong-san", "certificates", "^lacks ([^ ]+) in",
	  "the API server's certificate is not valid for {1}",
	  "add it to apiServer.certSANs, move the old certificate away, and run 'kubeadm init "
	  "phase certs apiserver'" },
	{ "port-in-use", NULL, "\\[ERROR Port-([0-9]+)\\]", "port {1} is in use by another program",
	  "find it with 'ss -ltnp' on the node, stop it, then run hactl again" },
	{ "port-in-use", NULL, "listen tcp [^ ]*:([0-9]+): bind: address already in use",
	  "port {1} is in use by another program",
	  "find it with 'ss -ltnp' on the node, stop it, then run hactl again" },
	{ "containerd-without-cri", "runtime", "^without-cri$",
	  "containerd's plugin 'cri' is disabled",
	  "remove 'cri' from disabled_plugins in /etc/containerd/config.toml, and restart "
	  "containerd" },
	{ "runtime-too-old", NULL, "unknown service runtime\\.v1(alpha2)?\\.(Runtime|Image)Service",
	  "the container runtime does not support the kubelet's CRI version",
	  "upgrade the container runtime, and make sure that 'cri' is not in disabled_plugins in "
	  "containerd's config.toml" },
	{ "runtime-down", NULL,
	  "\\[ERROR CRI\\]|container runtime is not running|dial unix [^ "
	  "]*(containerd|crio|cri-dockerd)\\.sock: connect: (no such file|connection refused)",
	  "the container runtime is not running",
	  "check 'systemctl status containerd' on the node, start it, then run hactl again" },
	{ "sandbox-image", NULL, "failed to get sandbox image",
	  "the container runtime cannot pull its sandbox (pause) image",
	  "load the image into the runtime, or set sandbox_image in containerd's config.toml to "
	  "one that the node can pull" },
	{ "image-missing", NULL, "\\[[A-Z]+ ImagePull\\]: failed to pull image \"?([^\" ]*[^\": ])",
	  "cannot pull image {1}",
	  "check that the node can reach the registry (proxy, DNS, imageRepository), or load the "
	  "image into the runtime" },
	{ "image-missing", NULL,
	  "(ErrImagePull|ImagePullBackOff|[Ff]ailed to pull image|failed to resolve "
	  "reference).*[/\"](kube-apiserver|kube-controller-manager|kube-scheduler|etcd|pause)[:@]",
	  "cannot pull a control-plane image",
	  "check that the node can reach the registry (proxy, DNS, imageRepository), or load the "
	  "image into the runtime" },
	{ "token-unknown", NULL,
	  "could not find a JWS signature in the cluster-info ConfigMap for token ID "
	  "\"?([a-z0-9]+)|token id \"?([a-z0-9]+)\"? is invalid for this cluster or it has expired",
	  "the bootstrap token has expired or does not exist",
	  "run hactl again; it creates a new token" },
	{ "ca-not-pinned", NULL,
	  "cluster CA found in cluster-info ConfigMap is invalid|public key [^ ]* not pinned",
	  "the cluster behind the endpoint has a different CA",
	  "run 'hactl status' to check that the endpoint leads to this cluster" },
	{ "wrong-san", NULL, "x509: certificate is valid for .*, not ([^ \",]+)",
	  "the API server's certificate is not valid for {1}",
	  "add it to apiServer.certSANs, move the old certificate away, and run 'kubeadm init "
	  "phase certs apiserver'" },
	{ "wrong-ca", "kubeadm",
	  "x509: certificate signed by unknown authority|not signed by CA certificate",
	  "a certificate is signed by another CA; the node has files of another cluster",
	  "if the node is not in a cluster, run 'kubeadm reset' on it, then run hactl again" },
	{ "wrong-ca", "kubelet", "/apis?/[^ ]*: x509: certificate signed by unknown authority",
	  "a certificate is signed by another CA; the node has files of another cluster",
	  "if the node is not in a cluster, run 'kubeadm reset' on it, then run hactl again" },
	{ "wrong-ca", "containers",
	  "authentication handshake failed: x509: certificate signed by unknown authority",
	  "a certificate is signed by another CA; the node has files of another cluster",
	  "if the node is not in a cluster, run 'kubeadm reset' on it, then run hactl again" },
	{ "etcd-other-cluster", NULL, "cluster ID mismatch|has already been bootstrapped",
	  "/var/lib/etcd contains data of another etcd cluster",
	  "if you no longer need the data, run 'kubeadm reset' on the node; otherwise move it "
	  "away; then run hactl again" },
	{ "etcd-member-removed", NULL, "the member has been permanently removed from the cluster",
	  "the node's etcd member was removed from the cluster, but its data is still there",
	  "run 'kubeadm reset' on the node, then join it again" },
	{ "etcd-data-damaged", NULL,
	  "(snap|wal): crc mismatch|failed to (read WAL|recover v3 backend)|walpb: crc mismatch|"
	  "(C \\| etcd[a-z]+:|\"discovery failed\",\"error\":).*(proto: |[ \"]wal: |unexpected "
	  "EOF)",
	  "the node's etcd data is corrupt",
	  "if other members are running, remove this one ('etcdctl member remove'), run 'kubeadm "
	  "reset' on the node and join it again; if it is the only member, restore a snapshot" },
	{ "etcd-unhealthy", NULL,
	  "^error.*(etcd cluster is not healthy|etcdserver: unhealthy cluster|re-configuration "
	  "failed due to not enough started members)",
	  "etcd accepts no new member because some members do not answer",
	  "find them with 'hactl status', restart or remove them, then run hactl again" },
	{ "etcd-learners", NULL, "^error.*too many learner members in cluster",
	  "another node is joining etcd", "wait until it has joined, then run hactl again" },
	{ "node-name-taken", NULL,
	  "a Node with name \"?([^\" ]+)\"? and status \"?Ready\"? already exists",
	  "the cluster already has a Ready node named {1}",
	  "rename this node or, if the other one is gone, run 'kubectl delete node'" },
	{ "remains", NULL, "\\[ERROR (FileAvailable|DirAvailable)-+",
	  "the node has files of an earlier cluster",
	  "if you no longer need them, run 'kubeadm reset' on the node, then run hactl again" },
	{ "version-too-new", NULL,
	  "only supports deploying clusters with the control plane version|\\[ERROR "
	  "KubernetesVersion\\]",
	  "the node's kubeadm cannot install this version of Kubernetes",
	  "install the matching kubeadm, or change kubernetesVersion" },
	{ "kubelet-too-new", NULL,
	  "\\[ERROR KubeletVersion\\]|kubelet version is higher than the control plane version",
	  "the kubelet is newer than the control plane",
	  "install the kubelet of the cluster's version on the node" },
	{ "too-small", NULL, "\\[ERROR (NumCPU|Mem)\\]",
	  "the node has too few CPUs or too little memory",
	  "a control-plane node needs 2 CPUs and 1700 MB; to skip the check, add NumCPU or Mem to "
	  "ignorePreflightErrors" },
	{ "kernel-setting", NULL, "\\[ERROR FileContent-+(proc-sys-net-ipv6[^]]+)\\]",
	  "a kernel setting that pods need is off: {1}",
	  "run 'sysctl -w net.ipv6.conf.all.forwarding=1 net.bridge.bridge-nf-call-ip6tables=1', "
	  "and add both to /etc/sysctl.d" },
	{ "kernel-setting", NULL, "\\[ERROR FileContent-+([^]]+)\\]",
	  "a kernel setting that pods need is off: {1}",
	  "run 'modprobe br_netfilter' and 'sysctl -w net.ipv4.ip_forward=1 "
	  "net.bridge.bridge-nf-call-iptables=1'; add them to /etc/modules-load.d and "
	  "/etc/sysctl.d" },
	{ "tool-missing", NULL, "\\[ERROR FileExisting-([a-z0-9]+)\\]",
	  "kubeadm needs {1}, which is not installed",
	  "install it on the node, then run hactl again" },
	{ "too-many-files", NULL,
	  "too many open files|inotify_init: |failed to create fsnotify watcher",
	  "the node ran out of file handles or inotify watches",
	  "raise the limits: 'sysctl -w fs.inotify.max_user_instances=1024 "
	  "fs.inotify.max_user_watches=524288'; add both to /etc/sysctl.d to make them permanent" },
	{ "unknown-option", "containers", "unknown flag: (--[a-z0-9-]+)",
	  "a control-plane component does not support the option {1}",
	  "remove it from extraArgs; 'hactl config migrate' lists options that newer versions "
	  "dropped" },
	{ "unknown-option", "kubelet", "unknown flag: (--[a-z0-9-]+)",
	  "the kubelet does not support the option {1}",
	  "remove it from kubeletExtraArgs, /etc/default/kubelet, /etc/sysconfig/kubelet and "
	  "/var/lib/kubelet/kubeadm-flags.env" },
	{ "resolv-conf", "kubelet", "open (/[^ :]*resolv[^ :]*): no such file",
	  "the kubelet's resolvConf file {1} does not exist",
	  "create it, or correct resolvConf in the KubeletConfiguration" },
	{ "unknown-gate", NULL, "unrecognized feature gate: ([A-Za-z0-9]+)",
	  "unknown feature gate {1}", "remove it from the configuration" },
	{ "manifest-broken", "kubelet", "process manifest file[^/]*(/[^\\\" :]+)",
	  "cannot read the static pod manifest {1}",
	  "correct it, or recreate the control plane's manifests with 'kubeadm init phase "
	  "control-plane all'" },
	{ "peer-unreachable", NULL,
	  "dial tcp ([^ :]+|\\[[^] ]+\\]):23(79|80): (i/o timeout|connect: (no route to "
	  "host|connection timed out|network is unreachable))",
	  "the node cannot reach etcd on {1}",
	  "check that the other node is up, and that ports 2379 and 2380 are open between "
	  "control-plane nodes" },
	{ "etcd-learner-behind", "kubeadm",
	  "^error.*can only promote a learner member which is in sync",
	  "the node's etcd member has not caught up with the leader",
	  "run 'hactl preflight' to check its disk and the network, then run hactl again" },
	{ "webhook", "kubeadm", "failed calling webhook \\\\?\"([^\"\\]+)",
	  "the admission webhook {1} does not answer",
	  "start its pods, or set its failurePolicy to Ignore, then run hactl again" },
	{ "webhook", "kubeadm", "admission webhook \\\\?\"([^\"\\]+)\\\\?\" denied",
	  "the admission webhook {1} refuses kubeadm's changes",
	  "exempt nodes and the namespace kube-system from it, then run hactl again" },
	{ "vip-unreachable", "route", "^unreachable ([^ ]+)",
	  "the node has no route to the VIP {1}",
	  "check the node's routes and firewall, and that the VIP is in its subnet" },
	{ "proxy", NULL,
	  "/apis?/[^ ]*: (proxyconnect tcp|Proxy Error|Bad Gateway|(Forbidden|Proxy Authentication "
	  "Required|Service Unavailable)(\"|$))",
	  "the node connects to the API through an HTTP proxy",
	  "add the nodes' addresses and the VIP to no_proxy" },
	{ "vip-unreachable", NULL,
	  "dial tcp ([^ :]+|\\[[^] ]+\\]):[0-9]+: (i/o timeout|connect: (no route to host|network "
	  "is unreachable|connection timed out))",
	  "the node cannot reach {1}",
	  "check its routes and firewall; 'hactl status' shows which node holds the VIP" },
	{ "name-unknown", NULL, "dial tcp: lookup ([^ :]+).*: no such host",
	  "the node cannot resolve {1}", "add the name to DNS, or to /etc/hosts on every node" },
	{ "cgroup-driver", "runtime", "^cgroupfs$",
	  "the kubelet uses systemd's control groups, but containerd does not",
	  "set 'SystemdCgroup = true' for the default runtime in /etc/containerd/config.toml, and "
	  "restart containerd" },
	{ "vip-unanswered", "kubeadm",
	  "dial tcp ([^ :]+|\\[[^] ]+\\]):[0-9]+: connect: connection refused",
	  "nothing is listening on {1}",
	  "run 'hactl status' to see which API servers are up and which node holds the VIP" },
	{ "keepalived-masked", "units", "^masked keepalived$", "the keepalived service is masked",
	  "run 'systemctl unmask keepalived' on the node, then run hactl again" },
	{ "keepalived-down", "units", "^(masked|stopped|failed) keepalived$",
	  "keepalived is not running",
	  "run hactl again to start it; if it stops, check 'journalctl -u keepalived' on the "
	  "node" },
	{ "mount-denied", NULL, "(mount|cgroup).*: (operation not permitted|permission denied)",
	  "the kubelet or the container runtime lacks permissions",
	  "check whether SELinux, AppArmor or a container around the node restricts them" },
	{ "cni-missing", NULL,
	  "cni plugin not initialized|no networks found in /etc/cni/net\\.d|cni config "
	  "uninitialized",
	  "no network plugin is installed",
	  "install one, usually with 'kubectl apply -f MANIFEST'; the nodes then become Ready" },
};

const size_t cause_nrules = sizeof(cause_rules) / sizeof(*cause_rules);

const char *const cause_passing[] = {
	"peer-unreachable",
	"vip-unreachable",
	"vip-unanswered",
	"name-unknown",
	"mount-denied",
	"cni-missing",
	NULL,
};
