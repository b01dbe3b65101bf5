/* Finds what would keep the VIP from working, before anything is changed. */
#include <stdlib.h>
#include <string.h>

#include "cluster/endpoint.h"
#include "cluster/live.h"
#include "cluster/problem.h"
#include "ha/found.h"
#include "vip/vip.h"

/* The second VIP uses the same interface. */
static void check_second_vip(struct node *n)
{
	const struct inventory *inv = n->run->inv;
	const struct facts_addr *own = vip_neighbour(n);
	const char *interface = inv->vip.interface ? inv->vip.interface :
				own                ? own->interface :
						     NULL;

	if (inv->vip.second && interface && !inv->vip.second_prefix &&
	    !vip_second_neighbour(n, interface))
		PROBLEM(n, "vip-second-subnet-wrong",
			"interface '%s' has no address in the subnet of the VIP %s\n"
			"add such an address, or set the VIP's prefix length: "
			"vip.address: [..., ADDRESS/LEN]",
			interface, inv->vip.second);
}

#define ELSEWHERE \
	"\n" \
	"set loadBalancer: local and remove the VIP, or use a load balancer as endpoint, with " \
	"vip.provider: none"

/* Returns the node's address beside the VIP or, if there is none, the one that the cluster uses. */
static const struct facts_addr *network_of(const struct node *n)
{
	const struct facts_addr *own = vip_neighbour(n);

	return own ? own : facts_addr(&n->facts, n->address);
}

/* Returns an earlier control-plane node that is in another subnet, or NULL. */
static const struct node *other_network(const struct node *n, const struct facts_addr *own)
{
	const struct run *run = n->run;

	for (const struct node *other = run->nodes; other < n; other++) {
		const struct facts_addr *a = other->inv->control_plane && node_is_seen(other) ?
						     network_of(other) :
						     NULL;

		if (a && !strchr(a->address, ':') == !strchr(own->address, ':') &&
		    !address_same_subnet(a->address, own->address, own->prefix))
			return other;
	}
	return NULL;
}

/* Reports a problem and returns false if the VIP cannot move to this node. */
static bool check_network(struct node *n, const struct facts_addr *own)
{
	const struct node *other;

	if (strchr(own->address, ':') && own->prefix == 128)
		return true; /* from DHCPv6; routers announce the subnet */
	if (own->prefix == 32) {
		PROBLEM(n, "vip-subnet-of-one",
			"%s/%d is a network for one machine; a VIP cannot move between such "
			"nodes" ELSEWHERE,
			own->address, own->prefix);
		return false;
	}
	other = other_network(n, own);
	if (other)
		PROBLEM(n, "vip-subnets-differ",
			"%s/%d and %s are in different subnets; a VIP cannot move between "
			"them" ELSEWHERE,
			own->address, own->prefix, other->name);
	return !other;
}

static void check_vip(struct node *n)
{
	const struct inventory *inv = n->run->inv;
	const struct facts_addr *own = vip_neighbour(n), *any = network_of(n);

	if (any && !inv->vip.notify && !check_network(n, any)) /* notify may route the address */
		return;
	if (!own && inv->vip.interface)
		PROBLEM(n, "vip-interface-wrong",
			"interface '%s' has no address in the subnet of the VIP %s\n"
			"correct vip.interface or vip.address in hactl.yaml",
			inv->vip.interface, inv->vip.address);
	else if (own && !inv->vip.prefix &&
		 !address_same_subnet(own->address, inv->vip.address, own->prefix))
		PROBLEM(n, "vip-subnet-wrong",
			"the VIP %s is not in the subnet %s/%d of interface %s\n"
			"choose a VIP in that subnet, or set its prefix length: "
			"vip.address: ADDRESS/LEN",
			inv->vip.address, own->address, own->prefix, own->interface);
}

/* Also checks nodes in the cluster, because HAProxy can be added later. */
void vip_check_balancer(struct node *n)
{
	int port = n->run->inv->endpoint_port;
	const char *who = facts_listener(&n->facts, port);

	if (who && strcmp(who, "haproxy"))
		PROBLEM(n, "endpoint-port-in-use",
			"the endpoint's port %d is in use by '%s'\n"
			"stop that program, or choose another port for the endpoint",
			port, *who ? who : "another program");
	if (vip_foreign_haproxy(n) && !n->run->opt.replaces_files)
		PROBLEM(n, "haproxy-cfg-foreign",
			"hactl did not write /etc/haproxy/haproxy.cfg\n"
			"use --overwrite-files to replace it and keep a copy");
}

