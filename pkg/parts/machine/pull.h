/* Pulls the images of a new cluster in the background, from the moment that a node has a runtime.
 */
#ifndef MACHINE_PULL_H
#define MACHINE_PULL_H

#include "cluster/cluster.h"

/* Tests etcd's disks if any node will pull. Comes before the first pull of all nodes, because they
 * may share their storage. */
int machine_test_disks(struct run *r, struct err *err);
/* Does not wait for the images. kubeadm pulls those that are still missing, and reports errors. */
int machine_begin_pull(struct node *n, struct err *err);

#endif
