#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "cluster/etcd.h"

/* Member 3 is a learner. */
static struct etcd_members list_of(int n)
{
	struct etcd_members l = { calloc((size_t)n, sizeof(*l.v)), (size_t)n };

	for (int i = 0; i < n; i++)
		l.v[i] = (struct etcd_member){ .id = (uint64_t)i + 1, .learner = i == 2 };
	return l;
}

static void add(struct cluster_etcd *e, uint64_t id, uint64_t leader, uint64_t cluster, int listed)
{
	auto_etcd_members struct etcd_members members = list_of(listed);

	cluster_etcd_add(e, &(struct etcd_state){ .id = id, .leader = leader, .cluster = cluster }, &members);
}

static void only_voting_members_of_the_first_cluster_count(void **state)
{
	auto_cluster_etcd struct cluster_etcd e = { .voting = 0 };

	(void)state;
	add(&e, 1, 1, 7, 4);
	add(&e, 3, 1, 7, 4); /* the learner */
	add(&e, 4, 0, 7, 4);
	add(&e, 9, 1, 7, 4); /* removed a moment ago */
	add(&e, 2, 2, 8, 1);
	assert_int_equal(e.members.n, 4);
	assert_int_equal(e.voting, 3);
	assert_int_equal(e.answering, 2);
	assert_int_equal(e.running, 1);
	assert_true(e.members.v[0].runs && !e.members.v[1].answers && !e.members.v[3].runs);
	assert_true(e.members.v[2].answers && !e.members.v[2].runs && e.members.v[3].answers);
}

static void the_list_of_a_member_with_a_leader_replaces_others(void **state)
{
	auto_cluster_etcd struct cluster_etcd e = { .voting = 0 };

	(void)state;
	add(&e, 1, 0, 7, 1);
	assert_int_equal(e.members.n, 1);
	add(&e, 2, 2, 7, 2);
	add(&e, 4, 2, 7, 4);
	assert_int_equal(e.members.n, 2);
	assert_int_equal(e.leader, 2);
	assert_int_equal(e.answering, 2);
	assert_int_equal(e.running, 1);
}

/* It was off when the others were restored from a snapshot. */
static void a_member_that_was_left_behind_does_not_count(void **state)
{
	auto_cluster_etcd struct cluster_etcd e = { .voting = 0 };

	(void)state;
	add(&e, 4, 0, 8, 4);
	add(&e, 1, 1, 7, 1);
	assert_true(e.split);
	assert_int_equal(e.nanswers, 1);
	assert_int_equal(e.answers->cluster, 7);
	assert_int_equal(e.members.n, 1);
	assert_int_equal(e.leader, 1);
	assert_int_equal(e.running, 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_member_that_was_left_behind_does_not_count),
		cmocka_unit_test(only_voting_members_of_the_first_cluster_count),
		cmocka_unit_test(the_list_of_a_member_with_a_leader_replaces_others),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
