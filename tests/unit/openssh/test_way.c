/* What an ssh that keeps a connection leaves behind, whatever ends it, and where its commands can go. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <dirent.h>
#include <pthread.h>

#define OVER_OPENSSH
#include "../fake.h"
#include "../ssh/sshd.h"

static struct sshd sshd;

static int setup(void **state)
{
	auto_err struct err err = ERR_INIT;

	(void)state;
	unsetenv("SSH_AUTH_SOCK");
	sshd_prepare(&sshd);
	sshd_start(&sshd, NULL);
	sshd_know(&sshd, "ed25519");
	return ssh_init(&err);
}

static int teardown(void **state)
{
	(void)state;
	sshd_remove(&sshd);
	return 0;
}

/* The directory of the ssh that speaks to a port, as its configuration has it; "" if there is none. */
static void find_way(int port, char dir[64])
{
	char command[300];
	FILE *f;

	snprintf(command, sizeof(command), "for d in /run/user/$(id -u)/hactl.* /tmp/hactl.*; do grep -qsx 'Port %d' $d/conf && echo $d; done", port);
	f = popen(command, "r");
	assert_non_null(f);
	if (!fgets(dir, 64, f))
		*dir = '\0';
	dir[strcspn(dir, "\n")] = '\0';
	pclose(f);
}

static int count_processes(const char *dir)
{
	char command[200], line[32];
	FILE *f;

	snprintf(command, sizeof(command), "pgrep -fc 'ssh .*[%c]%s'", *dir, dir + 1);
	f = popen(command, "r");
	assert_non_null(f);
	assert_non_null(fgets(line, sizeof(line), f));
	pclose(f);
	return atoi(line);
}

static void assert_nothing_stays(const char *dir)
{
	assert_int_equal(*dir, '/');
	AWAIT(access(dir, F_OK) < 0 && !count_processes(dir));
}

/* Connects in another process, which waits until it is killed. */
static pid_t connect_elsewhere(int port, char dir[64])
{
	pid_t pid = fork();

	if (!pid) {
		auto_err struct err err = ERR_INIT;
		auto_client struct sshd_client c;

		sshd_client_init(&c, &sshd, "id");
		c.login.port = port;
		(void)!log_in(&c.login, &err);
		pause();
		_exit(0);
	}
	AWAIT(find_way(port, dir), *dir && count_processes(dir));
	return pid;
}

static void closing_leaves_nothing(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct remote *r = sshd_connect(&sshd, "id", &err);
	struct stat st;
	char dir[64];

	(void)state;
	assert_non_null(r);
	find_way(sshd.port, dir);
	assert_true(count_processes(dir) >= 1);
	assert_int_equal(stat(dir, &st), 0);
	assert_int_equal(st.st_mode & 07777, 0700);
	remote_close(r);
	assert_int_equal(count_processes(dir), 0);
	assert_int_equal(access(dir, F_OK), -1);
}

static void a_program_that_is_killed_leaves_nothing(void **state)
{
	char dir[64];
	pid_t pid = connect_elsewhere(sshd.port, dir);
	auto_free char *ctl = NULL;

	(void)state;
	assert_true(asprintf(&ctl, "%s/ctl", dir) > 0);
	AWAIT(!access(ctl, F_OK));
	kill(pid, SIGKILL);
	waitpid(pid, NULL, 0);
	assert_nothing_stays(dir);
}

/* ssh stays until its attempt ends: here by the server, in the next test by its time limit. */
static void a_program_that_is_killed_while_it_connects_leaves_nothing(void **state)
{
	int port;
	auto_close int fd = listen_anywhere(&port); /* says nothing */
	char dir[64];
	pid_t pid = connect_elsewhere(port, dir);
	int connection = accept4(fd, NULL, NULL, SOCK_CLOEXEC);

	(void)state;
	kill(pid, SIGKILL);
	waitpid(pid, NULL, 0);
	assert_int_equal(close(connection), 0);
	assert_nothing_stays(dir);
}

/* hactl's clock is slow, so only ssh's own limit can end this. */
static void ssh_gives_up_a_server_that_says_nothing(void **state)
{
	auto_err struct err err = ERR_INIT;
	auto_client struct sshd_client c;
	char dir[64];

	(void)state;
	sshd_client_init(&c, &sshd, "id");
	auto_close int fd = listen_anywhere(&c.login.port);

	assert_true(fd >= 0);
	c.login.connect_timeout_ms = 1000;
	assert_null(log_in(&c.login, &err));
	assert_int_equal(err.kind, ERR_CONNECT);
	find_way(c.login.port, dir);
	assert_string_equal(dir, "");
}

static void *interrupt_once_connected(void *listener)
{
	poll(&(struct pollfd){ .fd = *(int *)listener, .events = POLLIN }, 1, -1);
	remote_interrupt(true);
	return NULL;
}

static void an_interrupt_ends_connecting_and_leaves_nothing(void **state)
{
	(void)state;
	for (int later = 0; later < 2; later++) {
		auto_err struct err err = ERR_INIT;
		auto_client struct sshd_client c;
		pthread_t thread;
		char dir[64];

		sshd_client_init(&c, &sshd, "id");
		auto_close int fd = listen_anywhere(&c.login.port);

		if (later)
			assert_int_equal(pthread_create(&thread, NULL, interrupt_once_connected, &fd), 0);
		else
			remote_interrupt(true);
		assert_null(log_in(&c.login, &err));
		if (later)
			pthread_join(thread, NULL);
		remote_interrupt(false);
		assert_int_equal(err.kind, ERR_INTERRUPTED);
		find_way(c.login.port, dir);
		assert_string_equal(dir, "");
	}
}

