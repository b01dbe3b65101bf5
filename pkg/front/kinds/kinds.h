/* The kinds of cluster. pkg/front/session chooses one for run.now->ops. */
#ifndef KINDS_KINDS_H
#define KINDS_KINDS_H

#include "cluster/ops.h"

extern const struct cluster_ops kinds_machines; /* with control-plane nodes of its own */
extern const struct cluster_ops kinds_hosted;   /* see hosted/hosted.h */

enum kinds_use {
	KINDS_UNKNOWN,
	KINDS_ABSENT,   /* it needs none of them */
	KINDS_HELP,     /* it asks them, as guards do */
	KINDS_TARGETS,  /* it is about all of them */
	KINDS_NAMED,    /* it is about those that the user names or, without any names, all */
	KINDS_AS_NODES, /* the same, and it ignores roles */
};
/* Returns how the etcd machines take part in a command, such as "etcd defrag". */
enum kinds_use kinds_use_machines(const char *command);

#endif
