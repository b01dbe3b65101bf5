/* Planned work on a running cluster: restarts, and nodes that leave. */
#include <limits.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "../steps/apply.h"
#include "cluster/serve.h"
#include "round/round.h"
#include "run/connect.h"
#include "steps/reset.h"
#include "steps/steps.h"
#include "remove/remove.h"
#include "restart/restart.h"

static void start_with_two_members(struct sim *s)
{
	auto_err struct err err = ERR_INIT;
	struct told told;

	sim_start(s);
	s->m3_is_worker = true;
	if (apply(s, &told, &err) < 0)
		fail_msg("%s", err.msg);
}

static int restart_all(struct run *r, struct err *err)
{
	const struct round round = { .work = restart_programs };

	return cluster_open(r, err) < 0 ? -1 : round_each(r, &round, err);
}

static void one_node_after_the_other_is_restarted_and_the_leader_last(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	sim_start(&s);
	assert_applies(&s, true);
	if (run_recipe_on(&s, restart_all, &told, &err) < 0)
		fail_msg("%s", err.msg);
	assert_string_equal(s.restarted, "2 3 1 ");
	assert_int_not_equal(s.leader, 0);
	sim_stop(&s);
}

static void a_lost_connection_does_not_restart_a_node_twice(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	sim_start(&s);
	assert_applies(&s, true);
	s.cuts = "kubelet did not start $name again";
	if (run_recipe_on(&s, restart_all, &told, &err) < 0)
		fail_msg("%s", err.msg);
	assert_null(s.cuts);
	assert_string_equal(s.restarted, "2 3 1 ");
	sim_stop(&s);
}

static void a_job_waits_for_an_earlier_one_and_is_repeated_if_it_dies_with_its_connection(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	sim_start(&s);
	assert_applies(&s, true);
	s.cuts = "kubelet did not start $name again";
	s.nodes[1].job_dies = true;
	s.nodes[2].busy = 3;
	if (run_recipe_on(&s, restart_all, &told, &err) < 0)
		fail_msg("%s", err.msg);
	assert_string_equal(s.restarted, "2 2 3 1 ");
	s.nodes[0].busy = s.nodes[1].busy = s.nodes[2].busy = INT_MAX;
	assert_int_equal(run_recipe_on(&s, restart_all, &told, &err), -1);
	assert_int_equal(err.kind, ERR_LOCKED);
	sim_stop(&s);
}

static void a_job_that_fails_is_quoted_without_secrets_and_names_its_log(void **state)
{
	auto_err struct err err = ERR_INIT;
	auto_buf struct buf said = BUF_INIT;
	struct told told;
	struct sim s;

	(void)state;
	sim_start(&s);
	assert_applies(&s, true);
	for (int i = 0; i < 1000; i++)
		buf_printf(&said, "line %d\n", i);
	buf_puts(&said, "hactl: a warning\n--token abcdef.0123456789abcdef\n");
	remote_fake_answer(s.nodes[1].fake, "kubelet did not start $name again", 3, said.data, "");
	assert_int_equal(run_recipe_on(&s, restart_all, &told, &err), -1);
	if (!strstr(err.msg, "failed with status 3: line 998; line 999; --token ") || strstr(err.msg, "0123456789") ||
	    !strstr(err.msg, "log on the node: /run/hactl-jobs/restart.log"))
		fail_msg("%s", err.msg);
	sim_stop(&s);
}

static int restart_and_check(struct run *r, struct err *err)
{
	static char check[200]; /* succeeds once */

	snprintf(check, sizeof(check), "! rmdir %s/up || exit 0; echo the site is down >&2; exit 3", dir);
	r->opt.check = check;
	return restart_all(r, err);
}

static void a_check_that_fails_stops_a_round(void **state)
{
	char up[100];
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	sim_start(&s);
	assert_applies(&s, true);
	assert_int_equal(run_recipe_on(&s, restart_and_check, &told, &err), -1);
	assert_string_equal(s.restarted, "");
	err_clear(&err);
	assert_true(snprintf(up, sizeof(up), "%s/up", dir) > 0 && mkdir(up, 0700) == 0);
	assert_int_equal(run_recipe_on(&s, restart_and_check, &told, &err), -1);
	if (!strstr(err.msg, "m2: --check: ") || !strstr(err.msg, "the site is down"))
		fail_msg("%s", err.msg);
	assert_string_equal(s.restarted, "2 ");
	sim_stop(&s);
}

