/* Finds every problem of every node before anything is changed. */
#define _GNU_SOURCE
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "cluster/clock.h"
#include "cluster/endpoint.h"
#include "cluster/live.h"
#include "cluster/net.h"
#include "cluster/vip.h"
#include "ha/found.h"
#include "preflight/newcomer.h"
#include "preflight/proxy.h"
#include "preflight/preflight.h"
#include "proxy/proxy.h"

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
static void check_balancer(struct node *n)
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

		if (node_is_seen(n) && n->inv->control_plane && *version && atoi(version) < 2)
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

/* Some mainboards have the same UUID, and nothing can change it. */
static void check_clone(const struct node *n, const struct node *other)
{
	const struct facts *a = &n->facts, *b = &other->facts;
	bool same_uuid = *a->product_uuid && !strcmp(a->product_uuid, b->product_uuid) &&
			 !preflight_ignores(n->run, "ProductUUID");

	if (*a->hostname && !strcmp(a->hostname, b->hostname))
		PROBLEM(n, "same-hostname",
			"has the same host name as %s: '%s'\n"
			"run 'hostnamectl set-hostname NAME' on one of them",
			other->name, a->hostname);
	if (*a->machine_id && !strcmp(a->machine_id, b->machine_id))
		PROBLEM(n, "same-machine-id",
			"has the same machine ID as %s; one may be a clone of the other\n"
			"run 'rm /etc/machine-id; systemd-machine-id-setup; reboot' on one of them",
			other->name);
	if (same_uuid && a->has_kubelet_conf && b->has_kubelet_conf)
		RISK(n, "members-share-product-uuid",
		     "has the same product_uuid as %s; storage and cloud plugins may confuse them",
		     other->name);
	else if (same_uuid)
		PROBLEM(n, "same-product-uuid",
			"has the same product_uuid as %s; one may be a clone of the other\n"
			"give the virtual machine a new UUID, or add ProductUUID to "
			"kubeadm.ignorePreflightErrors",
			other->name);
}

void preflight_report_address(const struct node *n, const char *old)
{
	PROBLEM(n, "address-changed",
		"no longer has its address in the cluster, %s\n"
		"give it that address again, unless 'hactl status' offers to move the node",
		old);
}

void preflight_check_identity(const struct node *n)
{
	const struct kube_node *k = n->facts.has_kubelet_conf ? cluster_member(n->run, n->name) :
								NULL;

	for (const struct node *other = n->run->nodes; other < n; other++)
		if (node_is_seen(other))
			check_clone(n, other);
	if (k && n->target && *k->internal_ip && preflight_check_ip(n) &&
	    !facts_addr(&n->facts, k->internal_ip))
		preflight_report_address(n, k->internal_ip);
}

/* Nodes get these files when they join. If one is lost, the node fails only later. */
static void check_member(struct node *n)
{
	if (!*n->facts.cni)
		newcomer_check_plugin(n);
	const struct run *run = n->run;
	const struct kube_node *k = cluster_member(run, n->name);
	auto_strs struct strs differ = STRS_INIT;
	auto_free char *list = NULL;

	if (k && !k->control_plane) /* workers have none, whatever their role in hactl.yaml */
		return;
	for (size_t i = 0; i < run_plane(run)->shared.n; i++) {
		const struct facts_file *ours = facts_pki(&run->now->seed->facts,
							  run_plane(run)->shared.v[i]);
		const struct facts_file *its = facts_pki(&n->facts, run_plane(run)->shared.v[i]);

		if (ours && (!its || strcmp(ours->sha256, its->sha256)) &&
		    strcmp(ours->name, PLANE_CHOICES_FILE) != 0) /* every apply updates it */
			strs_add(&differ, run_plane(run)->shared.v[i]);
	}
	list = strs_join(&differ, ", ");
	if (differ.n)
		run_warn(n,
			 "its certificates differ from those on %s (%s); run 'hactl certs push %s' "
			 "to copy them",
			 run->now->seed->inv->name, list, n->name);
}

void preflight_check_stale_keepalived(const struct node *n)
{
	if (vip_is_stale(n))
		PROBLEM(n, "keepalived-stale",
			"keepalived is still running with hactl's configuration, but vip.provider "
			"is none\n"
			"run 'systemctl disable --now keepalived' on the node");
}

/* After a restore, the API still lists the nodes that etcd has left behind. */
static bool joins_again(const struct node *n)
{
	return n->target && cluster_has(n) && n->facts.interrupted == FACTS_REJOIN;
}

static void check_node(struct node *n)
{
	bool vip = n->inv->control_plane && run_has_vip(n->run);

	preflight_check_programs(n);
	if (!cluster_has(n))
		newcomer_check(n);
	else if (n->inv->control_plane && n != n->run->now->seed)
		check_member(n);
	if (joins_again(n))
		newcomer_check_edits(n);
	if (vip && n->facts.naddrs) {
		check_vip(n);
		check_second_vip(n);
	}
	if (vip)
		check_foreign_files(n);
	preflight_check_confinement(n);
	if (vip && run_has_haproxy(n->run))
		check_balancer(n);
	proxy_check_node(n);
	if (n->inv->control_plane)
		preflight_check_stale_keepalived(n);
}

