/* The whole way from machines to a cluster. */
#include "steps/steps.h"

#include "addons/dns.h"
#include "apply/apply.h"
#include "steps/units.h"
#include "verify/verify.h"

/* Without the node that would create it, the cluster must exist. */
int apply_need_seed(struct run *r, struct err *err)
{
	return r->now->seed->target && r->now->certain ? 0 : cluster_need(r, err);
}

int apply_endpoint(struct run *r, struct err *err)
{
	return run_list(r, r->now->ops->endpoint, err);
}

int apply_nodes(struct run *r, struct err *err)
{
	return run_list(r, r->now->ops->nodes, err);
}

static int finish_nodes(struct run *r, struct err *err)
{
	return units_apply(r, err) < 0 ? -1 : addons_await_dns(r, err);
}

int apply_finish(struct run *r, struct err *err)
{
	return verify_new_nodes_beside(r, finish_nodes, err);
}

int apply_prepared(struct run *r, struct err *err)
{
	static run_recipe *const all[] = { apply_endpoint, apply_nodes,        steps_settings,
					   apply_finish,   apply_check_absent, NULL };

	return run_list(r, all, err);
}

int apply_cluster(struct run *r, struct err *err)
{
	return apply_prepare(r, err) < 0 ? -1 : apply_prepared(r, err);
}
