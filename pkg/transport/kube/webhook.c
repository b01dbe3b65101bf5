/* Admission webhooks that the API depends on, and the nodes that their pods run on. */
#include <string.h>

#include "kube/client.h"

#define CONFIGURATIONS "/apis/admissionregistration.k8s.io/v1/"
#define ADMISSION_MS 35000 /* the API server waits up to 30 s for a webhook */

/* Returns true if all ready pods of the service run on the node. */
static bool runs_only_on(const json_t *endpoints, const char *node)
{
	json_t *subset, *address;
	size_t i, j, n = 0;

	json_array_foreach(json_object_get(endpoints, "subsets"), i, subset)
		json_array_foreach(json_object_get(subset, "addresses"), j, address)
	{
		const char *on = json_string_value(json_object_get(address, "nodeName"));

		if (!on || strcmp(on, node))
			return false;
		n++;
	}
	return n;
}

static int check_webhook(struct kube *k, const json_t *hook, const char *node, struct strs *out,
			 struct err *err)
{
	const json_t *service = json_object_get(json_object_get(hook, "clientConfig"), "service");
	const char *policy = json_string_value(json_object_get(hook, "failurePolicy"));
	const char *name = json_string_value(json_object_get(hook, "name"));
	const char *space = json_string_value(json_object_get(service, "namespace"));
	const char *of = json_string_value(json_object_get(service, "name"));

	if (!name || !space || !of || (policy && !strcmp(policy, "Ignore")) || strs_has(out, name))
		return 0;

	auto_free char *spaces = kube_path("/api/v1/namespaces/", space),
		       *object = kube_path("/endpoints/", of), *path = NULL;

	path = buf_text("%s%s", spaces, object);
	auto_json json_t *endpoints = kube_get(k, path, err);

	if (endpoints && runs_only_on(endpoints, node))
		strs_add(out, name);
	return endpoints ? 0 : -1;
}

int kube_list_webhooks(struct kube *k, const char *node, struct strs *out, struct err *err)
{
	static const char *const kinds[] = { CONFIGURATIONS "validatingwebhookconfigurations",
					     CONFIGURATIONS "mutatingwebhookconfigurations" };

	for (size_t i = 0; i < 2; i++) {
		auto_json json_t *list = kube_get(k, kinds[i], err);
		json_t *configuration, *hook;
		size_t j, h;

		if (!list)
			return -1;
		json_array_foreach(json_object_get(list, "items"), j, configuration)
			json_array_foreach(json_object_get(configuration, "webhooks"), h,
					   hook) if (check_webhook(k, hook, node, out, err) <
						     0) return -1;
	}
	return 0;
}

/* A refusal does not count: a policy may accept other pods than this one. */
int kube_try_webhooks(struct kube *k, const char *space, int timeout_ms, struct buf *why,
		      struct err *err)
{
	static const char pod[] =
		"{\"metadata\":{\"generateName\":\"hactl-\","
		"\"labels\":{\"tier\":\"control-plane\"}},"
		"\"spec\":{\"containers\":[{\"name\":\"pause\",\"image\":\"pause\"}]}}";
	auto_free char *path = buf_text("/api/v1/namespaces/%s/pods?dryRun=All", space);
	const struct kube_request q = {
		.method = "POST",
		.path = path,
		.body = pod,
		.len = strlen(pod),
		.timeout_ms = timeout_ms ?: ADMISSION_MS,
	};
	auto_answer struct kube_answer a = { 0 };
	int tries;

	if (kube_send_patiently(k, &q, &a, &tries, err) < 0) /* its pod may just be starting */
		return -1;
	auto_json json_t *status = json_loadb(buf_str(&a.body), a.body.len, 0, NULL);
	const char *failure = strstr(kube_text(status, "message"), "failed calling webhook");

	if (failure)
		buf_printf(why, "%.300s", failure);
	return 0;
}
