/* The traps in which seconds pass. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <sched.h>
#include <sys/time.h>

#include "peer.h"
#include "traps.h"

static struct sshd sshd;

static struct remote *start_and_connect(void)
{
	auto_err struct err err = ERR_INIT;
	struct remote *r;

	sshd_start(&sshd, NULL);
	sshd_know(&sshd, "ed25519");
	r = sshd_connect(&sshd, "id", &err);
	assert_non_null(r);
	return r;
}

static int setup(void **state)
{
	struct err err = ERR_INIT;

	(void)state;
	unsetenv("SSH_AUTH_SOCK");
	sshd_prepare(&sshd);
	return ssh_init(&err);
}

static int teardown(void **state)
{
	(void)state;
	sshd_remove(&sshd);
	return 0;
}

static void notice(int sig)
{
	(void)sig;
}

/* Signals as a resized terminal or an ended child send them. */
static void send_signals(int flags, int every_us)
{
	struct sigaction sa = { .sa_handler = notice, .sa_flags = flags };
	struct itimerval often = { { 0, every_us }, { 0, every_us } };

	assert_int_equal(sigaction(SIGALRM, &sa, NULL), 0);
	assert_int_equal(setitimer(ITIMER_REAL, &often, NULL), 0);
}

static struct {
	struct ssh_session *session;
	int64_t until_ms;
} silence;

/* Time passes only while no keep-alive waits for its answer. At the end, the script may continue. */
static void pass_silence(int ms)
{
	const struct ssh_session *s = silence.session;

	usleep(2000); /* for the signals */
	if (s->asked_ms > s->heard_ms)
		return;
	slow_pass(ms);
	if (clock_ms() < silence.until_ms)
		return;
	slow_on_idle = NULL;
	kill(endless_pid, SIGKILL);
}

static void begin_silence(void *, int, const char *line, size_t)
{
	if (atoi(line) <= 1)
		return;
	endless_pid = atoi(line);
	silence.until_ms = clock_ms() + 12000; /* longer than a dead peer gets */
	slow_on_idle = pass_silence;
}

/* libssh2's blocking calls end at the first signal, and at the first keep-alive that is due. */
static void trap_01_a_long_silence_and_signals_do_no_harm(void **state)
{
	const struct remote_cmd cmd = { .script = ENDLESS "; echo on", .timeout_ms = HANG_MS, .on_line = begin_silence };
	struct remote *r = start_and_connect();

	(void)state;
	silence.session = (struct ssh_session *)r;
	for (int flags = 0; flags <= SA_RESTART; flags += SA_RESTART) {
		auto_err struct err err = ERR_INIT;
		auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;

		send_signals(flags, 2000);
		int rc = remote_run(r, &cmd, &res, &err);

		send_signals(flags, 0);
		if (rc < 0)
			fail_msg("%s", err.msg);
		assert_int_equal(res.status, 0);
		assert_string_equal(strchr(buf_str(&res.out), '\n'), "\non\n");
	}
	remote_close(r);
	sshd_stop(&sshd);
}

static void trap_07_a_server_that_stopped_is_noticed(void **state)
{
	(void)state;
	peer_assert_lost(start_and_connect(), (struct peer_fault){ peer_stop, &sshd }, 9000, "");
	sshd_signal(&sshd, "KILL");
	sshd_stop(&sshd);
}

static void pull_cable(const struct sshd *)
{
	SYSTEM("ip link set lo down");
}

/* The last test, because the program stays in a network of its own. */
static void trap_08_a_pulled_cable_is_noticed(void **state)
{
	(void)state;
	if (unshare(CLONE_NEWNET) < 0 || system("ip link set lo up") != 0) {
		print_message("NOT TESTED: a network namespace needs root\n");
		skip();
	}
	peer_assert_lost(start_and_connect(), (struct peer_fault){ pull_cable, NULL }, 9000, "");
	sshd_signal(&sshd, "KILL");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(trap_01_a_long_silence_and_signals_do_no_harm),
		cmocka_unit_test(trap_07_a_server_that_stopped_is_noticed),
		cmocka_unit_test(trap_08_a_pulled_cable_is_noticed),
	};

	return cmocka_run_group_tests(tests, setup, teardown);
}
