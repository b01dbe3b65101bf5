/* A node's own rules can drop the packets of its pods. */
#ifndef CLUSTER_DROPS_H
#define CLUSTER_DROPS_H

#include "cluster/cluster.h"

/* Adds a problem and returns true if said has a line of tell_drops in templates/lib/pod-network.sh,
 * after a newline. */
bool cluster_report_drops(const struct node *n, const char *said);

#endif
