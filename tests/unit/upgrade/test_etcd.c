/* What etcd gets before its next minor release. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "../steps/apply.h"
#include "upgrade/etcd.h"
#include "upgrade/upgrade.h"

#define IMAGE(tag) "], image: 'mirror:5000/etcd:" tag "', args: ["

static struct sim s;
static struct run_upgrade options;
static struct told told;
static struct err why = ERR_INIT;
static struct seen {
	char pulled[16]; /* numbers of the nodes */
	int looks, batches;
	int needed[SIM_NODES]; /* batches until the member has a raft snapshot */
} seen;

static void answer_for_logs(void)
{
	for (int i = 0; i < SIM_NODES; i++)
		remote_fake_answer(s.nodes[i].fake, "deleterange", 0, seen.batches < seen.needed[i] ? "old\n" : "", "");
}

static bool ran(struct sim_node *n, const char *script)
{
	if (strstr(script, "images='mirror:5000/etcd:3.6.11-0'"))
		snprintf(seen.pulled + strlen(seen.pulled), 2, "%d", n->number);
	if (!strstr(script, "deleterange"))
		return false;
	seen.looks += !!strstr(script, "how='check'");
	seen.batches += !!strstr(script, "how='write'");
	answer_for_logs();
	return false;
}

static int prepare(struct run *r, struct err *err)
{
	r->opt.upgrade = options;
	r->parallel = 1;
	if (cluster_open(r, err) < 0 || cluster_read_documents(r, err) < 0 || upgrade_check_learners(r, err) < 0 ||
	    problem_stop(r, err) < 0)
		return -1;
	return upgrade_prepare_etcd(r, err);
}

static int run(const char *reported, const char *manifest)
{
	err_clear(&why);
	s.etcd = reported;
	s.etcd_options = manifest;
	answer_for_logs();
	return run_recipe_on(&s, prepare, &told, &why);
}

static void assert_idle(const char *reported, const char *manifest)
{
	if (run(reported, manifest) < 0)
		fail_msg("%s", why.msg);
	assert_false(told.changed || told.would_change);
}

static void a_dry_run_shows_the_patch_release(void **)
{
	s.dry_run = true;
	assert_int_equal(run("3.6.8", IMAGE("3.6.8-0")), 0);
	assert_true(told.would_change);
	assert_string_equal(seen.pulled, "");
}

static void the_report_or_the_tag_is_enough(void **)
{
	assert_idle("3.6.8", IMAGE("3.6.11-0"));
	assert_idle("3.6.12", IMAGE("stable"));
	assert_idle("3.6.12", IMAGE("3.6.8-0@sha256:0"));
	assert_idle("3.7.0", IMAGE("3.7.0-0"));
}

static void only_a_minor_step_needs_it(void **)
{
	options.version = "v1.36.9";
	assert_idle("3.6.8", IMAGE("3.6.8-0"));
	options.version = SIM_RELEASE;
	s.settings = "apiVersion: kubeadm.k8s.io/v1beta4\\nkind: ClusterConfiguration\\netcd: {local: {imageTag: 3.6.8-0}}\\n";
	assert_idle("3.6.8", IMAGE("3.6.8-0"));
	assert_int_equal(seen.looks, 0);
}

static void members_follow_one_that_has_the_next_release(void **)
{
	struct upgrade_member v[] = { { .version = "3.5.32" }, { .version = "3.5.24" }, { .version = "3.6.5-0" } };
	struct upgrade_etcd e = { .next = "3.6", .v = v, .n = 2 };

	assert_string_equal(upgrade_find_etcd_patch(&e), "3.5.32-0");
	e.n = 3;
	assert_null(upgrade_find_etcd_patch(&e));
}

static void without_the_image_nothing_restarts(void **)
{
	remote_fake_answer(s.nodes[1].fake, "cannot get the image", 1, "", "not found\n");
	assert_int_equal(run("3.6.8", IMAGE("3.6.8-0")), -1);
	assert_string_equal(told.problem, "etcd-image-missing");
	assert_string_equal(seen.pulled, "123");
	assert_string_equal(s.restarted, "");
	options.skips_etcd_patch = true;
	assert_idle("3.6.8", IMAGE("3.6.8-0"));
}

static void an_etcd_that_may_lose_its_voters_cannot_skip_it(void **)
{
	options.version = "v1.34.2";
	options.skips_etcd_patch = true;
	assert_int_equal(run("3.5.21", IMAGE("3.5.21-0")), -1);
	assert_string_equal(told.problem, "etcd-too-old");
	assert_idle("3.5.24", IMAGE("3.5.24-0"));
	options.skips_etcd_patch = false;
	s.dry_run = true;
	assert_int_equal(run("3.5.21", IMAGE("3.5.21-0")), 0);
	assert_true(told.would_change);
}

static void writes_end_when_each_member_has_a_raft_snapshot(void **)
{
	assert_idle("3.6.11", NULL);
	seen = (struct seen){ .needed = { 2, 0, 5 } };
	s.dry_run = true;
	assert_int_equal(run("3.6.11", NULL), 0);
	assert_true(told.would_change && !seen.batches);
	s.dry_run = false;
	assert_int_equal(run("3.6.11", NULL), 0);
	assert_int_equal(seen.batches, 5);
}

static void a_continued_upgrade_also_needs_them(void **)
{
	seen.needed[2] = 1;
	strcpy(s.nodes[0].upgrading, "apply " SIM_RELEASE);
	options.skips_etcd_patch = true;
	assert_int_equal(run("3.6.8", NULL), 0);
	assert_int_equal(seen.batches, 1);
}

static void writes_have_a_limit(void **)
{
	seen.needed[1] = 1000;
	assert_int_equal(run("3.6.8", ", --snapshot-count=100001" IMAGE("3.6.8-0")), -1);
	assert_string_equal(told.problem, "etcd-log-too-old");
	assert_true(!seen.batches && !*seen.pulled);
	assert_int_equal(run("3.6.11", NULL), -1);
	assert_non_null(strstr(why.msg, "etcd on m2 has saved no raft snapshot after 14000 writes"));
	seen.needed[1] = 0;
	assert_idle("3.6.11", ", --snapshot-count=100001");
}

static int begin(void **)
{
	sim_start_with(&s, SIM_PREVIOUS);
	assert_applies(&s, true);
	s.ran = ran;
	seen = (struct seen){};
	options = (struct run_upgrade){ .version = SIM_RELEASE, .last = SIM_RELEASE };
	return 0;
}

static int end(void **)
{
	err_clear(&why);
	sim_stop(&s);
	return 0;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_dry_run_shows_the_patch_release),
		TEST(the_report_or_the_tag_is_enough),
		TEST(only_a_minor_step_needs_it),
		cmocka_unit_test(members_follow_one_that_has_the_next_release),
		TEST(without_the_image_nothing_restarts),
		TEST(an_etcd_that_may_lose_its_voters_cannot_skip_it),
		TEST(writes_end_when_each_member_has_a_raft_snapshot),
		TEST(a_continued_upgrade_also_needs_them),
		TEST(writes_have_a_limit),
	};

	return cmocka_run_group_tests(tests, setup, cleanup);
}
