#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <pthread.h>

#include "peer.h"

static struct sshd sshd;

static int setup(void **state)
{
	auto_err struct err err = ERR_INIT;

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

/* Tries a port, and says what must be in the refusal. */
static void assert_fails(const char *host, int port, int timeout_ms, const char *a, const char *b)
{
	auto_err struct err err = ERR_INIT;
	auto_client struct sshd_client c;

	sshd.port = port;
	sshd_client_init(&c, &sshd, "id");
	c.login.host = host;
	c.login.connect_timeout_ms = timeout_ms;
	assert_null(log_in(&c.login, &err));
	assert_int_equal(err.kind, ERR_CONNECT);
	if (!strstr(err.msg, a) || !strstr(err.msg, b))
		print_error("%s\n", err.msg);
	assert_non_null(strstr(err.msg, a));
	assert_non_null(strstr(err.msg, b));
}

static void a_closed_port_is_told_with_the_systems_reason(void **state)
{
	int port;

	(void)state;
	port = reserve_port();
	assert_fails("127.0.0.1", port, HANG_MS, "cannot connect: Connection refused", "sshd is running");
}

static void a_name_that_has_no_address_is_told(void **state)
{
	(void)state;
	assert_fails("no such name", 22, HANG_MS, "cannot resolve 'no such name'", "use an IP address");
}

static void a_server_that_says_nothing_runs_into_the_timeout(void **state)
{
	pthread_t thread;
	int port;
	auto_close int fd = listen_anywhere(&port);

	(void)state;
	assert_int_equal(pthread_create(&thread, NULL, peer_be_silent, &fd), 0);
	assert_fails("127.0.0.1", port, HANG_MS, "timed out (key exchange)", "raise ssh.connectTimeout");
	pthread_join(thread, NULL);
}

/* Drops the first connections, as sshd does beyond MaxStartups, and hands on the others. */
struct dropper {
	int fd, drop, seen;
	const char *says;
};

static void *drop_connections(void *arg)
{
	struct dropper *d = arg;
	int fd;

	for (; d->seen < d->drop && (fd = accept(d->fd, NULL, NULL)) >= 0; d->seen++) {
		char hello[100];

		dprintf(fd, "%s\r\n", d->says);
		(void)!read(fd, hello, sizeof(hello)); /* unread, it would be a reset */
		close(fd);
	}
	return NULL;
}

static void a_dropped_connection_is_tried_again(void **state)
{
	struct dropper d = { .drop = 100, .says = "Exceeded MaxStartups" };
	pthread_t thread;
	int port;

	(void)state;
	d.fd = listen_anywhere(&port);
	assert_int_equal(pthread_create(&thread, NULL, drop_connections, &d), 0);
	slow_on_pause = slow_pass;
	assert_fails("127.0.0.1", port, 1500, "the connection was dropped before the login", "MaxStartups is large enough");
	slow_on_pause = NULL;
	shutdown(d.fd, SHUT_RDWR);
	pthread_join(thread, NULL);
	close(d.fd);
	assert_in_range(d.seen, 2, 4); /* no more fit into the limit */
}

/* sshd refuses all others while one connection has not logged in. */
static void a_connection_that_comes_through_later_logs_in(void **state)
{
	struct remote *r;

	(void)state;
	crowd_comes_through(&sshd, 1, &r);
	remote_close(r);
	sshd_stop(&sshd);
}

static void a_name_with_several_addresses_is_tried_until_one_answers(void **state)
{
	auto_err struct err err = ERR_INIT;
	auto_client struct sshd_client c;
	struct remote *r;

	(void)state;
	sshd_start(&sshd, NULL); /* does not listen on ::1 */
	sshd_client_init(&c, &sshd, "id");
	c.login.host = "localhost";
	c.login.accept_new_host_key = true;
	r = log_in(&c.login, &err);
	assert_non_null(r);
	remote_close(r);
	sshd_stop(&sshd);
}

static void a_server_that_is_no_sshd_is_told(void **state)
{
	struct dropper d = { .drop = 100, .says = "HTTP/1.1 400 Bad Request" };
	pthread_t thread;
	int port;

	(void)state;
	d.fd = listen_anywhere(&port);
	assert_int_equal(pthread_create(&thread, NULL, drop_connections, &d), 0);
	slow_on_pause = slow_pass;
	assert_fails("127.0.0.1", port, 700, "the connection was dropped before the login", "check that sshd listens there");
	slow_on_pause = NULL;
	shutdown(d.fd, SHUT_RDWR);
	pthread_join(thread, NULL);
	close(d.fd);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_closed_port_is_told_with_the_systems_reason),
		cmocka_unit_test(a_name_that_has_no_address_is_told),
		cmocka_unit_test(a_server_that_says_nothing_runs_into_the_timeout),
		cmocka_unit_test(a_dropped_connection_is_tried_again),
		cmocka_unit_test(a_connection_that_comes_through_later_logs_in),
		cmocka_unit_test(a_name_with_several_addresses_is_tried_until_one_answers),
		cmocka_unit_test(a_server_that_is_no_sshd_is_told),
	};

	return cmocka_run_group_tests(tests, setup, teardown);
}
