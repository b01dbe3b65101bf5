/* The kinds of cluster. pkg/front/session chooses one for run.now->ops. */
#ifndef KINDS_KINDS_H
#define KINDS_KINDS_H

#include "cluster/ops.h"

extern const struct cluster_ops kinds_machines; /* with control-plane nodes of its own */
extern const struct cluster_ops kinds_hosted;   /* see hosted/hosted.h */

#endif
