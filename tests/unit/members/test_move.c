/* The move of a stacked etcd to machines, its guards and the way back. moving.h checks at each event that clients have an etcd. */
#include "moving.h"

#include "../steps/apply.h"

#define RESTORE "etcd restore etcd.db --yes-destroy t"

static void assert_unmarked(void)
{
	for (const struct sim_node *n = m1; n <= m3; n++)
		assert_string_equal(sim_text(n, PLANE_ETCD_MOVE, nullptr) ?: "", "");
}

static void assert_moved(void)
{
	for (int i = 0; i < SIM_NODES; i++) {
		assert_true(serves(&sim.machines[i]) && sim.nodes[i].uses_proxy);
		assert_false(sim.nodes[i].etcd || sim.nodes[i].etcd_data);
		assert_int_equal(sim.nodes[i].member, SIM_NONE);
	}
	assert_non_null(strstr(stored_config(), PLANE_ETCD_PROXY_URL));
	assert_unmarked();
}

static void assert_stacked(void)
{
	for (int i = 0; i < SIM_NODES; i++) {
		assert_true(serves(&sim.nodes[i]) && !sim.nodes[i].uses_proxy);
		assert_int_equal(sim.machines[i].member, SIM_NONE);
	}
	assert_null(strstr(stored_config(), PLANE_ETCD_PROXY_URL));
	assert_unmarked();
}

static void machines_join_then_servers_turn_then_members_leave(void **)
{
	hactl(0, MOVE);
	assert_events("join:e1 join:e2 join:e3 to_proxy:m2 to_proxy:m3 to_proxy:m1 leave:m1 leave:m2 leave:m3 end:m1 end:m2 end:m3 ");
	assert_moved();
	assert_in_range(sim.leader, SIM_NODES, 2 * SIM_NODES - 1);
	assert_int_equal(sim_count_snapshots(&sim), 1);
	hactl(0, MOVE);
	assert_events("");
}

static void a_dry_run_moves_nothing(void **)
{
	assert_refused(ERR_CHANGE, MOVE " -n", "would connect the API server to the etcd machines");
	assert_stacked();
}

static void the_same_command_continues(void **state)
{
	move_until(*state);
	hactl(0, MOVE);
	assert_moved();
	assert_int_equal(sim_count_snapshots(&sim), 1);
}

/* ---- guards ---- */

static void all_nodes_and_machines_must_answer(void **)
{
	m3->gone = m3->off = m3->unready = true;
	assert_refused(-1, MOVE, "m3: etcd moves only with all control-plane nodes and etcd machines");
	m3->gone = m3->off = m3->unready = false;
	e3->gone = true;
	assert_refused(-1, MOVE, "e3: etcd moves only with all control-plane nodes and etcd machines");
	e3->gone = false;
	sim.without_m3 = true;
	assert_refused(ERR_FAILED, MOVE, "the control-plane node m3 is not in");
	assert_stacked();
}

static void all_members_must_answer(void **)
{
	m2->off = true;
	assert_refused(ERR_FAILED, MOVE, "etcd has a member that does not answer");
}

static void an_edited_option_must_be_stored_first(void **)
{
	scene.etcd_options = EXISTING ", --quota-backend-bytes=8589934592";
	assert_refused(ERR_FAILED, MOVE, "the machines would lack etcd's option --quota-backend-bytes");
	store_config("", ", {name: quota-backend-bytes, value: '4294967296'}");
	assert_refused(ERR_FAILED, MOVE, "the machines would lack etcd's option --quota-backend-bytes");
	store_config("", ", " QUOTA);
	move_until("join:e3"); /* the kubeadm file lacks it */
	for (const struct sim_node *n = e1; n <= e3; n++)
		assert_non_null(strstr(sim_text(n, MEMBERS_CONFIG, nullptr), "8589934592"));
}

static void a_cluster_that_needs_its_stacked_etcd_keeps_it(void **)
{
	store_config(", {name: etcd-servers-overrides, value: '/events#https://127.0.0.1:2479'}", "");
	assert_refused(ERR_FAILED, MOVE, "the cluster has its own way to etcd");
	store_config("", "");
	m2->facts = "own=replica guest 1\n";
	assert_refused(ERR_FAILED, MOVE, "the cluster hosts others");
}

static void no_server_turns_while_a_machine_is_down(void **)
{
	scene.victim = e2;
	scene.ends_at = "join:e3";
	hactl(-1, MOVE);
	assert_said("etcd moves only while all of its machines work");
	assert_events("join:e1 join:e2 join:e3 ");
}

static void no_member_leaves_while_a_machine_is_down(void **)
{
	scene.victim = e2;
	scene.ends_at = "to_proxy:m1";
	hactl(-1, MOVE);
	assert_said("etcd moves only while all of its machines work");
	assert_int_equal(sim.taken_out, 0);
	e2->off = false;
	hactl(0, MOVE);
	assert_moved();
}

static void a_member_that_is_down_leaves_first(void **)
{
	scene.victim = m3;
	scene.ends_at = "to_proxy:m1";
	hactl(0, MOVE);
	assert_events("* leave:m3 leave:m1 leave:m2 *");
	assert_moved();
}

