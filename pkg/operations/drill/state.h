/* The state of a drill. Private to the drill. */
#ifndef DRILL_STATE_H
#define DRILL_STATE_H

#include "drill/drill.h"

struct drill {
	struct run *run;
	struct drill_options opt;
	/* The first n are the control plane. The etcd machines follow, or the worker to break. */
	struct node *nodes[PROBE_TARGETS_MAX + INVENTORY_ETCD_MAX];
	size_t n;
	struct probe *probe;
	struct drill_watch *watch;
	struct drill_client *client;
	struct drill_workloads *workloads; /* during a scenario that measures them */
	int64_t open_ms;
	int victim;  /* opt.node, or the holder or leader that drill_check() found */
	bool booted; /* the node can be reached again after its power was cut */
};

/* The probe's target 0 is the endpoint, which is skipped if it exists only on the nodes. */
static inline unsigned drill_first_target(const struct drill *d)
{
	return inventory_has_outside(d->run->inv) ? 0 : 1;
}

/* Returns the node to break if it is a worker or an etcd machine, or NULL. */
static inline struct node *drill_worker(const struct drill *d)
{
	return d->victim >= (int)d->n ? d->nodes[d->victim] : NULL;
}

/* Returns a control-plane node other than the victim. Call drill_check() first. */
static inline const struct node *drill_survivor(const struct drill *d)
{
	return d->nodes[d->victim == 0];
}

/* Replaces d->client. Has the form that run_live_with() takes. */
int drill_open_client(void *drill, struct err *err) MUST_CHECK;
/* Returns the index of the node that leads the controller manager, or -1. */
int drill_find_leader(struct drill *d, struct err *err) MUST_CHECK;
/* Fails unless it can be reached and is Ready. */
int drill_check_worker(struct node *n, struct err *err) MUST_CHECK;

#endif
