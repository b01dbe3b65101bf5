/* Finds what would make kubeadm fail on a node that is not in the cluster yet. */

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "base/file.h"
#include "cluster/cluster.h"
#include "kubeadm/releases.h"
#include "preflight/newcomer.h"
#include "preflight/preflight.h"

/* Compares the names as kubeadm does, ignoring case. */
bool preflight_ignores(const struct run *run, const char *check)
{
	auto_strs struct strs l = STRS_INIT;

	kubeadm_ignored(run->documents, &run->inv->kubeadm.ignore_preflight_errors, &l);
	for (size_t i = 0; i < l.n; i++)
		if (!strcasecmp(l.v[i], check) || !strcasecmp(l.v[i], "all"))
			return true;
	return false;
}

static void check_ports(struct node *n)
{
	const struct plane *p = run_plane(n->run);
	const int ports[] = {
		p->kubelet_port, p->api_port, 10257, 10259, p->etcd.port, p->peer_port
	};
	size_t count = run_holds_member(n) ? 6 : n->inv->control_plane ? 4 : 1;
	char name[32];

	for (size_t i = n->inv->is_etcd ? 4 : 0; i < count; i++) {
		const char *who = facts_listener(&n->facts, ports[i]);

		snprintf(name, sizeof(name), "Port-%d", ports[i]);
		if (who && !preflight_ignores(n->run, name))
			PROBLEM(n, "port-in-use",
				"port %d is in use by '%s'\n"
				"stop that program, or let it use another port",
				ports[i], *who ? who : "another program");
	}
}

/* Returns what an earlier kubeadm left, or NULL. */
static const char *remains_of(const struct node *n)
{
	const struct facts *f = &n->facts;

	if (f->has_kubelet_conf)
		return "/etc/kubernetes/kubelet.conf";
	if (*f->manifests)
		return "/etc/kubernetes/manifests";
	if (f->has_etcd_data && n->inv->control_plane && !run_plane(n->run)->external_etcd)
		return node_plane(n)->etcd_dir;
	return NULL;
}

/* Returns the cluster's name for the machine with this address, or NULL. */
static const char *other_name(const struct node *n)
{
	for (size_t i = 0; i < n->run->now->members.n; i++)
		if (address_same(n->run->now->members.v[i].internal_ip, n->address))
			return n->run->now->members.v[i].name;
	return NULL;
}

/* Only for nodes that are certainly not in the cluster: the fix would destroy a member. */
static void check_remains(struct node *n)
{
	const char *what = remains_of(n), *first = problem_before_reset(n);
	/* without a manifest, kubeadm reset does not find it */
	bool is_only_data = !n->facts.has_kubelet_conf && !*n->facts.manifests;
	auto_free char *check = what ? kubeadm_path_check(n->facts.has_kubelet_conf ?
								  "FileAvailable" :
								  "DirAvailable",
							  what) :
				       NULL;

	if (!what || preflight_ignores(n->run, check))
		return;
	if (n->run->now->api && n->facts.has_kubelet_conf)
		PROBLEM(n, "unknown-to-cluster",
			"%s exists, but the cluster behind %s does not list this node\n"
			"%sif you no longer need its data, run 'kubeadm reset' on the node",
			what, n->run->inv->endpoint, first);
	else
		PROBLEM(n, "files-of-other-cluster", "%s contains files of another cluster\n%s%s",
			what, is_only_data ? "" : first,
			is_only_data ?
				"move its directory 'member' elsewhere, or delete it" :
				"if you no longer need its data, run 'kubeadm reset' on the node");
}

/* After a power cut, the only API server may have no manifest. Only 'hactl upgrade' restores it.
 * Returns whether the node is in such a cluster. */
static bool check_upgrade(struct node *n)
{
	const struct run *r = n->run;
	const struct node *half = NULL;

	if (r->now->api || !n->facts.has_kubelet_conf)
		return false;
	for (size_t i = 0; i < r->n && !half; i++)
		if (r->nodes[i].remote && r->nodes[i].facts.has_kubelet_conf &&
		    *r->nodes[i].facts.upgrading)
			half = &r->nodes[i];
	if (half == n) {
		const char *version = facts_upgrading_to(&n->facts);

		PROBLEM(n, "upgrade-interrupted",
			"an upgrade was interrupted\n"
			"run 'hactl upgrade %s' again",
			version ? version : "VERSION");
	}
	return half != NULL;
}

