/* Checks whether a scenario is safe now. */
#include "drill/state.h"

#include <string.h>

#include "base/file.h"
#include "cluster/live.h"
#include "cluster/serve.h"
#include "ha/ha.h"
#include "kube/client.h"

/* An API server needs a while to become healthy after its start, as in a new cluster. */
#define STARTING_MS 20000
#define ELECTION_MS 10000
#define MANAGER_LEASE \
	"/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/kube-controller-manager"
#define ALL_HEALTHY "all of them must be healthy before a drill"

int drill_find_vip(struct run *run, bool workloads, struct err *err)
{
	const struct inventory *written = run->now->as_written ?: run->inv;

	if (run_has_vip(run) || (workloads && written->vip.provider == INV_VIP_NONE))
		return 0;
	if (written->vip.provider == INV_VIP_NONE)
		return err_set(
			err, ERR_CONFIG,
			"%s has %s; drill needs a VIP, or --workloads to measure what pods see",
			written->path,
			!inventory_has_outside(written) ? "no endpoint" :
			written->vip.kube_vip           ? "vip.provider: kube-vip" :
							  "vip.provider: none");
	if (strcmp(written->endpoint, run->inv->endpoint))
		return err_set(err, ERR_CONFIG,
			       "the cluster does not have the VIP %s yet; run 'hactl apply "
			       "--reconfigure' first",
			       written->vip.address);
	run->inv = written;
	return 0;
}

const char *drill_refusal(enum drill_kind kind, int members, int healthy, bool external_etcd,
			  enum err_kind *as)
{
	*as = ERR_QUORUM;
	if (members < 2)
		return "there is no other control-plane node to fail over to";
	if (healthy < 2)
		return "no other API server would be left";
	if (drill_traits[kind].takes_member && !external_etcd && healthy - 1 < ha_majority(members))
		return "etcd would lose its quorum";
	*as = ERR_UNHEALTHY;
	return healthy < members ? ALL_HEALTHY : NULL;
}

static int wait_for_members(struct drill *d, enum drill_kind kind, struct strs *sick)
{
	struct clock_poll poll = clock_poll_start(STARTING_MS, 500);
	int healthy = cluster_count_serving(d->run, NULL, sick);

	if (sick->n && d->opt.say)
		d->opt.say(d->opt.ctx, drill_kind_name(kind), NULL,
			   "waiting for unhealthy API servers");
	while (sick->n && run_pause(d->run, &poll))
		healthy = cluster_count_serving(d->run, NULL, sick);
	return healthy;
}

static int check_members(struct drill *d, enum drill_kind kind, struct err *err)
{
	auto_strs struct strs sick = STRS_INIT;
	int healthy = wait_for_members(d, kind, &sick);
	enum err_kind as;
	const char *why = drill_refusal(kind, (int)d->n, healthy, run_plane(d->run)->external_etcd,
					&as);
	auto_free char *names = NULL;

	if (drill_worker(d)) { /* its loss costs no quorum */
		as = ERR_UNHEALTHY;
		why = healthy < (int)d->n ? ALL_HEALTHY : NULL;
	}
	if (!why)
		return 0;
	names = sick.n ? strs_join(&sick, "; ") : NULL;
	return err_set(
		err, as,
		"scenario '%s' refused: %d of %zu control-plane nodes are healthy, and %s%s%s",
		drill_kind_name(kind), healthy, d->n, why, names ? "; unhealthy: " : "",
		names ? names : "");
}

static int check_intact(struct node *n, struct err *err)
{
	if (!n->remote)
		return err_set(err, ERR_CONNECT, "cannot reach %s over SSH", n->name);
	if (node_read_facts(n, false, 0, err) < 0)
		return err_wrap(err, "%s", n->name);
	if (n->facts.drilled)
		return err_set(err, ERR_UNHEALTHY,
			       "%s: an earlier drill has not been undone; the node restores itself "
			       "within minutes, or run 'sh /run/hactl-drill/undo' on it now",
			       n->name);
	return 0;
}

int drill_check_worker(struct node *n, struct err *err)
{
	const struct kube_node *k;

	if (n->inv->is_etcd)
		return check_intact(n, err) < 0 || live_works(n, LIVE_MEMBER, err) <= 0 ?
			       err_wrap(err, "the etcd machine %s", n->name) :
			       0;
	if (check_intact(n, err) < 0 || cluster_read_members_again(n->run, err) < 0)
		return -1;
	k = cluster_member(n->run, n->name);
	if (k && k->control_plane)
		return err_set(err, ERR_CONFIG,
			       "%s: is a control-plane node; correct its role in %s", n->name,
			       n->run->inv->path);
	if (k && live_is_up(n, LIVE_READY) && live_is_up(n, LIVE_KUBELET))
		return 0;
	return err_set(err, ERR_UNHEALTHY, "%s: is not %s; check 'hactl status'", n->name,
		       cluster_lists(n) ? "Ready" : "in the cluster");
}

