/* Lets the kubeadm of a host make a guest's keys, pods and first objects. */
#include <string.h>

#include "hosted/parts.h"
#include "kubeadm/releases.h"
#include "pki/pki.h"
#include "tmpl/tmpl.h"

#define KUBEADM_MS (5 * 60 * 1000)
#define DIR "/etc/kubernetes/"
#define NODE "hactl-hosted" /* for kubeadm, which expects to run on one */

struct call {
	const char *how;
	const json_t *settings, *keys, *files;
	const char *user, *groups, *period; /* may be NULL */
};

int hosted_check_release(const struct hosted *g, const char *version, struct err *err)
{
	const struct node *host = g->hosts->now->seed;
	const char *kubeadm = host->facts.kubeadm_text;

	if (releases_get(kubeadm)->api < KUBEADM_V1BETA4)
		return err_set(
			err, ERR_CONFIG,
			"hosted clusters need kubeadm 1.31 or newer on the hosts, and %s has "
			"'%s'; upgrade the management cluster",
			host->name, kubeadm);
	if (releases_check_install(kubeadm, version, err) == 0)
		return 0;
	err_clear(err);
	return err_set(err, ERR_CONFIG,
		       "kubeadm %s on %s cannot make a control plane of %s; use the management "
		       "cluster's minor release or the one before, or upgrade that cluster first",
		       kubeadm, host->name, version);
}

const char *hosted_patches(const struct hosted *g)
{
	if (g->run == g->hosts || g->run->file_ignored ||
	    (hosted_exists(g) && !g->run->opt.reconfigures))
		return hosted_text(g, "patches");
	return g->run->kubeadm.patches_dir ? g->run->kubeadm.patches_dir : "";
}

static void write_config(const struct hosted *g, const json_t *settings, struct buf *out)
{
	const struct node *host = g->hosts->now->seed;
	const char *patches = hosted_patches(g);
	auto_json json_t *init = json_pack("{s:s, s:s, s:[{s:s}], s:{s:s, s:i}, s:{s:s, s:s}}",
					   "apiVersion", kube_text(settings, "apiVersion"), "kind",
					   "InitConfiguration", "bootstrapTokens", "ttl", "1m",
					   "localAPIEndpoint", "advertiseAddress",
					   hosted_address(host), "bindPort",
					   g->port + HOSTED_PORT_API, "nodeRegistration", "name",
					   NODE, "criSocket",
					   "unix:///run/containerd/containerd.sock");

	if (*patches)
		json_object_set_new(init, "patches", json_pack("{s:s}", "directory", patches));
	yaml_from_json(init, out);
	for (enum plane_doc doc = 0; doc < PLANE_DOCS; doc++)
		if (plane_has_doc(settings, doc)) {
			buf_puts(out, "---\n");
			plane_write_doc(settings, doc, out);
		}
}

/* A '-' comes first, so that an empty file has a word, too. */
static void write_files(const json_t *files, struct buf *out)
{
	const char *path;

	PLANE_EACH(path, files)
		if (!strchr(path, '\n'))
			buf_printf(out, "-%s %s\n", kube_text(files, path), path);
}

static json_t *read_files(char *text)
{
	json_t *files = json_object();

	for (char *rest = text, *line; (line = strsep(&rest, "\n"));) {
		const char *data = strsep(&line, " ");

		if (line && *data == '-')
			json_object_set_new(files, line, json_string(data + 1));
	}
	return files;
}

static bool is_off(const json_t *settings, const char *key)
{
	return json_is_true(json_object_get(settings, key));
}

/* Returns the files that it has made. The caller frees them. */
static json_t *call(const struct hosted *g, const struct call *c, struct err *err)
{
	const struct node *host = g->hosts->now->seed;
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	auto_wipe struct buf config = BUF_INIT, files = BUF_INIT;
	auto_free char *server = buf_text("https://127.0.0.1:%d", g->port + HOSTED_PORT_API);

	write_config(g, c->settings, &config);
	write_files(c->files, &files);
	write_files(c->keys, &files);
	const struct remote_var vars[] = {
		{ "how", c->how },
		{ "config", buf_str(&config) },
		{ "files", buf_str(&files) },
		{ "server", server },
		{ "dns", is_off(c->settings, "dns/disabled") ? "" : "yes" },
		{ "proxy", is_off(c->settings, "proxy/disabled") ? "" : "yes" },
		{ "user", c->user ? c->user : "" },
		{ "groups", c->groups ? c->groups : "" },
		{ "period", c->period ? c->period : "" },
		{ NULL, NULL },
	};
	const struct remote_cmd cmd = {
		.script = tmpl_text("hosted-kubeadm.sh"),
		.vars = vars,
		.timeout_ms = KUBEADM_MS,
		.private = true,
	};

	if (remote_run(host->remote, &cmd, &res, err) < 0)
		return NULL;
	if (!res.status)
		return read_files(res.out.data);
	err_set(err, ERR_REMOTE, "kubeadm on %s: %.*s", host->name,
		(int)strcspn(buf_str(&res.err), "\n"), buf_str(&res.err));
	return NULL;
}

