/* Which nodes serve the API, and whether the cluster can do without one for a while, or for good.
 */
#ifndef CLUSTER_SERVE_H
#define CLUSTER_SERVE_H

#include "cluster/cluster.h"

/* Returns 0 if the node's own API server and its etcd answer. Asks once, so it is for waits: a
 * guard calls live_works(). */
int cluster_check_api(const struct node *n, struct err *err) MUST_CHECK;
/* Returns true if they answer at all, however overloaded they are. */
bool cluster_is_only_slow(const struct node *n);
/* Sets *expires to the end of the certificate that the node's API server presents. */
int cluster_served(struct node *n, int64_t *expires, struct err *err) MUST_CHECK;

/* Counts the control-plane nodes that serve, but one (NULL: all). Sets sick to the others, each
 * with its reason. */
int cluster_count_serving(struct run *r, const struct node *but, struct strs *sick);
/* Returns true if that count stays 0 for LIVE_LAST_MS. */
bool cluster_is_unserved(struct run *r, const struct node *but, struct strs *sick);
/* Waits until all control-plane nodes but one (NULL: all) serve. If none does for LIVE_LAST_MS, not
 * even that one, there is nothing to protect, and it succeeds. */
int cluster_wait_healthy(struct run *r, struct node *but, struct err *err) MUST_CHECK;

/* May its pods stop for a while? May it leave for good? Sets ERR_QUORUM if not. */
int cluster_can_spare(const struct node *n, struct err *err) MUST_CHECK;
int cluster_can_lose(const struct node *n, struct err *err) MUST_CHECK;

/* Checks that etcd can accept a new member. */
int cluster_check_quorum(struct run *r, struct err *err);

#endif
