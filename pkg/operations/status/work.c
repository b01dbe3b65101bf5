/* The list of those checks, and what hactl could not check. */
#include "status/work.h"

#include <string.h>

#define LAST_MS 50 /* a request that is cut short can end so much before the deadline */

static const struct {
	const char *what;
	status_check *check;
} checks[] = {
	{ "DaemonSets", status_check_daemons },
	{ "the Deployments of kube-system", status_check_deployments },
	{ "kube-proxy, CoreDNS and the network plugin", status_check_addons },
	{ "the scheduler's work", status_check_scheduler },
	{ "the controllers' work", status_check_controllers },
	{ "NetworkPolicies", status_check_policies },
	{ "pods that wait", status_check_waiting },
	{ "the nodes' pressure", status_check_taints },
	{ "aggregated APIs", status_check_apis },
	{ "the charts' certificates", status_check_charts },
	/* a fault lets these wait for timeouts */
	{ "webhooks", status_check_webhooks },
	{ "the addons' rights", status_check_rights },
	{ "the pod network", status_check_links },
	{ "the nodes' proxies", status_check_proxies },
};

bool status_is_up(const struct status_node *n)
{
	return n->ssh.answer == STATUS_OK && n->listed && !n->not_ready && n->kubelet_active &&
	       !n->last_words;
}

const struct node *status_node_of(const struct status_work *w, const json_t *pod)
{
	const struct node *n = run_node(w->st->run, json_find_text(pod, "spec.nodeName"));

	if (!n || json_find(pod, "metadata.deletionTimestamp"))
		return NULL;
	return n->status->kubelet_active ? n : NULL;
}

int64_t status_age(const struct status_work *w, const json_t *pod, const char *condition)
{
	int64_t since = kube_time(kube_text(kube_condition(pod, condition), "lastTransitionTime"));

	return w->st->now - (since ?: kube_time(json_find_text(pod, "metadata.creationTimestamp")));
}

int status_has_no_pods(struct kube *k, const char *space, const char *name, struct err *err)
{
	auto_free char *base = kube_path("/api/v1/namespaces/", space), *own = kube_path("", name),
		       *path = buf_text("%s/endpoints/%s", base, own),
		       *service_path = buf_text("%s/services/%s", base, own);
	auto_json json_t *endpoints = kube_get(k, path, err), *service = NULL;
	const json_t *subset;

	JSON_EACH(subset, json_find(endpoints, "subsets"))
		if (json_array_size(json_find(subset, "addresses")))
			return 0;
	if (!endpoints || !(service = kube_get(k, service_path, err)))
		return -1;
	return !json_object_size(service) || json_find(service, "spec.selector");
}

bool status_needs_pods(const struct status_work *w)
{
	for (size_t i = 0; i < w->st->n; i++)
		if (status_is_up(&w->st->nodes[i]))
			return true;
	return false;
}

void status_judge_work(struct status *st)
{
	struct status_work w = { .st = st, .api = st->api, .readers = json_array() };

	for (size_t i = 0; i < countof(checks) && !run_stopped(st->run); i++) {
		auto_err struct err why = ERR_INIT;

		if (clock_ms() >= st->deadline_ms || checks[i].check(&w, &why) < 0)
			status_note_blind(st, checks[i].what, why.msg);
	}
	json_decref(w.daemons);
	strs_release(&w.starting);
	json_decref(w.readers);
}

/* ---- blind spots ---- */

void status_note_blind(struct status *st, const char *what, const char *why)
{
	bool is_late = st->deadline_ms && clock_ms() + LAST_MS >= st->deadline_ms;

	if (!strs_has(&st->unchecked, what))
		strs_add(&st->unchecked, what);
	if (!st->blindness)
		st->blindness = strs_copy(is_late ? "the time for the check is up" :
					  why     ?:
						    "no answer");
}

/* Only the first node of a cluster has super-admin.conf, from Kubernetes 1.29 on. */
static void report_refusal(struct status *st)
{
	const char *holder = NULL;

	for (size_t i = 0; i < st->n && !holder; i++)
		if (status_own_find(&st->nodes[i].own, "super_admin"))
			holder = st->nodes[i].inv->name;
	auto_free char *command = buf_text(
		"hactl exec %s -- kubectl --kubeconfig /etc/kubernetes/super-admin.conf create "
		"clusterrolebinding kubeadm:cluster-admins --clusterrole=cluster-admin "
		"--group=kubeadm:cluster-admins",
		holder ?: "NODE");

	PROBLEM(&st->run->all, "admin-forbidden",
		"cannot check the cluster, because admin.conf has no rights: %.400s\n"
		"unless you have revoked admin.conf on purpose, %srun: %s",
		st->blindness,
		holder ? "" :
			 "run 'kubeadm init phase kubeconfig super-admin' on a control-plane NODE, "
			 "then ",
		command);
	if (holder)
		problem_set_command(problem_last(st->run), command);
}

void status_judge_blind(struct status *st)
{
	auto_free char *list = strs_join(&st->unchecked, "; ");

	if (!st->unchecked.n)
		return;
	if (!st->listed_known && strstr(st->blindness, "HTTP 403"))
		report_refusal(st);
	else
		PROBLEM(&st->run->all, "checks-incomplete",
			"cannot check %s: %.400s\n"
			"run 'hactl status' again, and check the API servers' logs if this lasts",
			list, st->blindness);
}
