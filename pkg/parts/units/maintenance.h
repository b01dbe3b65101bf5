/* The timer that renews certificates, looks after etcd and saves snapshots. */
#ifndef UNITS_MAINTENANCE_H
#define UNITS_MAINTENANCE_H

#include "cluster/unit.h"

#define MAINTENANCE_SNAPSHOTS "/var/lib/hactl/snapshots"
#define MAINTENANCE_HOSTED MAINTENANCE_SNAPSHOTS "/hosted/" /* and a hosted cluster's name */

extern const struct unit maintenance_unit;

enum maintenance_task {
	MAINTENANCE_CERTIFICATES,
	MAINTENANCE_ETCD,
	MAINTENANCE_SAVE,
	MAINTENANCE_COPY,
	MAINTENANCE_TASKS
};

struct maintenance_result {
	const char *task;         /* "certificates" */
	int64_t success, failure; /* the last ones, by the node's clock, since 1970; 0 if there is
				     none */
	const char *error;        /* NULL unless the failure is the later one. Borrowed. */
	const char *waits_for;    /* "WHAT; NEXT STEP", or NULL. Borrowed. */
};
/* Returns false unless hactl.yaml gives the node this task, and the node has the timer. */
bool maintenance_read_result(const struct node *n, enum maintenance_task task,
			     struct maintenance_result *out);
/* Returns true if the task has had time for a success, and has had none. */
bool maintenance_is_overdue(const struct node *n, enum maintenance_task task);
/* Returns true if the node's timer runs, renews certificates, and has not failed at that. */
bool maintenance_renews(const struct node *n);
/* Returns false unless the node's timer runs, and has this task for a hosted cluster. Needs only
 * the node's facts. */
bool maintenance_read_hosted(const struct node *n, enum maintenance_task task, const char *guest,
			     struct maintenance_result *out, bool *is_overdue);

/* Runs the node's due tasks now. A dry run lists them. */
int maintenance_run(struct node *n, struct err *err) MUST_CHECK;
/* Returns where the node has the snapshots of the run's cluster, which may be one that it hosts.
 * The caller frees it. */
char *maintenance_snapshots_of(const struct node *n);
/* Prints "has N snapshots, " and the fate, for each node that pick accepts and that has some. */
void maintenance_note_snapshots(const struct run *r, run_pick *pick, const char *fate);
/* The same for those that the nodes have of their hosted clusters. */
void maintenance_note_guests(const struct run *r, run_pick *pick, const char *fate);

/* For units_apply(): what the field means beside the timer. */
int maintenance_finish(struct run *r, struct err *err) MUST_CHECK;

#endif
