/* Joins the other nodes: creates a bootstrap token, runs kubeadm join, and deletes the token. */
#include <stdio.h>
#include <string.h>

#include "apply/apply.h"
#include "cluster/certs.h"
#include "cluster/etcd.h"
#include "groups/groups.h"
#include "kube/client.h"
#include "kubeadm/releases.h"
#include "pki/jws.h"
#include "pki/pki.h"
#include "proxy/proxy.h"
#include "render/render.h"
#include "steps/kubeadm.h"
#include "steps/steps.h"

#define TOKEN_TTL_S (15 * 60)
#define SIGNATURE_MS 10000
#define PROXY_MS 60000 /* for a proxy to find an API server ready */
#define CLUSTER_INFO "/api/v1/namespaces/kube-public/configmaps/cluster-info"
/* etcd accepts one learner at a time, and kubeadm waits two minutes for its turn. */
#define JOINS_AT_ONCE 2

static bool joins(const struct node *n)
{
	return n->target && n->remote && n != n->run->now->seed;
}

static bool is_missing(const struct node *n)
{
	return joins(n) && (!cluster_has(n) || n->facts.interrupted);
}

/* ---- the token ---- */

static bool any_is_missing(const struct run *run)
{
	for (size_t i = 0; i < run->n; i++)
		if (is_missing(&run->nodes[i]))
			return true;
	return false;
}

/* The cluster's clock decides when the token expires, so this adds its difference from ours. */
static int make_token(struct run *run, int ttl_s, struct err *err)
{
	int64_t ahead_ms = (run->now->seed->facts.clock_early_ms +
			    run->now->seed->facts.clock_late_ms) /
			   2;
	char token[24];

	if (pki_token(token, err) < 0)
		return -1;
	if (kube_create_token(run->now->api, token, ttl_s + (int)(ahead_ms / 1000), err) < 0)
		return err_wrap(err, "bootstrap token");
	memcpy(run->now->token, token, sizeof(token));
	explicit_bzero(token, sizeof(token));
	return 0;
}

/* Adds the signature that the controller manager would. Returns false if that fails. */
static bool sign_cluster_info(struct run *r, const char *key, const json_t *data)
{
	auto_buf struct buf signature = BUF_INIT;
	auto_err struct err ignored = ERR_INIT;

	pki_sign_with_token(r->now->token, kube_text(data, "kubeconfig"), &signature);
	json_t *patch = json_pack("{s:{s:s}}", "data", key, buf_str(&signature));

	return kube_patch(r->now->api, CLUSTER_INFO, patch, &ignored) == 0;
}

static bool is_signed(struct run *r, const char *key)
{
	auto_err struct err ignored = ERR_INIT;
	auto_json json_t *info = kube_get(r->now->api, CLUSTER_INFO, &ignored);
	const json_t *data = json_object_get(info, "data");

	return !data || json_object_get(data, key) ||
	       (r->now->seed->changed && sign_cluster_info(r, key, data));
}

/* A kubeadm that finds no signature for its token waits 5 s. The controller manager of a node that
 * this run has set up needs about as long to start. */
static void await_signature(struct run *r)
{
	auto_free char *key = buf_text("jws-kubeconfig-%.6s", r->now->token);
	struct clock_poll poll = run_poll(r, SIGNATURE_MS, 200);

	RUN_AWAIT(r, &poll, is_signed(r, key));
}

static int look_token(struct node *all, struct err *err)
{
	cluster_end_direct(all->run); /* kubeadm join uses the endpoint, too */
	if (make_token(all->run, TOKEN_TTL_S, err) < 0)
		return -1;
	await_signature(all->run);
	return 0;
}

static int end_token(struct node *all, struct err *)
{
	struct cluster *c = all->run->now;
	auto_err struct err why = ERR_INIT;
	char id[7];

	remote_interrupt(false);
	snprintf(id, sizeof(id), "%.6s", c->token);
	if (c->token_used)
		run_note(all,
			 "kept bootstrap token '%s', which kubeadm on a node still needs; it "
			 "expires in 15 minutes",
			 id);
	else if (kube_delete_token(c->api, id, &why) < 0)
		run_warn(all, "cannot delete bootstrap token '%s'; it expires in 15 minutes: %s",
			 id, why.msg);
	explicit_bzero(c->token, sizeof(c->token));
	return 0;
}

