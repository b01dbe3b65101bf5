/*
 * Removes a node's etcd member before the node is reset after an interrupted join.
 *
 * kubeadm reset does that, too. But if etcd has no leader at that moment, it continues and deletes
 * the data of a member that still counts. With two members, that costs the quorum.
 */
#define _GNU_SOURCE
#include <string.h>

#include "base/clock.h"
#include "cluster/etcd.h"
#include "ha/ha.h"
#include "steps/steps.h"

#define PATIENCE_MS 30000

static bool resets_member(const struct node *n)
{
	return n->target && n->remote && n->run->now->api && n->facts.interrupted &&
	       n->facts.has_etcd_manifest && !n->run->kubeadm.external_etcd &&
	       (n->may_reset || n->run->dry_run) && steps_would_reset(n);
}

static bool some_member_is_reset(const struct run *run)
{
	for (size_t i = 0; i < run->n; i++)
		if (resets_member(&run->nodes[i]))
			return true;
	return false;
}

static int cannot(struct node *n, struct err *err)
{
	return err_wrap(
		err,
		"%s: the join was interrupted, and its etcd member cannot be removed to start over",
		n->name);
}

/* Retries, because etcd holds elections while members are added and removed. */
static int look(struct run *run, struct cluster_etcd *e, struct err *err)
{
	struct clock_poll poll = run_poll(run, PATIENCE_MS, 1000);
	struct err why = ERR_INIT;
	int rc;

	do {
		err_clear(&why);
		cluster_etcd_release(e);
		rc = cluster_ask_etcd(run, e, &why);
		if (rc == 0 && e->running)
			return 0;
	} while (run_pause(run, &poll));
	if (rc < 0)
		*err = why;
	return rc;
}

/* Removes the node's member if it is running (wanted) or not running (!wanted). Keeps the last
 * voting member. */
static int let_go(struct node *n, bool wanted, struct err *err)
{
	auto_cluster_etcd struct cluster_etcd e = { .voting = 0 };
	const struct etcd_member *m;
	bool runs;

	if (look(n->run, &e, err) < 0)
		return cannot(n, err);
	m = cluster_etcd_member_at(&e, n);
	runs = m && m->runs;
	n->left_etcd = !m && e.running;
	if (!m || (e.voting <= 1 && !m->learner) || runs != wanted)
		return 0;
	if (!m->learner && ha_can_remove_member(e.voting, e.running, runs, err) < 0)
		return cannot(n, err);
	if (n->run->dry_run)
		return 0;
	n->run->attempted = true;
	if (cluster_remove_member(n->run, m, err) < 0)
		return cannot(n, err);
	n->left_etcd = true;
	return 0;
}

/* Removes stopped members first, because each removal makes the required quorum smaller. */
static int look_guard(struct node *all, struct err *err)
{
	struct run *run = all->run;

	for (int runs = 0; runs <= 1; runs++)
		for (size_t i = 0; i < run->n; i++) {
			struct node *n = &run->nodes[i];

			if (resets_member(n) && !n->left_etcd && let_go(n, runs, err) < 0)
				return -1;
		}
	return 0;
}

int steps_leave_etcd(struct run *r, struct err *err)
{
	static const struct step step = {
		.name = "guard",
		.doing = "removing its etcd member",
		.check = look_guard,
	};

	return some_member_is_reset(r) ? run_step(&r->all, &step, err) : 0;
}
