/* Restarts what runs on a node. */
#include "preflight/etcd.h"
#include "preflight/preflight.h"
#include "round/round.h"
#include "run/job.h"
#include "run/script.h"
#include "tmpl/tmpl.h"

#define RESTART_MS (5 * 60 * 1000)

int round_restart_pods(struct node *n, const char *names, bool kubelet, struct err *err)
{
	auto_free char *script = node_script(n, tmpl_text("pods-restart.sh"));
	const struct remote_var vars[] = {
		{ "names", names },
		{ "kubelet", kubelet ? "yes" : "" },
		{ NULL, NULL },
	};
	const struct node_job job = {
		.name = "restart",
		.what = "restarting the control plane",
		.cmd = { .script = script,
			 .name = "pods-restart.sh",
			 .vars = vars,
			 .timeout_ms = RESTART_MS },
	};

	return node_job(n, &job, err);
}

int round_check_restart(struct run *r, bool reboots, struct err *err)
{
	for (const struct node *n = r->nodes; n < run_end(r); n++)
		if (run_target(n))
			preflight_check_member(n);
	return preflight_check_restarts(r, run_target, reboots, err) < 0 ? -1 :
									   problem_stop(r, err);
}
