/* Copies the operator's own files, such as an audit policy, to the control-plane nodes. */
#define _GNU_SOURCE
#include <dirent.h>
#include <errno.h>
#include <string.h>
#include <sys/stat.h>

#include "base/file.h"
#include "steps/files.h"
#include "base/path.h"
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

struct entry {
	const struct entry *parent; /* NULL for the top */
	const char *top, *path;
	struct stat st;
};

static int add_entry(struct steps_tree *t, struct entry *e, struct err *err);

static int add_file(struct steps_tree *t, const struct entry *e, struct err *err)
{
	size_t n = t->paths.n;

	if (e->parent && !e->parent->parent)
		return err_set(err, ERR_CONFIG,
			       "%s: '%s' would become /%s; move it to a directory such "
			       "as etc/kubernetes, or remove it",
			       t->field ?: "kubeadm.files", e->path, path_name(e->path));
	t->seen++;
	if (plane_matches(path_name(e->path), "@(" PLANE_SECRETS_FILE "|" PLANE_CHOICES_FILE
					      "|" PLANE_PROTECT_FILE ")"))
		return 0; /* hactl changes these on the nodes, so a copy is soon outdated */
	if (n == STEPS_USERS_FILES)
		return err_set(err, ERR_CONFIG, "%s: '%s' has more than %d files",
			       t->field ?: "kubeadm.files", e->top, STEPS_USERS_FILES);
	strs_add(&t->paths, e->path + strlen(e->top));
	t->modes[n] = e->st.st_mode & S_IXUSR ? 0700 : 0600;
	t->masks[n] = S_IRWXU | (e->st.st_mode & S_IRGRP ? S_IRWXG : 0) |
		      (e->st.st_mode & S_IROTH ? S_IRWXO : 0);
	return file_read(e->path, MAX_SIZE, &t->data[n], err);
}

static bool is_skipped(const struct entry *dir, const char *name)
{
	if (!dir->parent)
		return *name == '.';
	return !strcmp(name, ".") || !strcmp(name, "..") || !strcmp(name, ".git");
}

static int add_directory(struct steps_tree *t, const struct entry *e, struct err *err)
{
	DIR *dir = opendir(e->path);
	long before = t->seen;
	bool is_empty = true;
	int rc = 0;

	if (!dir)
		return err_errno(err, "%s", e->path);
	for (const struct dirent *d; rc == 0 && (d = readdir(dir));) {
		auto_free char *path = buf_text("%s/%s", e->path, d->d_name);
		struct entry child = { .parent = e, .top = e->top, .path = path };

		if (is_skipped(e, d->d_name))
			continue;
		is_empty = false;
		rc = add_entry(t, &child, err);
	}
	closedir(dir);
	if (rc == 0 && e->parent && t->seen == before && !is_empty)
		return err_set(err, ERR_CONFIG,
			       "%s: '%s' has no regular file, and only those are copied; remove it",
			       t->field ?: "kubeadm.files", e->path);
	if (rc == 0 && e->parent && t->seen == before)
		return err_set(err, ERR_CONFIG,
			       "%s: '%s' is empty, and only files are copied; remove "
			       "it, and give its volume 'pathType: DirectoryOrCreate'",
			       t->field ?: "kubeadm.files", e->path);
	return rc;
}

static bool is_cycle(const struct entry *e)
{
	for (const struct entry *up = e->parent; up; up = up->parent)
		if (up->st.st_dev == e->st.st_dev && up->st.st_ino == e->st.st_ino)
			return true;
	return false;
}

static int add_entry(struct steps_tree *t, struct entry *e, struct err *err)
{
	if (lstat(e->path, &e->st) < 0)
		return err_errno(err, "%s", e->path);
	if (stat(e->path, &e->st) < 0)
		return err_set(err, ERR_CONFIG,
			       "%s: the link '%s' leads nowhere; correct or remove it",
			       t->field ?: "kubeadm.files", e->path);
	if (S_ISREG(e->st.st_mode))
		return add_file(t, e, err);
	if (S_ISDIR(e->st.st_mode) && !is_cycle(e))
		return add_directory(t, e, err);
	return 0;
}

/* Follows symbolic links. */
int steps_read_tree(const char *path, struct steps_tree *t, struct err *err)
{
	auto_free char *dir = MUST(strdup(path));
	struct entry top = { .top = dir, .path = dir };

	while (strlen(dir) > 1 && dir[strlen(dir) - 1] == '/')
		dir[strlen(dir) - 1] = '\0';
	return add_entry(t, &top, err);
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
