/* The simulated cluster, with the scripts that move etcd to machines and change their members. It runs whole commands. */
#ifndef TESTS_MEMBERS_MOVING_H
#define TESTS_MEMBERS_MOVING_H

#include "../command.h"

#include "../repair/faults.h"
#include "../snapshot/stream.h"
#include "../steps/own.h"
#include "connect/connect.h"
#include "members/members.h"
#include "yaml/json.h"

#define MOVE "apply --reconfigure"
#define QUOTA "{name: quota-backend-bytes, value: '8589934592'}"
#define MANIFEST PLANE_MANIFESTS "etcd.yaml"
#define POD(options) "{kind: Pod, spec: {containers: [{name: etcd, command: [etcd" options "]}]}}"
#define CLUSTER "apiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\n"
#define API_POD ":kube-apiserver\t{kind: Pod, spec: {containers: [{name: kube-apiserver, command: [x]}]}}\n"
#define LOOK "kubelet\tkind: KubeletConfiguration\001maxPods: 200\001\nruns" API_POD "old" API_POD "new" API_POD /* from settings-look.sh */
/* for sim.fields */
#define UNLISTED "failover: {localDNS: false}\n" /* the cluster has no CoreDNS */
#define LISTED UNLISTED SIM_MACHINES
#define NONE UNLISTED "etcd: none\n"
#define EXISTING ", --initial-cluster-state=existing"

static struct sim_node *const e1 = &sim.machines[0], *const e2 = &sim.machines[1], *const e3 = &sim.machines[2];

static struct scene {
	struct buf said, snapshot;
	struct buf events;        /* of the last command: "join:e1 to_proxy:m2 " */
	const char *fault;        /* the first moment at which a client would have failed */
	const char *cut_at;       /* hactl loses all connections after this event; or NULL */
	const char *ends_at;      /* the member of victim ends after this one */
	struct sim_node *victim;
	const char *etcd_options; /* as in sim */
	json_t *config;           /* the ConfigMap kubeadm-config */
	char *kubeadm_file;
} scene;

typeof(connect_node) __wrap_connect_node;

struct remote *__wrap_connect_node(void *, const struct inv_node *n, const char *address, _Atomic enum remote_contact *contact, struct err *err)
{
	return sim_connect(&sim, n, address, contact, err);
}

/* ---- scripts ---- */

static inline bool serves(const struct sim_node *n)
{
	return n->etcd && !n->off && n->member == SIM_STARTED;
}

static inline const char *find_fault(void)
{
	if (sim.unpacked) /* a restore stops everything */
		return nullptr;
	if (!sim_has_quorum(&sim))
		return "etcd has no quorum";
	for (const struct sim_node *n = m1; n <= m3; n++)
		if (n->apiserver && !n->gone && !(n->uses_proxy ? serves(e1) || serves(e2) || serves(e3) : serves(n)))
			return "an API server has no member";
	return nullptr;
}

static inline void note_event(const char *what, const struct sim_node *n)
{
	auto_free char *event = buf_text("%s:%c%d", what, n->is_machine ? 'e' : 'm', n->number);

	buf_printf(&scene.events, "%s ", event);
	scene.fault = scene.fault ?: find_fault();
	sim.killed |= !strcmp(event, scene.cut_at ?: "");
	if (!strcmp(event, scene.ends_at ?: ""))
		scene.victim->off = true;
}

/* What templates/members/member.sh does. */
static inline void start_member(struct sim_node *n, const char *how)
{
	if (!strcmp(how, "certificates")) {
		sim_file(n, "apiserver-etcd-client.crt", sim.etcd_client.cert_pem, 0644);
		sim_file(n, "apiserver-etcd-client.key", sim.etcd_client.key_pem, 0600);
		sim_file(n, "etcd/healthcheck-client.crt", sim.etcd_client.cert_pem, 0644);
		sim_file(n, "etcd/healthcheck-client.key", sim.etcd_client.key_pem, 0600);
		return;
	}
	n->etcd = n->etcd_data = true;
	n->off = false;
	sim_file(n, MANIFEST, POD(""), 0600);
	sim_file(n, MEMBERS_WRITTEN, POD(""), 0600);
	note_event(how, n);
}