static void *connect_and_run(void *arg)
{
	auto_err struct err err = ERR_INIT;
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	const struct remote_cmd cmd = { .script = "echo in" };
	struct remote *r = sshd_connect(&sshd, "id", &err);

	(void)arg;
	if (!r || remote_run(r, &cmd, &res, &err) < 0)
		return strdup(err.msg);
	remote_close(r);
	return NULL;
}

static void many_connect_at_once(void **state)
{
	pthread_t threads[6];
	char *why[6], dir[64];

	(void)state;
	for (int i = 0; i < sample(3, 6); i++)
		assert_int_equal(pthread_create(&threads[i], NULL, connect_and_run, NULL), 0);
	for (int i = 0; i < sample(3, 6); i++)
		pthread_join(threads[i], (void **)&why[i]);
	for (int i = 0; i < sample(3, 6); i++)
		if (why[i])
			fail_msg("%s", why[i]);
	find_way(sshd.port, dir);
	assert_string_equal(dir, "");
}

/* An ssh that finds no connection to share makes one of its own, to whatever has the name that it was given.  Here that
 * is a host which would take the command. */
static void a_command_goes_nowhere_else_if_its_connection_is_gone(void **state)
{
	auto_err struct err err = ERR_INIT;
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	auto_free char *text = NULL, *mark = sshd_path(&sshd, "mark"), *script = NULL;
	struct remote *r = sshd_connect(&sshd, "id", &err);
	struct remote_cmd cmd = { 0 };
	char dir[64];

	(void)state;
	assert_non_null(r);
	find_way(sshd.port, dir);
	SYSTEM("ssh -F %s/mux -O exit node 2>/dev/null", dir);
	/* what ssh would find on the way: known, and with the same key */
	SYSTEM("cd %s && printf '\\nHostName 127.0.0.1\\nPort %d\\nUser %s\\nIdentityFile %s/id\\nStrictHostKeyChecking no\\n"
	       "UserKnownHostsFile /dev/null\\n' >>%s/mux", dir, sshd.port, sshd.user, sshd.dir, dir);
	assert_true(asprintf(&script, "touch %s", mark) > 0);
	cmd.script = script;
	assert_int_equal(remote_run(r, &cmd, &res, &err), -1);
	assert_int_equal(err.kind, ERR_CONNECT);
	assert_non_null(strstr(err.msg, "lost the connection"));
	assert_int_equal(access(mark, F_OK), -1);
	remote_close(r);
}

/* Dead though its machine lives: nothing but the missing answer tells. */
static void a_server_that_stopped_is_noticed(void **state)
{
	auto_err struct err err = ERR_INIT;
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	const struct remote_cmd cmd = { .script = "sleep 3600", .timeout_ms = REMOTE_NO_TIMEOUT };
	int64_t begun_ns = slow_real_ns(CLOCK_MONOTONIC);
	auto_client struct sshd_client c;
	struct remote *r;

	(void)state;
	sshd_client_init(&c, &sshd, "id");
	c.login.alive_interval_ms = sample(1000, 0);
	r = log_in(&c.login, &err);
	assert_non_null(r);
	r->root = REMOTE_ROOT_NONE;
	sshd_signal(&sshd, "STOP");
	assert_int_equal(remote_run(r, &cmd, &res, &err), -1);
	assert_int_equal(err.kind, ERR_CONNECT);
	assert_non_null(strstr(err.msg, "lost the connection"));
	assert_true(slow_real_ns(CLOCK_MONOTONIC) - begun_ns >= sample(2, 5) * SLOW_NS);
	remote_close(r);
	sshd_signal(&sshd, "KILL");
}

/* ssh gives up after CountMax + 1 intervals. tests/bench/ssh measures that. */
static void ssh_is_set_to_wait_nine_seconds_for_a_silent_server(void **state)
{
	auto_err struct err err = ERR_INIT;
	auto_client struct sshd_client c;
	struct remote *r;
	char dir[64];

	(void)state;
	sshd_client_init(&c, &sshd, "id");
	c.login.alive_interval_ms = 0;
	r = log_in(&c.login, &err);
	assert_non_null(r);
	find_way(sshd.port, dir);
	SYSTEM("[ $(ssh -G -F %s/conf node | grep -cx -e 'serveraliveinterval 3' -e 'serveralivecountmax 2') = 2 ]", dir);
	remote_close(r);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(closing_leaves_nothing),
		cmocka_unit_test(a_program_that_is_killed_leaves_nothing),
		cmocka_unit_test(a_program_that_is_killed_while_it_connects_leaves_nothing),
		cmocka_unit_test(ssh_gives_up_a_server_that_says_nothing),
		cmocka_unit_test(an_interrupt_ends_connecting_and_leaves_nothing),
		cmocka_unit_test(many_connect_at_once),
		cmocka_unit_test(a_command_goes_nowhere_else_if_its_connection_is_gone),
		cmocka_unit_test(ssh_is_set_to_wait_nine_seconds_for_a_silent_server),
		cmocka_unit_test(a_server_that_stopped_is_noticed),
	};

	return cmocka_run_group_tests(tests, setup, teardown);
}
