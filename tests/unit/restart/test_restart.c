/* hactl restart continues an interrupted run, and skips no node otherwise. */
#include "../hosted/world.h"

#include "restart/record.h"

#define ALL "restart --all -c hosts.yaml"
#define RECORD "/api/v1/namespaces/kube-system/configmaps/hactl-restart"

static void assert_restarts(const char *line, const char *nodes)
{
	*world.sim.restarted = '\0';
	hactl(0, line);
	for (const char *n = "123"; *n; n++)
		assert_int_equal(!strchr(world.sim.restarted, *n), !strchr(nodes, *n));
	assert_null(json_object_get(world.hosts, RECORD));
}

/* The check also runs before the first node. */
static void fail_after_m2(void)
{
	auto_free char *line = buf_text(ALL " --check cd\t%s;sh\tcheck", world.dir);

	world_write("check", "echo >>checks; [ $(wc -l <checks) != 3 ]\n");
	hactl(ERR_REMOTE, line);
	assert_string_equal(world.sim.restarted, "2 3 ");
}

static void the_same_command_continues_once(void **state)
{
	(void)state;
	fail_after_m2();
	hactl(ERR_CHANGE, ALL " --dry-run");
	assert_said("name them: m2\n");
	assert_int_equal(world.writes, 0);
	assert_restarts(ALL, "13");
	assert_said("name them: m2\n");
	assert_restarts(ALL, "123");
}

static void another_command_skips_nothing(void **state)
{
	(void)state;
	fail_after_m2();
	hactl(ERR_CHANGE, ALL " --reboot --dry-run");
	assert_null(strstr(buf_str(&world.said), "skipping"));
	assert_restarts("restart m2 -c hosts.yaml", "2");
}

static void every_check_must_pass(void **state)
{
	(void)state;
	hactl(ERR_REMOTE, ALL " --check false --check true");
	hactl(ERR_REMOTE, ALL " --check true\t#last --check false");
	assert_string_equal(world.sim.restarted, "");
	assert_null(json_object_get(world.hosts, RECORD)); /* no work is unfinished */
	assert_restarts(ALL " --check exit\t0 --check true", "123");
}

static void an_old_record_skips_nothing(void **state)
{
	(void)state;
	fail_after_m2();
	json_object_set_new(json_object_get(json_object_get(world.hosts, RECORD), "data"), "_time",
			    json_sprintf("%lld", (long long)time(NULL) - 4L * 60 * 60 - 1));
	assert_restarts(ALL, "123");
}

static void a_dry_run_hands_over_the_vip_once(void **state)
{
	static const char *const lines[] = { ALL " --reboot --dry-run", "remove m1 -c hosts.yaml --dry-run" };
	static const char step[] = "m1: would hand over the VIP";

	(void)state;
	remote_fake_answer(world.sim.nodes[0].fake, "ip -o addr show to", 0, "1: lo0 inet " SIM_VIP "/24\n", "");
	for (size_t i = 0; i < sizeof(lines) / sizeof(*lines); i++) {
		hactl(ERR_CHANGE, lines[i]);
		assert_said(step);
		assert_null(strstr(strstr(buf_str(&world.said), step) + 1, step));
	}
}

static void the_same_command_waits_for_a_node_that_still_reboots(void **state)
{
	struct sim_node *m3 = &world.sim.nodes[2];
	int64_t began_ms;

	(void)state;
	hactl(ERR_CONNECT, "restart --reboot m3 -c hosts.yaml");
	began_ms = clock_ms();
	hactl(ERR_CONNECT, ALL " --reboot");
	hactl(ERR_CONNECT, "restart --reboot m3 --dry-run -c hosts.yaml");
	assert_in_range(clock_ms() - began_ms, 0, 30000);
	hactl(ERR_CONNECT, "restart --reboot m3 -c hosts.yaml");
	assert_said("m3: may still be rebooting");
	m3->back_ms = clock_ms() + 100000;
	m3->boots = true;
	remote_fake_answer(m3->fake, "kernel/random/boot_id", 0, "third\n", "");
	assert_restarts("restart --reboot m3 -c hosts.yaml", "3");
}

static void without_a_quorum_a_reboot_names_the_nodes_that_do_not_answer(void **state)
{
	(void)state;
	for (int i = 2; i >= 0; i--) {
		world.sim.nodes[i].gone = true;
		hactl(ERR_CONNECT, ALL " --reboot");
		assert_said("cannot connect to ");
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		WORLD_TEST(the_same_command_continues_once),
		WORLD_TEST(another_command_skips_nothing),
		WORLD_TEST(the_same_command_waits_for_a_node_that_still_reboots),
		WORLD_TEST(without_a_quorum_a_reboot_names_the_nodes_that_do_not_answer),
		WORLD_TEST(every_check_must_pass),
		WORLD_TEST(an_old_record_skips_nothing),
		WORLD_TEST(a_dry_run_hands_over_the_vip_once),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
