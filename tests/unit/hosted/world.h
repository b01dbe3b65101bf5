/*
 * The three simulated nodes as the hosts of the guest "a", which has no workers. Tests run whole
 * commands, in a directory with the guest's hactl.yaml and kubeadm.yaml, and with hosts.yaml.
 * Requests need no TLS, and the clock is virtual.
 *
 * The linker sends the program's calls here: see HOSTED in the Makefile.
 */
#ifndef TESTS_HOSTED_WORLD_H
#define TESTS_HOSTED_WORLD_H

#include "../command.h"
#include "kubeadm.h"
#include "../snapshot/stream.h"
#include "connect/connect.h"
#include "hosted/parts.h"
#include "kube/parts.h"
#include "kubeadm/releases.h"
#include "round/outage.h"

#define WORLD_PORT 7443
#define SPACE "/api/v1/namespaces/hosted-a"
#define SETS "/apis/apps/v1/namespaces/hosted-a/daemonsets/"
#define GUEST_YAML "apiVersion: hactl/v1\nkind: Cluster\nname: a\nendpoint: " SIM_VIP ":7443\nhostedBy: hosts.yaml\n" \
		   "kubeadm: {config: kubeadm.yaml, files: files}\n"
#define KUBEADM_YAML "apiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\n"
#define WORLD_TEST(name) cmocka_unit_test_setup_teardown(name, world_start, world_stop)

struct world_host {
	bool api_off, etcd_off; /* of the guest's replica */
	bool has_dir, has_data;
	enum sim_member member;
	json_t *labels;
	const char *timer; /* its lines of facts-own.sh, or other facts; may be NULL */
	char facts[512];
};

static struct world {
	struct sim sim;        /* the management cluster */
	json_t *hosts, *guest; /* the objects of the two APIs: store.h */
	json_t *saved;         /* the guest's, at its last snapshot */
	struct world_host host[SIM_NODES];
	struct cert ca;
	long days;             /* of new certificates; 0 for the period of kubeadm's configuration */
	int leader, pods;      /* of the guest's etcd; how many have ever started */
	int writes;            /* to the APIs and etcd, by the last command */
	struct buf said;       /* its stdout and stderr */
	struct buf snapshot;   /* as etcd sends it */
	/* Answers a request before the guest's API server on a host does, and returns the status; or 0. May be NULL. */
	int (*asked)(int host, const struct kube_request *q, struct buf *out);
	int (*heard)(int port, const struct kube_request *q, struct buf *out); /* the same for any request */
	void (*started)(int host);                                             /* an API server; may be NULL */
	char dir[32];
	int renewals;
} world;
static pthread_mutex_t world_lock = PTHREAD_MUTEX_INITIALIZER;

/* ---- pods ---- */

/* set is "etcd", "control-plane" or "balancer". Borrowed; NULL if there is none. */
static inline json_t *world_pod(const char *set, int host)
{
	auto_free char *start = buf_text(SPACE "/pods/%s-m%d-", set, host + 1);
	const char *path;

	PLANE_EACH(path, world.hosts)
		if (!strncmp(path, start, strlen(start)))
			return json_object_get(world.hosts, path);
	return NULL;
}

static inline bool world_mentions(const json_t *object, const char *text)
{
	auto_free char *all = json_dumps(object, 0);

	return all && strstr(all, text);
}

static inline bool world_runs(const char *set, int host)
{
	const json_t *container = json_array_get(json_find(world_pod(set, host), "status.containerStatuses"), 0);

	return !world.sim.nodes[host].gone && json_is_true(json_object_get(container, "ready"));
}

/* One with the option --no-such-option ends at once. */
static inline void world_start_pod(const char *set, int host, const json_t *template)
{
	auto_free char *path = buf_text(SPACE "/pods/%s-m%d-%d", set, host + 1, ++world.pods);
	json_t *pod = json_deep_copy(template);
	bool fails = world_mentions(pod, "--no-such-option");
	struct world_host *h = &world.host[host];

	json_object_set_new(json_object_get(pod, "spec"), "nodeName", json_sprintf("m%d", host + 1));
	json_object_set_new(pod, "status", json_pack("{s:s, s:[{s:s, s:b, s:i, s:{s:{}}}]}", "phase", "Running", "containerStatuses", "name", set,
						     "ready", !fails, "restartCount", 3 * fails, "state", fails ? "terminated" : "running"));
	store_put(world.hosts, path, pod);
	if (world.started && !strcmp(set, "control-plane"))
		world.started(host);
	if (strcmp(set, "etcd"))
		return;
	h->has_dir = h->has_data = true;
	if (world_mentions(json_object_get(world.hosts, SPACE "/configmaps/cluster"), "STATE\": \"new\""))
		h->member = SIM_STARTED;
}

