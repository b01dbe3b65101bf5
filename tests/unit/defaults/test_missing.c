/* What a missing line means, for new clusters, running ones, and those of earlier releases. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "../steps/apply.h"
#include "../steps/own.h"
#include "defaults/defaults.h"
#include "run/connect.h"

#define PKI "/etc/kubernetes/pki/"
#define ENCRYPTS "--encryption-provider-config=" PKI PLANE_SECRETS_FILE ", "
#define PROFILE "--audit-policy-file=" PKI PLANE_AUDIT_FILE ", --kubelet-certificate-authority=" PKI "ca.crt, " ENCRYPTS
#define ALL_OFF "maintenance: {renewCertificates: false, etcd: none, snapshots: none}\ngracefulShutdown: false\n"
#define TUNED "maintenance: {snapshots: {every: 1h, keep: 30, copyTimeout: 5m, copyCommand: 'cp \"$@\" /secret'}}\ngracefulShutdown: 5m\n"
#define TEST(name) cmocka_unit_test_setup_teardown(name, start, stop)
#define EACH_NODE for (struct sim_node *n = s.nodes; n < s.nodes + SIM_NODES; n++)

static struct sim s;
static struct buf result, exported;

static int start(void **)
{
	sim_start(&s);
	return 0;
}

static int stop(void **)
{
	sim_stop(&s);
	buf_release(&result);
	buf_release(&exported);
	return 0;
}

static int look(struct run *r, struct err *err)
{
	const json_t *row;

	if (node_connect_all(r, err) < 0 || node_facts_all(r, err) < 0)
		return -1;
	auto_json json_t *list = defaults_list(r->inv);

	buf_clear(&result);
	JSON_EACH(row, list)
		buf_printf(&result, "%s=%s %s\n", kube_text(row, "field"), kube_text(row, "value"), kube_text(row, "origin"));
	buf_clear(&exported);
	defaults_export(r->inv, &exported);
	return 0;
}

static int settle(struct run *r, struct err *err)
{
	return look(r, err) < 0 ? -1 : defaults_settle(r, err);
}

static void assert_means(const char *fields, const char *const *expected)
{
	auto_err struct err err = ERR_INIT;
	struct told told;

	s.fields = fields;
	if (run_recipe_on(&s, look, &told, &err) < 0)
		fail_msg("%s", err.msg);
	for (; *expected; expected++)
		if (!strstr(buf_str(&result), *expected))
			fail_msg("'%s' is not in:\n%s", *expected, buf_str(&result));
}
#define MEANS(fields, ...) assert_means(fields, (const char *const[]){ __VA_ARGS__, NULL })

static void applies(const char *fields, bool changes)
{
	s.fields = fields;
	assert_applies(&s, changes);
}

/* tasks: "" without the timer. */
static void assert_units(const char *tasks, bool shuts_down)
{
	auto_free char *line = buf_text("\ntasks='%s'\n", tasks);

	EACH_NODE {
		const char *conf = own_text(n, "/etc/hactl/maintenance.conf");

		if (*tasks ? !strstr(conf, line) : *conf)
			fail_msg("m%d should have the tasks '%s':\n%s", n->number, tasks, conf);
		assert_int_equal(!!*own_text(n, "/etc/hactl/shutdown.conf"), shuts_down);
	}
}

static void create_as_earlier(const char *fields)
{
	applies(fields, true);
	EACH_NODE
		sim_file(n, PLANE_CHOICES_FILE, "", 0600);
}

static void run_with(const char *options)
{
	EACH_NODE
		n->api_options = options;
}

static void a_new_cluster_gets_all(void **)
{
	MEANS(NULL, "renewCertificates=true default", "etcd=true default", "every=12h default", "keep=6 default", "gracefulShutdown=1m default",
	      "reserve=auto default", "localDNS=true default", "profile=none default", "signKubeletCertificates=true default",
	      "encryptSecrets=true default");
	MEANS("maintenance:\nsecurity: {encryptSecrets: ~}\ngracefulShutdown:\n", "every=12h default", "encryptSecrets=true default",
	      "gracefulShutdown=1m default");
	applies(NULL, true);
	assert_units("certificates etcd snapshots", true);
	EACH_NODE
		assert_true(*own_text(n, PLANE_SECRETS_FILE));
	applies(NULL, false);
}

/* Its keys make it a running cluster, so it must remember by then what it was to get. */
static void an_interrupted_creation_loses_nothing(void **)
{
	auto_err struct err err = ERR_INIT;
	struct told told;

	s.cuts = "kubeadm init --config \"$config\"";
	s.cut_for_good = true;
	assert_int_equal(apply(&s, &told, &err), -1);
	assert_true(s.nodes->apiserver && !*own_text(s.nodes, "/etc/hactl/shutdown.conf"));
	s.nodes->gone = false;
	applies(NULL, true);
	assert_units("certificates etcd snapshots", true);
}

