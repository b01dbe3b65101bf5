/* What each cure needs, so that hactl advises none that would be refused. */
#include <string.h>

#include "base/address.h"
#include "base/pattern.h"
#include "ha/ha.h"
#include "status/cures.h"

enum {
	NEEDS_API = 1 << 0,
	NEEDS_QUORUM = 1 << 1,
	NEEDS_CA = 1 << 2,      /* its key, and no rotation under way */
	NEEDS_SETTLED = 1 << 3, /* unfinished work owns the node's files */
};

bool status_member_runs(const struct status *st, const struct status_node *n)
{
	return n->etcd_reply.answer == STATUS_OK && n->etcd.leader && st->etcd.nanswers &&
	       n->etcd.cluster == st->etcd.answers->cluster && !n->etcd.learner &&
	       !n->own.is_damaged;
}

static bool has_ca(const struct status *st)
{
	for (const struct status_node *n = st->nodes; n < st->nodes + st->n; n++)
		if (n->ssh.answer == STATUS_OK && facts_pki(&n->node->facts, "ca.key"))
			return true;
	return st->run->hosts;
}

static unsigned find_met(const struct status *st, const struct status_node *n)
{
	return (st->listed_known ? NEEDS_API : 0) |
	       (st->etcd.leader && !st->etcd.split && status_survives(st) >= 0 &&
				run_has_stacked_etcd(st->run) ?
			NEEDS_QUORUM :
			0) |
	       (has_ca(st) && !begun_find(&st->unfinished, BEGUN_ROTATION) ? NEEDS_CA : 0) |
	       (n && status_is_settled(n) ? NEEDS_SETTLED : 0);
}

static bool can_move(const struct status *st, const struct status_node *n)
{
	const char *old = n->own.old_address, *new = n->node->address;

	return old && facts_addr(&n->node->facts, new) && !strchr(old, ':') == !strchr(new, ':') &&
	       !address_same(old, st->inv->endpoint_host) &&
	       !address_same(new, st->inv->endpoint_host) && !*n->node->facts.guests &&
	       (!n->inv->control_plane || find_met(st, n) & NEEDS_CA);
}

static bool can_replace_files(const struct status *st, const struct status_node *n)
{
	for (size_t i = 0; i < n->own.lost.n; i++) {
		const char *path = n->own.lost.v[i];

		if (status_is_kubelets(n->node, path))
			continue;
		if (status_phase_of(n->node, path) ?
			    !(find_met(st, n) & NEEDS_CA) :
			    !status_is_shared(n->node, path) || !status_find_peer(st, n))
			return false;
	}
	return true;
}

static bool can_write_kubelet(const struct status *st, const struct status_node *n)
{
	const struct facts *f = &n->node->facts;

	if (strs_has(&n->own.lost, STATUS_KUBELET_CONF) && !(find_met(st, n) & NEEDS_CA))
		return false;
	return !strs_has(&n->own.lost, facts_kubelet_file(f)) ||
	       (!*f->kubelet_file && (st->listed_known || n->inv->control_plane));
}

/* A copy gets only another name and address. */
static bool can_copy_etcd(const struct node *peer, const struct node *n)
{
	const char *url = plane_option(&peer->plane.pods[PLANE_ETCD],
				       "initial-advertise-peer-urls");

	return strstr(url ?: "", peer->address) &&
	       (!n->plane.pods[PLANE_ETCD].file ||
		!strcmp(node_plane(n)->etcd_dir, node_plane(peer)->etcd_dir));
}

/* The files can stand in for a peer only where no other member's state matters. */
static bool can_write_manifests(const struct status *st, const struct status_node *n)
{
	const struct status_node *peer = status_find_peer(st, n);

	if (begun_find(&st->unfinished, BEGUN_UPGRADE) ||
	    (peer && n->own.has_odd_manifest[PLANE_ETCD] && !can_copy_etcd(peer->node, n->node)))
		return false;
	if (peer)
		return !strcmp(peer->node->facts.kubeadm_text, n->node->facts.kubeadm_text);
	return !n->own.has_odd_manifest[PLANE_ETCD] || n->node->facts.has_etcd_data;
}

bool status_lacks_other_member(const struct status *st, const struct status_node *n)
{
	const struct etcd_member *own = cluster_etcd_member(&st->etcd, n->node);

	for (size_t i = 0; i < st->etcd.members.n; i++)
		if (&st->etcd.members.v[i] != own && !st->etcd.members.v[i].runs)
			return true;
	return false;
}

/* A member that was forced to run alone has a quorum, too, but not most of the disks. */
static bool can_replace_member(const struct status *st, const struct status_node *n)
{
	int others = 0, disks = 0;

	for (const struct status_node *o = st->nodes; o < st->nodes + st->n; o++) {
		others += o != n && status_member_runs(st, o);
		disks += o->inv->control_plane &&
			 (o->node->facts.has_etcd_data || o->ssh.answer != STATUS_OK);
	}
	return 2 * others > disks && others >= ha_majority(st->etcd.voting) &&
	       !status_lacks_other_member(st, n) && *node_plane(n->node)->etcd_dir &&
	       !plane_option(&n->node->plane.pods[PLANE_ETCD], "wal-dir");
}

