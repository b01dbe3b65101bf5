/*
 * Answers hactl's calls from model.h. After each effect, it checks the model and saves the state, which is what a kill at that moment
 * would leave. It opens no socket, and the clock is virtual.
 *
 * The linker sends the program's calls here: see ROTATED in the Makefile.
 */
#ifndef TESTS_ROTATE_CALLS_H
#define TESTS_ROTATE_CALLS_H

#include "../command.h"
#include "../fake.h"
#include "../snapshot/stream.h"
#include "../trouble.h"
#include "base/file.h"
#include "connect/connect.h"
#include "kube/parts.h"
#include "model.h"
#include "round/outage.h"
#include "tmpl/tmpl.h"

#define MAX_MOMENTS 400

static struct site {
	const char *off;       /* the name of a node, or NULL */
	const char *cni_token; /* on the worker, or NULL */
	const char *saved;     /* the objects in the last snapshot */
	const struct files *stubborn; /* a process that also accepts the first keys, or NULL */
	int stale_requests;
	int clock_s[NODES]; /* ahead of the operator's */
	bool has_kube_proxy;
	int probes; /* each node has a pod that is not ready for so many requests after its kubelet starts */
	int unready[NODES], most_unready; /* requests that are left; nodes at a time */
	/* Acts on a script before the model does. true: done. May be NULL. */
	bool (*ran)(struct machine *n, const struct remote_cmd *cmd, struct buf *out);
	int (*range)(const struct kube_request *q, struct buf *out); /* lists etcd's keys; may be NULL */
	const char *stranger;  /* a worker w2 joins once the record has this text; or NULL */
	bool logs;             /* calls go through pkg/transport/remote, which is slower */
	const char *tolerated; /* faults with this text, or NULL */
	/* of the last command */
	struct buf said;
	char *fault;
	int restarts[PROCESSES];
	int renewals;
	char dir[32];
} site;
static struct history {
	struct state v[MAX_MOMENTS]; /* the first one is from before the command */
	int n;
} history;
static pthread_mutex_t site_lock = PTHREAD_MUTEX_INITIALIZER;

static inline const char *read_local(const char *path)
{
	auto_err struct err err = ERR_INIT;
	auto_buf struct buf text = BUF_INIT;

	assert_int_equal(file_read(path, 64 << 20, &text, &err), 0);
	return keep(buf_str(&text));
}

static inline void write_local(const char *path, const char *text)
{
	auto_close int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC, 0600);

	assert_int_equal(write(fd, text, strlen(text)), strlen(text));
}

static inline void note_effect(void)
{
	now.kubeconfig = read_local("kubeconfig");
	if (!memcmp(&now, &history.v[history.n - 1], sizeof(now))) /* NOLINT(bugprone-suspicious-memory-comparison): both are static */
		return;
	assert_true(history.n < MAX_MOMENTS);
	history.v[history.n++] = now;
	site.fault = site.fault ?: find_fault();
	if (site.fault && site.tolerated && strstr(site.fault, site.tolerated))
		free(TAKE(site.fault));
}

/* ---- scripts ---- */

static inline const char *var(const struct remote_cmd *cmd, const char *name)
{
	for (const struct remote_var *v = cmd->vars; v && v->name; v++)
		if (!strcmp(v->name, name))
			return v->value;
	return "";
}

static inline void print_blocks(const char *key, const char *pem, struct buf *out)
{
	auto_free char *lines = strs_copy(pem);

	for (char *rest = lines, *line; (line = strsep(&rest, "\n")) && *line;) {
		if (strstr(line, "-BEGIN "))
			buf_printf(out, "%s=", key);
		buf_printf(out, "%s%c", line, strstr(line, "-END ") ? '\n' : '|');
	}
}

