/*
 * The parts of a rotation. Private to this module.
 *
 * Nodes of neighboring stages accept each other:
 *
 *	stage   trusts     signs with
 *	none    old        old
 *	trust   old, new   old
 *	sign    new, old   new
 *	drop    new        new
 *
 * The table reads the same from below, so an undo only swaps old and new. An extension has the
 * same keys on both sides, and needs only the last stage.
 */
#ifndef ROTATE_PARTS_H
#define ROTATE_PARTS_H

#include "keys/keys.h"
#include "kube/object.h"
#include "pki/sign.h"
#include "rotate/rotate.h"
#include "steps/pods.h"

#define ROTATE_YEAR (365 * 86400LL)
#define ROTATE_EARLY 3600 /* seconds by which certificates begin earlier, for clocks that lag */
#define ROTATE_MAX_FILE (256 << 10)
#define ROTATE_PODS "/api/v1/pods?limit=200&fieldSelector=status.phase%3DRunning"
#define LIST(...) ((run_recipe *const[]){ __VA_ARGS__, NULL })

enum rotate_pair { ROTATE_CLUSTER, ROTATE_PROXY, ROTATE_ETCD, ROTATE_ACCOUNTS, ROTATE_PAIRS };
extern const struct rotate_names {
	const char *pub, *key;
} rotate_names[ROTATE_PAIRS];

struct rotate_side {
	struct pki_pair pairs[ROTATE_PAIRS]; /* empty if they stay as they are */
	struct buf bridge;                   /* PLANE_BRIDGE_FILE */
};

/* From rotate_read_pods(). The objects have the names of nodes as keys. */
struct rotate_pods {
	struct strs restarted, others; /* "the pod a/b mounts /etc/kubernetes"; the first are static
					*/
	struct strs secrets;           /* that pods mount: "namespace/name" */
	json_t *uids;                  /* of the static ones, between spaces */
	json_t *with_token;            /* one such pod */
};

struct rotation {
	const struct rotate_wish *wish;
	struct rotate_pods pods;

	/* The rest is the record, which the control-plane nodes have until the end. Workers and
	 * etcd machines have its first line: "ID STAGE COMMAND". A node's own files show whether it
	 * has reached the stage. */
	char id[17];
	enum rotate_kind kind;
	enum rotate_stage stage; /* all nodes have reached the one before it */
	bool undoes;
	bool is_catching_up; /* an extension to the CAs that the control plane has; no record */
	struct rotate_side old, new;
	struct buf retired;     /* PLANE_RETIRED_FILE, from before the rotation */
	struct buf secrets_key; /* the name of the one to replace; may be empty */
};

static inline bool rotate_changes(const struct rotation *x, enum rotate_pair pair)
{
	return x->old.pairs[pair].pub.len;
}

static inline enum steps_pods rotate_patience(const struct rotation *x)
{
	return x->wish->is_urgent || x->undoes ? STEPS_PODS_HURRY : STEPS_PODS_STOP;
}

/* ---- record.c ---- */

/* Returns true if the node is in the cluster, as far as its files show. */
bool rotate_takes_part(const struct node *n);
/* Unlike cluster_find(), does not wait for an answer. */
int rotate_open_api(struct run *r, struct err *err);
/* Reads the latest record. The stage stays ROTATE_NONE if there is none. */
int rotate_read(struct run *r, struct err *err);
int rotate_save(struct run *r, struct err *err);
int rotate_end(struct run *r, struct err *err);
void rotate_release(struct rotation *x);
/* Returns the command that continues it, without "hactl". The caller frees it. */
char *rotate_command(const struct rotation *x);

/* ---- members.c ---- */

/* Makes the cluster's nodes the targets. Refuses if one would miss a stage. */
int rotate_choose_members(struct run *r, struct err *err);
/* Lists them again, for those that have joined since. */
int rotate_check_members(struct run *r, struct err *err);

/* ---- begin.c ---- */

int64_t rotate_now(const struct run *r); /* by the cluster's clock, in seconds since 1970 */
/* Reads the old keys, refuses what hactl cannot rotate, and makes the new ones. Needs no API. */
int rotate_make_keys(struct run *r, struct err *err);
int rotate_make_bridge(struct run *r, struct err *err);

/* ---- recover.c ---- */

/* Also turns the rotation back, if that is the wish. */
int rotate_recover(struct run *r, struct err *err);
int rotate_renew_expired(struct run *r, struct err *err);

/* ---- early.c ---- */

bool rotate_is_early(const struct node *n, const struct buf *cert); /* not valid yet */
/* Returns the control plane's copy of a CA that begins first, or NULL. */
const struct facts_cert *rotate_find_ca(const struct run *r, enum rotate_pair pair);

/* ---- node.c ---- */

/* Refuses a node that uses the keys in a way that rotate_node() does not know. */
int rotate_check_files(struct node *n, struct err *err);
/* Returns true if its API server and etcd need no restart in the present stage. */
bool rotate_keeps_serving(const struct node *n);
/* Returns true if the rotation replaces this file of the node, or one in this directory. */
bool rotate_replaces_below(const struct node *n, const char *path);
/* Gives the node the files of the present stage, and restarts what reads them. */
int rotate_node(struct node *n, struct err *err);

/* ---- pods.c ---- */

int rotate_read_pods(struct run *r, struct err *err);
void rotate_release_pods(struct rotate_pods *p);
/* Reads them, and warns of those that the user must restart. */
int rotate_name_mounts(struct run *r, struct err *err);

/* ---- users.c ---- */

/* Names all that hactl cannot move to the new keys. Fails if it cannot find the pods' tokens. */
int rotate_name_users(struct run *r, struct err *err);
/* Waits until nothing needs the old key for tokens, or names what does. */
int rotate_await_tokens(struct run *r, struct err *err);
/* Warns of objects and files that still have an old CA. */
int rotate_name_copies(struct run *r, struct err *err);
/* Lists the pods and files of all nodes whose tokens these keys have signed. */
int rotate_list_tokens(struct run *r, const struct buf *keys, struct strs *out, struct err *err)
	MUST_CHECK;

/* ---- dead.c ---- */

/* Proves that no server accepts the old keys. */
int rotate_prove_dead(struct run *r, struct err *err);
/* Names ways in that outlast a rotation. */
int rotate_name_leftovers(struct run *r, struct err *err);

#endif
