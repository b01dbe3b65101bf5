/* The lock on nodes whose sessions come and go within a run. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <signal.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "../slow.h"
#include "../fake.h"
#include "run/lock.h"

static struct inv_node inv[2] = { { .name = "m1", .control_plane = true }, { .name = "m2", .control_plane = true } };
static struct node nodes[2];
static struct run run;

static struct remote *session(void)
{
	struct remote *r = remote_fake();

	remote_fake_answer(r, ":", 0, "", "");
	return r;
}

static int setup(void **state)
{
	auto_err struct err err = ERR_INIT;

	(void)state;
	run = (struct run){ .nodes = nodes, .n = 2, .all.run = &run, .opt = { .who = "a test" } };
	for (size_t i = 0; i < 2; i++)
		nodes[i] = (struct node){ .name = inv[i].name, .inv = &inv[i], .run = &run, .remote = session() };
	assert_int_equal(run_lock(&run, &err), 0);
	assert_non_null(run.held);
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	run_unlock(&run);
	slow_keeper.cond = NULL;
	for (size_t i = 0; i < 2; i++)
		remote_close(nodes[i].remote);
	return 0;
}

static void a_node_that_is_back_is_locked_again(void **state)
{
	(void)state;
	for (int i = 0; i < 5; i++) { /* more often than there are nodes */
		run_lock_leave(&nodes[i % 2]);
		remote_close(nodes[i % 2].remote);
		nodes[i % 2].remote = session();
		run_lock_again(&nodes[i % 2]);
		run_lock_again(&nodes[i % 2]); /* it is, already */
		assert_null(run.lock_lost);
	}
	run_lock_leave(&nodes[0]);
	run_lock_again(&(struct node){ .name = "m1", .inv = &inv[0], .run = &run }); /* there is no session yet */
	assert_null(run.lock_lost);
	remote_fake_fail(nodes[0].remote, 1);
	run_lock_again(&nodes[0]);
	assert_string_equal(run.lock_lost, "m1");
}

/* m1's session is lost: its lock was not held for a while. */
static void lose_m1(struct remote *fresh)
{
	auto_err struct err err = ERR_INIT;

	run_lock_forget(&nodes[0]);
	run.lock_lost = nodes[0].name;
	nodes[0].lock_broken = true;
	assert_int_equal(run_lock_move(&nodes[0], fresh, &err), 0);
	remote_close(nodes[0].remote);
	nodes[0].remote = fresh;
	run_lock_moved(&nodes[0]);
}

static void a_lock_that_was_lost_is_no_matter_while_another_was_held(void **state)
{
	(void)state;
	lose_m1(session());
	assert_null(run.lock_lost);
}

static void nor_is_one_that_the_run_never_needed_again(void **state)
{
	(void)state;
	run_lock_forget(&nodes[0]);
	run.lock_lost = nodes[0].name;
	nodes[0].lock_broken = true;
	run_unlock(&run);
	assert_null(run.lock_lost);
}

static void a_lock_that_was_lost_with_all_others_is_told(void **state)
{
	(void)state;
	nodes[1].lock_broken = true;
	lose_m1(session());
	run_unlock(&run);
	assert_string_equal(run.lock_lost, "m1");
}

/* m1's session was busy, so the keeper only saw m2's end. */
static void a_lock_that_was_taken_again_after_all_were_lost_excuses_nothing(void **state)
{
	auto_err struct err err = ERR_INIT;

	(void)state;
	run_lock_forget(&nodes[1]);
	run.lock_lost = nodes[1].name;
	nodes[1].lock_broken = true;
	run_lock_forget(&nodes[0]);
	assert_int_equal(run_lock_move(&nodes[0], nodes[0].remote, &err), 0);
	run_lock_moved(&nodes[0]);
	run_unlock(&run);
	assert_non_null(run.lock_lost);
}

static void a_lock_that_somebody_else_took_meanwhile_ends_the_run(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct remote *fresh = remote_fake();
	int64_t start_ms = clock_ms();

	(void)state;
	remote_fake_answer(fresh, ":", 0, "", "");
	remote_fake_answer(fresh, REMOTE_FAKE_HOLD, 0, "x busy\nsomebody on pc\n", "");
	run_lock_forget(&nodes[0]);
	assert_int_equal(run_lock_move(&nodes[0], fresh, &err), -1);
	if (err.kind != ERR_LOCKED || !strstr(err.msg, "since the connection was lost: somebody on pc"))
		fail_msg("%s", err.msg);
	assert_true(clock_ms() - start_ms >= 2000); /* who only waits for the lock holds it for an instant */
	remote_close(fresh);
}

/* hactl was stopped for a minute. */
static void nothing_changes_without_a_lock(void **state)
{
	auto_err struct err err = ERR_INIT;

	(void)state;
	assert_int_equal(run_lock_confirm(&nodes[0], &err), 0);
	for (int i = 0; i < 2; i++) {
		run_lock_leave(&nodes[i]);
		remote_close(nodes[i].remote);
		nodes[i].remote = session();
	}
	assert_false(run_lock_guards(&run, 0));
	assert_int_equal(run_lock_confirm(&nodes[0], &err), 0);
	assert_true(run_lock_guards(&run, 0));
	run_lock_leave(&nodes[0]);
	remote_fake_answer(nodes[0].remote, REMOTE_FAKE_HOLD, 0, "x busy\nsomebody on pc\n", "");
	assert_int_equal(run_lock_confirm(&nodes[0], &err), -1);
	assert_int_equal(err.kind, ERR_LOCKED);
}

static void a_command_under_the_lock_ends_with_it(void **state)
{
	pid_t pid = fork();
	int status;

	(void)state;
	assert_true(pid >= 0);
	if (!pid) {
		pause();
		_exit(0);
	}
	assert_true(run_lock_guards(&run, pid));
	for (int i = 0; i < 2; i++)
		remote_fake_fail(nodes[i].remote, 1);
	slow_wake_keeper();
	assert_int_equal(waitpid(pid, &status, 0), pid);
	assert_true(WIFSIGNALED(status) && WTERMSIG(status) == SIGTERM);
	assert_false(run_lock_guards(&run, 0));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(a_node_that_is_back_is_locked_again, setup, teardown),
		cmocka_unit_test_setup_teardown(a_lock_that_was_lost_is_no_matter_while_another_was_held, setup, teardown),
		cmocka_unit_test_setup_teardown(nor_is_one_that_the_run_never_needed_again, setup, teardown),
		cmocka_unit_test_setup_teardown(a_lock_that_was_lost_with_all_others_is_told, setup, teardown),
		cmocka_unit_test_setup_teardown(nothing_changes_without_a_lock, setup, teardown),
		cmocka_unit_test_setup_teardown(a_command_under_the_lock_ends_with_it, setup, teardown),
		cmocka_unit_test_setup_teardown(a_lock_that_was_taken_again_after_all_were_lost_excuses_nothing, setup, teardown),
		cmocka_unit_test_setup_teardown(a_lock_that_somebody_else_took_meanwhile_ends_the_run, setup, teardown),
	};

	slow_on_pause = slow_pass;
	return cmocka_run_group_tests(tests, NULL, NULL);
}
