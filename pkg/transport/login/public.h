/* Finds or creates the user's public key, as a line for authorized_keys. */
#ifndef LOGIN_PUBLIC_H
#define LOGIN_PUBLIC_H

#include "base/buf.h"

/*
 * Appends the line of a public key, without a newline. identity_file: the private key, whose .pub
 * file is used if it exists. NULL: the agent's first key, or else the first of the usual files in
 * ~/.ssh. Returns 0 if a key was found, 1 if there is none, and -1 if a file cannot be used.
 */
int login_public_find(const char *identity_file, struct buf *line, struct err *err) MUST_CHECK;

/* Creates an ed25519 key without a passphrase, using ssh-keygen: PATH (mode 0600) and PATH.pub.
 * Neither may exist. Missing directories get mode 0700. */
int login_public_generate(const char *path, const char *comment, struct err *err) MUST_CHECK;

#endif
