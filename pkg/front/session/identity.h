/* Who logs in, and to which cluster, where hactl.yaml does not decide that. */
#ifndef SESSION_IDENTITY_H
#define SESSION_IDENTITY_H

#include "session/session.h"

/* Gives all nodes the SSH user and key of the options, or else of the environment. */
int session_take_login(const struct session_opts *o, struct inventory *inv, bool keeps_user,
		       struct err *err) MUST_CHECK;

/* Asks the control-plane nodes for a name that hactl.yaml lacks, before the user confirms with it.
 * The recipe reports those that do not answer. */
void session_find_name(const struct session *s, const struct inventory *inv,
		       const struct run_options *opt);

#endif
