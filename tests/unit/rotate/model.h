/*
 * The keys of three control-plane nodes and a worker. A process reads its files when it starts, and may read them again at any time.
 * find_fault() has what must be true at every moment.
 */
#ifndef TESTS_ROTATE_MODEL_H
#define TESTS_ROTATE_MODEL_H

#include "../hosted/store.h"
#include "trust.h"

#define SERVERS 3
#define NODES 4
#define MAX_FILES 64
#define DAY 86400L
#define VIP "127.0.1.9"
#define ETC "/etc/kubernetes/"
#define PKI ETC "pki/"
#define MANIFESTS ETC "manifests/"
#define KUBELET_LOGIN "/var/lib/kubelet/pki/kubelet-client-current.pem"
#define KUBELET_CERT "/var/lib/kubelet/pki/kubelet.crt"
#define RECORD PKI "hactl-rotation"
#define BRIDGE PKI PLANE_BRIDGE_FILE
#define PENDING PKI "hactl-restart"
#define BEGUN PKI ".hactl-begun"
#define SYSTEM "/api/v1/namespaces/kube-system"
#define SHOP "/api/v1/namespaces/shop"
#define CLUSTER_INFO "/api/v1/namespaces/kube-public/configmaps/cluster-info"
#define AUTHENTICATION SYSTEM "/configmaps/extension-apiserver-authentication"
#define JOIN_TOKEN SYSTEM "/secrets/bootstrap-token-abcdef"
#define STORED_TOKEN SHOP "/secrets/ci"

enum process { ETCD, API, MANAGER, SCHEDULER, KUBELET, PROCESSES };
static const char *const process_names[] = { "etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubelet" };
static const char *const node_names[] = { "m1", "m2", "m3", "w1" };

struct files {
	const char *text[MAX_FILES]; /* of paths[], or NULL */
};
static const char *paths[MAX_FILES];

/* All texts are from keep(), so a state can be copied and compared. */
static struct state {
	struct machine {
		struct files disk, loaded[PROCESSES];
		const char *mounted, *token; /* of its pod: in the file, and in the program */
		bool yields, is_lent;        /* keepalived is stopped; the kubelet uses other API servers */
		bool is_down, has_left;      /* its control plane */
		bool was_removed;            /* from etcd and the API, and has kept its disk */
	} nodes[NODES];
	const char *objects;    /* of the API, as JSON for store.h */
	const char *kubeconfig; /* the operator's */
	int leader, holder;
} now, first;

#define EACH_NODE(n) for (struct machine *n = now.nodes; n < now.nodes + NODES; n++) /* NOLINT(bugprone-macro-parentheses) */
#define EACH_SERVER(n) for (struct machine *n = now.nodes; n < now.nodes + SERVERS; n++) /* NOLINT(bugprone-macro-parentheses) */
#define INDEX(n) ((int)((n) - now.nodes))

/* ---- files ---- */

static inline int slot_of(const char *path)
{
	int i = 0;

	while (paths[i] && strcmp(paths[i], path))
		i++;
	return i;
}

/* Returns "" if there is none. */
static inline const char *file(const struct files *f, const char *path)
{
	return f->text[slot_of(path)] ?: "";
}

/* An empty text deletes it. */
static inline void set_file(struct files *f, const char *path, const char *text)
{
	if (slot_of(path) == MAX_FILES - 1)
		abort();
	paths[slot_of(path)] = keep(path);
	f->text[slot_of(path)] = text && *text ? keep(text) : NULL;
}

static inline const char *cas_in(const struct files *f, const char *path)
{
	return strstr(path, ".conf") ? field(file(f, path), KEYS_CA_FIELD) : file(f, path);
}

static inline const char *cert_in(const struct files *f, const char *path)
{
	return strstr(path, ".conf") ? field(file(f, path), "client-certificate-data") : file(f, path);
}

static inline const char *key_in(const struct files *f, const char *path)
{
	auto_free char *beside = buf_text("%.*s.key", (int)strlen(path) - 4, path);

	return strstr(path, ".conf") ? field(file(f, path), "client-key-data") : file(f, strstr(path, ".pem") ? path : beside);
}

/* ---- the API's objects ---- */

/* Borrowed; NULL if there is none. */
static inline json_t *object_at(const char *path)
{
	return json_object_get(MEMO(json_loads(now.objects, 0, NULL), "objects %p", now.objects), path);
}

static inline void set_objects(const json_t *all)
{
	auto_free char *text = json_dumps(all, JSON_COMPACT);

	now.objects = keep(text);
}

static inline void put_object(const char *path, json_t *object)
{
	auto_json json_t *all = json_loads(now.objects ?: "{}", 0, NULL);

	store_put(all, path, object);
	set_objects(all);
}