static void decode(const json_t *files, const char *path, struct buf *out)
{
	const char *text = kube_text(files, path);
	auto_err struct err ignored = ERR_INIT;

	buf_reserve(out, strlen(text) + 1);
	(void)!pki_base64_decode(text, strlen(text), out, &ignored);
}

/* ---- keys ---- */

static void add_hosts(const struct hosted *g, json_t *settings, const char *list)
{
	for (const struct node *n = g->hosts->nodes; n < g->hosts->nodes + g->hosts->n; n++)
		if (hosted_is_host(n) || hosted_is_on(g, n))
			plane_add_name(settings, list, hosted_address(n));
}

/* Each replica has the same certificates, with the addresses of all hosts. */
static json_t *add_names(const struct hosted *g, const json_t *settings)
{
	json_t *all = json_deep_copy(settings);

	/* certificates do not depend on it, and kubeadm reads only some */
	json_object_set_new(all, "kubernetesVersion",
			    json_string(g->hosts->now->seed->facts.kubeadm_text));
	plane_add_name(all, "apiServer/certSANs", "127.0.0.1");
	add_hosts(g, all, "etcd/local/serverCertSANs");
	add_hosts(g, all, "etcd/local/peerCertSANs");
	return all;
}

/* earlier has the names that the certificate was made for. */
static bool has_names(const json_t *keys, const char *path, const json_t *settings,
		      const json_t *earlier, const char *list)
{
	auto_json json_t *has = json_object();
	auto_free char *pattern = buf_text("%s/*", list);
	auto_strs struct strs names = STRS_INIT;
	auto_buf struct buf pem = BUF_INIT;
	const char *key;

	decode(keys, path, &pem);
	pki_list_names(&pem, &names);
	for (size_t i = 0; i < names.n; i++)
		plane_add_name(has, list, names.v[i]);
	PLANE_EACH(key, settings)
		if (plane_matches(key, pattern) && !json_object_get(has, key))
			return false;
	PLANE_EACH(key, earlier)
		if (plane_matches(key, pattern) && !json_object_get(settings, key))
			return false;
	return true;
}

static void drop_outdated(const struct hosted *g, json_t *keys, const json_t *settings, bool renews)
{
	static const char *const certs[][2] = {
		{ DIR "pki/apiserver", "apiServer/certSANs" },
		{ DIR "pki/etcd/server", "etcd/local/serverCertSANs" },
		{ DIR "pki/etcd/peer", "etcd/local/peerCertSANs" },
	};
	auto_json json_t *earlier = hosted_settings(g), *all = json_copy(keys);
	const char *path;

	PLANE_EACH(path, all)
		if (renews && !plane_matches(path, "*/@(?(front-proxy-)ca.*|sa.*)"))
			json_object_del(keys, path);
	for (size_t i = 0; i < 3; i++) {
		auto_free char *cert = buf_text("%s.crt", certs[i][0]),
			       *key = buf_text("%s.key", certs[i][0]);

		if (!has_names(keys, cert, settings, earlier, certs[i][1])) {
			json_object_del(keys, cert);
			json_object_del(keys, key);
		}
	}
}

static bool is_kubeadms(const char *path)
{
	return plane_matches(path,
			     DIR "@(@(?(super-)admin|controller-manager|scheduler).conf|"
				 "pki/@(ca|sa|front-proxy-@(ca|client)|apiserver?(-*-client)|"
				 "etcd/@(ca|server|peer|healthcheck-client)).@(crt|key|pub))");
}

