/* Finds out whether there is a cluster, and which nodes are in it. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/clock.h"
#include "cluster/clock.h"
#include "cluster/endpoint.h"
#include "cluster/etcd.h"
#include "cluster/live.h"
#include "cluster/net.h"
#include "run/connect.h"
#include "run/lock.h"

#define API_PATIENCE_MS 30000 /* the cluster's machines may be starting */
#define API_PATIENCE_BROKEN_MS (3 * 60 * 1000)

/* Returns true if kubeadm init or join has finished on the node. admin.conf alone is no proof:
 * hactl also copies it to nodes that will join. */
static bool holds_cluster(const struct node *n)
{
	const struct facts *f = &n->facts;

	return node_is_seen(n) && n->inv->control_plane && !f->interrupted && f->has_admin_conf &&
	       f->has_apiserver_manifest && !f->missed_rotation;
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
					 inventory_inside(run->inv).text,
					 run->now->seed->inv->name);
			return 0;
		}
		run_saw("%s", why.msg);
		run->now->direct = !run->now->direct;
		kube_connect_to(run->now->api, run->now->direct ? run->now->seed->address : NULL,
				run->now->direct ? node_plane(run->now->seed)->api_port : 0);
	} while (run_pause(run, &poll));
	if (run_stopped(run)) {
		err_clear(&why);
		return err_set(err, ERR_INTERRUPTED, "interrupted while waiting for the API");
	}
	if (strstr(why.msg, "HTTP 403")) {
		*err = why;
		return err_wrap(err,
				"admin.conf has no rights, and 'hactl status' shows the way back");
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
		 run->now->seed->inv->name, inventory_inside(run->inv).text);
	return node_explain(run->now->seed, err);
}

int cluster_adopt(struct run *run, struct err *err)
{
	if (run->now->api || !holds_cluster(run->now->seed))
		return 0;
	return cluster_open_api(run, err) < 0 ? -1 : cluster_read_members_patiently(run, err);
}

