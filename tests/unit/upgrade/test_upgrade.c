/* Upgrades of a running cluster to another release. */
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
#include "cluster/cluster.h"
#include "upgrade/edits.h"
#include "upgrade/upgrade.h"

static struct run_upgrade options;
static bool allows_outage;
static bool installs;
static struct buf snapshot = BUF_INIT;

static int upgrade(struct run *r, struct err *err)
{
	r->opt.upgrade = options;
	r->opt.allows_outage = allows_outage;
	r->opt.install = installs;
	return upgrade_cluster(r, err);
}

/* A cluster of this release, with programs of the next one on its nodes. */
static void begin_with(struct sim *s, const char *release, bool with_worker)
{
	sim_start_with(s, release);
	s->m3_is_worker = with_worker;
	if (with_worker) {
		auto_err struct err err = ERR_INIT;
		struct told told;

		assert_int_equal(apply(s, &told, &err), 0);
	} else {
		assert_applies(s, true);
	}
	s->installed = s->releases[1];
	if (!snapshot.len)
		snapshot_stream(&snapshot);
	s->snapshot = &snapshot;
	allows_outage = false;
	options = (struct run_upgrade){ .version = s->installed };
}

static void begin(struct sim *s, bool with_worker)
{
	begin_with(s, SIM_PREVIOUS, with_worker);
}

static void assert_upgrades(struct sim *s, bool changes)
{
	auto_err struct err err = ERR_INIT;
	struct told told;

	if (run_recipe_on(s, upgrade, &told, &err) < 0)
		fail_msg("after call %d failed: %s", s->fail_at, err.msg);
	assert_int_equal(told.changed, changes);
	for (int i = 0; i < SIM_NODES; i++)
		assert_true(s->nodes[i].kubelet_upgraded && !*s->nodes[i].upgrading);
}

static void assert_refuses(struct sim *s, enum err_kind kind, const char *text)
{
	auto_err struct err err = ERR_INIT;
	struct told told;

	assert_int_equal(run_recipe_on(s, upgrade, &told, &err), -1);
	if (err.kind != kind || !strstr(err.msg, text))
		fail_msg("%s", err.msg);
	assert_false(told.changed);
	assert_string_equal(s->upgrades, "");
}

static void control_planes_come_first_and_the_leader_last(void **state)
{
	struct sim s;

	(void)state;
	begin(&s, false);
	assert_upgrades(&s, true);
	assert_string_equal(s.upgrades, "apply2 node3 node1 ");
	assert_string_equal(s.swaps, "2 3 1 ");
	assert_string_equal(s.restarted, "1 3 2 "); /* with the new kubelets */
	assert_upgrades(&s, false);
	sim_stop(&s);
}

static void clocks_must_agree_within_minutes(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	begin(&s, false);
	s.nodes[1].ahead_ms = 3600000;
	assert_int_equal(run_recipe_on(&s, upgrade, &told, &err), -1);
	assert_non_null(strstr(err.msg, "would refuse each other's new certificates"));
	assert_string_equal(s.upgrades, "");
	s.nodes[1].ahead_ms = 60000;
	assert_upgrades(&s, true);
	sim_stop(&s);
}

static void an_unknown_option_stops_it_before_etcd_restarts(void **)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	begin(&s, false);
	s.etcd = "3.6.8";
	s.etcd_options = "], image: 'mirror:5000/etcd:3.6.8-0', args: [";
	s.upgrade_settings = "scheduler: {extraArgs: [{name: gone, value: x}]}\\n";
	for (int i = 0; i < SIM_NODES; i++)
		remote_fake_answer(s.nodes[i].fake, "options='kube-scheduler", 0, "kube-scheduler: unknown flag: --gone\n", "");
	assert_int_equal(run_recipe_on(&s, upgrade, &told, &err), -1);
	assert_string_equal(told.problem, "option-unknown");
	assert_string_equal(s.swaps, "");
	sim_stop(&s);
}

static void after_a_pause_the_same_command_continues(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	begin(&s, false);
	options.pause_after = 1;
	assert_int_equal(run_recipe_on(&s, upgrade, &told, &err), 0);
	assert_string_equal(s.upgrades, "apply2 ");
	assert_non_null(strstr(told.noted, "paused"));
	options.pause_after = 5; /* two control planes and three kubelets are left */
	assert_int_equal(run_recipe_on(&s, upgrade, &told, &err), 0);
	assert_non_null(strstr(told.noted, "upgraded 3 nodes"));
	assert_upgrades(&s, false);
	assert_string_equal(s.upgrades, "apply2 node3 node1 ");
	sim_stop(&s);
}

