/* Finds failing pods of the network plugin and of kube-system, and addons that are missing. */
#include <stdio.h>
#include <string.h>

#include "addons/addons.h"
#include "base/address.h"
#include "base/pattern.h"
#include "cluster/api.h"
#include "cluster/live.h"
#include "cluster/subnet.h"
#include "kubeadm/addons.h"
#include "status/work.h"

#define START_S 60  /* for a pod to become ready, as in a rollout */
#define PULL_S 600  /* the same while it pulls its image */
#define END_S 60    /* for a pod to end, after its grace period */
#define MAX_FAULTS 5 /* of one workload: each costs a request */
/* The configurations of network plugins that can replace kube-proxy. */
#define WITHOUT_PROXY "*@(cilium|calico|router|antrea|ovn|multus)*"

/* ---- their pods ---- */

enum rank { OTHER, VITAL, PLUGIN };

struct search {
	struct status_work *work;
	enum rank rank;
	bool is_network; /* other pods of the node wait for this one */
	bool surges;     /* a new pod starts while the old one ends */
	int faults;
};

/* Sets *fault, unless the pod may still be starting. The caller frees it. */
static int find_fault(const struct status_work *w, const json_t *pod, char **fault, struct err *err)
{
	int64_t age = status_age(w, pod, "Ready");

	if ((*fault = kube_pod_fault(w->api, pod, 2)) || age < START_S ||
	    !status_is_up(status_node_of(w, pod)->status))
		return 0;
	auto_json json_t *event = kube_last_event(w->api, pod, err);
	bool fails = json_is_true(json_find(event, "fails"));

	if (!event)
		return -1;
	if (fails ? json_integer_value(json_find(event, "count")) > 1 : age >= PULL_S)
		*fault = buf_text("it is not ready%s%.400s", fails ? ": " : "",
				  fails ? kube_text(event, "message") : "");
	return 0;
}

static void report_pod(const struct search *s, const struct node *n, const json_t *pod,
		       const char *fault)
{
	auto_free char *space = kube_path("", json_find_text(pod, "metadata.namespace")),
		       *name = kube_path("", json_find_text(pod, "metadata.name"));

	if (s->rank == PLUGIN)
		PROBLEM(n, "plugin-fails",
			"the network plugin's pod fails: %s\n"
			"check 'kubectl -n %.63s describe pod %.253s', and its log",
			fault, space, name);
	else if (s->rank == VITAL)
		PROBLEM(n, "addon-crashes",
			"pod kube-system/%.253s: %s\ncheck its ConfigMap and its image in "
			"kube-system",
			name, fault);
	else
		RISK(n, "system-pod-fails",
		     "pod kube-system/%.253s: %s\ncheck it with 'kubectl describe', and its log",
		     name, fault);
}

/* deletionTimestamp is the end of the pod's grace period. */
static void check_end(struct search *s, const json_t *pod)
{
	const struct status *st = s->work->st;
	const struct node *n = run_node(st->run, json_find_text(pod, "spec.nodeName"));
	int64_t due = kube_time(json_find_text(pod, "metadata.deletionTimestamp"));

	if (!n || !due || st->now - due < END_S || !status_is_up(n->status) || live_is_starting(n))
		return;
	auto_free char *space = kube_path("", json_find_text(pod, "metadata.namespace")),
		       *name = kube_path("", json_find_text(pod, "metadata.name"));

	PROBLEM(n, "network-pod-stuck",
		"pod %.63s/%.253s stays Terminating, so no new one can start\n"
		"check its finalizers and the kubelet's log, and once its containers have ended, "
		"run 'kubectl -n %.63s delete pod %.253s --force'",
		space, name, space, name);
	s->faults++;
}

static int check_pod(void *ctx, const json_t *pod, struct err *err)
{
	struct search *s = ctx;
	const struct node *n = status_node_of(s->work, pod);
	auto_free char *fault = NULL;

	if (s->faults == MAX_FAULTS ||
	    pattern_matches("@(Failed|Succeeded)", json_find_text(pod, "status.phase"), 0))
		return 0;
	if (s->is_network && !s->surges)
		check_end(s, pod);
	if (!n || (kube_is_true(pod, "Ready") && (live_is_starting(n) || !kube_pod_flaps(pod))))
		return 0;
	if (find_fault(s->work, pod, &fault, err) < 0)
		return -1;
	if (fault)
		report_pod(s, n, pod, fault);
	else if (s->is_network)
		strs_add(&s->work->starting, n->name);
	s->faults += fault != NULL;
	return 0;
}

