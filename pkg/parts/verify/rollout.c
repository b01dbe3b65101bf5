/* A test with pods proves nothing while the earlier pods of the network still do the work. */
#include <string.h>

#include "base/pattern.h"
#include "cluster/live.h"
#include "kube/daemon.h"
#include "verify/parts.h"

#define STALL_MS 20000 /* after which a rollout may be waiting for a node that is down */

/* DaemonSets or Deployments. */
struct rollout {
	json_t *(*list)(struct kube *k, struct err *err);
	bool (*counts)(const json_t *set);
	const char *name; /* NULL: the object's */
	const char *advice;
};

static int number(const json_t *set, const char *path)
{
	return (int)json_integer_value(json_find(set, path));
}

static int note_fault(void *all, const json_t *pod, struct err *)
{
	struct run *r = ((struct node *)all)->run;
	const struct node *n = run_node(r, json_find_text(pod, "spec.nodeName"));
	auto_free char *fault = kube_is_true(pod, "Ready") ? NULL :
							     kube_pod_fault(r->now->api, pod, 1);

	if (fault)
		run_saw("%s: %s", n ? n->name : "a node", fault);
	return 0;
}

static bool waits_for_dead(struct run *r, const json_t *set)
{
	auto_err struct err ignored = ERR_INIT;
	auto_json json_t *down = live_list_down(r, &ignored);

	return json_object_size(down) &&
	       number(set, "status.numberUnavailable") +
			       number(set, "status.unavailableReplicas") <=
		       (int)json_object_size(down);
}

static int count_new(const json_t *set)
{
	return number(set, "status.updatedNumberScheduled") + number(set, "status.updatedReplicas");
}

static int count_wanted(const json_t *set)
{
	return number(set, "status.desiredNumberScheduled") + number(set, "spec.replicas");
}

static bool is_complete(const json_t *set)
{
	return kube_is_rolled_out(set) &&
	       number(set, "status.updatedReplicas") >= number(set, "spec.replicas") &&
	       !number(set, "status.unavailableReplicas");
}

static const json_t *find_rolling(const struct rollout *kind, const json_t *sets)
{
	const json_t *set;

	JSON_EACH(set, sets)
		if (kind->counts(set) && !is_complete(set))
			return set;
	return NULL;
}

/* Its controller replaces the next pod once the last is ready. Each gets timeouts.ready. */
static int look_rollout(struct node *all, struct err *err)
{
	const struct rollout *kind = all->ctx;
	struct run *r = all->run;
	struct clock_poll poll = {};
	int64_t moved_ms = 0;
	int updated = -1;
	char name[64] = "";

	do {
		auto_json json_t *sets = kind->list(r->now->api, err);
		const json_t *set = find_rolling(kind, sets);

		if (!set)
			return sets ? 0 : -1;
		if (!kind->name && strcmp(name, json_find_text(set, "metadata.name")))
			updated = -1;
		snprintf(name, sizeof(name), "%s",
			 kind->name ?: json_find_text(set, "metadata.name"));
		if (count_new(set) != updated) {
			updated = count_new(set);
			poll = run_poll(r, r->inv->timeouts.ready_ms, 1000);
			moved_ms = clock_ms();
		}
		run_saw("%d of %d pods are new", updated, count_wanted(set));
		if (clock_ms() < moved_ms + STALL_MS)
			continue;
		if (waits_for_dead(r, set)) {
			if (updated < count_wanted(set))
				run_warn(all,
					 "%s's other pods restart only once all nodes are Ready",
					 name);
			return 0;
		}
		if (kube_each_pod(r->now->api, set, NULL, note_fault, all, err) < 0)
			return -1;
	} while (run_pause(r, &poll));
	return err_set(err, ERR_UNHEALTHY, "%s's rollout has stopped after %d pods; %s", name,
		       updated, kind->advice);
}

int verify_await_plugin(struct node *all, struct err *err)
{
	static const struct step step = { .name = "network-plugin-rollout",
					  .doing = "waiting for the network plugin's new pods",
					  .check = look_rollout };

	return run_step_with(all, &step,
			     &(struct rollout){ kube_list_daemons, kube_is_plugin,
						"the network plugin", "correct its settings" },
			     err);
}

static json_t *list_addons(struct kube *k, struct err *err)
{
	auto_json json_t *
		sets = kube_list_daemons(k, err),
	       *dns = sets ? kube_get(k, "/apis/apps/v1/namespaces/kube-system/deployments/coredns",
				      err) :
			     NULL;

	return dns && !json_array_append(sets, dns) ? TAKE(sets) : NULL;
}

static bool is_addon(const json_t *set)
{
	return !strcmp(json_find_text(set, "metadata.namespace"), "kube-system") &&
	       pattern_matches("@(kube-proxy|coredns|hactl-coredns)",
			       json_find_text(set, "metadata.name"), 0);
}

int verify_await_addons(struct node *all, struct err *err)
{
	static const struct step step = { .name = "addons-rollout",
					  .doing = "waiting for the new kube-proxy and CoreDNS",
					  .check = look_rollout };

	return run_step_with(all, &step,
			     &(struct rollout){
				     list_addons, is_addon, nullptr,
				     "check 'hactl status', and run the same command again" },
			     err);
}
