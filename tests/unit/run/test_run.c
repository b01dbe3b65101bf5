#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "../slow.h"
#include "../fake.h"
#include "base/strs.h"
#include "run/event.h"
#include "run/start.h"

enum { MOST = 8 };

/* A node whose step is done when `value` has reached `goal`. */
struct thing {
	int value, goal, applied, checked;
	bool lazy, broken;
	int lost; /* checks that find no connection */
	bool lost_after; /* apply does its work, and loses the connection */
	_Atomic int *stop; /* set while it is worked on, as a signal would */
};

static struct thing things[MOST];
static struct node nodes[MOST];
static struct run run;
static struct strs events;
static struct err err;
static int running, most_running, connected;

static struct thing *thing_of(const struct node *n)
{
	return n->name ? &things[n - nodes] : &things[0];
}

static int check(struct node *n, struct err *why)
{
	struct thing *t = thing_of(n);

	t->checked++;
	if (t->broken)
		return err_set(why, ERR_REMOTE, "broken");
	if (t->lost && t->lost--)
		return err_set(why, ERR_CONNECT, "lost");
	if (t->value != t->goal)
		run_todo(n, "would go to %d", t->goal);
	return t->value == t->goal;
}

static int apply(struct node *n, struct err *why)
{
	struct thing *t = thing_of(n);
	int now = __atomic_add_fetch(&running, 1, __ATOMIC_SEQ_CST);
	int most = __atomic_load_n(&most_running, __ATOMIC_SEQ_CST);

	while (now > most && !__atomic_compare_exchange_n(&most_running, &most, now, false,
							  __ATOMIC_SEQ_CST, __ATOMIC_SEQ_CST))
		;
	usleep(2000);
	__atomic_sub_fetch(&running, 1, __ATOMIC_SEQ_CST);
	t->applied++;
	t->value = t->lazy ? t->value : t->goal;
	if (t->lost_after)
		return err_set(why, ERR_CONNECT, "lost");
	if (t->stop)
		*t->stop = 1;
	return 0;
}

static const struct step reach = {
	.name = "reach", .doing = "reaching the goal", .action = "reach the goal", .done = "reached the goal",
	.check = check, .apply = apply,
};

static int reach_goal(struct node *n, struct err *why)
{
	return run_step(n, &reach, why);
}

static void record(void *ctx, const struct run_event *e)
{
	if (e->type == RUN_STEP)
		strs_printf(ctx, "%s %s %s %s%s%s", e->phase, e->node ? e->node : "-", e->step,
			    run_state_name(e->state), e->text ? " " : "", e->text ? e->text : "");
	else if (e->type == RUN_NOTE)
		strs_printf(ctx, "note %s: %s", e->node, e->text);
}

/* The first node can be connected again. */
static struct remote *connect_again(void *ctx, const struct inv_node *n, const char *address, _Atomic enum remote_contact *contact, struct err *why)
{
	(void)ctx, (void)address, (void)contact;
	__atomic_add_fetch(&connected, 1, __ATOMIC_SEQ_CST);
	if (strcmp(n->name, "m1")) {
		err_set(why, ERR_CONNECT, "no route");
		return NULL;
	}
	return remote_fake();
}

static struct inv_node inv[MOST];

static void begin(size_t n)
{
	static const char *const names[MOST] = { "m1", "m2", "m3", "m4", "m5", "m6", "m7", "m8" };

	run = (struct run){ .nodes = nodes, .n = n, .all.run = &run, .observer = { .event = record, .ctx = &events },
			    .opt = { .connect = connect_again, .patience_ms = 1 } };
	for (size_t i = 0; i < n; i++) {
		inv[i] = (struct inv_node){ .name = names[i] };
		nodes[i] = (struct node){ .name = names[i], .inv = &inv[i], .run = &run };
	}
	running = most_running = connected = 0;
}

static int setup(void **state)
{
	(void)state;
	memset(things, 0, sizeof(things));
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	for (size_t i = 0; i < run.n; i++)
		remote_close(nodes[i].remote);
	strs_release(&events);
	events = (struct strs)STRS_INIT;
	err_clear(&err);
	return 0;
}

/* ---- recipes ---- */

static int every(struct run *r, struct err *why)
{
	run_phase(r, "first");
	return run_each(r, NULL, 0, reach_goal, why);
}

static int twice(struct run *r, struct err *why)
{
	int rc = every(r, why);

	run_phase(r, "second");
	return rc | run_each(r, NULL, 0, reach_goal, why);
}

