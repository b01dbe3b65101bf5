#include "status/cures.h"

#include <string.h>

/* A part, and all that stops with it. */
#define API (PART_API | PART_READY | PART_VIP | PART_PODS)
#define ETCD (PART_ETCD | API)
#define KUBELET (PART_KUBELET | ETCD)
#define ALL (PART_RUNTIME | KUBELET)

static const struct cure_row rows[] = {
	/* the machine */
	{ "restore-unfinished", .breaks = ALL },
	{ "left-behind", .breaks = ALL, .cure = CURE_APPLY },
	{ "unreachable", .breaks = PART_READY },
	{ "disk-fault", .breaks = ALL },
	{ "address-changed", .breaks = KUBELET, .cure = CURE_ADDRESS },
	{ "host-name-changed", .breaks = PART_READY, .cure = CURE_NAME },
	{ "swap-on", .breaks = KUBELET, .cure = CURE_SWAP },
	{ "ip-forward-off", .cure = CURE_KERNEL },
	{ "forwarding-off", .cure = CURE_KERNEL },
	{ "bridge-unfiltered", .cure = CURE_KERNEL },
	{ "pod-addresses-leaked", .cure = CURE_LEASES },
	{ "endpoint-not-resolved", .breaks = PART_READY },
	{ "endpoint-not-vip", .breaks = PART_READY },

	/* its services */
	{ "runtime-config-damaged", .breaks = PART_RUNTIME },
	{ "runtime-config-unfit", .breaks = KUBELET, .cure = CURE_CONTAINERD },
	{ "runtime-down", .is = PART_RUNTIME, .breaks = KUBELET, .cure = CURE_RUNTIME },
	{ "containerd-would-not-start", .is = PART_RUNTIME },
	{ "proxy-stopped", .breaks = PART_READY, .cure = CURE_BALANCERS, .then = CURE_APPLY },
	{ "proxy-without-server", .breaks = PART_READY, .cure = CURE_APPLY },
	{ "haproxy-stopped", .breaks = PART_VIP, .cure = CURE_BALANCERS, .then = CURE_APPLY },
	{ "keepalived-stopped", .breaks = PART_VIP, .cure = CURE_BALANCERS, .then = CURE_APPLY },
	{ "keepalived-hangs", .breaks = PART_VIP, .cure = CURE_KEEPALIVED },
	{ "keepalived-disabled", .cure = CURE_BALANCERS },
	{ "haproxy-disabled", .cure = CURE_BALANCERS },

	/* its files and its kubelet */
	{ "ca-expired", .breaks = KUBELET, .command = "hactl certs renew --ca",
	  .needs_no_api = true },
	{ "file-damaged", .breaks = KUBELET, .cure = CURE_FILES },
	{ "kubelet-file-damaged", .breaks = KUBELET, .cure = CURE_KUBELET_FILES },
	{ "kubelet-certificate-missing", .breaks = KUBELET, .cure = CURE_KUBELET_LOGIN },
	{ "certificate-expired", .breaks = KUBELET, .cure = CURE_CERTIFICATES },
	{ "kubelet-option-unknown", .breaks = KUBELET, .cure = CURE_OPTION },
	{ "kubelet-checkpoint-damaged", .breaks = KUBELET, .cure = CURE_CHECKPOINT },
	{ "kubelet-standalone", .breaks = KUBELET, .cure = CURE_UNIT },
	{ "resolv-conf-missing", .breaks = ETCD, .cure = CURE_RESOLVER },
	{ "kubelet-stopped", .is = PART_KUBELET, .breaks = ETCD, .cure = CURE_KUBELET },
	{ "kubelet-crashes", .is = PART_KUBELET, .breaks = ETCD, .may_pass = true },
	{ "kubelet-disabled", .cure = CURE_KUBELET },
	{ "kubelet-file-missing", .is = PART_KUBELET },
	{ "swap-stops-kubelet", .is = PART_KUBELET, .cure = CURE_SWAP },

	/* its control plane */
	{ "manifest-copied", .breaks = ETCD, .cure = CURE_COPIES },
	{ "manifest-damaged", .breaks = ETCD, .cure = CURE_MANIFESTS },
	{ "port-taken", .breaks = ETCD },
	{ "etcd-address-outdated", .breaks = ETCD, .cure = CURE_PEER_URL },
	{ "etcd-member-damaged", .is = PART_ETCD, .breaks = ETCD | PART_MEMBERS,
	  .cure = CURE_MEMBER },
	{ "etcd-data-differs", .breaks = ETCD | PART_MEMBERS, .cure = CURE_COMPARE },
	{ "manifest-differs", .is = PART_ETCD, .breaks = ETCD, .cure = CURE_PODS,
	  .then = CURE_MANIFESTS, .may_pass = true },
	{ "etcd-manifest-missing", .is = PART_ETCD, .breaks = ETCD },
	{ "etcd-quota-differs", .cure = CURE_MANIFESTS },
	{ "etcd-full", .breaks = ETCD, .cure = CURE_SPACE },
	{ "etcd-crashes", .is = PART_ETCD, .breaks = ETCD, .cure = CURE_PODS, .may_pass = true },
	{ "etcd-no-quorum", .is = PART_ETCD, .breaks = ETCD, .may_pass = true },
	{ "etcd-learner", .is = PART_MEMBERS, .cure = CURE_LEARNERS, .then = CURE_APPLY },
	{ "etcd-member-not-started", .is = PART_MEMBERS, .cure = CURE_LEARNERS },
	{ "etcd-two-clusters", .is = PART_MEMBERS },
	{ "etcd-alarm", .is = PART_MEMBERS },
	{ "etcd-down", .is = PART_ETCD | PART_CLIENT, .breaks = ETCD, .cure = CURE_PODS,
	  .may_pass = true },
	{ "etcd-cut-off", .is = PART_ETCD, .breaks = API, .command = "hactl preflight",
	  .needs_no_api = true, .may_pass = true },
	{ "etcd-no-leader", .is = PART_ETCD | PART_CLIENT, .breaks = API, .may_pass = true },
	{ "etcd-not-checked", .is = PART_ETCD },
	{ "etcd-behind", .may_pass = true },
	{ "api-server-crashes", .is = PART_API | PART_CLIENT, .breaks = API, .cure = CURE_PODS,
	  .may_pass = true },
	{ "api-server-down", .is = PART_API | PART_CLIENT, .breaks = API, .cure = CURE_PODS,
	  .may_pass = true },
	{ "api-server-not-checked", .is = PART_API },
	{ "admin-conf-missing", .is = PART_API, .command = "hactl certs push" },
	{ "manager-crashes", .is = PART_PODS | PART_CLIENT, .breaks = PART_PODS, .cure = CURE_PODS,
	  .may_pass = true },
	{ "scheduler-stopped", .is = PART_PODS, .may_pass = true },
	{ "controller-manager-stopped", .is = PART_PODS, .may_pass = true },

	/* the endpoint */
	{ "vip-check-stopped", .is = PART_VIP, .cure = CURE_APPLY, .may_pass = true },
	{ "vip-check-fails", .is = PART_VIP, .may_pass = true },
	{ "vip-incomplete", .cure = CURE_KEEPALIVED, .may_pass = true },
	{ "vip-no-holder", .is = PART_VIP, .breaks = PART_VIP, .cure = CURE_KEEPALIVED,
	  .then = CURE_APPLY, .may_pass = true },
	{ "vip-several-holders", .command = "hactl preflight", .needs_no_api = true,
	  .may_pass = true },
	{ "endpoint-down", .is = PART_VIP, .may_pass = true },

	/* what the API has */
	{ "not-joined", .cure = CURE_APPLY, .command = "hactl apply" },
	{ "not-listed", .is = PART_KUBELET, .breaks = ETCD, .cure = CURE_APPLY },
	{ "local-api-broken", .cure = CURE_APPLY },
	{ "kubelets-refuse-api-server", .cure = CURE_APPLY },
	{ "kube-proxy-missing", .cure = CURE_PROXY },
	{ "kube-proxy-endpoint-dead", .command = "hactl apply --reconfigure" },
	{ "dns-missing", .cure = CURE_DNS },
	{ "dns-scaled-down",
	  .command = "kubectl -n kube-system scale deployment coredns --replicas=2" },
	{ "out-of-service", .is = PART_READY, .breaks = PART_READY, .cure = CURE_TAINT },
	{ "cni-config-missing", .is = PART_READY, .breaks = PART_READY, .cure = CURE_NODE,
	  .may_pass = true },
	{ "not-ready", .is = PART_READY, .cure = CURE_NODE, .may_pass = true },
	{ "addon-crashes", .is = PART_PODS, .may_pass = true },
	{ "likely-cause", .is = ALL | PART_CLIENT },
	{ "slow", .may_pass = true },

	/* decisions for people */
	{ "cordoned", .command = "kubectl uncordon NODE" },
	{ "certificate-expires-soon", .command = "hactl certs renew" },
	{ "certificate-not-loaded", .command = "hactl restart NODE" },
	{ "etcd-database-large", .command = "hactl etcd defrag" },
	{ "etcd-database-unused", .command = "hactl etcd defrag" },
	{ "keepalived-conf-differs", .command = "hactl apply --dry-run" },
	{ "keepalived-conf-missing", .command = "hactl apply" },
	{ "proxy-outdated", .command = "hactl apply" },
	{ "local-api-differs", .command = "hactl apply" },
	{ "local-dns-differs", .command = "hactl apply" },
	{ "join-without-proxy", .command = "hactl apply --reconfigure" },
	{ "join-address-differs", .command = "hactl apply --reconfigure" },
	{ "no-cluster", .command = "hactl apply" },
	{ NULL },
};

