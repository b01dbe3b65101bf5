/* The table of the fields that protect a cluster; private to this module. */
#ifndef DEFAULTS_FIELDS_H
#define DEFAULTS_FIELDS_H

#include "defaults/defaults.h"

#define COPIES INV_SNAPSHOTS ".copyCommand"

struct field {
	const char *name; /* the key table has its safe value */
	/* Returns what a running cluster shows, or NULL if it is without it. Borrowed. */
	const char *(*see)(struct run *r);
	/* Returns why the cluster cannot have the safe value, or NULL. The caller frees it. May be
	 * NULL. */
	char *(*rule_out)(struct run *r);
	/* Returns true if a running cluster that never chose gets the safe value. May be NULL. */
	bool (*spreads)(const struct run *r);
	const char *parent; /* if hactl.yaml has that map, the field is on; may be NULL */
	bool restarts;    /* so a cluster has it only once it runs with it, whatever is recorded */
	bool needs_nodes; /* of a control plane: hosted clusters have no such field */
	/* Returns why the default does not concern the cluster, which is worth no note, or NULL.
	 * May be NULL. */
	const char *(*exempt)(const struct run *r);
	bool is_addon; /* only apply installs it, so a running cluster records it once it shows it
			*/
};
extern const struct field defaults_fields[]; /* up to a NULL name */
/* Sets what follows from the fields in run.inv, beside their values. */
void defaults_conclude(struct run *r);

/* The origins of a value. They are part of the JSON output. */
#define FROM_FILE "file"
#define FROM_CLUSTER "cluster" /* it has that, or remembers an explicit off */
#define FROM_DEFAULT "default"
#define LEFT_OUT "left-out"
#define NEVER_CHOSEN "never-chosen"

const char *defaults_origin(const struct inventory *inv, const char *field); /* "" if it has none */
bool defaults_is_off(const struct field *f, const char *value);
/* These return true if a control plane shows its settings. */
bool defaults_has_server(const struct node *n);
bool defaults_has_plane(const struct run *r);
/* Returns true if the run has seen a control plane, or the keys of one. */
bool defaults_has_cluster(const struct run *r);
/* Returns a setting of the control-plane nodes' maintenance, or NULL. Borrowed. */
const char *defaults_find_setting(const struct run *r, const char *name);

void defaults_enter_name(const struct run *r, json_t *record);
void defaults_tell_name(const struct run *r);

/* Returns the latest record, a map of fields to values. It may be empty. The caller frees it. */
json_t *defaults_read_record(const struct run *r);
/* Returns "true" or "false" from the record of security.protect, or NULL if there is none. */
const char *defaults_read_protected_signing(const struct run *r);

#endif
