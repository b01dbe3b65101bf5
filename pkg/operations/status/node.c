/* Asks one node over its session: facts, its API server, and its etcd member. */
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/mask.h"
#include "base/number.h"
#include "ha/ha.h"
#include "run/connect.h"
#include "cluster/endpoint.h"
#include "run/lock.h"
#include "status/look.h"
#include "status/status.h"

#define CONNECT_MS 4000
#define USUAL_CONNECT_MS 10000 /* the default of ssh.connectTimeout */
#define REQUEST_MS 2000 /* for one answer of an API server or etcd */
#define ANONYMOUS_MS 1000 /* for an API server if SSH took all the time */
#define FRESH_MS 2000 /* facts of this age need not be read again */

void status_reply_set(struct status_reply *r, enum status_answer answer, int ms, const char *why)
{
	char *copy = why ? strdup(why) : NULL;

	if (why && !copy)
		abort();
	free(r->why);
	*r = (struct status_reply){ .answer = answer, .ms = ms, .why = copy };
}

static void settle(struct status_reply *r, int rc, int64_t since, struct err *err)
{
	/* see status_look() */
	const char *why = err->kind == ERR_INTERRUPTED ? "no answer in time" : err->msg;

	status_reply_set(r, rc == 0 ? STATUS_OK : STATUS_BAD, (int)(clock_ms() - since),
			 rc == 0 ? NULL : why);
	err_clear(err);
}

/* A program that had less than its usual time may be as healthy as any. */
static void settle_server(struct status_node *n, struct status_reply *r, int rc, int64_t since,
			  struct err *err)
{
	bool is_cut = rc < 0 && clock_ms() >= n->deadline_ms && since + REQUEST_MS > n->deadline_ms;

	if (rc < 0 && remote_interrupted())
		err->kind = ERR_INTERRUPTED;
	settle(r, rc, since, err);
	if (is_cut)
		status_reply_set(r, STATUS_UNASKED, r->ms, "no answer in time");
	n->slow |= is_cut;
}

static bool is_patient(const struct node *n)
{
	return n->inv->ssh.connect_timeout_ms > USUAL_CONNECT_MS;
}

static int connect_node(struct status_node *n, int64_t deadline_ms, struct err *err)
{
	struct run *run = n->node->run;
	struct inv_node capped = *n->inv;

	if (n->node->remote)
		return 0;
	if (!n->node->address && node_resolve(n->node, err) < 0)
		return -1;
	if (!is_patient(n->node) &&
	    (!capped.ssh.connect_timeout_ms || capped.ssh.connect_timeout_ms > CONNECT_MS))
		capped.ssh.connect_timeout_ms = clock_timeout(deadline_ms, CONNECT_MS);
	int64_t late_ms = clock_ms() + capped.ssh.connect_timeout_ms;

	n->node->remote = run->opt.connect(run->opt.ctx, &capped, n->node->address,
					   &n->node->contact, err);
	if (n->node->remote)
		n->node->remote->direct = &run->engine.direct;
	n->slow_login = !n->node->remote && n->node->contact == REMOTE_ANSWERS &&
			clock_ms() >= late_ms;
	return n->node->remote ? 0 : -1;
}

static int log_in(struct node *node, struct err *err)
{
	int64_t since = clock_ms();

	if (connect_node(node->status, 0, err) < 0)
		settle(&node->status->ssh, -1, since, err);
	return 0;
}

int status_log_in_slowly(struct status *st)
{
	auto_err struct err none = ERR_INIT;
	int longest_ms = 0;

	(void)!run_each(st->run, is_patient, (int)st->n, log_in, &none);
	for (size_t i = 0; i < st->n; i++)
		if (is_patient(st->nodes[i].node) &&
		    st->nodes[i].inv->ssh.connect_timeout_ms > longest_ms)
			longest_ms = st->nodes[i].inv->ssh.connect_timeout_ms;
	return longest_ms;
}

static void set_text(char **field, const char *value)
{
	free(*field);
	*field = strdup(value);
	if (!*field)
		abort();
}

static void set_vrrp_state(struct status_node *n, const char *state)
{
	n->is_backup = !strcmp(state, "BACKUP");
	n->is_fault = !strcmp(state, "FAULT");
}

/* Reserves all room at once, because a buffer that grew would leave copies of keys behind. */
static void add_key_line(struct status_node *n, const char *name, const char *line)
{
	static const char *const names[] = { "admin.conf", "ca.crt", "healthcheck-client.crt",
					     "healthcheck-client.key" };
	struct buf *const files[] = { &n->admin_conf, &n->etcd_keys.ca, &n->etcd_keys.cert,
				      &n->etcd_keys.key };

	for (size_t i = 0; i < countof(names); i++) {
		if (strcmp(name, names[i]))
			continue;
		buf_reserve(files[i], n->node->facts.health.len);
		buf_puts(files[i], line);
		buf_puts(files[i], "\n");
	}
}

