/* Data that leaves the cluster together with its nodes. */
#ifndef REMOVE_VOLUMES_H
#define REMOVE_VOLUMES_H

#include "run/run.h"

/* Adds a problem for each bound PersistentVolume that only the targets have. Only warns with
 * opt.loses_volumes, or if they are dead or have left. Needs an open cluster. Fails only if the API
 * does. */
int remove_find_volumes(struct run *r, struct err *err) MUST_CHECK;
/* After a drain: fails if such a volume has been bound meanwhile. */
int remove_check_volumes_again(struct run *r, struct err *err) MUST_CHECK;

#endif
