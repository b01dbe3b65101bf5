/* Counts the pods of a DaemonSet, because its status is only as new as its controller's work. */
#include <string.h>

#include "base/pattern.h"
#include "cluster/live.h"
#include "status/work.h"

#define PLACING_S 60

struct count {
	int wanted, made, placed;
	int excused;         /* nodes without a pod that could not run one */
	struct strs without; /* the others */
};

static void release_count(struct count *c)
{
	strs_release(&c->without);
}

static void count_pods(const struct status_work *w, const json_t *set, const json_t *pods,
		       struct count *c)
{
	const struct kube_nodes *members = &w->st->run->now->members;
	auto_json json_t *nodes = json_object();
	const json_t *pod;

	c->wanted = (int)json_integer_value(json_find(set, "status.desiredNumberScheduled"));
	c->made = (int)json_array_size(pods);
	JSON_EACH(pod, pods) {
		const char *node = json_find_text(pod, "spec.nodeName");

		if (pattern_matches("@(Failed|Succeeded)", json_find_text(pod, "status.phase"), 0))
			continue;
		if (*node)
			json_object_set_new(nodes, node, json_true());
		else
			c->placed += status_age(w, pod, "PodScheduled") < PLACING_S;
	}
	c->placed += (int)json_object_size(nodes);
	for (const struct kube_node *k = members->v; k < members->v + members->n; k++) {
		const struct node *n = run_node(w->st->run, k->name);

		if (json_object_get(nodes, k->name))
			continue;
		if (n ? status_is_up(n->status) && !live_is_starting(n) :
			!kube_why_unready(w->st->unready, k->name))
			strs_add(&c->without, k->name);
		else
			c->excused++;
	}
}

static bool lacks_pods(const struct count *c)
{
	return c->without.n && c->placed + c->excused < c->wanted;
}

static void report(const struct status_work *w, const json_t *set, const struct count *c)
{
	bool is_for_all = c->wanted == (int)w->st->run->now->members.n;
	auto_free char *names = strs_join(&c->without, ", ");

	PROBLEM(&w->st->run->all, "network-pods-missing",
		"the DaemonSet %.63s/%.253s has %d of its %d pods%s%.400s\n"
		"check it and its pending pods with 'kubectl describe'",
		json_find_text(set, "metadata.namespace"), json_find_text(set, "metadata.name"),
		c->placed, c->wanted, is_for_all ? "; none is on " : "", is_for_all ? names : "");
}

/* In a rollout, a node has no pod for a moment. */
int status_count_pods(struct status_work *w, const json_t *set, const json_t *pods, struct err *err)
{
	AUTO(release_count) struct count first = {}, c = {};

	count_pods(w, set, pods, &first);
	if (!lacks_pods(&first) || !json_find(set, "spec.selector.matchLabels") ||
	    json_find(set, "metadata.deletionTimestamp"))
		return 0;
	auto_json json_t *now = status_read_again(w, "daemonsets", set, err),
			 *again = now ? kube_list_own_pods(w->api, now, nullptr, err) : nullptr;

	if (!again)
		return -1;
	count_pods(w, now, again, &c);
	if (!lacks_pods(&c))
		return 0;
	report(w, now, &c);
	if (c.made + c.excused >=
	    json_integer_value(json_find(now, "status.currentNumberScheduled")))
		return 0;
	return status_report_idle(w, "DaemonSet", now, err);
}
