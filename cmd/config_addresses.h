/* The nodes' addresses for `hactl config render`, which works without the nodes. */
#ifndef CMD_CONFIG_ADDRESSES_H
#define CMD_CONFIG_ADDRESSES_H

#include "run/run.h"

/* A name that does not resolve is an error if the files are for use, and otherwise a note. */
int config_resolve_nodes(struct run *run, bool is_for_use, struct err *err) MUST_CHECK;

/* Gives a placeholder to each node that has no address. */
void config_fill_addresses(struct run *run);

#endif
