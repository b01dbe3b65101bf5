/* Drains a node as `kubectl drain` does: through the eviction API, so that budgets are
 * respected. */
#define _GNU_SOURCE
#include <stdio.h>
#include <string.h>

#include "cluster/problem.h"
#include "round/round.h"

#define ASK_AGAIN_MS 2000

/* Static pods stay, and a daemon set would create its pod again at once. */
static bool stays(const struct kube_pod *p)
{
	return p->is_static || p->of_daemon_set;
}

static int list_pods(struct node *n, struct kube_pods *out, struct err *err)
{
	int rc;

	pthread_mutex_lock(&n->run->lock);
	rc = kube_list_pods(n->run->now->api, n->name, out, err);
	pthread_mutex_unlock(&n->run->lock);
	return rc;
}

static int evict(struct node *n, const struct kube_pod *p, bool only_ask, struct buf *why,
		 struct err *err)
{
	int rc;

	pthread_mutex_lock(&n->run->lock);
	rc = kube_evict(n->run->now->api, p, only_ask, why, err);
	pthread_mutex_unlock(&n->run->lock);
	return rc;
}

/* ---- what will block ---- */

/* Returns true if nothing creates the pod again elsewhere, and the user has not agreed to that. */
static bool would_be_lost(const struct node *n, const struct kube_pod *p)
{
	return !stays(p) && !p->finished && !p->ends && !p->controlled && !n->run->opt.drain.force;
}

static bool would_lose_data(const struct node *n, const struct kube_pod *p)
{
	return !stays(p) && !p->finished && !p->ends && p->local_data &&
	       !n->run->opt.drain.delete_local_data;
}

static bool is_tight(struct node *n, const struct kube_pod *p, const char *why)
{
	bool tight;

	pthread_mutex_lock(&n->run->lock);
	tight = kube_budget_is_tight(n->run->now->api, p, why);
	pthread_mutex_unlock(&n->run->lock);
	return tight;
}

static bool is_of_webhook(const char *why)
{
	return strstr(why, "webhook \"");
}

/* Returns false once the pod could be evicted. Otherwise why is what forbids it; passes: it may not
 * do so later. */
static bool wait_for_eviction(struct node *n, const struct kube_pod *p, struct clock_poll *poll,
			      struct buf *why, bool *passes)
{
	for (;;) {
		auto_err struct err refused = ERR_INIT;

		buf_clear(why);
		if (evict(n, p, true, why, &refused) > 0)
			return false;
		if (refused.msg)
			buf_puts(why, refused.msg);
		*passes = !refused.msg && !is_of_webhook(buf_str(why)) &&
			  !is_tight(n, p, buf_str(why));
		if (!*passes || !poll->deadline_ms) /* a dry run cannot tell whether it passes */
			return true;
		*passes = run_pause(n->run, poll);
		if (!*passes)
			return true;
		run_progress(n, "drain-check", buf_str(why));
	}
}

static void tell_blocked(struct node *n, const struct kube_pod *p, const char *why, bool passes)
{
	if (is_of_webhook(why))
		PROBLEM(n, "webhook-blocks-eviction",
			"pod %s/%s cannot be evicted: %s\n"
			"repair the webhook",
			p->space, p->name, why);
	else if (passes)
		run_warn(n, "pod %s/%s cannot be evicted yet: %s", p->space, p->name, why);
	else
		PROBLEM(n, "budget-exhausted",
			"pod %s/%s cannot be evicted: %s\n"
			"start one more of these pods, or let its PodDisruptionBudget allow one to "
			"be missing",
			p->space, p->name, why);
}

