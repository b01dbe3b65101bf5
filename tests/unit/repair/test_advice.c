/* The causes that status finds, and the commands that it advises. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "../steps/apply.h"
#include "faults.h"
#include "status/view.h"
#include "yaml/json.h"

static json_t *findings;
static enum err_kind verdict;

static int look(struct run *r, struct err *err)
{
	auto_status struct status st = { 0 };

	(void)err;
	status_init(&st, r);
	status_look(&st);
	json_decref(findings);
	findings = status_findings(r);
	verdict = status_verdict(&st);
	return 0;
}

static int look_at_one(struct run *r, struct err *err)
{
	struct inventory *inv = (struct inventory *)r->inv;
	int rc;

	r->n = inv->nnodes = inv->ncontrol_plane = 1;
	rc = look(r, err);
	r->n = inv->nnodes = inv->ncontrol_plane = SIM_NODES;
	return rc;
}

static void expect(bool is_true, const char *what)
{
	if (is_true)
		return;
	json_dumpf(findings, stderr, JSON_INDENT(1));
	fail_msg("wanted %s", what);
}

static void assert_status(run_recipe *recipe, enum err_kind want)
{
	auto_err struct err err = ERR_INIT;
	struct told told;

	assert_int_equal(run_recipe_on(&sim, recipe, &told, &err), 0);
	expect(verdict == want, "another exit status");
}

static bool is(const json_t *f, const char *node, const char *code)
{
	return !strcmp(json_find_text(f, "node"), node) && !strcmp(json_find_text(f, "code"), code);
}

/* node is "" for the cluster. */
static const json_t *find(const char *node, const char *code)
{
	const json_t *f;

	JSON_EACH(f, findings)
		if (is(f, node, code))
			return f;
	expect(false, code);
	return NULL;
}

/* want has commas between the arguments, or is "" for no command. */
static void assert_command(const json_t *f, const char *want)
{
	const json_t *command = json_object_get(f, "command"), *word;
	auto_buf struct buf words = BUF_INIT;

	JSON_EACH(word, command)
		buf_printf(&words, "%s%s", words.len ? "," : "", json_string_value(word));
	assert_string_equal(buf_str(&words), want);
	assert_int_equal(json_is_null(command), !*want);
}

/* Each symptom must follow its cause, and carry its command. */
static void assert_causes(int want)
{
	const json_t *f, *root = NULL;

	JSON_EACH(f, findings) {
		if (json_is_null(json_object_get(f, "cause"))) {
			root = f;
			want -= json_is_false(json_object_get(f, "risk"));
			continue;
		}
		assert_true(is(root, json_find_text(f, "cause.node"), json_find_text(f, "cause.code")));
		assert_true(json_equal(json_object_get(f, "command"), json_object_get(root, "command")));
	}
	expect(!want, "another number of causes");
}

static void each_cause_stands_before_its_symptoms(void **state)
{
	(void)state;
	m2->facts = "status_runtime=containerd \n";
	m2->kubelet_stopped = m2->unready = true;
	end_etcd(m3, PANIC);
	assert_status(look, ERR_UNHEALTHY);
	assert_causes(2);
	assert_true(is(json_find(find("m2", "kubelet-stopped"), "cause"), "m2", "runtime-down"));
	assert_true(is(json_find(find("m3", "etcd-down"), "cause"), "m3", "etcd-member-damaged"));
	assert_command(find("m2", "runtime-down"), "hactl,repair,m2");
	assert_command(find("m3", "etcd-member-damaged"), "hactl,repair,m3");
	assert_non_null(strstr(json_find_text(find("m3", "etcd-member-damaged"), "text"), PANIC));
}

static void members_that_outvote_the_running_one_keep_their_data(void **state)
{
	(void)state;
	end_etcd(m1, DIFFERS PEER(2));
	end_etcd(m3, DIFFERS PEER(2));
	assert_status(look, ERR_UNHEALTHY);
	assert_non_null(strstr(json_find_text(find("m3", "etcd-data-differs"), "text"), "that of m2"));
	assert_non_null(strstr(json_find_text(find("m3", "etcd-data-differs"), "fix"), "hactl exec m2 -- "));
	assert_command(find("m3", "etcd-data-differs"), "");
}

static void a_member_starts_again_once_the_peer_that_differs_has_stopped(void **state)
{
	(void)state;
	end_etcd(m2, PANIC);
	end_etcd(m3, DIFFERS PEER(2));
	assert_status(look, ERR_UNHEALTHY);
	find("m3", "etcd-crashes");
	assert_command(find("m2", "etcd-member-damaged"), "");
}

static void without_an_api_all_nodes_are_repaired_together(void **state)
{
	(void)state;
	for (struct sim_node *n = m1; n <= m3; n++) {
		n->facts = "status_lost=/etc/kubernetes/pki/etcd/peer.key\n";
		end_etcd(n, "fatal: open peer.key: no such file or directory");
	}
	assert_status(look, ERR_UNHEALTHY);
	assert_command(find("m1", "file-damaged"), "hactl,repair");
}

static void a_risk_keeps_the_exit_status(void **state)
{
	(void)state;
	m2->facts = BRIDGE_OFF "status_lost=/etc/kubernetes/pki/apiserver.key\n";
	assert_status(look, ERR_NONE);
	assert_causes(0);
	assert_command(find("m2", "bridge-unfiltered"), "hactl,repair,m2");
	assert_command(find("m2", "file-damaged"), "hactl,repair,m2");
}

static void a_risk_that_explains_a_problem_is_one(void **state)
{
	(void)state;
	m2->facts = "status_lost=/etc/kubernetes/pki/etcd/peer.key\n";
	end_etcd(m2, "fatal: open peer.key: no such file or directory");
	assert_status(look, ERR_UNHEALTHY);
	assert_causes(1);
	assert_true(json_is_false(json_find(find("m2", "file-damaged"), "risk")));
}

