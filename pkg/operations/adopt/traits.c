/* Finds what installers such as Kubespray, KubeKey and Cluster API have set up around kubeadm. */
#include <string.h>

#include "adopt/parts.h"
#include "kube/client.h"
#include "plane/settings.h"

static bool has_own_file(const struct node *n)
{
	return *n->facts.kubelet_file;
}

static bool has_drop_ins(const struct node *n)
{
	return strstr(n->facts.kubelet_options, "config-dir ");
}

/* KubeKey points the endpoint's name at it, in /etc/hosts. */
static bool has_proxy(const struct node *n)
{
	const char *resolved = n->facts.endpoint_addresses;

	return !n->inv->control_plane && (address_is_localhost(n->facts.kubelet_server) ||
					  (resolved && plane_matches(resolved, "127.*")));
}

static bool has_local_admin(const struct node *n)
{
	return address_is_localhost(n->facts.admin_server);
}

/* Asks only one node, which stands for all. */
static bool has_loose_programs(const struct node *n)
{
	const struct remote_cmd cmd = {
		.script = "p=$(command -v kubeadm) && ! dpkg-query -S \"$p\" && ! rpm -qf \"$p\"",
	};
	auto_err struct err ignored = ERR_INIT;

	return remote_check(n->remote, &cmd, NULL, &ignored) == 0;
}

static bool is_of_cluster_api(struct run *r)
{
	auto_err struct err ignored = ERR_INIT;
	auto_free char *path = kube_path("/api/v1/nodes/", r->now->seed->name);
	auto_json json_t *node = kube_get(r->now->api, path, &ignored);

	return json_object_get(json_find(node, "metadata.annotations"), "cluster.x-k8s.io/machine");
}

static void list_nodes(const struct run *r, run_pick *has, const char *text)
{
	struct adopt *a = r->data;
	auto_strs struct strs names = STRS_INIT;

	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (n->remote && has(n))
			strs_add(&names, n->name);
	auto_free char *list = strs_join(&names, ", ");

	if (names.n)
		strs_printf(&a->unmanaged, "%s: %s", list, text);
}

void adopt_list_traits(struct run *r)
{
	struct adopt *a = r->data;

	list_nodes(r, has_local_admin,
		   "localhost in admin.conf; hactl and new nodes use the endpoint");
	list_nodes(r, has_own_file,
		   "the kubelet's options, and settings in its --config file that kubeadm.yaml "
		   "does not name; add those that new nodes need");
	list_nodes(r, has_drop_ins,
		   "the files in the kubelet's --config-dir, which override kubeadm.yaml");
	list_nodes(r, has_proxy,
		   "the proxy to the API servers; update its list when control-plane nodes join or "
		   "leave");
	if (run_plane(r)->external_etcd)
		strs_add(&a->unmanaged, "etcd's members, release and certificates, because kubeadm "
					"does not run it");
	if (has_loose_programs(r->now->seed))
		strs_add(&a->unmanaged, "programs that are from no package; upgrade kubeadm, "
					"kubelet and kubectl with 'hactl upgrade --binaries'");
	if (is_of_cluster_api(r))
		strs_add(&a->unmanaged,
			 "Cluster API, which replaces nodes and removes etcd members that it did "
			 "not create; pause its Cluster before hactl changes anything");
}
