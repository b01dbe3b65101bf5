/* What a run prints without a terminal. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <unistd.h>

#include "term/term.h"

static void tell(struct term *t, const char *node, enum term_mark mark, const char *text)
{
	term_event(t, &(struct term_event){ .kind = "step", .node = node, .title = "joining", .mark = mark, .text = text });
}

static void assert_prints(void (*play)(struct term *t), const char *expected)
{
	static const char *const nodes[] = { "m1", "m2", NULL };
	struct term *t = term_new(TERM_PLAIN, "apply", nodes, false);
	FILE *file = MUST(tmpfile());
	int saved = dup(2);
	char text[1000] = "";

	dup2(fileno(file), 2);
	play(t);
	term_free(t);
	dup2(saved, 2);
	close(saved);
	assert_true(pread(fileno(file), text, sizeof(text) - 1, 0) > 0);
	fclose(file);
	assert_string_equal(text, expected);
}

static void wait_for_20_s(struct term *t)
{
	tell(t, "m1", TERM_RUNNING, NULL);
	tell(t, "m2", TERM_RUNNING, NULL);
	term_event(t, &(struct term_event){ .kind = "progress", .node = "m2", .text = "etcd" });
	for (int i = 0; i < 200; i++)
		term_tick(t);
}

static void a_long_step_is_named(void **state)
{
	(void)state;
	assert_prints(wait_for_20_s, "m1: still joining\nm2: still joining: etcd\n");
}

static void fail_twice(struct term *t)
{
	auto_free char *first = buf_text("%0400d; log: m1.log", 0), *second = buf_text("%0400d; log: m2.log", 0);

	tell(t, "m1", TERM_FAILED, first);
	tell(t, "m2", TERM_FAILED, second);
}

static void plan(struct term *t, const char *node, const char *action)
{
	term_event(t, &(struct term_event){ .kind = "step", .node = node, .title = action, .mark = TERM_WOULD });
}

static void plan_round(struct term *t)
{
	plan(t, "m1", "check");
	plan(t, "m1", "reboot");
	plan(t, "m2", "check");
	plan(t, "m2", "drain");
	plan(t, "m2", "reboot");
}

static void plan_stages(struct term *t)
{
	plan(t, "m1", "restart");
	plan(t, "m2", "restart");
	plan(t, NULL, "switch keys");
	plan(t, "m1", "restart");
	plan(t, "m2", "restart");
}

static void shared_lines_keep_the_order_of_each_node(void **state)
{
	(void)state;
	assert_prints(plan_round, "m1, m2: would check\nm1: would reboot\nm2: would drain\nm2: would reboot\n");
	assert_prints(plan_stages, "m1, m2: would restart\nwould switch keys\nm1, m2: would restart\n");
}

static void note_at(struct term *t, int ms, const char *node, const char *text)
{
	term_event(t, &(struct term_event){ .kind = "note", .node = node, .text = text, .ms = ms });
}

static void follow_an_older_line(struct term *t)
{
	note_at(t, 0, "m1", "first");
	note_at(t, 310, "m1", "second");
	note_at(t, 320, "m2", "second");
	for (int i = 0; i < 4; i++)
		term_tick(t);
	note_at(t, 800, "m2", "first");
}

static void a_line_waits_for_other_nodes_whatever_came_before(void **state)
{
	(void)state;
	assert_prints(follow_an_older_line, "m1: first\nm1, m2: second\nm2: first\n");
}

static void a_long_error_stands_once(void **state)
{
	auto_free char *expected = buf_text("m1: %0400d; log: m1.log\nm2: failed in the same way as m1; log: m2.log\n", 0);

	(void)state;
	assert_prints(fail_twice, expected);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_long_step_is_named),
		cmocka_unit_test(shared_lines_keep_the_order_of_each_node),
		cmocka_unit_test(a_line_waits_for_other_nodes_whatever_came_before),
		cmocka_unit_test(a_long_error_stands_once),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
