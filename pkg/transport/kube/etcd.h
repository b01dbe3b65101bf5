/*
 * Speaks with etcd's members over the JSON gateway, which etcd 3.4 and newer serve on the client
 * port (see "gRPC gateway" in etcd's documentation). Snapshots and hashes come over gRPC itself.
 *
 * Each answer is one member's view. Changes to the cluster and listing alarms need a leader.
 */
#ifndef KUBE_ETCD_H
#define KUBE_ETCD_H

#include "kube/kube.h"

struct etcd_member {
	uint64_t id;
	char *name;                  /* "" until it has started once */
	char *peer_url, *client_url; /* the first of each, or "" */
	bool learner;
	bool answers, runs; /* false unless it was asked, too: see cluster/etcd.h */
};

struct etcd_members {
	struct etcd_member *v;
	size_t n;
};
void etcd_members_release(struct etcd_members *l);
#define auto_etcd_members AUTO(etcd_members_release)

struct etcd_state {
	uint64_t id, leader; /* leader is 0 if there is none */
	uint64_t cluster;
	bool learner;
	bool has_errors; /* an alarm, or no leader */
	char version[32];
	int64_t db_size, db_used; /* bytes; db_used is 0 if unknown */
	uint64_t revision;        /* of the newest change */
	int64_t raft_index;       /* last committed entry; a member that lags has a smaller one */
};

/* Opens one member's client port. ca and cert are PEM texts of etcd's CA and a client certificate.
 * The member's certificate is checked for host. If dial is set, all connections go through it. */
struct kube *etcd_open(const char *host, int port, const struct buf *ca, const struct buf *cert,
		       const struct buf *key, const struct kube_dial *dial, struct err *err)
	MUST_CHECK;

int etcd_state(struct kube *k, int timeout_ms, struct etcd_state *out, struct err *err) MUST_CHECK;
int etcd_list_members(struct kube *k, int timeout_ms, struct etcd_members *out, struct err *err)
	MUST_CHECK;

/* Asks this member to remove another from the cluster. etcd refuses if the quorum would be lost.
 * Succeeds if there is no such member. */
int etcd_remove_member(struct kube *k, int timeout_ms, uint64_t id, struct err *err) MUST_CHECK;

/* Adds a member without a vote, and gives it one. etcd refuses that until it has caught up. */
int etcd_add_learner(struct kube *k, int timeout_ms, const char *peer_url, struct err *err)
	MUST_CHECK;
int etcd_promote(struct kube *k, int timeout_ms, uint64_t id, struct err *err) MUST_CHECK;

int etcd_move_member(struct kube *k, int timeout_ms, uint64_t id, const char *peer_url,
		     struct err *err) MUST_CHECK;
/* Hands the leadership over. Only the leader can do that. */
int etcd_move_leader(struct kube *k, int timeout_ms, uint64_t to, struct err *err) MUST_CHECK;

/* Appends each alarm with the member's ID in hex: "NOSPACE 8e9e05c52164694d", or CORRUPT. */
int etcd_list_alarms(struct kube *k, int timeout_ms, struct strs *out, struct err *err) MUST_CHECK;
/* Clears the NOSPACE alarms of all members. etcd accepts writes again. */
int etcd_disarm(struct kube *k, int timeout_ms, struct err *err) MUST_CHECK;
/* Clears the CORRUPT alarms of members that have left. */
int etcd_forget_alarms(struct kube *k, int timeout_ms, const struct etcd_members *present,
		       struct err *err) MUST_CHECK;

/* Sets *revision to that of the key's last change, or to 0 if there is no such key. */
int etcd_key_revision(struct kube *k, int timeout_ms, const char *key, uint64_t *revision,
		      struct err *err) MUST_CHECK;
/* Returns 1 if any key was written after this revision, or else 0. etcd reads all keys for that. */
int etcd_has_newer(struct kube *k, int timeout_ms, uint64_t revision, struct err *err) MUST_CHECK;

/* Calls visit for each key below dir, with the rest of the key and the first bytes of its value,
 * until that does not return 0. Returns the last result. Holds only a few values at a time. */
typedef int etcd_visit(void *ctx, const char *key, const char *start, struct err *err);
int etcd_each(struct kube *k, int timeout_ms, const char *dir, etcd_visit *visit, void *ctx,
	      struct err *err) MUST_CHECK;

/* Calls visit for each key in this member's copy, with the revision of its last change. Needs no
 * leader. */
int etcd_each_key(struct kube *k, int timeout_ms,
		  void (*visit)(void *ctx, const char *key, uint64_t revision), void *ctx,
		  struct err *err) MUST_CHECK;

/* Deletes old versions of all keys, up to a revision. Succeeds if they are gone already. */
int etcd_compact(struct kube *k, int timeout_ms, uint64_t revision, struct err *err) MUST_CHECK;
/* Returns unused space of this member to its file system. The member does not answer meanwhile. */
int etcd_defragment(struct kube *k, int timeout_ms, struct err *err) MUST_CHECK;

/* Hashes of two members can be compared only if compacted is the same. */
struct etcd_hash {
	uint32_t sum;
	int64_t compacted; /* the revision of the last compaction, or -1 */
};
/* Hashes this member's keys and values up to a revision. Needs gRPC, because the gateway of etcd
 * 3.4 lacks this call. */
int etcd_hash(struct kube *k, int timeout_ms, uint64_t revision, struct etcd_hash *out,
	      struct err *err) MUST_CHECK;

/* Passes a copy of this member's database to write, piece by piece. It ends with the SHA-256 of
 * the rest, which the caller checks. Needs no leader. */
typedef int etcd_write(void *ctx, const void *data, size_t len, struct err *err);
int etcd_snapshot(struct kube *k, etcd_write *write, void *ctx, struct err *err) MUST_CHECK;

#endif
