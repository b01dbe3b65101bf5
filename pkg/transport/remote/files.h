/* Writes and reads files on a machine, as root. */
#ifndef REMOTE_FILES_H
#define REMOTE_FILES_H

#include <sys/types.h>

#include "base/buf.h"
#include "base/strs.h"

struct remote;

struct remote_file {
	const char *path; /* absolute */
	const void *data;
	size_t len;
	mode_t mode;
};

/*
 * Writes all files, or none.
 *
 * Sends one tar stream in one exec. The node unpacks it into new private directories near the
 * targets, compares SHA-256 sums, syncs, and then renames the files. If a rename fails, it restores
 * the old files. The node needs tar, sha256sum and stat.
 *
 * Creates missing parent directories with mode 0755, or 0700 below a private one. Skips files that
 * have the right content, mode and owner (root) already. Adds the paths of the other files to
 * changed, which may be NULL.
 */
int remote_put(struct remote *r, const struct remote_file *files, size_t n, struct strs *changed,
	       struct err *err) MUST_CHECK;

/* Reads files in one exec. found[i] is false if paths[i] does not exist. Appends to contents[i],
 * which the caller wipes. A file of more than max bytes is an error. */
int remote_get(struct remote *r, const char *const *paths, size_t n, struct buf *contents,
	       bool *found, size_t max, struct err *err) MUST_CHECK;

#endif
