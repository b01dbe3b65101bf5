#include "base/file.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

static int open_for_reading(const char *path)
{
	return strcmp(path, "-") ? open(path, O_RDONLY | O_CLOEXEC) : fcntl(0, F_DUPFD_CLOEXEC, 3);
}

/* Reserves the size of a regular file at once, because a growing buffer leaves copies behind. */
static int reserve_size(int fd, const char *path, size_t max, struct buf *b, struct err *err)
{
	struct stat st;

	if (fstat(fd, &st) < 0)
		return err_errno(err, "%s", path);
	if (S_ISDIR(st.st_mode))
		return err_set(err, ERR_FAILED, "%s: is a directory", path);
	if (S_ISREG(st.st_mode) && (unsigned long long)st.st_size > max)
		return err_set(err, ERR_FAILED, "%s: larger than %zu bytes", path, max);
	buf_reserve(b, b->len + (S_ISREG(st.st_mode) ? (size_t)st.st_size + 1 : 4096));
	return 0;
}

int file_read(const char *path, size_t max, struct buf *b, struct err *err)
{
	const char *name = strcmp(path, "-") ? path : "standard input";
	auto_close int fd = open_for_reading(path);
	size_t start = b->len;
	char chunk[4096];
	ssize_t n;

	if (fd < 0)
		return err_errno(err, "%s", name);
	if (reserve_size(fd, name, max, b, err) < 0)
		return -1;
	while ((n = read(fd, chunk, sizeof(chunk))) != 0) {
		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0)
			return err_errno(err, "%s", name);
		if (b->len - start + (size_t)n > max)
			return err_set(err, ERR_FAILED, "%s: larger than %zu bytes", name, max);
		buf_add(b, chunk, (size_t)n);
	}
	explicit_bzero(chunk, sizeof(chunk));
	return 0;
}

static int write_all(int fd, const char *data, size_t len)
{
	while (len) {
		ssize_t n = write(fd, data, len);

		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0)
			return -1;
		data += n;
		len -= (size_t)n;
	}
	return 0;
}

char *file_dir(const char *path)
{
	const char *slash = strrchr(path, '/');

	return MUST(slash ? strndup(path, (size_t)(slash - path) + (slash == path)) : strdup("."));
}

static int sync_dir_of(const char *path)
{
	auto_free char *dir = file_dir(path);
	auto_close int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	return fd < 0 ? -1 : fsync(fd);
}

/* Mode and owner of a new file. owner is NULL for the current user. */
struct looks {
	mode_t mode;
	const struct stat *owner;
	bool is_scratch;
};

/* Does not fail if the owner cannot be set, as only root can do that. Then group and others get no
 * access, because they may not have had any before. */
static int dress(int fd, const struct looks *looks)
{
	mode_t mode = looks->mode;

	if (looks->owner && fchown(fd, looks->owner->st_uid, looks->owner->st_gid) < 0)
		mode &= 0700;
	return fchmod(fd, mode);
}

/* Returns true for a device, a pipe, a socket or a directory: another file must not take its
 * place. */
static bool is_special(const char *path)
{
	struct stat st;

	return stat(path, &st) == 0 && !S_ISREG(st.st_mode);
}

/* Returns -1 if the file system has no such files, or if they could not get a name without /proc.
 */
