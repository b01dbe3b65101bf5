/* Finds the certificates and settings that a node's programs refer to, and cannot use. */
#include <string.h>

#include "base/address.h"
#include "base/pattern.h"
#include "cluster/endpoint.h"
#include "pki/pki.h"
#include "status/look.h"

/* What kubeadm signs for one node. */
static const struct leaf {
	const char *pattern, *phase;
	const char *cert, *ca; /* in the facts */
	enum plane_part user;
} leaves[] = {
	{ "apiserver.*", "certs apiserver", "apiserver.crt", "ca.crt", PLANE_API },
	{ "apiserver-kubelet-client.*", "certs apiserver-kubelet-client",
	  "apiserver-kubelet-client.crt", "ca.crt", PLANE_API },
	{ "apiserver-etcd-client.*", "certs apiserver-etcd-client", "apiserver-etcd-client.crt",
	  "etcd/ca.crt", PLANE_API },
	{ "front-proxy-client.*", "certs front-proxy-client", "front-proxy-client.crt",
	  "front-proxy-ca.crt", PLANE_API },
	{ "etcd/server.*", "certs etcd-server", "etcd/server.crt", "etcd/ca.crt", PLANE_ETCD },
	{ "etcd/peer.*", "certs etcd-peer", "etcd/peer.crt", "etcd/ca.crt", PLANE_ETCD },
	{ "etcd/healthcheck-client.*", "certs etcd-healthcheck-client",
	  "etcd/healthcheck-client.crt", "etcd/ca.crt", PLANE_ETCD },
	{ ADMIN_CONF, "kubeconfig admin", "admin.conf", "ca.crt", PLANE_API },
	{ "/etc/kubernetes/controller-manager.conf", "kubeconfig controller-manager",
	  "controller-manager.conf", "ca.crt", PLANE_MANAGER },
	{ "/etc/kubernetes/scheduler.conf", "kubeconfig scheduler", "scheduler.conf", "ca.crt",
	  PLANE_SCHEDULER },
	{ NULL },
};

static bool is_kubeadms(const struct node *n, const struct leaf *l)
{
	return !run_plane(n->run)->external_etcd || !strstr(l->phase, "etcd");
}

const char *status_phase_of(const struct node *n, const char *path)
{
	auto_free char *name = plane_pki_name(node_plane(n), path);

	for (const struct leaf *l = leaves; l->pattern; l++)
		if (pattern_matches(l->pattern, name, 0) && is_kubeadms(n, l) &&
		    pattern_matches("*.@(crt|key|conf)", name, 0))
			return l->phase;
	return NULL;
}

bool status_is_kubelets(const struct node *n, const char *path)
{
	return !strcmp(path, STATUS_KUBELET_CONF) || !strcmp(path, facts_kubelet_file(&n->facts));
}

/* A node's word alone must not choose what hactl reads on another. */
bool status_is_shared(const struct node *n, const char *path)
{
	auto_free char *name = plane_pki_name(node_plane(n), path);

	if (!n->inv->control_plane)
		return !strcmp(name, "ca.crt");
	return strs_has(&run_plane(n->run)->shared, name) ||
	       (pattern_matches("/etc/kubernetes/*.@(yaml|yml|json)", path, 0) &&
		!strstr(path, ".."));
}

static void lose(struct status_node *n, const char *path)
{
	if (!strs_has(&n->own.lost, path))
		strs_add(&n->own.lost, path);
}

static void lose_pki(struct status_node *n, const char *name)
{
	auto_free char *path = node_pki_path(n->node, name);

	lose(n, path);
}

/* The script has taken a path of the container for one of the node. */
static bool is_mounted(const struct node *n, const char *path)
{
	for (enum plane_part part = 0; part < PLANE_PARTS; part++) {
		auto_free char *on_node = plane_on_node(&n->plane.pods[part], path);

		if (on_node && !strcmp(on_node, path))
			return true;
	}
	return false;
}

static void take_reported(struct status_node *n)
{
	for (size_t i = 0; i < n->own.lines.n; i++) {
		const char *line = n->own.lines.v[i], *path = strchr(line, ' ') + 1;

		if (!strncmp(line, "lost /", 6) ||
		    (!strncmp(line, "absent /", 8) && is_mounted(n->node, path)))
			lose(n, path);
	}
}

static bool is_foreign(const struct facts *f, const char *name, const char *ca_name)
{
	const struct facts_cert *c = facts_cert(f, name), *ca = facts_cert(f, ca_name);

	return c && ca && !pki_signed_by(&c->pem, &ca->pem);
}

/* ---- the control plane ---- */

/* Users may have other CAs and logins, so only a pod that fails shows that these are wrong. */
static void check_leaf(struct status_node *n, const struct leaf *l)
{
	const struct facts *f = &n->node->facts;
	auto_free char *path = node_pki_path(n->node, *l->pattern == '/' ? l->pattern : l->cert);
	bool is_used = strs_has(&n->node->plane.certs, path) || strstr(l->cert, "healthcheck") ||
		       (!strcmp(path, ADMIN_CONF) && n->api.answer != STATUS_OK);
	bool fails = strcmp(l->cert, "apiserver.crt") ? status_pod_fails_alone(n, l->user) :
							!!strstr(n->api.why ?: "", "certificate");

	if (!is_used || !is_kubeadms(n->node, l))
		return;
	if (!facts_cert(f, l->cert) || (fails && is_foreign(f, l->cert, l->ca)))
		lose(n, path);
	if (!facts_cert(f, l->ca) && facts_pki(f, l->ca))
		lose_pki(n, l->ca);
}