static inline char *describe_file(const struct files *f, const char *path)
{
	const char *text = file(f, path), *name = strstr(path, PKI) ? path + strlen(PKI) : strrchr(path, '/') + 1;
	auto_buf struct buf out = BUF_INIT;
	char sum[65];

	pki_sha256(text, strlen(text), sum);
	if (plane_matches(name, "@(*ca.crt|*ca.key|sa.*|hactl-bridge.pem|hactl-retired.pem|admin.conf)"))
		buf_printf(&out, "pki=%s %s 600\n", strstr(path, PKI) ? name : path, sum);
	if (plane_matches(name, "@(*.crt|*.conf|kubelet*.pem)") && *cert_in(f, path)) {
		const char *cert = cert_in(f, path), *key = strstr(cert, "-----BEGIN EC") ?: strstr(cert, "-----BEGIN PRIV");

		buf_printf(&out, "cert=%s %s\n", name, base64(cert, key ? (size_t)(key - cert) : strlen(cert), false));
	}
	if (strstr(path, ".conf"))
		buf_printf(&out, "has=%s\ncert=%s:ca.crt %s\n", name, name, CODED(cas_in(f, path)));
	if (strstr(path, MANIFESTS))
		buf_printf(&out, "has=manifests/%s\nmanifest=%s\t%s\n", name, path, text);
	if (!strcmp(path, RECORD))
		buf_printf(&out, "rotation=%.*s\n", (int)strcspn(text, "\n"), text);
	if (!strcmp(name, PLANE_SECRETS_FILE))
		buf_printf(&out, "ring=%.*s\n", (int)strcspn(strstr(text, "state: ") + 7, "\n"), strstr(text, "state: ") + 7);
	if (plane_matches(name, "@(upgrading|installing|untested|trying|runtime|undo)"))
		buf_printf(&out, "%s=%s\n", strcmp(name, "undo") ? name : "drilled", text);
	if (plane_matches(name, "@(admin.conf|etcd/ca.crt|etcd/healthcheck-client.*)"))
		for (const char *line = text; *line; line = strchr(line, '\n') + 1)
			buf_printf(&out, "status_%s=%.*s\n", strrchr(path, '/') + 1, (int)strcspn(line, "\n"), line);
	if (!strcmp(name, PLANE_CHOICES_FILE))
		buf_printf(&out, "own=record choices %s", text);
	if (!strcmp(path, PLANE_ETCD_MOVE))
		buf_printf(&out, "own=file %s %s\n", path, sum);
	if (!strcmp(path, BEGUN))
		buf_printf(&out, "begun=%s\n", text);
	if (plane_matches(name, "@(ca.crt|sa.pub|hactl-retired.pem)"))
		print_blocks(strstr(name, "retired") ? "retired" : "trusted", text, &out);
	return strs_copy(buf_str(&out));
}

/* What facts.sh, certs.sh and status.sh print. */
static inline void print_facts(const struct machine *n, struct buf *out)
{
	double clock = (double)clock_wall_ms() / 1000 + site.clock_s[INDEX(n)];

	buf_printf(out, "clock_begin=%.3f\nhostname=%s\nmachine_id=id%d\nos=Debian GNU/Linux 12\nos_id=debian \nsystemd=yes\naddr=lo0 127.0.1.1%d/24\n"
		   "swap=0\ncni=10-net.conflist\ncri_socket=/run/containerd/containerd.sock\ncurl=yes\nnft=yes\narping=yes\nkeepalived=2.2.7\n"
		   "kubeadm=%s\nkubelet=%s\nkubelet_enabled=enabled\nkubelet_active=%s\nkubelet_server=https://" VIP ":6443\n",
		   clock, node_names[INDEX(n)], INDEX(n), INDEX(n) + 1, model_release, model_release, trouble_kubelet(INDEX(n)));
	if (INDEX(n) < SERVERS)
		buf_printf(out, "control_plane=%s\netcd_data=yes\nkeepalived_enabled=enabled\nkeepalived_active=%sactive\n", model_release, n->yields ? "in" : "");
	if (INDEX(n) == now.holder)
		buf_puts(out, "addr=lo0 " VIP "/24\n");
	if (n->has_left)
		buf_puts(out, "begun=join after restore\n");
	for (int i = 0; paths[i]; i++)
		if (n->disk.text[i] && !(n->has_left && strstr(paths[i], MANIFESTS)))
			buf_puts(out, MEMO(describe_file(&n->disk, paths[i]), "facts %d %p", i, n->disk.text[i]));
	buf_printf(out, "status_server=https://" VIP ":6443\nclock=%.3f\nend=1\n", clock);
}

static inline void restart_counted(struct machine *n, enum process p)
{
	int unready = 0;

	restart(n, p);
	site.restarts[p]++;
	if (p == KUBELET)
		site.unready[INDEX(n)] = site.probes;
	EACH_NODE(other)
		unready += site.unready[INDEX(other)] > 0;
	site.most_unready = unready > site.most_unready ? unready : site.most_unready;
}

