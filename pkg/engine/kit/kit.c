/* The files of a kit. */
#include "kit/kit.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "pki/pki.h"
#include "run/send.h"

#define PATH_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._+~^%-"
#define NAME_MAX_LEN 180 /* leaves room for the suffix of a file that arrives */

struct kit *kit_new(const char *dir)
{
	struct kit *k = MUST(calloc(1, sizeof(*k)));

	k->dir = strs_copy(dir);
	return k;
}

void kit_free(struct kit *k)
{
	if (!k)
		return;
	for (size_t i = 0; i < k->n; i++) {
		free(k->v[i].name);
		free(k->v[i].path);
	}
	free(k->v);
	free(k->dir);
	free(k->kubernetes);
	free(k->system);
	free(k->arch);
	free(k->image_settings);
	free(k);
}

static size_t name_length(const char *name)
{
	size_t len = strspn(name, PATH_CHARACTERS);

	return *name == '.' || *name == '-' || len > NAME_MAX_LEN ? 0 : len;
}

/* Every path is DIRECTORY/FILE. */
bool kit_is_path(const char *path)
{
	size_t dir = name_length(path),
	       file = dir && path[dir] == '/' ? name_length(path + dir + 1) : 0;

	return file && !path[dir + 1 + file];
}

static int open_inside(const char *top, const char *path, int flags)
{
	const char *file = strchr(path, '/') + 1;
	auto_free char *parent = buf_text("%s/%.*s", top, (int)(file - 1 - path), path);
	auto_close int dir = open(parent, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);

	return dir < 0 ? -1 : openat(dir, file, flags | O_NOFOLLOW);
}

int kit_open_file(const struct kit *k, const char *path, struct err *err)
{
	const int flags = O_RDONLY | O_CLOEXEC | O_NONBLOCK; /* it may be a pipe */
	auto_free char *whole = buf_text("%s/%s", k->dir, path);
	struct stat st;
	int fd;

	if (!k->is_loose && !kit_is_path(path))
		return err_set(err, ERR_USAGE, "'%s' is not a name for a file in %s", path, k->dir);
	fd = k->is_loose ? open(whole, flags) : open_inside(k->dir, path, flags);
	if (fd < 0)
		return err_errno(err, "%s", whole);
	if (fstat(fd, &st) == 0 && S_ISREG(st.st_mode) && st.st_size)
		return fd;
	close(fd);
	return err_set(err, ERR_USAGE, "%s is %s", whole,
		       S_ISREG(st.st_mode) ? "empty" : "not a file");
}

static int read_sum(const struct kit *k, const char *path, char sum[65], struct err *err)
{
	auto_close int fd = kit_open_file(k, path, err);

	return fd < 0 ? -1 : pki_sha256_file_hex(fd, lseek(fd, 0, SEEK_END), sum, err);
}

int kit_add(struct kit *k, enum kit_kind kind, const char *name, const char *path,
	    const char *sha256, struct err *err)
{
	auto_close int fd = kit_open_file(k, path, err);
	struct kit_file f = { .kind = kind };
	struct stat st;

	if (fd < 0)
		return -1;
	if (fstat(fd, &st) < 0)
		return err_errno(err, "%s", path);
	if (sha256)
		snprintf(f.sha256, sizeof(f.sha256), "%s", sha256);
	else if (!k->is_loose && read_sum(k, path, f.sha256, err) < 0)
		return -1;
	f.name = strs_copy(name);
	f.path = strs_copy(path);
	f.size = st.st_size;
	f.mtime = st.st_mtime;
	k->v = MUST(reallocarray(k->v, k->n + 1, sizeof(*k->v)));
	k->v[k->n++] = f;
	return 0;
}

struct kit_file *kit_find(const struct kit *k, enum kit_kind kind, const char *name)
{
	for (size_t i = 0; i < k->n; i++)
		if (k->v[i].kind == kind && (!name || !strcmp(k->v[i].name, name)))
			return &k->v[i];
	return NULL;
}

bool kit_has_file(const struct kit *k, const char *path, const char *sha256)
{
	auto_err struct err ignored = ERR_INIT;
	char sum[65];

	return read_sum(k, path, sum, &ignored) == 0 && !strcmp(sum, sha256);
}

int kit_check(struct kit *k, struct err *err)
{
	for (size_t i = 0; !k->is_checked && i < k->n; i++)
		if (!kit_has_file(k, k->v[i].path, k->v[i].sha256))
			return err_set(err, ERR_USAGE,
				       "%s/%s has changed since it was downloaded; copy the "
				       "directory again, or run 'hactl download' on it",
				       k->dir, k->v[i].path);
	k->is_checked = true;
	return 0;
}

int kit_size_mb(const struct kit *k, enum kit_kind kind)
{
	int64_t size = 0;

	for (size_t i = 0; k && i < k->n; i++)
		size += k->v[i].kind == kind ? k->v[i].size : 0;
	return (int)(size >> 20);
}

int kit_lacks(const struct kit *k, const char *what, struct err *err)
{
	return err_set(err, ERR_USAGE,
		       "%s lacks %s; run 'hactl download' on it with this hactl.yaml", k->dir,
		       what);
}

/* The first node that needs a loose file reads it for all. */
static int complete_sum(const struct kit *k, struct kit_file *f, struct err *err)
{
	static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
	int rc;

	pthread_mutex_lock(&lock);
	rc = *f->sha256 ? 0 : read_sum(k, f->path, f->sha256, err);
	pthread_mutex_unlock(&lock);
	return rc;
}

int kit_send(struct node *n, const char *step, const struct kit *k, struct kit_file *f,
	     const char *path, struct err *err)
{
	auto_close int fd = kit_open_file(k, f->path, err);
	const struct node_source source = { f->name, fd, f->size, f->sha256 };

	return fd < 0 || complete_sum(k, f, err) < 0 ? -1 : node_send(n, step, &source, path, err);
}
