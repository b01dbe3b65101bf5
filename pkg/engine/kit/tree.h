/* Files for a node: hactl's own, or those below a directory that stands for its root. */
#ifndef KIT_TREE_H
#define KIT_TREE_H

#include <sys/types.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/strs.h"
#include "yaml/json.h"

#define TREE_FILE_MAX (1 << 20)
#define TREE_USERS_FILES 64
#define TREE_FILES (TREE_USERS_FILES + 6) /* with hactl's own */

struct tree {
	const char *field; /* of hactl.yaml, for messages; NULL means kubeadm.files */
	struct strs paths; /* on a node */
	long seen;         /* files, also those that were skipped */
	struct buf data[TREE_FILES];
	mode_t modes[TREE_FILES];     /* only for root: a file may be secret */
	mode_t masks[TREE_FILES];     /* the most that a replaced file may keep of its mode */
	const char *tops[TREE_FILES]; /* in a tree of several directories, where each is from;
					      or NULL */
};
#define auto_tree AUTO(tree_release)
int tree_read(const char *dir, struct tree *t, struct err *err) MUST_CHECK;
/* Returns the text of one more file, to be filled. */
struct buf *tree_add(struct tree *t, const char *path, mode_t mode);
/* Adds one of hactl's own, unless the user has one at that path. */
void tree_add_file(struct tree *t, const char *path, const char *text);
void tree_release(struct tree *t);

/* Returns them as base64, by their paths. The caller frees it. */
json_t *tree_encode(const struct tree *t);

#endif
