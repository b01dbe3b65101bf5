/* A temporary etcd and API server on a node, with a copy of a snapshot; see etcd-sandbox.sh. */
#ifndef SNAPSHOT_SANDBOX_H
#define SNAPSHOT_SANDBOX_H

#include "cluster/cluster.h"
#include "yaml/json.h"

struct sandbox {
	struct node *node;
	struct buf script;
	bool is_held;
};
/* Connects, and starts it with a file or NODE:TIME. */
int sandbox_open(struct run *r, const char *name, bool with_api, struct sandbox *out,
		 struct err *err) MUST_CHECK;
void sandbox_close(struct sandbox *s);

#define SANDBOX_TOO_LARGE 413
/* Returns the HTTP status, and sets *answer to the JSON or NULL. The caller frees it. */
int sandbox_get(const struct sandbox *s, const char *path, json_t **answer, struct err *err)
	MUST_CHECK;

/* Does the trial of snapshot_verify() on a node. */
int sandbox_count(struct run *r, const char *name, struct buf *counts, struct err *err) MUST_CHECK;

/* Appends an EncryptionConfiguration with all keys of the cluster and of a .pki.tar, also retired
 * ones. n has an API server of the cluster. */
int sandbox_gather_keys(struct node *n, const struct buf *tar, struct buf *out, struct err *err)
	MUST_CHECK;

#endif
