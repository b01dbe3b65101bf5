/* Finds what keeps pods from starting or working, although the control plane is healthy. */
#include <stdio.h>
#include <string.h>

#include "base/address.h"
#include "base/pattern.h"
#include "cluster/api.h"
#include "kube/object.h"
#include "kubeadm/addons.h"
#include "status/look.h"
#include "yaml/json.h"

#define SYSTEM "/namespaces/kube-system/"
#define ASK_MS 2000 /* for all requests: a cluster can have any number of webhooks */
/* The configurations of network plugins that can replace kube-proxy. */
#define WITHOUT_PROXY "*@(cilium|calico|router|antrea|ovn|multus)*"

struct search {
	struct status *st;
	struct kube *api;
	int64_t deadline_ms;
};

/* Returns an empty object if there is none, or NULL if that is unknown. The caller frees it. */
static json_t *get(const struct search *s, const char *path)
{
	const struct kube_request q = { .method = "GET",
					.path = path,
					.timeout_ms = (int)(s->deadline_ms - clock_ms()) };
	auto_answer struct kube_answer a = { 0 };
	auto_err struct err ignored = ERR_INIT;

	if (q.timeout_ms <= 0 || kube_request(s->api, &q, &a, &ignored) < 0)
		return NULL;
	return a.status == 200 ? kube_parse(s->api, &q, &a, &ignored) :
	       a.status == 404 ? json_object() :
				 NULL;
}

/* ---- webhooks ---- */

static bool has_text(const json_t *list, const char *pattern)
{
	const json_t *item;

	JSON_EACH(item, list)
		if (pattern_matches(pattern, json_string_value(item) ?: "", 0))
			return true;
	return false;
}

static bool needs_label(const json_t *selector)
{
	const json_t *term;

	JSON_EACH(term, json_find(selector, "matchExpressions"))
		if (pattern_matches("@(In|Exists)", kube_text(term, "operator"), 0))
			return true;
	return json_object_size(json_find(selector, "matchLabels"));
}

/* Returns false for one that pods must opt in to, because there may be none. */
static bool checks_pods(const json_t *hook)
{
	const json_t *rule;

	if (needs_label(json_find(hook, "namespaceSelector")) ||
	    needs_label(json_find(hook, "objectSelector")) || json_find(hook, "matchConditions"))
		return false;

	JSON_EACH(rule, json_find(hook, "rules"))
		if (has_text(json_find(rule, "apiGroups"), "?([*])") &&
		    has_text(json_find(rule, "resources"), "@(pods|[*]|[*]/[*])") &&
		    has_text(json_find(rule, "operations"), "@(CREATE|[*])"))
			return true;
	return false;
}

static bool has_no_pods(const struct search *s, const json_t *service)
{
	auto_free char *space = kube_path("/api/v1/namespaces/", kube_text(service, "namespace")),
		       *name = kube_path("", kube_text(service, "name")),
		       *path = buf_text("%s/endpoints/%s", space, name),
		       *own_path = buf_text("%s/services/%s", space, name);
	auto_json json_t *endpoints = get(s, path), *own = NULL;
	const json_t *subset;

	JSON_EACH(subset, json_find(endpoints, "subsets"))
		if (json_array_size(json_find(subset, "addresses")))
			return false;
	own = endpoints ? get(s, own_path) : NULL;
	return own && (!json_object_size(own) || json_find(own, "spec.selector"));
}

static void report_webhook(struct run *r, const char *object, size_t index, const json_t *hook)
{
	auto_free char *patch = buf_text("[{\"op\":\"replace\",\"path\":\"/webhooks/%zu/"
					 "failurePolicy\",\"value\":\"Ignore\"}]",
					 index);
	const char *const words[] = {
		"kubectl", "patch", object, "--type=json", "-p", patch, NULL
	};
	struct problem *p;

	PROBLEM(&r->all, "webhook-down",
		"the API refuses %s: the webhook %.253s has no ready pod behind its Service "
		"%.63s/%.63s",
		checks_pods(hook) ? "new pods" : "some changes", kube_text(hook, "name"),
		json_find_text(hook, "clientConfig.service.namespace"),
		json_find_text(hook, "clientConfig.service.name"));
	p = problem_last(r);
	p->risk = !checks_pods(hook);
	for (const char *const *word = words; *word; word++)
		strs_add(&p->command, *word);
	p->fix = buf_text(
		"start its pods or, to skip its checks, run: kubectl patch %s --type=json -p '%s'",
		object, patch);
}

static void check_webhooks(const struct search *s, const char *kind)
{
	auto_free char *path = buf_text("/apis/admissionregistration.k8s.io/v1/%ss", kind),
		       *prefix = buf_text("%s/", kind);
	auto_json json_t *list = get(s, path);
	const json_t *item, *hook;

	JSON_EACH(item, json_find(list, "items"))
		JSON_EACH(hook, json_find(item, "webhooks")) {
			const json_t *service = json_find(hook, "clientConfig.service");
			auto_free char *object = kube_path(prefix,
							   json_find_text(item, "metadata.name"));

			if (service && strcmp(kube_text(hook, "failurePolicy"), "Ignore") != 0 &&
			    has_no_pods(s, service))
				report_webhook(s->st->run, object, hook_at, hook);
		}
}

/* ---- kube-proxy and CoreDNS ---- */

