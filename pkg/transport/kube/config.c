#include "kube/config.h"

#include <stdio.h>
#include <string.h>

#include <curl/curl.h>

#include "base/strs.h"
#include "pki/pki.h"
#include "yaml/edit.h"

static const struct yaml_limits limits = { .bytes = KUBE_CONFIG_MAX, .depth = 64 };

/* Returns a scalar's text, or NULL if it is missing, null or empty. */
static const char *scalar(const struct yaml_node *map, const char *key)
{
	const struct yaml_node *n = yaml_find(map, key);

	return n && n->type == YAML_SCALAR && !yaml_is_null(n) && n->len ? n->value : NULL;
}

/* Returns the inner map of the item called name, as in clusters: [{name, cluster: {...}}]. */
static struct yaml_node *named(const struct yaml_stream *s, const char *list, const char *inner,
			       const char *name, struct err *err)
{
	struct yaml_node *root = yaml_root(s, 0);
	struct yaml_node *seq = yaml_find(root, list);
	struct yaml_node *map;

	for (struct yaml_node *i = seq && seq->type == YAML_SEQ ? seq->child : NULL; i;
	     i = i->next) {
		const char *is = i->type == YAML_MAP ? scalar(i, "name") : NULL;

		if (!is || strcmp(is, name))
			continue;
		map = yaml_find(i, inner);
		if (map && map->type == YAML_MAP)
			return map;
		yaml_error(s, i, err, "'%s' has no '%s'", name, inner);
		return NULL;
	}
	yaml_error(s, seq ? seq : root, err, "no '%s' in '%s'", name, list);
	return NULL;
}

/* Refuses fields that hactl does not support. Ignoring them would change the connection. */
static int refuse_keys(const struct yaml_stream *s, const struct yaml_node *map,
		       const char *const *keys, struct err *err)
{
	bool yes;

	for (; *keys; keys++) {
		struct yaml_node *n = yaml_find(map, *keys);

		if (!n || yaml_is_null(n) || (yaml_bool(n, &yes) == 0 && !yes))
			continue;
		return yaml_error(s, n->key ? n->key : n, err,
				  "'%s' is not supported; use a kubeconfig with inline data "
				  "('kubectl config view --raw --minify --flatten')",
				  *keys);
	}
	return 0;
}

static int read_data(const struct yaml_stream *s, const struct yaml_node *map, const char *key,
		     struct buf *out, struct err *err)
{
	const struct yaml_node *n = yaml_find(map, key);
	auto_err struct err why = ERR_INIT;

	if (!scalar(map, key))
		return yaml_error(s, map, err, "no '%s'", key);
	if (pki_base64_decode(n->value, n->len, out, &why) < 0)
		return yaml_error(s, n->key ? n->key : n, err, "'%s' is %s", key, why.msg);
	return 0;
}

/* Returns one part of a URL, or NULL if there is none. The caller frees it. */
static char *url_part(CURLU *url, CURLUPart part, unsigned flags)
{
	char *text = NULL, *out;

	if (curl_url_get(url, part, &text, flags) != CURLUE_OK)
		return NULL;
	out = strs_copy(text);
	curl_free(text);
	return out;
}

static char *without_brackets(const char *host)
{
	size_t len = strlen(host);

	if (host[0] != '[' || len < 2)
		return strs_copy(host);
	char *out = MUST(strndup(host + 1, len - 2));

	return out;
}

static int split_server(CURLU *url, const char *server, const char *verify_name,
			struct kube_config *c)
{
	if (curl_url_set(url, CURLUPART_URL, server, 0) != CURLUE_OK)
		return -1;

	auto_free char *scheme = url_part(url, CURLUPART_SCHEME, 0);
	auto_free char *host = url_part(url, CURLUPART_HOST, 0);
	auto_free char *port = url_part(url, CURLUPART_PORT, CURLU_DEFAULT_PORT);
	auto_free char *path = url_part(url, CURLUPART_PATH, 0);
	auto_free char *user = url_part(url, CURLUPART_USER, 0);
	auto_free char *query = url_part(url, CURLUPART_QUERY, 0);

