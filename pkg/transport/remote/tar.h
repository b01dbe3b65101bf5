/* Writes the ustar format (POSIX.1-2017, pax), as far as a stream of small files needs it. */
#ifndef REMOTE_TAR_H
#define REMOTE_TAR_H

#include <sys/types.h>

#include "base/buf.h"

/* Returns the size of a member in bytes. The end of the archive takes TAR_SIZE_END. */
size_t tar_size(size_t name_len, size_t len);
#define TAR_SIZE_END 1024

/* Adds a regular file that belongs to root. */
void tar_add(struct buf *tar, const char *name, mode_t mode, const void *data, size_t len);
void tar_end(struct buf *tar);
/* Appends the first member whose name, with a slash before it, ends so. There may be none. */
void tar_read(const struct buf *tar, const char *ending, struct buf *out);

#endif
