/*
 * Changes that API servers cannot make one at a time. Each of them must read what the others
 * write, with the earlier settings and with the new ones.
 */
#ifndef CLUSTER_ORDER_H
#define CLUSTER_ORDER_H

#include "cluster/cluster.h"
#include "plane/options.h"

/* An API server before a change, or after it. */
struct order_side {
	const json_t *settings;
	const json_t *files;   /* base64 by absolute paths; may be NULL */
	struct remote *remote; /* has all other files; may be NULL */
};

/* Appends the files that an option names, as far as they exist. */
int order_read_option(const struct order_side *side, const char *option, struct buf *out,
		      struct err *err) MUST_CHECK;

/* These return 1 if servers of both sides can work together. */
int order_check_encryption(const struct order_side *old, const struct order_side *new,
			   struct err *err) MUST_CHECK;
int order_check_issuers(const struct order_side *old, const struct order_side *new);
int order_check_signers(const struct order_side *old, const struct order_side *new, struct err *err)
	MUST_CHECK;

#endif
