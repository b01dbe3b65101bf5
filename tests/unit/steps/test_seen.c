/* A failure names what was seen, on simulated nodes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "apply.h"
#include "status/status.h"
#include "cluster/crash.h"
#include "heard.h"
#include "round/round.h"
#include "remove/remove.h"

static struct sim sim;

static bool answer(struct sim *s, const char *request, struct buf *body)
{
	(void)s;
	if (strstr(request, "/pods/dns-1/log"))
		return put_json(body, "starting\n[FATAL] plugin/loop: Loop detected\n");
	if (strstr(request, "/pods?resourceVersion=0"))
		return put_json(body, "{'items':[{'metadata':{'name':'dns-1','namespace':'kube-system'},'status':{'containerStatuses':"
				      "[{'name':'coredns','restartCount':1,'state':{'waiting':{'reason':'CrashLoopBackOff'}}}]}}]}");
	if (strstr(request, "DELETE /api/v1/nodes/m3 ") || strstr(request, "GET /api/v1/nodes/m3 "))
		return put_json(body, "{'metadata':{'name':'m3','finalizers':['example.com/node']},'spec':{'unschedulable':true}}");
	return false;
}

static int start(void **state)
{
	if (setup(state) < 0)
		return -1;
	sim_start(&sim);
	assert_applies(&sim, true);
	sim.asked = answer;
	return 0;
}

static int stop(void **state)
{
	sim_stop(&sim);
	return cleanup(state);
}

static int watch(struct run *r, struct err *err)
{
	auto_cluster_crash struct cluster_crash crash = { .text = NULL };

	if (cluster_open(r, err) < 0)
		return -1;
	cluster_watch_pods(r->nodes, &crash);
	assert_true(crash.lacks_proxy);
	return 0;
}

static void a_crash_has_the_line_of_its_log(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;

	(void)state;
	assert_int_equal(run_recipe_on(&sim, watch, &told, &err), 0);
	assert_string_equal(told.warned, "pod kube-system/dns-1: coredns does not come back: [FATAL] plugin/loop: Loop detected");
}

static int find_swap(struct run *r, struct err *err)
{
	for (size_t i = 0; i < r->n; i++)
		PROBLEM(&r->nodes[i], "swap-on", "swap is on\nturn it off");
	auto_free char *line = problem_shared_line(r->now->problems);

	assert_string_equal(line, "m1, m2, m3: swap is on; turn it off");
	assert_null(problem_shared_line(r->now->problems + 1));
	return problem_stop(r, err);
}

static void three_nodes_with_one_fault_are_one_problem(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;

	(void)state;
	assert_int_equal(run_recipe_on(&sim, find_swap, &told, &err), -1);
	assert_string_equal(err.msg, "found 1 problem; nothing was changed");
}

/* Runs a script on this machine with what a node's session has. */
static int use_proxy(struct run *r, struct err *err)
{
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	struct remote *here;
	int rc;

	if (cluster_open(r, err) < 0)
		return -1;
	here = remote_local();
	here->root = REMOTE_ROOT_NONE;
	here->direct = r->nodes[1].remote->direct;
	rc = remote_check(here, &(struct remote_cmd){ .script = "printenv NO_PROXY" }, &res, err);
	remote_close(here);
	assert_non_null(strstr(buf_str(&res.out), SIM_VIP ",127.0.1.11,127.0.1.12,127.0.1.13,10.96.0.0/12,.svc"));
	return rc;
}

static void each_script_reaches_the_cluster_without_a_proxy(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;

	(void)state;
	setenv("http_proxy", "http://127.0.0.1:1", 1);
	assert_int_equal(run_recipe_on(&sim, use_proxy, &told, &err), 0);
}

static int check_status(struct run *r, struct err *err)
{
	auto_status struct status st = { 0 };

	status_init(&st, r);
	status_look(&st);
	if (!r->nodes[1].remote || !r->nodes[1].remote->direct)
		return err_set(err, ERR_FAILED, "the session would use a proxy");
	return 0;
}

static void so_does_a_session_of_status(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;

	(void)state;
	assert_int_equal(run_recipe_on(&sim, check_status, &told, &err), 0);
}

static void a_password_is_masked_where_the_text_is_cut(void **state)
{
	(void)state;
	for (int before = 500; before < 700; before++) {
		auto_err struct err err = ERR_INIT;

		err_set(&err, ERR_FAILED, "timed out");
		run_saw("%*s http://ann:s3cretpw@proxy", before, "");
		run_add_seen(&err);
		assert_null(strstr(err.msg, "s3c"));
	}
}

static int remove_m3(struct run *r, struct err *err)
{
	r->nodes[0].target = r->nodes[1].target = false;
	if (cluster_open(r, err) < 0)
		return -1;
	return remove_targets(r, err);
}

static void a_finalizer_is_named(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;

	(void)state;
	assert_int_equal(run_recipe_on(&sim, remove_m3, &told, &err), -1);
	if (!strstr(err.msg, "the finalizer example.com/node keeps the Node") || !strstr(err.msg, "kubectl patch node m3"))
		fail_msg("%s", err.msg);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_crash_has_the_line_of_its_log),
		cmocka_unit_test(three_nodes_with_one_fault_are_one_problem),
		cmocka_unit_test(each_script_reaches_the_cluster_without_a_proxy),
		cmocka_unit_test(so_does_a_session_of_status),
		cmocka_unit_test(a_password_is_masked_where_the_text_is_cut),
		cmocka_unit_test(a_finalizer_is_named),
	};

	return cmocka_run_group_tests(tests, start, stop);
}