static void no_certificate_is_promised_without_the_key_of_the_ca(void **state)
{
	(void)state;
	m1->external_ca = m2->external_ca = m3->external_ca = true;
	m2->facts = "status_lost=/etc/kubernetes/pki/apiserver.key\n";
	assert_status(look, ERR_NONE);
	assert_command(find("m2", "file-damaged"), "");
}

static void a_full_disk_is_not_damaged_data(void **state)
{
	(void)state;
	end_etcd(m3, "panic: cannot create WAL: no space left on device");
	assert_status(look, ERR_UNHEALTHY);
	assert_causes(1);
	assert_true(json_is_null(json_object_get(find("m3", "etcd-crashes"), "cause")));
}

static void an_earlier_end_does_not_explain_a_hang(void **state)
{
	(void)state;
	m2->facts = "status_restarted=kube-system_kube-apiserver-m2 an ordinary last line\n";
	trouble = (struct trouble){ .is_on = true, .kind = TROUBLE_STALL, .until_ms = clock_ms() + 3600000 };
	sim.uses_tls = false;
	assert_status(look, ERR_UNHEALTHY);
	trouble.is_on = false;
	find("m2", "api-server-down");
	expect(!strstr(json_find_text(json_array_get(findings, 0), "code"), "crashes"), "no crash");
	sim.api.off = "127.0.1.12";
	assert_status(look, ERR_UNHEALTHY);
	sim.api.off = NULL;
	find("m2", "api-server-crashes");
}

static void two_damaged_members_of_three_need_a_restore(void **state)
{
	static const char restore[] = "hactl,etcd,restore,--from-member,m2,--skip-newest-check";

	(void)state;
	end_etcd(m1, PANIC);
	end_etcd(m3, PANIC);
	assert_status(look, ERR_UNHEALTHY);
	assert_causes(2);
	assert_command(find("m1", "etcd-member-damaged"), restore);
	assert_command(find("m3", "etcd-member-damaged"), restore);
}

static void no_restore_is_advised_while_a_node_can_bring_the_quorum_back(void **state)
{
	(void)state;
	m2->gone = m2->off = true;
	end_etcd(m3, PANIC);
	assert_status(look, ERR_UNHEALTHY);
	assert_command(find("m3", "etcd-member-damaged"), "");
}

static void the_only_member_needs_a_snapshot(void **state)
{
	(void)state;
	m2->member = m3->member = SIM_NONE;
	end_etcd(m1, PANIC);
	assert_status(look_at_one, ERR_UNHEALTHY);
	assert_causes(1);
	assert_command(find("m1", "etcd-member-damaged"), "hactl,etcd,restore,FILE");
}

static void a_learner_is_not_down(void **state)
{
	const json_t *f;

	(void)state;
	m3->member = SIM_LEARNER;
	sim.api.off = "127.0.1.13";
	assert_status(look, ERR_UNHEALTHY);
	sim.api.off = NULL;
	find("", "etcd-learner");
	JSON_EACH(f, findings)
		expect(!is(f, "m3", "etcd-down"), "no etcd-down");
	assert_string_equal(json_find_text(find("m3", "api-server-down"), "cause.code"), "etcd-learner");
}

static void tell_copied(const struct sim_node *n, struct buf *out)
{
	static char options[200];
	auto_free char *name = buf_text("IP:127.0.1.1%d", n == m3 ? 1 : n->number);
	struct cert peer = cert_make(&(struct cert_spec){ .cn = "peer", .san = name, .by = &sim.etcd_ca, .to_s = 365 * 86400 });

	tell_health(n, out);
	snprintf(options, sizeof(options), "%s, --peer-cert-file=%s/etcd/peer.crt", sim.etcd_options, sim_layout.pki);
	sim.etcd_options = options;
	sim_tell_cert("etcd/peer.crt", &peer, out);
	cert_release(&peer);
}

static void a_certificate_of_another_node_explains_its_member(void **)
{
	sim.tells = tell_copied;
	assert_status(look, ERR_NONE);
	end_etcd(m3, "");
	assert_status(look, ERR_UNHEALTHY);
	sim.tells = tell_health;
	assert_causes(1);
	assert_command(find("m3", "certificate-misnamed"), "hactl,repair,m3");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(each_cause_stands_before_its_symptoms, heal),
		cmocka_unit_test_setup(members_that_outvote_the_running_one_keep_their_data, heal),
		cmocka_unit_test_setup(a_member_starts_again_once_the_peer_that_differs_has_stopped, heal),
		cmocka_unit_test_setup(without_an_api_all_nodes_are_repaired_together, heal),
		cmocka_unit_test_setup(a_risk_keeps_the_exit_status, heal),
		cmocka_unit_test_setup(a_risk_that_explains_a_problem_is_one, heal),
		cmocka_unit_test_setup(no_certificate_is_promised_without_the_key_of_the_ca, heal),
		cmocka_unit_test_setup(a_full_disk_is_not_damaged_data, heal),
		cmocka_unit_test_setup(an_earlier_end_does_not_explain_a_hang, heal),
		cmocka_unit_test_setup(two_damaged_members_of_three_need_a_restore, heal),
		cmocka_unit_test_setup(no_restore_is_advised_while_a_node_can_bring_the_quorum_back, heal),
		cmocka_unit_test_setup(the_only_member_needs_a_snapshot, heal),
		cmocka_unit_test_setup(a_learner_is_not_down, heal),
		cmocka_unit_test_setup(a_certificate_of_another_node_explains_its_member, heal),
	};

	return cmocka_run_group_tests(tests, start_cluster, stop_cluster);
}