/* Once the last kubelet has restarted, no node can get the mark. */
static bool keep_marks(struct sim_node *n, const char *script)
{
	bool is_late = !strcmp(n->sim->restarted, "1 3 2 ");

	remote_fake_answer(n->fake, "since='upgrade'", is_late, "", "");
	if (strstr(script, "since='upgrade'") && !is_late)
		n->facts = "untested=upgrade\n";
	if (strstr(script, "mark=/var/lib/hactl/untested") && strstr(script, "since=''"))
		n->facts = nullptr;
	return false;
}

static void a_stop_after_the_last_node_does_not_skip_the_test(void **)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	begin(&s, false);
	s.ran = keep_marks;
	assert_int_equal(run_recipe_on(&s, upgrade, &told, &err), -1);
	assert_string_equal(s.restarted, "1 3 2 ");
	for (int i = 0; i < SIM_NODES; i++)
		assert_non_null(s.nodes[i].facts);
	assert_upgrades(&s, true);
	for (int i = 0; i < SIM_NODES; i++)
		assert_null(s.nodes[i].facts);
	sim_stop(&s);
}

static void it_continues_where_kubeadm_failed(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	begin(&s, false);
	s.breaks_upgrade = true;
	assert_int_equal(run_recipe_on(&s, upgrade, &told, &err), -1);
	assert_non_null(strstr(err.msg, "m2: "));
	assert_string_equal(s.upgrades, "apply2 ");
	assert_upgrades(&s, true);
	assert_non_null(strstr(s.upgrades, "apply2 apply2 "));
	sim_stop(&s);
}

/* Every script answers nothing, so no program is missing: all have been copied before. */
static void copied_programs_are_also_installed(void **state)
{
	static const char *const names[] = { "kubeadm", "kubelet", "kubectl" };
	struct sim s;

	(void)state;
	begin(&s, false);
	s.installed = SIM_PREVIOUS;
	options.binaries = dir;
	for (size_t i = 0; i < 3; i++) {
		auto_free char *path = buf_text("%s/%s", dir, names[i]);

		assert_int_equal(symlink("/bin/sh", path), 0);
	}
	assert_upgrades(&s, true);
	for (int i = 0; i < SIM_NODES; i++)
		assert_true(s.nodes[i].new_kubeadm && s.nodes[i].new_kubelet);
	for (size_t i = 0; i < 3; i++) {
		auto_free char *path = buf_text("%s/%s", dir, names[i]);

		assert_int_equal(unlink(path), 0);
	}
	sim_stop(&s);
}

/* The nodes' package source has them. */
static void kubelets_that_may_not_lag_behind_follow_on_the_way(void **state)
{
	struct sim s;

	(void)state;
	begin_with(&s, SIM_OLD, false);
	s.installed = SIM_OLD;
	for (int i = 0; i < SIM_NODES; i++) {
		remote_fake_answer(s.nodes[i].fake, "stable:/v1.21'", 0, "kubeadm 1.21.1-1.1", "");
		remote_fake_answer(s.nodes[i].fake, "stable:/v1.22'", 0, "kubeadm 1.22.3-1.1", "");
	}
	installs = true;
	options.version = "v1.22.30";
	assert_refuses(&s, ERR_FAILED, "has no kubeadm v1.22.30; use one that it has, such as " SIM_OLD_LATER);
	options.version = "v1.22";
	assert_upgrades(&s, true);
	installs = false;
	assert_string_equal(s.upgrades, "apply2 node3 node1 apply2 node3 node1 ");
	assert_int_equal(sim_count_snapshots(&s), 2);
	for (int i = 0; i < SIM_NODES; i++)
		assert_true(s.nodes[i].upgraded == 2 && s.nodes[i].kubelet_upgraded == 2);
	sim_stop(&s);
}

