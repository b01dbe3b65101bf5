/*
 * The log of a run: every remote call and every event, in order, with secrets masked. By default,
 * each run has its own file with mode 0600, and the newest 20 files of each command are kept.
 *
 * All functions accept NULL for no log.
 */
#ifndef SESSION_LOG_H
#define SESSION_LOG_H

#include "base/err.h"
#include "remote/log.h"

#define LOG_KEPT 20 /* files of each kind */

struct log;

struct log_options {
	const char *file; /* "-" for stderr, "none" for no log, NULL for a new file in dir */
	const char *dir;
	const char *command; /* such as "ssh setup" */
	const char *config;  /* path of hactl.yaml, for the first line */
};

/* Returns NULL and sets err on failure. If o->file is NULL, most failures are worth only a warning:
 * see output_open_log. */
struct log *log_open(const struct log_options *o, struct err *err);
void log_close(struct log *l);

/* Returns the log for remotes. Close them before the log. */
const struct remote_log *log_hook(const struct log *l);

/* Writes one line. Thread-safe. node may be NULL. */
void log_line(struct log *l, const char *node, const char *fmt, ...) PRINTF(3, 4);

/* Returns NULL if the log is not a file. */
const char *log_path(const struct log *l);

/* Returns true if the log goes to the terminal, so that no table can be drawn there. */
bool log_on_terminal(const struct log *l);

#endif
