/* Cures what pkg/operations/status finds. */
#ifndef REPAIR_REPAIR_H
#define REPAIR_REPAIR_H

#include "run/run.h"

extern const struct cure *const repair_cures[]; /* for cluster_ops.cures */

struct repair_wish {
	bool has_names; /* only the targets are changed, and their risks count, too */
	/* Asks a question that ends with "[y/N] ", and fails unless the user agrees. */
	int (*confirm)(struct run *r, const char *question, struct err *err);
};

/* Connects, and repairs until no cure is left. Sets ERR_UNHEALTHY if a problem is. */
int repair_cluster(struct run *r, const struct repair_wish *wish, struct err *err) MUST_CHECK;
/* Connects, and frees the pods and volumes of the targets, whose machines must be off. */
int repair_dead(struct run *r, const struct repair_wish *wish, struct err *err) MUST_CHECK;

#endif
