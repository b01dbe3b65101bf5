/*
 * Takes the virtual IP and etcd's leadership away from a node before planned work on it, so that
 * clients do not notice. Its kubelet uses other API servers meanwhile.
 */
#include <string.h>

#include "cluster/etcd.h"
#include "cluster/live.h"
#include "vip/vip.h"
#include "round/round.h"
#include "run/script.h"
#include "tmpl/tmpl.h"

/* ---- etcd ---- */

/* Returns a running member to lead instead, or NULL if the node does not lead. While etcd moves,
 * that is one on a machine. */
static const struct etcd_member *find_successor(struct node *n, struct cluster_etcd *e)
{
	auto_err struct err ignored = ERR_INIT;
	const struct etcd_member *own, *next = NULL;

	if (live_etcd(n->run, e, &ignored) < 0)
		return NULL;
	own = cluster_etcd_member(e, n);
	for (size_t i = 0; own && own->id == e->leader && i < e->members.n; i++)
		if (&e->members.v[i] != own && e->members.v[i].runs &&
		    (!next || (n->run->netcd && run_node(n->run, next->name))))
			next = &e->members.v[i];
	return next;
}

static int check_leader(struct node *n, struct err *)
{
	auto_cluster_etcd struct cluster_etcd e = { .voting = 0 };

	return run_done_if(!find_successor(n, &e), "its etcd member is the leader");
}

static int try_move(struct node *n, struct err *err)
{
	auto_cluster_etcd struct cluster_etcd e = { .voting = 0 };
	const struct etcd_member *next = find_successor(n, &e);

	return next ? cluster_move_leader(n, next->id, err) : 0;
}

static int move_leader(struct node *n, struct err *err)
{
	struct clock_poll poll = run_poll(n->run, LIVE_LAST_MS, 500);

	return RUN_RETRY(n->run, &poll, try_move(n, err), err);
}

/* ---- the kubelet ---- */

/* server: a URL; "" for the one that it had before */
static int use_server(struct node *n, const char *server, bool for_good, struct err *err)
{
	const struct remote_var vars[] = { { "server", server },
					   { "for_good", for_good ? "yes" : "" },
					   { NULL, NULL } };
	auto_free char *script = node_script(n, tmpl_text("kubelet-server.sh"));
	const struct remote_cmd cmd = { .script = script,
					.name = "kubelet-server.sh",
					.vars = vars };

	return remote_check(n->remote, &cmd, NULL, err);
}

static int use_endpoint(struct node *n, struct err *err)
{
	auto_free char *url = buf_text("https://%s", inventory_inside(n->run->inv).text);

	return use_server(n, url, false, err);
}

static int check_own(struct node *n, struct err *err)
{
	const struct remote_cmd cmd = {
		.script = "cat /var/lib/hactl/kubelet-server 2>/dev/null || :",
	};
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;

	if (remote_check(n->remote, &cmd, &res, err) < 0)
		return -1;
	return run_done_if(!res.out.len, "the kubelet does not use its own server %s",
			   buf_str(&res.out));
}

static int use_own(struct node *n, struct err *err)
{
	return use_server(n, "", false, err);
}

STEP(lend_kubelet, .name = "kubelet-endpoint",
     .doing = "connecting the kubelet to other API servers",
     .action = "connect the kubelet to other API servers", .apply = use_endpoint);

STEP(return_kubelet, .name = "kubelet-own", .doing = "connecting the kubelet to its own API server",
     .action = "connect the kubelet to its own API server", .check = check_own, .apply = use_own,
     .cleanup = true);

static bool names_target(const struct node *n)
{
	auto_free char *host = address_of_url(n->remote ? n->facts.kubelet_server : "");

	for (const struct node *t = n->run->nodes; t < n->run->nodes + n->run->n; t++)
		if (t->target && !n->target &&
		    (!strcasecmp(host, t->name) || !strcasecmp(host, t->inv->address) ||
		     address_same(host, t->address ? t->address : t->inv->address)))
			return true;
	return false;
}

static int check_redirected(struct node *n, struct err *err)
{
	if (node_facts(n, err) < 0)
		return -1;
	return run_done_if(!names_target(n), "the kubelet uses %s", n->facts.kubelet_server);
}

static int redirect(struct node *n, struct err *err)
{
	auto_free char *url = buf_text("https://%s", inventory_inside(n->run->inv).text);

	return use_server(n, url, true, err) < 0 ? -1 : node_restart_kubelet(n, err);
}

STEP(redirect_kubelet, .name = "kubelet-redirect",
     .doing = "connecting the kubelet to the endpoint",
     .action = "connect the kubelet to the endpoint, instead of a node that leaves",
     .done = "connected the kubelet to the endpoint, instead of a node that leaves",
     .check = check_redirected, .apply = redirect);

static bool is_dead(const struct node *n)
{
	return n->dead;
}

int round_redirect_kubelets(struct run *r, struct err *err)
{
	if (run_any(r, is_dead)) /* they are cut off already */
		return run_each(r, names_target, 0, redirect_kubelet, err);
	return round_kubelets(r, names_target, redirect_kubelet, STEPS_PODS_HURRY, err);
}

/* If round_yield() has moved the VIP, this only makes sure that it has not come back. */
int round_yield_vip(struct node *n, struct err *err)
{
	return vip_yield(n, !run_has_haproxy(n->run) && (n->rests || n->leaving), err);
}

int round_yield_etcd(struct node *n, struct err *err)
{
	static const struct step leader = {
		.name = "yield-etcd",
		.doing = "handing over etcd's leadership",
		.action = "hand over etcd's leadership",
		.check = check_leader,
		.apply = move_leader,
	};

	return run_holds_member(n) ? run_step(n, &leader, err) : 0;
}

int round_yield(struct node *n, struct err *err)
{
	if (round_yield_etcd(n, err) < 0)
		return -1;
	if (!n->inv->control_plane)
		return 0;
	/* HAProxy on this node passes requests on to the others. A move would cost those that are
	 * under way. */
	if (!run_has_haproxy(n->run) && vip_yield(n, false, err) < 0)
		return -1;
	return n->leaving || run_has_proxies(n->run) ? 0 : lend_kubelet(n, err);
}

int round_claim(struct node *n, struct err *err)
{
	if (!n->inv->control_plane)
		return 0;
	return vip_claim(n, err) < 0 ? -1 : return_kubelet(n, err);
}
