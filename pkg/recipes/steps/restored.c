/* What 'hactl etcd restore' leaves on the nodes, and what later runs do about it. */
#include <stdio.h>
#include <string.h>

#include "cluster/etcd.h"
#include "cluster/live.h"
#include "cluster/serve.h"
#include "run/job.h"
#include "run/script.h"
#include "steps/repair.h"
#include "tmpl/tmpl.h"

#define PART_MS (60 * 60 * 1000) /* for a copy of all data on a slow disk */

bool steps_is_restoring(const struct node *n)
{
	return n->facts.interrupted == FACTS_RESTORE;
}

/* The script explains its failures itself. */
static int fail(const struct buf *said, struct err *err)
{
	return err_set(err, ERR_FAILED, "%.*s", (int)strcspn(buf_str(said), "\n"), buf_str(said));
}

static int ask(struct node *n, const char *how, int64_t size, struct remote_result *res,
	       struct err *err)
{
	auto_free char *kb = buf_text("%lld", (long long)(size / 1024));
	const struct remote_var vars[] = { { "how", how }, { "size", kb }, { NULL, NULL } };
	auto_free char *script = node_script(n, tmpl_text("etcd-restore.sh"));
	const struct remote_cmd cmd = { .script = script, .name = "etcd-restore.sh", .vars = vars };

	if (remote_run(n->remote, &cmd, res, err) < 0)
		return -1;
	return res->status ? fail(&res->err, err) : 0;
}

int steps_check_room(struct node *n, int64_t size, struct err *err)
{
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;

	return ask(n, "check", size, &res, err);
}

char *steps_find_restore_crash(struct node *n)
{
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	auto_err struct err unknown = ERR_INIT;

	if (ask(n, "crash", 0, &res, &unknown) < 0 || !strchr(buf_str(&res.out), ' '))
		return nullptr;
	return MUST(strndup(res.out.data, strcspn(res.out.data, "\n")));
}

int steps_restore_part(struct node *n, const char *how, const char *with, struct err *err)
{
	auto_free char *text = buf_text("%s%s", tmpl_text("earlier-member.sh"),
					tmpl_text("etcd-restore.sh"));
	auto_free char *script = node_script(n, text);
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	const struct remote_var vars[] = {
		{ "how", how },
		{ "join_etcd_dir", run_plane(n->run)->etcd_dir },
		{ "with", with ? with : "" },
		{ NULL, NULL },
	};
	const struct node_job job = {
		.name = "restore",
		.what = "the restore",
		.cmd = { .script = script,
			 .name = "etcd-restore.sh",
			 .vars = vars,
			 .timeout_ms = PART_MS },
	};

	if (node_run_job(n, &job, &res, err) < 0)
		return -1;
	return res.status ? fail(&res.out, err) : 0;
}

static int check_left(struct node *n, struct err *err)
{
	if (node_facts(n, err) < 0)
		return -1;
	return run_done_if(!n->facts.has_etcd_manifest && !steps_is_restoring(n),
			   "the node has the control plane from before the restore");
}

static int leave(struct node *n, struct err *err)
{
	return steps_restore_part(n, "leave", NULL, err);
}

int steps_leave_cluster(struct node *n, struct err *err)
{
	static const struct step step = {
		.name = "etcd-aside",
		.doing = "moving etcd's data aside",
		.action = "move etcd's data to /var/lib/hactl",
		.done = "moved etcd's data to /var/lib/hactl",
		.check = check_left,
		.apply = leave,
	};

	return run_step(n, &step, err);
}

/* ---- later runs ---- */

/* One with an etcd member has more to lose, and is for stop_removed(). */
static bool has_outdated_keys(const struct node *n)
{
	return n->target && n->remote && n->run->now->api && n->facts.missed_rotation &&
	       !n->facts.has_etcd_manifest && !n->listed;
}

static int check_marked(struct node *n, struct err *err)
{
	if (node_facts(n, err) < 0)
		return -1;
	return run_done_if(n->facts.interrupted, "the node has missed a rotation of the keys");
}

static int mark(struct node *n, struct err *err)
{
	static const char text[] = "join after restore\n"; /* as etcd-restore.sh writes it */
	const struct remote_file file = { "/etc/kubernetes/pki/.hactl-begun", text, strlen(text),
					  0600 };

	return remote_put(n->remote, &file, 1, NULL, err);
}

STEP(mark_for_join, .name = "rejoin", .doing = "preparing to join again",
     .action = "reset the node, which has missed a rotation of the keys", .check = check_marked,
     .apply = mark);

/* Returns true if its etcd may have stopped, or waits for members that have left. */
static bool seems_stopped(struct node *n)
{
	auto_err struct err ignored = ERR_INIT;

	if (!n->target || !node_is_seen(n) || !n->inv->control_plane ||
	    !n->facts.has_etcd_manifest || n->facts.interrupted)
		return false;
	return !facts_listener(&n->facts, node_plane(n)->etcd.port) ||
	       live_ask(n, LIVE_READY, &ignored) < 1 || live_ask(n, LIVE_API, &ignored) < 1;
}

static bool has_leader(struct node *n)
{
	auto_err struct err ignored = ERR_INIT;
	struct etcd_state state = { .leader = 0 };
	auto_kube struct kube *k = cluster_open_member(n, &state, &ignored);

	return k && state.leader;
}

static int stop_removed(struct run *r, const struct cluster_etcd *e, struct err *err)
{
	bool any = false;

	for (size_t i = 0; i < r->n; i++) {
		struct node *n = &r->nodes[i];

		if (!seems_stopped(n) || cluster_etcd_member(e, n) || has_leader(n))
			continue;
		if (steps_leave_cluster(n, err) < 0)
			return -1;
		any = true;
	}
	return any ? run_live(r, cluster_find, err) : 0; /* it may have been the seed */
}

int steps_stop_removed(struct run *r, struct err *err)
{
	auto_cluster_etcd struct cluster_etcd e = { .voting = 0 };
	auto_err struct err ignored = ERR_INIT;
	bool any = false;

	if (run_each(r, has_outdated_keys, 0, mark_for_join, err) < 0)
		return -1;
	for (size_t i = 0; i < r->n && r->now->api; i++)
		any |= seems_stopped(&r->nodes[i]);
	if (!any || live_etcd(r, &e, &ignored) < 0 || !e.running || cluster_unknown_member(r, &e))
		return 0;
	return stop_removed(r, &e, err);
}
