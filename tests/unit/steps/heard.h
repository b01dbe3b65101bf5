/* What tests of checks share: JSON without escapes, and all warnings and problems of a run. */
#ifndef TESTS_STEPS_HEARD_H
#define TESTS_STEPS_HEARD_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "cluster/cluster.h"
#include "run/event.h"

static struct buf heard = BUF_INIT; /* one line each: "NODE CODE: TEXT" */

static inline void heard_add(void *ctx, const struct run_event *e)
{
	(void)ctx;
	if (e->type == RUN_WARNING)
		buf_printf(&heard, "%s warning: %s\n", e->node ? e->node : "all", e->text);
}

static inline void heard_begin(struct run *r)
{
	buf_clear(&heard);
	r->observer.event = heard_add;
}

/* Adds the run's problems, and returns rc. The observer writes from another thread, so it must finish first. */
static inline int heard_end(struct run *r, int rc)
{
	if (r->engine.queue)
		run_flush(r);
	for (size_t i = 0; i < r->now->nproblems; i++) {
		auto_free char *line = problem_line(&r->now->problems[i]);

		buf_printf(&heard, "%s: %s\n", r->now->problems[i].code, line);
	}
	return rc;
}

/* cmocka prints only 1 kB, and the error comes last. */
static inline const char *heard_tail(void)
{
	return buf_str(&heard) + (heard.len > 800 ? heard.len - 800 : 0);
}

static inline void assert_heard(const char *text)
{
	if (!strstr(buf_str(&heard), text))
		fail_msg("'%s' is not in: %s", text, heard_tail());
}

/* Appends JSON that is written with single quotes. Returns true, as sim.asked does. */
static inline bool put_json(struct buf *out, const char *text)
{
	for (; *text; text++)
		buf_add(out, *text == '\'' ? "\"" : text, 1);
	return true;
}

#endif
