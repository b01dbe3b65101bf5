/* A guest's objects in the management cluster. */
#include <string.h>

#include "hosted/parts.h"
#include "pki/pki.h"
#include "run/connect.h"

#define API_MS 30000

static const struct {
	const char *version, *kind, *list, *name;
} objects[HOSTED_OBJECTS] = {
	{ "v1", "Namespace", NULL, NULL },
	{ "v1", "ConfigMap", "configmaps", "cluster" },
	{ "v1", "Secret", "secrets", "keys" },
	{ "v1", "Secret", "secrets", "files" },
	{ "apps/v1", "DaemonSet", "daemonsets", "etcd" },
	{ "apps/v1", "DaemonSet", "daemonsets", "control-plane" },
	{ "apps/v1", "DaemonSet", "daemonsets", "balancer" },
};

const char *hosted_object_name(enum hosted_object which)
{
	return objects[which].name;
}

struct hosted *hosted_new(struct run *run, struct run *hosts, const char *name)
{
	struct hosted *g = MUST(calloc(1, sizeof(*g)));

	g->run = run;
	g->hosts = hosts;
	g->name = strs_copy(name);
	g->space = buf_text("hosted-%s", name);
	g->label = buf_text("hosted.hactl/%s", name);
	g->dir = buf_text(HOSTED_ROOT "%s", name);
	return g;
}

void hosted_free(struct hosted *g)
{
	if (!g)
		return;
	for (int i = 0; i < HOSTED_OBJECTS; i++) {
		json_decref(g->objects[i]);
		json_decref(g->earlier[i]);
	}
	facts_release(&g->certs);
	free(g->name);
	free(g->space);
	free(g->label);
	free(g->dir);
	free(g);
}

bool hosted_exists(const struct hosted *g)
{
	return *hosted_text(g, "complete");
}

const char *hosted_text(const struct hosted *g, const char *key)
{
	return kube_text(json_object_get(g->objects[HOSTED_RECORD], "data"), key);
}

int hosted_check_whole(const struct hosted *g, struct err *err)
{
	if (!*hosted_text(g, "restoring"))
		return 0;
	return err_set(err, ERR_FAILED,
		       "a restore of the hosted cluster %s has not finished; run 'hactl etcd "
		       "restore' with its hactl.yaml again",
		       g->name);
}

/* ---- Secrets ---- */

/* A key has letters, digits, '.' and '-'. A '_' and two hex digits stand for any other byte. */
json_t *hosted_pack(const json_t *files)
{
	json_t *data = json_object();
	const char *path;

	PLANE_EACH(path, files) {
		auto_buf struct buf key = BUF_INIT;

		for (const char *c = path; *c; c++)
			buf_printf(&key,
				   plane_matches((char[]){ *c, '\0' }, "[a-zA-Z0-9.-]") ? "%c" :
											  "_%02x",
				   (unsigned char)*c);
		json_object_set(data, buf_str(&key), json_object_get(files, path));
	}
	return json_pack("{s:o}", "data", data);
}

json_t *hosted_unpack(const json_t *secret)
{
	const json_t *data = json_object_get(secret, "data");
	json_t *files = json_object();
	const char *key;

	PLANE_EACH(key, data) {
		auto_buf struct buf path = BUF_INIT;

		for (const char *c = key; *c; c++) {
			bool is_escape = *c == '_' && c[1] && c[2];
			char byte = *c;

			if (is_escape)
				byte = (char)strtol((char[]){ c[1], c[2], '\0' }, NULL, 16);
			buf_add(&path, &byte, 1);
			c += is_escape ? 2 : 0;
		}
		json_object_set_nocheck(files, buf_str(&path), json_object_get(data, key));
	}
	return files;
}

json_t *hosted_files(const struct hosted *g)
{
	return hosted_unpack(g->objects[HOSTED_FILES]);
}

void hosted_read_key(const struct hosted *g, const char *name, struct buf *out)
{
	auto_json json_t *keys = hosted_unpack(g->objects[HOSTED_KEYS]);
	auto_free char *path = buf_text("/etc/kubernetes/%s", name);
	const char *text = kube_text(keys, path);
	auto_err struct err ignored = ERR_INIT;

	buf_reserve(out, strlen(text) + 1);
	(void)!pki_base64_decode(text, strlen(text), out, &ignored);
}

