/* Takes Kubernetes off machines. */
#ifndef STEPS_RESET_H
#define STEPS_RESET_H

#include "cluster/cluster.h"

/* Resets a machine to what it was before it joined, as far as hactl and kubeadm have changed it. */
int steps_reset(struct node *n, struct err *err);
/* Its last part: deletes the passwords of mirrors and proxies, and the files of kubeadm.files. */
int steps_delete_secrets(struct node *n, struct err *err);
/* Resets all nodes, workers first. Refuses if they are in different clusters. */
int steps_reset_all(struct run *r, struct err *err);

/* For pkg/front/kinds. */
int steps_reset_workers(struct run *r, struct err *err);
int steps_reset_control_plane(struct run *r, struct err *err);

#endif
