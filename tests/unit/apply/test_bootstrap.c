#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "../steps/apply.h"
#include "remote/log.h"
#include "steps/kubeadm.h"

static void a_bootstrap_makes_a_cluster_and_the_next_one_changes_nothing(void **state)
{
	struct sim s;

	(void)state;
	sim_start(&s);
	assert_applies(&s, true);
	assert_applies(&s, false);
	sim_stop(&s);
}

/* Its SSH does not answer, but all else works. */
static void the_holder_of_the_vip_can_be_a_node_that_hactl_does_not_reach(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	sim_start(&s);
	assert_applies(&s, true);
	s.nodes[0].gone = true;
	assert_int_equal(apply(&s, &told, &err), -1);
	if (!strstr(err.msg, "cannot connect to 1 of 3 nodes"))
		fail_msg("%s", err.msg);
	sim_stop(&s);
}

static void a_kubelet_that_does_not_run_is_started(void **state)
{
	struct sim s;

	(void)state;
	sim_start(&s);
	assert_applies(&s, true);
	s.nodes[1].kubelet_stopped = true;
	assert_applies(&s, true);
	assert_false(s.nodes[1].kubelet_stopped);
	assert_applies(&s, false);
	sim_stop(&s);
}

static void assert_reason(const char *output, const char *reason)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	sim_start(&s);
	remote_fake_answer(s.nodes[0].fake, "read -r who begin", 1, output, "");
	assert_int_equal(apply(&s, &told, &err), -1);
	if (!strstr(err.msg, reason))
		fail_msg("%s", err.msg);
	sim_stop(&s);
}

static void the_reason_for_a_failure_of_kubeadm_is_quoted(void **state)
{
#define TRACE "To see the stack trace of this error execute with --v=5 or higher\n"
	(void)state;
	assert_reason("[certs] Using\nerror execution phase certs: bad\nadvice\n" TRACE, "): error execution phase certs: bad; log");
	assert_reason("[certs] Using\n", "): no reason given; log");
	assert_reason("[addons] Applied\n[upgrade/postupgrade] FATAL post-upgrade error: late\n" TRACE,
		      "): [upgrade/postupgrade] FATAL post-upgrade error: late; log");
	assert_reason("couldn't create a Kubernetes client\n\n" TRACE, "): couldn't create a Kubernetes client; log");
}

static void a_learner_that_stays_behind_is_named_while_kubeadm_waits(void **state)
{
	(void)state;
	for (int tries = 10; tries <= 130; tries += 120) {
		auto_buf struct buf output = BUF_INIT;
		auto_err struct err err = ERR_INIT;
		struct told told;
		struct sim s;

		for (int i = 0; i < tries; i++)
			buf_puts(&output, "{\"error\":\"etcdserver: can only promote a learner member which is in sync with leader\"}\n");
		sim_start(&s);
		remote_fake_answer(s.nodes[0].fake, "read -r who begin", 1, buf_str(&output), "");
		assert_int_equal(apply(&s, &told, &err), -1);
		assert_string_equal(told.causes, tries == 10 ? "" :
				    "kubeadm is waiting; likely cause: the node's etcd member has not caught up with the leader; "
				    "check the node's disk and the network, unless etcd has gigabytes of data");
		sim_stop(&s);
	}
}

static void forwarding_is_turned_on_with_install(void **state)
{
	struct sim s;

	(void)state;
	sim_start(&s);
	s.nodes[1].forwarding_off = true;
	assert_applies(&s, true);
	assert_false(s.nodes[1].forwarding_off);
	sim_stop(&s);
}

static void kubeadm_has_at_least_the_time_that_it_was_given(void **state)
{
	struct inventory inv = { .timeouts = { .kubeadm_ms = 15 * 60000, .silence_ms = 10 * 60000 } };
	struct run run = { .inv = &inv };

	(void)state;
	assert_int_equal(steps_kubeadm_ms(&run), 15 * 60000);
	run.kubeadm.patience_ms = 40 * 60000;
	assert_in_range(steps_kubeadm_ms(&run), 41 * 60000, 60 * 60000);
	assert_in_range(steps_silence_ms(&run), 41 * 60000, 60 * 60000);
}

static void an_upgrade_will_tell_etcd_to_keep_its_cluster(void **state)
{
	struct sim s;

	(void)state;
	sim_start(&s);
	s.settings = "apiVersion: kubeadm.k8s.io/v1beta4\\nkind: ClusterConfiguration\\nkubernetesVersion: " SIM_RELEASE "\\n";
	assert_applies(&s, true);
	assert_true(s.kept);
	assert_applies(&s, false);
	sim_stop(&s);
}

