/* Finds the problems and risks of the nodes' proxies. */
#include "proxy/proxy.h"

#include <string.h>

#include "cluster/problem.h"
#include "status/work.h"

#define MAX_POLICIES 10

void status_ask_proxies(struct status *st, struct kube *k)
{
	auto_err struct err why = ERR_INIT;

	if (proxy_compare_service(st->run, k, &st->local_api, &why) < 0)
		status_note_blind(st, "the Service kubernetes", why.msg);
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

/* ---- for pods ---- */

static bool is_cut_off(const struct node *n)
{
	return n->status->ssh.answer == STATUS_OK && n->status->not_ready &&
	       n->status->proxy_active && *n->facts.proxy.endpoint;
}

static int ask(struct node *n, struct err *)
{
	struct err *why = (struct err *)n->run->all.ctx + (n - n->run->nodes);

	if (proxy_ask(n, n->status->all->deadline_ms, why) != 0)
		err_clear(why); /* it is not Ready, and that is reported */
	return 0;
}

static void check_ways(struct run *r)
{
	auto_free struct err *why = MUST(calloc(r->n + 1, sizeof(*why)));
	auto_err struct err none = ERR_INIT;
	void *callers = r->all.ctx;

	r->all.ctx = why;
	(void)!run_each(r, is_cut_off, (int)r->n, ask, &none);
	r->all.ctx = callers;
	for (size_t i = 0; i < r->n; err_clear(&why[i++])) {
		const char *fix = why[i].msg ? strrchr(why[i].msg, '\n') : nullptr;

		if (fix)
			PROBLEM(&r->nodes[i], "proxy-does-not-answer",
				"cannot reach the API through its proxy: %.*s\n%s",
				(int)(fix - why[i].msg), why[i].msg, fix + 1);
	}
}

int status_check_proxies(struct status_work *w, struct err *err)
{
	auto_strs struct strs policies = STRS_INIT;
	struct run *r = w->st->run;

	check_ways(r);
	if (w->st->local_api.is_on && proxy_list_blocking(r, w->api, &policies, err) < 0)
		return -1;
	for (size_t i = 0; i < policies.n && i < MAX_POLICIES; i++)
		RISK(&r->all, "policy-misses-proxy",
		     "failover.localAPI: %s allows the API servers, but not the proxies\n"
		     "allow %s in the policy, or its pods may not reach the API",
		     policies.v[i], inventory_inside(r->inv).text);
	return 0;
}
