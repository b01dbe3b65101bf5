#include "round/dns.h"

#include <string.h>

#include "steps/steps.h"

#define SPREAD_MS 30000

/* The other pods of CoreDNS. */
struct others {
	int here, elsewhere; /* ready ones; a DaemonSet's pod here ends with the node */
	int starting, unschedulable;
};

/* but may be NULL. */
static int count_others(const struct run *r, const char *node, const struct kube_pod *but,
			struct others *out, struct err *err)
{
	auto_kube_pods struct kube_pods pods = { NULL, 0 };

	*out = (struct others){ 0 };
	if (kube_list_dns_pods(r->now->api, &pods, err) < 0)
		return -1;
	for (size_t i = 0; i < pods.n; i++) {
		const struct kube_pod *p = &pods.v[i];
		bool is_here = !strcmp(p->node, node);

		if (p->ends || p->finished || (but && !strcmp(p->uid, but->uid)))
			continue;
		if (p->is_unschedulable)
			out->unschedulable++;
		else if (!p->ready)
			out->starting += !p->has_lost_node && !p->of_daemon_set;
		else if (is_here)
			out->here += !p->of_daemon_set;
		else
			out->elsewhere++;
	}
	return 0;
}

static int evict_unless_last(const struct node *n, const struct kube_pod *p, struct buf *why,
			     struct err *err)
{
	struct kube *api = n->run->now->api;
	struct others o;

	if (count_others(n->run, n->name, p, &o, err) < 0)
		return -1;
	if (o.here || o.elsewhere || !p->ready || !p->controlled)
		return kube_evict(api, p, false, why, err);
	if (o.unschedulable && !o.starting) {
		run_warn(n, "no other node can run CoreDNS, so DNS is down until one can");
		return kube_evict(api, p, false, why, err);
	}
	buf_puts(why, "it is the last ready pod of CoreDNS, and its successor is not ready");
	return p->is_released ? 0 : kube_release_pod(api, p, err);
}

/* Two workers of a window must not each count on the other's pod. */
int round_evict_dns(const struct node *n, const struct kube_pod *p, struct buf *why,
		    struct err *err)
{
	static pthread_mutex_t one_at_a_time = PTHREAD_MUTEX_INITIALIZER;
	int rc;

	pthread_mutex_lock(&one_at_a_time);
	rc = evict_unless_last(n, p, why, err);
	pthread_mutex_unlock(&one_at_a_time);
	return rc;
}

/* It only makes an outage less likely, so it never fails. */
static int spread(struct node *n, struct err *)
{
	struct clock_poll poll = run_poll(n->run, SPREAD_MS, 1000);
	auto_err struct err ignored = ERR_INIT;
	struct others o;

	if (n->name && (count_others(n->run, n->name, NULL, &o, &ignored) < 0 || o.here < 2))
		return 0;
	if (!steps_spread_dns(n->run))
		return 0;
	RUN_AWAIT(n->run, &poll,
		  count_others(n->run, "", NULL, &o, &ignored) < 0 || o.unschedulable ||
			  (o.elsewhere >= 2 && !o.starting));
	return 0;
}

int round_spread_dns(struct node *n, struct err *err)
{
	static const struct step step = { .name = "dns",
					  .doing = "spreading the pods of CoreDNS",
					  .check = spread,
					  .live = true };

	return run_step(n, &step, err);
}
