/* The state of a drill. Private to the drill. */
#ifndef DRILL_STATE_H
#define DRILL_STATE_H

#include "drill/drill.h"

struct drill {
	struct run *run;
	struct drill_options opt;
	struct node *nodes[PROBE_TARGETS_MAX];
	size_t n;
	struct probe *probe;
	struct drill_watch *watch;
	struct drill_client *client;
	int64_t open_ms;
	int holder;  /* as drill_check() found it */
	bool booted; /* the node can be reached again after its power was cut */
};

#endif
