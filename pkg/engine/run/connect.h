/*
 * The sessions of a run's nodes.
 *
 * Creating a cluster takes minutes. If a laptop, a VPN or a firewall loses a connection meanwhile,
 * the node itself is fine. So it gets a new session, and the interrupted step runs again.
 */
#ifndef RUN_CONNECT_H
#define RUN_CONNECT_H

#include "run/run.h"

/* Resolves the node's address, for its session and for its peers. */
int node_resolve(struct node *n, struct err *err) MUST_CHECK;

int node_connect(struct node *n, struct err *err);
/* Warns of helpers that cannot be reached, and leaves them out. After a refused host key
 * (r->untrusted), nothing may run on any node. */
int node_connect_all(struct run *r, struct err *err);
/* Reads the facts of all connected nodes. Also leaves out helpers that fail. */
int node_facts_all(struct run *r, struct err *err);
/* node_facts() for use between steps: it survives a lost connection, and its error names n. */
int node_facts_again(struct node *n, struct err *err) MUST_CHECK;

/* Replaces the node's session with a new one, which ends its lock. If that fails, keeps the old
 * session, because others may use it. */
int node_renew(struct node *n, struct err *err) MUST_CHECK;

/* If the error comes from a lost session, makes a new one: for n or, with &r->all, for all nodes.
 * Tries for 30 s. Returns true if the step can be repeated; otherwise it may add details to err. */
bool node_reconnect(struct node *n, struct err *err);

/* The same for a session that is known to be lost. detail follows "reconnecting" in the warning. */
int node_connect_again(struct node *n, const char *detail, struct err *err) MUST_CHECK;

#endif
