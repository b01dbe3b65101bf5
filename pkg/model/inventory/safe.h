/*
 * The fields of hactl.yaml that protect a cluster: those with 'safe' in the key table. A file that
 * was just read has the safe value for each missing line. pkg/parts/defaults then gives a running
 * cluster its own, and is the only user of these functions.
 *
 * A field is a path such as "maintenance.etcd", and a value is its text as in the file.
 */
#ifndef INVENTORY_SAFE_H
#define INVENTORY_SAFE_H

#include "inventory/inventory.h"

/* Returns false for a missing line, and an empty one. */
bool inventory_gives(const struct inventory *inv, const char *field);
const char *inventory_safe_value(const char *field);
/* Returns "false" or "none", or NULL for a field that only tunes another. */
const char *inventory_off_value(const char *field);
bool inventory_is_secret(const char *field);

/* The caller frees it. */
char *inventory_get(const struct inventory *inv, const char *field);
/* Returns false, and changes nothing, if the value is not valid. */
bool inventory_set(struct inventory *inv, const char *field, const char *value);
/* The same for the name that a running cluster has. */
bool inventory_keep_name(struct inventory *inv, const char *name);

#endif