/* What templates/members/etcd-move.sh does. */
static inline void move_member(struct sim_node *n, const char *how)
{
	if (!strcmp(how, "leave")) {
		scene.fault = scene.fault ?: n->member == SIM_NONE ? nullptr : "a member has lost its data";
		n->etcd = n->etcd_data = false;
	}
	if (plane_matches(how, "@(to_proxy|to_own|abandon)"))
		n->uses_proxy = !strcmp(how, "to_proxy");
	n->etcd |= !strcmp(how, "abandon");
	if (plane_matches(how, "@(end|abandon)"))
		sim_file(n, PLANE_ETCD_MOVE, "", 0600);
	note_event(how, n);
}

/* What templates/members/member-change.sh does. The member is down meanwhile. */
static inline void change_member(struct sim_node *n, const char *script)
{
	n->off = true;
	note_event(strstr(script, "upgrades='yes'") ? "upgrade" : "change", n);
	n->off = false;
	sim_file(n, MEMBERS_CONFIG, sim_text(n, "/var/lib/hactl/member/new/kubeadm.yaml", nullptr), 0600);
	sim_file(n, MANIFEST, POD(""), 0600);
}

static inline bool run_job(struct sim_node *n, const char *script)
{
	char how[16] = "";

	sscanf(strstr(script, "how='") ?: "", "how='%15[a-z_]", how);
	if (has_template(script, "member.sh"))
		start_member(n, how);
	else if (has_template(script, "etcd-move.sh"))
		move_member(n, how);
	else if (has_template(script, "member-change.sh"))
		change_member(n, script);
	else
		return false;
	sim_take_id(n, script, strlen(script));
	return true;
}

static inline bool run_script(struct sim_node *n, const char *script)
{
	if (run_job(n, script))
		return true;
	if (n->is_machine && strstr(script, "systemctl stop kubelet && pod_end TERM etcd\n")) {
		n->off = true;
		note_event("stop", n);
	} else if (n->is_machine && strstr(script, "systemctl start kubelet") && !strstr(script, "() {")) {
		n->off = false;
		note_event("start", n);
	} else if (has_template(script, "keys-place.sh")) {
		note_event("keys", n);
	} else if (has_template(script, "upgrade-plane.sh") && strstr(script, "how='plane'")) {
		note_event("plane", n);
	} else if (strstr(script, "how='reset'")) {
		if (n->is_machine)
			own_delete(n, "*");
		note_event("reset", n);
	}
	return false;
}

static inline void tell_all(const struct sim_node *n, struct buf *out)
{
	if (n->is_machine && n->etcd) {
		tell_lines(n, "etcd/ca.crt", out);
		tell_lines(n, "etcd/healthcheck-client.crt", out);
		tell_lines(n, "etcd/healthcheck-client.key", out);
	} else if (!n->is_machine) {
		tell_health(n, out);
		buf_puts(out, "haproxy=2.6.12\n");
	}
	if (sim_text(n, "apiserver-etcd-client.crt", nullptr))
		buf_printf(out, "pki=apiserver-etcd-client.crt 0 644\npki=apiserver-etcd-client.key %zu 600\n", /* the length as its checksum */
			   strlen(sim_text(n, "apiserver-etcd-client.key", nullptr) ?: ""));
	sim.etcd_options = scene.etcd_options;
}

static inline bool answer_config(struct sim *, const char *request, struct buf *body)
{
	if (!strstr(request, "/configmaps/kubeadm-config ") || sim.applied) /* kubeadm has rewritten it */
		return false;
	if (!strncmp(request, "PATCH", 5)) {
		auto_json json_t *patch = json_loads(strstr(request, "\r\n\r\n"), 0, nullptr);

		if (json_is_array(patch)) /* a test, and then the new text */
			json_object_set(json_object_get(scene.config, "data"), "ClusterConfiguration", json_object_get(json_array_get(patch, 1), "value"));
		else
			json_object_update_recursive(scene.config, patch);
	}
	auto_free char *text = json_dumps(scene.config, 0);

	buf_puts(body, text);
	return true;
}

/* ---- for tests ---- */

