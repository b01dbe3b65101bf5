/* Waits that Ctrl-C ends:
 *	struct clock_poll poll = run_poll(r, 30000, 500);
 *	do { if (ready()) return 0; } while (run_pause(r, &poll)); */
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

/* Returns false when the time is up or the run must stop. After a stop, the caller's error becomes
 * an interruption. What run_saw() has recorded is shown meanwhile, and added to the error of a step
 * whose time is up. */
bool run_pause(const struct run *r, struct clock_poll *poll);

/* Repeats work until it succeeds, for usual_ms as in run_poll(). Records what it saw. */
int run_retry(struct node *n, run_work *work, int usual_ms, struct err *err) MUST_CHECK;

#endif
