#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "../steps/apply.h"
#include "cluster/etcd.h"
#include "run/connect.h"
#include "steps/repair.h"
#include "apply/apply.h"

/* A cluster of three whose third node has what a join left that was cut off. */
static void start_half_joined(struct sim *s, enum sim_member member, const char *begun)
{
	struct sim_node *n = &s->nodes[2];

	sim_start_with(s, member == SIM_ANNOUNCED ? SIM_OLD : SIM_RELEASE); /* a later kubeadm announces only learners */
	assert_applies(s, true);
	n->etcd = n->etcd_data = false;
	n->member = member;
	strcpy(n->interrupted, begun);
}

static void a_member_that_was_announced_and_never_started_is_taken_out_and_its_node_joins(void **state)
{
	struct sim s;

	(void)state;
	start_half_joined(&s, SIM_ANNOUNCED, "join");
	assert_applies(&s, true);
	assert_int_equal(s.taken_out, 1);
	assert_applies(&s, false);
	sim_stop(&s);
}

static int restarts[SIM_NODES];

static bool count_restarts(struct sim_node *n, const char *script)
{
	restarts[n->number - 1] += strstr(script, "ended='kube-apiserver'") && strstr(script, "pod_end TERM \"$ended\"");
	return false;
}

/* Kubernetes 1.20 has no learners. A third member costs no quorum. */
static void the_first_api_server_restarts_after_the_second_member_has_joined(void **state)
{
	struct sim s;

	(void)state;
	sim_start_with(&s, SIM_OLD);
	s.ran = count_restarts;
	assert_applies(&s, true);
	assert_memory_equal(restarts, ((int[SIM_NODES]){ 1 }), sizeof(restarts));
	s.nodes[2].etcd = s.nodes[2].etcd_data = false;
	s.nodes[2].member = SIM_ANNOUNCED;
	strcpy(s.nodes[2].interrupted, "join");
	assert_applies(&s, true);
	assert_memory_equal(restarts, ((int[SIM_NODES]){ 1 }), sizeof(restarts));
	sim_stop(&s);
}

static void a_node_that_fails_does_not_prevent_that_restart(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	memset(restarts, 0, sizeof(restarts));
	sim_start_with(&s, SIM_OLD);
	s.ran = count_restarts;
	s.cuts = "part='\\''prepare'\\''";
	s.cut_for_good = true;
	assert_int_equal(apply(&s, &told, &err), -1);
	assert_string_equal(told.step, "join-control-plane");
	assert_memory_equal(restarts, ((int[SIM_NODES]){ 1 }), sizeof(restarts));
	s.nodes[1].gone = s.nodes[2].gone = false;
	assert_applies(&s, true);
	assert_memory_equal(restarts, ((int[SIM_NODES]){ 1 }), sizeof(restarts));
	sim_stop(&s);
}

static bool is_marked;

static bool keep_mark(struct sim_node *n, const char *script)
{
	if (n->gone) /* the script has not arrived */
		return true;
	if (n->number == 1 && strstr(script, ": >/run/hactl-watches"))
		is_marked = true;
	if (n->number == 1 && strstr(script, "rm -f /run/hactl-watches"))
		is_marked = false;
	return count_restarts(n, script);
}

static void tell_mark(const struct sim_node *n, struct buf *facts)
{
	if (n->number == 1 && is_marked)
		buf_puts(facts, "stale_watches=yes\n");
}

static void the_next_run_makes_up_for_that_restart(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	memset(restarts, 0, sizeof(restarts));
	sim_start_with(&s, SIM_OLD);
	s.ran = keep_mark;
	s.tells = tell_mark;
	s.cuts = "pod_end TERM \"$ended\"";
	s.cut_for_good = true;
	assert_int_equal(apply(&s, &told, &err), -1);
	assert_string_equal(told.step, "end-watches");
	assert_int_equal(restarts[0], 0);
	s.nodes[0].gone = false;
	for (int run = 0; run < 2; run++) {
		assert_applies(&s, true);
		assert_memory_equal(restarts, ((int[SIM_NODES]){ 1 }), sizeof(restarts));
	}
	sim_stop(&s);
}

static int marked;

static void tell_marked(const struct sim_node *n, struct buf *facts)
{
	if (n->number == marked && !restarts[marked - 1])
		buf_puts(facts, "stale_watches=yes\n");
}

static void that_restart_is_for_the_marked_node_beside_any_server_that_answers(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	sim_start(&s);
	assert_applies(&s, true);
	memset(restarts, 0, sizeof(restarts));
	s.ran = count_restarts;
	s.tells = tell_marked;
	marked = 2;
	assert_applies(&s, true);
	assert_memory_equal(restarts, ((int[SIM_NODES]){ 0, 1 }), sizeof(restarts));
	marked = 1;
	s.nodes[1].apiserver = false;
	(void)!apply(&s, &told, &err); /* it may report m2 */
	assert_memory_equal(restarts, ((int[SIM_NODES]){ 1, 1 }), sizeof(restarts));
	sim_stop(&s);
}

