#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "../clock.h"
#include "run/event.h"
#include "run/run.h"
#include "run/start.h"

enum { LIMIT_MS = 30000, MAX_PAUSE_MS = 1000, NEVER = 1000 };

static struct run run;
static struct err err;
static _Atomic int ctrl_c;
static int turns, last_turn, stop_turn, last_answer, result;
static int64_t waited_ms;
static char progress[200];

static int answer(int before)
{
	ctrl_c = ++turns == stop_turn;
	return turns == last_turn ? last_answer : before;
}

static int knock(struct err *why)
{
	int rc = answer(-1);

	return rc < 0 ? err_set(why, ERR_CONNECT, "knock %d failed with Bearer s3cr3ts3cr3t", turns) : rc;
}

static int awaits(struct node *n, struct err *)
{
	struct clock_poll poll = run_long_poll(n->run, LIMIT_MS, MAX_PAUSE_MS);

	result = RUN_AWAIT(n->run, &poll, answer(0));
	return 0;
}

static int retries(struct node *n, struct err *why)
{
	struct clock_poll poll = run_long_poll(n->run, LIMIT_MS, MAX_PAUSE_MS);

	result = RUN_RETRY(n->run, &poll, knock(why), why);
	return result < 0 ? -1 : 0;
}

static int retries_and_times_out(struct node *n, struct err *why)
{
	return retries(n, why) < 0 || awaits(n, why) < 0 ? -1 : err_set(why, ERR_FAILED, "timed out");
}

static int in_a_step(struct run *r, struct err *why)
{
	return run_step(&r->all, r->data, why);
}

static void observe(void *, const struct run_event *e)
{
	if (e->type == RUN_PROGRESS)
		snprintf(progress, sizeof(progress), "%s", e->text);
}

/* The answer changes to then in the given turn. */
static void wait_with(run_work *work, int turn, int then)
{
	struct step step = { .name = "wait", .doing = "waiting", .check = work };
	int64_t since_ms = clock_ms();

	turns = 0;
	last_turn = turn;
	last_answer = then;
	run.data = &step;
	err_clear(&err);
	int rc = run_start(&run, in_a_step, &err);

	run.data = nullptr;
	waited_ms = clock_ms() - since_ms;
	assert_int_equal(rc, err.msg ? -1 : 0);
}

static int setup(void **)
{
	run = (struct run){ .all.run = &run, .stop = &ctrl_c, .observer = { .event = observe } };
	ctrl_c = stop_turn = 0;
	*progress = '\0';
	return 0;
}

static int teardown(void **)
{
	err_clear(&err);
	return 0;
}

static void the_first_answer_ends_the_wait(void **)
{
	for (int then = -1; then <= 1; then += 2) {
		wait_with(awaits, 1, then);
		assert_true(result == then && turns == 1 && waited_ms == 0);
		wait_with(awaits, 3, then);
		assert_true(result == then && turns == 3 && waited_ms == 20 + 30);
	}
}

static void without_an_answer_the_time_runs_out(void **)
{
	wait_with(awaits, NEVER, 1);
	assert_int_equal(result, 0);
	assert_int_equal(waited_ms, LIMIT_MS);
}

static void a_success_ends_the_retries(void **)
{
	for (int then = 0; then <= 1; then++) {
		wait_with(retries, 3, then);
		assert_true(result == then && turns == 3 && waited_ms == 20 + 30);
		assert_null(err.msg);
	}
}

static void the_last_error_stays(void **)
{
	char last[60];

	wait_with(retries, NEVER, 0);
	snprintf(last, sizeof(last), "knock %d failed with Bearer s3cr3ts3cr3t", turns);
	assert_string_equal(err.msg, last);
	assert_int_equal(err.kind, ERR_CONNECT);
	assert_int_equal(waited_ms, LIMIT_MS);
}

static void an_error_is_shown_without_secrets(void **)
{
	wait_with(retries, 20, 0);
	assert_non_null(strstr(progress, "failed with Bearer"));
	assert_null(strstr(progress, "s3cr3t"));
}

static void a_later_timeout_quotes_no_error_that_has_passed(void **)
{
	wait_with(retries_and_times_out, 3, 0);
	assert_string_equal(err.msg, "timed out");
}

static void ctrl_c_ends_both(void **)
{
	stop_turn = 2;
	wait_with(awaits, NEVER, 1);
	assert_true(result == 0 && turns == 2 && waited_ms == 20);
	ctrl_c = 0;
	wait_with(retries, NEVER, 0);
	assert_true(result == -1 && turns == 2 && waited_ms == 20);
	assert_int_equal(err.kind, ERR_INTERRUPTED);
}

static void a_dry_run_tries_once(void **)
{
	run.dry_run = true;
	wait_with(awaits, NEVER, 1);
	assert_true(result == 0 && turns == 1 && waited_ms == 0);
	wait_with(retries, NEVER, 0);
	assert_true(result == -1 && turns == 1 && waited_ms == 0);
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(the_first_answer_ends_the_wait),
		TEST(without_an_answer_the_time_runs_out),
		TEST(a_success_ends_the_retries),
		TEST(the_last_error_stays),
		TEST(an_error_is_shown_without_secrets),
		TEST(a_later_timeout_quotes_no_error_that_has_passed),
		TEST(ctrl_c_ends_both),
		TEST(a_dry_run_tries_once),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
