/* Machines that must not become the cluster's etcd, and the maintenance of those that are. */
#include "../steps/apply.h"
#include "run/connect.h"
#include "steps/reset.h"
#include "steps/units.h"

static struct sim sim;
static struct sim_node *const m3 = &sim.nodes[2], *const e1 = &sim.machines[0], *const e2 = &sim.machines[1], *const e3 = &sim.machines[2];
static struct buf problems; /* "e1:CODE " for each */
static run_recipe *recipe;

static void hear_problems(void *ctx, const struct run_event *e)
{
	hear(ctx, e);
	if (e->type == RUN_PROBLEM)
		buf_printf(&problems, "%s:%s ", e->node ?: "all", e->code);
}

static int listen_to(struct run *r, struct err *err)
{
	r->observer.event = hear_problems;
	return recipe(r, err);
}

/* Asserts that it changes nothing. words are in the error. */
static void assert_ends(run_recipe *what, enum err_kind kind, const char *words, const char *codes)
{
	auto_err struct err err = ERR_INIT;
	struct told told;

	recipe = what;
	buf_clear(&problems);
	int rc = run_recipe_on(&sim, listen_to, &told, &err);

	if ((rc < 0 ? err.kind : ERR_NONE) != kind || !strstr(err.msg ?: "", words) || strcmp(buf_str(&problems), codes) != 0)
		fail_msg("status %d: %s; problems: %s", err.kind, err.msg ?: "", buf_str(&problems));
	assert_false(told.changed);
}

static void assert_fit(void)
{
	assert_ends(apply_prepare, ERR_NONE, "", "");
}

static void assert_refused(const char *codes)
{
	assert_ends(apply_cluster, ERR_FAILED, "nothing was changed", codes);
}

static void tell_haproxy(const struct sim_node *n, struct buf *facts)
{
	buf_puts(facts, n->is_machine ? "" : "haproxy=2.6.12\n");
}

static void start_machines_with(const char *release)
{
	sim_start_with(&sim, release);
	sim_start_machines(&sim);
	sim.fields = SIM_MACHINES;
	sim.tells = tell_haproxy;
}

static void create_cluster(void)
{
	sim.fields = NULL;
	assert_applies(&sim, true);
	sim.fields = SIM_MACHINES;
}

static void create_with_machines(void)
{
	create_cluster();
	sim_move_etcd(&sim);
}

/* ---- a new cluster ---- */

static void control_plane_nodes_need_haproxy(void **)
{
	sim.tells = NULL;
	assert_refused("m1:not-installed m2:not-installed m3:not-installed ");
}

static void a_node_of_a_cluster_is_refused(void **)
{
	assert_fit();
	e2->kubelet_conf = true;
	assert_refused("e2:etcd-machine-is-node ");
}

static void data_pods_and_keys_of_others_are_refused(void **)
{
	e1->etcd_data = true;
	e2->facts = "manifests=etcd.yaml\n";
	sim_file(e3, "etcd/ca.crt", sim.etcd_ca.cert_pem, 0644);
	assert_refused("e1:etcd-machine-in-use e2:etcd-machine-in-use e3:etcd-machine-in-use ");
	e1->facts = e3->facts = SIM_DROP_IN; /* an interrupted run has left them */
	e2->facts = SIM_DROP_IN "manifests=etcd.yaml\n";
	assert_fit();
}

static void the_objects_of_another_cluster_are_refused(void **)
{
	sim_move_etcd(&sim);
	e1->facts = SIM_DROP_IN "listen=2379 etcd\n";
	sim.revision = 1; /* of an empty etcd */
	assert_fit();
	sim.revision = 2;
	assert_refused("e1:etcd-machine-has-cluster ");
}

static void an_old_kubeadm_is_refused(void **)
{
	sim_stop(&sim);
	start_machines_with(SIM_OLD);
	assert_refused("e1:etcd-machine-too-old e2:etcd-machine-too-old e3:etcd-machine-too-old ");
}

