/* Converts extraArgs from a map of strings to a list of names and values, by editing the text. */
#ifndef KUBEADM_ARGS_H
#define KUBEADM_ARGS_H

#include "yaml/edit.h"

/* Checks that a map can be converted. It cannot if kubeadm reads a key as something other than the
 * text that it shows (on, 0x10). */
int args_check(const struct yaml_stream *s, const struct yaml_node *map, struct err *err)
	MUST_CHECK;

/* Converts a map that args_check has accepted. Every entry becomes an item at the same place, with
 * its comments. Entries from merge keys are written out. */
void args_to_list(struct yaml_edit *e, const struct yaml_stream *s, const struct yaml_node *map);

/* Finds an argument in a map, or in a list of names and values. Returns the map's value or the
 * list's item, or NULL. */
const struct yaml_node *args_find(const struct yaml_node *args, const char *name);
/* Return its value, or NULL. Of several with a name, the last one counts. */
const struct yaml_node *args_find_last(const struct yaml_node *args, const char *name);
const char *args_value(const struct yaml_node *args, const char *name);

/* Returns true if a component reads this value as false. */
bool args_is_off(const char *value);

#endif
