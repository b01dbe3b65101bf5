#include "render/agree.h"

#include <stdarg.h>
#include <string.h>

#include "base/address.h"
#include "kubeadm/places.h"
#include "render/completion.h"

#define DEFAULT_DNS "10.96.0.10" /* in kubeadm's default serviceSubnet */
#define SAME_IN_BOTH "remove it here, or use the same value in both places"

struct look {
	const struct kubeadm_config *config;
	const struct site *site; /* may be NULL */
	struct strs *errors;
	struct kubeadm_facts facts;
};

static void refuse(const struct look *l, const struct yaml_node *at, const char *fmt, ...)
	PRINTF(3, 4);
static void refuse(const struct look *l, const struct yaml_node *at, const char *fmt, ...)
{
	auto_err struct err err = ERR_INIT;
	va_list ap;

	va_start(ap, fmt);
	auto_free char *text = buf_vtext(fmt, ap);

	va_end(ap);
	(void)!yaml_error(l->config->stream, at, &err, "%s", text);
	strs_add(l->errors, err.msg);
}

/* ---- one value in all places ---- */

typedef bool fits(const struct kubeadm_place *p, const char *value);

static bool is_same_name(const struct kubeadm_place *p, const char *value)
{
	return same_name(p->text, value);
}

static bool is_same_copy(const struct kubeadm_place *p, const char *value)
{
	return !p->is_copy || same_name(p->text, value);
}

static bool is_same_socket(const struct kubeadm_place *p, const char *value)
{
	return same_socket(p->text, value);
}

static int prefix_of(const char *subnet)
{
	const char *slash = strchr(subnet, '/');

	return slash ? (int)strtol(slash + 1, nullptr, 10) : 0;
}

/* Returns true if one of the subnets, which have commas between them, lies within the range. */
static bool covers(const char *range, const char *subnets)
{
	auto_free char *list = strs_copy(subnets);

	for (char *rest = list, *one; (one = strsep(&rest, ","));) {
		auto_free char *address = MUST(strndup(one, strcspn(one, "/")));

		if (address_is_within(address, range) && prefix_of(one) >= prefix_of(range))
			return true;
	}
	return false;
}

/* kube-proxy only asks whether a packet is from a pod, so a wider range will do. */
static bool has_pods(const struct kubeadm_place *p, const char *value)
{
	auto_strs struct strs ranges = STRS_INIT;

	kubeadm_list_items(p, &ranges);
	for (size_t i = 0; i < ranges.n; i++)
		if (!p->is_copy || !covers(ranges.v[i], value))
			return same_name(p->text, value);
	return true;
}

/* whose is where the value stands. value may be NULL. */
static void compare(const struct look *l, enum kubeadm_setting s, const char *value,
		    const char *whose, fits *is_fit)
{
	const struct kubeadm_places all = kubeadm_list_places(l->config, s);

	KUBEADM_EACH_PLACE(p, all)
		if (value && !is_fit(p, value))
			refuse(l, p->at, "'%s' is '%.200s' here, but %s is '%.200s'; " SAME_IN_BOTH,
			       p->name, p->text, whose, value);
}

/* With the field, or else with the value in effect. */
static void compare_in_file(const struct look *l, enum kubeadm_setting s, fits *is_fit)
{
	struct kubeadm_place first = kubeadm_read_field(l->config, s);

	first = first.at ? first : kubeadm_in_effect(l->config, s);
	compare(l, s, first.text, first.name, is_fit);
}

static void check_subnets(const struct look *l)
{
	const char *pods = l->site ? l->site->pod_subnet : nullptr,
		   *services = l->site ? l->site->service_subnet : nullptr;

	if (pods)
		compare(l, KUBEADM_POD_SUBNET, pods, "podSubnet in hactl.yaml", has_pods);
	else
		compare_in_file(l, KUBEADM_POD_SUBNET, has_pods);
	if (services)
		compare(l, KUBEADM_SERVICE_SUBNET, services, "serviceSubnet in hactl.yaml",
			is_same_name);
	else if (kubeadm_in_effect(l->config, KUBEADM_SERVICE_SUBNET).at)
		compare_in_file(l, KUBEADM_SERVICE_SUBNET, is_same_name);
	else if (l->site)
		compare(l, KUBEADM_SERVICE_SUBNET, l->facts.service_subnet,
			"kubeadm's default serviceSubnet", is_same_name);
}

