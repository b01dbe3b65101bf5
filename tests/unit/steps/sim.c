#include "sim.h"
#include "own.h"

#include "kubeadm/releases.h"
#include "steps/kubeadm.h"

#define ROLE "node-role.kubernetes.io/"

struct sim_layout sim_layout = { "/etc/kubernetes/pki", "/var/lib/etcd", 2379, 2380 };
struct sim *sim_running;

static const struct release *sim_release(const struct sim *s)
{
	return releases_get(s->releases[s->applied]);
}

static bool sim_has_super_admin(const struct sim *s)
{
	return releases_minor(s->releases[s->applied]) >= 29;
}

const char *sim_api_version(const struct sim *s)
{
	return kubeadm_api_name(sim_release(s)->api);
}

static char sim_letter(const struct sim_node *n)
{
	return n->is_machine ? 'e' : 'm';
}

/* Returns the last part of its address. */
static int sim_host(const struct sim_node *n)
{
	return (n->is_machine ? 20 : 10) + n->number;
}

/* ---- etcd ---- */

#define SIM_MEMBERS (2 * SIM_NODES) /* while etcd moves */
/* The node or machine of the member with the ID 100 + i. */
#define SIM_HOLDER(s, i) (&((s)->uses_machines == ((i) < SIM_NODES) ? (s)->machines : (s)->nodes)[(i) % SIM_NODES])

static int sim_member_id(const struct sim_node *n)
{
	return 99 + n->number + (n->is_machine == n->sim->uses_machines ? 0 : SIM_NODES);
}

static bool sim_etcd_runs(const struct sim_node *n)
{
	return !n->off && n->etcd && n->member >= SIM_LEARNER && n->certs != SIM_ENDED;
}

bool sim_has_quorum(const struct sim *s)
{
	int voting = 0, running = 0;

	for (int i = 0; i < SIM_MEMBERS; i++) {
		const struct sim_node *n = SIM_HOLDER(s, i);
		bool votes = n->member == SIM_ANNOUNCED || n->member == SIM_STARTED;

		voting += votes;
		running += votes && sim_etcd_runs(n);
	}
	return !s->no_leader && running > voting / 2;
}

static void sim_list_members(const struct sim *s, struct buf *body)
{
	buf_puts(body, "{\"members\":[");
	for (int i = 0, n = 0; i < SIM_MEMBERS; i++) {
		const struct sim_node *holder = SIM_HOLDER(s, i);
		enum sim_member m = holder->member;

		if (m == SIM_NONE)
			continue;
		buf_printf(body, "%s{\"ID\":\"%d\",\"peerURLs\":[\"https://", n++ ? "," : "", 100 + i);
		if (i == 2 && s->m3_peer)
			buf_puts(body, s->m3_peer);
		else
			buf_printf(body, "127.0.1.%d", sim_host(holder));
		buf_printf(body, ":%d\"]%s", sim_layout.peer_port, m == SIM_LEARNER ? ",\"isLearner\":true" : "");
		if (m == SIM_STARTED || (s->names_learners && sim_etcd_runs(holder)))
			buf_printf(body, ",\"name\":\"%s%d\"", s->other_names ? "etcd" : holder->is_machine ? "e" : "m", holder->number);
		buf_puts(body, "}");
	}
	buf_puts(body, "]}");
}

void sim_etcd_respond(void *ctx, const char *request, struct buf *answer)
{
	struct sim_node *n = ctx;
	struct sim *s = n->sim;
	const char *id = strstr(request, "{\"ID\":\"");
	struct buf body = BUF_INIT;
	int status = 200;

	pthread_mutex_lock(&s->lock);
	s->writes += strncmp(request, "GET ", 4) && !strstr(request, "/member/list ") && !strstr(request, "/maintenance/status ") && !strstr(request, "/HashKV ") &&
		     (!strstr(request, "/maintenance/alarm ") || strstr(request, "ACTIVATE"));
	if (s->restarting && !s->full) {
		s->restarting--;
		status = 503;
		buf_puts(&body, "{\"message\":\"etcdserver: server stopped\"}");
	} else if (n->member == SIM_LEARNER && !strstr(request, "/maintenance/status ")) {
		status = 503;
		buf_puts(&body, "{\"message\":\"etcdserver: rpc not supported for learner\"}");
	} else if (strstr(request, "/member/list ")) {
		sim_list_members(s, &body);
	} else if (strstr(request, "/member/remove ") && id && sim_has_quorum(s) && !s->keeps_members) {
		SIM_HOLDER(s, atoi(id + 7) - 100)->member = SIM_NONE;
		s->taken_out++;
		buf_puts(&body, "{}");
	} else if (strstr(request, "/member/add ") && s->machines->fake && sim_has_quorum(s)) {
		const char *host = strstr(request, "127.0.1.") + 8;
		struct sim_node *added = &(*host == '2' ? s->machines : s->nodes)[host[1] - '1'];

		added->member = SIM_LEARNER;
		added->off = true; /* an earlier member has ended when it was removed */
		buf_puts(&body, "{}");
	} else if (strstr(request, "/member/promote ") && id && sim_has_quorum(s)) {
		SIM_HOLDER(s, atoi(id + 7) - 100)->member = SIM_STARTED;
		buf_puts(&body, "{}");
	} else if (strstr(request, "/transfer-leadership ")) {
		s->leader = atoi(strstr(request, "\"targetID\":\"") + 12) - 100;
		buf_puts(&body, "{}");
	} else if (strstr(request, "/etcdserverpb.Maintenance/Snapshot ") && s->snapshot) {
		s->copied = n->number;
		buf_add(&body, buf_str(s->snapshot), s->snapshot->len);
	} else if (strstr(request, "/etcdserverpb.Maintenance/HashKV ")) {
		buf_add(&body, (char[]){ 0, 0, 0, 0, 4, 2 << 3, n->hash, 3 << 3, n->compacted }, 9);
	} else if (strstr(request, "/maintenance/defragment ")) {
		snprintf(s->defragmented + strlen(s->defragmented), 3, "%d ", n->number);
		buf_puts(&body, "{}");
	} else if (strstr(request, "/kv/range ")) {
		buf_puts(&body, s->range && !strstr(request, "min_mod_revision") ? s->range : "{}");
	} else if (strstr(request, "/kv/compaction ")) {
		status = s->compacted ? 400 : s->drops_compaction ? 503 : 200;
		buf_puts(&body, s->compacted ? "{\"message\":\"etcdserver: mvcc: required revision has been compacted\",\"code\":11}" : "{}");
		s->compacted = true;
	} else if (strstr(request, "/maintenance/alarm ")) {
		if (strstr(request, "DEACTIVATE") && strstr(request, "\"memberID\":\"100\""))
			s->full = false;
		buf_puts(&body, !s->full ? "{}" :
			 "{\"alarms\":[{\"memberID\":\"100\",\"alarm\":\"NOSPACE\"}]}");
	} else if (strstr(request, "/maintenance/status ")) {
		buf_printf(&body, "{\"header\":{\"member_id\":\"%d\",\"cluster_id\":\"%d\",\"revision\":\"%d\"},\"version\":\"%s%s\",\"raftIndex\":\"%d\"",
			   sim_member_id(n), n->foreign ? 8 : 7, s->revision, s->etcd ?: sim_release(s)->etcd, s->etcd ? "" : ".23", 8 + n->ahead);
		if (sim_has_quorum(s))
			buf_printf(&body, ",\"leader\":\"%d\"", 100 + s->leader);
		if (n->member == SIM_LEARNER)
			buf_puts(&body, ",\"isLearner\":true");
		buf_puts(&body, n->has_alarm ? ",\"errors\":[\"alarm\"]}" : "}");
	} else {
		status = 503;
		buf_puts(&body, "{\"message\":\"etcdserver: no leader\"}");
	}
	pthread_mutex_unlock(&s->lock);
	buf_printf(answer, "HTTP/1.1 %d X\r\nGrpc-Status: %s\r\nContent-Length: %zu\r\n\r\n", status,
		   s->grpc ? s->grpc : "0", body.len);
	buf_add(answer, buf_str(&body), body.len);
	buf_release(&body);
}

