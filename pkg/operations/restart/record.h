/*
 * Nothing on a node shows that it needs no second restart. So the cluster has a record of the nodes
 * that a restart has finished, until the last one. Without it, a run only repeats work: errors of
 * the API are warnings.
 */
#ifndef RESTART_RECORD_H
#define RESTART_RECORD_H

#include "cluster/cluster.h"

/* Names the targets that an interrupted run of this command has finished, which are then no longer
 * targets. Returns true if there are any. */
bool restart_skip_recorded(struct run *r, const char *command);
/* Before cluster_open(): gives targets time to return that an interrupted run of this command may
 * have left rebooting. */
int restart_await_reboots(struct run *r, const char *command, struct err *err);
/* Replaces any record by an empty one. */
int restart_begin_record(struct run *r, const char *command, struct err *err);
int restart_record_node(struct node *n, struct err *err);
int restart_end_record(struct run *r, struct err *err);

#endif
