/* Which containerd a node gets, and when. tests/cli/containerd-upgrade.sh has what happens on the node. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "../snapshot/stream.h"
#include "../steps/apply.h"
#include "kubeadm/releases.h"
#include "upgrade/upgrade.h"

#define PACKAGED "runtime=1.5.9\nruntime_package=containerd\nrunc=1.1.0\n"
#define OFFERS "offers_containerd=yes\noffers_containerd.io=yes\nnewer=containerd 1.5.18-1\nnewer=containerd 1.6.20-1\n"
#define STAGE "cat runtime/started"

static struct sim s;
static struct sim_node *const m3 = &s.nodes[2];
static struct run_upgrade options;
static struct buf jobs;
static struct told told;
static const char *comes_back_as;

static bool ran(struct sim_node *n, const char *script)
{
	const char *how = strstr(script, "\nhow='"), *specs = strstr(script, "specs='");

	if (!strstr(script, tmpl_text("containerd-upgrade.sh")))
		return false;
	buf_printf(&jobs, "%.*s(%.*s) ", (int)strcspn(how + 6, "'"), how + 6, (int)strcspn(specs + 7, "'"), specs + 7);
	remote_fake_answer(n->fake, STAGE, 0, "", "");
	if (strstr(script, "how='upgrade'")) {
		assert_true(n->cordoned && !n->kubelet_upgraded);
		n->runtime = comes_back_as;
		remote_fake_answer(n->fake, STAGE, 0, "1.6.20\n", "");
	}
	return true;
}

static void has(const char *installed, const char *offers)
{
	m3->runtime = "containerd://1.5.9";
	remote_fake_answer(m3->fake, "how='installed'", 0, installed, "");
	remote_fake_answer(m3->fake, "how='own'", 0, offers, "");
}

static int begin(void **state)
{
	(void)state;
	sim_start_with(&s, SIM_OLD); /* whose kubelet works with each containerd here */
	assert_applies(&s, true);
	s.ran = ran;
	has(PACKAGED, OFFERS);
	comes_back_as = "containerd://1.6.20~ds1";
	options = (struct run_upgrade){ .runtime = true };
	return 0;
}

static int end(void **state)
{
	(void)state;
	sim_stop(&s);
	buf_release(&jobs);
	return 0;
}

static int upgrade(struct run *r, struct err *err)
{
	r->opt.upgrade = options;
	r->opt.install = options.version;
	return upgrade_cluster(r, err);
}

/* error is NULL for success. */
static void assert_runs(const char *wanted, const char *error)
{
	auto_err struct err err = ERR_INIT;

	buf_clear(&jobs);
	if (run_recipe_on(&s, upgrade, &told, &err) < 0 ? !error || !strstr(err.msg, error) : error != NULL)
		fail_msg("%s", err.msg ?: "no error");
	assert_string_equal(buf_str(&jobs), wanted);
	assert_false(m3->cordoned);
}

static void each_series_fits_from_a_patch_release_on(void **state)
{
	(void)state;
	assert_true(releases_fits_containerd("v1.33.4", "1.7.24~ds1-6"));
	assert_false(releases_fits_containerd("v1.34.3", "1.7.24~ds1-6"));
	assert_true(releases_fits_containerd("v1.34.3", "v1.7.28"));
	assert_false(releases_fits_containerd("v1.34.3", "2.1.2"));
	assert_false(releases_fits_containerd("v1.35.0", "2.0.9"));
	assert_true(releases_fits_containerd("v1.37.0", "2.10.0"));
	assert_false(releases_fits_containerd("v1.20.0", ""));
}

static void it_takes_the_safest_step_that_fits(void **state)
{
	(void)state;
	has("runtime=1.6.4\nruntime_package=containerd\nrunc=1.1.0\n", OFFERS "newer=containerd 1.7.1\nnewer=runc 1.1.5\n");
	s.dry_run = true;
	assert_runs("", NULL);
	assert_true(told.would_change);
	s.dry_run = false;
	assert_runs("upgrade(containerd=1.6.20-1 runc=1.1.5) keep() ", NULL);
	has(PACKAGED, "offers_containerd.io=yes\nnewer=containerd.io 2.3.1\nnewer=containerd.io 2.4.0\n");
	assert_runs("upgrade(containerd.io=2.3.1 containerd- runc-) keep() ", NULL);
	has("runtime=1.6.20\nruntime_package=containerd\n", "offers_containerd=yes\nnewer=containerd 1.7.1\n");
	assert_runs("", NULL);
	has("runtime=1.6.20\nruntime_package=containerd\n", "offers_containerd=yes\nunread=404\n");
	assert_runs("", "may have a newer containerd");
	has(PACKAGED, "offers_containerd.io=yes\n");
	assert_runs("", "found no containerd for Kubernetes " SIM_OLD);
	assert_string_equal(s.upgrades, "");
}

