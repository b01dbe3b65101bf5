/* Cures for what keeps pods and Services up to date: the two managers, and the rights of addons. */
#include "kube/access.h"
#include "proof/proof.h"
#include "repair/parts.h"
#include "round/round.h"

#define LEAD_MS 120000 /* for the kubelet to start the program, and for that to read all objects */

struct manager {
	const char *name;
	run_work *works;
};

static int check_node(struct node *n, struct err *err)
{
	const struct status_node *s = n->status;

	if (status_find_peer(s->all, s) ||
	    (s->kubelet_active && !s->last_words && !status_own_find(&s->own, "runtime")))
		return 0;
	return err_set(err, ERR_UNHEALTHY,
		       "%s would not start it again, and no other node can take over", n->name);
}

static int end_leader(struct node *all, struct err *err)
{
	const struct manager *m = all->ctx;

	if (round_end_leader(all->run, m->name, check_node, err) < 0)
		return -1;
	struct clock_poll poll = run_poll(all->run, LEAD_MS, 500);

	return RUN_RETRY(all->run, &poll, m->works(all, err), err);
}

static bool has_own_managers(const struct status *st, const struct status_node *n)
{
	return !st->run->hosts && repair_has_api(st, n);
}

static int try_controllers(struct node *all, struct err *err)
{
	return proof_daemon_sets(all->run, err);
}

static int cure_controllers(struct run *r, struct err *err)
{
	static const struct step step = { .name = "leader-restart",
					  .doing = "restarting the active controller manager",
					  .action = "restart the active controller manager",
					  .done = "restarted the active controller manager",
					  .apply = end_leader };

	return run_step_with(&r->all, &step,
			     &(struct manager){ "kube-controller-manager", try_controllers }, err);
}

const struct cure repair_controllers = {
	.text = "restart it",
	.problems = "@(controller-manager-idle|service-without-endpoints)",
	.needs = NEEDS_API,
	.can = has_own_managers,
	.all = cure_controllers,
};

static int try_scheduler(struct node *all, struct err *err)
{
	return repair_try_scheduler(all->run, err);
}

static int cure_scheduler(struct run *r, struct err *err)
{
	static const struct step step = { .name = "leader-restart",
					  .doing = "restarting the active scheduler",
					  .action = "restart the active scheduler",
					  .done = "restarted the active scheduler",
					  .apply = end_leader };

	return run_step_with(&r->all, &step, &(struct manager){ "kube-scheduler", try_scheduler },
			     err);
}

const struct cure repair_scheduler = {
	.text = "restart it",
	.problems = "scheduler-idle",
	.needs = NEEDS_API,
	.can = has_own_managers,
	.all = cure_scheduler,
};

/* ---- rights ---- */

/* As kubeadm creates them. Its own phase would also replace the addon's pods. */
static const struct grant {
	const char *account, *binding, *role;
} grants[] = {
	{ "kube-proxy", "kubeadm:node-proxier", "system:node-proxier" },
	{ "coredns", "system:coredns", "system:coredns" },
	{},
};

static bool is_due(const struct status *st, const struct grant *g)
{
	auto_free char *account = buf_text("kube-system/%s", g->account);

	return strs_has(&st->forbidden, account);
}

static bool has_grant(const struct status *st, const struct status_node *n)
{
	for (const struct grant *g = grants; g->account; g++)
		if (is_due(st, g))
			return repair_has_api(st, n);
	return false;
}

static int grant_rights(struct node *all, struct err *err)
{
	for (const struct grant *g = grants; g->account; g++)
		if (is_due(all->ctx, g) && kube_allow_account(all->run->now->api, g->account,
							      g->binding, g->role, err) < 0)
			return -1;
	return 0;
}

static int cure_rights(struct run *r, struct err *err)
{
	static const struct step step = { .name = "addon-rights",
					  .doing = "restoring an addon's account and role binding",
					  .action = "restore an addon's account and role binding",
					  .done = "restored an addon's account and role binding",
					  .apply = grant_rights };

	return run_step_with(&r->all, &step, (void *)r->nodes->status->all, err);
}

const struct cure repair_rights = {
	.text = "restore kubeadm's account and binding",
	.problems = "addon-forbidden",
	.needs = NEEDS_API,
	.can = has_grant,
	.all = cure_rights,
};