/* ---- DNS: kubeadm fills these places. Copies from another cluster leave pods without it. ---- */

static void check_domain(const struct look *l)
{
	const struct kubeadm_places all = kubeadm_list_places(l->config, KUBEADM_DNS_DOMAIN);
	const char *domain = l->facts.dns_domain;

	KUBEADM_EACH_PLACE(p, all) {
		size_t len = strlen(p->text) - (p->text[strlen(p->text) - 1] == '.');

		if (p->is_copy && (strlen(domain) != len || strncasecmp(p->text, domain, len) != 0))
			refuse(l, p->at,
			       "pods would look for services in '%.100s', but "
			       "networking.dnsDomain is '%.100s'; remove %s",
			       p->text, domain, p->name);
	}
}

static void check_dns_address(const struct look *l)
{
	const struct kubeadm_places all = kubeadm_list_places(l->config, KUBEADM_DNS_ADDRESS);
	const char *services = l->site && l->site->service_subnet ? l->site->service_subnet :
								    l->facts.service_subnet;

	KUBEADM_EACH_PLACE(p, all) {
		auto_strs struct strs servers = STRS_INIT;

		kubeadm_list_items(p, &servers);
		if (strs_has(&servers, DEFAULT_DNS) && !address_is_within(DEFAULT_DNS, services))
			refuse(l, p->at,
			       "no DNS server gets the address " DEFAULT_DNS ", because "
			       "serviceSubnet is %.100s; remove %s",
			       services, p->name);
	}
}

/* ---- a stacked etcd ---- */

static bool is_own_host(const struct look *l, const char *url)
{
	auto_free char *host = address_of_url(url);

	for (size_t i = 0; i < l->site->ncontrol_plane; i++)
		if (address_same(host, l->site->nodes[i].address) ||
		    !address_same(l->site->nodes[i].address, l->site->nodes[i].address))
			return true;
	return address_same(host, l->site->vips[0] ?: "") || address_is_localhost(url) ||
	       !address_same(host, host) || !strcmp(host, "0.0.0.0");
}

/* hactl would guard and save an etcd that has none of the cluster's data. */
static void check_etcd_servers(const struct look *l)
{
	const struct kubeadm_place servers = kubeadm_in_effect(l->config, KUBEADM_ETCD_SERVERS);
	auto_strs struct strs urls = STRS_INIT;

	kubeadm_list_items(&servers, &urls);
	for (size_t i = 0; i < urls.n; i++)
		if (!is_own_host(l, urls.v[i])) {
			refuse(l, servers.at,
			       "with this '%s', the API servers use an etcd that is not on the "
			       "control-plane nodes; remove it, or use etcd.external",
			       servers.name);
			return;
		}
}

static void check_listener(const struct look *l, enum kubeadm_setting s, int port, const char *who)
{
	const struct kubeadm_place listens = kubeadm_in_effect(l->config, s);
	auto_strs struct strs urls = STRS_INIT;

	kubeadm_list_items(&listens, &urls);
	for (size_t i = 0; i < urls.n; i++)
		if (address_port(urls.v[i]) == port)
			return;
	if (urls.n)
		refuse(l, listens.at,
		       "'%s' lacks port %d, at which %s call etcd; add it, or remove the option",
		       listens.name, port, who);
}

/* A patch can give each member its own URLs. */
static void check_etcd(const struct look *l)
{
	const char *server = kubeadm_in_effect(l->config, KUBEADM_ETCD_SERVERS).text;
	auto_free char *first = server ? MUST(strndup(server, strcspn(server, ","))) : nullptr;

	check_etcd_servers(l);
	if (l->facts.patches_dir)
		return;
	check_listener(l, KUBEADM_ETCD_CLIENTS, first ? address_port(first) : 2379,
		       "the API servers");
	if (l->site->ncontrol_plane > 1)
		check_listener(l, KUBEADM_ETCD_PEERS, 2380, "the other members");
}

/* ---- the nodes' own names, addresses and ports ---- */

