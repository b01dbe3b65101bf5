/* Finds NetworkPolicies that nothing enforces. */
#include "addons/policies.h"
#include "cluster/live.h"
#include "status/work.h"

static int note_ready(void *nodes, const json_t *pod, struct err *)
{
	if (kube_is_true(pod, "Ready"))
		strs_add(nodes, json_find_text(pod, "spec.nodeName"));
	return 0;
}

/* Without the kernel's queue, the controller's pod is ready all the same. */
static int check_nodes(const struct status_work *w, const json_t *set, struct err *err)
{
	auto_strs struct strs ready = STRS_INIT;

	if (kube_each_pod(w->api, set, nullptr, note_ready, &ready, err) < 0)
		return -1;
	for (const struct status_node *n = w->st->nodes; n < w->st->nodes + w->st->n; n++) {
		if (!status_is_up(n))
			continue;
		if (n->node->facts.lacks_queue)
			PROBLEM(n->node, "policies-lack-queue",
				"enforces no NetworkPolicy, because its kernel has no module "
				"nft_queue\n" ADDONS_QUEUE_FIX);
		else if (!strs_has(&ready, n->node->name) && !live_is_starting(n->node))
			PROBLEM(n->node, "policy-controller-down",
				"enforces no NetworkPolicy, because it has no ready pod "
				"of " KUBE_CONTROLLER "\n"
				"check 'kubectl -n kube-system describe pods -l "
				"k8s-app=" KUBE_CONTROLLER "'");
	}
	return 0;
}

/* Any other plugin may enforce them itself. */
int status_check_policies(struct status_work *w, struct err *err)
{
	auto_buf struct buf names = BUF_INIT;
	const json_t *own = nullptr, *set;

	JSON_EACH(set, w->daemons)
		own = kube_is_controller(set) ? set : own;
	if (w->st->inv->plugin.policies == INV_OFF ||
	    kube_has_daemon(w->daemons, kube_is_enforcer) ||
	    (!own && !kube_has_daemon(w->daemons, kube_ignores_policies)))
		return 0;
	if (kube_name_policies(w->api, &names, err) < 0)
		return -1;
	if (names.len && !own)
		PROBLEM(&w->st->run->all, "policies-unenforced",
			"Flannel does not enforce these NetworkPolicies: %s\n"
			"check that they allow what your pods need, set networkPlugin.policies to "
			"true, as in {name: flannel, policies: true}, and run 'hactl apply'; or "
			"set it to false to allow all traffic",
			names.data);
	return names.len && own ? check_nodes(w, own, err) : 0;
}
