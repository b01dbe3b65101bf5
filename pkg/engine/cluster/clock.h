/* Compares the nodes' clocks with each other, and with that of this machine. */
#ifndef CLUSTER_CLOCK_H
#define CLUSTER_CLOCK_H

#include "run/run.h"

/* Adds a problem for each node whose clock differs. */
void cluster_check_clocks(struct run *r);
/* Fails, and names the nodes, if control-plane clocks differ too much to make certificates. */
int cluster_check_signing_clocks(struct run *r, struct err *err) MUST_CHECK;
/* Returns how far this machine's clock is ahead of all nodes' clocks, if it is off by more than an
 * hour; or else 0. Negative if it is behind. */
int64_t cluster_own_clock_ms(const struct run *r);
/* If this machine's clock is too wrong to check certificates, adds a problem and returns false. */
bool cluster_check_own_clock(const struct run *r) MUST_CHECK;
/* For a certificate that is not valid yet on a node. If its clock is behind the others, adds a
 * problem and returns false. */
bool cluster_check_lag(const struct node *n, const char *certificate) MUST_CHECK;
/* Returns "the clocks of m1 and this machine, which differ by 9 min", or NULL if all nodes and
 * hosts have this machine's time. The caller frees it. */
char *cluster_find_other_clock(const struct run *r);
/* Fails if there is one. For work on certificates that are not valid yet. */
int cluster_need_same_clocks(const struct run *r, struct err *err) MUST_CHECK;

#endif