static int whole(struct run *r, struct err *why)
{
	run_phase(r, "whole");
	return run_step(&r->all, &reach, why);
}

static int cleans_up(struct run *r, struct err *why)
{
	static const struct step end = { .name = "end", .doing = "cleaning up", .apply = apply, .cleanup = true };
	int rc = every(r, why);

	return run_step(&r->all, &end, why) < 0 ? -1 : rc;
}

static bool is_m2(const struct node *n)
{
	return !strcmp(n->name, "m2");
}

static int only_m2(struct run *r, struct err *why)
{
	return run_each(r, is_m2, 0, reach_goal, why);
}

/* ---- steps ---- */

static void a_step_is_checked_applied_and_checked(void **state)
{
	(void)state;
	begin(1);
	things[0].goal = 1;
	assert_int_equal(run_start(&run, every, &err), 0);
	assert_int_equal(things[0].checked, 2);
	assert_int_equal(things[0].applied, 1);
	assert_true(run.changed && nodes[0].changed);
	assert_int_equal(events.n, 2); /* what there is to do is not told */
	assert_string_equal(events.v[0], "first m1 reach running");
	assert_string_equal(events.v[1], "first m1 reach changed");
}

static void what_is_done_is_left_alone(void **state)
{
	(void)state;
	begin(1);
	assert_int_equal(run_start(&run, every, &err), 0);
	assert_int_equal(things[0].applied, 0);
	assert_false(run.changed);
	assert_string_equal(events.v[1], "first m1 reach unchanged");
}

static void a_step_that_did_not_help_is_an_error(void **state)
{
	(void)state;
	begin(1);
	things[0] = (struct thing){ .goal = 1, .lazy = true };
	assert_int_equal(run_start(&run, every, &err), -1);
	assert_string_equal(err.msg, "m1: reaching the goal did not take effect (hactl still would go to 1)");
}

static int wait_in_vain(struct node *n, struct err *why)
{
	struct clock_poll poll = run_poll(n->run, 1000, 10);

	do
		run_saw("the door is shut");
	while (run_pause(n->run, &poll));
	return err_set(why, ERR_FAILED, "timed out; knock");
}

static int knocks(struct run *r, struct err *why)
{
	return run_step(r->nodes, &(struct step){ .name = "wait", .doing = "waiting", .check = wait_in_vain }, why);
}

static void a_timeout_has_what_was_seen(void **state)
{
	(void)state;
	begin(1);
	assert_int_equal(run_start(&run, knocks, &err), -1);
	assert_string_equal(err.msg, "m1: timed out (last seen: the door is shut); knock");
}

static void a_dry_run_tells_and_applies_nothing(void **state)
{
	(void)state;
	begin(2);
	things[0].goal = 1;
	run.dry_run = true;
	run.parallel = 1;
	assert_int_equal(run_start(&run, every, &err), 0);
	assert_int_equal(things[0].applied, 0);
	assert_true(run.would_change);
	assert_false(run.changed);
	assert_string_equal(events.v[1], "note m1: would go to 1");
	assert_string_equal(events.v[2], "first m1 reach would-change");
}

static int check_after(struct node *n, struct err *why)
{
	return err_set(why, ERR_FAILED, "%s does not exist", n->name);
}

static int after_a_change(struct run *r, struct err *why)
{
	static const struct step next = { .name = "next", .doing = "going on", .check = check_after, .apply = apply };

	return run_step(&r->nodes[0], &reach, why) < 0 ? -1 : run_step(&r->nodes[0], &next, why);
}

static void a_dry_run_expects_what_an_earlier_step_would_have_made(void **state)
{
	(void)state;
	begin(1);
	things[0].goal = 1;
	run.dry_run = true;
	assert_int_equal(run_start(&run, after_a_change, &err), 0);
	things[0].goal = 0;
	run.would_change = false;
	assert_int_equal(run_start(&run, after_a_change, &err), -1);
}

static void a_step_of_the_whole_cluster_names_no_node(void **state)
{
	(void)state;
	begin(2);
	things[0].broken = true;
	assert_int_equal(run_start(&run, whole, &err), -1);
	assert_string_equal(err.msg, "broken");
	assert_int_equal(things[1].checked, 0);
	assert_string_equal(events.v[1], "whole - reach failed broken");
}

/* ---- lost connections ---- */

