/* Finds out whether kubeadm has made the cluster of one host, and which nodes it has. */
#include <string.h>

#include "adopt/parts.h"
#include "kube/client.h"
#include "plane/settings.h"
#include "run/connect.h"
#include "yaml/edit.h"

#define TALOS_PORT 50000
#define ANSWER_MS 2000
#define ONLY_KUBEADM "; hactl adopts only clusters that kubeadm has made"

void adopt_begin(const struct adopt *a, const char *endpoint, struct buf *out)
{
	buf_puts(out, "apiVersion: hactl/v1\nkind: Cluster\n");
	if (a->name) {
		buf_puts(out, "name: ");
		yaml_quote(out, a->name, false);
		buf_puts(out, "\n");
	}
	if (!endpoint)
		return;
	buf_puts(out, "endpoint: ");
	yaml_quote(out, endpoint, false);
	buf_puts(out, "\n");
}

static void add_ssh(const struct inventory_host *h, struct buf *out)
{
	if (*h->user || h->port)
		buf_puts(out, "ssh:\n");
	if (*h->user) {
		buf_puts(out, "  user: ");
		yaml_quote(out, h->user, false);
		buf_puts(out, "\n");
	}
	if (h->port)
		buf_printf(out, "  port: %d\n", h->port);
}

/* ssh_address may be NULL. */
static void add_node(const char *name, const char *address, const char *ssh_address,
		     struct buf *out)
{
	buf_puts(out, "  - {name: ");
	yaml_quote(out, name, false);
	buf_puts(out, ", address: ");
	yaml_quote(out, address, false);
	if (ssh_address && strcmp(ssh_address, address) != 0) {
		buf_puts(out, ", sshAddress: ");
		yaml_quote(out, ssh_address, false);
	}
	buf_puts(out, "}\n");
}

void adopt_describe_host(const struct adopt *a, struct buf *out)
{
	const char *host = a->host.address;
	auto_free char *endpoint = buf_text(strchr(host, ':') ? "[%s]" : "%s", host);

	adopt_begin(a, endpoint, out);
	buf_puts(out, "vip: {provider: none}\ncontrolPlane:\n");
	add_node(plane_matches(host, "+([a-z0-9.-])") ? host : "host", host, NULL, out);
	add_ssh(&a->host, out);
}

void adopt_describe_nodes(const struct adopt *a, struct buf *out)
{
	adopt_begin(a, a->has_proxies ? NULL : a->endpoint, out);
	if (a->has_proxies) {
		buf_puts(out, "loadBalancer: local\nlocalEndpoint: ");
		yaml_quote(out, a->endpoint, false);
		buf_puts(out, "\n");
	}
	buf_printf(out, "vip: {provider: none}\n%s", buf_str(&a->nodes));
}

/* ---- other kinds of cluster ---- */

/* Talos has no SSH, and serves its own API with TLS. */
static int explain_silence(const struct node *n, struct err *err)
{
	auto_kube struct kube *talos = n->address && n->contact < REMOTE_INDIRECT ?
					       kube_open_anonymous(n->address, TALOS_PORT) :
					       NULL;
	auto_err struct err ignored = ERR_INIT;
	int64_t expires;

	if (!talos || kube_served(talos, ANSWER_MS, &expires, &ignored) < 0)
		return -1;
	err_clear(err);
	return err_set(err, ERR_CONFIG,
		       "%s has no SSH, and answers on port %d as Talos does" ONLY_KUBEADM, n->name,
		       TALOS_PORT);
}

static int look_kind(struct node *n, struct err *err)
{
	static const char script[] =
		"for d in /var/lib/rancher/k3s/agent=k3s /var/lib/rancher/rke2/agent=RKE2 "
		"/var/lib/k0s/pki=k0s /var/snap/microk8s/current=MicroK8s; do\n"
		"	[ ! -e \"${d%=*}\" ] || { printf %s \"${d#*=}\" && break; }\n"
		"done\n";
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	const struct facts *f = &n->facts;

	if (f->has_admin_conf && f->has_apiserver_manifest)
		return 0;
	if (remote_check(n->remote, &(struct remote_cmd){ .script = script }, &res, err) < 0)
		return -1;
	if (res.out.len)
		return err_set(err, ERR_CONFIG, "is a node of %s" ONLY_KUBEADM, buf_str(&res.out));
	if (f->has_kubelet_conf)
		return err_set(err, ERR_CONFIG,
			       "has no API server or no " ADMIN_CONF "; name a control-plane node");
	return err_set(err, ERR_CONFIG,
		       "is in no cluster; to create one, start with 'hactl config init'");
}

/* ---- the nodes ---- */

