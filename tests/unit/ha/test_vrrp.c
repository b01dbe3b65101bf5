#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "ha/ha.h"

/* Counts through every combination of states, as digits of a number. */
static bool next_combination(enum ha_state *states, size_t n)
{
	for (size_t i = 0; i < n; i++) {
		if (states[i] != HA_NODE_DOWN) {
			states[i]++;
			return true;
		}
		states[i] = HA_HEALTHY;
	}
	return false;
}

static int first_in_state(const enum ha_state *states, size_t n, enum ha_state wanted)
{
	for (size_t i = 0; i < n; i++)
		if (states[i] == wanted)
			return (int)i;
	return -1;
}

/* The holder, unless only others serve; else the first that serves, or that runs. A node that is left alone, without
 * etcd's quorum, gives the VIP up. */
static int wanted(const enum ha_state *states, size_t n, int current)
{
	size_t down = 0;

	for (size_t i = 0; i < n; i++)
		down += states[i] == HA_NODE_DOWN;
	if (first_in_state(states, n, HA_HEALTHY) >= 0)
		return current >= 0 && states[current] == HA_HEALTHY ? current : first_in_state(states, n, HA_HEALTHY);
	if (down == n || (n > 1 && down == n - 1))
		return -1;
	if (current >= 0 && states[current] != HA_NODE_DOWN)
		return current;
	for (current = 0; states[current] == HA_NODE_DOWN; current++)
		;
	return current;
}

static void the_best_node_wins_in_every_combination_and_keeps_the_vip(void **state)
{
	(void)state;
	for (size_t n = 1; n <= 6; n++) {
		enum ha_state states[6] = { HA_HEALTHY };

		do {
			for (int current = -1; current < (int)n; current++)
				assert_int_equal(ha_holder(states, n, current), wanted(states, n, current));
		} while (next_combination(states, n));
	}
}

static void priorities_stay_in_the_range_of_vrrp(void **state)
{
	(void)state;
	for (size_t n = 1; n <= HA_PEERS_MAX; n++) {
		assert_int_equal(ha_priority(n, 0), 254);
		assert_true(ha_priority(n, n - 1) >= 1);
		for (size_t i = 1; i < n; i++)
			assert_true(ha_priority(n, i - 1) > ha_priority(n, i));
	}
}

static void quorum_is_that_of_etcd(void **state)
{
	static const int survives[] = { 0, 0, 0, 1, 1, 2, 2, 3 };

	(void)state;
	for (int n = 1; n <= 7; n++) {
		assert_int_equal(ha_majority(n), n / 2 + 1);
		assert_int_equal(ha_survives(n), survives[n]);
	}
	assert_int_equal(ha_survives(0), 0);
}

static void odd_numbers_from_three_to_seven_need_no_advice(void **state)
{
	(void)state;
	for (int n = 0; n <= 9; n++)
		assert_int_equal(ha_advice(n) == NULL, n == 3 || n == 5 || n == 7);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_best_node_wins_in_every_combination_and_keeps_the_vip),
		cmocka_unit_test(priorities_stay_in_the_range_of_vrrp),
		cmocka_unit_test(quorum_is_that_of_etcd),
		cmocka_unit_test(odd_numbers_from_three_to_seven_need_no_advice),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
