/* Reads and writes the user's kubeconfig, and finds out which cluster its entries belong to. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/file.h"
#include "kubeconfig.h"
#include "yaml/edit.h"

const struct yaml_limits kubeconfig_limits = { .bytes = KUBECONFIG_MAX, .depth = 64 };

static const struct yaml_node *first_of(const struct yaml_node *root, const char *list)
{
	const struct yaml_node *items = yaml_find(root, list);

	return items ? items->child : NULL;
}

static const char *text_of(const struct yaml_node *item, const char *path)
{
	const struct yaml_node *n = yaml_find(item, path);

	return n && n->value ? n->value : "";
}

static bool is(const struct yaml_node *item, const char *path, const char *value)
{
	const struct yaml_node *n = yaml_find(item, path);

	return n && n->value && !strcmp(n->value, value);
}

const struct yaml_node *kubeconfig_find(const struct yaml_node *root, const char *list,
					const char *name)
{
	const struct yaml_node *i = first_of(root, list);

	while (i && !is(i, "name", name))
		i = i->next;
	return i;
}

const struct yaml_node *kubeconfig_read_field(const struct yaml_node *entry, const char *field,
					      struct buf *out)
{
	const struct yaml_node *data = entry ? yaml_find(entry, field) : NULL;
	auto_err struct err ignored = ERR_INIT;

	if (!data || !data->value || pki_base64_decode(data->value, data->len, out, &ignored) < 0)
		return NULL;
	return data;
}

static bool is_server(const struct yaml_node *cluster, const char *server)
{
	const struct yaml_node *n = cluster ? yaml_find(cluster, "cluster.server") : NULL;
	size_t len = strlen(server);

	return n && n->value && !strncmp(n->value, server, len) &&
	       (!n->value[len] || !strcmp(n->value + len, "/"));
}

/* Returns true if hactl wrote the entry for one of several API servers. */
static bool is_for_node(const struct yaml_node *cluster)
{
	return kubeconfig_find(cluster, "cluster.extensions", KUBE_CONFIG_EXTENSION);
}

bool kubeconfig_is_ours(const struct yaml_node *cluster, const struct kubeconfig_servers *s)
{
	auto_buf struct buf ca = BUF_INIT;

	for (size_t i = 0; i < s->urls.n; i++)
		if (is_server(cluster, s->urls.v[i]))
			return true;
	if (!(s->has_proxies || is_for_node(cluster)) ||
	    !kubeconfig_read_field(cluster, "cluster.certificate-authority-data", &ca))
		return false;
	/* an intermediate CA has not signed itself */
	return !strcmp(buf_str(&ca), buf_str(s->ca)) || pki_signed_by(&ca, s->ca);
}

static const struct yaml_node *cluster_of(const struct yaml_node *root,
					  const struct yaml_node *context)
{
	return kubeconfig_find(root, "clusters", text_of(context, "context.cluster"));
}

/* Returns true if the user is unused, or only has a certificate for this cluster. */
static bool may_replace_user(const struct yaml_node *root, const char *name,
			     const struct kubeconfig_servers *s)
{
	const struct yaml_node *user = kubeconfig_find(root, "users", name),
			       *login = user ? yaml_get(user, "user") : NULL;
	const struct yaml_node *contexts = yaml_find(root, "contexts");
	bool used = false;

	for (const struct yaml_node *n = login ? login->child : NULL; n; n = n->next)
		if (!n->key || !n->key->value || strncmp(n->key->value, "client-", 7))
			return false;
	for (const struct yaml_node *n = contexts && user ? contexts->child : NULL; n;
	     n = n->next) {
		if (!is(n, "context.user", name))
			continue;
		if (!is(n, "context.cluster", name) && !kubeconfig_is_ours(cluster_of(root, n), s))
			return false;
		used = true;
	}
	return !user || used;
}

static bool may_replace_context(const struct yaml_node *root, const char *name,
				const struct kubeconfig_servers *s)
{
	const struct yaml_node *cluster = kubeconfig_find(root, "clusters", name),
			       *context = kubeconfig_find(root, "contexts", name);

	return (!cluster || kubeconfig_is_ours(cluster, s)) &&
	       (!context || is(context, "context.cluster", name));
}

