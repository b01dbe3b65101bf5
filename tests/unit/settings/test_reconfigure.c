/* hactl apply --reconfigure and diff, with simulated nodes that have one option and one setting of the kubelet. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "../steps/apply.h"
#include "../steps/heard.h"
#include "../sweep.h"
#include "round/round.h"
#include "adopt/adopt.h"
#include "preflight/proxy.h"
#include "proof/proof.h"
#include "settings/settings.h"

#include "yaml/json.h"
#include "apply/apply.h"

#define CLUSTER "apiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\n"
#define KUBELET "apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n"
#define STAGED "/var/lib/hactl/settings/new/"

struct values {
	int v, pods; /* --v of the API server, and maxPods */
};

static struct world {
	struct sim sim;
	struct values wanted, runs[SIM_NODES], before[SIM_NODES];
	json_t *cluster, *kubelet; /* the ConfigMaps */
	char *file;
	const char *option; /* one more of the API server, after a comma */
	const char *etcd; /* fields of etcd.local in the kubeadm file */
	const char *more; /* lines of each node's answer */
	const char *edit; /* a line of each kubelet's file */
	int unready;     /* the number of the node that is not Ready with its new settings, or 0 */
	int breaks;      /* the number of the node that does not come back, or 0 */
	const char *harms, *harmed; /* a request, and its answer once a node has the new settings; or NULL */
	bool ignores_file;          /* the kubelets read another one */
	bool is_down;               /* no API server starts with --v=1 */
	bool has_no_kubelet;        /* in the kubeadm file */
	int proxy_lists;            /* of kube-proxy's pods, which precede their restart */
	char events[64]; /* the nodes that changed, and 'c' for the ConfigMap */
} w;

static int number_after(const char *text, const char *word)
{
	assert_non_null(strstr(text, word));
	text = strstr(text, word) + strlen(word);
	return (int)strtol(text + strspn(text, "\"'"), NULL, 10);
}

static int verbosity_in(const char *config)
{
	return number_after(strstr(config, "name: v,") ?: strstr(config, "name: v\n") ?: "", "value: ");
}

static struct values stored(void)
{
	return (struct values){ verbosity_in(json_find_text(w.cluster, "data.ClusterConfiguration")),
				number_after(json_find_text(w.kubelet, "data.kubelet"), "maxPods: ") };
}

static void note_event(char c)
{
	size_t len = strlen(w.events);

	if (len + 1 < sizeof(w.events))
		memcpy(w.events + len, (char[]){ c, '\0' }, 2);
}

static bool has_changed(void)
{
	return w.runs[0].v == 2 || w.runs[1].v == 2 || w.runs[2].v == 2;
}

/* What a healthy cluster answers to the proof. */
static bool answer_proof(const char *request, struct buf *body)
{
	static const char *const answers[][2] = {
		{ "/namespaces/kube-system ", "{'metadata':{'uid':'ours'}}" },
		{ "/configmaps/kube-proxy ", "{'data':{'kubeconfig.conf':'server: https://127.0.0.1:6443'}}" },
		{ "/tokenreviews ", "{'status':{'authenticated':true}}" },
		{ "GET /apis ", "{'groups':[{'versions':[{'groupVersion':'apps/v1'}]}]}" },
		{ "/apiservices?", "{'items':[{'spec':{'group':'metrics.k8s.io','version':'v1beta1','service':{'name':'m'}},'status':{'conditions':[{'status':'True'}]}}]}" },
		{ "/pods?dryRun", "{'spec':{'volumes':[]}}" },
		{ "/pods?resourceVersion", "{'items':[{'spec':{'containers':[{'resources':{'requests':{'memory':'1Gi'}}}]},'status':{'phase':'Running'}}]}" },
	};
	const char *configz = strstr(request, "/proxy/configz ");

	if (w.harms && w.harmed && has_changed() && strstr(request, w.harms))
		return put_json(body, w.harmed);
	if (configz)
		buf_printf(body, "{\"kubeletconfig\":{\"maxPods\":%d}}", w.ignores_file ? 110 : w.runs[configz[-1] - '1'].pods);
	for (size_t i = 0; i < sizeof(answers) / sizeof(*answers); i++)
		if (strstr(request, answers[i][0]))
			return put_json(body, answers[i][1]);
	return configz;
}

static bool answer_map(struct sim *s, const char *request, struct buf *body)
{
	json_t *map = strstr(request, "/configmaps/kubeadm-config ") ? w.cluster :
		      strstr(request, "/configmaps/kubelet-config ") ? w.kubelet : NULL;

	(void)s;
	w.proxy_lists += strstr(request, "/pods?labelSelector=k8s-app%3Dkube-proxy ") != NULL;
	if (!map)
		return answer_proof(request, body);
	if (!strncmp(request, "PATCH", 5)) {
		auto_json json_t *patch = json_loads(strstr(request, "\r\n\r\n"), 0, NULL);

		assert_int_equal(json_object_update_recursive(map, patch), 0);
		if (map == w.cluster && json_find(patch, "data"))
			note_event('c');
	}
	auto_free char *text = json_dumps(map, 0);

	buf_puts(body, text);
	return true;
}