static void what_a_cluster_does_not_take_over_is_named(void **state)
{
	auto_err struct err err = ERR_INIT;
	auto_free char *settings = NULL;
	struct told told;
	struct sim s;

	(void)state;
	sim_start_with(&s, SIM_PREVIOUS);
	assert_applies(&s, true);
	assert_true(asprintf(&settings, "apiVersion: kubeadm.k8s.io/v1beta4\\nkind: ClusterConfiguration\\nkubernetesVersion: " SIM_PREVIOUS "\\n"
			     "clusterName: t\\ncontrolPlaneEndpoint: " SIM_VIP ":%d\\napiServer: {certSANs: [" SIM_VIP "]}\\n"
			     "networking: {podSubnet: 10.1.0.0/16}\\n", s.api.port) > 0);
	s.settings = settings;
	s.pod_subnet = "10.1.0.0/16";
	assert_int_equal(apply(&s, &told, &err), 0);
	if (told.unapplied)
		fail_msg("%s", told.warned);
	s.pod_subnet = "10.2.0.0/16";
	assert_int_equal(apply(&s, &told, &err), 0);
	assert_int_equal(told.unapplied, 1);
	assert_string_equal(told.warned, "not applied: the cluster's networking.podSubnet is "
		"'10.1.0.0/16', not '10.2.0.0/16'; it cannot change after the cluster was created");
	s.pod_subnet = "10.1.0.0/16";
	s.max_pods = 50;
	assert_int_equal(apply(&s, &told, &err), 0);
	assert_int_equal(told.unapplied, 2);
	assert_non_null(strstr(told.warned, "maxPods is '200', not '50'"));
	sim_stop(&s);
}

#define RESOLV_CONF "- name: resolv-conf\n    value: /etc/resolv.conf"

static void each_node_gets_what_only_it_needs(void **state)
{
	mode_t mode;
	const char *init, *join;
	struct sim s;

	(void)state;
	sim_start(&s);
	s.resolved_m1 = s.etcd_disks = true;
	assert_applies(&s, true);
	init = remote_fake_text(s.nodes[0].fake, STEPS_INIT_CONFIG, &mode);
	join = remote_fake_text(s.nodes[1].fake, STEPS_JOIN_CONFIG, &mode);
	assert_non_null(init);
	assert_non_null(join);
	assert_null(strstr(init, "resolv-conf"));
	assert_non_null(strstr(join, RESOLV_CONF));
	assert_non_null(strstr(init, "DirAvailable--data-etcd"));
	assert_non_null(strstr(join, "DirAvailable--data-etcd"));
	sim_stop(&s);
}

static void a_node_has_its_own_resolv_conf_after_the_first_one_has_left(void **state)
{
	const char *join;
	mode_t mode;
	struct sim s;

	(void)state;
	sim_start(&s);
	assert_applies(&s, true);
	s.resolv_conf = "/run/systemd/resolve/resolv.conf";
	s.nodes[2].kubelet_conf = s.nodes[2].apiserver = s.nodes[2].listed = s.nodes[2].etcd = s.nodes[2].etcd_data = false;
	s.nodes[2].member = SIM_NONE;
	assert_applies(&s, true);
	join = remote_fake_text(s.nodes[2].fake, STEPS_JOIN_CONFIG, &mode);
	assert_non_null(join);
	assert_non_null(strstr(join, RESOLV_CONF));
	sim_stop(&s);
}

static void a_kubeadm_that_takes_too_long_is_named_with_its_time_and_the_likely_cause(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	sim_start(&s);
	s.late = "verb='\\''join'\\''";
	for (int i = 0; i < SIM_NODES; i++)
		remote_fake_answer(s.nodes[i].fake, "section kubelet", 0, "== disk\nfull /var/lib/etcd (/, 0 KiB free)\n", "");
	assert_int_equal(apply(&s, &told, &err), -1);
	assert_int_equal(err.kind, ERR_REMOTE);
	assert_string_equal(told.step, "join-control-plane");
	assert_non_null(strstr(err.msg, told.node));
	if (!strstr(err.msg, "kubeadm join did not finish within 900 s (timeouts.kubeadm)"))
		fail_msg("%s", err.msg);
	assert_non_null(strstr(err.msg, "likely cause: "));
	assert_non_null(strstr(err.msg, "and the next run waits for it"));
	/* the kubeadm that goes on needs it */
	assert_int_equal(s.tokens_ended, 0);
	/* the other one goes on, and becomes a member */
	assert_int_equal((s.nodes[1].member == SIM_STARTED) + (s.nodes[2].member == SIM_STARTED), 1);
	assert_applies(&s, true);
	assert_int_equal(s.tokens_ended, 1);
	sim_stop(&s);
}

