/* A node that cannot end its pods, because its kubelet or its container runtime is down. */
#include <string.h>

#include "cluster/live.h"
#include "round/drain.h"
#include "tmpl/tmpl.h"

#define REPORT_MS 30000 /* for a kubelet that has just started, or had lost the API */
#define END_MS 120000
#define STOPPED "its kubelet is not running"

static int explain(const char *reason, struct err *why)
{
	err_clear(why);
	err_set(why, ERR_UNHEALTHY, "%s", reason);
	return 0;
}

int drain_can_end_pods(const struct node *n, struct err *why)
{
	int runs = live_works(n, LIVE_KUBELET, why), ready;
	auto_err struct err state = ERR_INIT;

	if (!runs)
		return explain(STOPPED, why);
	ready = live_works(n, LIVE_READY, &state);
	if (!ready && strstr(state.msg, "NodeStatusUnknown"))
		return explain("its kubelet does not report to the API", why);
	if (!ready && strstr(state.msg, "container runtime is down"))
		return explain("its container runtime is down", why);
	return ready < 0 && runs > 0 ? err_set(why, state.kind, "%s", state.msg) : runs;
}

bool drain_is_stuck(const struct node *n)
{
	auto_err struct err ignored = ERR_INIT;

	return drain_can_end_pods(n, &ignored) == 0;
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
	auto_err struct err why = ERR_INIT;
	int rc = 1;

	while (waits_for_any(n, pods) && !(rc = drain_can_end_pods(n, &why))) {
		run_saw("%s", why.msg);
		if (!strcmp(why.msg, STOPPED) || !run_pause(n->run, &poll))
			return err_set(err, ERR_UNHEALTHY,
				       "cannot drain the node: %s; run 'hactl repair %s'", why.msg,
				       n->name);
	}
	/* without an answer, the drain's own time limit decides */
	return rc < 0 && why.kind == ERR_CONNECT && n->remote ?
		       err_set(err, why.kind, "%s", why.msg) :
		       0;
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
