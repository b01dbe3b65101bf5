/*
 * Work that has begun and not ended. Each command leaves its own marks, on nodes or in the API.
 * This module reads them all, and its table has what can run meanwhile.
 */
#ifndef CLUSTER_BEGUN_H
#define CLUSTER_BEGUN_H

#include "cluster/cluster.h"
#include "yaml/json.h"

/* What a command asks begun_admit() for. These never ask, so that there is always a way out:
 * remove, reset, restart, etcd restore, etcd defrag, and the renewal of expired certificates. */
enum work {
	WORK_OTHER,
	WORK_REPAIR, /* an apply that joins no node */
	WORK_JOIN,
	WORK_UPGRADE, /* of the runtime, or the rest of one that has begun */
	WORK_RELEASE, /* the first node of an upgrade */
	WORK_SETTINGS,
	WORK_CERTS,
	WORK_SECRETS, /* a new key for them */
	WORK_KEYS,    /* pkg/operations/rotate */
};

/* In the order in which they must end. */
enum begun_mark {
	BEGUN_RESTORE,
	BEGUN_ROTATION,
	BEGUN_MISSED_ROTATION,
	BEGUN_ETCD_MOVE,
	BEGUN_JOIN,
	BEGUN_UPGRADE,
	BEGUN_SECRETS_KEY,
	BEGUN_ENCRYPTION,
	BEGUN_NODE_SETTINGS,
	BEGUN_SETTINGS,
	BEGUN_RESTORED_KEYS,
	BEGUN_PACKAGES,
	BEGUN_RUNTIME,
	BEGUN_PROOF,
	BEGUN_RESTART,
	BEGUN_DRILL,
	BEGUN_UNTESTED,
	BEGUN_MARKS,
};

/* Marks in the API: two annotations of kubeadm-config, and the ConfigMap of restart/record.h. */
#define BEGUN_PENDING "hactl-pending"
#define BEGUN_UNPROVEN "hactl-unproven"
#define BEGUN_RESTART_MAP "hactl-restart"

struct begun {
	enum begun_mark mark;
	const struct node *node; /* &run->all if it is not about one node */
	char stage[16];          /* may be empty */
	char *command;           /* ends it: plain words, without "hactl" */
};

struct begun_list {
	struct begun *v; /* ordered by mark */
	size_t n;
};
void begun_release(struct begun_list *l);
#define auto_begun AUTO(begun_release)

/* ---- begun_read.c ---- */

/* Lists the marks in the facts and a hosted cluster's record, and those in api unless it is NULL.
 * Not while nodes run in parallel. */
void begun_read(const struct run *r, struct kube *api, struct begun_list *out);
/* Returns true if these facts have the mark. Only for those whose row has is_busy. */
bool begun_is_in(const struct facts *f, enum begun_mark mark);
/* Adds those in the API, and fails if it cannot read them. */
int begun_read_api(const struct run *r, struct kube *api, struct begun_list *l, struct err *err)
	MUST_CHECK;
/* For ops->read_begun. The first returns the new entry, which is valid until the next one. */
struct begun *begun_add(struct begun_list *l, enum begun_mark mark, const struct node *n,
			const char *command, ...) PRINTF(4, 5);
/* change and stage are words of keys/ring.h. */
void begun_add_ring(struct begun_list *l, const struct run *r, const char *change,
		    const char *stage);
/* Returns the command that a record of a restart continues, or "" if it has expired. Borrowed. */
const char *begun_restart_command(const json_t *record);

/* ---- begun.c ---- */

const char *begun_name(enum begun_mark mark); /* "node-settings", stable for scripts */
/* Returns the first one, or NULL. */
const struct begun *begun_find(const struct begun_list *l, enum begun_mark mark);
/* Returns true if work has left the node's files between two states. except can be BEGUN_MARKS. */
bool begun_is_busy(const struct node *n, enum begun_mark except);
/* Returns the calls of find_mark for maintenance.sh. The caller frees them. */
char *begun_render_marks(void);
/* Refuses work that a mark does not allow, and names the command to run first. Needs no API. */
int begun_admit(const struct run *r, enum work wanted, struct err *err) MUST_CHECK;
/* Like cluster_open(), for work that must be admitted. */
int begun_open(struct run *r, enum work wanted, struct err *err) MUST_CHECK;
/* Sets the node's mark BEGUN_UNTESTED, with a word of facts.untested. "" removes it. */
int begun_set_untested(struct node *n, const char *since, struct err *err) MUST_CHECK;
/* Returns "NODE: WHAT; finish it with 'hactl COMMAND'". The caller frees it. */
char *begun_line(const struct begun *b);
/* Adds a risk for each mark that no problem has reported yet. */
void begun_report(const struct begun_list *l);

#endif