static bool is_vip(const struct inventory *inv, const char *address)
{
	return (inv->vip.address && address_same(address, inv->vip.address)) ||
	       (inv->vip.second && address_same(address, inv->vip.second));
}

const char *preflight_second_address(const struct node *n, const char *first)
{
	const struct facts_addr *own = facts_addr(&n->facts, first);

	for (size_t i = 0; own && i < n->facts.naddrs; i++) {
		const struct facts_addr *a = &n->facts.addrs[i];

		if (!strcmp(a->interface, own->interface) &&
		    !strchr(a->address, ':') != !strchr(first, ':') &&
		    strncmp(a->address, "fe80:", 5) && !is_vip(n->run->inv, a->address))
			return a->address;
	}
	return NULL;
}

/* The address that the node and its API server will have in the cluster. */
static void check_address(struct node *n)
{
	if (!preflight_check_ip(n))
		return;
	if (!facts_addr(&n->facts, n->address))
		PROBLEM(n, "address-not-on-node",
			"no network interface has the address %s\n"
			"use the node's own address in hactl.yaml, and set sshAddress if SSH needs "
			"another one",
			n->address);
	else if (strchr(run_plane(n->run)->service_subnet, ',') &&
		 !preflight_second_address(n, n->address))
		run_warn(n,
			 "the cluster is dual-stack, but this node has no IPv%d address beside %s; "
			 "add one to the same interface",
			 strchr(n->address, ':') ? 4 : 6, n->address);
}

/* known is a list of addresses, each followed by a space. */
static bool is_among(const char *address, const char *known)
{
	auto_free char *copy = MUST(strdup(known));

	for (char *rest = copy, *one; (one = strsep(&rest, " "));)
		if (address_same(one, address))
			return true;
	return false;
}

/* A host name for the VIP must resolve to the VIP on every node. */
static void check_endpoint(struct node *n)
{
	const struct inventory *inv = n->run->inv;
	const char *known = run_has_proxies(n->run) ? NULL : n->facts.endpoint_addresses;

	if (known && !*known)
		PROBLEM(n, "endpoint-not-resolved",
			"cannot resolve the endpoint's name '%s'\n"
			"add the name to DNS, or to /etc/hosts on the node",
			inv->endpoint_host);
	else if (known && run_has_vip(n->run) && !is_among(inv->vip.address, known))
		PROBLEM(n, "endpoint-not-vip",
			"the endpoint's name '%s' resolves to %.*s, not to the VIP %s\n"
			"correct the DNS entry, or vip.address in hactl.yaml",
			inv->endpoint_host, (int)strlen(known) - 1, known, inv->vip.address);
}

const char *preflight_containerd_fault(const struct node *n)
{
	const char *version = n->facts.kubeadm_text, *socket = n->facts.cri_socket,
		   *fault = n->facts.containerd;
	bool follows = !strcmp(fault, "tells-cgroupfs") && releases_get(version)->asks_cgroups;
	bool fits = strstr(fault, "cgroupfs") &&
		    (follows || !kubeadm_uses_systemd(&n->run->kubeadm, version));
	bool chosen = socket && strstr(socket, "containerd") && !*n->facts.cri_others;

	return *fault && !fits && chosen ? fault : NULL;
}

bool preflight_can_repair_containerd(const struct node *n)
{
	const char *fault = preflight_containerd_fault(n);

	return fault && strcmp(fault, "broken");
}

#define BY_INSTALL "run hactl with --install, or "

