/*
 * Gives etcd other data: that of its last member, or of a snapshot.
 *
 * One node starts with the data, as the only member. The others stop before that, and give up their
 * own data only once it has started. They keep a mark, which makes complete.c or a later
 * 'hactl apply' reset them and join them again.
 */
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "addons/dns.h"
#include "ha/ha.h"
#include "hosted/hosted.h"
#include "proxy/proxy.h"
#include "proxy/service.h"
#include "round/round.h"
#include "members/members.h"
#include "run/connect.h"
#include "run/lock.h"
#include "snapshot/restore.h"
#include "steps/network.h"
#include "steps/repair.h"
#include "steps/steps.h"

bool snapshot_has_etcd(const struct node *n)
{
	return n->remote && run_holds_member(n) &&
	       (n->facts.has_etcd_manifest || steps_is_restoring(n));
}

static bool is_other(const struct node *n)
{
	return snapshot_has_etcd(n) && n != n->run->now->seed;
}

static int replace_data(struct run *r, struct err *err)
{
	if (snapshot_start_etcd(r->now->seed, err) < 0 ||
	    run_each(r, is_other, 0, steps_leave_cluster, err) < 0)
		return -1;
	return snapshot_start_plane(r->now->seed, err);
}

/* Returns the node to begin with, or NULL: the named one, or the first with an etcd. One whose join
 * was interrupted is the last choice. */
static struct node *choose(struct run *r, const char *name)
{
	struct node *half_joined = nullptr;

	for (struct node *n = r->nodes; n < r->nodes + r->n; n++) {
		if (!snapshot_has_etcd(n) || n->facts.missed_rotation ||
		    (name && strcmp(name, n->name) != 0))
			continue;
		if (n->facts.interrupted != FACTS_JOIN)
			return n;
		half_joined = half_joined ?: n;
	}
	return half_joined;
}

/* Enough of them would form the old cluster again, beside the new one. */
static void warn_of_absent(struct run *r)
{
	int absent = 0;

	for (size_t i = 0; i < r->n; i++)
		absent += r->nodes[i].inv->control_plane && !r->nodes[i].remote;
	for (size_t i = 0; i < r->n; i++) {
		if (!r->nodes[i].inv->control_plane || r->nodes[i].remote)
			continue;
		if (ha_survives_now((int)r->inv->ncontrol_plane, absent) < 0)
			run_warn(&r->nodes[i], "may return with etcd's old data; run 'hactl apply' "
					       "as soon as it is back");
		else
			run_warn(&r->nodes[i],
				 "may return with the old cluster; keep it off the network; %srun "
				 "'kubeadm reset' on it, then 'hactl apply'",
				 problem_before_reset(r->now->seed));
	}
}

static int replace_all(struct run *r, struct err *err)
{
	if (members_abandon_move(r, err) < 0)
		return -1;
	warn_of_absent(r);
	if (run_each(r, is_other, 0, snapshot_stop_plane, err) < 0)
		return -1;
	/* before there is an API again: they must not compare its revision with the old one */
	if (snapshot_restart_workers(r, err) < 0 || snapshot_admit_keys(r, err) < 0)
		return -1;
	return replace_data(r, err);
}

/* Does all that can fail while the cluster still works as before. */
static int prepare(struct run *r, const struct snapshot_source *source, struct err *err)
{
	const char *from = source->member;

	r->now->seed = choose(r, from);
	if (!r->now->seed)
		return err_set(err, ERR_CONNECT,
			       "cannot reach %s, or it has no etcd with the present keys",
			       from ? from : "a control-plane node");
	if (snapshot_find_keys(r, err) < 0 || snapshot_check(r, err) < 0)
		return -1;
	return source->file ? snapshot_unpack(r->now->seed, err) : 0;
}

/* The snapshot's nodes may be others than today's. */
static void tell_differences(const struct run *r)
{
	for (size_t i = 0; i < r->now->members.n; i++) {
		const struct kube_node *k = &r->now->members.v[i];

		if (!k->control_plane && !inventory_node(r->inv, k->name))
			run_note(&r->all,
				 "%s is in the snapshot, but not in %s; if it has left, run "
				 "'kubectl delete node %s'",
				 k->name, r->inv->path, k->name);
	}
	for (size_t i = 0; i < r->n; i++)
		if (!r->nodes[i].listed)
			run_note(&r->nodes[i], "is not in the snapshot");
}