static struct buf found_name;

/* As for a file without a name, whose kubeadm file has one. */
static int look_unnamed(struct run *r, struct err *err)
{
	struct inventory *inv = (struct inventory *)r->inv;

	inv->name = "offered";
	inv->is_unnamed = true;
	int rc = look(r, err);

	buf_clear(&found_name);
	buf_puts(&found_name, inv->name);
	return rc;
}

static void assert_named(const char *name)
{
	auto_err struct err err = ERR_INIT;
	struct told told;

	assert_int_equal(run_recipe_on(&s, look_unnamed, &told, &err), 0);
	assert_string_equal(buf_str(&found_name), name);
	buf_release(&found_name);
}

static void a_running_cluster_keeps_its_name(void **)
{
	assert_named("offered");
	applies(ALL_OFF, true);
	assert_named("t");
	EACH_NODE
		sim_file(n, PLANE_CHOICES_FILE, "", 0600);
	assert_named("kubernetes");
	create_as_earlier(TUNED);
	assert_named("t");
}

static void an_older_file_turns_nothing_off(void **)
{
	applies(TUNED, true);
	applies(NULL, false);
	applies("maintenance: {snapshots: {every: 1h}}\n", false);
	MEANS(NULL, "every=1h cluster", "keep=30 cluster", "copyCommand=*** cluster", "copyTimeout=5m cluster", "gracefulShutdown=5m cluster");
	assert_null(strstr(own_text(s.nodes, PLANE_CHOICES_FILE), "/secret"));
	applies("maintenance: {snapshots: {copyCommand: none}}\n", true);
	MEANS(NULL, "copyCommand=none cluster", "keep=30 cluster");
	assert_false(*own_text(s.nodes, "/etc/hactl/maintenance.copy"));
}

static void a_change_is_named_with_its_values(void **)
{
	auto_err struct err err = ERR_INIT;
	struct told told;

	applies(TUNED, true);
	s.fields = "maintenance: {snapshots: none}\n";
	assert_int_equal(apply(&s, &told, &err), 0);
	assert_string_equal(told.noted, "maintenance.snapshots.every: 1h becomes none");
	s.fields = "maintenance: {snapshots: {every: 1h}}\n";
	assert_int_equal(run_recipe_on(&s, settle, &told, &err), 0);
	assert_non_null(strstr(told.warned, "no longer have their copyCommand"));
	s.fields = "maintenance: {snapshots: {every: 1h, copyCommand: none}}\n";
	assert_int_equal(run_recipe_on(&s, settle, &told, &err), 0);
	assert_string_equal(told.warned, "");
}

static void an_off_lasts(void **)
{
	applies(NULL, true);
	applies(ALL_OFF, true);
	assert_units("", false);
	applies(NULL, false);
	applies("maintenance: {snapshots: {}}\n", false);
	MEANS(NULL, "renewCertificates=false cluster", "every=none cluster", "gracefulShutdown=none cluster");
	applies("maintenance: {snapshots: {keep: 3}}\n", true);
	assert_units("snapshots", false);
	MEANS(NULL, "every=12h cluster", "keep=3 cluster");
}

static void a_node_that_missed_an_off_does_not_undo_it(void **)
{
	applies(NULL, true);
	auto_free char *earlier = strs_copy(own_text(s.nodes, PLANE_CHOICES_FILE));

	applies(ALL_OFF, true);
	sim_file(s.nodes, PLANE_CHOICES_FILE, earlier, 0600);
	sim_file(s.nodes, "/etc/hactl/shutdown.conf", "\nlimit='60'\n", 0600);
	applies(NULL, true);
	assert_units("", false);
	assert_string_equal(own_text(s.nodes, PLANE_CHOICES_FILE), own_text(s.nodes + 1, PLANE_CHOICES_FILE));
}

static void a_damaged_record_turns_nothing_off(void **)
{
	applies(TUNED, true);
	EACH_NODE
		sim_file(n, PLANE_CHOICES_FILE, "{\"serial\": 9, \"gracefulSh\n", 0600);
	MEANS(NULL, "every=1h cluster", "gracefulShutdown=5m cluster", "etcd=true cluster");
}

