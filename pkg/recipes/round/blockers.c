/* Finds what will block a drain, before anything changes. */
#include <string.h>

#include "cluster/problem.h"
#include "round/drain.h"

bool drain_leaves_alone(const struct kube_pod *p)
{
	return p->is_static || p->of_daemon_set;
}

/* A kubelet 1.20 removes a pod up to a minute after its containers have ended. A new kubelet can do
 * that as well. */
bool drain_waits_for(const struct node *n, const struct kube_pod *p)
{
	return !drain_leaves_alone(p) && (!p->ends || p->runs || !n->run->opt.upgrade.version);
}

/* Returns true if nothing creates the pod again elsewhere, and the user has not agreed to that. */
static bool would_be_lost(const struct node *n, const struct kube_pod *p)
{
	return !drain_leaves_alone(p) && !p->finished && !p->ends && !p->controlled &&
	       !n->run->opt.drain.force;
}

static bool would_lose_data(const struct node *n, const struct kube_pod *p)
{
	return !drain_leaves_alone(p) && !p->finished && !p->ends && p->local_data &&
	       !n->run->opt.drain.delete_local_data;
}

/* What an eviction would meet. */
enum obstacle {
	NOTHING,
	PASSING,  /* may end by itself */
	YIELDING, /* may end because of the drain, so only the drain can show it */
	BUDGET,
	BUDGETS,
	WEBHOOK,
};

/* why is what kube_evict() has appended. Operators change their budgets once a node is cordoned, or
 * their webhooks ask to try again while they move the pod. */
static enum obstacle judge_refusal(struct node *n, const struct kube_pod *p, const char *why)
{
	enum kube_budget budget;

	if (strstr(why, "webhook \""))
		return strstr(why, "denied the request") ? YIELDING : WEBHOOK;
	if (n->run->opt.drain.wait_for_budgets)
		return YIELDING;
	budget = kube_judge_budget(n->run->now->api, p, why);
	if (budget == KUBE_BUDGET_OWNED)
		return YIELDING;
	if (budget == KUBE_BUDGET_SEVERAL)
		return BUDGETS;
	return budget == KUBE_BUDGET_TIGHT ? BUDGET : PASSING;
}

/* Replaces why. */
static enum obstacle try_eviction(struct node *n, const struct kube_pod *p, struct buf *why)
{
	auto_err struct err refused = ERR_INIT;
	int rc;

	buf_clear(why);
	rc = kube_evict(n->run->now->api, p, true, why, &refused);
	if (rc >= 0)
		return rc ? NOTHING : judge_refusal(n, p, buf_str(why));
	buf_puts(why, refused.msg);
	if (strstr(refused.msg, "webhook \""))
		return WEBHOOK;
	return n->run->opt.drain.wait_for_budgets ? YIELDING : BUDGET;
}

/* Returns true if the drain moves a pod that is not ready, and for which p's budget may wait. */
static bool moves_unready(struct node *n, const struct kube_pods *pods, const struct kube_pod *p)
{
	auto_buf struct buf why = BUF_INIT;

	for (const struct kube_pod *o = pods->v; o < pods->v + pods->n; o++)
		if (o != p && !o->ready && o->controlled && !o->finished && !o->ends &&
		    !drain_leaves_alone(o) && !strcmp(o->space, p->space) &&
		    try_eviction(n, o, &why) == NOTHING)
			return true;
	return false;
}

static enum obstacle wait_for_eviction(struct node *n, const struct kube_pods *pods,
				       const struct kube_pod *p, struct clock_poll *poll,
				       struct buf *why)
{
	enum obstacle found = try_eviction(n, p, why);

	if (found == PASSING && moves_unready(n, pods, p))
		return YIELDING;
	while (found == PASSING && poll->deadline_ms) { /* a dry run cannot tell whether it passes
							 */
		if (!run_pause(n->run, poll))
			return BUDGET;
		run_progress(n, "drain-check", buf_str(why));
		found = try_eviction(n, p, why);
	}
	return found;
}

static void tell_obstacle(struct node *n, const struct kube_pod *p, enum obstacle found,
			  const char *why)
{
	if (found == WEBHOOK)
		PROBLEM(n, "webhook-blocks-eviction",
			"pod %s/%s cannot be evicted: %s\n"
			"repair the webhook",
			p->space, p->name, why);
	else if (found == PASSING || found == YIELDING)
		run_warn(n, "pod %s/%s cannot be evicted yet: %s", p->space, p->name, why);
	else if (found != NOTHING)
		PROBLEM(n, "budget-exhausted",
			"pod %s/%s cannot be evicted: %s\n"
			"%s, or use --wait-for-budgets if an operator does that once the node is "
			"cordoned",
			p->space, p->name, why,
			found == BUDGETS ? "let only one PodDisruptionBudget select the pod" :
					   "start one more of these pods, or let its "
					   "PodDisruptionBudget allow one to be missing");
}

