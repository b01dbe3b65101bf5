/* What a snapshot has, as far as a restore must know it. Only the last version of a key counts. */
#ifndef SNAPSHOT_CONTENT_H
#define SNAPSHOT_CONTENT_H

#include <stdint.h>

#include "base/buf.h"

#define SNAPSHOT_MAX_SAMPLES 32

/* One object that stands for all that were encrypted with the same key. */
struct snapshot_sample {
	char *provider, *name; /* "aescbc", "key1" */
	char *key;             /* in etcd */
	struct buf data;       /* what follows the name */
};

struct snapshot_content {
	uint64_t revision; /* of its last change; 0 if the file could not be read */
	char *witness;     /* the newest key that does not expire, or NULL */
	uint64_t witness_revision;
	char *version;          /* kubernetesVersion in kubeadm's ConfigMap, or NULL */
	uint32_t id;            /* the start of the UID of the namespace kube-system, or 0 */
	int64_t time;           /* of the last renewal of a Lease, in seconds since 1970; or 0 */
	struct buf authorities; /* a ConfigMap with the cluster's CAs, undecoded; may be empty */
	bool plain_secrets;
	struct snapshot_sample samples[SNAPSHOT_MAX_SAMPLES];
	size_t nsamples;
};

/* Returns true if the file is a whole database of etcd, with or without a checksum. */
bool snapshot_is_database(int fd);
/* Returns false, and leaves out empty, if the file cannot be read. */
bool snapshot_read(int fd, struct snapshot_content *out);
/* Calls visit for each key, with the revision of its last change. */
typedef void snapshot_visit(void *ctx, const char *key, uint64_t revision);
bool snapshot_each_key(int fd, snapshot_visit *visit, void *ctx);
void snapshot_content_release(struct snapshot_content *c);

#endif
