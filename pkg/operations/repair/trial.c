/*
 * Finds out whether a DaemonSet's pod would come back. A copy of it goes the same way, through the
 * admission, the scheduler, the volumes, the registry and the runtime. It runs nothing, because its
 * command does not exist: the error that names the command is the proof.
 */
#include <string.h>

#include "base/pattern.h"
#include "kube/object.h"
#include "proof/proof.h"
#include "repair/parts.h"
#include "verify/pod.h"

#define NAME "hactl-trial"
#define COMMAND "/hactl-runs-nothing"
#define START_MS 60000
#define LIFE_S 600 /* in case hactl is killed */

static json_t *copy_fields(const json_t *from, const char *pattern)
{
	json_t *copy = MUST(json_object()), *value;
	const char *key;

	json_object_foreach((json_t *)from, key, value) if (pattern_matches(pattern, key, 0))
		json_object_set(copy, key, value);
	return copy;
}

static void add_containers(json_t *all, const json_t *list)
{
	const json_t *c;

	JSON_EACH(c, list) {
		json_t *copy = copy_fields(
			c,
			"@(name|image|imagePullPolicy|env|envFrom|volumeMounts|securityContext)");

		json_object_set_new(copy, "command", json_pack("[s]", COMMAND));
		json_array_append_new(all, copy);
	}
}

/* Without requests and a priority, it displaces no other pod. */
static json_t *describe(const json_t *spec, const char *node)
{
	json_t *copy = copy_fields(spec, "@(host@(Network|PID|IPC)|imagePullSecrets|volumes|"
					 "serviceAccountName|securityContext|runtimeClassName)"),
	       *containers = MUST(json_array());

	add_containers(containers, json_find(spec, "initContainers"));
	add_containers(containers, json_find(spec, "containers"));
	json_object_update_new(
		copy,
		json_pack("{s:o, s:s, s:i, s:[{s:s}], s:{s:{s:{s:[{s:[{s:s, s:s, s:[s]}]}]}}}}",
			  "containers", containers, "restartPolicy", "Never",
			  "activeDeadlineSeconds", LIFE_S, "tolerations", "operator", "Exists",
			  "affinity", "nodeAffinity",
			  "requiredDuringSchedulingIgnoredDuringExecution", "nodeSelectorTerms",
			  "matchFields", "key", "metadata.name", "operator", "In", "values", node));
	return json_pack("{s:{s:s, s:{s:s}}, s:o}", "metadata", "name", NAME, "labels", NAME, "yes",
			 "spec", copy);
}

static bool has_been_placed(const json_t *pod)
{
	return kube_condition(pod, "PodScheduled");
}

static bool has_started(const json_t *pod)
{
	const json_t *all = json_find(pod, "status.containerStatuses"), *c;

	JSON_EACH(c, all)
		if (!strstr(json_find_text(c, "state.terminated.message"), COMMAND) &&
		    !strstr(json_find_text(c, "state.waiting.message"), COMMAND))
			return false;
	return json_array_size(all);
}

static int explain(struct kube *k, const json_t *pod, struct err *err)
{
	if (!has_been_placed(pod))
		return err_set(err, ERR_UNHEALTHY, "kube-scheduler does not look at a new pod");
	auto_json json_t *event = kube_last_event(k, pod, err);

	return !event ? -1 :
			err_set(err, ERR_UNHEALTHY, "a copy of it does not start: %.600s",
				json_is_true(json_find(event, "fails")) ?
					kube_text(event, "message") :
					"the kubelet reports no reason");
}

static int await(const struct run *r, const char *pods, bool (*passes)(const json_t *pod),
		 struct err *err)
{
	auto_free char *path = buf_text("%s/" NAME, pods);
	struct clock_poll poll = run_poll(r, START_MS, 500);

	for (;;) {
		auto_json json_t *pod = kube_get(r->now->api, path, err);

		if (!pod || passes(pod))
			return pod ? 0 : -1;
		if (!run_pause(r, &poll))
			return explain(r->now->api, pod, err);
	}
}

/* Frees the pod. */
static int try_pod(const struct run *r, const char *space, json_t *pod,
		   bool (*passes)(const json_t *pod), struct err *err)
{
	auto_free char *base = kube_path("/api/v1/namespaces/", space),
		       *pods = buf_text("%s/pods", base);
	auto_err struct err ignored = ERR_INIT; /* the pod ends by itself */
	struct kube *k = r->now->api;

	(void)!verify_delete_each(k, pods, NAME, &ignored);
	auto_json json_t *made = verify_post(k, pods, pod, err);
	int rc = made ? await(r, pods, passes, err) : -1;

	(void)!verify_delete_each(k, pods, NAME, &ignored);
	return rc;
}

int repair_try_scheduler(struct run *r, struct err *err)
{
	auto_json json_t *spec = json_pack("{s:[{s:s, s:s}]}", "containers", "name", "none",
					   "image", "none");

	return try_pod(r, "kube-system", describe(spec, NAME), has_been_placed, err);
}

int repair_try_copy(const struct node *n, const json_t *set, struct err *err)
{
	if (proof_daemon_sets(n->run, err) < 0)
		return -1;
	return try_pod(n->run, json_find_text(set, "metadata.namespace"),
		       describe(json_find(set, "spec.template.spec"), n->name), has_started, err);
}
