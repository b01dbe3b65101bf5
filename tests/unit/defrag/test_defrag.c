/* Defragmentation of etcd. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "../steps/apply.h"
#include "round/round.h"
#include "defrag/defrag.h"

static int defragment(struct run *r, struct err *err)
{
	return cluster_open(r, err) < 0 ? -1 : defrag_members(r, false, err);
}

static void members_are_defragmented_one_by_one_and_the_leader_last(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	sim_start(&s);
	assert_applies(&s, true);
	s.full = true;
	if (run_recipe_on(&s, defragment, &told, &err) < 0)
		fail_msg("%s", err.msg);
	assert_string_equal(s.defragmented, "2 3 1 ");
	assert_int_not_equal(s.leader, 0);
	assert_true(s.full && !s.compacted);
	sim_stop(&s);
}

static int disarm(struct run *r, struct err *err)
{
	return cluster_open(r, err) < 0 ? -1 : defrag_members(r, true, err);
}

static void a_full_database_loses_its_history_and_its_alarm_when_asked(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	sim_start(&s);
	assert_applies(&s, true);
	s.full = s.dry_run = true;
	s.restarting = 3;
	if (run_recipe_on(&s, disarm, &told, &err) < 0)
		fail_msg("%s", err.msg);
	assert_true(s.full && !s.compacted && !*s.defragmented);
	s.dry_run = false;
	if (run_recipe_on(&s, disarm, &told, &err) < 0)
		fail_msg("%s", err.msg);
	assert_true(s.compacted && !s.full);
	assert_string_equal(s.defragmented, "2 3 1 ");
	sim_stop(&s);
}

/* A full database takes no writes, so every attempt names the same revision. */
static void the_history_can_be_deleted_twice(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	sim_start(&s);
	assert_applies(&s, true);
	s.full = s.drops_compaction = true;
	if (run_recipe_on(&s, disarm, &told, &err) < 0)
		fail_msg("%s", err.msg);
	assert_false(s.full);
	sim_stop(&s);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(members_are_defragmented_one_by_one_and_the_leader_last),
		cmocka_unit_test(a_full_database_loses_its_history_and_its_alarm_when_asked),
		cmocka_unit_test(the_history_can_be_deleted_twice),
	};

	return cmocka_run_group_tests(tests, setup, cleanup);
}
