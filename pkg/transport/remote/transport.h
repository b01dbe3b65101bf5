/*
 * What a transport (SSH, this machine, a recorder for tests) implements to be a remote.
 *
 * It embeds struct remote as its first member, and only runs command lines.
 */
#ifndef REMOTE_TRANSPORT_H
#define REMOTE_TRANSPORT_H

#include "remote/remote.h"

/* One command line for a transport to run, with its input and output. */
struct remote_exec {
	const char *command; /* all that the login shell sees; under 32 KiB, no secrets */
	const void *input;   /* sent to stdin; may be NULL */
	size_t input_len;
	/* Gives more input when all so far was sent, or 0 at its end. The data is valid until the
	 * next call. Each call ends a silence. May be NULL. */
	size_t (*more)(void *ctx, const char **data);
	/* Keeps stdin open after the input. Closing it makes the command end. Over libssh2, a
	 * command that has timed out gets REMOTE_END_MS to do so. */
	bool hold_input;
	bool survives;     /* keep the command running if hactl stops waiting for it */
	int timeout_ms;    /* 0: none */
	int silence_ms;    /* time limit without any output; 0: none */
	size_t max_output; /* for stdout and stderr each; more is an error */
	const char *until; /* for hold: text on stdout that means the command is ready */
	/* Answers questions of a local ssh or ssh-add. Returns -1 for no answer. Called on the
	 * calling thread. May be NULL. */
	int (*answer)(void *ctx, const char *question, struct buf *answer);
	/* Receives output as it arrives, on the calling thread. May be NULL. */
	void (*on_output)(void *ctx, int fd, const char *data, size_t len);
	void *ctx;
};

#define REMOTE_END_MS 5000

struct remote_ops {
	/* Returns 0 if the command has ended, with the result in res. Returns -1 if it has not, or
	 * if that is unknown. */
	int (*exec)(struct remote *r, const struct remote_exec *e, struct remote_result *res,
		    struct err *err);
	/* Opens a stream to host:port as seen from the machine. The caller closes *fd; until then,
	 * exec may wait. NULL if not supported. */
	int (*tunnel)(struct remote *r, const char *host, int port, int *fd, struct err *err);
	/* Like exec, but returns once `until` was printed, and leaves the command running in
	 * parallel with others, with its stdin open. Only one command can be held. Sets res->status
	 * if the command ended before; otherwise it is -1. NULL if not supported. */
	int (*hold)(struct remote *r, const struct remote_exec *e, struct remote_result *res,
		    struct err *err);
	/* Sends the held command a line, on another thread than exec. Returns -1 if it has
	 * ended. */
	int (*beat)(struct remote *r);
	void (*unhold)(struct remote *r); /* closes the held command's stdin, if there is one */
	void (*close)(struct remote *r);  /* calls remote_release() last */
};

/* Returns a command that connects its stdin and stdout to host:port, for an sshd that forwards
 * nothing. The caller frees it. */
char *remote_relay(const char *host, int port);

/* Frees the remote's own data. */
void remote_release(struct remote *r);

/* Appends output of fd 1 or 2 to res and passes it to on_output. Fails with ERR_REMOTE if a stream
 * exceeds max_output bytes. Wipes buffers that it replaces. */
int remote_collect(const struct remote_exec *e, struct remote_result *res, int fd, const char *data,
		   size_t len, struct err *err) MUST_CHECK;

/* The input that is yet to be sent. */
struct remote_input {
	const char *data;
	size_t left;
	bool has_more;
};
struct remote_input remote_input_of(const struct remote_exec *e);
/* Moves on by what was sent. Afterwards, left is 0 only at the end of all input. */
void remote_advance(const struct remote_exec *e, struct remote_result *res, struct remote_input *in,
		    size_t sent);

/* Returns when to give up on a command: at deadline_ms, or earlier if it is silent. */
int64_t remote_deadline(const struct remote_exec *e, struct remote_result *res,
			int64_t deadline_ms);
/* Sets err and returns -1. name: "NODE: ", or "". fate: what happened to the command, such as "was
 * stopped". */
int remote_timed_out(const struct remote_exec *e, struct remote_result *res, const char *name,
		     const char *fate, struct err *err);

#endif