/* What the controller of DaemonSets and the kubelets do. */
static inline void world_keep_set(const char *name)
{
	auto_free char *path = buf_text(SETS "%s", name);
	json_t *set = json_object_get(world.hosts, path);
	bool is_balancer = !strcmp(name, "balancer");
	int wanted = 0, ready = 0;

	for (int i = 0; set && i < SIM_NODES; i++) {
		const json_t *pod = world_pod(name, i);
		bool belongs = is_balancer || json_object_get(world.host[i].labels, "hosted.hactl/a");
		bool is_old = !json_equal(json_find(pod, "metadata.labels"), json_find(set, "spec.template.metadata.labels"));
		auto_free char *own = buf_text(SPACE "/pods/%s", json_find_text(pod, "metadata.name"));

		if (!belongs || (is_balancer && is_old))
			json_object_del(world.hosts, own);
		if (belongs && !world_pod(name, i))
			world_start_pod(name, i, json_find(set, "spec.template"));
		wanted += belongs;
		ready += world_runs(name, i);
	}
	json_object_set_new(set, "status", json_pack("{s:i, s:i}", "desiredNumberScheduled", wanted, "numberReady", ready));
}

/* ---- the guest's etcd and API; each returns the HTTP status, or 0 if nothing listens ---- */

static inline bool world_etcd_runs(int host)
{
	return !world.host[host].etcd_off && world.host[host].member && world_runs("etcd", host);
}

static inline bool world_has_quorum(void)
{
	int votes = 0;

	for (int i = 0; i < SIM_NODES; i++)
		if (world.host[i].member == SIM_STARTED)
			votes += world_etcd_runs(i) ? 1 : -1;
	return votes > 0;
}

static inline int world_list_members(struct buf *out)
{
	auto_json json_t *all = json_pack("{s:[]}", "members");

	for (int i = 0; i < SIM_NODES; i++)
		if (world.host[i].member)
			json_array_append_new(json_object_get(all, "members"),
				json_pack("{s:o, s:o, s:[o], s:b}", "ID", json_sprintf("%d", 100 + i), "name", json_sprintf("m%d", i + 1), "peerURLs",
					  json_sprintf("https://127.0.1.1%d:%d", i + 1, WORLD_PORT + HOSTED_PORT_PEER),
					  "isLearner", world.host[i].member == SIM_LEARNER));
	return store_reply(out, 200, all);
}

static inline int world_etcd(int host, const struct kube_request *q, struct buf *out)
{
	const char *what = strrchr(q->path, '/') + 1, *id = q->body ? memmem(q->body, q->len, "ID\":\"", 5) : NULL;
	int meant = id ? atoi(id + 5) - 100 : 0;

	if (!world_etcd_runs(host))
		return 0;
	if (!strcmp(what, "list"))
		return world_list_members(out);
	if (!strcmp(what, "status")) {
		buf_printf(out, "{\"header\":{\"member_id\":\"%d\",\"cluster_id\":\"9\"},\"version\":\"%s%s\",\"raftIndex\":\"8\",\"leader\":\"%d\"}",
			   100 + host, world.sim.etcd ?: releases_get(SIM_RELEASE)->etcd, world.sim.etcd ? "" : ".4", world_has_quorum() ? 100 + world.leader : 0);
		return 200;
	}
	if (!strcmp(what, "Snapshot")) {
		json_decref(world.saved);
		world.saved = json_deep_copy(world.guest);
		buf_add(out, world.snapshot.data, world.snapshot.len);
		return 200;
	}
	if (!world_has_quorum())
		return store_reply(out, 503, NULL);
	world.writes += id || !strcmp(what, "add");
	if (!strcmp(what, "add") && q->body)
		world.host[strstr(q->body, "127.0.1.1")[9] - '1'].member = SIM_LEARNER;
	else if (!strcmp(what, "transfer-leadership"))
		world.leader = meant;
	else if (id)
		world.host[meant].member = strcmp(what, "remove") ? SIM_STARTED : SIM_NONE;
	buf_puts(out, !strcmp(what, "range") && world.sim.range ? world.sim.range : "{}");
	return 200;
}