static void parse_line(struct status_node *n, const char *key, const char *value)
{
	static const char *const hosts[] = { "host_boot", "host_serial", "host_chassis",
					     "host_name" };

	add_key_line(n, key, value);
	status_own_take(&n->own, key, value);
	if (!strcmp(key, "server") && *value)
		set_text(&n->kubelet_server, value);
	else if (!strcmp(key, "load"))
		set_text(&n->load, value);
	else if (!strcmp(key, "last_words"))
		set_text(&n->last_words, value);
	else if (!strcmp(key, "vrrp"))
		set_vrrp_state(n, value);
	else if (!strcmp(key, "vip_since"))
		n->vip_since = strtoll(value, nullptr, 10);
	else if (!strcmp(key, "up_s"))
		n->booted = time(nullptr) + n->node->facts.clock_early_ms / 1000 - number_at(value);
	else if (!strcmp(key, "vip_restless"))
		n->vip_stays = true;
	else if (!strcmp(key, "vip_unwanted"))
		n->vip_unwanted = true;
	else if (!strcmp(key, "check_restarted"))
		n->check_restarted = true;
	else if (!strcmp(key, "check_blind"))
		set_text(&n->check_blind, value);
	else if (!strcmp(key, "api_no_delay"))
		n->api_no_delay = true;
	else if (!strcmp(key, "check_fails"))
		n->check_fails = true;
	else if (!strcmp(key, "vip_rival"))
		n->vip_rival = true;
	else if (!strcmp(key, "vip_contested"))
		n->vip_contested = true;
	for (int i = 0; i < 4; i++)
		if (!strcmp(key, hosts[i]))
			set_text(&n->hosts[i], value);
}

static void take_unit(struct status_node *n, const char *line)
{
	static const char *const keys[] = { "kubelet_active=", "keepalived_active=",
					    "haproxy_active=", "hactl-proxy_active=" };
	bool *const states[] = { &n->kubelet_active, &n->keepalived_active, &n->haproxy_active,
				 &n->proxy_active };

	for (size_t i = 0; i < countof(keys); i++)
		if (!strncmp(line, keys[i], strlen(keys[i])))
			*states[i] = !strcmp(line + strlen(keys[i]), "active");
}

/* Parses what status.sh has printed, and wipes it. */
static void take_health(struct status_node *n)
{
	static const char prefix[] = "status_";

	for (char *rest = n->node->facts.health.data, *line; (line = strsep(&rest, "\n"));) {
		char *eq = strchr(line, '=');

		take_unit(n, line);
		if (!eq || strncmp(line, prefix, sizeof(prefix) - 1))
			continue;
		*eq = '\0';
		parse_line(n, line + sizeof(prefix) - 1, eq + 1);
	}
	buf_wipe(&n->node->facts.health);
	if (n->last_words)
		mask_secrets(n->last_words);
}

static bool was_just_asked(const struct node *n)
{
	return n->facts.health.len && !n->stale && !n->run->changed &&
	       clock_ms() - n->facts.asked_ms < FRESH_MS;
}

static int gather(struct status_node *n, int64_t deadline_ms, struct err *err)
{
	int rc = 0;

	if (!was_just_asked(n->node))
		rc = node_read_facts(n->node, true, clock_timeout(deadline_ms, INT_MAX), err);
	take_health(n);
	if (rc < 0) {
		status_wipe_keys(n);
		return -1;
	}
	return 0;
}

void status_reconnect(struct status_node *n)
{
	auto_err struct err ignored = ERR_INIT; /* the checks that need the session report it */

	run_lock_forget(n->node);
	remote_close(TAKE(n->node->remote));
	(void)connect_node(n, clock_ms() + CONNECT_MS, &ignored);
}

/* Closes a session that failed, so that the next try connects again. */
static int try_to_reach(struct status_node *n, int64_t deadline_ms, struct err *err)
{
	/* from an earlier check, and the machine may be gone */
	bool kept = n->node->remote && n->node->facts.hostname;
	int rc = connect_node(n, deadline_ms, err);
	bool logs_in = rc < 0 &&
		       (n->node->contact == REMOTE_INDIRECT || n->node->contact == REMOTE_ANSWERS);

	if (rc == 0 && gather(n, deadline_ms, err) == 0)
		return 0;
	n->slow = n->node->remote && (n->load || !kept) && clock_ms() >= deadline_ms;
	run_lock_forget(n->node);
	remote_close(TAKE(n->node->remote));
	if (err->kind == ERR_INTERRUPTED) { /* at the deadline of the check */
		err_clear(err);
		err_set(err, ERR_CONNECT, "no answer in time%s",
			logs_in ? " (for slow logins, set ssh.connectTimeout to 30s)" : "");
	}
	return -1;
}

