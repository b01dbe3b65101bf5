/* The whole way from machines to a cluster. */
#include "steps/steps.h"

#include "addons/dns.h"
#include "units/units.h"
#include "verify/verify.h"

/* Without the node that would create it, the cluster must exist. */
int steps_need_seed(struct run *r, struct err *err)
{
	return r->now->seed->target && r->now->certain ? 0 : cluster_need(r, err);
}

int steps_endpoint(struct run *r, struct err *err)
{
	return run_list(r, r->now->ops->endpoint, err);
}

int steps_nodes(struct run *r, struct err *err)
{
	return run_list(r, r->now->ops->nodes, err);
}

static int finish_nodes(struct run *r, struct err *err)
{
	return units_apply(r, err) < 0 ? -1 : addons_await_dns(r, err);
}

int steps_finish(struct run *r, struct err *err)
{
	return verify_new_nodes_beside(r, finish_nodes, err);
}

int steps_apply(struct run *r, struct err *err)
{
	static run_recipe *const all[] = { steps_prepare, steps_endpoint,
					   steps_nodes,   steps_settings,
					   steps_finish,  steps_check_absent,
					   NULL };

	return run_list(r, all, err);
}
