/*
 * Which control plane a run goes by. Guards, status, restarts, backups and restores use these
 * functions. They return what the kubeadm file asks for only as long as no node runs anything.
 */
#ifndef RUN_PLANES_H
#define RUN_PLANES_H

#include "base/err.h"
#include "plane/plane.h"

struct node;
struct run;

/* Returns the cluster's, with the paths that a node gets when it joins. */
const struct plane *run_plane(const struct run *r);
/* For a running cluster that has no manifests on its nodes, such as a hosted one. */
void run_set_pod_subnet(struct run *r, const char *subnet);
/* Returns what the node's manifests start or, if it has none, the cluster's. Valid until its facts
 * are read again. */
const struct plane *node_plane(const struct node *n);
/* Returns the path of a PKI file on the node. The caller frees it. */
char *node_pki_path(const struct node *n, const char *name);

/* Finds the cluster's plane, once the facts of all nodes have been read. Marks nodes as stale whose
 * facts are about other paths. Returns true if there are any. Not while nodes run in parallel. */
bool run_find_plane(struct run *r);
/* Updates node_plane() from the node's facts. Returns false if these are about other paths. */
bool node_find_plane(struct node *n);
/* Returns a text that differs if the facts of a node must be read differently. The caller frees
 * it. */
char *node_paths(const struct node *n);

/* Lists what the files set, and the cluster contradicts, as "FILE: ...". */
void run_list_contradictions(const struct run *r, struct strs *out);
/* Checks that the endpoint's port leads to the API servers. */
int run_check_port(const struct run *r, struct err *err) MUST_CHECK;

#endif
