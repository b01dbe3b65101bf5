/* Puts one machine in the place of another, under one lock. */
#include "apply/apply.h"
#include "cluster/begun.h"
#include "remove/remove.h"
#include "round/round.h"

static int join(struct node *old, struct node *new, struct err *err)
{
	int rc;

	old->target = false;
	new->target = true;
	rc = apply_cluster(new->run, err);
	new->would_join = new->run->would_change && !cluster_has(new);
	return rc;
}

static int leave(const struct replace_pair *x, struct err *err)
{
	x->new->target = false;
	x->old->target = true;
	return remove_targets(x->old->run, err);
}

static int prepare(const struct replace_pair *x, struct err *err)
{
	struct run *r = x->old->run;

	r->reads_certs = true;
	if (begun_open(r, WORK_JOIN, err) < 0)
		return -1;
	x->new->target = false;
	x->old->target = true;
	if (remove_check(r, err) < 0)
		return -1;
	return x->confirm(r, err);
}

/* The new machine has the old one's name and address. */
static int come_back(struct run *r, struct err *err)
{
	struct node *n = r->nodes;

	while (!n->target)
		n++;
	n->dead = n->leaving = n->would_leave = false;
	n->etcd_id = 0;
	return apply_cluster(r, err);
}

/* A running node leaves last, so that the cluster survives a failure throughout. */
int replace_node(const struct replace_pair *x, struct err *err)
{
	struct run *r = x->old->run;

	if (prepare(x, err) < 0)
		return -1;
	if (!x->old->dead)
		return join(x->old, x->new, err) < 0 ? -1 : leave(x, err);
	if (leave(x, err) < 0)
		return -1;
	if (x->old != x->new)
		return join(x->old, x->new, err);
	run_todo(x->old, "would forget its host key, and join the new machine");
	if (run_live(r, x->forget_key, err) < 0)
		return -1;
	r->continues_with = x->apply; /* 'replace' would take the new machine for the old one */
	return run_live(r, come_back, err);
}