static inline int world_api(int host, const struct kube_request *q, struct buf *out)
{
	int status;

	if (world.host[host].api_off || !world_runs("control-plane", host) || !world_etcd_runs(host) || !world_has_quorum())
		return 0;
	if (world.asked && (status = world.asked(host, q, out)))
		return status;
	if (plane_matches(q->path, "/@(ready|live)z*"))
		buf_puts(out, "ok");
	else if (plane_matches(q->path, "@(*reviews|*/default/token|/apis|/apis/*labelSelector=hactl-proof)")) /* smoke tests */
		buf_puts(out, "{\"status\":{\"allowed\":true,\"authenticated\":true}}");
	else if (strstr(q->path, "/leases/kube-"))
		buf_printf(out, "{\"spec\":{\"renewTime\":\"%d\"}}", ++world.renewals);
	else
		return store_serve(world.guest, q, out);
	return 200;
}

/* ---- the management cluster ---- */

/* Adds labels to the nodes of sim.h. */
static inline int world_nodes(const struct kube_request *q, struct buf *out)
{
	int status = sim_ask(sim_respond, &world.sim, q, out), number;
	auto_json json_t *answer = json_loads(buf_str(out), 0, NULL), *patch = json_loadb(q->body ?: "", q->len, 0, NULL);
	json_t *node;

	if (sscanf(q->path, "/api/v1/nodes/m%d", &number) == 1) {
		store_merge(world.host[number - 1].labels, (json_t *)json_find(patch, "metadata.labels"));
		store_merge((json_t *)json_find(answer, "metadata.labels"), world.host[number - 1].labels);
	}
	JSON_EACH(node, json_object_get(answer, "items"))
		store_merge((json_t *)json_find(node, "metadata.labels"), world.host[json_find_text(node, "metadata.name")[1] - '1'].labels);
	buf_clear(out);
	return store_reply(out, status, answer);
}

static inline bool world_is_about(const struct kube_request *q, const char *name)
{
	return strstr(q->path, name) || (q->body && memmem(q->body, q->len, name, strlen(name)));
}

static inline int world_management(const struct kube_request *q, struct buf *out)
{
	int status;

	if (!strncmp(q->path, "/api/v1/nodes", 13))
		status = world_nodes(q, out);
	else if (strstr(q->path, "hosted") || strstr(q->path, "/namespaces?") || world_is_about(q, "hactl-restart"))
		status = store_serve(world.hosts, q, out);
	else
		return sim_ask(sim_respond, &world.sim, q, out);
	if (!strcmp(q->method, "DELETE") && strstr(q->path, "/pods/")) /* its successor takes a moment */
		return status;
	world_keep_set("etcd");
	world_keep_set("control-plane");
	world_keep_set("balancer");
	return status;
}

/* ---- requests ---- */

typeof(kube_request) __wrap_kube_request;
typeof(kube_header) __wrap_kube_header;
typeof(kube_served) __wrap_kube_served;

/* Returns the port. Sets *host if the client connects to one of them. */
static inline int world_target(const struct kube *k, int *host)
{
	const char *address = k->to_host ?: k->config.host;

	*host = strncmp(address, "127.0.1.1", 9) ? 0 : address[9] - '1';
	return k->to_host ? k->to_port : k->config.port;
}

static inline int world_route(int host, int port, const struct kube_request *q, struct buf *out)
{
	int status = world.heard ? world.heard(port, q, out) : 0;

	if (status)
		return status;
	if (port == WORLD_PORT + HOSTED_PORT_ETCD)
		return world_etcd(host, q, out);
	world.writes += strcmp(q->method, "GET") && !strstr(q->path, "dryRun") && !strstr(q->path, "reviews");
	if (port == WORLD_PORT + HOSTED_PORT_API)
		return world_api(host, q, out);
	if (port == world.sim.api.port)
		return world_management(q, out);
	for (int i = 0; port == WORLD_PORT && !status && i < SIM_NODES; i++)
		status = world_api(i, q, out);
	return status;
}

/* The hosts' own, which hactl reaches through a session. */
static inline int world_own_etcd(const struct kube *k, const struct kube_request *q, struct buf *out)
{
	const struct sim_remote *r = k->dial.ctx ? (struct sim_remote *)((const struct node *)k->dial.ctx)->remote : NULL;

	return r && sim_etcd_listens(r) ? sim_ask(sim_etcd_respond, r->node, q, out) : 0;
}

