/* Passwords from the user at the terminal or from the environment. */
#ifndef CONNECT_ASK_H
#define CONNECT_ASK_H

#include "inventory/inventory.h"
#include "login/secrets.h"

struct term;

/* Returns the secrets shared by one run. They ask on /dev/tty, if there is one. During a question,
 * display is hidden. *stop ends the question when it is not 0. Both may be NULL. */
struct login_secrets *ask_secrets_new(void);
void ask_configure(struct term *display, const _Atomic int *stop);

/* For JSON output, whose reader is a program: confirmations then fail as without a terminal. */
void ask_forbid(bool forbids);
bool ask_is_possible(void);
/* Fails early, and names --yes, if a later question cannot be asked. what begins the message. */
int ask_need_terminal(const char *what, struct err *err) MUST_CHECK;

/* Asks a yes-or-no question. Returns false if there is no terminal. */
bool ask_yes(const char *question);
/* Returns 0 if the user has confirmed with the cluster's name: as the value of --yes-destroy, or
 * else at the terminal. what: "This deletes ...". */
int ask_destroy(const char *yes_destroy, const struct inventory *inv, const char *what,
		struct err *err) MUST_CHECK;

/* Hold this lock while using the display, if other threads may ask. */
void ask_lock(void);
void ask_unlock(void);

/* Restores the terminal. Safe in a signal handler that ends the program. */
void ask_restore(void);

/* Moves the variables of ssh.passwordEnv out of the environment and overwrites them there, so that
 * child processes and /proc do not see them. Fails if one is not set. Call it before starting
 * threads. */
int ask_take_environment(const struct inventory *inv, struct err *err) MUST_CHECK;
/* Returns the value of such a variable, or NULL. Borrowed. */
const char *ask_from_environment(const char *name);
void ask_forget_environment(void); /* wipes the values */

#endif