static void check_pod(struct node *n, const struct kube_pods *pods, const struct kube_pod *p,
		      struct clock_poll *poll)
{
	auto_buf struct buf why = BUF_INIT;
	enum obstacle found = NOTHING;

	if (drain_leaves_alone(p) || p->finished || p->ends)
		return;
	if (!p->controlled && n->run->opt.drain.force)
		run_warn(n, "pod %s/%s ends, and nothing creates it again (--allow-pod-loss)",
			 p->space, p->name);
	if (p->local_data && n->run->opt.drain.delete_local_data)
		run_warn(n, "pod %s/%s loses its local data (--delete-emptydir-data)", p->space,
			 p->name);
	if (would_be_lost(n, p))
		PROBLEM(n, "pod-unmanaged",
			"nothing will create pod %s/%s again elsewhere\n"
			"delete it, or use --allow-pod-loss",
			p->space, p->name);
	else if (would_lose_data(n, p))
		PROBLEM(n, "pod-has-data",
			"pod %s/%s has local data (emptyDir)\n"
			"use --delete-emptydir-data if it can be lost",
			p->space, p->name);
	else
		found = wait_for_eviction(n, pods, p, poll, &why);
	tell_obstacle(n, p, found, buf_str(&why));
}

/* Until such a webhook runs elsewhere, the API refuses all that it checks: maybe its own new pod,
 * too. */
static int check_webhooks(struct node *n, struct err *err)
{
	auto_strs struct strs hooks = STRS_INIT;
	int rc;

	rc = kube_list_webhooks(n->run->now->api, n->name, &hooks, err);
	for (size_t i = 0; rc == 0 && i < hooks.n; i++)
		run_warn(n,
			 "all pods of the webhook %s run here; the API depends on it, so run it on "
			 "two nodes",
			 hooks.v[i]);
	return rc;
}

/* What the checks of all nodes share. */
struct survey {
	struct drain_asked asked;
	bool resets;
};

static int check_kubelet(struct node *n, const struct kube_pods *pods, bool resets, struct err *err)
{
	auto_err struct err why = ERR_INIT;

	if (!resets)
		return drain_need_kubelet(n, pods, err);
	if (pods->n && drain_can_end_pods(n, &why) == 0)
		run_warn(n, "%s, so the reset stops its pods, without their grace periods",
			 why.msg);
	return 0;
}

static int look_blockers(struct node *n, struct err *err)
{
	struct survey *survey = n->run->all.ctx;
	auto_kube_pods struct kube_pods pods = { NULL, 0 };
	size_t before = problem_count(n->run);
	struct clock_poll poll = run_long_poll(n->run, n->run->inv->timeouts.drain_ms,
					       DRAIN_ASK_AGAIN_MS);

	if (kube_list_pods(n->run->now->api, n->name, &pods, err) < 0 ||
	    check_kubelet(n, &pods, survey->resets, err) < 0 || check_webhooks(n, err) < 0)
		return -1;
	drain_check_successors(n, &pods, &survey->asked);
	if (problem_count(n->run) > before)
		poll = (struct clock_poll){ 0 }; /* a budget may wait for a pod that is refused */
	for (size_t i = 0; i < pods.n; i++)
		check_pod(n, &pods, &pods.v[i], &poll);
	if (problem_count(n->run) == before)
		return 0;
	return err_set(err, ERR_FAILED, "cannot drain the node%s",
		       n->run->changed ? "" : "; nothing was changed");
}

STEP(check_drain, .name = "drain-check", .doing = "checking for pods that block a drain",
     .check = look_blockers);

static int check_all(struct run *r, run_pick *drains, bool resets, struct err *err)
{
	struct survey survey = { .resets = resets };
	void *outer = r->all.ctx;
	int rc;

	r->all.ctx = &survey;
	rc = run_each(r, drains, 1, check_drain, err);
	r->all.ctx = outer;
	drain_asked_release(&survey.asked);
	if (rc < 0)
		problem_tell(r);
	return rc;
}

int round_check_drain(struct run *r, run_pick *drains, struct err *err)
{
	return check_all(r, drains, false, err);
}

int drain_check_before_reset(struct run *r, run_pick *drains, struct err *err)
{
	return check_all(r, drains, true, err);
}

int drain_check_again(struct node *n, const struct kube_pods *pods, struct err *err)
{
	for (const struct kube_pod *p = pods->v; p < pods->v + pods->n; p++)
		if (would_be_lost(n, p) || would_lose_data(n, p))
			return err_set(err, ERR_FAILED,
				       "pod %s/%s has started on the node meanwhile, and needs %s",
				       p->space, p->name,
				       would_be_lost(n, p) ? "--allow-pod-loss" :
							     "--delete-emptydir-data");
	return drain_need_successors(n, pods, err);
}