int __wrap_kube_request(struct kube *k, const struct kube_request *q, struct kube_answer *a, struct err *err)
{
	int host, port = world_target(k, &host), troubled = trouble_request(k, q, a, err);

	clock_spend(SIM_REQUEST_MS);
	if (troubled)
		return troubled < 0 ? -1 : 0;
	buf_clear(&a->body);
	pthread_mutex_lock(&world_lock);
	a->status = port == sim_layout.etcd_port ? world_own_etcd(k, q, &a->body) : world_route(host, port, q, &a->body);
	pthread_mutex_unlock(&world_lock);
	if (!a->status)
		return err_set(err, ERR_CONNECT, "nothing listens at port %d", port);
	trouble_answer(q, a);
	return q->take && a->status == 200 ? q->take(q->ctx, a->body.data, a->body.len, err) : 0;
}

const char *__wrap_kube_header(const struct kube *k, const char *name)
{
	(void)k;
	return strcasecmp(name, "grpc-status") ? "" : "0";
}

int __wrap_kube_served(struct kube *k, int timeout_ms, int64_t *expires, struct err *err)
{
	(void)k, (void)timeout_ms, (void)err;
	*expires = time(NULL) + (world.days ?: 365) * 86400;
	return 0;
}

typeof(pki_check_pair) __wrap_pki_check_pair;

/* Reading each client's key is slow. */
int __wrap_pki_check_pair(const char *cert_name, const char *cert, size_t cert_len, const char *key_name, const char *key,
			  size_t key_len, struct err *err)
{
	(void)cert, (void)key;
	return cert_len && key_len ? 0 : err_set(err, ERR_FAILED, "'%s' does not match '%s'", key_name, cert_name);
}

/* ---- scripts ---- */

typeof(remote_run) __wrap_remote_run, __real_remote_run, __wrap_remote_check, __real_remote_check;
typeof(connect_node) __wrap_connect_node;
typeof(round_watch_api) __wrap_round_watch_api;

static inline const char *world_var(const struct remote_cmd *cmd, const char *name)
{
	for (const struct remote_var *v = cmd->vars; v && v->name; v++)
		if (!strcmp(v->name, name))
			return v->value;
	return "";
}

static inline void world_kubeadm(const struct remote_cmd *cmd, struct buf *out)
{
	const char *how = world_var(cmd, "how");
	auto_json json_t *settings = json_object();
	auto_err struct err err = ERR_INIT;
	auto_buf struct buf config = BUF_INIT;
	long long period_ns;

	buf_puts(&config, world_var(cmd, "config"));
	for (enum plane_doc doc = 0; doc < PLANE_DOCS; doc++)
		assert_true(plane_read_doc(settings, doc, "config", &config, &err) >= 0);
	assert_int_equal(kubeadm_duration(json_string_value(json_object_get(settings, HOSTED_PERIOD)) ?: "8760h", &period_ns), 0);
	long life_s = world.days * 86400 ?: (long)(period_ns / 1000000000);

	if (!strcmp(how, "keys"))
		made_keys(settings, world_var(cmd, "files"), &world.ca, life_s, out);
	else if (!strcmp(how, "pods"))
		made_pods(settings, out);
	else if (!strcmp(how, "user"))
		made_kubeconfig(settings, &world.ca, "user", life_s, out);
	else
		made_maps(settings, world.guest);
	assert_int_equal(!*world_var(cmd, "dns"), !plane_is_default(settings, "dns/disabled"));
	assert_int_equal(!*world_var(cmd, "proxy"), !plane_is_default(settings, "proxy/disabled"));
}

/* data may be NULL. */
static inline void world_replace_etcd(const json_t *data)
{
	for (int i = 0; i < SIM_NODES; i++)
		world.host[i].member = SIM_NONE;
	json_decref(world.guest);
	world.guest = json_deep_copy(data) ?: json_object();
}

static inline void world_script(struct world_host *h, const struct remote_cmd *cmd, struct buf *out)
{
	const char *script = cmd->script;

	if (has_template(script, "hosted-kubeadm.sh"))
		world_kubeadm(cmd, out);
	if (!*world_var(cmd, "space"))
		return;
	if (strstr(script, "MemAvailable") || strstr(script, "df -Pk \"$dir\""))
		buf_puts(out, "9000000\n");
	if (strstr(script, "member\" ] || echo no") && !h->has_data)
		buf_puts(out, "no\n");
	if (strstr(script, "rm -rf \"$dir/etcd\""))
		h->has_data = false;
	if (strstr(script, "delete_snapshots /var/lib/hactl/snapshots/hosted/"))
		h->timer = NULL;
	if (strstr(script, "delete_guest \"$dir\"")) {
		world_replace_etcd(NULL);
		h->has_dir = h->has_data = false;
	}
	if (strstr(script, "mv \"$dir/restore/snapshot/data\"")) {
		world_replace_etcd(world.saved);
		world.leader = (int)(h - world.host);
		h->member = SIM_STARTED;
	}
}

