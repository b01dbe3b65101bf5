/* etcd's data from its last member, or from a snapshot. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include <cmocka.h>
#include <openssl/sha.h>

#include "../steps/apply.h"
#include "base/file.h"
#include "run/connect.h"
#include "run/send.h"
#include "snapshot/snapshot.h"
#include "steps/steps.h"
#include "apply/apply.h"

static char *snapshot;

static int from_m1(struct run *r, struct err *err)
{
	return snapshot_restore(r, &(struct snapshot_source){ .member = "m1", .unchecked = true }, err);
}

static int restore(struct sim *s, run_recipe *recipe, struct told *told, struct err *err)
{
	int rc;

	s->helpers = true;
	rc = run_recipe_on(s, recipe, told, err);
	s->helpers = false;
	return rc;
}

static int from_file(struct run *r, struct err *err)
{
	return snapshot_restore(r, &(struct snapshot_source){ .file = snapshot }, err);
}

static void start_cluster(struct sim *s)
{
	sim_start(s);
	assert_applies(s, true);
}

static void lose(struct sim *s, bool gone)
{
	for (int i = 1; i < SIM_NODES; i++)
		s->nodes[i].gone = s->nodes[i].off = gone;
}

static void assert_m1_alone(const struct sim *s)
{
	for (int i = 0; i < SIM_NODES; i++)
		assert_int_equal(s->nodes[i].member, i ? SIM_NONE : SIM_STARTED);
	assert_true(s->nodes[0].apiserver && !*s->nodes[0].interrupted);
}

static void assert_restores(struct sim *s, run_recipe *recipe)
{
	auto_err struct err err = ERR_INIT;
	struct told told;

	if (restore(s, recipe, &told, &err) < 0)
		fail_msg("%s", err.msg);
	assert_m1_alone(s);
}

static void the_last_member_becomes_the_cluster_and_the_others_join_when_they_are_back(void **state)
{
	struct sim s;

	(void)state;
	start_cluster(&s);
	lose(&s, true);
	assert_restores(&s, from_m1);
	assert_int_equal(s.unpacked, 0);
	lose(&s, false);
	assert_applies(&s, true);
	assert_applies(&s, false);
	assert_int_equal(s.nodes[0].kubeadms, 1);
	assert_int_equal(s.nodes[2].kubeadms, 2);
	sim_stop(&s);
}

static void files_of_an_external_ca_are_saved_before_a_reset(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	start_cluster(&s);
	lose(&s, true);
	s.dry_run = s.nodes[0].external_ca = true;
	assert_int_equal(restore(&s, from_m1, &told, &err), 0);
	assert_non_null(strstr(told.warned, "first copy your external CA's files from /etc/kubernetes; run 'kubeadm reset'"));
	sim_stop(&s);
}

static void a_member_replaces_no_quorum(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	start_cluster(&s);
	assert_int_equal(restore(&s, from_m1, &told, &err), -1);
	assert_non_null(strstr(err.msg, "etcd has a quorum"));
	assert_applies(&s, false);
	sim_stop(&s);
}

static void of_the_members_that_are_left_the_newest_one_is_used(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	start_cluster(&s);
	s.no_leader = true;
	s.nodes[1].ahead = 1;
	s.nodes[2].ahead = 2;
	assert_int_equal(restore(&s, from_m1, &told, &err), -1);
	assert_string_equal(err.msg, "m3 has newer data than m1; use --from-member m3");
	sim_stop(&s);
}

static int from_m2(struct run *r, struct err *err)
{
	return snapshot_restore(r, &(struct snapshot_source){ .member = "m2" }, err);
}

static void no_member_gives_up_its_data_before_the_chosen_one_has_started(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	start_cluster(&s);
	s.nodes[2].gone = s.nodes[2].off = true;
	s.nodes[0].off = s.nodes[0].damaged = s.nodes[1].off = true;
	assert_int_equal(restore(&s, from_m1, &told, &err), -1);
	assert_true(s.nodes[1].etcd_data);
	s.nodes[1].off = false;
	err_clear(&err);
	if (restore(&s, from_m2, &told, &err) < 0)
		fail_msg("%s", err.msg);
	assert_int_equal(s.nodes[1].member, SIM_STARTED);
	assert_string_equal(s.nodes[0].interrupted, "join after restore");
	sim_stop(&s);
}

static int apply_m2(struct run *r, struct err *err)
{
	r->nodes[1].target = true;
	return apply_cluster(r, err);
}

/* The only node with the cluster is off. */
static void a_node_that_left_for_a_restore_makes_no_second_cluster(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	start_cluster(&s);
	assert_restores(&s, from_file);
	s.nodes[0].gone = s.nodes[0].off = true;
	assert_int_equal(restore(&s, apply_m2, &told, &err), -1);
	if (!strstr(err.msg, "no cluster found on the nodes that could be reached"))
		fail_msg("%s", err.msg);
	assert_false(s.nodes[1].etcd);
	assert_string_equal(s.nodes[1].interrupted, "join after restore");
	err_clear(&err);
	s.nodes[0].gone = s.nodes[0].kubelet_conf = s.nodes[0].apiserver = s.nodes[0].etcd = s.nodes[0].etcd_data = false;
	assert_int_equal(apply(&s, &told, &err), -1); /* it is a new machine */
	if (!strstr(err.msg, "made without this node cannot be found"))
		fail_msg("%s", err.msg);
	assert_string_equal(s.nodes[1].interrupted, "join after restore");
	sim_stop(&s);
}

