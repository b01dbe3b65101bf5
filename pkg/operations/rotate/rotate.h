/* Replaces or extends the CAs and the key for tokens of a running cluster. */
#ifndef ROTATE_ROTATE_H
#define ROTATE_ROTATE_H

#include "cluster/cluster.h"
#include "yaml/json.h"

enum rotate_kind { ROTATE_CA, ROTATE_TOKENS, ROTATE_ALL, ROTATE_EXTEND, ROTATE_KINDS };
extern const char *const rotate_commands[ROTATE_KINDS]; /* "keys rotate ca" */

enum rotate_stage { ROTATE_NONE, ROTATE_TRUST, ROTATE_SIGN, ROTATE_DROP, ROTATE_STAGES };
extern const char *const rotate_stages[ROTATE_STAGES];

struct rotate_wish {
	enum rotate_kind kind;
	enum rotate_stage pause_after;
	bool undoes;
	bool is_urgent; /* the key for tokens goes, also if programs still use it */
	/* Updates the user's kubeconfig after each stage. cas has the old and the new ca.crt.
	 * May be NULL. */
	int (*follow)(struct run *r, const struct buf *cas, struct err *err);
};

/* Connects to all nodes, and begins a rotation or continues it. Returns 1 if it paused. */
int rotate_keys(struct run *r, const struct rotate_wish *wish, struct err *err);

/* Returns a CA that is not valid yet anywhere in the control plane, or NULL. */
const struct facts_cert *rotate_find_early_ca(const struct run *r);
/* Fails if there is one. Gives the control plane's CAs to each target whose copies are not valid
 * yet, and signs its other certificates again. */
int rotate_catch_up(struct run *r, struct err *err);

/* Adds a rotation's stage, and what depends on earlier keys, to the result of keys_list(). */
int rotate_describe(struct run *r, json_t *list, struct err *err) MUST_CHECK;

#endif
