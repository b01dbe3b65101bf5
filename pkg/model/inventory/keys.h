/* The key table of hactl.yaml and the rules for its values; private to this module. */
#ifndef INVENTORY_KEYS_H
#define INVENTORY_KEYS_H

#include <stddef.h>

/* Which strings are valid. */
struct inv_rule {
	const char *allowed; /* completes "'x' is not valid; use " */
	const char *pattern; /* ECMA 262, for the JSON schema: matches every valid value; or NULL */
	bool (*ok)(const char *value);
};

enum inv_type {
	INV_END,
	INV_STR,
	INV_PATH,   /* resolved against the file's directory, unless its rule accepts URLs */
	INV_CHOICE, /* an enum: the index in choices */
	INV_BOOL,
	INV_INT,
	INV_DURATION, /* int, milliseconds */
	INV_STRS,     /* struct strs */
	INV_HOPS,     /* a string: a value or a list joined by commas; for none, the key's word */
	INV_LABELS, /* struct strs, "key=value", from a map; with a rule for its keys, any text is a
		       value */
	INV_TAINTS, /* taints and ntaints of a node */
	INV_MAP,    /* a nested map: its keys' offsets start at this key's offset */
	INV_LIST,   /* of maps: a pointer to items of the key's size, followed by their number */
	INV_FILES,  /* read in include.c */
	INV_NODES,  /* read in load.c */
	INV_GROUPS, /* read in groups.c */
	INV_SETTINGS, /* a map of another program's fields, as a struct yaml_node */
};

struct inv_key {
	const char *name;
	enum inv_type type;
	size_t offset; /* INV_NOWHERE to only check the value (INV_CHOICE) */
	bool required, secret;
	const char *unless;    /* a field beside it with which it is not required; or NULL */
	const char *fallback;  /* the fixed default as written in the file, or NULL */
	const char *otherwise; /* the default in words, if it is not a fixed value */
	const char *safe;      /* what a new cluster gets without the line: inventory/safe.h */
	const char *word; /* special value: not a path (INV_PATH), no hops (INV_HOPS), or off */
	const struct inv_rule *rule; /* for a string, or each item of a list; NULL: any one line */
	const char *const *choices;  /* ends in NULL */
	const char *advice;          /* INV_CHOICE, INV_MAP: the next step after another value */
	long min, max;               /* INV_INT; INV_DURATION in ms */
	const struct inv_key *keys;  /* of a map, or of each node in a list */
	size_t size;                 /* of an item of INV_LIST */
	bool is_switch;              /* INV_BOOL: stored as enum inv_switch */
	bool has_short_form;         /* a single value stands for the first key of a map */
	const char *like;            /* the key that documents the same keys, or NULL */
	const char *example;         /* a value as written in the file */
	const char *help;            /* full sentences */
};

#define INV_NOWHERE ((size_t)-1)

extern const struct inv_key inv_root_keys[];
extern const struct inv_key inv_node_keys[], inv_ssh_keys[], inv_group_keys[];
extern const struct inv_key inv_maintenance_keys[], inv_timeout_keys[];
extern const struct inv_key inv_taint_keys[];
extern const struct inv_key inv_plugin_keys[], inv_addon_keys[], inv_mirror_keys[],
	inv_proxy_keys[], inv_containerd_keys[], inv_download_keys[];

extern const struct inv_rule inv_name_rule;     /* for nodes and clusters: RFC 1123 */
extern const struct inv_rule inv_host_rule;     /* address or DNS name */
extern const struct inv_rule inv_endpoint_rule; /* HOST[:PORT] */
extern const struct inv_rule inv_local_rule;    /* the same; local.c refuses a name */
extern const struct inv_rule inv_subnets_rule;  /* ADDRESS/PREFIX[,ADDRESS/PREFIX] */
extern const struct inv_rule inv_vip_rule;      /* ADDRESS[/PREFIX] */
extern const struct inv_rule inv_version_rule;
extern const struct inv_rule inv_image_rule;
extern const struct inv_rule inv_count_rule;
extern const struct inv_rule inv_user_rule;
extern const struct inv_rule inv_interface_rule;
extern const struct inv_rule inv_path_rule;
extern const struct inv_rule inv_program_rule; /* path on a node */
extern const struct inv_rule inv_command_rule, inv_line_rule;
extern const struct inv_rule inv_variable_rule; /* name of an environment variable */
extern const struct inv_rule inv_hop_rule;      /* [USER@]HOST[:PORT] */
extern const struct inv_rule inv_host_key_rule; /* TYPE BASE64 [COMMENT] */
extern const struct inv_rule inv_preflight_rule;
extern const struct inv_rule inv_label_key_rule, inv_label_value_rule;
extern const struct inv_rule inv_place_rule; /* path or URL */

bool inv_is_dns_name(const char *s); /* false if the last label is a number */

/* Parses a numeric address into 4 or 16 bytes. Returns AF_INET, AF_INET6, or 0 if it is not one. */
int inv_address(const char *s, unsigned char bytes[16]);
/* Returns true for the same address, however it is written, or the same name. */
bool inv_same_host(const char *a, const char *b);

#define INV_HOST_MAX 254
/* Splits HOST[:PORT]; IPv6 needs brackets before a port. Without a port, *port is unchanged. */
int inv_split_host(const char *s, char host[INV_HOST_MAX], int *port);

#endif
