/* What kubeadm join reads from the cluster: where it is, its CA, and its settings. */
#include <string.h>

#include "kube/client.h"
#include "kubeadm/releases.h"
#include "pki/pki.h"
#include "plane/settings.h"
#include "preflight/newcomer.h"
#include "preflight/preflight.h"

#define MAPS "/api/v1/namespaces/kube-system/configmaps/"
#define RBAC "/apis/rbac.authorization.k8s.io/v1/"
#define BEGIN "-----BEGIN CERTIFICATE-----"
#define HOST_LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.:-"
#define HOST_MAX 80 /* for cluster_reaches() */
#define CAS_MAX 32
#define ANSWER_MS 2000

struct discovery {
	struct run *run;
	const struct node *witness; /* tries addresses other than the endpoint; may be NULL */
	bool for_control_plane;
	bool is_silent; /* the API has not answered, and is not asked again */
};

/* Returns the object, the API's Status about it, or NULL. The caller frees it. */
static json_t *get(struct discovery *d, const char *path)
{
	const struct kube_request q = { .method = "GET", .path = path, .timeout_ms = ANSWER_MS };
	auto_answer struct kube_answer a = { 0 };
	auto_err struct err ignored = ERR_INIT;

	if (d->is_silent)
		return NULL;
	d->is_silent = kube_request(d->run->now->api, &q, &a, &ignored) < 0;
	return json_loadb(buf_str(&a.body), a.body.len, 0, NULL);
}

static bool is_not_found(const json_t *answer)
{
	return !strcmp(kube_text(answer, "reason"), "NotFound");
}

static bool lacks(struct discovery *d, const char *path)
{
	auto_json json_t *answer = get(d, path);

	return is_not_found(answer);
}

static void report_missing(const struct discovery *d, const char *map, const char *phase)
{
	PROBLEM(&d->run->all, "config-map-missing",
		"kubeadm join needs the ConfigMap %s, which is missing or damaged\n"
		"run 'kubeadm init phase %s --config FILE' on a control-plane node, with the "
		"cluster's kubeadm configuration",
		map, phase);
}

/* Returns the YAML document under a key of a ConfigMap, or NULL. The caller frees it. */
static json_t *parse(const json_t *map, const char *key)
{
	static const struct yaml_limits limits = { .bytes = 1 << 20, .depth = 64 };
	const char *text = kube_text(json_object_get(map, "data"), key);
	auto_err struct err ignored = ERR_INIT;
	auto_yaml struct yaml_stream *s = yaml_parse(key, text, strlen(text), &limits, &ignored);

	return s && yaml_count(s) ? yaml_to_json(yaml_root(s, 0)) : NULL;
}

/* Returns false for an answer such as "forbidden", which proves nothing. */
static bool is_certain(const json_t *answer)
{
	return is_not_found(answer) || !strcmp(kube_text(answer, "kind"), "ConfigMap");
}

static const char *cluster_field(const json_t *kubeconfig, const char *key)
{
	const json_t *first = json_array_get(json_object_get(kubeconfig, "clusters"), 0);

	return kube_text(json_object_get(first, "cluster"), key);
}

/* ---- addresses ---- */

/* Another address may work: an alias, or one control-plane node. */
static void check_server(const struct discovery *d, const char *map, const char *url)
{
	const struct run *r = d->run;
	const char *after_login = strrchr(url, '@');
	const char *server = after_login ? after_login + 1 : url;
	auto_free char *host = address_of_url(server);
	bool can_try = d->witness && strlen(host) <= HOST_MAX && !host[strspn(host, HOST_LETTERS)];

	if (r->opt.reconfigures || address_same_server(url, inventory_inside(r->inv).text))
		return;
	if (run_has_proxies(r))
		PROBLEM(&r->all, "join-without-proxy",
			"the ConfigMap %s is from a time without loadBalancer: local\n"
			"run 'hactl apply --reconfigure'",
			map);
	else if (can_try && !cluster_reaches(d->witness, host, address_port(server)))
		PROBLEM(&r->all, "join-address-dead",
			"the ConfigMap %s sends new nodes to %.300s, which %s cannot reach\n"
			"run 'hactl apply --reconfigure' to set the endpoint %s there",
			map, server, d->witness->name, inventory_inside(r->inv).text);
	else
		RISK(&r->all, "join-address-differs",
		     "the ConfigMap %s sends new nodes to %.300s, not to the endpoint %s\n"
		     "run 'hactl apply --reconfigure' to correct it",
		     map, server, inventory_inside(r->inv).text);
}

/* ---- cluster-info ---- */

static void list_hashes(const struct buf *cas, struct strs *out)
{
	const char *at = strstr(buf_str(cas), BEGIN);

	for (int i = 0; at && i < CAS_MAX; i++, at = strstr(at + 1, BEGIN)) {
		auto_buf struct buf hash = BUF_INIT;
		auto_err struct err ignored = ERR_INIT;

		if (pki_discovery_hash(at, strlen(at), &hash, &ignored) == 0)
			strs_add(out, buf_str(&hash));
	}
}

/* Both sides have several while a CA is being replaced. */
static bool shares_ca(const struct buf *own, const char *base64)
{
	auto_strs struct strs ours = STRS_INIT, published = STRS_INIT;
	auto_buf struct buf pem = BUF_INIT;
	auto_err struct err ignored = ERR_INIT;

	if (pki_base64_decode(base64, strlen(base64), &pem, &ignored) < 0)
		return false;
	list_hashes(own, &ours);
	list_hashes(&pem, &published);
	for (size_t i = 0; i < ours.n; i++)
		if (strs_has(&published, ours.v[i]))
			return true;
	return false;
}

