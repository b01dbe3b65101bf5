/* The beginning of apply, init and join, and of the half of replace that joins a node. */
#include "addons/addons.h"
#include "machine/machine.h"
#include "preflight/preflight.h"
#include "run/connect.h"
#include "run/lock.h"
#include "steps/judge.h"
#include "steps/repair.h"
#include "steps/steps.h"

/* Continues after a failure, so that every problem is reported at once. */
static int look(struct run *r, run_recipe *revive, struct err *err)
{
	int rc = node_facts_all(r, err);

	if (steps_check_restore(r, err) < 0 || steps_revive_hosted(r, err) < 0)
		return -1;
	if (rc == 0 && (steps_start_kubelets(r, err) < 0 || steps_revive_etcd(r, err) < 0))
		rc = -1;
	if (rc == 0 && revive && revive(r, err) < 0)
		return -1;
	rc |= cluster_find(r, err) < 0 || steps_stop_removed(r, err) < 0 ||
			      steps_register(r, err) < 0 ?
		      -1 :
		      0;
	if (rc == 0 && (steps_check_hosts(r, err) < 0 || steps_judge(r, err) < 0 ||
			addons_load(r, err) < 0 || machine_prepare(r, err) < 0))
		return -1;
	rc |= preflight_check(r, false, err);
	return rc < 0 ? -1 : addons_check_kubectl(r, err);
}

int steps_check_absent(const struct run *r, struct err *err)
{
	auto_free char *failed = run_name_failed(r);

	return failed ? err_set(err, ERR_CONNECT, "cannot connect to %s", failed) : 0;
}

int steps_prepare_with(struct run *r, run_recipe *revive, struct err *err)
{
	auto_err struct err absent = ERR_INIT;

	if (steps_judge_early(r, err) < 0)
		return -1;
	if (node_connect_all(r, &absent) == 0)
		return run_lock(r, err) < 0 ? -1 : look(r, revive, err);
	if (!r->untrusted && absent.kind == ERR_CONNECT && run_lock(r, err) == 0 &&
	    look(r, revive, err) == 0 && r->now->api)
		return 0;
	if (err->msg) { /* other nodes have problems, too */
		err->kind = err->kind == ERR_FAILED && !r->now->api ? ERR_CONNECT : err->kind;
		return -1;
	}
	*err = absent;
	absent = (struct err)ERR_INIT;
	return -1;
}

int steps_prepare(struct run *r, struct err *err)
{
	return steps_prepare_with(r, NULL, err);
}
