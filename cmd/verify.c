#include "verify/verify.h"
#include "cmd.h"
#include "run/lock.h"
#include "session/session.h"

#define PATIENCE_MS 10000 /* for a Service's rules to reach all nodes */
/* After a failure, a controller manager waits for the lease, and kube-proxy for a dead
 * connection. */
#define FAILOVER_MS 60000

static const struct cli_opt opts[] = {
	SESSION_OPTS_LOCK,
	OPT_END,
};

/* A node that is off is a finding, and does not stop the test of the others. */
static int verify(struct run *r, struct err *err)
{
	bool lacks_one = false;

	if (cluster_open(r, err) < 0)
		return -1;
	for (size_t i = 0; i < r->n; i++) {
		r->nodes[i].target = true;
		lacks_one |= !r->nodes[i].remote;
	}
	return verify_cluster(r, lacks_one ? FAILOVER_MS : PATIENCE_MS, err);
}

static int run(const void *data, char **operands, struct err *err)
{
	const struct session s = {
		.command = "verify",
		.part = session_ask_all,
		.recipe = verify,
		.changes = true,
		.summary = "the cluster works",
	};

	(void)operands;
	return session(data, &s, err);
}

const struct cli_cmd cmd_verify = {
	.name = "verify",
	.summary = "prove that pods, Services, DNS and logs work",
	.description = "Starts a pod on each node, and tests that these pods reach each other, a "
		       "new Service and "
		       "DNS, and that each API server can read their logs. Names the link that is "
		       "broken, with its "
		       "likely cause. Exit status 7 means that one is.\n\n"
		       "The pods run the pause image, which every node has. hactl enters their "
		       "network over SSH, "
		       "and uses the node's own programs there. They are in the namespace "
		       "kube-system, and hactl "
		       "deletes them at the end.",
	.examples = "hactl verify\nhactl verify -o json",
	.opts = opts,
	.common = session_common_opts,
	.opts_size = sizeof(struct session_opts),
	.run = run,
};
