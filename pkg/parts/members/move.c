/* What a control-plane node does while etcd moves. pkg/operations/settings/move.c has the order. */
#include <string.h>

#include "members/members.h"
#include "run/connect.h"

const struct unit members_move_unit = {
	.paths = PLANE_ETCD_MOVE " " MEMBERS_MOVE_STATE "/etcd.yaml",
	.goes_last = true,
};

static int run_part(struct node *n, const char *how, struct err *err)
{
	const struct remote_var vars[] = {
		{ "how", how },
		{ "proxy", PLANE_ETCD_PROXY_URL },
		{ "mark", PLANE_ETCD_MOVE },
		{},
	};

	return members_swap(n, "moving etcd", MEMBERS_MOVE_STATE, "etcd-move.sh", vars, err);
}

static const char *server_of(const struct node *n)
{
	return plane_option(&n->plane.pods[PLANE_API], "etcd-servers") ?: "";
}

/* ---- the mark ---- */

static bool is_marked(const struct node *n)
{
	return n->remote && facts_own(&n->facts, "file", PLANE_ETCD_MOVE);
}

static int check_marked(struct node *n, struct err *err)
{
	if (node_facts(n, err) < 0)
		return -1;
	return run_done_if(is_marked(n) || n->plane.has_etcd_machines, "the move has not begun");
}

static int write_mark(struct node *n, struct err *err)
{
	const struct remote_file mark = { PLANE_ETCD_MOVE, server_of(n), strlen(server_of(n)),
					  0600 };

	return remote_put(n->remote, &mark, 1, nullptr, err);
}

int members_mark_move(struct node *n, struct err *err)
{
	static const struct step step = { .name = "etcd-move-begin",
					  .doing = "recording the move of etcd",
					  .action = "record the move of etcd",
					  .check = check_marked,
					  .apply = write_mark };

	return run_step(n, &step, err);
}

static int check_unmarked(struct node *n, struct err *err)
{
	return node_facts(n, err) < 0 ? -1 : run_done_if(!is_marked(n), "the move has not ended");
}

static int delete_mark(struct node *n, struct err *err)
{
	if (n->run->inv->stacks_etcd && unit_remove(n, &members_proxy_unit, err) < 0)
		return -1;
	return run_part(n, *(bool *)n->ctx ? "abandon" : "end", err);
}

static const struct step unmark = { .name = "etcd-move-end",
				    .doing = "ending the move of etcd",
				    .action = "end the move of etcd",
				    .check = check_unmarked,
				    .apply = delete_mark };

int members_end_move(struct node *n, struct err *err)
{
	return run_step_with(n, &unmark, &(bool){ false }, err);
}

static int abandon(struct node *n, struct err *err)
{
	return run_step_with(n, &unmark, &(bool){ true }, err);
}

static bool has_own_member(const struct node *n)
{
	return is_marked(n) && n->facts.has_etcd_manifest;
}

bool members_can_undo(const struct run *r)
{
	return run_any(r, has_own_member);
}

/* With the machines, one such node can be a whole second cluster. */
static int check_absent(struct run *r, struct err *err)
{
	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++) {
		if (!n->inv->control_plane || n->remote)
			continue;
		if (cluster_reaches(r->now->seed, n->inv->address, run_plane(r)->api_port))
			return err_set(err, ERR_CONNECT,
				       "hactl cannot stop the API server on %s; turn that machine "
				       "off, or make it reachable",
				       n->name);
		run_warn(n, "may return with the old cluster; first run 'kubeadm reset' on the "
			    "former etcd machines");
	}
	return 0;
}

int members_abandon_move(struct run *r, struct err *err)
{
	if (!members_can_undo(r))
		return 0;
	if (check_absent(r, err) < 0 || run_each(r, is_marked, 0, abandon, err) < 0)
		return -1;
	return node_facts_all(r, err);
}

/* ---- the API server ---- */

static int check_proxied(struct node *n, struct err *err)
{
	if (node_facts(n, err) < 0)
		return -1;
	return run_done_if(n->plane.has_etcd_machines, "the API server uses %s", server_of(n));
}

/* Nothing renews the certificate for an external etcd, and that of the machines lasts. */
static int use_proxy(struct node *n, struct err *err)
{
	return members_put_keys(n, err) < 0 ? -1 : run_part(n, "to_proxy", err);
}

int members_use_proxy(struct node *n, struct err *err)
{
	static const struct step step = {
		.name = "etcd-servers",
		.doing = "connecting the API server to the etcd machines",
		.action = "connect the API server to the etcd machines",
		.done = "connected the API server to the etcd machines",
		.check = check_proxied,
		.apply = use_proxy,
	};

	return n->inv->control_plane ? run_step(n, &step, err) : 0;
}

static int check_own(struct node *n, struct err *err)
{
	if (node_facts(n, err) < 0)
		return -1;
	return run_done_if(!n->plane.has_etcd_machines, "the API server uses the etcd machines");
}

static int use_own(struct node *n, struct err *err)
{
	return run_part(n, "to_own", err);
}

int members_use_own(struct node *n, struct err *err)
{
	static const struct step step = {
		.name = "etcd-servers",
		.doing = "connecting the API server to its own etcd member",
		.action = "connect the API server to its own etcd member",
		.done = "connected the API server to its own etcd member",
		.check = check_own,
		.apply = use_own,
	};

	return n->inv->control_plane ? run_step(n, &step, err) : 0;
}

/* ---- its member ---- */

static int check_ended(struct node *n, struct err *err)
{
	if (node_facts(n, err) < 0)
		return -1;
	return run_done_if(!n->facts.has_etcd_manifest, "the node has etcd's manifest");
}

static int end_member(struct node *n, struct err *err)
{
	return run_part(n, "leave", err);
}

int members_end_own(struct node *n, struct err *err)
{
	static const struct step step = { .name = "etcd-end",
					  .doing = "deleting etcd's pod and data",
					  .action = "delete etcd's pod and data",
					  .check = check_ended,
					  .apply = end_member };

	return run_step(n, &step, err);
}
