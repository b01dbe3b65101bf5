/*
 * A second etcd member that is no learner costs the first one its quorum until it has started. The
 * first API server can then keep watches that get no more events, so that new Services do not work
 * (kubernetes/kubernetes#97294, seen with 1.20). Its restart ends them. A mark on the node keeps
 * that restart due across an interruption; a reboot removes both the mark and the watches.
 */
#include "apply/apply.h"
#include "cluster/serve.h"
#include "run/script.h"
#include "tmpl/tmpl.h"

#define MARK "/run/hactl-watches" /* templates/run/facts.sh reads it */

static int put_mark(struct node *n, struct err *err)
{
	const struct remote_cmd cmd = { .script = ": >" MARK, .name = "mark watches" };

	return remote_check(n->remote, &cmd, NULL, err);
}

/* An apply would discard the seed's facts, which the joins need. */
STEP(mark_watches, .name = "mark-watches", .doing = "preparing for a second etcd member",
     .check = put_mark, .live = true);

int apply_doubt_watches(struct run *r, struct err *err)
{
	return mark_watches(r->now->seed, err);
}

static int look_server(struct node *n, struct err *err)
{
	struct clock_poll poll = run_poll(n->run, n->run->inv->timeouts.ready_ms, 500);

	if (RUN_RETRY(n->run, &poll, cluster_check_api(n, err), err) < 0)
		return node_explain(n, err);
	return 0;
}

STEP(await_server, .name = "api-server", .doing = "waiting for the API server",
     .check = look_server, .live = true);

static int restart_server(struct node *n, struct err *err)
{
	auto_free char *body = buf_text("pod_end TERM \"$ended\" || exit\nrm -f " MARK "\n%s",
					tmpl_text("pods-await.sh")),
		       *script = node_script(n, body);
	const struct remote_var vars[] = { { "ended", "kube-apiserver" }, { NULL, NULL } };
	const struct remote_cmd cmd = { .script = script, .name = "end watches", .vars = vars };

	return remote_check(n->remote, &cmd, NULL, err);
}

STEP(end_watches, .name = "end-watches", .doing = "restarting the API server",
     .action = "restart the API server", .done = "restarted the API server to renew its watches",
     .apply = restart_server, .live = true);

static bool has_joined(const struct node *n)
{
	return n->inv->control_plane && !n->failed && cluster_has(n) && !n->facts.interrupted;
}

static struct node *find_marked(const struct run *r)
{
	for (struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (n->facts.stale_watches && has_joined(n))
			return n;
	return nullptr;
}

/* Prefers one whose API server answers. Returns NULL if first is alone. */
static struct node *find_second(const struct node *first)
{
	struct node *second = nullptr;

	for (struct node *n = first->run->nodes; n < first->run->nodes + first->run->n; n++) {
		auto_err struct err ignored = ERR_INIT;

		if (n == first || !has_joined(n))
			continue;
		if (cluster_check_api(n, &ignored) == 0)
			return n;
		second = second ?: n;
	}
	return second;
}

int apply_renew_watches(struct run *r, bool is_doubted, struct err *err)
{
	struct node *first = is_doubted ? r->now->seed : find_marked(r);
	struct node *second = first ? find_second(first) : nullptr;

	if (is_doubted || second)
		run_would(first, "restart the API server");
	if (!second)
		return 0;
	if (await_server(second, err) < 0 || end_watches(first, err) < 0)
		return -1;
	return await_server(first, err);
}