static bool lists_nothing(void *run)
{
	auto_err struct err ignored = ERR_INIT;

	return cluster_read_members(run, &ignored) < 0;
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
	kube_connect_to(run->now->api, n->address, node_plane(n)->api_port);
	if (!live_lasts(run, lists_nothing, run) && n->listed)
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

int cluster_check_found(struct run *r, struct err *err)
{
	if (check_members(r, err) < 0)
		return -1;
	return run_check_site(r, r->now->api, err);
}

void cluster_find_strangers(struct run *run, const struct kube_nodes *members)
{
	strs_release(&run->now->strangers);
	run->now->strangers = (struct strs)STRS_INIT;
	for (size_t i = 0; i < members->n; i++)
		if (members->v[i].control_plane && !inventory_node(run->inv, members->v[i].name))
			strs_add(&run->now->strangers, members->v[i].internal_ip);
}

int cluster_find_on_nodes(struct run *run, struct err *err)
{
	run->now->seed = find_seed(run);
	if (!run->now->seed && run->nfailed)
		return 0; /* already reported */
	if (!run->now->seed)
		return err_set(err, ERR_CONNECT, "cannot reach any control-plane node");
	if (!cluster_check_own_clock(run))
		return problem_fail(run, ERR_CONNECT, err);
	if (!holds_cluster(run->now->seed)) {
		look_at_unfinished(run);
		/* a restore has its own guard against a second cluster */
		run->now->certain = run->opt.saved_keys || saw_control_plane(run);
		if (!run->now->api && run->now->certain && !run->opt.file_is_optional &&
		    inventory_check_new_cluster(run->inv, err) < 0)
			return -1;
		return run->now->api ? 0 : run_check_site(run, false, err);
	}
	if (cluster_open_api(run, err) < 0)
		return err_wrap(err, "%s", run->now->seed->inv->name);
	cluster_follow_endpoint(run);
	if (cluster_check_endpoint(run, err) < 0 || wait_for_api(run, err) < 0)
		return -1;
	run->now->certain = true;
	cluster_find_strangers(run, &run->now->members);
	warn_of_strangers(run);
	return cluster_check_found(run, err);
}

int cluster_resolve(struct run *r, struct err *err)
{
	return r->now->ops ? r->now->ops->resolve(r, err) : 0;
}

static int look_for_cluster(struct node *all, struct err *err)
{
	return run_list(all->run, all->run->now->ops->find, err) < 0 ?
		       -1 :
		       cluster_resolve(all->run, err);
}

const char *cluster_seed_version(const struct run *r)
{
	return r->now->api ? r->now->seed->facts.control_plane : "";
}

bool cluster_has_api(const struct run *r)
{
	return r->now->api;
}

bool cluster_has_finished_init(const struct run *r)
{
	return r->now->api && !r->now->seed->facts.interrupted;
}

const char *cluster_version(const struct run *r)
{
	return r->now->ops->version(r);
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
	if (all->run->hosts)
		return err_set(
			err, ERR_FAILED,
			"the hosted cluster does not exist yet; create it with 'hactl apply'");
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

/* Returns the checksum of the cluster's CA, or NULL if the node is in no cluster. */
static const char *ca_of(const struct node *n)
{
	const struct facts_file *ca = facts_pki(&n->facts, "ca.crt");

	if (n->facts.missed_rotation) /* it has an earlier CA of the same cluster */
		return NULL;
	return ca && n->facts.has_kubelet_conf && !n->facts.interrupted ? ca->sha256 : NULL;
}

/* During a rotation, the CAs differ, and its ID is the same. */
static bool has_same_ca(const struct node *a, const struct node *b)
{
	return facts_share_rotation(&a->facts, &b->facts) || !strcmp(ca_of(a), ca_of(b));
}

int cluster_check_same(const struct run *r, struct err *err)
{
	const struct node *first = r->now->seed && !r->hosts && ca_of(r->now->seed) ? r->now->seed :
										      NULL;

	for (size_t i = 0; i < r->n; i++) {
		const struct node *n = &r->nodes[i];

		if (r->hosts && n->target && ca_of(n) && *n->facts.kubelet_server &&
		    !address_same_server(n->facts.kubelet_server, inventory_inside(r->inv).text))
			return err_set(err, ERR_CONFIG,
				       "%s is in another cluster, at %s; remove it from %s",
				       n->name, n->facts.kubelet_server, r->inv->path);
		if (first && n->target && ca_of(n) && !has_same_ca(n, first))
			return err_set(err, ERR_CONFIG,
				       "%s and %s are in different clusters; correct the addresses "
				       "in %s, or, if %s may go, %srun 'kubeadm reset' on it",
				       first->name, n->name, r->inv->path, n->name,
				       problem_before_reset(n));
		first = first || !ca_of(n) ? first : n;
	}
	return 0;
}

/* ---- memory ---- */

void cluster_new(struct run *r)
{
	r->now = MUST(calloc(1, sizeof(*r->now)));
	r->resolve = cluster_resolve;
}

void cluster_free(struct run *r)
{
	struct cluster *c = r->now;

	if (!c)
		return;
	problem_forget(r);
	kube_close(c->api);
	kube_nodes_release(&c->members);
	live_free(r);
	for (size_t i = 0; i < CLUSTER_MAX_PKI; i++) {
		free(c->pki[i].name);
		buf_wipe(&c->pki[i].data);
	}
	for (size_t i = 0; i < r->n + r->netcd; i++)
		net_free(TAKE(r->nodes[i].net));
	buf_wipe(&c->admin_conf);
	kubeadm_free(c->documents);
	buf_wipe(&c->recorded);
	buf_release(&c->signer.ca);
	buf_wipe(&c->signer.key);
	buf_release(&c->signer.api);
	buf_release(&c->signer.bridge);
	buf_release(&c->ca_hash);
	strs_release(&c->strangers);
	free(c->former);
	free(c->stored_endpoint);
	free(c->former_vip);
	free(c->dropped_vip);
	strs_release(&c->followed_texts);
	r->inv = c->as_written ? c->as_written : r->inv;
	explicit_bzero(c->token, sizeof(c->token));
	free(TAKE(r->now));
}
