/*
 * Gives etcd other data: that of its last member, or of a snapshot.
 *
 * One node starts with the data, as the only member. The others stop before that, and give up their
 * own data only once it has started. They keep a mark, which makes complete.c or a later
 * 'hactl apply' reset them and join them again.
 */
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "addons/dns.h"
#include "cluster/etcd.h"
#include "cluster/serve.h"
#include "ha/ha.h"
#include "hosted/hosted.h"
#include "kit/kit.h"
#include "proxy/proxy.h"
#include "proxy/service.h"
#include "round/round.h"
#include "run/connect.h"
#include "run/lock.h"
#include "run/script.h"
#include "run/send.h"
#include "snapshot/restore.h"
#include "steps/network.h"
#include "steps/repair.h"
#include "steps/steps.h"

#define START_MS (4 * 60 * 1000)
#define ENDPOINT_MS 60000 /* for the VIP to move */
#define READ_MS (2 * 60 * 1000)
#define SALVAGE_BUMP "1000000" /* for changes that clients saw, and the database lacks */
#define WORK "/var/lib/hactl/restore/" /* see etcd-restore.sh */

/* ---- before anything stops ---- */

/*
 * Clients must see a higher revision than any before, or they keep what they have cached. The
 * members that knew it may be gone, and an earlier restore may have raised it. So the revision also
 * follows the clock, faster than etcd can write: 100,000 each second since 2026.
 */
uint64_t snapshot_choose_revision(const struct snapshot_work *w)
{
	int64_t seconds = time(NULL) - 1767225600;
	uint64_t by_clock = seconds > 0 ? (uint64_t)seconds * 100000 : 0;
	uint64_t known = w->content.revision < by_clock ? by_clock :
							  w->content.revision + 1000000000;

	return known > w->seen + 1000000 ? known : w->seen + 1000000;
}

static int send_tool(struct node *n, struct err *err)
{
	const struct kit *k = n->run->kit;
	struct kit_file *release = k ? kit_find(k, KIT_ETCD, NULL) : NULL;

	if (!k)
		return 0;
	return release ? kit_send(n, "unpack", k, release, WORK "etcd.tar.gz", err) :
			 kit_lacks(k, "etcdutl", err);
}

static int unpack(struct node *n, struct err *err)
{
	struct snapshot_work *w = n->run->now->restore;
	struct node_source snapshot = { .name = "the snapshot" };
	auto_close int fd = snapshot_open(w->source->file, w->source->unchecked, &snapshot.size,
					  err);

	snapshot.fd = fd;
	if (fd < 0 || send_tool(n, err) < 0 || steps_restore_part(n, "tool", NULL, err) < 0 ||
	    node_send(n, "unpack", &snapshot, WORK "snapshot/db", err) < 0)
		return -1;
	w->revision = snapshot_choose_revision(w);
	auto_free char *bump = buf_text("%" PRIu64, w->revision - w->content.revision);

	return steps_restore_part(n, "unpack", bump, err);
}

/* ---- the other nodes ---- */

static int stop(struct node *n, struct err *err)
{
	return steps_restore_part(n, "stop", NULL, err);
}

STEP(stop_control_plane, .name = "control-plane-stop", .doing = "stopping the control plane",
     .action = "stop the control plane", .done = "stopped the control plane", .apply = stop);

bool snapshot_has_etcd(const struct node *n)
{
	return n->remote && n->inv->control_plane &&
	       (n->facts.has_etcd_manifest || steps_is_restoring(n));
}

static bool is_other(const struct node *n)
{
	return snapshot_has_etcd(n) && n != n->run->now->seed;
}

static bool is_worker(const struct node *n)
{
	return n->remote && !n->inv->control_plane && n->facts.has_kubelet_conf;
}

/* A worker must not keep the control plane down. */
static int try_restart(struct node *n, struct err *)
{
	auto_err struct err why = ERR_INIT;

	if (round_keeps_name(n, &why) < 0 || node_restart_kubelet(n, &why) < 0)
		run_warn(n, "keeps its cached objects until its kubelet restarts: %s", why.msg);
	else
		run_note(n, "restarted the kubelet");
	return 0;
}

STEP(restart_worker, .name = "restart-kubelet", .doing = "restarting the kubelet",
     .action = "restart the kubelet", .apply = try_restart);

int snapshot_restart_workers(struct run *r, struct err *err)
{
	return run_each(r, is_worker, 0, restart_worker, err);
}

/* ---- the node with the data ---- */

/* Only etcd runs, so nothing has written to it. A higher revision than any before cannot come from
 * other data. Tools that are too old cannot raise it. */
static int check_data(const struct node *n, struct kube *k, const struct etcd_state *state,
		      struct err *err)
{
	const struct snapshot_work *w = n->run->now->restore;
	const struct snapshot_content *c = &w->content;
	uint64_t witness = 0;
	int newer = 0;