static void a_release_on_the_way_is_finished_first(void **state)
{
	struct sim s;

	(void)state;
	begin_with(&s, SIM_EARLIER, false);
	assert_upgrades(&s, true);
	strcpy(s.nodes[0].upgrading, "node " SIM_PREVIOUS);
	*s.upgrades = '\0';
	options.version = SIM_RELEASE;
	installs = true;
	assert_upgrades(&s, true);
	installs = false;
	assert_int_equal(strncmp(s.upgrades, "node1 apply", 11), 0);
	assert_int_equal(sim_count_snapshots(&s), 2);
	sim_stop(&s);
}

static void an_image_that_only_kubeadm_can_pull_stops_nothing(void **state)
{
	struct sim s;

	(void)state;
	begin(&s, false);
	remote_fake_answer(s.nodes[0].fake, "crictl ${socket", 0, "r.io/kube-proxy:" SIM_RELEASE "\n", "");
	assert_upgrades(&s, true);
	sim_stop(&s);
}

static void no_node_is_drained_before_all_kubelets_are_installed(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	begin(&s, false);
	s.old_kubelets = true;
	assert_int_equal(run_recipe_on(&s, upgrade, &told, &err), -1);
	assert_non_null(strstr(err.msg, "install kubelet " SIM_RELEASE " on all nodes"));
	assert_string_equal(told.step, "kubelet-installed");
	assert_string_equal(s.upgrades, "apply2 node3 node1 ");
	s.old_kubelets = false;
	assert_upgrades(&s, true);
	sim_stop(&s);
}

static void a_kubelet_may_be_several_releases_behind(void **state)
{
	struct sim s;

	(void)state;
	begin(&s, false);
	s.nodes[2].kubelet = "v1.30.7";
	assert_refuses(&s, ERR_CONFIG, "run 'hactl upgrade " SIM_PREVIOUS "' first");
	for (int i = 0; i < SIM_NODES; i++)
		s.nodes[i].upgraded = true;
	s.applied = true;
	assert_upgrades(&s, true);
	sim_stop(&s);
}

#define ENDING_POD(state) \
	"{\"metadata\":{\"name\":\"web\",\"namespace\":\"default\",\"deletionTimestamp\":\"now\"," \
	"\"ownerReferences\":[{\"kind\":\"ReplicaSet\",\"controller\":true}]}," \
	"\"status\":{\"containerStatuses\":[{\"state\":{\"" state "\":{}}}]}}"

static void before_1_31_a_patch_release_drains_until_containers_have_ended(void **state)
{
	static const char *const pods[] = { ENDING_POD("terminated"), ENDING_POD("running") };
	struct sim s;

	(void)state;
	begin_with(&s, SIM_OLD, false);
	assert_upgrades(&s, true);
	*s.restarted = '\0';
	s.nodes[2].kubelet = "v1.21.0";
	for (int runs = 0; runs < 2; runs++) {
		s.nodes[2].kubelet_upgraded = 0;
		s.pods = pods[runs];
		assert_upgrades(&s, true);
		assert_int_equal(s.evicted, runs);
		assert_false(s.nodes[2].cordoned);
	}
	assert_string_equal(s.restarted, ""); /* its control plane */
	assert_int_equal(sim_count_snapshots(&s), 1);
	sim_stop(&s);
}

static char found[64]; /* codes of problems */

static int look_at_nodes(struct run *r, struct err *err)
{
	r->opt.upgrade = options;
	r->opt.allows_outage = allows_outage;
	r->opt.upgrade.last = options.version;
	if (cluster_open(r, err) < 0 || run_each(r, NULL, 0, upgrade_check_node, err) < 0)
		return -1;
	*found = '\0';
	for (size_t i = 0; i < r->now->nproblems; i++)
		snprintf(found + strlen(found), sizeof(found) - strlen(found), "%s %s;", r->now->problems[i].node->name, r->now->problems[i].code);
	return 0;
}

static void cgroup_v1_is_refused_where_the_new_release_needs_v2(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	begin_with(&s, SIM_OLD, false);
	options.discard_edits = true;
	s.nodes[1].cgroup_v1 = true;
	options.version = "v1.34.2";
	assert_int_equal(run_recipe_on(&s, look_at_nodes, &told, &err), 0);
	assert_string_equal(found, "");
	options.version = "v1.35.0";
	assert_int_equal(run_recipe_on(&s, look_at_nodes, &told, &err), 0);
	assert_string_equal(found, "m2 old-cgroups;");
	sim_stop(&s);
}

