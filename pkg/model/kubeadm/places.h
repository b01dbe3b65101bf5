/* Settings that a kubeadm file can have in several places: what is in effect, and where it stands.
 * Patches are not read. */
#ifndef KUBEADM_PLACES_H
#define KUBEADM_PLACES_H

#include "kubeadm/config.h"

enum kubeadm_setting {
	KUBEADM_POD_SUBNET,
	KUBEADM_SERVICE_SUBNET,
	KUBEADM_MASK, /* of a node's subnet: for a single IP family, for IPv4 and for IPv6 */
	KUBEADM_MASK_4,
	KUBEADM_MASK_6,
	KUBEADM_ALLOCATES,
	KUBEADM_DNS_DOMAIN,
	KUBEADM_DNS_ADDRESS,
	KUBEADM_API_PORT,
	KUBEADM_API_ADDRESS,
	KUBEADM_NODE_NAME,
	KUBEADM_NODE_ADDRESS,
	KUBEADM_CRI_SOCKET,
	KUBEADM_JOIN_NAME,
	KUBEADM_JOIN_ADDRESS,
	KUBEADM_JOIN_SOCKET,
	KUBEADM_KUBELET_PORT,
	KUBEADM_CGROUP_DRIVER,
	KUBEADM_FAILS_WITH_SWAP,
	KUBEADM_FAILS_WITH_CGROUP_V1,
	KUBEADM_RESOLV_CONF,
	KUBEADM_ETCD_DIR,
	KUBEADM_ETCD_CLIENTS, /* these three are the URLs at which a member listens */
	KUBEADM_ETCD_GATEWAY,
	KUBEADM_ETCD_PEERS,
	KUBEADM_ETCD_SERVERS, /* these are for the API server */
	KUBEADM_ETCD_CA,
	KUBEADM_ETCD_CERT,
	KUBEADM_ETCD_KEY,
};

struct kubeadm_place {
	const char *text;           /* of a list, its first item */
	const struct yaml_node *at; /* both are NULL if the file has no value */
	const char *name;           /* "cluster-cidr", "networking.podSubnet" */
	const char *field;          /* the last part of that */
	bool is_option;
	bool is_copy; /* for one more component; it decides nothing */
};

#define KUBEADM_PLACES_MAX 4
struct kubeadm_places {
	struct kubeadm_place v[KUBEADM_PLACES_MAX]; /* the strongest first, and copies last */
	size_t n;
};
/* NOLINTBEGIN(bugprone-macro-parentheses): p is declared */
#define KUBEADM_EACH_PLACE(p, all) \
	for (const struct kubeadm_place *p = (all).v; p < (all).v + (all).n; p++)

/* NOLINTEND(bugprone-macro-parentheses) */

/* c may be NULL, here and below. The results are borrowed from it. */
struct kubeadm_places kubeadm_list_places(const struct kubeadm_config *c, enum kubeadm_setting s);
struct kubeadm_place kubeadm_in_effect(const struct kubeadm_config *c, enum kubeadm_setting s);
/* Returns the field from which kubeadm derives other values, also if an option overrides it. */
struct kubeadm_place kubeadm_read_field(const struct kubeadm_config *c, enum kubeadm_setting s);
/* Returns the value in effect or, without one, a copy. */
struct kubeadm_place kubeadm_read_any(const struct kubeadm_config *c, enum kubeadm_setting s);
/* Lists the items of a list, or of a text with commas. */
void kubeadm_list_items(const struct kubeadm_place *p, struct strs *out);

#endif
