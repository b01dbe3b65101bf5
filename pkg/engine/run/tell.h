/* Tells the user what a run does. run/event.h has the form in which the observer gets it. */
#ifndef RUN_TELL_H
#define RUN_TELL_H

#include "base/buf.h"

struct node;
struct run;
struct run_event;

struct run_observer {
	void (*event)(void *ctx, const struct run_event *e); /* see run/event.h */
	void (*tick)(void *ctx); /* after every 100 ms without an event; may be NULL */
	void *ctx;
};

/* Names what the run does from now on, for scripts that read its events. */
void run_phase(struct run *r, const char *name);
/* n is a node or &r->all. The text goes to stderr; nodes with the same text share a line. For
 * problems, see cluster/problem.h. */
void run_warn(const struct node *n, const char *fmt, ...) PRINTF(2, 3);
void run_note(const struct node *n, const char *fmt, ...) PRINTF(2, 3);
void run_progress(const struct node *n, const char *step, const char *text);
/* Waits until the observer has heard everything. Call it before printing to stdout. */
void run_flush(struct run *r);

/* For checks: say what there is to do. A dry run shows it, and so does a change without effect. */
void run_todo(const struct node *n, const char *fmt, ...) PRINTF(2, 3);
/* Calls show only if a dry run would print what it has to do: for details that cost time. */
void run_show(struct node *n, void (*show)(struct node *n));
/* Shows how a file would change. old is empty if the file is new. */
void run_todo_file(const struct node *n, const char *path, const struct buf *old,
		   const struct buf *new);

#endif
