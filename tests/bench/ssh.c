/* How long hactl takes to notice a stopped sshd, and to get eight logins past MaxStartups. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define SLOW_FACTOR 1
#include "../unit/ssh/sshd.h"

#define CROWD 8

static struct sshd sshd;

static void assert_took(const char *what, int64_t since_ms, int least_ms, int most_ms)
{
	int64_t ms = clock_ms() - since_ms;

	print_message("%-24s %6d ms (limit: %d ms)\n", what, (int)ms, most_ms);
	assert_in_range(ms, least_ms, most_ms);
}

static void time_stopped_sshd(bool over_openssh)
{
	auto_err struct err err = ERR_INIT;
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	auto_client struct sshd_client c;

	sshd_client_init(&c, &sshd, "id");
	c.login.alive_interval_ms = 0;
	struct remote *r = over_openssh ? openssh_connect(&c.login, &err) : log_in(&c.login, &err);

	assert_non_null(r);
	sshd_signal(&sshd, "STOP");
	int64_t since_ms = clock_ms();

	assert_int_equal(remote_run(r, &(struct remote_cmd){ .script = ":" }, &res, &err), -1);
	assert_took(over_openssh ? "OpenSSH notices it" : "libssh2 notices it", since_ms, 5000, 10000);
	since_ms = clock_ms();
	remote_close(r);
	assert_took("closing", since_ms, 0, 2000);
	sshd_signal(&sshd, "KILL");
}

static void a_stopped_sshd_is_noticed_in_ten_seconds(void **)
{
	time_stopped_sshd(false);
	time_stopped_sshd(true);
}

static void *connect_once(void *)
{
	auto_err struct err err = ERR_INIT;

	return sshd_connect(&sshd, "id", &err);
}

static void a_crowd_logs_in_within_the_usual_timeout(void **)
{
	int64_t since_ms = clock_ms();
	pthread_t threads[CROWD];
	void *r;

	for (int i = 0; i < CROWD; i++)
		assert_int_equal(pthread_create(&threads[i], NULL, connect_once, NULL), 0);
	for (int i = 0; i < CROWD; i++) {
		pthread_join(threads[i], &r);
		assert_non_null(r);
		remote_close(r);
	}
	assert_took("eight logins", since_ms, 0, 10000);
	assert_true(sshd_count_in_log(&sshd, "MaxStartups"));
}

static int setup(void **)
{
	auto_err struct err err = ERR_INIT;

	unsetenv("SSH_AUTH_SOCK");
	sshd_prepare(&sshd);
	sshd_start(&sshd, "MaxStartups 1:90:3");
	sshd_know(&sshd, "ed25519");
	return ssh_init(&err);
}

static int teardown(void **)
{
	sshd_remove(&sshd);
	return 0;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_stopped_sshd_is_noticed_in_ten_seconds),
		cmocka_unit_test(a_crowd_logs_in_within_the_usual_timeout),
	};

	return cmocka_run_group_tests(tests, setup, teardown);
}
