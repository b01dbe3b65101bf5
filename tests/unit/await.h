/* The one way in which a test waits for an event. */
#ifndef TESTS_AWAIT_H
#define TESTS_AWAIT_H

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

/* For each time limit that must not expire. It only catches a hang. */
#define HANG_MS 600000

/* Any thread can wait, so a hang ends the program. No clock of a test shortens these pauses. */
static inline void await_pause(int *waited_ms, const char *file, int line, const char *condition)
{
	int ms = *waited_ms < 500 ? 2 + *waited_ms / 5 : 100;

	if (*waited_ms > HANG_MS) {
		fprintf(stderr, "%s:%d: waited in vain for %s\n", file, line, condition);
		abort();
	}
	clock_nanosleep(CLOCK_MONOTONIC, 0, &(struct timespec){ 0, ms * 1000000L }, NULL);
	*waited_ms += ms;
}

#define AWAIT(...) \
	for (int waited_ms_ = 0; !(__VA_ARGS__);) \
		await_pause(&waited_ms_, __FILE__, __LINE__, #__VA_ARGS__)

#endif
