/* Finds out whether exactly one node holds the VIP. */
#include <string.h>

#include "cluster/net.h"
#include "status/look.h"

#define LISTEN_MS 1500

/* Returns the names of the nodes that have the VIP. The caller frees it. */
static char *holder_names(const struct status *st)
{
	auto_strs struct strs l = STRS_INIT;

	for (size_t i = 0; i < st->n; i++)
		if (st->nodes[i].holds_vip)
			strs_add(&l, st->nodes[i].inv->name);
	return strs_join(&l, ", ");
}

static bool saw_control_plane(const struct status *st)
{
	for (size_t i = 0; i < st->n; i++)
		if (st->nodes[i].inv->control_plane && st->nodes[i].ssh.answer != STATUS_OK)
			return false;
	return true;
}

/* Returns true if keepalived did not put a VIP on the node. */
static bool is_stray(const struct status_node *n)
{
	return n->is_backup || n->is_fault || !n->inv->control_plane;
}

/* A backup that is the only holder has just taken over, and its journal lags behind. A node
 * that gives way to a rival keeps the VIP for a moment. */
static bool has_stray_vip(const struct status *st, const struct status_node *n)
{
	return n->holds_vip && (st->holders > 1 ? is_stray(n) && !n->vip_rival : n->is_fault);
}

static void report_stray(const struct status_node *n, const char *vip)
{
	PROBLEM(n->node, "vip-not-from-keepalived",
		"has the VIP %s, but not from keepalived\n"
		"remove the address from the node's network configuration, then run 'ip addr del'",
		vip);
}

static void judge_vip(struct status *st)
{
	auto_free char *names = holder_names(st);

	if (!run_has_vip(st->run) || st->holders < 0)
		return;
	for (size_t i = 0; i < st->n; i++)
		if (has_stray_vip(st, &st->nodes[i]))
			report_stray(&st->nodes[i], st->inv->vip.address);
	if (st->holders > 1)
		PROBLEM(&st->run->all, "vip-several-holders",
			"the VIP %s is on %d nodes at once: %s\n"
			"run 'hactl preflight' to check that they receive each other's VRRP "
			"adverts",
			st->inv->vip.address, st->holders, names);
	else if (!st->holders && ((saw_control_plane(st) && !st->run->now->strangers.n) ||
				  st->endpoint.answer != STATUS_OK))
		PROBLEM(&st->run->all, "vip-no-holder",
			"the VIP %s is on no reachable node\n"
			"check 'journalctl -u keepalived' on the control-plane nodes",
			st->inv->vip.address);
}

static const char *owner_of(const struct status *st, const char *mac)
{
	for (size_t i = 0; i < st->n; i++)
		if (st->nodes[i].ssh.answer == STATUS_OK &&
		    strstr(st->nodes[i].node->facts.macs, mac))
			return st->nodes[i].inv->name;
	return NULL;
}

/* The node that has the VIP is not always the machine that answers for it on the network: a
 * machine that is not in hactl.yaml may have it, too. */
static void judge_answers(struct status *st)
{
	const struct status_node *first = NULL;

	for (size_t i = 0; i < st->n && run_has_vip(st->run); i++) {
		const struct status_node *n = &st->nodes[i];
		const char *mac = n->ssh.answer == STATUS_OK ? n->node->facts.vip_mac : "",
			   *owner = *mac ? owner_of(st, mac) : NULL;

		if (!*mac || (first && !strcmp(mac, first->node->facts.vip_mac)))
			continue;
		if (!owner && saw_control_plane(st) &&
		    (st->holders > 0 || !st->run->now->strangers.n))
			PROBLEM(&st->run->all, "vip-foreign-holder",
				"a machine that is not in %s answers for the VIP %s, as seen from "
				"%s; its MAC address is %s",
				st->inv->path, st->inv->vip.address, n->inv->name, mac);
		else if (first)
			PROBLEM(&st->run->all, "vip-two-answers",
				"two machines answer for the VIP %s: one to %s, another to %s",
				st->inv->vip.address, n->inv->name, first->inv->name);
		first = first ? first : n;
	}
}

/* keepalived moves both VIPs together. If a node has only one, something else changed them. */
static void judge_second_vip(struct status *st)
{
	for (size_t i = 0; i < st->n && st->inv->vip.second; i++) {
		const struct status_node *n = &st->nodes[i];
		const char *has = n->holds_vip ? st->inv->vip.address : st->inv->vip.second;
		const char *lacks = n->holds_vip ? st->inv->vip.second : st->inv->vip.address;

		if (n->holds_second && !n->holds_vip && is_stray(n))
			report_stray(n, st->inv->vip.second);
		else if (n->holds_vip != n->holds_second)
			PROBLEM(n->node, "vip-incomplete",
				"holds the VIP %s, but not %s\n"
				"run 'systemctl restart keepalived' on the node",
				has, lacks);
	}
}

static bool doubts_vrrp(const struct status *st)
{
	bool is_contested = false, is_wanted = false;

	for (const struct status_node *n = st->nodes; n < st->nodes + st->n; n++) {
		is_contested |= n->vip_rival || n->vip_contested;
		is_wanted |= n->keepalived_active && n->api.answer == STATUS_OK;
	}
	return run_has_vip(st->run) &&
	       (is_contested || st->holders > 1 || (!st->holders && is_wanted));
}

/* A node that hears no other takes the VIP, and all looks well until the VIP must move. */
void status_try_vrrp(struct status *st)
{
	struct run *r = st->run;

	if (!doubts_vrrp(st))
		return;
	st->deadline_ms += LISTEN_MS;
	if (st->api)
		kube_set_deadline(st->api, st->deadline_ms);
	net_try_vrrp(r, LISTEN_MS);
	net_judge_vrrp(r, st->holders > 1);
	for (struct node *n = r->nodes; n < r->nodes + r->n; n++)
		net_free(TAKE(n->net));
}

void status_judge_vip(struct status *st)
{
	judge_vip(st);
	judge_answers(st);
	judge_second_vip(st);
}
