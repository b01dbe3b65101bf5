/* Data of which a node that leaves may have the only copy. */
#ifndef REMOVE_COPIES_H
#define REMOVE_COPIES_H

#include "run/run.h"

/* Returns true if a control-plane node that stays has a scheduled snapshot, also of each hosted
 * cluster. */
bool remove_keeps_a_snapshot(const struct run *r);
/* Moves what restores and repairs have set aside to a control-plane node that stays; also the
 * timer's snapshots, unless one is kept. A step. */
int remove_move_copies(struct node *n, struct err *err);

#endif
