/* The fields of one API version as a tree, built from its table and all earlier ones. */
#ifndef KUBEADM_SCHEMA_H
#define KUBEADM_SCHEMA_H

#include "kubeadm/table.h"

struct kubeadm_field {
	const char *name; /* len bytes; "*" matches any key */
	size_t len;
	enum kubeadm_type type;
	enum kubeadm_rule rule;
	struct kubeadm_field *child; /* of STRUCT, ITEMS, STRUCT_MAP */
	struct kubeadm_field *next;
};

struct kubeadm_schema {
	const struct kubeadm_table *table;
	struct kubeadm_field *kinds[KINDS]; /* STRUCT; NULL if this version lacks the kind */
};

/* Lasts as long as the process. */
const struct kubeadm_schema *kubeadm_schema(enum kubeadm_api api);
/* Its only kind is the first. */
struct kubeadm_schema *kubeadm_schema_of(const struct kubeadm_component *k);
void kubeadm_schema_free(struct kubeadm_schema *s);

const struct kubeadm_field *kubeadm_field(const struct kubeadm_field *parent, const char *name,
					  size_t len);
/* Returns the name of the field that a word resembles, or NULL. The caller frees it. */
char *kubeadm_nearest_field(const struct kubeadm_field *parent, const char *word);

/* Returns a name such as "ClusterConfiguration". */
const char *kubeadm_kind_name(enum kubeadm_kind kind);
/* Returns KINDS if the name is unknown. */
enum kubeadm_kind kubeadm_kind_by_name(const char *name);

#endif
