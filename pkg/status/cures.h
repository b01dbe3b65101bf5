/* Which problem causes which, and what cures it. pkg/repair has the recipe of each cure. */
#ifndef STATUS_CURES_H
#define STATUS_CURES_H

#include "status/status.h"

enum cure {
	CURE_NONE,
	CURE_ADDRESS,
	CURE_NAME,
	CURE_SWAP,
	CURE_KERNEL,
	CURE_LEASES,
	CURE_CONTAINERD,
	CURE_RUNTIME,
	CURE_BALANCERS,
	CURE_KEEPALIVED,
	CURE_FILES,
	CURE_KUBELET_FILES,
	CURE_KUBELET_LOGIN,
	CURE_CERTIFICATES,
	CURE_OPTION,
	CURE_CHECKPOINT,
	CURE_UNIT,
	CURE_RESOLVER,
	CURE_KUBELET,
	CURE_COPIES,
	CURE_MANIFESTS,
	CURE_PEER_URL,
	CURE_MEMBER,
	CURE_COMPARE,
	CURE_LEARNERS,
	CURE_SPACE,
	CURE_PODS,
	CURE_NODE,
	CURE_APPLY,
	CURE_PROXY,
	CURE_DNS,
	CURE_TAINT,
	CURES,
};

/* What a problem is about. */
enum {
	PART_RUNTIME = 1 << 0,
	PART_KUBELET = 1 << 1,
	PART_READY = 1 << 2,
	PART_ETCD = 1 << 3,
	PART_API = 1 << 4,
	PART_PODS = 1 << 5, /* the other static pods, and those of addons */
	PART_VIP = 1 << 6,
	PART_CLIENT = 1 << 7, /* of etcd's quorum, so another node can be the cause */
	PART_MEMBERS = 1 << 8,
};

struct cure_row {
	const char *code;
	unsigned is, breaks;  /* it is a symptom of an earlier row that breaks what it is */
	enum cure cure, then; /* the second one follows if the first does not help */
	/* For people, if hactl does not cure it: plain words, with NODE for the node's name. */
	const char *command;
	bool needs_no_api; /* that command */
	bool may_pass;     /* by itself, as while a node starts */
};

/* ---- cures.c ---- */

/* In the order of causes, and of their cures. Ends with the row for all other codes. */
const struct cure_row *status_find_row(const char *code);
const char *status_cure_text(enum cure cure); /* "start the kubelet" */

/* ---- needs.c ---- */

/* Returns true if the cure has all that it needs. n is NULL for a problem of the cluster. */
bool status_can_cure(const struct status *st, const struct status_node *n, enum cure cure);
/* Returns true if the node's member votes and has a leader, in the cluster's etcd. */
bool status_member_runs(const struct status *st, const struct status_node *n);

/* Returns true if another member is down. etcd then accepts no new one. */
bool status_lacks_other_member(const struct status *st, const struct status_node *n);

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
/* Returns the next step if no cure is left, or NULL for the usual one. The caller frees it. */
char *status_advise_difference(const struct status *st, const struct status_node *n);

/* ---- advise.c ---- */

/* Sorts the problems by causes, and gives each its command. */
void status_advise(struct status *st);
/* Returns the next one that has not been tried, or CURE_NONE. */
enum cure status_next_cure(const struct status *st, const struct problem *p);
void status_note_tried(struct status *st, const struct node *n, enum cure cure);

#endif
