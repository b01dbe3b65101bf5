/* The private keys of a run, in an ssh-agent that hactl starts. It supports all formats, and hactl
 * never decrypts a key. ssh-add asks for each passphrase once. */
#ifndef LOGIN_KEYRING_H
#define LOGIN_KEYRING_H

#include "login/key.h"
#include "login/secrets.h"

struct login_keyring;

struct login_keyring *login_keyring_new(struct login_secrets *s);
void login_keyring_free(struct login_keyring *r);
struct login_keyring *login_secrets_keyring(struct login_secrets *s);

/* Adds the key in path to the agent, or waits until another thread has done so. Sets *agent to the
 * agent's socket, and k->blob if it is empty. A file that has failed before fails at once. */
int login_keyring_unlock(const struct login *l, const char *path, struct login_key *k,
			 const char **agent, struct err *err) MUST_CHECK;

#endif
