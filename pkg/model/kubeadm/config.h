/* The documents of a file; only for this module and pkg/model/render. */
#ifndef KUBEADM_CONFIG_H
#define KUBEADM_CONFIG_H

#include "kubeadm/releases_rules.h"
#include "kubeadm/report.h"
#include "kubeadm/schema.h"
#include "yaml/edit.h"
#include "yaml/yaml.h"

#define KUBEADM_BYTES_MAX (4u << 20)
#define KUBEADM_EDITED_MAX (32u << 20) /* edited files are larger: maps become lists */
#define KUBEADM_EDITED_NODES 2500000u
#define KUBEADM_DEPTH_MAX 64
#define KUBEADM_GROUP "kubeadm.k8s.io/"

struct kubeadm_doc {
	size_t index; /* in the stream */
	enum kubeadm_api api;
	enum kubeadm_kind kind;
	struct yaml_node *root;
};

struct kubeadm_config {
	struct yaml_stream *stream;
	struct kubeadm_doc docs[KINDS]; /* in the file's order; each kind at most once */
	size_t ndocs;
	const char *version;           /* see kubeadm_find_version() */
	struct kubeadm_report *report; /* collects all errors; if NULL, the first one ends reading
					*/
	/* of the report */
	enum { KUBEADM_FIELDS, KUBEADM_EXAMPLES, KUBEADM_LAYOUT, KUBEADM_VERDICT } phase;
};

/* Same as kubeadm_load with another size limit, because edited files are larger. */
struct kubeadm_config *kubeadm_read(const char *name, const char *text, size_t len, size_t max,
				    struct err *err) MUST_CHECK;

int kubeadm_read_into(struct kubeadm_config *c, const char *name, const char *text, size_t len,
		      size_t max, struct err *err) MUST_CHECK;
/* Returns true for a document of kubeadm's own API, also if its apiVersion is mistyped. */
bool kubeadm_is_meant(const char *version, const char *kind);

/* Sets err to why a file without kubeadm documents is refused: it is empty, a ConfigMap, or of
 * another API group. Returns -1. */
int kubeadm_explain_empty(const struct kubeadm_config *c, struct err *err);

/* Returns NULL if the file has no such document. */
const struct kubeadm_doc *kubeadm_doc(const struct kubeadm_config *c, enum kubeadm_kind kind);
/* Returns the KubeletConfiguration, or NULL. c may be NULL. */
const struct yaml_node *kubeadm_kubelet_root(const struct kubeadm_config *c);

/* Returns true if a component, such as "apiServer", does not start because its container lacks the
 * file that this option names. */
bool kubeadm_lacks_file(const struct kubeadm_config *c, const char *component, const char *option,
			const char *path);

/* Checks a document's fields against the tables. */
int kubeadm_check(struct kubeadm_config *c, const struct kubeadm_doc *d, struct err *err)
	MUST_CHECK;

/* Returns true for a bootstrap token from Kubernetes' documentation. n may be NULL. */
bool kubeadm_is_public_token(const struct yaml_node *n);

#define KUBEADM_DOCKERSHIM \
	"Kubernetes 1.24 dropped dockershim; use another runtime's socket, such as " \
	"unix:///run/containerd/containerd.sock"
#define KUBEADM_MASTER_TAINT \
	"since Kubernetes 1.24, the taint is node-role.kubernetes.io/control-plane"
/* Returns the key of the taint node-role.kubernetes.io/master in a document, or NULL. */
const struct yaml_node *kubeadm_find_master_taint(const struct yaml_node *root);
#define KUBEADM_FROZEN "k8s.gcr.io gets no new images since April 2023; use registry.k8s.io"
#define KUBEADM_REPOSITORIES 3
/* Lists the fields of a ClusterConfiguration that name that registry. Returns their number. */
size_t kubeadm_list_frozen(const struct yaml_node *root,
			   const struct yaml_node *out[KUBEADM_REPOSITORIES]);

/* ---- for kubeadm_validate() ---- */

/* Moves an error into the report. Returns -1 if there is none, or if it is full. */
int kubeadm_keep(const struct kubeadm_config *c, enum kubeadm_weight weight, struct err *err);
bool kubeadm_is_full(const struct kubeadm_report *r, enum kubeadm_weight weight);
/* Adds a finding, unless the report is full. at may be NULL. */
void kubeadm_find(const struct kubeadm_config *c, enum kubeadm_weight weight,
		  const struct yaml_node *at, const char *fmt, ...) PRINTF(4, 5);
/* Returns the first kubernetesVersion at the top of a document, or NULL. Borrowed. */
const char *kubeadm_find_version(const struct yaml_stream *s);
/* Returns the release that the file is checked for, or NULL if none is named. */
const char *kubeadm_checked_release(const struct kubeadm_config *c);
/* Returns the weight of breaking a rule that only later releases have. */
enum kubeadm_weight kubeadm_weigh_rule(const struct kubeadm_config *c, enum releases_rule rule);
/* Returns the weight of an error in this UpgradeConfiguration. */
enum kubeadm_weight kubeadm_weigh_upgrade(const struct kubeadm_config *c,
					  const struct yaml_node *root);
void kubeadm_check_relations(const struct kubeadm_config *c, const struct kubeadm_doc *d);
void kubeadm_check_examples(struct kubeadm_config *c);
/* Also checks the components' documents. */
void kubeadm_check_layout(struct kubeadm_config *c);
void kubeadm_check_component(struct kubeadm_config *c, const struct kubeadm_component *k,
			     const struct yaml_node *root);

#endif
