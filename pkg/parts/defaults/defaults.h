/*
 * What a missing line of hactl.yaml means. A new cluster gets the safe value, and a running one
 * keeps what it has. The result is in run.inv, so no other code asks whether a line was missing.
 */
#ifndef DEFAULTS_DEFAULTS_H
#define DEFAULTS_DEFAULTS_H

#include "cluster/cluster.h"

/* Completes run.inv from what the run knows by now. The engine calls it whenever it has read the
 * nodes or found the cluster. A run that has asked no node gets the values of a new cluster. */
int defaults_resolve(struct run *r, struct err *err);
/* The same for the last time, before the run changes the cluster. Names what it leaves out, and
 * what it turns on in a running cluster. */
int defaults_settle(struct run *r, struct err *err);
/* The part of defaults_resolve() that gives run.inv a running cluster's name. */
int defaults_find_name(struct run *r, struct err *err);
/* For an obstacle that only an attempt shows: leaves the default out with a note, and fails for a
 * value that was chosen. */
int defaults_leave_out(struct run *r, const char *field, const char *why, struct err *err)
	MUST_CHECK;

/* Returns a list of {field, value, origin, why}, with secrets masked. The caller frees it. */
json_t *defaults_list(const struct inventory *inv);
/* Appends that as a table. Without all, it leaves out the fields that hactl.yaml has. */
void defaults_describe(const struct inventory *inv, bool all, struct buf *out);
/* Appends the lines that would give a new cluster what this one has on. */
void defaults_export(const struct inventory *inv, struct buf *out);

/* ---- record.c: what a cluster remembers ---- */

/* Returns the record that the cluster should have, as one line. The caller frees it. */
char *defaults_wanted_record(struct run *r);
bool defaults_is_recorded(struct run *r);
/* Adds a sentence for each value of a unit that changes. */
void defaults_list_changes(struct run *r, struct strs *out);
int defaults_record(struct run *r, struct err *err);

#endif
