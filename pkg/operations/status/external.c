/* An external etcd. Each control-plane node asks the endpoints of its own API server. */
#include <string.h>

#include "status/look.h"

static bool is_same(const struct external_endpoint *a, const struct external_endpoint *b)
{
	return !strcmp(a->url, b->url) && (a->through == b->through || !external_is_local(a));
}

/* Keeps the best answer of each endpoint. */
static void add_endpoint(struct status_external *x, const struct external_endpoint *e)
{
	for (size_t i = 0; i < x->n; i++)
		if (is_same(x->v[i], e)) {
			x->v[i] = e->answer > x->v[i]->answer ? e : x->v[i];
			return;
		}
	if (x->n < STATUS_MAX_ETCD)
		x->v[x->n++] = e;
}

/* Members that have no endpoint, as behind a load balancer, would seem to be down. */
static void count_members(struct status *st)
{
	int unknown = 0;

	for (size_t i = 0; i < st->n; i++) {
		struct external_etcd *own = &st->nodes[i].external;

		for (struct external_endpoint *e = own->v; e < own->v + own->n; e++)
			if (e->answer == EXTERNAL_ANSWERS)
				cluster_etcd_add(&st->etcd, &e->state, &e->members);
	}
	for (size_t i = 0; i < st->external.n; i++)
		unknown += st->external.v[i]->answer == EXTERNAL_SILENT;
	if (st->etcd.answering + unknown < st->etcd.voting)
		cluster_etcd_release(&st->etcd);
}

void status_combine_external(struct status *st)
{
	struct status_external *x = &st->external;

	*x = (struct status_external){ .n = 0 };
	for (size_t i = 0; i < st->n; i++)
		for (size_t e = 0; e < st->nodes[i].external.n; e++)
			add_endpoint(x, &st->nodes[i].external.v[e]);
	for (size_t i = 0; i < x->n; i++) {
		x->checked += x->v[i]->answer != EXTERNAL_UNCHECKED;
		x->running += external_has_leader(x->v[i]);
	}
	if (x->n && !run_has_members(st->run))
		count_members(st);
}

static const struct node *owner_of(const struct status *st, const struct external_endpoint *e)
{
	return external_is_local(e) ? e->through : &st->run->all;
}

static void judge_endpoint(struct status *st, const struct external_endpoint *e)
{
	if (e->answer == EXTERNAL_UNCHECKED)
		RISK(owner_of(st, e), "etcd-endpoint-not-checked",
		     "cannot check the external etcd at %s: %s\n"
		     "check it and save its snapshots with etcdctl",
		     e->url, e->why);
	else if (e->answer == EXTERNAL_SILENT)
		PROBLEM(owner_of(st, e), "etcd-endpoint-down",
			"the external etcd at %s is not reachable: %s\n"
			"check etcd on that machine",
			e->url, e->why);
	else if (!e->state.leader)
		PROBLEM(owner_of(st, e), "etcd-endpoint-no-leader",
			"the external etcd at %s has no leader\n"
			"start the stopped members, or check the network between them",
			e->url);
}

/* Reports an endpoint that answers only other nodes. */
static void judge_routes(struct status *st, const struct external_endpoint *best)
{
	for (size_t i = 0; i < st->n && best->answer == EXTERNAL_ANSWERS; i++) {
		const struct external_etcd *own = &st->nodes[i].external;

		for (const struct external_endpoint *e = own->v; e < own->v + own->n; e++)
			if (is_same(e, best) && e->answer != EXTERNAL_ANSWERS)
				PROBLEM(e->through, "etcd-endpoint-cut-off",
					"cannot use the external etcd at %s, which other nodes "
					"reach: %s\n"
					"check the firewalls, and the API server's files for etcd",
					e->url, e->why);
	}
}

/* All members list the same alarms. */
static void judge_alarms(struct status *st, const struct external_endpoint *e, struct strs *seen)
{
	for (size_t i = 0; i < e->alarms.n; i++) {
		if (strs_has(seen, e->alarms.v[i]))
			continue;
		strs_add(seen, e->alarms.v[i]);
		PROBLEM(&st->run->all, "etcd-external-alarm",
			"the external etcd has the alarm %s, and accepts no writes\n"
			"remove its cause, then run 'etcdctl alarm disarm'",
			e->alarms.v[i]);
	}
}

void status_judge_external(struct status *st)
{
	const struct external_endpoint *first = NULL;
	auto_strs struct strs alarms = STRS_INIT;

	for (size_t i = 0; i < st->external.n; i++) {
		const struct external_endpoint *e = st->external.v[i];

		judge_endpoint(st, e);
		judge_routes(st, e);
		judge_alarms(st, e, &alarms);
		if (e->answer != EXTERNAL_ANSWERS)
			continue;
		if (first && e->state.cluster != first->state.cluster)
			PROBLEM(owner_of(st, e), "etcd-endpoints-differ",
				"%s and %s are in different etcd clusters\n"
				"stop the member whose data is old or empty",
				first->url, e->url);
		first = first ? first : e;
	}
}
