/*
 * Restores an etcd that has machines of its own. The API servers stop meanwhile, and stay in the
 * cluster. One machine starts with the data, and the others join in complete.c.
 */
#include <string.h>

#include "cluster/live.h"
#include "ha/ha.h"
#include "machine/machine.h"
#include "members/members.h"
#include "run/connect.h"
#include "snapshot/restore.h"
#include "steps/repair.h"

static bool is_server(const struct node *n)
{
	return node_is_seen(n) && n->inv->control_plane && !n->facts.missed_rotation &&
	       (steps_is_restoring(n) ||
		(n->facts.has_apiserver_manifest && !n->facts.interrupted));
}

static bool has_member(const struct node *n)
{
	return n->inv->is_etcd && node_is_seen(n) &&
	       (steps_is_restoring(n) || (n->facts.has_etcd_manifest && n->facts.has_etcd_data));
}

static struct node *find(struct run *r, run_pick *test, const char *name)
{
	for (struct node *n = r->nodes; n < run_end(r); n++)
		if (test(n) && (!name || !strcmp(name, n->name)))
			return n;
	return nullptr;
}

/* ---- before anything stops ---- */

/* If they returned with a quorum, the proxies would lead to two clusters. */
static int check_absent(const struct run *r, struct err *err)
{
	int absent = 0;

	for (const struct node *n = r->nodes + r->n; n < run_end(r); n++)
		absent += !node_is_seen(n);
	if (ha_survives_now((int)r->netcd, absent) < 0)
		return 0;
	return err_set(
		err, ERR_CONNECT,
		"%d of %zu etcd machines do not answer; give new machines their addresses, or "
		"delete them from %s",
		absent, r->netcd, r->inv->path);
}

/* It would keep its cache, and would fill an etcd that is empty for a moment. */
static int check_unstopped(struct run *r, struct err *err)
{
	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++) {
		int runs = n->inv->control_plane && n->address && !is_server(n) ?
				   cluster_knock(r->now->seed, n->address, run_plane(r)->api_port,
						 err) :
				   0;

		if (runs)
			return runs < 0 ? -1 :
					  err_set(err, ERR_CONNECT,
						  "hactl cannot stop the API server on %s; turn "
						  "that machine off, or make it reachable",
						  n->name);
	}
	return 0;
}

static int check_last_member(struct run *r, const struct node *last, struct err *err)
{
	auto_cluster_etcd struct cluster_etcd e = {};
	auto_err struct err unknown = ERR_INIT;

	if (steps_is_restoring(last))
		return 0;
	if (live_etcd(r, &e, &unknown) == 0 && e.running)
		return err_set(err, ERR_FAILED,
			       "etcd has a quorum, so there is nothing to restore");
	for (const struct node *n = r->nodes + r->n; n < run_end(r); n++)
		if (n != last && has_member(n) && !r->now->restore->source->unchecked)
			return err_set(
				err, ERR_FAILED,
				"%s may have newer data than %s; choose the one that stopped "
				"last, and add --skip-newest-check",
				n->name, last->name);
	return 0;
}

static bool is_of_cluster(const struct snapshot_content *c, const struct facts *f)
{
	auto_buf struct buf all = BUF_INIT;

	for (size_t i = 0; i < f->trusted.n + f->retired.n; i++)
		buf_puts(&all, i < f->trusted.n ? f->trusted.v[i] : f->retired.v[i - f->trusted.n]);
	return !c->authorities.len || snapshot_has_authority(c, &all);
}

static int check_file(struct run *r, struct err *err)
{
	const struct snapshot_work *w = r->now->restore;

	if (!is_of_cluster(&w->content, &r->now->seed->facts))
		return err_set(err, ERR_FAILED,
			       "the snapshot is of another cluster; name one of this cluster");
	if (snapshot_find_keys(r, err) < 0)
		return -1;
	if (w->ring.active && !*node_plane(r->now->seed)->encryption_config)
		return err_set(err, ERR_FAILED,
			       "the snapshot's Secrets are encrypted; turn security.encryptSecrets "
			       "on first");
	snapshot_check_releases(r);
	if (problem_stop(r, err) < 0)
		return -1;
	return w->content.revision ? snapshot_check_keys(r->now->seed, err) : 0;
}