static int join_alone(struct run *r, struct err *err)
{
	return apply_prepare(r, err) < 0 ? -1 : apply_join(r, err);
}

static void a_dry_run_names_that_restart(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	sim_start_with(&s, SIM_OLD);
	s.dry_run = true;
	assert_int_equal(run_recipe_on(&s, join_alone, &told, &err), 0);
	assert_string_equal(told.noted, "would restart the API server");
	s.dry_run = false;
	assert_applies(&s, true);
	s.nodes[2].etcd = s.nodes[2].etcd_data = s.nodes[2].apiserver = false;
	s.nodes[2].kubelet_conf = s.nodes[2].listed = false;
	s.nodes[2].member = SIM_NONE;
	s.dry_run = true;
	assert_int_equal(run_recipe_on(&s, join_alone, &told, &err), 0);
	assert_true(told.would_change);
	assert_null(strstr(told.noted, "API server"));
	sim_stop(&s);
}

static int stop_after_the_removal(struct run *r, struct err *err)
{
	r->stop = &((struct sim *)r->opt.ctx)->taken_out;
	return apply_cluster(r, err);
}

static void removing_its_member_counts_as_a_change(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	start_half_joined(&s, SIM_ANNOUNCED, "join");
	s.nodes[2].etcd = s.nodes[2].unmarked = true;
	assert_int_equal(run_recipe_on(&s, stop_after_the_removal, &told, &err), -1);
	assert_int_equal(s.taken_out, 1);
	if (!strstr(err.msg, "again"))
		fail_msg("%s", err.msg);
	sim_stop(&s);
}

static int leave_etcd(struct run *r, struct err *err)
{
	return cluster_open(r, err) < 0 ? -1 : steps_leave_etcd(r, err);
}

static void a_dry_run_reports_that_its_member_would_be_removed(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	start_half_joined(&s, SIM_ANNOUNCED, "join");
	s.nodes[2].etcd = s.nodes[2].unmarked = s.dry_run = true;
	assert_int_equal(run_recipe_on(&s, leave_etcd, &told, &err), 0);
	assert_true(told.would_change);
	assert_int_equal(s.taken_out, 0);
	sim_stop(&s);
}

static void a_node_that_was_deleted_from_the_api_is_registered_again_with_its_role(void **state)
{
	struct sim s;
	int before;

	(void)state;
	sim_start(&s);
	assert_applies(&s, true);
	before = s.nodes[2].kubeadms;
	s.nodes[2].listed = false;
	assert_applies(&s, true);
	assert_false(s.nodes[2].unmarked);
	assert_int_equal(s.nodes[2].kubeadms, before);
	assert_applies(&s, false);
	sim_stop(&s);
}

static void a_learner_that_a_join_left_is_taken_out_and_its_node_joins(void **state)
{
	struct sim s;

	(void)state;
	start_half_joined(&s, SIM_LEARNER, "join");
	assert_applies(&s, true);
	assert_int_equal(s.taken_out, 1);
	sim_stop(&s);
}

static void the_member_of_a_node_that_was_installed_anew_is_taken_out_and_the_node_joins(void **state)
{
	struct sim s;

	(void)state;
	start_half_joined(&s, SIM_STARTED, "");
	s.nodes[2].kubelet_conf = s.nodes[2].apiserver = false;
	assert_applies(&s, true);
	assert_int_equal(s.taken_out, 1);
	sim_stop(&s);
}

/* One of two members runs: etcd has no leader, and the API no answer. */
static void start_without_quorum(struct sim *s)
{
	start_half_joined(s, SIM_ANNOUNCED, "join");
	s->nodes[1].etcd = s->nodes[1].etcd_data = s->nodes[1].kubelet_conf = s->nodes[1].apiserver = false;
	s->nodes[1].listed = false;
	s->nodes[1].member = SIM_NONE;
}

static void a_quorum_lost_to_a_join_that_broke_off_comes_back_by_starting_the_announced_member(void **state)
{
	struct sim s;

	(void)state;
	start_without_quorum(&s);
	assert_applies(&s, true);
	assert_int_equal(s.taken_out, 0);
	assert_applies(&s, false);
	sim_stop(&s);
}