#define DEFAULT_SILENCE_MS (10 * 60 * 1000) /* timeouts.silence, if hactl.yaml has none */

/* hactl never stops a kubeadm that is still within its own timeouts. */
static void check_patience(struct run *run)
{
	const struct inventory *inv = run->inv;
	bool silence = inv->timeouts.silence_ms < inv->timeouts.kubeadm_ms;
	int given = silence ? inv->timeouts.silence_ms : inv->timeouts.kubeadm_ms;

	if (given < run->kubeadm.patience_ms && given != DEFAULT_SILENCE_MS)
		run_warn(&run->all,
			 "timeouts.%s in %s is %d s, but kubeadm may wait for %d s (timeouts in "
			 "%s); hactl waits as long as kubeadm does",
			 silence ? "silence" : "kubeadm", inv->path, given / 1000,
			 run->kubeadm.patience_ms / 1000, inv->kubeadm.config);
}

static void check_nodes(struct run *run)
{
	for (size_t i = 0; i < run->n; i++)
		if (node_is_seen(&run->nodes[i]) && run->nodes[i].target)
			check_node(&run->nodes[i]);
	for (size_t i = 0; i < run->n; i++)
		if (node_is_seen(&run->nodes[i]))
			preflight_check_identity(&run->nodes[i]);
}

static void check_shared(struct run *run)
{
	if (run_has_vip(run))
		check_keepalived(run);
	if (run_has_vip(run) && run->now->certain)
		check_vip_free(run);
}

static int tell_problems(struct run *run, struct err *err)
{
	size_t found = problem_count_faults(run);

	problem_tell(run);
	if (!found)
		return 0;
	return err_set(err, ERR_FAILED, "found %zu problem%s; nothing %swas changed", found,
		       found == 1 ? "" : "s", run->changed ? "else " : "");
}

/* A worker of the cluster that is broken does not hold up a change of the others' settings. */
static bool stops_change(const struct problem *p)
{
	if (p->risk || !p->node->name || p->node->inv->control_plane || !cluster_has(p->node))
		return true;
	problem_skip_node(p);
	return false;
}

static int look_preflight(struct node *all, struct err *err)
{
	struct run *run = all->run;

	check_nodes(run);
	cluster_check_clocks(run);
	check_shared(run);
	if (!preflight_ignores(run, "Network"))
		net_judge(run);
	check_patience(run);
	if (run->opt.reconfigures)
		problem_filter(run, stops_change);
	return tell_problems(run, err);
}

static int look_early(struct node *all, struct err *err)
{
	int rc;

	check_nodes(all->run);
	check_shared(all->run);
	if (!preflight_ignores(all->run, "Network"))
		net_judge_disks(all->run);
	rc = tell_problems(all->run, err);
	if (rc == 0)
		problem_forget(all->run); /* risks, which the whole check finds again */
	return rc;
}

int preflight_check_early(struct run *r, struct err *err)
{
	static const struct step step = {
		.name = "preflight",
		.doing = "checking the nodes",
		.check = look_early,
	};

	return run_step(&r->all, &step, err);
}

static bool is_newcomer(const struct node *n)
{
	return node_is_seen(n) && n->target && !cluster_has(n);
}

static bool joins(const struct node *n)
{
	return is_newcomer(n) || joins_again(n);
}

static int look_network(struct node *all, struct err *err)
{
	struct node *seed = all->run->now->seed;
	auto_err struct err why = ERR_INIT, unread = ERR_INIT;

	net_try(all->run);
	for (const struct node *n = all->run->nodes; n < all->run->nodes + all->run->n; n++)
		if (is_newcomer(n))
			newcomer_check_name_servers(n);
	if (seed && preflight_try_tunnel(seed, &why) < 0)
		run_warn(seed,
			 "an SSH tunnel does not work (%s), so this machine must reach the API and "
			 "etcd directly; allow TCP forwarding in sshd_config, or install bash",
			 why.msg);
	if (seed && is_newcomer(seed) && !all->run->now->api && !seed->facts.interrupted &&
	    newcomer_check_authorities(seed, err) < 0)
		return -1;
	if (all->run->now->api && run_any(all->run, joins)) {
		(void)!cluster_read_documents(all->run, &unread);
		newcomer_check_discovery(all->run, joins);
	}
	if (preflight_check_proxy(all->run, err) < 0)
		return -1;
	return newcomer_compare_volumes(all, err);
}

int preflight_check(struct run *r, bool always, struct err *err)
{
	static const struct step probe = {
		.name = "probe",
		.doing = "testing the network and disks",
		.check = look_network,
	};
	static const struct step preflight = {
		.name = "preflight",
		.doing = "checking the nodes",
		.check = look_preflight,
	};

	run_phase(r, "preflight");
	if ((always || run_any(r, joins)) && run_step(&r->all, &probe, err) < 0)
		return -1;
	if ((r->documents || r->now->documents) &&
	    run_each(r, is_newcomer, 0, newcomer_try_documents, err) < 0)
		return -1;
	if (run_step(&r->all, &preflight, err) < 0)
		return -1;
	for (struct node *n = r->nodes; n < r->nodes + r->n; n++)
		n->is_checked = true;
	return 0;
}