/* What templates/settings/settings-look.sh prints. */
static void prepare_look(int i, struct values old)
{
	const char *const labels[] = { "runs", "old", "new" };
	const int values[] = { w.runs[i].v, old.v, w.wanted.v };
	auto_buf struct buf out = BUF_INIT;

	buf_printf(&out, "kubelet\tkind: KubeletConfiguration\001maxPods: %d\001%s\n", w.runs[i].pods, w.edit);
	for (int k = 0; k < 3; k++)
		buf_printf(&out, "%s:kube-apiserver\t{kind: Pod, spec: {containers: [{name: kube-apiserver, command: [x, --v=%d]}]}}\n",
			   labels[k], values[k]);
	buf_puts(&out, w.more);
	remote_fake_answer(w.sim.nodes[i].fake, "cache=/run/hactl-manifests", 0, buf_str(&out), "");
}

static struct values at_start; /* in the ConfigMaps */

/* What templates/settings/settings-change.sh does. */
static bool run_change(struct sim_node *n, const char *script)
{
	int i = n->number - 1;

	if (!strstr(script, "change_files() {"))
		return false;
	sim_take_id(n, script, strlen(script));
	note_event((char)('0' + n->number));
	if (strstr(script, "how='undo'")) {
		w.runs[i] = w.before[i];
	} else if (n->number != w.breaks) {
		w.before[i] = w.runs[i];
		if (strstr(script, "written='kube-apiserver'"))
			w.runs[i].v = verbosity_in(sim_text(n, STAGED "kubeadm.yaml", NULL));
		if (strstr(script, "place kubelet.yaml"))
			w.runs[i].pods = number_after(sim_text(n, STAGED "kubelet.yaml", NULL), "maxPods: ");
	}
	n->unready = n->number == w.unready && w.runs[i].pods != 100;
	w.sim.no_leader = w.is_down && !has_changed();
	if (w.harms && !strcmp(w.harms, "kubelet"))
		remote_fake_answer(n->fake, "hactl-proof.XXXXXX", 0, has_changed() ? "HTTP 403: no\n" : "", "");
	prepare_look(i, at_start);
	return true;
}

static void reset(void)
{
	auto_free char *cluster = buf_text(CLUSTER "kubernetesVersion: " SIM_RELEASE "\nclusterName: t\ncontrolPlaneEndpoint: " SIM_VIP ":%d\n"
						   "apiServer: {extraArgs: [ {name: v, value: '1'}, {name: shutdown-delay-duration, value: 3s},\n"
						   "  {name: shutdown-watch-termination-grace-period, value: 5s}]}\n"
						   "etcd: {local: {extraArgs: [{name: initial-cluster-state, value: existing}]}}\n", w.sim.api.port);

	json_decref(w.cluster);
	json_decref(w.kubelet);
	w.cluster = json_pack("{s:{s:s}}", "data", "ClusterConfiguration", cluster);
	w.kubelet = json_pack("{s:{s:s}}", "data", "kubelet", KUBELET "maxPods: 100\n");
	for (int i = 0; i < SIM_NODES; i++)
		w.runs[i] = (struct values){ 1, 100 };
	w.wanted = (struct values){ 2, 200 };
	w.breaks = w.unready = w.sim.leader = 0;
	w.edit = w.option = w.etcd = w.more = w.sim.etcd_options = "";
	sim_layout.etcd_dir = "/var/lib/etcd";
	w.harms = NULL;
	w.ignores_file = w.is_down = w.has_no_kubelet = false;
}

static int start(void **state)
{
	if (setup(state) < 0)
		return -1;
	sim_start(&w.sim);
	w.sim.fields = "failover: {localDNS: false}\n"; /* it has no CoreDNS */
	assert_applies(&w.sim, true);
	w.sim.asked = answer_map;
	w.sim.ran = run_change;
	return 0;
}

static int stop(void **state)
{
	sim_stop(&w.sim);
	json_decref(w.cluster);
	json_decref(w.kubelet);
	free(w.file);
	return cleanup(state);
}

static int run(run_recipe *recipe, struct told *told, struct err *err)
{
	free(w.file);
	w.sim.kubeadm_file = w.file = buf_text(
		"apiVersion: kubeadm.k8s.io/v1beta4\nkind: InitConfiguration\nlocalAPIEndpoint: {bindPort: %d}\n---\n" CLUSTER
		"apiServer: {extraArgs: [{name: v, value: '%d'}%s]}\netcd: {local: {%s}}\n---\n" KUBELET "maxPods: %d\n", w.sim.api.port, w.wanted.v, w.option, w.etcd, w.wanted.pods);
	if (w.has_no_kubelet)
		*strstr(w.file, "---\n" KUBELET) = '\0';
	at_start = stored();
	*w.events = '\0';
	for (int i = 0; i < SIM_NODES; i++) {
		bool breaks = w.breaks == i + 1;

		prepare_look(i, at_start);
		remote_fake_answer(w.sim.nodes[i].fake, "change_files() {", breaks ? 3 : 0,
				   breaks ? "kube-apiserver does not come back: no such mode\n" : "", "");
	}
	return run_recipe_on(&w.sim, recipe, told, err);
}

