/* hactl's own files on the nodes, apart from its state and what --install has set up. */
#ifndef STEPS_UNITS_H
#define STEPS_UNITS_H

#include "cluster/unit.h"

/* Installs, updates and removes those with a field on the targets that have joined. */
int units_apply(struct run *r, struct err *err) MUST_CHECK;
/* Lists pairs: the field of each one in which the node differs, and how. */
void units_list_lags(const struct node *n, bool only_wanted, struct strs *out);
/* Returns the patterns for run_options.own_files. The caller frees them. */
char *units_list_paths(void);
/* Appends the functions remove_first and remove_last of node-reset.sh. */
void units_add_removals(struct buf *out);

#endif
