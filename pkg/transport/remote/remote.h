/*
 * Runs scripts on one machine, over any transport (remote/transport.h).
 *
 * Quoting, becoming root, finding a script's real outcome, and file transfer are implemented once,
 * here. Only one thread at a time may use a remote.
 */
#ifndef REMOTE_REMOTE_H
#define REMOTE_REMOTE_H

#include <stdint.h>

#include "base/buf.h"
#include "remote/files.h"
#include "remote/local.h"

struct remote_result {
	int status; /* exit status; 128 + n after signal n, or 128 if n is unknown */
	struct buf out, err;
	int64_t heard_ms; /* internal: time of the last output (clock_ms) */
	enum remote_late { REMOTE_IN_TIME, REMOTE_TOO_LONG, REMOTE_TOO_SILENT } late; /* timeout */
	bool refused; /* the login shell or sudo did not start the script */
};
#define REMOTE_RESULT_INIT { -1, BUF_INIT, BUF_INIT, 0, REMOTE_IN_TIME, false }
#define auto_remote_result AUTO(remote_result_release)
void remote_result_release(struct remote_result *res); /* wipes the output */

/* How scripts become root. */
enum remote_root {
	REMOTE_ROOT_NONE, /* they do not: the login is root, or root is not needed */
	REMOTE_ROOT_AUTO, /* if the login is not root: sudo, or doas if there is no sudo */
	REMOTE_ROOT_SUDO, /* sudo -n, or with a password if sudo needs one */
	REMOTE_ROOT_DOAS, /* doas -n, because doas reads passwords only from a terminal */
};

/* How far connecting to a machine has come. */
enum remote_contact {
	REMOTE_UNTRIED,
	REMOTE_SILENT,
	REMOTE_INDIRECT,  /* a bastion or ssh connects, and does not report when it answers */
	REMOTE_ANSWERS,   /* its host key is not judged yet, or is valid */
	REMOTE_STRANGER,  /* its host key was refused, because none is known for it */
	REMOTE_UNTRUSTED, /* its host key was refused for another reason */
};

/* Where to get a sudo password, if a machine needs one. */
struct remote_password {
	/* Appends the next password, which the caller wipes. Returns -1 if there is none (left). */
	int (*get)(void *ctx, struct buf *password, struct err *err);
	/* Reports whether the password was accepted. Called after each successful get. */
	void (*settle)(void *ctx, bool taken);
	void *ctx;
};

/* Set root and password before the first script runs, because it also finds the way to become root.
 * way and taken are internal. */
struct remote {
	const struct remote_ops *ops;
	const char *name;             /* node name for the log; borrowed; NULL: this machine */
	const struct remote_log *log; /* see remote/log.h; borrowed; may be NULL */
	enum remote_root root;
	const struct remote_password *password; /* for sudo; borrowed; NULL if there is none */
	const struct buf *direct; /* what scripts reach without a proxy; borrowed; may be NULL */

	enum remote_way {
		REMOTE_UNKNOWN,
		REMOTE_PLAIN,
		REMOTE_SUDO,
		REMOTE_SUDO_PASSWORD,
		REMOTE_DOAS
	} way;
	struct buf taken; /* the password that sudo accepted */
};

void remote_close(struct remote *r); /* may be NULL */

struct remote_var {
	const char *name, *value; /* name: [A-Za-z_][A-Za-z0-9_]* */
};

#define REMOTE_NO_TIMEOUT (-1)

struct remote_cmd {
	const char *script;            /* POSIX sh; runs in a subshell with /dev/null as stdin */
	const struct remote_var *vars; /* set before the script; ends in a NULL name; may be NULL */
	int timeout_ms;                /* 0: 60 s; REMOTE_NO_TIMEOUT: none */
	int silence_ms;                /* time limit without any output; 0: none */
	size_t max_output;             /* 0: 1 MiB */
	bool survives;                 /* keeps running if the connection ends */
	void (*on_line)(void *ctx, int fd, const char *line, size_t len); /* may be NULL */
	void *ctx;
	const char *name; /* for the log; NULL: the template's name, or the first line */
	bool private;     /* do not log variables and output, because they contain secrets */
};

/*
 * Runs a script as root and returns its real outcome. A nonce around the output separates it from
 * the output of login shells, and reveals forced commands, nologin shells and lost connections.
 * Returns 0 if the script ran to its end, with its exit status in res->status. Otherwise returns -1
 * (ERR_CONNECT, ERR_REMOTE).
 *
 * Unless cmd->survives is set, the script and all processes it started are killed (SIGTERM, then
 * SIGKILL after 3 s) when the connection ends for any reason, or after the timeout. Processes in
 * another session (setsid, a service manager) keep running.
 */
int remote_run(struct remote *r, const struct remote_cmd *cmd, struct remote_result *res,
	       struct err *err) MUST_CHECK;

/* Like remote_run, but an exit status other than 0 is ERR_REMOTE, with the last lines of output.
 * res may be NULL. */
int remote_check(struct remote *r, const struct remote_cmd *cmd, struct remote_result *res,
		 struct err *err) MUST_CHECK;

/* Appends s, quoted as one literal word of POSIX sh. Use it for all quoting. */
void remote_quote(struct buf *b, const char *s);

/* While on, every wait of every remote ends within 0.1 s with ERR_INTERRUPTED. Can be called in a
 * signal handler. */
void remote_interrupt(bool on);
bool remote_interrupted(void);

#endif
