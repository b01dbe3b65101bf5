/* A client for the ssh-agent protocol (draft-miller-ssh-agent), as far as logins need it. libssh2
 * 1.10's client cannot request RSA signatures with SHA-512. */
#ifndef LOGIN_AGENT_H
#define LOGIN_AGENT_H

#include <stdint.h>

#include "base/buf.h"

struct login_agent {
	int fd; /* -1: no agent */
	struct login_agent_key {
		struct buf blob;
		char *comment;
	} *keys;
	size_t n;
};
#define LOGIN_AGENT_INIT { -1, NULL, 0 }

/* Connects to an agent and lists its keys. path: its socket, "none", "$NAME" for a variable, or
 * NULL for $SSH_AUTH_SOCK. A missing agent is an error only if path is a socket. */
int login_agent_open(struct login_agent *a, const char *path, int64_t deadline_ms, struct err *err)
	MUST_CHECK;
void login_agent_close(struct login_agent *a);

/* Appends the signature without its type. rsa_bits: size of the hash for RSA keys, 512 or 256. */
int login_agent_sign(struct login_agent *a, const struct buf *blob, int rsa_bits, const void *data,
		     size_t len, int64_t deadline_ms, struct buf *sig, struct err *err) MUST_CHECK;

#endif
