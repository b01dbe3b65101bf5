/* Keeps a ready pod of CoreDNS through planned work. Private to this module. */
#ifndef ROUND_DNS_H
#define ROUND_DNS_H

#include "round/round.h"

/* Like kube_evict(), but the last ready pod waits for a successor, unless no node can take that. */
int round_evict_dns(const struct node *n, const struct kube_pod *p, struct buf *why,
		    struct err *err) MUST_CHECK;
/* If all of CoreDNS's pods are on one node, moves one, and gives it a short time to become ready.
 * That is before the work on this node or, for &r->all, wherever they are. */
int round_spread_dns(struct node *n, struct err *err);

#endif
