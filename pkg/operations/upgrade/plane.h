/* The upgrade of a node's control plane: one stop, a proof, and then kubeadm's own upgrade. */
#ifndef UPGRADE_PLANE_H
#define UPGRADE_PLANE_H

#include "cluster/cluster.h"

/* The steps for one node, and the whole round. It returns 1 if it paused. */
int upgrade_plane(struct node *n, struct err *err);
int upgrade_planes(struct run *r, bool with_kubelets, struct err *err) MUST_CHECK;
/* A round that gives etcd's image this tag on these nodes. It does not pause. */
int upgrade_replace_etcd(struct run *r, run_pick *lags, const char *tag, struct err *err)
	MUST_CHECK;

/* After an interruption, these take back a node that does not start, or that fails the proof. Only
 * the second needs the API. */
int upgrade_settle_plane(struct node *n, struct err *err);
int upgrade_prove_plane(struct node *n, struct err *err);

#endif