static void check_pod(struct node *n, const struct kube_pod *p, struct clock_poll *poll)
{
	auto_buf struct buf why = BUF_INIT;
	bool passes;

	if (stays(p) || p->finished || p->ends)
		return;
	if (!p->controlled && n->run->opt.drain.force)
		run_warn(n, "pod %s/%s ends, and nothing creates it again (--force)", p->space,
			 p->name);
	if (p->local_data && n->run->opt.drain.delete_local_data)
		run_warn(n, "pod %s/%s loses its local data (--delete-emptydir-data)", p->space,
			 p->name);
	if (would_be_lost(n, p))
		PROBLEM(n, "pod-unmanaged",
			"nothing will create pod %s/%s again elsewhere\n"
			"delete it, or use --force",
			p->space, p->name);
	else if (would_lose_data(n, p))
		PROBLEM(n, "pod-has-data",
			"pod %s/%s has local data (emptyDir)\n"
			"use --delete-emptydir-data if it can be lost",
			p->space, p->name);
	else if (wait_for_eviction(n, p, poll, &why, &passes))
		tell_blocked(n, p, buf_str(&why), passes);
}

/* Until such a webhook runs elsewhere, the API refuses all that it checks: maybe its own new pod,
 * too. */
static int check_webhooks(struct node *n, struct err *err)
{
	auto_strs struct strs hooks = STRS_INIT;
	int rc;

	pthread_mutex_lock(&n->run->lock);
	rc = kube_list_webhooks(n->run->now->api, n->name, &hooks, err);
	pthread_mutex_unlock(&n->run->lock);
	for (size_t i = 0; rc == 0 && i < hooks.n; i++)
		run_warn(n,
			 "all pods of the webhook %s run here; the API depends on it, so run it on "
			 "two nodes",
			 hooks.v[i]);
	return rc;
}

static int look_blockers(struct node *n, struct err *err)
{
	auto_kube_pods struct kube_pods pods = { NULL, 0 };
	size_t before = problem_count(n->run);
	struct clock_poll poll = run_long_poll(n->run, n->run->inv->timeouts.drain_ms,
					       ASK_AGAIN_MS);

	if (list_pods(n, &pods, err) < 0 || check_webhooks(n, err) < 0)
		return -1;
	for (size_t i = 0; i < pods.n; i++)
		check_pod(n, &pods.v[i], &poll);
	if (problem_count(n->run) == before)
		return 0;
	return err_set(err, ERR_FAILED, "cannot drain the node%s",
		       n->run->changed ? "" : "; nothing was changed");
}

STEP(check_drain, .name = "drain-check", .doing = "checking for pods that block a drain",
     .check = look_blockers);

int round_check_drain(struct run *r, run_pick *drains, struct err *err)
{
	int rc = run_each(r, drains, 1, check_drain, err);

	if (rc < 0)
		problem_tell(r);
	return rc;
}

/* ---- draining ---- */

static int cordon(struct node *n, bool cordoned, struct err *err)
{
	bool changed;
	int rc;

	pthread_mutex_lock(&n->run->lock);
	rc = kube_cordon(n->run->now->api, n->name, cordoned, &changed, err);
	n->run->now->members_ms = 0;
	pthread_mutex_unlock(&n->run->lock);
	return rc;
}

/* A kubelet 1.20 removes a pod up to a minute after its containers have ended. A new kubelet can do
 * that as well. */
static bool is_in_the_way(const struct node *n, const struct kube_pod *p)
{
	return !stays(p) && (!p->ends || p->runs || !n->run->opt.upgrade.version);
}

static int check_drained(struct node *n, struct err *err)
{
	auto_kube_pods struct kube_pods pods = { NULL, 0 };
	const struct kube_node *k;
	size_t left = 0;
	bool cordoned;

	if (cluster_read_members_patiently(n->run, err) < 0 || list_pods(n, &pods, err) < 0)
		return -1;
	pthread_mutex_lock(&n->run->lock);
	k = cluster_member(n->run, n->name);
	cordoned = !k || k->cordoned; /* a node that was removed needs no drain */
	pthread_mutex_unlock(&n->run->lock);
	for (size_t i = 0; i < pods.n; i++)
		left += is_in_the_way(n, &pods.v[i]);
	if (left)
		run_todo(n, "would evict %zu pod%s", left, left == 1 ? "" : "s");
	return !left && cordoned;
}