/* ---- joining ---- */

/* Returns the node's resolv.conf if it differs from the cluster's, otherwise NULL. kubeadm stores
 * the first node's path in the cluster, and every kubelet would use it. */
static const char *own_resolv_conf(const struct node *n)
{
	const struct node *seed = n->run->now->seed;
	const char *user = n->run->kubeadm.resolv_conf, *clusters;

	if (!seed || !node_is_seen(seed) || !node_is_seen(n))
		return NULL;
	if (user && !strcmp(user, "/run/systemd/resolve/resolv.conf") && !n->facts.resolved)
		return "/etc/resolv.conf"; /* the user's is missing without systemd-resolved */
	if (user)
		return NULL;
	clusters = *seed->facts.resolv_conf ? seed->facts.resolv_conf :
					      facts_resolv_conf(&seed->facts); /* the seed is the
										  first node */
	return strcmp(clusters, facts_resolv_conf(&n->facts)) ? facts_resolv_conf(&n->facts) : NULL;
}

int apply_render_join(const struct node *n, const char *token, struct buf *out, struct err *err)
{
	const struct run *run = n->run;
	auto_strs struct strs ignored = STRS_INIT;
	auto_free char *node_ip = steps_node_ip(n);

	auto_buf struct buf labels = BUF_INIT, taints = BUF_INIT;

	groups_list_first_labels(n->inv, &labels, &taints);
	steps_list_ignored(n, &ignored);
	const struct render_join in = {
		.own = { labels.data, taints.data, groups_find_patches(n, true) },
		.kubeadm = n->facts.kubeadm_text,
		.endpoint = inventory_inside(run->inv).text,
		.outside = run->inv->endpoint,
		.token = token ? token : "xxxxxx.xxxxxxxxxxxxxxxx",
		.ca_hash =
			run->now->ca_hash.len ?
				buf_str(&run->now->ca_hash) :
				"sha256:"
				"0000000000000000000000000000000000000000000000000000000000000000",
		.node_name = n->name,
		.advertise_address = n->address ? n->address : n->inv->address,
		.resolv_conf = own_resolv_conf(n),
		.node_ip = node_ip,
		.cri_socket = n->facts.cri_socket,
		.control_plane = n->inv->control_plane,
		.schedulable = run->inv->schedulable,
		.bind_port = run_plane(run)->api_port,
		.ignore_preflight_errors = (const char *const *)ignored.v,
	};

	return render_join(run->documents, &in, out, err);
}

/* What is missing to complete a join: all of it, the etcd member, or nothing. */
enum lack { NOTHING, ETCD, ALL };

static int look_lack(struct node *n, enum lack *lack, struct err *err)
{
	const struct kube_node *k;

	if (node_facts(n, err) < 0 ||
	    (n->run->now->api && cluster_read_members_patiently(n->run, err) < 0))
		return -1;
	pthread_mutex_lock(&n->run->lock);
	k = cluster_member(n->run, n->name);
	*lack = !k || !n->facts.has_kubelet_conf ? ALL : n->facts.interrupted ? ETCD : NOTHING;
	pthread_mutex_unlock(&n->run->lock);
	return 0;
}

/* Unless it is a learner, a new etcd member costs a cluster of one its quorum until it has started:
 * some 10 s in which joins of other nodes fail (seen with 1.20: "error uploading crisocket:
 * etcdserver: request timed out"). So all nodes first do what needs no etcd member, then become
 * members one by one. */
static bool in_two_parts(const struct node *n)
{
	return n->inv->control_plane && !releases_get(n->facts.kubeadm_text)->learners &&
	       !run_plane(n->run)->external_etcd;
}

static int show_join(struct node *n, struct err *err)
{
	auto_wipe struct buf config = BUF_INIT;
	const struct buf nothing = BUF_INIT;

	if (apply_render_join(n, NULL, &config, err) < 0)
		return -1;
	run_todo_file(n, STEPS_JOIN_CONFIG, &nothing, &config);
	return 0;
}

static int check_join(struct node *n, struct err *err)
{
	enum lack lack;

	if (look_lack(n, &lack, err) < 0)
		return -1;
	return lack != ALL ? 1 : show_join(n, err);
}

