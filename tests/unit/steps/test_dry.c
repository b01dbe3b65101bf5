/* Dry runs are the same code as real ones, so this checks that nothing in a check has an effect. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "apply.h"
#include "preflight/preflight.h"
#include "round/round.h"
#include "run/direct.h"
#include "snapshot/snapshot.h"
#include "steps/kubeadm.h"
#include "steps/reset.h"
#include "steps/steps.h"
#include "apply/apply.h"
#include "remove/remove.h"
#include "renew/renew.h"
#include "restart/restart.h"
#include "defrag/defrag.h"

static size_t count_scripts(const struct sim *s)
{
	size_t n = 0;

	for (int i = 0; i < SIM_NODES; i++)
		n += remote_fake_scripts(s->nodes[i].fake)->n;
	return n;
}

/* run_recipe_on() checks every dry run. changes: a real run would make some. */
static void assert_harmless(struct sim *s, run_recipe *recipe, bool changes)
{
	auto_err struct err err = ERR_INIT;
	struct told told;

	s->dry_run = true;
	if (run_recipe_on(s, recipe, &told, &err) < 0)
		fail_msg("%s", err.msg);
	s->dry_run = false;
	assert_int_equal(told.would_change, changes);
}

static int restart_all(struct run *r, struct err *err)
{
	const struct round round = { .work = restart_programs };

	return cluster_open(r, err) < 0 ? -1 : round_each(r, &round, err);
}

static int reboot_all(struct run *r, struct err *err)
{
	const struct round round = { .work = restart_machine, .drains = run_target };

	if (cluster_open(r, err) < 0 || round_check_drain(r, run_target, err) < 0)
		return -1;
	return round_each(r, &round, err);
}

static int remove_last(struct run *r, struct err *err)
{
	for (size_t i = 0; i < r->n; i++)
		r->nodes[i].target = i == r->n - 1;
	return cluster_open(r, err) < 0 ? -1 : remove_targets(r, err);
}

static int remove_last_as_dead(struct run *r, struct err *err)
{
	r->nodes[r->n - 1].dead = true;
	return remove_last(r, err);
}

static int renew_all(struct run *r, struct err *err)
{
	r->opt.renew_all = true;
	return renew_cluster(r, err);
}

static int push_certs(struct run *r, struct err *err)
{
	return cluster_open(r, err) < 0 ? -1 : steps_copy_pki(r, true, err);
}

static int disarm(struct run *r, struct err *err)
{
	return cluster_open(r, err) < 0 ? -1 : defrag_members(r, true, err);
}

static int restore_from_m1(struct run *r, struct err *err)
{
	return snapshot_restore(r, &(struct snapshot_source){ .member = "m1", .unchecked = true }, err);
}

static int reset_all(struct run *r, struct err *err)
{
	return cluster_open(r, err) < 0 ? -1 : steps_reset_all(r, err);
}

static void a_dry_run_on_bare_machines_changes_nothing(void **state)
{
	struct sim s;

	(void)state;
	sim_start(&s);
	s.bare = true;
	assert_harmless(&s, apply_cluster, true);
	s.bare = false;
	assert_harmless(&s, apply_cluster, true);
	assert_true(count_scripts(&s) > 0);
	assert_applies(&s, true);
	sim_stop(&s);
}

static void a_dry_run_on_a_cluster_changes_nothing(void **state)
{
	struct sim s;

	(void)state;
	sim_start(&s);
	assert_applies(&s, true);
	assert_harmless(&s, apply_cluster, false);
	assert_harmless(&s, restart_all, true);
	s.pods = "{\"metadata\":{\"namespace\":\"default\",\"name\":\"web\",\"uid\":\"u\",\"ownerReferences\":"
		 "[{\"kind\":\"ReplicaSet\",\"controller\":true}]}}";
	assert_harmless(&s, reboot_all, true);
	assert_harmless(&s, remove_last, true);
	s.nodes[2].gone = true;
	assert_harmless(&s, remove_last_as_dead, true);
	s.nodes[2].gone = false;
	s.nodes[1].kubelet_stopped = true;
	s.nodes[2].keepalived = false;
	assert_harmless(&s, apply_cluster, true);
	assert_true(s.nodes[1].kubelet_stopped);
	sim_stop(&s);
}

static void a_dry_run_of_a_repair_changes_nothing(void **state)
{
	struct sim s;

	(void)state;
	sim_start(&s);
	assert_applies(&s, true);
	assert_harmless(&s, renew_all, true);
	assert_harmless(&s, reset_all, true);
	s.full = true;
	assert_harmless(&s, disarm, true);
	sim_file(&s.nodes[1], "sa.pub", s.sa.pub_pem, 0666);
	assert_harmless(&s, push_certs, true);
	strcpy(s.nodes[2].interrupted, "reset");
	assert_harmless(&s, apply_cluster, true);
	s.nodes[1].off = s.nodes[2].off = true;
	assert_harmless(&s, restore_from_m1, true);
	sim_stop(&s);
}

