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

/* Of any component. kubeadm may create their files, so a new node need not have them. */
static const char *const other_file_options[] = {
	"client-ca-file",
	"cluster-signing-cert-file",
	"cluster-signing-key-file",
	"config",
	"egress-selector-config-file",
	"kubelet-certificate-authority",
	"requestheader-client-ca-file",
	"root-ca-file",
	"service-account-key-file",
	"service-account-private-key-file",
	"service-account-signing-key-file",
	"tls-cert-file",
	"tls-private-key-file",
	"tracing-config-file",
	NULL,
};

static bool is_among(const char *option, const char *const *names)
{
	while (*names && strcmp(option, *names) != 0)
		names++;
	return *names;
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

/* Returns where a path in a component's container is on the node, or NULL. The caller frees it. */
static char *host_path(const struct kubeadm_config *c, const char *component, const char *path)
{
	const struct yaml_node *volumes = yaml_get(yaml_get(kubeadm_doc(c, CLUSTER)->root,
							    component),
						   "extraVolumes");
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

/* Patches can add volumes. */
static bool is_mounted(const struct kubeadm_config *c, const char *component, const char *path)
{
	const struct kubeadm_doc *init = kubeadm_doc(c, INIT);
	auto_free char *on_node = host_path(c, component, path);

	return on_node || (init && init->root && yaml_get(init->root, "patches"));
}

/* kubeadm mounts the directory of each file for an external etcd. file may be NULL. */
static bool is_beside(const char *path, const char *file)
{
	const char *slash = file ? strrchr(file, '/') : NULL;

	return slash && !strncmp(path, file, (size_t)(slash - file) + 1);
}

bool kubeadm_lacks_file(const struct kubeadm_config *c, const char *component, const char *option,
			const char *path)
{
	struct kubeadm_facts f;

	if (*path != '/' ||
	    (!is_among(option, file_options) && !is_among(option, other_file_options)))
		return false;
	kubeadm_facts(c, &f);
	return !is_mounted(c, component, path) && !is_beside(path, f.etcd_ca_file) &&
	       !is_beside(path, f.etcd_cert_file) && !is_beside(path, f.etcd_key_file);
}

const char *kubeadm_lost_audit_log(const struct kubeadm_config *c)
{
	const struct kubeadm_doc *d = c ? kubeadm_doc(c, CLUSTER) : NULL;
	const char *path = d ? args_value(yaml_find(d->root, "apiServer.extraArgs"),
					  "audit-log-path") :
			       NULL;

	if (!path || !*path || !strcmp(path, "-") || below(path, "/dev"))
		return NULL;
	return is_mounted(c, "apiServer", path) ? NULL : path;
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
		auto_free char *path = value ? host_path(c, "apiServer", value) : NULL;

		add_path(needed, path);
	}
	add_volumes(yaml_find(d->root, "apiServer.extraVolumes"), needed, read);
	add_volumes(yaml_find(d->root, "controllerManager.extraVolumes"), needed, read);
	add_volumes(yaml_find(d->root, "scheduler.extraVolumes"), needed, read);
}
