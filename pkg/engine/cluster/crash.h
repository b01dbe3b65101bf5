/* Finds a crashing pod of the cluster's own, while a step waits for the work of such pods. */
#ifndef CLUSTER_CRASH_H
#define CLUSTER_CRASH_H

#include "cluster/cluster.h"

/* Starts as zero. */
struct cluster_crash {
	char *text; /* "pod kube-system/coredns-1: coredns does not come back: ..."; or NULL */
	bool lacks_proxy; /* the node has no pod of kube-proxy */
	bool warned;
	int64_t next_ms;
};
void cluster_crash_release(struct cluster_crash *c);
#define auto_cluster_crash AUTO(cluster_crash_release)

/* Checks the node's pods in kube-system and on the node's network, and warns of the first crash.
 * Call it in each turn of a wait: it asks only every few seconds. Takes the run's lock. */
void cluster_watch_pods(const struct node *n, struct cluster_crash *c);

#endif
