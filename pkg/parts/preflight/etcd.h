/* Finds etcd members, present and future ones, that would not survive their next start. */
#ifndef PREFLIGHT_ETCD_H
#define PREFLIGHT_ETCD_H

#include "cluster/cluster.h"

/* Adds problems if a restart would cost the node's member its data, or split the cluster. */
void preflight_check_member(const struct node *n);
/* Adds a problem if kubeadm would make such a member of the ConfigMap kubeadm-config. */
void preflight_check_stored_etcd(const struct node *n);

#endif