/* ---- the API ---- */

void sim_describe(const struct sim *s, int i, struct buf *out)
{
	const struct sim_node *n = &s->nodes[i];

	buf_printf(out, "{\"metadata\":{\"name\":\"m%d\",\"labels\":{", i + 1);
	if ((s->uses_machines || n->uses_proxy ? n->apiserver : n->etcd) && !n->unmarked)
		buf_printf(out, "\"" ROLE "control-plane\":\"\",\"%s\":\"\"",
			   sim_release(s)->master_taint ? ROLE "master" : "node.kubernetes.io/exclude-from-external-load-balancers");
	buf_puts(out, n->labels ? n->labels + (out->data[out->len - 1] == '{') : "");
	buf_printf(out, "},\"annotations\":{%s}},\"spec\":{%s", n->cordoned ? "\"hactl-cordoned\":\"\"" : "", n->cordoned ? "\"unschedulable\":true" : "");
	if (n->tainted)
		buf_printf(out, "%s\"taints\":[{\"key\":\"" ROLE "%s\",\"effect\":\"NoSchedule\"}%s]", n->cordoned ? "," : "",
			   sim_release(s)->control_plane_taint ? "control-plane" : "master", n->taints ?: "");
	buf_puts(out, "},");
	buf_printf(out, "\"status\":{\"addresses\":[{\"type\":\"InternalIP\",\"address\":\"127.0.1.1%d\"}],"
		   "\"nodeInfo\":{\"kubeletVersion\":\"%s\",\"containerRuntimeVersion\":\"%s\"},\"conditions\":[{\"type\":\"Ready\",\"status\":\"%s\"}]}}",
		   i && s->exchanged ? 4 - i : i + 1, n->kubelet && !n->kubelet_upgraded ? n->kubelet : s->releases[n->kubelet_upgraded], n->runtime ?: "", n->unready ? "Unknown" : "True");
}

static bool sim_is_for_map(const char *request, const char *name)
{
	auto_free char *path = buf_text("/configmaps/%s ", name);

	return strstr(request, path);
}

void sim_respond(void *ctx, const char *request, struct buf *answer)
{
	struct sim *s = ctx;
	struct buf body = BUF_INIT;
	const char *failure = "500 Internal Server Error";
	bool works;

	pthread_mutex_lock(&s->lock);
	s->writes += strncmp(request, "GET ", 4) && !strstr(request, "dryRun");
	works = sim_has_quorum(s) && !s->killed;
	if (!works) {
		buf_puts(&body, "{\"kind\":\"Status\",\"message\":\"etcdserver: request timed out\"}");
	} else if (s->asked && s->asked(s, request, &body)) {
		works = strncmp(buf_str(&body), SIM_FORBIDDEN, sizeof(SIM_FORBIDDEN) - 2) != 0; /* it may have a message */
		failure = "403 Forbidden";
	} else if (strstr(request, "/subjectaccessreviews")) {
		buf_printf(&body, "{\"status\":{\"allowed\":%s}}", s->lacks_binding ? "false" : "true");
	} else if (strstr(request, "/tokenreviews ")) {
		buf_puts(&body, "{\"status\":{\"authenticated\":true}}");
	} else if (strstr(request, "/proxy/configz ")) {
		buf_puts(&body, "{\"kubeletconfig\":{\"maxPods\":200}}");
	} else if (strstr(request, "/clusterrolebindings ")) {
		s->lacks_binding = false;
		buf_puts(&body, "{}");
	} else if (strstr(request, " /livez") || strstr(request, " /readyz")) {
		buf_puts(&body, "ok");
	} else if (!strncmp(request, "GET /api/v1/pods?fieldSelector=spec.nodeName%3Dm3&", 50) && s->pods) {
		buf_printf(&body, "{\"items\":[%s]}", s->pods);
	} else if (strstr(request, "/eviction ") && s->two_budgets) {
		works = false;
		buf_puts(&body, "{\"message\":\"This pod has more than one PodDisruptionBudget\"}");
	} else if (strstr(request, "/pods?dryRun=All ") && s->admission) {
		works = false;
		if (strstr(s->admission, "denied the request"))
			failure = "400 Bad Request";
		buf_printf(&body, "{\"message\":\"%s\"}", s->admission);
	} else if (strstr(request, "/eviction ")) {
		s->evicted += !strstr(request, "dryRun");
		s->pods = strstr(request, "dryRun") ? s->pods : NULL;
		for (int i = 0; i < SIM_NODES; i++)
			s->nodes[i].off |= s->nodes[i].off_in_drain && !s->pods;
		buf_puts(&body, "{}");
	} else if (!strncmp(request, "DELETE /api/v1/namespaces/default/pods/", 39) && strstr(request, "\"gracePeriodSeconds\":0")) {
		s->pods = NULL;
		buf_puts(&body, "{}");
	} else if (!strncmp(request, "PATCH /api/v1/nodes/m", 21) && strstr(request, "unschedulable")) {
		s->nodes[request[21] - '1'].cordoned = strstr(request, "\"unschedulable\":true");
		buf_puts(&body, "{}");
	} else if (!strncmp(request, "GET /api/v1/nodes/m", 19)) {
		sim_describe(s, request[19] - '1', &body);
	} else if (!strncmp(request, "GET /api/v1/nodes", 17)) {
		buf_puts(&body, "{\"kind\":\"NodeList\",\"items\":[");
		for (int i = 0, n = 0; i < SIM_NODES; i++)
			if (s->nodes[i].listed && (i != 2 || !s->late_m3)) {
				buf_puts(&body, n++ ? "," : "");
				sim_describe(s, i, &body);
			}
		buf_puts(&body, "]}");
		s->late_m3 -= s->late_m3 && s->nodes[2].listed;
	} else if (strstr(request, "/namespaces/kube-system/leases/")) {
		s->renewals += !s->managers_wait;
		buf_printf(&body, "{\"spec\":{\"renewTime\":\"%d\"}}", s->renewals);
	} else if (strstr(request, "/configmaps/kubeadm-config ") && s->installed) {
		buf_printf(&body, "{\"data\":{\"ClusterConfiguration\":\"apiVersion: kubeadm.k8s.io/%s\\n"
			   "kind: ClusterConfiguration\\nkubernetesVersion: %s\\n%s\"}}", sim_api_version(s), s->releases[s->applied],
			   s->upgrade_settings ?: "");
	} else if (strstr(request, "/configmaps/kubeadm-config ") && s->settings) {
		s->kept |= !strncmp(request, "PATCH", 5) && strstr(request, "initial-cluster-state") && strstr(request, ": existing");
		buf_printf(&body, "{\"data\":{\"ClusterConfiguration\":\"%s%s\"}}", s->settings,
			   !s->kept                              ? "" :
			   sim_release(s)->api < KUBEADM_V1BETA4 ? "etcd: {local: {extraArgs: {initial-cluster-state: existing}}}\\n" :
								   "etcd: {local: {extraArgs: [{name: initial-cluster-state, value: existing}]}}\\n");
	} else if (sim_is_for_map(request, sim_release(s)->kubelet_config) && s->settings) {
		buf_puts(&body, "{\"data\":{\"kubelet\":\"apiVersion: kubelet.config.k8s.io/v1beta1\\n"
				"kind: KubeletConfiguration\\nmaxPods: 200\\n\"}}");
	} else {
		int node;

		s->tokens_ended += !strncmp(request, "DELETE /api/v1/namespaces/kube-system/secrets/bootstrap-token-", 62);
		if (sscanf(request, "DELETE /api/v1/nodes/m%d", &node) == 1) {
			s->nodes[node - 1].listed = false;
			s->nodes[node - 1].labels = s->nodes[node - 1].taints = nullptr;
		}
		if (sscanf(request, "PATCH /api/v1/nodes/m%d", &node) == 1 && strstr(request, "\"labels\""))
			s->nodes[node - 1].unmarked = false;
		if (sscanf(request, "PATCH /api/v1/nodes/m%d", &node) == 1 && strstr(request, "\"taints\""))
			s->nodes[node - 1].tainted = strstr(request, ROLE);
		buf_puts(&body, "{}");
	}
	pthread_mutex_unlock(&s->lock);
	buf_printf(answer, "HTTP/1.1 %s\r\nContent-Type: application/json\r\nContent-Length: %zu\r\n\r\n",
		   !works ? failure : strncmp(request, "POST", 4) ? "200 OK" : "201 Created", body.len);
	buf_add(answer, buf_str(&body), body.len);
	buf_release(&body);
}

