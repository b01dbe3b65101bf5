#include "base/pattern.h"
#include "kubeadm/config.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "base/address.h"
#include "kubeadm/args.h"
#include "kubeadm/given.h"
#include "kubeadm/places.h"
#include "kubeadm/releases.h"

/* Returns a string, or NULL if it is missing or empty. */
static const char *text(const struct yaml_node *root, const char *path)
{
	const struct yaml_node *n = root ? yaml_find(root, path) : NULL;

	return yaml_is_null(n) || n->type != YAML_SCALAR || !*n->value ? NULL : n->value;
}

static const char *value_of(const struct kubeadm_config *c, enum kubeadm_setting s)
{
	return kubeadm_in_effect(c, s).text;
}

static bool is_off(const struct kubeadm_config *c, enum kubeadm_setting s)
{
	const struct kubeadm_place p = kubeadm_in_effect(c, s);
	bool is_on = true;

	return p.is_option ? args_is_off(p.text) : p.at && yaml_bool(p.at, &is_on) == 0 && !is_on;
}

static int port_of(const struct kubeadm_config *c, enum kubeadm_setting s, int usual)
{
	const struct kubeadm_place p = kubeadm_in_effect(c, s);
	long port = p.is_option ? strtol(p.text, NULL, 10) : 0;

	if (!p.is_option && yaml_int(p.at, &port) < 0)
		return usual;
	return port > 0 && port <= 65535 ? (int)port : usual;
}

/* kubeadm lets the controller manager hand out subnets only if the field is set. */
static const char *find_pod_subnet(const struct kubeadm_config *c)
{
	bool is_used = kubeadm_read_field(c, KUBEADM_POD_SUBNET).at ||
		       (value_of(c, KUBEADM_ALLOCATES) && !is_off(c, KUBEADM_ALLOCATES));

	return is_used ? value_of(c, KUBEADM_POD_SUBNET) : NULL;
}

/* Returns NULL for a list, and for 0.0.0.0. */
static const char *find_node_address(const struct kubeadm_config *c)
{
	const char *ip = value_of(c, KUBEADM_NODE_ADDRESS) ?: "";
	bool is_one = address_same(ip, ip) && strcmp(ip, "0.0.0.0") != 0 && !address_same(ip, "::");

	return kubeadm_read_field(c, KUBEADM_API_ADDRESS).text ?: is_one ? ip : NULL;
}

static const struct yaml_node *root_of(const struct kubeadm_config *c, enum kubeadm_kind kind)
{
	const struct kubeadm_doc *d = c ? kubeadm_doc(c, kind) : NULL;

	return d ? d->root : NULL;
}

static long long longer(long long most, const char *duration)
{
	long long ns;

	return duration && kubeadm_duration(duration, &ns) == 0 && ns > most ? ns : most;
}

/* Returns the longest timeout in the file, and at least the default. Before v1beta4 it is in the
 * cluster's document, since then in those of the nodes. */
static int patience_ms(const struct kubeadm_config *c)
{
	static const enum kubeadm_kind kinds[] = { INIT, JOIN, UPGRADE };
	long long most = longer(240 * 1000000000ll,
				text(root_of(c, CLUSTER), "apiServer.timeoutForControlPlane"));

	for (size_t i = 0; i < countof(kinds); i++) {
		const struct yaml_node *root = root_of(c, kinds[i]),
				       *timeouts = root ? yaml_get(root, "timeouts") : NULL;

		for (const struct yaml_node *n =
			     timeouts && timeouts->type == YAML_MAP ? timeouts->child : NULL;
		     n; n = n->next)
			most = longer(most, n->value);
	}
	return most / 1000000 > INT_MAX / 2 ? INT_MAX / 2 : (int)(most / 1000000);
}

char *kubeadm_path_check(const char *kind, const char *path)
{
	char *name;

	if (asprintf(&name, "%s-%s", kind, path) < 0)
		abort();
	for (char *c = name; *c; c++)
		if (*c == '/')
			*c = '-';
	return name;
}

void kubeadm_ignored(const struct kubeadm_config *c, const struct strs *given, struct strs *out)
{
	static const enum kubeadm_kind kinds[] = { INIT, JOIN };

	for (size_t i = 0; i < given->n; i++)
		strs_add(out, given->v[i]);
	if (strs_has(out, "all"))
		return; /* kubeadm refuses others beside it */
	for (size_t i = 0; i < countof(kinds); i++) {
		const struct yaml_node
			*root = root_of(c, kinds[i]),
			*list = root ? yaml_find(root, "nodeRegistration.ignorePreflightErrors") :
				       NULL;

		for (const struct yaml_node *n = list ? list->child : NULL; n; n = n->next)
			if (n->value && !strs_has(out, n->value))
				strs_add(out, n->value);
	}
}

