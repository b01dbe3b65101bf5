/* Tests the network and disks of all nodes at the same time. */
#include "cluster/net.h"

#include <stdio.h>
#include <string.h>

#include "pki/pki.h"
#include "tmpl/tmpl.h"

#define MAX_LINES 4096 /* of one kind, from one node */
/* Three VRRP adverts at the usual interval of 1 s. The second round also waits for nodes that
 * start late. */
#define FIRST_MS 3500
#define SECOND_MS 8000
#define SLACK_MS 15000 /* for a busy node to start and report */

struct attempt {
	struct node *node;
	const char *word; /* marks our packets; "" tests only the disk */
	int window_ms;
	bool only_vrrp;
	bool started;
	pthread_t thread;
};

void net_free(struct net_test *p)
{
	if (!p)
		return;
	free(p->why_not);
	strs_release(&p->listening);
	strs_release(&p->opened);
	strs_release(&p->heard);
	strs_release(&p->vrrp);
	strs_release(&p->large);
	free(p->input);
	free(p->forward);
	free(p);
}

static bool gets_member(const struct node *n)
{
	return n->inv->is_etcd || run_holds_member(n);
}

size_t net_ports(const struct node *from, const struct node *to, int ports[NET_PORTS])
{
	const struct plane *p = run_plane(from->run);
	bool is_proxied = from->inv->control_plane && to->inv->is_etcd,
	     are_peers = gets_member(from) && gets_member(to);
	size_t n = 0;

	if (from == to)
		return 0;
	if (to->inv->control_plane && !from->inv->is_etcd)
		ports[n++] = p->api_port;
	if (are_peers || is_proxied)
		ports[n++] = p->etcd.port;
	if (are_peers)
		ports[n++] = p->peer_port;
	if (is_proxied)
		ports[n++] = PLANE_ETCD_HEALTH_PORT;
	if (from->inv->is_etcd || to->inv->is_etcd)
		return n;
	if (from->inv->control_plane)
		ports[n++] = p->kubelet_port;
	/* the VIP leads to this port on its holder */
	if (to->inv->control_plane && run_has_haproxy(from->run) &&
	    from->run->inv->endpoint_port != p->api_port)
		ports[n++] = from->run->inv->endpoint_port;
	return n;
}

/* ---- input of the test program ---- */

/* Lists the ports that the node must offer to any other node. */
static void list_own_ports(const struct node *n, struct strs *out)
{
	for (size_t i = 0; i < n->run->n + n->run->netcd; i++) {
		int ports[NET_PORTS];
		size_t count = net_ports(&n->run->nodes[i], n, ports);

		for (size_t p = 0; p < count; p++) {
			char text[16];

			snprintf(text, sizeof(text), "%d", ports[p]);
			if (!strs_has(out, text))
				strs_add(out, text);
		}
	}
}

/* Returns NULL with proxies, without a cluster, before it has its VIP, or if the endpoint is a host
 * name, which each node resolves. */
static const char *endpoint_address(const struct run *run)
{
	const char *host = run->inv->vip.address ? run->inv->vip.address : run->inv->endpoint_host;

	if (run_has_proxies(run) || (run->now->former && run->now->vip_is_new))
		return NULL;
	return run->now->api && address_same(host, host) ? host : NULL;
}

static void list_targets(const struct node *n, struct strs *out)
{
	const struct run *run = n->run;

	for (size_t i = 0; i < run->n + run->netcd; i++) {
		int ports[NET_PORTS];
		size_t count = node_is_seen(&run->nodes[i]) ? net_ports(n, &run->nodes[i], ports) :
							      0;

		for (size_t p = 0; p < count; p++)
			strs_printf(out, "%s/%d", run->nodes[i].address, ports[p]);
	}
	if (endpoint_address(run) && !n->inv->is_etcd)
		strs_printf(out, "%s/%d", endpoint_address(run), run->inv->endpoint_port);
}