static void assert_runs(run_recipe *recipe, struct told *told)
{
	auto_err struct err err = ERR_INIT;

	if (run(recipe, told, &err) < 0)
		fail_msg("%s", err.msg);
}

static void assert_everywhere(struct values values)
{
	struct values maps = stored();

	assert_memory_equal(&maps, &values, sizeof(values));
	for (int i = 0; i < SIM_NODES; i++)
		assert_memory_equal(&w.runs[i], &values, sizeof(values));
	assert_string_equal(json_find_text(w.cluster, "metadata.annotations.hactl-pending"), "");
}

static char listed[300];

static int diff(struct run *r, struct err *err)
{
	auto_settings_report struct settings_report report = { .n = 0 };
	auto_buf struct buf text = BUF_INIT;

	if (cluster_open(r, err) < 0 || settings_compare(r, &report, err) < 0)
		return -1;
	for (size_t i = 0; i < report.n; i++)
		buf_printf(&text, "%s %s on %zu; ", report.v[i].kind == PLANE_DRIFT ? "edited" : "lags", report.v[i].path,
			   report.v[i].nodes.n);
	snprintf(listed, sizeof(listed), "%s%zu unstored", buf_str(&text), report.unstored.n);
	return 0;
}

static void assert_diff(const char *expected)
{
	struct told told;

	assert_runs(diff, &told);
	assert_string_equal(listed, expected);
}

static void the_config_map_follows_the_first_node(void **state)
{
	struct told told;

	(void)state;
	reset();
	assert_diff("lags kubelet.maxPods on 3; lags apiServer.extraArgs.v on 3; 0 unstored");
	assert_runs(settings_apply, &told);
	assert_string_equal(w.events, "2c31");
	assert_everywhere(w.wanted);
	assert_diff("0 unstored");
	assert_runs(settings_apply, &told);
	assert_false(told.changed);
}

static void hear_diffs(void *ctx, const struct run_event *e)
{
	(void)ctx;
	if (e->type == RUN_DIFF)
		buf_puts(&heard, e->text);
}

static int apply_with_diffs(struct run *r, struct err *err)
{
	buf_clear(&heard);
	r->observer.event = hear_diffs;
	return settings_apply(r, err);
}

static void a_dry_run_shows_the_diffs(void **state)
{
	struct told told;

	(void)state;
	reset();
	w.sim.dry_run = true;
	assert_runs(apply_with_diffs, &told);
	w.sim.dry_run = false;
	assert_heard("--- m3:/etc/kubernetes/manifests/kube-apiserver.yaml");
	assert_heard("--v=2");
	assert_heard("\n-maxPods: 100\n+maxPods: 200\n");
}

static void a_dry_run_and_plain_apply_change_nothing(void **state)
{
	struct told told;

	(void)state;
	reset();
	w.sim.dry_run = true;
	assert_runs(settings_apply, &told);
	w.sim.dry_run = false;
	assert_true(told.would_change);
	assert_runs(apply_cluster, &told);
	assert_int_equal(told.unapplied, 2);
	assert_non_null(strstr(told.warned, "run 'hactl apply --reconfigure'"));
	assert_everywhere((struct values){ 1, 100 });
}

static void a_node_that_breaks_takes_back_all(void **state)
{
	static const char *const events[] = { "2c31c23", "2", "2c3c2" };

	(void)state;
	for (int node = 1; node <= SIM_NODES; node++) {
		auto_err struct err err = ERR_INIT;
		struct told told;

		reset();
		w.breaks = node;
		assert_int_equal(run(settings_apply, &told, &err), -1);
		assert_string_equal(strchr(err.msg, ' '), " kube-apiserver does not come back: no such mode; hactl has restored the node");
		assert_int_equal(err.kind, ERR_UNHEALTHY);
		assert_int_equal(strlen(w.events), strlen(events[node - 1]));
		assert_everywhere((struct values){ 1, 100 });
	}
}

static int discard_edits(struct run *r, struct err *err)
{
	r->opt.discards_edits = true;
	return settings_apply(r, err);
}

static void an_edit_needs_consent(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;

	(void)state;
	reset();
	w.runs[2].v = 9;
	assert_diff("lags kubelet.maxPods on 3; lags apiServer.extraArgs.v on 2; edited apiServer.extraArgs.v on 1; 0 unstored");
	assert_int_equal(run(settings_apply, &told, &err), -1);
	assert_string_equal(told.problem, "edit-would-be-lost");
	assert_string_equal(w.events, "");
	assert_runs(discard_edits, &told);
	assert_everywhere(w.wanted);
}

static void an_edit_that_pods_depend_on_stays(void **state)
{
	struct told told;

	(void)state;
	reset();
	w.edit = "cgroupDriver: systemd\001";
	assert_runs(discard_edits, &told);
	assert_int_equal(told.unapplied, SIM_NODES);
	assert_non_null(strstr(sim_text(&w.sim.nodes[0], STAGED "kubelet.yaml", NULL), "cgroupDriver: systemd"));
}

