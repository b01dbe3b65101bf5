/*
 * Removes etcd members that block a join: members that an interrupted join added but never started,
 * learners that were never promoted, and members of nodes that have lost all their data. kubeadm
 * cannot join these nodes again until their old members are removed.
 */
#include <stdio.h>
#include <string.h>

#include "apply/apply.h"
#include "cluster/etcd.h"
#include "cluster/live.h"
#include "cluster/serve.h"
#include "ha/ha.h"

/* Returns true if the node will join in this run and has nothing to start an etcd member from. */
static bool is_bare(const struct node *n)
{
	return n->target && node_is_seen(n) && n->address && n->inv->control_plane &&
	       n != n->run->now->seed && !n->facts.has_etcd_manifest &&
	       (!n->facts.has_kubelet_conf || n->facts.interrupted);
}

static const struct etcd_member *stale_member(const struct cluster_etcd *e, const struct node *n)
{
	const struct etcd_member *m = is_bare(n) ? cluster_etcd_member(e, n) : NULL;

	if (!m || m->runs || (*m->name && !m->learner && n->facts.has_etcd_data))
		return NULL;
	return m;
}

static struct node *find_stale(struct run *run, const struct cluster_etcd *e)
{
	for (size_t i = 0; i < run->n; i++)
		if (stale_member(e, &run->nodes[i]))
			return &run->nodes[i];
	return NULL;
}

static bool someone_joins(const struct run *run)
{
	for (size_t i = 0; i < run->n && run->now->api && !run_plane(run)->external_etcd; i++)
		if (is_bare(&run->nodes[i]))
			return true;
	return false;
}

static const char *state_of(const struct etcd_member *m)
{
	return !*m->name  ? "never started" :
	       m->learner ? "is still a learner" :
			    "has lost its data";
}

/* If etcd cannot be asked, the joins report it later. */
static int check_stale(struct node *all, struct err *)
{
	auto_cluster_etcd struct cluster_etcd e = { .voting = 0 };
	struct run *run = all->run;
	auto_err struct err ignored = ERR_INIT;

	if (live_etcd(run, &e, &ignored) < 0 || !find_stale(run, &e))
		return 1;
	for (size_t i = 0; i < run->n; i++)
		if (stale_member(&e, &run->nodes[i]))
			run_todo(&run->nodes[i], "its etcd member %s; would remove it",
				 state_of(stale_member(&e, &run->nodes[i])));
	return 0;
}

/* Asks before removing a member that has the node's name but another address: that machine may
 * still be running, and hactl cannot check it. */
static int allow_elsewhere(struct node *n, const struct etcd_member *m, struct err *err)
{
	const struct run_options *opt = &n->run->opt;
	auto_free char *why = buf_text("etcd already has a member of this name at '%s', not at %s",
				       m->peer_url, n->address);

	if (opt->confirm_reset && opt->confirm_reset(opt->yes_ctx, n->name, why))
		return 0;
	return err_set(err, ERR_FAILED,
		       "%s: %s; if that machine is gone for good, use --rejoin %s to remove its "
		       "member; otherwise rename one of the two",
		       n->name, why, n->name);
}

static int take_out(const struct cluster_etcd *e, struct node *n, struct err *err)
{
	const struct etcd_member *m = stale_member(e, n);

	if (!cluster_etcd_member_at(e, n) && allow_elsewhere(n, m, err) < 0)
		return -1;
	if (!m->learner && ha_can_remove_member(e->voting, e->running, false, err) < 0)
		return err_wrap(err, "%s: its etcd member %s, but cannot be removed safely",
				n->name, state_of(m));
	if (cluster_remove_member(n->run, m, err) < 0)
		return err_wrap(err, "%s: its etcd member %s, but removing it failed", n->name,
				state_of(m));
	run_note(n, "its etcd member %s; removed it, to join again", state_of(m));
	return 0;
}

/* Removes one member at a time, because each removal changes what the next one costs. */
static int apply_stale(struct node *all, struct err *err)
{
	struct run *run = all->run;

	for (size_t i = 0; i < run->n; i++) {
		auto_cluster_etcd struct cluster_etcd e = { .voting = 0 };
		struct node *n;

		if (live_etcd(run, &e, err) < 0)
			return -1;
		n = find_stale(run, &e);
		if (!n)
			return 0;
		if (take_out(&e, n, err) < 0)
			return -1;
	}
	return 0;
}

int apply_make_room(struct run *r, struct err *err)
{
	static const struct step step = {
		.name = "stale-members",
		.doing = "removing stale etcd members",
		.action = "remove stale etcd members",
		.done = "removed stale etcd members",
		.check = check_stale,
		.apply = apply_stale,
	};

	if (!someone_joins(r))
		return 0;
	run_phase(r, "quorum");
	return run_step(&r->all, &step, err) < 0 ? -1 : cluster_check_quorum(r, err);
}
