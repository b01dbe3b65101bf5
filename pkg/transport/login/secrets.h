/*
 * Passwords and passphrases from the user. Each is asked for once and shared by all connections of
 * a run. Thread-safe: if two threads need the same answer, one asks and the other waits. Wiped on
 * free.
 */
#ifndef LOGIN_SECRETS_H
#define LOGIN_SECRETS_H

#include "base/buf.h"

struct login_secrets;

/* Asks the user, and appends the answer without a newline. The caller wipes the buffer. Called by
 * one thread at a time. Must end with ERR_INTERRUPTED once remote_interrupted() is true. */
struct login_asker {
	int (*ask)(void *ctx, const char *prompt, bool echo, struct buf *answer, struct err *err);
	void *ctx;
};

/* Copies asker. NULL if there is no terminal to ask on. */
struct login_secrets *login_secrets_new(const struct login_asker *asker);
void login_secrets_free(struct login_secrets *s); /* may be NULL */

/* A place that needs a password, and what was tried there. Set the first group, zero the rest. */
struct login_password {
	const char *what;  /* "password for root": starts the prompt; same text, same password */
	const char *place; /* "root@10.0.0.1:22", for messages and separate passwords */
	const char *value; /* a password that is known already; NULL: use file, or ask */
	const char *file;  /* its first line is the password; may be NULL */
	const char *hint;  /* advice if there is no terminal: "set ssh.passwordFile" */

	unsigned int tries, round; /* internal */
	bool own, pending;
};

/*
 * Appends the next password to try to out, which the caller wipes. Call login_secrets_settle after
 * each one.
 *
 * The first password is the one that is set, or the one that all places share. If it is refused
 * here, the user is asked again, up to 3 times: for a new shared password if no place has accepted
 * the last one, otherwise for a password for this place.
 *
 * Returns -1 if there is none (left) to try. err has the reason (ERR_CONNECT, ERR_INTERRUPTED), but
 * not the place.
 */
int login_secrets_password(struct login_secrets *s, struct login_password *p, struct buf *out,
			   struct err *err) MUST_CHECK;

enum login_verdict { LOGIN_PASSWORD_REFUSED, LOGIN_PASSWORD_TAKEN, LOGIN_PASSWORD_UNTRIED };

/* Reports the result. A password that was not tried is returned again. */
void login_secrets_settle(struct login_secrets *s, struct login_password *p,
			  enum login_verdict verdict);

/* Asks for something that is not stored, such as a one-time code. echo: show what is typed. */
int login_secrets_ask(struct login_secrets *s, const char *prompt, bool echo, struct buf *answer,
		      struct err *err) MUST_CHECK;

bool login_secrets_can_ask(const struct login_secrets *s);

#endif
