/*
 * Removes a node's etcd member before the node is reset after an interrupted join.
 *
 * kubeadm reset does that, too. But if etcd has no leader at that moment, it continues and deletes
 * the data of a member that still counts. With two members, that costs the quorum.
 */
#include <string.h>

#include "cluster/etcd.h"
#include "ha/ha.h"
#include "steps/repair.h"

#define PATIENCE_MS 30000

static bool resets_member(const struct node *n)
{
	return n->target && n->remote && n->run->now->api && n->facts.has_etcd_manifest &&
	       !run_plane(n->run)->external_etcd && !n->spared && !n->left_etcd &&
	       steps_would_reset(n);
}

static struct node *first_to_reset(struct run *run)
{
	for (size_t i = 0; i < run->n; i++)
		if (resets_member(&run->nodes[i]))
			return &run->nodes[i];
	return NULL;
}

static int cannot(const struct node *n, struct err *err)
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

/* Returns the node whose member goes next, or NULL. Stopped members go first, because each removal
 * makes the required quorum smaller. The last voting member stays. */
static struct node *next_to_go(struct run *run, const struct cluster_etcd *e)
{
	struct node *running = NULL;

	for (struct node *n = run->nodes; n < run->nodes + run->n; n++) {
		const struct etcd_member *m = cluster_etcd_member_at(e, n);

		if (!resets_member(n))
			continue;
		n->left_etcd = !m && e->running;
		if (!m || (e->voting <= 1 && !m->learner))
			continue;
		if (!m->runs)
			return n;
		running = running ? running : n;
	}
	return running;
}

/* Sets *next to that node. Fails if etcd's quorum cannot do without its member. */
static int choose(struct run *run, struct cluster_etcd *e, struct node **next, struct err *err)
{
	const struct etcd_member *m;

	*next = first_to_reset(run);
	if (!*next)
		return 0;
	if (look(run, e, err) < 0)
		return cannot(*next, err);
	*next = next_to_go(run, e);
	m = *next ? cluster_etcd_member_at(e, *next) : NULL;
	if (m && !m->learner && ha_can_remove_member(e->voting, e->running, m->runs, err) < 0)
		return cannot(*next, err);
	return 0;
}

static int check_members(struct node *all, struct err *err)
{
	auto_cluster_etcd struct cluster_etcd e = { .voting = 0 };
	struct node *next;

	if (choose(all->run, &e, &next, err) < 0)
		return -1;
	return run_done_if(!next, "etcd lists a member that does not belong to a node");
}

static int remove_members(struct node *all, struct err *err)
{
	auto_cluster_etcd struct cluster_etcd e = { .voting = 0 };
	struct node *n;

	while (choose(all->run, &e, &n, err) == 0) {
		if (!n)
			return 0;
		if (cluster_remove_member(all->run, cluster_etcd_member_at(&e, n), err) < 0)
			return cannot(n, err);
		n->left_etcd = true;
	}
	return -1;
}

/* A step of the whole cluster, because it asks etcd through the sessions of all nodes. */
int steps_leave_etcd(struct run *r, struct err *err)
{
	static const struct step step = {
		.name = "guard",
		.doing = "removing etcd members of interrupted joins",
		.action = "remove etcd members of interrupted joins",
		.check = check_members,
		.apply = remove_members,
	};

	return first_to_reset(r) ? run_step(&r->all, &step, err) : 0;
}