#define POD(name) "kind: Pod\n" name "spec:\n" name "  containers:\n" name "  - command:\n"
#define DIFF(lines) "diff --- /m/kube-scheduler.yaml\ndiff +++ new manifest\ndiff @@ -1 +1 @@\ndiff  " POD("diff  ") \
	"diff      - kube-scheduler\n" lines "diff      name: kube-scheduler\n"
#define MOUNT(sign) DIFF("diff      volumeMounts:\ndiff      - name: v\ndiff        mountPath: /v\ndiff " sign "      readOnly: true\n") \
	"diff    volumes: [{name: v, hostPath: {path: /v}}]\n"
#define ETCD(options) "etcd {kind: Pod, spec: {containers: [{name: etcd, command: [etcd, --data-dir=/data/, --name=m1, " \
	"--initial-cluster-state=existing, '--listen-metrics-urls=http://[::1]:2381', '--listen-client-urls=a,b'" options "]}]}}"
/* As kubeadm 1.34 writes it, with more fields of its container and its pod. */
#define WHOLE_ETCD(requests, container, pod) "etcd {apiVersion: v1, kind: Pod, metadata: {annotations: {kubeadm.kubernetes.io/urls: u}, creationTimestamp: null, " \
	"labels: {component: etcd, tier: control-plane}, name: etcd, namespace: kube-system}, status: {}, spec: {hostNetwork: true, " \
	"priority: 2000001000, priorityClassName: system-node-critical, securityContext: {seccompProfile: {type: RuntimeDefault}}, " \
	"volumes: [{name: etcd-data, hostPath: {path: /data}}, {name: etcd-certs, hostPath: {path: /pki}}], containers: [{name: etcd, " \
	"command: [etcd], image: 'r.io/etcd:3.6.5-0', imagePullPolicy: IfNotPresent, ports: [{containerPort: 2381, name: probe-port}], " \
	"livenessProbe: {failureThreshold: 8, httpGet: {host: 127.0.0.1, path: /livez, port: probe-port, scheme: HTTP}, " \
	"initialDelaySeconds: 10, periodSeconds: 10, timeoutSeconds: 15}, readinessProbe: {periodSeconds: 1}, resources: {requests: " requests "}, " \
	"volumeMounts: [{name: etcd-data, mountPath: /data}, {name: etcd-certs, mountPath: /pki}]" container "}" pod "]}}"
#define USUAL "{cpu: 100m, memory: 100Mi}"
#define RESERVE(name) "patch " name "#hactl.yaml\npatched spec: {containers: [{name: " name ", resources: {requests: {cpu: 1000m, memory: 1024Mi}}}]}\n"
#define KUBELET(fields) "kubelet {kind: KubeletConfiguration, clusterDNS: [x, y], syncFrequency: 5m0s, " fields "}"

