/* Turns the results of the network and disk tests into problems and warnings. */
#include <stdio.h>
#include <string.h>

#include "cluster/net.h"

/* etcd's documentation ("What does the etcd warning ... mean?", "Hardware recommendations"). */
#define SLOW_WRITE_MS 10
/* etcd's election timeout. A leader with slower writes loses its role again and again. */
#define AWFUL_WRITE_MS 1000
#define ENOUGH_WRITES 20

/* ---- single results ---- */

static enum net_result result_of(const char *word)
{
	return !strcmp(word, "ok")      ? NET_OPEN :
	       !strcmp(word, "refused") ? NET_REFUSED :
	       !strcmp(word, "timeout") ? NET_SILENT :
					  NET_ERROR;
}

static enum net_result opened(const struct net_test *p, const char *address, int port)
{
	char want[80];
	size_t len = (size_t)snprintf(want, sizeof(want), "%s %d ", address, port);

	for (size_t i = 0; i < p->opened.n; i++)
		if (!strncmp(p->opened.v[i], want, len))
			return result_of(p->opened.v[i] + len);
	return NET_NOT_MADE;
}

static bool made(const struct node *n)
{
	return n->net && !n->net->why_not;
}

/* Returns true if the test program or the port's own program was listening. */
static bool listened(const struct node *n, int port)
{
	const struct strs *l = &n->net->listening;

	if (facts_listener(&n->facts, port))
		return true;
	for (size_t i = 0; i < l->n; i++)
		if (strtol(l->v[i], NULL, 10) == port)
			return false;
	return made(n);
}

enum net_result net_port(const struct node *from, const struct node *to, int port)
{
	enum net_result r;

	if (!made(from) || !to->net || !to->address)
		return NET_NOT_MADE;
	r = opened(from->net, to->address, port);
	return r > NET_OPEN && !listened(to, port) ? NET_NOT_MADE : r;
}

enum net_result net_vrrp(const struct node *from, const struct node *to)
{
	if (from == to || !from->inv->control_plane || !to->inv->control_plane ||
	    !run_has_vip(from->run) || !made(from) || !made(to) || !from->net->speaks_vrrp ||
	    !to->net->speaks_vrrp)
		return NET_NOT_MADE;
	for (size_t i = 0; i < to->net->heard.n; i++)
		if (address_same(to->net->heard.v[i], from->address))
			return NET_OPEN;
	return NET_SILENT;
}

int net_lost_size(const struct node *from, const struct node *to)
{
	size_t len = to->address ? strlen(to->address) : 0;

	for (size_t i = 0; len && made(from) && i < from->net->large.n; i++)
		if (!strncmp(from->net->large.v[i], to->address, len) &&
		    from->net->large.v[i][len] == ' ')
			return (int)strtol(from->net->large.v[i] + len, NULL, 10);
	return 0;
}

static enum net_result endpoint_result(const struct node *from)
{
	const struct inventory *inv = from->run->inv;

	if (made(from))
		return opened(from->net, inv->vip.address ? inv->vip.address : inv->endpoint_host,
			      inv->endpoint_port);
	return NET_NOT_MADE;
}

/* ---- ports ---- */

static const char *word_of(enum net_result r)
{
	return r == NET_REFUSED ? "rejected" : r == NET_SILENT ? "no answer" : "no route";
}

/* Returns the nodes whose connections to a port of `to` failed in this way. The caller frees it. */
static char *failing(const struct run *run, const struct node *to, int port, enum net_result how)
{
	auto_strs struct strs from = STRS_INIT;

	for (size_t i = 0; i < run->n + run->netcd; i++) {
		int ports[NET_PORTS];
		size_t n = net_ports(&run->nodes[i], to, ports);

		for (size_t p = 0; p < n; p++)
			if (ports[p] == port && net_port(&run->nodes[i], to, port) == how)
				strs_add(&from, run->nodes[i].name);
	}
	return strs_join(&from, ", ");
}

static void judge_port(struct run *run, const struct node *to, int port)
{
	for (enum net_result how = NET_REFUSED; how <= NET_ERROR; how++) {
		auto_free char *from = failing(run, to, port, how);
		auto_free char *own =
			to->net && to->net->input ?
				buf_text("its own iptables rules, which have '%.100s', and in ",
					 to->net->input) :
				NULL;

		if (*from)
			PROBLEM(to, "port-blocked",
				"TCP port %d cannot be reached from %s: %s\n"
				"allow TCP port %d in %sthe firewalls between them, or skip this "
				"check with kubeadm.ignorePreflightErrors: [Network]",
				port, from, word_of(how), port, own ?: "");
	}
}