static void add_cert(struct facts *f, const char *name, const struct buf *pem)
{
	auto_err struct err ignored = ERR_INIT;
	struct facts_cert c = { .begins = pki_beginning(pem) };

	if (pki_expiry(name, buf_str(pem), pem->len, &c.expires, &ignored) < 0)
		return;
	c.name = strs_copy(name);
	buf_add(&c.pem, buf_str(pem), pem->len);
	f->certs = MUST(realloc(f->certs, (f->ncerts + 1) * sizeof(*f->certs)));
	f->certs[f->ncerts++] = c;
}

static void read_certs(struct hosted *g)
{
	auto_json json_t *keys = hosted_unpack(g->objects[HOSTED_KEYS]);
	const char *path;

	facts_release(&g->certs);
	PLANE_EACH(path, keys) {
		AUTO(kube_config_release) struct kube_config config = { 0 };
		auto_err struct err ignored = ERR_INIT;
		auto_wipe struct buf text = BUF_INIT;

		if (!plane_matches(path, "/etc/kubernetes/@(pki/*.crt|*.conf)"))
			continue;
		const char *name = path + strlen("/etc/kubernetes/");

		hosted_read_key(g, name, &text);
		if (!strncmp(name, "pki/", 4))
			add_cert(&g->certs, name + 4, &text);
		else if (kube_config_read(name, buf_str(&text), text.len, &config, &ignored) == 0)
			add_cert(&g->certs, name, &config.cert);
	}
}

/* ---- objects ---- */

/* Of the object or, without its name, of its list. The caller frees it. */
static char *path_of(const struct hosted *g, enum hosted_object which, bool with_name)
{
	if (which == HOSTED_NAMESPACE)
		return kube_path("/api/v1/namespaces/", with_name ? g->space : "");
	return buf_text("/api%s/%s/namespaces/%s/%s/%s", which < HOSTED_ETCD ? "" : "s",
			objects[which].version, g->space, objects[which].list,
			with_name ? objects[which].name : "");
}

int hosted_read(struct hosted *g, struct err *err)
{
	for (enum hosted_object i = 0; i < HOSTED_OBJECTS; i++) {
		auto_free char *path = path_of(g, i, true);

		json_decref(g->objects[i]);
		g->objects[i] = kube_get(g->hosts->now->api, path, err);
		if (!g->objects[i])
			return -1;
	}
	if (*hosted_text(g, "endpoint"))
		g->port = address_port(hosted_text(g, "endpoint"));
	read_certs(g);
	hosted_share_settings(g);
	return 0;
}

int64_t hosted_first_expiry(struct kube *api, const char *name, int64_t *begins)
{
	struct hosted *g = hosted_new(NULL, NULL, name);
	auto_free char *path = path_of(g, HOSTED_KEYS, true);
	auto_err struct err ignored = ERR_INIT;
	int64_t first = 0;

	g->objects[HOSTED_KEYS] = kube_get(api, path, &ignored);
	read_certs(g);
	for (size_t i = 0; i < g->certs.ncerts; i++) {
		if (!first || g->certs.certs[i].expires < first)
			first = g->certs.certs[i].expires;
		if (g->certs.certs[i].begins > *begins)
			*begins = g->certs.certs[i].begins;
	}
	hosted_free(g);
	return first;
}

/* Pods on the network of their node need the level privileged. */
static json_t *metadata_of(const struct hosted *g, enum hosted_object which)
{
	if (which == HOSTED_NAMESPACE)
		return json_pack("{s:s, s:{s:s, s:s}}", "name", g->space, "labels", HOSTED_LABEL,
				 g->name, "pod-security.kubernetes.io/enforce", "privileged");
	return json_pack("{s:s, s:{s:s}}", "name", objects[which].name, "labels", HOSTED_LABEL,
			 g->name);
}

int hosted_put(struct hosted *g, enum hosted_object which, json_t *body, struct err *err)
{
	bool exists = json_object_size(g->objects[which]);
	auto_free char *place = path_of(g, which, exists),
		       *path = buf_text("%.*s?fieldManager=hactl", (int)strlen(place) - !exists,
					place);
	auto_json json_t *object = body;
	json_t *stored;

	json_object_update_new(object,
			       json_pack("{s:s, s:s, s:o}", "apiVersion", objects[which].version,
					 "kind", objects[which].kind, "metadata",
					 metadata_of(g, which)));
	stored = kube_store(g->hosts->now->api, exists ? "PUT" : "POST", path, object, err);
	if (!stored)
		return -1;
	json_decref(g->objects[which]);
	g->objects[which] = stored;
	if (which == HOSTED_KEYS)
		read_certs(g);
	if (which == HOSTED_RECORD)
		hosted_share_settings(g);
	return 0;
}

