/* A node that cannot end its pods, because its kubelet or its container runtime is down. */
#include <string.h>

#include "round/drain.h"
#include "tmpl/tmpl.h"

#define REPORT_MS 30000 /* for a kubelet that has just started, or had lost the API */
#define END_MS 120000

/* The facts can be older than a start by this run. */
static bool is_stopped(const struct node *n)
{
	const char *unit = n->facts.kubelet_unit;

	return unit && *unit && strcmp(unit, "active") && !*n->started;
}

int drain_recheck_kubelet(struct node *n, struct err *err)
{
	/* a lost connection leaves no facts, and the step begins again */
	if (!n->remote || (n->facts.is_complete && !is_stopped(n)))
		return 0;
	n->stale = true;
	return node_facts(n, err);
}

const char *drain_why_stuck(const struct node *n)
{
	const struct kube_node *k;
	const char *why = NULL;

	if (is_stopped(n))
		return "its kubelet is not running";
	pthread_mutex_lock(&n->run->lock);
	k = cluster_member(n->run, n->name);
	if (k && strstr(k->not_ready_reason, "NodeStatusUnknown"))
		why = "its kubelet does not report to the API";
	else if (k && strstr(k->not_ready_reason, "container runtime is down"))
		why = "its container runtime is down";
	pthread_mutex_unlock(&n->run->lock);
	return why;
}

static bool waits_for_any(const struct node *n, const struct kube_pods *pods)
{
	for (size_t i = 0; i < pods->n; i++)
		if (drain_waits_for(n, &pods->v[i]) && !pods->v[i].finished)
			return true;
	return false;
}

int drain_need_kubelet(struct node *n, const struct kube_pods *pods, struct err *err)
{
	struct clock_poll poll = run_long_poll(n->run, REPORT_MS, DRAIN_ASK_AGAIN_MS);
	const char *why;

	while (waits_for_any(n, pods) && (why = drain_why_stuck(n))) {
		run_saw("%s", why);
		if (is_stopped(n) || !run_pause(n->run, &poll))
			return err_set(err, ERR_UNHEALTHY,
				       "cannot drain the node: %s; run 'hactl repair %s'", why,
				       n->name);
		if (cluster_read_member(n, err) < 0)
			return -1;
	}
	return 0;
}

static int end_processes(struct node *n, const struct strs *uids, struct err *err)
{
	auto_free char *list = strs_join(uids, " ");
	const struct remote_var vars[] = { { "uids", list }, { NULL, NULL } };
	const struct remote_cmd cmd = {
		.script = tmpl_text("pods-end.sh"),
		.name = "pods-end.sh",
		.vars = vars,
		.timeout_ms = END_MS,
	};

	return remote_check(n->remote, &cmd, NULL, err);
}

static int end_containers(struct node *n, struct err *err)
{
	auto_kube_pods struct kube_pods pods = { NULL, 0 };
	auto_strs struct strs uids = STRS_INIT;

	if (kube_list_pods(n->run->now->api, n->name, &pods, err) < 0)
		return -1;
	for (size_t i = 0; i < pods.n; i++)
		if (!drain_leaves_alone(&pods.v[i]) && !pods.v[i].finished)
			strs_add(&uids, pods.v[i].uid);
	return uids.n ? end_processes(n, &uids, err) : 0;
}

int drain_end_containers(struct node *n, struct err *err)
{
	static const struct step step = {
		.name = "containers-end",
		.doing = "stopping the containers that are left",
		.action = "stop the containers that are left",
		.apply = end_containers,
	};

	return run_step(n, &step, err);
}
