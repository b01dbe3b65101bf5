/* The files below kubeadm.files, which stands for the nodes' root directory. */
#ifndef STEPS_FILES_H
#define STEPS_FILES_H

#include <sys/types.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/strs.h"
#include "yaml/json.h"

#define STEPS_USERS_FILES 64
#define STEPS_FILES_MAX (STEPS_USERS_FILES + 6) /* with hactl's own */

struct steps_tree {
	const char *field; /* of hactl.yaml, for messages; NULL means kubeadm.files */
	struct strs paths; /* on a node */
	long seen;         /* files, also those that were skipped */
	struct buf data[STEPS_FILES_MAX];
	mode_t modes[STEPS_FILES_MAX];     /* only for root: a file may be secret */
	mode_t masks[STEPS_FILES_MAX];     /* the most that a replaced file may keep of its mode */
	const char *tops[STEPS_FILES_MAX]; /* in a tree of several directories, where each is from;
					      or NULL */
};
#define auto_tree AUTO(steps_release_tree)
int steps_read_tree(const char *dir, struct steps_tree *t, struct err *err) MUST_CHECK;
/* Adds one of hactl's own, unless the user has one at that path. */
void steps_add_file(struct steps_tree *t, const char *path, const char *text);
void steps_release_tree(struct steps_tree *t);

/* Returns them as base64, by their paths. The caller frees it. */
json_t *steps_encode_tree(const struct steps_tree *t);

#endif
