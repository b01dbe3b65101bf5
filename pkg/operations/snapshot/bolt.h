/* Reads etcd's database, a file of bbolt. The format is that of page.go and meta.go there. */
#ifndef SNAPSHOT_BOLT_H
#define SNAPSHOT_BOLT_H

#include <stddef.h>

/* A part of the file. */
struct bolt_bytes {
	const unsigned char *at;
	size_t len;
};

/* Returns true if the file is such a database, and has all its pages. */
bool bolt_is_whole(struct bolt_bytes file);

/* Visits the entries of a top-level bucket, in the order of their keys. Returns false if the file
 * is damaged or has no such bucket. Any content is safe to read. */
typedef void bolt_visit(void *ctx, struct bolt_bytes key, struct bolt_bytes value);
bool bolt_each(struct bolt_bytes file, const char *bucket, bolt_visit *visit, void *ctx);

#endif