static void nothing_is_restarted_that_etcd_cannot_spare(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	sim_start(&s);
	assert_applies(&s, true);
	s.nodes[2].etcd = false; /* a member that does not run */
	assert_int_equal(run_recipe_on(&s, restart_all, &told, &err), -1);
	assert_int_equal(err.kind, ERR_QUORUM);
	assert_non_null(strstr(err.msg, "would lose its quorum; use --allow-outage"));
	assert_string_equal(s.restarted, "");
	sim_stop(&s);
}

static int refusals;

static int spare_m2_while_etcd_refuses(struct run *r, struct err *err)
{
	struct sim *s = r->opt.ctx;

	if (cluster_open(r, err) < 0)
		return -1;
	pthread_mutex_lock(&s->lock);
	s->restarting = refusals;
	pthread_mutex_unlock(&s->lock);
	return cluster_can_spare(&r->nodes[1], err);
}

static void etcd_is_asked_again_if_no_member_answers(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	sim_start(&s);
	assert_applies(&s, true);
	refusals = SIM_NODES;
	if (run_recipe_on(&s, spare_m2_while_etcd_refuses, &told, &err) < 0)
		fail_msg("%s", err.msg);
	assert_int_equal(s.restarting, 0);
	refusals = 1000;
	assert_int_equal(run_recipe_on(&s, spare_m2_while_etcd_refuses, &told, &err), -1);
	assert_non_null(strstr(err.msg, "cannot tell whether etcd survives without m2"));
	sim_stop(&s);
}

static int wait_for_others(struct run *r, struct err *err)
{
	return cluster_open(r, err) < 0 ? -1 : cluster_wait_healthy(r, &r->nodes[0], err);
}

static void the_last_api_server_does_not_stop(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	start_with_two_members(&s);
	s.api.off = "127.0.1.12";
	assert_int_equal(run_recipe_on(&s, wait_for_others, &told, &err), -1);
	assert_non_null(strstr(err.msg, "not all other control-plane nodes are healthy: m2: "));
	sim_stop(&s);
}

static bool tell_service(struct sim *s, const char *request, struct buf *body)
{
	(void)s;
	if (!strstr(request, "/services/kubernetes "))
		return false;
	buf_puts(body, "{\"spec\":{\"clusterIP\":\"10.96.0.1\"}}");
	return true;
}

static bool lose_service(struct sim_node *n, const char *script)
{
	if (n->sim->service_ms && strstr(script, "kubelet did not start $name again"))
		n->sim->service_ms = clock_ms() + 50000;
	return false;
}

static int restart_with_outage(struct run *r, struct err *err)
{
	r->opt.allows_outage = true;
	return restart_all(r, err);
}

/* kube-proxy has seen the last API server leave, and pauses before it asks again. */
static void after_an_outage_the_service_kubernetes_must_return(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	start_with_two_members(&s);
	s.asked = tell_service;
	s.ran = lose_service;
	int64_t began_ms = clock_ms();

	assert_int_equal(run_recipe_on(&s, restart_with_outage, &told, &err), 0);
	assert_in_range(clock_ms() - began_ms, 0, 40000); /* it did not work before */
	s.service_ms = 1;
	assert_int_equal(run_recipe_on(&s, restart_with_outage, &told, &err), 0);
	assert_true(clock_ms() >= s.service_ms);
	assert_null(strstr(told.warned, "Service kubernetes"));
	sim_stop(&s);
}

/* ---- leaving ---- */

static bool is_m3(const struct node *n)
{
	return !strcmp(n->name, "m3");
}

static int remove_m3(struct run *r, struct err *err)
{
	for (size_t i = 0; i < r->n; i++)
		r->nodes[i].target = is_m3(&r->nodes[i]);
	return cluster_open(r, err) < 0 ? -1 : remove_targets(r, err);
}

static void a_cluster_is_created_restarted_and_left_through_tls_and_beside_the_probe(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	sim_start(&s);
	s.uses_tls = true;
	assert_applies(&s, true);
	s.has_probe = true;
	if (run_recipe_on(&s, restart_all, &told, &err) < 0)
		fail_msg("%s", err.msg);
	s.has_probe = false;
	assert_int_equal(s.probes, 1);
	assert_string_equal(s.restarted, "2 3 1 ");
	assert_true(s.api.connections > 0 && s.nodes[1].gateway.connections > 0);
	if (run_recipe_on(&s, remove_m3, &told, &err) < 0)
		fail_msg("%s", err.msg);
	assert_int_equal(s.taken_out, 1);
	sim_stop(&s);
}

