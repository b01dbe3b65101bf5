/*
 * What each API version changed since the one before. One table per version drives reading and
 * conversion. To add a version, write a file with its table, and add it to version.c and enum
 * kubeadm_api.
 */
#ifndef KUBEADM_TABLE_H
#define KUBEADM_TABLE_H

#include "kubeadm/kubeadm.h"

enum kubeadm_kind { INIT, CLUSTER, STATUS, JOIN, RESET, UPGRADE, KINDS };

enum kubeadm_type {
	STRING,
	INT,
	LONG,
	NUMBER,
	BOOL,
	DURATION,
	TIME,
	ANY,
	INTS,       /* list of INT */
	STRINGS,    /* list of strings */
	STRING_MAP, /* map of strings */
	BOOL_MAP,
	STRUCT,     /* map with named fields */
	ITEMS,      /* list of such maps */
	STRUCT_MAP, /* map of such maps */
};

/* What a string, a port or each item of a list must be: see values.c. */
enum kubeadm_rule {
	RULE_NONE,
	RULE_OWN_ADDRESS,
	RULE_SUBNETS,
	RULE_PORT,
	RULE_ENDPOINT,
	RULE_SERVER,
	RULE_DOMAIN,
	RULE_NODE_NAME,
	RULE_CERT_NAME,
	RULE_API_NAME,
	RULE_PATH,
	RULE_CA_PATH,
	RULE_URL,
	RULE_FILE_OR_HTTPS,
	RULE_REPOSITORY,
	RULE_TOKEN,
	RULE_KEY,
	RULE_GROUP,
	RULE_VERSION,
	RULE_TIME,
	RULE_USAGE,
	RULE_PULL_POLICY,
	RULE_ALGORITHM,
	RULE_UNMOUNT_FLAG,
	RULE_ADDRESS,
	RULE_SOCKET,
	RULE_HASH,
	RULE_MOUNT,
	RULE_OPTION,
	RULE_EFFECT,
	RULE_PATH_TYPE,
	RULE_CGROUP_DRIVER,
	RULE_PROXY_MODE,
	RULES
};

enum kubeadm_op { OP_ADD, OP_DROP, OP_MOVE, OP_COPY, OP_LIST, OP_DROP_KIND };

/* In a path, "[]" follows the name of a list, and "*" is any key of a map. */
struct kubeadm_change {
	enum kubeadm_op op;
	enum kubeadm_kind kind;
	const char *path;
	enum kubeadm_type type;
	enum kubeadm_kind to_kind;
	const char *to_path;
	const char *harmless; /* a value that can be dropped without loss */
	const char *note;     /* why it was removed */
	enum kubeadm_rule rule;
};

/* ADD: a new field. CHECKED: one with a rule. DROP: a removed field. MOVE: a field with a new
 * place, which the same version ADDs. COPY, before the MOVE: the same for a second kind, if the
 * file has it. LIST: a map of strings that became a list of names and values. DROP_KIND: a removed
 * document. */
#define CHECKED(kind, path, type, rule) \
	{ OP_ADD, kind, path, type, 0, NULL, NULL, NULL, RULE_##rule }
#define ADD(kind, path, type) CHECKED(kind, path, type, NONE)
#define DROP(kind, path, harmless, note) \
	{ OP_DROP, kind, path, 0, 0, NULL, harmless, note, RULE_NONE }
#define MOVE(kind, path, to, to_path, harmless) \
	{ OP_MOVE, kind, path, 0, to, to_path, harmless, NULL, RULE_NONE }
#define COPY(kind, path, to, to_path, harmless) \
	{ OP_COPY, kind, path, 0, to, to_path, harmless, NULL, RULE_NONE }
#define LIST(kind, path) \
	{ OP_LIST, kind, path, 0, 0, NULL, NULL, NULL, RULE_NONE }
#define DROP_KIND(kind, note) \
	{ OP_DROP_KIND, kind, NULL, 0, 0, NULL, NULL, note, RULE_NONE }

struct kubeadm_table {
	enum kubeadm_api api;
	const char *name;
	const struct kubeadm_change *changes; /* since the version before */
	size_t nchanges;
	const char *notice; /* for users who convert to it, or NULL */
};

extern const struct kubeadm_table kubeadm_v1beta1, kubeadm_v1beta2, kubeadm_v1beta3,
	kubeadm_v1beta4, kubeadm_v1;

/* The other documents that kubeadm reads. */
struct kubeadm_component {
	const char *kind, *api_version;
	const struct kubeadm_change *fields;
	size_t nfields;
};
#define KUBEADM_COMPONENTS 2
extern const struct kubeadm_component kubeadm_components[KUBEADM_COMPONENTS + 1];
/* Their fields and all rules are known up to this release. */
#define KUBEADM_CHECKED_MINOR 37

/* Returns NULL for a version without a table. */
const struct kubeadm_table *kubeadm_table(enum kubeadm_api api);
enum kubeadm_api kubeadm_api_by_name(const char *name); /* KUBEADM_NONE if unknown */

#define KUBEADM_OLDEST KUBEADM_V1BETA1
#define KUBEADM_NEWEST KUBEADM_V1

#endif
