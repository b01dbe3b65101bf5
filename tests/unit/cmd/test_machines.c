/* Whole commands on machines, each with one short fault at every moment. */
#include "../command.h"

#include "../repair/faults.h"
#include "../snapshot/stream.h"
#include "../steps/apply.h"
#include "../sweep.h"
#include "connect/connect.h"

#define WEB "{\"metadata\":{\"namespace\":\"default\",\"name\":\"web-1\",\"uid\":\"u\",\"ownerReferences\":" \
	    "[{\"kind\":\"ReplicaSet\",\"controller\":true}]},\"spec\":{\"containers\":[{\"readinessProbe\":{}}]}," \
	    "\"status\":{\"conditions\":[{\"type\":\"Ready\",\"status\":\"True\"}]}}"

static struct buf snapshot = BUF_INIT;

static const struct row {
	const char *name, *line;
	void (*prepare)(void); /* on a complete cluster; may be NULL */
	bool interrupts;       /* a member, so it must refuse while that of m2 or e2 is down */
	int learners;          /* that join etcd */
	const char *release;   /* NULL: the default one */
} *row;

typeof(connect_node) __wrap_connect_node;

struct remote *__wrap_connect_node(void *ctx, const struct inv_node *n, const char *address, _Atomic enum remote_contact *contact, struct err *err)
{
	(void)ctx;
	return sim_connect(&sim, n, address, contact, err);
}

static void give_vip(const struct sim_node *holder)
{
	for (const struct sim_node *n = sim.nodes; n <= m3; n++) {
		remote_fake_answer(n->fake, "ip -o addr show to \"$vip\"", 0, n == holder ? SIM_VIP "\n" : "", "");
		remote_fake_answer(n->fake, "/proc/uptime\necho $((", 0, n == holder ? "yes\n10000\n" : "no\n10000\n", "");
	}
}

static bool move_vip(struct sim_node *n, const char *script)
{
	if (strstr(script, "--unit=hactl-keepalived"))
		give_vip(&sim.nodes[n->number % SIM_NODES]);
	return false;
}

static bool drop_member(struct sim_node *n, const char *script)
{
	if (strstr(script, "how='reset'"))
		n->member = SIM_NONE;
	return false;
}

/* apply ends with the checks of status. */
static void tell_if_joined(const struct sim_node *n, struct buf *out)
{
	if (row && !strcmp(row->line, "apply") && n->etcd && sim_text(n, "/etc/kubernetes/admin.conf", NULL))
		tell_health(n, out);
}

static void assert_line(const char *line)
{
	auto_buf struct buf said = BUF_INIT;

	command_run(0, line, &said);
}

static const char *last_error(const struct buf *said)
{
	return strstr(buf_str(said), "hactl: ");
}

static bool succeeds(void)
{
	struct buf said = BUF_INIT;
	int before = sim.learners, status = command_run(COMMAND_ANY, row->line, &said);

	return sweep_ends(!status, last_error(&said)) && sweep_ends(sim.learners - before == row->learners, "another number of learners has joined");
}

static bool stops_no_other(void)
{
	struct buf said = BUF_INIT;
	int status = command_run(COMMAND_ANY, row->line, &said);

	return sweep_ends(status && sweep_changed_only(sim.uses_machines ? "e2" : "m2") && !sim.taken_out, last_error(&said));
}

/* ---- what the commands find ---- */

static void no_cluster(void)
{
	sim_stop(&sim);
	sim_start_with(&sim, *sim.releases);
	sim.uses_tls = false;
	sim.tells = tell_if_joined;
	describe(&sim, "hactl.yaml", "kubeadm.yaml");
}

static void without_m3(void)
{
	assert_line("remove m3 --yes");
}

static void m3_is_dead(void)
{
	m3->gone = m3->off = m3->unready = true;
	sim.api.off = "127.0.1.13";
}

static void machines_reboot(void)
{
	for (struct sim_node *n = sim.nodes; n <= m3; n++)
		n->boots = true;
}

static void next_release(void)
{
	sim.installed = sim.releases[1];
	sim.tells = tell_health; /* it ends with the checks of status */
}

static void etcd_is_full(void)
{
	sim.full = true;
}

/* The simulator expects that a member has left etcd before its node is reset. */
static void members_may_go(void)
{
	sim.ran = drop_member;
}

static void has_snapshot(void)
{
	assert_line("etcd snapshot etcd.db");
}

static void etcd_has_machines(void)
{
	sim_start_machines(&sim);
	sim_move_etcd(&sim);
	sim.fields = SIM_MACHINES;
	describe(&sim, "hactl.yaml", "kubeadm.yaml");
}