static int check_etcd(struct node *n, struct err *err)
{
	enum lack lack;

	if (look_lack(n, &lack, err) < 0)
		return -1;
	return run_done_if(lack == NOTHING, "the node lacks its etcd member or its role");
}

/* kubeadm does not join a node that the API lists as Ready. If a machine without a kubelet.conf has
 * the same address, it has taken the place of that node. */
static int forget_predecessor(struct node *n, struct err *err)
{
	const struct kube_node *old;
	bool is_replaced;

	pthread_mutex_lock(&n->run->lock);
	old = cluster_member(n->run, n->name);
	is_replaced = old && !n->facts.has_kubelet_conf &&
		      address_same(old->internal_ip, n->address);
	pthread_mutex_unlock(&n->run->lock);
	if (!is_replaced)
		return 0;
	return groups_keep_labels(n, err) < 0 ? -1 :
						kube_delete_node(n->run->now->api, n->name, err);
}

static int run_join(struct node *n, const char *step, const char *part, struct err *err)
{
	auto_wipe struct buf config = BUF_INIT;

	buf_reserve(&config, 64 << 10);
	if (forget_predecessor(n, err) < 0 ||
	    apply_render_join(n, n->run->now->token, &config, err) < 0)
		return -1;
	if (steps_run_kubeadm(n, step, "join", part, &config, err) < 0)
		return -1;
	cluster_forget_members(n->run);
	return 0;
}

/* A learner that a failed join has left keeps all other nodes from joining. */
static int apply_control_plane(struct node *n, struct err *err)
{
	if (run_join(n, "join-control-plane", in_two_parts(n) ? "prepare" : "all", err) == 0)
		return 0;
	if (err->kind == ERR_REMOTE && !n->run->now->token_used &&
	    !run_plane(n->run)->external_etcd && cluster_remove_learner(n))
		run_note(n, "removed its etcd member, which was still a learner");
	return -1;
}

/* From 1.34 on, kubeadm no longer waits until the kubelet has registered a worker. */
static int apply_worker(struct node *n, struct err *err)
{
	struct clock_poll poll;

	if (run_join(n, "join-worker", "all", err) < 0)
		return -1;
	poll = run_poll(n->run, n->run->inv->timeouts.ready_ms, 300);
	int rc = RUN_AWAIT(n->run, &poll,
			   cluster_read_members_again(n->run, err) < 0 ? -1 : cluster_lists(n));

	if (rc)
		return rc < 0 ? -1 : 0;
	err_set(err, ERR_FAILED,
		"the kubelet has not registered the node within %d s (timeouts.ready); check "
		"'journalctl -u kubelet' on the node",
		n->run->inv->timeouts.ready_ms / 1000);
	return node_explain(n, err);
}

static int apply_etcd(struct node *n, struct err *err)
{
	/* without a leader, kubeadm would wait until its time limit */
	if (cluster_need_leader(n->run, err) < 0)
		return -1;
	return run_join(n, "join-etcd", "etcd", err);
}

static bool joins_etcd(const struct node *n)
{
	return joins(n) && n->inv->control_plane && n->facts.interrupted;
}

static bool joins_without_learner(const struct node *n)
{
	return is_missing(n) && in_two_parts(n);
}

/* By the API's list, because a member may be beyond the reach of SSH. */
static bool adds_second_member(const struct run *r)
{
	for (size_t i = 0; i < r->now->members.n; i++) {
		const struct kube_node *k = &r->now->members.v[i];
		const struct node *n = run_node(r, k->name);

		if (k->control_plane && !(n && (n == r->now->seed || is_missing(n))))
			return false;
	}
	return run_any(r, joins_without_learner);
}

/* ---- the command as text ---- */

static void add_option(struct buf *out, const char *option, const char *value)
{
	if (!value || !*value)
		return;
	buf_puts(out, option);
	remote_quote(out, value);
}

int apply_join_command(struct run *run, bool control_plane, int ttl_s, struct strs *ignored,
		       struct buf *out, struct err *err)
{
	auto_free char *checks = NULL;

