/* Commands that stop or remove the members on etcd machines. moving.h checks at each event that clients have an etcd. */
#include "moving.h"

#include "../steps/apply.h"

#define UPGRADE "upgrade " SIM_RELEASE
#define WITH_QUOTA "etcd: {local: {extraArgs: [" QUOTA "]}}\n"
#define NO_QUORUM "2 of 3 etcd members answer"

/* ---- remove ---- */

static void a_machine_stops_leaves_and_is_reset(void **)
{
	int64_t began_ms = clock_ms();

	hactl(0, "remove e3 --yes");
	assert_events("stop:e3 reset:e3 ");
	assert_in_range(clock_ms() - began_ms, 0, 10000); /* it does not wait for the stopped member */
	assert_int_equal(e3->member, SIM_NONE);
	for (const struct sim_node *n = m1; n <= m3; n++) {
		const char *proxy = sim_text(n, "/etc/haproxy/hactl-etcd.conf", nullptr);

		assert_true(strstr(proxy, "127.0.1.21") && strstr(proxy, "127.0.1.22") && !strstr(proxy, "127.0.1.23"));
	}
}

static void a_member_that_is_down_must_go_first(void **)
{
	e2->off = true;
	assert_refused(ERR_QUORUM, "remove e3 --yes", "quorum");
	e2->gone = true;
	hactl(0, "remove --dead e2 --yes");
	assert_int_equal(e2->member, SIM_NONE);
	sim.fields = UNLISTED "etcd: [{name: e1, address: 127.0.1.21}, {name: e3, address: 127.0.1.23}]\n";
	hactl(0, "remove e3 --yes");
	assert_events("reset:e3 "); /* its removal needs its vote */
	assert_true(serves(e1));
}

static void the_last_machine_stays(void **)
{
	hactl(0, "remove e2 e3 --yes");
	assert_refused(ERR_QUORUM, "remove e1 --yes", "this is the last etcd member");
}

static void a_running_machine_is_not_dead(void **)
{
	assert_refused(ERR_FAILED, "remove --dead e2 --yes", "its etcd is still running");
}

static void a_member_starts_again_if_etcd_keeps_it(void **)
{
	sim.keeps_members = true;
	hactl(-1, "remove e3 --yes");
	assert_events("stop:e3 start:e3 ");
	assert_true(serves(e3));
}

/* ---- settings ---- */

static void diff_shows_what_reconfigure_changes(void **)
{
	hactl(0, "diff");
	write_kubeadm_file(WITH_QUOTA);
	assert_refused(ERR_CHANGE, "diff", "quota-backend-bytes");
	assert_said("e1, e2, e3");
	hactl(0, MOVE);
	assert_events("change:e2 change:e3 change:e1 "); /* the leader is last */
	for (const struct sim_node *n = e1; n <= e3; n++)
		assert_non_null(strstr(sim_text(n, MEMBERS_CONFIG, nullptr), "8589934592"));
	hactl(0, "diff");
}

static void an_edit_is_shown_and_not_lost(void **)
{
	sim_file(e2, MANIFEST, POD(", --snapshot-count=5"), 0600);
	assert_refused(ERR_CHANGE, "diff", "snapshot-count");
	write_kubeadm_file(WITH_QUOTA);
	assert_refused(ERR_FAILED, MOVE, "e2: was edited by hand");
	write_kubeadm_file("");
	hactl(0, MOVE " --discard-edits");
	assert_events("change:e2 ");
}

static void reconfigure_stops_no_second_member(void **)
{
	write_kubeadm_file(WITH_QUOTA);
	e3->off = true;
	hactl(0, MOVE); /* the settings may be its cure */
	assert_events("change:e3 change:e2 change:e1 ");
	write_kubeadm_file("");
	e3->off = e3->gone = true;
	assert_refused(-1, MOVE, NO_QUORUM);
}

/* ---- upgrade ---- */

static void the_machines_are_upgraded_first(void **)
{
	hactl(0, UPGRADE);
	assert_events("upgrade:e2 upgrade:e3 upgrade:e1 plane:m? plane:m? plane:m? ");
}

