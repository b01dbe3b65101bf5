/* A NetworkPolicy that admits the pods of the test, and denies their neighbors. */
#include <sys/param.h>

#include "verify/parts.h"

#define PATIENCE_MS 60000 /* at most: for a controller that has just been created */

/* Other work has already warned of a node that cannot run the controller. */
static bool has_pair(const struct node *n)
{
	return verify_is_tested(n) && verify_neighbor_of(n)->address &&
	       !(n->run->verify->tests && n->facts.lacks_queue);
}

/* Returns a pod on another node, or p if there is none. */
static const struct verify_pod *next_of(const struct verify *v, const struct verify_pod *p)
{
	for (size_t i = 1; i < v->run->n; i++) {
		const struct verify_pod *next = &v->pods[((size_t)(p - v->pods) + i) % v->run->n];

		if (next->address && !next->is_witness)
			return next;
	}
	return p;
}

/* Any answer counts, also one whose large packets are lost. */
static bool is_denied(const struct verify *, const struct verify_pod *neighbor)
{
	const char *address = verify_pod_of(neighbor->node)->address;

	return !verify_has_heard(neighbor, address, "ok") &&
	       !verify_has_heard(neighbor, address, "large");
}

static bool is_admitted(const struct verify *v, const struct verify_pod *p)
{
	return verify_has_heard(p, verify_neighbor_of(p->node)->address, "ok") &&
	       verify_has_heard(p, next_of(v, p)->address, "ok");
}

/* The denial comes first: before it, the policy may not be in effect. */
static int look_policy(struct node *n, struct err *err)
{
	struct verify_pod *p = verify_pod_of(n), *neighbor = verify_neighbor_of(n);
	auto_free char *both = buf_text("%s %s", neighbor->address,
					next_of(n->run->verify, p)->address);

	if (verify_run(neighbor, "serve", "", err) < 0 ||
	    verify_until(neighbor, "connect", p->address, is_denied, err) < 0)
		return -1;
	return verify_until(p, "connect", both, is_admitted, err);
}

STEP(try_policy, .name = "verify-policy", .doing = "connecting against a NetworkPolicy",
     .check = look_policy);

static void judge(const struct verify *v, const struct verify_pod *p)
{
	if (!is_denied(v, verify_neighbor_of(p->node)))
		PROBLEM(p->node, "policy-ignored",
			"its pods accept a connection that a NetworkPolicy denies\n"
			"%s; to allow all traffic, set networkPlugin.policies to false",
			v->policy_advice);
	else if (!is_admitted(v, p))
		PROBLEM(p->node, "policy-denies-too-much",
			"its pods cannot make a connection that a NetworkPolicy allows\n"
			"check the log of the network plugin, or of the DaemonSet %s",
			KUBE_CONTROLLER);
}

int verify_policy(struct verify *v, struct err *err)
{
	v->patience_ms = MIN(v->patience_ms, PATIENCE_MS);
	if (run_each(v->run, has_pair, 0, try_policy, err) < 0)
		return -1;
	verify_each(v, p)
		if (has_pair(p->node))
			judge(v, p);
	return 0;
}

static const char *advise(const json_t *sets)
{
	if (kube_has_daemon(sets, kube_is_controller))
		return "check the kernel module nft_queue and the node's pod of " KUBE_CONTROLLER;
	return kube_has_daemon(sets, kube_is_enforcer) ?
		       "check the network plugin's pod" :
		       "set networkPlugin.policies to true and run 'hactl apply'";
}

/* As a part of other work, only hactl's own controller is tested. */
static bool is_expected(const struct verify *v, const json_t *sets)
{
	return kube_has_daemon(sets, kube_is_controller) ||
	       (!v->tests && (v->has_policies || kube_has_daemon(sets, kube_is_enforcer)));
}

int verify_begin_policy(struct verify *v, struct err *err)
{
	struct run *r = v->run;
	auto_buf struct buf names = BUF_INIT;

	if (r->inv->plugin.policies == INV_OFF || !run_any(r, has_pair))
		return 0;
	auto_json json_t *sets = kube_list_daemons(r->now->api, err);

	if (!sets || kube_name_policies(r->now->api, &names, err) < 0)
		return -1;
	v->has_policies = names.len;
	v->policy_advice = advise(sets);
	/* policies add up, so another one may allow what that of the test denies */
	if (is_expected(v, sets) && !v->policy)
		return verify_create_policy(v, err);
	if (!v->tests)
		run_note(&r->all, "NetworkPolicies are not checked, because %s%s",
			 v->policy ?: "the cluster has none, and nothing known that enforces them",
			 v->policy ? " may apply to the test" : "");
	return 0;
}
