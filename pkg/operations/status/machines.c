/* The etcd machines, and the way from each API server to them. */
#include "members/members.h"
#include "status/look.h"

static void judge_member(const struct status *st, struct status_node *n)
{
	status_judge_own(st, n);
	if (!n->kubelet_active)
		PROBLEM(n->node, "etcd-machine-kubelet-stopped",
			"the kubelet is not running, so nothing starts etcd\n"
			"run 'systemctl start kubelet' on the machine");
	if (n->etcd_reply.answer != STATUS_OK)
		PROBLEM(n->node, "etcd-machine-down",
			"its etcd member does not answer: %s\n"
			"check its log in /var/log/pods on the machine",
			n->etcd_reply.why ?: "no answer");
	else if (!n->etcd.leader && status_survives(st) >= 0)
		PROBLEM(n->node, "etcd-machine-cut-off",
			"its etcd member is cut off from the others, which have a leader\n"
			"check the network between them");
}

static void judge_machine(const struct status *st, struct status_node *n)
{
	bool moves = !st->run->running.has_etcd_machines || st->run->running.moves_etcd;

	if (n->ssh.answer != STATUS_OK)
		PROBLEM(n->node, "etcd-machine-unreachable",
			"cannot reach the etcd machine: %s\n"
			"start it or, if it is gone, run 'hactl %s %s'",
			n->ssh.why ?: "no answer", moves ? "remove --dead" : "replace --install",
			n->inv->name);
	else if (n->node->facts.has_etcd_manifest)
		judge_member(st, n);
	else
		PROBLEM(n->node, "etcd-machine-without-member",
			"has no etcd member\n"
			"run 'hactl apply%s'",
			moves ? " --reconfigure" : "");
}

static void judge_proxy(const struct status *st, struct status_node *n)
{
	const struct external_endpoint *way = n->external.v;

	if (n->ssh.answer != STATUS_OK || !n->node->plane.has_etcd_machines ||
	    !n->node->facts.has_apiserver_manifest)
		return;
	auto_free char *lag = unit_describe_lag(n->node, &members_proxy_unit);

	if (way && way->answer == EXTERNAL_SILENT && st->etcd.leader)
		PROBLEM(n->node, "etcd-proxy-fails",
			"cannot reach the etcd machines through its proxy: %s\n"
			"run 'hactl apply', and check the firewalls",
			way->why);
	else if (lag)
		RISK(n->node, "etcd-proxy-outdated", "%s\nrun 'hactl apply'", lag);
}

void status_judge_machines(struct status *st)
{
	if (st->machines == st->n || !run_has_members(st->run))
		return;
	for (struct status_node *n = st->nodes; n < st->nodes + st->machines; n++)
		(n->inv->is_etcd ? judge_machine : judge_proxy)(st, n);
}
