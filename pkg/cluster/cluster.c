/* Finds out whether there is a cluster, and which nodes are in it. */
#define _GNU_SOURCE
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/clock.h"
#include "cluster/clock.h"
#include "cluster/etcd.h"
#include "cluster/net.h"
#include "cluster/vip.h"
#include "kubeadm/releases.h"
#include "remote/transport.h"
#include "run/lock.h"
#include "run/node.h"

#define MAX_ADMIN_CONF (256 << 10)
#define API_PATIENCE_MS 30000 /* the cluster's machines may be starting */
#define API_PATIENCE_BROKEN_MS (3 * 60 * 1000)
#define MEMBERS_FRESH_MS 200

/* Returns true if kubeadm init or join has finished on the node. admin.conf alone is no proof:
 * hactl also copies it to nodes that will join. */
static bool holds_cluster(const struct node *n)
{
	const struct facts *f = &n->facts;

	return node_is_seen(n) && n->inv->control_plane && !f->interrupted && f->has_admin_conf &&
	       f->has_apiserver_manifest;
}

bool cluster_has(const struct node *n)
{
	return n->facts.has_kubelet_conf && n->listed;
}

bool cluster_lists(const struct node *n)
{
	bool listed;

	pthread_mutex_lock(&n->run->lock);
	listed = n->listed;
	pthread_mutex_unlock(&n->run->lock);
	return listed;
}

static struct node *find_seed(struct run *run)
{
	for (size_t i = 0; i < run->n; i++)
		if (holds_cluster(&run->nodes[i]))
			return &run->nodes[i];
	for (size_t i = 0; i < run->n; i++)
		if (run->nodes[i].inv->control_plane && node_is_seen(&run->nodes[i]))
			return &run->nodes[i];
	return NULL;
}

static int dial(void *ctx, const char *host, int port, int *fd, struct err *err)
{
	const struct node *n = ctx;

	if (!n->remote)
		return err_set(err, ERR_CONNECT, "the connection to %s is closed", n->name);
	return n->remote->ops->tunnel(n->remote, host, port, fd, err);
}

struct kube_dial cluster_dial(struct node *n)
{
	return (struct kube_dial){ n->remote && n->remote->ops->tunnel ? dial : NULL, n };
}

/* Not through a tunnel: sshd would block the session until its own connection attempt has ended. */
bool cluster_reaches(const struct node *from, const char *address, int port)
{
	static const char script[] = "LC_ALL=C curl -q -ks --noproxy '*' --max-time 3 -o /dev/null "
				     "-w '%{time_connect}' \"$url\" || :";
	char url[100];
	const struct remote_var vars[] = { { "url", url }, { NULL, NULL } };
	const struct remote_cmd cmd = { .script = script, .vars = vars, .timeout_ms = 10000 };
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	auto_err struct err ignored = ERR_INIT;

	snprintf(url, sizeof(url), strchr(address, ':') ? "https://[%s]:%d" : "https://%s:%d",
		 address, port);
	return remote_run(from->remote, &cmd, &res, &ignored) == 0 &&
	       strtod(buf_str(&res.out), NULL) > 0;
}

int cluster_open_api(struct run *run, struct err *err)
{
	const struct kube_dial session = cluster_dial(run->now->seed);
	const char *const path = ADMIN_CONF;
	bool found = false;

	if (run->now->api)
		return 0;
	buf_wipe(&run->now->admin_conf);
	buf_reserve(&run->now->admin_conf, 64 << 10);
	if (remote_get(run->now->seed->remote, &path, 1, &run->now->admin_conf, &found,
		       MAX_ADMIN_CONF, err) < 0)
		return -1;
	if (!found)
		return err_set(err, ERR_FAILED, "%s does not exist; 'hactl init' creates it",
			       ADMIN_CONF);
	run->now->api = kube_open(ADMIN_CONF, buf_str(&run->now->admin_conf),
				  run->now->admin_conf.len, &session, err);
	if (!run->now->api)
		return -1;
	/* for other nodes and for the user */
	kube_write_config(run->now->api, NULL, &run->now->admin_conf);
	kube_set_patience(run->now->api, run->opt.patience_ms, run->stop);
	return 0;
}

