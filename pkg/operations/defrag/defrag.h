/* Makes room in etcd's database. */
#ifndef DEFRAG_DEFRAG_H
#define DEFRAG_DEFRAG_H

#include "round/round.h"

/* Returns unused space of the database to the file systems, one member at a time. With disarm, also
 * makes a member writable that had reached its quota. */
int defrag_members(struct run *r, bool disarm, struct err *err);
/* The same for a full etcd, without the guards of a round: the API may pause. */
int defrag_make_space(struct run *r, struct err *err);

/* For pkg/front/kinds. */
int defrag_scrub(struct run *r, struct err *err);

#endif
