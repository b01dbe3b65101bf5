/* A script that never ends by itself, so a test that returns has shown that hactl ended the wait. */
#ifndef TESTS_REMOTE_ENDLESS_H
#define TESTS_REMOTE_ENDLESS_H

#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "../slow.h"

/* Prints the pid of a child, and waits for it. */
#define ENDLESS "sleep 3600 & echo $!; wait"

static _Atomic pid_t endless_pid;

/* As on_line: notes the pid, and lets a limit of HANG_MS expire. */
static inline void endless_expire(void *, int, const char *line, size_t)
{
	if (atoi(line) <= 1) /* a shell may report the end of its child */
		return;
	endless_pid = atoi(line);
	slow_pass(HANG_MS);
}

/* An orphan may stay a zombie for long. */
static inline bool endless_runs(pid_t pid)
{
	char path[40], state = 'Z';

	snprintf(path, sizeof(path), "/proc/%d/stat", (int)pid);
	FILE *f = fopen(path, "re");

	if (f) {
		(void)!fscanf(f, "%*d %*s %c", &state);
		fclose(f);
	}
	return state != 'Z';
}

static inline void endless_await_end(void)
{
	assert_true(endless_pid > 1);
	AWAIT(!endless_runs(endless_pid));
	endless_pid = 0;
}

#endif
