/* What cures a problem. pkg/operations/repair has the cures, and cluster_ops.cures lists them. */
#ifndef STATUS_CURES_H
#define STATUS_CURES_H

#include "status/causes.h"
#include "status/status.h"

enum {
	NEEDS_API = 1 << 0,
	NEEDS_QUORUM = 1 << 1,
	NEEDS_CA = 1 << 2,      /* its key, and no rotation under way */
	NEEDS_SETTLED = 1 << 3, /* unfinished work owns the node's files */
};

struct cure {
	const char *text;     /* "start the kubelet" */
	const char *problems; /* a pattern of the codes that get it first; may be NULL */
	const char *fallback; /* and of those that get it if their first cure does not help */
	/* With these two, hactl advises no cure that would be refused. n is NULL for a problem of
	 * the cluster. */
	unsigned needs;
	bool (*can)(const struct status *st, const struct status_node *n);
	/* One of them is the recipe. It works on the targets, and finds the last check's results in
	 * node.status. */
	run_work *each;
	run_recipe *all;
	/* Fails if the target would lose what works. The recipe then does not begin. May be NULL.
	 */
	run_work *guard;
	/* It stops something that runs, so the next node waits until it has helped on this one. */
	bool stops;
	bool is_alone;       /* the cluster must be checked again after each node */
	bool is_of_boot;     /* a node that starts may not need it */
	const char *not_for; /* a pattern of the problems' texts that it cannot cure; may be NULL */
	/* Returns a text that changes if the cure is worth another try. May be NULL. */
	const char *(*variant)(const struct status_node *n);
	/* Sets the next step for people, if the cure is impossible or has failed. May be NULL. */
	void (*advise)(const struct status *st, struct problem *p);
};

/* ---- cures.c ---- */

/* Returns a code's first or second cure, or NULL. */
const struct cure *status_find_cure(const struct cure *const *all, const char *code,
				    bool is_second);
unsigned status_find_met(const struct status *st, const struct status_node *n); /* needs */
/* Returns true if the cure has all that it needs. It may be NULL. */
bool status_can_cure(const struct status *st, const struct status_node *n, const struct cure *cure);
/* Returns the next one that has not been tried, or NULL. */
const struct cure *status_next_cure(const struct status *st, const struct problem *p);
void status_note_tried(struct strs *tried, const struct node *n, const struct cure *cure);
bool status_has_ca(const struct status *st); /* its key, on a node that was reached */
/* Returns true if the node's member votes and has a leader, in the cluster's etcd. */
bool status_member_runs(const struct status *st, const struct status_node *n);

/* ---- expiry.c ---- */

/* Returns true if the clocks agree, and hactl can sign a certificate that is not valid yet. */
bool status_can_sign_early(const struct status *st, const struct status_node *n);

/* ---- differs.c ---- */

/* In etcd's last error. status-own.sh appends the URLs of these peers. */
#define STATUS_INCONSISTENT "found data inconsistency with peers"

/* words is that error, or NULL. The alarm is CORRUPT. */
void status_judge_difference(struct status_node *n, const char *words, bool has_alarm);
/* Returns true if the peer's member runs, and the log of n's member names it as having other data.
 */
bool status_log_names(const struct status_node *n, const struct status_node *peer);
/* Returns all such peers as "m2, m3", or NULL. The caller frees it. */
char *status_named_peers(const struct status_node *n);
/* Returns the command line that stops the node's member and renames its database, so that repair
 * replaces it. The caller frees it. */
char *status_discard_command(const struct node *n);
/* Returns the next step if most members differ from one peer, or NULL. The caller frees it. */
char *status_advise_difference(const struct status *st, const struct status_node *n);

/* ---- advise.c ---- */

/* Sorts the problems by causes, and gives each its command. */
void status_advise(struct status *st);
/* Sets a problem's command, and its fix to "run 'COMMAND' to PURPOSE". purpose may be NULL. */
void status_advise_command(struct problem *p, const char *command, const char *purpose);

#endif
