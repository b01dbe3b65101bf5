#include "base/diff.h"

#include <errno.h>
#include <fcntl.h>
#include <spawn.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>

#define MAX_DIFF (16u << 20)

extern char **environ;

/* Returns a close-on-exec descriptor from which diff can read the text, or -1. */
static int in_memory(const struct buf *text)
{
	int fd = memfd_create("diff", MFD_CLOEXEC);
	size_t done = 0;

	while (fd >= 0 && done < text->len) {
		ssize_t n = write(fd, text->data + done, text->len - done);

		if (n < 0 && errno != EINTR) {
			close(fd);
			return -1;
		}
		done += n > 0 ? (size_t)n : 0;
	}
	if (fd >= 0)
		lseek(fd, 0, SEEK_SET);
	return fd;
}

/* The child reads the texts from descriptors 3 and 4. Copies from 10 on avoid collisions. */
static int spawn_diff(const char *name, int old_fd, int new_fd, int context, int out_fd, pid_t *pid)
{
	char lines[16];
	const char *const argv[] = { "diff", lines,       "--label",   name, "--label",
				     name,   "/dev/fd/3", "/dev/fd/4", NULL };
	posix_spawn_file_actions_t actions;
	auto_close int a = fcntl(old_fd, F_DUPFD_CLOEXEC, 10);
	auto_close int b = fcntl(new_fd, F_DUPFD_CLOEXEC, 10);
	auto_close int o = fcntl(out_fd, F_DUPFD_CLOEXEC, 10);
	int rc;

	snprintf(lines, sizeof(lines), "-U%d", context);
	posix_spawn_file_actions_init(&actions);
	posix_spawn_file_actions_adddup2(&actions, o, 1);
	posix_spawn_file_actions_adddup2(&actions, a, 3);
	posix_spawn_file_actions_adddup2(&actions, b, 4);
	rc = posix_spawnp(pid, "diff", &actions, NULL, (char *const *)argv, environ);
	posix_spawn_file_actions_destroy(&actions);
	return rc;
}

static int read_all(int fd, struct buf *out)
{
	char chunk[4096];
	ssize_t n;

	while ((n = read(fd, chunk, sizeof(chunk))) != 0) {
		if (n < 0 && errno != EINTR)
			return -1;
		if (n > 0 && out->len < MAX_DIFF)
			buf_add(out, chunk, (size_t)n);
	}
	return 0;
}

int diff_unified(const char *name, const struct buf *old_text, const struct buf *new_text,
		 int context, struct buf *out, struct err *err)
{
	auto_close int old_fd = in_memory(old_text), new_fd = in_memory(new_text);
	int ends[2], status = -1, rc;
	pid_t pid;

	if (old_fd < 0 || new_fd < 0 || pipe2(ends, O_CLOEXEC) < 0)
		return err_errno(err, "diff");
	rc = spawn_diff(name, old_fd, new_fd, context, ends[1], &pid);
	close(ends[1]);
	if (rc == 0) {
		rc = read_all(ends[0], out) < 0 ? errno : 0;
		while (waitpid(pid, &status, 0) < 0 && errno == EINTR)
			;
	}
	close(ends[0]);
	errno = rc;
	if (rc)
		return err_errno(err, "cannot run diff; install diffutils");
	if (!WIFEXITED(status) || WEXITSTATUS(status) > 1)
		return err_set(err, ERR_FAILED, "diff failed");
	return 0;
}