static void mark_members(struct run *run)
{
	for (size_t i = 0; i < run->n; i++)
		run->nodes[i].listed = cluster_member(run, run->nodes[i].name) != NULL;
}

int cluster_read_members(struct run *run, struct err *err)
{
	struct kube_nodes fresh = { NULL, 0 };

	if (run->now->members_ms && clock_ms() - run->now->members_ms < MEMBERS_FRESH_MS)
		return 0;
	if (kube_list_nodes(run->now->api, &fresh, err) < 0)
		return -1;
	kube_nodes_release(&run->now->members);
	run->now->members = fresh;
	run->now->members_ms = clock_ms();
	mark_members(run);
	return 0;
}

int cluster_read_members_patiently(struct run *run, struct err *err)
{
	struct clock_poll poll = run_poll(run, API_PATIENCE_MS, 500);
	struct err why = ERR_INIT;
	int rc;

	do {
		err_clear(&why);
		pthread_mutex_lock(&run->lock);
		rc = cluster_read_members(run, &why);
		pthread_mutex_unlock(&run->lock);
		if (rc == 0)
			return 0;
	} while (run_pause(run, &poll));
	*err = why;
	return -1;
}

int cluster_read_members_again(struct run *run, struct err *err)
{
	pthread_mutex_lock(&run->lock);
	run->now->members_ms = 0;
	pthread_mutex_unlock(&run->lock);
	return cluster_read_members_patiently(run, err);
}

const struct kube_node *cluster_member(const struct run *run, const char *name)
{
	for (size_t i = 0; i < run->now->members.n; i++)
		if (!strcmp(run->now->members.v[i].name, name))
			return &run->now->members.v[i];
	return NULL;
}

/* The endpoint in hactl.yaml must be the one that the cluster was created with. */
static int check_endpoint(const struct run *run, struct err *err)
{
	const char *host;
	int port;

	kube_server(run->now->api, &host, &port);
	if (port == run->inv->endpoint_port && (!strcasecmp(host, run->inv->endpoint_host) ||
						address_same(host, run->inv->endpoint_host)))
		return 0;
	return err_set(err, ERR_CONFIG,
		       "%s belongs to the cluster at '%s:%d', but the endpoint in %s is '%s'; the "
		       "endpoint of a running cluster cannot change",
		       run->now->seed->inv->name, host, port, run->inv->path, run->inv->endpoint);
}

/* After an interrupted join, etcd may only now regain its quorum. If the API server has stopped
 * meanwhile, the kubelet can take minutes to restart it. */
static int api_patience_ms(const struct run *run)
{
	for (size_t i = 0; i < run->n && run->held; i++)
		if (run->nodes[i].inv->control_plane && run->nodes[i].facts.interrupted)
			return API_PATIENCE_BROKEN_MS;
	return API_PATIENCE_MS;
}

/* Tries the endpoint and the seed itself, so that a VIP that does not answer can be repaired. */
static int wait_for_api(struct run *run, struct err *err)
{
	struct clock_poll poll = run_poll(run, api_patience_ms(run), 500);
	struct err why = ERR_INIT;

	do {
		err_clear(&why);
		if (cluster_read_members(run, &why) == 0) {
			if (run->now->direct)
				run_warn(&run->all,
					 "the API does not answer on %s; connecting to %s directly",
					 run->inv->endpoint, run->now->seed->inv->name);
			return 0;
		}
		run->now->direct = !run->now->direct;
		kube_connect_to(run->now->api, run->now->direct ? run->now->seed->address : NULL,
				run->now->direct ? run->kubeadm.bind_port : 0);
	} while (run_pause(run, &poll));
	if (run_stopped(run)) {
		err_clear(&why);
		return err_set(err, ERR_INTERRUPTED, "interrupted while waiting for the API");
	}
	if (cluster_need_quorum(run, err) < 0) {
		err_clear(&why);
		return err_wrap(err, "%s has a cluster, but its API does not answer",
				run->now->seed->inv->name);
	}
	*err = why;
	err_wrap(err,
		 "%s has a cluster, but its API answers neither on %s nor on the node itself; "
		 "check 'journalctl -u kubelet' on the node",
		 run->now->seed->inv->name, run->inv->endpoint);
	return node_explain(run->now->seed, err);
}

