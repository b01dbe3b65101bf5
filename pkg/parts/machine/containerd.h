/* Replaces the packages of a running containerd and its runc. The node keeps the earlier ones until
 * machine_end_containerd(). */
#ifndef MACHINE_CONTAINERD_H
#define MACHINE_CONTAINERD_H

#include "cluster/cluster.h"

/* Chooses packages for this release of Kubernetes, and keeps that plan in n->machine. Unless
 * is_asked, only for a containerd that hactl has installed and that does not fit. Warns of one that
 * it must leave. */
int machine_plan_containerd(struct node *n, const char *version, bool is_asked, struct err *err)
	MUST_CHECK;
/* Comes after the plans of all nodes. If advances, changes those with Docker's package to the next
 * minor release. Warns of each that stays behind its source. */
void machine_follow_docker(struct run *r, bool advances);
/* Returns "containerd 1.7.24 to containerd.io 2.1.9-1", or NULL without a plan. Borrowed. */
const char *machine_containerd_plan(const struct node *n);
/* For the one that the node has now. Needs a plan. */
bool machine_containerd_fits(const struct node *n, const char *version);
bool machine_has_unread_source(const struct node *n);
void machine_drop_plan(struct node *n);
/* Returns whether the plan has another minor release. */
bool machine_gets_later_containerd(const struct node *n);
/* Copies the plan's packages from the kit, so that the node can try them. */
int machine_send_containerd(struct node *n, struct err *err);
/* Fails if the plan's containerd would lose a setting. Changes nothing. */
int machine_try_containerd(struct node *n, struct err *err);

/* Follows the plan. Puts the earlier packages back if the node's own checks fail. */
int machine_upgrade_containerd(struct node *n, struct err *err) MUST_CHECK;
/* Returns 1 if the node still keeps earlier packages. Appends the new version if that has passed
 * these checks. */
int machine_read_containerd_stage(struct node *n, struct buf *started, struct err *err) MUST_CHECK;
/* Waits for the upgrade of an earlier run, and takes it back if it was cut short. */
int machine_settle_containerd(struct node *n, struct err *err);
/* Keeps the new packages, or puts the earlier ones back. */
int machine_end_containerd(struct node *n, bool keeps, struct err *err) MUST_CHECK;

#endif
