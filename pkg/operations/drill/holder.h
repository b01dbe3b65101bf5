/* Who held the VIP when, from what the nodes have reported. */
#ifndef DRILL_HOLDER_H
#define DRILL_HOLDER_H

#include "drill/drill.h"

/* Returns the node that holds the VIP at ms, or a DRILL_ value. Node `except` counts as not holding
 * it; DRILL_NOBODY means no exception. */
int drill_holder_at(const struct drill_holdings *h, size_t nnodes, int except, int64_t ms);
/* Returns what is wrong with the VIP's holders in r, or NULL if nothing is. */
const char *drill_holder_problem(const struct drill_result *r);
/* Counts how often the VIP moved to another node in (from_ms, to_ms]. */
int drill_switches(const struct drill_holdings *h, size_t nnodes, int except, int64_t from_ms,
		   int64_t to_ms);

#endif
