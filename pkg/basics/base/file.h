/* Reads and writes local files, and resolves paths. */
#ifndef BASE_FILE_H
#define BASE_FILE_H

#include <sys/types.h>

#include "base/buf.h"

/* Appends the file to b; "-" is standard input. Fails if the file has more than max bytes. For
 * secrets, buf_wipe(b) is enough: reading leaves no other copies. */
int file_read(const char *path, size_t max, struct buf *b, struct err *err) MUST_CHECK;

/* Creates or replaces path atomically. The file has its mode from the start. On failure, the old
 * file is unchanged and no temporary file remains. Devices and pipes are written directly. */
int file_write(const char *path, const void *data, size_t len, mode_t mode, struct err *err)
	MUST_CHECK;
/* The same with mode 0600, for what can be made again: it does not wait for the disk. */
int file_write_scratch(const char *path, const struct buf *text, struct err *err) MUST_CHECK;

/*
 * Writes a file piece by piece. It has mode 0600, and no name until file_finish(), so that not even
 * a kill leaves a part behind; where the file system cannot do that, it has a temporary name.
 * Releasing it earlier deletes it. path cannot be a device or a pipe. Until file_finish(), it can
 * change to another name in its directory.
 */
struct file_new {
	char *path, *tmp;
	int fd; /* for reading and writing */
	bool is_scratch;
};
int file_begin(struct file_new *f, const char *path, struct err *err) MUST_CHECK;
int file_add(struct file_new *f, const void *data, size_t len, struct err *err) MUST_CHECK;
int file_finish(struct file_new *f, struct err *err) MUST_CHECK;
void file_release(struct file_new *f);
#define auto_file_new AUTO(file_release)

/*
 * Like file_write, for the user's files. Follows symbolic links. An existing file keeps its mode
 * and owner; a new one gets those of the file like, or mode 0600 if like is NULL or does not exist.
 * Pipes, terminals and the like are written directly.
 */
int file_replace(const char *path, const char *like, const void *data, size_t len, struct err *err)
	MUST_CHECK;

/* Keeps the old file under a free name (a hard link, or else a copy): path.bak, path.bak.1, and so
 * on. The caller frees *name. */
int file_backup(const char *path, char **name, struct err *err) MUST_CHECK;

/* Removes all files in dir that match a shell pattern, except the last n in alphabetical order.
 * Other runs may remove the same files at the same time. */
void file_keep_newest(const char *dir, const char *pattern, int n);

/* Like mkdir -p. New directories get mode. */
int file_mkdirs(const char *path, mode_t mode, struct err *err) MUST_CHECK;
/* Creates the directory that a file will be in, with mode 0700. */
int file_make_room(const char *path, struct err *err) MUST_CHECK;

/* Returns the directory that path is in. The caller frees it. */
char *file_dir(const char *path);

/* Expands "~" and "~/x". Other relative paths start in the directory of the file base, or in the
 * current directory if base is NULL or "-". The caller frees the result. */
char *file_resolve(const char *path, const char *base);

#endif
