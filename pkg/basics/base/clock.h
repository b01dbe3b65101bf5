/* A clock that never jumps, and polling with growing pauses. */
#ifndef BASE_CLOCK_H
#define BASE_CLOCK_H

#include <stdint.h>
#include <time.h>

/* Returns the time in milliseconds since an arbitrary moment. */
int64_t clock_ms(void);

/* Returns the wall-clock time in milliseconds since 1970. */
int64_t clock_wall_ms(void);

/* Write a time in UTC, as 2026-01-31T23:59:59Z or, for file names, as 20260131T235959Z. Return
 * text. */
#define CLOCK_TEXT 32
const char *clock_date(time_t when, char text[CLOCK_TEXT]);
const char *clock_stamp(time_t when, char text[CLOCK_TEXT]);

/* Returns a timeout for a request that must end by the deadline: at most max_ms or a quarter of the
 * time left, whichever is longer, and at least 300 ms. */
int clock_timeout(int64_t deadline_ms, int max_ms);

/* Polls with pauses that grow from 20 ms to max_ms. clock_poll_pause returns false when time is up.
 *	struct clock_poll p = clock_poll_start(30000, 250);
 *	do { if (ready()) return 0; } while (clock_poll_pause(&p)); */
struct clock_poll {
	int64_t deadline_ms;
	int pause_ms, max_ms;
};

struct clock_poll clock_poll_start(int timeout_ms, int max_ms);
bool clock_poll_pause(struct clock_poll *p);

#endif
