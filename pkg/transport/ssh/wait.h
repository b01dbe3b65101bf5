/*
 * Internal to pkg/transport/ssh: waits for the peer. libssh2 runs in non-blocking mode. SSH_RETRY
 * repeats each call until it has a result, the deadline has passed, the peer has been silent for
 * too long, or hactl is interrupted. libssh2's blocking mode is not usable, because any signal ends
 * its waits.
 */
#ifndef SSH_WAIT_H
#define SSH_WAIT_H

#include <poll.h>

#include "ssh/session.h"

/* Longest wait before checking flags. */
#define SSH_SLICE_MS 100
/* A peer that is silent for SSH_ASK_MS is probed. Without an answer, the connection counts as lost
 * after SSH_SILENCE_MS, plus the last slice: within 10 s. */
#define SSH_ASK_MS 3000
#define SSH_SILENCE_MS 9000
_Static_assert(SSH_SILENCE_MS + 2 * SSH_SLICE_MS <= 10000, "a dead peer is noticed in 10 s");
_Static_assert(2 * SSH_ASK_MS < SSH_SILENCE_MS, "it is asked twice before that");

/* libssh2 1.10 returns BAD_USE for a call while another call's packet is partly sent. */
static inline bool ssh_again(long rc)
{
	return rc == LIBSSH2_ERROR_EAGAIN || rc == LIBSSH2_ERROR_BAD_USE;
}

#define SSH_RETRY(s, call) ({ \
	long rc_; \
	while (rc_ = (call), ssh_again(rc_) && !ssh_wait(s)) \
		; \
	rc_; \
})

/* Like ssh_again, but for reading from a channel. In 1.10, reading also enlarges the window. If
 * another packet is partly sent, that fails with a socket error, and the next read tries again. */
bool ssh_read_again(struct ssh_session *s, long rc);

/* Sets the deadline of an operation. 0: no limit. */
void ssh_start(struct ssh_session *s, int timeout_ms);

/* Waits up to SSH_SLICE_MS for the connection. Returns -1 if the operation must end (s->end). */
int ssh_wait(struct ssh_session *s);

/* Probes the peer, unless the request might be sent only in part. */
void ssh_ask(struct ssh_session *s);

/* Like ssh_wait, but also waits for other descriptors. Fills in fds[0] for the session. listen: the
 * caller reads from the session next. If not, the peer does not count as silent. */
int ssh_wait_many(struct ssh_session *s, struct pollfd *fds, size_t n, bool listen);

/* Sets err from s->end or libssh2's error. doing: "key exchange", "opening a channel". */
int ssh_fail(struct ssh_session *s, long rc, const char *doing, struct err *err);

/* Opens a channel for a command. Returns libssh2's error. */
int ssh_open_channel(struct ssh_session *s, LIBSSH2_CHANNEL **channel);
/* Starts a command. The caller leaves *channel, also after a failure. */
int ssh_begin(struct ssh_session *s, const char *command, LIBSSH2_CHANNEL **channel,
	      struct err *err) MUST_CHECK;

/* Closes and frees a channel, which may be NULL. Keeps s->end. */
void ssh_leave(struct ssh_session *s, LIBSSH2_CHANNEL *channel);

/* Returns -1 and sets err if the session cannot be used any more. */
int ssh_usable(struct ssh_session *s, struct err *err);

#endif