static void a_step_is_repeated_once_when_its_connection_comes_back(void **state)
{
	(void)state;
	begin(2);
	run.opt.reconnects = true;
	things[0] = things[1] = (struct thing){ .goal = 1, .lost = 1 };
	for (int i = 0; i < 2; i++) {
		nodes[i].remote = remote_fake();
		remote_fake_fail(nodes[i].remote, 1);
	}
	assert_int_equal(run_start(&run, every, &err), -1);
	assert_non_null(strstr(err.msg, "m2: lost; reconnecting failed: no route"));
	assert_int_equal(things[0].applied, 1);
	assert_int_equal(things[1].applied, 0);
}

static void what_was_done_before_the_connection_was_lost_is_a_change(void **state)
{
	(void)state;
	begin(1);
	run.opt.reconnects = true;
	things[0] = (struct thing){ .goal = 1, .lost_after = true };
	nodes[0].remote = remote_fake();
	remote_fake_fail(nodes[0].remote, 1);
	assert_int_equal(run_start(&run, every, &err), 0);
	assert_int_equal(things[0].applied, 1);
	assert_true(run.changed);
	assert_string_equal(events.v[events.n - 1], "first m1 reach changed");
}

static void what_fails_otherwise_is_not_repeated(void **state)
{
	(void)state;
	begin(1);
	run.opt.reconnects = true;
	things[0].broken = true;
	assert_int_equal(run_start(&run, whole, &err), -1);
	assert_int_equal(things[0].checked, 1);
	assert_int_equal(connected, 0);
}

/* ---- nodes ---- */

static void a_failed_node_does_not_stop_the_others_and_is_skipped_from_then_on(void **state)
{
	(void)state;
	begin(2);
	things[0] = (struct thing){ .broken = true, .goal = 1 };
	things[1].goal = 1;
	assert_int_equal(run_start(&run, twice, &err), -1);
	assert_int_equal(err.kind, ERR_REMOTE);
	assert_string_equal(err.msg, "m1: broken");
	assert_int_equal(things[0].checked, 1);
	assert_int_equal(things[1].checked, 3);
}

static void several_failed_nodes_are_counted(void **state)
{
	(void)state;
	begin(3);
	things[0].broken = things[1].broken = true;
	run.parallel = 1;
	assert_int_equal(run_start(&run, every, &err), -1);
	assert_string_equal(err.msg, "2 failures, first: m1: broken");
}

static void assert_failed_nodes(const char *want)
{
	auto_free char *got = run_name_failed(&run);

	assert_string_equal(got ? got : "none", want);
}

static void helpers_count_only_if_they_fail_or_are_alone(void **state)
{
	(void)state;
	begin(5);
	assert_failed_nodes("none");
	nodes[1].failed = true;
	assert_failed_nodes("1 of 5 nodes");
	nodes[1].target = true;
	assert_failed_nodes("m2");
	nodes[2].target = nodes[3].failed = true;
	assert_failed_nodes("2 of 3 nodes");
}

static void only_picked_nodes_are_worked_on(void **state)
{
	(void)state;
	begin(3);
	assert_int_equal(run_start(&run, only_m2, &err), 0);
	assert_int_equal(things[0].checked + things[2].checked, 0);
	assert_int_equal(things[1].checked, 1);
}

static int narrow_node(struct node *n, struct err *why)
{
	static const struct step narrow = { .name = "narrow", .doing = "reaching the goal", .check = check, .apply = apply, .at_once = 2 };

	return run_step(n, &narrow, why);
}

static int narrow(struct run *r, struct err *why)
{
	return run_each(r, NULL, 0, narrow_node, why);
}

static void a_narrow_step_lets_only_so_many_nodes_in(void **state)
{
	(void)state;
	begin(MOST);
	for (int i = 0; i < MOST; i++)
		things[i].goal = 1;
	assert_int_equal(run_start(&run, narrow, &err), 0);
	assert_true(most_running <= 2);
	for (int i = 0; i < MOST; i++)
		assert_int_equal(things[i].value, 1);
}

/* ---- Ctrl-C ---- */

static void a_stop_ends_the_run_before_the_next_step_but_not_the_cleanup(void **state)
{
	const _Atomic int stop = 1;

	(void)state;
	begin(1);
	run.stop = &stop;
	assert_int_equal(run_start(&run, cleans_up, &err), -1);
	assert_int_equal(err.kind, ERR_INTERRUPTED);
	assert_string_equal(events.v[0], "first - end running");
	assert_int_equal(things[0].checked, 0);
}