static bool is_tainted(const struct kube_node *k)
{
	for (size_t i = 0; i < k->ntaints; i++)
		if (plane_matches(k->taints[i].key,
				  "node-role.kubernetes.io/@(control-plane|master)"))
			return true;
	return false;
}

/* A kubelet may report another address than its API server's, even the VIP. */
static const char *address_of(const json_t *servers, const struct kube_node *k, char **found)
{
	const json_t *pod;

	JSON_EACH(pod, json_object_get(servers, "items")) {
		const char *endpoint = kube_text(
			json_find(pod, "metadata.annotations"),
			"kubeadm.kubernetes.io/kube-apiserver.advertise-address.endpoint");

		if (*endpoint && !*found && !strcmp(json_find_text(pod, "spec.nodeName"), k->name))
			*found = address_of_url(endpoint);
	}
	return *found ? *found : *k->internal_ip ? k->internal_ip : k->name;
}

/* Returns what the user has typed if it is the way to this node, and not one of its addresses. */
static const char *ssh_address_of(const struct node *host, const char *address)
{
	const char *typed = host->inv->address;

	return facts_addr(&host->facts, address) && !facts_addr(&host->facts, typed) ? typed : NULL;
}

static void list_nodes(const struct node *host, const json_t *servers, bool control_plane)
{
	const struct kube_nodes *all = &host->run->now->members;
	struct adopt *a = host->run->data;
	const char *heading = control_plane ? "controlPlane:\n" : "workers:\n";

	for (const struct kube_node *k = all->v; k < all->v + all->n; k++) {
		auto_free char *advertised = NULL;
		const char *address = address_of(servers, k, &advertised);

		if ((k->control_plane || advertised) != control_plane)
			continue;
		buf_puts(&a->nodes, heading);
		heading = "";
		add_node(k->name, address, ssh_address_of(host, address), &a->nodes);
		a->is_schedulable &= !control_plane || !is_tainted(k);
	}
}

static int read_name(struct run *r, struct err *err)
{
	struct adopt *a = r->data;
	auto_json json_t *settings = json_object();
	auto_buf struct buf text = BUF_INIT;
	int rc = kube_config_map(r->now->api, "kubeadm-config", "ClusterConfiguration", &text, err);

	if (rc == 0)
		return err_set(err, ERR_CONFIG,
			       "the cluster has no ConfigMap kubeadm-config" ONLY_KUBEADM);
	if (rc < 0 || plane_read_doc(settings, PLANE_CLUSTER, "kubeadm-config", &text, err) < 0)
		return -1;
	const char *name = kube_text(settings, "clusterName");

	if (!r->now->stored_endpoint && plane_value(settings, "controlPlaneEndpoint") &&
	    !address_same_server(kube_text(settings, "controlPlaneEndpoint"), a->endpoint))
		return err_set(err, ERR_CONFIG,
			       ADMIN_CONF
			       " names %s, but the cluster's controlPlaneEndpoint is %s; "
			       "correct the one that clients do not use",
			       a->endpoint, kube_text(settings, "controlPlaneEndpoint"));
	if (plane_matches(name, "[a-z0-9]?(*([a-z0-9-])[a-z0-9])") && strlen(name) < 64)
		a->name = strs_copy(name);
	return 0;
}

static int look_nodes(struct node *n, struct err *err)
{
	struct run *r = n->run;
	struct adopt *a = r->data;
	const char *host;
	int port;

	r->now->seed = n;
	if (cluster_open_api(r, err) < 0 || cluster_read_members_patiently(r, err) < 0)
		return -1;
	auto_json json_t *servers = kube_get(
		r->now->api,
		"/api/v1/namespaces/kube-system/pods?labelSelector=component%3Dkube-apiserver",
		err);

	if (!servers)
		return -1;
	kube_server(r->now->api, &host, &port);
	a->endpoint = buf_text(strchr(host, ':') ? "[%s]:%d" : "%s:%d", host, port);
	a->has_proxies = address_same_server(a->endpoint, n->facts.proxy.endpoint ?: "");
	a->is_schedulable = true;
	list_nodes(n, servers, true);
	list_nodes(n, servers, false);
	add_ssh(&a->host, &a->nodes);
	return read_name(r, err);
}

STEP(check_kind, .name = "adopt-kind", .doing = "looking for kubeadm's files", .check = look_kind);
STEP(find_nodes, .name = "adopt-nodes", .doing = "listing the nodes", .check = look_nodes);

int adopt_find_nodes(struct run *r, struct err *err)
{
	if (node_connect_all(r, err) < 0)
		return explain_silence(r->nodes, err);
	if (node_facts_all(r, err) < 0 || check_kind(r->nodes, err) < 0)
		return -1;
	return find_nodes(r->nodes, err);
}
