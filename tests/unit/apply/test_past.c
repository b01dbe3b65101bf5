/* Clusters that differ from their kubeadm file, or from kubeadm's defaults. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "../steps/apply.h"
#include "round/round.h"
#include "apply/apply.h"
#include "remove/remove.h"
#include "renew/renew.h"
#include "restart/restart.h"

#define CLUSTER "apiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\n"
#define SETTINGS "apiVersion: kubeadm.k8s.io/v1beta4\\nkind: ClusterConfiguration\\nkubernetesVersion: "

static struct sim s;
static struct told told;
static struct err why;

static int run(run_recipe *recipe)
{
	err_clear(&why);
	return run_recipe_on(&s, recipe, &told, &why);
}

static void assert_runs(run_recipe *recipe)
{
	if (run(recipe) < 0)
		fail_msg("%s", why.msg);
}

static void only(struct run *r, const char *name)
{
	for (size_t i = 0; i < r->n; i++)
		r->nodes[i].target = !strcmp(r->nodes[i].name, name);
}

static int restart_all(struct run *r, struct err *err)
{
	const struct round round = { .work = restart_programs };

	if (cluster_open(r, err) < 0 || round_check_restart(r, false, err) < 0)
		return -1;
	return round_each(r, &round, err);
}

static int remove_m3(struct run *r, struct err *err)
{
	only(r, "m3");
	return cluster_open(r, err) < 0 ? -1 : remove_targets(r, err);
}

static int agree(struct run *r, struct err *err)
{
	(void)r, (void)err;
	return 0;
}

static int replace_m2_by_m3(struct run *r, struct err *err)
{
	only(r, "m2");
	return replace_node(&(struct replace_pair){ &r->nodes[1], &r->nodes[2], agree, agree, "apply" }, err);
}

static int renew_all(struct run *r, struct err *err)
{
	r->opt.renew_all = true;
	return renew_cluster(r, err);
}

static size_t count_scripts_with(const char *text)
{
	size_t count = 0;

	for (int i = 0; i < SIM_NODES; i++) {
		const struct strs *scripts = remote_fake_scripts(s.nodes[i].fake);

		for (size_t k = 0; k < scripts->n; k++)
			count += strstr(scripts->v[k], text) != NULL;
	}
	return count;
}

static int start(void **state)
{
	(void)state;
	sim_start(&s);
	return 0;
}

static int start_cluster(void **state)
{
	start(state);
	assert_applies(&s, true);
	return 0;
}

static int stop(void **state)
{
	(void)state;
	err_clear(&why);
	sim_stop(&s);
	return 0;
}

static void a_file_that_says_external_does_not_turn_off_the_guards(void **state)
{
	(void)state;
	s.kubeadm_file = CLUSTER "etcd: {external: {endpoints: ['https://127.0.1.11:2379']}}\n";
	s.nodes[1].off = true;
	assert_int_equal(run(remove_m3), -1);
	assert_int_equal(why.kind, ERR_QUORUM);
	assert_non_null(strstr(told.warned, "etcd.external is set, but etcd runs on the control-plane nodes"));
	s.nodes[1].off = false;
	assert_runs(remove_m3);
	assert_int_equal(s.taken_out, 1);
}

static void a_dry_run_has_the_guards_of_the_real_one(void **state)
{
	(void)state;
	s.dry_run = true;
	assert_runs(restart_all);
	assert_true(told.would_change);
	s.nodes[2].member = SIM_NONE;
	assert_int_equal(run(restart_all), -1);
	assert_int_equal(why.kind, ERR_QUORUM);
}

static void a_new_host_name_stops_a_restart(void **state)
{
	(void)state;
	s.nodes[1].facts = "kubelet_name=m2.example.com\n";
	assert_int_equal(run(restart_all), -1);
	assert_string_equal(told.problem, "host-name-changed");
	assert_string_equal(s.restarted, "");
	s.nodes[1].facts = "kubelet_name=M2\n";
	assert_runs(restart_all);
}

static void a_node_that_a_restore_has_left_is_not_restarted(void **state)
{
	(void)state;
	s.nodes[1].facts = "begun=join after restore\n";
	assert_int_equal(run(restart_all), -1);
	assert_string_equal(told.problem, "left-behind");
	assert_string_equal(s.restarted, "");
}

static bool redirect(struct sim_node *n, const char *script)
{
	if (strstr(script, "for_good='yes'"))
		n->facts = NULL;
	return false;
}

static void a_kubelet_that_names_a_leaving_node_gets_the_endpoint(void **state)
{
	(void)state;
	s.ran = redirect;
	s.nodes[0].facts = "kubelet_server=https://127.0.1.11:6443\n";
	s.nodes[1].facts = "kubelet_server=https://m3:6443\n";
	assert_runs(remove_m3);
	assert_non_null(s.nodes[0].facts);
	assert_null(s.nodes[1].facts);
}

static void a_join_names_the_edits_that_it_would_lack(void **state)
{
	(void)state;
	assert_runs(remove_m3);
	s.settings = SETTINGS SIM_RELEASE "\\n";
	s.encrypts = s.kept = true;
	assert_int_equal(run(apply_cluster), -1);
	assert_string_equal(told.problem, "join-lacks-edits");
	assert_false(s.nodes[2].kubelet_conf);
	s.settings = SETTINGS SIM_RELEASE "\\napiServer: {extraArgs: [{name: encryption-provider-config, value: /etc/kubernetes/enc.yaml}]}\\n";
	s.lacks_binding = true;
	assert_runs(apply_cluster);
	assert_cluster(&s);
	assert_false(s.lacks_binding);
}

static void so_does_the_join_after_a_restore(void **state)
{
	(void)state;
	s.settings = SETTINGS SIM_RELEASE "\\n";
	s.encrypts = s.kept = true;
	s.nodes[2].facts = "begun=join after restore\n";
	assert_int_equal(run(apply_cluster), -1);
	assert_string_equal(told.problem, "join-lacks-edits");
	assert_true(s.nodes[2].kubelet_conf);
}

static bool take_version(struct sim *sim, const char *request, struct buf *body)
{
	(void)body;
	if (!strncmp(request, "PATCH", 5) && strstr(request, "kubernetesVersion: " SIM_RELEASE))
		sim->settings = SETTINGS SIM_RELEASE "\\n";
	return false;
}

static void a_node_joins_at_the_release_that_runs(void **state)
{
	(void)state;
	assert_runs(remove_m3);
	s.settings = SETTINGS "v" SIM_MINOR ".0" "\\n";
	s.kept = true;
	s.asked = take_version;
	assert_runs(apply_cluster);
	assert_string_equal(s.settings, SETTINGS SIM_RELEASE "\\n");
}

static void replace_is_one_run_that_can_be_rehearsed(void **state)
{
	(void)state;
	assert_runs(remove_m3);
	s.dry_run = true;
	assert_runs(replace_m2_by_m3);
	assert_true(told.would_change);
	s.dry_run = false;
	assert_runs(replace_m2_by_m3);
	assert_int_equal(s.nodes[1].member, SIM_NONE);
	assert_int_equal(s.nodes[2].member, SIM_STARTED);
}

static void replace_joins_nothing_unless_the_old_node_can_leave(void **state)
{
	(void)state;
	assert_runs(remove_m3);
	s.nodes[1].gone = true;
	assert_int_equal(run(replace_m2_by_m3), -1);
	assert_int_equal(why.kind, ERR_CONNECT);
	assert_int_equal(s.nodes[2].member, SIM_NONE);
}

static bool fail_as_learner(struct sim_node *n, const char *script)
{
	if (n->number != 2 || !strstr(script, "verb='join'"))
		return false;
	n->member = SIM_LEARNER;
	return true;
}

static void the_learner_of_a_failed_join_is_removed_at_once(void **state)
{
	(void)state;
	s.ran = fail_as_learner;
	remote_fake_answer(s.nodes[1].fake, "verb='join'", 1, "", "");
	assert_int_equal(run(apply_cluster), -1);
	assert_int_equal(s.nodes[1].member, SIM_NONE);
	assert_int_equal(s.taken_out, 1);
}

#define REFUSED "{\"method\":\"/etcdserverpb.Cluster/MemberList\",\"error\":\"etcdserver: rpc not supported for learner\"}\n"

static void a_learner_that_refuses_kubeadm_gets_its_vote(void **state)
{
	(void)state;
	s.m2_waits_as_learner = s.m3_is_worker = true;
	remote_fake_answer(s.nodes[1].fake, "verb='join'", 1, REFUSED REFUSED REFUSED REFUSED REFUSED REFUSED, "");
	assert_int_equal(run(apply_cluster), -1);
	assert_int_equal(s.nodes[1].member, SIM_STARTED);
	assert_int_equal(s.taken_out, 0);
}

static void a_worker_that_does_not_register_is_named(void **state)
{
	(void)state;
	s.m3_is_worker = true;
	s.late_m3 = 1000;
	assert_int_equal(run(apply_cluster), -1);
	assert_non_null(strstr(why.msg, "m3: the kubelet has not registered the node within 180 s (timeouts.ready)"));
}

static void assert_ca_refused(const struct cert *first, const struct cert *second, const char *code)
{
	auto_free char *chain = buf_text("%s%s", first->cert_pem, second->cert_pem);

	sim_file(&s.nodes[0], "ca.crt", chain, 0644);
	sim_file(&s.nodes[0], "ca.key", s.ca.key_pem, 0600);
	assert_int_equal(run(apply_cluster), -1);
	assert_string_equal(told.problem, code);
	assert_int_equal(s.nodes[0].kubeadms, 0);
}

static void a_chain_of_cas_is_refused_before_kubeadm_runs(void **state)
{
	(void)state;
	assert_ca_refused(&s.front, &s.ca, "ca-key-does-not-fit");
	assert_ca_refused(&s.ca, &s.front, "ca-is-a-chain");
}

/* Only facts.sh may look at the usual places, until it has seen the manifests. */
static void assert_usual_paths_untouched(void)
{
	for (int i = 0; i < SIM_NODES; i++) {
		const struct strs *scripts = remote_fake_scripts(s.nodes[i].fake), *puts = remote_fake_puts(s.nodes[i].fake);

		for (size_t k = 0; k < puts->n; k++)
			assert_null(strstr(puts->v[k], "/etc/kubernetes/pki"));
		for (size_t k = 0; k < scripts->n; k++)
			if (!strstr(scripts->v[k], "put end 1") &&
			    (strstr(scripts->v[k], "='/etc/kubernetes/pki") || strstr(scripts->v[k], "='/var/lib/etcd")))
				fail_msg("%.600s", scripts->v[k]);
		assert_null(strstr(remote_fake_text(s.nodes[0].fake, "/etc/keepalived/check_apiserver.sh", NULL), "/etc/kubernetes/pki"));
	}
}