static json_int_t number(const json_t *workload, const char *path)
{
	return json_integer_value(json_find(workload, path));
}

/* For a workload whose controller cannot create its pods. */
static void report_refused(const struct search *s, const json_t *workload, const char *why)
{
	PROBLEM(&s->work->st->run->all, "system-pods-refused",
		"the API refuses the pods of %.63s/%.253s: %.400s\n"
		"correct what the message names",
		json_find_text(workload, "metadata.namespace"),
		json_find_text(workload, "metadata.name"), why);
	problem_last(s->work->st->run)->risk = s->rank == OTHER;
}

/* Whatever the DaemonSet's status says. */
static int check_network(struct search *s, const json_t *set, struct err *err)
{
	auto_json json_t *pods = kube_list_own_pods(s->work->api, set, nullptr, err);
	const json_t *pod;

	JSON_EACH(pod, pods)
		if (check_pod(s, pod, err) < 0)
			return -1;
	return pods ? status_count_pods(s->work, set, pods, err) : -1;
}

static int check_daemon(struct search *s, const json_t *set, struct err *err)
{
	auto_json json_t *event = NULL;

	if (number(set, "status.currentNumberScheduled") <
		    number(set, "status.desiredNumberScheduled") &&
	    !(event = kube_last_event(s->work->api, set, err)))
		return -1;
	if (!strcmp(kube_text(event, "reason"), "FailedCreate"))
		report_refused(s, set, kube_text(event, "message"));
	if (s->is_network)
		return check_network(s, set, err);
	return number(set, "status.numberUnavailable") ?
		       kube_each_pod(s->work->api, set, NULL, check_pod, s, err) :
		       0;
}

static bool is_dns(const json_t *workload)
{
	return !strcmp(json_find_text(workload, "spec.template.metadata.labels.k8s-app"),
		       "kube-dns");
}

/* Users put applications into kube-system, too. */
static enum rank rank_of(const struct status_work *w, const json_t *workload)
{
	const json_t *pod = json_find(workload, "spec.template");

	if (is_dns(workload))
		return json_object_size(w->st->dns_pods) ? OTHER : VITAL;
	if (kube_is_plugin(workload))
		return PLUGIN;
	return kube_is_proxy(workload) || !strcmp(json_find_text(pod, "metadata.labels.k8s-app"),
						  "node-local-dns") ?
		       VITAL :
		       OTHER;
}

int status_check_daemons(struct status_work *w, struct err *err)
{
	const json_t *set;

	w->daemons = kube_list_daemons(w->api, err);
	JSON_EACH(set, w->daemons) {
		struct search s = { .work = w,
				    .rank = rank_of(w, set),
				    .is_network = kube_is_plugin(set) || kube_is_proxy(set),
				    .surges = kube_surges(set) };

		w->st->has_daemons |= s.is_network;
		if (s.is_network || is_dns(set))
			json_array_append(w->readers, (json_t *)set);
		if ((s.is_network ||
		     !strcmp(json_find_text(set, "metadata.namespace"), "kube-system")) &&
		    check_daemon(&s, set, err) < 0)
			return -1;
	}
	return w->daemons ? 0 : -1;
}

static int check_deployment(void *w, const json_t *deployment, struct err *err)
{
	struct search s = { .work = w, .rank = rank_of(w, deployment) };

	if (is_dns(deployment) && number(deployment, "spec.replicas"))
		json_array_append(s.work->readers, (json_t *)deployment);
	if (!number(deployment, "status.unavailableReplicas"))
		return 0;
	if (kube_is_true(deployment, "ReplicaFailure"))
		report_refused(&s, deployment,
			       kube_text(kube_condition(deployment, "ReplicaFailure"), "message"));
	return kube_each_pod(s.work->api, deployment, NULL, check_pod, &s, err);
}

int status_check_deployments(struct status_work *w, struct err *err)
{
	return kube_each(w->api, "/apis/apps/v1" STATUS_SYSTEM "deployments?limit=100",
			 check_deployment, w, err);
}

/* ---- their objects ---- */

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

