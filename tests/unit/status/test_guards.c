/* What would stop a join, a restart or an upgrade: before the work, and as a risk in status. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "../steps/apply.h"
#include "round/round.h"
#include "status/look.h"
#include "apply/apply.h"
#include "remove/remove.h"

static struct sim s;
static struct told told;
static struct buf risks;
static struct maps {
	const char *server, *missing, *settings; /* NULL: as it should be */
	const struct cert *ca;
} maps;

static bool answer(struct sim *sim, const char *request, struct buf *body)
{
	const struct cert *ca = maps.ca ?: &sim->ca;
	auto_free char *endpoint = buf_text(SIM_VIP ":%d", sim->api.port), *usual = buf_text("controlPlaneEndpoint: %s", endpoint);

	if (maps.missing && strstr(request, maps.missing)) {
		buf_puts(body, "{\"kind\":\"Status\",\"reason\":\"NotFound\"}");
	} else if (strstr(request, "/cluster-info ")) {
		buf_printf(body, "{\"kind\":\"ConfigMap\",\"data\":{\"kubeconfig\":\"clusters:\\n- cluster:\\n    server: https://%s\\n"
				 "    certificate-authority-data: ", maps.server ?: endpoint);
		pki_base64_encode(ca->cert_pem, strlen(ca->cert_pem), body);
		buf_puts(body, "\"}}");
	} else if (strstr(request, "/kubeadm-config ")) {
		buf_printf(body, "{\"kind\":\"ConfigMap\",\"data\":{\"ClusterConfiguration\":\"apiVersion: kubeadm.k8s.io/v1beta4\\n"
				 "kind: ClusterConfiguration\\nkubernetesVersion: " SIM_PREVIOUS "\\n%s\\n\"}}", maps.settings ?: usual);
	}
	return body->len;
}

static int run(run_recipe *recipe)
{
	auto_err struct err why = ERR_INIT;

	return run_recipe_on(&s, recipe, &told, &why);
}

static int remove_m3(struct run *r, struct err *err)
{
	r->nodes[0].target = r->nodes[1].target = false;
	return cluster_open(r, err) < 0 ? -1 : remove_targets(r, err);
}

static int warnings;

static void count_warning(void *ctx, const struct run_event *e)
{
	(void)ctx;
	warnings += e->type == RUN_WARNING && strstr(e->text, "cluster-info");
}

static int prepare(struct run *r, struct err *err)
{
	r->observer.event = count_warning;
	return apply_prepare(r, err);
}

static int look(struct run *r, struct err *err)
{
	auto_status struct status st = { 0 };

	if (cluster_open(r, err) < 0)
		return -1;
	status_init(&st, r);
	for (struct status_node *n = st.nodes; n < st.nodes + st.n; n++) {
		n->ssh.answer = STATUS_OK;
		n->kubelet_server = strs_copy("");
		n->deadline_ms = INT64_MAX;
	}
	status_ask_guards(&st, r->now->api);
	status_judge_guards(&st);
	buf_release(&risks);
	for (size_t i = 0; i < r->now->nproblems; i++) {
		auto_free char *line = problem_line(&r->now->problems[i]);

		buf_printf(&risks, "%s\n", line);
	}
	return problem_count(r) ? err_set(err, ERR_UNHEALTHY, "not only risks") : 0;
}

static void assert_risk(const char *text)
{
	if (!strstr(buf_str(&risks), text))
		fail_msg("no '%s' in:\n%s", text, buf_str(&risks));
}

static int start(void **state)
{
	(void)state;
	sim_start_with(&s, SIM_PREVIOUS);
	assert_applies(&s, true);
	maps = (struct maps){ .ca = NULL };
	s.asked = answer;
	return 0;
}

static int stop(void **state)
{
	(void)state;
	buf_release(&risks);
	sim_stop(&s);
	return 0;
}

static void a_join_checks_what_kubeadm_will_read(void **state)
{
	const struct {
		struct maps maps;
		const char *problem, *risk;
	} rows[] = {
		{ { .server = "127.0.1.99:6443" }, "join-address-dead", "cluster-info in kube-public sends new nodes to https://127.0.1.99:6443" },
		{ { .ca = &s.front }, "cluster-info-ca-differs", "a different CA" },
		{ { .server = "x: [" }, "config-map-missing", "cluster-info in kube-public, which is missing or damaged" },
		{ { .missing = "/cluster-info" }, "config-map-missing", "phase bootstrap-token" },
		{ { .missing = "/kubeadm-config" }, "config-map-missing", "upload-config kubeadm" },
		{ { .missing = "/kubelet-config" }, "config-map-missing", "upload-config kubelet" },
		{ { .settings = "" }, "control-plane-endpoint-missing", "no controlPlaneEndpoint" },
		{ { .settings = "controlPlaneEndpoint: 127.0.1.99" }, "join-address-dead", "kubeadm-config in kube-system sends" },
		{ { .missing = "kubeadm:kubelet-bootstrap" }, "", "role binding kubeadm:kubelet-bootstrap" },
	};

	(void)state;
	assert_int_equal(run(remove_m3), 0);
	for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
		maps = rows[i].maps;
		assert_int_equal(run(apply_prepare), *rows[i].problem ? -1 : 0);
		assert_string_equal(told.problem, rows[i].problem);
		assert_int_equal(run(look), 0);
		assert_risk(rows[i].risk);
	}
	maps = (struct maps){ .server = "127.0.1.11:10250" };
	s.kubelet_port = true; /* another address that answers */
	assert_int_equal(run(prepare), 0);
	assert_int_equal(warnings, 1);
}

static void guards_of_restarts_and_upgrades_are_risks(void **state)
{
	(void)state;
	assert_int_equal(run(look), 0);
	assert_string_equal(buf_str(&risks), "");
	remote_fake_answer(s.nodes[1].fake, "allows_swap", 0, "swap\ndisabled\n", NULL);
	remote_fake_answer(s.nodes[2].fake, "show kubelet", 0, "room 90 80 /etc/kubernetes\n", NULL);
	s.admission = "failed calling webhook a";
	assert_int_equal(run(look), 0);
	assert_risk("m2: before a restart or reboot: the kubelet does not start while swap is on");
	assert_risk("m2: before a restart or reboot: the kubelet does not start at boot");
	assert_risk("m3: before an upgrade to " SIM_MINOR ": the disk of /etc/kubernetes has 80 MB left");
	assert_risk("before an upgrade: the API cannot create pods");
	remote_fake_answer(s.nodes[2].fake, "show kubelet", 0, "room 0 0 /etc/kubernetes\n", NULL);
	assert_int_equal(run(look), 0);
	assert_risk("has 0 MB left, and the upgrade needs 1 MB there");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(a_join_checks_what_kubeadm_will_read, start, stop),
		cmocka_unit_test_setup_teardown(guards_of_restarts_and_upgrades_are_risks, start, stop),
	};

	return cmocka_run_group_tests(tests, setup, cleanup);
}
