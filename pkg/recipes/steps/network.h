/* The pod network of one node. */
#ifndef STEPS_NETWORK_H
#define STEPS_NETWORK_H

#include "cluster/cluster.h"

/* Returns true if the API has the DaemonSet of a network plugin. */
bool steps_has_plugin(const struct run *r);
/* A step for a node whose bridge has an earlier pod subnet. Its pods restart. */
int steps_renew_subnet(struct node *n, struct err *err);
int steps_renew_subnets(struct run *r, run_pick *pick, struct err *err); /* where needed */

#endif
