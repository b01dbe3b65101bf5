/* Reads YAML into structs by key table; private to this module. */
#ifndef INVENTORY_READ_H
#define INVENTORY_READ_H

#include "base/strs.h"
#include "inventory/inventory.h"
#include "inventory/keys.h"
#include "yaml/yaml.h"

struct inv_group {
	const char *name;
	const struct yaml_node *at, *kubelet; /* the latter may be NULL */
	struct inv_node marks;                /* only its labels and taints */
	struct strs packages, modules, sysctls;
	const char *files;
};

struct inv_reader {
	const char *path;      /* of the file, or "-" */
	struct inventory *inv; /* gets the warnings; only while it is read */
	struct yaml_stream *stream;
	struct strs strings; /* created while reading; stream holds the others */
	struct strs errors;  /* all errors so far, because reading continues after one */
	struct inv_group *groups;
	size_t ngroups;
};

enum { INV_ERRORS_MAX = 20 };

extern const struct yaml_limits inv_limits;

/* Reads a file that hactl.yaml names. Refuses a pipe, because others read it again. */
int inv_read_file(const char *path, size_t max, struct buf *text, struct err *err) MUST_CHECK;
/* Resolves a path against the file that has the node. The result belongs to r. */
const char *inv_resolve(struct inv_reader *r, const struct yaml_node *at, const char *path);
/* These complete root from other files, before its fields are read. */
int inv_include(struct inv_reader *r, struct yaml_node *root, struct err *err) MUST_CHECK;
int inv_take_from_kubeadm(struct inv_reader *r, struct yaml_node *root, struct err *err) MUST_CHECK;

/* Reads [USER@]ADDRESS[:PORT]. */
int inv_read_short_node(struct inv_reader *r, const struct yaml_node *y, struct inv_node *node,
			struct err *err) MUST_CHECK;
bool inv_is_range(const char *text); /* such as 10.0.0.11-13 */

void inv_warn_of_empty(struct inv_reader *r, const struct yaml_node *n, const struct inv_key *k);
void inv_warn_of_range(struct inv_reader *r, const struct yaml_node *n, const struct inv_key *k);

/* Adds err to the errors, up to INV_ERRORS_MAX, and clears it. Reading can continue. */
void inv_keep_error(struct inv_reader *r, struct err *err);
/* Returns 0 if there are no errors after the first `before` ones, else -1 with the next. Always -1
 * once there are INV_ERRORS_MAX. */
int inv_errors_since(const struct inv_reader *r, size_t before, struct err *err) MUST_CHECK;

/* Longer lists are mistakes. */
enum { INV_ITEMS_MAX = 1000 };

/* Reads a map into base. Keys of type INV_NODES are accepted, but not read. Fields that the map
 * does not have stay unchanged. On failure, err is the first error; all of them are in r. */
int inv_read_map(struct inv_reader *r, const struct yaml_node *map, const struct inv_key *keys,
		 void *base, struct err *err) MUST_CHECK;

const struct inv_key *inv_find_key(const struct inv_key *keys, const char *name);
int inv_choice_of(const char *const *choices, const char *value); /* -1 if it is none of them */
/* Returns the value that turns a field with a safe value off, or NULL. */
const char *inv_off_word(const struct inv_key *k);
/* Sets a single value from a text that outlives it. Returns false if that is not valid. */
bool inv_set_text(const struct inv_key *k, void *field, const char *text);

/* Sets the fixed defaults in base. Call it before reading. */
void inv_defaults(const struct inv_key *keys, void *base);

/* Counts the items of a list, which may be NULL. name and items are for messages. */
int inv_count(const struct inv_reader *r, const struct yaml_node *list, const char *name,
	      const char *items, size_t *n, struct err *err) MUST_CHECK;

/* Returns the i-th node's value for a key, or the node itself if the value is missing. */
const struct yaml_node *inv_node_at(const struct yaml_node *root, const struct inventory *inv,
				    size_t i, const char *key);
/* Adds a warning about the field whose value is at. */
void inv_warn(const struct inv_reader *r, const struct yaml_node *at, struct inventory *inv,
	      const char *message);

/* port is the default. The texts belong to r. */
struct inv_endpoint inv_split_endpoint(struct inv_reader *r, const char *text, int port);
/* Returns true if the endpoint is that of loadBalancer: local. */
bool inv_is_of_proxies(const struct yaml_node *root, const char *endpoint);
/* Completes localEndpoint, and checks the fields that need it. */
int inv_read_local(struct inv_reader *r, const struct yaml_node *root, struct inventory *inv,
		   struct err *err) MUST_CHECK;
/* Completes and checks the endpoint and the VIPs, once the nodes are read. */
int inv_read_endpoint(struct inv_reader *r, const struct yaml_node *root, struct inventory *inv,
		      struct err *err) MUST_CHECK;
/* Refuses a list where the file can have only one vip or vip.interface, and names another way. */
int inv_check_one_vip(const struct inv_reader *r, const struct yaml_node *root, struct err *err)
	MUST_CHECK;

bool inv_is_url_rule(const struct inv_rule *rule);
bool inv_has_login(const char *url);
int inv_check_path(const struct inv_reader *r, const struct yaml_node *n, const struct inv_key *k,
		   const char *path, struct err *err) MUST_CHECK;

/* Reads them once the nodes are read. */
int inv_read_groups(struct inv_reader *r, const struct yaml_node *root, struct inventory *inv,
		    struct err *err) MUST_CHECK;
void inv_release_groups(struct inv_reader *r);
void inv_release_node(struct inv_node *n);

/* Checks the rules between the fields of addons, mirrors and the proxy. */
int inv_read_supplies(struct inv_reader *r, const struct yaml_node *root, struct inventory *inv,
		      struct err *err) MUST_CHECK;

/* Fields of earlier releases take any value, and only cause a warning. */
bool inv_is_retired(const struct inv_reader *r, const struct yaml_node *value);
void inv_warn_of_retired(const struct inv_reader *r, const struct yaml_node *root);

/* Copies a text without what web pages, chats and old editors add. Lines keep their numbers.
 * Returns false if nothing has changed. */
bool inv_clean(const char *text, size_t len, struct buf *out);

/* Returns the one of names that an unknown field most likely means, or NULL. */
const char *inv_meant_field(const char *field, const struct strs *names);
/* Returns true for a field that people would write a secret into, such as login. */
bool inv_may_be_secret(const char *field);

bool inv_is_kubeadm_file(const char *text, size_t len);

#endif
