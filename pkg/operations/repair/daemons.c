/* Restarts a node's pod of the network plugin or of kube-proxy, if another would take its place. */
#include <string.h>
#include <time.h>

#include "repair/parts.h"

#define RETURN_MS 120000
/* Without a probe, a pod is ready until it gives up on the API, which takes a plugin 30 s. */
#define PLUGIN_STAYS_MS 35000
#define PROXY_STAYS_MS 5000

typedef bool chooser(const json_t *set);
/* pod is the DaemonSet's on the node. */
typedef int pod_work(struct node *n, const json_t *set, const json_t *pod, struct err *err);

/* Returns an empty object if it has none. DaemonSets may share a selector. The caller frees it. */
static json_t *find_pod(const struct node *n, const json_t *set, struct err *err)
{
	auto_json json_t *pods = kube_list_own_pods(n->run->now->api, set, n->name, err);
	json_t *pod;

	JSON_EACH(pod, pods)
		if (!strcmp(kube_text(json_array_get(json_find(pod, "metadata.ownerReferences"), 0),
				      "uid"),
			    json_find_text(set, "metadata.uid")) &&
		    !json_find(pod, "metadata.deletionTimestamp"))
			return json_incref(pod);
	return pods ? json_object() : nullptr;
}

static bool works(const json_t *pod)
{
	return kube_is_true(pod, "Ready") && !kube_pod_flaps(pod);
}

/* Returns [DaemonSet, pod] for each. Of several plugins, those that fail clear the others. */
static json_t *choose_pods(const struct node *n, chooser *chooses, struct err *err)
{
	auto_json json_t *sets = kube_list_daemons(n->run->now->api, err), *all = json_array(),
			 *failing = json_array();
	json_t *set;

	if (!kube_has_daemon(sets, chooses))
		chooses = kube_is_plugin; /* which can replace kube-proxy */
	JSON_EACH(set, sets) {
		auto_json json_t *pod = chooses(set) ? find_pod(n, set, err) : json_object();

		if (!pod)
			return nullptr;
		if (json_object_size(pod))
			json_array_append_new(works(pod) ? all : failing,
					      json_pack("[OO]", set, pod));
	}
	return !sets ? nullptr : json_array_size(failing) ? TAKE(failing) : TAKE(all);
}

static int each_pod(struct node *n, pod_work *work, struct err *err)
{
	auto_json json_t *chosen = choose_pods(n, *(chooser **)n->ctx, err);
	const json_t *pair;

	JSON_EACH(pair, chosen)
		if (work(n, json_array_get(pair, 0), json_array_get(pair, 1), err) < 0)
			return err_wrap(err, "cannot restart its pod of %.253s",
					json_find_text(json_array_get(pair, 0), "metadata.name"));
	if (chosen && !json_array_size(chosen))
		return err_set(err, ERR_UNHEALTHY, "has no network pod to restart");
	return chosen ? 0 : -1;
}

/* ---- before ---- */

/* Returns since when the pod has been ready without a restart, or 0. */
static int64_t ready_since(const json_t *pod)
{
	const json_t *first = json_array_get(json_find(pod, "status.containerStatuses"), 0);

	return works(pod) ? kube_time(json_find_text(first, "state.running.startedAt")) : 0;
}

/* Sets *changed to the last change of a ConfigMap that its pods mount. */
static int find_change(struct kube *k, const json_t *set, int64_t *changed, struct err *err)
{
	auto_free char *space = kube_path("/api/v1/namespaces/",
					  json_find_text(set, "metadata.namespace")),
		       *maps = buf_text("%s/configmaps/", space);
	const json_t *volume;

	JSON_EACH(volume, json_find(set, "spec.template.spec.volumes")) {
		auto_free char *path = kube_path(maps, json_find_text(volume, "configMap.name"));
		auto_json json_t *map = json_find(volume, "configMap") ? kube_get(k, path, err) :
									 json_object();

		if (!map)
			return -1;
		if (kube_last_change(map) > *changed &&
		    kube_last_change(map) < time(nullptr) + 3600) /* or the clock was set back */
			*changed = kube_last_change(map);
	}
	return 0;
}

/* A new pod reads the ConfigMap as it is now. */
static int check_settings(struct kube *k, const json_t *set, struct err *err)
{
	auto_json json_t *pods = kube_list_own_pods(k, set, nullptr, err);
	int64_t changed = 0;
	const json_t *pod;

	if (!pods || find_change(k, set, &changed, err) < 0)
		return -1;
	JSON_EACH(pod, pods)
		if (ready_since(pod) >= changed)
			return 0;
	return !changed ? 0 :
			  err_set(err, ERR_UNHEALTHY,
				  "no pod has started since its ConfigMap was changed; check that, "
				  "then run 'kubectl -n %.63s rollout restart daemonset %.253s'",
				  json_find_text(set, "metadata.namespace"),
				  json_find_text(set, "metadata.name"));
}

static json_int_t number(const json_t *set, const char *path)
{
	return json_integer_value(json_find(set, path));
}

