/* Finds the problems and risks of the nodes' proxies. */
#include "proxy/proxy.h"

#include "cluster/problem.h"
#include "status/look.h"

void status_ask_proxies(struct status *st, struct kube *k)
{
	auto_err struct err ignored = ERR_INIT;

	(void)!proxy_compare_service(st->run, k, &st->local_api, &ignored);
}

void status_judge_proxies(struct status *st)
{
	const struct node *all = &st->run->all;

	for (size_t i = 0; i < st->n && run_has_proxies(st->run); i++)
		if (st->nodes[i].kubelet_server || !st->nodes[i].node->remote)
			proxy_judge(st->nodes[i].node, st->nodes[i].proxy_active);
	if (st->local_api.is_harmful)
		PROBLEM(all, "local-api-broken",
			"failover.localAPI: %s\n"
			"run 'hactl apply'",
			st->local_api.lag);
	else if (st->local_api.lag)
		RISK(all, "local-api-differs",
		     "failover.localAPI: %s\n"
		     "run 'hactl apply'",
		     st->local_api.lag);
}
