/* What a run tells its user, as it happens. */
#ifndef RUN_EVENT_H
#define RUN_EVENT_H

#include <stdint.h>

#include "run/run.h"

enum run_event_type {
	RUN_PHASE,    /* a phase begins */
	RUN_STEP,     /* a step's state changed */
	RUN_PROGRESS, /* text: how far a long step is ("certs") */
	RUN_PROBLEM,  /* text: what is wrong; more: how to fix it */
	RUN_WARNING,
	RUN_NOTE, /* information for the user */
	RUN_DIFF, /* text: a unified diff; more: the path if the file is new */
};

enum run_state {
	RUN_RUNNING,
	RUN_UNCHANGED,
	RUN_CHANGED,
	RUN_WOULD_CHANGE,
	RUN_FAILED,
	RUN_LOOKED
};
const char *run_state_name(enum run_state s);

struct run_event {
	enum run_event_type type;
	enum run_state state;            /* only for RUN_STEP */
	const char *phase, *node, *step; /* may be NULL */
	const char *title;               /* the step in words that fit its state; may be NULL */
	const char *code;                /* only for RUN_PROBLEM: see cluster/problem.h */
	const char *text, *more; /* may be NULL; text is the error if the state is RUN_FAILED */
	int64_t ms;              /* since the run began */
	int step_ms;             /* duration of the step, with its final state */
};

/* Can be called on any thread. Copies text, more and node; other strings must be constants. Sets
 * the time and the phase. Does nothing outside run_start(). */
void run_tell(struct run *r, const struct run_event *e);

/* ---- for run_start() ---- */

struct run_queue *run_queue_new(void);
void run_queue_free(struct run_queue *q);
void run_queue_close(struct run_queue *q);
/* Passes events to the observer until the queue is closed and empty. */
void run_queue_drain(struct run *r);

#endif