/* Its machine is off. */
static int remove_dead_m3(struct run *r, struct err *err)
{
	r->nodes[2].dead = true;
	return remove_m3(r, err);
}

static void assert_left(struct sim *s, bool changes)
{
	const struct sim_node *n = &s->nodes[2];
	auto_err struct err err = ERR_INIT;
	struct told told;
	mode_t mode;

	if (run_recipe_on(s, remove_m3, &told, &err) < 0)
		fail_msg("after call %d failed: %s", s->fail_at, err.msg);
	assert_true(told.changed || !changes);
	assert_false(n->kubelet_conf || n->apiserver || n->etcd || n->etcd_data || n->listed || *n->interrupted);
	assert_int_equal(n->member, SIM_NONE);
	for (int i = 0; i < 2; i++)
		assert_null(strstr(remote_fake_text(s->nodes[i].fake, "/etc/keepalived/keepalived.conf", &mode), "127.0.1.13"));
}

static void a_node_leaves_etcd_its_machine_and_the_api_and_can_join_again(void **state)
{
	struct sim s;

	(void)state;
	sim_start(&s);
	assert_applies(&s, true);
	s.pods = "{\"metadata\":{\"namespace\":\"default\",\"name\":\"web-1\",\"uid\":\"u\",\"ownerReferences\":"
		 "[{\"kind\":\"ReplicaSet\",\"controller\":true}]}}";
	assert_left(&s, true);
	assert_int_equal(s.evicted, 1);
	assert_int_equal(s.taken_out, 1);
	assert_left(&s, false);
	assert_applies(&s, true);
	sim_stop(&s);
}

static enum sim_member member_at_stop;

static bool note_stop(struct sim_node *n, const char *script)
{
	if (n->number == 3 && strstr(script, "|| exit\npod_end TERM kube-apiserver"))
		member_at_stop = n->member;
	return false;
}

/* Only with etcd can it leave the Service kubernetes, and answer its last requests. */
static void the_api_server_ends_before_its_member_leaves(void **state)
{
	struct sim s;

	(void)state;
	sim_start(&s);
	assert_applies(&s, true);
	s.ran = note_stop;
	assert_left(&s, true);
	assert_int_not_equal(member_at_stop, SIM_NONE);
	sim_stop(&s);
}

static void another_clusters_node_is_not_reset(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	sim_start(&s);
	assert_applies(&s, true);
	assert_left(&s, true);
	sim_init(&s.nodes[2]); /* it has joined another cluster since */
	sim_file(&s.nodes[2], "ca.crt", "of another cluster", 0644);
	s.nodes[2].listed = false;
	s.nodes[2].member = SIM_NONE;
	assert_int_equal(run_recipe_on(&s, remove_m3, &told, &err), -1);
	assert_non_null(strstr(err.msg, "m1 and m3 are in different clusters"));
	assert_non_null(strstr(err.msg, "if m3 may go, run 'kubeadm reset'"));
	assert_true(s.nodes[2].kubelet_conf && s.nodes[2].etcd_data);

	err_clear(&err);
	s.nodes[2].external_ca = true;
	assert_int_equal(run_recipe_on(&s, remove_m3, &told, &err), -1);
	assert_non_null(strstr(err.msg, "first copy your external CA's files"));
	sim_stop(&s);
}

static bool has_run(const struct sim_node *n, const char *script)
{
	const struct strs *all = remote_fake_scripts(n->fake);

	for (size_t i = 0; i < all->n; i++)
		if (strstr(all->v[i], script))
			return true;
	return false;
}

static void a_node_that_cannot_leave_serves_again(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	sim_start(&s);
	assert_applies(&s, true);
	remote_fake_answer(s.nodes[2].fake, "is-active keepalived", 0, "no\n", "");
	remote_fake_answer(s.nodes[2].fake, "ip -o addr show to", 0, "1: lo0 inet " SIM_VIP "/24\n", "");
	assert_int_equal(run_recipe_on(&s, remove_m3, &told, &err), -1);
	assert_string_equal(told.step, "yield-vip"); /* no other node takes it */
	assert_true(has_run(&s.nodes[2], "reset-failed hactl-keepalived.service"));
	assert_true(has_run(&s.nodes[2], "; systemctl start keepalived"));
	assert_false(s.nodes[2].cordoned);
	sim_stop(&s);
}

