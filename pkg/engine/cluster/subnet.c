#include "cluster/subnet.h"

#include <string.h>

#include "base/address.h"

/* Returns the first address of the bridge that is, or is not, in a pod subnet of the node. */
static const char *find_address(const struct node *n, bool is_within)
{
	const struct kube_node *k = cluster_member(n->run, n->name);
	auto_free char *own = k ? strs_join(&k->pod_subnets, ",") : NULL;

	for (size_t i = 0; own && *own && node_is_seen(n) && i < n->facts.naddrs; i++) {
		const struct facts_addr *a = &n->facts.addrs[i];

		if (!strcmp(a->interface, "cni0") && strncmp(a->address, "fe80", 4) != 0 &&
		    address_is_within(a->address, own) == is_within)
			return a->address;
	}
	return NULL;
}

static bool follows_subnet(const struct node *n)
{
	return find_address(n, true);
}

const char *cluster_old_bridge(const struct node *n)
{
	if (follows_subnet(n))
		return NULL;
	const char *old = find_address(n, false);

	return old && (strstr(n->facts.cni, "flannel") || run_any(n->run, follows_subnet)) ? old :
											     NULL;
}