static void a_node_that_is_not_ready_is_restored(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;

	(void)state;
	reset();
	w.unready = 2;
	assert_int_equal(run(settings_apply, &told, &err), -1);
	assert_non_null(strstr(err.msg, "m2: the proof 'ready' fails"));
	assert_string_equal(w.events, "22");
	assert_everywhere((struct values){ 1, 100 });
}

static void an_edit_that_the_file_has_is_only_stored(void **state)
{
	struct told told;

	(void)state;
	reset();
	for (int i = 0; i < SIM_NODES; i++)
		w.runs[i] = w.wanted;
	assert_diff("2 unstored");
	assert_runs(settings_apply, &told);
	assert_string_equal(w.events, "c");
	assert_everywhere(w.wanted);
}

/* A question, a request, and the answer that fails it. */
static const char *const harms[][3] = {
	{ "administrator", "/namespaces/kube-system ", SIM_FORBIDDEN },
	{ "same-data", "/namespaces/kube-system ", "{'metadata':{'uid':'other'}}" },
	{ "kubelet-login", "kubelet", NULL },
	{ "pod-token", "/tokenreviews ", "{'status':{'error':'wrong audience'}}" },
	{ "new-token", "/default/token ", SIM_FORBIDDEN },
	{ "roles", "/subjectaccessreviews ", "{}" },
	{ "secrets", "/secrets?limit=1 ", SIM_FORBIDDEN },
	{ "apis", "GET /apis ", "{}" },
	{ "aggregation", "GET /apis/metrics.k8s.io/v1beta1 ", SIM_FORBIDDEN },
	{ "new-pod", "/pods?dryRun", "{}" },
	{ "ready", "GET /api/v1/nodes/m2 ", "{'status':{'conditions':[{'type':'DiskPressure','status':'True'}]}}" },
	{ "logs", "/proxy/runningpods/ ", SIM_FORBIDDEN },
	{ "kubelet-settings", NULL, NULL },
	{ "room", "GET /api/v1/nodes/m2 ", "{'status':{'allocatable':{'memory':'1000Mi'}}}" },
	{ "pods", "/pods?resourceVersion", "{'items':[{'status':{'phase':'Failed','reason':'OutOfcpu'}}]}" },
	{ "nodes", "GET /api/v1/nodes?", "{'kind':'NodeList','items':[{'metadata':{'name':'m2'},'status':{'conditions':[{'type':'Ready','status':'False'}]}}]}" },
	{ "controllers", "/endpointslices?", "{'items':[]}" },
	{ NULL, NULL, NULL },
};

/* The simulated nodes have no setting of the controller manager. */
static int prove_controllers(struct run *r, struct err *err)
{
	assert_int_equal(cluster_open(r, err), 0);
	auto_proof struct proof *p = proof_new(r);

	proof_baseline_controllers(p);
	assert_int_equal(proof_cluster(p, err), 0);
	w.runs[0] = w.wanted;
	return proof_cluster(p, err);
}

static void a_change_that_fails_the_proof_is_taken_back(void **state)
{
	(void)state;
	for (size_t i = 0; harms[i][0]; i++) {
		auto_free char *verdict = buf_text("the proof '%s' fails", harms[i][0]);
		bool of_node = strcmp(harms[i][0], "controllers") != 0;
		auto_err struct err err = ERR_INIT;
		struct told told;

		reset();
		w.harms = harms[i][1];
		w.harmed = harms[i][2];
		w.ignores_file = !w.harms;
		if (run(of_node ? settings_apply : prove_controllers, &told, &err) == 0 || !strstr(err.msg, verdict))
			fail_msg("%s: %s", harms[i][0], err.msg ? err.msg : "it passes");
		assert_int_equal(err.kind, ERR_UNHEALTHY);
		if (!of_node)
			continue;
		assert_non_null(strstr(err.msg, "has restored the node"));
		assert_string_equal(w.events, "22");
		assert_everywhere((struct values){ 1, 100 });
	}
}

/* The proof skips a question that fails at the baseline, so a broken one would hide. */
static void each_question_has_a_harm(void **state)
{
	auto_strs struct strs names = STRS_INIT;
	auto_err struct err err = ERR_INIT;

	(void)state;
	for (size_t i = 0; harms[i][0]; i++)
		strs_add(&names, harms[i][0]);
	strs_add(&names, PROOF_OLD_KEYS); /* see test_rotate.c */
	auto_free char *tested = strs_choices(&names);

	strs_add(&names, "unknown");
	assert_int_equal(proof_check_names(&names, &err), -1);
	const char *all = strstr(err.msg, "each of ");

	assert_non_null(all);
	assert_string_equal(all + strlen("each of "), tested);
}

static int skip_apis(struct run *r, struct err *err)
{
	auto_strs struct strs names = STRS_INIT;

	strs_add(&names, "apis");
	r->opt.skipped_proofs = &names;
	int rc = settings_apply(r, err);

	r->opt.skipped_proofs = NULL;
	return rc;
}

static void one_question_can_be_skipped(void **state)
{
	struct told told;

	(void)state;
	reset();
	w.harms = "GET /apis ";
	w.harmed = "{}";
	assert_runs(skip_apis, &told);
	assert_everywhere(w.wanted);
}

