/* Begins and ends a run. session() does this for commands. */
#ifndef RUN_START_H
#define RUN_START_H

#include "run/run.h"

/* How a node takes part. ABSENT: not at all. BYSTANDER: a helper that is also skipped if its host
 * key is unknown. HELPER: used if it can be reached. TARGET: the run fails without it. DEAD: the
 * run is about a machine that is gone, and does not contact it. */
enum run_part { RUN_ABSENT, RUN_BYSTANDER, RUN_HELPER, RUN_TARGET, RUN_DEAD };

/* Selects the nodes of inv by their part, and reads kubeadm.config. */
int run_init(struct run *r, const struct inventory *inv, const struct run_options *opt,
	     enum run_part (*part)(const void *ctx, const struct inv_node *n), const void *ctx,
	     struct err *err) MUST_CHECK;
void run_release(struct run *r);

/* Runs a command's recipe on its own thread, and passes events to the observer on this one. */
int run_start(struct run *r, run_recipe *recipe, struct err *err) MUST_CHECK;

#endif