/* What keys-place.sh does. */
static inline void place_keys(struct machine *n, const struct remote_cmd *cmd)
{
	auto_free char *lines = strs_copy(var(cmd, "files"));

	set_file(&n->disk, PENDING, "yes\n");
	note_effect();
	for (char *rest = lines, *coded; (coded = strsep(&rest, ":")) && rest;) {
		auto_err struct err err = ERR_INIT;
		auto_buf struct buf text = BUF_INIT;

		assert_int_equal(pki_base64_decode(coded, strlen(coded), &text, &err), 0);
		set_file(&n->disk, strsep(&rest, "\n"), buf_str(&text));
		assert_true(history.n < MAX_MOMENTS);
		history.v[history.n++] = now; /* no process has seen it */
	}
	for (int p = 0; p < PROCESSES; p++)
		if (p == KUBELET ? *var(cmd, "kubelet") : !!strstr(var(cmd, "names"), process_names[p]))
			restart_counted(n, p);
	for (int i = 0; paths[i]; i++) /* what these two load without a restart */
		if (plane_matches(paths[i], "*/@(apiserver*|front-proxy-client|server|peer|healthcheck-client|admin).@(crt|key|conf)"))
			n->loaded[API].text[i] = n->loaded[ETCD].text[i] = n->disk.text[i];
	n->is_down = false;
	note_effect();
	set_file(&n->disk, PENDING, "");
}

static inline void move_vip(void)
{
	for (int i = 0; i < SERVERS && (now.nodes[now.holder].yields || !runs(&now.nodes[now.holder], API)); i++)
		now.holder = (now.holder + 1) % SERVERS;
}

static inline void restore_etcd(struct machine *n, const char *how)
{
	n->has_left |= !strcmp(how, "leave");
	if (strcmp(how, "start"))
		return;
	now.objects = site.saved;
	now.leader = INDEX(n);
}

/* Stands for the reset and the join that follows. */
static inline void join_again(struct machine *n)
{
	if (n->has_left)
		n->disk = now.nodes->disk;
	for (int i = 0; paths[i]; i++)
		if (!plane_matches(paths[i], "@(" ETC "*|/var/lib/kubelet/*)") || !strcmp(paths[i], RECORD))
			n->disk.text[i] = NULL;
	make_kubelet(n, &now.nodes->disk);
	n->has_left = n->was_removed = false;
	set_file(&n->disk, BEGUN, "");
	restart_all();
}

/* For site.ran, where nodes join again and are tested. */
static inline bool run_rejoin(struct machine *n, const struct remote_cmd *cmd, struct buf *out)
{
	const char *name = cmd->name ?: "";

	if (!strcmp(name, "untested"))
		set_file(&n->disk, "/var/lib/hactl/untested", var(cmd, "since"));
	else if (!strcmp(name, "verify-pod.sh"))
		buf_puts(out, "\n"); /* no pause image, so no pod: verify/test_new.c has those */
	else if (!strcmp(name, "kubeadm-clean.sh") && !strcmp(var(cmd, "how"), "reset"))
		join_again(n);
	else
		return false;
	return true;
}

static inline void run_script(struct machine *n, const struct remote_cmd *cmd, struct buf *out)
{
	const char *script = cmd->script;

	if (site.ran && site.ran(n, cmd, out))
		return;
	if (strstr(script, "put end 1") || has_template(script, "unit-state.sh"))
		print_facts(n, out);
	else if (has_template(script, "keys-place.sh"))
		place_keys(n, cmd);
	else if (has_template(script, "keys-users.sh"))
		buf_printf(out, "/var/lib/kubelet/pods/1/token:%s\n/etc/cni/net.d/calico-kubeconfig:%s\n", n->mounted,
			   INDEX(n) == SERVERS && site.cni_token ? site.cni_token : "");
	else if (has_template(script, "proof-token.sh"))
		buf_puts(out, n->mounted);
	else if (has_template(script, "client-cert.sh"))
		buf_puts(out, new_login(&n->disk, var(cmd, "user"), var(cmd, "groups")));
	else if (strstr(script, "force-new-cluster"))
		restore_etcd(n, var(cmd, "how"));
	else if (*var(cmd, "record"))
		set_file(&n->disk, var(cmd, "record"), "");
	else if (strstr(script, "; restart_kubelet\n"))
		restart_counted(n, KUBELET);
	else if (has_template(script, "kubelet-server.sh"))
		n->is_lent = *var(cmd, "server");
	else if (strstr(script, "systemctl start keepalived"))
		n->yields = strstr(script, "systemctl stop keepalived");
	else if ((strstr(script, "cat /var/lib/hactl/kubelet-server") && n->is_lent) || (strstr(script, "keepalived || echo no") && n->yields) ||
		 (strstr(script, "ip -o addr show to") && INDEX(n) == now.holder))
		buf_puts(out, "any text\n");
	move_vip();
}

