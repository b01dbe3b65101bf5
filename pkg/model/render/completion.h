/* Adds hactl's values to the user's documents, for init and join. */
#ifndef RENDER_COMPLETION_H
#define RENDER_COMPLETION_H

#include "kubeadm/migrate.h"
#include "kubeadm/releases.h"
#include "render/render.h"

struct completion {
	struct kubeadm_config *config; /* the result so far */
	enum kubeadm_api api;
	const char *kubeadm;           /* its version */
	const struct release *release; /* of kubeadm */
	struct err *err;
};

/* The node that a file is for. */
struct completion_node {
	enum kubeadm_kind kind;
	const char *endpoint_path; /* path of localAPIEndpoint, or NULL if the node has none */
	const char *name, *address, *node_ip, *cri_socket, *resolv_conf;
	const char *const *ignore_preflight_errors;
	bool untainted;
	struct render_own own;
};

/* Starts from the user's documents, or from those in templates/ if user is NULL, and converts them
 * to the API version of this kubeadm. Refuses newer ones. */
int completion_start(struct completion *c, const struct kubeadm_config *user, const char *kubeadm,
		     struct err *err) MUST_CHECK;

/* Compare a value in the user's file with hactl's. */
bool same_endpoint(const char *user, const char *ours);
bool same_version(const char *user, const char *ours);
bool same_socket(const char *user, const char *ours);
bool same_address(const char *user, const char *ours);
bool same_name(const char *user, const char *ours);

/* Refuses a value in the user's file that contradicts hactl.yaml. The error names both. */
int completion_check(const struct kubeadm_config *user, enum kubeadm_kind kind, const char *path,
		     const char *ours, const char *what, bool (*same)(const char *, const char *),
		     struct err *err) MUST_CHECK;
/* The same for an endpoint, which can also be outside, unless that is NULL. */
int completion_check_endpoint(const struct kubeadm_config *user, enum kubeadm_kind kind,
			      const char *path, const char *endpoint, const char *outside,
			      struct err *err) MUST_CHECK;
int completion_check_node(const struct kubeadm_config *user, const struct completion_node *n,
			  struct err *err) MUST_CHECK;

/* Sets a string if the file has none. value may be NULL. */
int completion_default(struct completion *c, enum kubeadm_kind kind, const char *path,
		       const char *value) MUST_CHECK;
int completion_set(struct completion *c, enum kubeadm_kind kind, const char *path,
		   const char *value) MUST_CHECK;
int completion_unset(struct completion *c, enum kubeadm_kind kind, const char *path) MUST_CHECK;

/* Sets them to null, so that kubeadm generates random ones. */
int completion_drop_public_tokens(struct completion *c) MUST_CHECK;

/* Adds the strings that the list lacks. values may be NULL. */
int completion_add(struct completion *c, enum kubeadm_kind kind, const char *path,
		   const char *const *values) MUST_CHECK;

/* Adds to ignorePreflightErrors. checks may be NULL. */
int completion_ignore(struct completion *c, enum kubeadm_kind kind, const char *const *checks)
	MUST_CHECK;

/* path is that of a component's extraArgs. Since v1beta4, an argument may be repeated. */
bool completion_has_argument(const struct completion *c, enum kubeadm_kind kind, const char *path,
			     const char *name);
int completion_append_argument(struct completion *c, enum kubeadm_kind kind, const char *path,
			       const char *name, const char *value) MUST_CHECK;
/* Appends it unless the file already has it. */
int completion_argument(struct completion *c, enum kubeadm_kind kind, const char *path,
			const char *name, const char *value) MUST_CHECK;

/* Changes an argument if the file has it. */
int completion_change_argument(struct completion *c, enum kubeadm_kind kind, const char *path,
			       const char *name, const char *value) MUST_CHECK;

int completion_node(struct completion *c, const struct completion_node *n) MUST_CHECK;

/* Adds these parts of enum render_security, except the options that the file has. */
int completion_secure(struct completion *c, unsigned parts, const char *pki_dir) MUST_CHECK;

/* Replaces the settings of etcd by the way to the etcd machines. */
int completion_use_machines(struct completion *c, const char *pki_dir) MUST_CHECK;

struct render_failover;
int completion_fail_over(struct completion *c, const struct render_failover *f) MUST_CHECK;

/* Keeps only documents of these kinds (one bit each), and of other API groups if foreign. */
int completion_keep(struct completion *c, unsigned kinds, bool foreign) MUST_CHECK;

/* Writes the text in a form that every kubeadm splits into the same documents: "---" alone on its
 * line, and no empty documents. */
int completion_finish(struct completion *c, struct buf *out) MUST_CHECK;

#endif
