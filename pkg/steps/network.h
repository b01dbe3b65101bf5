/* The pod network of one node. */
#ifndef STEPS_NETWORK_H
#define STEPS_NETWORK_H

#include "cluster/cluster.h"

/* Returns true if the API has the DaemonSet of a network plugin. */
bool steps_has_plugin(const struct run *r);
/* Deletes the node's pods of the plugin, and with with_proxy that of kube-proxy. Spares a ready
 * one whose successor might fail. */
int steps_restart_network(struct node *n, bool with_proxy, struct err *err) MUST_CHECK;
/* A step for a node whose bridge has an earlier pod subnet. Its pods restart. */
int steps_renew_subnet(struct node *n, struct err *err);
int steps_renew_subnets(struct run *r, struct err *err); /* of the targets that need it */

#endif