/* Evicts what is left. Returns how many pods that was, and appends why one cannot go yet, or which
 * one takes long. */
static int evict_all(struct node *n, struct buf *why, struct err *err)
{
	auto_kube_pods struct kube_pods pods = { NULL, 0 };
	const struct kube_pod *slow = NULL;
	int left = 0;

	if (list_pods(n, &pods, err) < 0)
		return -1;
	for (size_t i = 0; i < pods.n; i++) {
		const struct kube_pod *p = &pods.v[i];
		auto_buf struct buf budget = BUF_INIT;

		if (!is_in_the_way(n, p))
			continue;
		left++;
		if (evict(n, p, false, &budget, err) < 0)
			return -1;
		if (budget.len && !why->len)
			buf_printf(why, "pod %s/%s: %s", p->space, p->name, buf_str(&budget));
		slow = p;
	}
	if (slow && !why->len)
		buf_printf(why, "pod %s/%s has not ended yet", slow->space, slow->name);
	return left;
}

/* Pods may have come since the first look, which can be hours ago if many nodes are drained. */
static int check_again(struct node *n, struct err *err)
{
	auto_kube_pods struct kube_pods pods = { NULL, 0 };

	if (list_pods(n, &pods, err) < 0)
		return -1;
	for (size_t i = 0; i < pods.n; i++)
		if (would_be_lost(n, &pods.v[i]) || would_lose_data(n, &pods.v[i]))
			return err_set(err, ERR_FAILED,
				       "pod %s/%s has started on the node meanwhile, and needs %s",
				       pods.v[i].space, pods.v[i].name,
				       would_be_lost(n, &pods.v[i]) ? "--force" :
								      "--delete-emptydir-data");
	return 0;
}

/* If it fails, the node can be used again. */
static int drain(struct node *n, struct err *err)
{
	struct clock_poll poll = clock_poll_start(n->run->inv->timeouts.drain_ms, ASK_AGAIN_MS);
	int left = -1;
	auto_buf struct buf why = BUF_INIT;
	auto_err struct err ignored = ERR_INIT;

	if (cordon(n, true, err) < 0)
		return -1;
	do {
		buf_clear(&why);
		left = check_again(n, err) < 0 ? -1 : evict_all(n, &why, err);
		if (left > 0 && why.len)
			run_progress(n, "drain", buf_str(&why));
	} while (left > 0 && run_pause(n->run, &poll));
	if (!left)
		return 0;
	if (left > 0 && run_stopped(n->run))
		err_set(err, ERR_INTERRUPTED, "interrupted while draining the node");
	else if (left > 0)
		err_set(err, ERR_UNHEALTHY, "%d pod%s did not leave the node in time%s%s", left,
			left == 1 ? "" : "s", why.len ? "; " : "", buf_str(&why));
	(void)!cordon(n, false, &ignored);
	return -1;
}

int round_drain(struct node *n, struct err *err)
{
	static const struct step step = {
		.name = "drain",
		.doing = "draining the node",
		.action = "drain the node",
		.done = "drained the node",
		.check = check_drained,
		.apply = drain,
	};

	return run_step(n, &step, err);
}

static int check_uncordoned(struct node *n, struct err *err)
{
	const struct kube_node *k;
	bool ours;

	if (cluster_read_members_patiently(n->run, err) < 0)
		return -1;
	pthread_mutex_lock(&n->run->lock);
	k = cluster_member(n->run, n->name);
	ours = k && k->cordoned_by_hactl;
	pthread_mutex_unlock(&n->run->lock);
	return !ours;
}

static int uncordon(struct node *n, struct err *err)
{
	return cordon(n, false, err);
}

int round_uncordon(struct node *n, struct err *err)
{
	static const struct step step = {
		.name = "uncordon",
		.doing = "making the node schedulable",
		.action = "make the node schedulable",
		.check = check_uncordoned,
		.apply = uncordon,
		.cleanup = true,
	};

	return run_step(n, &step, err);
}