int sim_ask(typeof(sim_respond) *respond, void *ctx, const struct kube_request *q, struct buf *out)
{
	auto_free char *request = buf_text("%s %s HTTP/1.1\r\n%s\r\n%.*s", q->method, q->path,
					   q->upgrades ? "Connection: Upgrade\r\n" : "", (int)q->len, q->body ?: "");
	auto_buf struct buf answer = BUF_INIT;

	respond(ctx, request, &answer);
	if (!answer.len)
		return 0;
	const char *body = strstr(answer.data, "\r\n\r\n") + 4;

	buf_add(out, body, answer.len - (size_t)(body - answer.data));
	return atoi(strchr(answer.data, ' '));
}

/* ---- a node ---- */

/* The caller frees it. */
static char *sim_path(const char *name)
{
	return *name == '/' ? strs_copy(name) : buf_text("%s/%s", sim_layout.pki, name);
}

const char *sim_text(const struct sim_node *n, const char *name, mode_t *mode)
{
	auto_free char *path = sim_path(name);

	return remote_fake_text(n->fake, path, mode);
}

void sim_file(struct sim_node *n, const char *name, const char *text, mode_t mode)
{
	auto_free char *path = sim_path(name);

	remote_fake_file(n->fake, path, text, mode);
}

static void sim_kubeconfig(const struct sim *s, const struct cert *client, struct buf *out)
{
	char url[64];

	snprintf(url, sizeof(url), "https://" SIM_VIP ":%d", s->api.port);
	kubeconfig_for(out, url, &s->ca, client, "");
}

static void sim_put_login(struct sim_node *n, const char *path, const struct cert *client)
{
	struct buf conf = BUF_INIT;

	sim_kubeconfig(n->sim, client, &conf);
	sim_file(n, path, buf_str(&conf), 0600);
	buf_release(&conf);
}

void sim_put_admin_conf(struct sim_node *n)
{
	sim_put_login(n, "/etc/kubernetes/admin.conf", &n->sim->client);
}

static void sim_start_etcd(struct sim_node *n)
{
	sim_file(n, "etcd/healthcheck-client.crt", n->sim->etcd_client.cert_pem, 0644);
	sim_file(n, "etcd/healthcheck-client.key", n->sim->etcd_client.key_pem, 0600);
	sim_file(n, "/etc/kubernetes/manifests/etcd.yaml",
		 "spec:\n  containers:\n  - command:\n    - etcd\n    - --initial-cluster=m1=https://127.0.1.11:2380\n"
		 "    - --listen-peer-urls=https://127.0.1.11:2380\n    - --name=m1\n", 0600);
	n->etcd = n->etcd_data = true;
	n->member = SIM_STARTED;
}

void sim_init(struct sim_node *n)
{
	const struct sim *s = n->sim;

	sim_file(n, "ca.crt", s->ca.cert_pem, 0644);
	sim_file(n, "ca.key", s->ca.key_pem, 0600);
	sim_file(n, "etcd/ca.crt", s->etcd_ca.cert_pem, 0644);
	sim_file(n, "etcd/ca.key", s->etcd_ca.key_pem, 0600);
	sim_file(n, "front-proxy-ca.crt", s->front.cert_pem, 0644);
	sim_file(n, "front-proxy-ca.key", s->front.key_pem, 0600);
	sim_file(n, "sa.pub", s->sa.pub_pem, 0644);
	sim_file(n, "sa.key", s->sa.key_pem, 0600);
	sim_put_admin_conf(n);
	if (sim_has_super_admin(s))
		sim_put_login(n, "/etc/kubernetes/super-admin.conf", &s->super_admin);
	n->kubelet_conf = n->apiserver = n->listed = true;
	sim_start_etcd(n);
	*n->interrupted = '\0';
}

static bool sim_shared_pki_is_there(const struct sim_node *n)
{
	static const char *const names[] = { "ca.crt", "ca.key", "sa.key", "etcd/ca.key", "front-proxy-ca.key" };

	for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++)
		if (!sim_text(n, names[i], NULL))
			return false;
	return true;
}

/* Returns the index in sim.releases of the version that a script is for, or 0. */
static int sim_release_in(const struct sim *s, const char *script)
{
	const char *version = strstr(script, "version='");
	char name[32] = "v";

	if (version)
		sscanf(version + strcspn(version, "0123456789"), "%30[^']", name + 1);
	for (int i = 0; s->releases[i]; i++)
		if (!strcmp(s->releases[i], name))
			return i;
	return 0;
}

/* One node after the other, and no kubelet before all control planes. */
static int sim_upgrade(struct sim_node *n, const char *script)
{
	struct sim *s = n->sim;
	const char *part = strstr(script, "part='apply'") ? "apply" : "node";

	int release = sim_release_in(s, script);

	assert_true(release);
	snprintf(s->upgrades + strlen(s->upgrades), sizeof(s->upgrades) - strlen(s->upgrades), "%s%d ", part, n->number);
	s->applied = *part == 'a' ? release : s->applied;
	assert_int_equal(s->applied, release);
	assert_int_equal(n->upgraded, n->apiserver ? release : 0);
	*n->upgrading = '\0';
	if (!s->breaks_upgrade)
		return 0;
	snprintf(n->upgrading, sizeof(n->upgrading), "%s %s", part, s->releases[release]);
	s->breaks_upgrade = false;
	return SIM_BREAKS;
}

/* What templates/upgrade/upgrade-plane.sh does. */
static int sim_swap(struct sim_node *n, const char *script)
{
	struct sim *s = n->sim;
	bool undoes = strstr(script, "how='undo'"), fails = s->bad_release == n->number;

	if (strstr(script, "how='resume'"))
		return 0;
	snprintf(s->swaps + strlen(s->swaps), sizeof(s->swaps) - strlen(s->swaps), "%s%d ", undoes ? "undo" : strstr(script, "how='etcd'") ? "etcd" : "", n->number);
	if (undoes) {
		assert_non_null(strstr(n->upgrading, "plane "));
		n->upgraded--;
		*n->upgrading = '\0';
	} else if (strstr(script, "how='plane'") && !fails) {
		n->upgraded = sim_release_in(s, script);
		assert_non_null(strstr(sim_text(n, "/var/lib/hactl/upgrade/plane/new/kubeadm.yaml", &(mode_t){}), s->releases[n->upgraded]));
		snprintf(n->upgrading, sizeof(n->upgrading), "plane %s", s->releases[n->upgraded]);
	}
	return fails ? 3 : 0;
}

/* The other nodes and the API answer meanwhile. */
static void sim_pause(struct sim *s, int ms)
{
	pthread_mutex_unlock(&s->lock);
	clock_sleep(ms);
	pthread_mutex_lock(&s->lock);
}

