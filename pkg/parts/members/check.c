/* Finds what keeps machines from being the cluster's etcd. */
#include <string.h>

#include "cluster/etcd.h"
#include "kubeadm/releases.h"
#include "members/members.h"

#define ASK_MS 5000

static const char *authority_of(const struct node *n)
{
	const struct facts_file *ca = node_is_seen(n) ? facts_pki(&n->facts, "etcd/ca.crt") :
							nullptr;

	return ca ? ca->sha256 : nullptr;
}

/* Returns a node before this one that has another CA for etcd, or NULL. */
static const struct node *find_stranger(const struct node *n)
{
	for (const struct node *o = n->run->nodes; o < n && authority_of(n); o++)
		if ((o->inv->is_etcd ? members_is_ours(o) : o->facts.has_apiserver_manifest) &&
		    authority_of(o))
			return strcmp(authority_of(o), authority_of(n)) &&
					       !facts_share_rotation(&o->facts, &n->facts) ?
				       o :
				       nullptr;
	return nullptr;
}

static void check_owner(const struct node *n)
{
	const struct facts *f = &n->facts;

	if (f->has_kubelet_conf)
		PROBLEM(n, "etcd-machine-is-node",
			"is a node of a Kubernetes cluster, so it cannot be an etcd machine\n"
			"correct its address, or remove it from that cluster first");
	else if (!members_is_ours(n) && (f->has_etcd_data || *f->manifests || authority_of(n)))
		PROBLEM(n, "etcd-machine-in-use",
			"has data, keys or pods that hactl has not set up\n"
			"correct its address, or move %s and /etc/kubernetes away",
			node_plane(n)->etcd_dir);
	else if (find_stranger(n))
		PROBLEM(n, "etcd-machine-of-other",
			"belongs to another etcd than %s\n"
			"correct its address in %s",
			find_stranger(n)->name, n->run->inv->path);
}

int members_check_same(struct run *r, struct err *err)
{
	size_t before = r->now->nproblems;

	for (const struct node *n = r->nodes + r->n; n < run_end(r); n++)
		if (node_is_seen(n))
			check_owner(n);
	return r->now->nproblems > before ? problem_fail(r, ERR_CONFIG, err) : 0;
}

static bool has_objects(struct node *n)
{
	auto_err struct err unknown = ERR_INIT;
	struct etcd_state state;
	auto_kube struct kube *k = cluster_open_member(n, &state, &unknown);

	return !k || state.revision > 1;
}

/* kubeadm would give the objects that are there to a new CA. */
static void check_unused(struct node *n)
{
	const struct node *seed = n->run->now->seed;

	if (!n->run->now->api && !n->run->opt.saved_keys && seed && !authority_of(seed) &&
	    cluster_has_member(n) &&
	    plane_option(&n->plane.pods[PLANE_ETCD], "initial-cluster-state") &&
	    facts_listener(&n->facts, node_plane(n)->etcd.port) && has_objects(n))
		PROBLEM(n, "etcd-machine-has-cluster",
			"its etcd has the objects of a cluster that no control-plane node belongs "
			"to\n"
			"correct the addresses in %s, or delete that data with 'hactl reset'",
			n->run->inv->path);
}

/* kubeadm chooses etcd's release. During an upgrade, the other machines are ahead. */
static void check_release(const struct node *n)
{
	const char *cluster = n->run->now->api ? cluster_version(n->run) : nullptr,
		   *own = n->facts.kubeadm_text;

	if (!cluster || !*own || n->facts.has_etcd_data || releases_same_minor(cluster, own))
		return;
	for (const struct node *o = n->run->nodes; o < run_end(n->run); o++)
		if (o != n && members_has_pod(o) && releases_same_minor(o->facts.kubeadm_text, own))
			return;
	PROBLEM(n, "etcd-machine-release",
		"kubeadm %s would start another etcd than that of Kubernetes %s\n"
		"install kubeadm and kubelet %s on the machine",
		own, cluster, cluster);
}

static void check_machine(struct node *n)
{
	size_t before = n->run->now->nproblems;

	check_owner(n);
	if (n->run->now->nproblems == before)
		check_unused(n);
	if (*n->facts.kubeadm_text && releases_get(n->facts.kubeadm_text)->api < KUBEADM_V1BETA4)
		PROBLEM(n, "etcd-machine-too-old",
			"an etcd machine needs Kubernetes 1.31, and has kubeadm %s\n"
			"use a newer release",
			n->facts.kubeadm_text);
	else
		check_release(n);
}

static bool joins_plane(const struct node *n)
{
	return n->target && n->inv->control_plane && node_is_seen(n) && !cluster_has(n);
}

static bool has_no_member(const struct run *r)
{
	for (const struct node *n = r->nodes + r->n; n < run_end(r); n++)
		if (!node_is_seen(n) || n->facts.has_etcd_data)
			return false;
	return true;
}

int members_check_data(struct run *r, struct err *err)
{
	if (!r->netcd || !r->running.runs || !r->running.has_etcd_machines ||
	    run_any(r, cluster_has_member) || !has_no_member(r))
		return 0;
	return err_set(err, ERR_UNHEALTHY,
		       "no etcd machine has the cluster's data; correct their addresses, or run "
		       "'hactl etcd restore' with a snapshot");
}

static void check_layout(struct run *r)
{
	const struct plane *p = run_plane(r);

	if (r->inv->netcd && !p->has_etcd_machines && p->external_etcd)
		PROBLEM(&r->all, "etcd-move-of-external",
			"the cluster has an external etcd, which hactl cannot move\n"
			"remove the lines under 'etcd' from %s",
			r->inv->path);
	else if (r->inv->netcd && !p->has_etcd_machines && !r->opt.reconfigures)
		PROBLEM(&r->all, "etcd-not-moved",
			"the cluster's etcd does not run on the machines under 'etcd' yet\n"
			"run 'hactl apply --reconfigure' to move it there");
	else if (r->inv->stacks_etcd && p->has_etcd_machines && !p->moves_etcd)
		PROBLEM(&r->all, "etcd-move-back",
			"the cluster's etcd has its own machines, and cannot move back\n"
			"list them under 'etcd' in %s",
			r->inv->path);
	else if (!r->inv->netcd && p->has_etcd_machines && run_any(r, joins_plane))
		PROBLEM(&r->all, "etcd-machines-unlisted",
			"the cluster has etcd machines, which a new control-plane node must reach\n"
			"list them under 'etcd' in %s",
			r->inv->path);
}

void members_check(struct run *r)
{
	check_layout(r);
	for (struct node *n = r->nodes + r->n; n < run_end(r); n++)
		if (node_is_seen(n))
			check_machine(n);
}
