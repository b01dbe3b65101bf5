/* Who takes part in a rotation. A node that misses a stage is locked out. */
#include "cluster/live.h"
#include "rotate/parts.h"
#include "yaml/json.h"

/* An extension changes no key, and an undo must always be possible. */
static bool can_leave_out(const struct rotation *x, const struct kube_node *k)
{
	return !k->control_plane && (x->wish->kind == ROTATE_EXTEND || x->undoes);
}

static int check_listed(const struct run *r, const json_t *down, struct err *err)
{
	for (size_t i = 0; i < r->now->members.n; i++) {
		const struct kube_node *k = &r->now->members.v[i];
		const struct node *n = run_node(r, k->name);

		if (can_leave_out(r->now->rotation, k))
			continue;
		if (!n)
			return err_set(err, ERR_CONFIG,
				       "each node needs the new keys, and %s is not in %s; add it "
				       "there, or delete it from the cluster",
				       k->name, r->inv->path);
		if (n->skipped && n->is_excused && !kube_why_unready(down, k->name) &&
		    !n->facts.has_kubelet_conf)
			return err_set(err, ERR_UNHEALTHY,
				       "%s has joined meanwhile, and needs the new keys; run the "
				       "same command again",
				       k->name);
	}
	return 0;
}

static void name_left_out(const struct run *r)
{
	for (size_t i = 0; i < r->now->members.n; i++)
		if (!run_node(r, r->now->members.v[i].name))
			run_warn(&r->all, "%s is not in %s, and keeps its files; join it again %s",
				 r->now->members.v[i].name, r->inv->path,
				 r->now->rotation->undoes ? "after the undo" :
							    "before its copy of ca.crt expires");
}

/* A node that must join again has no keys to lose. */
int rotate_choose_members(struct run *r, struct err *err)
{
	auto_json json_t *down = live_list_down(r, err);

	if (!down || check_listed(r, down, err) < 0)
		return -1;
	name_left_out(r);
	for (struct node *n = r->nodes + r->n; n < run_end(r); n++) {
		n->is_excused = true; /* its kubelet has no login to wait for */
		n->target = rotate_takes_part(n) && r->now->rotation->wish->kind != ROTATE_TOKENS;
	}
	if (run_plane(r)->has_etcd_machines && r->now->rotation->stage &&
	    rotate_changes(r->now->rotation, ROTATE_ETCD) && !r->netcd)
		return err_set(err, ERR_CONFIG,
			       "the etcd machines need the new keys; list them under 'etcd' in %s",
			       r->inv->path);
	for (struct node *n = r->nodes; n < r->nodes + r->n; n++) {
		const struct kube_node *k = cluster_member(r, n->name);

		n->is_excused = !k || kube_why_unready(down, n->name);
		n->target = rotate_takes_part(n);
		if (!n->target)
			node_skip(n, "it is not in the cluster");
		else if (!k && n->inv->control_plane) /* its record must not reach the others */
			return err_set(err, ERR_UNHEALTHY,
				       "%s: has a control plane, but is not in the cluster; run "
				       "'hactl apply' first, or delete it from %s meanwhile",
				       n->name, r->inv->path);
	}
	return 0;
}

int rotate_check_members(struct run *r, struct err *err)
{
	cluster_forget_members(r);
	auto_json json_t *down = live_list_down(r, err);

	return down ? check_listed(r, down, err) : -1;
}