static void check_foreign_files(struct node *n)
{
	auto_free char *files = vip_foreign_files(n);

	if (*files && !n->run->opt.replaces_files && !cluster_can_take_over(n))
		PROBLEM(n, "keepalived-files-foreign",
			"hactl did not write %s in /etc/keepalived\n"
			"use --overwrite-files to replace it and keep a copy",
			files);
}

static bool gets_new_vip(const struct run *r)
{
	return r->opt.reconfigures && r->now->vip_is_new;
}

/* Before there is a cluster, only a keepalived of an earlier attempt may have set the VIP. */
static void check_holder(struct node *n, const char *vip)
{
	auto_ha_found struct ha_found conf = { .instances = 0 };

	ha_read_conf(buf_str(&n->facts.keepalived_conf), &conf);
	if (gets_new_vip(n->run) &&
	    !(ha_found_address(&conf, vip) && live_is_up(n, LIVE_KEEPALIVED)))
		PROBLEM(n, "vip-held-by-other",
			"has the VIP %s, but not from the service keepalived and its "
			"/etc/keepalived/keepalived.conf\n"
			"choose an unused address as the VIP; kube-vip or another keepalived can "
			"go once the cluster has moved there",
			vip);
	if (!n->run->now->api && !live_is_up(n, LIVE_KEEPALIVED))
		PROBLEM(n, "vip-configured",
			"has the VIP %s already\n"
			"remove the address from the node's network configuration, then run 'ip "
			"addr del'",
			vip);
}

/* If the VIP answers but none of our nodes holds it, another machine uses it. */
static void check_free(struct run *run, const char *vip, bool second)
{
	struct node *asked = NULL;
	bool unknown = false, held = false;

	for (size_t i = 0; i < run->n; i++) {
		const struct facts *f = &run->nodes[i].facts;
		const char *answer = second ? f->second_vip_answers : f->vip_answers;

		if (!node_is_seen(&run->nodes[i]))
			continue;
		if (facts_addr(f, vip)) {
			held = true;
			check_holder(&run->nodes[i], vip);
		}
		if (!strcmp(answer, "yes"))
			asked = &run->nodes[i];
		unknown |= !strcmp(answer, "unknown");
	}
	if (held)
		return;
	if (unknown && !asked)
		run_warn(&run->all, "cannot tell whether the VIP %s is unused: a node has no ping",
			 vip);
	if (asked && (!run->now->api || gets_new_vip(run)))
		PROBLEM(asked, "vip-in-use",
			"the VIP %s is already in use by another machine\n"
			"choose an unused address",
			vip);
}

/* Also checks nodes that are not targets: they get the same configuration. keepalived 1.3.6 changed
 * the checksum of unicast adverts in VRRP version 3. From 2.0 on, all agree. */
static void check_keepalived(struct run *run)
{
	for (size_t i = 0; i < run->n; i++) {
		struct node *n = &run->nodes[i];
		const char *version = n->facts.keepalived;

		if (node_is_seen(n) && n->inv->control_plane && *version &&
		    strtol(version, nullptr, 10) < 2)
			PROBLEM(n, "keepalived-old",
				"keepalived %s is too old\n"
				"install keepalived 2.0 or newer, or use a load balancer as "
				"endpoint, with vip.provider: none",
				version);
	}
}

static void check_vip_free(struct run *run)
{
	check_free(run, run->inv->vip.address, false);
	if (run->inv->vip.second)
		check_free(run, run->inv->vip.second, true);
}

void vip_check_node(struct node *n)
{
	if (n->facts.naddrs) {
		check_vip(n);
		check_second_vip(n);
	}
	check_foreign_files(n);
}

void vip_check_stale(const struct node *n)
{
	if (vip_is_stale(n))
		PROBLEM(n, "keepalived-stale",
			"keepalived is still running with hactl's configuration, but vip.provider "
			"is none\n"
			"run 'systemctl disable --now keepalived' on the node");
}

void vip_check_all(struct run *run)
{
	if (run_has_vip(run))
		check_keepalived(run);
	if (run_has_vip(run) && run->now->certain)
		check_vip_free(run);
}