static void a_snapshot_replaces_all_members(void **state)
{
	const char *piece;
	struct sim s;

	(void)state;
	start_cluster(&s);
	assert_restores(&s, from_file);
	assert_int_equal(s.unpacked, 1);
	piece = remote_fake_text(s.nodes[0].fake, "/var/lib/hactl/restore/snapshot/db", NULL);
	assert_non_null(piece);
	assert_memory_equal(piece, "etcd", 4);
	assert_applies(&s, true);
	assert_applies(&s, false);
	sim_stop(&s);
}

/* Its kubelet is Ready, and its etcd listens, but waits for the others for ever. */
static void a_node_that_was_off_during_a_restore_joins_again(void **state)
{
	struct sim s;

	(void)state;
	start_cluster(&s);
	s.nodes[2].gone = s.nodes[2].off = true;
	assert_restores(&s, from_file);
	s.nodes[2].gone = s.nodes[2].off = false;
	s.nodes[2].waits = true;
	s.api.off = "127.0.1.13";
	assert_applies(&s, true);
	sim_stop(&s);
}

/* Their SSH does not answer, but they are not lost. */
static void members_that_still_have_a_quorum_are_not_replaced(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	start_cluster(&s);
	s.nodes[1].gone = s.nodes[2].gone = true;
	assert_int_equal(restore(&s, from_file, &told, &err), -1);
	if (!strstr(err.msg, "etcd still runs on m2, m3, which hactl cannot reach by SSH"))
		fail_msg("%s", err.msg);
	assert_int_equal(s.nodes[1].member, SIM_STARTED);
	sim_stop(&s);
}

static void a_dry_run_stops_nothing(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	start_cluster(&s);
	s.dry_run = true;
	assert_int_equal(restore(&s, from_file, &told, &err), 0);
	s.dry_run = false;
	assert_int_equal(s.unpacked, 0);
	assert_applies(&s, false);
	sim_stop(&s);
}

/* The nodes can be reached again after that. Returns false if no call failed. */
static bool restore_and_break(struct sim *s, run_recipe *recipe)
{
	auto_err struct err err = ERR_INIT, refused = ERR_INIT, again = ERR_INIT;
	struct told told;
	int rc = restore(s, recipe, &told, &err);
	bool broke = *s->failed;

	s->fail_at = 0;
	for (int i = 0; i < SIM_NODES; i++)
		s->nodes[i].gone = s->nodes[i].off;
	if (rc == 0)
		return broke;
	if (!strcmp(s->nodes[0].interrupted, "restore")) {
		assert_int_equal(apply(s, &told, &refused), -1);
		assert_non_null(strstr(refused.msg, "'hactl etcd restore' was interrupted"));
	}
	if (restore(s, recipe, &told, &again) < 0 && !strstr(again.msg, "etcd has a quorum"))
		fail_msg("%s", again.msg);
	assert_m1_alone(s);
	return broke;
}

/* A run that ends at one of its calls, before or after the call has its effect. */
static bool breaks_at(int at, bool late, run_recipe *recipe)
{
	struct sim s;
	bool broke;

	start_cluster(&s);
	lose(&s, recipe == from_m1);
	s.fail_at = at;
	s.fail_late = late;
	s.fail_for_good = true;
	broke = restore_and_break(&s, recipe);
	lose(&s, false);
	assert_applies(&s, true);
	sim_stop(&s);
	return broke;
}

static void the_same_command_continues_after_an_interruption(void **state)
{
	(void)state;
	for (int at = 1 + sample_first(29); breaks_at(at, at % 2, from_m1); at += kill_stride(29, 5))
		;
	for (int at = 1 + sample_first(29); breaks_at(at, at % 2, from_file); at += kill_stride(29, 5))
		;
}

/* ---- an etcd that crashes at its start ---- */

#define CRASH " panic: tocommit(912) is out of range"

