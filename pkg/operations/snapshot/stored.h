/* The snapshots that maintenance has saved on the nodes. Each is named NODE:TIME. */
#ifndef SNAPSHOT_STORED_H
#define SNAPSHOT_STORED_H

#include "cluster/cluster.h"

struct snapshot_stored {
	const struct node *node;
	char stamp[CLOCK_TEXT]; /* TIME */
	char path[700];
	int64_t time, revision, size; /* since 1970; when it began; in bytes */
	bool is_copied;
};

struct snapshot_store {
	struct snapshot_stored *v; /* the oldest first; the caller frees it */
	size_t n;
};
/* Adds those of a node or, in the run of a hosted cluster, those that a host has of it. */
int snapshot_list_stored(const struct node *n, struct snapshot_store *out, struct err *err)
	MUST_CHECK;

/* Returns true for NODE:TIME, unless a file has this name. */
bool snapshot_is_stored(const char *name);
/* Connects to the nodes, and returns the NODE of such a name. */
struct node *snapshot_reach_holder(struct run *r, const char *name, struct err *err) MUST_CHECK;
int snapshot_find_stored(const struct node *n, const char *name, struct snapshot_stored *out,
			 struct err *err) MUST_CHECK;

/* A copy on this machine, with its keys beside it, in a private directory. */
struct snapshot_copy {
	char *dir, *path;
	pid_t janitor; /* deletes it once the pipe closes, also if hactl is killed */
	int pipe;
};
/* Connects to the node, and fetches it. */
int snapshot_fetch(struct run *r, const char *name, struct snapshot_copy *out, struct err *err)
	MUST_CHECK;
void snapshot_delete_copy(struct snapshot_copy *c);

#endif