static void check_cluster_info(struct discovery *d)
{
	static const char name[] = "cluster-info in kube-public";
	auto_json json_t *map = get(d, "/api/v1/namespaces/kube-public/configmaps/cluster-info");
	auto_json json_t *config = parse(map, "kubeconfig");

	if (!is_certain(map))
		return;
	if (!*cluster_field(config, "server")) {
		report_missing(d, name, "bootstrap-token");
		return;
	}
	check_server(d, name, cluster_field(config, "server"));
	if (!shares_ca(kube_ca(d->run->now->api),
		       cluster_field(config, "certificate-authority-data")))
		PROBLEM(&d->run->all, "cluster-info-ca-differs",
			"cluster-info: the ConfigMap has a different CA than the cluster\n"
			"run 'kubectl -n kube-public edit configmap cluster-info', and copy "
			"certificate-authority-data from " ADMIN_CONF);
}

/* ---- settings ---- */

static void check_endpoint(const struct discovery *d, const char *endpoint)
{
	const struct run *r = d->run;

	if (*endpoint) {
		/* without a port, kubeadm uses the API server's */
		auto_free char *with_port = buf_text("%s:%d", endpoint, run_plane(r)->api_port);

		if (!address_same(endpoint, inventory_inside(r->inv).host))
			check_server(d, "kubeadm-config in kube-system",
				     strchr(endpoint, ':') ? endpoint : with_port);
	} else if (!r->opt.reconfigures) {
		PROBLEM(&r->all, "control-plane-endpoint-missing",
			"the ConfigMap kubeadm-config has no controlPlaneEndpoint, so no "
			"control-plane "
			"node can join\n"
			"run 'kubectl -n kube-system edit configmap kubeadm-config', and set it to "
			"%s",
			inventory_inside(r->inv).text);
	}
}

static void check_settings(struct discovery *d)
{
	auto_json json_t *map = get(d, MAPS "kubeadm-config");
	auto_json json_t *config = parse(map, "ClusterConfiguration");
	const struct release *release = releases_get(kube_text(config, "kubernetesVersion"));
	auto_free char *kubelets = kube_path(MAPS, release->kubelet_config);

	if (!is_certain(map))
		return;
	if (!json_is_object(config)) {
		report_missing(d, "kubeadm-config in kube-system", "upload-config kubeadm");
		return;
	}
	if (d->for_control_plane)
		check_endpoint(d, kube_text(config, "controlPlaneEndpoint"));
	if (lacks(d, kubelets) && lacks(d, MAPS "kubelet-config"))
		report_missing(d, "kubelet-config in kube-system", "upload-config kubelet");
}

/* Some installers give each node a load balancer on its loopback interface. */
static void check_proxy(struct discovery *d)
{
	auto_json json_t *map = get(d, MAPS "kube-proxy");
	auto_json json_t *config = parse(map, "kubeconfig.conf");
	auto_free char *host = address_of_url(cluster_field(config, "server"));
	const struct discovery untried = { .run = d->run }; /* the join itself would work */

	if (*host && !plane_matches(host, "@(localhost|127.*|::1)"))
		check_server(&untried, "kube-proxy in kube-system",
			     cluster_field(config, "server"));
}

/* Only a risk: other bindings may grant the same. */
static void check_bindings(struct discovery *d)
{
	static const char *const paths[] = {
		RBAC "namespaces/kube-public/rolebindings/kubeadm:bootstrap-signer-clusterinfo",
		RBAC "clusterrolebindings/kubeadm:kubelet-bootstrap",
		RBAC "clusterrolebindings/kubeadm:node-autoapprove-bootstrap",
	};

	for (size_t i = 0; i < countof(paths); i++)
		if (lacks(d, paths[i]))
			RISK(&d->run->all, "join-binding-missing",
			     "new nodes need the rights of the role binding %s, which is missing\n"
			     "run 'kubeadm init phase bootstrap-token' on a control-plane node",
			     strrchr(paths[i], '/') + 1);
}

static void check_all(struct discovery *d)
{
	check_cluster_info(d);
	check_settings(d);
	check_proxy(d);
	check_bindings(d);
}

void preflight_foresee_join(struct run *r)
{
	check_all(&(struct discovery){ .run = r, .for_control_plane = r->inv->ncontrol_plane });
}

/* ---- before a join ---- */

/* Returns false after it has made a risk a warning. */
static bool keep_or_warn(const struct problem *p)
{
	if (p->risk)
		run_warn(p->node, "%s%s%s", p->text, p->fix ? "; " : "", p->fix ?: "");
	return !p->risk;
}

void newcomer_check_discovery(struct run *r, run_pick *joins)
{
	struct discovery d = { .run = r };
	size_t known = r->now->nproblems;

	if (r->now->seed->facts.interrupted)
		return;                            /* kubeadm init may not have written them yet */
	if (!r->hosts && r->now->seed->facts.curl) /* a tenant must not choose what a host calls */
		d.witness = r->now->seed;
	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++) {
		if (!joins(n))
			continue;
		d.for_control_plane |= n->inv->control_plane;
		if (n->facts.curl)
			d.witness = n;
	}
	check_all(&d);
	/* this run may still complete a hosted control plane */
	for (size_t i = known; r->hosts && i < r->now->nproblems; i++)
		r->now->problems[i].risk = true;
	problem_filter(r, keep_or_warn);
}
