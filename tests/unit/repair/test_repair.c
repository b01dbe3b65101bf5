/* hactl repair on the simulated cluster. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "../steps/apply.h"
#include "../sweep.h"
#include "faults.h"
#include "cluster/live.h"
#include "repair/repair.h"
#include "snapshot/snapshot.h"

static struct {
	char done[400]; /* questions and changes, in their order */
	const char *named, *leader;
	bool declines, cures_fail, snapshot_fails, snapshot_ends_m2;
	int lags;       /* so many hashes of m2 are from before a compaction */
	size_t effects; /* of the last run: see sim_count_effects() */
	size_t writes;
	struct told told;
} t;

static void record(const char *what, int node)
{
	size_t len = strlen(t.done);

	snprintf(t.done + len, sizeof(t.done) - len, "%s%s%.0d", len ? " " : "", what, node);
}

typeof(snapshot_save) __wrap_snapshot_save;

int __wrap_snapshot_save(struct node *n, const struct node *broken, const char *, struct err *err)
{
	assert_ptr_not_equal(n, broken);
	record("snapshot", n->name[1] - '0');
	m2->off |= t.snapshot_ends_m2;
	return t.snapshot_fails ? err_set(err, ERR_FAILED, "no space left") : 0;
}

static void answer_etcd(void *ctx, const char *request, struct buf *answer)
{
	const char *id = strstr(request, "\"ID\":\"");

	if (strstr(request, "/member/add ")) {
		record(strstr(request, "\"isLearner\":true") ? "learner" : "voter", strstr(request, "//127.0.1.13:2380") ? 3 : 0);
		m3->member = SIM_LEARNER;
		m3->off = true; /* a member ends when it is removed */
		buf_puts(answer, "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n{}");
		return;
	}
	if (m3->has_alarm && strstr(request, "/maintenance/alarm ")) {
		const char *body = "{\"alarms\":[{\"memberID\":\"102\",\"alarm\":\"CORRUPT\"}]}";

		m3->has_alarm = !strstr(request, "DEACTIVATE");
		buf_printf(answer, "HTTP/1.1 200 OK\r\nContent-Length: %zu\r\n\r\n%s", strlen(body), body);
		return;
	}
	if (ctx == m2 && t.lags && strstr(request, "/HashKV "))
		m2->hash = m2->compacted = --t.lags > 0;
	if (id)
		record(strstr(request, "/member/remove ") ? "remove" : "promote", atoi(id + 6) - 99);
	sim_etcd_respond(ctx, request, answer);
}

static bool watch_api(struct sim *s, const char *request, struct buf *body)
{
	if (!strncmp(request, "PATCH /api/v1/nodes/m", 21) && strstr(request, KUBE_OUT_OF_SERVICE))
		record("taint", request[21] - '0');
	if (strstr(request, "GET /apis/coordination.k8s.io/v1/namespaces/kube-system/leases/") && t.leader)
		return buf_printf(body, "{\"spec\":{\"holderIdentity\":\"%s_7c\"}}", t.leader), true;
	return pods_answer(s, request, body);
}

/* What templates/repair/repair.sh does. */
static bool cure(struct sim_node *n, const char *script)
{
	char how[32];

	if (strstr(script, "leader='kube-controller-manager'")) {
		record("end-leader", n->number);
		pods.is_idle = t.cures_fail;
		pods_teach(&sim);
		return true;
	}
	if (!strstr(script, "\nstart_member() {") || sscanf(strstr(script, "how='"), "how='%31[a-z_]", how) != 1)
		return false;
	record(how, n->number);
	if (!strcmp(how, "start_member"))
		n->off = !strstr(script, "- --initial-cluster-state=existing\n");
	if (!strcmp(how, "start"))
		n->kubelet_stopped &= t.cures_fail;
	return true;
}

static int confirm(struct run *r, const char *question, struct err *err)
{
	(void)r, (void)question;
	record("ask", 0);
	return t.declines ? err_set(err, ERR_INTERRUPTED, "cancelled") : 0;
}

static int repair(struct run *r, struct err *err)
{
	for (struct node *n = r->nodes; t.named && n < r->nodes + r->n; n++)
		n->target = !strcmp(n->name, t.named);
	return repair_cluster(r, &(struct repair_wish){ .has_names = t.named, .confirm = confirm }, err);
}