static void an_earlier_cluster_gets_renewal_and_snapshots(void **)
{
	create_as_earlier(ALL_OFF);
	MEANS(NULL, "renewCertificates=true default", "every=12h default", "etcd=false never-chosen", "gracefulShutdown=none never-chosen",
	      "reserve=none never-chosen", "encryptSecrets=false never-chosen", "signKubeletCertificates=false never-chosen");
	applies(NULL, true);
	assert_units("certificates snapshots", false);
	assert_string_equal(s.restarted, "");
	applies(NULL, false);
}

static void an_earlier_cluster_keeps_its_units(void **)
{
	create_as_earlier(TUNED);
	run_with(PROFILE);
	MEANS(NULL, "etcd=true cluster", "every=1h cluster", "keep=30 cluster", "copyCommand=*** cluster", "gracefulShutdown=5m cluster");
	assert_string_equal(buf_str(&exported), "maintenance:\n  snapshots:\n    every: 1h\n    keep: 30\n    copyCommand: \"cp \\\"$@\\\" /secret\"\n"
						"    copyTimeout: 5m\ngracefulShutdown: 5m\nsecurity:\n  profile: cis-1.12\n");
}

static void only_a_fields_own_value_lowers_security(void **)
{
	create_as_earlier(NULL);
	MEANS("security: {profile: cis-1.12}\n", "encryptSecrets=true default", "signKubeletCertificates=true default");
	run_with(PROFILE);
	for (const char *const *file = (const char *const[]){ "", "security: {}\n", "security:\n", "security: {protect: false}\n", NULL }; *file; file++)
		MEANS(*file, "profile=cis-1.12 cluster", "encryptSecrets=true cluster", "signKubeletCertificates=true cluster");
	MEANS("security: {profile: none}\n", "profile=none file", "encryptSecrets=true cluster", "signKubeletCertificates=true cluster");
	MEANS("security: {encryptSecrets: false}\n", "profile=cis-1.12 cluster", "encryptSecrets=false file");
}

/* Both need 'apply --reconfigure'. */
static void a_wish_that_was_not_rolled_out_leaves_with_its_line(void **)
{
	create_as_earlier(NULL);
	applies("security: {encryptSecrets: true}\n", true);
	MEANS(NULL, "encryptSecrets=false never-chosen");
	run_with(ENCRYPTS);
	applies("security: {encryptSecrets: false}\n", false);
	MEANS(NULL, "encryptSecrets=true cluster");
}

static void the_record_of_protect_moves(void **)
{
	create_as_earlier(NULL);
	EACH_NODE
		sim_file(n, PLANE_PROTECT_FILE, "protect: true\nsignKubeletCertificates: true\n", 0600);
	applies("security: {protect: true}\n", true);
	EACH_NODE
		assert_false(*own_text(n, PLANE_PROTECT_FILE));
	MEANS(NULL, "signKubeletCertificates=true cluster");
}

static void existing_keys_count_as_a_running_cluster(void **)
{
	sim_file(s.nodes, "sa.key", s.sa.key_pem, 0600);
	MEANS(NULL, "renewCertificates=true default", "reserve=none left-out", "encryptSecrets=false left-out");
	sim_file(s.nodes, PLANE_CHOICES_FILE, "{\"serial\": 2, \"reserve\": \"auto\", \"maintenance.snapshots.every\": \"none\"}\n", 0600);
	MEANS(NULL, "reserve=auto cluster", "every=none cluster");
}

static void a_new_cluster_ignores_the_record_of_an_earlier_one(void **)
{
	sim_file(s.nodes, PLANE_CHOICES_FILE, "{\"serial\": 2, \"gracefulShutdown\": \"5m\", \"maintenance.etcd\": \"false\"}\n", 0600);
	s.m3_is_worker = s.nodes[2].lacks_curl = true;
	auto_err struct err err = ERR_INIT;
	struct told told;

	assert_int_equal(apply(&s, &told, &err), 0);
	MEANS(NULL, "etcd=true cluster", "gracefulShutdown=none never-chosen");
}

static void the_record_of_a_machine_that_has_not_joined_does_not_count(void **)
{
	applies(NULL, true);
	struct sim_node *m3 = &s.nodes[2];

	m3->kubelet_conf = m3->apiserver = m3->etcd = false;
	sim_file(m3, "ca.crt", "", 0600);
	sim_file(m3, PLANE_CHOICES_FILE, "{\"serial\": 9, \"gracefulShutdown\": \"none\"}\n", 0600);
	MEANS(NULL, "gracefulShutdown=1m cluster");
}

static void a_node_that_missed_a_new_copy_command_gets_it(void **)
{
	applies(TUNED, true);
	sim_file(s.nodes, "/etc/hactl/maintenance.copy", "cp \"$@\" /retired\n", 0600);
	applies(NULL, true);
	EACH_NODE
		assert_string_equal(own_text(n, "/etc/hactl/maintenance.copy"), "cp \"$@\" /secret\n");
}

