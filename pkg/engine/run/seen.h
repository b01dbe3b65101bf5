/* What the last check of a step observed. A failure and a long wait report it. Each thread has its
 * own. */
#ifndef RUN_SEEN_H
#define RUN_SEEN_H

#include <stdarg.h>

#include "base/err.h"

struct node;
struct run;

/* Records a fact: "the kubelet is inactive". */
void run_saw(const char *fmt, ...) PRINTF(1, 2);
/* Ends a check: returns is_done, and records the fact if that is false. */
int run_done_if(bool is_done, const char *fmt, ...) PRINTF(2, 3);

/* ---- for the engine ---- */

/* The step that this thread runs. Both are NULL between steps. */
struct run_watched {
	const struct node *node;
	const char *step;
};
/* Forgets what was seen. Returns the step from before. */
struct run_watched run_watch(struct run_watched now);
void run_vsaw(const char *fmt, va_list ap) PRINTF(1, 0);
/* Reports what was seen as progress, if it has lasted. */
void run_show_seen(const struct run *r);
/* Adds what was seen to the reason in err, unless that has it. */
void run_add_seen(struct err *err);

#endif