static int free_m3(struct run *r, struct err *err)
{
	r->nodes[0].target = r->nodes[1].target = false;
	r->nodes[2].dead = true;
	return repair_dead(r, &(struct repair_wish){ .has_names = true, .confirm = confirm }, err);
}

static void assert_run(run_recipe *recipe, enum err_kind status, const char *done)
{
	auto_err struct err err = ERR_INIT;
	const char *scripts[SIM_NODES];
	size_t effects = sim_count_effects(&sim, scripts), writes = sim.writes;

	*t.done = '\0';
	if (run_recipe_on(&sim, recipe, &t.told, &err) != (status ? -1 : 0) || err.kind != status || strcmp(t.done, done))
		fail_msg("did '%s', and ended with %d: %s (step '%s', problem '%s')", t.done, err.kind, err.msg ?: "",
			 t.told.step, t.told.problem);
	t.effects = sim_count_effects(&sim, scripts) - effects;
	t.writes = sim.writes - writes;
}

static int begin(void **state)
{
	memset(&t, 0, sizeof(t));
	sim.ran = cure;
	sim.asked = watch_api;
	for (struct sim_node *n = m1; n <= m3; n++) {
		n->gateway.respond = answer_etcd;
		remote_fake_answer(n->fake, tmpl_text("repair-answers.sh"), 0, "", "");
	}
	return heal(state);
}

static void a_healthy_cluster_is_left_alone_despite_a_risk(void **state)
{
	(void)state;
	m2->facts = BRIDGE_OFF;
	assert_run(repair, ERR_NONE, "");
	assert_false(t.told.changed);
	assert_int_equal(json_object_size(pods.all), 0);
}

/* ---- pods ---- */

static void pods_are_tried_on_the_named_nodes_or_on_all(void **state)
{
	(void)state;
	sim.dry_run = true;
	assert_run(repair, ERR_NONE, "");
	sim.dry_run = false;
	t.named = "m2";
	assert_run(repair, ERR_NONE, "");
	assert_memory_equal(pods.made, ((int[]){ 0, 2, 0 }), sizeof(pods.made));
	t.named = NULL;
	assert_run(repair, ERR_NONE, "");
	assert_memory_equal(pods.made, ((int[]){ 2, 4, 2 }), sizeof(pods.made));
}

static void a_fault_that_only_a_pod_shows_gets_its_cure(void **state)
{
	(void)state;
	pods.stuck[1] = pods.restart_helps = true;
	assert_run(repair, ERR_NONE, "ask");
	assert_memory_equal(pods.restarted, ((int[]){ 0, 1, 0 }), sizeof(pods.restarted));
}

static void pods_that_do_not_work_are_a_problem_that_is_left(void **state)
{
	(void)state;
	pods.cut[1] = true;
	pods_teach(&sim);
	assert_run(repair, ERR_UNHEALTHY, "ask");
	assert_string_equal(t.told.problem, "pods-unreachable");
	assert_memory_equal(pods.restarted, ((int[]){ 0, 1, 0 }), sizeof(pods.restarted));
}

static void a_ready_plugin_stays_while_its_other_pods_fail(void **state)
{
	(void)state;
	pods.cut[1] = true;
	pods.rollout = "\"numberUnavailable\":1";
	pods_teach(&sim);
	assert_run(repair, ERR_UNHEALTHY, "ask");
	assert_int_equal(pods.restarted[1], 0);
}

static void assert_restarted(int on_m1, int on_m2, int on_m3)
{
	assert_memory_equal(pods.restarted, ((int[]){ on_m1, on_m2, on_m3 }), sizeof(pods.restarted));
	assert_int_equal(pods.copies, 0);
}

static void a_pod_stays_unless_another_would_take_its_place(void **state)
{
	bool *const doubts[] = { &pods.is_idle, &pods.copy_fails, &pods.has_new_settings };

	for (size_t i = 0; i < sizeof(doubts) / sizeof(*doubts); i++) {
		heal(state);
		pods.cut[1] = *doubts[i] = true;
		pods_teach(&sim);
		assert_run(repair, ERR_UNHEALTHY, "ask");
		assert_restarted(0, 0, 0);
	}
}

