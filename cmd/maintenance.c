/* hactl maintenance: what the nodes' timers would do next, now. */
#include "units/maintenance.h"

#include "cmd.h"
#include "run/lock.h"
#include "session/session.h"

static const struct cli_opt opts[] = {
	SESSION_OPT_NEEDLESS_YES,
	SESSION_OPT_DRY_RUN,
	SESSION_OPTS_LOCK,
	OPT_END,
};

static bool has_joined(const struct node *n)
{
	return n->remote &&
	       (n->inv->is_etcd ? n->facts.has_etcd_manifest : n->facts.has_kubelet_conf);
}

/* Needs no API, and a node that is off does not stop the others. */
static int maintain(struct run *r, struct err *err)
{
	if (node_connect_all(r, err) < 0 || run_lock(r, err) < 0 || node_facts_all(r, err) < 0 ||
	    run_each_machine(r, has_joined, 1, maintenance_run, err) < 0)
		return -1;
	for (const struct node *n = r->nodes; n < run_end(r); n++)
		if (!has_joined(n))
			return err_set(err, n->remote ? ERR_FAILED : ERR_CONNECT,
				       "skipped %s, which %s; check 'hactl status'", n->name,
				       n->remote ? "has not joined" : "hactl cannot reach");
	return 0;
}

static int run(const void *data, char **, struct err *err)
{
	const struct session s = {
		.command = "maintenance",
		.part = session_ask_control_plane,
		.recipe = maintain,
		.changes = true,
		.not_hosted = true,
	};

	return session(data, &s, err);
}

const struct cli_cmd cmd_maintenance = {
	.name = "maintenance",
	.summary = "run the nodes' due maintenance tasks now",
	.description = "By default, a timer on each control-plane node "
		       "renews certificates, "
		       "looks after etcd and saves snapshots. This command runs the tasks that are "
		       "due, on one node after the other, "
		       "and repeats those that have failed. It does not wait for copyCommand; "
		       "'hactl status' has that result.",
	.examples = "hactl maintenance --dry-run\nhactl maintenance",
	.opts = opts,
	.common = session_common_opts,
	.opts_size = sizeof(struct session_opts),
	.run = run,
};
