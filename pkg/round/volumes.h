/* Data that leaves the cluster together with its nodes. */
#ifndef ROUND_VOLUMES_H
#define ROUND_VOLUMES_H

#include "run/run.h"

/* Warns of each bound PersistentVolume that only the targets have, dead ones included. Needs an
 * open cluster. Fails only if the API does. */
int round_check_volumes(struct run *r, struct err *err) MUST_CHECK;

#endif