int hosted_note(struct hosted *g, json_t *fields, struct err *err)
{
	json_object_update_missing(fields, json_object_get(g->objects[HOSTED_RECORD], "data"));
	return hosted_put(g, HOSTED_RECORD, json_pack("{s:o}", "data", fields), err);
}

const char *hosted_find_editor(const struct hosted *g, enum hosted_object set)
{
	const json_t *entry;

	JSON_EACH(entry, json_find(g->objects[set], "metadata.managedFields"))
		if (json_find(entry, "fieldsV1.f:spec") &&
		    strcmp(kube_text(entry, "manager"), "hactl") != 0)
			return kube_text(entry, "manager");
	return NULL;
}

void hosted_list_edits(const struct hosted *g, struct strs *out)
{
	for (enum hosted_object i = HOSTED_ETCD; i < HOSTED_OBJECTS; i++)
		if (hosted_find_editor(g, i))
			strs_printf(out, "the DaemonSet %s/%s was changed by %s", g->space,
				    objects[i].name, hosted_find_editor(g, i));
}

/* ---- a guest's run ---- */

struct kube *hosted_open_api(const struct hosted *g, struct err *err)
{
	const struct kube_dial dial = cluster_share_seed(g->hosts);
	auto_wipe struct buf text = BUF_INIT;

	hosted_read_key(g, "admin.conf", &text);
	return kube_open("admin.conf of the hosted cluster", buf_str(&text), text.len, &dial, err);
}

int hosted_open(struct run *r, struct err *err)
{
	struct hosted *g = r->hosted;
	const char *owner, *endpoint;

	if (!r->hosts->now->api && cluster_find(r->hosts, err) < 0)
		return err_wrap(err, "the management cluster");
	if (!r->hosts->now->api)
		return err_set(err, r->hosts->now->certain ? ERR_CONFIG : ERR_CONNECT,
			       "found no management cluster; run 'hactl apply -c %s' first",
			       r->hosts->inv->path);
	r->now->seed = r->hosts->now->seed;
	if (hosted_read(g, err) < 0)
		return -1;
	owner = kube_text(json_find(g->objects[HOSTED_NAMESPACE], "metadata.labels"), HOSTED_LABEL);
	endpoint = hosted_text(g, "endpoint");
	if (json_object_size(g->objects[HOSTED_NAMESPACE]) && strcmp(owner, g->name) != 0)
		return err_set(err, ERR_CONFIG,
			       "the management cluster has a namespace %s that is not from hactl; "
			       "choose another name in %s",
			       g->space, r->inv->path);
	if (*endpoint && !address_same_server(endpoint, r->inv->endpoint))
		return err_set(
			err, ERR_CONFIG,
			"the name '%s' is in use by the hosted cluster at %s, whose endpoint "
			"cannot change; correct the name or the endpoint in %s",
			g->name, endpoint, r->inv->path);
	return cluster_resolve(r, err);
}

int hosted_connect(struct run *r, struct err *err)
{
	struct clock_poll poll = run_poll(r, API_MS, 500);

	kube_close(r->now->api);
	r->now->api = hosted_open_api(r->hosted, err);
	if (!r->now->api)
		return -1;
	kube_write_config(r->now->api, NULL, &r->now->admin_conf);
	kube_set_patience(r->now->api, r->opt.patience_ms, r->stop);
	snprintf(r->now->version, sizeof(r->now->version), "%s", hosted_text(r->hosted, "version"));
	if (RUN_RETRY(r, &poll, cluster_read_members(r, err), err) < 0)
		return err_wrap(err, "the hosted API does not answer; check 'hactl status', and "
				     "after a bad setting run 'hactl apply --reconfigure'");
	return 0;
}

const char *hosted_version(const struct run *r)
{
	return r->now->version;
}

int hosted_find(struct run *r, struct err *err)
{
	if (hosted_open(r, err) < 0 || hosted_check_whole(r->hosted, err) < 0 ||
	    hosted_check_workers(r, err) < 0)
		return -1;
	r->now->certain = true;
	return hosted_exists(r->hosted) ? hosted_connect(r, err) : 0;
}

void hosted_attach(struct run *r, struct run *hosts)
{
	r->hosts = hosts;
	hosts->guest = r;
	r->hosted = hosted_new(r, hosts, r->inv->name);
	r->hosted->port = r->inv->endpoint_port;
}

void hosted_detach(struct run *r)
{
	hosted_free(TAKE(r->hosted));
	r->hosts = NULL;
	r->now->seed = NULL;
}
