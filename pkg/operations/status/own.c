/* Finds causes in a node's machine, its container runtime and its kubelet. */
#include <stdio.h>
#include <string.h>

#include "base/address.h"
#include "base/mask.h"
#include "base/pattern.h"
#include "kubeadm/releases.h"
#include "preflight/preflight.h"
#include "status/look.h"

#define MAX_LINES 400
#define KEYS \
	"@(joined|runtime|down|restarted|lost|absent|listener|node_ip|containerd|bridge_off|" \
	"leaked|super_admin|firewall)"

void status_own_take(struct status_own *o, const char *key, const char *value)
{
	if (o->lines.n == MAX_LINES || !pattern_matches(KEYS, key, 0))
		return;
	strs_printf(&o->lines, "%s %.1000s", key, value);
	if (pattern_matches("@(runtime|down|restarted)", key, 0))
		mask_secrets(o->lines.v[o->lines.n - 1]);
}

void status_own_release(struct status_own *o)
{
	strs_release(&o->lines);
	strs_release(&o->lost);
	free(o->old_address);
	free(o->left_cni);
}

const char *status_own_find(const struct status_own *o, const char *words)
{
	size_t len = strlen(words);

	for (size_t i = 0; i < o->lines.n; i++)
		if (!strncmp(o->lines.v[i], words, len) && o->lines.v[i][len] == ' ')
			return o->lines.v[i] + len + 1;
	return NULL;
}

bool status_is_settled(const struct status_node *n)
{
	return n->ssh.answer == STATUS_OK && status_own_find(&n->own, "joined") &&
	       !n->node->facts.external_ca &&
	       !begun_is_busy(n->node, n->all->with_workloads ? BEGUN_UPGRADE : BEGUN_MARKS);
}

static bool has_other_ca(const struct node *n, const struct node *peer)
{
	const struct facts_file *own = facts_pki(&n->facts, "ca.crt"),
				*its = facts_pki(&peer->facts, "ca.crt");

	return facts_cert(&n->facts, "ca.crt") && own && its &&
	       strcmp(own->sha256, its->sha256) != 0 &&
	       !facts_share_rotation(&n->facts, &peer->facts);
}

const struct status_node *status_find_peer(const struct status *st, const struct status_node *n)
{
	for (const struct status_node *o = st->nodes; o < st->nodes + st->n; o++)
		if (o != n && o->inv->control_plane && o->api.answer == STATUS_OK &&
		    status_is_settled(o) && !o->own.is_empty &&
		    !(n && has_other_ca(n->node, o->node)))
			return o;
	return NULL;
}

/* ---- the machine ---- */

static bool lacks_address(const struct node *n, const char *address)
{
	return address && address_same(address, address) && address[strspn(address, "0.:")] &&
	       n->facts.naddrs && !facts_addr(&n->facts, address);
}

/* An API server may advertise the address of a NAT or the VIP, but etcd must bind its own. */
static void judge_address(struct status_node *n)
{
	const char *peers = plane_option(&n->node->plane.pods[PLANE_ETCD], "listen-peer-urls");
	auto_free char *bound = address_of_url(peers ?: "");
	const char *old = lacks_address(n->node, bound) ? bound :
							  status_own_find(&n->own, "node_ip");

	if (!lacks_address(n->node, old))
		return;
	n->own.old_address = strs_copy(old);
	if (!problem_find(n->node, "address-changed"))
		preflight_report_address(n->node, old);
}

static void judge_leases(const struct status_node *n)
{
	char *refusals;
	long leaked = strtol(status_own_find(&n->own, "leaked") ?: "", &refusals, 10);

	if (leaked <= 0)
		return;
	PROBLEM(n->node, "pod-addresses-leaked",
		"%ld addresses are reserved for pods that no longer exist\n"
		"delete their files in /var/lib/cni/networks",
		leaked);
	problem_last(n->node->run)->risk = !strtol(refusals, NULL, 10);
}

/* The bridge of an earlier plugin has no pods. */
static void judge_bridge(const struct status_node *n)
{
	const char *pods = status_own_find(&n->own, "bridge_off");

	if (!pods)
		return;
	PROBLEM(n->node, "bridge-unfiltered",
		"pods cannot reach Services on their own node: "
		"net.bridge.bridge-nf-call-iptables is off\n"
		"run 'modprobe br_netfilter' and 'sysctl -w "
		"net.bridge.bridge-nf-call-iptables=1' on the node");
	problem_last(n->node->run)->risk = strcmp(pods, "used") != 0;
}

