/* A client whose endpoint exists only on the nodes uses the servers behind it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "../slow.h"
#include "server.h"

static struct server a, b;
static int closed, closed_fd;

static void list(void *ctx, const char *host, struct strs *servers)
{
	assert_string_equal(host, "127.0.0.1");
	for (const int *port = ctx; *port; port++)
		strs_printf(servers, "127.0.0.1:%d", *port);
}

#define OPEN(...) open_at("127.0.0.1", closed, &test_ca, &(struct kube_dial){ .ctx = (int[]){ __VA_ARGS__, 0 }, .behind = list }, "")

static bool works(struct kube *k)
{
	auto_err struct err err = ERR_INIT;

	return kube_healthy(k, 15000, &err) == 0;
}

static void one_request_skips_servers_that_are_down(void **state)
{
	auto_kube struct kube *k = OPEN(closed, closed, a.port, b.port), *none = OPEN(closed, closed);

	(void)state;
	assert_healthy(k);
	assert_healthy(k);
	assert_int_equal(a.requests, 2);
	assert_false(works(none));
}

static void the_request_after_a_failure_takes_the_next(void **state)
{
	auto_kube struct kube *k = OPEN(a.port, b.port);

	(void)state;
	a.answers[0] = server_json("500 Internal Server Error", "{}");
	b.answers[0] = ANSWER_HANG_UP;
	assert_false(works(k));
	assert_int_equal(b.requests, 0);
	assert_false(works(k));
	assert_healthy(k);
	assert_int_equal(a.requests, 2);
}

static void a_chosen_server_has_no_stand_in(void **state)
{
	auto_kube struct kube *k = OPEN(a.port, b.port), *own = kube_open_at(k, "127.0.0.1", closed);

	(void)state;
	assert_false(works(own));
	kube_connect_to(own, NULL, 0);
	assert_healthy(own);
}

static int begin(void **state)
{
	(void)state;
	closed = closed_port(&closed_fd);
	server_start(&a);
	server_start(&b);
	a.answers[0] = a.answers[1] = b.answers[0] = b.answers[1] = ANSWER_OK;
	return 0;
}

static int end(void **state)
{
	(void)state;
	server_stop(&a);
	server_stop(&b);
	return close(closed_fd);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(one_request_skips_servers_that_are_down, begin, end),
		cmocka_unit_test_setup_teardown(the_request_after_a_failure_takes_the_next, begin, end),
		cmocka_unit_test_setup_teardown(a_chosen_server_has_no_stand_in, begin, end),
	};

	slow_on_pause = slow_pass;
	return cmocka_run_group_tests(tests, make_test_certs, release_test_certs);
}