static bool needs_service(const json_t *set)
{
	auto_free char *text = json_dumps(json_find(set, "spec.template"), JSON_COMPACT);

	return kube_is_plugin(set) && !strstr(text ?: "", "\"KUBERNETES_SERVICE_HOST\"");
}

/* The copy runs no program, so it does not show whether that would work. */
static int check_successor(const struct node *n, const json_t *set, const json_t *pod,
			   struct err *err)
{
	const json_t *first = json_array_get(json_find(pod, "status.containerStatuses"), 0);
	auto_free char *account = buf_text("%s/%s", json_find_text(set, "metadata.namespace"),
					   json_find_text(set,
							  "spec.template.spec.serviceAccountName"));

	if (strs_has(&n->status->all->forbidden, account))
		return err_set(err, ERR_UNHEALTHY, "its ServiceAccount has no rights");
	if (n->status->lacks_services && needs_service(set))
		return err_set(err, ERR_UNHEALTHY, "a new one would need the Service kubernetes");
	if (works(pod) && (number(set, "status.numberUnavailable") ||
			   number(set, "status.updatedNumberScheduled") <
				   number(set, "status.currentNumberScheduled")))
		return err_set(err, ERR_UNHEALTHY,
			       "it is ready, and others fail or have another template");
	if (!works(pod) && (!json_find(first, "state.running") || kube_pod_flaps(pod)))
		return 0;
	return check_settings(n->run->now->api, set, err);
}

static int try_copy(void *ctx, struct err *err)
{
	const void *const *pair = ctx;

	return repair_try_copy(pair[0], pair[1], err);
}

static int check_pod(struct node *n, const json_t *set, const json_t *pod, struct err *err)
{
	if (check_successor(n, set, pod, err) < 0)
		return -1;
	return run_live_with(n->run, try_copy, (const void *[]){ n, set }, err);
}

static int look_return(struct node *n, struct err *err)
{
	return each_pod(n, check_pod, err);
}

static int check_return(struct node *n, chooser *chooses, struct err *err)
{
	static const struct step step = { .name = "network-check",
					  .doing = "checking that its network pod can start again",
					  .check = look_return };

	return run_step_with(n, &step, &chooses, err);
}

int repair_check_plugin(struct node *n, struct err *err)
{
	return check_return(n, kube_is_plugin, err);
}

int repair_check_proxy(struct node *n, struct err *err)
{
	return check_return(n, kube_is_proxy, err);
}

/* ---- the restart ---- */

/* old may be NULL. */
static int await_successor(struct node *n, const json_t *set, const json_t *old, struct err *err)
{
	struct clock_poll poll = run_poll(n->run, RETURN_MS, 1000);
	int stays_ms = kube_is_plugin(set) ? PLUGIN_STAYS_MS : PROXY_STAYS_MS;
	auto_free char *fault = nullptr;
	int64_t ready_ms = 0;

	do {
		auto_json json_t *pod = find_pod(n, set, err);

		if (!pod)
			return -1;
		if (json_equal(json_find(pod, "metadata.uid"), json_find(old, "metadata.uid")))
			continue;
		ready_ms = !kube_is_true(pod, "Ready") ? 0 : ready_ms ?: clock_ms();
		fault = kube_pod_fault(n->run->now->api, pod, 0);
		if (ready_ms && !fault && clock_ms() >= ready_ms + stays_ms)
			return 0;
	} while (!fault && run_pause(n->run, &poll));
	return err_set(err, ERR_UNHEALTHY, "%s", fault ?: "no new one has become ready");
}

static int look_plugin(struct node *n, struct err *err)
{
	auto_json json_t *sets = kube_list_daemons(n->run->now->api, err);
	const json_t *set;

	JSON_EACH(set, sets)
		if (kube_is_plugin(set) && number(set, "status.desiredNumberScheduled"))
			return await_successor(n, set, nullptr, err);
	return sets ? 0 : -1;
}

int repair_await_plugin(struct node *n, struct err *err)
{
	static const struct step step = { .name = "network-ready",
					  .doing = "waiting for its network plugin",
					  .check = look_plugin,
					  .live = true };

	return run_step(n, &step, err);
}

static int replace_pod(struct node *n, const json_t *set, const json_t *pod, struct err *err)
{
	return kube_delete_own_pod(n->run->now->api, pod, err) < 0 ?
		       -1 :
		       await_successor(n, set, pod, err);
}

static int replace_pods(struct node *n, struct err *err)
{
	return each_pod(n, replace_pod, err);
}

int repair_restart_plugin(struct node *n, struct err *err)
{
	static const struct step step = { .name = "network-restart",
					  .doing = "restarting its network plugin",
					  .action = "restart its pod of the network plugin",
					  .done = "restarted its pod of the network plugin",
					  .apply = replace_pods };

	return run_step_with(n, &step, &(chooser *){ kube_is_plugin }, err);
}

int repair_restart_proxy(struct node *n, struct err *err)
{
	static const struct step step = { .name = "network-restart",
					  .doing = "restarting its proxy of Services",
					  .action = "restart its proxy of Services",
					  .done = "restarted its proxy of Services",
					  .apply = replace_pods };

	return run_step_with(n, &step, &(chooser *){ kube_is_proxy }, err);
}
