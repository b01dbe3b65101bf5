/* Keeps a drain from evicting pods that the API would not create again. */
#include "cluster/problem.h"
#include "kube/successor.h"
#include "round/drain.h"

#define FIRST_LOOK_MS 20000
#define MOVED_WEBHOOK_MS 120000 /* the previous drain may have evicted its pod */
#define SLOW_MS 8000            /* a webhook with failurePolicy Ignore has timed out */

#define REFUSED "pod %s/%s would not be created again: %s"
#define NEXT_STEP "%s, or use --allow-pod-loss to evict the pod anyway"

void drain_asked_release(struct drain_asked *asked)
{
	strs_release(&asked->controllers);
}

static bool needs_question(const struct kube_pod *p, const struct drain_asked *asked)
{
	return !asked->is_over && !drain_leaves_alone(p) && !p->finished && !p->ends &&
	       *p->controller_uid && !strs_has(&asked->controllers, p->controller_uid);
}

/* A stuck node loses its pods anyway, and one of them may be the webhook's. */
static bool only_warns(const struct node *n)
{
	return n->run->opt.drain.force || drain_is_stuck(n);
}

static enum kube_admission ask_patiently(struct node *n, const struct kube_pod *p, int patience_ms,
					 bool *is_slow, struct buf *why)
{
	struct clock_poll poll = run_long_poll(n->run, patience_ms, DRAIN_ASK_AGAIN_MS);

	for (;;) {
		int64_t begin_ms = clock_ms();
		enum kube_admission found = kube_try_successor(n->run->now->api, p, why);

		*is_slow = clock_ms() - begin_ms > SLOW_MS;
		if (found == KUBE_NO_OBJECTION || found == KUBE_DENIED || only_warns(n))
			return found;
		run_saw("%s", buf_str(why));
		if (!run_pause(n->run, &poll))
			return found;
	}
}

/* Returns what the user must do before the pod is evicted, or NULL. */
static const char *find_cure(struct node *n, const struct kube_pod *p, int patience_ms,
			     struct drain_asked *asked, struct buf *why)
{
	enum kube_admission found;
	bool is_slow;

	if (!needs_question(p, asked))
		return NULL;
	strs_add(&asked->controllers, p->controller_uid);
	found = ask_patiently(n, p, patience_ms, &is_slow, why);
	asked->is_over = is_slow || found == KUBE_WEBHOOK_FAILS || found == KUBE_NO_ANSWER;
	if (asked->is_over && found != KUBE_WEBHOOK_FAILS)
		run_warn(n, "cannot check that all evicted pods would be created again: %s",
			 found == KUBE_NO_ANSWER ? buf_str(why) :
						   "the API or a webhook is too slow");
	if (found == KUBE_NO_OBJECTION || found == KUBE_NO_ANSWER)
		return NULL;
	if (!only_warns(n))
		return found == KUBE_DENIED ?
			       "create what is missing, change the workload or the policy" :
			       "repair the webhook";
	run_warn(n, REFUSED, p->space, p->name, buf_str(why));
	return NULL;
}

void drain_check_successors(struct node *n, const struct kube_pods *pods, struct drain_asked *asked)
{
	AUTO(drain_asked_release) struct drain_asked apart = { .controllers = STRS_INIT };
	auto_buf struct buf why = BUF_INIT;

	if (pods->n && drain_is_stuck(n))
		asked = &apart; /* its warnings must not hide the problems of other nodes */
	for (const struct kube_pod *p = pods->v; p < pods->v + pods->n; p++) {
		const char *cure = find_cure(n, p, FIRST_LOOK_MS, asked, &why);

		if (cure)
			PROBLEM(n, "pod-cannot-return", REFUSED "\n" NEXT_STEP, p->space, p->name,
				buf_str(&why), cure);
	}
}

int drain_need_successors(struct node *n, const struct kube_pods *pods, struct err *err)
{
	AUTO(drain_asked_release) struct drain_asked asked = { .controllers = STRS_INIT };
	auto_buf struct buf why = BUF_INIT;

	for (const struct kube_pod *p = pods->v; p < pods->v + pods->n; p++) {
		const char *cure = find_cure(n, p, MOVED_WEBHOOK_MS, &asked, &why);

		if (run_stopped(n->run))
			return err_set(err, ERR_INTERRUPTED, "interrupted while draining the node");
		if (cure)
			return err_set(err, ERR_FAILED, REFUSED "; " NEXT_STEP, p->space, p->name,
				       buf_str(&why), cure);
	}
	return 0;
}
