#define _GNU_SOURCE
#include "base/pattern.h"
#include "kubeadm/config.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "kubeadm/given.h"
#include "kubeadm/releases.h"

/* Returns a string, or NULL if it is missing or empty. */
static const char *text(const struct yaml_node *root, const char *path)
{
	const struct yaml_node *n = root ? yaml_find(root, path) : NULL;

	return yaml_is_null(n) || n->type != YAML_SCALAR || !*n->value ? NULL : n->value;
}

static bool is_false(const struct yaml_node *root, const char *path)
{
	const char *value = text(root, path);

	return value && !strcmp(value, "false");
}

static const struct yaml_node *root_of(const struct kubeadm_config *c, enum kubeadm_kind kind)
{
	const struct kubeadm_doc *d = c ? kubeadm_doc(c, kind) : NULL;

	return d ? d->root : NULL;
}

const struct yaml_node *kubeadm_kubelet_root(const struct kubeadm_config *c)
{
	for (size_t i = 0; c && i < yaml_count(c->stream); i++) {
		const struct yaml_node *root = yaml_root(c->stream, i);
		const char *kind = text(root, "kind");

		if (kind && !strcmp(kind, "KubeletConfiguration"))
			return root;
	}
	return NULL;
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

	for (size_t i = 0; i < sizeof(kinds) / sizeof(*kinds); i++) {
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
	for (size_t i = 0; i < sizeof(kinds) / sizeof(*kinds); i++) {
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
	const struct yaml_node *cluster = root_of(c, CLUSTER), *init = root_of(c, INIT),
			       *kubelet = kubeadm_kubelet_root(c);
	const struct yaml_node *port = init ? yaml_find(init, "localAPIEndpoint.bindPort") : NULL;
	const char *services = text(cluster, "networking.serviceSubnet"),
		   *domain = text(cluster, "networking.dnsDomain");
	const char *patches = text(init, "patches.directory");
	const char *dir = text(cluster, "certificatesDir"),
		   *etcd_dir = text(cluster, "etcd.local.dataDir");
	const char *images = text(cluster, "imageRepository");
	long bind_port = 0;

	if (yaml_int(port, &bind_port) < 0 || bind_port == 0)
		bind_port = 6443;
	*out = (struct kubeadm_facts){
		.certificates_dir = dir ? dir : "/etc/kubernetes/pki",
		.control_plane_endpoint = text(cluster, "controlPlaneEndpoint"),
		.kubernetes_version = text(cluster, "kubernetesVersion"),
		/* the default until 1.24 */
		.image_repository = images && strcmp(images, "k8s.gcr.io") ? images : "",
		.key_algorithm = text(cluster, "encryptionAlgorithm"),
		.etcd_dir = etcd_dir ? etcd_dir : "/var/lib/etcd",
		.etcd_tag = text(cluster, "etcd.local.imageTag"),
		.external_etcd = cluster && !yaml_is_null(yaml_find(cluster, "etcd.external")),
		.pod_subnet = text(cluster, "networking.podSubnet"),
		.service_subnet = services ? services : "10.96.0.0/12",
		.dns_domain = domain ? domain : "cluster.local",
		.bind_port = (int)bind_port,
		.cri_socket = text(init, "nodeRegistration.criSocket"),
		.join_socket = text(root_of(c, JOIN), "nodeRegistration.criSocket"),
		.patience_ms = patience_ms(c),
		.resolv_conf = text(kubelet, "resolvConf"),
		.patches_dir = patches ? patches : text(root_of(c, JOIN), "patches.directory"),
		.cgroup_driver = text(kubelet, "cgroupDriver"),
		.swap = is_false(kubelet, "failSwapOn"),
		.cgroup_v1 = is_false(kubelet, "failCgroupV1"),
	};
	if (!out->join_socket)
		out->join_socket = out->cri_socket;
	if (out->external_etcd) {
		out->etcd_ca_file = text(cluster, "etcd.external.caFile");
		out->etcd_cert_file = text(cluster, "etcd.external.certFile");
		out->etcd_key_file = text(cluster, "etcd.external.keyFile");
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
		.pod_subnet = text(cluster, "networking.podSubnet"),
		.service_subnet = text(cluster, "networking.serviceSubnet"),
		.node_name = text(init, "nodeRegistration.name"),
		.node_address = text(init, "localAPIEndpoint.advertiseAddress"),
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

	for (size_t i = 0; i < sizeof(paths) / sizeof(*paths); i++)
		if (text(cluster, paths[i]))
			strs_printf(&all, "%s: %s", paths[i], text(cluster, paths[i]));
	if (cluster && yaml_find(cluster, "etcd.external"))
		strs_add(&all, "etcd.external");
	return all.n ? strs_join(&all, ", ") : strs_copy("kubeadm's defaults");
}

void kubeadm_list_etcd(const struct kubeadm_config *c, struct strs *urls)
{
	const struct yaml_node *cluster = root_of(c, CLUSTER),
			       *list = cluster ? yaml_find(cluster, "etcd.external.endpoints") :
						 NULL;

	for (const struct yaml_node *url = list ? list->child : NULL; url; url = url->next)
		if (url->value)
			strs_add(urls, url->value);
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
