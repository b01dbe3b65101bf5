/* Drains a node as `kubectl drain` does: through the eviction API, so that budgets are
 * respected. */
#include <stdio.h>
#include <string.h>

#include "round/dns.h"
#include "round/drain.h"
#include "round/window.h"

static int list_pods(struct node *n, struct kube_pods *out, struct err *err)
{
	return kube_list_pods(n->run->now->api, n->name, out, err);
}

static int evict(struct node *n, const struct kube_pod *p, struct buf *why, struct err *err)
{
	if (p->is_dns)
		return round_evict_dns(n, p, why, err);
	return kube_evict(n->run->now->api, p, false, why, err);
}

static int cordon(struct node *n, bool cordoned, struct err *err)
{
	bool changed;
	int rc;

	rc = kube_cordon(n->run->now->api, n->name, cordoned, &changed, err);
	cluster_forget_members(n->run);
	return rc;
}

/* On a stuck node that leaves the cluster, the reset ends the evicted pods. */
static bool awaits_ends(const struct node *n, const struct kube_pods *pods)
{
	for (size_t i = 0; i < pods->n && n->leaving; i++)
		if (pods->v[i].ends)
			return !drain_is_stuck(n);
	return true;
}

static bool is_in_the_way(const struct node *n, const struct kube_pod *p, bool awaits)
{
	return drain_waits_for(n, p) && (awaits || !p->ends);
}

/* The node whose pods drain() has seen leave, until its step ends. Later pods do not count. */
static _Thread_local const struct node *emptied;

static int check_drained(struct node *n, struct err *err)
{
	auto_kube_pods struct kube_pods pods = { NULL, 0 };
	const struct kube_node *k;
	size_t left = 0;
	bool cordoned, awaits;

	if (cluster_read_member(n, err) < 0 || list_pods(n, &pods, err) < 0)
		return -1;
	pthread_mutex_lock(&n->run->lock);
	k = cluster_member(n->run, n->name);
	cordoned = !k || k->cordoned; /* a node that was removed needs no drain */
	pthread_mutex_unlock(&n->run->lock);
	awaits = awaits_ends(n, &pods);
	for (size_t i = 0; i < pods.n && n != emptied; i++)
		left += is_in_the_way(n, &pods.v[i], awaits);
	if (left)
		run_todo(n, "would evict %zu pod%s", left, left == 1 ? "" : "s");
	return !left && cordoned;
}

static bool is_among(const struct kube_pod *p, const struct kube_pods *pods)
{
	for (const struct kube_pod *o = pods->v; o < pods->v + pods->n; o++)
		if (!strcmp(o->uid, p->uid) && !strcmp(o->name, p->name))
			return true;
	return false;
}

/* The state of a drain. */
struct leaving {
	struct kube_pods first; /* the pods when the node was cordoned: only these must leave */
	struct kube_pods now;
	struct buf why;                 /* one of them cannot leave yet, or takes long */
	const struct kube_pod *refused; /* that one, if it cannot */
	int going;                      /* pods that were evicted, and have not ended yet */
	bool gives_way;
};

static void release_leaving(struct leaving *l)
{
	kube_pods_release(&l->first);
	kube_pods_release(&l->now);
	buf_release(&l->why);
}

/* pods is l->first or l->now. Returns how many of them must still leave. */
static int evict_all(struct node *n, struct leaving *l, const struct kube_pods *pods,
		     struct err *err)
{
	const struct kube_pod *slow = NULL;
	bool again = pods != &l->first, awaits = awaits_ends(n, pods);
	int left = 0;

	buf_clear(&l->why);
	l->refused = NULL;
	l->going = 0;
	for (const struct kube_pod *p = pods->v; p < pods->v + pods->n; p++) {
		auto_buf struct buf budget = BUF_INIT;

		if (!is_in_the_way(n, p, awaits) || (again && !is_among(p, &l->first)))
			continue;
		left++;
		if (!(again && p->ends) && evict(n, p, &budget, err) < 0)
			return -1;
		if (budget.len && !l->refused) {
			buf_printf(&l->why, "pod %s/%s: %s", p->space, p->name, buf_str(&budget));
			l->refused = p;
		}
		slow = p;
		l->going += !budget.len;
	}
	if (slow && !l->refused)
		buf_printf(&l->why, "pod %s/%s has not ended yet", slow->space, slow->name);
	return left;
}

static void tell_newcomers(struct node *n, const struct leaving *l)
{
	for (const struct kube_pod *p = l->now.v; p < l->now.v + l->now.n; p++)
		if (!drain_leaves_alone(p) && !p->finished && !p->ends && !is_among(p, &l->first))
			run_warn(n,
				 "pod %s/%s has started on the cordoned node, and is not evicted: "
				 "it "
				 "tolerates the cordon, or names the node",
				 p->space, p->name);
}