static void nodes_that_are_not_ready_are_repaired(void **state)
{
	struct told told;

	(void)state;
	reset();
	for (int i = 0; i < SIM_NODES; i++)
		w.sim.nodes[i].unready = true;
	assert_runs(settings_apply, &told);
	assert_everywhere(w.wanted);
}

static void the_file_goes_out_without_an_api(void **state)
{
	struct told told;

	(void)state;
	reset();
	w.is_down = w.sim.no_leader = true;
	w.proxy_lists = 0;
	assert_runs(settings_apply, &told);
	assert_everywhere(w.wanted);
	assert_int_equal(w.proxy_lists, 1);
}

static int bad_from, readyz_asked;

static bool stumble(struct sim *s, const char *request, struct buf *body)
{
	if (strstr(request, " /readyz") && ++readyz_asked >= bad_from && readyz_asked < bad_from + 2)
		return buf_puts(body, "[-]etcd failed"), true;
	return answer_map(s, request, body);
}

static void two_bad_answers_do_not_skip_the_quorums_check(void **state)
{
	(void)state;
	for (bad_from = 1; bad_from <= 8; bad_from++) {
		auto_err struct err err = ERR_INIT;
		struct told told;
		int rc;

		reset();
		readyz_asked = 0;
		w.runs[1] = w.wanted;
		w.sim.asked = stumble;
		w.sim.nodes[1].off = true;
		w.sim.api.off = "127.0.1.12";
		rc = run(settings_apply, &told, &err);
		w.sim.asked = answer_map;
		w.sim.nodes[1].off = false;
		w.sim.api.off = NULL;
		assert_int_equal(rc, -1);
		assert_string_equal(w.events, "");
	}
}

static bool succeeds(void)
{
	struct err err = ERR_INIT;
	struct told told;
	int rc;

	w.sim.uses_tls = false;
	rc = run(settings_apply, &told, &err);
	return sweep_ends(rc == 0 && !told.unapplied, err.msg);
}

static bool stops_no_other(void)
{
	w.runs[1] = w.wanted;
	w.sim.nodes[1].off = true;
	w.sim.api.off = "127.0.1.12";
	return !succeeds() && !*w.events;
}

static void a_short_fault_drops_no_protection(void **state)
{
	(void)state;
	reset();
	sweep_healthy("reconfigure", succeeds);
	sweep_degraded("reconfigure, while m2 is down", stops_no_other);
}

/* Stops after the first node, which the ConfigMaps have followed. */
static int stop_early(struct run *r, struct err *err)
{
	auto_free char *check = buf_text("rmdir %s/once 2>/dev/null && exit 1; mkdir %s/once", dir, dir);
	int rc;

	r->opt.check = check;
	rc = settings_apply(r, err);
	r->opt.check = NULL;
	return rc;
}

static void the_earlier_file_takes_back_an_interrupted_change(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;

	(void)state;
	reset();
	assert_int_equal(run(stop_early, &told, &err), -1);
	assert_string_equal(w.events, "2c");
	w.wanted = (struct values){ 1, 100 };
	w.has_no_kubelet = true;
	assert_runs(settings_apply, &told);
	assert_everywhere(w.wanted);
}

static void make_m3_a_worker(void)
{
	struct sim_node *n = &w.sim.nodes[2];
	struct told told;

	reset();
	w.wanted.v = 1;
	w.sim.m3_is_worker = true;
	n->apiserver = n->etcd = n->keepalived = false;
	n->member = SIM_NONE;
	assert_runs(apply_cluster, &told);
}

static void a_broken_worker_is_skipped_and_lags(void **state)
{
	struct told told;

	(void)state;
	make_m3_a_worker();
	w.sim.nodes[2].unready = true;
	w.breaks = 3;
	assert_runs(settings_apply, &told);
	assert_non_null(strstr(told.warned, "skipped, so it keeps its earlier settings"));
	assert_int_equal(told.unapplied, 1);
	assert_diff("lags kubelet.maxPods on 1; 0 unstored");
	w.breaks = 0;
	assert_runs(settings_apply, &told);
	assert_everywhere(w.wanted);
}

static void a_worker_that_is_off_or_unfit_is_skipped(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct sim_node *n = &w.sim.nodes[2];
	struct told told;

	(void)state;
	make_m3_a_worker();
	n->gone = n->unready = true;
	assert_int_equal(run(settings_apply, &told, &err), -1);
	assert_string_equal(err.msg, "cannot connect to 1 of 3 nodes");
	assert_string_equal(w.events, "21");
	n->gone = false;
	n->facts = "kubeadm=\n";
	assert_runs(settings_apply, &told);
	assert_int_equal(told.unapplied, 1);
	n->facts = NULL;
	assert_runs(settings_apply, &told);
	assert_everywhere(w.wanted);
}

static int try_on_m3(struct run *r, struct err *err)
{
	r->nodes[0].target = r->nodes[1].target = false;
	return settings_apply(r, err);
}

static void a_setting_can_be_tried_on_a_worker(void **state)
{
	struct told told;

	(void)state;
	make_m3_a_worker();
	assert_runs(try_on_m3, &told);
	assert_string_equal(w.events, "3");
	assert_int_equal(w.runs[2].pods, 200);
	w.wanted.pods = 100;
	assert_runs(settings_apply, &told);
	assert_everywhere(w.wanted);
}