static void a_worker_leaves_although_it_has_an_etcd_of_its_own(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	start_with_two_members(&s);
	s.nodes[2].etcd_data = true;
	if (run_recipe_on(&s, remove_m3, &told, &err) < 0)
		fail_msg("%s", err.msg);
	assert_true(s.nodes[2].etcd_data && !s.nodes[2].listed);
	sim_stop(&s);
}

static int remove_m2(struct run *r, struct err *err)
{
	for (size_t i = 0; i < r->n; i++)
		r->nodes[i].target = i == 1;
	return cluster_open(r, err) < 0 ? -1 : remove_targets(r, err);
}

static void the_endpoints_node_does_not_leave(void **state)
{
	struct inventory inv = { .ncontrol_plane = 3, .endpoint_host = "10.0.0.11" };
	struct node n = { .name = "m1", .target = true, .inv = &(struct inv_node){ .address = "10.0.0.11" } };
	auto_err struct err err = ERR_INIT;

	(void)state;
	assert_int_equal(remove_check(&(struct run){ .inv = &inv, .nodes = &n, .n = 1 }, &err), -1);
	assert_non_null(strstr(err.msg, "m1: its address is the cluster's endpoint"));
}

static void the_last_api_server_does_not_leave(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	start_with_two_members(&s);
	s.api.off = "127.0.1.11";
	assert_int_equal(run_recipe_on(&s, remove_m2, &told, &err), -1);
	assert_non_null(strstr(err.msg, "without m2, no API server would be left: m1: "));
	assert_true(s.nodes[1].apiserver && !s.taken_out);
	sim_stop(&s);
}

static int spare_m3(struct run *r, struct err *err)
{
	return cluster_open(r, err) < 0 ? -1 : cluster_can_spare(&r->nodes[2], err);
}

/* m3's member has another name and address than m3. */
static void start_with_odd_member(struct sim *s)
{
	sim_start(s);
	assert_applies(s, true);
	s->other_names = true;
	s->m3_peer = "192.0.2.13";
}

static void a_member_with_another_name_and_address_counts_too(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	start_with_odd_member(&s);
	if (run_recipe_on(&s, spare_m3, &told, &err) < 0)
		fail_msg("%s", err.msg);
	s.nodes[1].etcd = false;
	assert_int_equal(run_recipe_on(&s, spare_m3, &told, &err), -1);
	assert_int_equal(err.kind, ERR_QUORUM);

	err_clear(&err);
	assert_int_equal(run_recipe_on(&s, remove_m3, &told, &err), -1);
	assert_int_equal(err.kind, ERR_QUORUM);
	assert_true(s.nodes[2].etcd);
	sim_stop(&s);
}

static void such_a_member_leaves_with_its_node(void **state)
{
	struct sim s;

	(void)state;
	start_with_odd_member(&s);
	assert_left(&s, true);
	sim_stop(&s);
}

static void such_a_member_stays_if_another_fails_during_the_drain(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	start_with_odd_member(&s);
	s.nodes[1].off_in_drain = true;
	s.pods = "{\"metadata\":{\"namespace\":\"default\",\"name\":\"web-1\",\"uid\":\"u\",\"ownerReferences\":"
		 "[{\"kind\":\"ReplicaSet\",\"controller\":true}]}}";
	assert_int_equal(run_recipe_on(&s, remove_m3, &told, &err), -1);
	assert_int_equal(err.kind, ERR_QUORUM);
	assert_true(s.nodes[1].off && sim_has_quorum(&s));
	sim_stop(&s);
}

static void a_stopped_member_that_matches_no_node_is_named(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	start_with_odd_member(&s);
	s.nodes[2].off = true;
	if (run_recipe_on(&s, remove_m3, &told, &err) < 0)
		fail_msg("%s", err.msg);
	assert_non_null(strstr(told.warned, "etcdctl member remove 66"));
	assert_int_equal(s.taken_out, 0);
	sim_stop(&s);
}

