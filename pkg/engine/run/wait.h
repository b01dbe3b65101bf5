/* Waits that Ctrl-C ends:
 *	struct clock_poll poll = run_poll(r, 30000, 500);
 *	if (!RUN_AWAIT(r, &poll, is_ready(n))) return err_set(err, ...); */
#ifndef RUN_WAIT_H
#define RUN_WAIT_H

#include "base/clock.h"
#include "run/step.h"

bool run_stopped(const struct run *r);

/* Starts a wait for usual_ms, or for opt.patience_ms if that is set. max_ms limits each pause. */
struct clock_poll run_poll(const struct run *r, int usual_ms, int max_ms);
/* The same for a wait that can take minutes. A dry run looks once: its deadline is 0. */
struct clock_poll run_long_poll(const struct run *r, int usual_ms, int max_ms);
/* The same for a guard, which must not believe one look: a dry run waits for dry_ms. */
struct clock_poll run_guard_poll(const struct run *r, int usual_ms, int dry_ms, int max_ms);

/* Evaluates check until it is not 0, the time is up, or the run must stop. Returns its last value.
 * check is a condition, or answers as a step's check does: 1, 0 for not yet, or -1 for an error.
 * With false, the time only passes. */
#define RUN_AWAIT(r, poll, check) ({ \
	int answer_; \
	while (!(answer_ = (check)) && run_pause(r, poll)) \
		continue; \
	answer_; \
})

/* The same for a call that is repeated while it returns -1. Its error is shown meanwhile, and the
 * last one stays in err. */
#define RUN_RETRY(r, poll, call, err) ({ \
	int result_; \
	while ((result_ = (call)) < 0 && run_pause_after(r, poll, err)) \
		continue; \
	result_; \
})

/* ---- for a loop that these do not fit ---- */

/* Returns false when the time is up or the run must stop. After a stop, the caller's error becomes
 * an interruption. What run_saw() has recorded is shown meanwhile, and added to the error of a step
 * whose time is up. */
bool run_pause(const struct run *r, struct clock_poll *poll);
/* The same after a failure. Shows err meanwhile, and clears it if it returns true. */
bool run_pause_after(const struct run *r, struct clock_poll *poll, struct err *err);

#endif