/* ---- connections ---- */

typeof(remote_run) __wrap_remote_run, __real_remote_run, __wrap_remote_check, __real_remote_check;
typeof(remote_get) __wrap_remote_get, __real_remote_get;
typeof(remote_put) __wrap_remote_put, __real_remote_put;
typeof(connect_node) __wrap_connect_node;
typeof(clock_poll_pause) __wrap_clock_poll_pause, __real_clock_poll_pause;
typeof(round_watch_api) __wrap_round_watch_api;

static inline struct machine *machine(const char *name)
{
	return &now.nodes[*name == 'w' ? SERVERS : name[1] - '1'];
}

int __wrap_remote_run(struct remote *r, const struct remote_cmd *cmd, struct remote_result *res, struct err *err)
{
	auto_buf struct buf out = BUF_INIT;

	pthread_mutex_lock(&site_lock);
	run_script(machine(r->name), cmd, &out);
	note_effect();
	pthread_mutex_unlock(&site_lock);
	if (site.logs) {
		remote_fake_answer(r, "", 0, buf_str(&out), "");
		return __real_remote_run(r, cmd, res, err);
	}
	res->status = 0;
	buf_puts(&res->out, buf_str(&out));
	return 0;
}

int __wrap_remote_check(struct remote *r, const struct remote_cmd *cmd, struct remote_result *res, struct err *err)
{
	auto_remote_result struct remote_result unread = REMOTE_RESULT_INIT;

	return __wrap_remote_run(r, cmd, res ?: &unread, err);
}

int __wrap_remote_get(struct remote *r, const char *const *asked, size_t n, struct buf *texts, bool *found, size_t max, struct err *err)
{
	(void)max, (void)err;
	pthread_mutex_lock(&site_lock);
	for (size_t i = 0; i < n; i++) {
		const char *text = file(&machine(r->name)->disk, asked[i]);

		found[i] = *text;
		if (found[i])
			buf_puts(&texts[i], text);
	}
	pthread_mutex_unlock(&site_lock);
	return 0;
}

int __wrap_remote_put(struct remote *r, const struct remote_file *files, size_t n, struct strs *changed, struct err *err)
{
	pthread_mutex_lock(&site_lock);
	for (const struct remote_file *f = files; f < files + n; f++) {
		auto_free char *text = strndup(f->data, f->len);

		if (!strstr(f->path, "/snapshots/")) /* no part of the node's setup */
			set_file(&machine(r->name)->disk, f->path, text);
	}
	note_effect();
	pthread_mutex_unlock(&site_lock);
	return site.logs ? __real_remote_put(r, files, n, changed, err) : 0;
}

struct remote *__wrap_connect_node(void *ctx, const struct inv_node *n, const char *address, _Atomic enum remote_contact *contact, struct err *err)
{
	struct remote *r;

	(void)address, (void)contact;
	if (site.off && !strcmp(site.off, n->name)) {
		err_set(err, ERR_CONNECT, "No route to host");
		return NULL;
	}
	r = remote_fake();
	r->name = n->name;
	r->log = ((const struct connect *)ctx)->log;
	return r;
}

/* Programs read their token's file once a minute. */
bool __wrap_clock_poll_pause(struct clock_poll *p)
{
	int64_t left = p->deadline_ms - clock_ms();

	p->max_ms = left > p->max_ms ? (int)left : p->max_ms; /* keeps the length of the whole wait */
	pthread_mutex_lock(&site_lock);
	EACH_NODE(n)
		if (left <= 0 && p->max_ms >= 60000)
			n->token = n->mounted;
	pthread_mutex_unlock(&site_lock);
	return __real_clock_poll_pause(p);
}

struct probe *__wrap_round_watch_api(struct run *r)
{
	(void)r;
	return NULL;
}

/* ---- requests; each function returns the HTTP status, or 0 if there is no connection ---- */

/* Takes the object. */
static inline int reply(const struct kube_request *q, struct buf *out, json_t *object)
{
	auto_json json_t *own = object;

	return store_reply(out, strcmp(q->method, "POST") || strstr(q->path, "/v3/") ? 200 : 201, own);
}

