/* The file whose time is when this user last saved a snapshot of the cluster. It has that path. */
#ifndef RUN_STAMP_H
#define RUN_STAMP_H

#include "run/run.h"

/* Returns its name. The caller frees it. */
char *run_find_stamp(const struct run *r);
/* A failure is ignored. */
void run_write_stamp(const struct run *r, const char *snapshot);

#endif