/* etcd accepts one learner at a time, and kubeadm waits two minutes for its turn. */
static bool sim_await_turn(struct sim *s)
{
	for (int waited_s = 0, i = 0; i < SIM_NODES; i++)
		if (s->nodes[i].member == SIM_LEARNER) {
			if (++waited_s > 120)
				return false;
			sim_pause(s, 1000);
			i = -1;
		}
	return true;
}

static int sim_join_etcd(struct sim_node *n)
{
	struct sim *s = n->sim;
	bool learns = sim_release(s)->learners;

	if (n->member != SIM_NONE || n->etcd_data || !sim_has_quorum(s))
		return 1;
	if (learns && !sim_await_turn(s))
		return SIM_BREAKS;
	s->etcd_joins++;
	n->member = learns ? SIM_LEARNER : SIM_ANNOUNCED;
	if (s->breaks_etcd_join) {
		s->breaks_etcd_join = false;
		return SIM_BREAKS;
	}
	n->etcd = true;
	if (learns)
		sim_pause(s, SIM_LEARNER_MS);
	assert_int_not_equal(n->member, SIM_NONE); /* hactl must leave it alone */
	s->learners += learns;
	sim_start_etcd(n);
	n->unmarked = false;
	*n->interrupted = '\0';
	return 0;
}

/* kubeadm taints a control-plane node unless its configuration lists the taints. */
static void sim_read_config(struct sim_node *n, const char *path)
{
	const char *config = sim_text(n, path, NULL);

	assert_non_null(config);
	n->tainted = !strstr(config, "taints:");
}

/* With the keys that are there, and without starting anything. */
static void sim_init_files(struct sim_node *n)
{
	assert_true(sim_shared_pki_is_there(n));
	sim_init(n);
	n->apiserver = n->etcd = n->etcd_data = false;
	n->member = SIM_NONE;
	strcpy(n->interrupted, "restore");
}

/* What templates/steps/kubeadm-run.sh does; the words are its variables. */
static int sim_kubeadm(struct sim_node *n, const char *script)
{
	if (strstr(script, "verb='upgrade'"))
		return sim_upgrade(n, script);
	if (strstr(script, "verb='init'")) {
		sim_read_config(n, STEPS_INIT_CONFIG);
		if (strstr(script, "part='files'"))
			sim_init_files(n);
		else
			sim_init(n);
		return 0;
	}
	if (n->sim->m3_is_worker && n->number == 3) {
		n->kubelet_conf = n->listed = true;
		return 0;
	}
	if ((n->listed && !n->kubelet_conf) || !sim_shared_pki_is_there(n))
		return 1;
	/* a member that votes at once can cost the quorum, so it must join in a part of its own */
	assert_true(sim_release(n->sim)->learners || !strstr(script, "part='all'"));
	sim_read_config(n, STEPS_JOIN_CONFIG);
	n->kubelet_conf = n->apiserver = n->listed = n->unmarked = true;
	strcpy(n->interrupted, "join");
	return strstr(script, "part='prepare'") ? 0 : sim_join_etcd(n);
}

/* What templates/steps/kubeadm-clean.sh does. */
static void sim_clean(struct sim_node *n, const char *script)
{
	if (strstr(script, "how='reset'")) {
		if (strstr(script, "member='gone'") && !(n->off && n->sim->other_names))
			assert_int_equal(n->member, SIM_NONE);
		else if (n->etcd && sim_has_quorum(n->sim))
			n->member = SIM_NONE;
		n->kubelet_conf = n->apiserver = n->etcd = false;
		n->etcd_data &= n->sim->m3_is_worker && n->number == 3; /* of another program */
	}
	if (!strstr(script, "how='wait'"))
		*n->interrupted = '\0';
}

/* Others that have not started have no name yet, but a number. */
static void sim_initial_cluster(const struct sim_node *n, struct buf *out)
{
	const char *comma = "--initial-cluster=";

	for (int i = 0; i < SIM_NODES; i++) {
		const struct sim_node *o = &n->sim->nodes[i];

		if (o->member == SIM_NONE)
			continue;
		if (o == n || o->member == SIM_STARTED)
			buf_printf(out, "%sm%d=", comma, i + 1);
		else
			buf_printf(out, "%s%x=", comma, 100 + i);
		buf_printf(out, "https://127.0.1.1%d:2380", i + 1);
		comma = ",";
	}
	buf_puts(out, "\n");
}

/* What templates/steps/etcd-start.sh does. */
static void sim_revive(struct sim_node *n, const char *script)
{
	char name[32], url[64];
	struct buf list = BUF_INIT;

	assert_int_equal(n->member, SIM_ANNOUNCED);
	if (!n->etcd) {
		snprintf(name, sizeof(name), "--name=m%d\n", n->number);
		snprintf(url, sizeof(url), "--listen-peer-urls=https://127.0.1.1%d:2380\n", n->number);
		sim_initial_cluster(n, &list);
		assert_non_null(strstr(script, name));
		assert_non_null(strstr(script, url));
		assert_non_null(strstr(script, buf_str(&list)));
		assert_non_null(strstr(script, "    - --initial-cluster-state=existing\n"));
	}
	buf_release(&list);
	sim_start_etcd(n);
}

void sim_take_id(struct sim_node *n, const char *script, size_t len)
{
	const char *at = memmem(script, len, "id='", 4);

	assert_non_null(at);
	at += 4 + strspn(at + 4, "\\'");
	snprintf(n->id, sizeof(n->id), "%.*s", (int)strcspn(at, "\\'"), at);
}

/* What templates/run/job.sh says: how a job that ran ended, or that it did not begin. */
static void sim_follow(struct sim_node *n, const struct remote_exec *e)
{
	char last[sizeof(n->id)];

	if (n->quiet && memmem(e->input, e->input_len, "read -r who begin", 17)) {
		remote_fake_answer(n->fake, "read -r who begin", --n->quiet ? 77 : 0, "ab", ""); /* no whole line */
		return;
	}
	if (n->busy && memmem(e->input, e->input_len, "\njob() {", 8))
		remote_fake_answer(n->fake, "\njob() {", n->busy > 1 ? 75 : 0, "", "");
	if (!memmem(e->input, e->input_len, "\nheard='", 8))
		return;
	memcpy(last, n->id, sizeof(last));
	sim_take_id(n, e->input, e->input_len);
	remote_fake_answer(n->fake, "\nheard='", strcmp(last, n->id) ? 74 : n->job_dies ? 76 : 0, "", "");
}

/* It registers the node if the API does not list it, but cannot give itself a role. */
static void sim_restart_kubelet(struct sim_node *n)
{
	n->kubelet_upgraded = n->new_kubelet ? n->new_kubelet : (n->sim->installed && !strcmp(n->sim->installed, n->sim->releases[1] ?: ""));
	for (int i = 0; i < SIM_NODES; i++)
		assert_true(n->sim->nodes[i].upgraded >= n->kubelet_upgraded || !n->sim->nodes[i].apiserver);
	n->kubelet_stopped = n->sim->managers_wait = false;
	n->unmarked |= !n->listed;
	n->listed = n->kubelet_conf;
}

static void sim_add_number(char list[64], const struct sim_node *n)
{
	snprintf(list + strlen(list), 4, "%s%d ", n->is_machine ? "e" : "", n->number);
}

/* What templates/renew/certs-renew.sh does, and pods-restart.sh if that follows. */
static void sim_renew(struct sim_node *n, const char *script)
{
	struct sim *s = n->sim;

	assert_non_null(strstr(script, "kind: InitConfiguration"));
	assert_non_null(strstr(script, s->configured ? s->configured : ""));
	n->managers_outdated = !strstr(script, "kubelet did not start $name again");
	n->certs = SIM_FRESH;
	sim_add_number(s->renewed, n);
	if (!n->managers_outdated)
		sim_add_number(s->restarted, n);
}