static void an_upgrade_needs_the_list(void **)
{
	sim.fields = UNLISTED;
	assert_refused(ERR_FAILED, UPGRADE, "the cluster has etcd machines, which an upgrade includes");
	assert_string_equal(sim.swaps, "");
}

static void an_upgrade_stops_no_second_member(void **)
{
	e2->off = true;
	assert_refused(ERR_QUORUM, UPGRADE, NO_QUORUM);
	e2->gone = true;
	assert_refused(ERR_CONNECT, UPGRADE, "e2");
	assert_string_equal(sim.swaps, "");
}

/* ---- two control-plane nodes ---- */

static bool is_released;

static bool answer_lease(struct sim *s, const char *request, struct buf *body)
{
	if (!strstr(request, "/leases/kube-controller-manager"))
		return answer_config(s, request, body);
	is_released |= strstr(request, "\"holderIdentity\":\"\"") != nullptr;
	buf_printf(body, "{\"metadata\":{\"resourceVersion\":\"7\"},\"spec\":{\"holderIdentity\":\"m%d_a\"}}", is_released ? 1 : 2);
	return true;
}

static void the_controller_manager_moves_to_the_only_other_node(void **)
{
	m3->apiserver = m3->listed = m3->kubelet_conf = false;
	sim.asked = answer_lease;
	hactl(0, "restart m2 --allow-outage");
	assert_true(is_released);
}

/* ---- status and repair ---- */

static void status_names_snapshots_without_a_copy(void **)
{
	hactl(0, "status -o json");
	assert_said("snapshots-not-copied");
}

static void a_full_etcd_gets_room_on_the_machines(void **)
{
	sim.full = true;
	hactl(0, "repair --yes");
	assert_said("e3: defragmented");
	assert_false(sim.full);
}

/* ---- keys ---- */

static void each_node_can_have_its_own_login_to_etcd(void **)
{
	sim_file(m2, "apiserver-etcd-client.key", "renewed\n", 0600);
	hactl(0, "apply");
	assert_null(strstr(buf_str(&scene.said), "certificates differ"));
}

static void a_rotation_stops_no_second_member(void **)
{
	for (struct sim_node *n = m1; n <= m3; n++)
		sim_file(n, PLANE_MANIFESTS "kube-controller-manager.yaml", "    - --cluster-signing-cert-file=/etc/kubernetes/pki/ca.crt\n", 0600);
	e2->off = true;
	assert_refused(ERR_QUORUM, "keys rotate ca --yes-destroy t", NO_QUORUM);
}

static int start(void **)
{
	start_scene(SIM_RELEASE);
	hactl(0, MOVE);
	return 0;
}

static int start_earlier(void **)
{
	start_scene(SIM_PREVIOUS);
	hactl(0, MOVE);
	sim.installed = SIM_RELEASE;
	return 0;
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, start, stop_scene)
#define EARLIER(name) cmocka_unit_test_setup_teardown(name, start_earlier, stop_scene)
	const struct CMUnitTest tests[] = {
		TEST(a_machine_stops_leaves_and_is_reset),
		TEST(a_member_that_is_down_must_go_first),
		TEST(the_last_machine_stays),
		TEST(a_running_machine_is_not_dead),
		TEST(a_member_starts_again_if_etcd_keeps_it),
		TEST(diff_shows_what_reconfigure_changes),
		TEST(an_edit_is_shown_and_not_lost),
		TEST(reconfigure_stops_no_second_member),
		EARLIER(the_machines_are_upgraded_first),
		EARLIER(an_upgrade_needs_the_list),
		EARLIER(an_upgrade_stops_no_second_member),
		TEST(each_node_can_have_its_own_login_to_etcd),
		TEST(the_controller_manager_moves_to_the_only_other_node),
		TEST(status_names_snapshots_without_a_copy),
		TEST(a_full_etcd_gets_room_on_the_machines),
		TEST(a_rotation_stops_no_second_member),
	};

	return cmocka_run_group_tests(tests, enter_dir, leave_dir);
}