/* The API server's port is never the usual one here. etcd answers only at its own. */
static void a_cluster_lives_at_other_paths_and_ports_without_a_file(void **state)
{
	const struct sim_layout usual = sim_layout;
	auto_free char *file = buf_text(CLUSTER "certificatesDir: /srv/pki\netcd: {local: {dataDir: /data/etcd}}\n---\n"
					"apiVersion: kubeadm.k8s.io/v1beta4\nkind: InitConfiguration\nlocalAPIEndpoint: {bindPort: %d}\n",
					s.api.port);

	(void)state;
	sim_layout = (struct sim_layout){ "/srv/pki", "/data/etcd", 12379, 12380 };
	s.kubeadm_file = file;
	assert_applies(&s, true);
	s.kubeadm_file = "";
	s.configured = "certificatesDir: /srv/pki";
	assert_runs(restart_all);
	assert_runs(renew_all);
	assert_runs(remove_m3);
	assert_applies(&s, true);
	assert_applies(&s, false);
	assert_int_equal(s.taken_out, 1);
	assert_int_equal(strlen(s.renewed), 6);
	assert_true(count_scripts_with("pki='/srv/pki'") > 0);
	assert_usual_paths_untouched();
	sim_layout = usual;
}

#define BARE(name) cmocka_unit_test_setup_teardown(name, start, stop)
#define RUNNING(name) cmocka_unit_test_setup_teardown(name, start_cluster, stop)

int main(void)
{
	const struct CMUnitTest tests[] = {
		RUNNING(a_file_that_says_external_does_not_turn_off_the_guards),
		RUNNING(a_dry_run_has_the_guards_of_the_real_one),
		RUNNING(a_new_host_name_stops_a_restart),
		RUNNING(a_node_that_a_restore_has_left_is_not_restarted),
		RUNNING(a_kubelet_that_names_a_leaving_node_gets_the_endpoint),
		RUNNING(a_join_names_the_edits_that_it_would_lack),
		RUNNING(so_does_the_join_after_a_restore),
		RUNNING(a_node_joins_at_the_release_that_runs),
		RUNNING(replace_is_one_run_that_can_be_rehearsed),
		RUNNING(replace_joins_nothing_unless_the_old_node_can_leave),
		BARE(the_learner_of_a_failed_join_is_removed_at_once),
		BARE(a_learner_that_refuses_kubeadm_gets_its_vote),
		BARE(a_worker_that_does_not_register_is_named),
		BARE(a_chain_of_cas_is_refused_before_kubeadm_runs),
		BARE(a_cluster_lives_at_other_paths_and_ports_without_a_file),
	};

	return cmocka_run_group_tests(tests, setup, cleanup);
}
