/* Objects of a snapshot, in a form that 'kubectl apply' accepts. */
#ifndef SNAPSHOT_EXPORT_H
#define SNAPSHOT_EXPORT_H

#include "cluster/cluster.h"
#include "yaml/json.h"

struct export_wish {
	const char *snapshot;            /* a file or NODE:TIME */
	const char *space, *kind, *name; /* each is NULL for all */
	/* Gets each object, in an order in which they can be created. */
	int (*take)(void *ctx, json_t *object, struct err *err);
	/* Gets each claim whose volume needs attention. state is "gone", "released", "unlisted",
	 * "taken" or "unknown". */
	void (*warn)(void *ctx, const json_t *claim, const char *state, const char *text);
	void *ctx;
	json_t *skipped; /* gets the number for each kind */
	json_t *unread;  /* gets the reason for each resource that is missing or incomplete */
};

/* Connects, and reads the snapshot in a sandbox. */
int export_objects(struct run *r, const struct export_wish *w, struct err *err) MUST_CHECK;

/* ---- export_tidy.c ---- */

/* Returns true if the cluster makes the object again, or if it has finished its work. */
bool export_is_needless(const json_t *object);
/* Deletes what the API server refuses or sets, and what refers to objects that may be gone. */
void export_tidy(json_t *object);
/* Compares a bound claim with its volume in the snapshot and in the cluster, each NULL if it is
 * unknown and empty if there is none. Returns its state, or NULL if all is well. Frees the claim
 * from a volume that it cannot get. */
const char *export_judge_claim(json_t *claim, const json_t *saved, const json_t *live,
			       struct buf *text);

#endif