	if (!c->witness)
		return 0;
	if (state->revision < w->revision)
		newer = etcd_has_newer(k, READ_MS, c->revision, err);
	if (newer < 0 || etcd_key_revision(k, READ_MS, c->witness, &witness, err) < 0)
		return err_wrap(err, "cannot read the restored data");
	if (!newer && witness == c->witness_revision)
		return 0;
	return err_set(err, ERR_UNHEALTHY,
		       "etcd does not serve the snapshot's data, which is in %s; check which "
		       "directory its pod uses, then run the same command again",
		       node_plane(n)->etcd_dir);
}

/* crash has what steps_find_restore_crash() has found first. */
static bool has_crashed_again(struct node *n, char **crash)
{
	auto_free char *now = steps_find_restore_crash(n);

	if (!*crash)
		*crash = TAKE(now);
	return now && strcmp(now, *crash) != 0;
}

/* With the others as members, it could not find a leader. */
static int start_from(struct node *n, bool is_unpacked, char **crash, struct err *err)
{
	struct clock_poll poll = run_poll(n->run, START_MS, 1000);
	auto_err struct err why = ERR_INIT;

	if (steps_restore_part(n, "start", is_unpacked ? "snapshot" : NULL, err) < 0)
		return -1;
	do {
		struct etcd_state state = { .leader = 0 };

		err_clear(&why);
		auto_kube struct kube *k = cluster_open_member(n, &state, &why);

		if (k && state.leader) {
			free(TAKE(*crash));
			return check_data(n, k, &state, err);
		}
		if (has_crashed_again(n, crash))
			return err_set(err, ERR_UNHEALTHY, "etcd crashes:%s", strchr(*crash, ' '));
	} while (run_pause(n->run, &poll));
	free(TAKE(*crash));
	if (!why.msg)
		return err_set(err, ERR_UNHEALTHY, "etcd has no leader");
	return err_set(err, why.kind, "etcd does not answer: %s", why.msg);
}

/* After a power cut, a member's database can be ahead of its log, which ends a forced start. */
static int start(struct node *n, struct err *err)
{
	bool has_file = n->run->now->restore->source->file;
	auto_free char *crash = nullptr;

	if (start_from(n, has_file, &crash, err) == 0)
		return 0;
	if (has_file || !crash || run_stopped(n->run))
		return -1;
	run_warn(n, "%s; continuing with its database, without its log", err->msg);
	err_clear(err);
	free(TAKE(crash));
	if (send_tool(n, err) < 0 || steps_restore_part(n, "salvage", SALVAGE_BUMP, err) < 0)
		return err_wrap(err, "cannot use its database; restore a snapshot, or fix this");
	return start_from(n, true, &crash, err);
}

static int wait_until_ready(struct node *n, struct err *err)
{
	struct clock_poll poll = run_poll(n->run, START_MS, 500);

	if (RUN_RETRY(n->run, &poll, cluster_check_api(n, err), err) == 0)
		return 0;
	err->kind = ERR_UNHEALTHY;
	err_wrap(err, "etcd has the restored data, but the API server is not ready");
	return node_explain(n, err);
}

/* Waits until clients reach the API again. If that takes too long, cluster_find() looks for it. */
static int finish(struct node *n, struct err *err)
{
	struct clock_poll poll;
	auto_err struct err ignored = ERR_INIT;

	if (steps_restore_part(n, "finish", NULL, err) < 0 || cluster_open_api(n->run, err) < 0 ||
	    wait_until_ready(n, err) < 0)
		return -1;
	poll = run_poll(n->run, ENDPOINT_MS, 500);
	RUN_RETRY(n->run, &poll, kube_healthy(n->run->now->api, 1000, &ignored), &ignored);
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
	warn_of_absent(r);
	if (run_each(r, is_other, 0, stop_control_plane, err) < 0)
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
	static const struct step snapshot = {
		.name = "unpack",
		.doing = "unpacking the snapshot",
		.action = "unpack the snapshot",
		.done = "unpacked the snapshot",
		.apply = unpack,
	};

	r->now->seed = choose(r, from);
	if (!r->now->seed)
		return err_set(err, ERR_CONNECT,
			       "cannot reach %s, or it has no etcd with the present keys",
			       from ? from : "a control-plane node");
	if (snapshot_find_keys(r, err) < 0 || snapshot_check(r, err) < 0)
		return -1;
	return source->file ? run_step(r->now->seed, &snapshot, err) : 0;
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
	if (!r->hosted && run_plane(r)->external_etcd)
		return err_set(err, ERR_CONFIG,
			       "hactl does not restore an external etcd; stop the API servers, and "
			       "run 'etcdutl snapshot restore' on each member");
	if (!w->source->file && snapshot_is_restored(r)) {
		run_note(&r->all, "etcd has a quorum, so its data stays; completing the cluster");
		return run_live(r, find_restored, err) < 0 ? -1 :
							     run_live(r, addons_restore_dns, err);
	}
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

	if (hosted_check_loss(r, &loss, err) < 0 || prepare(r, w->source, err) < 0 ||
	    replace_all(r, err) < 0)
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