static int check_node(struct drill *d, size_t i, struct strs *holders, struct err *err)
{
	struct node *n = d->nodes[i];

	if (!live_is_up(n, LIVE_KEEPALIVED))
		return err_set(err, ERR_UNHEALTHY, "%s: keepalived is not running", n->name);
	if (!vip_is_on(n))
		return 0;
	strs_add(holders, n->name);
	if (!d->opt.node)
		d->victim = (int)i;
	return 0;
}

static int check_holder(struct drill *d, struct err *err)
{
	auto_strs struct strs holders = STRS_INIT;
	auto_free char *names = NULL;

	for (size_t i = 0; i < d->n; i++)
		if (check_node(d, i, &holders, err) < 0)
			return -1;
	if (holders.n == 1)
		return 0;
	names = holders.n ? strs_join(&holders, ", ") : NULL;
	return err_set(err, ERR_UNHEALTHY, "the VIP %s must be on one node, but it is on %zu%s%s",
		       d->run->inv->vip.address, holders.n, names ? ": " : "", names ? names : "");
}

int drill_find_leader(struct drill *d, struct err *err)
{
	struct clock_poll poll = run_poll(d->run, ELECTION_MS, 500);

	do {
		auto_json json_t *lease = kube_get(d->run->now->api, MANAGER_LEASE, err);

		if (!lease)
			return err_wrap(err, "cannot choose a node without --node");
		for (size_t i = 0; i < d->n; i++) {
			auto_free char *prefix = buf_text("%s_", d->nodes[i]->facts.hostname);

			if (!strncmp(json_find_text(lease, "spec.holderIdentity"), prefix,
				     strlen(prefix)))
				return (int)i;
		}
	} while (run_pause(d->run, &poll));
	return err_set(
		err, ERR_UNHEALTHY,
		"no node in %s leads the controller manager; check 'hactl status', or use --node",
		d->run->inv->path);
}

static int choose_member(struct drill *d, struct err *err)
{
	auto_cluster_etcd struct cluster_etcd e = {};

	if (live_etcd(d->run, &e, err) < 0)
		return -1;
	for (d->victim = (int)d->n; d->nodes[d->victim]; d->victim++) {
		const struct etcd_member *m = cluster_etcd_member(&e, d->nodes[d->victim]);

		if (m && m->id == e.leader)
			return 0;
	}
	return err_set(err, ERR_UNHEALTHY, "no etcd machine leads; check 'hactl status'");
}

static int choose_victim(struct drill *d, enum drill_kind kind, struct err *err)
{
	for (size_t i = 0; i < d->n; i++)
		if (check_intact(d->nodes[i], err) < 0)
			return -1;
	if (run_has_vip(d->run) && check_holder(d, err) < 0)
		return -1;
	if (!d->opt.node && drill_is_of_etcd(kind) && d->run->netcd &&
	    run_plane(d->run)->has_etcd_machines)
		return choose_member(d, err);
	if (!d->opt.node && !run_has_vip(d->run))
		d->victim = drill_find_leader(d, err);
	return d->victim < 0 ? -1 : 0;
}

/* etcd may have members that are not in hactl.yaml and no longer run. */
static int check_quorum(struct drill *d, enum drill_kind kind, struct err *err)
{
	const struct node *n = d->nodes[d->victim];
	auto_err struct err why = ERR_INIT;

	if (!drill_traits[kind].takes_member || !n->facts.has_etcd_manifest ||
	    cluster_can_spare(n, &why) == 0)
		return 0;
	return err_set(err, why.kind, "scenario '%s' refused: %s; check 'hactl status'",
		       drill_kind_name(kind), why.msg);
}

/* This machine cannot watch while it is cut off or without power. */
static int check_elsewhere(struct drill *d, enum drill_kind kind, struct err *err)
{
	const char *theirs = d->nodes[d->victim]->facts.machine_id;
	auto_buf struct buf own = BUF_INIT;
	auto_err struct err none = ERR_INIT;

	if (!drill_traits[kind].cuts_off)
		return 0;
	if (!theirs || !*theirs || file_read("/etc/machine-id", 128, &own, &none) < 0 ||
	    strncmp(buf_str(&own), theirs, strlen(theirs)))
		return 0;
	return err_set(err, ERR_USAGE,
		       "scenario '%s' would break this machine, %s; run the drill from another one",
		       drill_kind_name(kind), d->nodes[d->victim]->name);
}

int drill_check(struct drill *d, enum drill_kind kind, struct err *err)
{
	d->victim = d->opt.node ? d->victim : 0;
	if (kind == DRILL_POWER && !d->opt.sysrq && !d->run->inv->drill.power_command)
		return err_set(err, ERR_CONFIG,
			       "%s: scenario 'power' needs drill.powerCommand, or --power sysrq",
			       d->run->inv->path);
	if (check_members(d, kind, err) == 0 && choose_victim(d, kind, err) == 0 &&
	    (!drill_worker(d) || drill_check_worker(drill_worker(d), err) == 0) &&
	    check_quorum(d, kind, err) == 0)
		return check_elsewhere(d, kind, err);
	if (!run_stopped(d->run))
		return -1;
	err_clear(err); /* questions that were cut short say nothing about the cluster */
	return err_set(err, ERR_INTERRUPTED, "interrupted before scenario '%s'",
		       drill_kind_name(kind));
}
