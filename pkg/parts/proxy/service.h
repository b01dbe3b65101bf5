/*
 * failover.localAPI: the Service kubernetes leads to the nodes' proxies. API servers with
 * endpoint-reconciler-type=none leave its endpoints to hactl. A second EndpointSlice carries the
 * traffic while they switch one by one, and is the record that the cluster has the feature.
 */
#ifndef PROXY_SERVICE_H
#define PROXY_SERVICE_H

#include "kube/kube.h"
#include "run/run.h"

struct proxy_service {
	bool is_on;
	const char *lag; /* what proxy_apply_service() would correct, or NULL */
	bool is_harmful; /* that lag, for pods */
};
int proxy_compare_service(const struct run *r, struct kube *k, struct proxy_service *out,
			  struct err *err) MUST_CHECK;

/* Adds the second slice, before the first API server switches. */
int proxy_begin_service(struct run *r, struct err *err);
/* Writes or removes the objects, according to the API servers' options. */
int proxy_apply_service(struct run *r, struct err *err);
/* The same after a restore, whose data may be from a time with proxies. Only warns of a failure. */
int proxy_restore_service(struct run *r, struct err *err);

/* Lists the network policies that may block the API once the Service leads to the proxies or, with
 * is_back, to the servers again: "NetworkPolicy shop/egress". */
int proxy_list_policies(const struct run *r, bool is_back, struct strs *out, struct err *err)
	MUST_CHECK;
/* Lists the policies of Kubernetes' own kind that allow the API servers, but not the proxies. */
int proxy_list_blocking(const struct run *r, struct kube *k, struct strs *out, struct err *err)
	MUST_CHECK;

#endif