/* A cluster whose node looks as if its init or join had not ended; what apply says of it. */
static void assert_left_alone(struct sim *s, struct sim_node *n, const char *begun, const char *why)
{
	auto_err struct err err = ERR_INIT;
	struct told told;

	strcpy(n->interrupted, begun);
	assert_int_equal(apply(s, &told, &err), -1);
	assert_string_equal(told.step, "ask");
	if (!strstr(err.msg, why))
		fail_msg("%s", err.msg);
	assert_string_equal(n->interrupted, begun);
	assert_true(n->kubelet_conf && n->etcd);
}

static void a_node_of_a_living_cluster_is_taken_apart_only_with_a_yes_for_it(void **state)
{
	struct sim s;

	(void)state;
	sim_start(&s);
	assert_applies(&s, true);
	s.nodes[1].apiserver = false; /* moved away for repairs */
	assert_left_alone(&s, &s.nodes[1], "join", "m2: an earlier kubeadm join was interrupted, "
		"but the node is part of a running cluster");
	s.yes_m2 = true;
	s.nodes[2].apiserver = false;
	assert_left_alone(&s, &s.nodes[2], "join", "use --rejoin m3");
	s.nodes[2].apiserver = true;
	*s.nodes[2].interrupted = '\0';
	strcpy(s.nodes[1].interrupted, "join");
	s.nodes[1].apiserver = false;
	assert_applies(&s, true);
	sim_stop(&s);
}

static void the_first_node_is_left_alone_when_others_have_joined_it(void **state)
{
	struct sim s;

	(void)state;
	sim_start(&s);
	assert_applies(&s, true);
	s.nodes[0].listed = false;
	assert_left_alone(&s, &s.nodes[0], "init", "other nodes have joined its cluster");
	sim_stop(&s);
}

static void assert_refused(struct sim *s, const char *why)
{
	auto_err struct err err = ERR_INIT;
	struct told told;

	assert_int_equal(apply(s, &told, &err), -1);
	assert_int_equal(err.kind, ERR_CONFIG);
	assert_false(told.changed);
	if (!strstr(err.msg, why))
		fail_msg("%s", err.msg);
}

static void a_node_keeps_its_role_until_it_has_left(void **state)
{
	struct sim s;

	(void)state;
	sim_start(&s);
	assert_applies(&s, true);
	s.m3_is_worker = true;
	assert_refused(&s, "m3: is a control-plane node in the cluster, but is listed under "
		"'workers'");
	s.m3_is_worker = false;
	s.nodes[2].apiserver = s.nodes[2].etcd = s.nodes[2].etcd_data = false;
	s.nodes[2].member = SIM_NONE;
	assert_refused(&s, "m3: is a worker in the cluster, but is listed under 'controlPlane'");
	sim_stop(&s);
}

static void a_new_machine_takes_the_place_of_one_that_the_api_still_lists(void **state)
{
	struct sim_node *n;
	struct sim s;

	(void)state;
	sim_start(&s);
	assert_applies(&s, true);
	n = &s.nodes[2];
	server_stop(&n->gateway);
	remote_close(n->fake);
	sim_start_node(&s, 3);
	n->listed = true;
	n->member = SIM_STARTED;
	assert_applies(&s, true);
	sim_stop(&s);
}

static void a_node_with_a_newer_kubelet_than_the_control_plane_does_not_join(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	sim_start_with(&s, SIM_PREVIOUS);
	assert_applies(&s, true);
	server_stop(&s.nodes[2].gateway);
	remote_close(s.nodes[2].fake);
	sim_start_node(&s, 3);
	s.installed = SIM_RELEASE;
	assert_int_equal(apply(&s, &told, &err), -1);
	assert_string_equal(told.problem, "kubelet-newer");
	assert_false(told.changed);
	s.installed = NULL;
	assert_applies(&s, true);
	sim_stop(&s);
}

static void a_worker_that_registers_late_is_waited_for(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	sim_start(&s);
	s.m3_is_worker = true;
	s.late_m3 = 2;
	if (apply(&s, &told, &err) < 0)
		fail_msg("%s", err.msg);
	assert_int_equal(s.late_m3, 0);
	sim_stop(&s);
}

static void exchanged_addresses_are_told(void **state)
{
	struct sim s;

	(void)state;
	sim_start(&s);
	assert_applies(&s, true);
	s.exchanged = true;
	assert_refused(&s, "m2: its address in ");
	sim_stop(&s);
}

/* ---- the log ---- */

/* As a run keeps it. */
struct kept {
	pthread_mutex_t lock;
	struct buf text;
};

static void keep(void *ctx, const struct remote_record *rec)
{
	struct kept *k = ctx;

	pthread_mutex_lock(&k->lock);
	remote_record_text(rec, SIZE_MAX, &k->text);
	pthread_mutex_unlock(&k->lock);
}

