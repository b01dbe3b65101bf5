#include "steps/pods.h"

#include <string.h>

#include "cluster/live.h"
#include "kube/pod.h"
#include "steps/steps.h"

/* Until a kubelet has reported its pods, the API has their state from before its start. */
#define REPORT_MS 4000
#define HURRY_MS 20000

struct awaited {
	const struct strs *uids;
	enum steps_pods how;
};

/* A round asks the control plane itself. */
static bool can_flap(const struct kube_pod *p)
{
	return p->has_probe && !p->ends && !p->finished &&
	       !(p->is_static && !strcmp(p->space, "kube-system"));
}

void steps_list_ready_pods(const struct node *n, struct strs *out)
{
	auto_kube_pods struct kube_pods pods = { NULL, 0 };
	auto_err struct err why = ERR_INIT;

	if (!n->run->now->api || live_is_down(n, LIVE_READY))
		return;
	if (kube_list_pods(n->run->now->api, n->name, &pods, &why) < 0)
		run_warn(n, "cannot list its pods, so hactl does not wait for them: %s", why.msg);
	for (size_t i = 0; i < pods.n; i++)
		if (pods.v[i].ready && can_flap(&pods.v[i]))
			strs_add(out, pods.v[i].uid);
}

/* Returns how many are left and ready, or -1 if one is not. */
static int count_ready(const struct node *n, const struct strs *uids, struct err *why)
{
	auto_kube_pods struct kube_pods pods = { NULL, 0 };
	int count = 0;

	err_clear(why);
	if (kube_list_pods(n->run->now->api, n->name, &pods, why) < 0)
		return -1;
	for (size_t i = 0; i < pods.n; i++) {
		const struct kube_pod *p = &pods.v[i];

		if (!can_flap(p) || !strs_has(uids, p->uid))
			continue;
		if (!p->ready)
			return err_set(why, ERR_UNHEALTHY, "the pod %s/%s is no longer ready",
				       p->space, p->name);
		count++;
	}
	return count;
}

static int look_pods(struct node *n, struct err *err)
{
	const struct awaited *a = n->ctx;
	int64_t left_ms = n->steady_ms ? n->steady_ms + REPORT_MS - clock_ms() : REPORT_MS;
	struct clock_poll report = clock_poll_start(left_ms > 0 ? (int)left_ms : 0, 1000), poll;
	auto_err struct err why = ERR_INIT;

	if (count_ready(n, a->uids, &why) == 0)
		return 0;
	RUN_AWAIT(n->run, &report, false);
	poll = run_poll(n->run,
			a->how == STEPS_PODS_HURRY ? HURRY_MS : n->run->inv->timeouts.ready_ms,
			1000);
	if (RUN_RETRY(n->run, &poll, count_ready(n, a->uids, &why), &why) >= 0)
		return 0;
	if (a->how == STEPS_PODS_STOP)
		return err_set(err, ERR_UNHEALTHY,
			       "%s (timeouts.ready); check it with 'kubectl describe pod'",
			       why.msg);
	run_warn(n, "%s", why.msg);
	return 0;
}

int steps_await_pods(struct node *n, const struct strs *uids, enum steps_pods how, struct err *err)
{
	static const struct step step = {
		.name = "pods-ready",
		.doing = "waiting until its pods are ready again",
		.check = look_pods,
		.live = true,
	};

	if (!uids->n || n->skipped)
		return 0;
	if (how == STEPS_PODS_STOP && *n->started && steps_wait_ready(n, err) < 0)
		return -1;
	return run_step_with(n, &step, &(struct awaited){ uids, how }, err);
}

struct kept {
	struct node *node;
	struct strs *ready;
};

static int list_kept(void *ctx, struct err *)
{
	const struct kept *k = ctx;

	steps_list_ready_pods(k->node, k->ready);
	return 0;
}

int steps_keep_pods(struct node *n, run_work *work, struct err *err)
{
	auto_strs struct strs ready = STRS_INIT;

	if (run_live_with(n->run, list_kept, &(struct kept){ n, &ready }, err) < 0 ||
	    work(n, err) < 0)
		return -1;
	return *n->started ? steps_await_pods(n, &ready, STEPS_PODS_WARN, err) : 0;
}