static void an_etcd_without_quorum_is_the_cause_that_is_told(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	start_without_quorum(&s);
	*s.nodes[2].interrupted = '\0'; /* no join of ours */
	assert_int_equal(apply(&s, &told, &err), -1);
	assert_int_equal(err.kind, ERR_QUORUM);
	assert_non_null(strstr(err.msg, "1 of 2 members"));
	assert_non_null(strstr(err.msg, "m3"));
	assert_int_equal(s.taken_out, 0);
	sim_stop(&s);
}

/* m3 has joined etcd as the second member, and nothing more. */
static void start_with_two(struct sim *s)
{
	start_without_quorum(s);
	s->nodes[2].etcd = s->nodes[2].etcd_data = s->nodes[2].unmarked = true;
	s->nodes[2].member = SIM_STARTED;
}

static void a_member_of_two_that_did_not_finish_leaves_etcd_before_its_data_is_deleted(void **state)
{
	struct sim s;

	(void)state;
	start_with_two(&s);
	assert_applies(&s, true);
	assert_int_equal(s.taken_out, 1);
	assert_applies(&s, false);
	sim_stop(&s);
}

static void the_data_of_a_member_that_etcd_does_not_let_go_is_left(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	start_with_two(&s);
	s.keeps_members = true;
	assert_int_equal(apply(&s, &told, &err), -1);
	assert_non_null(strstr(err.msg, "m3"));
	assert_true(s.nodes[2].etcd && s.nodes[2].etcd_data && *s.nodes[2].interrupted && s.nodes[2].listed);
	s.keeps_members = false;
	assert_applies(&s, true);
	sim_stop(&s);
}

static void a_reset_that_a_power_cut_ended_is_done_again(void **state)
{
	struct sim s;

	(void)state;
	start_half_joined(&s, SIM_NONE, "reset");
	s.nodes[2].kubelet_conf = s.nodes[2].apiserver = s.nodes[2].listed = false;
	s.nodes[2].etcd_data = true;
	assert_applies(&s, true);
	assert_applies(&s, false);
	sim_stop(&s);
}

static void a_member_of_the_same_name_elsewhere_is_taken_out_only_with_a_yes(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	start_half_joined(&s, SIM_STARTED, "");
	s.nodes[2].kubelet_conf = s.nodes[2].apiserver = false;
	s.m3_peer = "127.0.1.99";
	assert_int_equal(apply(&s, &told, &err), -1);
	assert_non_null(strstr(err.msg, "127.0.1.99"));
	assert_non_null(strstr(err.msg, "--rejoin m3"));
	assert_int_equal(s.taken_out, 0);
	sim_stop(&s);
}

static void a_member_whose_node_joins_nothing_is_left_alone(void **state)
{
	struct sim s;
	auto_err struct err err = ERR_INIT;
	struct told told;

	(void)state;
	start_half_joined(&s, SIM_STARTED, "");
	s.nodes[2].etcd = s.nodes[2].etcd_data = true;
	if (apply(&s, &told, &err) < 0)
		fail_msg("%s", err.msg);
	assert_int_equal(s.taken_out, 0);
	assert_int_equal(s.nodes[2].member, SIM_STARTED);
	sim_stop(&s);
}

static void a_member_of_another_etcd_does_not_count(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	start_half_joined(&s, SIM_ANNOUNCED, "join");
	s.nodes[1].foreign = true;
	assert_int_equal(apply(&s, &told, &err), -1);
	assert_int_equal(err.kind, ERR_QUORUM);
	assert_int_equal(s.taken_out, 0);
	sim_stop(&s);
}

static void of_two_members_that_were_announced_the_one_that_starts_is_told_from_the_other(void **state)
{
	struct sim s;

	(void)state;
	start_without_quorum(&s);
	s.nodes[1].member = SIM_ANNOUNCED;
	assert_applies(&s, true);
	sim_stop(&s);
}

static void when_a_join_breaks_etcd_no_other_node_joins_it_and_the_next_run_completes(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	sim_start_with(&s, SIM_OLD);
	s.breaks_etcd_join = true;
	assert_int_equal(apply(&s, &told, &err), -1);
	assert_int_equal(s.etcd_joins, 1);
	assert_applies(&s, true);
	sim_stop(&s);
}

static void learners_join_in_one_part_and_no_api_server_restarts(void **state)
{
	struct sim s;

	(void)state;
	memset(restarts, 0, sizeof(restarts));
	sim_start(&s);
	s.ran = count_restarts;
	assert_applies(&s, true);
	assert_int_equal(s.learners, 2);
	assert_int_equal(s.nodes[1].kubeadms + s.nodes[2].kubeadms, 2);
	assert_memory_equal(restarts, ((int[SIM_NODES]){ 0 }), sizeof(restarts));
	sim_stop(&s);
}

