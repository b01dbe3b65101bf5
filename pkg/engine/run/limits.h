/* How much this machine can do in parallel. */
#ifndef RUN_LIMITS_H
#define RUN_LIMITS_H

#include <stddef.h>

#include "base/err.h"

/* Returns the default number of nodes to work on in parallel, from the number of cores and the
 * limit on open files. */
int run_parallel(void);
/* Raises the limit on open files for this many connections, if the system allows it. Returns -1
 * if the limit stays too low. */
int run_raise_limits(size_t nodes, struct err *err) MUST_CHECK;

#endif
