/* Finds the risks of the cluster's DNS. */
#include "status/look.h"

void status_ask_dns(struct status *st, struct kube *k)
{
	auto_err struct err why = ERR_INIT;
	const char *node;
	json_t *pod;

	st->dns_pods = addons_list_dns_pods(k, &why);
	json_object_foreach(st->dns_pods, node, pod) strs_add(&st->dns_nodes, node);
	if (!st->dns_pods || addons_compare_dns(st->run, k, &st->local_dns, &why) < 0)
		status_note_blind(st, "CoreDNS", why.msg);
	else if (st->local_dns.is_on && addons_misses_cache(k))
		RISK(&st->run->all, "local-dns-misses-cache",
		     "failover.localDNS: " ADDONS_DNS_CACHE "\n" ADDONS_DNS_CACHE_FIX);
}

void status_judge_dns(struct status *st)
{
	const struct run *r = st->run;
	auto_free char *without = addons_name_without_dns(r, &st->dns_nodes, st->unready);

	if (st->dns_nodes.n == 1 && r->now->members.n > 1)
		RISK(&r->all, "dns-on-one-node",
		     "DNS: CoreDNS is ready only on %s, and all lookups fail with that node\n"
		     "check 'kubectl -n kube-system get pods -o wide -l k8s-app=kube-dns', and "
		     "delete one of two pods that share the node",
		     st->dns_nodes.v[0]);
	if (st->inv->failover.local_dns == INV_OFF)
		return;
	if (st->local_dns.lag)
		RISK(&r->all, "local-dns-differs",
		     "failover.localDNS: %s\n"
		     "run 'hactl apply'",
		     st->local_dns.lag);
	else if (st->local_dns.is_on && *without)
		RISK(&r->all, "local-dns-not-ready",
		     "failover.localDNS: CoreDNS is not ready on %s\n" ADDONS_DNS_CHECK, without);
}
