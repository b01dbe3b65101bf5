/*
 * hactl's own units of systemd that work while hactl does not run. Each follows from hactl.yaml
 * alone, and installing or removing it restarts nothing.
 */
#ifndef UNITS_UNITS_H
#define UNITS_UNITS_H

#include "cluster/cluster.h"

#define UNITS_FILES 6

struct units_files {
	const char *paths[UNITS_FILES];
	struct buf texts[UNITS_FILES];
	size_t n;
};
/* Returns the text of one more file, to be filled. */
struct buf *units_add_file(struct units_files *f, const char *path);
/* Appends a variable of the shell. */
void units_put(struct buf *out, const char *name, const char *value);

struct unit {
	/* templates/lib/units.sh has the paths of its files. */
	const char *name;
	const char *field;   /* of hactl.yaml */
	const char *started; /* what systemd starts at boot: "hactl-maintenance.timer" */
	bool (*is_wanted)(const struct node *n);
	int (*render)(const struct node *n, struct units_files *out, struct err *err);
	struct step install, remove; /* without functions */
};
extern const struct unit units_maintenance, units_shutdown;
extern const struct unit *const units_all[]; /* ends in NULL */

bool units_has(const struct node *n, const struct unit *u);
/* Returns how the node differs from hactl.yaml, such as "is not installed"; or NULL. */
const char *units_describe_lag(const struct node *n, const struct unit *u);
/* Installs, updates and removes them on the targets that have joined. */
int units_apply(struct run *r, struct err *err) MUST_CHECK;

#endif