static int look_at_edits(struct run *r, struct err *err)
{
	static const char *const cases[][2] = {
		{ KUBELET("maxPods: 9, logging: {verbosity: 0}, resolvConf: /r"), NULL },
		{ KUBELET("maxPods: 8"), "'maxPods: 8'" },
		{ "kubelet {kind: KubeletConfiguration, syncFrequency: 0s}", NULL },
		{ "kubelet {kind: KubeletConfiguration, clusterDNS: [y]}", NULL },
		{ "kubelet {kind: KubeletConfiguration, clusterDNS: [y, z]}", "clusterDNS" },
		{ KUBELET(""), NULL },
		{ KUBELET("maxPods: 9, healthzPort: 0"), "'healthzPort: 0'" },
		{ "patch kubeletconfiguration.yaml\n" KUBELET(""), NULL },
		{ DIFF("diff -    - \"--v=4\" # loud\ndiff +    - --v=4\n"), NULL },
		{ DIFF("diff -    - \"--v=4\"\n"), "'--v=4'" },
		{ DIFF("diff -    - --client-secret=abc\n"), "'--client-secret=***'" },
		{ "patch kube-scheduler.json\npatched value: --v=4\n" DIFF("diff -    - --v=4\n"), NULL },
		{ "patch etcd.json\npatched value: --v=4\n" DIFF("diff -    - --v=4\n"), "--v=4" },
		{ DIFF("diff -    workingDir: /\n"), "workingDir: /" },
		{ DIFF("diff -    env: [{name: NO_PROXY, value: x}]\n"), NULL },
		{ "newer\n" DIFF("diff -    - --port=0\ndiff +    - --new=1\ndiff -    livenessProbe: {httpGet: {path: /healthz}}\n"), NULL },
		{ "newer\n" DIFF("diff -    workingDir: /\n"), "workingDir: /" },
		{ "newer\n" DIFF("diff -    env: [{name: GOGC, value: '50'}]\n"), "GOGC" },
		{ RESERVE("kube-scheduler") DIFF("diff -    resources: {requests: {cpu: 1}}\n"), NULL },
		{ RESERVE("kube-scheduler") DIFF("diff -    resources: {limits: {memory: 1Gi}}\n"), "limits.memory: 1Gi" },
		{ RESERVE("etcd") DIFF("diff -    resources: {requests: {cpu: 1}}\n"), "requests.cpu: 1" },
		{ WHOLE_ETCD(USUAL, "", ""), NULL },
		{ RESERVE("etcd") WHOLE_ETCD("{cpu: 1, memory: 3Gi}", "", ""), "requests.memory: 3Gi" },
		{ "etcd {metadata: {annotations: {prometheus.io/scrape: 'true'}}, spec: {containers: [{name: etcd}]}}", "annotations" },
		{ WHOLE_ETCD("{cpu: 1}", "", ""), "requests.cpu: 1" },
		{ RESERVE("etcd") WHOLE_ETCD("{cpu: 1, memory: 1Gi}", "", ""), NULL },
		{ RESERVE("etcd") WHOLE_ETCD(USUAL ", limits: {memory: 2Gi}", "", ""), "limits.memory: 2Gi" },
		{ RESERVE("etcd") WHOLE_ETCD(USUAL, "", ", {name: backup}"), "spec.containers" },
		{ "patch etcd.yaml\npatched {spec: {containers: [{name: backup}]}}\n" WHOLE_ETCD(USUAL, "", ", {name: backup}"), NULL },
		{ WHOLE_ETCD(USUAL, ", startupProbe: {timeoutSeconds: 60}", ""), "timeoutSeconds: 60" },
		{ WHOLE_ETCD(USUAL, ", env: [{name: GOGC, value: '50'}]", ""), "GOGC" },
		{ WHOLE_ETCD(USUAL, ", env: [{name: STORED, value: x}]", ""), NULL },
		{ MOUNT("+"), NULL },
		{ MOUNT("-"), "readOnly" },
		{ ETCD(""), NULL },
		{ ETCD(", --snapshot-count=5"), "'--snapshot-count=5'" },
	};

	r->opt.upgrade.last = options.version;
	assert_int_equal(cluster_open(r, err), 0);
	static const char stored[] = "{apiVersion: kubeadm.k8s.io/v1beta4, kind: ClusterConfiguration, etcd: {local: {extraEnvs: [{name: STORED, valueFrom: {}}]}}}";

	kubeadm_free(r->now->documents);
	assert_non_null(r->now->documents = kubeadm_load("stored", stored, strlen(stored), err));
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		AUTO(upgrade_release_files) struct upgrade_files files = { .part = PLANE_ETCD };
		auto_free char *text = strs_copy(cases[i][0]);

		for (char *rest = text, *line; (line = strsep(&rest, "\n"));)
			upgrade_take_line(&files, line);
		problem_forget(r);
		upgrade_judge_edits(r->nodes, &files, "kind: KubeletConfiguration\nclusterDNS:\n- x\n- y\nmaxPods: 9\nsyncFrequency: 5m\ncgroupDriver: systemd\n", "/data");
		const char *said = r->now->nproblems ? r->now->problems[0].text : "";

		if (r->now->nproblems != !!cases[i][1] || !strstr(said, cases[i][1] ?: ""))
			fail_msg("case %zu: '%s'", i, said);
	}
	return 0;
}

static void edits_are_found_by_meaning_and_not_by_spelling(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	begin(&s, false);
	assert_int_equal(run_recipe_on(&s, look_at_edits, &told, &err), 0);
	assert_non_null(strstr(told.warned, "the kubelet gets 'maxPods: 9' from the ConfigMap"));
	sim_stop(&s);
}

