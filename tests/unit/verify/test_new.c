/* apply tests the nodes that it adds with pods, until that has passed. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "../steps/apply.h"
#include "pods.h"
#include "verify/verify.h"
#include "apply/apply.h"

#define UNTESTED "untested=join\n"

static struct sim sim;
static struct sim_node *const m2 = &sim.nodes[1], *const m3 = &sim.nodes[2];
static struct told told;
static bool skips;
static char found[400]; /* "NODE CODE: TEXT;" for each problem */

/* A pod and its neighbor have the same address here. Only the pod asks two under the policy. */
static void answer_under_policy(struct sim_node *n, const char *script)
{
	auto_free char *own = buf_text("addresses='10.244.%d.2'", n->number - 1);
	bool passes = strstr(script, own) ? pods.is_open[n->number - 1] : !pods.is_closed[n->number - 1];

	remote_fake_answer(n->fake, "how='connect'", 0, passes ? "10.244.0.2 ok\n10.244.1.2 ok\n10.244.2.2 ok\n" : "", "");
}

static bool run_script(struct sim_node *n, const char *script)
{
	if (pods.tests_policy && strstr(script, "how='connect'"))
		answer_under_policy(n, script);
	if (strstr(script, "since=''") && strstr(script, "mark=/var/lib/hactl/untested"))
		n->facts = NULL;
	return false;
}

static int apply_all(struct run *r, struct err *err)
{
	r->opt.skips_verify = skips;
	int rc = apply_cluster(r, err);

	*found = '\0';
	for (const struct problem *p = r->now->problems; p < r->now->problems + r->now->nproblems; p++)
		if (!p->risk)
			snprintf(found + strlen(found), sizeof(found) - strlen(found), "%s %s: %s;", p->node->name, p->code, p->text);
	return rc;
}

static void assert_apply(enum err_kind status, const char *problems)
{
	auto_err struct err err = ERR_INIT;

	pods_teach(&sim);
	if (run_recipe_on(&sim, apply_all, &told, &err) != (status ? -1 : 0) || err.kind != status)
		fail_msg("ended with %d: %s (%s)", err.kind, err.msg ?: "", found);
	assert_string_equal(found, problems);
	assert_int_equal(json_object_size(pods.all), 0);
	assert_false(pods.tests_policy);
}

static int begin(void **state)
{
	(void)state;
	pods_reset(&sim);
	m2->facts = NULL;
	m3->facts = UNTESTED;
	skips = sim.dry_run = false;
	sim.fields = NULL;
	return 0;
}

static void a_cluster_without_marks_gets_no_pod(void **state)
{
	(void)state;
	m3->facts = NULL;
	assert_apply(ERR_NONE, "");
	assert_int_equal(pods.made[0] + pods.made[1] + pods.made[2], 0);
}

static void the_mark_stays_until_the_test_passes(void **state)
{
	(void)state;
	pods.stuck[2] = true;
	for (int i = 0; i < 2; i++)
		assert_apply(ERR_UNHEALTHY, "m3 pod-does-not-start: a pod does not start: " PODS_ERROR ";");
	assert_non_null(m3->facts);
	pods.stuck[2] = false;
	assert_apply(ERR_NONE, "");
	assert_null(m3->facts);
	assert_int_equal(pods.made[2], 6);
}

static void an_option_drops_it(void **state)
{
	(void)state;
	skips = pods.stuck[2] = true;
	assert_apply(ERR_NONE, "");
	assert_null(m3->facts);
	assert_int_equal(pods.made[2], 0);
}

static void a_dry_run_names_it(void **state)
{
	(void)state;
	sim.dry_run = true;
	assert_apply(ERR_NONE, "");
	assert_true(told.would_change);
	assert_non_null(m3->facts);
}

static void only_the_node_that_differs_is_named(void **state)
{
	(void)state;
	pods.cut[2] = true;
	assert_apply(ERR_UNHEALTHY, "m3 pods-unreachable: its pods cannot reach those on m1, m2;");
	m2->facts = UNTESTED;
	assert_apply(ERR_UNHEALTHY, "m3 pods-unreachable: its pods cannot reach those on m1, m2;");
}

static void an_old_node_that_is_broken_fails_no_new_one(void **state)
{
	(void)state;
	pods.cut[0] = true;
	assert_apply(ERR_NONE, "");
	m3->facts = UNTESTED;
	pods.stuck[0] = true;
	assert_apply(ERR_NONE, "");
	assert_non_null(strstr(told.warned, "hactl repair m1"));
}

static void a_service_on_the_same_node_counts(void **state)
{
	(void)state;
	pods.no_local[2] = true;
	assert_apply(ERR_UNHEALTHY, "m3 local-service-unreachable: its pods cannot reach a Service whose pod is on the same node;");
}

static void the_test_waits_for_the_account_of_a_new_cluster(void **state)
{
	(void)state;
	pods.lacks_account = 2;
	pods.no_local[2] = true;
	assert_apply(ERR_UNHEALTHY, "m3 local-service-unreachable: its pods cannot reach a Service whose pod is on the same node;");
}