static void a_dead_nodes_pods_are_deleted_without_its_kubelet(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	sim_start(&s);
	assert_applies(&s, true);
	s.nodes[2].gone = true;
	s.pods = "{\"metadata\":{\"namespace\":\"default\",\"name\":\"db-0\",\"uid\":\"u\",\"ownerReferences\":"
		 "[{\"kind\":\"StatefulSet\",\"controller\":true}]}}";
	s.kubelet_port = true;
	assert_int_equal(run_recipe_on(&s, remove_dead_m3, &told, &err), -1);
	assert_non_null(strstr(err.msg, "its kubelet is still running"));
	assert_true(s.nodes[2].listed);
	err_clear(&err);
	s.kubelet_port = false;
	if (run_recipe_on(&s, remove_dead_m3, &told, &err) < 0)
		fail_msg("%s", err.msg);
	assert_int_equal(s.evicted, 0);
	assert_null(s.pods);
	assert_false(s.nodes[2].listed);
	sim_stop(&s);
}

static int count_hang_ups(const struct sim_node *n, const char *peer)
{
	const struct strs *ran = remote_fake_scripts(n->fake);
	int found = 0;

	for (size_t i = 0; i < ran->n; i++)
		found += strstr(ran->v[i], "ss -tK") && strstr(ran->v[i], peer);
	return found;
}

static void the_others_hang_up_on_a_silent_member_before_it_is_removed(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	for (int dead = 0; dead < 2; dead++) {
		sim_start(&s);
		assert_applies(&s, true);
		s.nodes[2].gone = dead;
		if (run_recipe_on(&s, dead ? remove_dead_m3 : remove_m3, &told, &err) < 0)
			fail_msg("%s", err.msg);
		assert_int_equal(count_hang_ups(&s.nodes[0], "peer='127.0.1.13'"), dead);
		assert_int_equal(count_hang_ups(&s.nodes[1], "peer='127.0.1.13'"), dead);
		sim_stop(&s);
	}
}

static void a_peer_that_is_no_address_does_not_reach_ss(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	sim_start(&s);
	assert_applies(&s, true);
	s.nodes[2].gone = true;
	s.m3_peer = "0.0.0.0 or";
	if (run_recipe_on(&s, remove_dead_m3, &told, &err) < 0)
		fail_msg("%s", err.msg);
	assert_int_equal(s.taken_out, 1);
	assert_int_equal(count_hang_ups(&s.nodes[0], ""), 0);
	sim_stop(&s);
}

/* The nth call of a removal fails, with its effect or without; false if there is none. */
static bool lose_once(int nth)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;
	bool hit;

	sim_start(&s);
	assert_applies(&s, true);
	s.fail_at = nth;
	s.fail_late = nth % 2;
	s.fail_for_good = true;
	(void)run_recipe_on(&s, remove_m3, &told, &err);
	hit = *s.failed;
	s.fail_at = 0;
	for (int i = 0; i < SIM_NODES; i++)
		s.nodes[i].gone = false;
	assert_left(&s, false);
	sim_stop(&s);
	return hit;
}

static void wherever_a_removal_ends_the_same_command_completes_it(void **state)
{
	int n = 1 + sample_first(9);

	(void)state;
	while (lose_once(n))
		n += kill_stride(9, 5);
	assert_true(n > 10);
}

static int reboot_m3(struct run *r, struct err *err)
{
	const struct round round = { .work = restart_machine, .drains = run_target };

	for (size_t i = 0; i < r->n; i++)
		r->nodes[i].target = is_m3(&r->nodes[i]);
	return cluster_open(r, err) < 0 ? -1 : round_each(r, &round, err);
}

static void a_machine_that_does_not_come_back_is_an_error(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	sim_start(&s);
	assert_applies(&s, true);
	assert_int_equal(run_recipe_on(&s, reboot_m3, &told, &err), -1);
	if (!strstr(err.msg, "m3: the machine did not come back after its reboot"))
		fail_msg("%s", err.msg);
	sim_stop(&s);
}

static int reboot_two_workers(struct run *r, struct err *err)
{
	const struct round round = { .work = restart_machine, .drains = run_target };
	struct inventory *inv = (struct inventory *)r->inv;

	inv->timeouts.ready_ms = 1;
	for (size_t i = 0; i < r->n; i++)
		r->nodes[i].target = i;
	return cluster_open(r, err) < 0 ? -1 : round_each(r, &round, err);
}