/* What templates/steps/etcd-restore.sh does. */
static void sim_restore(struct sim_node *n, const char *script)
{
	struct sim *s = n->sim;

	if (strstr(script, "how='unpack'")) {
		s->unpacked++;
	} else if (strstr(script, "how='stop'")) {
		n->etcd = n->apiserver = false;
		strcpy(n->interrupted, "restore");
	} else if (strstr(script, "how='leave'")) {
		assert_true(n->etcd || !strcmp(n->interrupted, "restore"));
		n->etcd = n->apiserver = n->etcd_data = false;
		strcpy(n->interrupted, "join after restore");
	} else if (strstr(script, "how='start'")) {
		for (int i = 0; i < SIM_NODES; i++) {
			assert_true(&s->nodes[i] == n || !s->nodes[i].etcd || s->nodes[i].gone);
			s->nodes[i].member = s->machines[i].member = SIM_NONE;
		}
		n->apiserver = false;
		n->etcd = n->etcd_data = true;
		n->off = n->damaged;
		n->member = SIM_STARTED;
		s->leader = n->number - 1;
		strcpy(n->interrupted, "restore");
	} else if (strstr(script, "how='finish'")) {
		n->apiserver = true;
		*n->interrupted = '\0';
	}
}

static void sim_reboot(struct sim_node *n)
{
	n->gone = !n->boots;
	sim_add_number(n->sim->restarted, n);
	remote_fake_answer(n->fake, "kernel/random/boot_id", 0, "another\n", "");
}

/* What templates/upgrade/programs.sh and machine-install.sh install. */
static void sim_install(struct sim_node *n, const char *script)
{
	*(strstr(script, "names='kubeadm'") ? &n->new_kubeadm : &n->new_kubelet) = sim_release_in(n->sim, script);
}

/* Returns the script's exit status. */
static int sim_effect(struct sim_node *n, const char *script)
{
	int status = 0;

	if ((strstr(script, "\njob() {") && n->busy && --n->busy) || (n->sim->ran && n->sim->ran(n, script)))
		return 0;
	if (strstr(script, "\njob() {"))
		sim_take_id(n, script, strlen(script));
	own_follow(n, script);
	if (strstr(script, "kubeadm init --config \"$config\"")) {
		status = sim_kubeadm(n, script);
		assert_true(status == 0 || status == SIM_BREAKS);
		n->kubeadms++;
	} else if (strstr(script, "\nheard='"))
		n->followed++;
	else if (has_template(script, "upgrade-plane.sh"))
		status = sim_swap(n, script);
	else if (strstr(script, "own=/var/lib/hactl/kubelet-server"))
		assert_true(n->kubelet_conf);
	else if (strstr(script, "how='install'") || has_template(script, "machine-install.sh"))
		sim_install(n, script);
	else if (strstr(script, "force-new-cluster"))
		sim_restore(n, script);
	else if (strstr(script, "certs renew all"))
		sim_renew(n, script);
	else if (strstr(script, "names='kube-controller-manager kube-scheduler'"))
		n->managers_outdated = false;
	else if (strstr(script, "ln -sf kubelet-client-hactl.pem"))
		n->kubelet_ended = false;
	else if (strstr(script, "kubelet did not start $name again")) {
		sim_add_number(n->sim->restarted, n);
		if (strstr(script, "kubelet='yes'"))
			sim_restart_kubelet(n);
	}
	else if (strstr(script, "/etc/kubernetes/.etcd.hactl"))
		sim_revive(n, script);
	else if (strstr(script, "systemctl reboot) "))
		sim_reboot(n);
	else if (strstr(script, "; restart_kubelet\n"))
		sim_restart_kubelet(n);
	else if (strstr(script, "/etc/sysctl.d/hactl.conf") && strstr(script, "how='apply'"))
		n->forwarding_off = false;
	else if (strstr(script, "finish-init"))
		sim_clean(n, script);
	else if (strstr(script, "mv -f .keepalived.conf.hactl \"$conf\"")) {
		mode_t mode;
		const char *conf = remote_fake_text(n->fake, "/etc/keepalived/.keepalived.conf.hactl", &mode);
		const char *check = remote_fake_text(n->fake, "/etc/keepalived/.check_apiserver.sh.hactl", &mode);

		assert_non_null(conf);
		assert_non_null(check);
		sim_file(n, "/etc/keepalived/keepalived.conf", conf, 0600);
		sim_file(n, "/etc/keepalived/check_apiserver.sh", check, 0755);
		n->keepalived = true;
	}
	return status;
}

static void sim_tell_file(const struct sim_node *n, const char *key, const char *path, struct buf *out)
{
	mode_t mode;
	const char *text = remote_fake_text(n->fake, path, &mode);

	if (!text)
		return;
	buf_printf(out, "file_%s=", key);
	pki_base64_encode(text, strlen(text), out);
	buf_printf(out, "\nmode_%s=%o\n", key, mode);
}

static void sim_tell_pki(const struct sim_node *n, const char *name, struct buf *out)
{
	char sha[65];
	const char *text;
	mode_t mode;

	text = sim_text(n, name, &mode);
	if (!text || !*text || (n->external_ca && !strcmp(name, "ca.key")))
		return;
	pki_sha256(text, strlen(text), sha);
	buf_printf(out, "pki=%s %s %o\n", name, sha, mode);
}

void sim_tell_pod(const char *name, const char *options, struct buf *out)
{
	buf_printf(out, "manifest=/etc/kubernetes/manifests/%1$s.yaml\t{kind: Pod, metadata: {name: %1$s, namespace: kube-system}, spec: {"
		   "containers: [{command: [%2$s], volumeMounts: [{name: a, mountPath: /etc/kubernetes}, {name: b, mountPath: %3$s}, {name: c, mountPath: %4$s}]}], "
		   "volumes: [{name: a, hostPath: {path: /etc/kubernetes}}, {name: b, hostPath: {path: %3$s}}, {name: c, hostPath: {path: %4$s}}]}}\n",
		   name, options, sim_layout.pki, sim_layout.etcd_dir);
}

static void sim_tell_pods(const struct sim_node *n, struct buf *out)
{
	const struct sim_layout *l = &sim_layout;
	auto_free char *api = buf_text("%s%s--secure-port=%d, --client-ca-file=%s/ca.crt, --etcd-certfile=%s/apiserver-etcd-client.crt, "
				       "'--etcd-servers=https://127.0.0.1:%d'", n->api_options ? n->api_options : "",
				       n->sim->encrypts ? "--encryption-provider-config=/etc/kubernetes/enc.yaml, " : "",
				       n->sim->api.port, l->pki, l->pki, n->sim->uses_machines || n->uses_proxy ? atoi(strchr(PLANE_ETCD_PROXY, ':') + 1) : l->etcd_port);
	auto_free char *etcd = buf_text("--data-dir=%s, --trusted-ca-file=%s/etcd/ca.crt, '--listen-client-urls=https://127.0.0.1:%d', "
					"'--listen-peer-urls=https://127.0.1.%d:%d'%s", n->sim->etcd_disks ? "/data/etcd" : l->etcd_dir,
					l->pki, l->etcd_port, sim_host(n), l->peer_port, n->sim->etcd_options ?: "");
	bool aside = !strcmp(n->interrupted, "restore");

	if (n->apiserver || aside)
		sim_tell_pod("kube-apiserver", api, out);
	if (n->etcd || aside)
		sim_tell_pod("etcd", etcd, out);
}

