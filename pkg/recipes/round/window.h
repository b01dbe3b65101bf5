/* Works on several workers at a time. Private to this module. */
#ifndef ROUND_WINDOW_H
#define ROUND_WINDOW_H

#include "round/round.h"

/* A soft taint on the workers that are drained next, so that evicted pods prefer others. */
#define ROUND_NEXT "hactl-next"
bool round_is_next(const struct kube_node *k); /* k may be NULL */
int round_mark_next(const struct node *n, bool is_next, struct err *err) MUST_CHECK;

struct round_workers {
	struct node **nodes;
	size_t n;
	/* Runs on several threads. Returns 1 if the node needed anything. */
	int (*work)(struct node *n, void *ctx, struct err *err);
	void *ctx;
	run_pick *drains; /* may be NULL */
	int *left;        /* how many more can need anything: counts down to -1, unless it is 0 */
};

/* The first worker goes alone; then one begins whenever another is back. After a failure, none
 * begins. Reorders the nodes, and returns how many of them have begun, or -1. */
int round_slide(struct run *r, const struct round_workers *workers, struct err *err) MUST_CHECK;

/* ---- for a worker's thread; these do nothing on other threads ---- */

/* Reports whether the worker only waits: for a budget, or for opt.check. */
void round_set_blocked(bool is_blocked);
void round_end_drain(void);
/* Returns when the last worker under way became blocked, or now if one is not. 0 if no other has
 * begun beside this one. */
int64_t round_moved_ms(void);
/* Returns true if all have been blocked for a while, and another drain has begun earlier. They may
 * wait for each other's room. */
bool round_must_give_way(void);
/* Waits until all earlier drains have ended. Returns false if the round ends instead. */
bool round_await_turn(void);

/* Calls round_doubt(), and waits until all others are back or blocked. Returns false if there were
 * none. */
bool round_await_others(void);

#endif
