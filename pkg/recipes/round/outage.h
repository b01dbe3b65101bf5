/* Measures what planned work costs the API's clients. */
#ifndef ROUND_OUTAGE_H
#define ROUND_OUTAGE_H

#include "cluster/cluster.h"
#include "probe/probe.h"

/* Returns NULL if it cannot measure. */
struct probe *round_watch_api(struct run *r);
/* Closes p, which may be NULL, and reports for how long the API was unreachable, and slow. */
void round_tell_outage(struct run *r, struct probe *p, int64_t since_ms);

#endif