static void sim_tell_kubernetes(const struct sim_node *n, struct buf *out)
{
	static const char *const pki[] = { "ca.crt", "ca.key", "sa.key", "sa.pub", "front-proxy-ca.crt", "front-proxy-ca.key",
					   "etcd/ca.crt", "etcd/ca.key", PLANE_CHOICES_FILE, "/etc/kubernetes/admin.conf" };

	if (remote_fake_text(n->fake, "/etc/kubernetes/admin.conf", NULL))
		buf_puts(out, "has=admin.conf\n");
	if (n->kubelet_conf)
		buf_puts(out, "has=kubelet.conf\nkubelet_enabled=enabled\n");
	if (n->apiserver)
		buf_puts(out, "has=manifests/kube-apiserver.yaml\n");
	if (n->etcd)
		buf_puts(out, "has=manifests/etcd.yaml\n");
	if (n->waits)
		buf_printf(out, "listen=%d etcd\n", sim_layout.etcd_port);
	sim_tell_pods(n, out);
	if (n->etcd_data)
		buf_puts(out, "etcd_data=yes\n");
	if (*n->interrupted)
		buf_printf(out, "begun=%s\n", n->interrupted);
	for (size_t i = 0; i < sizeof(pki) / sizeof(*pki); i++)
		sim_tell_pki(n, pki[i], out);
}

void sim_tell_cert(const char *name, const struct cert *c, struct buf *out)
{
	buf_printf(out, "cert=%s ", name);
	pki_base64_encode(c->cert_pem, strlen(c->cert_pem), out);
	buf_puts(out, "\n");
}

/* What templates/run/certs.sh would print. */
static void sim_tell_certs(const struct sim_node *n, struct buf *out)
{
	const struct sim *s = n->sim;
	const struct cert *const certs[] = { &s->api_cert, &s->ends_soon, &s->ended };

	if (n->is_machine)
		return;
	sim_tell_cert("kubelet-client-current.pem", n->kubelet_ended ? &s->ended : &s->api_cert, out);
	if (!n->apiserver)
		return;
	if (sim_text(n, "/etc/kubernetes/super-admin.conf", NULL))
		sim_tell_cert("super-admin.conf", certs[n->certs], out);
	sim_tell_cert("apiserver.crt", certs[n->certs], out);
	sim_tell_cert("scheduler.conf", certs[n->certs], out);
	if (n->managers_outdated)
		buf_puts(out, "outdated=kube-scheduler\n");
}

static void sim_tell_programs(const struct sim_node *n, struct buf *out)
{
	const char *has = n->sim->installed ? n->sim->installed : *n->sim->releases;

	buf_puts(out, n->lacks_curl ? "" : "curl=yes\n");
	buf_printf(out, "nft=yes\narping=yes\nkeepalived=2.2.7\nkubeadm=%s\nkubelet=%s\n", n->new_kubeadm ? n->sim->releases[n->new_kubeadm] : has,
		   n->new_kubelet ? n->sim->releases[n->new_kubelet] : n->sim->old_kubelets ? *n->sim->releases : has);
}

static void sim_tell_units(const struct sim_node *n, struct buf *out)
{
	buf_printf(out, "kubelet_active=%s\nkeepalived_active=%sactive\n",
		   n->kubelet_stopped || !(n->is_machine ? n->etcd : n->kubelet_conf) ? "inactive" : trouble_kubelet(n->number - 1), n->keepalived ? "" : "in");
}

/* What templates/cluster/unit-state.sh would print. Of two lines for a unit, the first one counts. */
static void sim_answer_units(const struct sim_node *n)
{
	auto_buf struct buf out = BUF_INIT;

	buf_puts(&out, n->facts ?: "");
	sim_tell_units(n, &out);
	remote_fake_answer(n->fake, SIM_UNIT, 0, out.data, "");
}

/* What templates/run/facts.sh would print now. */
static void sim_facts(const struct sim_node *n, struct buf *out)
{
	long long now = clock_wall_ms() + n->ahead_ms;

	buf_printf(out, "clock_begin=%lld.%03d\nhostname=%c%d\nmachine_id=id%d\nos=Debian GNU/Linux 12\nos_id=debian \nsystemd=yes\n"
		   "addr=lo0 127.0.1.%d/24\nswap=0\ncni=10-net.conflist\n"
		   "cri_socket=/run/containerd/containerd.sock\nvip_answers=no\n", now / 1000, (int)(now % 1000), sim_letter(n),
		   n->number, n->number + (n->is_machine ? SIM_NODES : 0), sim_host(n));
	if (n->sim->bare || n->forwarding_off)
		buf_puts(out, "forwarding_off=ipv4/ip_forward \n");
	if (n->cgroup_v1)
		buf_puts(out, "cgroup_v1=refused\n");
	if (!n->sim->bare && !n->bare)
		sim_tell_programs(n, out);
	if (n->apiserver || !strcmp(n->interrupted, "restore"))
		buf_printf(out, "control_plane=%s\n", n->sim->releases[n->upgraded]);
	buf_printf(out, "upgrading=%s\n", n->upgrading);
	if (n->sim->resolved_m1 && n->number == 1)
		buf_puts(out, "systemd-resolved_active=active\n");
	if (n->sim->resolv_conf && n->kubelet_conf)
		buf_printf(out, "resolv_conf=%s\n", n->sim->resolv_conf);
	if (n->sim->etcd_disks && !n->etcd_data)
		buf_puts(out, "etcd_disk_empty=yes\n");
	sim_tell_units(n, out);
	buf_puts(out, n->facts ? n->facts : "");
	if (n->sim->tells)
		n->sim->tells(n, out);
	if (n->keepalived)
		buf_puts(out, "keepalived_enabled=enabled\n");
	if (n->keepalived && n->number == 1)
		buf_puts(out, "addr=lo0 " SIM_VIP "/24\n");
	sim_tell_file(n, "keepalived.conf", "/etc/keepalived/keepalived.conf", out);
	sim_tell_file(n, "check_apiserver.sh", "/etc/keepalived/check_apiserver.sh", out);
	sim_tell_kubernetes(n, out);
	sim_tell_certs(n, out);
	own_tell(n, out);
	buf_printf(out, "clock=%lld.%03d\nend=1\n", now / 1000, (int)(now % 1000));
}

/* ---- a connection to a node ---- */

static int sim_lose(struct sim_remote *r, struct err *err)
{
	r->lost = true;
	return err_set(err, ERR_CONNECT, ": lost the connection (");
}

/* Counts a call under the lock; is it the one that fails? */
static bool sim_count(struct sim_node *n)
{
	struct sim *s = n->sim;
	bool fails = ++s->calls == s->fail_at;

	if (fails)
		snprintf(s->failed, sizeof(s->failed), "%c%d", sim_letter(n), n->number);
	n->gone |= fails && s->fail_for_good;
	if (s->killed)
		return true;
	s->killed = fails && s->fail_everywhere;
	return fails;
}

/* Answers cluster_reaches(). */
static void sim_reach(struct sim_node *n, const struct remote_exec *e)
{
	static const char start[] = "https://127.0.1.1";
	const char *url = memmem(e->input, e->input_len, start, sizeof(start) - 1);
	int port = url ? atoi(url + sizeof(start) + 1) : 0;
	bool there = port == 10250 ? n->sim->kubelet_port : url && port == sim_layout.peer_port && sim_etcd_runs(&n->sim->nodes[url[sizeof(start) - 1] - '1']);
	const char *machine = memmem(e->input, e->input_len, "https://127.0.1.2", sizeof(start) - 1);

	if (url && port == n->sim->api.port)
		there = n->sim->nodes[url[sizeof(start) - 1] - '1'].api_listens;
	if (machine)
		there = sim_etcd_runs(&n->sim->machines[machine[sizeof(start) - 1] - '1']);
	if (memmem(e->input, e->input_len, "https://10.96.0.1:443", 21))
		there = n->sim->service_ms && clock_ms() >= n->sim->service_ms;
	remote_fake_answer(n->fake, "time_connect", 0, there ? "0.000312" : "0.000000", "");
}