/* Or a kernel that does not suit kubelets would stop them all. */
static void no_node_is_rebooted_before_the_last_one_is_ready(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	sim_start(&s);
	assert_applies(&s, true);
	for (int i = 1; i < SIM_NODES; i++) {
		s.nodes[i].boots = true;
		remote_fake_answer(s.nodes[i].fake, "/proc/stat", 0, "2026-12-01T10:00:00Z\n", "");
	}
	s.nodes[1].unready = true;
	assert_int_equal(run_recipe_on(&s, reboot_two_workers, &told, &err), -1);
	if (!strstr(err.msg, "m2: not Ready after "))
		fail_msg("%s", err.msg);
	assert_string_equal(s.restarted, "2 ");
	sim_stop(&s);
}

static void while_another_node_is_off_nothing_restarts(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	sim_start(&s);
	assert_applies(&s, true);
	s.nodes[1].gone = s.helpers = true;
	s.api.off = "127.0.1.12";
	assert_int_equal(run_recipe_on(&s, reboot_m3, &told, &err), -1);
	assert_string_equal(err.msg, "m3: m2 is unreachable; start it first or, if it is gone for good, run 'hactl remove --dead m2'");
	sim_stop(&s);
}

/* m1 is this machine. */
static int reboot_from_m1(struct run *r, struct err *err)
{
	struct remote *own;
	int rc;

	if (cluster_open(r, err) < 0)
		return -1;
	own = r->nodes[0].remote;
	r->nodes[0].remote = remote_local();
	rc = restart_check_reboot(r, err);
	remote_close(r->nodes[0].remote);
	r->nodes[0].remote = own;
	return rc;
}

static void hactl_does_not_reboot_its_own_machine(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	sim_start(&s);
	assert_applies(&s, true);
	assert_int_equal(run_recipe_on(&s, reboot_from_m1, &told, &err), -1);
	if (!strstr(err.msg, "m1: hactl runs on this machine"))
		fail_msg("%s", err.msg);
	sim_stop(&s);
}

/* ---- what blocks a drain ---- */

static int check_drain(struct run *r, struct err *err)
{
	if (cluster_open(r, err) < 0)
		return -1;
	for (size_t i = 0; i < r->n; i++)
		r->nodes[i].target = is_m3(&r->nodes[i]);
	return round_check_drain(r, run_target, err);
}

static void a_pod_that_nothing_creates_again_is_told_before_anything_happens(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	sim_start(&s);
	assert_applies(&s, true);
	s.pods = "{\"metadata\":{\"namespace\":\"default\",\"name\":\"alone\",\"uid\":\"u\"}}";
	assert_int_equal(run_recipe_on(&s, check_drain, &told, &err), -1);
	assert_non_null(strstr(err.msg, "cannot drain the node"));
	s.pods = "{\"metadata\":{\"namespace\":\"kube-system\",\"name\":\"proxy\",\"uid\":\"u\",\"ownerReferences\":"
		 "[{\"kind\":\"DaemonSet\",\"controller\":true}]}}";
	err_clear(&err);
	assert_int_equal(run_recipe_on(&s, check_drain, &told, &err), 0);
	assert_int_equal(s.evicted, 0);
	sim_stop(&s);
}

static void a_pod_with_two_budgets_is_told_before_anything_happens(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	sim_start(&s);
	assert_applies(&s, true);
	s.two_budgets = true;
	s.pods = "{\"metadata\":{\"namespace\":\"default\",\"name\":\"web\",\"uid\":\"u\",\"ownerReferences\":"
		 "[{\"kind\":\"ReplicaSet\",\"controller\":true}]}}";
	assert_int_equal(run_recipe_on(&s, check_drain, &told, &err), -1);
	assert_string_equal(told.problem, "budget-exhausted");
	sim_stop(&s);
}

static int drain_m3(struct run *r, struct err *err)
{
	return cluster_open(r, err) < 0 ? -1 : round_drain(&r->nodes[2], err);
}

/* It was not there when the round began. */
static void a_pod_that_has_come_since_is_not_lost_either(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	sim_start(&s);
	assert_applies(&s, true);
	s.pods = "{\"metadata\":{\"namespace\":\"default\",\"name\":\"alone\",\"uid\":\"u\"}}";
	assert_int_equal(run_recipe_on(&s, drain_m3, &told, &err), -1);
	assert_non_null(strstr(err.msg, "pod default/alone has started on the node meanwhile, and needs --allow-pod-loss"));
	assert_int_equal(s.evicted, 0);
	assert_false(s.nodes[2].cordoned);
	sim_stop(&s);
}

