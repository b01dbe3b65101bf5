#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "../slow.h"
#include "../kube/server.h"
#include "base/clock.h"
#include "probe/probe.h"

#define EVERY_MS 20
#define LIMIT_MS 3000

static struct probe *ask(int port, const char *name, const struct cert *ca, bool is_gentle)
{
	const struct probe_target target = { .host = "127.0.0.1", .port = port, .path = "/livez", .every_ms = EVERY_MS };
	auto_err struct err err = ERR_INIT;
	auto_buf struct buf pem = BUF_INIT;
	struct probe *p;

	buf_puts(&pem, ca->cert_pem);
	p = probe_open(&(struct probe_options){ .targets = &target, .n = 1, .name = name, .ca = &pem,
						.limit_ms = LIMIT_MS, .is_gentle = is_gentle }, &err);
	assert_non_null(p);
	return p;
}

static size_t read_log(struct probe *p, struct probe_log *out)
{
	probe_log_release(out);
	probe_read(p, 0, out);
	return out->n;
}

/* Lets the next request be due, until there are n results. */
static void ask_until(struct probe *p, size_t n, struct probe_log *out)
{
	for (size_t had; (had = read_log(p, out)) < n;) {
		slow_pass(EVERY_MS);
		AWAIT(read_log(p, out) > had);
	}
}

static enum probe_result first_result(const char *answer, const char *name, const struct cert *ca)
{
	auto_probe_log struct probe_log l = { 0 };
	struct server s;

	server_start(&s);
	for (int i = 0; i < SERVER_MAX; i++)
		s.answers[i] = answer;
	struct probe *p = ask(s.port, name, ca, false);

	if (!strcmp(answer, ANSWER_STALL)) {
		AWAIT(server_requests(&s));
		slow_pass(LIMIT_MS);
	}
	AWAIT(read_log(p, &l));
	probe_close(p);
	server_stop(&s);
	return l.v[0].result;
}

static void a_request_that_hangs_hides_nothing(void **state)
{
	auto_probe_log struct probe_log l = { 0 };
	int timeouts = 0, answers = 0;
	struct server s;

	(void)state;
	server_start(&s);
	s.answers[0] = ANSWER_STALL;
	for (int i = 1; i < SERVER_MAX; i++)
		s.answers[i] = ANSWER_OK;
	struct probe *p = ask(s.port, "127.0.0.1", &test_ca, false);

	AWAIT(server_requests(&s));
	ask_until(p, 4, &l);
	slow_pass(LIMIT_MS);
	AWAIT(read_log(p, &l) && l.v[0].result == PROBE_TIMEOUT);
	probe_close(p);
	server_stop(&s);
	for (size_t i = 0; i < l.n; i++) {
		timeouts += l.v[i].result == PROBE_TIMEOUT;
		answers += l.v[i].result == PROBE_OK;
		if (l.v[i].result == PROBE_TIMEOUT)
			assert_true(l.v[i].took_ms >= LIMIT_MS - 5);
	}
	assert_true(answers >= 4);
	assert_int_equal(answers + timeouts, l.n);
}

static int left_ms;

/* The probe's own waits move the clock, so it misses no moment at which it could ask. */
static void pass_what_is_left(int ms)
{
	slow_pass(ms);
	if ((left_ms -= ms) <= 0)
		slow_on_idle = NULL;
}

static void a_gentle_probe_spares_a_server_that_hangs(void **state)
{
	auto_probe_log struct probe_log l = { 0 };
	struct server s;

	(void)state;
	server_start(&s);
	for (int i = 0; i < SERVER_MAX; i++)
		s.answers[i] = ANSWER_STALL;
	struct probe *p = ask(s.port, "127.0.0.1", &test_ca, true);

	AWAIT(server_requests(&s));
	left_ms = LIMIT_MS + 2000;
	slow_on_idle = pass_what_is_left;
	AWAIT(!slow_on_idle && read_log(p, &l) >= 2);
	probe_close(p);
	server_stop(&s);
	assert_true(l.v[1].ms - l.v[0].ms >= 1000);
}

static void results_are_told_apart(void **state)
{
	(void)state;
	assert_int_equal(first_result(ANSWER_OK, "127.0.0.1", &test_ca), PROBE_OK);
	assert_int_equal(first_result("HTTP/1.1 403 Forbidden\r\nContent-Length: 0\r\n\r\n", "127.0.0.1", &test_ca), PROBE_OK);
	assert_int_equal(first_result("HTTP/1.1 500 No\r\nContent-Length: 0\r\n\r\n", "127.0.0.1", &test_ca), PROBE_SICK);
	assert_int_equal(first_result(ANSWER_HANG_UP, "127.0.0.1", &test_ca), PROBE_LOST);
	assert_int_equal(first_result(ANSWER_STALL, "127.0.0.1", &test_ca), PROBE_TIMEOUT);
}

static void who_answers_without_a_certificate_of_the_cluster_is_foreign(void **state)
{
	struct cert other = cert_make(&(struct cert_spec){ .cn = "kubernetes", .ca = 1 });

	(void)state;
	assert_int_equal(first_result(ANSWER_OK, "other.test", &test_ca), PROBE_FOREIGN);
	assert_int_not_equal(first_result(ANSWER_OK, "127.0.0.1", &other), PROBE_OK);
	cert_release(&other);
}

static void nobody_there_is_refused_at_once(void **state)
{
	auto_probe_log struct probe_log l = { 0 };
	int fd, port = closed_port(&fd);

	(void)state;
	struct probe *p = ask(port, "127.0.0.1", &test_ca, false);

	ask_until(p, 3, &l);
	probe_close(p);
	for (size_t i = 0; i < l.n; i++)
		assert_int_equal(l.v[i].result, PROBE_REFUSED);
	close(fd);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_request_that_hangs_hides_nothing),
		cmocka_unit_test(a_gentle_probe_spares_a_server_that_hangs),
		cmocka_unit_test(results_are_told_apart),
		cmocka_unit_test(who_answers_without_a_certificate_of_the_cluster_is_foreign),
		cmocka_unit_test(nobody_there_is_refused_at_once),
	};

	return cmocka_run_group_tests(tests, make_test_certs, release_test_certs);
}