void kubeadm_facts(const struct kubeadm_config *c, struct kubeadm_facts *out)
{
	const struct yaml_node *cluster = root_of(c, CLUSTER), *init = root_of(c, INIT);
	const char *patches = text(init, "patches.directory");
	const char *dir = text(cluster, "certificatesDir");
	const char *images = text(cluster, "imageRepository");

	*out = (struct kubeadm_facts){
		.certificates_dir = dir ? dir : "/etc/kubernetes/pki",
		.control_plane_endpoint = text(cluster, "controlPlaneEndpoint"),
		.kubernetes_version = text(cluster, "kubernetesVersion"),
		/* the default until 1.24 */
		.image_repository = images && strcmp(images, "k8s.gcr.io") ? images : "",
		.key_algorithm = text(cluster, "encryptionAlgorithm"),
		.etcd_dir = kubeadm_read_field(c, KUBEADM_ETCD_DIR).text ?: "/var/lib/etcd",
		.etcd_data = value_of(c, KUBEADM_ETCD_DIR) ?: "/var/lib/etcd",
		.etcd_clients = value_of(c, KUBEADM_ETCD_CLIENTS),
		.etcd_gateway = value_of(c, KUBEADM_ETCD_GATEWAY),
		.etcd_peers = value_of(c, KUBEADM_ETCD_PEERS),
		.etcd_tag = text(cluster, "etcd.local.imageTag"),
		.external_etcd = cluster && !yaml_is_null(yaml_find(cluster, "etcd.external")),
		.pod_subnet = find_pod_subnet(c),
		.service_subnet = value_of(c, KUBEADM_SERVICE_SUBNET) ?: "10.96.0.0/12",
		.dns_domain = value_of(c, KUBEADM_DNS_DOMAIN) ?: "cluster.local",
		.bind_port = port_of(c, KUBEADM_API_PORT, 6443),
		.kubelet_port = port_of(c, KUBEADM_KUBELET_PORT, 10250),
		.cri_socket = value_of(c, KUBEADM_CRI_SOCKET),
		.join_socket = value_of(c, KUBEADM_JOIN_SOCKET),
		.patience_ms = patience_ms(c),
		.resolv_conf = value_of(c, KUBEADM_RESOLV_CONF),
		.patches_dir = patches ? patches : text(root_of(c, JOIN), "patches.directory"),
		.cgroup_driver = value_of(c, KUBEADM_CGROUP_DRIVER),
		.swap = is_off(c, KUBEADM_FAILS_WITH_SWAP),
		.cgroup_v1 = is_off(c, KUBEADM_FAILS_WITH_CGROUP_V1),
	};
	if (!out->join_socket)
		out->join_socket = out->cri_socket;
	if (out->external_etcd) {
		out->etcd_ca_file = value_of(c, KUBEADM_ETCD_CA);
		out->etcd_cert_file = value_of(c, KUBEADM_ETCD_CERT);
		out->etcd_key_file = value_of(c, KUBEADM_ETCD_KEY);
	}
}

struct kubeadm_given kubeadm_read_given(const struct kubeadm_config *c)
{
	const struct yaml_node *cluster = root_of(c, CLUSTER), *init = root_of(c, INIT);

	const struct yaml_node *taints = yaml_find(init, "nodeRegistration.taints");

	return (struct kubeadm_given){
		.cluster_name = text(cluster, "clusterName"),
		.endpoint = text(cluster, "controlPlaneEndpoint"),
		.version = text(cluster, "kubernetesVersion"),
		.pod_subnet = kubeadm_read_any(c, KUBEADM_POD_SUBNET).text,
		.service_subnet = kubeadm_read_any(c, KUBEADM_SERVICE_SUBNET).text,
		.node_name = value_of(c, KUBEADM_NODE_NAME),
		.node_address = find_node_address(c),
		.certificate_period = text(cluster, "certificateValidityPeriod"),
		.has_no_taints = taints && !taints->value && !taints->child,
	};
}

bool kubeadm_uses_systemd(const struct kubeadm_facts *f, const char *version)
{
	return f->cgroup_driver ? !strcmp(f->cgroup_driver, "systemd") :
				  releases_get(version)->systemd_cgroups;
}

char *kubeadm_image_settings(const struct kubeadm_config *c)
{
	static const char *const paths[] = { "imageRepository", "dns.imageRepository",
					     "dns.imageTag", "etcd.local.imageRepository",
					     "etcd.local.imageTag" };
	const struct yaml_node *cluster = root_of(c, CLUSTER);
	auto_strs struct strs all = STRS_INIT;

	for (size_t i = 0; i < countof(paths); i++)
		if (text(cluster, paths[i]))
			strs_printf(&all, "%s: %s", paths[i], text(cluster, paths[i]));
	if (cluster && yaml_find(cluster, "etcd.external"))
		strs_add(&all, "etcd.external");
	return all.n ? strs_join(&all, ", ") : strs_copy("kubeadm's defaults");
}

void kubeadm_list_etcd(const struct kubeadm_config *c, struct strs *urls)
{
	const struct kubeadm_place servers = kubeadm_in_effect(c, KUBEADM_ETCD_SERVERS);

	if (yaml_find(root_of(c, CLUSTER), "etcd.external"))
		kubeadm_list_items(&servers, urls);
}

json_t *kubeadm_read_kubelet(const struct kubeadm_config *c)
{
	return kubeadm_kubelet_root(c) ? yaml_to_json(kubeadm_kubelet_root(c)) : NULL;
}

bool kubeadm_has_graceful_shutdown(const json_t *kubelet)
{
	return json_array_size(json_find(kubelet, "shutdownGracePeriodByPodPriority")) ||
	       pattern_matches("*[1-9]*", json_find_text(kubelet, "shutdownGracePeriod"), 0);
}
