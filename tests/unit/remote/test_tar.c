#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>
#include <string.h>

#include "remote/tar.h"
#include "../untar.h"

static void what_is_written_can_be_read(void **state)
{
	static const size_t sizes[] = { 0, 1, 511, 512, 513, 100000 };
	auto_buf struct buf tar = BUF_INIT;
	auto_free char *data = calloc(1, 100000);
	struct tar_member m;
	const char *at;
	size_t left, expected = TAR_SIZE_END;

	(void)state;
	for (int i = 0; i < 6; i++) {
		char name[8];

		snprintf(name, sizeof(name), "n%d", i);
		memset(data, 'a' + i, sizes[i]);
		tar_add(&tar, name, 0600, data, sizes[i]);
		expected += tar_size(strlen(name), sizes[i]);
	}
	tar_end(&tar);
	assert_int_equal(tar.len, expected);
	at = tar.data;
	left = tar.len;
	for (int i = 0; i < 6; i++) {
		assert_true(untar_next(&at, &left, &m));
		assert_int_equal(m.name[1], '0' + i);
		assert_int_equal(m.len, sizes[i]);
		assert_true(!m.len || m.data[m.len - 1] == 'a' + i);
	}
	assert_false(untar_next(&at, &left, &m));
}

static void the_systems_tar_reads_it(void **state)
{
	auto_buf struct buf tar = BUF_INIT;
	char dir[] = "/tmp/test_tar.XXXXXX", command[200], line[200] = "";
	FILE *p;

	(void)state;
	assert_non_null(mkdtemp(dir));
	tar_add(&tar, "manifest", 0640, "hello\n", 6);
	tar_end(&tar);
	snprintf(command, sizeof(command), "cd %s && tar -x -p -f - && stat -c %%a:%%s manifest >out && cat manifest >>out",
		 dir);
	p = popen(command, "w");
	assert_int_equal(fwrite(tar.data, 1, tar.len, p), tar.len);
	assert_int_equal(pclose(p), 0);
	snprintf(command, sizeof(command), "cat %s/out; rm -r %s", dir, dir);
	p = popen(command, "r");
	assert_int_equal(fread(line, 1, sizeof(line) - 1, p), 12);
	pclose(p);
	assert_string_equal(line, "640:6\nhello\n");
}

static void a_long_name_is_kept(void **state)
{
	auto_buf struct buf tar = BUF_INIT;
	char dir[] = "/tmp/test_tar.XXXXXX", command[200], name[251], line[300] = "";
	struct tar_member m;
	const char *at;
	size_t left;
	FILE *p;

	(void)state;
	assert_non_null(mkdtemp(dir));
	memset(name, 'n', 250);
	name[250] = '\0';
	tar_add(&tar, name, 0600, "x", 1);
	tar_end(&tar);
	assert_int_equal(tar.len, tar_size(250, 1) + TAR_SIZE_END);
	at = tar.data;
	left = tar.len;
	assert_true(untar_next(&at, &left, &m));
	assert_int_equal(m.len, 1);
	assert_false(untar_next(&at, &left, &m));
	snprintf(command, sizeof(command), "cd %s && tar -x -f -", dir);
	p = popen(command, "w");
	assert_int_equal(fwrite(tar.data, 1, tar.len, p), tar.len);
	assert_int_equal(pclose(p), 0);
	snprintf(command, sizeof(command), "ls %s; rm -r %s", dir, dir);
	p = popen(command, "r");
	assert_int_equal(fread(line, 1, sizeof(line) - 1, p), 251);
	pclose(p);
	assert_memory_equal(line, name, 250);
}

#define LEVEL "directory-whose-name-has-exactly-sixty-characters-0123456789"
#define DEEP LEVEL "/" LEVEL

static void assert_reads(const struct buf *tar, const char *ending, const char *text)
{
	auto_buf struct buf out = BUF_INIT;

	tar_read(tar, ending, &out);
	assert_string_equal(buf_str(&out), text);
}

static void assert_finds_names(const struct buf *tar)
{
	assert_reads(tar, "/" DEEP "/ca.crt", "deep\n");
	assert_reads(tar, "/ca.crt", "deep\n");
	assert_reads(tar, "/top", "top\n");
	assert_reads(tar, "/a.crt", "");
	assert_reads(tar, "/" LEVEL "/top", "");
	assert_reads(tar, "@LongLink", "");
}

/* GNU tar gives such a name a member of its own, and ustar splits it. */
static void a_long_name_is_found_in_each_format(void **)
{
	static const char *const formats[] = { "gnu", "ustar" };
	auto_buf struct buf tar = BUF_INIT;
	char block[512];

	tar_add(&tar, DEEP "/ca.crt", 0600, "deep\n", 5);
	tar_add(&tar, "top", 0600, "top\n", 4);
	tar_end(&tar);
	assert_finds_names(&tar);
	assert_reads(&(struct buf){ tar.data, 600, 0 }, "/ca.crt", ""); /* ends within the name */
	for (size_t i = 0; i < 2; i++) {
		auto_free char *command = buf_text("d=$(mktemp -d) && cd $d && mkdir -p " DEEP " && echo deep >" DEEP "/ca.crt && echo top >top && "
						   "tar --format=%s -cf - " DEEP "/ca.crt top && rm -r $d", formats[i]);
		FILE *p = popen(command, "r");

		for (buf_clear(&tar); fread(block, sizeof(block), 1, p) == 1;)
			buf_add(&tar, block, sizeof(block));
		assert_int_equal(pclose(p), 0);
		assert_finds_names(&tar);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(what_is_written_can_be_read),
		cmocka_unit_test(the_systems_tar_reads_it),
		cmocka_unit_test(a_long_name_is_kept),
		cmocka_unit_test(a_long_name_is_found_in_each_format),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