static void what_is_ruled_out_is_not_checked(void **state)
{
	bool *const reasons[] = { &pods.has_policy, &pods.refuses, &pods.full[2] };

	for (size_t i = 0; i < 3; i++) {
		begin(state);
		*reasons[i] = pods.cut[2] = true;
		assert_apply(ERR_NONE, "");
		assert_non_null(strstr(told.warned, "not checked"));
		assert_null(m3->facts);
	}
}

static void a_changed_plugin_must_reach_all_nodes_first(void **state)
{
	(void)state;
	m3->facts = "untested=plugin\n";
	pods.rollout = "\"desiredNumberScheduled\":3,\"updatedNumberScheduled\":1,\"numberUnavailable\":1";
	assert_apply(ERR_UNHEALTHY, "");
	assert_string_equal(told.step, "network-plugin-rollout");
	assert_int_equal(pods.made[2], 0);
	pods.rollout = "\"desiredNumberScheduled\":3,\"updatedNumberScheduled\":3,\"numberUnavailable\":1";
	assert_apply(ERR_UNHEALTHY, "");
	pods.rollout = "\"desiredNumberScheduled\":3,\"updatedNumberScheduled\":3";
	assert_apply(ERR_NONE, "");
	assert_null(m3->facts);
}

static bool roll_out_dns(struct sim *s, const char *request, struct buf *body)
{
	if (!strstr(request, "/deployments/coredns "))
		return pods_answer(s, request, body);
	buf_printf(body, "{\"metadata\":{\"namespace\":\"kube-system\",\"name\":\"coredns\"},\"spec\":{\"replicas\":2},\"status\":{%s}}", pods.rollout);
	return true;
}

static void after_an_upgrade_the_new_dns_must_run_first(void **)
{
	static const char *const unfinished[] = { "\"updatedReplicas\":1", "\"updatedReplicas\":2,\"unavailableReplicas\":1" };

	m3->facts = "untested=upgrade\n";
	sim.asked = roll_out_dns;
	for (size_t i = 0; i < 2; i++) {
		pods.rollout = unfinished[i];
		assert_apply(ERR_UNHEALTHY, "");
		assert_string_equal(told.step, "addons-rollout");
		assert_int_equal(pods.made[2], 0);
	}
	pods.rollout = "\"updatedReplicas\":2";
	assert_apply(ERR_NONE, "");
	sim.asked = pods_answer;
	assert_null(m3->facts);
	assert_int_equal(pods.most_starting, 1); /* these are control-plane nodes with clients */
}

static int works, pods_in_work;
static bool work_fails;

static int work(struct run *, struct err *err)
{
	works++;
	pods_in_work = (int)json_object_size(pods.all);
	return work_fails ? err_set(err, ERR_FAILED, "the work") : 0;
}

static int test_beside_work(struct run *r, struct err *err)
{
	r->opt.skips_verify = skips;
	return apply_prepare(r, err) < 0 ? -1 : verify_new_nodes_beside(r, work, err);
}

static void assert_works_once(enum err_kind status, bool has_pods)
{
	auto_err struct err err = ERR_INIT;

	works = 0;
	assert_int_equal(run_recipe_on(&sim, test_beside_work, &told, &err), status ? -1 : 0);
	assert_int_equal(err.kind, status);
	assert_int_equal(works, 1);
	assert_int_equal(pods_in_work > 0, has_pods);
	assert_int_equal(json_object_size(pods.all), 0);
}

static void other_work_runs_while_the_pods_start(void **state)
{
	(void)state;
	work_fails = true;
	assert_works_once(ERR_FAILED, true);
	assert_non_null(m3->facts);
	work_fails = false;
	pods.stuck[2] = true;
	assert_works_once(ERR_UNHEALTHY, true);
	pods.stuck[2] = false;
	assert_works_once(ERR_NONE, true);
	assert_null(m3->facts);
}

static void other_work_does_not_depend_on_the_test(void **state)
{
	bool *const reasons[] = { &skips, &sim.dry_run };

	for (size_t i = 0; i < 2; i++) {
		*reasons[i] = true;
		assert_works_once(ERR_NONE, false);
		begin(state);
	}
	remote_fake_answer(m3->fake, "how='image'", 1, "", "broken");
	assert_works_once(ERR_REMOTE, false);
	begin(state);
	m3->facts = "untested=plugin\n";
	pods.rollout = "\"desiredNumberScheduled\":3,\"updatedNumberScheduled\":1,\"numberUnavailable\":1";
	assert_works_once(ERR_UNHEALTHY, false);
	m3->facts = NULL;
	assert_works_once(ERR_NONE, false);
}

static int64_t restarted_ms;

static void tell_restart(const struct sim_node *n, struct buf *out)
{
	if (n == m2)
		buf_printf(out, "api_started_s=%d\n", (int)(clock_ms() - restarted_ms) / 1000);
}