static void sim_answer_survey(const struct sim_node *n)
{
	auto_free char *usual = buf_text("manager=apt\nid=debian\nmajor=12\narch=x86_64\ncontainer=yes\n"
					 "programs=ip ping curl openssl nft iptables conntrack pgrep modprobe containerd \nhas_cas=yes\n"
					 "own_source=https://example.org/core:/stable:/v1.%d\n", releases_minor(*n->sim->releases));

	remote_fake_answer(n->fake, "put manager", 0, n->survey ?: usual, "");
}

static int sim_exec(struct remote *remote, const struct remote_exec *e, struct remote_result *res, struct err *err)
{
	struct sim_remote *r = (struct sim_remote *)remote;
	struct sim_node *n = r->node;
	struct sim *s = n->sim;
	struct buf facts = BUF_INIT;
	const struct strs *scripts;
	bool fails, cut;
	size_t before;
	int rc;

	clock_spend(SIM_SCRIPT_MS);
	pthread_mutex_lock(&s->lock);
	fails = sim_count(n);
	if (r->lost || (fails && (!s->fail_late || s->calls != s->fail_at))) {
		pthread_mutex_unlock(&s->lock);
		return sim_lose(r, err);
	}
	if (s->late && memmem(e->input, e->input_len, s->late, strlen(s->late))) {
		s->late = NULL;
		pthread_mutex_unlock(&s->lock);
		return remote_timed_out(e, res, "", "is still running", err);
	}
	cut = s->cuts && memmem(e->input, e->input_len, s->cuts, strlen(s->cuts));
	if (cut) {
		s->cuts = NULL;
		n->gone = s->cut_for_good;
	}
	if (memmem(e->input, e->input_len, "time_connect", 12))
		sim_reach(n, e);
	if (memmem(e->input, e->input_len, SIM_UNIT, strlen(SIM_UNIT)))
		sim_answer_units(n);
	if (memmem(e->input, e->input_len, "ss -Hltn sport", 14))
		remote_fake_answer(n->fake, "ss -Hltn sport", 0, sim_etcd_runs(n) || n->waits ? "LISTEN\n" : "", "");
	sim_answer_survey(n);
	remote_fake_answer(n->fake, "/etc/sysctl.d/hactl.conf", 0, n->forwarding_off ? "set forwarding\n" : "", "");
	if (memmem(e->input, e->input_len, "put end 1", 9)) {
		sim_facts(n, &facts);
		remote_fake_answer(n->fake, "put end 1", 0, buf_str(&facts), "");
		buf_release(&facts);
	}
	sim_follow(n, e);
	scripts = remote_fake_scripts(n->fake);
	before = scripts->n;
	if (s->m2_waits_as_learner && n->number == 2 && memmem(e->input, e->input_len, "verb=", 5)) {
		n->member = SIM_LEARNER;
		n->etcd = true;
		pthread_mutex_unlock(&s->lock);
		return n->fake->ops->exec(n->fake, e, res, err);
	}
	rc = n->fake->ops->exec(n->fake, e, res, err);
	if (rc == 0 && scripts->n > before && sim_effect(n, scripts->v[before]) == SIM_BREAKS) /* the frame ends with the status */
		res->out.data[res->out.len - 2] = res->err.data[res->err.len - 2] = '0' + SIM_BREAKS;
	pthread_mutex_unlock(&s->lock);
	return rc == 0 && (fails || cut) ? sim_lose(r, err) : rc;
}

/* The lock: a call like others. */
static int sim_hold(struct remote *remote, const struct remote_exec *e, struct remote_result *res, struct err *err)
{
	struct sim_remote *r = (struct sim_remote *)remote;
	struct sim *s = r->node->sim;
	bool fails;

	pthread_mutex_lock(&s->lock);
	fails = sim_count(r->node);
	pthread_mutex_unlock(&s->lock);
	if (fails || r->lost)
		return sim_lose(r, err);
	buf_puts(&res->out, e->until);
	return 0;
}

static int sim_beat(struct remote *remote)
{
	(void)remote;
	return 0;
}

bool sim_etcd_listens(const struct sim_remote *r)
{
	bool there;

	pthread_mutex_lock(&r->node->sim->lock);
	there = !r->lost && sim_etcd_runs(r->node);
	pthread_mutex_unlock(&r->node->sim->lock);
	return there;
}

/* To the node's etcd alone, and to the ports that others listen on. */
static int sim_tunnel(struct remote *remote, const char *host, int port, int *fd, struct err *err)
{
	struct sim_remote *r = (struct sim_remote *)remote;
	int pair[2];

	if (strcmp(host, "127.0.0.1") || port != sim_layout.etcd_port || !sim_etcd_listens(r))
		return err_set(err, ERR_CONNECT, "nothing listens at '%s:%d'", host, port);
	assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair), 0);
	server_take(&r->node->gateway, pair[1]);
	*fd = pair[0];
	return 0;
}

static void sim_close(struct remote *remote)
{
	free(remote);
}

struct remote *sim_connect(void *ctx, const struct inv_node *inv, const char *address, _Atomic enum remote_contact *contact,
					 struct err *err)
{
	static const struct remote_ops ops = { .exec = sim_exec, .hold = sim_hold, .beat = sim_beat, .tunnel = sim_tunnel,
					       .close = sim_close };
	static const struct remote_ops here = { .exec = sim_exec, .hold = sim_hold, .beat = sim_beat, .close = sim_close };
	struct sim *s = ctx;
	struct sim_remote *r = calloc(1, sizeof(*r));
	bool fails;

	(void)address;
	(void)contact;
	if (!r)
		abort();
	*r = (struct sim_remote){ .remote = { .ops = s->on_m1 && inv->name[1] == '1' ? &here : &ops, .name = inv->name, .log = s->log }, .node = &(inv->is_etcd ? s->machines : s->nodes)[inv->name[1] - '1'] };
	pthread_mutex_lock(&s->lock);
	r->node->gone &= !r->node->back_ms || clock_ms() < r->node->back_ms;
	fails = sim_count(r->node) || r->node->gone;
	pthread_mutex_unlock(&s->lock);
	if (!fails)
		return &r->remote;
	sim_lose(r, err);
	free(r);
	return NULL;
}

/* ---- all of it ---- */

/* Scripts that only read, and the frame of remote_get(). */
static bool only_reads(const char *script)
{
	static const char *const templates[] = { "facts.sh", "probe.sh", "diagnose.sh", "status.sh", "upgrade-check.sh", "restart-check.sh",
						 "machine-survey.sh", "machine-source.sh", "containerd-survey.sh", "containerd-try.sh", "settings-look.sh",
						 "unit-state.sh", "kubeadm-judge.sh" };
	static const char *const lines[] = { "ip -o addr show to \"$vip\"", "systemctl -q is-active keepalived || echo no", "get_file",
					     "how='check'\n", "how='list'\n", "'%{time_connect}' \"$url\" || :",
					     "cat /var/lib/hactl/kubelet-server 2>/dev/null || :", "cat runtime/started",
					     "ls /var/lib/hactl/installing ", "ss -Hltn sport", "ls -A -- \"$volume\"" };

	for (size_t i = 0; i < sizeof(templates) / sizeof(*templates); i++)
		if (has_template(script, templates[i]))
			return true;
	for (size_t i = 0; i < sizeof(lines) / sizeof(*lines); i++)
		if (strstr(script, lines[i]))
			return true;
	return false;
}

int sim_count_snapshots(const struct sim *s)
{
	int count = 0;

	for (const struct sim_node *n = s->nodes; n < s->nodes + SIM_NODES; n++) {
		const struct strs *ran = remote_fake_scripts(n->fake);

		for (size_t i = 0; i < ran->n; i++)
			count += has_template(ran->v[i], "snapshot-store.sh") && strstr(ran->v[i], "how='keep'");
	}
	return count;
}