/* Without an API, only the manifests show the cluster's release. */
static int install(struct run *r, struct node *first, struct err *err)
{
	struct inventory *inv = (struct inventory *)r->inv;

	if (!r->opt.install && !*first->facts.kubeadm_text)
		return err_set(err, ERR_FAILED, "%s lacks Kubernetes' packages; add --install",
			       first->name);
	inv->kubernetes_version = inventory_keep(inv, r->now->seed->facts.control_plane);
	first->target = true;
	return machine_prepare(r, err);
}

/* ---- the exchange ---- */

static bool is_other_member(const struct node *n)
{
	return has_member(n) && n != n->run->now->restore->holder;
}

static bool is_other_server(const struct node *n)
{
	return is_server(n) && n != n->run->now->seed;
}

static int finish(struct node *n, struct err *err)
{
	return steps_restore_part(n, "finish", nullptr, err);
}

STEP(resume, .name = "control-plane-start", .doing = "starting the control plane",
     .action = "start the control plane", .apply = finish);

static int replace_data(struct run *r, struct err *err)
{
	struct node *holder = r->now->restore->holder;

	if (run_each_machine(r, is_other_member, 0, snapshot_stop_plane, err) < 0 ||
	    snapshot_start_etcd(holder, err) < 0 ||
	    run_each_machine(r, is_other_member, 0, steps_leave_cluster, err) < 0 ||
	    resume(holder, err) < 0 || members_connect(r, err) < 0 || node_facts_all(r, err) < 0 ||
	    run_each(r, is_other_server, 0, resume, err) < 0)
		return -1;
	return snapshot_start_plane(r->now->seed, err);
}

static int fill_first(struct run *r, struct err *err)
{
	return snapshot_unpack(r->now->restore->holder, err) < 0 ? -1 : replace_data(r, err);
}

static int stop_servers(struct run *r, struct err *err)
{
	if (run_each(r, is_server, 0, snapshot_stop_plane, err) < 0 ||
	    snapshot_restart_workers(r, err) < 0)
		return -1;
	return snapshot_admit_keys(r, err);
}

static bool is_present(const struct node *n)
{
	return n->inv->is_etcd && node_is_seen(n);
}

/* No API server may see the empty etcd that a new machine begins with. */
static int restore_on_new(struct run *r, struct err *err)
{
	struct node *first = r->now->restore->holder = find(r, is_present, nullptr);

	if (install(r, first, err) < 0 || stop_servers(r, err) < 0 || members_found(first, err) < 0)
		return -1;
	run_would(first, "start etcd with the restored data");
	return run_live(r, fill_first, err);
}

int snapshot_restore_machines(struct run *r, struct err *err)
{
	struct snapshot_work *w = r->now->restore;
	const char *from = w->source->member;

	r->now->seed = find(r, is_server, nullptr);
	w->holder = find(r, has_member, from);
	if (!r->now->seed || (from && !w->holder))
		return err_set(err, ERR_CONNECT, "cannot reach %s, or it has nothing to restore",
			       r->now->seed ? from : "a control-plane node");
	if (members_check_same(r, err) < 0 || check_absent(r, err) < 0 ||
	    check_unstopped(r, err) < 0 ||
	    (from ? check_last_member(r, w->holder, err) : check_file(r, err)) < 0)
		return -1;
	if (!w->holder)
		return restore_on_new(r, err);
	if (run_each_machine(r, has_member, 0, snapshot_check_room, err) < 0 ||
	    snapshot_check_way(w->holder, err) < 0)
		return -1;
	if ((!from && snapshot_unpack(w->holder, err) < 0) || stop_servers(r, err) < 0)
		return -1;
	return replace_data(r, err);
}
