#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "sshd.h"

static struct sshd sshd;

static int setup(void **state)
{
	auto_err struct err err = ERR_INIT;

	(void)state;
	unsetenv("SSH_AUTH_SOCK");
	sshd_prepare(&sshd);
	sshd_start(&sshd, NULL);
	return ssh_init(&err);
}

static int teardown(void **state)
{
	(void)state;
	sshd_remove(&sshd);
	return 0;
}

static int connect_with(bool accept, struct err *err)
{
	auto_client struct sshd_client c;
	struct remote *r;

	sshd_client_init(&c, &sshd, "id");
	c.login.accept_new_host_key = accept;
	r = log_in(&c.login, err);
	remote_close(r);
	return r ? 0 : -1;
}

static void assert_refused(bool accept, const char *a, const char *b)
{
	auto_err struct err err = ERR_INIT;

	assert_int_equal(connect_with(accept, &err), -1);
	assert_int_equal(err.kind, ERR_CONNECT);
	if (!strstr(err.msg, a) || !strstr(err.msg, b))
		print_error("%s\n", err.msg);
	assert_non_null(strstr(err.msg, a));
	assert_non_null(strstr(err.msg, b));
}

static void assert_accepted(void)
{
	auto_err struct err err = ERR_INIT;

	if (connect_with(false, &err) < 0)
		fail_msg("%s", err.msg);
}

static void an_unknown_key_is_refused_with_its_fingerprint_and_line(void **state)
{
	auto_buf struct buf pub = BUF_INIT;
	char print[200] = "";

	(void)state;
	sshd_write(&sshd, "known_hosts", "other.example ssh-ed25519 AAAA\n");
	SYSTEM("cd %s && ssh-keygen -lf host_ed25519.pub | cut -d' ' -f2 >print", sshd.dir);
	sshd_read(&sshd, "print", &pub);
	snprintf(print, sizeof(print), "ssh-ed25519 %.*s", (int)strcspn(buf_str(&pub), "\n"), buf_str(&pub));
	assert_refused(false, print, "--accept-new-host-keys: [127.0.0.1]:");
	assert_refused(false, "ignored malformed line", "unknown host key");
}

static void the_line_shown_makes_the_key_known(void **state)
{
	auto_err struct err err = ERR_INIT;
	const char *line;

	(void)state;
	sshd_write(&sshd, "known_hosts", "");
	assert_int_equal(connect_with(false, &err), -1);
	line = strstr(err.msg, "keys: [127");
	assert_non_null(line);
	sshd_write(&sshd, "known_hosts", line + strlen("keys: "));
	assert_accepted();
}

static void a_new_key_is_added_when_asked_for(void **state)
{
	auto_err struct err err = ERR_INIT;
	auto_free char *path = sshd_path(&sshd, "new/known_hosts"), *dir = sshd_path(&sshd, "new");
	auto_buf struct buf text = BUF_INIT;
	auto_client struct sshd_client c;
	struct remote *r;
	struct stat st;

	(void)state;
	sshd_client_init(&c, &sshd, "id");
	free(c.known_hosts[0]);
	c.known_hosts[0] = TAKE(path);
	c.login.accept_new_host_key = true;
	for (int i = 0; i < 2; i++) {
		r = log_in(&c.login, &err);
		assert_non_null(r);
		remote_close(r);
	}
	assert_int_equal(stat(c.known_hosts[0], &st), 0);
	assert_int_equal(st.st_mode & 07777, 0600);
	assert_int_equal(stat(dir, &st), 0);
	assert_int_equal(st.st_mode & 07777, 0700);
	sshd_read(&sshd, "new/known_hosts", &text);
	assert_ptr_equal(strchr(buf_str(&text), '\n'), buf_str(&text) + text.len - 1);
}

static void a_key_is_added_on_a_line_of_its_own(void **state)
{
	auto_err struct err err = ERR_INIT;
	auto_buf struct buf text = BUF_INIT;

	(void)state;
	sshd_write(&sshd, "known_hosts", "# no newline");
	assert_int_equal(connect_with(true, &err), 0);
	sshd_read(&sshd, "known_hosts", &text);
	assert_non_null(strstr(buf_str(&text), "# no newline\n[127.0.0.1]:"));
}

static void a_changed_key_is_always_refused(void **state)
{
	auto_buf struct buf text = BUF_INIT;

	(void)state;
	SYSTEM("cd %s && sed 's/^/[127.0.0.1]:%d /' id.pub >known_hosts", sshd.dir, sshd.port);
	assert_refused(false, "the host key has changed to ssh-ed25519 SHA256:", "known_hosts:1");
	assert_refused(true, "the host key has changed", "no longer matches");
	sshd_read(&sshd, "known_hosts", &text);
	assert_ptr_equal(strchr(buf_str(&text), '\n'), buf_str(&text) + text.len - 1);
}

static void a_host_known_by_another_type_of_key_is_no_new_host(void **state)
{
	(void)state;
	SYSTEM("cd %s && { [ -e p521 ] || ssh-keygen -q -t ecdsa -b 521 -N '' -f p521; } && "
	       "sed 's/^/[127.0.0.1]:%d /' p521.pub >known_hosts", sshd.dir, sshd.port);
	assert_refused(true, "a key of another type is known", "known_hosts:1");
}

