#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <glob.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "../slow.h"
#include "base/file.h"
#include "pki/pki.h"
#include "remote/send.h"

#define SIZE ((3 << 20) + 7)

/* This machine is the remote. */
static struct remote *here;
static char dir[32], *path, *data, sum[65];
static FILE *file;
static int64_t first_heard, stop_at;

static bool hear(void *ctx, int64_t sent)
{
	(void)ctx;
	first_heard = first_heard < 0 ? sent : first_heard;
	return sent < stop_at;
}

static int send_until(int64_t at, struct err *err)
{
	const struct remote_source s = { fileno(file), SIZE, sum, hear, NULL };

	first_heard = -1;
	stop_at = at;
	return remote_send(here, &s, path, err);
}

static int setup(void **state)
{
	(void)state;
	snprintf(dir, sizeof(dir), "/tmp/test_send.XXXXXX");
	assert_non_null(mkdtemp(dir));
	path = buf_text("%s/it's new/$(a file)", dir);
	data = MUST(malloc(SIZE));
	for (int i = 0; i < SIZE; i++)
		data[i] = (char)(i * 7 + (i >> 9));
	pki_sha256(data, SIZE, sum);
	file = tmpfile();
	assert_int_equal(write(fileno(file), data, SIZE), SIZE);
	here = remote_local();
	here->root = REMOTE_ROOT_NONE;
	return 0;
}

static int teardown(void **state)
{
	const struct remote_var vars[] = { { "dir", dir }, { NULL, NULL } };
	auto_err struct err err = ERR_INIT;
	int rc = remote_check(here, &(struct remote_cmd){ .script = "rm -r \"$dir\"", .vars = vars }, NULL, &err);

	(void)state;
	remote_close(here);
	fclose(file);
	free(path);
	free(data);
	return rc;
}

static void assert_arrives(int64_t from)
{
	auto_free char *pattern = buf_text("%s/*/*", dir);
	auto_err struct err err = ERR_INIT;
	auto_buf struct buf got = BUF_INIT;
	AUTO(globfree) glob_t files = { 0 };
	struct stat st;

	if (send_until(INT64_MAX, &err) < 0 || file_read(path, SIZE, &got, &err) < 0)
		fail_msg("%s", err.msg);
	assert_int_equal(first_heard, from);
	assert_int_equal(got.len, SIZE);
	assert_memory_equal(got.data, data, SIZE);
	assert_true(stat(path, &st) == 0 && (st.st_mode & 0777) == 0600);
	assert_true(glob(pattern, 0, NULL, &files) == 0 && files.gl_pathc == 1);
}

static void assert_fails(int64_t at, const char *words)
{
	auto_err struct err err = ERR_INIT;

	assert_int_equal(send_until(at, &err), -1);
	assert_non_null(strstr(err.msg, words));
	assert_int_equal(access(path, F_OK), -1);
}

static void a_file_is_sent_once(void **state)
{
	(void)state;
	assert_arrives(0);
	assert_arrives(-1);
}

static void an_interrupted_copy_continues(void **state)
{
	(void)state;
	assert_fails(1 << 20, "interrupted");
	assert_arrives(1 << 20);
}

static void a_damaged_part_is_sent_again(void **state)
{
	auto_free char *part = buf_text("%s.%s.part", path, sum);

	(void)state;
	assert_fails(1 << 20, "interrupted");
	assert_true(truncate(part, 100) == 0 && truncate(part, 2000) == 0);
	assert_arrives(2000);
}

static void a_file_that_changes_here_does_not_arrive(void **state)
{
	(void)state;
	assert_int_equal(pwrite(fileno(file), "other", 5, 9), 5);
	assert_fails(INT64_MAX, "another checksum");
	assert_int_equal(ftruncate(fileno(file), 1000), 0);
	assert_fails(INT64_MAX, "cannot read all of it");
}

static void a_full_disk_is_found_first(void **state)
{
	const struct remote_source s = { fileno(file), INT64_MAX / 2, sum, NULL, NULL };
	auto_err struct err err = ERR_INIT;

	(void)state;
	assert_int_equal(remote_send(here, &s, path, &err), -1);
	assert_non_null(strstr(err.msg, "MB are unused; free some space"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(a_file_is_sent_once, setup, teardown),
		cmocka_unit_test_setup_teardown(an_interrupted_copy_continues, setup, teardown),
		cmocka_unit_test_setup_teardown(a_damaged_part_is_sent_again, setup, teardown),
		cmocka_unit_test_setup_teardown(a_file_that_changes_here_does_not_arrive, setup, teardown),
		cmocka_unit_test_setup_teardown(a_full_disk_is_found_first, setup, teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
