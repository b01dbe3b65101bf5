/* Downloads files to this machine. */
#ifndef KIT_FETCH_H
#define KIT_FETCH_H

#include <stdint.h>

#include "base/buf.h"

#define KIT_FILE_MAX (64 << 20) /* of a manifest or a chart */

struct kit_login {
	const char *field; /* of hactl.yaml */
	const char *file;  /* its value; may be NULL */
};

struct kit_fetch {
	const char *url;
	const char *sha256; /* NULL only for a list of checksums */
	int64_t max;        /* bytes */
	/* Hears how much is there. Returns false to stop. */
	bool (*on_progress)(void *ctx, int64_t done);
	void *ctx;
	struct kit_login login; /* only for the URL's own scheme, host and port */
};

/* Writes path, which exists only once it has the right checksum. Continues what an earlier call has
 * left in PATH.part. Tries again if the server stalls, is busy or fails. */
int kit_fetch(const struct kit_fetch *f, const char *path, struct err *err) MUST_CHECK;

/* Returns the path of a file with this checksum in ~/.cache/hactl, and downloads it first if it is
 * missing or damaged. stop may be NULL. The caller frees the path. */
char *kit_fetch_cached(const char *url, const char *sha256, struct kit_login login,
		       const _Atomic int *stop, struct err *err) MUST_CHECK;
/* The same without a download: NULL if it is missing or damaged. */
char *kit_find_cached(const char *sha256);

/* Adds advice that names the field, if err quotes a program that a server has refused. Returns -1.
 */
int kit_advise_login(const char *field, struct err *err);

/* Fails if the data has another checksum. name is for the message. */
int kit_check_sum(const char *name, const struct buf *data, const char *sha256, struct err *err)
	MUST_CHECK;

#endif