static void no_other_node_loses_a_pod_after_one_has_not_come_back(void **)
{
	pods.cut[0] = pods.cut[1] = pods.has_no_successor = true;
	pods_teach(&sim);
	assert_run(repair, ERR_UNHEALTHY, "ask");
	assert_restarted(1, 0, 0);
}

static void a_broken_link_has_only_two_ends(void **)
{
	pods.cut[0] = pods.cut[1] = true;
	pods_teach(&sim);
	assert_run(repair, ERR_UNHEALTHY, "ask");
	assert_restarted(1, 1, 0);
}

static void the_next_node_gets_a_restart_only_if_it_has_helped(void **state)
{
	pods.stuck[1] = pods.stuck[2] = true;
	assert_run(repair, ERR_UNHEALTHY, "ask restart_node2");
	assert_restarted(0, 1, 0);
	heal(state);
	pods.stuck[1] = pods.stuck[2] = pods.restart_helps = true;
	assert_run(repair, ERR_NONE, "ask");
	assert_restarted(0, 1, 1);
}

static void a_node_that_drops_packets_clears_the_others(void **)
{
	pods.cut[1] = pods.drops[1] = true;
	pods_teach(&sim);
	assert_run(repair, ERR_UNHEALTHY, "");
	assert_string_equal(t.told.problem, "forwarding-dropped");
	assert_restarted(0, 0, 0);
}

static void an_idle_leader_is_restarted_in_the_place_of_any_pod(void **)
{
	t.leader = "m2";
	pods.is_idle = t.cures_fail = true;
	pods_teach(&sim);
	assert_run(repair, ERR_UNHEALTHY, "ask end-leader2");
	assert_string_equal(t.told.problem, "service-without-endpoints");
	t.cures_fail = false;
	assert_run(repair, ERR_NONE, "ask end-leader2");
	assert_restarted(0, 0, 0);
}

/* ---- the plan ---- */

static void a_kubelet_that_would_not_start_again_keeps_running(void **)
{
	m2->facts = "resolv_missing=/run/resolv.conf\n";
	remote_fake_answer(m2->fake, "has_swap()", 0, "expired\n", "");
	assert_run(repair, ERR_UNHEALTHY, "ask");
	remote_fake_answer(m2->fake, "has_swap()", 0, "", "");
	assert_run(repair, ERR_UNHEALTHY, "ask set_flag2");
}

static void only_named_nodes_are_repaired(void **state)
{
	(void)state;
	m2->kubelet_stopped = m3->kubelet_stopped = true;
	t.named = "m3";
	assert_run(repair, ERR_NONE, "ask start3");
}

static void a_cure_that_does_not_help_is_not_tried_again(void **state)
{
	(void)state;
	m2->kubelet_stopped = t.cures_fail = true;
	assert_run(repair, ERR_UNHEALTHY, "ask start2");
	assert_string_equal(t.told.problem, "kubelet-stopped");
}

static void a_node_that_is_off_does_not_stop_other_cures(void **state)
{
	(void)state;
	m2->kubelet_stopped = m3->gone = true;
	assert_run(repair, ERR_UNHEALTHY, "ask start2");
	assert_string_equal(t.told.problem, "unreachable");
}

static void nothing_changes_without_consent(void **state)
{
	(void)state;
	end_etcd(m3, PANIC);
	t.declines = true;
	assert_run(repair, ERR_INTERRUPTED, "ask");
	assert_int_equal(t.effects, 0);
}

static void a_dry_run_changes_nothing(void **state)
{
	(void)state;
	end_etcd(m3, PANIC);
	sim.dry_run = true;
	assert_run(repair, ERR_NONE, "ask");
	assert_true(t.told.would_change);
}

/* ---- etcd ---- */

static void a_damaged_member_returns_as_a_learner_after_a_snapshot(void **state)
{
	(void)state;
	end_etcd(m3, PANIC);
	assert_run(repair, ERR_NONE, "ask snapshot1 remove3 learner3 start_member3 promote3 wake3");
}

static bool replaces_m3(void)
{
	struct err err = ERR_INIT;
	int rc;

	sim.uses_tls = false;
	rc = run_recipe_on(&sim, repair, &t.told, &err);
	return sweep_ends(rc == 0 && !strcmp(t.done, "ask snapshot1 remove3 learner3 start_member3 promote3 wake3"), err.msg ?: t.done);
}

