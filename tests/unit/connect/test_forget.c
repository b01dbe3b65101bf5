#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "../slow.h"
#include "connect/connect.h"
#include "login/login.h"
#include "login/trust.h"

#define KEY "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIPr5Nk1kz1ZJnOYMJUgQgQyt8J0SBMqBYmK+zO5gWci3"

static size_t known_keys(const struct connect *c, const char *file, const char *host)
{
	const char *const files[] = { file, NULL };
	const struct login l = { .host = host, .known_hosts = files, .known = c->known };
	auto_err struct err err = ERR_INIT;
	struct login_trust trust;
	size_t n;

	assert_int_equal(login_trust_init(&trust, &l, &err), 0);
	n = trust.types.n;
	login_trust_release(&trust);
	return n;
}

static void the_same_run_no_longer_knows_the_key(void **state)
{
	char file[] = "/tmp/hactl-known-XXXXXX", backup[sizeof(file) + 4];
	const struct inv_node n = { .name = "m2", .address = "127.0.0.2", .ssh.known_hosts_file = file };
	auto_connect struct connect c = { 0 };
	auto_err struct err err = ERR_INIT;
	auto_strs struct strs changes = STRS_INIT;
	int fd = mkstemp(file);

	(void)state;
	assert_true(dprintf(fd, "127.0.0.1 " KEY "\n127.0.0.2 " KEY "\n") > 0);
	close(fd);
	connect_init(&c, false, false);
	assert_int_equal(known_keys(&c, file, "127.0.0.2"), 1);
	assert_int_equal(connect_forget_key(&c, &n, &err), 0);
	assert_int_equal(known_keys(&c, file, "127.0.0.2"), 0);
	assert_int_equal(known_keys(&c, file, "127.0.0.1"), 1);
	snprintf(backup, sizeof(backup), "%s.old", file);
	assert_int_equal(access(backup, F_OK), -1);
	assert_int_equal(connect_forget_key(&c, &n, &err), 0);
	connect_list_changes(&c, &changes);
	assert_int_equal(changes.n, 1);
	assert_non_null(strstr(changes.v[0], ": removed an old host key; commit"));
	unlink(file);
}

int main(void)
{
	const struct CMUnitTest tests[] = { cmocka_unit_test(the_same_run_no_longer_knows_the_key) };

	return cmocka_run_group_tests(tests, NULL, NULL);
}
