/* Passes on all calls to nodes, and describes them as text. */
#ifndef REMOTE_LOG_H
#define REMOTE_LOG_H

#include "remote/remote.h"

/* A call (run, put, get or hold) that starts or has ended. All pointers are borrowed, and the data
 * may contain secrets, which remote_record_text masks. */
struct remote_record {
	const char *node, *what;
	const struct remote_cmd *cmd;    /* NULL for put */
	int64_t begun_ms;                /* in ms since 1970 */
	int ms;                          /* duration; -1: the call starts */
	const struct remote_result *res; /* may be NULL */
	const char *error;               /* NULL if the script ran to its end */
};

/* Receives records of all calls, on the threads that make them. */
struct remote_log {
	void (*record)(void *ctx, const struct remote_record *rec);
	void *ctx;
};

#define REMOTE_LOG_OUTPUT (16 << 10) /* bytes kept of each stream, from its beginning and end */

/* Appends the call and its result, its variables, and its output after "out| " and "err| ", as
 * lines. Replaces control characters with '?'. Of private output, it prints only the size. out
 * needs no wiping. */
void remote_record_text(const struct remote_record *rec, size_t max_output, struct buf *out);

/* ---- internal to this module ---- */

/* log_begin logs the start of a call, and log_end its end. what is borrowed until log_end, which
 * returns rc. */
struct log_call {
	struct remote *remote;
	struct remote_record record;
	int64_t since_ms;
};
void log_begin(struct log_call *c, struct remote *r, const char *what,
	       const struct remote_cmd *cmd);
int log_end(struct log_call *c, int rc, const struct remote_result *res, const struct err *err);

/* Appends the script's name: cmd->name, else the template's name, else the script's first line. */
void log_name(const struct remote_cmd *cmd, struct buf *out);

#endif