/* ---- a whole cluster ---- */

static int reset_all(struct run *r, struct err *err)
{
	if (node_connect_all(r, err) < 0 || node_facts_all(r, err) < 0)
		return -1;
	return steps_reset_all(r, err);
}

static void after_a_reset_the_same_machines_become_a_new_cluster(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	sim_start(&s);
	assert_applies(&s, true);
	for (int i = 0; i < SIM_NODES; i++)
		s.nodes[i].member = SIM_NONE; /* nobody is left to ask */
	sim_file(&s.nodes[2], "ca.crt", "of another cluster", 0644);
	assert_int_equal(run_recipe_on(&s, reset_all, &told, &err), -1);
	assert_non_null(strstr(err.msg, "m1 and m3 are in different clusters"));
	assert_true(s.nodes[0].kubelet_conf && s.nodes[2].kubelet_conf);
	err_clear(&err);
	sim_file(&s.nodes[2], "ca.crt", s.ca.cert_pem, 0644);
	if (run_recipe_on(&s, reset_all, &told, &err) < 0)
		fail_msg("%s", err.msg);
	for (int i = 0; i < SIM_NODES; i++)
		s.nodes[i].listed = false;
	assert_applies(&s, true);
	sim_stop(&s);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(one_node_after_the_other_is_restarted_and_the_leader_last),
		cmocka_unit_test(a_cluster_is_created_restarted_and_left_through_tls_and_beside_the_probe),
		cmocka_unit_test(a_lost_connection_does_not_restart_a_node_twice),
		cmocka_unit_test(a_job_waits_for_an_earlier_one_and_is_repeated_if_it_dies_with_its_connection),
		cmocka_unit_test(a_job_that_fails_is_quoted_without_secrets_and_names_its_log),
		cmocka_unit_test(a_check_that_fails_stops_a_round),
		cmocka_unit_test(nothing_is_restarted_that_etcd_cannot_spare),
		cmocka_unit_test(a_member_with_another_name_and_address_counts_too),
		cmocka_unit_test(etcd_is_asked_again_if_no_member_answers),
		cmocka_unit_test(the_last_api_server_does_not_stop),
		cmocka_unit_test(a_node_leaves_etcd_its_machine_and_the_api_and_can_join_again),
		cmocka_unit_test(after_an_outage_the_service_kubernetes_must_return),
		cmocka_unit_test(the_api_server_ends_before_its_member_leaves),
		cmocka_unit_test(another_clusters_node_is_not_reset),
		cmocka_unit_test(a_worker_leaves_although_it_has_an_etcd_of_its_own),
		cmocka_unit_test(the_last_api_server_does_not_leave),
		cmocka_unit_test(the_endpoints_node_does_not_leave),
		cmocka_unit_test(such_a_member_leaves_with_its_node),
		cmocka_unit_test(such_a_member_stays_if_another_fails_during_the_drain),
		cmocka_unit_test(a_stopped_member_that_matches_no_node_is_named),
		cmocka_unit_test(a_node_that_cannot_leave_serves_again),
		cmocka_unit_test(a_dead_nodes_pods_are_deleted_without_its_kubelet),
		cmocka_unit_test(a_peer_that_is_no_address_does_not_reach_ss),
		cmocka_unit_test(the_others_hang_up_on_a_silent_member_before_it_is_removed),
		cmocka_unit_test(wherever_a_removal_ends_the_same_command_completes_it),
		cmocka_unit_test(a_machine_that_does_not_come_back_is_an_error),
		cmocka_unit_test(no_node_is_rebooted_before_the_last_one_is_ready),
		cmocka_unit_test(hactl_does_not_reboot_its_own_machine),
		cmocka_unit_test(while_another_node_is_off_nothing_restarts),
		cmocka_unit_test(a_pod_that_nothing_creates_again_is_told_before_anything_happens),
		cmocka_unit_test(a_pod_with_two_budgets_is_told_before_anything_happens),
		cmocka_unit_test(a_pod_that_has_come_since_is_not_lost_either),
		cmocka_unit_test(after_a_reset_the_same_machines_become_a_new_cluster),
	};

	return cmocka_run_group_tests(tests, setup, cleanup);
}