/* ---- processes ---- */

static inline bool runs(const struct machine *n, enum process p)
{
	static const char *const manifests[] = { MANIFESTS "etcd.yaml", MANIFESTS "kube-apiserver.yaml" };

	return !n->is_down && !n->has_left && !n->was_removed && (p == KUBELET || *file(&n->disk, manifests[p != ETCD]));
}

/* A kubelet that starts asks for new tokens. */
static inline void restart(struct machine *n, enum process p)
{
	n->loaded[p] = n->disk;
	if (p == KUBELET)
		n->mounted = token_of(file(&now.nodes[now.holder].loaded[API], PKI "sa.key"));
}

static inline void restart_all(void)
{
	EACH_NODE(n) {
		for (int p = 0; p < PROCESSES; p++)
			restart(n, p);
		n->token = n->mounted;
	}
}

/* ---- what must be true ---- */

static const struct link {
	enum process from;
	const char *cert;
	enum role role;
	enum process to;
	const char *cas;
} links[] = {
	{ API, PKI "apiserver.crt", SERVER, KUBELET, ETC "kubelet.conf" },
	{ API, PKI "apiserver.crt", SERVER, MANAGER, ETC "controller-manager.conf" },
	{ API, PKI "apiserver.crt", SERVER, SCHEDULER, ETC "scheduler.conf" },
	{ API, PKI "apiserver.crt", SERVER, API, ETC "admin.conf" },
	{ API, ETC "admin.conf", CLIENT, API, PKI "ca.crt" },
	{ MANAGER, ETC "controller-manager.conf", CLIENT, API, PKI "ca.crt" },
	{ SCHEDULER, ETC "scheduler.conf", CLIENT, API, PKI "ca.crt" },
	{ KUBELET, KUBELET_LOGIN, CLIENT, API, PKI "ca.crt" },
	{ KUBELET, KUBELET_CERT, SERVER, API, PKI "ca.crt" },
	{ API, PKI "apiserver-kubelet-client.crt", CLIENT, KUBELET, PKI "ca.crt" },
	{ API, PKI "front-proxy-client.crt", CLIENT, API, PKI "front-proxy-ca.crt" },
	{ API, PKI "apiserver-etcd-client.crt", CLIENT, ETCD, PKI "etcd/ca.crt" },
	{ ETCD, PKI "etcd/healthcheck-client.crt", CLIENT, ETCD, PKI "etcd/ca.crt" },
	{ ETCD, PKI "etcd/server.crt", SERVER, API, PKI "etcd/ca.crt" },
	{ ETCD, PKI "etcd/peer.crt", CLIENT, ETCD, PKI "etcd/ca.crt" },
	{ ETCD, PKI "etcd/peer.crt", SERVER, ETCD, PKI "etcd/ca.crt" },
};
#define EACH_LINK(l) for (const struct link *l = links; l < links + sizeof(links) / sizeof(*links); l++) /* NOLINT(bugprone-macro-parentheses) */

/* Each node has two: what the process has loaded, and what it would load now. Returns NULL if that does not count. */
static inline const struct files *view(int i, enum process p)
{
	const struct machine *n = &now.nodes[i / 2];

	if (!runs(n, p))
		return NULL;
	if (i % 2 == 0)
		return &n->loaded[p];
	return *file(&n->disk, PENDING) || !memcmp(&n->disk, &n->loaded[p], sizeof(n->disk)) ? NULL : &n->disk;
}
#define EACH_VIEW(f, p) for (int f##_at = 0; f##_at < 2 * NODES; f##_at++) for (const struct files *f = view(f##_at, p); f; f = NULL) /* NOLINT(bugprone-macro-parentheses) */
#define OWNER(f) node_names[f##_at / 2]

static inline char *find_broken(const struct link *l)
{
	const char *cas[2 * NODES] = { NULL };

	EACH_VIEW(to, l->to)
		cas[to_at] = cas_in(to, l->cas);
	EACH_VIEW(from, l->from) {
		const char *cert = cert_in(from, l->cert), *last = NULL;

		if (!fits(cert, key_in(from, l->cert)))
			return buf_text("%s of %s has the wrong key", l->cert, OWNER(from));
		for (int i = 0; i < 2 * NODES; last = cas[i++] ?: last)
			if (cas[i] && cas[i] != last && !accepts(cas[i], cert, l->role))
				return buf_text("%s of %s refuses %s of %s", process_names[l->to], node_names[i / 2], l->cert, OWNER(from));
	}
	return NULL;
}

static inline bool can_sign(const struct files *manager)
{
	char path[100] = "";

	sscanf(strstr(file(manager, MANIFESTS "kube-controller-manager.yaml"), "signing-cert-file="), "signing-cert-file=%99[^,]", path);
	return sk_X509_num(certs_of(file(manager, path))) == 1 && fits(file(manager, path), file(manager, PKI "ca.key"));
}

