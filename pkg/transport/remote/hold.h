/* Scripts that run in parallel with others, for example to hold a lock. Only one per remote. */
#ifndef REMOTE_HOLD_H
#define REMOTE_HOLD_H

#include "remote/remote.h"

/*
 * Starts a script as root. Its stdin ends after remote_release_hold, or when hactl or the
 * connection ends. Each remote_keep_alive sends it a line. The script must print "$hactl_nonce
 * held" when it is ready. Returns 1 then, or 0 if it ended before; res has its result.
 */
int remote_hold(struct remote *r, const struct remote_cmd *cmd, struct remote_result *res,
		struct err *err) MUST_CHECK;
/* Can be called from any thread until the remote is closed. Returns -1 if the script has ended or
 * cannot be reached. */
int remote_keep_alive(struct remote *r);
void remote_release_hold(struct remote *r);

#endif