static int find_restored(struct run *r, struct err *err)
{
	if (node_facts_all(r, err) < 0 || cluster_find(r, err) < 0 || cluster_need(r, err) < 0 ||
	    proxy_update(r, err) < 0 || proxy_restore_service(r, err) < 0 ||
	    keys_keep_retired(r, err) < 0 || steps_allow_kubelet_calls(r, err) < 0 ||
	    round_aim_kubelets(r, err) < 0 || round_wait_managers(r, err) < 0 ||
	    steps_mark_groups(r, err) < 0 || steps_renew_subnets(r, node_is_seen, err) < 0)
		return -1;

	if (r->now->restore->source->file)
		tell_differences(r);
	return 0;
}

static int read_snapshot(struct run *r, struct snapshot_work *w, struct err *err)
{
	auto_close int fd = open(w->source->file, O_RDONLY | O_CLOEXEC);

	if (fd < 0)
		return err_errno(err, "%s", w->source->file);
	if (!snapshot_read(fd, &w->content))
		run_warn(&r->all,
			 "cannot read the objects in %s, so hactl checks neither their keys "
			 "nor the restored data",
			 w->source->file);
	return 0;
}

static bool may_still_join(const struct node *n)
{
	return node_is_seen(n) &&
	       (n->facts.interrupted == FACTS_JOIN || n->facts.interrupted == FACTS_INIT);
}

static int confirm(struct run *r, struct err *err)
{
	const struct snapshot_work *w = r->now->restore;

	if (!w->source->confirm)
		return 0;
	auto_json json_t *cost = w->source->file ? snapshot_count_cost(r) : nullptr;

	return w->source->confirm(r, cost, err);
}

static int replace(struct run *r, struct err *err)
{
	run_phase(r, "restore");
	if (run_list(r, r->now->ops->restore, err) < 0)
		return -1;
	return run_live(r, addons_restore_dns, err);
}

static int restore(struct run *r, struct snapshot_work *w, struct err *err)
{
	r->reads_certs = r->reads_sshd = true;
	if ((w->source->file && read_snapshot(r, w, err) < 0) || node_connect_all(r, err) < 0 ||
	    run_lock(r, err) < 0 || node_facts_all(r, err) < 0)
		return -1;
	if (!r->hosted && !run_has_members(r))
		return err_set(err, ERR_CONFIG,
			       "hactl does not restore an external etcd; stop the API servers, and "
			       "run 'etcdutl snapshot restore' on each member");
	if (!w->source->file && snapshot_is_restored(r)) {
		run_note(&r->all, "etcd has a quorum, so its data stays; completing the cluster");
		return run_live(r, find_restored, err) < 0 ? -1 :
							     run_live(r, addons_restore_dns, err);
	}
	if (members_can_undo(r) && !r->inv->stacks_etcd)
		return err_set(
			err, ERR_CONFIG,
			"etcd is moving to its machines, and a restore undoes that; set 'etcd: "
			"none' in %s first",
			r->inv->path);
	if (confirm(r, err) < 0 || run_each(r, may_still_join, 0, steps_wait_for_kubeadm, err) < 0)
		return -1;
	if (!w->source->file || !snapshot_is_bare(r))
		return replace(r, err);
	if (snapshot_build_seed(r, err) < 0)
		return -1;
	run_would(r->now->seed, "start the control plane with the snapshot's data");
	return run_live(r, replace, err);
}

int snapshot_restore_nodes(struct run *r, struct err *err)
{
	const struct snapshot_work *w = r->now->restore;

	const struct hosted_loss loss = { .all = "stops, and may take back or lose,",
					  .agrees = w->source->with_hosted };

	if (hosted_check_loss(r, &loss, err) < 0)
		return -1;
	if (run_plane(r)->has_etcd_machines && !members_can_undo(r) ?
		    snapshot_restore_machines(r, err) < 0 :
		    prepare(r, w->source, err) < 0 || replace_all(r, err) < 0)
		return -1;
	return run_live(r, find_restored, err);
}

int snapshot_restore(struct run *r, const struct snapshot_source *source, struct err *err)
{
	struct snapshot_work w = { .source = source };
	int rc;

	r->now->restore = &w;
	rc = restore(r, &w, err);
	r->now->restore = NULL;
	snapshot_content_release(&w.content);
	keys_wipe(&w.ring);
	return rc;
}