static void only_hactls_own_package_follows_a_release(void **state)
{
	auto_buf struct buf snapshot = BUF_INIT;

	(void)state;
	snapshot_stream(&snapshot);
	s.snapshot = &snapshot;
	s.installed = SIM_OLD_NEXT;
	options = (struct run_upgrade){ .version = SIM_OLD_NEXT };
	s.dry_run = true;
	assert_runs("", NULL);
	assert_non_null(strstr(told.warned, "hactl did not install it; use --runtime"));
	has("runtime=1.5.9\n", OFFERS);
	assert_runs("", NULL);
	assert_non_null(strstr(told.warned, "upgrade it yourself"));
	s.dry_run = false;
	has(PACKAGED "runtime_is_ours=yes\n", OFFERS);
	assert_runs("upgrade(containerd=1.6.20-1) keep() ", NULL);
	assert_true(m3->kubelet_upgraded);
	assert_int_equal(sim_count_snapshots(&s), 1);
}

static void the_next_run_reads_the_stage_from_the_node(void **state)
{
	(void)state;
	remote_fake_answer(m3->fake, STAGE, 0, "\n", "");
	assert_runs("settle() upgrade(containerd=1.6.20-1) keep() ", NULL);
	has("runtime=1.6.20\nruntime_package=containerd\n", "offers_containerd=yes\n");
	m3->runtime = comes_back_as;
	m3->cordoned = true;
	remote_fake_answer(m3->fake, STAGE, 0, "1.6.20\n", "");
	assert_runs("keep() ", NULL);
}

static void one_that_the_kubelet_cannot_use_is_put_back(void **state)
{
	(void)state;
	comes_back_as = "containerd://Unknown";
	assert_runs("upgrade(containerd=1.6.20-1) undo() ", "was put back: the kubelet reports the version Unknown");
}

static void one_that_loses_a_setting_is_refused_before_any_change(void **state)
{
	(void)state;
	for (int dry = 0; dry < 2; dry++) {
		s.dry_run = dry;
		remote_fake_answer(m3->fake, "hactl-trial", 0, "lost=registry.configs.harbor.tls.ca_file\n", "");
		assert_runs("", "hosts.toml");
		remote_fake_answer(m3->fake, "hactl-trial", 0, "unloadable=invalid plugin\nlost=\n", "");
		assert_runs("", "invalid plugin");
	}
}

static int judge(struct run *r, struct err *err)
{
	assert_int_equal(cluster_open(r, err), 0);
	upgrade_judge_runtimes(r);
	assert_int_equal(r->now->nproblems, 1);
	assert_string_equal(r->now->problems->code, "runtime-outdated");
	assert_true(r->now->problems->risk);
	return 0;
}

static void one_that_does_not_fit_is_a_risk(void **state)
{
	auto_err struct err err = ERR_INIT;

	(void)state;
	s.nodes[0].runtime = "containerd://Unknown";
	s.nodes[1].runtime = "containerd://1.6.0";
	assert_int_equal(run_recipe_on(&s, judge, &told, &err), 0);
}

static void dockers_package_takes_one_supported_step(void **state)
{
#define DOCKERS(version) "runtime=" version "\nruntime_package=containerd.io\n"
#define NEWER(version) "offers_containerd.io=yes\nnewer=containerd.io " version "\n"
	(void)state;
	has(DOCKERS("2.3.5"), NEWER("2.3.6") NEWER("2.4.1") NEWER("2.4.2"));
	assert_runs("upgrade(containerd.io=2.4.2) keep() ", NULL);

	/* an interrupted run has upgraded m2 */
	s.nodes[1].runtime = "containerd://2.4.2";
	remote_fake_answer(s.nodes[1].fake, "how='installed'", 0, DOCKERS("2.4.2"), "");
	remote_fake_answer(s.nodes[1].fake, "how='own'", 0, NEWER("2.5.0"), "");
	has(DOCKERS("2.3.6"), NEWER("2.4.2") NEWER("2.5.0"));
	assert_runs("upgrade(containerd.io=2.4.2) keep() ", NULL);

	remote_fake_answer(s.nodes[1].fake, "how='own'", 0, "offers_containerd.io=yes\n", "");
	has(DOCKERS("2.3.6"), NEWER("2.5.0"));
	assert_runs("", NULL);
	assert_non_null(strstr(told.warned, "2.3.6 gets no more patches, because its source has moved on to 2.5.0"));
	assert_true(releases_is_next_containerd("v1.34.3", "1.7.28", "2.3.6"));
	assert_false(releases_is_next_containerd("v1.31.3", "1.7.28", "2.3.6"));
	assert_false(releases_is_next_containerd("v1.34.3", "1.7.28", "2.4.2"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(dockers_package_takes_one_supported_step, begin, end),
		cmocka_unit_test(each_series_fits_from_a_patch_release_on),
		cmocka_unit_test_setup_teardown(one_that_loses_a_setting_is_refused_before_any_change, begin, end),
		cmocka_unit_test_setup_teardown(it_takes_the_safest_step_that_fits, begin, end),
		cmocka_unit_test_setup_teardown(only_hactls_own_package_follows_a_release, begin, end),
		cmocka_unit_test_setup_teardown(the_next_run_reads_the_stage_from_the_node, begin, end),
		cmocka_unit_test_setup_teardown(one_that_the_kubelet_cannot_use_is_put_back, begin, end),
		cmocka_unit_test_setup_teardown(one_that_does_not_fit_is_a_risk, begin, end),
	};

	return cmocka_run_group_tests(tests, setup, cleanup);
}
