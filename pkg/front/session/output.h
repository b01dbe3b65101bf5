/* What the user sees of a run: on the terminal, in the log, and in a bundle after a failure. */
#ifndef SESSION_OUTPUT_H
#define SESSION_OUTPUT_H

#include "session/session.h"

struct output {
	const struct session_opts *opts;
	const struct session *session;
	const struct inventory *inv;
	struct term *display;
	struct log *log;
	bool answered; /* to the first signal */
	char *dir;     /* for logs and diagnostics of this cluster */
};

/* Opens the log and sets dir. Fails only if the user named a log file that cannot be opened; *why
 * says why there is no default log. */
int output_open_log(struct output *t, const struct inventory *inv, struct err *why,
		    struct err *err);
/* Opens the display, and passes the run's events to it and to the log. */
void output_follow(struct output *t, struct run *run, const struct err *no_log);
/* Saves the diagnostics collected after kubeadm failed, together with the log of this run. */
void output_save_reports(const struct output *t, struct run *run);
/* Prints and logs a note after the run, even if there was no display. */
void output_note(const struct output *t, const char *text);
/* Prints the result, even if there was no display. Closes it and the log. */
void output_end(struct output *t, const struct run *run, int rc, const struct err *err,
		int64_t since_ms);

#endif
