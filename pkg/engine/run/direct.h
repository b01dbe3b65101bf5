/* The cluster's own addresses, which nodes reach without a proxy. */
#ifndef RUN_DIRECT_H
#define RUN_DIRECT_H

#include "run/run.h"

/* Lists them with commas. The caller frees it. */
char *run_no_proxy(const struct run *r);
/* Passes them to all later scripts on the nodes. Not while nodes run in parallel. */
void run_update_direct(struct run *r);

#endif