static int check_proxy(const struct status_work *w, struct err *err)
{
	auto_json json_t *none = json_object(),
			 *map = kube_get(w->api, "/api/v1" STATUS_SYSTEM "configmaps/kube-proxy",
					 err);
	const json_t *set = none, *any;

	JSON_EACH(any, w->daemons)
		set = kube_is_proxy(any) ? any : set;
	if (lacks_half(set, map) && !may_lack_proxy(w->st))
		PROBLEM(&w->st->run->all, "kube-proxy-missing",
			"kube-proxy's %s is missing, so Services stop working\n"
			"run 'kubeadm init phase addon kube-proxy' with the cluster's "
			"configuration",
			json_object_size(set) ? "ConfigMap" : "DaemonSet");
	else if (number(set, "status.numberReady") && !number(set, "status.numberUnavailable"))
		check_proxy_server(w->st, map);
	return map ? 0 : -1;
}

/* No node has a pod that could tell why. */
static int check_unplaced(void *ctx, const json_t *pod, struct err *)
{
	const struct status_work *w = ctx;
	const json_t *placed = kube_condition(pod, "PodScheduled");
	const struct node *all = &w->st->run->all;

	if (!strcmp(kube_text(placed, "status"), "False") && !problem_find(all, "dns-unplaced") &&
	    status_age(w, pod, "PodScheduled") >= START_S && status_needs_pods(w) && !w->starting.n)
		PROBLEM(all, "dns-unplaced",
			"no node takes CoreDNS, so pods cannot resolve names: %.400s\n"
			"check the nodes' taints and unused resources with 'kubectl describe "
			"nodes'",
			kube_text(placed, "message"));
	return 0;
}

static int check_dns(struct status_work *w, struct err *err)
{
	struct run *r = w->st->run;
	int is_down = status_has_no_pods(w->api, "kube-system", "kube-dns", err);

	if (is_down <= 0)
		return is_down;
	auto_json json_t *deployment = kube_get(w->api,
						"/apis/apps/v1" STATUS_SYSTEM "deployments/coredns",
						err);
	auto_json json_t *map = deployment ? kube_get(w->api,
						      "/api/v1" STATUS_SYSTEM "configmaps/coredns",
						      err) :
					     NULL;
	const json_t *replicas = json_find(deployment, "spec.replicas");

	if (!map)
		return -1;
	if (lacks_half(deployment, map))
		PROBLEM(&r->all, "dns-missing",
			"CoreDNS's %s is missing, so pods cannot resolve names\n"
			"run 'kubeadm init phase addon coredns' with the cluster's configuration",
			json_object_size(map) ? "Deployment" : "ConfigMap");
	else if (replicas && !json_integer_value(replicas))
		PROBLEM(&r->all, "dns-scaled-down",
			"CoreDNS has no replicas, so pods cannot resolve names");
	return kube_each_pod(w->api, deployment, NULL, check_unplaced, w, err);
}

/* Its CNI configuration stays, so the nodes remain Ready. */
static int check_plugin(const struct status_work *w, struct err *err)
{
	int lacks = inventory_has_plugin(w->st->inv) &&
				    !kube_has_daemon(w->daemons, kube_is_plugin) ?
			    addons_lacks_plugin(w->api, err) :
			    0;

	if (lacks > 0)
		PROBLEM(&w->st->run->all, "plugin-missing",
			"the network plugin's DaemonSet is missing\n"
			"run 'hactl apply' to create it again");
	return lacks < 0 ? -1 : 0;
}

static void check_subnets(const struct status_work *w)
{
	for (const struct status_node *n = w->st->nodes; n < w->st->nodes + w->st->n; n++) {
		const char *old = n->listed ? cluster_old_bridge(n->node) : NULL;

		if (old && kube_has_daemon(w->daemons, kube_is_plugin))
			PROBLEM(n->node, "pod-subnet-outdated",
				"its bridge cni0 has %s, which is not in its pod subnet %s\n"
				"reboot the node",
				old, n->listed->pod_subnets.v[0]);
	}
}

int status_check_addons(struct status_work *w, struct err *err)
{
	const struct status *st = w->st;

	check_subnets(w);
	for (size_t i = 0; i < st->n; i++)
		status_check_cni_files(w, &st->nodes[i]);
	if (w->daemons && (check_proxy(w, err) < 0 || check_plugin(w, err) < 0))
		return -1;
	if (json_object_size(st->dns_pods) || kubeadm_disables(st->run->documents, "dns"))
		return 0;
	return check_dns(w, err);
}