static void judge_ports(struct run *run)
{
	const struct plane *plane = run_plane(run);
	const int ports[NET_PORTS] = { plane->api_port,     plane->etcd.port,
				       plane->peer_port,    PLANE_ETCD_HEALTH_PORT,
				       plane->kubelet_port, run->inv->endpoint_port };
	size_t n = NET_PORTS - (run->inv->endpoint_port == run_plane(run)->api_port);

	for (size_t i = 0; i < run->n + run->netcd; i++)
		for (size_t p = 0; p < n; p++)
			judge_port(run, &run->nodes[i], ports[p]);
}

/* ---- packets of full size, and forwarded ones ---- */

static void judge_size(const struct run *run, const struct node *n)
{
	auto_strs struct strs others = STRS_INIT;
	int size = 0;

	for (const struct node *o = run->nodes; o < run_end(run); o++) {
		if (!net_lost_size(n, o) || (o > n && net_lost_size(o, n))) /* each pair once */
			continue;
		size = net_lost_size(n, o);
		strs_add(&others, o->name);
	}
	auto_free char *list = strs_join(&others, ", ");

	if (others.n)
		PROBLEM(n, "mtu-too-large",
			"packets of %d bytes do not reach %s, although small ones do\n"
			"lower the MTU of these nodes to that of the network between them",
			size, list);
}

#define REFUSES "its own iptables rules refuse the packets of pods: %.100s"
#define REMOVE_RULE "remove that rule, also from the saved ones, such as in /etc/iptables"

/* Cilium puts its rules first, and Flannel and Calico last. The user's own plugin may do either. */
static void judge_forwarding(const struct node *n)
{
	const struct inventory *inv = n->run->inv;

	if (!n->net || !n->net->forward || !n->target || cluster_has(n) || n->inv->is_etcd ||
	    !strcmp(inv->plugin.name ?: "", "cilium"))
		return;
	if (inv->plugin.name && inv->nnodes > 1)
		PROBLEM(n, "forwarding-refused", REFUSES "\n" REMOVE_RULE, n->net->forward);
	else
		run_warn(n, REFUSES "; " REMOVE_RULE, n->net->forward);
}

/* ---- VRRP ---- */

static void judge_protocol(struct run *run, bool is_certain)
{
	for (size_t i = 0; i < run->n; i++) {
		auto_strs struct strs from = STRS_INIT;

		for (size_t j = 0; j < run->n; j++)
			if (net_vrrp(&run->nodes[j], &run->nodes[i]) == NET_SILENT &&
			    (is_certain || net_vrrp(&run->nodes[i], &run->nodes[j]) == NET_OPEN))
				strs_add(&from, run->nodes[j].name);
		auto_free char *list = strs_join(&from, ", ");

		if (from.n)
			PROBLEM(&run->nodes[i], "vrrp-blocked",
				"VRRP (IP protocol 112) from %s does not reach this node\n"
				"allow IP protocol 112 in the firewalls between them; otherwise "
				"several nodes will hold the VIP",
				list);
	}
}

static bool is_ours(const struct run *run, const char *address)
{
	for (size_t i = 0; i < run->inv->nnodes; i++)
		if (address_same(run->inv->nodes[i].address, address))
			return true;
	for (size_t i = 0; i < run->n; i++) {
		const struct node *n = &run->nodes[i];

		if ((n->address && address_same(n->address, address)) ||
		    (node_is_seen(n) && facts_addr(&n->facts, address)))
			return true;
	}
	return false;
}

/* Marks the router IDs of all VRRP adverts that the nodes received. */
static void note_ids(const struct run *run, bool used[256])
{
	for (size_t i = 0; i < run->n; i++)
		for (size_t v = 0; run->nodes[i].net && v < run->nodes[i].net->vrrp.n; v++) {
			int id;

			if (sscanf(run->nodes[i].net->vrrp.v[v], "%*s %d", &id) == 1 && id > 0 &&
			    id < 256)
				used[id] = true;
		}
}

