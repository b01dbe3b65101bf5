/* The single answers that live.c judges. Private to these two files. */
#ifndef CLUSTER_LIVE_ASK_H
#define CLUSTER_LIVE_ASK_H

#include "cluster/live.h"

enum live_answer {
	LIVE_NONE,     /* it could not be asked, which may pass */
	LIVE_HOPELESS, /* the same, and asking again would not help */
	LIVE_BAD,
	LIVE_OLD,   /* bad, and the answer itself shows that this has lasted */
	LIVE_FINAL, /* bad, and time would not change that, even after a boot */
	LIVE_GOOD,
};

/* is_first: a reading of this moment, such as the facts, can answer. */
enum live_answer live_ask_once(const struct node *n, enum live what, bool is_first,
			       struct err *why);
/* Judges a Node in the result of kube_list_nodes(). */
enum live_answer live_judge_node(const struct run *r, const json_t *unready, const char *name);

#endif