void cluster_end_direct(struct run *run)
{
	if (run->now->direct)
		kube_connect_to(run->now->api, NULL, 0);
	run->now->direct = false;
}

int cluster_adopt(struct run *run, struct err *err)
{
	if (run->now->api || !holds_cluster(run->now->seed))
		return 0;
	return cluster_open_api(run, err) < 0 ? -1 : cluster_read_members_patiently(run, err);
}

/* An interrupted init may have started an API server. If so, it lists the cluster's nodes. */
static void look_at_unfinished(struct run *run)
{
	struct node *n = run->now->seed;
	auto_err struct err why = ERR_INIT;

	if (!n->facts.interrupted || !n->facts.has_admin_conf || !n->facts.has_apiserver_manifest)
		return;
	if (cluster_open_api(run, &why) < 0)
		return;
	run->now->direct = true;
	kube_connect_to(run->now->api, n->address, run->kubeadm.bind_port);
	if (cluster_read_members(run, &why) == 0 && n->listed)
		return;
	kube_close(run->now->api);
	run->now->api = NULL;
	run->now->direct = false;
}

/* If no reachable node has a cluster, an unreachable one may still have it. */
static bool saw_control_plane(const struct run *run)
{
	for (size_t i = 0; i < run->n; i++)
		if (run->nodes[i].inv->control_plane && !node_is_seen(&run->nodes[i]))
			return false;
	return true;
}

/* Warns of nodes that were removed from hactl.yaml, but not from the cluster. */
static void warn_of_strangers(struct run *run)
{
	for (size_t i = 0; i < run->now->members.n; i++) {
		const struct kube_node *k = &run->now->members.v[i];

		if (k->control_plane && !inventory_node(run->inv, k->name))
			run_warn(&run->all,
				 "%s is a control-plane node of the cluster, but not in %s; add it "
				 "there; to remove it from the cluster, run 'hactl remove %s' "
				 "afterwards",
				 k->name, run->inv->path, k->name);
	}
}

/* A node keeps its role until it leaves the cluster: kubeadm cannot change it. */
static bool check_role(const struct node *n, const struct kube_node *k)
{
	const struct facts *f = &n->facts;
	bool worker = !k->control_plane && f->has_kubelet_conf && !f->has_apiserver_manifest &&
		      !f->interrupted;

	if (n->inv->control_plane ? !worker : !k->control_plane)
		return true;
	PROBLEM(n, "role-differs",
		"is a %s in the cluster, but is listed under '%s' in %s\n"
		"move it back to '%s'; to change its role, then run 'hactl remove %s', and list it "
		"under '%s' only afterwards",
		worker ? "worker" : "control-plane node", worker ? "controlPlane" : "workers",
		n->run->inv->path, worker ? "workers" : "controlPlane", k->name,
		worker ? "controlPlane" : "workers");
	return false;
}

/* Checks that the address does not lead to another node of the cluster. Addresses that every
 * machine has, as behind the NAT of virtual machines, prove nothing. */
static bool check_address(const struct node *n, const struct kube_node *k,
			  const struct kube_nodes *all)
{
	if (!*k->internal_ip || facts_addr(&n->facts, k->internal_ip))
		return true;
	for (size_t i = 0; i < all->n; i++) {
		const struct kube_node *other = &all->v[i];

		if (!*other->internal_ip || !facts_addr(&n->facts, other->internal_ip))
			continue;
		PROBLEM(n, "address-of-other-node",
			"its address in %s belongs to %s (%s)\n"
			"use its address in the cluster, %s",
			n->run->inv->path, other->name, other->internal_ip, k->internal_ip);
		return false;
	}
	return true;
}

bool cluster_check_member(const struct node *n, const struct kube_node *k,
			  const struct kube_nodes *all)
{
	return check_address(n, k, all) && check_role(n, k);
}

