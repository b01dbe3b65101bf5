/* The cluster's DNS, which kubeadm installs. */
#include <string.h>

#include "kube/client.h"

/* kubeadm, app/phases/addons/dns/manifests.go: the same since 1.13. Newer templates also have an
 * affinity. */
static void compare_resources(const json_t *container, struct strs *out)
{
	static const char *const known[][3] = {
		{ "limits", "cpu", "" },
		{ "limits", "memory", "170Mi" },
		{ "requests", "cpu", "100m" },
		{ "requests", "memory", "70Mi" },
	};

	for (size_t i = 0; i < sizeof(known) / sizeof(*known); i++) {
		const char *value = kube_text(
			json_object_get(json_object_get(container, "resources"), known[i][0]),
			known[i][1]);

		if (strcmp(value, known[i][2]))
			strs_printf(out, "resources.%s.%s: %s", known[i][0], known[i][1],
				    *value ? value : "none");
	}
}

static void compare_tolerations(const json_t *pod, struct strs *out)
{
	const json_t *toleration;
	size_t i;

	json_array_foreach(json_object_get(pod, "tolerations"), i, toleration)
	{
		const char *key = kube_text(toleration, "key");

		if (strcmp(key, "CriticalAddonsOnly") &&
		    strncmp(key, "node-role.kubernetes.io/", 24))
			strs_printf(out, "a toleration of %s", *key ? key : "everything");
	}
}

int kube_dns_edits(struct kube *k, struct strs *out, struct err *err)
{
	auto_json json_t *list = kube_get(k,
					  "/apis/apps/v1/namespaces/kube-system/"
					  "deployments?fieldSelector=metadata.name%3Dcoredns",
					  err);
	const json_t *pod = json_object_get(
		json_object_get(json_object_get(json_array_get(json_object_get(list, "items"), 0),
						"spec"),
				"template"),
		"spec");
	const json_t *containers = json_object_get(pod, "containers");

	if (!list)
		return -1;
	if (!pod)
		return 0;
	compare_resources(json_array_get(containers, 0), out);
	compare_tolerations(pod, out);
	if (json_object_get(pod, "topologySpreadConstraints"))
		strs_add(out, "topologySpreadConstraints");
	if (json_array_size(containers) > 1)
		strs_add(out, "a second container");
	return 0;
}
