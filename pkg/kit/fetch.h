/* Downloads files to this machine. */
#ifndef KIT_FETCH_H
#define KIT_FETCH_H

#include "base/buf.h"

#define KIT_FILE_MAX (64 << 20) /* of a manifest or a chart */

/* Returns the path of a file with this checksum in ~/.cache/hactl, and downloads it first if it is
 * missing or damaged. stop may be NULL. The caller frees the path. */
char *kit_fetch_cached(const char *url, const char *sha256, const int *stop, struct err *err)
	MUST_CHECK;

/* Fails if the data has another checksum. name is for the message. */
int kit_check_sum(const char *name, const struct buf *data, const char *sha256, struct err *err)
	MUST_CHECK;

#endif
