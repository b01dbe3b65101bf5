/* This machine: a remote for it, and what other transports need here. */
#ifndef REMOTE_LOCAL_H
#define REMOTE_LOCAL_H

#include <sys/types.h>

#include "base/err.h"

struct remote;

/* Returns a remote for this machine. Its root is REMOTE_ROOT_AUTO unless hactl runs as root. */
struct remote *remote_local(void);
bool remote_is_local(const struct remote *r);

/* Runs a command with a socket as its stdin and stdout. Returns the other end of the socket, or -1.
 * The command must end when that is closed, unless the caller ends it with remote_stream_end. pid
 * may be NULL. */
int remote_stream(const char *command, pid_t *pid, struct err *err);
void remote_stream_end(pid_t pid);

/* Creates a directory that only this user can read, in memory if possible. The caller removes it
 * and frees *dir. */
int remote_temporary(char **dir, struct err *err) MUST_CHECK;

#endif