static void the_learner_of_a_join_that_fails_makes_room_for_the_other_node(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	sim_start(&s);
	s.breaks_etcd_join = true;
	assert_int_equal(apply(&s, &told, &err), -1);
	assert_string_equal(told.step, "join-control-plane");
	assert_int_equal(s.taken_out, 1);
	assert_int_equal(s.learners, 1);
	assert_applies(&s, true);
	sim_stop(&s);
}

static int look_room(struct node *all, struct err *err)
{
	all->run->now->seed = &all->run->nodes[0];
	return cluster_need_leader(all->run, err);
}

/* As a node asks before it joins etcd. */
static int room(struct run *r, struct err *err)
{
	static const struct step step = { .name = "room", .doing = "changing it", .check = look_room };

	if (node_connect_all(r, err) < 0 || node_facts_all(r, err) < 0)
		return -1;
	return run_step(&r->all, &step, err);
}

static int ask_for_room(struct sim *s, struct err *err)
{
	struct told told;

	return run_recipe_on(s, room, &told, err);
}

static void etcd_has_no_room_for_a_member_while_one_that_was_announced_has_not_started(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct sim s;

	(void)state;
	start_half_joined(&s, SIM_ANNOUNCED, "join");
	assert_int_equal(ask_for_room(&s, &err), -1);
	assert_int_equal(err.kind, ERR_QUORUM);
	assert_non_null(strstr(err.msg, "2 of 3 members"));
	sim_stop(&s);
}

static void etcd_has_no_room_for_a_member_while_it_has_no_leader(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct sim s;

	(void)state;
	start_without_quorum(&s);
	assert_int_equal(ask_for_room(&s, &err), -1);
	assert_int_equal(err.kind, ERR_QUORUM);
	assert_non_null(strstr(err.msg, "no leader"));
	sim_stop(&s);
}

static void etcd_has_room_when_all_members_run_and_where_it_cannot_be_asked(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct sim s;

	(void)state;
	start_half_joined(&s, SIM_NONE, "");
	assert_int_equal(ask_for_room(&s, &err), 0);
	s.nodes[0].etcd = false;
	assert_int_equal(ask_for_room(&s, &err), 0);
	sim_stop(&s);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_member_that_was_announced_and_never_started_is_taken_out_and_its_node_joins),
		cmocka_unit_test(removing_its_member_counts_as_a_change),
		cmocka_unit_test(a_dry_run_reports_that_its_member_would_be_removed),
		cmocka_unit_test(a_node_that_was_deleted_from_the_api_is_registered_again_with_its_role),
		cmocka_unit_test(a_learner_that_a_join_left_is_taken_out_and_its_node_joins),
		cmocka_unit_test(the_member_of_a_node_that_was_installed_anew_is_taken_out_and_the_node_joins),
		cmocka_unit_test(a_quorum_lost_to_a_join_that_broke_off_comes_back_by_starting_the_announced_member),
		cmocka_unit_test(an_etcd_without_quorum_is_the_cause_that_is_told),
		cmocka_unit_test(a_member_of_two_that_did_not_finish_leaves_etcd_before_its_data_is_deleted),
		cmocka_unit_test(the_data_of_a_member_that_etcd_does_not_let_go_is_left),
		cmocka_unit_test(a_reset_that_a_power_cut_ended_is_done_again),
		cmocka_unit_test(a_member_of_the_same_name_elsewhere_is_taken_out_only_with_a_yes),
		cmocka_unit_test(a_member_whose_node_joins_nothing_is_left_alone),
		cmocka_unit_test(a_member_of_another_etcd_does_not_count),
		cmocka_unit_test(of_two_members_that_were_announced_the_one_that_starts_is_told_from_the_other),
		cmocka_unit_test(when_a_join_breaks_etcd_no_other_node_joins_it_and_the_next_run_completes),
		cmocka_unit_test(learners_join_in_one_part_and_no_api_server_restarts),
		cmocka_unit_test(the_learner_of_a_join_that_fails_makes_room_for_the_other_node),
		cmocka_unit_test(etcd_has_no_room_for_a_member_while_one_that_was_announced_has_not_started),
		cmocka_unit_test(etcd_has_no_room_for_a_member_while_it_has_no_leader),
		cmocka_unit_test(etcd_has_room_when_all_members_run_and_where_it_cannot_be_asked),
		cmocka_unit_test(the_first_api_server_restarts_after_the_second_member_has_joined),
		cmocka_unit_test(a_node_that_fails_does_not_prevent_that_restart),
		cmocka_unit_test(the_next_run_makes_up_for_that_restart),
		cmocka_unit_test(that_restart_is_for_the_marked_node_beside_any_server_that_answers),
		cmocka_unit_test(a_dry_run_names_that_restart),
	};

	return cmocka_run_group_tests(tests, setup, cleanup);
}
