/* Snapshots and keys that earlier releases have left in ~/.local/state/hactl. */
#ifndef SESSION_LEFTOVERS_H
#define SESSION_LEFTOVERS_H

#include "base/strs.h"

/* Adds the paths of those below state, of all clusters, that no run has listed yet. With
 * remembers, no later run lists them. Deletes nothing, because one may be the only copy. */
void leftovers_list(const char *state, bool remembers, struct strs *out);

#endif
