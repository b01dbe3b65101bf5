#include "snapshot/backup.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>

#include "base/clock.h"
#include "base/path.h"
#include "base/pattern.h"

/* ---- names ---- */

static bool is_directory(const char *path)
{
	struct stat st;

	return stat(path, &st) == 0 && S_ISDIR(st.st_mode);
}

static bool exists(const char *path)
{
	return lstat(path, &(struct stat){ 0 }) == 0;
}

/* An empty file, such as one from mktemp, is no backup. */
static bool has_content(const char *path)
{
	struct stat st;

	return stat(path, &st) == 0 && st.st_size > 0;
}

/* Returns the name of a snapshot's keys in dir, or beside it if that is NULL. The caller frees it.
 */
static char *name_keys(const char *path, const char *dir)
{
	return dir ? buf_text("%s/%s" SNAPSHOT_PKI_SUFFIX, dir, path_name(path)) :
		     buf_text("%s" SNAPSHOT_PKI_SUFFIX, path);
}

static bool is_taken(const char *path, const char *keys_dir)
{
	auto_free char *beside = name_keys(path, NULL), *apart = name_keys(path, keys_dir);

	return exists(path) || exists(beside) || exists(apart);
}

/* The time precedes the ID, so that a cluster's files are in order whatever their ID is. */
static char *name_new(const struct snapshot_wish *w, const char *cluster, uint32_t id)
{
	char stamp[CLOCK_TEXT];

	for (time_t now = time(NULL);; now++) {
		auto_free char *path = buf_text("%s/%s-%s-%08" PRIx32 ".db", w->path, cluster,
						clock_stamp(now, stamp), id);

		if (!is_taken(path, w->keys_dir))
			return TAKE(path);
	}
}

static char *name_earlier(const char *path, const char *keys_dir)
{
	for (int i = 0;; i++) {
		auto_free char *other = i ? buf_text("%s.bak.%d", path, i) :
					    buf_text("%s.bak", path);

		if (!is_taken(other, keys_dir))
			return TAKE(other);
	}
}

int snapshot_check_wish(const struct snapshot_wish *w, struct err *err)
{
	if (w->keep && !is_directory(w->path))
		return err_set(err, ERR_USAGE,
			       "--keep needs a directory, not '%s'; create it first", w->path);
	if (w->keys_dir && w->omits_keys)
		return err_set(err, ERR_USAGE, "use either --pki-dir or --no-pki");
	if (w->keys_dir && !is_directory(w->keys_dir))
		return err_set(err, ERR_USAGE,
			       "--pki-dir needs a directory, not '%s'; create it first",
			       w->keys_dir);
	return 0;
}

/* ---- the earlier pair ---- */

#define MAX_KEYS (80 << 20)

/* Keys without data may belong to a file that the user has compressed, so they are kept, too,
 * unless the new ones are the same. */
static int copy_keys(const char *path, const char *other, const char *dir, const struct buf *new,
		     struct err *err)
{
	auto_free char *from = name_keys(path, dir), *to = name_keys(other, dir);
	auto_wipe struct buf tar = BUF_INIT;

	if (!has_content(from))
		return 0;
	if (file_read(from, MAX_KEYS, &tar, err) < 0)
		return -1;
	if (!has_content(path) && tar.len == new->len && !memcmp(tar.data, new->data, tar.len))
		return 0;
	return file_write(to, tar.data, tar.len, 0600, err);
}

static int delete_file(const char *path, struct err *err)
{
	return unlink(path) < 0 && errno != ENOENT ? err_errno(err, "%s", path) : 0;
}

static int delete_keys(const char *path, const char *dir, struct err *err)
{
	auto_free char *beside = name_keys(path, NULL), *apart = name_keys(path, dir);

	return delete_file(beside, err) < 0 ? -1 : delete_file(apart, err);
}