static inline const char *stored_config(void)
{
	return json_find_text(scene.config, "data.ClusterConfiguration");
}

/* Each argument is empty, or has more extraArgs after a comma. */
static inline void store_config(const char *api, const char *etcd)
{
	json_decref(scene.config);
	scene.config = json_pack("{s:{s:o}}", "data", "ClusterConfiguration",
				 json_sprintf(CLUSTER "kubernetesVersion: %s\nclusterName: t\ncontrolPlaneEndpoint: " SIM_VIP ":%d\n"
						      "apiServer: {extraArgs: [{name: shutdown-delay-duration, value: 3s}, "
						      "{name: shutdown-watch-termination-grace-period, value: 5s}%s]}\n"
						      "etcd: {local: {extraArgs: [{name: initial-cluster-state, value: existing}%s]}}\n",
					      *sim.releases, sim.api.port, api, etcd));
}

static inline void write_kubeadm_file(const char *lines)
{
	free(scene.kubeadm_file);
	sim.kubeadm_file = scene.kubeadm_file = buf_text("apiVersion: kubeadm.k8s.io/v1beta4\nkind: InitConfiguration\n"
							 "localAPIEndpoint: {bindPort: %d}\n---\n" CLUSTER "%s", sim.api.port, lines);
}

static inline void assert_said(const char *words)
{
	if (!strstr(buf_str(&scene.said), words))
		fail_msg("'%s' is not in:\n%s", words, buf_str(&scene.said));
}

static inline void hactl(int status, const char *line)
{
	describe(&sim, "hactl.yaml", "kubeadm.yaml");
	buf_clear(&scene.events);
	command_run(status, line, &scene.said);
	if (scene.fault)
		fail_msg("%s, during: %s\n%s", scene.fault, buf_str(&scene.events), buf_str(&scene.said));
}

/* events is a pattern. */
static inline void assert_events(const char *events)
{
	if (!plane_matches(buf_str(&scene.events), events))
		fail_msg("'%s' is not '%s':\n%s", buf_str(&scene.events), events, buf_str(&scene.said));
}

/* Asserts that no member, API server or mark has changed. */
static inline void assert_refused(int status, const char *line, const char *words)
{
	auto_free char *mark = strs_copy(sim_text(m1, PLANE_ETCD_MOVE, nullptr) ?: "");
	int before = sim.taken_out;

	hactl(status, line);
	assert_said(words);
	assert_events("");
	assert_int_equal(sim.taken_out, before);
	assert_string_equal(sim_text(m1, PLANE_ETCD_MOVE, nullptr) ?: "", mark);
}

static inline void move_until(const char *event)
{
	scene.cut_at = event;
	hactl(-1, MOVE);
	assert_true(sim.killed);
	scene.cut_at = nullptr;
	sim.killed = false;
}

static inline void start_scene(const char *release)
{
	scene = (struct scene){ .etcd_options = EXISTING };
	snapshot_stream(&scene.snapshot);
	sim_start_with(&sim, release);
	sim.uses_tls = false;
	sim.fields = UNLISTED;
	assert_applies(&sim, true);
	sim_start_machines(&sim);
	for (const struct sim_node *n = m1; n <= m3; n++)
		remote_fake_answer(n->fake, "cache=/run/hactl-manifests", 0, LOOK, "");
	store_config("", "");
	write_kubeadm_file("");
	sim.fields = LISTED;
	sim.settings = "";
	sim.names_learners = true;
	sim.snapshot = &scene.snapshot;
	sim.tells = tell_all;
	sim.ran = run_script;
	sim.asked = answer_config;
}

static inline int stop_scene(void **)
{
	command_print_to(-1);
	sim_stop(&sim);
	buf_release(&scene.said);
	buf_release(&scene.snapshot);
	buf_release(&scene.events);
	json_decref(scene.config);
	free(scene.kubeadm_file);
	return 0;
}

static inline int enter_dir(void **state)
{
	return setup(state) || chdir(dir) || setenv("HOME", dir, 1) || setenv("XDG_STATE_HOME", dir, 1);
}

static inline int leave_dir(void **)
{
	auto_free char *remove = buf_text("rm -r %s", dir);

	return chdir("/") || system(remove);
}

#endif