static void a_second_attempt_leaves_out_what_no_longer_works(void **)
{
	sim_file(s.nodes, "sa.key", s.sa.key_pem, 0600);
	sim_file(s.nodes, PLANE_CHOICES_FILE, "{\"serial\": 1, \"gracefulShutdown\": \"1m\", \"maintenance.snapshots.copyCommand\": \"0a\"}\n", 0600);
	s.nodes[1].lacks_curl = true;
	MEANS(NULL, "gracefulShutdown=none left-out");
	s.nodes[1].lacks_curl = false;
	MEANS(NULL, "gracefulShutdown=1m cluster", "copyCommand=none");
}

static int look_for_upgrade(struct run *r, struct err *err)
{
	r->opt.install = true;
	r->opt.upgrade.version = SIM_RELEASE;
	return look(r, err);
}

static void an_upgrade_installs_no_program_for_a_default(void **)
{
	auto_err struct err err = ERR_INIT;
	struct told told;

	create_as_earlier(ALL_OFF);
	s.fields = NULL;
	s.nodes[1].lacks_curl = true;
	assert_int_equal(run_recipe_on(&s, look_for_upgrade, &told, &err), 0);
	assert_non_null(strstr(buf_str(&result), "renewCertificates=false left-out"));
}

static struct cert signed_kubelet, own_kubelet;
static int unsigned_node;

static void tell_kubelet(const struct sim_node *n, struct buf *facts)
{
	sim_tell_cert("kubelet.crt", n->number == unsigned_node ? &own_kubelet : &signed_kubelet, facts);
}

/* Signing the others would restart their kubelets. */
static void signing_is_on_only_if_all_kubelets_are_signed(void **)
{
	create_as_earlier(NULL);
	signed_kubelet = cert_make(&(struct cert_spec){ .cn = "m1", .org = "hactl:kubelets", .by = &s.ca });
	own_kubelet = cert_make(&(struct cert_spec){ .cn = "m3-ca@1" });
	s.tells = tell_kubelet;
	MEANS(NULL, "signKubeletCertificates=true cluster");
	unsigned_node = 3;
	MEANS(NULL, "signKubeletCertificates=false never-chosen");
	EACH_NODE
		sim_file(n, PLANE_PROTECT_FILE, "protect: true\nsignKubeletCertificates: false\n", 0600);
	unsigned_node = 0;
	MEANS(NULL, "signKubeletCertificates=false cluster");
	cert_release(&signed_kubelet);
	cert_release(&own_kubelet);
}

static void a_default_that_cannot_work_is_left_out(void **)
{
	auto_err struct err err = ERR_INIT;
	struct told told;

	s.nodes[1].lacks_curl = true;
	s.fields = "gracefulShutdown: 60s\n";
	assert_int_equal(apply(&s, &told, &err), -1);
	assert_string_equal(told.problem, "not-installed");
	MEANS(NULL, "renewCertificates=false left-out", "every=none left-out", "gracefulShutdown=none left-out");
	applies(NULL, true);
	assert_units("", false);
	s.nodes[1].lacks_curl = false;
	applies(NULL, true);
	assert_units("certificates snapshots", false);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_new_cluster_gets_all),
		TEST(an_interrupted_creation_loses_nothing),
		TEST(a_running_cluster_keeps_its_name),
		TEST(an_older_file_turns_nothing_off),
		TEST(a_change_is_named_with_its_values),
		TEST(an_off_lasts),
		TEST(a_node_that_missed_an_off_does_not_undo_it),
		TEST(a_damaged_record_turns_nothing_off),
		TEST(an_earlier_cluster_gets_renewal_and_snapshots),
		TEST(an_earlier_cluster_keeps_its_units),
		TEST(only_a_fields_own_value_lowers_security),
		TEST(a_wish_that_was_not_rolled_out_leaves_with_its_line),
		TEST(the_record_of_protect_moves),
		TEST(existing_keys_count_as_a_running_cluster),
		TEST(a_new_cluster_ignores_the_record_of_an_earlier_one),
		TEST(the_record_of_a_machine_that_has_not_joined_does_not_count),
		TEST(a_node_that_missed_a_new_copy_command_gets_it),
		TEST(a_second_attempt_leaves_out_what_no_longer_works),
		TEST(an_upgrade_installs_no_program_for_a_default),
		TEST(signing_is_on_only_if_all_kubelets_are_signed),
		TEST(a_default_that_cannot_work_is_left_out),
	};

	return cmocka_run_group_tests(tests, setup, cleanup);
}
