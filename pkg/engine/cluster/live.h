/*
 * Whether something works that changes by itself. It is asked when a guard needs it, and never read
 * from an earlier answer. One good answer means that it works. "Down" needs bad answers for
 * LIVE_LAST_MS, and for longer on a node that has just booted. "Cannot tell" is a third answer,
 * which must not drop a protection.
 *
 * Thread-safe. The caller must not hold the run's lock, or a pointer to one of its members.
 */
#ifndef CLUSTER_LIVE_H
#define CLUSTER_LIVE_H

#include <jansson.h>

#include "cluster/etcd.h"

#define LIVE_LAST_MS 15000
#define LIVE_BOOT_MS 120000 /* for a node to start its control plane and become Ready */

enum live {
	LIVE_READY,  /* its Node */
	LIVE_API,    /* its own API server is ready */
	LIVE_MEMBER, /* its etcd member has a leader */
	LIVE_KUBELET,
	LIVE_KUBELET_STARTED, /* systemd runs it, or keeps trying */
	/* These are down at once if systemd has stopped them for good. */
	LIVE_KEEPALIVED,
	LIVE_HAPROXY,
	LIVE_PROXY,
};

/* Returns 1 if it works, 0 if it is down, and -1 if hactl cannot tell. Sets why unless it works. */
int live_works(const struct node *n, enum live what, struct err *why) MUST_CHECK;
/* Both return false if hactl cannot tell. */
bool live_is_up(const struct node *n, enum live what);
bool live_is_down(const struct node *n, enum live what);

/* Lists the cluster's nodes until each is Ready or down. Returns the latter, for
 * kube_why_unready(); NULL if it cannot tell. The caller frees it. */
json_t *live_list_down(struct run *r, struct err *err) MUST_CHECK;
/* Asks the API servers of all targets until each works or is down. Those that are down together
 * then cost live_works() no wait each. */
void live_settle_servers(const struct run *r);
/* Asks etcd until each member that hactl can ask has a leader, or is down. */
int live_etcd(struct run *r, struct cluster_etcd *out, struct err *err) MUST_CHECK;
/* Returns true if is_bad returns true each time for LIVE_LAST_MS. */
bool live_lasts(const struct run *r, bool (*is_bad)(void *ctx), void *ctx);
/* Returns true while a node that has just booted has time to start. */
bool live_is_starting(const struct node *n);
/* Spares the wait for an etcd member that the run has stopped. */
void live_note_stopped(const struct node *n);

/* ---- single answers: only for waits until something works, and for counts ---- */

int live_ask(const struct node *n, enum live what, struct err *why) MUST_CHECK;
json_t *live_list_unready(struct run *r, struct err *err) MUST_CHECK;

/* ---- for other things that can be down:
 *	struct live_wait w = live_begin(r);
 *	while (!live_is_settled(&w, n, "thing", ask(n)) && run_pause(r, &w.poll)); */

struct live_wait {
	const struct run *run;
	int64_t began_ms;
	struct clock_poll poll;
};
struct live_wait live_begin(const struct run *r);
/* Notes an answer. Returns true if it is good, or if the bad ones have lasted. */
bool live_is_settled(struct live_wait *w, const struct node *n, const char *what, bool works);

/* ---- for this module ---- */

/* Takes the result of kube_list_nodes(). The caller holds the run's lock. */
void live_keep_list(struct run *r, json_t *unready);
void live_free(struct run *r);

#endif
