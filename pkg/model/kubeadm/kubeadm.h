/*
 * Reads, checks and converts kubeadm's configuration documents.
 *
 * Documents are checked strictly, by table. Changes edit the text, so comments and documents of
 * other API groups stay.
 */
#ifndef KUBEADM_KUBEADM_H
#define KUBEADM_KUBEADM_H

#include "base/buf.h"
#include "base/strs.h"

/* From old to new. v1alpha3 is only recognized by name. */
enum kubeadm_api {
	KUBEADM_NONE,
	KUBEADM_V1ALPHA3,
	KUBEADM_V1BETA1,
	KUBEADM_V1BETA2,
	KUBEADM_V1BETA3,
	KUBEADM_V1BETA4,
	KUBEADM_V1
};
const char *kubeadm_api_name(enum kubeadm_api api); /* "v1beta3" */

struct kubeadm_config; /* the user's documents, or new ones */

/* Reads and validates the user's file. Each document is checked against its own API version
 * (v1beta1 or newer): fields and kinds must be known, and values have the right type. Each kind can
 * appear once. A file with only component documents is fine. At most 4 MiB and 64 levels. */
struct kubeadm_config *kubeadm_load(const char *name, const char *text, size_t len, struct err *err)
	MUST_CHECK;
void kubeadm_free(struct kubeadm_config *c);
static inline void auto_kubeadm_(struct kubeadm_config **c)
{
	kubeadm_free(*c);
}
#define auto_kubeadm AUTO(auto_kubeadm_)

/* Settings that other parts of hactl need, as they are in effect: see places.h. kubeadm's
 * defaults apply where the file has none. */
struct kubeadm_facts {
	const char *certificates_dir;       /* "/etc/kubernetes/pki" */
	const char *control_plane_endpoint; /* NULL if not set */
	const char *kubernetes_version;     /* NULL if not set */
	const char *image_repository;       /* "" for kubeadm's default */
	const char *key_algorithm;          /* encryptionAlgorithm; NULL if not set */
	bool external_etcd;
	bool has_etcd_machines; /* from hactl.yaml */
	const char *etcd_dir;   /* "/var/lib/etcd" */
	const char *etcd_data;  /* in its container: that, or a directory below it */
	const char *etcd_clients, *etcd_gateway, *etcd_peers; /* URLs; NULL for kubeadm's */
	const char *etcd_tag; /* of its image; NULL for kubeadm's default */
	const char *etcd_ca_file, *etcd_cert_file, *etcd_key_file; /* of external etcd, or NULL */
	const char *pod_subnet, *service_subnet; /* the former is NULL if not set */
	const char *dns_domain;                  /* "cluster.local" */
	int bind_port;                           /* default: 6443 */
	int kubelet_port;                        /* default: 10250 */
	const char *cri_socket, *join_socket;    /* of the first node and the others, or NULL */
	int patience_ms;           /* kubeadm's control-plane timeout; default: 4 min */
	const char *resolv_conf;   /* of the kubelets, or NULL */
	const char *patches_dir;   /* of the first node, or else of those that join; or NULL */
	const char *cgroup_driver; /* of the kubelets, or NULL */
	bool swap;                 /* they start although swap is on (failSwapOn: false) */
	bool cgroup_v1;            /* they start with cgroup v1 (failCgroupV1: false) */
};
/* c may be NULL, for the defaults. The strings are borrowed from c. */
void kubeadm_facts(const struct kubeadm_config *c, struct kubeadm_facts *out);
/* Lists the endpoints of an external etcd. c may be NULL. */
void kubeadm_list_etcd(const struct kubeadm_config *c, struct strs *urls);
/* Describes the settings that choose its images. c may be NULL. The caller frees it. */
char *kubeadm_image_settings(const struct kubeadm_config *c);
/* Returns whether the kubelets that this release of kubeadm configures use systemd's cgroups. */
bool kubeadm_uses_systemd(const struct kubeadm_facts *f, const char *version);

/* Returns the name of kubeadm's check of a path: "DirAvailable--var-lib-etcd". The caller frees
 * it. */
char *kubeadm_path_check(const char *kind, const char *path);

/* Adds the given preflight checks, and those that the file ignores. c may be NULL. */
void kubeadm_ignored(const struct kubeadm_config *c, const struct strs *given, struct strs *out);

/* Converts all kubeadm documents to an API version. Other text stays, and a file that already has
 * this version stays byte for byte. Appends notices ("file:line:column: ...") about values that are
 * lost or will fail later; notices may be NULL. Sets ERR_CONFIG if there is no kubeadm document, if
 * one is newer, or if a value moves to where another one is set. version: of Kubernetes, for the
 * notices; NULL means the first one with that API version. */
int kubeadm_migrate(const struct kubeadm_config *c, enum kubeadm_api to, const char *version,
		    struct buf *out, struct strs *notices, struct err *err) MUST_CHECK;

/* Lists options with which the components of a Kubernetes version do not start, one line each with
 * its position. c may be NULL. */
void kubeadm_list_removed(const struct kubeadm_config *c, const char *version,
			  struct strs *notices);

/* Lists the options that the file sets for the control plane: "kube-scheduler --v=2". Leaves out
 * values of several lines, and those of an etcd that kubeadm did not choose. c may be NULL. */
void kubeadm_list_options(const struct kubeadm_config *c, struct strs *out);
/* The same for kubeletExtraArgs, "kubelet --v=2", and the KubeletConfiguration, "gates
 * --feature-gates=NAME=true". */
void kubeadm_list_kubelet_options(const struct kubeadm_config *c, struct strs *out);
void kubeadm_list_kubelet_gates(const struct kubeadm_config *c, struct strs *out);

/* Lists the user's files and directories without which a node's control plane does not start, and
 * other volumes that it only reads. c may be NULL. */
void kubeadm_list_files(const struct kubeadm_config *c, struct strs *needed, struct strs *read);
/* Returns audit-log-path if no volume keeps that log, or NULL. c may be NULL. Borrowed. */
const char *kubeadm_lost_audit_log(const struct kubeadm_config *c);

/* Returns true if etcd.local.extraArgs has this option with this value. c may be NULL. */
bool kubeadm_sets_etcd(const struct kubeadm_config *c, const char *option, const char *value);
/* The same for a variable of etcd.local.extraEnvs, with any value. */
bool kubeadm_gives_etcd(const struct kubeadm_config *c, const char *variable);

/* Parses a duration like Go's time.ParseDuration, into nanoseconds. Returns -1 on error. */
int kubeadm_duration(const char *text, long long *ns);

#endif
