/* Some installers give each worker a proxy to the API servers, and point kube-proxy at localhost.
 */
#ifndef PREFLIGHT_PROXY_H
#define PREFLIGHT_PROXY_H

#include "cluster/cluster.h"

/* Returns 1 if kube-proxy uses localhost, and that is not the endpoint. */
int preflight_has_local_proxy(struct run *r, struct err *err) MUST_CHECK;
/* Returns true if such a kube-proxy moves to the VIP, because a worker without a proxy joins. */
bool preflight_moves_proxy(const struct run *r);
/* Otherwise, adds a problem for each of these workers. */
int preflight_check_proxy(struct run *r, struct err *err) MUST_CHECK;

#endif
