/* A cluster whose endpoint or VIP is not yet the one in hactl.yaml. */
#ifndef CLUSTER_ENDPOINT_H
#define CLUSTER_ENDPOINT_H

#include "cluster/cluster.h"

/* Opens an admin.conf for another server than it names, unless that is NULL. */
struct kube *cluster_open_at(const struct buf *admin_conf, const char *server,
			     const struct kube_dial *dial, struct err *err) MUST_CHECK;
/* Returns the address and port of the node's own API server. The caller frees it. */
char *cluster_own_server(const struct node *n);
/* Some installers point admin.conf at localhost. Returns the cluster's endpoint then, and keeps it
 * as now->stored_endpoint. Returns NULL for any other admin.conf. */
const char *cluster_find_endpoint(struct node *n, const struct buf *admin_conf);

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
