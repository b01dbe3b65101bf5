/* Looks a node's fault up in the table of causes, as after a failed join. */
#include <string.h>

#include "status/causes.h"
#include "status/look.h"

#define LEAST_MS 1500 /* with less time, the node would not finish */

/* Logs also tell of outages that have ended. A member that has a leader reaches the others. */
static bool is_past(const struct status_node *n)
{
	if (!strcmp(n->cause.id, "clock") || !strcmp(n->cause.id, "certificate-not-valid-yet"))
		return true; /* status_judge_early() has the present */
	if (!strcmp(n->cause.id, "runtime-down"))
		return status_is_settled(n) && !status_own_find(&n->own, "runtime") &&
		       n->node->facts.cri_socket && !strstr(n->last_words ?: ".sock", ".sock");
	return !strcmp(n->cause.id, "peer-unreachable") && n->etcd_reply.answer == STATUS_OK &&
	       n->etcd.leader;
}

void status_judge_cause(const struct status_node *n)
{
	if (!n->cause.text || is_past(n))
		return;
	if (!strcmp(n->cause.section ?: "", "disk"))
		PROBLEM(n->node, "disk-fault", "%s\n%s", n->cause.text, n->cause.remedy);
	PROBLEM(n->node, "likely-cause", "likely cause: %s\n%s", n->cause.text, n->cause.remedy);
}

static bool can_ask(const struct status_node *n, int64_t deadline_ms)
{
	return n->kubelet_server && !n->has_read_logs && clock_ms() + LEAST_MS <= deadline_ms;
}

void status_ask_cause(struct status_node *n)
{
	if (!can_ask(n, n->deadline_ms) || (n->kubelet_active && n->api.answer != STATUS_BAD &&
					    n->etcd_reply.answer != STATUS_BAD))
		return;
	n->has_read_logs = true;
	(void)!node_find_cause(n->node, clock_timeout(n->deadline_ms, STATUS_NODES_MS), &n->cause);
	buf_wipe(&n->node->report);
}

/* ---- nodes whose programs run ---- */

static bool needs_cause(const struct node *n)
{
	const struct cluster *c = n->run->now;

	if (!n->remote || !can_ask(n->status, n->status->all->deadline_ms))
		return false;
	for (const struct problem *p = c->problems; p < c->problems + c->nproblems; p++)
		if (p->node == n && !p->risk &&
		    status_find_row(p->code)->is & (PART_KUBELET | PART_READY | PART_START))
			return true;
	return false;
}

/* Each node lacks its plugin for a while, and other problems say more about that. */
static int ask_again(struct node *node, struct err *)
{
	struct status_node *n = node->status;
	int left_ms = clock_timeout(n->all->deadline_ms, STATUS_NODES_MS);

	if (node_find_present_cause(node, left_ms, &n->cause) == 0 &&
	    !strcmp(n->cause.id, "cni-missing"))
		cause_release(&n->cause);
	buf_wipe(&node->report);
	return 0;
}

void status_find_causes(struct status *st)
{
	auto_err struct err none = ERR_INIT;

	(void)!run_each(st->run, needs_cause, (int)st->n, ask_again, &none);
	for (const struct status_node *n = st->nodes; n < st->nodes + st->n; n++)
		if (!n->has_read_logs)
			status_judge_cause(n);
}

bool status_knows_cause(const struct status_node *n)
{
	return n->cause.text && !is_past(n) && strcmp(n->cause.id, "cni-missing") != 0;
}
