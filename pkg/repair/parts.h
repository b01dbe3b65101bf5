/* The recipes of the cures. Private to this module. Each works on the targets, and finds the last
 * check's results in node.status. */
#ifndef REPAIR_PARTS_H
#define REPAIR_PARTS_H

#include "repair/repair.h"
#include "status/cures.h"

/* ---- cures.c ---- */

int repair_run_cure(const struct status *st, enum cure cure, struct err *err) MUST_CHECK;
/* Returns true if the cluster must be checked again after each node. */
bool repair_goes_alone(enum cure cure);

/* A function of templates/repair/repair.sh. */
struct repair_call {
	const char *how;
	const char *with; /* its arguments, one on each line; may be NULL */
	const char *text; /* a file for it, which is not logged; may be NULL */
};

int repair_call(struct node *n, struct repair_call call, struct err *err) MUST_CHECK;
/* Lets the kubelet start the static pods that fail, without its usual pause. */
int repair_wake(struct node *n, struct err *err) MUST_CHECK;
/* Fails if the kubelet would not start again. */
int repair_check_kubelet(struct node *n, struct err *err) MUST_CHECK;

/* Defines a step for one function that changes a node. The next check shows its effect. */
#define REPAIR_STEP(function, ...) \
	int function(struct node *n, struct err *err) \
	{ \
		static const struct step step = { __VA_ARGS__ }; \
\
		return run_step(n, &step, err); \
	}

/* ---- services.c ---- */

run_work repair_name, repair_containerd, repair_runtime, repair_balancers, repair_keepalived,
	repair_option, repair_checkpoint, repair_unit, repair_resolver, repair_kubelet,
	repair_copies, repair_pods, repair_leases, repair_node;

/* ---- files.c ---- */

/* Appends a file of the node, which must exist. */
int repair_read(const struct node *n, const char *path, struct buf *out, struct err *err)
	MUST_CHECK;
run_work repair_files, repair_kubelet_files, repair_manifests;
run_recipe repair_addresses, repair_proxy, repair_dns;

/* ---- member.c ---- */

run_work repair_member, repair_peer_url;
run_recipe repair_learners;

/* ---- compare.c ---- */

/* Fails unless the members on all other nodes have the same data. */
run_work repair_compare_members;

/* ---- dead.c ---- */

run_work repair_taint;

#endif