static int open_nameless(const char *path)
{
	auto_free char *dir = file_dir(path);

	return access("/proc/self/fd", F_OK) < 0 ? -1 :
						   open(dir, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
}

/* A link replaces no file, so the name is a temporary one. */
static int give_name(struct file_new *f)
{
	auto_free char *self = buf_text("/proc/self/fd/%d", f->fd);

	for (int i = 0; !f->tmp; i++) {
		auto_free char *name = buf_text("%s.%06d", f->path, i);

		if (linkat(AT_FDCWD, self, AT_FDCWD, name, AT_SYMLINK_FOLLOW) == 0)
			f->tmp = TAKE(name);
		else if (errno != EEXIST)
			return -1;
	}
	return 0;
}

int file_begin(struct file_new *f, const char *path, struct err *err)
{
	if (is_special(path))
		return err_set(err, ERR_FAILED, "%s: is not a regular file; use another name",
			       path);
	*f = (struct file_new){ .path = MUST(strdup(path)), .fd = open_nameless(path) };
	if (f->fd >= 0)
		return 0;
	f->tmp = buf_text("%s.XXXXXX", path);
	f->fd = mkostemp(f->tmp, O_CLOEXEC);
	return f->fd < 0 ? err_errno(err, "%s", path) : 0;
}

int file_add(struct file_new *f, const void *data, size_t len, struct err *err)
{
	return write_all(f->fd, data, len) < 0 ? err_errno(err, "%s", f->path) : 0;
}

int file_finish(struct file_new *f, struct err *err)
{
	if ((!f->is_scratch && fsync(f->fd) < 0) || give_name(f) < 0 || rename(f->tmp, f->path) < 0)
		return err_errno(err, "%s", f->path);
	free(TAKE(f->tmp));
	return !f->is_scratch && sync_dir_of(f->path) < 0 ? err_errno(err, "%s", f->path) : 0;
}

void file_release(struct file_new *f)
{
	if (f->path && f->fd >= 0)
		close(f->fd);
	if (f->tmp && f->fd >= 0)
		unlink(f->tmp);
	free(f->tmp);
	free(f->path);
	*f = (struct file_new){ 0 };
}

static int write_renamed(const char *path, const struct looks *looks, const void *data, size_t len,
			 struct err *err)
{
	auto_file_new struct file_new f = { 0 };

	if (file_begin(&f, path, err) < 0 || file_add(&f, data, len, err) < 0)
		return -1;
	f.is_scratch = looks->is_scratch;
	return dress(f.fd, looks) < 0 ? err_errno(err, "%s", path) : file_finish(&f, err);
}

static int write_direct(const char *path, const void *data, size_t len, struct err *err)
{
	auto_close int fd = open(path, O_WRONLY | O_CLOEXEC | O_NOCTTY);

	return fd < 0 || write_all(fd, data, len) < 0 ? err_errno(err, "%s", path) : 0;
}

int file_write(const char *path, const void *data, size_t len, mode_t mode, struct err *err)
{
	if (is_special(path))
		return write_direct(path, data, len, err);
	return write_renamed(path, &(struct looks){ .mode = mode }, data, len, err);
}

int file_write_scratch(const char *path, const struct buf *text, struct err *err)
{
	if (is_special(path))
		return write_direct(path, buf_str(text), text->len, err);
	return write_renamed(path, &(struct looks){ .mode = 0600, .is_scratch = true },
			     buf_str(text), text->len, err);
}

int file_replace(const char *path, const char *like, const void *data, size_t len, struct err *err)
{
	auto_free char *real = NULL;
	struct stat st;
	struct looks looks = { .mode = 0600 };
	bool there = stat(path, &st) == 0;

	/* Do not use realpath() here: that of /dev/stdout may be "pipe:[4711]". */
	if (there && !S_ISREG(st.st_mode))
		return write_direct(path, data, len, err);
	if (there && !(real = realpath(path, NULL)))
		return err_errno(err, "%s", path);
	if (there || (like && stat(like, &st) == 0 && S_ISREG(st.st_mode)))
		looks = (struct looks){ .mode = st.st_mode & 07777, .owner = &st };
	if (!there && lstat(path, &(struct stat){ 0 }) == 0)
		return err_set(err, ERR_FAILED, "%s: symbolic link to a file that does not exist",
			       path);
	return write_renamed(real ? real : path, &looks, data, len, err);
}

#define COPY_MAX (64 << 20)

static int copy(const char *from, const char *to, struct err *err)
{
	auto_wipe struct buf text = BUF_INIT;

	if (file_read(from, COPY_MAX, &text, err) < 0)
		return -1;
	return file_replace(to, from, buf_str(&text), text.len, err);
}

int file_backup(const char *path, char **name, struct err *err)
{
	auto_free char *real = realpath(path, NULL);

	if (!real)
		return err_errno(err, "%s", path);
	for (int i = 0; i < 1000; i++) {
		auto_free char *other = i ? buf_text("%s.bak.%d", real, i) :
					    buf_text("%s.bak", real);
		int failure = link(real, other) == 0 ? 0 : errno;

		if (failure == EEXIST)
			continue;
		if (failure && copy(real, other, err) < 0)
			return err_wrap(err, "cannot back up");
		*name = TAKE(other);
		return 0;
	}
	return err_set(err, ERR_FAILED, "%s: too many backups", path);
}

int file_mkdirs(const char *path, mode_t mode, struct err *err)
{
	auto_free char *p = MUST(strdup(path));
	struct stat st;

	for (char *s = p + 1; *p; s++) {
		char c = *s;

		if (c && c != '/')
			continue;
		*s = '\0';
		if (mkdir(p, mode) < 0 &&
		    (errno != EEXIST || stat(p, &st) < 0 || !S_ISDIR(st.st_mode)))
			return err_errno(err, "%s", p);
		*s = c;
		if (!c)
			break;
	}
	return 0;
}

int file_make_room(const char *path, struct err *err)
{
	auto_free char *dir = MUST(strdup(path));
	char *slash = strrchr(dir, '/');

	if (!slash || slash == dir)
		return 0;
	*slash = '\0';
	return file_mkdirs(dir, 0700, err);
}

/* The caller frees it. */
static char *home(void)
{
	const char *dir = getenv("HOME");
	struct passwd pw, *found = NULL;
	char space[4096];

	if (!dir || !*dir)
		dir = getpwuid_r(getuid(), &pw, space, sizeof(space), &found) == 0 && found ?
			      pw.pw_dir :
			      "/";
	return MUST(strdup(dir));
}

char *file_resolve(const char *path, const char *base)
{
	const char *slash = base && strcmp(base, "-") ? strrchr(base, '/') : NULL;
	auto_free char *dir = home();

	if (path[0] == '~' && (!path[1] || path[1] == '/'))
		return buf_text("%s%s", dir, path + 1);
	if (path[0] != '/' && slash)
		return buf_text("%.*s%s", (int)(slash - base + 1), base, path);
	return MUST(strdup(path));
}

void file_keep_newest(const char *dir, const char *pattern, int n)
{
	struct dirent **list;
	int found = scandir(dir, &list, NULL, alphasort);

	for (int i = found - 1; i >= 0; i--) {
		auto_free char *path = buf_text("%s/%s", dir, list[i]->d_name);

		if (!fnmatch(pattern, list[i]->d_name, 0) && n-- <= 0)
			unlink(path);
		free(list[i]);
	}
	if (found >= 0)
		free(list);
}
