/* Copies the operator's own files, such as an audit policy, to the control-plane nodes. */
#define _GNU_SOURCE
#include <errno.h>
#include <fts.h>
#include <string.h>
#include <sys/stat.h>

#include "base/file.h"
#include "steps/files.h"
#include "steps/security.h"
#include "steps/steps.h"

#define MAX_SIZE (1 << 20)
#define KEEP_MS 30000

void steps_release_tree(struct steps_tree *t)
{
	for (size_t i = 0; i < t->paths.n; i++)
		buf_wipe(&t->data[i]);
	strs_release(&t->paths);
}

/* A directory is visited before and after its files. */
static int check_entry(const struct steps_tree *t, FTSENT *e, struct err *err)
{
	if (e->fts_info == FTS_DNR || e->fts_info == FTS_ERR || e->fts_info == FTS_NS) {
		errno = e->fts_errno;
		return err_errno(err, "%s", e->fts_path);
	}
	if (e->fts_info == FTS_SLNONE)
		return err_set(err, ERR_CONFIG,
			       "kubeadm.files: the link '%s' leads nowhere; correct or remove it",
			       e->fts_path);
	if (e->fts_info == FTS_F && e->fts_level == 1)
		return err_set(err, ERR_CONFIG,
			       "kubeadm.files: '%s' would become /%s; move it to a directory such "
			       "as etc/kubernetes, or remove it",
			       e->fts_path, e->fts_name);
	if (e->fts_info == FTS_D)
		e->fts_number = t->seen;
	if (e->fts_info == FTS_DP && e->fts_level && e->fts_number == t->seen)
		return err_set(err, ERR_CONFIG,
			       "kubeadm.files: '%s' is empty, and only files are copied; remove "
			       "it, and give its volume 'pathType: DirectoryOrCreate'",
			       e->fts_path);
	return 0;
}

static int add_file(struct steps_tree *t, const char *dir, FTSENT *e, struct err *err)
{
	size_t n = t->paths.n;

	if (check_entry(t, e, err) < 0)
		return -1;
	t->seen += e->fts_info == FTS_F;
	if (e->fts_info != FTS_F || !strcmp(e->fts_name, PLANE_SECRETS_FILE))
		return 0; /* a copy of hactl's keys is outdated after a rotation */
	if (n == STEPS_USERS_FILES)
		return err_set(err, ERR_CONFIG, "kubeadm.files: '%s' has more than %d files", dir,
			       STEPS_USERS_FILES);
	strs_add(&t->paths, e->fts_path + strlen(dir));
	t->modes[n] = e->fts_statp->st_mode & S_IXUSR ? 0700 : 0600;
	t->masks[n] = S_IRWXU | (e->fts_statp->st_mode & S_IRGRP ? S_IRWXG : 0) |
		      (e->fts_statp->st_mode & S_IROTH ? S_IRWXO : 0);
	return file_read(e->fts_path, MAX_SIZE, &t->data[n], err);
}

/* Follows symbolic links. */
int steps_read_tree(const char *path, struct steps_tree *t, struct err *err)
{
	auto_free char *dir = MUST(strdup(path));
	char *roots[] = { dir, NULL };
	FTSENT *e;
	FTS *fts;
	int rc = 0;

	while (strlen(dir) > 1 && dir[strlen(dir) - 1] == '/')
		dir[strlen(dir) - 1] = '\0';
	fts = fts_open(roots, FTS_LOGICAL | FTS_NOCHDIR, NULL);
	if (!fts)
		return err_errno(err, "%s", dir);
	while (rc == 0 && (e = fts_read(fts)))
		if (!strcmp(e->fts_name, ".git") || (e->fts_level == 1 && *e->fts_name == '.'))
			fts_set(fts, e, FTS_SKIP);
		else
			rc = add_file(t, dir, e, err);
	fts_close(fts);
	return rc;
}

void steps_add_file(struct steps_tree *t, const char *path, const char *text)
{
	size_t n = t->paths.n;

	if (strs_has(&t->paths, path))
		return;
	strs_add(&t->paths, path);
	buf_puts(&t->data[n], text);
	t->modes[n] = t->masks[n] = 0600;
}

enum state { SAME, MISSING, DIFFERENT };

static int compare(struct node *n, const struct steps_tree *want, enum state is[STEPS_FILES_MAX],
		   struct err *err)
{
	struct buf data[STEPS_FILES_MAX] = { 0 };
	bool found[STEPS_FILES_MAX];
	int rc = want->paths.n ? remote_get(n->remote, (const char *const *)want->paths.v,
					    want->paths.n, data, found, MAX_SIZE, err) :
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
	auto_tree struct steps_tree want = { .paths = STRS_INIT };
	enum state is[STEPS_FILES_MAX];
	int same = 1;

	if (steps_read_tree(n->run->inv->kubeadm.files, &want, err) < 0 ||
	    compare(n, &want, is, err) < 0)
		return -1;
	for (size_t i = 0; i < want.paths.n; i++) {
		if (is[i] == DIFFERENT && cluster_has(n) && !n->run->opt.replaces_files)
			return err_set(
				err, ERR_FAILED,
				"'%s' differs from the one in kubeadm.files; copy it there "
				"or, to replace it on the node, use --reconfigure or --force",
				want.paths.v[i]);
		if (is[i] != SAME)
			run_todo(n, "would write %s", want.paths.v[i]);
		same &= is[i] == SAME;
	}
	return same;
}

/* Runs a command of the shell for each file $f that is replaced. $mask has the permissions that it
 * may get. */
static int each_replaced(struct node *n, const struct steps_tree *new,
			 const enum state is[STEPS_FILES_MAX], const char *command, struct err *err)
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
	auto_tree struct steps_tree t = { .paths = STRS_INIT };
	struct remote_file files[STEPS_FILES_MAX];
	enum state is[STEPS_FILES_MAX];
	size_t count = 0;

	if (steps_read_tree(n->run->inv->kubeadm.files, &t, err) < 0 ||
	    compare(n, &t, is, err) < 0 || each_replaced(n, &t, is, KEEP_OLD, err) < 0)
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