	kubeadm_ignored(run->documents, &run->inv->kubeadm.ignore_preflight_errors, ignored);
	checks = strs_join(ignored, ",");
	if (make_token(run, ttl_s, err) < 0)
		return -1;
	buf_printf(out, "kubeadm join %s --token %s --discovery-token-ca-cert-hash %s%s",
		   inventory_inside(run->inv).text, run->now->token, buf_str(&run->now->ca_hash),
		   control_plane ? " --control-plane" : "");
	add_option(out, " --ignore-preflight-errors ", checks);
	add_option(out, " --cri-socket ", run->kubeadm.join_socket);
	return 0;
}

/* ---- the recipe ---- */

static int look_proxy(struct node *n, struct err *err)
{
	struct clock_poll poll = run_poll(n->run, PROXY_MS, 1000);
	auto_err struct err why = ERR_INIT;
	int answers;

	if (node_facts(n, err) < 0)
		return -1;
	do {
		err_clear(&why);
		answers = *n->facts.proxy.endpoint ? proxy_ask(n, clock_ms() + 10000, &why) : 1;
	} while (!answers && run_pause(n->run, &poll));
	if (answers) /* kubeadm finds out if hactl cannot tell */
		return 0;
	int len = (int)strcspn(why.msg, "\n");

	return err_set(err, ERR_FAILED, "cannot reach the API through its proxy: %.*s; %s", len,
		       why.msg, why.msg + len + 1);
}

/* kubeadm would wait for 5 minutes, and name no cause. */
STEP(reach_api, .name = "join-proxy", .doing = "asking the API through its proxy",
     .check = look_proxy, .live = true);

static int join(struct node *n, struct err *err)
{
	static const struct step part = {
		.name = "join-control-plane",
		.doing = "preparing to join the control plane",
		.action = "join the control plane",
		.check = check_join,
		.apply = apply_control_plane,
		.at_once = JOINS_AT_ONCE,
	};
	static const struct step whole = {
		.name = "join-control-plane",
		.doing = "joining the control plane",
		.action = "join the control plane",
		.done = "joined the control plane",
		.check = check_join,
		.apply = apply_control_plane,
		.at_once = JOINS_AT_ONCE,
	};
	static const struct step worker = {
		.name = "join-worker",
		.doing = "joining the cluster",
		.action = "join the cluster",
		.done = "joined the cluster",
		.check = check_join,
		.apply = apply_worker,
	};

	if (run_has_proxies(n->run) && reach_api(n, err) < 0)
		return -1;
	return run_step(n,
			!n->inv->control_plane ? &worker :
			in_two_parts(n)        ? &part :
						 &whole,
			err);
}

STEP(join_etcd, .name = "join-etcd", .doing = "joining the control plane",
     .action = "join the control plane", .done = "joined the control plane", .check = check_etcd,
     .apply = apply_etcd, .live = true);

static int copy_pki(struct run *r, struct err *err)
{
	return steps_copy_pki(r, false, err);
}

static int prepare_cluster(struct run *r, struct err *err)
{
	bool needs_binding = false;

	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++) {
		struct pki_client who;

		if (n->inv->control_plane && is_missing(n))
			return steps_welcome(r, err);
		needs_binding |= certs_needs_binding(n, &who);
	}
	return needs_binding ? steps_allow_kubelet_calls(r, err) : 0;
}

/* Nodes that fail do not keep the others from joining etcd. */
int apply_join(struct run *r, struct err *err)
{
	static const struct step token = {
		.name = "token",
		.doing = "creating a bootstrap token",
		.check = look_token,
		.live = true,
	};
	static const struct step end = {
		.name = "token-end",
		.doing = "deleting the bootstrap token",
		.check = end_token,
		.cleanup = true,
		.live = true,
	};
	bool adds_second;
	int rc;

	if (prepare_cluster(r, err) < 0)
		return -1;
	if (!any_is_missing(r))
		return apply_renew_watches(r, false, err);
	adds_second = adds_second_member(r);
	if (run_live(r, copy_pki, err) < 0)
		return -1;
	run_phase(r, "join");
	if ((adds_second && apply_doubt_watches(r, err) < 0) || run_step(&r->all, &token, err) < 0)
		return -1;
	rc = run_each(r, is_missing, 0, join, err);
	rc |= run_each(r, joins_etcd, 1, join_etcd, err);
	rc |= run_step(&r->all, &end, err);
	return apply_renew_watches(r, adds_second, err) < 0 ? -1 : rc;
}