static void a_short_fault_does_not_disturb_that(void **state)
{
	(void)state;
	end_etcd(m3, PANIC);
	sweep_healthy("repair of a damaged member", replaces_m3);
	/* whatever the sample has had: an election that still goes on when the cure is due */
	const struct sweep_moment *m = sweep_moments->v;

	while (m->kind != TROUBLE_ELECTION || m->ms < sweep_moments->v->ms + LIVE_LAST_MS - TROUBLE_MS / 3)
		assert_true(++m < sweep_moments->v + sweep_moments->n);
	sweep_try(replaces_m3, m->kind, m->node, m->at);
	assert_true(sweep_result->is_right);
}

static void an_interrupted_exchange_continues(void **state)
{
	(void)state;
	end_etcd(m3, "");
	m3->member = SIM_NONE;
	assert_run(repair, ERR_NONE, "ask snapshot1 learner3 start_member3 promote3 wake3");
	end_etcd(m3, "");
	m3->member = SIM_LEARNER;
	assert_run(repair, ERR_NONE, "ask snapshot1 start_member3 promote3 wake3");
	m3->member = SIM_LEARNER;
	assert_run(repair, ERR_NONE, "ask promote3");
}

static void no_member_is_removed_without_a_snapshot(void **state)
{
	(void)state;
	end_etcd(m3, PANIC);
	t.snapshot_fails = true;
	assert_run(repair, ERR_UNHEALTHY, "ask snapshot1");
	assert_int_equal(t.writes, 0);
}

static void two_damaged_members_of_three_stay_as_they_are(void **state)
{
	(void)state;
	end_etcd(m2, PANIC);
	end_etcd(m3, PANIC);
	assert_run(repair, ERR_UNHEALTHY, "");
	assert_int_equal(t.effects, 0);
}

static void the_quorum_is_checked_again_after_the_snapshot(void **state)
{
	(void)state;
	end_etcd(m3, PANIC);
	etcd_words[1] = PANIC;
	t.snapshot_ends_m2 = true;
	assert_run(repair, ERR_UNHEALTHY, "ask snapshot1");
	assert_int_equal(t.writes, 0);
}

/* ---- members with different data ---- */

#define REPLACED "ask snapshot1 remove3 learner3 start_member3 promote3 wake3"

static void assert_kept(const char *advice)
{
	assert_run(repair, ERR_UNHEALTHY, "ask");
	assert_string_equal(t.told.step, "member-compare");
	assert_int_equal(t.writes, 0);
	if (!strstr(t.told.noted, advice))
		fail_msg("noted '%s'", t.told.noted);
}

static void the_way_out_discards_the_peer_that_the_log_names(void **state)
{
	(void)state;
	m2->hash = 1;
	end_etcd(m3, DIFFERS PEER(2));
	assert_kept("to keep the data of m1, m3, run: hactl exec m2 -- 'cd /var/lib/etcd/member/snap && ");
	end_etcd(m3, DIFFERS PEER(1));
	sim.dry_run = true;
	assert_kept("to keep the data of m2, m3, run: hactl exec m1 -- ");
}

static void without_a_majority_the_user_chooses(void **state)
{
	(void)state;
	m2->hash = 1;
	end_etcd(m3, PANIC);
	assert_kept("to keep the data of m2, run: hactl exec m1 -- ");
}

static void an_alarm_does_not_prove_which_member_is_wrong(void **state)
{
	(void)state;
	m3->has_alarm = true;
	m1->hash = 1;
	assert_kept("to keep the data of m2, m3, run: hactl exec m1 -- ");
	m1->hash = 0;
	m3->hash = 1;
	assert_run(repair, ERR_NONE, REPLACED);
}

static void members_that_cannot_be_compared_stay_as_they_are(void **state)
{
	(void)state;
	end_etcd(m3, PANIC);
	m2->compacted = 1;
	assert_kept("hash 0 at revision 9, compacted up to 1");
	m2->compacted = 0;
	sim.grpc = "14";
	assert_kept("has no hash");
}

static void the_odd_member_is_replaced_once_a_compaction_has_ended(void **state)
{
	(void)state;
	end_etcd(m3, DIFFERS PEER(1) PEER(2));
	t.lags = 2;
	assert_run(repair, ERR_NONE, REPLACED);
}

/* ---- --dead ---- */

