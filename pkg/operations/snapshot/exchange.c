/* The steps of a restore on one node. restore.c and machines.c put them in order. */
#include <inttypes.h>
#include <string.h>
#include <time.h>

#include "cluster/etcd.h"
#include "cluster/serve.h"
#include "kit/kit.h"
#include "round/round.h"
#include "run/script.h"
#include "run/send.h"
#include "snapshot/restore.h"
#include "steps/repair.h"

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

int snapshot_unpack(struct node *n, struct err *err)
{
	static const struct step step = {
		.name = "unpack",
		.doing = "unpacking the snapshot",
		.action = "unpack the snapshot",
		.done = "unpacked the snapshot",
		.apply = unpack,
	};

	return run_step(n, &step, err);
}

/* ---- the other nodes ---- */

static int stop(struct node *n, struct err *err)
{
	return steps_restore_part(n, "stop", NULL, err);
}

int snapshot_stop_plane(struct node *n, struct err *err)
{
	static const struct step step = {
		.name = "control-plane-stop",
		.doing = "stopping the control plane",
		.action = "stop the control plane",
		.done = "stopped the control plane",
		.apply = stop,
	};

	return run_step(n, &step, err);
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

int snapshot_start_etcd(struct node *n, struct err *err)
{
	static const struct step step = {
		.name = "etcd-restore",
		.doing = "starting etcd with the restored data",
		.action = "start etcd with the restored data",
		.done = "started etcd with the restored data",
		.apply = start,
	};

	return run_step(n, &step, err);
}

int snapshot_start_plane(struct node *n, struct err *err)
{
	static const struct step step = {
		.name = "control-plane-start",
		.doing = "starting the control plane",
		.action = "start the control plane",
		.done = "started the control plane",
		.apply = finish,
	};

	return run_step(n, &step, err);
}