static void a_run_that_was_stopped_after_a_change_can_continue(void **state)
{
	_Atomic int stop = 0;

	(void)state;
	begin(2);
	things[0] = (struct thing){ .goal = 1, .stop = &stop };
	things[1].goal = 1;
	run.stop = &stop;
	run.parallel = 1;
	assert_int_equal(run_start(&run, twice, &err), -1);
	assert_string_equal(err.msg, "interrupted; run the same command again to continue");
}

static void a_run_stopped_before_it_changed_anything_says_that(void **state)
{
	const _Atomic int stop = 1;

	(void)state;
	begin(1);
	things[0].goal = 1;
	run.stop = &stop;
	assert_int_equal(run_start(&run, every, &err), -1);
	assert_int_equal(events.n, 0);
	assert_string_equal(err.msg, "interrupted; nothing was changed");
}

static int break_off(struct node *n, struct err *why)
{
	(void)n;
	return err_set(why, ERR_INTERRUPTED, "interrupted");
}

static int half(struct run *r, struct err *why)
{
	static const struct step step = { .name = "half", .doing = "changing", .apply = break_off };

	return run_step(&r->nodes[0], &step, why);
}

static void a_step_that_broke_off_may_have_changed_something(void **state)
{
	(void)state;
	begin(1);
	assert_int_equal(run_start(&run, half, &err), -1);
	assert_string_equal(err.msg, "m1: interrupted; run the same command again to continue");
}

static _Atomic int ctrl_c;
static bool waits;

static int fail_after_ctrl_c(struct node *n, struct err *why)
{
	struct clock_poll poll = run_poll(n->run, 60000, 100);

	ctrl_c = 1;
	while (waits && run_pause(n->run, &poll))
		;
	return err_set(why, ERR_UNHEALTHY, "no answer; check the server");
}

static int in_a_step(struct run *r, struct err *why)
{
	static const struct step step = { .name = "wait", .doing = "waiting", .apply = fail_after_ctrl_c };

	return run_step(&r->nodes[0], &step, why);
}

static int between_steps(struct run *r, struct err *why)
{
	return fail_after_ctrl_c(&r->all, why);
}

static void assert_stops(run_recipe *recipe, enum err_kind kind, const char *msg)
{
	begin(1);
	ctrl_c = 0;
	run.stop = &ctrl_c;
	assert_int_equal(run_start(&run, recipe, &err), -1);
	assert_int_equal(err.kind, kind);
	assert_string_equal(err.msg, msg);
}

static void a_wait_that_was_stopped_is_no_failure(void **state)
{
	(void)state;
	waits = true;
	assert_stops(in_a_step, ERR_INTERRUPTED, "m1: interrupted while waiting; last seen: no answer; check the server");
}

static void nor_is_one_between_steps(void **state)
{
	(void)state;
	waits = true;
	assert_stops(between_steps, ERR_INTERRUPTED, "interrupted while waiting; last seen: no answer; check the server");
}

static void a_stop_hides_no_other_failure(void **state)
{
	(void)state;
	waits = false;
	assert_stops(in_a_step, ERR_UNHEALTHY, "m1: no answer; check the server");
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_step_is_checked_applied_and_checked),
		TEST(what_is_done_is_left_alone),
		TEST(a_step_that_did_not_help_is_an_error),
		TEST(a_timeout_has_what_was_seen),
		TEST(a_dry_run_tells_and_applies_nothing),
		TEST(a_dry_run_expects_what_an_earlier_step_would_have_made),
		TEST(a_step_of_the_whole_cluster_names_no_node),
		TEST(a_step_is_repeated_once_when_its_connection_comes_back),
		TEST(what_was_done_before_the_connection_was_lost_is_a_change),
		TEST(what_fails_otherwise_is_not_repeated),
		TEST(a_failed_node_does_not_stop_the_others_and_is_skipped_from_then_on),
		TEST(several_failed_nodes_are_counted),
		TEST(helpers_count_only_if_they_fail_or_are_alone),
		TEST(only_picked_nodes_are_worked_on),
		TEST(a_narrow_step_lets_only_so_many_nodes_in),
		TEST(a_stop_ends_the_run_before_the_next_step_but_not_the_cleanup),
		TEST(a_run_that_was_stopped_after_a_change_can_continue),
		TEST(a_run_stopped_before_it_changed_anything_says_that),
		TEST(a_step_that_broke_off_may_have_changed_something),
		TEST(a_wait_that_was_stopped_is_no_failure),
		TEST(nor_is_one_between_steps),
		TEST(a_stop_hides_no_other_failure),
	};

	slow_on_pause = slow_pass;
	return cmocka_run_group_tests(tests, NULL, NULL);
}