static void the_file_with_the_old_version_is_named(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	begin(&s, false);
	s.kubeadm_file = "{apiVersion: kubeadm.k8s.io/v1beta4, kind: ClusterConfiguration, "
			 "kubernetesVersion: " SIM_PREVIOUS "}";
	assert_int_equal(run_recipe_on(&s, upgrade, &told, &err), 0);
	assert_non_null(strstr(told.noted, "is still " SIM_PREVIOUS "; set it to " SIM_RELEASE));
	assert_null(strstr(told.noted, "hactl.yaml"));
	sim_stop(&s);
}

static void what_cannot_work_is_refused_first(void **state)
{
	struct sim s;

	(void)state;
	begin(&s, false);
	options.version = "v" SIM_PREVIOUS_MINOR ".1";
	assert_refuses(&s, ERR_CONFIG, "cannot downgrade");
	options.version = "v1.99.4";
	assert_refuses(&s, ERR_CONFIG, "upgrade to a release of v" SIM_MINOR " first");
	options.version = "v" SIM_MINOR ".9";
	assert_refuses(&s, ERR_FAILED, "nothing was changed");
	options.version = SIM_RELEASE;
	s.admission = "Internal error occurred: failed calling webhook";
	assert_refuses(&s, ERR_FAILED, "nothing was changed");
	options.images = "/nonexistent";
	assert_refuses(&s, ERR_USAGE, "has no *.tar files");
	sim_stop(&s);
}

static void two_control_plane_nodes_cannot_do_without_an_outage(void **state)
{
	struct sim s;

	(void)state;
	begin(&s, true);
	assert_refuses(&s, ERR_QUORUM, "--allow-outage");
	allows_outage = true;
	assert_upgrades(&s, true);
	assert_string_equal(s.upgrades, "apply2 node1 node3 ");
	sim_stop(&s);
}

static void a_dry_run_changes_nothing(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	begin(&s, false);
	s.dry_run = true;
	s.admission = "admission webhook denied the request"; /* it may accept kubeadm's pods */
	remote_fake_answer(s.nodes[0].fake, "version='" SIM_PREVIOUS "'", 0, "unknown\n", ""); /* whether manifests were edited */
	assert_int_equal(run_recipe_on(&s, upgrade, &told, &err), -1);
	assert_string_equal(s.upgrades, "");
	assert_string_equal(told.problem, "manifests-not-compared");
	err_clear(&err);
	options.discard_edits = true;
	assert_int_equal(run_recipe_on(&s, upgrade, &told, &err), 0);
	assert_non_null(strstr(told.warned, "may lose edits"));
	assert_null(strstr(told.noted, "would drain")); /* the drain is a step */
	sim_stop(&s);
}

/* hactl ends with the nth call, which has its effect or not; false if there is none. */
static bool end_once(int nth)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;
	bool hit;

	begin(&s, false);
	s.fail_at = nth;
	s.fail_late = nth % 2;
	s.fail_everywhere = true;
	(void)run_recipe_on(&s, upgrade, &told, &err);
	hit = *s.failed;
	s.fail_at = 0;
	s.killed = false;
	if (run_recipe_on(&s, upgrade, &told, &err) < 0)
		fail_msg("after call %d failed: %s", nth, err.msg);
	assert_upgrades(&s, false);
	sim_stop(&s);
	return hit;
}

static void wherever_it_ends_the_same_command_completes_it(void **state)
{
	int n = 1 + sample_first(57);

	(void)state;
	while (end_once(n))
		n += kill_stride(57, 41);
	assert_true(n > 60);
}

static int remove_snapshot(void **state)
{
	buf_release(&snapshot);
	return cleanup(state);
}

static bool is_noted; /* in kubeadm-config: that a question has failed */

static bool lose_roles(struct sim *s, const char *request, struct buf *body)
{
	is_noted |= strstr(request, "hactl-unproven") && strstr(request, "{\\\"m2\\\":{\\\"roles\\\":true}}");
	if (is_noted && strstr(request, "/configmaps/kubeadm-config "))
		buf_puts(body, "{\"metadata\":{\"annotations\":{\"hactl-unproven\":\"{\\\"m2\\\":{\\\"roles\\\":true}}\"}}}");
	else if (*s->upgrades && strstr(request, "system:kube-scheduler"))
		buf_puts(body, "{}");
	return body->len;
}

