/* Internal to pkg/transport/openssh: one ssh that keeps a connection. */
#ifndef OPENSSH_WAY_H
#define OPENSSH_WAY_H

#include "openssh/openssh.h"

struct way {
	struct remote remote; /* must be first, for casts from struct remote */
	struct remote *life;  /* this machine, which runs that ssh until it is closed */
	struct remote *held;  /* this machine, for the held command */
	char *name;           /* user@host:port */
	char *dir;            /* with conf, known, log, ctl (the socket) and mux (for its users) */
};

/* Returns a way that is not connected yet. */
struct way *way_new(const struct login *l);

#endif
