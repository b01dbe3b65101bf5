/* Finds the files that the control plane's containers take from their node. */
#include <string.h>

#include "kubeadm/args.h"
#include "kubeadm/config.h"

static const char *const file_options[] = {
	"admission-control-config-file",
	"audit-policy-file",
	"audit-webhook-config-file",
	"authentication-config",
	"authentication-token-webhook-config-file",
	"authorization-config",
	"authorization-webhook-config-file",
	"encryption-provider-config",
	"oidc-ca-file",
	"token-auth-file",
	NULL,
};

bool kubeadm_names_file(const char *option)
{
	for (const char *const *name = file_options; *name; name++)
		if (!strcmp(option, *name))
			return true;
	return false;
}

static const char *field(const struct yaml_node *volume, const char *key)
{
	const struct yaml_node *n = yaml_get(volume, key);

	return !yaml_is_null(n) && n->value ? n->value : "";
}

/* Returns what follows dir in path, or NULL if path is not dir or below it. */
static const char *below(const char *path, const char *dir)
{
	size_t len = strlen(dir);

	len -= len && dir[len - 1] == '/';
	if (*dir && !strncmp(path, dir, len) && (!path[len] || path[len] == '/'))
		return path + len;
	return NULL;
}

char *kubeadm_host_path(const struct kubeadm_config *c, const char *path)
{
	const struct yaml_node *volumes = yaml_find(kubeadm_doc(c, CLUSTER)->root,
						    "apiServer.extraVolumes");
	const char *host = "", *rest = NULL;
	struct kubeadm_facts f;

	kubeadm_facts(c, &f);
	if (below(path, f.certificates_dir) || below(path, "/etc/ssl/certs") ||
	    below(path, "/etc/pki") || strstr(path, "/ca-certificates/"))
		rest = path; /* kubeadm mounts these itself */
	for (const struct yaml_node *v = volumes ? volumes->child : NULL; v; v = v->next) {
		const char *inner = below(path, field(v, "mountPath"));

		if (inner && (!rest || inner > rest)) {
			host = field(v, "hostPath");
			rest = inner;
		}
	}
	return rest ? buf_text("%s%s", host, rest) : NULL;
}

static void add_path(struct strs *out, const char *path)
{
	if (path && *path == '/' && !strchr(path, '\n') && !strs_has(out, path))
		strs_add(out, path);
}

/* The kubelet or the container runtime creates volumes of the other types. */
static void add_volumes(const struct yaml_node *volumes, struct strs *needed, struct strs *read)
{
	for (const struct yaml_node *v = volumes ? volumes->child : NULL; v; v = v->next)
		if (!strcmp(field(v, "pathType"), "File") ||
		    !strcmp(field(v, "pathType"), "Directory"))
			add_path(needed, field(v, "hostPath"));
		else if (!strcmp(field(v, "readOnly"), "true"))
			add_path(read, field(v, "hostPath"));
}

void kubeadm_list_files(const struct kubeadm_config *c, struct strs *needed, struct strs *read)
{
	const struct kubeadm_doc *d = c ? kubeadm_doc(c, CLUSTER) : NULL;

	if (!d)
		return;
	for (const char *const *name = file_options; *name; name++) {
		const char *value = args_value(yaml_find(d->root, "apiServer.extraArgs"), *name);
		auto_free char *path = value ? kubeadm_host_path(c, value) : NULL;

		add_path(needed, path);
	}
	add_volumes(yaml_find(d->root, "apiServer.extraVolumes"), needed, read);
	add_volumes(yaml_find(d->root, "controllerManager.extraVolumes"), needed, read);
	add_volumes(yaml_find(d->root, "scheduler.extraVolumes"), needed, read);
}