const struct cure_row *status_find_row(const char *code)
{
	const struct cure_row *row = rows;

	while (row->code && strcmp(row->code, code) != 0)
		row++;
	return row;
}

const char *status_cure_text(enum cure cure)
{
	static const char *const texts[CURES] = {
		[CURE_ADDRESS] = "move the node to its address in hactl.yaml",
		[CURE_NAME] = "give the kubelet the node's name",
		[CURE_SWAP] = "turn swap off",
		[CURE_KERNEL] = "configure the kernel for pods",
		[CURE_LEASES] = "release them",
		[CURE_CONTAINERD] = "correct and restart containerd",
		[CURE_RUNTIME] = "start the container runtime",
		[CURE_BALANCERS] = "enable and start it",
		[CURE_KEEPALIVED] = "restart keepalived",
		[CURE_FILES] = "replace that",
		[CURE_KUBELET_FILES] = "write that again",
		[CURE_KUBELET_LOGIN] = "issue a new one",
		[CURE_CERTIFICATES] = "renew them",
		[CURE_OPTION] = "remove the flag",
		[CURE_CHECKPOINT] = "move them aside",
		[CURE_UNIT] = "write its systemd drop-in again",
		[CURE_RESOLVER] = "use /etc/resolv.conf",
		[CURE_KUBELET] = "enable and start it",
		[CURE_COPIES] = "move the copy aside",
		[CURE_MANIFESTS] = "replace the manifest",
		[CURE_PEER_URL] = "update the member",
		[CURE_MEMBER] = "replace the member after a snapshot",
		[CURE_COMPARE] =
			"compare the other members, and replace this one only if they agree",
		[CURE_LEARNERS] = "promote members that run, and remove those that never started",
		[CURE_SPACE] = "compact and defragment it",
		[CURE_PODS] = "start it again now",
		[CURE_NODE] = "restart its runtime, kubelet and network plugin",
		[CURE_APPLY] = "apply hactl.yaml there",
		[CURE_PROXY] = "install it again with kubeadm's manifest",
		[CURE_DNS] = "install it again with kubeadm's manifest",
		[CURE_TAINT] = "remove the taint",
	};

	return texts[cure];
}
