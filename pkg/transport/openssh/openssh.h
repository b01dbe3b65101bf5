/*
 * Remotes over OpenSSH's ssh: for bastions, and for logins that libssh2 does not support.
 *
 * One ssh for each machine keeps a connection, and commands run over it as local programs. It reads
 * only the configuration file that is written here, and knows only the host keys from
 * login/trust.h. Its error messages are shown to the user but not parsed: only exit statuses count.
 */
#ifndef OPENSSH_OPENSSH_H
#define OPENSSH_OPENSSH_H

#include "login/login.h"
#include "remote/remote.h"

/* Connection errors are ERR_CONNECT, and contain user@host:port. l is not kept. */
struct remote *openssh_connect(const struct login *l, struct err *err) MUST_CHECK;

/* Returns true if the connection is still open. */
bool openssh_is_alive(struct remote *r);
/* Returns a shell command that connects its stdin and stdout to host:port, as seen from r. The
 * caller frees it. */
char *openssh_stream(const struct remote *r, const char *host, int port);

/* Shares one connection to each bastion among all nodes behind it. Thread-safe.
 * openssh_bastions_free ends all connections through them. */
struct openssh_bastions;
struct openssh_bastions *openssh_bastions_new(void);
void openssh_bastions_free(struct openssh_bastions *b); /* may be NULL */

/* Returns the command that connects to l->host through l->via. Connects to l->via first if needed.
 * The caller frees it. */
char *openssh_through(struct openssh_bastions *b, const struct login *l, struct err *err)
	MUST_CHECK;

#endif
