/* Copies the operator's own files, such as an audit policy, to the control-plane nodes. */
#include <string.h>

#include "kit/tree.h"
#include "steps/security.h"
#include "steps/steps.h"

#define KEEP_MS 30000

enum state { SAME, MISSING, DIFFERENT };

static int compare(struct node *n, const struct tree *want, enum state is[TREE_FILES],
		   struct err *err)
{
	struct buf data[TREE_FILES] = { 0 };
	bool found[TREE_FILES];
	int rc = want->paths.n ? remote_get(n->remote, (const char *const *)want->paths.v,
					    want->paths.n, data, found, TREE_FILE_MAX, err) :
				 0;

	for (size_t i = 0; i < want->paths.n; i++) {
		const struct buf *new = &want->data[i];
		bool same = rc == 0 && found[i] && data[i].len == new->len &&
			    !memcmp(buf_str(&data[i]), buf_str(new), new->len);

		is[i] = same ? SAME : rc == 0 && found[i] ? DIFFERENT : MISSING;
		buf_wipe(&data[i]);
	}
	return rc;
}

/* A file of a running control plane may be newer than the operator's, for example with new keys. */
static int check_files(struct node *n, struct err *err)
{
	auto_tree struct tree want = { .paths = STRS_INIT };
	enum state is[TREE_FILES];
	int same = 1;

	if (tree_read(n->run->inv->kubeadm.files, &want, err) < 0 || compare(n, &want, is, err) < 0)
		return -1;
	for (size_t i = 0; i < want.paths.n; i++) {
		if (is[i] == DIFFERENT && cluster_has(n) && !n->run->opt.replaces_files)
			return err_set(err, ERR_FAILED,
				       "'%s' differs from the one in kubeadm.files; copy it there "
				       "or, to replace it on the node, use --reconfigure or "
				       "--overwrite-files",
				       want.paths.v[i]);
		if (is[i] != SAME)
			run_todo(n, "would write %s", want.paths.v[i]);
		same &= is[i] == SAME;
	}
	return same;
}

/* Runs a command of the shell for each file $f that is replaced. $mask has the permissions that it
 * may get. */
static int each_replaced(struct node *n, const struct tree *new, const enum state is[TREE_FILES],
			 const char *command, struct err *err)
{
	auto_buf struct buf script = BUF_INIT;

	buf_printf(&script, "each() { mask=$1 f=$2 old=$2.before-hactl; %s || exit; }", command);
	for (size_t i = 0; i < new->paths.n; i++)
		if (is[i] == DIFFERENT) {
			buf_printf(&script, "\neach %#o ", (unsigned)new->masks[i]);
			remote_quote(&script, new->paths.v[i]);
		}
	return remote_check(n->remote,
			    &(struct remote_cmd){ .script = buf_str(&script),
						  .timeout_ms = KEEP_MS },
			    NULL, err);
}

#define KEEP_OLD "cp -p \"$f\" \"$old\""
#define KEEP_ACCESS \
	"chown --reference=\"$old\" \"$f\" && " \
	"chmod \"$(printf %o $((0$(stat -c %a \"$old\") & mask)))\" \"$f\""

static int apply_files(struct node *n, struct err *err)
{
	auto_tree struct tree t = { .paths = STRS_INIT };
	struct remote_file files[TREE_FILES];
	enum state is[TREE_FILES];
	size_t count = 0;

	if (tree_read(n->run->inv->kubeadm.files, &t, err) < 0 || compare(n, &t, is, err) < 0 ||
	    each_replaced(n, &t, is, KEEP_OLD, err) < 0)
		return -1;
	for (size_t i = 0; i < t.paths.n; i++)
		if (is[i] != SAME)
			files[count++] = (struct remote_file){ t.paths.v[i], buf_str(&t.data[i]),
							       t.data[i].len, t.modes[i] };
	if (remote_put(n->remote, files, count, NULL, err) < 0 ||
	    each_replaced(n, &t, is, KEEP_ACCESS, err) < 0)
		return -1;
	if (cluster_has(n))
		run_note(n, "has new files; run 'hactl restart %s' to use them", n->name);
	return 0;
}

STEP(copy_files, .name = "files", .doing = "copying files", .action = "copy files",
     .done = "copied the files of kubeadm.files", .check = check_files, .apply = apply_files);

static bool gets_files(const struct node *n)
{
	return n->inv->control_plane && n->target && n->remote &&
	       !(n->run->opt.reconfigures && cluster_has(n));
}

int steps_files(struct run *r, struct err *err)
{
	if (r->inv->kubeadm.files && run_each(r, gets_files, 0, copy_files, err) < 0)
		return -1;
	return steps_own_files(r, err);
}