static int verify_all(struct run *r, struct err *err)
{
	if (cluster_open(r, err) < 0)
		return -1;
	for (size_t i = 0; i < r->n; i++)
		r->nodes[i].target = true;
	return verify_cluster(r, 10000, err);
}

/* Returns for how many seconds verify has tried a Service that m3 never gets. */
static int64_t measure_patience(int64_t since_ms)
{
	auto_err struct err err = ERR_INIT;
	int64_t began_ms = clock_ms();

	restarted_ms = began_ms - since_ms;
	assert_int_equal(run_recipe_on(&sim, verify_all, &told, &err), -1);
	assert_int_equal(err.kind, ERR_UNHEALTHY);
	return (clock_ms() - began_ms) / 1000;
}

static void kube_proxy_gets_time_after_a_restart_of_an_api_server(void **state)
{
	(void)state;
	pods.no_local[2] = true;
	pods_teach(&sim);
	sim.tells = tell_restart;
	assert_in_range(measure_patience(600000), 9, 30);
	assert_in_range(measure_patience(5000), 124, 145);
	sim.tells = NULL;
}

#define IGNORED "policy-ignored: its pods accept a connection that a NetworkPolicy denies;"

static void a_new_node_must_enforce_the_policies_that_exist(void **state)
{
	(void)state;
	pods.has_controller = pods.has_other_policy = pods.is_open[2] = true;
	assert_apply(ERR_UNHEALTHY, "m3 " IGNORED);
	pods.is_open[2] = false;
	pods.is_closed[2] = true;
	assert_apply(ERR_UNHEALTHY, "m3 policy-denies-too-much: its pods cannot make a connection that a NetworkPolicy allows;");
	pods.is_closed[2] = false;
	assert_apply(ERR_NONE, "");
	assert_int_equal(pods.tested_policies, 3);
	m3->facts = UNTESTED;
	pods.has_other_policy = false;
	pods.is_open[2] = true;
	assert_apply(ERR_NONE, "");
	assert_non_null(strstr(told.warned, "accept a connection"));
}

static void assert_verifies(const char *problem, int tested)
{
	auto_err struct err err = ERR_INIT;

	pods_teach(&sim);
	pods.tested_policies = 0;
	assert_int_equal(run_recipe_on(&sim, verify_all, &told, &err), *problem ? -1 : 0);
	assert_string_equal(told.problem, problem);
	assert_int_equal(pods.tested_policies, tested);
	assert_false(pods.tests_policy);
}

static void verify_tries_a_policy_where_one_should_work(void **state)
{
	(void)state;
	assert_verifies("", 0);
	pods.has_other_policy = true; /* under an unknown plugin */
	assert_verifies("", 1);
	pods.is_open[1] = true;
	assert_verifies("policy-ignored", 1);
	pods.has_other_policy = false;
	pods.has_controller = true;
	assert_verifies("policy-ignored", 1);
	pods.has_policy = true; /* which may allow all */
	assert_verifies("", 0);
	pods.has_policy = false;
	sim.fields = "networkPlugin: {policies: false}\n";
	assert_verifies("", 0);
}

static int start(void **state)
{
	if (setup(state) < 0)
		return -1;
	sim_start(&sim);
	assert_applies(&sim, true);
	sim.asked = pods_answer;
	sim.ran = run_script;
	return 0;
}

static int stop(void **state)
{
	pods_reset(&sim);
	sim_stop(&sim);
	return cleanup(state);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(a_cluster_without_marks_gets_no_pod, begin),
		cmocka_unit_test_setup(the_mark_stays_until_the_test_passes, begin),
		cmocka_unit_test_setup(the_test_waits_for_the_account_of_a_new_cluster, begin),
		cmocka_unit_test_setup(an_option_drops_it, begin),
		cmocka_unit_test_setup(a_dry_run_names_it, begin),
		cmocka_unit_test_setup(only_the_node_that_differs_is_named, begin),
		cmocka_unit_test_setup(an_old_node_that_is_broken_fails_no_new_one, begin),
		cmocka_unit_test_setup(a_service_on_the_same_node_counts, begin),
		cmocka_unit_test_setup(what_is_ruled_out_is_not_checked, begin),
		cmocka_unit_test_setup(a_changed_plugin_must_reach_all_nodes_first, begin),
		cmocka_unit_test_setup(after_an_upgrade_the_new_dns_must_run_first, begin),
		cmocka_unit_test_setup(other_work_runs_while_the_pods_start, begin),
		cmocka_unit_test_setup(other_work_does_not_depend_on_the_test, begin),
		cmocka_unit_test_setup(a_new_node_must_enforce_the_policies_that_exist, begin),
		cmocka_unit_test_setup(verify_tries_a_policy_where_one_should_work, begin),
		cmocka_unit_test_setup(kube_proxy_gets_time_after_a_restart_of_an_api_server, begin),
	};

	return cmocka_run_group_tests(tests, start, stop);
}