static void judge_network(const struct status_node *n)
{
	judge_leases(n);
	preflight_check_network(n->node);
	judge_bridge(n);
}

static void judge_plugin(const struct status *st, const struct status_node *n)
{
	const struct status_node *peer = status_find_peer(st, n);

	if (st->with_workloads && n->listed && strstr(n->not_ready ?: "", "NetworkReady=false") &&
	    !*n->node->facts.cni && peer && *peer->node->facts.cni)
		PROBLEM(n->node, "cni-config-missing",
			"/etc/cni/net.d has no configuration, unlike on %s\n"
			"check the network plugin's pod on the node, or restore its file there",
			peer->inv->name);
}

/* ---- the runtime ---- */

static void judge_containerd(const struct status_node *n)
{
	const struct facts *f = &n->node->facts;
	const char *fault = status_own_find(&n->own, "containerd") ?: "";

	if (*f->cri_others || (f->cri_socket && !strstr(f->cri_socket, "containerd")))
		return;
	if (!strcmp(fault, "broken"))
		RISK(n->node, "runtime-config-damaged",
		     "containerd cannot load /etc/containerd/config.toml\n"
		     "run 'containerd config dump' on the node, and correct what it names");
	else if (*fault && (*fault != 't' || !releases_get(f->kubelet)->asks_cgroups))
		RISK(n->node, "runtime-config-unfit",
		     "containerd's configuration %s\n"
		     "correct /etc/containerd/config.toml, and restart containerd",
		     strstr(fault, "cgroupfs") ? "lacks SystemdCgroup = true" :
						 "disables the plugin 'cri'");
}

static void judge_runtime(const struct status_node *n)
{
	const char *line = status_own_find(&n->own, "runtime");
	const char *words = line ? strchr(line, ' ') : nullptr;

	judge_containerd(n);
	if (words)
		PROBLEM(n->node, "runtime-down",
			"%.*s is not running%s%s\n"
			"check its log with 'journalctl -u' on the node",
			(int)(words - line), line, words[1] ? ": " : "", words + 1);
}

/* ---- the kubelet ---- */

/* A damaged file is named. After a change of the machine's size, only the manager is. */
static const char *find_checkpoint(const char *words)
{
	static const char *const files[] = { "cpu_manager_state", "memory_manager_state",
					     "allocated_pods_state", "actuated_pods_state" };

	for (size_t i = 0; i < countof(files); i++)
		if (strstr(words, "could not restore state from checkpoint") &&
		    strstr(words, files[i]))
			return files[i];
	if (strstr(words, "doesn't match with CPUs in state"))
		return files[0];
	return strstr(words, "expected machine state is different") ? files[1] : NULL;
}

static void judge_last_words(struct status_node *n)
{
	const char *words = n->last_words ?: "", *flag = strstr(words, "unknown flag: --");

	if (flag && sscanf(flag, "unknown flag: --%79[a-z0-9_-]", n->own.option) == 1)
		PROBLEM(n->node, "kubelet-option-unknown",
			"the kubelet does not support the flag --%s\n"
			"remove it from the files that 'systemctl cat kubelet' names on the node",
			n->own.option);
	if (strstr(words, "swap") && n->node->facts.swaps)
		preflight_report_swap(n->node);
	if ((n->own.checkpoint = find_checkpoint(words)))
		PROBLEM(n->node, "kubelet-checkpoint-damaged",
			"the kubelet cannot use its saved state in %s/%s\n"
			"move that file aside, and restart the kubelet",
			facts_kubelet_root(&n->node->facts), n->own.checkpoint);
}

static void judge_unit(const struct status_node *n)
{
	const struct facts *f = &n->node->facts;

	if (f->has_kubelet_conf && n->kubelet_active && !*f->kubelet_options)
		PROBLEM(n->node, "kubelet-standalone",
			"the kubelet runs without kubeadm's flags, so it does not connect to the "
			"cluster\n"
			"reinstall the package kubeadm, which has "
			"kubelet.service.d/10-kubeadm.conf");
}

void status_judge_own(const struct status *st, struct status_node *n)
{
	if (!status_is_settled(n))
		return;
	if (!n->inv->is_etcd) {
		judge_address(n);
		judge_network(n);
		judge_plugin(st, n);
	}
	judge_runtime(n);
	judge_last_words(n);
	judge_unit(n);
	if (!n->inv->is_etcd)
		status_judge_files(st, n);
	status_judge_pods(st, n);
}