/* At calls to a node, before and after their effect. */
static void the_same_command_finishes_after_a_kill(void **state)
{
	int calls, stride = kill_stride(47, 11);
	struct told told;

	(void)state;
	reset();
	assert_runs(settings_apply, &told);
	calls = w.sim.calls;
	for (int at = 2 + sample_first(stride); at < 2 * calls + 2; at += stride) {
		auto_err struct err err = ERR_INIT;

		reset();
		w.sim.fail_at = at / 2;
		w.sim.fail_late = at % 2;
		w.sim.fail_everywhere = true;
		(void)run(settings_apply, &told, &err);
		w.sim.fail_at = 0;
		w.sim.killed = false;
		assert_runs(apply_cluster, &told);
		for (int i = 0; i < SIM_NODES; i++)
			assert_true(told.unapplied || w.runs[i].v == w.wanted.v);
		assert_runs(settings_apply, &told);
		assert_int_equal(told.unapplied, 0);
		assert_everywhere(w.wanted);
	}
}

static void a_new_file_without_a_volume_restarts_nothing(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;

	(void)state;
	reset();
	w.option = ", {name: audit-policy-file, value: /etc/policy.yaml}";
	assert_int_equal(run(settings_apply, &told, &err), -1);
	assert_int_equal(err.kind, ERR_CONFIG);
	assert_non_null(strstr(err.msg, "apiServer.extraVolumes"));
	assert_string_equal(w.events, "");
	assert_runs(apply_cluster, &told);
}

static void a_fault_that_the_cluster_has_stops_no_other_change(void **state)
{
	struct told told;

	(void)state;
	reset();
	w.option = ", {name: anonymous-auth, value: 'false'}";
	const char *old = json_find_text(w.cluster, "data.ClusterConfiguration"), *rest = strstr(old, ", {name: shutdown");

	json_object_set_new(json_find(w.cluster, "data"), "ClusterConfiguration", json_sprintf("%.*s%s%s", (int)(rest - old), old, w.option, rest));
	assert_runs(settings_apply, &told);
	assert_everywhere(w.wanted);
}

#define ETCD(label, options, dir) \
	label ":etcd\t{kind: Pod, spec: {containers: [{name: etcd, command: [etcd, --data-dir=" dir options "], " \
	      "volumeMounts: [{name: etcd-data, mountPath: " dir "}]}], volumes: [{name: etcd-data, hostPath: {path: " dir "}}]}}\n"

static int export(struct run *r, struct err *err)
{
	auto_strs struct strs left = STRS_INIT;

	assert_int_equal(cluster_open(r, err), 0);
	auto_json json_t *own = json_object(), *settings = settings_export(r, own, &left, err);

	assert_string_equal(json_find_text(settings, "etcd/local/dataDir"), "/restored");
	assert_non_null(json_object_get(settings, "etcd/local/extraArgs/quota-backend-bytes"));
	assert_null(json_object_get(settings, "etcd/local/extraArgs/data-dir"));
	assert_null(json_object_get(settings, "etcd/local/extraArgs/force-new-cluster"));
	assert_null(json_object_get(settings, "etcd/local/extraArgs/name"));
	return 0;
}

static void a_restore_by_hand_is_exported_as_the_data_directory(void **state)
{
	struct told told;

	(void)state;
	reset();
	sim_layout.etcd_dir = "/restored";
	w.more = ETCD("runs", ", --force-new-cluster, --name=x, --quota-backend-bytes=9", "/restored")
		 ETCD("old", "", "/var/lib/etcd") ETCD("new", "", "/var/lib/etcd");
	assert_runs(export, &told);
}

static const char *expected_code;

static int expect_code(struct run *r, int rc, struct err *err)
{
	assert_int_equal(rc, -1);
	assert_string_equal(r->now->nproblems ? r->now->problems[0].code : err->msg, expected_code);
	assert_string_equal(w.events, "");
	err_clear(err);
	return 0;
}

static int refused_change(struct run *r, struct err *err)
{
	return expect_code(r, settings_apply(r, err), err);
}

static int refused_restart(struct run *r, struct err *err)
{
	assert_int_equal(cluster_open(r, err), 0);
	return expect_code(r, round_check_restart(r, false, err), err);
}

static void no_member_gets_a_start_that_it_would_not_survive(void **state)
{
#define USUAL ETCD("runs", "", "/var/lib/etcd") ETCD("old", "", "/var/lib/etcd")
	static const struct {
		run_recipe *recipe;
		const char *options, *more, *code;
	} cases[] = {
		{ refused_restart, ", --data-dir=/lost", "", "etcd-data-in-container" },
		{ refused_restart, ", --force-new-cluster", "", "etcd-one-time-option" },
		{ refused_change, ", --wal-dir=/lost", USUAL ETCD("new", ", --a=b", "/var/lib/etcd"), "etcd-data-in-container" },
		{ refused_change, "", USUAL ETCD("new", ", --force-new-cluster", "/var/lib/etcd"), "etcd-manifest-unsafe" },
		{ refused_change, "", USUAL ETCD("new", ", --wal-dir=/lost", "/var/lib/etcd"), "etcd-manifest-unsafe" },
		{ refused_change, "", USUAL ETCD("new", "", "/other"), "etcd-data-left-behind" },
	};
	struct told told;

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		reset();
		w.sim.etcd_options = cases[i].options;
		w.more = cases[i].more;
		expected_code = cases[i].code;
		assert_runs(cases[i].recipe, &told);
	}
}