/* An idle session may be lost, which says nothing about the node. */
static int reach(struct status_node *n, int64_t deadline_ms)
{
	struct err err = ERR_INIT;
	int64_t since = clock_ms();
	bool had_session = n->node->remote;
	int rc = try_to_reach(n, deadline_ms, &err);

	if (rc < 0 && had_session && err.kind == ERR_CONNECT &&
	    clock_ms() + CONNECT_MS <= deadline_ms) {
		err_clear(&err);
		rc = try_to_reach(n, deadline_ms, &err);
	}
	settle(&n->ssh, rc, since, &err);
	return rc;
}

struct kube *status_open_api(const struct status_node *n, struct err *err)
{
	const struct kube_dial session = cluster_dial(n->node);
	auto_free char *own = NULL;

	if (address_is_localhost(n->node->facts.admin_server) || *n->node->facts.proxy.endpoint)
		own = cluster_own_server(n->node);
	return cluster_open_at(&n->admin_conf, own, &session, err);
}

/* Notes a server that has not loaded its new certificate. */
static void compare_served(struct status_node *n, struct kube *k, const char *file,
			   const char *server)
{
	const struct facts_cert *c = facts_cert(&n->node->facts, file);
	auto_err struct err ignored = ERR_INIT;
	int64_t expires;

	if (c && kube_served(k, REQUEST_MS, &expires, &ignored) == 0 && expires != c->expires)
		strs_add(&n->node->facts.outdated, server);
}

/* Measures the connection, its TLS handshake and the answer, as a new client would see them. */
static void ask_api(struct status_node *n, int64_t deadline_ms)
{
	struct err err = ERR_INIT;
	int64_t since = clock_ms();
	auto_kube struct kube *k = status_open_api(n, &err);

	if (k)
		kube_connect_to(k, n->node->address, node_plane(n->node)->api_port);
	settle_server(n, &n->api,
		      k ? kube_healthy(k, clock_timeout(deadline_ms, REQUEST_MS), &err) : -1, since,
		      &err);
	n->api_tunnelled = n->api.answer == STATUS_OK && kube_is_tunnelled(k);
	if (k && n->api.ms < REQUEST_MS) /* do not wait for a slow one again */
		compare_served(n, k, node_plane(n->node)->api_cert, "kube-apiserver");
}

/* Asks the API server from here, because its health needs no login. No answer means nothing: a
 * firewall may be in between. */
static void ask_anonymously(struct status_node *n)
{
	int64_t since = clock_ms();
	auto_err struct err ignored = ERR_INIT;

	if (!n->inv->control_plane || !n->node->address)
		return;
	auto_kube struct kube *k = kube_open_anonymous(n->node->address,
						       node_plane(n->node)->api_port);

	if (kube_healthy(k, ANONYMOUS_MS, &ignored) == 0)
		status_reply_set(&n->api, STATUS_OK, (int)(clock_ms() - since), NULL);
}

/* The first member starts a new cluster if its directory was emptied. */
static bool is_empty(const struct status_node *n, struct kube *etcd)
{
	const char *prefix = plane_option(&n->node->plane.pods[PLANE_API], "etcd-prefix");
	auto_err struct err ignored = ERR_INIT;
	uint64_t map = 1, role = 1;

	if (n->inv->is_etcd || n->members.n != 1 || !n->etcd.leader || prefix ||
	    !status_is_settled(n))
		return false;
	return etcd_key_revision(etcd, REQUEST_MS,
				 "/registry/configmaps/kube-system/kubeadm-config", &map,
				 &ignored) == 0 &&
	       !map &&
	       etcd_key_revision(etcd, REQUEST_MS,
				 "/registry/clusterrolebindings/kubeadm:kubelet-bootstrap", &role,
				 &ignored) == 0 &&
	       !role;
}

