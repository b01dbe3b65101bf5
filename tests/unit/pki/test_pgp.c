/* gpg makes the keys, and judges what hactl makes of them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "pki/pgp.h"

#define BEGUN 1704067200 /* 2024-01-01 */
#define DAY 86400

static char home[] = "/tmp/pgp-XXXXXX";

static struct buf run(const char *command)
{
	auto_free char *line = buf_text("cd %s && export GNUPGHOME=%s && { %s; } 2>/dev/null", home, home, command);
	struct buf out = BUF_INIT;
	FILE *f = popen(line, "r");
	char chunk[4096];

	for (size_t n; (n = fread(chunk, 1, sizeof(chunk), f));)
		buf_add(&out, chunk, n);
	assert_int_equal(pclose(f), 0);
	return out;
}

static int read_key(const char *command, struct pgp_key *key, struct buf *armored)
{
	auto_buf struct buf data = run(command), ignored = BUF_INIT;

	return pgp_read(&data, key, armored ? armored : &ignored);
}

#define GPG(day) "gpg --batch --passphrase '' --faked-system-time 2024010" day "T000000! "
#define FINGERPRINT "gpg --with-colons -k one | sed -n 's/^fpr:*\\([^:]*\\).*/\\1/p' | tr -d '\\n'"

static void a_key_has_its_fingerprint_and_its_latest_end(void **state)
{
	auto_buf struct buf print = run(GPG("1") "--quick-gen-key one ed25519 sign 5d && " FINGERPRINT);
	auto_buf struct buf armored = BUF_INIT, theirs = run("gpg --export --armor one | head -c -1");
	struct pgp_key key;

	(void)state;
	assert_int_equal(read_key("gpg --export one", &key, &armored), 0);
	assert_string_equal(key.fingerprint, buf_str(&print));
	assert_int_equal(key.expires, BEGUN + 5 * DAY);
	assert_string_equal(buf_str(&armored), buf_str(&theirs));
	assert_int_equal(read_key(GPG("2") "--quick-set-expire $(" FINGERPRINT ") 9d && gpg --export --armor --comment x one | sed 's/$/\\r/'", &key, NULL), 0);
	assert_int_equal(key.expires, BEGUN + 10 * DAY);
	assert_int_equal(key.count, 1);
}

static void a_second_key_is_counted_wherever_it_stands(void **state)
{
	struct pgp_key key;

	(void)state;
	assert_int_equal(read_key(GPG("1") "--quick-gen-key two ed25519 sign never && gpg --export", &key, NULL), 0);
	assert_true(key.count == 2 && !key.expires);
	assert_int_equal(read_key("gpg --export --armor one; gpg --export --armor two", &key, NULL), 0);
	assert_int_equal(key.count, 2);
}

static void anything_else_is_refused(void **state)
{
	auto_buf struct buf whole = run("gpg --export one");
	struct pgp_key key;

	(void)state;
	assert_int_equal(read_key(":", &key, NULL), -1);
	assert_int_equal(read_key("echo '<html>'", &key, NULL), -1);
	assert_int_equal(read_key(GPG("2") "--export-secret-keys one", &key, NULL), -1);
	assert_int_equal(read_key("gpg --export one | head -c -1", &key, NULL), -1);
	for (size_t i = 0; i < whole.len * 8; i++) { /* the sanitizers see a read past the end */
		auto_buf struct buf armored = BUF_INIT;

		whole.data[i / 8] ^= (char)(1 << i % 8);
		assert_true(pgp_read(&whole, &key, &armored) < 0 || (key.count > 0 && armored.len));
		whole.data[i / 8] ^= (char)(1 << i % 8);
	}
}

static int setup(void **state)
{
	(void)state;
	if (!mkdtemp(home))
		return -1;
	/* gpg would wait only seconds for an agent that it starts. */
	auto_buf struct buf out = run("gpg-agent --daemon >/dev/null 2>&1");

	return (int)out.len;
}

static int cleanup(void **state)
{
	auto_buf struct buf out = run("gpgconf --kill gpg-agent; rm -r \"$GNUPGHOME\"");

	(void)state;
	return (int)out.len;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_key_has_its_fingerprint_and_its_latest_end),
		cmocka_unit_test(a_second_key_is_counted_wherever_it_stands),
		cmocka_unit_test(anything_else_is_refused),
	};

	return cmocka_run_group_tests(tests, setup, cleanup);
}
