/*
 * A fake remote for tests. Records the scripts and files it gets, and returns the answers that the
 * test has set. Files that were put can be read back. Starts no process.
 */
#ifndef TESTS_FAKE_H
#define TESTS_FAKE_H

#include <stdlib.h>

#include "remote/transport.h"

/* For loops over many similar cases: step, or all with FULL=1. An odd step takes even and odd cases. */
static inline int sample(int step, int all)
{
	return getenv("FULL") ? all : step;
}

/* The same for a loop that kills a command at one point after the other. 'make check-kills' sets EVERY=1, and runs each test that
 * calls this. */
static inline int kill_stride(int step, int full)
{
	return getenv("EVERY") ? 1 : sample(step, full);
}

/* Returns SEED, by default 1, which chooses each sample. Prints it once, so that a failure can be repeated. */
unsigned sample_seed(void);

/* Returns the case below step at which such a loop begins: SEED chooses it. With FULL=1 or EVERY=1, it is 0. */
int sample_first(int step);

/* Returns true if the script contains the whole text of this template. */
bool has_template(const char *script, const char *name);

struct remote *remote_fake(void);

/* Sets the result of scripts that contain match, also in the variable assignments before them. The
 * answer that was set last wins. A script without an answer fails with an error that shows it. out
 * and err may be NULL. */
void remote_fake_answer(struct remote *r, const char *match, int status, const char *out,
			const char *err);

/* As match: sets how a held script ends. Without it, scripts stay held. */
#define REMOTE_FAKE_HOLD "hactl.holder"

/* Makes the nth call from now (1: the next) fail with a lost connection. */
void remote_fake_fail(struct remote *r, int nth);

/* Adds a file that exists before the test. */
void remote_fake_file(struct remote *r, const char *path, const char *text, mode_t mode);

/* Returns the content of a file and its mode. NULL if there is none. Borrowed. */
const char *remote_fake_text(const struct remote *r, const char *path, mode_t *mode);

/* Returns the scripts that ran, in order, without puts and gets. */
const struct strs *remote_fake_scripts(const struct remote *r);

/* Returns the paths that were put, in order, changed or not. */
const struct strs *remote_fake_puts(const struct remote *r);

#endif
