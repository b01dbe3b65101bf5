/*
 * How an etcd member joins and leaves, wherever it runs. It joins as a learner, which the quorum
 * does not depend on. Each attempt looks at etcd's list, so it also continues an interrupted one.
 */
#ifndef CLUSTER_MEMBER_H
#define CLUSTER_MEMBER_H

#include "cluster/etcd.h"

/* These send their orders through k. m is the member in e, or NULL. The first fails until e has
 * one that has never started; the second, until that has a vote. */
int member_try_addition(struct kube *k, const struct cluster_etcd *e, const struct etcd_member *m,
			const char *url, struct err *err) MUST_CHECK;
int member_try_promotion(struct kube *k, const struct etcd_member *m, struct err *err) MUST_CHECK;
/* Returns etcd's option initial-cluster, in which own has this name. The caller frees it. */
char *member_list_peers(const struct cluster_etcd *e, const struct etcd_member *own,
			const char *name);

/* A step: removes the node's member, if the quorum allows it. */
int member_leave(struct node *n, struct err *err);

#endif
