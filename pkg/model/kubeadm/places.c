#include "kubeadm/places.h"

#include <string.h>

#include "kubeadm/args.h"

#define FIELD(kind, path) kind "Configuration", path, nullptr
#define API(name) "ClusterConfiguration", "apiServer.extraArgs", name
#define MANAGER(name) "ClusterConfiguration", "controllerManager.extraArgs", name
#define ETCD(name) "ClusterConfiguration", "etcd.local.extraArgs", name
#define KUBELET(kind, name) kind "Configuration", "nodeRegistration.kubeletExtraArgs", name
#define OWN false
#define ECHO true /* a copy */

/* Each setting's strongest place comes first. Nodes that join inherit the first kubelet's options,
 * except those for its name and address. */
static const struct row {
	enum kubeadm_setting setting;
	bool is_copy;
	const char *kind, *path, *option;
} rows[] = {
	{ KUBEADM_POD_SUBNET, OWN, MANAGER("cluster-cidr") },
	{ KUBEADM_POD_SUBNET, OWN, FIELD("Cluster", "networking.podSubnet") },
	{ KUBEADM_POD_SUBNET, ECHO, FIELD("KubeProxy", "clusterCIDR") },
	{ KUBEADM_SERVICE_SUBNET, OWN, API("service-cluster-ip-range") },
	{ KUBEADM_SERVICE_SUBNET, OWN, FIELD("Cluster", "networking.serviceSubnet") },
	{ KUBEADM_SERVICE_SUBNET, ECHO, MANAGER("service-cluster-ip-range") },
	{ KUBEADM_MASK, OWN, MANAGER("node-cidr-mask-size") },
	{ KUBEADM_MASK_4, OWN, MANAGER("node-cidr-mask-size-ipv4") },
	{ KUBEADM_MASK_6, OWN, MANAGER("node-cidr-mask-size-ipv6") },
	{ KUBEADM_ALLOCATES, OWN, MANAGER("allocate-node-cidrs") },

	{ KUBEADM_DNS_DOMAIN, OWN, FIELD("Cluster", "networking.dnsDomain") },
	{ KUBEADM_DNS_DOMAIN, ECHO, KUBELET("Init", "cluster-domain") },
	{ KUBEADM_DNS_DOMAIN, ECHO, KUBELET("Join", "cluster-domain") },
	{ KUBEADM_DNS_DOMAIN, ECHO, FIELD("Kubelet", "clusterDomain") },
	{ KUBEADM_DNS_ADDRESS, OWN, KUBELET("Init", "cluster-dns") },
	{ KUBEADM_DNS_ADDRESS, OWN, FIELD("Kubelet", "clusterDNS") },
	{ KUBEADM_DNS_ADDRESS, ECHO, KUBELET("Join", "cluster-dns") },

	{ KUBEADM_API_PORT, OWN, API("secure-port") },
	{ KUBEADM_API_PORT, OWN, FIELD("Init", "localAPIEndpoint.bindPort") },
	{ KUBEADM_API_PORT, ECHO, FIELD("Join", "controlPlane.localAPIEndpoint.bindPort") },
	{ KUBEADM_API_ADDRESS, OWN, API("advertise-address") },
	{ KUBEADM_API_ADDRESS, OWN, FIELD("Init", "localAPIEndpoint.advertiseAddress") },

	{ KUBEADM_NODE_NAME, OWN, KUBELET("Init", "hostname-override") },
	{ KUBEADM_NODE_NAME, OWN, FIELD("Init", "nodeRegistration.name") },
	{ KUBEADM_NODE_ADDRESS, OWN, KUBELET("Init", "node-ip") },
	{ KUBEADM_CRI_SOCKET, OWN, KUBELET("Init", "container-runtime-endpoint") },
	{ KUBEADM_CRI_SOCKET, OWN, FIELD("Init", "nodeRegistration.criSocket") },
	{ KUBEADM_JOIN_NAME, OWN, KUBELET("Join", "hostname-override") },
	{ KUBEADM_JOIN_NAME, OWN, FIELD("Join", "nodeRegistration.name") },
	{ KUBEADM_JOIN_ADDRESS, OWN, KUBELET("Join", "node-ip") },
	{ KUBEADM_JOIN_SOCKET, OWN, KUBELET("Join", "container-runtime-endpoint") },
	{ KUBEADM_JOIN_SOCKET, OWN, FIELD("Join", "nodeRegistration.criSocket") },

	{ KUBEADM_KUBELET_PORT, OWN, KUBELET("Init", "port") },
	{ KUBEADM_KUBELET_PORT, OWN, FIELD("Kubelet", "port") },
	{ KUBEADM_CGROUP_DRIVER, OWN, KUBELET("Init", "cgroup-driver") },
	{ KUBEADM_CGROUP_DRIVER, OWN, FIELD("Kubelet", "cgroupDriver") },
	{ KUBEADM_CGROUP_DRIVER, ECHO, KUBELET("Join", "cgroup-driver") },
	{ KUBEADM_FAILS_WITH_SWAP, OWN, KUBELET("Init", "fail-swap-on") },
	{ KUBEADM_FAILS_WITH_SWAP, OWN, FIELD("Kubelet", "failSwapOn") },
	{ KUBEADM_FAILS_WITH_CGROUP_V1, OWN, KUBELET("Init", "fail-cgroupv1") },
	{ KUBEADM_FAILS_WITH_CGROUP_V1, OWN, FIELD("Kubelet", "failCgroupV1") },
	{ KUBEADM_RESOLV_CONF, OWN, KUBELET("Init", "resolv-conf") },
	{ KUBEADM_RESOLV_CONF, OWN, FIELD("Kubelet", "resolvConf") },

	{ KUBEADM_ETCD_DIR, OWN, ETCD("data-dir") },
	{ KUBEADM_ETCD_DIR, OWN, FIELD("Cluster", "etcd.local.dataDir") },
	{ KUBEADM_ETCD_CLIENTS, OWN, ETCD("listen-client-urls") },
	{ KUBEADM_ETCD_GATEWAY, OWN, ETCD("listen-client-http-urls") },
	{ KUBEADM_ETCD_PEERS, OWN, ETCD("listen-peer-urls") },
	{ KUBEADM_ETCD_SERVERS, OWN, API("etcd-servers") },
	{ KUBEADM_ETCD_SERVERS, OWN, ETCD("advertise-client-urls") },
	{ KUBEADM_ETCD_SERVERS, OWN, FIELD("Cluster", "etcd.external.endpoints") },
	{ KUBEADM_ETCD_CA, OWN, API("etcd-cafile") },
	{ KUBEADM_ETCD_CA, OWN, FIELD("Cluster", "etcd.external.caFile") },
	{ KUBEADM_ETCD_CERT, OWN, API("etcd-certfile") },
	{ KUBEADM_ETCD_CERT, OWN, FIELD("Cluster", "etcd.external.certFile") },
	{ KUBEADM_ETCD_KEY, OWN, API("etcd-keyfile") },
	{ KUBEADM_ETCD_KEY, OWN, FIELD("Cluster", "etcd.external.keyFile") },
};