/* If its API server works, only hactl's way to etcd is broken. */
static bool has_failing_pod(const struct status *st, const struct status_node *n)
{
	(void)st;
	return n->api.answer != STATUS_OK || status_pod_is_down(n, PLANE_MANAGER) ||
	       status_pod_is_down(n, PLANE_SCHEDULER);
}

/* A restart does not bring a network plugin that no node has. */
static bool can_restart_node(const struct status *st, const struct status_node *n)
{
	(void)n;
	for (size_t i = 0; i < st->n; i++)
		if (st->nodes[i].ssh.answer == STATUS_OK && *st->nodes[i].node->facts.cni)
			return st->endpoint.answer == STATUS_OK;
	return false;
}

/* A machine that was removed, or has never joined, is not broken. */
static bool can_apply(const struct status *st, const struct status_node *n)
{
	bool joins = n && (!n->kubelet_server || n->node->facts.interrupted);

	if (st->run->file_ignored || (joins && begun_find(&st->unfinished, BEGUN_ROTATION)))
		return false;
	return !n || n->listed || n->kubelet_server;
}

/* Otherwise, the name in hactl.yaml may be the wrong one. */
static bool is_listed(const struct status *st, const struct status_node *n)
{
	(void)st;
	return n->listed;
}

/* Only kubeadm's names show which of two files is the copy. */
static bool knows_originals(const struct status *st, const struct status_node *n)
{
	const struct strs *pairs = &n->node->facts.static_pods.copies;

	(void)st;
	for (size_t i = 1; i < pairs->n; i += 2)
		if (!pattern_matches(
			    "?(*/"
			    ")@(etcd|kube-apiserver|kube-controller-manager|kube-scheduler).yaml",
			    pairs->v[i], 0))
			return false;
	return true;
}

static bool has_balancers(const struct status *st, const struct status_node *n)
{
	const struct facts *f = &n->node->facts;

	if (!st->listed_known)
		return true; /* the next cure cannot set them up */
	if (run_has_proxies(st->run) && !(f->proxy.conf.len && f->proxy.unit.len))
		return false;
	return !n->inv->control_plane || ((!run_has_vip(st->run) || f->has_keepalived_conf) &&
					  (!run_has_haproxy(st->run) || f->has_haproxy_cfg));
}

static bool can_renew(const struct status *st, const struct status_node *n)
{
	(void)n;
	return has_ca(st);
}

static bool has_server(const struct status *st, const struct status_node *n)
{
	(void)n;
	return status_find_peer(st, NULL);
}

static const struct {
	unsigned needs;
	bool (*can)(const struct status *st, const struct status_node *n);
} cures[CURES] = {
	[CURE_ADDRESS] = { .needs = NEEDS_SETTLED, can_move },
	[CURE_NAME] = { .needs = NEEDS_API, is_listed },
	[CURE_BALANCERS] = { .needs = 0, has_balancers },
	[CURE_KEEPALIVED] = { .needs = 0, has_server },
	[CURE_FILES] = { .needs = NEEDS_SETTLED, can_replace_files },
	[CURE_KUBELET_FILES] = { .needs = NEEDS_SETTLED, can_write_kubelet },
	[CURE_KUBELET_LOGIN] = { .needs = NEEDS_SETTLED | NEEDS_CA },
	[CURE_CERTIFICATES] = { .needs = 0, can_renew },
	[CURE_COPIES] = { .needs = 0, knows_originals },
	[CURE_MANIFESTS] = { .needs = NEEDS_SETTLED, can_write_manifests },
	[CURE_PEER_URL] = { .needs = NEEDS_SETTLED | NEEDS_QUORUM },
	[CURE_MEMBER] = { .needs = NEEDS_SETTLED | NEEDS_QUORUM, can_replace_member },
	[CURE_COMPARE] = { .needs = NEEDS_SETTLED | NEEDS_QUORUM, can_replace_member },
	[CURE_LEARNERS] = { .needs = NEEDS_QUORUM },
	[CURE_SPACE] = { .needs = NEEDS_API | NEEDS_QUORUM },
	[CURE_PODS] = { .needs = NEEDS_SETTLED, has_failing_pod },
	[CURE_NODE] = { .needs = NEEDS_SETTLED | NEEDS_API, can_restart_node },
	[CURE_APPLY] = { .needs = NEEDS_API, can_apply },
	[CURE_PROXY] = { .needs = NEEDS_API, has_server },
	[CURE_DNS] = { .needs = NEEDS_API, has_server },
	[CURE_TAINT] = { .needs = NEEDS_API },
};

bool status_can_cure(const struct status *st, const struct status_node *n, enum cure cure)
{
	if (!cure || begun_find(&st->unfinished, BEGUN_RESTORE) ||
	    (n && n->ssh.answer != STATUS_OK))
		return false;
	return !(cures[cure].needs & ~find_met(st, n)) &&
	       (!cures[cure].can || cures[cure].can(st, n));
}