bool kubeconfig_may_use(const struct yaml_node *root, const char *name,
			const struct kubeconfig_servers *s)
{
	auto_strs struct strs contexts = STRS_INIT;

	kubeconfig_list_contexts(s, name, &contexts);
	for (size_t i = 0; i < contexts.n; i++)
		if (!may_replace_context(root, contexts.v[i], s))
			return false;
	return may_replace_context(root, name, s) && may_replace_user(root, name, s);
}

static size_t count(const struct yaml_node *root, const char *list)
{
	size_t all = 0;

	for (const struct yaml_node *n = first_of(root, list); n; n = n->next)
		all++;
	return all;
}

bool kubeconfig_is_alone(const struct yaml_stream *file, const struct kubeconfig_servers *s)
{
	const struct yaml_node *root = yaml_root(file, 0);
	size_t clusters = count(root, "clusters");

	for (const struct yaml_node *n = first_of(root, "clusters"); n; n = n->next)
		if (!kubeconfig_is_ours(n, s) || (clusters > 1 && !is_for_node(n)))
			return false;
	return yaml_count(file) == 1 && clusters && count(root, "contexts") == clusters &&
	       count(root, "users") == 1;
}

static bool shares_cluster(const struct yaml_node *root, const struct yaml_node *context)
{
	for (const struct yaml_node *n = first_of(root, "contexts"); n; n = n->next)
		if (n != context && is(n, "context.cluster", text_of(context, "context.cluster")))
			return true;
	return false;
}

/* kubectl prints the name last. */
static void remove_entry(struct yaml_edit *e, const struct yaml_stream *file,
			 const struct yaml_node *entry)
{
	yaml_edit_splice(e, yaml_line_start(file, entry->start) - 1, yaml_find(entry, "name")->end,
			 "");
}

void kubeconfig_remove_stale(const struct yaml_stream *file, const char *name,
			     const struct kubeconfig_servers *s, struct strs *removed,
			     struct buf *out)
{
	const struct yaml_node *root = yaml_root(file, 0);
	auto_yaml_edit struct yaml_edit edit = YAML_EDIT_INIT;
	auto_strs struct strs wanted = STRS_INIT;

	kubeconfig_list_contexts(s, name, &wanted);
	for (const struct yaml_node *n = first_of(root, "contexts"); n; n = n->next) {
		const struct yaml_node *cluster = cluster_of(root, n);
		const char *its = text_of(cluster, "name");

		if (!is_for_node(cluster) || !is(n, "name", its) || !is(n, "context.user", name) ||
		    strs_has(&wanted, its) || !kubeconfig_is_ours(cluster, s))
			continue;
		strs_add(removed, its);
		remove_entry(&edit, file, n);
		if (!shares_cluster(root, n))
			remove_entry(&edit, file, cluster);
	}
	yaml_edit_apply(file, &edit, out);
}

char *kubeconfig_usual(void)
{
	const char *list = getenv("KUBECONFIG");

	list += list ? strspn(list, ":") : 0;
	if (!list || !*list)
		return file_resolve("~/.kube/config", NULL);
	return MUST(strndup(list, strcspn(list, ":")));
}

char *kubeconfig_beside(const char *usual, const char *name)
{
	auto_buf struct buf file = BUF_INIT;

	buf_printf(&file, "%s.yaml", name);
	return file_resolve(buf_str(&file), usual);
}

struct yaml_stream *kubeconfig_read(const char *path, struct err *err)
{
	auto_wipe struct buf text = BUF_INIT;
	struct stat st;

	if (stat(path, &st) == 0 && !S_ISREG(st.st_mode)) {
		err_set(err, ERR_FAILED, "%s: not a regular file", path);
		return NULL;
	}
	if (access(path, F_OK) == 0 && file_read(path, KUBECONFIG_MAX, &text, err) < 0)
		return NULL;
	return yaml_parse(path, buf_str(&text), text.len, &kubeconfig_limits, err);
}

int kubeconfig_write(const char *path, const struct buf *text, struct err *err)
{
	struct stat st;

	if (stat(path, &st) == 0 && !(st.st_mode & 0200))
		return err_set(err, ERR_FAILED,
			       "%s: read-only; make it writable, or use --out FILE", path);
	if (access(path, F_OK) == 0 && chmod(path, 0600) < 0)
		return err_errno(err, "%s", path);
	return file_replace(path, NULL, text->data, text->len, err);
}
