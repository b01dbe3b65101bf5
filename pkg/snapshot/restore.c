/*
 * Gives etcd other data: that of its last member, or of a snapshot.
 *
 * One node starts with the data, as the only member. The others stop before that, and give up their
 * own data only once it has started. They keep a mark, which makes the next 'hactl apply' reset
 * them and join them again.
 */
#define _GNU_SOURCE
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cluster/etcd.h"
#include "ha/ha.h"
#include "preflight/preflight.h"
#include "round/round.h"
#include "run/connect.h"
#include "run/lock.h"
#include "run/send.h"
#include "snapshot/snapshot.h"
#include "steps/repair.h"

#define START_MS (4 * 60 * 1000)
#define ENDPOINT_MS 60000 /* for the API server to start, and for the VIP to move */
#define PIECES "/var/lib/hactl/restore/snapshot/pieces"

/* ---- before anything stops ---- */

static int look_room(struct node *n, struct err *err)
{
	int64_t size = 0;

	if (n == n->run->now->seed && n->run->opt.snapshot) {
		auto_close int fd = snapshot_open(n->run->opt.snapshot, &size, err);

		if (fd < 0)
			return -1;
		/* with two copies of the restored data and its log */
		size = 3 * size + (128 << 20);
	}
	return steps_check_room(n, size, err);
}

STEP(check_room, .name = "room", .doing = "checking the room for etcd's data", .check = look_room);

static int unpack(struct node *n, struct err *err)
{
	struct node_source snapshot = { .name = "the snapshot" };
	auto_close int fd = snapshot_open(n->run->opt.snapshot, &snapshot.size, err);

	snapshot.fd = fd;
	if (fd < 0 || steps_restore_part(n, "tool", err) < 0 ||
	    node_send(n, "unpack", &snapshot, PIECES, err) < 0)
		return -1;
	return steps_restore_part(n, "unpack", err);
}

/* ---- the other nodes ---- */

static int stop(struct node *n, struct err *err)
{
	return steps_restore_part(n, "stop", err);
}

STEP(stop_control_plane, .name = "control-plane-stop", .doing = "stopping the control plane",
     .action = "stop the control plane", .done = "stopped the control plane", .apply = stop);

static bool has_etcd(const struct node *n)
{
	return n->remote && n->inv->control_plane &&
	       (n->facts.has_etcd_manifest || steps_is_restoring(n));
}

static bool is_other(const struct node *n)
{
	return has_etcd(n) && n != n->run->now->seed;
}

static bool is_worker(const struct node *n)
{
	return n->remote && !n->inv->control_plane && n->facts.has_kubelet_conf;
}

/* ---- the node with the data ---- */

/* With the others as members, it could not find a leader. */
static int start(struct node *n, struct err *err)
{
	struct clock_poll poll = run_poll(n->run, START_MS, 1000);
	struct err why = ERR_INIT;

	if (steps_restore_part(n, "start", err) < 0)
		return -1;
	do {
		struct etcd_state state = { .leader = 0 };

		err_clear(&why);
		auto_kube struct kube *k = cluster_open_member(n, &state, &why);

		if (k && state.leader)
			return 0;
	} while (run_pause(n->run, &poll));
	if (!why.msg)
		return err_set(err, ERR_UNHEALTHY, "etcd has no leader");
	*err = why;
	return err_wrap(err, "etcd does not answer");
}

/* Waits until clients reach the API again. If that takes too long, cluster_find() looks for it. */
static int finish(struct node *n, struct err *err)
{
	struct clock_poll poll = run_poll(n->run, ENDPOINT_MS, 500);
	bool healthy;

	if (steps_restore_part(n, "finish", err) < 0 || cluster_open_api(n->run, err) < 0)
		return -1;
	do {
		auto_err struct err ignored = ERR_INIT;

		healthy = kube_healthy(n->run->now->api, 1000, &ignored) == 0;
	} while (!healthy && run_pause(n->run, &poll));
	return 0;
}

static int replace_data(struct run *r, struct err *err)
{
	static const struct step begin = {
		.name = "etcd-restore",
		.doing = "starting etcd with the restored data",
		.action = "start etcd with the restored data",
		.done = "started etcd with the restored data",
		.apply = start,
	};
	static const struct step end = {
		.name = "control-plane-start",
		.doing = "starting the control plane",
		.action = "start the control plane",
		.done = "started the control plane",
		.apply = finish,
	};

	if (run_step(r->now->seed, &begin, err) < 0 ||
	    run_each(r, is_other, 0, steps_leave_cluster, err) < 0)
		return -1;
	return run_step(r->now->seed, &end, err);
}

/* ---- all of it ---- */

/* Returns the node to begin with, or NULL: the named one, or the first with an etcd. */
static struct node *choose(struct run *r, const char *name)
{
	for (size_t i = 0; i < r->n; i++) {
		struct node *n = &r->nodes[i];

		if (has_etcd(n) && (!name || !strcmp(name, n->name)))
			return n;
	}
	return NULL;
}

