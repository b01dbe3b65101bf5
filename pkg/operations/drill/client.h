/* A client that writes all the time and watches what it has written. Private to the drill. */
#ifndef DRILL_CLIENT_H
#define DRILL_CLIENT_H

#include "drill/drill.h"

#define DRILL_LEASE "hactl-drill" /* what it writes, in kube-system */

struct drill_client;

/* Returns the VIP, or else the endpoint's host. */
const char *drill_endpoint_host(const struct run *run);

/* Both use the API server on the node server. If that is NULL, they use the endpoint, which the
 * run's own connection may bypass. */
struct kube *drill_client_api(const struct run *run, const struct node *server,
			      const _Atomic int *stop, struct err *err) MUST_CHECK;
struct drill_client *drill_client_open(struct run *run, const struct node *server, struct err *err)
	MUST_CHECK;
/* Takes up to a second, or longer if the API does not answer. c may be NULL. */
void drill_client_close(struct drill_client *c);

/* Sets the longest times without an accepted write, and without an event; -1 if there never was
 * one. */
void drill_client_read(struct drill_client *c, int64_t from_ms, int64_t to_ms,
		       int64_t *unwritten_ms, int64_t *unseen_ms);

#endif
