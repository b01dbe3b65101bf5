/* Whole commands on a hosted cluster and on its hosts, each with one short fault at every moment. */
#include "../hosted/world.h"

#include "../sweep.h"

static const struct row {
	const char *name, *line;
	void (*prepare)(void);
	bool interrupts; /* a replica, so it must stop no other while that on m2 is down */
} *row;

/* A guest's replicas change within one step, so their pods count, too. */
static bool succeeds(void)
{
	int pods = world.pods, status = command_run(COMMAND_ANY, row->line, &world.said);

	strs_printf(&sweep_steps, "%d new pods, and m%d leads", world.pods - pods, world.leader + 1);
	return sweep_ends(!status, strstr(buf_str(&world.said), "hactl: "));
}

static int others_started;

static void count_start(int host)
{
	others_started += host != 1;
}

static bool stops_no_other(void)
{
	auto_free char *m1 = strs_copy(json_find_text(world_pod("etcd", 0), "metadata.name")),
		       *m3 = strs_copy(json_find_text(world_pod("etcd", 2), "metadata.name"));

	world.started = count_start;
	int status = command_run(COMMAND_ANY, row->line, &world.said);

	return sweep_ends(status && !others_started && !*world.sim.restarted && !strcmp(m1, json_find_text(world_pod("etcd", 0), "metadata.name")) &&
				  !strcmp(m3, json_find_text(world_pod("etcd", 2), "metadata.name")),
			  strstr(buf_str(&world.said), "hactl: "));
}

static void nothing(void)
{
}

static void create(void)
{
	hactl(0, "apply");
}

static void new_setting(void)
{
	create();
	world_write("kubeadm.yaml", KUBEADM_YAML "etcd: {local: {extraArgs: [{name: snapshot-count, value: '5000'}]}}\n");
}

static void older_release(void)
{
	world_write("hactl.yaml", GUEST_YAML "kubernetesVersion: " SIM_PREVIOUS "\n");
	create();
}

static void has_snapshot(void)
{
	create();
	hactl(0, "etcd snapshot --with-pki a.db");
}

static const struct row rows[] = {
	{ "create", "apply", nothing, false },
	{ "reconfigure", "apply --reconfigure", new_setting, true },
	{ "upgrade", "upgrade " SIM_RELEASE, older_release, true },
	{ "renew", "certs renew --all", create, true },
	{ "restore", "etcd restore a.db --yes-destroy a", has_snapshot, false },
	{ "reset", "reset --yes-destroy a", create, false },
	{ "restart a host", "restart m1 -c hosts.yaml", create, true },
	{ "remove a host", "remove m3 --yes -c hosts.yaml", create, true },
};
#define ROWS (sizeof(rows) / sizeof(*rows))

static void sweep_row(void **state)
{
	row = *state;
	row->prepare();
	sweep_healthy(row->name, succeeds);
	if (!row->interrupts)
		return;
	auto_free char *name = buf_text("%s, while the replica on m2 is down", row->name);

	world.host[1].etcd_off = true;
	sweep_degraded(name, stops_no_other);
}

int main(void)
{
	struct CMUnitTest tests[ROWS];

	for (size_t i = 0; i < ROWS; i++)
		tests[i] = (struct CMUnitTest){ rows[i].name, sweep_row, world_start, world_stop, (void *)&rows[i] };
	return cmocka_run_group_tests(tests, NULL, NULL);
}