int hosted_make_keys(struct hosted *g, const struct hosted_wish *wish, struct err *err)
{
	auto_json json_t *settings = add_names(g, wish->settings), *files = hosted_files(g),
			 *keys = hosted_unpack(g->objects[HOSTED_KEYS]), *made = NULL;
	size_t had = json_object_size(keys);
	const char *path;

	drop_outdated(g, keys, settings, wish->renews);
	if (had && json_object_size(keys) == had)
		return 0;
	if (wish->renews && hosted_sign_early_cas(g, keys, err) < 0)
		return -1;
	/* kubeadm calls the API on its own host. A certificate that lacks a host stays, because a
	 * new one restarts the API servers. */
	if (!json_object_get(keys, DIR "pki/apiserver.crt"))
		add_hosts(g, settings, "apiServer/certSANs");
	hosted_set_period(g, settings);
	made = call(g,
		    &(struct call){
			    .how = "keys", .settings = settings, .keys = keys, .files = files },
		    err);
	if (!made)
		return -1;
	PLANE_EACH(path, made)
		if (is_kubeadms(path))
			plane_copy(keys, made, path);
	return hosted_put(g, HOSTED_KEYS, hosted_pack(keys), err);
}

int hosted_sign_client(struct run *r, const char *user, const char *groups, int minutes,
		       struct kube_config *out, struct err *err)
{
	const struct hosted *g = r->hosted;
	auto_json json_t *stored = hosted_settings(g), *settings = add_names(g, stored),
			 *keys = hosted_unpack(g->objects[HOSTED_KEYS]);
	auto_free char *period = minutes ? buf_text("%dm", minutes) : NULL;
	auto_json json_t *made =
		call(g, &(struct call){ "user", settings, keys, NULL, user, groups, period }, err);
	auto_wipe struct buf text = BUF_INIT;

	if (!made)
		return -1;
	decode(made, DIR "user.conf", &text);
	return kube_config_read("the new certificate", buf_str(&text), text.len, out, err);
}

/* ---- pods ---- */

json_t *hosted_make_pods(struct hosted *g, const struct hosted_wish *wish, struct err *err)
{
	const struct yaml_limits limits = { .bytes = 1 << 20, .depth = 64 };
	auto_json json_t *settings = json_deep_copy(wish->settings), *pods = json_object(),
			 *present = hosted_files(g);

	if (*hosted_patches(g) && strncmp(hosted_patches(g), DIR, strlen(DIR)) != 0) {
		err_set(err, ERR_CONFIG,
			"a hosted cluster has its patches in kubeadm.files; use a "
			"patches.directory below " DIR);
		return NULL;
	}
	/* kubeadm creates that directory */
	json_object_set_new(settings, "etcd/local/dataDir", json_string(DIR "data"));
	auto_json json_t *made = call(g,
				      &(struct call){ .how = "pods",
						      .settings = settings,
						      .files = wish->files ? wish->files :
									     present },
				      err);

	for (enum plane_part part = 0; made && part < PLANE_PARTS; part++) {
		auto_free char *path = buf_text(DIR "manifests/%s.yaml", plane_part_name(part));
		auto_wipe struct buf text = BUF_INIT;

		decode(made, path, &text);
		auto_yaml struct yaml_stream *s = yaml_parse(path, buf_str(&text), text.len,
							     &limits, err);

		if (!s || !yaml_count(s) || !yaml_root(s, 0)) {
			if (s)
				err_set(err, ERR_REMOTE, "kubeadm has not written %s", path);
			return NULL;
		}
		json_object_set_new(pods, plane_part_name(part), yaml_to_json(yaml_root(s, 0)));
	}
	return made ? TAKE(pods) : NULL;
}

/* ---- the cluster's contents ---- */

/* Until 1.33, kubeadm waits for its node when it uploads the kubelets' settings. */
int hosted_fill(struct hosted *g, const json_t *settings, struct err *err)
{
	auto_json json_t *keys = hosted_unpack(g->objects[HOSTED_KEYS]), *made = NULL,
			 *stored = NULL, *files = hosted_files(g),
			 *node = json_pack("{s:s, s:s, s:{s:s, s:{s:s}}, s:{s:b}}", "apiVersion",
					   "v1", "kind", "Node", "metadata", "name", NODE, "labels",
					   "kubernetes.io/hostname", NODE, "spec", "unschedulable",
					   1);
	const struct kube_dial dial = cluster_dial(g->hosts->now->seed);
	auto_wipe struct buf conf = BUF_INIT;

	hosted_read_key(g, "super-admin.conf", &conf); /* kubeadm gives admin.conf its rights */
	auto_kube struct kube *api = kube_open("super-admin.conf", buf_str(&conf), conf.len, &dial,
					       err);

	if (!api || kube_delete_node(api, NODE, err) < 0)
		return -1;
	stored = kube_store(api, "POST", "/api/v1/nodes", node, err);
	if (stored)
		made = call(g,
			    &(struct call){ .how = "fill",
					    .settings = settings,
					    .keys = keys,
					    .files = files },
			    err);
	return made ? kube_delete_node(api, NODE, err) : -1;
}
