#include "kit/tree.h"

#include <assert.h>
#include <dirent.h>
#include <string.h>
#include <sys/stat.h>

#include "base/file.h"
#include "base/path.h"
#include "pki/pki.h"
#include "plane/settings.h"

void tree_release(struct tree *t)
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

static int add_entry(struct tree *t, struct entry *e, struct err *err);

static int add_file(struct tree *t, const struct entry *e, struct err *err)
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
	if (n == TREE_USERS_FILES)
		return err_set(err, ERR_CONFIG, "%s: '%s' has more than %d files",
			       t->field ?: "kubeadm.files", e->top, TREE_USERS_FILES);
	strs_add(&t->paths, e->path + strlen(e->top));
	t->modes[n] = e->st.st_mode & S_IXUSR ? 0700 : 0600;
	t->masks[n] = S_IRWXU | (e->st.st_mode & S_IRGRP ? S_IRWXG : 0) |
		      (e->st.st_mode & S_IROTH ? S_IRWXO : 0);
	return file_read(e->path, TREE_FILE_MAX, &t->data[n], err);
}

static bool is_skipped(const struct entry *dir, const char *name)
{
	if (!dir->parent)
		return *name == '.';
	return !strcmp(name, ".") || !strcmp(name, "..") || !strcmp(name, ".git");
}

static int add_directory(struct tree *t, const struct entry *e, struct err *err)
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

static int add_entry(struct tree *t, struct entry *e, struct err *err)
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
int tree_read(const char *path, struct tree *t, struct err *err)
{
	auto_free char *dir = MUST(strdup(path));
	struct entry top = { .top = dir, .path = dir };

	while (strlen(dir) > 1 && dir[strlen(dir) - 1] == '/')
		dir[strlen(dir) - 1] = '\0';
	return add_entry(t, &top, err);
}

struct buf *tree_add(struct tree *t, const char *path, mode_t mode)
{
	size_t n = t->paths.n;

	assert(n < TREE_FILES);
	strs_add(&t->paths, path);
	t->modes[n] = t->masks[n] = mode;
	return &t->data[n];
}

void tree_add_file(struct tree *t, const char *path, const char *text)
{
	if (!strs_has(&t->paths, path))
		buf_puts(tree_add(t, path, 0600), text);
}

json_t *tree_encode(const struct tree *t)
{
	json_t *files = json_object();

	for (size_t i = 0; i < t->paths.n; i++) {
		auto_wipe struct buf text = BUF_INIT;

		pki_base64_encode(buf_str(&t->data[i]), t->data[i].len, &text);
		json_object_set_new_nocheck(files, t->paths.v[i], json_string(buf_str(&text)));
	}
	return files;
}
