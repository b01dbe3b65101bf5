/* Reads and writes the user's kubeconfig, and finds out which cluster its entries belong to. */
#define _GNU_SOURCE
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/file.h"
#include "kubeconfig.h"

const struct yaml_limits kubeconfig_limits = { .bytes = KUBECONFIG_MAX, .depth = 64 };

char *kubeconfig_server(const struct kube *api)
{
	const char *host;
	int port;

	kube_server(api, &host, &port);
	return buf_text(strchr(host, ':') ? "https://[%s]:%d" : "https://%s:%d", host, port);
}

static bool is(const struct yaml_node *item, const char *path, const char *value)
{
	const struct yaml_node *n = yaml_find(item, path);

	return n && n->value && !strcmp(n->value, value);
}

const struct yaml_node *kubeconfig_find(const struct yaml_node *root, const char *list,
					const char *name)
{
	const struct yaml_node *items = yaml_find(root, list), *i = items ? items->child : NULL;

	while (i && !is(i, "name", name))
		i = i->next;
	return i;
}

bool kubeconfig_is_server(const struct yaml_node *cluster, const char *server)
{
	const struct yaml_node *n = cluster ? yaml_find(cluster, "cluster.server") : NULL;
	size_t len = strlen(server);

	return n && n->value && !strncmp(n->value, server, len) &&
	       (!n->value[len] || !strcmp(n->value + len, "/"));
}

/* Returns true if the user is unused, or only has a certificate for the cluster of the same
 * name. */
static bool may_replace_user(const struct yaml_node *root, const char *name)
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
		if (!is(n, "context.cluster", name))
			return false;
		used = true;
	}
	return !user || used;
}

bool kubeconfig_may_use(const struct yaml_node *root, const char *name, const char *server)
{
	const struct yaml_node *cluster = kubeconfig_find(root, "clusters", name),
			       *context = kubeconfig_find(root, "contexts", name);

	return (!cluster || kubeconfig_is_server(cluster, server)) &&
	       (!context || is(context, "context.cluster", name)) && may_replace_user(root, name);
}

static bool has_one(const struct yaml_node *root, const char *list)
{
	const struct yaml_node *items = yaml_find(root, list);

	return items && items->child && !items->child->next;
}

bool kubeconfig_is_alone(const struct yaml_stream *file, const char *server)
{
	const struct yaml_node *root = yaml_root(file, 0);

	return yaml_count(file) == 1 && has_one(root, "clusters") && has_one(root, "contexts") &&
	       has_one(root, "users") &&
	       kubeconfig_is_server(yaml_find(root, "clusters")->child, server);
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
