/* What 'security' in hactl.yaml does to the nodes, apart from their settings. */
#ifndef STEPS_SECURITY_H
#define STEPS_SECURITY_H

#include "keys/keys.h"

/* Finds the keys of a new cluster: those of an earlier try or an unpacked .pki.tar, or a new one.
 */
int steps_first_ring(struct run *r, struct keys_ring *out, struct err *err) MUST_CHECK;
/* Gives control-plane nodes that join, or create the cluster, hactl's keys and audit policy. */
int steps_own_files(struct run *r, struct err *err);

/* Signs the serving certificates that the targets lack, or that end within opt.renew_days. A
 * kubelet that would not come back from a restart is named, and skipped. */
int steps_sign_kubelets(struct run *r, struct err *err);
/* The same, also for those that were signed before the setting was turned off. */
int steps_renew_kubelets(struct run *r, struct err *err);

/* Lists the files whose mode or owner is not that of the profile. */
int steps_list_open_files(struct node *n, struct strs *out, struct err *err) MUST_CHECK;
int steps_close_files(struct node *n, struct err *err);

#endif