static void a_failed_proof_stops_this_run_and_the_next(void **state)
{
	struct sim s;

	(void)state;
	begin(&s, false);
	s.asked = lose_roles;
	for (int run = 0; run < 2; run++) {
		auto_err struct err err = ERR_INIT;
		struct told told;

		assert_int_equal(run_recipe_on(&s, upgrade, &told, &err), -1);
		assert_non_null(strstr(err.msg, "m2: the proof 'roles' fails"));
		assert_string_equal(s.upgrades, "apply2 ");
	}
	sim_stop(&s);
}

static void assert_goes_back(struct sim *s, const char *cause, const char *swaps)
{
	auto_err struct err err = ERR_INIT;
	struct told told;

	assert_int_equal(run_recipe_on(s, upgrade, &told, &err), -1);
	if (err.kind != ERR_UNHEALTHY || !strstr(err.msg, cause) || !strstr(err.msg, "restored the node, so no node has the new release"))
		fail_msg("%s", err.msg);
	assert_false(told.is_final);
	assert_string_equal(s->swaps, swaps);
	assert_string_equal(s->upgrades, "");
	assert_false(s->nodes[1].upgraded || *s->nodes[1].upgrading);
}

static void a_first_node_that_does_not_start_goes_back(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	begin(&s, false);
	s.bad_release = 2;
	assert_goes_back(&s, "m2: ", "2 ");
	s.bad_release = 0;
	options.pause_after = 1;
	assert_int_equal(run_recipe_on(&s, upgrade, &told, &err), 0);
	assert_true(told.is_final);
	sim_stop(&s);
}

static bool kills; /* hactl, once the new release has started */

static bool start_without_roles(struct sim *s, const char *request, struct buf *body)
{
	if (!s->nodes[1].upgraded || !strstr(request, "system:kube-scheduler"))
		return false;
	s->killed = kills;
	buf_puts(body, "{}");
	return true;
}

static void a_first_node_that_fails_the_proof_goes_back_also_after_a_kill(void **state)
{
	auto_err struct err err = ERR_INIT;
	struct told told;
	struct sim s;

	(void)state;
	begin(&s, false);
	s.asked = start_without_roles;
	assert_goes_back(&s, "the proof 'roles' fails", "2 undo2 ");
	*s.swaps = '\0';
	kills = true;
	assert_int_equal(run_recipe_on(&s, upgrade, &told, &err), -1);
	assert_string_equal(s.swaps, "2 ");
	s.killed = kills = false;
	assert_goes_back(&s, "the proof 'roles' fails", "2 undo2 ");
	s.asked = NULL;
	assert_upgrades(&s, true);
	sim_stop(&s);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_failed_proof_stops_this_run_and_the_next),
		cmocka_unit_test(a_first_node_that_does_not_start_goes_back),
		cmocka_unit_test(a_first_node_that_fails_the_proof_goes_back_also_after_a_kill),
		cmocka_unit_test(control_planes_come_first_and_the_leader_last),
		cmocka_unit_test(the_file_with_the_old_version_is_named),
		cmocka_unit_test(clocks_must_agree_within_minutes),
		cmocka_unit_test(an_unknown_option_stops_it_before_etcd_restarts),
		cmocka_unit_test(after_a_pause_the_same_command_continues),
		cmocka_unit_test(a_stop_after_the_last_node_does_not_skip_the_test),
		cmocka_unit_test(it_continues_where_kubeadm_failed),
		cmocka_unit_test(copied_programs_are_also_installed),
		cmocka_unit_test(kubelets_that_may_not_lag_behind_follow_on_the_way),
		cmocka_unit_test(a_release_on_the_way_is_finished_first),
		cmocka_unit_test(an_image_that_only_kubeadm_can_pull_stops_nothing),
		cmocka_unit_test(no_node_is_drained_before_all_kubelets_are_installed),
		cmocka_unit_test(a_kubelet_may_be_several_releases_behind),
		cmocka_unit_test(before_1_31_a_patch_release_drains_until_containers_have_ended),
		cmocka_unit_test(edits_are_found_by_meaning_and_not_by_spelling),
		cmocka_unit_test(cgroup_v1_is_refused_where_the_new_release_needs_v2),
		cmocka_unit_test(what_cannot_work_is_refused_first),
		cmocka_unit_test(two_control_plane_nodes_cannot_do_without_an_outage),
		cmocka_unit_test(a_dry_run_changes_nothing),
		cmocka_unit_test(wherever_it_ends_the_same_command_completes_it),
	};

	return cmocka_run_group_tests(tests, setup, remove_snapshot);
}