static const struct row rows[] = {
	{ "create", "apply", no_cluster, false, 2, NULL },
	{ "create without learners", "apply", no_cluster, false, 0, SIM_OLD },
	{ "init", "init", no_cluster, false, 0, NULL },
	{ "apply again", "apply", NULL, false, 0, NULL },
	{ "join", "join --control-plane m3", without_m3, false, 1, NULL },
	{ "taint", "taint", NULL, false, 0, NULL },
	{ "push", "certs push", NULL, false, 0, NULL },
	{ "restart", "restart --all", NULL, true, 0, NULL },
	{ "restart the holder", "restart m1", NULL, true, 0, NULL },
	{ "reboot", "restart --reboot m3", machines_reboot, true, 0, NULL },
	{ "restart an etcd machine", "restart e1", etcd_has_machines, true, 0, NULL },
	{ "restart all etcd machines", "restart etcd", etcd_has_machines, true, 0, NULL },
	{ "upgrade", "upgrade " SIM_RELEASE, next_release, true, 0, SIM_PREVIOUS },
	{ "renew", "certs renew --all", NULL, true, 0, NULL },
	{ "defragment", "etcd defrag", NULL, true, 0, NULL },
	{ "defragment etcd machines", "etcd defrag", etcd_has_machines, true, 0, NULL },
	{ "disarm", "etcd defrag --disarm", etcd_is_full, true, 0, NULL },
	{ "remove", "remove m3 --yes", NULL, true, 0, NULL },
	{ "remove the leader", "remove m1 --yes", NULL, true, 0, NULL },
	{ "remove a dead node", "remove --dead m3 --yes", m3_is_dead, false, 0, NULL },
	{ "replace", "replace m2 m3 --yes", without_m3, false, 1, NULL },
	{ "replace without learners", "replace m2 m3 --yes", without_m3, false, 0, SIM_OLD },
	{ "restore", "etcd restore etcd.db --yes-destroy t", has_snapshot, false, 2, NULL },
	{ "reset", "reset --yes-destroy t", members_may_go, false, 0, NULL },
};
#define ROWS (sizeof(rows) / sizeof(*rows))

static void sweep_row(void **state)
{
	row = *state;
	if (row->prepare)
		row->prepare();
	sweep_healthy(row->name, succeeds);
	if (!row->interrupts)
		return;
	auto_free char *name = buf_text("%s, while %s is down", row->name, sim.uses_machines ? "e2" : "m2");

	if (sim.uses_machines) {
		sim.machines[1].off = true;
	} else {
		m2->off = true;
		sim.api.off = "127.0.1.12";
	}
	sweep_degraded(name, stops_no_other);
}

/* The rows would also pass if a command left the machines out. */
static void etcd_machines_take_turns(void **)
{
	auto_buf struct buf said = BUF_INIT;

	etcd_has_machines();
	assert_line("etcd defrag");
	assert_string_equal(sim.defragmented, "2 3 1 ");
	sim.leader = 0;
	assert_line("restart etcd");
	assert_string_equal(sim.restarted, "e2 e3 e1 ");
	assert_int_not_equal(sim.leader, 0);

	*sim.restarted = '\0';
	sim.machines[1].off = true;
	command_run(ERR_QUORUM, "restart e1", &said);
	assert_non_null(strstr(buf_str(&said), "2 of 3 etcd members answer, and without e1 etcd would lose its quorum"));
	assert_line("restart m3"); /* it has no member to lose */
	assert_string_equal(sim.restarted, "3 ");
}

static int start(void **state)
{
	sim_start_with(&sim, ((const struct row *)*state)->release ?: SIM_RELEASE);
	sim.uses_tls = false;
	assert_applies(&sim, true);
	give_vip(sim.nodes);
	sim.ran = move_vip;
	sim.tells = tell_if_joined;
	sim.snapshot = &snapshot;
	sim.pods = WEB;
	return 0;
}

static int stop(void **state)
{
	(void)state;
	command_print_to(-1);
	sim_stop(&sim);
	return 0;
}

static int enter(void **state)
{
	snapshot_stream(&snapshot);
	return setup(state) || chdir(dir) || setenv("HOME", dir, 1) || setenv("XDG_STATE_HOME", dir, 1);
}

static int leave(void **state)
{
	auto_free char *remove = buf_text("rm -r %s", dir);

	(void)state;
	buf_release(&snapshot);
	return chdir("/") || system(remove);
}

int main(void)
{
	struct CMUnitTest tests[ROWS + 1] = {
		[ROWS] = cmocka_unit_test_prestate_setup_teardown(etcd_machines_take_turns, start, stop, &(struct row){}),
	};

	for (size_t i = 0; i < ROWS; i++)
		tests[i] = (struct CMUnitTest){ rows[i].name, sweep_row, start, stop, (void *)&rows[i] };
	return cmocka_run_group_tests(tests, enter, leave);
}