/* ---- a running cluster ---- */

static void plain_apply_does_not_move_a_stacked_etcd(void **)
{
	create_cluster();
	assert_refused("all:etcd-not-moved ");
}

static int reset(struct run *r, struct err *err)
{
	return node_connect_all(r, err) < 0 || node_facts_all(r, err) < 0 ? -1 : steps_reset_all(r, err);
}

static void a_machine_of_another_etcd_is_neither_used_nor_reset(void **)
{
	create_with_machines();
	assert_fit();
	sim_file(e1, "etcd/ca.crt", sim.front.cert_pem, 0644);
	assert_refused("e1:etcd-machine-of-other ");
	assert_ends(reset, ERR_CONFIG, "e1: belongs to another etcd than m1", "");
}

static void only_a_new_control_plane_node_needs_the_list(void **)
{
	create_with_machines();
	sim.fields = NULL;
	assert_fit();
	sim_replace_node(m3);
	m3->listed = false;
	assert_refused("all:etcd-machines-unlisted ");
}

static void empty_machines_get_no_second_etcd(void **)
{
	create_with_machines();
	for (struct sim_node *e = e1; e <= e3; e++)
		e->etcd = e->etcd_data = false;
	assert_ends(apply_cluster, ERR_UNHEALTHY, "no etcd machine has the cluster's data", "");
}

/* ---- maintenance ---- */

static int install_units(struct run *r, struct err *err)
{
	return cluster_open(r, err) < 0 ? -1 : units_apply(r, err);
}

/* lines ends in NULL. */
static void assert_settings(const struct sim_node *n, const char *const *lines)
{
	const char *conf = sim_text(n, "/etc/hactl/maintenance.conf", NULL) ?: "";

	for (; *lines; lines++) {
		auto_free char *line = buf_text("\n%s\n", *lines);

		if (!strstr(conf, line))
			fail_msg("no %s in:\n%s", *lines, conf);
	}
}

/* tests/cli/maintenance-machines.sh runs the script with such settings. */
static void machines_maintain_etcd_and_nodes_save_it(void **)
{
	auto_err struct err err = ERR_INIT;
	struct told told;

	create_with_machines();
	if (run_recipe_on(&sim, install_units, &told, &err) < 0)
		fail_msg("%s", err.msg);
	assert_settings(e1, (const char *[]){ "tasks='etcd'", "api=''", "vip=''", "etcd='127.0.0.1:2379'", "gateway='127.0.0.1:2379'", NULL });
	assert_settings(m3, (const char *[]){ "tasks='certificates snapshots'", "etcd=''", "gateway='" PLANE_ETCD_PROXY "'", NULL });
	assert_non_null(sim_text(e1, "/etc/hactl/shutdown.conf", NULL)); /* its member hands the leadership over */
}

static int start(void **)
{
	start_machines_with(SIM_RELEASE);
	return 0;
}

static int stop(void **)
{
	sim_stop(&sim);
	buf_release(&problems);
	return 0;
}

static int leave(void **)
{
	auto_free char *remove = buf_text("rm -r %s", dir);

	return system(remove);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, start, stop)
	const struct CMUnitTest tests[] = {
		TEST(control_plane_nodes_need_haproxy),
		TEST(a_node_of_a_cluster_is_refused),
		TEST(data_pods_and_keys_of_others_are_refused),
		TEST(the_objects_of_another_cluster_are_refused),
		TEST(an_old_kubeadm_is_refused),
		TEST(plain_apply_does_not_move_a_stacked_etcd),
		TEST(a_machine_of_another_etcd_is_neither_used_nor_reset),
		TEST(only_a_new_control_plane_node_needs_the_list),
		TEST(empty_machines_get_no_second_etcd),
		TEST(machines_maintain_etcd_and_nodes_save_it),
	};

	return cmocka_run_group_tests(tests, setup, leave);
}
