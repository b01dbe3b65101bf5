/* What a node's kubelet does for its pods. */
#include <ctype.h>

#include "kube/object.h"
#include "plane/settings.h"
#include "proof/parts.h"

/* The caller frees it. */
static json_t *get_of_node(struct proof_ask *a, const char *below, struct err *err)
{
	auto_free char *node = kube_path("/api/v1/nodes/", a->subject->node->name),
		       *path = buf_text("%s%s", node, below);

	return proof_get(a, path, err);
}

static int read_pods(struct proof_ask *a, struct err *err)
{
	auto_free char *path =
		kube_path("/api/v1/pods?resourceVersion=0&fieldSelector=spec.nodeName%3D",
			  a->subject->node->name);

	if (!a->pods)
		a->pods = proof_get(a, path, err);
	return a->pods ? 0 : -1;
}

#define EACH_POD(pod, a) JSON_EACH(pod, json_object_get((a)->pods, "items"))

static bool is_in_phase(const json_t *pod, const char *phase)
{
	return !strcmp(json_find_text(pod, "status.phase"), phase) &&
	       !json_find(pod, "metadata.deletionTimestamp");
}

int proof_ready(struct proof_ask *a, struct err *err)
{
	auto_json json_t *node = get_of_node(a, "", err);
	const json_t *c;

	JSON_EACH(c, json_find(node, "status.conditions")) {
		const char *type = kube_text(c, "type");
		bool is_true = !strcmp(kube_text(c, "status"), "True"),
		     is_ready = !strcmp(type, "Ready");

		if (is_ready ? !is_true : is_true && plane_matches(type, "*Pressure"))
			return err_set(err, is_ready ? ERR_FAILED : ERR_UNHEALTHY, "%s is %s: %s",
				       type, kube_text(c, "status"), kube_text(c, "message"));
		if (is_ready && !a->is_baseline &&
		    strcmp(kube_text(c, "lastHeartbeatTime"), a->subject->node->started) < 0)
			return err_set(err, ERR_FAILED,
				       "its kubelet has not reported since it started");
	}
	return node ? 0 : -1;
}

/* A pod may have lost its log, or there may be none. The kubelet's list of pods takes the same way.
 */
int proof_logs(struct proof_ask *a, struct err *err)
{
	auto_json json_t *answer = NULL;
	const json_t *pod;

	if (read_pods(a, err) < 0)
		return -1;
	EACH_POD(pod, a)
	{
		const json_t *c = json_array_get(json_find(pod, "status.containerStatuses"), 0);
		auto_free char *path = NULL;

		/* the API lists a static pod's earlier container for a while */
		if (!is_in_phase(pod, "Running") || !json_find(c, "state.running") ||
		    json_object_get(json_find(pod, "metadata.annotations"),
				    "kubernetes.io/config.mirror"))
			continue;
		path = buf_text("/api/v1/namespaces/%s/pods/%s/log?limitBytes=1&container=%s",
				json_find_text(pod, "metadata.namespace"),
				json_find_text(pod, "metadata.name"), kube_text(c, "name"));
		if (proof_try(a, path, err) == 0)
			return 0;
		err_clear(err);
		break;
	}
	answer = get_of_node(a, "/proxy/runningpods/", err);
	return answer ? 0 : -1;
}

/* ---- settings ---- */

static int read_configz(struct proof_ask *a, json_t *settings, struct err *err)
{
	auto_json json_t *answer = get_of_node(a, "/proxy/configz", err);
	json_t *config = json_object_get(answer, "kubeletconfig");
	auto_buf struct buf text = BUF_INIT;

	if (!answer)
		return -1;
	if (!json_is_object(config))
		return err_set(err, ERR_FAILED, "the answer has no kubeletconfig");
	json_object_set_new(config, "kind", json_string(plane_doc_kind(PLANE_KUBELET)));
	yaml_from_json(config, &text);
	return plane_read_doc(settings, PLANE_KUBELET, "/configz", &text, err);
}

/* /configz fills in defaults, masks lists of headers, and has some durations as numbers. */
static bool is_comparable(const json_t *shown, const json_t *wanted)
{
	if (json_is_boolean(wanted))
		return true;
	if (json_is_array(wanted) ||
	    (json_is_string(wanted) && plane_matches(json_string_value(wanted), "?(0|0s)")))
		return false;
	return !shown || json_typeof(shown) == json_typeof(wanted);
}

/* A kubelet shows some values in another form, so one that has changed counts as taken. */
int proof_kubelet_settings(struct proof_ask *a, struct err *err)
{
	auto_json json_t *now = json_object();
	const json_t *before;
	const char *key;

	if (read_configz(a, now, err) < 0)
		return -1;
	before = proof_note(a, "configz", now);
	PLANE_EACH(key, a->kubelet) {
		auto_free char *text = plane_describe(now, a->kubelet, key);

		if (!plane_agree(now, a->kubelet, key) && plane_agree(now, before, key) &&
		    is_comparable(json_object_get(now, key), json_object_get(a->kubelet, key)))
			return err_set(err, ERR_UNHEALTHY,
				       "%s, so an option or another file may override it", text);
	}
	return 0;
}

/* ---- pods ---- */

static bool is_own_fault(const json_t *pod)
{
	return plane_matches(json_find_text(pod, "status.reason"),
			     "@(DeadlineExceeded|Preempting)") ||
	       plane_matches(json_find_text(pod, "status.message"), "*exceed@(s|ed) *limit*");
}

/* Only a pod that its kubelet has rejected or evicted has a reason. */
int proof_pods(struct proof_ask *a, struct err *err)
{
	auto_json json_t *failed = json_object();
	const json_t *before = proof_note(a, "failed", failed), *pod;

	if (read_pods(a, err) < 0)
		return -1;
	EACH_POD(pod, a)
	{
		const char *uid = json_find_text(pod, "metadata.uid");

		if (!is_in_phase(pod, "Failed") || !json_find(pod, "status.reason") ||
		    is_own_fault(pod))
			continue;
		json_object_set_new(failed, uid, json_true());
		if (before && !json_object_get(before, uid))
			return err_set(err, ERR_UNHEALTHY, "%s/%s: %s",
				       json_find_text(pod, "metadata.namespace"),
				       json_find_text(pod, "metadata.name"),
				       json_find_text(pod, "status.message"));
	}
	return 0;
}

static double sum_requests(const struct proof_ask *a, const char *resource)
{
	const json_t *pod, *c;
	double sum = 0;

	EACH_POD(pod, a)
	{
		if (!is_in_phase(pod, "Running"))
			continue;
		sum += strcmp(resource, "pods") ? 0 : kube_quantity("1");
		JSON_EACH(c, json_find(pod, "spec.containers"))
			sum += kube_quantity(
				kube_text(json_find(c, "resources.requests"), resource));
	}
	return sum;
}

/* A kubelet keeps pods that no longer fit, but would reject them after a reboot. */
int proof_room(struct proof_ask *a, struct err *err)
{
	static const char *const resources[] = { "pods", "cpu", "memory", "ephemeral-storage" };
	auto_json json_t *node = get_of_node(a, "", err);

	if (!node || read_pods(a, err) < 0)
		return -1;
	for (size_t i = 0; i < countof(resources); i++) {
		const char *has = kube_text(json_find(node, "status.allocatable"), resources[i]);
		double needs = sum_requests(a, resources[i]);

		if (*has && needs > kube_quantity(has))
			return err_set(err, ERR_UNHEALTHY,
				       "they request %s %.15g, and it offers %s", resources[i],
				       needs / 1000, has);
	}
	return 0;
}