static bool speaks_vrrp(const struct node *n)
{
	return n->inv->control_plane && run_has_vip(n->run);
}

static void list_peers(const struct node *n, struct strs *out)
{
	for (size_t i = 0; i < n->run->n && speaks_vrrp(n); i++) {
		const struct node *peer = &n->run->nodes[i];

		if (peer != n && peer->inv->control_plane && node_is_seen(peer))
			strs_add(out, peer->address);
	}
}

/* ---- output of the test program ---- */

static void keep(struct strs *l, const char *line)
{
	if (l->n < MAX_LINES)
		strs_add(l, line);
}

static void set_why(struct net_test *p, const char *why)
{
	free(p->why_not);
	p->why_not = why ? strdup(why) : NULL;
	if (why && !p->why_not)
		abort();
}

static void parse_line(struct net_test *p, const char *key, const char *value)
{
	if (!strcmp(key, "net_open"))
		keep(&p->opened, value);
	else if (!strcmp(key, "net_listen"))
		keep(&p->listening, value);
	else if (!strcmp(key, "net_heard"))
		keep(&p->heard, value);
	else if (!strcmp(key, "net_vrrp"))
		keep(&p->vrrp, value);
	else if (!strcmp(key, "net_large"))
		keep(&p->large, value);
	else if (!strcmp(key, "net_input") && !p->input)
		p->input = strs_copy(value);
	else if (!strcmp(key, "net_forward") && !p->forward)
		p->forward = strs_copy(value);
	else if (!strcmp(key, "net_error"))
		p->speaks_vrrp = false;
	else if (!strcmp(key, "net_none"))
		set_why(p, value);
	else if (!strcmp(key, "net_end"))
		set_why(p, NULL);
	else if (!strcmp(key, "disk") &&
		 sscanf(value, "%d %lf %lf", &p->writes, &p->write_ms, &p->write_p99_ms) != 3)
		p->writes = 0;
}

struct net_test *net_parse(const char *text)
{
	struct net_test *p = MUST(calloc(1, sizeof(*p)));
	auto_free char *copy = MUST(strdup(text));

	p->speaks_vrrp = true;
	set_why(p, "the test program stopped early");
	for (char *rest = copy, *line; (line = strsep(&rest, "\n"));) {
		char *eq = strchr(line, '=');

		if (!eq)
			continue;
		*eq = '\0';
		parse_line(p, line, eq + 1);
	}
	return p;
}

/* ---- all nodes at the same time ---- */

static struct net_test *failed_probe(const char *why)
{
	struct net_test *p = net_parse("");

	set_why(p, why);
	return p;
}

static struct net_test *try_node(const struct attempt *a, struct err *err)
{
	struct node *n = a->node;
	auto_strs struct strs ports = STRS_INIT, targets = STRS_INIT, peers = STRS_INIT;
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	char seconds[16];

	if (!a->only_vrrp) {
		list_own_ports(n, &ports);
		list_targets(n, &targets);
	}
	list_peers(n, &peers);
	snprintf(seconds, sizeof(seconds), "%d.%d", a->window_ms / 1000, a->window_ms % 1000 / 100);
	const struct facts_addr *own = facts_addr(&n->facts, n->address);
	auto_free char *port_list = strs_join(&ports, ","), *target_list = strs_join(&targets, ","),
		       *peer_list = strs_join(&peers, ",");
	const struct remote_var vars[] = {
		{ "perl", tmpl_text("netprobe.pl") },
		{ "python", tmpl_text("netprobe.py") },
		{ "seconds", seconds },
		{ "own", n->address },
		{ "interface", own ? own->interface : "" },
		{ "ports", port_list },
		{ "targets", target_list },
		{ "peers", peer_list },
		{ "word", a->word },
		{ "etcd",
		  !a->only_vrrp && net_tests_disk(n) && !n->net ? node_plane(n)->etcd_dir : "" },
		{ NULL, NULL },
	};
	const struct remote_cmd cmd = {
		.script = tmpl_text("probe.sh"),
		.vars = vars,
		.timeout_ms = a->window_ms + SLACK_MS,
	};

