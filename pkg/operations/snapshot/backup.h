/* A snapshot and its keys as a pair of files on this machine. */
#ifndef SNAPSHOT_BACKUP_H
#define SNAPSHOT_BACKUP_H

#include "snapshot/snapshot.h"

struct snapshot_wish {
	const char *path;     /* a file, or a directory for a generated name */
	const char *keys_dir; /* NULL if the keys lie beside the data */
	bool omits_keys;
	int keep; /* of the cluster's snapshots in that directory; 0 for all */
};

struct snapshot_backup {
	char *path, *keys; /* keys is NULL without them */
	char *earlier;     /* the new name of the file that was at path, or NULL */
	int64_t size;
};
void snapshot_backup_release(struct snapshot_backup *b);

/* Refuses a wish that cannot work. Contacts no node. */
int snapshot_check_wish(const struct snapshot_wish *w, struct err *err) MUST_CHECK;

/* Saves the data of the node's member. Files that have these names get others, and stay a pair at
 * every moment. If keys are missing, saves the rest, prunes nothing, and fails. */
int snapshot_back_up(struct node *n, const struct snapshot_wish *w, struct snapshot_backup *out,
		     struct err *err) MUST_CHECK;

#endif
