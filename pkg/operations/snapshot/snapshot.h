/* etcd's data: copies of it on this machine, and what they restore. */
#ifndef SNAPSHOT_SNAPSHOT_H
#define SNAPSHOT_SNAPSHOT_H

#include "base/file.h"
#include "cluster/cluster.h"
#include "kube/etcd.h"

/* Returns the node or, for a hosted cluster, the host whose member can best be copied. */
struct node *snapshot_choose(struct run *r, struct err *err) MUST_CHECK;

/* A copy that has no name yet. */
struct snapshot {
	struct file_new data; /* etcd's own tools can restore it */
	int64_t size;
	struct etcd_state state; /* of the member, when the copy began */
	struct buf keys;         /* a tar, with what else a restore on new machines needs */
	struct err lack;         /* why that is incomplete, if it is */
};
void snapshot_release(struct snapshot *s);
#define auto_snapshot AUTO(snapshot_release)

/* Copies the data of the node's member into the directory of path, and checks it. An external etcd
 * is copied through the node. */
int snapshot_take(struct node *n, const char *path, bool with_keys, struct snapshot *out,
		  struct err *err) MUST_CHECK;
/* Returns the start of the UID of the namespace kube-system, which outlasts restores and new CAs.
 * If the snapshot does not show that, returns a part of etcd's own ID. */
uint32_t snapshot_cluster_id(const struct snapshot *s);

/* Saves a snapshot of from's member with its keys, before work such as an "upgrade". It is stored
 * on that node or, if that fails, on another control-plane node than broken, which may be NULL. */
int snapshot_save(struct node *from, const struct node *broken, const char *work, struct err *err)
	MUST_CHECK;
#define SNAPSHOT_PKI_SUFFIX ".pki.tar"
#define SNAPSHOT_MAX_KEYS (80 << 20) /* bytes of that file */

/* Opens such a file and checks it. With unchecked, also takes a copy of etcd's database, which has
 * no checksum. The caller closes it. */
int snapshot_open(const char *path, bool unchecked, int64_t *size, struct err *err) MUST_CHECK;

/* Checks such a file, restores it into an etcd on this machine, and appends a line for each kind of
 * object: "pods 42". Also checks the tar, if there is one.
 * After a failure, *reason is "bad-file", "etcd-missing" or "restore-failed". */
int snapshot_verify(const char *path, struct buf *counts, const char **reason, struct err *err)
	MUST_CHECK;

/* Returns the file's version of Kubernetes, or NULL if it cannot be read. The caller frees it. */
char *snapshot_version(const char *path);

/* Where the data of a restore comes from. */
struct snapshot_source {
	const char *file;   /* a snapshot, or NULL */
	const char *member; /* otherwise, the node that has the data */
	bool unchecked;     /* the file may lack its checksum; another member may be newer */
	bool with_hosted;   /* the user accepts what it does to hosted clusters */
	bool skips_release; /* the file may be several minor releases behind */
	/* Called before anything changes; may be NULL. cost is NULL for a member, and otherwise
	 * {savedAt, ageSeconds, isFileTime, namespaces}. The last maps each name, and "" for all
	 * other objects, to {vanish, return, change}. It is null if that is unknown. */
	int (*confirm)(struct run *r, const json_t *cost, struct err *err);
};

/*
 * Connects, and restores a cluster whose etcd has lost its quorum or its data, or all its machines.
 * One control-plane node is left. Old data is kept on the nodes. Can be repeated after an
 * interruption.
 */
int snapshot_restore(struct run *r, const struct snapshot_source *source, struct err *err);
/* Returns true if the nodes that answer have no control plane. */
bool snapshot_is_bare(const struct run *r);
/* After a restore, joins the nodes that can join, names the others, and tests the cluster with
 * pods. */
int snapshot_complete(struct run *r, struct err *err);

/* For pkg/front/kinds. */
struct node *snapshot_choose_host(struct run *r, struct err *err);
struct kube *snapshot_open_node(struct node *n, struct etcd_state *state, struct err *err);
int snapshot_pack_node(struct node *n, struct buf *tar, struct buf *sums, struct err *err);
struct kube *snapshot_open_hosted(struct node *n, struct etcd_state *state, struct err *err);
int snapshot_pack_hosted(struct node *n, struct buf *tar, struct buf *sums, struct err *err);

#endif