/* kubeadm init would only fail after minutes. */
static void check_runtime(struct node *n)
{
	const char *fault = preflight_containerd_fault(n), *socket = n->facts.cri_socket;

	if (preflight_ignores(n->run, "CRI"))
		return;
	/* the kubelet itself creates dockershim.sock */
	if (socket && strstr(n->facts.cri_missing, socket) && !strstr(socket, "dockershim"))
		PROBLEM(n, "cri-socket-missing",
			"no container runtime listens on %s\n"
			"start it, or correct nodeRegistration.criSocket in the kubeadm file",
			socket);
	else if (*n->facts.cri_others)
		PROBLEM(n, "several-runtimes",
			"found several container runtimes: %s %s\n"
			"choose one with nodeRegistration.criSocket in the kubeadm file",
			n->facts.cri_socket, n->facts.cri_others);
	else if (fault && !strcmp(fault, "broken"))
		PROBLEM(n, "containerd-config-broken",
			"containerd cannot load its configuration, and would not start again\n"
			"run 'containerd config dump' on the node, and correct what it names");
	else if (fault && !strcmp(fault, "without-cri"))
		PROBLEM(n, "containerd-without-cri",
			"containerd does not work for Kubernetes: its plugin 'cri' is "
			"disabled\n" BY_INSTALL
			"remove 'cri' from disabled_plugins in /etc/containerd/config.toml, and "
			"restart containerd");
	else if (fault)
		PROBLEM(n, "containerd-cgroupfs",
			"containerd does not use systemd's control groups, but the kubelet "
			"will\n" BY_INSTALL "set 'SystemdCgroup = true' for the default runtime in "
			"/etc/containerd/config.toml, and restart containerd");
}

bool preflight_proxies_services(const struct node *n)
{
	const char *services = run_plane(n->run)->service_subnet;
	auto_free char *first = MUST(strndup(services, strcspn(services, "/"))),
		       *list = MUST(strdup(n->facts.runtime_no_proxy));

	for (char *rest = list, *prefix; (prefix = strsep(&rest, ","));) {
		const char *address = strsep(&prefix, "/");

		if (!strcmp(address, "*") ||
		    address_same_subnet(address, first, prefix ? atoi(prefix) : 31))
			return false;
	}
	return *n->facts.runtime_no_proxy;
}

static void check_runtime_proxy(const struct node *n)
{
	if (preflight_proxies_services(n) && !n->run->opt.install)
		run_warn(n,
			 "network plugins would call the API through the container runtime's "
			 "proxy; " BY_INSTALL "add %s to its NO_PROXY",
			 run_plane(n->run)->service_subnet);
}

/* A new kubelet is configured by the cluster or, if there is none, by the kubeadm file. Patches may
 * change either. */
static bool may_accept_cgroup_v1(const struct node *n)
{
	const struct run *r = n->run;
	auto_strs struct strs options = STRS_INIT;

	if (n->facts.has_kubelet_conf)
		return !strcmp(n->facts.cgroup_v1, "allowed");
	kubeadm_list_kubelet_options(r->documents, &options);
	return r->now->api || r->kubeadm.cgroup_v1 || r->kubeadm.patches_dir ||
	       strs_has(&options, "kubelet --fail-cgroupv1=false");
}

/* Both kubeadm and the kubelet refuse cgroup v1. */
void preflight_check_cgroups(struct node *n, const char *release)
{
	bool accepts = preflight_ignores(n->run, "SystemVerification") && may_accept_cgroup_v1(n);

	if (*release && *n->facts.cgroup_v1 && releases_get(release)->needs_cgroup_v2 && !accepts)
		PROBLEM(n, "old-cgroups",
			"the node uses cgroup v1, and Kubernetes %s needs cgroup v2\n"
			"switch the node to cgroup v2; or set 'failCgroupV1: false' in the "
			"kubelet's configuration, and add SystemVerification to "
			"kubeadm.ignorePreflightErrors in hactl.yaml",
			release);
}

/* kubeadm joins such a node, although Kubernetes does not support it. */
static void check_release(struct node *n)
{
	const char *cluster = n->run->now->api ? cluster_version(n->run) : NULL,
		   *kubelet = n->facts.kubelet;
	auto_err struct err ignored = ERR_INIT;
	char next[32];

	if (cluster && !releases_same_minor(cluster, kubelet) &&
	    releases_next(cluster, kubelet, next, &ignored) > 0 &&
	    !preflight_ignores(n->run, "KubeletVersion"))
		PROBLEM(n, "kubelet-newer",
			"kubelet %s is newer than the cluster's control plane, %s\n"
			"install kubeadm and kubelet %s on the node",
			kubelet, cluster, cluster);
}

