/* Finds all that kubeadm would refuse in a file, without a kubeadm. */
#ifndef KUBEADM_REPORT_H
#define KUBEADM_REPORT_H

#include "kubeadm/kubeadm.h"

#define KUBEADM_FINDINGS_MAX 100 /* of errors, and of warnings */

enum kubeadm_weight {
	KUBEADM_ADVICE,  /* `kubeadm config validate` takes it, or a newer one may */
	KUBEADM_STRICT,  /* it refuses it, but `kubeadm init` continues */
	KUBEADM_REFUSED, /* both refuse it */
};

struct kubeadm_finding {
	enum kubeadm_weight weight;
	char *text;        /* "file:line:column: what; fix", and below that the line */
	int line, column;  /* 0 if it is about the whole file */
	bool is_layout;    /* about the documents, not about a field */
	bool is_example;   /* a copied value, which is never why kubeadm refuses the file */
	bool is_confirmed; /* by kubeadm_add_verdict() */
};

struct kubeadm_report {
	struct kubeadm_finding *v; /* in the order of their lines */
	size_t n, errors;
	struct kubeadm_config *config; /* as far as it can be read; NULL if it is not YAML */
	/* The caller sets this if hactl.yaml names the file. hactl then adds the
	 * ClusterConfiguration and the discovery, and removes empty documents. */
	bool is_completed;
	const char *version; /* the caller's, which takes the place of the file's; may be NULL */
};

/* Fills a report that was zeroed. */
void kubeadm_validate(const char *name, const char *text, size_t len, struct kubeadm_report *out);
/* The same for fields of KubeletConfiguration within another file. */
struct yaml_stream;
struct yaml_node;
void kubeadm_validate_kubelet(const struct yaml_stream *stream, const struct yaml_node *map,
			      struct kubeadm_report *out);
void kubeadm_release_report(struct kubeadm_report *r);
#define auto_kubeadm_report AUTO(kubeadm_release_report)

/* Returns the oldest and the newest API version in the file, and its kubernetesVersion or NULL. */
const char *kubeadm_needs(const struct kubeadm_config *c, enum kubeadm_api *oldest,
			  enum kubeadm_api *newest);
/* Adds what `kubeadm config validate` has printed with an error, at the lines that it is about.
 * If said is NULL, kubeadm takes the file, and all errors become warnings. */
void kubeadm_add_verdict(struct kubeadm_report *r, const char *release, const char *said,
			 enum kubeadm_weight weight);

#endif
