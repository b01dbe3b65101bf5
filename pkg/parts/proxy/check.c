/* What keeps a node from getting a proxy, and what is wrong with the one that it has. */
#include <string.h>

#include "base/address.h"
#include "cluster/api.h"
#include "cluster/cluster.h"
#include "cluster/problem.h"
#include "kubeadm/releases.h"
#include "proxy/proxy.h"

/* Of the kubelet, kube-proxy, the controller manager and the scheduler. */
enum { FIRST_PORT = 10248, LAST_PORT = 10259 };

/* ---- before ---- */

int proxy_check_file(const struct run *r, struct err *err)
{
	const struct inv_endpoint e = inventory_inside(r->inv);
	const struct plane *p = run_plane(r);
	bool is_of_services = address_is_within(e.host, p->service_subnet);

	if (!run_has_proxies(r))
		return 0;
	if (is_of_services || address_is_within(e.host, p->pod_subnet) ||
	    address_is_within(e.host, r->inv->pod_subnet))
		return err_set(err, ERR_CONFIG,
			       "the proxies' address %s is within the subnet of %s; set "
			       "localEndpoint in %s to an unused one",
			       e.host, is_of_services ? "Services" : "pods", r->inv->path);
	if (e.port == p->api_port || (e.port >= FIRST_PORT && e.port <= LAST_PORT))
		return err_set(err, ERR_CONFIG,
			       "Kubernetes needs the port %d on the nodes; choose another one for "
			       "localEndpoint in %s",
			       e.port, r->inv->path);
	return 0;
}

static void check_address(const struct node *n)
{
	const struct inv_endpoint e = inventory_inside(n->run->inv);
	const char *route = n->facts.proxy.route, *more = strstr(route, " proto ");
	const char *who = facts_listener(&n->facts, e.port);

	if (*route)
		PROBLEM(n, "proxy-address-collides",
			"the proxy's address %s is within the route %.*s\n"
			"set localEndpoint in hactl.yaml to an address that none of your networks "
			"has",
			e.host, (int)(more ? (size_t)(more - route) : strlen(route) - 1), route);
	if (who && !proxy_is_on(n))
		PROBLEM(n, "proxy-port-in-use",
			"the proxy's port %d is in use by '%s'\n"
			"stop that program, or set localEndpoint in hactl.yaml to another port",
			e.port, *who ? who : "another program");
	if (n->inv->control_plane && !strchr(e.host, ':') != !strchr(n->address, ':'))
		PROBLEM(n, "proxy-family-differs",
			"the proxy's address %s is not of the node's IP family\n"
			"set localEndpoint in hactl.yaml to an address of that family",
			e.host);
}

void proxy_check_node(const struct node *n)
{
	const struct facts *f = &n->facts;

	if (!run_has_proxies(n->run))
		return;
	check_address(n);
	if (*f->haproxy && strverscmp(f->haproxy, "2.4") < 0)
		PROBLEM(n, "haproxy-old",
			"HAProxy %s is too old for loadBalancer: local\n"
			"install HAProxy 2.4 or newer",
			f->haproxy);
	if (n->run->inv->failover.local_api && !releases_has_slices(f->kubeadm_text))
		PROBLEM(n, "local-api-too-old",
			"failover.localAPI needs Kubernetes 1.21, but the node has %s\n"
			"remove the field until you have upgraded the cluster",
			f->kubeadm_text);
}

/* ---- afterwards ---- */

/* Without SSH, only the Node's record shows the list. */
static const char *find_list(const struct node *n)
{
	const struct kube_node *k = cluster_member(n->run, n->name);

	return node_is_seen(n) ? n->facts.proxy.servers : k ? k->servers : "";
}

void proxy_judge(const struct node *n, bool is_active)
{
	const char *list = find_list(n), *lag = NULL;
	auto_proxy_servers struct proxy_servers s;

	proxy_list_servers(n->run, PROXY_MEMBERS, &s);
	if (node_is_seen(n))
		lag = proxy_describe(n, &s, is_active);
	else if (*list && proxy_count_known(&s, list) < s.names.n)
		lag = "does not list all API servers";
	if (!lag)
		return;
	if (node_is_seen(n) && !(is_active && proxy_has_address(n)))
		PROBLEM(n, "proxy-stopped",
			"the node's proxy to the API %s\n"
			"run 'hactl apply'",
			lag);
	else if (!proxy_count_known(&s, list))
		PROBLEM(n, "proxy-without-server",
			"the node's proxy lists none of the present API servers\n"
			"run 'hactl apply' while the node is up");
	else if (n->run->now->members.n)
		RISK(n, "proxy-outdated",
		     "the node's proxy %s\n"
		     "run 'hactl apply' while the node is up",
		     lag);
}

/* ---- before a server leaves ---- */

/* Returns true if the list has a running server that leaves, and none that stays. An unknown list
 * may be like that. */
static bool loses_last(const struct run *r, const char *list)
{
	auto_proxy_servers struct proxy_servers stay = { 0 }, leave = { 0 };

	strs_add_all(&stay.addresses, &r->now->strangers);
	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (n->inv->control_plane && n->remote && cluster_has(n))
			strs_add(n->target ? &leave.addresses : &stay.addresses, n->address);
	if (!*list)
		return leave.addresses.n;
	return proxy_count_known(&leave, list) && !proxy_count_known(&stay, list);
}

static bool is_leaving_server(const struct node *n)
{
	return n->target && n->inv->control_plane;
}

int proxy_check_removal(struct run *r, struct err *err)
{
	if (!run_has_proxies(r) || !run_any(r, is_leaving_server))
		return 0;
	for (size_t i = 0; i < r->now->members.n; i++) {
		const struct kube_node *k = &r->now->members.v[i];
		const struct node *n = run_node(r, k->name);

		if (n && (n->remote || n->target))
			continue;
		if (loses_last(r, k->servers) && !r->opt.strands)
			return err_set(
				err, ERR_UNHEALTHY,
				"%s cannot be reached, and its proxy %s have no API server left; "
				"%s and run 'hactl apply' first, or use --allow-stale-proxies",
				k->name, *k->servers ? "would" : "may",
				n ? "start it" : "add it to hactl.yaml");
		run_warn(&r->all, "the proxy of %s keeps its list of API servers; %s", k->name,
			 n ? "run 'hactl apply' when the node is back" :
			     "add the node to hactl.yaml, and run 'hactl apply'");
	}
	return 0;
}
