#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/file.h"

/* As root, renaming would replace /dev/null for all programs. */
static void a_pipe_is_written_and_not_replaced(void **state)
{
	char dir[] = "/tmp/file.XXXXXX", path[64], got[8] = "";
	auto_err struct err err = ERR_INIT;
	auto_file_new struct file_new f = { 0 };
	struct stat st;
	int fd;

	(void)state;
	assert_non_null(mkdtemp(dir));
	snprintf(path, sizeof(path), "%s/pipe", dir);
	assert_int_equal(mkfifo(path, 0600), 0);
	fd = open(path, O_RDONLY | O_NONBLOCK);
	assert_true(fd >= 0);

	assert_int_equal(file_write(path, "text", 4, 0600, &err), 0);
	assert_int_equal(read(fd, got, sizeof(got)), 4);
	assert_string_equal(got, "text");
	assert_int_equal(file_begin(&f, path, &err), -1);
	assert_non_null(strstr(err.msg, "pipe: is not a regular file"));
	assert_int_equal(stat(path, &st), 0);
	assert_true(S_ISFIFO(st.st_mode));

	close(fd);
	unlink(path);
	rmdir(dir);
}

/* As on FAT, and on some shared folders of virtual machines. */
int link(const char *from, const char *to)
{
	(void)from;
	errno = access(to, F_OK) == 0 ? EEXIST : EPERM;
	return -1;
}

static void a_backup_needs_no_hard_link(void **state)
{
	char path[] = "/tmp/file.XXXXXX";
	auto_free char *first = NULL, *second = NULL;
	auto_err struct err err = ERR_INIT;
	auto_buf struct buf text = BUF_INIT;

	(void)state;
	close(mkstemp(path));
	assert_int_equal(file_write(path, "one", 3, 0600, &err), 0);
	assert_int_equal(file_backup(path, &first, &err), 0);
	assert_int_equal(file_write(path, "two", 3, 0600, &err), 0);
	assert_int_equal(file_backup(path, &second, &err), 0);
	assert_int_equal(file_read(first, 9, &text, &err), 0);
	assert_int_equal(file_read(second, 9, &text, &err), 0);
	assert_string_equal(buf_str(&text), "onetwo");
	unlink(path);
	unlink(first);
	unlink(second);
}

/* A kill runs no cleanup. */
static void a_file_has_no_name_until_it_is_whole(void **state)
{
	char dir[] = "/tmp/file.XXXXXX";
	auto_err struct err err = ERR_INIT;
	auto_file_new struct file_new f = { 0 };
	auto_free char *path = buf_text("%s/secret", mkdtemp(dir)), *in_the_way = buf_text("%s.000000", path);
	auto_close int nameless = open(dir, O_TMPFILE | O_RDWR, 0600);
	struct stat st;

	(void)state;
	assert_int_equal(file_begin(&f, path, &err), 0);
	assert_int_equal(file_add(&f, "key", 3, &err), 0);
	assert_int_equal(fstat(f.fd, &st), 0);
	assert_int_equal(st.st_nlink, nameless < 0);
	assert_int_equal(mkdir(in_the_way, 0700), 0);
	assert_int_equal(file_finish(&f, &err), 0);
	assert_int_equal(unlink(path) | rmdir(in_the_way) | rmdir(dir), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_pipe_is_written_and_not_replaced),
		cmocka_unit_test(a_backup_needs_no_hard_link),
		cmocka_unit_test(a_file_has_no_name_until_it_is_whole),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
