/* Decides whether a node was edited by hand. */
#ifndef PLANE_EDITS_H
#define PLANE_EDITS_H

#include "plane/options.h"

/* runs is from the node's files, and expected is what kubeadm would write there. */
bool plane_is_edit(const json_t *runs, const json_t *expected, const char *key);
void plane_list_edits(const json_t *runs, const json_t *expected, struct strs *keys);

/* Stands in for a manifest that no kubeadm has rendered. Returns true if any release writes this
 * option ("name=value") without being asked. */
bool plane_is_kubeadms(enum plane_part part, const char *option);
/* The same for a key of runs that is no option. */
bool plane_is_kubeadms_field(enum plane_part part, const json_t *runs, const char *key);

#endif