	return remote_check(n->remote, &cmd, &res, err) < 0 ? NULL : net_parse(buf_str(&res.out));
}

bool net_tests_disk(const struct node *n)
{
	return gets_member(n) && !(n->inv->is_etcd ? n->facts.has_etcd_manifest : cluster_has(n));
}

/* Tests the disk only in the first round, and keeps the result. */
static void *work(void *data)
{
	struct attempt *a = data;
	auto_err struct err err = ERR_INIT;
	struct net_test *old = a->node->net, *fresh = try_node(a, &err);

	if (!fresh)
		fresh = failed_probe(err.msg);
	if (old) {
		fresh->writes = old->writes;
		fresh->write_ms = old->write_ms;
		fresh->write_p99_ms = old->write_p99_ms;
	}
	a->node->net = fresh;
	net_free(old);
	return NULL;
}

static void start(struct attempt *a)
{
	pthread_attr_t attr;

	pthread_attr_init(&attr);
	pthread_attr_setstacksize(&attr, 256 * 1024);
	a->started = pthread_create(&a->thread, &attr, work, a) == 0;
	pthread_attr_destroy(&attr);
	if (!a->started)
		work(a);
}

static bool takes_part(const struct attempt *a)
{
	if (!node_is_seen(a->node))
		return false;
	return a->only_vrrp ? speaks_vrrp(a->node) : *a->word || net_tests_disk(a->node);
}

static void try_all(struct run *run, struct attempt how)
{
	struct attempt *all = MUST(calloc(run->n + run->netcd + 1, sizeof(*all)));

	for (size_t i = 0; i < run->n + run->netcd; i++) {
		all[i] = how;
		all[i].node = &run->nodes[i];
		if (takes_part(&all[i]))
			start(&all[i]);
	}
	for (size_t i = 0; i < run->n + run->netcd; i++)
		if (all[i].started)
			pthread_join(all[i].thread, NULL);
	free(all);
}

void net_try_disks(struct run *run)
{
	try_all(run, (struct attempt){ .word = "", FIRST_MS });
	for (struct node *n = run->nodes; n < run_end(run); n++)
		if (n->net && !n->net->writes)
			net_free(TAKE(n->net));
}

static bool pair_failed(const struct node *from, const struct node *to)
{
	int ports[NET_PORTS];
	size_t n = net_ports(from, to, ports);

	for (size_t i = 0; i < n; i++)
		if (net_port(from, to, ports[i]) > NET_OPEN)
			return true;
	return net_vrrp(from, to) > NET_OPEN || net_lost_size(from, to);
}

static bool some_pair_failed(const struct run *run)
{
	for (size_t i = 0; i < run->n + run->netcd; i++)
		for (size_t j = 0; j < run->n + run->netcd; j++)
			if (pair_failed(&run->nodes[i], &run->nodes[j]))
				return true;
	return false;
}

/* Runs a second round after a failure, because nodes that do not start at the same moment may
 * miss each other. */
void net_try(struct run *run)
{
	char word[17];
	auto_err struct err err = ERR_INIT;

	if (pki_random_text(word, 16, &err) < 0)
		return;
	try_all(run, (struct attempt){ .word = word, FIRST_MS });
	if (some_pair_failed(run) && !run_stopped(run))
		try_all(run, (struct attempt){ .word = word, SECOND_MS });
}

void net_try_vrrp(struct run *run, int window_ms)
{
	char word[17];
	auto_err struct err err = ERR_INIT;

	if (pki_random_text(word, 16, &err) == 0)
		try_all(run, (struct attempt){ .word = word, window_ms, .only_vrrp = true });
}