static int free_id(const struct run *run)
{
	bool used[256] = { false };
	int id = run->inv->vip.virtual_router_id;

	note_ids(run, used);
	used[id] = true;
	for (int i = 0; i < 255 && used[id]; i++)
		id = id % 255 + 1;
	return id;
}

/* Two clusters with the same router ID in one network take each other's adverts for their own. */
static void judge_router_id(struct run *run)
{
	auto_strs struct strs told = STRS_INIT;

	for (size_t i = 0; i < run->n; i++)
		for (size_t v = 0; run->nodes[i].net && v < run->nodes[i].net->vrrp.n; v++) {
			char from[64] = "";
			int id = 0;

			if (sscanf(run->nodes[i].net->vrrp.v[v], "%63s %d", from, &id) != 2 ||
			    id != run->inv->vip.virtual_router_id || is_ours(run, from) ||
			    strs_has(&told, from))
				continue;
			strs_add(&told, from);
			PROBLEM(&run->nodes[i], "router-id-in-use",
				"another cluster uses virtual router ID %d: received a VRRP advert "
				"from %s\n"
				"choose another ID for this cluster; vip.virtualRouterID: %d is "
				"unused",
				id, from, free_id(run));
		}
}

void net_judge_vrrp(struct run *run, bool is_split)
{
	judge_protocol(run, is_split);
	judge_router_id(run);
}

/* ---- endpoint and disks ---- */

static void judge_endpoint(struct run *run)
{
	auto_strs struct strs from = STRS_INIT;
	struct node *last = NULL;

	for (size_t i = 0; i < run->n; i++)
		if (endpoint_result(&run->nodes[i]) > NET_OPEN) {
			last = &run->nodes[i];
			strs_add(&from, last->name);
		}
	auto_free char *list = strs_join(&from, ", ");

	if (from.n && run->now->members_ms && !run->now->direct)
		PROBLEM(from.n == 1 ? last : &run->all, "endpoint-blocked",
			"the endpoint %s answers on this machine, but cannot be reached from %s\n"
			"check the routes and firewalls between them",
			run->inv->endpoint, from.n == 1 ? "the node" : list);
}

static bool is_too_slow(const struct net_test *p)
{
	return p && p->write_p99_ms > AWFUL_WRITE_MS && p->writes >= ENOUGH_WRITES;
}

/* A slow disk is a warning. Only a disk that is too slow for etcd's elections is a problem. */
static void judge_disk(struct node *n)
{
	const struct net_test *p = n->net;

	if (!p || !p->writes)
		return;
	if (is_too_slow(p))
		PROBLEM(n, "etcd-disk-slow",
			"etcd's disk is too slow: 1%% of writes take %.0f ms or more\n"
			"put %s on a separate disk, preferably an SSD",
			p->write_p99_ms, node_plane(n)->etcd_dir);
	else if (p->write_p99_ms > SLOW_WRITE_MS)
		run_warn(n,
			 "etcd's disk is slow: 1%% of writes take %.0f ms or more (median %.1f ms, "
			 "%d writes); for production, use one that stays below %d ms",
			 p->write_p99_ms, p->write_ms, p->writes, SLOW_WRITE_MS);
}

void net_judge_disks(struct run *run)
{
	for (struct node *n = run->nodes; n < run_end(run); n++)
		if (is_too_slow(n->net))
			judge_disk(n);
}

static void judge_missing(struct node *n)
{
	if (!n->net)
		return;
	if (n->net->why_not)
		run_warn(n, "cannot test the network to and from this node: %s", n->net->why_not);
	else if (!n->net->speaks_vrrp && n->inv->control_plane && run_has_vip(n->run))
		run_warn(n, "cannot test VRRP (IP protocol 112): no permission to open a socket");
	if (net_tests_disk(n) && !n->net->writes)
		run_warn(n, "cannot measure the speed of etcd's disk: writes timed out");
}

void net_judge(struct run *run)
{
	for (size_t i = 0; i < run->n + run->netcd; i++) {
		judge_missing(&run->nodes[i]);
		judge_disk(&run->nodes[i]);
		judge_size(run, &run->nodes[i]);
		judge_forwarding(&run->nodes[i]);
	}
	judge_ports(run);
	if (run_has_vip(run))
		net_judge_vrrp(run, true);
	judge_endpoint(run);
}
