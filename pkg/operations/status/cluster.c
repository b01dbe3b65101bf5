/* Combines the answers of several nodes: the endpoint, the VIP's holders, and etcd's members. */
#include <limits.h>
#include <string.h>

#include "base/clock.h"
#include "cluster/endpoint.h"
#include "ha/ha.h"
#include "kube/object.h"
#include "run/lock.h"
#include "status/look.h"
#include "status/status.h"
#include "yaml/json.h"

#define TUNNEL_MS 2000 /* how long after the deadline a tunnel may still open */
#define LEAST_API_MS 2500 /* for all requests, however long the nodes have taken */
#define RETRY_MS 300

/* Prefers one that was seen to work. Without an endpoint for people, that node's API server is
 * asked first. */
static const struct status_node *with_admin_conf(const struct status *st)
{
	for (size_t i = 0; i < st->n; i++)
		if (st->nodes[i].admin_conf.len && st->nodes[i].api.answer == STATUS_OK &&
		    !st->nodes[i].node->facts.missed_rotation)
			return &st->nodes[i];
	for (size_t i = 0; i < st->n; i++)
		if (st->nodes[i].admin_conf.len && !st->nodes[i].node->facts.missed_rotation)
			return &st->nodes[i];
	return NULL;
}

/* Returns seconds since 1970, or 0 if it is unknown. */
static int64_t renewed(struct status *st, const char *lease)
{
	auto_free char *path =
		buf_text("/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/%s", lease);
	auto_err struct err why = ERR_INIT;
	auto_json json_t *object = kube_get(st->api, path, &why);

	if (!object)
		status_note_blind(st, lease, why.msg);
	return kube_time(json_find_text(object, "spec.renewTime"));
}

static bool list_nodes(struct status *st, struct kube *k)
{
	auto_json json_t *unready = json_object();
	auto_err struct err why = ERR_INIT;

	if (st->deadline_ms < clock_ms() + LEAST_API_MS && !st->blindness)
		st->deadline_ms = clock_ms() + LEAST_API_MS;
	kube_set_deadline(k, st->deadline_ms);
	kube_set_patience(k, RETRY_MS, st->run->stop);
	if (kube_list_nodes(k, &st->run->now->members, unready, &why) < 0) {
		status_note_blind(st, "the cluster's nodes", why.msg);
		return false;
	}
	strs_release(&st->unchecked); /* another server has answered */
	free(TAKE(st->blindness));
	st->unready = TAKE(unready);
	return true;
}

void status_list_nodes(struct status *st, struct kube **client)
{
	auto_err struct err why = ERR_INIT;
	struct kube *k = *client;

	if (st->listed_known || !list_nodes(st, k))
		return;
	st->listed_known = true;
	st->api = TAKE(*client);
	status_ask_access(st, k);
	status_ask_guests(st, k);
	st->scheduler_s = renewed(st, "kube-scheduler");
	st->manager_s = renewed(st, "kube-controller-manager");
	begun_read(st->run, NULL, &st->unfinished);
	if (begun_read_api(st->run, k, &st->unfinished, &why) < 0)
		status_note_blind(st, "unfinished work", why.msg);
	status_ask_dns(st, k);
	status_ask_proxies(st, k);
	if (st->with_guards)
		status_ask_guards(st, k);
}

const struct status_node *status_blocked_holder(const struct status *st)
{
	const struct status_node *blocked = NULL;
	bool direct = false;

	if (!run_has_vip(st->run) || run_has_haproxy(st->run))
		return NULL; /* clients use another port */
	for (size_t i = 0; i < st->n; i++) {
		const struct status_node *n = &st->nodes[i];

		direct |= n->api.answer == STATUS_OK && !n->api_tunnelled;
		if (n->api_tunnelled && vip_is_on(n->node))
			blocked = n;
	}
	return direct ? blocked : NULL;
}

/* A tunnel would hide that the holder's port is closed to clients. */
static struct kube *open_endpoint(const struct status *st, const struct status_node *n,
				  struct err *err)
{
	struct kube_dial dial = { .dial = NULL };

	if (!n)
		return kube_open_anonymous(st->inv->endpoint_host, st->inv->endpoint_port);
	if (!status_blocked_holder(st))
		dial = cluster_dial(n->node);
	return cluster_open_at(&n->admin_conf, st->inv->endpoint, &dial, err);
}

/* If a firewall drops packets, a tunnel would wait for as long as the node tries to connect. */
static int ask_health(const struct status *st, const struct status_node *through, struct kube *k,
		      int64_t deadline_ms, struct err *err)
{
	struct status_watchdog w;
	bool late;
	int rc;

	status_watchdog_start(&w, st->run, deadline_ms + TUNNEL_MS);
	rc = kube_healthy(k, clock_timeout(deadline_ms, INT_MAX), err);
	late = remote_interrupted();
	status_watchdog_stop(&w);
	if (rc == 0 || !late || !through || kube_is_tunnelled(k))
		return rc;
	status_reconnect(through->node->status); /* sshd blocks the session while it tries to
						    connect */
	err_clear(err);
	return err_set(
		err, ERR_CONNECT,
		"cannot connect from this machine or through %s; check that a machine has the "
		"address, and that no firewall drops packets for it",
		through->inv->name);
}