static int check_members(struct run *run, struct err *err)
{
	for (size_t i = 0; i < run->n; i++) {
		const struct node *n = &run->nodes[i];
		const struct kube_node *k = node_is_seen(n) ? cluster_member(run, n->name) : NULL;

		if (k && !cluster_check_member(n, k, &run->now->members))
			return problem_fail(run, ERR_CONFIG, err);
	}
	return 0;
}

static int look_for_cluster(struct node *all, struct err *err)
{
	struct run *run = all->run;

	run->now->seed = find_seed(run);
	if (!run->now->seed && run->nfailed)
		return 0; /* already reported */
	if (!run->now->seed)
		return err_set(err, ERR_CONNECT, "cannot reach any control-plane node");
	if (!cluster_check_own_clock(run))
		return problem_fail(run, ERR_CONNECT, err);
	if (!holds_cluster(run->now->seed)) {
		look_at_unfinished(run);
		run->now->certain = saw_control_plane(run);
		return run->now->api ? 0 : run_check_site(run, false, err);
	}
	if (cluster_open_api(run, err) < 0)
		return err_wrap(err, "%s", run->now->seed->inv->name);
	if (check_endpoint(run, err) < 0 || wait_for_api(run, err) < 0)
		return -1;
	run->now->certain = true;
	vip_find_strangers(run, &run->now->members);
	warn_of_strangers(run);
	return check_members(run, err) < 0 ? -1 : run_check_site(run, true, err);
}

int cluster_find(struct run *r, struct err *err)
{
	static const struct step step = {
		.name = "cluster",
		.doing = "looking for the cluster",
		.check = look_for_cluster,
	};

	run_phase(r, "cluster");
	return run_step(&r->all, &step, err);
}

static int look_need_cluster(struct node *all, struct err *err)
{
	const struct cluster *c = all->run->now;

	if (c->api)
		return 0;
	if (!c->certain)
		return err_set(err, ERR_CONNECT,
			       "no cluster found on the nodes that could be reached; it may be on "
			       "the others");
	return err_set(err, ERR_FAILED, "there is no cluster to join; create it with 'hactl init'");
}

int cluster_need(struct run *r, struct err *err)
{
	static const struct step step = {
		.name = "need-cluster",
		.doing = "looking for the cluster",
		.check = look_need_cluster,
	};

	return run_step(&r->all, &step, err);
}

int cluster_open(struct run *r, struct err *err)
{
	int rc = node_connect_all(r, err);

	if (rc < 0 || run_lock(r, err) < 0 || node_facts_all(r, err) < 0 ||
	    cluster_find(r, err) < 0)
		return -1;
	return cluster_need(r, err);
}

int cluster_read_documents(struct run *r, struct err *err)
{
	struct cluster *c = r->now;
	auto_buf struct buf text = BUF_INIT;
	int rc = kube_config_map(c->api, "kubeadm-config", "ClusterConfiguration", &text, err);

	if (rc < 0)
		return -1;
	kubeadm_free(TAKE(c->documents));
	if (rc)
		c->documents = kubeadm_load("kubeadm-config", buf_str(&text), text.len, err);
	return rc && !c->documents ? -1 : 0;
}

int cluster_read_kubelets(struct run *r, const char *version, struct buf *out, struct err *err)
{
	int rc = kube_config_map(r->now->api, "kubelet-config", "kubelet", out, err);

	if (rc || !version)
		return rc;
	return kube_config_map(r->now->api, releases_get(version)->kubelet_config, "kubelet", out,
			       err);
}

/* ---- memory ---- */

void cluster_new(struct run *r)
{
	r->now = MUST(calloc(1, sizeof(*r->now)));
}

void cluster_free(struct run *r)
{
	struct cluster *c = r->now;

	if (!c)
		return;
	problem_forget(r);
	kube_close(c->api);
	kube_nodes_release(&c->members);
	for (size_t i = 0; i < CLUSTER_MAX_PKI; i++)
		buf_wipe(&c->pki[i].data);
	for (size_t i = 0; i < r->n; i++)
		net_free(TAKE(r->nodes[i].net));
	buf_wipe(&c->admin_conf);
	kubeadm_free(c->documents);
	buf_release(&c->ca_hash);
	strs_release(&c->strangers);
	explicit_bzero(c->token, sizeof(c->token));
	free(TAKE(r->now));
}