/* Returns a client that cannot work with this API server, or NULL. */
static inline const char *find_locked_out(const struct files *api)
{
	const char *served = file(api, PKI "apiserver.crt"), *keys = file(api, PKI "sa.pub");

	if (!accepts(file(&first.nodes->disk, PKI "ca.crt"), served, SERVER) || X509_check_ip_asc(cert_of(served), VIP, 0) != 1)
		return "a pod with only the first CA";
	if (!accepts(field(now.kubeconfig, KEYS_CA_FIELD), served, SERVER) ||
	    !accepts(file(api, PKI "ca.crt"), field(now.kubeconfig, "client-certificate-data"), CLIENT))
		return "the operator";
	if (!accepts(keep(json_find_text(object_at(AUTHENTICATION), "data.requestheader-client-ca-file")), file(api, PKI "front-proxy-client.crt"), CLIENT))
		return "an aggregated API";
	for (enum process p = API; p <= MANAGER; p++)
		EACH_VIEW(issuer, p)
			if (!accepts_token(keys, token_of(file(issuer, PKI "sa.key"))))
				return "a new token";
	EACH_NODE(n)
		if (!n->has_left && !n->was_removed && !(accepts_token(keys, n->token) && accepts_token(keys, n->mounted)))
			return "a pod's token";
	return NULL;
}

/* Returns NULL if there is none. The caller frees it. */
static inline char *find_fault(void)
{
	char *fault;

	EACH_LINK(l)
		if ((fault = find_broken(l)))
			return fault;
	EACH_VIEW(manager, MANAGER)
		if (!can_sign(manager))
			return buf_text("the controller manager of %s cannot sign", OWNER(manager));
	EACH_VIEW(api, API)
		if (find_locked_out(api))
			return buf_text("%s fails at %s", find_locked_out(api), OWNER(api));
	return NULL;
}

/* ---- a new cluster ---- */

#define auto_cert AUTO(cert_release)

static long model_ahead_s; /* the clock that signs */

static inline void set_pair(struct files *f, const char *path, const struct cert *c)
{
	auto_free char *key = buf_text("%.*s.key", (int)strlen(path) - 4, path);

	set_file(f, path, strstr(path, ".pub") ? c->pub_pem : c->cert_pem);
	set_file(f, key, c->key_pem);
}

/* Without a certificate, it is the kubelet's. */
static inline const char *kubeconfig_of(const char *ca, const struct cert *c)
{
	auto_free char *login = c ? buf_text("client-certificate-data: %s\n    client-key-data: %s", CODED(c->cert_pem), CODED(c->key_pem)) : NULL,
		       *text = buf_text("apiVersion: v1\nkind: Config\nclusters:\n- name: t\n  cluster:\n    server: https://" VIP ":6443\n"
					"    certificate-authority-data: %s\ncontexts:\n- name: t\n  context: {cluster: t, user: t}\n"
					"current-context: t\nusers:\n- name: t\n  user:\n    %s\n", CODED(ca),
					login ?: "client-certificate: " KUBELET_LOGIN "\n    client-key: " KUBELET_LOGIN);

	return keep(text);
}

/* Signs as kubeadm does: with the first CA of the file. */
static inline struct cert issue(const struct files *f, const char *ca_path, const char *name, const char *group)
{
	const struct cert ca = { .x509 = cert_of(file(f, ca_path)), .key = key_of(key_in(f, ca_path)) };

	return cert_make(&(struct cert_spec){ .cn = name, .org = group, .by = &ca, .from_s = model_ahead_s - DAY, .to_s = 300 * DAY,
					      .san = strcmp(name, "apiserver.crt") ? NULL : "IP:" VIP });
}

static inline const char *new_login(const struct files *f, const char *name, const char *group)
{
	auto_cert struct cert c = issue(f, PKI "ca.crt", name, group);

	return kubeconfig_of(file(f, PKI "ca.crt"), &c);
}

static inline void set_manifest(struct files *f, enum process p, const char *options)
{
	auto_free char *path = buf_text(MANIFESTS "%s.yaml", process_names[p]),
		       *text = buf_text("{kind: Pod, metadata: {name: %s, namespace: kube-system}, spec: {containers: [{command: [%s], "
					"volumeMounts: [{name: a, mountPath: /etc/kubernetes}, {name: b, mountPath: /var/lib/etcd}]}], volumes: "
					"[{name: a, hostPath: {path: /etc/kubernetes}}, {name: b, hostPath: {path: /var/lib/etcd}}]}}", process_names[p], options);

	set_file(f, path, text);
}