	if (!scheme || strcmp(scheme, "https") || !host || !port || user || query)
		return -1;
	for (size_t n = path ? strlen(path) : 0; n && path[n - 1] == '/'; n--)
		path[n - 1] = '\0';
	c->host = without_brackets(host);
	c->port = atoi(port);
	c->verify_name = verify_name ? strs_copy(verify_name) : strs_copy(c->host);
	c->base = buf_text(strchr(c->verify_name, ':') ? "https://[%s]:%d%s" : "https://%s:%d%s",
			   c->verify_name, c->port, path ? path : "");
	return 0;
}

static int read_cluster(const struct yaml_stream *s, const struct yaml_node *map,
			struct kube_config *c, struct err *err)
{
	static const char *const refused[] = { "insecure-skip-tls-verify", "certificate-authority",
					       "proxy-url", NULL };
	const char *server = scalar(map, "server");
	CURLU *url;
	int bad;

	if (refuse_keys(s, map, refused, err) < 0)
		return -1;
	if (!server)
		return yaml_error(s, map, err, "no 'server'");
	url = curl_url();
	if (!url)
		abort();
	bad = split_server(url, server, scalar(map, "tls-server-name"), c);
	curl_url_cleanup(url);
	if (bad)
		return yaml_error(s, yaml_find(map, "server"), err,
				  "'%s' is not a server address; use https://HOST:PORT", server);
	return read_data(s, map, "certificate-authority-data", &c->ca, err);
}

static int read_user(const struct yaml_stream *s, const struct yaml_node *map,
		     struct kube_config *c, struct err *err)
{
	static const char *const refused[] = { "client-certificate", "client-key", "exec",
					       "auth-provider", NULL };

	if (refuse_keys(s, map, refused, err) < 0 ||
	    read_data(s, map, "client-certificate-data", &c->cert, err) < 0 ||
	    read_data(s, map, "client-key-data", &c->key, err) < 0)
		return -1;
	return 0;
}

static int read_current(const struct yaml_stream *s, struct kube_config *c, struct err *err)
{
	struct yaml_node *root = yaml_count(s) ? yaml_root(s, 0) : NULL;
	const char *current = root ? scalar(root, "current-context") : NULL;
	const struct yaml_node *context, *cluster, *user;

	if (!root || root->type != YAML_MAP)
		return err_set(err, ERR_FAILED, "'%s' is not a kubeconfig", c->name);
	if (!current)
		return err_set(err, ERR_FAILED,
			       "'%s' has no current-context; set one with 'kubectl config "
			       "use-context NAME'",
			       c->name);
	context = named(s, "contexts", "context", current, err);
	if (!context)
		return -1;
	if (!scalar(context, "cluster") || !scalar(context, "user"))
		return yaml_error(s, context, err, "a context needs a 'cluster' and a 'user'");
	cluster = named(s, "clusters", "cluster", scalar(context, "cluster"), err);
	user = cluster ? named(s, "users", "user", scalar(context, "user"), err) : NULL;
	if (!user || read_cluster(s, cluster, c, err) < 0 || read_user(s, user, c, err) < 0)
		return -1;
	return 0;
}

/* Checks the certificates and the key here, because libcurl's errors do not name the file. */
static int check_blobs(struct kube_config *c, struct err *err)
{
	auto_free char *ca = NULL, *cert = NULL, *key = NULL;
	int64_t ignored;

	ca = buf_text("%s: certificate-authority-data", c->name);
	cert = buf_text("%s: client-certificate-data", c->name);
	key = buf_text("%s: client-key-data", c->name);
	if (pki_expiry(ca, buf_str(&c->ca), c->ca.len, &ignored, err) < 0 ||
	    pki_expiry(cert, buf_str(&c->cert), c->cert.len, &c->cert_expires, err) < 0 ||
	    pki_check_pair(cert, buf_str(&c->cert), c->cert.len, key, buf_str(&c->key), c->key.len,
			   err) < 0)
		return -1;
	return 0;
}

int kube_config_read(const char *name, const char *text, size_t len, struct kube_config *out,
		     struct err *err)
{
	auto_yaml struct yaml_stream *s = yaml_parse(name, text, len, &limits, err);

	*out = (struct kube_config){ .name = strs_copy(name) };
	if (s && read_current(s, out, err) == 0 && check_blobs(out, err) == 0)
		return 0;
	kube_config_release(out);
	return -1;
}

/* Allocates only once. A buffer that grows leaves a copy of the key in memory. */
static void copy_buf(struct buf *to, const struct buf *from)
{
	buf_reserve(to, from->len + 1);
	buf_add(to, buf_str(from), from->len);
}

