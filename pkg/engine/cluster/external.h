/* An external etcd, reached as a node's API server does: with the endpoints and the files that its
 * manifest names. hactl only reads from it. */
#ifndef CLUSTER_EXTERNAL_H
#define CLUSTER_EXTERNAL_H

#include "cluster/etcd.h"

enum external_answer {
	EXTERNAL_UNCHECKED, /* it may work for the API server, but hactl cannot use it */
	EXTERNAL_SILENT,
	EXTERNAL_ANSWERS,
};

struct external_endpoint {
	char *url;
	struct node *through;
	enum external_answer answer;
	char *why;   /* NULL if it answers */
	bool direct; /* the answer did not come through the node's session */
	struct etcd_state state;
	struct etcd_members members;
	struct strs alarms;
};

struct external_etcd {
	struct external_endpoint *v;
	size_t n;
};
void external_release(struct external_etcd *e);
#define auto_external AUTO(external_release)

/* Asks the endpoints of the node's API server, if it has an external etcd, and appends them. */
void external_ask(struct node *n, int64_t deadline_ms, struct external_etcd *out);

/* Returns true if the endpoint is on loopback, and so means another server on each node. */
bool external_is_local(const struct external_endpoint *e);
bool external_has_leader(const struct external_endpoint *e);

/* Returns the node that reaches the best endpoint for a snapshot. Sets ERR_CONFIG if hactl can use
 * none of the endpoints, whether they work or not. */
struct node *external_choose_node(struct run *r, struct err *err) MUST_CHECK;
/* Opens the best endpoint of the node's API server. */
struct kube *external_open(struct node *n, struct etcd_state *state, struct err *err) MUST_CHECK;

#endif