static void check_pods(const struct search *s, const char *app)
{
	auto_free char *path = buf_text("/api/v1" SYSTEM
					"pods?limit=500&labelSelector=k8s-app%%3D%s",
					app);
	auto_json json_t *list = get(s, path);
	struct run *r = s->st->run;
	const json_t *pod;

	JSON_EACH(pod, json_find(list, "items")) {
		const struct node *n = run_node(r, json_find_text(pod, "spec.nodeName"));
		auto_free char *fault = n && n->status->kubelet_active ?
						kube_pod_fault(s->api, pod, 2) :
						NULL;

		if (!fault)
			continue;
		PROBLEM(n, "addon-crashes", "%s\ncheck its ConfigMap and its image in kube-system",
			fault);
		return;
	}
}

static bool may_lack_proxy(const struct status *st)
{
	for (size_t i = 0; i < st->n; i++)
		if (pattern_matches(WITHOUT_PROXY, st->nodes[i].node->facts.cni ?: "", 0))
			return true;
	return kubeadm_omits(st->run->documents, "proxy");
}

/* Users who replace an addon on purpose delete both objects. */
static bool lacks_half(const json_t *workload, const json_t *map)
{
	const json_t *volume;

	JSON_EACH(volume, json_find(workload, "spec.template.spec.volumes"))
		if (json_equal(json_find(volume, "configMap.name"),
			       json_find(workload, "metadata.name")))
			return map && !json_object_size(map);
	return workload && !json_object_size(workload) && json_object_size(map);
}

/* kube-proxy has no probes, so its pods stay ready without an API. */
static void check_proxy_server(const struct status *st, const json_t *map)
{
	const char *url = strstr(kube_text(json_find(map, "data"), "kubeconfig.conf"), "https://");
	const struct status_node *witness = status_find_peer(st, NULL);
	char server[80];

	if (!witness || !url || sscanf(url, "https://%79[][A-Za-z0-9.:-]", server) != 1 ||
	    address_same_server(server, inventory_inside(st->inv).text) ||
	    !witness->node->facts.curl)
		return;
	auto_free char *host = address_of_url(server);

	if (!cluster_reaches(witness->node, host, address_port(server)))
		PROBLEM(&st->run->all, "kube-proxy-endpoint-dead",
			"kube-proxy cannot reach the API at %s, so Services stop working", server);
}

static void check_proxy(const struct search *s)
{
	auto_json json_t *set = get(s, "/apis/apps/v1" SYSTEM "daemonsets/kube-proxy"),
			 *map = get(s, "/api/v1" SYSTEM "configmaps/kube-proxy");

	if (lacks_half(set, map) && !may_lack_proxy(s->st))
		PROBLEM(&s->st->run->all, "kube-proxy-missing",
			"kube-proxy's %s is missing, so Services stop working\n"
			"run 'kubeadm init phase addon kube-proxy' with the cluster's "
			"configuration",
			json_object_size(set) ? "ConfigMap" : "DaemonSet");
	else if (json_integer_value(json_find(set, "status.numberUnavailable")))
		check_pods(s, "kube-proxy");
	else if (json_integer_value(json_find(set, "status.numberReady")))
		check_proxy_server(s->st, map);
}

static void check_dns(const struct search *s)
{
	auto_json json_t *deployment = get(s, "/apis/apps/v1" SYSTEM "deployments/coredns"),
			 *map = get(s, "/api/v1" SYSTEM "configmaps/coredns");
	auto_json json_t *service = json_pack("{s:s, s:s}", "namespace", "kube-system", "name",
					      "kube-dns");
	const json_t *replicas = json_find(deployment, "spec.replicas");
	struct run *r = s->st->run;

	if (kubeadm_disables(r->documents, "dns") || !has_no_pods(s, service))
		return;
	if (lacks_half(deployment, map))
		PROBLEM(&r->all, "dns-missing",
			"CoreDNS's %s is missing, so pods cannot resolve names\n"
			"run 'kubeadm init phase addon coredns' with the cluster's configuration",
			json_object_size(map) ? "Deployment" : "ConfigMap");
	else if (replicas && !json_integer_value(replicas))
		PROBLEM(&r->all, "dns-scaled-down",
			"CoreDNS has no replicas, so pods cannot resolve names");
	else
		check_pods(s, "kube-dns");
}

void status_ask_workloads(struct status *st, struct kube *k)
{
	const struct search s = { st, k, clock_ms() + ASK_MS + st->nodes_ms };

	check_proxy(&s);
	if (!st->dns_nodes.n)
		check_dns(&s);
	check_webhooks(&s, "validatingwebhookconfiguration");
	check_webhooks(&s, "mutatingwebhookconfiguration");
}

/* ---- nodes that take no pods ---- */

void status_judge_taints(const struct status_node *n)
{
	const struct kube_node *k = n->listed;

	for (size_t i = 0; k && i < k->ntaints; i++)
		if (!strcmp(k->taints[i].key, KUBE_OUT_OF_SERVICE))
			PROBLEM(n->node, "out-of-service",
				"is running again, but still has the taint " KUBE_OUT_OF_SERVICE
				"\n"
				"reboot it to end its old containers, then run 'hactl repair'");
		else if (pattern_matches("node.kubernetes.io/@(disk|memory|pid)-pressure",
					 k->taints[i].key, 0))
			RISK(n->node, "node-pressure",
			     "evicts pods, and takes no new ones: %s\n"
			     "check 'df -h' and 'free -m' on the node",
			     strchr(k->taints[i].key, '/') + 1);
	if (k && k->cordoned)
		RISK(n->node, "cordoned", "is cordoned, so it takes no new pods");
}
