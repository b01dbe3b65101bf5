/* The state of a drill, and checks of its nodes. Private to the drill. */
#ifndef DRILL_LOOK_H
#define DRILL_LOOK_H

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
	int leads;   /* whether the holder leads etcd; -1 if unknown */
	bool booted; /* the node can be reached again after its power was cut */
};

/* The state of one node. */
struct drill_look {
	bool keepalived;   /* it is running */
	bool holds, drill; /* drill: an earlier drill has not been undone */
	int leads;         /* whether it leads etcd; -1 if unknown */
};
int drill_look(struct node *n, struct drill_look *look, struct err *err) MUST_CHECK;

/* Asks /livez on the node's own API server, which also checks etcd. */
bool drill_api_is_well(struct drill *d, int node, struct err *err);

#endif
