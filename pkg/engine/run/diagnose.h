/* Finds out why a node has failed. */
#ifndef RUN_DIAGNOSE_H
#define RUN_DIAGNOSE_H

#include "base/err.h"

struct cause;
struct node;
struct run;

/* Collects diagnostics (templates/run/diagnose.sh) into the node's report, and finds the likely
 * cause of its failure. Takes some seconds, at most timeout_ms. Returns -1 if the node does not
 * answer or no known cause matches. */
#define NODE_CAUSE_MS 45000
int node_find_cause(struct node *n, int timeout_ms, struct cause *c) MUST_CHECK;
/* The same for a node whose programs run: only their latest messages count. */
int node_find_present_cause(struct node *n, int timeout_ms, struct cause *c) MUST_CHECK;
/* Does the same for a node that has not failed yet, and keeps no report. */
int node_find_lasting_cause(struct node *n, struct cause *c) MUST_CHECK;
/* Finds the cause, and appends "; likely cause: ..." and the remedy to err, which must be set.
 * Always returns -1. */
int node_explain(struct node *n, struct err *err);
/* Collects diagnostics for a bundle from all nodes that were reached. */
int node_report_all(struct run *r, struct err *err);

/* Writes the nodes' diagnostics, kubeadm's output and the files in more as one tar, mode 0600. more
 * ends with a NULL name, and may be NULL. If no node has diagnostics, writes nothing and sets
 * *written to false. */
struct node_bundle_file {
	const char *name;
	const char *text;
};
int node_write_bundle(const struct run *r, const char *path, const struct node_bundle_file *more,
		      bool *written, struct err *err) MUST_CHECK;

#endif
