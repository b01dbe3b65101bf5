/* Brings back what an interrupted run or an accident has left behind. apply_prepare() and
 * steps_settle() do all of it. */
#ifndef STEPS_REPAIR_H
#define STEPS_REPAIR_H

#include "cluster/cluster.h"

int steps_wait_for_kubeadm(struct node *n, struct err *err);
/* Removes the etcd members of nodes that steps_settle will reset. */
int steps_leave_etcd(struct run *r, struct err *err);
bool steps_would_reset(const struct node *n);

#define STEPS_RESTORED "restore" /* in facts.untested */
/* Returns true if 'hactl etcd restore' was interrupted on the node. */
bool steps_is_restoring(const struct node *n);
/* Checks that the node has room for a copy of etcd's data, and another size bytes. */
int steps_check_room(struct node *n, int64_t size, struct err *err) MUST_CHECK;
/* Returns the last words of the etcd that a restore has started, after the name of their log. NULL
 * if it has not crashed. The caller frees it. */
char *steps_find_restore_crash(struct node *n);
/* Runs a part of templates/steps/etcd-restore.sh. with is its argument; may be NULL. */
int steps_restore_part(struct node *n, const char *how, const char *with, struct err *err)
	MUST_CHECK;
/* Stops the control plane for good and moves etcd's data aside. steps_settle() then resets the
 * node. */
int steps_leave_cluster(struct node *n, struct err *err);
/* Stops control-plane nodes that were off when etcd was restored and their members were removed, so
 * that steps_settle() resets them. Also marks removed nodes that have missed a rotation. */
int steps_stop_removed(struct run *r, struct err *err);

/* Starts an etcd member that an interrupted join has added, to restore the quorum. */
int steps_revive_etcd(struct run *r, struct err *err);

struct cluster_etcd;
/* Writes the manifest with which n becomes a member of e, as kubeadm would: that of from, which is
 * text, with the name and address of n. */
int steps_render_member(const struct cluster_etcd *e, const struct node *from, const struct node *n,
			const char *text, struct buf *out, struct err *err) MUST_CHECK;

#endif
