/*
 * What commands are made of. A step checks, applies and checks again. So a second run changes
 * nothing, a run after an interruption continues, and a dry run is the same code.
 */
#ifndef RUN_STEP_H
#define RUN_STEP_H

#include "base/err.h"

struct node;
struct run;

struct step {
	const char *name;   /* "join-worker", stable for scripts */
	const char *doing;  /* "joining the cluster" */
	const char *action; /* "join the cluster", for dry runs; NULL if there is no apply */
	const char *done;   /* "joined the cluster"; NULL if a change is not worth a line */
	/* 1: nothing to do. 0: something is, and run_done_if() or run_todo() has recorded what.
	 * Never changes the node. NULL means 0. */
	int (*check)(struct node *n, struct err *err);
	/* Safe to repeat, because that is what happens after a lost connection. NULL if the step
	 * only looks. */
	int (*apply)(struct node *n, struct err *err);
	int at_once;  /* how many nodes may be in apply at a time; 0 means any number */
	bool cleanup; /* also runs after Ctrl-C */
	bool live;    /* a dry run skips it: it needs the changes that come before it */
};

/* Runs a step on a node or, with &r->all, on the whole cluster. The error has the node's name in
 * front. Leaves an err that is already set alone: the first failure is the one to report. */
int run_step(struct node *n, const struct step *s, struct err *err);

/* The same for a step whose functions need more than the node. They find it in n->ctx. */
int run_step_with(struct node *n, const struct step *s, void *ctx, struct err *err);

/* Defines a function that runs one step: STEP(copy, .name = "copy", ...). */
#define STEP(function, ...) \
	static int function(struct node *n, struct err *err) \
	{ \
		static const struct step step = { __VA_ARGS__ }; \
\
		return run_step(n, &step, err); \
	}

typedef int run_recipe(struct run *r, struct err *err);
/* Runs recipes in their order, up to a NULL or the first failure. */
int run_list(struct run *r, run_recipe *const *list, struct err *err) MUST_CHECK;
/* Runs a part of a recipe that is live, as a step can be: a dry run skips it. */
int run_live(struct run *r, run_recipe *part, struct err *err) MUST_CHECK;
int run_live_with(const struct run *r, int (*part)(void *ctx, struct err *err), void *ctx,
		  struct err *err) MUST_CHECK;
/* Lets a dry run report a change that such a part makes. action may be NULL. */
void run_would(const struct node *n, const char *action);

/* For the history. Each step calls it, so only other changes need to. */
void run_before_change(struct node *n);

typedef bool run_pick(const struct node *n); /* NULL means every node */
bool run_target(const struct node *n);       /* a run_pick: the nodes that the run is about */
typedef int run_work(struct node *n, struct err *err);

/* Runs work, made of steps, on every node that pick accepts and that has not failed. at_once: how
 * many at a time; 0 means r->parallel. One failure does not stop the others. Treats err as
 * run_step() does. */
int run_each(struct run *r, run_pick *pick, int at_once, run_work *work, struct err *err);
/* The same for the nodes and the etcd machines. */
int run_each_machine(struct run *r, run_pick *pick, int at_once, run_work *work, struct err *err);
bool run_any(const struct run *r, run_pick *test);
bool run_any_machine(const struct run *r, run_pick *test); /* also of the etcd machines */

/* Counts the steps of work that have something to do, without doing or reporting them; or -1. */
int run_rehearse(struct node *n, run_work *work, struct err *err) MUST_CHECK;

#endif
