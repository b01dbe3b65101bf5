/* A set of hactl's own files on a node. pkg/recipes/steps/units.c has the table of all. */
#ifndef CLUSTER_UNIT_H
#define CLUSTER_UNIT_H

#include "cluster/cluster.h"
#include "kit/tree.h"

struct unit {
	const char *paths;     /* patterns of the shell for all its files, separated by spaces */
	const char *elsewhere; /* one for files in a directory that the user chooses; or NULL */
	/* If their module compares and removes them in its own way, the function of node-reset.sh
	 * that takes the paths. */
	const char *removal;
	bool goes_last; /* a reset removes it after kubeadm's part */

	/* With these, apply keeps it as hactl.yaml asks, and diff and status compare it. Installing
	 * or removing it must restart nothing. */
	const char *field;
	bool (*is_wanted)(const struct node *n);
	int (*render)(const struct node *n, struct tree *out, struct err *err);
	struct step install, remove; /* without functions */
	const char *started;         /* what systemd starts at boot; or NULL */
	const char *name; /* with started: of its directories in /var/lib/hactl and /run */
};

/* Appends a variable of the shell. */
void unit_put(struct buf *out, const char *name, const char *value);

/* These judge by the node's facts. */
bool unit_is_on(const struct node *n, const struct unit *u);
bool unit_has_file(const struct node *n, const struct tree *t, size_t i);
bool unit_has_only(const struct node *n, const struct unit *u, const struct tree *t);
/* Returns how the node differs from hactl.yaml, such as "hactl-shutdown.service is not installed";
 * or NULL. The caller frees it. */
char *unit_describe_lag(const struct node *n, const struct unit *u);

/* Writes these files, deletes the unit's others, and starts it. */
int unit_write(struct node *n, const struct unit *u, const struct tree *t, struct err *err)
	MUST_CHECK;
/* Runs the step that installs, updates or removes it. */
int unit_apply(struct node *n, const struct unit *u, struct err *err) MUST_CHECK;
/* Appends the command that removes it. It needs lib/units.sh and node-reset.sh. */
void unit_add_removal(const struct unit *u, struct buf *out);
int unit_remove(struct node *n, const struct unit *u, struct err *err) MUST_CHECK;

#endif