static void the_users_own_files_are_on_all_nodes(void **state)
{
	char files[] = "/tmp/files-XXXXXX", etc[64], policy[80];
	struct sim s;
	mode_t mode;
	FILE *f;

	(void)state;
	assert_non_null(mkdtemp(files));
	snprintf(etc, sizeof(etc), "%s/etc", files);
	snprintf(policy, sizeof(policy), "%s/audit.yaml", etc);
	assert_int_equal(mkdir(etc, 0700), 0);
	assert_non_null(f = fopen(policy, "w"));
	fputs("kind: Policy\n", f);
	fclose(f);
	sim_start(&s);
	s.files = files;
	assert_applies(&s, true);
	for (int i = 0; i < SIM_NODES; i++) {
		assert_string_equal(remote_fake_text(s.nodes[i].fake, "/etc/audit.yaml", &mode), "kind: Policy\n");
		assert_int_equal(mode, 0600);
	}
	assert_applies(&s, false);
	sim_stop(&s);
	assert_int_equal(chmod(policy, 0755), 0);
	sim_start(&s);
	s.files = files;
	assert_applies(&s, true);
	assert_non_null(remote_fake_text(s.nodes[0].fake, "/etc/audit.yaml", &mode));
	assert_int_equal(mode, 0700);
	sim_stop(&s);
	assert_int_equal(unlink(policy) | rmdir(etc) | rmdir(files), 0);
}

static void a_dual_stack_node_reports_an_address_of_each_family(void **state)
{
	struct facts_addr addrs[] = {
		{ (char *)"eth1", (char *)"fd00:1::9", 64 }, { (char *)"eth0", (char *)"10.0.0.11", 24 }, { (char *)"eth0", (char *)"10.0.0.12", 24 },
		{ (char *)"eth0", (char *)"fe80::1", 64 }, { (char *)"eth0", (char *)"fd00::9", 128 }, { (char *)"eth0", (char *)"fd00::11", 64 },
	};
	const struct inventory inv = { .vip = { .address = (char *)"10.0.0.9", .second = (char *)"fd00::9" } };
	struct run run = { .inv = &inv, .want.service_subnet = (char *)"10.96.0.0/12" };
	const struct node n = { .run = &run, .address = (char *)"10.0.0.11", .facts = { .addrs = addrs, .naddrs = 6 } };
	auto_free char *one = steps_node_ip(&n), *both = NULL;

	(void)state;
	run.want.service_subnet = (char *)"10.96.0.0/12,fd00:96::/112";
	both = steps_node_ip(&n);
	assert_string_equal(one, "10.0.0.11");
	assert_string_equal(both, "10.0.0.11,fd00::11");
}

static void no_proxy_has_the_pods_of_either_file(void **state)
{
	const struct inventory inv = { .endpoint_host = (char *)"api", .pod_subnet = "10.244.0.0/16" };
	const struct run run = { .inv = &inv, .want.service_subnet = (char *)"10.96.0.0/12", .kubeadm.dns_domain = "cluster.local" };
	auto_free char *direct = run_no_proxy(&run);

	(void)state;
	assert_string_equal(direct, "api,10.96.0.0/12,10.244.0.0/16,.svc,.cluster.local");
}

static void kubeadm_gets_no_other_check_beside_all(void **state)
{
	struct inventory inv = { 0 };
	struct run run = { .inv = &inv, .want.etcd_dir = (char *)"/var/lib/etcd" };
	const struct node n = { .run = &run, .facts.etcd_disk_empty = true };
	auto_strs struct strs usual = STRS_INIT, all = STRS_INIT;

	(void)state;
	steps_list_ignored(&n, &usual);
	assert_true(strs_has(&usual, "DirAvailable--var-lib-etcd"));
	strs_add(&inv.kubeadm.ignore_preflight_errors, "all");
	steps_list_ignored(&n, &all);
	assert_int_equal(all.n, 1);
	strs_release(&inv.kubeadm.ignore_preflight_errors);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_dry_run_on_bare_machines_changes_nothing),
		cmocka_unit_test(a_dry_run_on_a_cluster_changes_nothing),
		cmocka_unit_test(a_dry_run_of_a_repair_changes_nothing),
		cmocka_unit_test(the_users_own_files_are_on_all_nodes),
		cmocka_unit_test(a_dual_stack_node_reports_an_address_of_each_family),
		cmocka_unit_test(no_proxy_has_the_pods_of_either_file),
		cmocka_unit_test(kubeadm_gets_no_other_check_beside_all),
	};

	return cmocka_run_group_tests(tests, setup, cleanup);
}