void kube_config_at(const char *name, const char *host, int port, struct kube_config *out)
{
	*out = (struct kube_config){ .name = strs_copy(name),
				     .verify_name = strs_copy(host),
				     .host = strs_copy(host),
				     .port = port };
	out->base = buf_text(strchr(host, ':') ? "https://[%s]:%d" : "https://%s:%d", host, port);
}

int kube_config_make(const char *name, const char *host, int port, const struct buf *ca,
		     const struct buf *cert, const struct buf *key, struct kube_config *out,
		     struct err *err)
{
	kube_config_at(name, host, port, out);
	copy_buf(&out->ca, ca);
	copy_buf(&out->cert, cert);
	copy_buf(&out->key, key);
	if (check_blobs(out, err) == 0)
		return 0;
	kube_config_release(out);
	return -1;
}

/* Appends nothing if value is NULL. */
static void add_field(struct buf *out, const char *start, const char *value)
{
	if (!value)
		return;
	buf_puts(out, start);
	yaml_quote(out, value, false);
	buf_puts(out, "\n");
}

static void add_cluster(struct buf *out, const struct kube_context *x, const struct buf *ca)
{
	buf_puts(out, "- cluster:\n    certificate-authority-data: ");
	pki_base64_encode(ca->data, ca->len, out);
	buf_printf(out, "\n    server: %s\n", x->server);
	add_field(out,
		  "    extensions:\n    - name: " KUBE_CONFIG_EXTENSION
		  "\n      extension:\n        node: ",
		  x->node);
	add_field(out, "  name: ", x->cluster);
}

static void add_context(struct buf *out, const struct kube_context *x, const char *user)
{
	add_field(out, "- context:\n    cluster: ", x->cluster);
	add_field(out, "    namespace: ", x->namespace);
	add_field(out, "    user: ", user);
	add_field(out, "  name: ", x->name);
}

void kube_config_write_all(const struct kube_config *c, const char *user,
			   const struct kube_context *contexts, size_t n, size_t current,
			   struct buf *out)
{
	buf_wipe(out);
	buf_puts(out, "apiVersion: v1\nclusters:\n");
	for (size_t i = 0; i < n; i++)
		add_cluster(out, &contexts[i], &c->ca);
	buf_puts(out, "contexts:\n");
	for (size_t i = 0; i < n; i++)
		add_context(out, &contexts[i], user);
	add_field(out, "current-context: ", contexts[current].name);
	add_field(out, "kind: Config\npreferences: {}\nusers:\n- name: ", user);
	buf_puts(out, "  user:\n    client-certificate-data: ");
	pki_base64_encode(c->cert.data, c->cert.len, out);
	buf_reserve(out, out->len + 2 * c->key.len + 1024); /* it must not grow with the key in it
							     */
	buf_puts(out, "\n    client-key-data: ");
	pki_base64_encode(c->key.data, c->key.len, out);
	buf_puts(out, "\n");
}

void kube_config_write(const struct kube_config *c, const char *name, struct buf *out)
{
	auto_free char *server = buf_text(strchr(c->host, ':') ? "https://[%s]:%d" :
								 "https://%s:%d",
					  c->host, c->port);
	const struct kube_context only = { .name = name ?: "kubernetes-admin@kubernetes",
					   .cluster = name ?: "kubernetes",
					   .server = server };

	kube_config_write_all(c, name ?: "kubernetes-admin", &only, 1, 0, out);
}

void kube_config_copy(const struct kube_config *c, struct kube_config *out)
{
	*out = (struct kube_config){
		.name = strs_copy(c->name),
		.base = strs_copy(c->base),
		.host = strs_copy(c->host),
		.verify_name = strs_copy(c->verify_name),
		.port = c->port,
		.cert_expires = c->cert_expires,
	};
	buf_add(&out->ca, buf_str(&c->ca), c->ca.len);
	buf_add(&out->cert, buf_str(&c->cert), c->cert.len);
	buf_add(&out->key, buf_str(&c->key), c->key.len);
}

void kube_config_release(struct kube_config *c)
{
	free(c->name);
	free(c->base);
	free(c->verify_name);
	free(c->host);
	buf_wipe(&c->ca);
	buf_wipe(&c->cert);
	buf_wipe(&c->key);
	*c = (struct kube_config){ 0 };
}