static inline int ask_etcd(const struct machine *own, const struct kube_request *q, struct buf *out)
{
	auto_json json_t *members = json_array();

	if (strstr(q->path, "/Snapshot")) {
		site.saved = now.objects;
		snapshot_stream(out);
		return 200;
	}
	if (strstr(q->path, "/range") && site.range)
		return site.range(q, out);
	if (strstr(q->path, "/range") && strstr(q->body, CODED("/registry/namespaces/")))
		return reply(q, out, json_pack("{s:[{s:s}]}", "kvs", "mod_revision", "3"));
	if (strstr(q->path, "/transfer-leadership"))
		now.leader = atoi(strstr(q->body, "ID\":\"") + 5) - 100;
	EACH_SERVER(n)
		if (!n->has_left && !n->was_removed)
			json_array_append_new(members, json_pack("{s:o, s:s, s:[o]}", "ID", json_sprintf("%d", 100 + INDEX(n)), "name", node_names[INDEX(n)],
								 "peerURLs", json_sprintf("https://127.0.1.1%d:2380", INDEX(n) + 1)));
	return reply(q, out, json_pack("{s:{s:o, s:s}, s:s+, s:s, s:o, s:O}", "header", "member_id", json_sprintf("%d", 100 + INDEX(own)), "cluster_id", "7",
				       "version", releases_get(model_release)->etcd, ".4", "raftIndex", "8", "leader", json_sprintf("%d", 100 + now.leader), "members", members));
}

static inline int print_node(const struct machine *n, struct buf *out)
{
	buf_printf(out, "{\"metadata\":{\"name\":\"%s\",\"labels\":{%s}},\"status\":{\"addresses\":[{\"type\":\"InternalIP\",\"address\":\"127.0.1.1%d\"}],"
		   "\"nodeInfo\":{\"kubeletVersion\":\"%s\"},\"conditions\":[{\"type\":\"Ready\",\"status\":\"%s\"}]}}", node_names[INDEX(n)],
		   INDEX(n) < SERVERS ? "\"node-role.kubernetes.io/control-plane\":\"\"" : "", INDEX(n) + 1, model_release, n->is_down ? "Unknown" : "True");
	return 200;
}

static inline int print_nodes(struct buf *out)
{
	const char *before = "{\"kind\":\"NodeList\",\"items\":[";

	EACH_NODE(n) {
		if (n->was_removed)
			continue;
		buf_puts(out, before);
		print_node(n, out);
		before = ",";
	}
	if (site.stranger && strstr(file(&now.nodes->disk, RECORD), site.stranger))
		buf_puts(out, ",{\"metadata\":{\"name\":\"w2\"}}");
	buf_puts(out, "]}");
	return 200;
}

static inline int print_probed_pod(const struct machine *n, struct buf *out)
{
	int *left = &site.unready[INDEX(n)];

	buf_printf(out, "{\"items\":[{\"metadata\":{\"namespace\":\"shop\",\"name\":\"web\",\"uid\":\"1\"},\"spec\":{\"containers\":[{\"readinessProbe\":{}}]},"
		   "\"status\":{\"conditions\":[{\"type\":\"Ready\",\"status\":\"%s\"}]}}]}", *left ? "False" : "True");
	*left -= *left > 0;
	return 200;
}

static inline int ask_store(const struct kube_request *q, struct buf *out)
{
	if (!strcmp(q->method, "GET"))
		return store_serve(MEMO(json_loads(now.objects, 0, NULL), "objects %p", now.objects), q, out);
	auto_json json_t *all = json_loads(now.objects, 0, NULL);
	int status = store_serve(all, q, out);

	set_objects(all);
	if (!json_find(object_at(STORED_TOKEN), "data.token"))
		fill_stored_token();
	return status;
}

