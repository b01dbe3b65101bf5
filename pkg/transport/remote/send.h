/* Streams a large file to a machine, in constant memory. */
#ifndef REMOTE_SEND_H
#define REMOTE_SEND_H

#include "remote/remote.h"

struct remote_source {
	int fd; /* only read with pread(), so threads can share it */
	int64_t size;
	const char *sha256;
	/* Hears how much the machine has. Returns false to stop. May be NULL. */
	bool (*on_progress)(void *ctx, int64_t sent);
	void *ctx;
};

/* Writes path with mode 0600; it exists only once it has the right checksum. Continues a copy that
 * was interrupted, and sends nothing if the file is there. */
int remote_send(struct remote *r, const struct remote_source *s, const char *path, struct err *err)
	MUST_CHECK;

#endif
