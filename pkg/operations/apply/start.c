/* Starts the kubelet where that is all a node needs to be in the cluster again. */
#include <stdio.h>
#include <string.h>

#include "apply/apply.h"
#include "cluster/live.h"
#include "run/script.h"

#define REGISTER_MS 60000 /* for the kubelet to start and to register its node */

static bool is_in_a_cluster(const struct node *n)
{
	return n->target && n->remote && n->facts.has_kubelet_conf && !n->facts.interrupted;
}

static int check_kubelet(struct node *n, struct err *err)
{
	auto_err struct err why = ERR_INIT;

	if (node_facts(n, err) < 0)
		return -1;
	int is_started = live_works(n, LIVE_KUBELET_STARTED, &why);

	if (is_started < 0 && why.kind != ERR_UNHEALTHY)
		return err_set(err, why.kind, "%s", why.msg);
	return run_done_if(is_started, "the %s", why.msg ?: "");
}

static int restart_kubelet(struct node *n, struct err *err)
{
	const struct remote_cmd enable = { .script = "systemctl -q enable kubelet || :" };

	n->stale = true;
	if (remote_check(n->remote, &enable, NULL, err) < 0 || node_restart_kubelet(n, err) < 0)
		return node_explain(n, err);
	return 0;
}

STEP(start, .name = "kubelet", .doing = "starting the kubelet", .action = "start the kubelet",
     .done = "started the kubelet", .check = check_kubelet, .apply = restart_kubelet);

int apply_start_kubelets(struct run *r, struct err *err)
{
	run_phase(r, "kubelet");
	return run_each(r, is_in_a_cluster, 0, start, err);
}

/* ---- Node objects that were deleted: the kubelet registers its node only when it starts ---- */

bool apply_has_seeds_ca(const struct node *n)
{
	const struct node *seed = n->run->now->seed;
	const struct facts_file *ca = facts_pki(&n->facts, "ca.crt"),
				*ours = facts_pki(&seed->facts, "ca.crt");

	return ca && ours && !strcmp(ca->sha256, ours->sha256);
}

bool apply_has_endpoint(const struct node *n)
{
	return address_same_server(n->facts.kubelet_server, inventory_inside(n->run->inv).text);
}

static bool is_forgotten(const struct node *n)
{
	return is_in_a_cluster(n) && !n->listed && n->run->now->ops->owns(n);
}

static int check_registered(struct node *n, struct err *err)
{
	struct clock_poll poll = run_poll(n->run, REGISTER_MS, 1000);

	do {
		if (cluster_read_members_again(n->run, err) < 0)
			return -1;
	} while (*n->started && !cluster_lists(n) && run_pause(n->run, &poll));
	return run_done_if(cluster_lists(n), "the API does not list the node");
}

STEP(register_again, .name = "register", .doing = "registering the node",
     .action = "register the node again", .done = "registered the node again",
     .check = check_registered, .apply = restart_kubelet);

int apply_register(struct run *r, struct err *err)
{
	run_phase(r, "register");
	return r->now->api ? run_each(r, is_forgotten, 0, register_again, err) : 0;
}