static inline int ask_api(const struct files *api, const struct kube_request *q, struct buf *out)
{
	auto_json json_t *body = q->body ? json_loadb(q->body, q->len, 0, NULL) : NULL;
	const char *path = q->path;

	if (site.probes && strstr(path, "/pods?fieldSelector=spec.nodeName"))
		return print_probed_pod(machine(strstr(path, "%3D") + 3), out);
	if (strstr(path, "/configz"))
		return reply(q, out, json_pack("{s:{s:i}}", "kubeletconfig", "maxPods", 110));
	if (strstr(path, "/api/v1/nodes"))
		return path[13] == '/' ? print_node(machine(path + 14), out) : print_nodes(out);
	if (strstr(path, "reviews") || strstr(path, "/default/token") || strstr(path, "dryRun"))
		return reply(q, out, json_pack("{s:{s:b, s:b, s:s}}", "status", "allowed", 1, "authenticated",
					       accepts_token(file(api, PKI "sa.pub"), json_find_text(body, "spec.token")), "token", token_of(file(api, PKI "sa.key"))));
	if (strstr(path, "/jwks"))
		return reply(q, out, json_pack("{s:O}", "keys", key_set(file(api == site.stubborn ? &first.nodes->disk : api, PKI "sa.pub"))));
	if (strstr(path, "fieldSelector=type"))
		return reply(q, out, json_pack("{s:[O*]}", "items", object_at(strstr(path, "bootstrap") ? JOIN_TOKEN : STORED_TOKEN)));
	if (strstr(path, "/leases/"))
		buf_printf(out, "{\"spec\":{\"renewTime\":\"%d\"}}", ++site.renewals);
	else if (strstr(path, "/metrics"))
		buf_printf(out, "\nserviceaccount_stale_tokens_total %d\n", site.stale_requests);
	else if (site.has_kube_proxy && plane_matches(path, "/apis/apps/v1/daemonsets*"))
		buf_puts(out, "{\"items\":[{\"metadata\":{\"namespace\":\"kube-system\",\"name\":\"kube-proxy\"}}]}");
	else if (plane_matches(path, "/apis/apps/*@(dns|kube-proxy)*"))
		buf_puts(out, "{}");
	else if (strstr(path, "/apis") || (strstr(path, "Selector=") && !strstr(path, "Selector=status.phase%3DRunning")))
		buf_puts(out, "{\"items\":[]}");
	else if (strstr(path, "/api/"))
		return ask_store(q, out);
	else
		buf_puts(out, "ok");
	return 200;
}

static inline bool lets_in(const struct files *server, const char *cas, const struct kube *k)
{
	const char *cert = keep(buf_str(&k->config.cert));

	return accepts(file(server, cas), cert, CLIENT) || (server == site.stubborn && accepts(file(&first.nodes->disk, cas), cert, CLIENT));
}

static inline const struct machine *target_of(const struct kube *k)
{
	const char *host = k->to_host ?: k->config.host;

	if (!strcmp(host, "127.0.0.1"))
		return machine(((const struct node *)k->dial.ctx)->name);
	return &now.nodes[strcmp(host, VIP) ? host[9] - '1' : now.holder];
}

/* hactl is a client like any other. */
static inline int route(const struct kube *k, const struct kube_request *q, struct buf *out)
{
	int port = k->to_host ? k->to_port : k->config.port;
	enum process p = port == 2379 ? ETCD : port == 6443 ? API : KUBELET;
	const struct machine *n = target_of(k);
	const struct files *server = &n->loaded[p];

	if (n->is_down || n->has_left || n->was_removed)
		return 0;
	if (!k->anonymous && !accepts(keep(buf_str(&k->config.ca)), file(server, p == ETCD ? PKI "etcd/server.crt" : PKI "apiserver.crt"), SERVER))
		return 0;
	if (p == ETCD)
		return lets_in(server, PKI "etcd/ca.crt", k) ? ask_etcd(n, q, out) : 0;
	if (!lets_in(server, PKI "ca.crt", k))
		return 401;
	return p == API ? ask_api(server, q, out) : 403;
}

typeof(kube_request) __wrap_kube_request;
typeof(kube_header) __wrap_kube_header;
typeof(kube_served) __wrap_kube_served;

int __wrap_kube_request(struct kube *k, const struct kube_request *q, struct kube_answer *a, struct err *err)
{
	int troubled = trouble_request(k, q, a, err);

	clock_spend(10);
	if (troubled)
		return troubled < 0 ? -1 : 0;
	buf_clear(&a->body);
	pthread_mutex_lock(&site_lock);
	a->status = route(k, q, &a->body);
	if (strcmp(q->method, "GET"))
		note_effect();
	pthread_mutex_unlock(&site_lock);
	if (!a->status)
		return err_set(err, ERR_CONNECT, "no connection to %s", k->where);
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
	const char *served = file(&target_of(k)->loaded[API], PKI "apiserver.crt");

	(void)timeout_ms;
	return pki_expiry("apiserver.crt", served, strlen(served), expires, err);
}

#endif
