/*
 * A remote over libssh2: one connection that stays open, non-blocking inside, with deadlines. It
 * logs in with keys. OpenSSH (openssh/openssh.h) handles passwords, certificates, keys on devices
 * and everything else that a server may need.
 */
#ifndef SSH_SSH_H
#define SSH_SSH_H

#include "login/login.h"
#include "remote/remote.h"

/* Call once, before starting threads. */
int ssh_init(struct err *err) MUST_CHECK;

/* What may help after a failure. */
enum ssh_remedy {
	SSH_NONE,
	SSH_IN,               /* internal: there was no failure */
	SSH_OPENSSH,          /* log in with OpenSSH, which supports more */
	SSH_OPENSSH_PASSWORD, /* the same without keys: sshd refused them, but accepts passwords */
};

/* Connects, checks the host key and logs in. Connection errors are ERR_CONNECT, and contain
 * user@host:port and the next step. l is not kept. */
struct remote *ssh_connect(const struct login *l, enum ssh_remedy *remedy, struct err *err)
	MUST_CHECK;

#endif
