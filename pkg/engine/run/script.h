/* Scripts that work on a node's control plane. */
#ifndef RUN_SCRIPT_H
#define RUN_SCRIPT_H

#include "run/run.h"

/* Returns the script after templates/lib/processes.sh, pods.sh, bridge.sh and these variables:
 * node, and pki, etcd_pki and etcd_dir as in node_plane(). The caller frees it. */
char *node_script(const struct node *n, const char *script);

/* Restarts the kubelet, and sets n->started. */
int node_restart_kubelet(struct node *n, struct err *err) MUST_CHECK;
/* Runs a script that prints when the kubelet started, or a time shortly before that, and sets
 * n->started. */
int node_note_start(struct node *n, const char *script, struct err *err) MUST_CHECK;

#endif