static void a_revoked_key_is_refused_even_when_it_is_also_known(void **state)
{
	(void)state;
	SYSTEM("cd %s && { sed 's/^/[127.0.0.1]:%d /' host_ed25519.pub; "
	       "sed 's/^/@revoked * /' host_ed25519.pub; } >known_hosts",
	       sshd.dir, sshd.port);
	assert_refused(true, "is revoked", "known_hosts:2");
}

static void the_type_that_is_known_is_asked_for(void **state)
{
	(void)state;
	sshd_know(&sshd, "ecdsa");
	assert_accepted();
	sshd_know(&sshd, "ed25519");
	assert_accepted();
}

static void hashed_names_are_understood(void **state)
{
	(void)state;
	sshd_know(&sshd, "ed25519");
	SYSTEM("cd %s && ssh-keygen -H -f known_hosts >/dev/null 2>&1 && grep -q '^|1|' known_hosts", sshd.dir);
	assert_accepted();
}

static void an_alias_and_a_second_file_count(void **state)
{
	auto_err struct err err = ERR_INIT;
	auto_free char *other = sshd_path(&sshd, "other");
	auto_client struct sshd_client c;
	const char *files[3] = { NULL };
	struct remote *r;

	(void)state;
	sshd_write(&sshd, "known_hosts", "");
	SYSTEM("cd %s && sed 's/^/node-*,!node-2 /' host_ed25519.pub >other", sshd.dir);
	sshd_client_init(&c, &sshd, "id");
	files[0] = c.known_hosts[0];
	files[1] = other;
	c.login.known_hosts = files;
	c.login.host_key_alias = "Node-1";
	r = log_in(&c.login, &err);
	assert_non_null(r);
	remote_close(r);
	c.login.host_key_alias = "node-2";
	assert_null(log_in(&c.login, &err));
}

/* Whoever reads known_hosts later would believe that key for any host. */
static void only_the_name_of_one_host_is_added(void **state)
{
	static const char *const names[] = { "*", "a,b", "10.0.0.?", "!x", "a b" };

	(void)state;
	for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++) {
		auto_err struct err err = ERR_INIT;
		auto_buf struct buf text = BUF_INIT;
		auto_client struct sshd_client c;

		sshd_write(&sshd, "known_hosts", "");
		sshd_client_init(&c, &sshd, "id");
		c.login.accept_new_host_key = true;
		c.login.host_key_alias = names[i];
		assert_null(log_in(&c.login, &err));
		assert_non_null(strstr(err.msg, "is not the name of one host"));
		sshd_read(&sshd, "known_hosts", &text);
		assert_int_equal(text.len, 0);
	}
}

/* OpenSSH alone can check the certificate of a host. */
static void a_host_certificate_counts_if_its_authority_and_name_do(void **state)
{
	auto_free char *extra = NULL;

	(void)state;
	sshd_stop(&sshd);
	assert_true(asprintf(&extra, "HostCertificate %s/host_ed25519-cert.pub", sshd.dir) > 0);
	SYSTEM("cd %s && for k in ca stranger; do [ -e $k ] || ssh-keygen -q -t ed25519 -N '' -f $k; done && "
	       "ssh-keygen -q -s ca -h -I host -n 127.0.0.1 host_ed25519.pub", sshd.dir);
	sshd_start(&sshd, extra);
	SYSTEM("cd %s && sed 's/^/@cert-authority * /' ca.pub >known_hosts", sshd.dir);
#ifdef OVER_OPENSSH
	assert_accepted();
	SYSTEM("cd %s && sed 's/^/@cert-authority * /' stranger.pub >known_hosts", sshd.dir);
	assert_refused(false, "unknown host key ssh-ed25519 SHA256:", "without a certificate");
	SYSTEM("cd %s && sed 's/^/@cert-authority 10.0.0.* /' ca.pub >known_hosts", sshd.dir);
	assert_refused(false, "unknown host key ssh-ed25519 SHA256:", "--accept-new-host-keys");
	SYSTEM("cd %s && ssh-keygen -q -s ca -h -I host -n 127.0.0.2 host_ed25519.pub && "
	       "sed 's/^/@cert-authority * /' ca.pub >known_hosts", sshd.dir);
	sshd_stop(&sshd);
	sshd_start(&sshd, extra);
	assert_refused(false, "unknown host key ssh-ed25519 SHA256:", "without a certificate");
#else
	assert_refused(false, "@cert-authority", "use ssh.transport: auto");
#endif
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_unknown_key_is_refused_with_its_fingerprint_and_line),
		cmocka_unit_test(the_line_shown_makes_the_key_known),
		cmocka_unit_test(a_new_key_is_added_when_asked_for),
		cmocka_unit_test(a_key_is_added_on_a_line_of_its_own),
		cmocka_unit_test(a_changed_key_is_always_refused),
		cmocka_unit_test(a_host_known_by_another_type_of_key_is_no_new_host),
		cmocka_unit_test(a_revoked_key_is_refused_even_when_it_is_also_known),
		cmocka_unit_test(the_type_that_is_known_is_asked_for),
		cmocka_unit_test(hashed_names_are_understood),
		cmocka_unit_test(an_alias_and_a_second_file_count),
		cmocka_unit_test(only_the_name_of_one_host_is_added),
		cmocka_unit_test(a_host_certificate_counts_if_its_authority_and_name_do),
	};

	return cmocka_run_group_tests(tests, setup, teardown);
}