/* Returns the last change that the node's member has, or 0 if it does not answer. */
static int64_t last_change(const struct cluster_etcd *e, const struct node *n)
{
	const struct etcd_member *m = cluster_etcd_member(e, n);

	for (size_t i = 0; m && i < e->nanswers; i++)
		if (e->answers[i].id == m->id)
			return e->answers[i].raft_index;
	return 0;
}

/* If several members are left, only the newest data has all changes. */
static int check_newest(struct run *r, const struct cluster_etcd *e, struct err *err)
{
	const struct node *newest = r->now->seed;

	for (size_t i = 0; i < r->n; i++)
		if (last_change(e, &r->nodes[i]) > last_change(e, newest))
			newest = &r->nodes[i];
	if (newest == r->now->seed)
		return 0;
	return err_set(err, ERR_FAILED, "%s has newer data than %s; use --from-member %s",
		       newest->name, r->now->seed->name, newest->name);
}

/* Members that hactl cannot stop would continue as a second cluster if they are a quorum. */
static int check_absent(struct run *r, struct err *err)
{
	auto_strs struct strs running = STRS_INIT;

	for (size_t i = 0; i < r->n; i++)
		if (r->nodes[i].inv->control_plane && !r->nodes[i].remote && r->nodes[i].address &&
		    cluster_reaches(r->now->seed, r->nodes[i].address, run_plane(r)->peer_port))
			strs_add(&running, r->nodes[i].name);
	if (ha_survives_now((int)r->inv->ncontrol_plane, (int)running.n) < 0)
		return 0;
	auto_free char *list = strs_join(&running, ", ");

	return err_set(err, ERR_CONNECT,
		       "etcd still runs on %s, which hactl cannot reach by SSH; turn these "
		       "machines off, or make them reachable",
		       list);
}

/* A snapshot can replace data that etcd still serves. The data of one member cannot, because the
 * others may have more. */
static int check_state(struct run *r, struct err *err)
{
	auto_cluster_etcd struct cluster_etcd e = { .voting = 0 };
	auto_err struct err why = ERR_INIT;

	if (cluster_ask_etcd(r, &e, &why) < 0)
		return why.kind == ERR_CONFIG ? err_set(err, ERR_CONFIG, "%s", why.msg) : 0;
	if (r->opt.snapshot || steps_is_restoring(r->now->seed))
		return 0;
	if (!e.running)
		return check_newest(r, &e, err);
	return err_set(err, ERR_FAILED,
		       "etcd has a quorum, so there is nothing to restore; run 'hactl apply' to "
		       "complete the cluster");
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
	warn_of_absent(r);
	if (run_each(r, is_other, 0, stop_control_plane, err) < 0)
		return -1;
	/* before there is an API again: they must not compare its revision with the old one */
	if (r->opt.snapshot && run_each(r, is_worker, 0, round_restart, err) < 0)
		return -1;
	return replace_data(r, err);
}

/* Does all that can fail while the cluster still works as before. */
static int prepare(struct run *r, const char *from, struct err *err)
{
	static const struct step snapshot = {
		.name = "unpack",
		.doing = "unpacking the snapshot",
		.action = "unpack the snapshot",
		.done = "unpacked the snapshot",
		.apply = unpack,
	};

	r->now->seed = choose(r, from);
	if (!r->now->seed)
		return err_set(err, ERR_CONNECT, "cannot reach %s, or it has no etcd",
			       from ? from : "a control-plane node");
	if (check_absent(r, err) < 0 || check_state(r, err) < 0 ||
	    run_each(r, is_other, 0, check_room, err) < 0 || check_room(r->now->seed, err) < 0)
		return -1;
	return r->opt.snapshot ? run_step(r->now->seed, &snapshot, err) : 0;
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
			run_note(&r->nodes[i],
				 "is not in the snapshot; 'hactl apply' adds it again");
}

static int find_restored(struct run *r, struct err *err)
{
	if (node_facts_all(r, err) < 0 || cluster_find(r, err) < 0 || cluster_need(r, err) < 0 ||
	    round_wait_managers(r, err) < 0)
		return -1;
	if (r->opt.snapshot)
		tell_differences(r);
	if (r->inv->ncontrol_plane > 1)
		run_note(r->now->seed, "is the only control-plane node now; run 'hactl apply' to "
				       "join the others again");
	return 0;
}

int snapshot_restore(struct run *r, const char *from, struct err *err)
{
	if (node_connect_all(r, err) < 0 || run_lock(r, err) < 0 || node_facts_all(r, err) < 0)
		return -1;
	run_phase(r, "restore");
	if (prepare(r, from, err) < 0 || replace_all(r, err) < 0)
		return -1;
	return run_live(r, find_restored, err);
}
