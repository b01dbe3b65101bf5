/* Which problem causes which. */
#include "status/causes.h"

#include <string.h>

/* A part, and all that stops with it. */
#define API (PART_API | PART_READY | PART_VIP | PART_PODS)
#define ETCD (PART_ETCD | API)
#define KUBELET (PART_KUBELET | PART_START | ETCD)
#define ALL (PART_RUNTIME | KUBELET)
#define SERVICES (PART_SERVICES | PART_DNS)
#define NETWORK (PART_NETWORK | SERVICES)

static const struct cause_row rows[] = {
	/* the machine */
	{ "restore-unfinished", .breaks = ALL },
	{ "left-behind", .breaks = ALL },
	{ "node-is-clone", .breaks = ALL, .command = "hactl remove NODE" },
	{ "unreachable", .breaks = PART_READY },
	{ "disk-fault", .breaks = ALL },
	{ "clock-behind", .breaks = KUBELET },
	{ "address-changed", .breaks = KUBELET },
	{ "host-name-changed", .breaks = PART_READY },
	{ "swap-on", .breaks = KUBELET },
	{ "ip-forward-off", .breaks = NETWORK },
	{ "forwarding-off", .breaks = NETWORK },
	{ "forwarding-dropped", .breaks = NETWORK },
	{ "bridge-unfiltered", .breaks = SERVICES },
	{ "pod-addresses-leaked", .breaks = PART_START },
	{ "endpoint-not-resolved", .breaks = PART_READY },
	{ "endpoint-not-vip", .breaks = PART_READY },

	/* its services */
	{ "runtime-config-damaged", .breaks = PART_RUNTIME },
	{ "runtime-config-unfit", .breaks = KUBELET },
	{ "runtime-down", .is = PART_RUNTIME, .breaks = KUBELET },
	{ "containerd-would-not-start", .is = PART_RUNTIME },
	{ "proxy-stopped", .breaks = PART_READY },
	{ "proxy-without-server", .breaks = PART_READY },
	{ "proxy-does-not-answer", .breaks = PART_READY, .may_pass = true },
	{ "haproxy-stopped", .breaks = PART_VIP },
	{ "keepalived-stopped", .breaks = PART_VIP },
	{ .code = "keepalived-disabled" },
	{ .code = "haproxy-disabled" },

	/* its files and its kubelet */
	{ "ca-expired", .breaks = KUBELET, .command = "hactl certs renew --ca",
	  .needs_no_api = true },
	{ "certificate-misnamed", .breaks = ETCD },
	{ "certificate-not-valid-yet", .breaks = KUBELET },
	{ "file-damaged", .breaks = KUBELET },
	{ "kubelet-file-damaged", .breaks = KUBELET },
	{ "kubelet-certificate-missing", .breaks = KUBELET },
	{ "certificate-expired", .breaks = KUBELET },
	{ "kubelet-option-unknown", .breaks = KUBELET },
	{ "kubelet-checkpoint-damaged", .breaks = KUBELET },
	{ "kubelet-standalone", .breaks = KUBELET },
	{ "resolv-conf-missing", .breaks = ETCD },
	{ "kubelet-stopped", .is = PART_KUBELET, .breaks = ETCD },
	{ "etcd-machine-kubelet-stopped", .is = PART_KUBELET, .breaks = ETCD },
	{ "kubelet-crashes", .is = PART_KUBELET, .breaks = ETCD, .may_pass = true },
	{ .code = "kubelet-disabled" },
	{ "kubelet-file-missing", .is = PART_KUBELET },
	{ "swap-stops-kubelet", .is = PART_KUBELET },

	/* its control plane */
	{ "manifest-copied", .breaks = ETCD },
	{ "manifest-damaged", .breaks = ETCD },
	{ "port-taken", .breaks = ETCD },
	{ "etcd-address-outdated", .breaks = ETCD },
	{ "etcd-member-damaged", .is = PART_ETCD, .breaks = ETCD | PART_MEMBERS },
	{ "etcd-data-differs", .breaks = ETCD | PART_MEMBERS },
	{ "manifest-differs", .is = PART_ETCD, .breaks = ETCD, .may_pass = true },
	{ "etcd-manifest-missing", .is = PART_ETCD, .breaks = ETCD },
	{ .code = "etcd-quota-differs" },
	{ "etcd-full", .breaks = ETCD },
	{ "etcd-crashes", .is = PART_ETCD, .breaks = ETCD, .may_pass = true },
	{ "etcd-no-quorum", .is = PART_ETCD, .breaks = ETCD, .may_pass = true },
	{ "etcd-learner", .is = PART_MEMBERS },
	{ "etcd-member-not-started", .is = PART_MEMBERS },
	{ "etcd-two-clusters", .is = PART_MEMBERS },
	{ "etcd-alarm", .is = PART_MEMBERS },
	{ "slow", .breaks = API, .may_pass = true },
	{ "etcd-down", .is = PART_ETCD | PART_CLIENT, .breaks = ETCD, .may_pass = true },
	{ "etcd-machine-down", .is = PART_ETCD | PART_CLIENT, .breaks = ETCD, .may_pass = true },
	{ "etcd-proxy-fails", .breaks = API, .may_pass = true },
	{ "etcd-cut-off", .is = PART_ETCD, .breaks = API, .command = "hactl preflight",
	  .needs_no_api = true, .may_pass = true },
	{ "etcd-no-leader", .is = PART_ETCD | PART_CLIENT, .breaks = API, .may_pass = true },
	{ "etcd-not-checked", .is = PART_ETCD },
	{ "etcd-behind", .may_pass = true },
	{ "api-server-crashes", .is = PART_API | PART_CLIENT, .breaks = API, .may_pass = true },
	{ "api-server-down", .is = PART_API | PART_CLIENT, .breaks = API, .may_pass = true },
	{ "api-server-not-checked", .is = PART_API },
	{ "admin-conf-missing", .is = PART_API, .command = "hactl certs push" },
	{ "manager-crashes", .is = PART_PODS | PART_CLIENT, .breaks = PART_PODS, .may_pass = true },
	{ "scheduler-stopped", .is = PART_PODS, .breaks = PART_MADE, .may_pass = true },
	{ "controller-manager-stopped", .is = PART_PODS, .breaks = PART_MADE, .may_pass = true },
	{ "controller-manager-idle", .breaks = PART_MADE, .may_pass = true },
	{ "scheduler-idle", .breaks = PART_MADE, .may_pass = true },
	{ .code = "service-without-endpoints" },

	/* the endpoint */
	{ "vrrp-blocked", .breaks = PART_VIP },
	{ "router-id-in-use", .breaks = PART_VIP },
	{ "vip-check-stopped", .is = PART_VIP, .may_pass = true },
	{ "vip-check-fails", .is = PART_VIP, .may_pass = true },
	{ "vip-incomplete", .may_pass = true },
	{ "vip-no-holder", .is = PART_VIP, .breaks = PART_VIP, .may_pass = true },
	{ "vip-several-holders", .command = "hactl preflight", .needs_no_api = true,
	  .may_pass = true },
	{ "endpoint-down", .is = PART_VIP, .may_pass = true },

	/* what the API has */
	{ .code = "admin-forbidden" },
	{ "not-joined", .command = "hactl apply" },
	{ "not-listed", .is = PART_KUBELET, .breaks = ETCD },
	{ "local-api-broken", .breaks = PART_SERVICES },
	{ .code = "kubelets-refuse-api-server" },
	{ "kube-proxy-missing", .breaks = SERVICES },
	{ "kube-proxy-endpoint-dead", .breaks = SERVICES, .command = "hactl apply --reconfigure" },
	{ "addon-forbidden", .breaks = SERVICES },
	{ "dns-missing", .breaks = PART_DNS },
	{ "dns-scaled-down",
	  .command = "kubectl -n kube-system scale deployment coredns --replicas=2" },
	{ "out-of-service", .is = PART_READY, .breaks = PART_READY },
	{ "plugin-missing", .breaks = PART_READY | PART_START | NETWORK, .command = "hactl apply" },
	{ "plugin-hidden", .breaks = PART_START | NETWORK },
	{ "plugin-file-left", .breaks = PART_START | NETWORK },
	{ "pod-subnet-outdated", .breaks = PART_START | PART_PODS | NETWORK },
	{ "node-pressure", .breaks = PART_START | PART_PODS },
	{ "system-pods-refused", .breaks = PART_MADE, .may_pass = true },
	{ "network-pods-missing", .is = PART_MADE, .breaks = NETWORK, .may_pass = true },
	{ "plugin-fails", .is = PART_PODS, .breaks = PART_READY | PART_PODS | PART_START | NETWORK,
	  .may_pass = true },
	{ "cni-config-missing", .is = PART_READY, .breaks = PART_READY, .may_pass = true },
	{ "not-ready", .is = PART_READY, .breaks = PART_LOG, .may_pass = true },

	/* what pods need, as status sees it, and as a test with pods does */
	{ "plugin-not-ready", .is = PART_START, .breaks = PART_LOG, .may_pass = true },
	{ "pods-do-not-start", .is = PART_START, .breaks = PART_PODS, .may_pass = true },
	{ "pod-does-not-start", .is = PART_START },
	{ "addon-crashes", .is = PART_PODS, .breaks = SERVICES, .may_pass = true },
	{ "network-pod-stuck", .breaks = SERVICES, .may_pass = true },
	{ "pod-network-down", .is = PART_NETWORK, .breaks = SERVICES, .may_pass = true },
	{ "pods-unreachable", .is = PART_NETWORK },
	{ "services-down", .is = PART_SERVICES | PART_API, .breaks = PART_DNS, .may_pass = true },
	{ "service-unreachable", .is = PART_SERVICES },
	{ "local-service-unreachable", .is = PART_SERVICES },
	{ "dns-fails", .is = PART_DNS | PART_API, .may_pass = true },
	{ "dns-silent", .is = PART_DNS },
	{ "kubelet-unreachable", .is = PART_KUBELET, .breaks = PART_LOG, .may_pass = true },
	{ "logs-unreachable", .is = PART_KUBELET },
	{ "pod-mtu-too-large", .may_pass = true },
	{ "system-pod-fails", .is = PART_PODS },
	{ "policy-controller-down", .is = PART_PODS, .may_pass = true },
	{ "dns-unplaced", .is = PART_PODS, .may_pass = true },
	{ "webhook-down", .may_pass = true },
	{ "webhook-fails", .may_pass = true },
	{ "apiservice-down", .may_pass = true },
	{ "checks-incomplete", .is = PART_API | PART_CLIENT, .may_pass = true },
	{ "likely-cause", .is = ALL | PART_CLIENT | PART_LOG },

	/* decisions for people */
	{ "cordoned", .command = "kubectl uncordon NODE" },
	{ "certificate-ends", .stays = true },
	{ "certificate-not-loaded", .command = "hactl restart NODE" },
	{ "etcd-database-large", .command = "hactl etcd defrag" },
	{ "etcd-database-unused", .command = "hactl etcd defrag" },
	{ "keepalived-conf-differs", .command = "hactl apply --dry-run" },
	{ "keepalived-conf-missing", .command = "hactl apply" },
	{ "proxy-outdated", .command = "hactl apply" },
	{ "local-api-differs", .command = "hactl apply" },
	{ "local-dns-differs", .command = "hactl apply" },
	{ "policies-unenforced", .command = "kubectl describe networkpolicies -A" },
	{ "join-without-proxy", .command = "hactl apply --reconfigure" },
	{ "join-address-differs", .command = "hactl apply --reconfigure" },
	{ "no-cluster", .command = "hactl apply" },
	{ NULL },
};

const struct cause_row *status_find_row(const char *code)
{
	const struct cause_row *row = rows;

	while (row->code && strcmp(row->code, code) != 0)
		row++;
	return row;
}