#define POD "{\"metadata\":{\"name\":\"db-0\",\"namespace\":\"default\",\"uid\":\"1\"},\"status\":{\"phase\":\"Running\"}}"

static void assert_refused(const char *step)
{
	assert_run(free_m3, ERR_FAILED, "");
	assert_string_equal(t.told.step, step);
	assert_int_equal(t.writes, 0);
}

static void a_machine_that_answers_is_not_dead(void **state)
{
	(void)state;
	sim.pods = POD;
	assert_refused("silent"); /* SSH */
	m3->gone = sim.kubelet_port = true;
	assert_refused("dead");
	sim.kubelet_port = false;
	remote_fake_answer(m2->fake, tmpl_text("repair-answers.sh"), 0, "ping\n", "");
	assert_refused("silent");
}

static void a_dead_machine_loses_its_pods_after_consent_and_stays_a_member(void **state)
{
	(void)state;
	sim.pods = POD;
	m3->gone = m3->off = t.declines = true;
	assert_run(free_m3, ERR_INTERRUPTED, "ask");
	assert_int_equal(t.writes, 0);
	t.declines = false;
	assert_run(free_m3, ERR_NONE, "ask taint3");
	assert_null(sim.pods);
	assert_true(m3->listed);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(a_healthy_cluster_is_left_alone_despite_a_risk, begin),
		cmocka_unit_test_setup(pods_are_tried_on_the_named_nodes_or_on_all, begin),
		cmocka_unit_test_setup(a_fault_that_only_a_pod_shows_gets_its_cure, begin),
		cmocka_unit_test_setup(pods_that_do_not_work_are_a_problem_that_is_left, begin),
		cmocka_unit_test_setup(a_ready_plugin_stays_while_its_other_pods_fail, begin),
		cmocka_unit_test_setup(a_pod_stays_unless_another_would_take_its_place, begin),
		cmocka_unit_test_setup(no_other_node_loses_a_pod_after_one_has_not_come_back, begin),
		cmocka_unit_test_setup(a_broken_link_has_only_two_ends, begin),
		cmocka_unit_test_setup(the_next_node_gets_a_restart_only_if_it_has_helped, begin),
		cmocka_unit_test_setup(a_node_that_drops_packets_clears_the_others, begin),
		cmocka_unit_test_setup(an_idle_leader_is_restarted_in_the_place_of_any_pod, begin),
		cmocka_unit_test_setup(a_kubelet_that_would_not_start_again_keeps_running, begin),
		cmocka_unit_test_setup(only_named_nodes_are_repaired, begin),
		cmocka_unit_test_setup(a_cure_that_does_not_help_is_not_tried_again, begin),
		cmocka_unit_test_setup(a_node_that_is_off_does_not_stop_other_cures, begin),
		cmocka_unit_test_setup(nothing_changes_without_consent, begin),
		cmocka_unit_test_setup(a_dry_run_changes_nothing, begin),
		cmocka_unit_test_setup(a_damaged_member_returns_as_a_learner_after_a_snapshot, begin),
		cmocka_unit_test_setup(a_short_fault_does_not_disturb_that, begin),
		cmocka_unit_test_setup(an_interrupted_exchange_continues, begin),
		cmocka_unit_test_setup(no_member_is_removed_without_a_snapshot, begin),
		cmocka_unit_test_setup(two_damaged_members_of_three_stay_as_they_are, begin),
		cmocka_unit_test_setup(the_quorum_is_checked_again_after_the_snapshot, begin),
		cmocka_unit_test_setup(the_way_out_discards_the_peer_that_the_log_names, begin),
		cmocka_unit_test_setup(without_a_majority_the_user_chooses, begin),
		cmocka_unit_test_setup(an_alarm_does_not_prove_which_member_is_wrong, begin),
		cmocka_unit_test_setup(members_that_cannot_be_compared_stay_as_they_are, begin),
		cmocka_unit_test_setup(the_odd_member_is_replaced_once_a_compaction_has_ended, begin),
		cmocka_unit_test_setup(a_machine_that_answers_is_not_dead, begin),
		cmocka_unit_test_setup(a_dead_machine_loses_its_pods_after_consent_and_stays_a_member, begin),
	};

	return cmocka_run_group_tests(tests, start_cluster, stop_cluster);
}
