/* A Node that is registered again, or restored, can get another pod subnet. */
#ifndef CLUSTER_SUBNET_H
#define CLUSTER_SUBNET_H

#include "cluster/cluster.h"

/* Returns the address of the node's bridge if that is in none of its pod subnets, although the
 * network plugin uses these. Otherwise NULL. Borrowed. Not while nodes run in parallel. */
const char *cluster_old_bridge(const struct node *n);

#endif
