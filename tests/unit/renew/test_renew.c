/* Certificates: renewed while the cluster works, and after it has stopped for lack of them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "../steps/apply.h"
#include "round/round.h"
#include "renew/renew.h"

enum change { NOTHING, SOMETHING, ANYTHING };

static bool all;
static int days, dials;

static int renew(struct run *r, struct err *err)
{
	r->opt.renew_days = days;
	r->opt.renew_all = all;
	return renew_cluster(r, err);
}

static void begin(struct sim *s, enum sim_certs certs)
{
	sim_start(s);
	assert_applies(s, true);
	for (int i = 0; i < SIM_NODES; i++) {
		s->nodes[i].certs = certs;
		s->nodes[i].kubelet_ended = certs == SIM_ENDED;
	}
	all = false;
	days = 90;
}

static void assert_renews(struct sim *s, enum change change)
{
	auto_err struct err err = ERR_INIT;
	struct told told;

	if (run_recipe_on(s, renew, &told, &err) < 0)
		fail_msg("after call %d failed: %s", s->fail_at, err.msg);
	assert_true(change == ANYTHING || told.changed == (change == SOMETHING));
	for (int i = 0; i < SIM_NODES; i++)
		assert_true(s->nodes[i].certs == SIM_FRESH && !s->nodes[i].managers_outdated && !s->nodes[i].kubelet_ended);
}

static void a_working_cluster_renews_node_by_node_and_keeps_its_pods(void **state)
{
	struct sim s;

	(void)state;
	begin(&s, SIM_ENDS_SOON);
	s.settings = "apiVersion: kubeadm.k8s.io/v1beta4\\nkind: ClusterConfiguration\\nkubernetesVersion: " SIM_RELEASE "\\n"
		     "clusterName: its-own\\n";
	s.configured = "clusterName: its-own";
	assert_renews(&s, SOMETHING);
	assert_int_equal(strlen(s.renewed), 6);
	assert_string_equal(s.restarted, "");
	assert_renews(&s, NOTHING);
	sim_stop(&s);
}

static void only_what_ends_in_time_is_renewed_or_all(void **state)
{
	struct sim s;

	(void)state;
	begin(&s, SIM_FRESH);
	s.nodes[1].certs = SIM_ENDS_SOON;
	assert_renews(&s, SOMETHING);
	assert_string_equal(s.renewed, "2 ");
	all = true;
	assert_renews(&s, SOMETHING);
	assert_int_equal(strlen(s.renewed), 8);
	sim_stop(&s);
}

static void a_cluster_whose_certificates_have_expired_starts_again(void **state)
{
	struct sim s;

	(void)state;
	begin(&s, SIM_ENDED);
	assert_renews(&s, SOMETHING);
	assert_int_equal(strlen(s.restarted), 6);
	assert_renews(&s, NOTHING);
	sim_stop(&s);
}

static void a_controller_manager_that_waits_is_started(void **state)
{
	struct sim s;

	(void)state;
	begin(&s, SIM_ENDED);
	s.managers_wait = true;
	assert_renews(&s, SOMETHING);
	assert_false(s.managers_wait);
	sim_stop(&s);
}

static void certificates_that_always_end_soon_are_renewed_once_in_a_run(void **state)
{
	struct sim s;

	(void)state;
	begin(&s, SIM_FRESH);
	days = 400;
	assert_renews(&s, SOMETHING);
	assert_int_equal(strlen(s.renewed), 6);
	sim_stop(&s);
}

static void clocks_must_agree_within_minutes(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	begin(&s, SIM_ENDS_SOON);
	s.nodes[1].ahead_ms = 3600000;
	assert_int_equal(run_recipe_on(&s, renew, &told, &err), -1);
	assert_non_null(strstr(err.msg, "would refuse each other's new certificates"));
	assert_string_equal(s.renewed, "");
	s.nodes[1].ahead_ms = 60000;
	assert_renews(&s, SOMETHING);
	sim_stop(&s);
}

static void a_dry_run_needs_no_api_and_changes_nothing(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	begin(&s, SIM_ENDED);
	s.dry_run = true;
	assert_int_equal(run_recipe_on(&s, renew, &told, &err), 0);
	assert_string_equal(s.renewed, "");
	sim_stop(&s);
}

/* The nth call fails, with its effect or without; false if there is none. */
static bool lose_once(enum sim_certs certs, int nth)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;
	bool hit;

	begin(&s, certs);
	s.fail_at = nth;
	s.fail_late = nth % 2;
	s.fail_for_good = true;
	(void)run_recipe_on(&s, renew, &told, &err);
	hit = *s.failed;
	s.fail_at = 0;
	for (int i = 0; i < SIM_NODES; i++)
		s.nodes[i].gone = false;
	assert_renews(&s, ANYTHING);
	sim_stop(&s);
	return hit;
}

static void wherever_it_ends_the_same_command_completes_it(void **state)
{
	int n[] = { 1 + sample_first(25), 2 + sample_first(25) };

	(void)state;
	while (lose_once(SIM_ENDS_SOON, n[0]))
		n[0] += kill_stride(25, 5);
	while (lose_once(SIM_ENDED, n[1]))
		n[1] += kill_stride(25, 5);
	assert_true(n[0] > 20 && n[1] > 20);
}

static bool lose_roles(struct sim *s, const char *request, struct buf *body)
{
	if (*s->renewed && strstr(request, "system:kube-scheduler"))
		buf_puts(body, "{}");
	return body->len;
}

static void certificates_that_fail_the_proof_are_taken_back(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	begin(&s, SIM_ENDS_SOON);
	s.asked = lose_roles;
	assert_int_equal(run_recipe_on(&s, renew, &told, &err), -1);
	assert_non_null(strstr(err.msg, "--skip-proof roles; hactl has restored the earlier certificates"));
	assert_string_equal(s.renewed, "2 ");
	sim_stop(&s);
}

static bool count_dials(struct sim *s, const char *request, struct buf *body)
{
	(void)body;
	dials += *s->renewed && strstr(request, "/nodes/m2/proxy/healthz ") && strstr(request, "Connection: Upgrade");
	return false;
}

/* The first connection to a kubelet with the new certificate breaks, and it should not be a user's. */
static void hactl_is_the_first_to_use_a_new_client_certificate(void **state)
{
	struct sim s;

	(void)state;
	begin(&s, SIM_FRESH);
	s.nodes[1].certs = SIM_ENDS_SOON;
	s.asked = count_dials;
	assert_renews(&s, SOMETHING);
	assert_int_equal(dials, 1);
	assert_renews(&s, NOTHING);
	assert_int_equal(dials, 1);
	sim_stop(&s);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(hactl_is_the_first_to_use_a_new_client_certificate),
		cmocka_unit_test(certificates_that_fail_the_proof_are_taken_back),
		cmocka_unit_test(a_working_cluster_renews_node_by_node_and_keeps_its_pods),
		cmocka_unit_test(only_what_ends_in_time_is_renewed_or_all),
		cmocka_unit_test(a_cluster_whose_certificates_have_expired_starts_again),
		cmocka_unit_test(a_controller_manager_that_waits_is_started),
		cmocka_unit_test(certificates_that_always_end_soon_are_renewed_once_in_a_run),
		cmocka_unit_test(clocks_must_agree_within_minutes),
		cmocka_unit_test(a_dry_run_needs_no_api_and_changes_nothing),
		cmocka_unit_test(wherever_it_ends_the_same_command_completes_it),
	};

	return cmocka_run_group_tests(tests, setup, cleanup);
}