static void the_data_directory_is_stored_without_a_restart_of_lost_members(void **state)
{
	struct told told;

	(void)state;
	reset();
	const char *old = json_find_text(w.cluster, "data.ClusterConfiguration"), *rest = strstr(old, "{name: initial-cluster");

	json_object_set_new(json_find(w.cluster, "data"), "ClusterConfiguration", json_sprintf("%.*s{name: data-dir, value: /lost}, %s", (int)(rest - old), old, rest));
	w.wanted = w.runs[0];
	w.etcd = "dataDir: /lost";
	w.sim.etcd_options = ", --data-dir=/lost";
	w.more = USUAL ETCD("new", "", "/lost");
	assert_runs(settings_apply, &told);
	assert_string_equal(w.events, "c");
	assert_non_null(strstr(json_find_text(w.cluster, "data.ClusterConfiguration"), "dataDir"));
	assert_null(strstr(json_find_text(w.cluster, "data.ClusterConfiguration"), "data-dir"));
}

/* ---- clusters of other installers ---- */

static void reset_with_facts(const char *facts)
{
	reset();
	for (int i = 0; i < SIM_NODES; i++)
		w.sim.nodes[i].facts = facts;
}

static void a_kubelets_own_file_keeps_the_rest(void **state)
{
	struct told told;

	(void)state;
	reset_with_facts("kubelet_file=/etc/own.yaml\n");
	w.edit = "protectKernelDefaults: True\001kubeReserved: {pid: '1000'}";
	w.runs[1].pods = 110;
	w.wanted.v = 1;
	assert_diff("lags maintenance on 3; lags gracefulShutdown on 3; lags kubelet.maxPods on 2; lags kubelet.maxPods on 1; 0 unstored");
	assert_runs(settings_apply, &told);
	assert_everywhere(w.wanted);
	assert_non_null(strstr(sim_text(w.sim.nodes, STAGED "kubelet.yaml", NULL), "protectKernelDefaults: true"));
	assert_diff("0 unstored");
	reset_with_facts("kubelet_options=config max-pods \n");
	assert_runs(diff, &told);
	assert_string_equal(told.warned, "the kubelet's option --max-pods overrides kubelet.maxPods");
	reset_with_facts(NULL);
}

static int adopt(struct run *r, struct err *err)
{
	AUTO(adopt_release) struct adopt a = { .endpoint = strs_copy(r->inv->endpoint) };

	buf_puts(&a.nodes, "controlPlane: [{name: m1, address: 127.0.1.11}]\n");
	r->data = &a;
	assert_int_equal(adopt_read_cluster(r, err), 0);
	r->data = NULL;
	assert_non_null(strstr(buf_str(&r->now->admin_conf), "https://" SIM_VIP));
	assert_non_null(strstr(a.unmanaged.v[0], "m1, m2, m3: localhost in admin.conf"));
	assert_non_null(strstr(buf_str(&a.kubeadm), "maxPods: 100"));
	assert_null(strstr(buf_str(&a.kubeadm), "127.0.1.11"));
	return 0;
}

static void adopt_takes_localhost_and_writes_no_nodes_address(void **state)
{
	auto_free char *url = buf_text("https://127.0.0.1:%d", w.sim.api.port), *facts = buf_text("admin_server=%s\n", url);
	auto_buf struct buf conf = BUF_INIT;
	struct told told;

	(void)state;
	reset_with_facts(facts);
	kubeconfig_for(&conf, url, &w.sim.ca, &w.sim.client, "");
	sim_file(w.sim.nodes, ADMIN_CONF, buf_str(&conf), 0600);
	w.edit = "address: 127.0.1.11";
	json_object_set_new(json_find(w.kubelet, "data"), "kubelet", json_string(KUBELET "maxPods: 100\naddress: 127.0.1.11\n"));
	assert_runs(adopt, &told);
	sim_put_admin_conf(w.sim.nodes);
	reset_with_facts(NULL);
}

static void assert_adopted(struct run *r, const char *proxies, const char *start)
{
	AUTO(adopt_release) struct adopt a = { .endpoint = strs_copy(proxies), .has_proxies = true };
	auto_err struct err err = ERR_INIT;

	buf_puts(&a.nodes, "controlPlane: [{name: m1, address: 127.0.1.11}]\n");
	r->data = &a;
	if (adopt_read_cluster(r, &err) < 0)
		fail_msg("%s", err.msg);
	r->data = NULL;
	if (!plane_matches(buf_str(&a.inventory), start) ||
	    !strstr(buf_str(&a.inventory), "failover:\n  localAPI: true\n  nodeTimeout: 16s\n  evictAfter: 30s\n") ||
	    plane_matches(buf_str(&a.kubeadm), "*@(reconciler|unreachable|node-monitor|nodeLease)*") ||
	    !strstr(buf_str(&a.kubeadm), "default-not-ready"))
		fail_msg("%s%s", buf_str(&a.inventory), buf_str(&a.kubeadm));
}