/* The text may have an address of each IP family. */
static bool has_address(const struct kubeadm_place *p, const char *address)
{
	auto_strs struct strs given = STRS_INIT;

	if (!address_same(address, address)) /* not yet known for a DNS name */
		return true;
	kubeadm_list_items(p, &given);
	for (size_t i = 0; i < given.n; i++)
		if (!strchr(given.v[i], ':') == !strchr(address, ':'))
			return address_same(given.v[i], address) ||
			       !strcmp(given.v[i], "0.0.0.0") || address_same(given.v[i], "::");
	return true;
}

/* site.c names the node if the value is that of another one. */
static bool is_of_a_node(const struct look *l, const struct kubeadm_place *p)
{
	for (const struct site_machine *m = l->site->nodes; m < l->site->nodes + l->site->n; m++)
		if (address_same(p->text, m->address) || !strcmp(p->text, m->name))
			return true;
	return false;
}

/* The fields are checked with their node's file. */
static void check_option(const struct look *l, enum kubeadm_setting s, const struct site_machine *m,
			 bool is_name)
{
	const struct kubeadm_place p = kubeadm_in_effect(l->config, s);

	if (p.is_option && !is_of_a_node(l, &p) &&
	    !(is_name ? same_name(p.text, m->name) : has_address(&p, m->address)))
		refuse(l, p.at, "'%s' is '%.200s' here, but the %s of %s is '%s'; " SAME_IN_BOTH,
		       p.name, p.text, is_name ? "name" : "address", m->name,
		       is_name ? m->name : m->address);
}

/* API servers may advertise their load balancer. check_vips() refuses the VIP. */
static bool may_advertise_endpoint(const struct look *l)
{
	const char *advertised = kubeadm_in_effect(l->config, KUBEADM_API_ADDRESS).text ?: "";
	auto_free char *url = buf_text("https://%s", l->site->outside ?: l->site->endpoint),
		       *host = address_of_url(url);

	if (l->site->vips[0])
		return address_same(advertised, l->site->vips[0]);
	return !address_same(host, host) || address_same(advertised, host);
}

static void check_nodes(const struct look *l)
{
	const struct site_machine *m = l->site->nodes, *end = m + l->site->n;

	if (l->site->ncontrol_plane) {
		check_option(l, KUBEADM_NODE_NAME, m, true);
		check_option(l, KUBEADM_NODE_ADDRESS, m, false);
		if (!may_advertise_endpoint(l))
			check_option(l, KUBEADM_API_ADDRESS, m, false);
	}
	while (m < end && !m->joins)
		m++;
	if (m < end) {
		check_option(l, KUBEADM_JOIN_NAME, m, true);
		check_option(l, KUBEADM_JOIN_ADDRESS, m, false);
	}
}

/* keepalived moves an address, not a port. */
static void check_join_port(const struct look *l)
{
	const struct kubeadm_places all = kubeadm_list_places(l->config, KUBEADM_API_PORT);

	KUBEADM_EACH_PLACE(p, all) {
		long port = 0;

		if (p->is_copy && yaml_int(p->at, &port) == 0 &&
		    (port ?: 6443) != l->facts.bind_port)
			refuse(l, p->at,
			       "the first API server has port %d, and the VIP needs the same one "
			       "on "
			       "all nodes; remove %s",
			       l->facts.bind_port, p->field);
	}
}

void agree_check(const struct kubeadm_config *c, const struct site *site, struct strs *errors)
{
	struct look l = { .config = c, .site = site, .errors = errors };

	if (!site && !(c && kubeadm_doc(c, CLUSTER))) /* the other values are in another file */
		return;
	kubeadm_facts(c, &l.facts);
	check_subnets(&l);
	check_domain(&l);
	check_dns_address(&l);
	compare_in_file(&l, KUBEADM_CRI_SOCKET, is_same_socket);
	compare_in_file(&l, KUBEADM_JOIN_SOCKET, is_same_socket);
	compare(&l, KUBEADM_CGROUP_DRIVER, l.facts.cgroup_driver, "the first node's cgroup driver",
		is_same_copy);
	if (!site)
		return;
	check_nodes(&l);
	if (site->vips[0] && site->ncontrol_plane > 1)
		check_join_port(&l);
	if (site->ncontrol_plane && !l.facts.external_etcd)
		check_etcd(&l);
}