static void ask_etcd(struct status_node *n, int64_t deadline_ms)
{
	const struct etcd_keys *keys = &n->etcd_keys;
	struct err err = ERR_INIT;
	int64_t since = clock_ms();
	int rc;

	if (!keys->ca.len || !keys->cert.len || !keys->key.len) {
		auto_free char *path = node_pki_path(n->node,
						     !keys->ca.len ? "etcd/ca.crt" :
						     !keys->cert.len ?
								     "etcd/healthcheck-client.crt" :
								     "etcd/healthcheck-client.key");
		auto_free char *why = buf_text("'%s' does not exist or is empty", path);

		status_reply_set(&n->etcd_reply, STATUS_UNASKED, 0, why);
		return;
	}
	auto_kube struct kube *k = etcd_ask(n->node, keys, deadline_ms, &n->etcd, &n->members,
					    &err);

	rc = k || n->etcd.learner ? 0 : -1; /* a learner only tells its state */
	/* This needs a quorum, so it also tests a member whose API server fails. */
	if (k && n->etcd.leader && (n->etcd.has_errors || n->api.answer != STATUS_OK))
		rc = etcd_list_alarms(k, clock_timeout(deadline_ms, REQUEST_MS), &n->alarms, &err);
	settle_server(n, &n->etcd_reply, rc, since, &err);
	if (rc == 0 && n->etcd.leader && !n->etcd.learner && n->api.answer == STATUS_OK &&
	    n->all->with_workloads)
		status_ask_sync(n, k, n->etcd_reply.ms / 2); /* etcd_ask() has sent two requests */
	n->own.is_empty = k && is_empty(n, k);
	if (k)
		compare_served(n, k, node_plane(n->node)->etcd_cert, "etcd");
}

static void ask_control_plane(struct status_node *n, int64_t deadline_ms)
{
	const struct facts *f = &n->node->facts;

	if (n->inv->is_etcd && f->has_etcd_manifest) {
		ask_etcd(n, deadline_ms);
		return;
	}
	/* hactl.yaml may call it a worker, and etcd still needs its answer */
	if ((!n->inv->control_plane && !f->has_apiserver_manifest) || !f->has_admin_conf ||
	    !(f->has_kubelet_conf || status_is_settled(n))) {
		status_wipe_keys(n); /* the endpoint is not asked with these */
		return;
	}
	if (n->admin_conf.len)
		ask_api(n, deadline_ms);
	else
		status_reply_set(&n->api, STATUS_UNASKED, 0, "cannot read " ADMIN_CONF);
	if (f->has_etcd_manifest)
		ask_etcd(n, deadline_ms);
	else
		external_ask(n->node, deadline_ms, &n->external);
}

/* The API server may have become healthy just now, so keepalived's check gets 3 s to agree. A check
 * from an earlier hactl does not report. */
static void confirm_check(struct status_node *n)
{
	const struct facts *f = &n->node->facts;
	const struct remote_cmd cmd = {
		.script = "served() { cat " HA_CHECK_SERVED " 2>/dev/null; }\n"
			  "before=$(served)\n"
			  "for _ in $(seq 15); do sleep 0.2; [ \"$(served)\" = \"$before\" ] || "
			  "exit 0; done\n"
			  "echo fails",
	};
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	auto_err struct err ignored = ERR_INIT;

	n->check_fails &= n->api.answer == STATUS_OK && n->keepalived_active && !n->vip_rival &&
			  !f->check_stopped && !n->check_blind &&
			  (!f->drop_in_missing ||
			   strstr(buf_str(&f->check_script), HA_CHECK_SERVED));
	if (n->check_fails)
		n->check_fails = remote_check(n->node->remote, &cmd, &res, &ignored) == 0 &&
				 res.out.len;
}

int status_ask_node(struct node *node, struct err *)
{
	struct status_node *n = node->status;

	if (n->ssh.answer == STATUS_BAD || reach(n, n->deadline_ms) < 0) {
		ask_anonymously(n);
		return 0;
	}
	ask_control_plane(n, n->deadline_ms);
	if (n->inv->is_etcd)
		return 0;
	status_ask_cause(n);
	confirm_check(n);
	return 0;
}

void status_wipe_keys(struct status_node *n)
{
	buf_wipe(&n->admin_conf);
	etcd_keys_release(&n->etcd_keys);
}

void status_forget(struct status_node *n)
{
	struct status_node fresh = { .node = n->node, .inv = n->inv, .all = n->all };

	free(n->ssh.why);
	free(n->api.why);
	free(n->etcd_reply.why);
	free(n->load);
	free(n->last_words);
	free(n->check_blind);
	free(n->kubelet_server);
	cause_release(&n->cause);
	status_own_release(&n->own);
	for (int i = 0; i < 4; i++)
		free(n->hosts[i]);
	status_wipe_keys(n);
	etcd_members_release(&n->members);
	strs_release(&n->alarms);
	external_release(&n->external);
	*n = fresh;
}
