/* Finds every problem of every node before anything is changed. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "cluster/clock.h"
#include "cluster/endpoint.h"
#include "cluster/live.h"
#include "cluster/net.h"
#include "members/members.h"
#include "vip/vip.h"
#include "preflight/newcomer.h"
#include "preflight/proxy.h"
#include "preflight/preflight.h"
#include "proxy/proxy.h"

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

/* Every apply updates the choices, and each node renews its login to the etcd machines. */
static bool may_differ(const struct run *r, const char *name)
{
	return !strcmp(name, PLANE_CHOICES_FILE) ||
	       (run_plane(r)->has_etcd_machines && plane_matches(name, "apiserver-etcd-client.*"));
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
		    !may_differ(run, ours->name))
			strs_add(&differ, run_plane(run)->shared.v[i]);
	}
	list = strs_join(&differ, ", ");
	if (differ.n)
		run_warn(n,
			 "its certificates differ from those on %s (%s); run 'hactl certs push %s' "
			 "to copy them",
			 run->now->seed->inv->name, list, n->name);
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
	if (vip)
		vip_check_node(n);
	preflight_check_confinement(n);
	if (vip && run_has_haproxy(n->run))
		vip_check_balancer(n);
	proxy_check_node(n);
	if (n->inv->control_plane)
		vip_check_stale(n);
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
	members_check(run);
	for (struct node *n = run->nodes + run->n; n < run_end(run); n++)
		if (node_is_seen(n) && n->target && !n->facts.has_etcd_manifest) {
			preflight_check_programs(n);
			newcomer_check_machine(n);
		}
	for (size_t i = 0; i < run->n + run->netcd; i++)
		if (node_is_seen(&run->nodes[i]))
			preflight_check_identity(&run->nodes[i]);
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
	vip_check_all(run);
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
	vip_check_all(all->run);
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

static bool needs_test(const struct node *n)
{
	return n->inv->is_etcd ? node_is_seen(n) && n->target && !n->facts.has_etcd_manifest :
				 joins(n);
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
	if ((always || run_any_machine(r, needs_test)) && run_step(&r->all, &probe, err) < 0)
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