static void assert_absent(const struct kept *k, const char *what, const char *secret)
{
	auto_buf struct buf base64 = BUF_INIT;

	assert_true(secret && strlen(secret) >= 8);
	if (strstr(buf_str(&k->text), secret))
		fail_msg("the log shows %s", what);
	pki_base64_encode(secret, strlen(secret), &base64);
	if (strstr(buf_str(&k->text), buf_str(&base64)))
		fail_msg("the log shows %s in base64", what);
}

/* A line in the middle is enough to tell a key. */
static void assert_no_key(const struct kept *k, const char *what, const char *pem)
{
	const char *line = strchr(pem, '\n') + 1;
	auto_free char *second = strndup(line, strcspn(line, "\n"));

	assert_absent(k, what, second);
	assert_absent(k, what, pem);
}

static void the_log_of_a_bootstrap_names_every_call_and_no_secret(void **state)
{
	static const char token[] = "abcdef.0123456789abcdef";
	static const char key[] = "f8902e114ef118304e561c3ecd4d0b543adc226b7a07f675f56564185ffe0c07";
	struct kept k = { PTHREAD_MUTEX_INITIALIZER, BUF_INIT };
	struct remote_log log = { keep, &k };
	auto_free char *said = NULL;
	struct sim s;

	(void)state;
	sim_start(&s);
	s.log = &log;
	assert_true(asprintf(&said, "kubeadm join 127.0.1.9:6443 --token %s \\\n  --certificate-key %s\n%s", token, key, s.ca.key_pem) > 0);
	for (int i = 0; i < SIM_NODES; i++)
		remote_fake_answer(s.nodes[i].fake, "kubeadm init --config \"$config\"", 0, said, s.sa.key_pem);
	assert_applies(&s, true);
	assert_applies(&s, false);
	assert_non_null(strstr(buf_str(&k.text), "m1: kubeadm-run.sh: begins\n    verb=init\n"));
	assert_non_null(strstr(buf_str(&k.text), "m3: kubeadm-run.sh: status 0 ("));
	assert_non_null(strstr(buf_str(&k.text), "    out| kubeadm join 127.0.1.9:6443 --token ***"));
	assert_non_null(strstr(buf_str(&k.text), "m2: put /etc/kubernetes/pki/"));
	assert_non_null(strstr(buf_str(&k.text), "m1: get /etc/kubernetes/admin.conf"));
	assert_absent(&k, "a token", token);
	assert_absent(&k, "a certificate key", key);
	assert_no_key(&k, "the CA's key", s.ca.key_pem);
	assert_no_key(&k, "etcd's CA's key", s.etcd_ca.key_pem);
	assert_no_key(&k, "the key of service accounts", s.sa.key_pem);
	assert_no_key(&k, "the front proxy's CA's key", s.front.key_pem);
	assert_no_key(&k, "the administrator's key", s.client.key_pem);
	buf_wipe(&k.text);
	sim_stop(&s);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_bootstrap_makes_a_cluster_and_the_next_one_changes_nothing),
		cmocka_unit_test(the_holder_of_the_vip_can_be_a_node_that_hactl_does_not_reach),
		cmocka_unit_test(a_kubelet_that_does_not_run_is_started),
		cmocka_unit_test(the_reason_for_a_failure_of_kubeadm_is_quoted),
		cmocka_unit_test(a_learner_that_stays_behind_is_named_while_kubeadm_waits),
		cmocka_unit_test(forwarding_is_turned_on_with_install),
		cmocka_unit_test(kubeadm_has_at_least_the_time_that_it_was_given),
		cmocka_unit_test(an_upgrade_will_tell_etcd_to_keep_its_cluster),
		cmocka_unit_test(what_a_cluster_does_not_take_over_is_named),
		cmocka_unit_test(each_node_gets_what_only_it_needs),
		cmocka_unit_test(a_node_of_a_living_cluster_is_taken_apart_only_with_a_yes_for_it),
		cmocka_unit_test(a_node_keeps_its_role_until_it_has_left),
		cmocka_unit_test(a_new_machine_takes_the_place_of_one_that_the_api_still_lists),
		cmocka_unit_test(a_node_with_a_newer_kubelet_than_the_control_plane_does_not_join),
		cmocka_unit_test(a_worker_that_registers_late_is_waited_for),
		cmocka_unit_test(exchanged_addresses_are_told),
		cmocka_unit_test(the_first_node_is_left_alone_when_others_have_joined_it),
		cmocka_unit_test(a_node_has_its_own_resolv_conf_after_the_first_one_has_left),
		cmocka_unit_test(a_kubeadm_that_takes_too_long_is_named_with_its_time_and_the_likely_cause),
		cmocka_unit_test(the_log_of_a_bootstrap_names_every_call_and_no_secret),
	};

	return cmocka_run_group_tests(tests, setup, cleanup);
}