size_t sim_count_effects(struct sim *s, const char *scripts[SIM_NODES])
{
	size_t sum = s->writes;

	for (struct sim_node *n = s->nodes; n < s->nodes + SIM_NODES; n++) {
		for (const struct strs *ran = remote_fake_scripts(n->fake); n->judged < ran->n; n->judged++)
			if (!only_reads(ran->v[n->judged]))
				n->effects++, n->last_effect = ran->v[n->judged];
		sum += n->effects + remote_fake_puts(n->fake)->n;
		scripts[n->number - 1] = n->last_effect;
	}
	return sum;
}

static void sim_boot(struct sim *s, struct sim_node *n, int number)
{
	struct buf new_kubeconfig = BUF_INIT;

	*n = (struct sim_node){ .sim = s, .number = number, .fake = remote_fake() };
	server_start_at(&n->gateway, &s->etcd_server, "127.0.0.1");
	shutdown(n->gateway.listen_fd, SHUT_RDWR); /* it has only tunnels, and each thread slows the clock */
	n->gateway.ctx = n;
	n->gateway.respond = sim_etcd_respond;
	remote_fake_answer(n->fake, "", 0, "", ""); /* any other script: well done */
	remote_fake_answer(n->fake, "ActiveEnterTimestampMonotonic", 0, number == 1 ? "yes\n10000\n" : "no\n10000\n", "");
	sim_kubeconfig(s, &s->client, &new_kubeconfig);
	remote_fake_answer(n->fake, "kubeconfig user --config", 0, buf_str(&new_kubeconfig), "");
	buf_release(&new_kubeconfig);
}

void sim_start_node(struct sim *s, int number)
{
	sim_boot(s, &s->nodes[number - 1], number);
}

void sim_start_machines(struct sim *s)
{
	for (int i = 0; i < SIM_NODES; i++) {
		sim_boot(s, &s->machines[i], i + 1);
		s->machines[i].is_machine = true;
	}
}

void sim_move_etcd(struct sim *s)
{
	for (struct sim_node *n = s->nodes, *e = s->machines; n < s->nodes + SIM_NODES; n++, e++) {
		sim_file(e, "etcd/ca.crt", s->etcd_ca.cert_pem, 0644);
		sim_file(e, "etcd/ca.key", s->etcd_ca.key_pem, 0600);
		sim_start_etcd(e);
		e->facts = SIM_DROP_IN;
		n->etcd = n->etcd_data = false;
		n->member = SIM_NONE;
	}
	s->etcd_options = ", --initial-cluster-state=existing";
	s->uses_machines = true;
}

void sim_replace_node(struct sim_node *n)
{
	bool listed = n->listed;
	enum sim_member member = n->member;

	server_stop(&n->gateway);
	remote_close(n->fake);
	sim_start_node(n->sim, n->number);
	n->listed = listed;
	n->member = member;
}

static const char *const *sim_releases_from(const char *release)
{
	static const char *const all[] = { SIM_OLD, SIM_OLD_NEXT, SIM_OLD_LATER, SIM_EARLIER, SIM_PREVIOUS, SIM_RELEASE, NULL };
	const char *const *at = all;

	if (releases_minor(SIM_RELEASE) != releases_minor(NULL))
		fail_msg("hactl's default release is now 1.%d; change tests/unit/release.h", releases_minor(NULL));
	while (*at && strcmp(*at, release) != 0)
		at++;
	assert_non_null(*at);
	return at;
}

#define SIM_CERTS(s) \
	{ &(s)->ca, &(s)->etcd_ca, &(s)->etcd_server, &(s)->etcd_client, &(s)->front, &(s)->sa, &(s)->api_cert, &(s)->client, \
	  &(s)->ends_soon, &(s)->ended, &(s)->super_admin }

static void sim_make_certs(struct sim *s)
{
	s->ca = cert_make(&(struct cert_spec){ .cn = "kubernetes", .ca = 1, .to_s = 3650 * 86400L });
	s->etcd_ca = cert_make(&(struct cert_spec){ .cn = "etcd-ca", .ca = 1, .to_s = 3650 * 86400L });
	s->front = cert_make(&(struct cert_spec){ .cn = "front-proxy-ca", .ca = 1, .to_s = 3650 * 86400L });
	s->sa = cert_make(&(struct cert_spec){ .cn = "sa" });
	s->api_cert = cert_make(&(struct cert_spec){ .cn = "kube-apiserver", .by = &s->ca, .san = "IP:" SIM_VIP, .to_s = 365 * 86400 });
	s->ends_soon = cert_make(&(struct cert_spec){ .cn = "kube-apiserver", .by = &s->ca, .to_s = 80 * 86400 });
	s->ended = cert_make(&(struct cert_spec){ .cn = "kube-apiserver", .by = &s->ca, .from_s = -7200, .to_s = -3600 });
	s->etcd_server = cert_make(&(struct cert_spec){ .cn = "etcd", .by = &s->etcd_ca, .san = "IP:127.0.0.1" });
	s->etcd_client = cert_make(&(struct cert_spec){ .cn = "kube-etcd-healthcheck-client", .by = &s->etcd_ca, .to_s = 365 * 86400 });
	s->client = cert_make(&(struct cert_spec){ .cn = "kubernetes-admin", .by = &s->ca, .to_s = 365 * 86400,
						   .org = sim_has_super_admin(s) ? "kubeadm:cluster-admins" : "system:masters" });
	s->super_admin = cert_make(&(struct cert_spec){ .cn = "kubernetes-super-admin", .org = "system:masters", .by = &s->ca });
}

/* OpenSSL is slow, so the next cluster gets the same ones. Some last only an hour. */
static void sim_give_certs(struct sim *s)
{
	static struct sim maker;
	static time_t made;
	struct cert *const kept[] = SIM_CERTS(&maker), *const own[] = SIM_CERTS(s);

	if (maker.releases != s->releases || time(NULL) - made > 60) {
		for (size_t i = 0; i < sizeof(kept) / sizeof(*kept); i++)
			cert_release(kept[i]);
		maker.releases = s->releases;
		made = time(NULL);
		sim_make_certs(&maker);
	}
	for (size_t i = 0; i < sizeof(kept) / sizeof(*kept); i++)
		*own[i] = cert_copy(kept[i]);
}

void sim_start_with(struct sim *s, const char *release)
{
	*s = (struct sim){ .releases = sim_releases_from(release), .uses_tls = getenv("HANDSHAKES") };
	sim_running = s;
	pthread_mutex_init(&s->lock, NULL);
	sim_give_certs(s);
	test_ca = s->ca; /* whom the server lets in */
	server_start_at(&s->api, &s->api_cert, "0.0.0.0"); /* each node has an API server */
	s->api.ctx = s;
	s->api.respond = sim_respond;
	test_ca = s->etcd_ca;
	for (int i = 1; i <= SIM_NODES; i++)
		sim_start_node(s, i);
}

void sim_start(struct sim *s)
{
	sim_start_with(s, SIM_RELEASE);
}

void sim_stop(struct sim *s)
{
	struct cert *const certs[] = SIM_CERTS(s);

	sim_running = NULL;
	memo_forget();
	server_stop(&s->api);
	for (int i = 0; i < SIM_NODES; i++) {
		server_stop(&s->nodes[i].gateway);
		remote_close(s->nodes[i].fake);
	}
	for (int i = 0; i < SIM_NODES && s->machines[i].fake; i++) {
		server_stop(&s->machines[i].gateway);
		remote_close(s->machines[i].fake);
	}
	for (size_t i = 0; i < sizeof(certs) / sizeof(*certs); i++)
		cert_release(certs[i]);
	pthread_mutex_destroy(&s->lock);
}