static inline void make_control_plane(struct files *f, long ca_days)
{
	static const char *const roots[] = { PKI "ca.crt", PKI "front-proxy-ca.crt", PKI "etcd/ca.crt", PKI "sa.pub" };

	for (int i = 0; i < 4; i++) {
		auto_cert struct cert c = cert_make(&(struct cert_spec){ .cn = roots[i] + strlen(PKI), .ca = 1, .from_s = model_ahead_s - 9 * DAY, .to_s = ca_days * DAY });

		set_pair(f, roots[i], &c);
	}
	EACH_LINK(l) {
		auto_cert struct cert c = issue(f, strstr(l->cas, ".conf") ? *roots : l->cas, strrchr(l->cert, '/') + 1, "system:masters");

		if (strstr(l->cert, ".conf"))
			set_file(f, l->cert, kubeconfig_of(file(f, *roots), &c));
		else if (l->from != KUBELET)
			set_pair(f, l->cert, &c);
	}
	set_manifest(f, ETCD, "--data-dir=/var/lib/etcd, --trusted-ca-file=" PKI "etcd/ca.crt, '--listen-client-urls=https://127.0.0.1:2379'");
	set_manifest(f, API, "--client-ca-file=" PKI "ca.crt, --service-account-key-file=" PKI "sa.pub, --etcd-cafile=" PKI "etcd/ca.crt, --etcd-certfile="
		     PKI "apiserver-etcd-client.crt, --etcd-keyfile=" PKI "apiserver-etcd-client.key, '--etcd-servers=https://127.0.0.1:2379'");
	set_manifest(f, MANAGER, "--cluster-signing-cert-file=" PKI "ca.crt, --cluster-signing-key-file=" PKI "ca.key");
	set_manifest(f, SCHEDULER, "--leader-elect=true");
}

static inline void make_kubelet(struct machine *n, const struct files *signer)
{
	auto_free char *user = buf_text("system:node:%s", node_names[INDEX(n)]);
	auto_cert struct cert login = issue(signer, PKI "ca.crt", user, "system:nodes"), served = issue(signer, PKI "ca.crt", "kubelet", NULL);
	auto_free char *both = buf_text("%s%s", login.cert_pem, login.key_pem);

	set_file(&n->disk, PKI "ca.crt", file(signer, PKI "ca.crt"));
	set_file(&n->disk, ETC "kubelet.conf", kubeconfig_of(file(signer, PKI "ca.crt"), NULL));
	set_file(&n->disk, KUBELET_LOGIN, both);
	set_pair(&n->disk, KUBELET_CERT, &served);
}

/* As the controller manager does. */
static inline void fill_stored_token(void)
{
	put_object(STORED_TOKEN, json_pack("{s:s, s:{s:s}}", "type", "kubernetes.io/service-account-token", "data", "token",
					   CODED(token_of(file(&now.nodes->loaded[MANAGER], PKI "sa.key")))));
}

static const char *model_release;

static inline void set_release(const char *release)
{
	model_release = release;
	put_object(SYSTEM "/configmaps/kubeadm-config", json_pack("{s:{s:o}}", "data", "ClusterConfiguration",
		   json_sprintf("apiVersion: kubeadm.k8s.io/%s\nkind: ClusterConfiguration\nclusterName: t\nkubernetesVersion: %s\n"
				"controlPlaneEndpoint: " VIP ":6443\n", kubeadm_api_name(releases_get(release)->api), release)));
}

static inline void make_objects(const struct files *f)
{
	put_object(SYSTEM, json_pack("{s:{s:s}}", "metadata", "uid", "7"));
	put_object(SHOP "/pods/web", json_pack("{s:{s:s}}", "metadata", "uid", "1"));
	set_release(SIM_RELEASE);
	put_object(CLUSTER_INFO, json_pack("{s:{s:s}}", "data", "kubeconfig", kubeconfig_of(file(f, PKI "ca.crt"), NULL)));
	put_object(AUTHENTICATION, json_pack("{s:{s:s, s:s}}", "data", "client-ca-file", file(f, PKI "ca.crt"),
					     "requestheader-client-ca-file", file(f, PKI "front-proxy-ca.crt")));
	put_object(JOIN_TOKEN, json_pack("{s:s}", "type", "bootstrap.kubernetes.io/token"));
	fill_stored_token();
}

static inline void make_cluster(long ca_days)
{
	struct files shared = { 0 };

	memset(&now, 0, sizeof(now));
	make_control_plane(&shared, ca_days);
	EACH_SERVER(n)
		n->disk = shared;
	EACH_NODE(n)
		make_kubelet(n, &shared);
	restart_all();
	make_objects(&shared);
	now.kubeconfig = new_login(&shared, "ann", "admins");
	first = now;
}

#endif