static void the_file_must_have_the_machines_that_have_joined(void **)
{
	move_until("to_proxy:m2");
	sim.fields = UNLISTED;
	assert_refused(ERR_CONFIG, MOVE, "or set 'etcd: none' to undo that");
	sim.fields = UNLISTED "etcd: [{name: e1, address: 127.0.1.21}]\n";
	assert_refused(ERR_CONFIG, MOVE, "list its machine in");
}

/* The nodes' members would keep the quorum. */
static void the_servers_keep_their_last_machine(void **)
{
	move_until("to_proxy:m2");
	hactl(0, "remove e2 e3 --yes");
	assert_refused(ERR_QUORUM, "remove e1 --yes", "the API servers would have no etcd machine left");
}

/* ---- the way back ---- */

static void none_undoes_it(void **state)
{
	move_until(*state);
	sim.fields = NONE;
	hactl(0, MOVE);
	assert_said("run 'kubeadm reset' on each");
	assert_stacked();
	assert_string_equal(sim_text(m1, "/etc/haproxy/hactl-etcd.conf", nullptr) ?: "", "");
}

static void none_undoes_it_without_any_machine(void **)
{
	move_until("join:e2"); /* a learner, so three of four voters are left */
	e1->off = e2->off = true;
	sim.fields = NONE;
	hactl(0, MOVE);
	assert_stacked();
}

static void hear_removal(void *node, const char *request, struct buf *answer)
{
	sim_etcd_respond(node, request, answer);
	if (strstr(request, "/member/remove "))
		note_event("remove", &sim.machines[atoi(strstr(request, "\"ID\":\"") + 6) - 100 - SIM_NODES]);
}

static void a_machine_that_is_down_leaves_first(void **)
{
	move_until("to_proxy:m2");
	e2->off = true;
	sim.fields = NONE;
	for (struct sim_node *n = m1; n <= m3; n++)
		n->gateway.respond = hear_removal;
	hactl(0, MOVE);
	assert_events("to_own:m2 remove:e2 remove:e? remove:e? end:*");
	assert_stacked();
}

static void none_comes_too_late(void **)
{
	move_until("leave:m3");
	sim.fields = NONE;
	assert_refused(ERR_CONFIG, MOVE, "it is too late to undo");
	sim.fields = LISTED;
	hactl(0, MOVE);
	sim.fields = NONE;
	assert_refused(ERR_FAILED, MOVE, "cannot move back");
	assert_moved();
}

static void none_changes_no_stacked_cluster(void **)
{
	sim.fields = NONE;
	hactl(0, MOVE);
	assert_events("");
	assert_stacked();
}

static void a_restore_needs_none(void **)
{
	hactl(0, "etcd snapshot etcd.db");
	move_until("to_proxy:m2");
	assert_refused(ERR_CONFIG, RESTORE, "a restore undoes that; set 'etcd: none'");
	assert_int_equal(sim.unpacked, 0);
}

static void a_restore_ends_with_stacked_etcd(void **)
{
	hactl(0, "etcd snapshot etcd.db");
	move_until("leave:m1");
	sim.fields = NONE;
	hactl(0, RESTORE);
	assert_stacked();
}

/* With the machines, it could be a second cluster. */
static void a_restore_refuses_a_server_that_it_cannot_stop(void **)
{
	hactl(0, "etcd snapshot etcd.db");
	move_until("to_proxy:m3");
	sim.fields = NONE;
	m3->gone = m3->api_listens = true;
	assert_refused(ERR_CONNECT, RESTORE, "hactl cannot stop the API server on m3");
}

static int start(void **)
{
	start_scene(SIM_RELEASE);
	return 0;
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, start, stop_scene)
#define AFTER(name, event) { #name " after " event, name, start, stop_scene, (void *)(event) }
	const struct CMUnitTest tests[] = {
		TEST(machines_join_then_servers_turn_then_members_leave),
		TEST(a_dry_run_moves_nothing),
		AFTER(the_same_command_continues, "join:e2"),
		AFTER(the_same_command_continues, "to_proxy:m3"),
		AFTER(the_same_command_continues, "leave:m2"),
		AFTER(the_same_command_continues, "end:m1"),
		TEST(all_nodes_and_machines_must_answer),
		TEST(all_members_must_answer),
		TEST(an_edited_option_must_be_stored_first),
		TEST(a_cluster_that_needs_its_stacked_etcd_keeps_it),
		TEST(no_server_turns_while_a_machine_is_down),
		TEST(no_member_leaves_while_a_machine_is_down),
		TEST(a_member_that_is_down_leaves_first),
		TEST(the_file_must_have_the_machines_that_have_joined),
		TEST(the_servers_keep_their_last_machine),
		AFTER(none_undoes_it, "join:e2"),
		AFTER(none_undoes_it, "to_proxy:m3"),
		AFTER(none_undoes_it, "leave:m2"),
		TEST(none_undoes_it_without_any_machine),
		TEST(a_machine_that_is_down_leaves_first),
		TEST(none_comes_too_late),
		TEST(none_changes_no_stacked_cluster),
		TEST(a_restore_needs_none),
		TEST(a_restore_ends_with_stacked_etcd),
		TEST(a_restore_refuses_a_server_that_it_cannot_stop),
	};

	return cmocka_run_group_tests(tests, enter_dir, leave_dir);
}