static inline int world_exec(typeof(remote_run) *run, struct remote *r, const struct remote_cmd *cmd, struct remote_result *res, struct err *err)
{
	if (remote_is_local(r))
		return run(r, cmd, res, err);
	struct world_host *h = &world.host[r->name[1] - '1'];
	auto_buf struct buf unread = BUF_INIT;

	snprintf(h->facts, sizeof(h->facts), "control_plane=%s\n%s%s", world.sim.installed, h->has_dir ? "guests=a \n" : "", h->timer ?: "");
	if (run(r, cmd, res, err) < 0)
		return -1;
	pthread_mutex_lock(&world_lock);
	world_script(h, cmd, res ? &res->out : &unread);
	pthread_mutex_unlock(&world_lock);
	return 0;
}

int __wrap_remote_run(struct remote *r, const struct remote_cmd *cmd, struct remote_result *res, struct err *err)
{
	return world_exec(__real_remote_run, r, cmd, res, err);
}

int __wrap_remote_check(struct remote *r, const struct remote_cmd *cmd, struct remote_result *res, struct err *err)
{
	return world_exec(__real_remote_check, r, cmd, res, err);
}

struct remote *__wrap_connect_node(void *ctx, const struct inv_node *n, const char *address, _Atomic enum remote_contact *contact, struct err *err)
{
	(void)ctx;
	return sim_connect(&world.sim, n, address, contact, err);
}

struct probe *__wrap_round_watch_api(struct run *r)
{
	(void)r;
	return NULL;
}

/* ---- for tests ---- */

static inline void world_write(const char *path, const char *text)
{
	FILE *f = fopen(path, "w");

	assert_non_null(f);
	fputs(text, f);
	fclose(f);
}

static inline void hactl(int status, const char *line)
{
	world.writes = 0;
	command_run(status, line, &world.said);
}

static inline void assert_said(const char *text)
{
	if (!strstr(buf_str(&world.said), text))
		fail_msg("'%s' is not in: %s", text, buf_str(&world.said));
}

static inline void world_write_files(void)
{
	auto_free char *hosts = buf_text("apiVersion: hactl/v1\nkind: Cluster\nname: t\nendpoint: " SIM_VIP ":%d\nschedulable: true\ncontrolPlane:\n"
					 "- {name: m1, address: 127.0.1.11}\n- {name: m2, address: 127.0.1.12}\n"
					 "- {name: m3, address: 127.0.1.13}\n", world.sim.api.port);

	assert_int_equal(chdir(MUST(mkdtemp(world.dir))), 0);
	assert_int_equal(system("mkdir -p files/etc/kubernetes"), 0);
	setenv("HOME", world.dir, 1);
	setenv("XDG_STATE_HOME", world.dir, 1);
	world_write("hosts.yaml", hosts);
	world_write("hactl.yaml", GUEST_YAML);
	world_write("kubeadm.yaml", KUBEADM_YAML);
	world_write("files" ETC "notes.txt", "kubeadm.files needs a file\n");
}

/* The management cluster runs, and the guest does not exist. */
static inline int world_start(void **state)
{
	(void)state;
	world = (struct world){ .hosts = json_object(), .guest = json_object(), .dir = "/tmp/hosted-XXXXXX" };
	world.ca = cert_make(&(struct cert_spec){ .cn = "kubernetes", .ca = 1, .to_s = 3650 * 86400L });
	snapshot_stream(&world.snapshot);
	sim_start(&world.sim);
	world.sim.installed = SIM_RELEASE;
	for (int i = 0; i < SIM_NODES; i++) {
		sim_init(&world.sim.nodes[i]);
		world.sim.nodes[i].keepalived = true;
		world.sim.nodes[i].kubelet = world.sim.installed;
		world.sim.nodes[i].facts = world.host[i].facts;
		world.host[i].labels = json_object();
	}
	world_write_files();
	return 0;
}

static inline int world_stop(void **state)
{
	auto_free char *remove = buf_text("rm -r %s", world.dir);

	(void)state;
	command_print_to(-1);
	sim_stop(&world.sim);
	for (int i = 0; i < SIM_NODES; i++)
		json_decref(world.host[i].labels);
	json_decref(world.hosts);
	json_decref(world.guest);
	json_decref(world.saved);
	cert_release(&world.ca);
	buf_release(&world.said);
	buf_release(&world.snapshot);
	return chdir("/") || system(remove);
}

#endif
