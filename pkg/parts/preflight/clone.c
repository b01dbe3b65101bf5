/* A copy of a node's disk has that node's identity. */
#include <string.h>

#include "cluster/certs.h"
#include "pki/pki.h"
#include "preflight/preflight.h"

#define USER "system:node:"

/* Returns the other node of the cluster whose certificate this one has, or NULL. */
static const struct kube_node *find_original(const struct node *n)
{
	const struct facts_cert *c = facts_cert(&n->facts, CERTS_KUBELET);
	auto_err struct err ignored = ERR_INIT;
	struct pki_client who;

	if (!c || cluster_member(n->run, n->name) ||
	    pki_client(c->name, c->pem.data, c->pem.len, &who, &ignored) < 0 ||
	    strncmp(who.user, USER, strlen(USER)) != 0)
		return NULL;
	const struct kube_node *k = cluster_member(n->run, who.user + strlen(USER));

	return k && n->facts.naddrs && !facts_addr(&n->facts, k->internal_ip) ? k : NULL;
}

bool preflight_check_origin(const struct node *n)
{
	const struct kube_node *original = n->facts.interrupted ? NULL : find_original(n);

	if (original)
		PROBLEM(n, "node-is-clone",
			"has the kubelet certificate of %s, so it may be a clone of that node\n"
			"run 'hactl remove %s' to reset the clone, then add it again",
			original->name, n->name);
	return original;
}

int preflight_refuse_clones(struct run *r, struct err *err)
{
	bool has_one = false;

	for (const struct node *n = r->nodes; n < r->nodes + r->n && r->now->api; n++)
		has_one |= n->target && node_is_seen(n) && preflight_check_origin(n);
	return has_one ? problem_stop(r, err) : 0;
}