static const struct yaml_node *find_document(const struct kubeadm_config *c, const char *kind)
{
	for (size_t i = 0; c && i < yaml_count(c->stream); i++) {
		const struct yaml_node *root = yaml_root(c->stream, i),
				       *is = yaml_find(root, "kind");

		if (is && is->value && !strcmp(is->value, kind))
			return root;
	}
	return nullptr;
}

const struct yaml_node *kubeadm_kubelet_root(const struct kubeadm_config *c)
{
	return find_document(c, "KubeletConfiguration");
}

static struct kubeadm_place read_row(const struct kubeadm_config *c, const struct row *r)
{
	const struct yaml_node *below = yaml_find(find_document(c, r->kind), r->path),
			       *at = r->option ? args_find_last(below, r->option) : below,
			       *first = at && at->type == YAML_SEQ ? at->child : at;
	const char *name = r->option ?: r->path, *dot = strrchr(name, '.');

	if (yaml_is_null(first) || !first->value || !*first->value)
		return (struct kubeadm_place){};
	return (struct kubeadm_place){ first->value,         at,        name,
				       dot ? dot + 1 : name, r->option, r->is_copy };
}

struct kubeadm_places kubeadm_list_places(const struct kubeadm_config *c, enum kubeadm_setting s)
{
	struct kubeadm_places all = {};

	for (const struct row *r = rows; r < rows + countof(rows); r++)
		if (r->setting == s && all.n < KUBEADM_PLACES_MAX) {
			all.v[all.n] = read_row(c, r);
			all.n += all.v[all.n].at != nullptr;
		}
	return all;
}

struct kubeadm_place kubeadm_read_any(const struct kubeadm_config *c, enum kubeadm_setting s)
{
	return kubeadm_list_places(c, s).v[0];
}

struct kubeadm_place kubeadm_in_effect(const struct kubeadm_config *c, enum kubeadm_setting s)
{
	const struct kubeadm_place first = kubeadm_read_any(c, s);

	return first.is_copy ? (struct kubeadm_place){} : first;
}

struct kubeadm_place kubeadm_read_field(const struct kubeadm_config *c, enum kubeadm_setting s)
{
	const struct kubeadm_places all = kubeadm_list_places(c, s);

	KUBEADM_EACH_PLACE(p, all)
		if (!p->is_option && !p->is_copy)
			return *p;
	return (struct kubeadm_place){};
}

void kubeadm_list_items(const struct kubeadm_place *p, struct strs *out)
{
	auto_free char *text = strs_copy(p->at && p->at->value ? p->text : "");

	for (char *rest = text, *item; (item = strsep(&rest, ","));)
		if (*item)
			strs_add(out, item);
	for (const struct yaml_node *n = p->at ? p->at->child : nullptr; n; n = n->next)
		if (n->value)
			strs_add(out, n->value);
}
