/* The beginning of apply, init and join, and of the half of replace that joins a node. */
#include "addons/addons.h"
#include "addons/policies.h"
#include "apply/apply.h"
#include "apply/judge.h"
#include "cluster/begun.h"
#include "defaults/defaults.h"
#include "hosted/hosted.h"
#include "machine/machine.h"
#include "members/members.h"
#include "preflight/preflight.h"
#include "proxy/proxy.h"
#include "run/connect.h"
#include "run/lock.h"
#include "steps/repair.h"
#include "steps/steps.h"

static int check_new(struct run *r, struct err *err)
{
	return run_list(r, r->now->ops->check_new, err);
}

/* For a change of settings, a worker on which the part fails counts as one that is off. */
static int despite_workers(struct run *r, run_recipe *part, struct err *err)
{
	size_t before = r->nfailed;

	if (part(r, err) == 0)
		return 0;
	if (!r->opt.reconfigures || run_stopped(r) || r->untrusted || r->nfailed == before)
		return -1;
	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (n->failed && n->inv->control_plane)
			return -1;
	for (struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (n->failed)
			remote_close(TAKE(n->remote));
	err_clear(err);
	return 0;
}

static int start_kubelets(struct run *r, struct err *err)
{
	return despite_workers(r, apply_start_kubelets, err);
}

static bool joins(const struct node *n)
{
	return n->target && node_is_seen(n) && (!n->facts.has_kubelet_conf || n->facts.interrupted);
}

static int admit(struct run *r, struct err *err)
{
	if (r->opt.reconfigures)
		return begun_admit(r, WORK_SETTINGS, err);
	return begun_admit(r, run_any(r, joins) ? WORK_JOIN : WORK_REPAIR, err);
}

static int prepare_policies(struct run *r, struct err *err)
{
	auto_free char *why = nullptr;

	if (addons_prepare_policies(r, &why, err) < 0)
		return -1;
	return why ? defaults_leave_out(r, ADDONS_POLICIES, why, err) : 0;
}

/* Continues after a failure, so that every problem is reported at once. */
static int look(struct run *r, struct err *err)
{
	static run_recipe *const starting[] = { start_kubelets, steps_revive_etcd, NULL };
	static run_recipe *const reviving[] = { steps_stop_removed, proxy_revive, apply_register,
						NULL };
	/* admit() asks again, because nodes that were left behind must now join */
	static run_recipe *const preparing[] = { admit,           hosted_keep_addresses,
						 check_new,       apply_judge,
						 addons_load,     machine_prepare,
						 defaults_settle, NULL };
	int rc = despite_workers(r, node_facts_all, err);

	if (admit(r, err) < 0 || members_check_data(r, err) < 0)
		return -1;
	if (rc == 0)
		rc = run_list(r, starting, err);
	if (rc == 0 && r->opt.reconfigures && run_list(r, r->now->ops->revive, err) < 0)
		return -1;
	int found = cluster_find(r, err);

	if (found == 0 && preflight_refuse_clones(r, err) < 0)
		return -1;
	rc |= found < 0 ? -1 : run_list(r, reviving, err);
	if (rc == 0 && run_list(r, preparing, err) < 0)
		return -1;
	rc |= preflight_check(r, false, err);
	return rc < 0 || addons_check_kubectl(r, err) < 0 ? -1 : prepare_policies(r, err);
}

int apply_check_absent(struct run *r, struct err *err)
{
	auto_free char *failed = run_name_failed(r);

	return failed ? err_set(err, ERR_CONNECT, "cannot connect to %s", failed) : 0;
}

int apply_prepare(struct run *r, struct err *err)
{
	auto_err struct err absent = ERR_INIT;

	r->reads_certs = true;
	if (apply_judge_early(r, err) < 0)
		return -1;
	if (node_connect_all(r, &absent) == 0)
		return run_lock(r, err) < 0 ? -1 : look(r, err);
	if (!r->untrusted && absent.kind == ERR_CONNECT && run_lock(r, err) == 0 &&
	    look(r, err) == 0 && r->now->api)
		return 0;
	if (err->msg) { /* other nodes have problems, too */
		err->kind = err->kind == ERR_FAILED && !r->now->api ? ERR_CONNECT : err->kind;
		return -1;
	}
	*err = absent;
	absent = (struct err)ERR_INIT;
	return -1;
}
