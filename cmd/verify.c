#include "verify/verify.h"
#include "audit/audit.h"
#include "cmd.h"
#include "run/lock.h"
#include "session/session.h"

#define PATIENCE_MS 10000 /* for a Service's rules to reach all nodes */
/* After a failure, a controller manager waits for the lease, and kube-proxy for a dead
 * connection. */
#define FAILOVER_MS 60000

struct verify_opts {
	struct session_opts run;
	bool security;
};

static const struct cli_opt opts[] = {
	OPT_FLAG(struct verify_opts, security, 0, "security",
		 "report the checks of the security profile " AUDIT_PROFILE " instead"),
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
	if (verify_cluster(r, lacks_one ? FAILOVER_MS : PATIENCE_MS, err) < 0)
		return -1;
	return verify_note_passed(r, err);
}

static int audit(struct run *r, struct err *err)
{
	return audit_cluster(r, session_is_json(r->data), err);
}

static int run(const void *data, char **, struct err *err)
{
	const struct verify_opts *o = data;
	const struct session security = {
		.command = "verify",
		.part = session_ask_all,
		.recipe = audit,
		.data = (void *)&o->run,
		.quiet = true,
	};
	const struct session s = {
		.command = "verify",
		.part = session_ask_all,
		.recipe = verify,
		.changes = true,
		.summary = "the cluster works",
	};

	return session(&o->run, o->security ? &security : &s, err);
}

const struct cli_cmd cmd_verify = {
	.name = "verify",
	.summary = "prove that pods, Services, DNS and logs work",
	.description =
		"Starts two pods on each node, and tests that these pods reach each other, a "
		"new Service and "
		"DNS, that a NetworkPolicy is enforced, and that each API server can read their "
		"logs. Names the link that is broken, with its "
		"likely cause. Exit status 7 means that one is.\n\n"
		"The pods run the pause image, which every node has. hactl enters their "
		"network over SSH, "
		"and uses the node's own programs there. They are in the namespace "
		"kube-system, and hactl "
		"deletes them at the end.\n\n"
		"With --security, hactl starts no pod, changes nothing and needs no API. It "
		"reads the settings of the running programs, and the modes and owners of "
		"their files, on each node in hactl.yaml. The checks have the numbers of "
		"the CIS Kubernetes Benchmark 1.12. Each one has passed, has failed, is "
		"left out for a reason, or is not checked, such as on a node that is off. "
		"Exit status 7 means that one has failed or is not checked.",
	.examples = "hactl verify\nhactl verify -o json\nhactl verify --security",
	.opts = opts,
	.common = session_common_opts,
	.opts_size = sizeof(struct verify_opts),
	.run = run,
};