static int adopt_proxies(struct run *r, struct err *err)
{
	(void)err;
	assert_adopted(r, "172.31.0.1:6445", "*\nendpoint: ?(\")" SIM_VIP ":*\nloadBalancer: local\nlocalEndpoint: *172.31.0.1:6445*virtualRouterID*");
	for (size_t i = 0; i < r->n; i++) {
		w.sim.nodes[i].keepalived = false;
		r->nodes[i].facts.asked_ms = 0;
	}
	assert_adopted(r, "198.18.0.1:6445", "*kind: Cluster\nloadBalancer: local\ncontrolPlane*]\nkubeadm:*");
	for (size_t i = 0; i < r->n; i++)
		w.sim.nodes[i].keepalived = true;
	return 0;
}

static void adopt_writes_proxies_and_failover(void **state)
{
	struct told told;

	(void)state;
	reset_with_facts("timers=yes\n");
	json_object_set_new(json_find(w.cluster, "data"), "ClusterConfiguration", json_string(
		CLUSTER "kubernetesVersion: " SIM_RELEASE "\napiServer: {extraArgs: [ {name: v, value: '1'}, {name: endpoint-reconciler-type, value: none},\n"
		"  {name: default-not-ready-toleration-seconds, value: '99'}, {name: default-unreachable-toleration-seconds, value: '30'}]}\n"
		"controllerManager: {extraArgs: [{name: node-monitor-grace-period, value: 16s}, {name: node-monitor-period, value: 1s}]}\n"));
	w.edit = "nodeLeaseDurationSeconds: 12";
	json_object_set_new(json_find(w.kubelet, "data"), "kubelet", json_string(KUBELET "maxPods: 100\nnodeLeaseDurationSeconds: 12\n"));
	assert_runs(adopt_proxies, &told);
	reset_with_facts(NULL);
}

static int foresee_worker(struct run *r, struct err *err)
{
	assert_int_equal(cluster_open(r, err), 0);
	r->nodes[2].listed = false;
	*r->nodes[2].facts.manifests = '\0';
	r->opt.reconfigures = false;
	assert_int_equal(preflight_check_proxy(r, err), 0);
	assert_int_equal(problem_count(r), 1);
	r->opt.reconfigures = true;
	assert_true(preflight_moves_proxy(r));
	return 0;
}

static void a_new_worker_needs_a_proxy_or_the_vip(void **state)
{
	struct told told;

	(void)state;
	make_m3_a_worker();
	assert_runs(foresee_worker, &told);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_config_map_follows_the_first_node),
		cmocka_unit_test(a_restore_by_hand_is_exported_as_the_data_directory),
		cmocka_unit_test(no_member_gets_a_start_that_it_would_not_survive),
		cmocka_unit_test(the_data_directory_is_stored_without_a_restart_of_lost_members),
		cmocka_unit_test(a_dry_run_shows_the_diffs),
		cmocka_unit_test(a_dry_run_and_plain_apply_change_nothing),
		cmocka_unit_test(a_new_file_without_a_volume_restarts_nothing),
		cmocka_unit_test(a_fault_that_the_cluster_has_stops_no_other_change),
		cmocka_unit_test(a_node_that_breaks_takes_back_all),
		cmocka_unit_test(an_edit_needs_consent),
		cmocka_unit_test(an_edit_that_pods_depend_on_stays),
		cmocka_unit_test(a_node_that_is_not_ready_is_restored),
		cmocka_unit_test(an_edit_that_the_file_has_is_only_stored),
		cmocka_unit_test(the_same_command_finishes_after_a_kill),
		cmocka_unit_test(a_change_that_fails_the_proof_is_taken_back),
		cmocka_unit_test(each_question_has_a_harm),
		cmocka_unit_test(one_question_can_be_skipped),
		cmocka_unit_test(nodes_that_are_not_ready_are_repaired),
		cmocka_unit_test(the_file_goes_out_without_an_api),
		cmocka_unit_test(a_short_fault_drops_no_protection),
		cmocka_unit_test(two_bad_answers_do_not_skip_the_quorums_check),
		cmocka_unit_test(the_earlier_file_takes_back_an_interrupted_change),
		cmocka_unit_test(a_kubelets_own_file_keeps_the_rest),
		cmocka_unit_test(adopt_takes_localhost_and_writes_no_nodes_address),
		cmocka_unit_test(adopt_writes_proxies_and_failover),
		cmocka_unit_test(a_broken_worker_is_skipped_and_lags),
		cmocka_unit_test(a_worker_that_is_off_or_unfit_is_skipped),
		cmocka_unit_test(a_setting_can_be_tried_on_a_worker),
		cmocka_unit_test(a_new_worker_needs_a_proxy_or_the_vip),
	};

	return cmocka_run_group_tests(tests, start, stop);
}
