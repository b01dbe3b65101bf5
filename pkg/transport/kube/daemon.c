#include "kube/daemon.h"

#include <string.h>

#include "base/pattern.h"

#define MAX_SETS 1000

static int keep(void *sets, const json_t *set, struct err *err)
{
	if (json_array_size(sets) == MAX_SETS)
		return err_set(err, ERR_REMOTE, "the cluster has over %d DaemonSets", MAX_SETS);
	json_object_del(json_find(set, "metadata"), "managedFields"); /* most of its size */
	return json_array_append(sets, (json_t *)set);
}

json_t *kube_list_daemons(struct kube *k, struct err *err)
{
	auto_json json_t *sets = MUST(json_array());

	return kube_each(k, "/apis/apps/v1/daemonsets?limit=100", keep, sets, err) < 0 ? NULL :
											 TAKE(sets);
}

bool kube_is_plugin(const json_t *set)
{
	const json_t *spec = json_find(set, "spec.template.spec"), *volume;

	JSON_EACH(volume, json_find(spec, "volumes"))
		if (pattern_matches("/etc/cni?(/net.d)?(/)",
				    json_find_text(volume, "hostPath.path"), 0))
			return json_is_true(json_find(spec, "hostNetwork"));
	return false;
}

bool kube_is_proxy(const json_t *set)
{
	return !strcmp(json_find_text(set, "metadata.namespace"), "kube-system") &&
	       !strcmp(json_find_text(set, "metadata.name"), "kube-proxy");
}

bool kube_has_daemon(const json_t *sets, bool (*test)(const json_t *set))
{
	const json_t *set;

	JSON_EACH(set, sets)
		if (test(set))
			return true;
	return false;
}

static json_int_t number(const json_t *set, const char *path)
{
	return json_integer_value(json_find(set, path));
}

bool kube_is_rolled_out(const json_t *set)
{
	return !strcmp(json_find_text(set, "spec.updateStrategy.type"), "OnDelete") ||
	       (number(set, "status.observedGeneration") >= number(set, "metadata.generation") &&
		number(set, "status.updatedNumberScheduled") >=
			number(set, "status.desiredNumberScheduled") &&
		!number(set, "status.numberUnavailable"));
}

bool kube_surges(const json_t *set)
{
	const char *path = "spec.updateStrategy.rollingUpdate.maxSurge"; /* a number, or "10%" */

	return number(set, path) || strpbrk(json_find_text(set, path), "123456789");
}

/* Returns NULL for one that has only expressions. The caller frees it. */
static char *selector_of(const json_t *workload)
{
	struct buf text = BUF_INIT;
	const char *key;
	json_t *value;

	json_object_foreach(json_find(workload, "spec.selector.matchLabels"), key, value)
		buf_printf(&text, "%s%s=%s", text.len ? "," : "", key,
			   json_string_value(value) ?: "");
	return text.data;
}

int kube_each_pod(struct kube *k, const json_t *workload, const char *node,
		  int (*visit)(void *ctx, const json_t *pod, struct err *err), void *ctx,
		  struct err *err)
{
	auto_free char *selector = selector_of(workload);

	if (!selector)
		return 0;
	auto_free char *space = kube_path("/api/v1/namespaces/",
					  json_find_text(workload, "metadata.namespace")),
		       *labels = kube_path("labelSelector=", selector),
		       *where = kube_path(node ? "&fieldSelector=spec.nodeName%3D" : "",
					  node ?: ""),
		       *path = buf_text("%s/pods?limit=100&%s%s", space, labels, where);

	return kube_each(k, path, visit, ctx, err);
}

static int append(void *pods, const json_t *pod, struct err *)
{
	json_object_del(json_find(pod, "metadata"), "managedFields");
	return json_array_append(pods, (json_t *)pod);
}

json_t *kube_list_own_pods(struct kube *k, const json_t *workload, const char *node,
			   struct err *err)
{
	auto_json json_t *pods = MUST(json_array());

	return kube_each_pod(k, workload, node, append, pods, err) < 0 ? nullptr : TAKE(pods);
}

int kube_delete_own_pod(struct kube *k, const json_t *pod, struct err *err)
{
	auto_free char *space = kube_path("/api/v1/namespaces/",
					  json_find_text(pod, "metadata.namespace")),
		       *pods = buf_text("%s/pods/", space),
		       *path = kube_path(pods, json_find_text(pod, "metadata.name"));

	return kube_delete(k, path, err);
}