static void list_nodes_at(struct status *st, const struct status_node *n)
{
	auto_err struct err ignored = ERR_INIT;

	if (n->api.answer != STATUS_OK || !n->admin_conf.len ||
	    (n->api_tunnelled && !n->node->remote))
		return;
	auto_kube struct kube *own = status_open_api(n, &ignored);

	if (!own)
		return;
	kube_connect_to(own, n->node->address, node_plane(n->node)->api_port);
	if (n->api_tunnelled)
		kube_tunnel_only(own);
	status_list_nodes(st, &own);
}

void status_ask_endpoint(struct status *st, int64_t deadline_ms)
{
	const struct status_node *first = with_admin_conf(st);
	auto_err struct err err = ERR_INIT;
	int64_t since = clock_ms();

	if (!first && (st->reached == (int)st->n || !inventory_has_outside(st->inv))) {
		status_reply_set(&st->endpoint, STATUS_UNASKED, 0,
				 "found no admin.conf on the nodes that could be reached");
		return;
	}
	auto_kube struct kube *k = open_endpoint(st, first, &err);
	int rc = k ? ask_health(st, first, k, deadline_ms, &err) : -1;

	/* without a node's admin.conf, a firewall may be all that is in between */
	status_reply_set(&st->endpoint,
			 rc == 0 ? STATUS_OK :
			 first   ? STATUS_BAD :
				   STATUS_UNASKED,
			 (int)(clock_ms() - since), err.msg);
	st->endpoint_tunnelled = rc == 0 && kube_is_tunnelled(k);
	if (rc == 0 && first)
		status_list_nodes(st, &k);
	for (size_t i = 0; i < st->n && !st->listed_known; i++)
		list_nodes_at(st, &st->nodes[i]);
}

static void find_holders(struct status *st)
{
	for (size_t i = 0; i < st->n && run_has_vip(st->run); i++) {
		struct status_node *n = &st->nodes[i];

		if (n->ssh.answer != STATUS_OK || (!n->inv->control_plane && !vip_is_on(n->node)))
			continue; /* a worker has the VIP only by mistake */
		n->holds_vip = vip_is_on(n->node);
		n->holds_second = st->inv->vip.second &&
				  facts_addr(&n->node->facts, st->inv->vip.second);
		st->holders = (st->holders < 0 ? 0 : st->holders) + n->holds_vip;
	}
}

/* ---- etcd ---- */

static void count_members(struct status *st)
{
	for (size_t i = 0; i < st->machines; i++)
		if (st->nodes[i].etcd_reply.answer == STATUS_OK && !st->nodes[i].own.is_empty)
			cluster_etcd_add(&st->etcd, &st->nodes[i].etcd, &st->nodes[i].members);
	for (size_t i = 0; i < st->etcd.members.n; i++)
		if (st->etcd.members.v[i].id == st->etcd.leader && *st->etcd.members.v[i].name)
			st->leader = st->etcd.members.v[i].name;
}

int64_t status_lag(const struct status *st, const struct status_node *n)
{
	int64_t lag = 0;

	for (size_t i = 0; i < st->n; i++) {
		const struct status_node *o = &st->nodes[i];
		int64_t ahead = o->etcd.raft_index - n->etcd.raft_index;

		if (o->etcd_reply.answer == STATUS_OK && o->etcd.cluster == n->etcd.cluster &&
		    ahead > lag)
			lag = ahead;
	}
	return lag;
}

int status_survives(const struct status *st)
{
	return ha_survives_now(st->etcd.voting, st->etcd.running);
}

/* ---- keepalived's files ---- */

static bool same(const struct buf *a, const struct buf *b)
{
	return a->len == b->len && !memcmp(buf_str(a), buf_str(b), a->len);
}

static enum status_conf compare_conf(const struct status *st, const struct status_node *n)
{
	auto_buf struct buf conf = BUF_INIT, check = BUF_INIT;
	auto_err struct err err = ERR_INIT;
	const struct facts *f = &n->node->facts;

	if (n->ssh.answer != STATUS_OK)
		return STATUS_CONF_UNKNOWN;
	if (!f->has_keepalived_conf)
		return STATUS_CONF_MISSING;
	if (!ha_is_ours(buf_str(&f->keepalived_conf)))
		return STATUS_CONF_FOREIGN;
	if (vip_render_keepalived(st->run, n->node, &conf, &check, &err) < 0)
		return STATUS_CONF_UNKNOWN;
	return same(&conf, &f->keepalived_conf) && same(&check, &f->check_script) &&
			       !f->drop_in_missing ?
		       STATUS_CONF_SAME :
		       STATUS_CONF_DIFFERS;
}

void status_combine(struct status *st)
{
	cluster_find_strangers(st->run, &st->run->now->members);
	find_holders(st);
	status_combine_external(st);
	count_members(st);
	for (size_t i = 0; i < st->n; i++) {
		struct status_node *n = &st->nodes[i];

		n->listed = cluster_member(st->run, n->inv->name);
		n->not_ready = kube_why_unready(st->unready, n->inv->name);
		if (n->inv->control_plane && run_has_vip(st->run))
			n->keepalived_conf = compare_conf(st, n);
		st->has_cluster |= n->kubelet_server || status_is_settled(n);
	}
	if (st->reached < (int)st->n)
		st->has_cluster = true; /* an unreachable node may have one */
}
