/* What the user is told of a run: on the terminal, in the log, and in a bundle after a failure. */
#ifndef CMD_TOLD_H
#define CMD_TOLD_H

#include "session.h"

struct told {
	const struct run_opts *opts;
	const struct session *session;
	struct term *display;
	struct log *log;
	char *dir; /* for logs and diagnostics of this cluster */
};

/* Opens the log and sets dir. Fails only if the user named a log file that cannot be opened; *why
 * says why there is no default log. */
int told_open_log(struct told *t, const struct inventory *inv, struct err *why, struct err *err);
/* Opens the display, and passes the run's events to it and to the log. */
void told_follow(struct told *t, struct run *run, const struct err *no_log);
/* Saves the diagnostics collected after kubeadm failed, together with the log of this run. */
void told_save_reports(const struct told *t, struct run *run);
/* Prints the result, even if there was no display. Closes it and the log. */
void told_end(struct told *t, const struct run *run, int rc, const struct err *err,
	      int64_t since_ms);

#endif