/* As after a copy from another node. A program that works may have another way to be reached. */
static void check_name(struct status_node *n, enum plane_part part, const char *option,
		       const char *name, struct strs *wrong)
{
	const struct facts_cert *c = facts_cert(&n->node->facts, name);
	const char *value = plane_option(&n->node->plane.pods[part], option) ?: "";
	auto_free char *path = node_pki_path(n->node, name),
		       *host = strchr(value, '/') ? address_of_url(value) : strs_copy(value);

	if (c && (n->api.answer == STATUS_BAD || n->etcd_reply.answer == STATUS_BAD) &&
	    address_same(host, n->node->address) && strs_has(&n->node->plane.certs, path) &&
	    !pki_is_for(buf_str(&c->pem), c->pem.len, host))
		strs_add(wrong, name);
}

static void check_names(struct status_node *n)
{
	auto_strs struct strs wrong = STRS_INIT;

	check_name(n, PLANE_ETCD, "initial-advertise-peer-urls", "etcd/peer.crt", &wrong);
	check_name(n, PLANE_ETCD, "advertise-client-urls", "etcd/server.crt", &wrong);
	check_name(n, PLANE_API, "advertise-address", "apiserver.crt", &wrong);
	auto_free char *names = strs_join(&wrong, ", ");

	for (size_t i = 0; i < wrong.n; i++)
		lose_pki(n, wrong.v[i]);
	if (wrong.n)
		PROBLEM(n->node, "certificate-misnamed",
			"has certificates that are not valid for its address %s: %s\n"
			"sign new ones for this node where you keep the CA's key",
			n->node->address, names);
}

static const char *sum_of(const struct status_node *n, const char *name)
{
	const struct facts_file *file = facts_pki(&n->node->facts, name);

	return file && n->ssh.answer == STATUS_OK ? file->sha256 : "";
}

/* With another key, an API server refuses the tokens that the others have signed. */
static void check_token_key(const struct status *st, struct status_node *n, const char *name)
{
	const struct status_node *peer = status_find_peer(st, n);
	size_t agree = 0;

	if (!peer || *n->node->facts.rotation || !*sum_of(peer, name) ||
	    !strcmp(sum_of(n, name), sum_of(peer, name)))
		return;
	for (size_t i = 0; i < st->n; i++)
		agree += !strcmp(sum_of(&st->nodes[i], name), sum_of(peer, name));
	if (2 * agree > st->inv->ncontrol_plane)
		lose_pki(n, name);
}

/* ---- the kubelet ---- */

static bool has_wrong_login(const struct status *st, const struct status_node *n)
{
	auto_free char *own = cluster_own_server(n->node);
	const char *server = n->kubelet_server;

	if (!server || strstr(n->last_words ?: "", "kubelet.conf\\\":"))
		return true;
	if (!n->not_ready || strncmp(n->not_ready, "NodeStatusUnknown", 17) != 0 ||
	    !n->kubelet_active || n->own.old_address)
		return false;
	return is_foreign(&n->node->facts, CERTS_KUBELET, "ca.crt") ||
	       !(address_same_server(server, inventory_inside(st->inv).text) ||
		 address_same_server(server, st->inv->endpoint) ||
		 address_same_server(server, own) || address_is_localhost(server));
}

static void check_kubelet(const struct status *st, struct status_node *n)
{
	if (has_wrong_login(st, n))
		lose(n, STATUS_KUBELET_CONF);
	if (pattern_matches("*failed to @(load ?ubelet config|validate kubelet config)*",
			    n->last_words ?: "", 0))
		lose(n, facts_kubelet_file(&n->node->facts));
	if (!facts_cert(&n->node->facts, "ca.crt") && st->listed_known | n->inv->control_plane)
		lose_pki(n, "ca.crt");
	if (certs_lacks_kubelet(n->node))
		PROBLEM(n->node, "kubelet-certificate-missing",
			"the kubelet's client certificate is missing or damaged\n"
			"sign a new one where you keep the CA's key");
}

/* The caller frees it. */
static char *name_lost(const struct status_node *n, bool of_kubelet)
{
	auto_strs struct strs paths = STRS_INIT;

	for (size_t i = 0; i < n->own.lost.n; i++)
		if (status_is_kubelets(n->node, n->own.lost.v[i]) == of_kubelet)
			strs_add(&paths, n->own.lost.v[i]);
	return paths.n > 3 ? buf_text("%s and %zu other files", *paths.v, paths.n - 1) :
			     strs_join(&paths, ", ");
}

void status_judge_files(const struct status *st, struct status_node *n)
{
	take_reported(n);
	check_kubelet(st, n);
	if (n->inv->control_plane) {
		for (const struct leaf *l = leaves; l->pattern; l++)
			check_leaf(n, l);
		check_token_key(st, n, "sa.key");
		check_token_key(st, n, "sa.pub");
	}
	auto_free char *kubelets = name_lost(n, true), *others = name_lost(n, false);

	if (*others)
		RISK(n->node, "file-damaged",
		     "missing or damaged: %s\n"
		     "restore that from a backup, such as the .pki.tar of a snapshot",
		     others);
	if (*kubelets)
		RISK(n->node, "kubelet-file-damaged",
		     "missing or damaged: %s\n"
		     "restore that from a backup, and restart the kubelet",
		     kubelets);
	if (n->inv->control_plane)
		check_names(n);
}
