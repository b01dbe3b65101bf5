/* What 'config render' assumes of nodes that it has not read, or that lack programs. option is the
 * value of --kubeadm-version, and only is the one node to render; each may be NULL. */
#ifndef CMD_CONFIG_RELEASE_H
#define CMD_CONFIG_RELEASE_H

#include "run/run.h"

bool config_lacks_kubeadm(const struct node *n);
/* Returns the release for such a node: that of a running cluster, of the files, or the one that
 * --install prefers. The caller frees it. */
char *config_choose_version(const struct run *run, const char *option);

void config_note_version(const struct run *run, const char *option); /* without --from-nodes */
void config_note_bare_nodes(const struct run *run, const char *only);
void config_note_blind_nodes(const struct run *run, const char *only); /* without 'ip' */

#endif
