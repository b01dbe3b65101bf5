#include "cluster/crash.h"

#include <string.h>

#include "kube/object.h"

#define EVERY_MS 3000
#define PER_NODE_MS 100 /* all nodes wait at once, and share one connection */

void cluster_crash_release(struct cluster_crash *c)
{
	free(c->text);
}

static bool is_infrastructure(const json_t *pod)
{
	return !strcmp(json_find_text(pod, "metadata.namespace"), "kube-system") ||
	       json_is_true(json_find(pod, "spec.hostNetwork"));
}

static void read_pod(struct kube *api, const json_t *pod, struct cluster_crash *c)
{
	bool counts = !c->text && is_infrastructure(pod) &&
		      strcmp(json_find_text(pod, "status.phase"), "Succeeded") != 0;
	auto_free char *fault = counts ? kube_pod_fault(api, pod, 1) : NULL;

	if (!strcmp(json_find_text(pod, "metadata.labels.k8s-app"), "kube-proxy"))
		c->lacks_proxy = false;
	if (fault)
		c->text = buf_text("pod %s/%s: %s", json_find_text(pod, "metadata.namespace"),
				   json_find_text(pod, "metadata.name"), fault);
}

static void read_pods(const struct node *n, struct cluster_crash *c)
{
	auto_free char *path =
		kube_path("/api/v1/pods?resourceVersion=0&fieldSelector=spec.nodeName%3D", n->name);
	auto_err struct err ignored = ERR_INIT;
	auto_json json_t *list = kube_get(n->run->now->api, path, &ignored);
	const json_t *pod;

	free(TAKE(c->text));
	c->lacks_proxy = json_object_get(list, "items");
	JSON_EACH(pod, json_object_get(list, "items"))
		read_pod(n->run->now->api, pod, c);
}

void cluster_watch_pods(const struct node *n, struct cluster_crash *c)
{
	if (clock_ms() < c->next_ms)
		return;
	read_pods(n, c);
	c->next_ms = clock_ms() + EVERY_MS + PER_NODE_MS * (int64_t)n->run->n;
	if (c->text && !c->warned)
		run_warn(n, "%s", c->text);
	c->warned |= c->text != NULL;
}
