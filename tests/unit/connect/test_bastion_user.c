#include <pwd.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <unistd.h>

#include <cmocka.h>

#include "../slow.h"
#include "connect/way.h"

/* An account other than root, even if root runs the test. */
uid_t getuid(void)
{
	return 1;
}

static void assert_user(const char *name)
{
	const struct inv_node n = { .address = "127.0.0.2", .ssh.bastion = "127.0.0.1" };
	auto_err struct err err = ERR_INIT;
	auto_way struct way w = { 0 };

	assert_int_equal(way_init(&w, &n, NULL, &(struct login){ 0 }, &err), 0);
	assert_string_equal(w.login.via->user, name);
}

static void the_default_is_the_user_who_runs_hactl(void **state)
{
	const struct passwd *pw = getpwuid(getuid());

	(void)state;
	assert_non_null(pw);
	unsetenv("USER");
	unsetenv("LOGNAME");
	assert_user(pw->pw_name);
	setenv("USER", "", 1);
	assert_user(pw->pw_name);
	setenv("USER", "ops", 1);
	assert_user("ops");
}

int main(void)
{
	const struct CMUnitTest tests[] = { cmocka_unit_test(the_default_is_the_user_who_runs_hactl) };

	return cmocka_run_group_tests(tests, NULL, NULL);
}