/* kubeadm checks the IP family of the node's address. */
static void check_forwarding(struct node *n)
{
	bool six = strchr(n->address, ':');
	const char *off = n->facts.forwarding_off;

	if (six && strstr(off, "ipv6") &&
	    !preflight_ignores(n->run, "FileContent--proc-sys-net-ipv6-conf-default-forwarding"))
		PROBLEM(n, "forwarding-off",
			"IPv6 forwarding is off\n" BY_INSTALL
			"'sysctl -w net.ipv6.conf.all.forwarding=1', and add the setting to "
			"/etc/sysctl.d");
	if (!six && strstr(off, "ipv4") &&
	    !preflight_ignores(n->run, "FileContent--proc-sys-net-ipv4-ip_forward"))
		PROBLEM(n, "ip-forward-off",
			"IPv4 forwarding is off\n" BY_INSTALL
			"'sysctl -w net.ipv4.ip_forward=1', and add the setting to /etc/sysctl.d");
}

void preflight_check_network(struct node *n)
{
	size_t first;

	check_forwarding(n);
	first = n->run->now->nproblems;
	check_endpoint(n);
	if (n->run->now->nproblems > first) /* its kubelet may use another address */
		problem_last(n->run)->risk = true;
}

void preflight_report_swap(const struct node *n)
{
	PROBLEM(n, "swap-on",
		"swap is on\n"
		"run 'swapoff -a', and remove the swap entry from /etc/fstab");
}

#define GREETING_MS 5000

static int await_greeting(int fd, struct err *err)
{
	struct pollfd p = { .fd = fd, .events = POLLIN };
	char first;

	if (poll(&p, 1, GREETING_MS) == 1 && read(fd, &first, 1) == 1)
		return 0;
	return err_set(err, ERR_CONNECT, "nothing comes through it");
}

/* The tunnel leads to sshd, because nothing else listens yet. */
int preflight_try_tunnel(struct node *n, struct err *err)
{
	const struct kube_dial way = cluster_dial(n);
	const char *sshd = n->facts.sshd, *port = strrchr(sshd, ':');
	auto_close int fd = -1;

	if (!way.dial || !port || port == sshd)
		return 0;
	size_t brackets = *sshd == '[';
	auto_free char *host = MUST(strndup(sshd + brackets, (size_t)(port - sshd) - 2 * brackets));

	return way.dial(way.ctx, host, atoi(port + 1), &fd, err) < 0 ? -1 : await_greeting(fd, err);
}

void newcomer_check_machine(struct node *n)
{
	check_runtime(n);
	preflight_check_cgroups(n, n->facts.kubelet);
	newcomer_check_controllers(n);
	check_address(n);
	if (n->facts.swaps && !n->run->kubeadm.swap && !preflight_ignores(n->run, "Swap"))
		preflight_report_swap(n);
	check_ports(n);
}

void newcomer_check(struct node *n)
{
	const char *name = n->facts.has_kubelet_conf ? other_name(n) : NULL;

	if (!n->run->now->certain && (n->facts.has_kubelet_conf || *n->facts.manifests))
		return; /* it may be in the cluster */
	if (check_upgrade(n))
		return;
	if (name) {
		PROBLEM(n, "name-differs",
			"the node is called '%s' in the cluster\n"
			"use that name in hactl.yaml",
			name);
		return;
	}
	check_runtime(n);
	check_runtime_proxy(n);
	preflight_check_cgroups(n, n->facts.kubelet);
	newcomer_check_controllers(n);
	check_release(n);
	check_address(n);
	check_endpoint(n);
	if (n->facts.swaps && !n->run->kubeadm.swap && !preflight_ignores(n->run, "Swap"))
		preflight_report_swap(n);
	check_forwarding(n);
	newcomer_check_plugin(n);
	newcomer_check_edits(n);
	if (n->facts.interrupted || (n->facts.missed_rotation && n->run->would_change))
		return; /* left by an interrupted run, and cleaned up before the next try */
	check_ports(n);
	check_remains(n);
}