/* While other nodes of the window use up the budget, the time does not run. */
static bool keep_waiting(const struct node *n, struct leaving *l, struct clock_poll *poll)
{
	int64_t later_ms;

	round_set_blocked(!l->going);
	later_ms = l->going ? 0 : round_moved_ms();
	if (later_ms)
		poll->deadline_ms = later_ms + n->run->inv->timeouts.drain_ms;
	l->gives_way = round_must_give_way();
	return !l->gives_way && run_pause(n->run, poll);
}

static int look_at_pods(struct node *n, struct kube_pods *out, struct err *err)
{
	if (list_pods(n, out, err) < 0)
		return -1;
	return n->leaving ? 0 : drain_need_kubelet(n, out, err);
}

/* Returns how many pods are left when the time is up. */
static int empty(struct node *n, struct leaving *l, struct err *err)
{
	struct clock_poll poll;
	int left;

	if (look_at_pods(n, &l->first, err) < 0 || drain_check_again(n, &l->first, err) < 0)
		return -1;
	poll = clock_poll_start(n->run->inv->timeouts.drain_ms, DRAIN_ASK_AGAIN_MS);
	for (left = evict_all(n, l, &l->first, err); left > 0;
	     left = evict_all(n, l, &l->now, err)) {
		run_progress(n, "drain", buf_str(&l->why));
		if (!keep_waiting(n, l, &poll))
			break;
		kube_pods_release(&l->now);
		if (look_at_pods(n, &l->now, err) < 0)
			return -1;
	}
	return left;
}

/* Pods that other drains wait for may fit only on this node. */
static int give_way(struct node *n, struct leaving *l, struct err *err)
{
	run_note(n, "takes pods again until earlier drains have ended: %s", buf_str(&l->why));
	if (cordon(n, false, err) < 0)
		return -1;
	if (!round_await_turn())
		return err_set(err, ERR_INTERRUPTED, "was not drained, because the run has ended");
	round_set_blocked(false);
	release_leaving(l);
	*l = (struct leaving){ .why = BUF_INIT };
	if (cordon(n, true, err) < 0)
		return -1;
	return empty(n, l, err);
}

static void tell_timeout(const struct leaving *l, int left, struct err *err)
{
	auto_buf struct buf next = BUF_INIT;

	if (l->refused)
		buf_printf(
			&next,
			"; move the pod, or end it with 'kubectl -n %s delete pod %s' during the "
			"next drain",
			l->refused->space, l->refused->name);
	err_set(err, ERR_UNHEALTHY, "%d pod%s did not leave the node in time; %s%s", left,
		left == 1 ? "" : "s", buf_str(&l->why), buf_str(&next));
}

/* If it fails, the node can be used again. */
static int drain(struct node *n, struct err *err)
{
	AUTO(release_leaving) struct leaving l = { .why = BUF_INIT };
	auto_err struct err ignored = ERR_INIT;
	int left;

	if (cordon(n, true, err) < 0)
		return -1;
	left = empty(n, &l, err);
	while (left > 0 && l.gives_way)
		left = give_way(n, &l, err);
	if (!left) {
		tell_newcomers(n, &l);
		emptied = n;
		return 0;
	}
	if (left > 0 && run_stopped(n->run))
		err_set(err, ERR_INTERRUPTED, "interrupted while draining the node");
	else if (left > 0)
		tell_timeout(&l, left, err);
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
	int rc = run_step(n, &step, err);

	emptied = NULL;
	round_end_drain();
	return rc;
}

bool round_is_next(const struct kube_node *k)
{
	for (size_t i = 0; k && i < k->ntaints; i++)
		if (!strcmp(k->taints[i].key, ROUND_NEXT))
			return true;
	return false;
}

int round_mark_next(const struct node *n, bool is_next, struct err *err)
{
	bool changed;

	return kube_set_taint(n->run->now->api, n->name, ROUND_NEXT, "PreferNoSchedule", is_next,
			      &changed, err);
}

static int check_uncordoned(struct node *n, struct err *err)
{
	const struct kube_node *k;
	bool ours;

	if (cluster_read_member(n, err) < 0)
		return -1;
	pthread_mutex_lock(&n->run->lock);
	k = cluster_member(n->run, n->name);
	ours = k && (k->cordoned_by_hactl || round_is_next(k));
	pthread_mutex_unlock(&n->run->lock);
	return run_done_if(!ours, "the node is cordoned");
}

static int uncordon(struct node *n, struct err *err)
{
	auto_err struct err why = ERR_INIT;

	if (!n->inv->control_plane && round_mark_next(n, false, &why) < 0)
		run_warn(n, "cannot remove the taint " ROUND_NEXT ": %s", why.msg);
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
