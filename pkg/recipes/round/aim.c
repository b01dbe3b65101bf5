/*
 * With proxies, chooses the API server of each control-plane kubelet. kubeadm points it at the
 * server beside it, whose crash would make the node NotReady.
 */
#include <string.h>

#include "base/address.h"
#include "cluster/api.h"
#include "cluster/cluster.h"
#include "cluster/endpoint.h"
#include "kubeadm/releases.h"
#include "proxy/proxy.h"
#include "round/round.h"
#include "run/script.h"
#include "steps/steps.h"
#include "tmpl/tmpl.h"

static bool is_member(const struct node *n)
{
	return n->inv->control_plane && !n->leaving && cluster_lists(n) &&
	       (!n->remote || (n->facts.has_apiserver_manifest && !n->facts.interrupted));
}

/* Of a node that is off, only its kubelet's release is known, which is not newer. */
static bool serves_release(const struct node *n, const char *kubelet)
{
	const struct kube_node *k = cluster_member(n->run, n->name);
	const char *runs = n->remote ? n->facts.control_plane : k->version;

	return !strchr(runs, ' ') && releases_minor(runs) >= releases_minor(kubelet);
}

/* With fewer than three stacked members, no other server works without this node's etcd. */
static bool can_use_proxy(const struct node *n)
{
	const struct run *r = n->run;
	size_t members = r->now->strangers.n;

	for (const struct node *o = r->nodes; o < r->nodes + r->n; o++) {
		if (is_member(o) && !serves_release(o, n->facts.kubelet))
			return false;
		members += is_member(o);
	}
	return run_has_proxies(r) &&
	       members >= (run_plane(r)->has_etcd_machines && !run_plane(r)->moves_etcd ? 2 : 3);
}

/* Returns a URL. The caller frees it. */
static char *choose_server(const struct node *n)
{
	auto_free char *own = cluster_own_server(n);

	return buf_text("https://%s", can_use_proxy(n) ? inventory_inside(n->run->inv).text : own);
}

static int check_aim(struct node *n, struct err *err)
{
	if (node_facts(n, err) < 0)
		return -1;
	auto_free char *url = choose_server(n);

	return run_done_if(address_same_server(n->facts.kubelet_server, url), "the kubelet uses %s",
			   n->facts.kubelet_server);
}

/* A newer kubelet that is only installed so far starts in its upgrade, after a drain. */
static int apply_aim(struct node *n, struct err *err)
{
	bool restarts = !strcmp(cluster_member(n->run, n->name)->version, n->facts.kubelet);
	auto_free char *url = choose_server(n),
		       *script = node_script(n, tmpl_text("kubelet-aim.sh"));
	const struct remote_var vars[] = { { "server", url },
					   { "restarts", restarts ? "yes" : "" },
					   { NULL, NULL } };
	const struct remote_cmd cmd = {
		.script = script, .name = "kubelet-aim.sh", .vars = vars, .survives = true
	};

	if (restarts && (round_keeps_name(n, err) < 0 ||
			 node_note_start(n, "date -u +%Y-%m-%dT%H:%M:%SZ", err) < 0))
		return -1;
	n->stale = true;
	return remote_check(n->remote, &cmd, NULL, err);
}

STEP(to_proxy, .name = "kubelet-to-proxy", .doing = "connecting the kubelet to the proxy",
     .action = "connect the kubelet to the proxy", .done = "connected the kubelet to the proxy",
     .check = check_aim, .apply = apply_aim);
STEP(to_own, .name = "kubelet-to-own", .doing = "connecting the kubelet to its own API server",
     .action = "connect the kubelet to its own API server",
     .done = "connected the kubelet to its own API server", .check = check_aim, .apply = apply_aim);

int round_aim_kubelet(struct node *n, struct err *err)
{
	if (!(proxy_is_on(n) || run_has_proxies(n->run)) || !n->remote || n->skipped ||
	    !is_member(n))
		return 0;
	run_work *aim = can_use_proxy(n) ? to_proxy : to_own;
	int todo = run_rehearse(n, aim, err);

	return todo <= 0 ? todo : steps_keep_pods(n, aim, err);
}

int round_aim_kubelets(struct run *r, struct err *err)
{
	for (struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (round_aim_kubelet(n, err) < 0)
			return -1;
	return 0;
}
