/* The logs of a guest's replicas, and nothing else of the hosts. */
#include "base/mask.h"
#include "base/safe.h"
#include "hosted/parts.h"
#include "run/connect.h"

static void collect(const struct hosted *g, struct node *host)
{
	static const char script[] = "for log in /var/log/pods/\"$space\"_*/*/*.log; do\n"
				     "  [ ! -f \"$log\" ] || { echo \"== $log\"; tail -n 400 "
				     "\"$log\" | tail -c 80000; }\n"
				     "done | head -c 1000000";
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	auto_err struct err why = ERR_INIT;

	if (hosted_run(g, host, script, &res, &why) < 0)
		run_warn(&g->run->all, "cannot read the logs of a replica: %s", why.msg);
	buf_printf(&host->report, "== the pods of %s\n", g->space);
	safe_add(&host->report, buf_str(&res.out), res.out.len, "\n\t");
	mask_secrets(host->report.data);
}

void hosted_collect_logs(const struct hosted *g)
{
	auto_err struct err why = ERR_INIT;

	if (node_connect_all(g->hosts, &why) < 0)
		run_warn(&g->run->all, "cannot read the logs of all replicas: %s", why.msg);
	for (struct node *n = g->hosts->nodes; n < g->hosts->nodes + g->hosts->n; n++)
		if (n->remote)
			collect(g, n);
}
