/*
 * The user's keys, identified by their public halves. Private keys are used only by libssh2, which
 * reads unencrypted files itself, and by ssh-agents: the user's and the one of this run
 * (keyring.h).
 */
#ifndef LOGIN_KEY_H
#define LOGIN_KEY_H

#include "base/strs.h"
#include "login/agent.h"
#include "login/login.h"

struct login_key {
	char *name;      /* for messages */
	char *path;      /* of the private key; NULL if only the agent has it */
	struct buf blob; /* in wire format; empty if only ssh-add can read the file */
	bool held;       /* by the user's agent */
	bool plain;      /* libssh2 can use the file: unencrypted, and not RSA (SHA-1 in 1.10) */
};

/* In the order in which ssh(1) offers them. */
struct login_keys {
	struct login_agent agent;
	struct login_key *v;
	size_t n;
	struct strs files;    /* paths of all private keys, those for OpenSSH alone included */
	struct strs unusable; /* why keys are missing from the list */
	/* Set if there are keys that only OpenSSH can use. certificate: with a certificate in a
	 * file. openssh: on a device, or with a certificate in the agent. */
	bool certificate, openssh;
};
#define LOGIN_KEYS_INIT { LOGIN_AGENT_INIT, NULL, 0, STRS_INIT, STRS_INIT, false, false }

/* Never asks for a passphrase. Keys that cannot be used are not an error. */
void login_keys_find(struct login_keys *keys, const struct login *l, int64_t deadline_ms);
void login_keys_release(struct login_keys *keys);

/* Returns the key's type, or NULL if libssh2 cannot use it. */
const char *login_key_type(const struct buf *blob);

bool login_key_is_certificate(const struct buf *blob);

/* Reads the public key from a file such as KEY.pub. */
int login_public_load(const char *path, struct buf *blob, struct err *err) MUST_CHECK;
/* Reads the public half of the private key in path. k->blob stays empty if no file shows it. */
int login_key_load(const char *path, struct login_key *k, struct err *err) MUST_CHECK;

#endif
