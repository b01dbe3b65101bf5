/* Internal to pkg/transport/remote. Starts a root shell, in the way that works on the machine. */
#ifndef REMOTE_ROOT_H
#define REMOTE_ROOT_H

#include "remote/frame.h"
#include "remote/transport.h"

/*
 * Sends body to a root shell. Sets res to the output without the frame, and sets e's command and
 * input.
 *
 * The first script_len bytes of body are the script, and the rest is its stdin. If script_len is 0,
 * `sh -s` reads all of body.
 *
 * A remote's first call also finds the way to become root. If that needs a password, it takes one
 * more exec.
 */
int root_exec(struct remote *r, const struct frame *f, struct remote_exec *e,
	      const struct buf *body, size_t script_len, struct remote_result *res, struct err *err)
	MUST_CHECK;

/* Does the same for a script that is held. r->way must be known. */
int root_hold(struct remote *r, struct remote_exec *e, const struct buf *script,
	      struct remote_result *res, struct err *err) MUST_CHECK;

#endif
