/* The webhooks and aggregated APIs that a guest's API servers cannot reach from the hosts. */
#include <string.h>

#include "kube/client.h"
#include "status/look.h"

#define ADMISSION "/apis/admissionregistration.k8s.io/v1/"
#define MAX_SERVICES 100
#define REACH_MS 5000

/* The tenant writes the answers, so their number and time are limited. */
struct search {
	struct status *st;
	struct kube *api;
	int64_t deadline_ms;
	int left;
	bool is_cut;
};

/* Returns NULL on failure. The caller frees it. */
static json_t *get(struct search *s, const char *path)
{
	const struct kube_request q = { .method = "GET",
					.path = path,
					.timeout_ms = (int)(s->deadline_ms - clock_ms()) };
	auto_answer struct kube_answer a = { 0 };
	auto_err struct err ignored = ERR_INIT;

	if (q.timeout_ms <= 0 || kube_request(s->api, &q, &a, &ignored) < 0)
		s->is_cut = true;
	return a.status == 200 ? kube_parse(s->api, &q, &a, &ignored) : NULL;
}

static bool is_in_pod_network(const struct run *r, const json_t *endpoint)
{
	const struct kube_node *node = cluster_member(r, kube_text(endpoint, "nodeName"));
	const char *address = json_string_value(
		json_array_get(json_object_get(endpoint, "addresses"), 0));

	if (!address || strcmp(json_find_text(endpoint, "targetRef.kind"), "Pod") != 0)
		return false;
	if (!node)
		return true;
	bool same_family = !strchr(address, ':') == !strchr(node->internal_ip, ':');

	return same_family && !address_same(address, node->internal_ip);
}

static bool is_hidden(struct search *s, const json_t *service)
{
	const json_t *slice, *endpoint;

	s->is_cut |= service && --s->left < 0;
	if (!service || s->is_cut)
		return false;
	auto_free char *space = kube_path("/apis/discovery.k8s.io/v1/namespaces/",
					  kube_text(service, "namespace"));
	auto_free char *list = buf_text(
		"%s/endpointslices?labelSelector=kubernetes.io%%2Fservice-name%%3D", space);
	auto_free char *path = kube_path(list, kube_text(service, "name"));
	auto_json json_t *slices = get(s, path);

	JSON_EACH(slice, json_object_get(slices, "items"))
		JSON_EACH(endpoint, json_object_get(slice, "endpoints"))
			if (is_in_pod_network(s->st->run, endpoint))
				return true;
	return false;
}

static void check_webhooks(struct search *s, const char *path)
{
	auto_json json_t *list = get(s, path);
	const json_t *item, *hook;

	JSON_EACH(item, json_object_get(list, "items"))
		JSON_EACH(hook, json_object_get(item, "webhooks"))
			if (is_hidden(s, json_find(hook, "clientConfig.service"))) {
				auto_free char *name = kube_path("", kube_text(hook, "name"));

				RISK(&s->st->run->all, "hosted-webhook-unreachable",
				     "the webhook %.253s is in the pod network, which the API "
				     "servers cannot reach\n"
				     "give its pods hostNetwork: true, or give the webhook a url",
				     name);
			}
}

static bool is_available(const json_t *api)
{
	const json_t *condition = json_array_get(json_find(api, "status.conditions"), 0);

	return !strcmp(kube_text(condition, "status"), "True");
}

static void check_apis(struct search *s)
{
	auto_json json_t *list = get(s, "/apis/apiregistration.k8s.io/v1/apiservices");
	const json_t *item;

	JSON_EACH(item, json_object_get(list, "items"))
		if (!is_available(item) && is_hidden(s, json_find(item, "spec.service"))) {
			auto_free char *name = kube_path("", json_find_text(item, "metadata.name"));

			RISK(&s->st->run->all, "hosted-apiservice-unreachable",
			     "the aggregated API %.253s is in the pod network, which the API "
			     "servers cannot reach\n"
			     "give its pods hostNetwork: true and an unused port",
			     name);
		}
}

void status_ask_reach(struct status *st, struct kube *k)
{
	struct search s = { st, k, clock_ms() + REACH_MS, MAX_SERVICES, false };

	check_apis(&s);
	check_webhooks(&s, ADMISSION "validatingwebhookconfigurations");
	check_webhooks(&s, ADMISSION "mutatingwebhookconfigurations");
	if (s.is_cut)
		RISK(&st->run->all, "hosted-reach-unknown",
		     "cannot check all webhooks and aggregated APIs: the limits are %d of them and "
		     "%d s",
		     MAX_SERVICES, REACH_MS / 1000);
}
