/* What 'security' in hactl.yaml lays under the user's kubeadm file. */
#include <string.h>

#include "plane/plane.h"
#include "render/completion.h"
#include "render/render.h"

#define API "apiServer.extraArgs"
#define MANAGER "controllerManager.extraArgs"
#define SCHEDULER "scheduler.extraArgs"
#define VOLUMES "apiServer.extraVolumes"
#define LOGS "/var/log/kubernetes/audit"
#define ECDHE(cipher) "TLS_ECDHE_ECDSA_WITH_" cipher ",TLS_ECDHE_RSA_WITH_" cipher

/* clang-format off */
static const struct row {
	enum render_security part;
	const char *list, *name, *value;
	const char *file;   /* in the place of value: below the PKI directory */
	const char *volume; /* a directory that the API server writes to */
} rows[] = {
	{ RENDER_ENCRYPTION, API, "encryption-provider-config", .file = PLANE_SECRETS_FILE },
	{ RENDER_KUBELET_CA, API, "kubelet-certificate-authority", .file = "ca.crt" },

	{ RENDER_CIS, API, "audit-policy-file", .file = PLANE_AUDIT_FILE },
	{ RENDER_CIS, API, "audit-log-path", .value = LOGS "/audit.log", .volume = LOGS },
	{ RENDER_CIS, API, "audit-log-maxage", .value = "30" },
	{ RENDER_CIS, API, "audit-log-maxbackup", .value = "10" },
	{ RENDER_CIS, API, "audit-log-maxsize", .value = "100" },
	{ RENDER_CIS, API, "profiling", .value = "false" },
	{ RENDER_CIS, API, "tls-cipher-suites", .value = ECDHE("AES_128_GCM_SHA256") ","
		ECDHE("AES_256_GCM_SHA384") "," ECDHE("CHACHA20_POLY1305") },
	{ RENDER_CIS, MANAGER, "profiling", .value = "false" },
	{ RENDER_CIS, MANAGER, "terminated-pod-gc-threshold", .value = "12500" },
	{ RENDER_CIS, SCHEDULER, "profiling", .value = "false" },
};
/* clang-format on */

/* A pod cannot have two volumes at one path. */
static int add_volume(struct completion *c, const char *dir)
{
	const struct yaml_node *list = yaml_find(kubeadm_doc(c->config, CLUSTER)->root, VOLUMES);
	const char *const pairs[] = { "name", "hactl-audit", "hostPath",          dir, "mountPath",
				      dir,    "pathType",    "DirectoryOrCreate", NULL };

	for (const struct yaml_node *v = list ? list->child : NULL; v; v = v->next) {
		const struct yaml_node *at = yaml_get(v, "mountPath"),
				       *flag = yaml_get(v, "readOnly");
		bool is_read_only = false;
		auto_free char *clean = plane_clean_path(at && at->value ? at->value : "");

		if (strcmp(clean, dir) != 0)
			continue;
		if (flag && yaml_bool(flag, &is_read_only) == 0 && is_read_only)
			return err_set(c->err, ERR_CONFIG,
				       "the profile's audit log is in %s, which the kubeadm file "
				       "mounts read-only; remove readOnly, or set audit-log-path",
				       dir);
		return 0;
	}
	return kubeadm_set(&c->config, c->api, CLUSTER, VOLUMES,
			   &(struct yaml_new){ .pairs = pairs }, c->err);
}

static int add_row(struct completion *c, const struct row *row, const char *pki_dir)
{
	auto_free char *path = row->file ? buf_text("%s/%s", pki_dir, row->file) : NULL;

	if (completion_has_argument(c, CLUSTER, row->list, row->name))
		return 0;
	if (completion_append_argument(c, CLUSTER, row->list, row->name, path ?: row->value) < 0)
		return -1;
	return row->volume ? add_volume(c, row->volume) : 0;
}

bool render_secures(unsigned parts, const char *option)
{
	for (size_t i = 0; i < countof(rows); i++)
		if ((rows[i].part & parts) && !strcmp(rows[i].name, option))
			return true;
	return false;
}

static enum plane_part pod_of(const struct row *row)
{
	if (!strcmp(row->list, API))
		return PLANE_API;
	return strcmp(row->list, MANAGER) ? PLANE_SCHEDULER : PLANE_MANAGER;
}

bool render_is_secured(unsigned parts, const struct plane *p)
{
	for (size_t i = 0; i < countof(rows); i++)
		if ((rows[i].part & parts) &&
		    !plane_option(&p->pods[pod_of(&rows[i])], rows[i].name))
			return false;
	return true;
}

int completion_secure(struct completion *c, unsigned parts, const char *pki_dir)
{
	for (size_t i = 0; i < countof(rows); i++)
		if ((rows[i].part & parts) && add_row(c, &rows[i], pki_dir) < 0)
			return -1;
	return 0;
}