/* The keys have both names while the data moves. */
static int set_aside(const char *keys_dir, const struct buf *new_keys, struct snapshot_backup *b,
		     struct err *err)
{
	auto_free char *other = name_earlier(b->path, keys_dir);

	if (copy_keys(b->path, other, NULL, new_keys, err) < 0 ||
	    (keys_dir && copy_keys(b->path, other, keys_dir, new_keys, err) < 0))
		return -1;
	if (has_content(b->path)) {
		if (rename(b->path, other) < 0)
			return err_errno(err, "%s", other);
		b->earlier = TAKE(other);
	}
	return delete_keys(b->path, keys_dir, err);
}

/* ---- the new pair ---- */

/* All is on the disk before a name changes. The data gets its name last, so it never lacks keys. */
static int put(struct snapshot *s, const struct snapshot_wish *w, struct snapshot_backup *b,
	       struct err *err)
{
	auto_file_new struct file_new keys = { 0 };

	free(s->data.path);
	s->data.path = strs_copy(b->path);
	if (fsync(s->data.fd) < 0)
		return err_errno(err, "%s", b->path);
	b->keys = w->omits_keys ? NULL : name_keys(b->path, w->keys_dir);
	if (b->keys && (file_begin(&keys, b->keys, err) < 0 ||
			file_add(&keys, s->keys.data, s->keys.len, err) < 0))
		return -1;
	if (set_aside(w->keys_dir, &s->keys, b, err) < 0)
		return err_wrap(err, "cannot keep the earlier snapshot");
	return b->keys && file_finish(&keys, err) < 0 ? -1 : file_finish(&s->data, err);
}

/* The new one stays, also if the clock was set back. */
static int prune(const struct snapshot_wish *w, const char *pattern, const char *new,
		 struct err *err)
{
	struct dirent **list;
	int found = scandir(w->path, &list, NULL, alphasort), left = w->keep - 1, rc = 0;

	if (found < 0)
		return err_errno(err, "%s", w->path);
	for (int i = found - 1; i >= 0; i--) {
		auto_free char *path = buf_text("%s/%s", w->path, list[i]->d_name);

		if (pattern_matches(pattern, list[i]->d_name, 0) && strcmp(path, new) != 0 &&
		    left-- <= 0 &&
		    (delete_keys(path, w->keys_dir, err) < 0 || delete_file(path, err) < 0))
			rc = -1;
		free(list[i]);
	}
	free(list);
	return rc;
}

int snapshot_back_up(struct node *n, const struct snapshot_wish *w, struct snapshot_backup *out,
		     struct err *err)
{
	const char *cluster = run_owner(n->run)->inv->name;
	bool generates = is_directory(w->path);
	auto_free char *first = generates ? buf_text("%s/new.db", w->path) : strs_copy(w->path),
		       *dir = file_dir(first);
	auto_snapshot struct snapshot s = { .size = 0 };

	if (snapshot_take(n, first, !w->omits_keys, &s, err) < 0)
		return -1;
	uint32_t id = generates ? snapshot_cluster_id(&s) : 0;
	auto_free char *pattern = buf_text("%s-????????T??????Z-%08" PRIx32 ".db", cluster, id);
	auto_close int lock = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (lock >= 0)
		flock(lock, LOCK_EX); /* two runs could mix their pairs */
	out->path = generates ? name_new(w, cluster, id) : strs_copy(w->path);
	out->size = s.size;
	if (put(&s, w, out, err) < 0)
		return -1;
	if (s.lack.msg)
		return err_set(
			err, ERR_FAILED,
			"saved %s, but not all keys: %s; check 'hactl status', or use --no-pki",
			out->path, s.lack.msg);
	if (w->keep && prune(w, pattern, out->path, err) < 0)
		return err_wrap(err, "saved %s, but cannot delete an old snapshot", out->path);
	return 0;
}

void snapshot_backup_release(struct snapshot_backup *b)
{
	free(b->path);
	free(b->keys);
	free(b->earlier);
}
