/* A cluster whose endpoint or VIP is not yet the one in hactl.yaml. */
#ifndef CLUSTER_ENDPOINT_H
#define CLUSTER_ENDPOINT_H

#include "cluster/cluster.h"

/* Compares the endpoint of the API that was opened with hactl.yaml. Another one is an error unless
 * the run reconfigures. Sets now->former, former_vip and vip_is_new. */
int cluster_check_endpoint(struct run *r, struct err *err) MUST_CHECK;

/* If the cluster still has formerEndpoint, or a keepalived that hactl did not configure, points
 * r->inv to a copy that says so. Does nothing in a run that needs the files as they are. */
void cluster_follow_endpoint(struct run *r);

/* Returns true if hactl's keepalived.conf can replace the node's own, because that moves no other
 * address than the VIP and the former one. */
bool cluster_can_take_over(const struct node *n);

#endif
