/* The parts of a restore. Private to this module. */
#ifndef SNAPSHOT_RESTORE_H
#define SNAPSHOT_RESTORE_H

#include "cluster/cluster.h"
#include "keys/keys.h"
#include "snapshot/content.h"
#include "snapshot/snapshot.h"

/* A restore that is running; see struct cluster. */
struct snapshot_work {
	const struct snapshot_source *source;
	struct snapshot_content content; /* empty for a member's data */
	struct keys_ring ring; /* with the snapshot's keys; empty unless that needs others */
	struct node *holder;   /* the etcd machine that starts with the data, or NULL */
	uint64_t seen;         /* the highest revision of a member, before the restore */
	uint64_t revision;     /* at which etcd is to continue */
};

/* Returns true if the node has an etcd member, or had one before an interrupted restore. */
bool snapshot_has_etcd(const struct node *n);

/* Gives the first control-plane node the snapshot's release, its keys, and a control plane that is
 * stopped. */
int snapshot_build_seed(struct run *r, struct err *err) MUST_CHECK;

/* Makes the run one in which nodes join. */
void snapshot_expect_joins(struct run *r);

/* Returns the cost for snapshot_source.confirm. The caller frees it. */
json_t *snapshot_count_cost(struct run *r);

/* Returns true if etcd has a quorum again, and only snapshot_complete() is left. */
bool snapshot_is_restored(struct run *r);
/* Refuses if the members beyond the reach of SSH have a quorum. */
int snapshot_check_absent(struct run *r, struct err *err) MUST_CHECK;
/* Finds what would make the restore fail or do harm, while the cluster works as before. */
int snapshot_check(struct run *r, struct err *err) MUST_CHECK;

/* Three of its parts. The last adds problems. */
int snapshot_check_room(struct node *n, struct err *err);
int snapshot_check_way(struct node *n, struct err *err);
void snapshot_check_releases(struct run *r);
/* Returns true if the snapshot has one of these CAs. pem may be NULL. */
bool snapshot_has_authority(const struct snapshot_content *c, const struct buf *pem);

/* Warns if the snapshot is of an earlier release than the control plane's version, or may be. Adds
 * a problem if a minor release lies between them. */
void snapshot_judge_release(struct run *r, const char *version);

/* Finds keys of hactl that the snapshot needs and the API servers lack: retired ones, or those in
 * its .pki.tar. The next two functions then count them. */
int snapshot_find_keys(struct run *r, struct err *err) MUST_CHECK;
/* Stores them for the API server that is about to start. */
int snapshot_admit_keys(struct run *r, struct err *err) MUST_CHECK;
/* Checks that the node's API server can read the snapshot's objects. */
int snapshot_check_keys(struct node *n, struct err *err) MUST_CHECK;
/* The same for the text of an encryption configuration. path is "" if there is none. */
int snapshot_compare_keys(const struct run *r, const char *path, const struct buf *text,
			  struct err *err) MUST_CHECK;

/* Steps. Unpacking changes nothing that runs. The last one waits for the API. */
int snapshot_unpack(struct node *n, struct err *err);
int snapshot_stop_plane(struct node *n, struct err *err);
int snapshot_start_etcd(struct node *n, struct err *err);
int snapshot_start_plane(struct node *n, struct err *err);
/* Checks and exchanges the data of etcd machines. */
int snapshot_restore_machines(struct run *r, struct err *err);

/* Returns the revision at which etcd is to continue. */
uint64_t snapshot_choose_revision(const struct snapshot_work *w);
/* Makes the kubelets of workers forget what they have cached. */
int snapshot_restart_workers(struct run *r, struct err *err);
/* The whole restore of a hosted cluster, once its nodes' facts are read. */
int snapshot_restore_hosted(struct run *r, struct err *err);

/* For pkg/front/kinds. */
int snapshot_restore_nodes(struct run *r, struct err *err);

#endif