static struct {
	int crashes;     /* each look finds the next one, up to so many */
	bool recovers;   /* after them */
	bool lacks_tool; /* etcdutl */
	int looks, salvages;
} etcd;

static bool crash(struct sim_node *n, const char *script)
{
	if (strstr(script, "how='crash'")) {
		etcd.looks++;
		n->off &= !etcd.recovers || etcd.looks < 10;
	} else if (strstr(script, "how='salvage'")) {
		etcd.salvages++;
		n->damaged = false;
	} else if (strstr(script, "how='start'") && etcd.salvages) {
		assert_non_null(strstr(script, "with='snapshot'"));
	}
	auto_free char *log = buf_text("%d.log" CRASH "\n", MIN(etcd.looks, etcd.crashes - 1));

	remote_fake_answer(n->fake, "how='crash'", 0, etcd.crashes ? log : "", "");
	remote_fake_answer(n->fake, "how='salvage'", etcd.lacks_tool, etcd.lacks_tool ? "needs etcdutl\n" : "", "");
	return false;
}

/* error is NULL for a success. */
static void assert_salvages(run_recipe *recipe, int salvages, const char *error)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	start_cluster(&s);
	s.nodes[0].damaged = s.nodes[1].off = s.nodes[2].off = true;
	s.ran = crash;
	int rc = restore(&s, recipe, &told, &err);
	bool others_have_data = s.nodes[1].etcd_data && s.nodes[2].etcd_data;

	sim_stop(&s);
	assert_int_equal(etcd.salvages, salvages);
	if (error ? rc == 0 || !strstr(err.msg, error) : rc < 0)
		fail_msg("ended with: %s", err.msg ?: "success");
	assert_int_equal(others_have_data, rc < 0);
}

static void after_two_crashes_the_members_database_is_used(void **)
{
	etcd = (typeof(etcd)){ .crashes = 2 };
	assert_salvages(from_m1, 1, NULL);
	assert_int_equal(etcd.looks, 2);
	etcd = (typeof(etcd)){ .crashes = 2, .lacks_tool = true };
	assert_salvages(from_m1, 1, "restore a snapshot, or fix this: needs etcdutl");
}

static void a_member_that_recovers_or_is_silent_keeps_its_log(void **)
{
	etcd = (typeof(etcd)){ .crashes = 1, .recovers = true };
	assert_salvages(from_m1, 0, NULL);
	etcd = (typeof(etcd)){};
	assert_salvages(from_m1, 0, "etcd does not answer");
}

/* Its second start may only be slow. */
static void a_member_that_has_crashed_once_keeps_its_log(void **)
{
	etcd = (typeof(etcd)){ .crashes = 1 };
	assert_salvages(from_m1, 0, "etcd ");
}

static void a_members_database_never_replaces_a_snapshot(void **)
{
	etcd = (typeof(etcd)){ .crashes = 2 };
	assert_salvages(from_file, 0, "etcd crashes:" CRASH);
}

static int begin(void **state)
{
	static unsigned char text[512 + SHA256_DIGEST_LENGTH] = "etcd";
	auto_err struct err err = ERR_INIT;

	if (setup(state) < 0 || asprintf(&snapshot, "%s/snapshot.db", dir) < 0)
		return -1;
	SHA256(text, 512, text + 512);
	return file_write(snapshot, text, sizeof(text), 0600, &err);
}

static int end(void **state)
{
	int rc = unlink(snapshot);

	free(snapshot);
	return rc < 0 ? -1 : cleanup(state);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_last_member_becomes_the_cluster_and_the_others_join_when_they_are_back),
		cmocka_unit_test(files_of_an_external_ca_are_saved_before_a_reset),
		cmocka_unit_test(a_member_replaces_no_quorum),
		cmocka_unit_test(of_the_members_that_are_left_the_newest_one_is_used),
		cmocka_unit_test(no_member_gives_up_its_data_before_the_chosen_one_has_started),
		cmocka_unit_test(a_node_that_left_for_a_restore_makes_no_second_cluster),
		cmocka_unit_test(a_snapshot_replaces_all_members),
		cmocka_unit_test(members_that_still_have_a_quorum_are_not_replaced),
		cmocka_unit_test(a_node_that_was_off_during_a_restore_joins_again),
		cmocka_unit_test(a_dry_run_stops_nothing),
		cmocka_unit_test(the_same_command_continues_after_an_interruption),
		cmocka_unit_test(after_two_crashes_the_members_database_is_used),
		cmocka_unit_test(a_member_that_recovers_or_is_silent_keeps_its_log),
		cmocka_unit_test(a_member_that_has_crashed_once_keeps_its_log),
		cmocka_unit_test(a_members_database_never_replaces_a_snapshot),
	};

	return cmocka_run_group_tests(tests, begin, end);
}
