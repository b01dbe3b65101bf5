/* Upgrades containerd on a drained node, and puts it back unless the kubelet works with it. */
#include <string.h>

#include "cluster/live.h"
#include "kubeadm/releases.h"
#include "machine/containerd.h"
#include "round/round.h"
#include "upgrade/upgrade.h"

#define CONTAINERD "containerd://"

/* Returns its version, which is "Unknown" while it is down; or NULL for another runtime. */
static const char *containerd_of(const struct kube_node *k)
{
	if (!k || strncmp(k->runtime, CONTAINERD, strlen(CONTAINERD)))
		return NULL;
	return k->runtime + strlen(CONTAINERD) + (k->runtime[strlen(CONTAINERD)] == 'v');
}

static bool is_outdated(const struct kube_node *k, const char *version)
{
	const char *has = containerd_of(k);

	return has && is_any_of(*has, "123456789") && !releases_fits_containerd(version, has);
}

void upgrade_judge_runtimes(struct run *r)
{
	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++) {
		const struct kube_node *k = cluster_member(r, n->name);

		if (k && is_outdated(k, k->version))
			RISK(n, "runtime-outdated",
			     "containerd %s is too old for Kubernetes %s, which is tested from %s "
			     "on\n"
			     "run 'hactl upgrade --runtime'",
			     containerd_of(k), k->version, releases_containerd(k->version));
	}
}

/* ---- the plan ---- */

static int look_packages(struct node *n, struct err *err)
{
	const struct run *r = n->run;
	const struct kube_node *k = cluster_member(r, n->name);
	const char *version = r->opt.upgrade.last ?: k->version;
	bool is_asked = r->opt.upgrade.runtime;

	if (!containerd_of(k))
		run_warn(n, "keeps its runtime %s: hactl upgrades only containerd", k->runtime);
	else if (is_asked || (r->opt.install && upgrade_disturbs_pods(n, version)))
		return machine_plan_containerd(n, version, is_asked, err);
	else if (is_outdated(k, version))
		run_warn(n,
			 "keeps containerd %s, which is too old for Kubernetes %s; use --runtime "
			 "to upgrade it",
			 containerd_of(k), version);
	return 0;
}

STEP(plan, .name = "runtime-plan", .doing = "checking the packages of containerd",
     .check = look_packages);

STEP(send_packages, .name = "runtime-copy", .doing = "copying the packages of containerd",
     .action = "copy the packages of containerd", .apply = machine_send_containerd, .live = true);

STEP(try_settings, .name = "runtime-settings",
     .doing = "checking that containerd keeps its settings", .check = machine_try_containerd);

static bool needs_plan(const struct node *n)
{
	const struct run_upgrade *u = &n->run->opt.upgrade;
	const struct kube_node *k = cluster_member(n->run, n->name);

	if (!k || !n->remote)
		return false;
	return u->runtime ||
	       (containerd_of(k) && !releases_fits_containerd(u->last, containerd_of(k)));
}

int upgrade_plan_runtimes(struct run *r, struct err *err)
{
	if (run_each(r, needs_plan, 0, plan, err) < 0)
		return -1;
	if (!r->kit)
		machine_follow_docker(r, !r->opt.upgrade.last);
	if (r->kit && run_each(r, machine_gets_later_containerd, 0, send_packages, err) < 0)
		return -1;
	return run_each(r, machine_gets_later_containerd, 0, try_settings, err);
}

bool upgrade_runtime_is_due(const struct node *n)
{
	const struct run_upgrade *u = &n->run->opt.upgrade;

	if (!machine_containerd_plan(n))
		return false;
	return !u->last || upgrade_is_at(u->last, n->run) ||
	       !machine_containerd_fits(n, u->version);
}

/* ---- one node ---- */

/* Returns whether the kubelet is Ready with this containerd, and otherwise sets why. */
static bool reports(struct node *n, const char *version, struct err *why)
{
	const struct kube_node *k;
	const char *has;

	err_clear(why);
	pthread_mutex_lock(&n->run->lock);
	if (cluster_read_members(n->run, why) == 0) {
		k = cluster_member(n->run, n->name);
		has = containerd_of(k) ?: "none";
		if (!k || strspn(has, "0123456789.") != strlen(version) ||
		    strncmp(has, version, strlen(version)))
			err_set(why, ERR_UNHEALTHY, "the kubelet reports the version %s", has);
	}
	pthread_mutex_unlock(&n->run->lock);
	return !why->msg && live_ask(n, LIVE_READY, why) > 0;
}

static int confirm(struct node *n, struct err *err)
{
	struct clock_poll poll = run_poll(n->run, n->run->inv->timeouts.ready_ms, 1000);
	auto_buf struct buf version = BUF_INIT;
	auto_err struct err why = ERR_INIT;
	int is_open = machine_read_containerd_stage(n, &version, err);

	if (is_open <= 0)
		return is_open;
	cluster_forget_members(n->run);
	do {
		if (reports(n, buf_str(&version), &why))
			return machine_end_containerd(n, true, err);
		run_saw("%s", why.msg);
	} while (run_pause(n->run, &poll));
	if (run_stopped(n->run))
		return err_set(err, ERR_INTERRUPTED, "interrupted while waiting for containerd");
	round_doubt();
	if (machine_end_containerd(n, false, err) < 0)
		return -1;
	return err_set(
		err, ERR_UNHEALTHY,
		"not Ready with containerd %s after %d s (timeouts.ready), so the earlier one was "
		"put back: %s; check 'journalctl -u containerd -u kubelet' on the node",
		buf_str(&version), n->run->inv->timeouts.ready_ms / 1000, why.msg);
}

static int check_runtime(struct node *n, struct err *)
{
	if (!machine_containerd_plan(n))
		return 1;
	run_todo(n, "would go from %s", machine_containerd_plan(n));
	return 0;
}

static int replace_runtime(struct node *n, struct err *err)
{
	if (upgrade_mark_untested(n, err) < 0 || machine_upgrade_containerd(n, err) < 0 ||
	    confirm(n, err) < 0)
		return -1;
	run_note(n, "went from %s", machine_containerd_plan(n));
	machine_drop_plan(n);
	return 0;
}

STEP(replace, .name = "upgrade-runtime", .doing = "upgrading the container runtime",
     .action = "upgrade the container runtime", .done = "upgraded the container runtime",
     .check = check_runtime, .apply = replace_runtime);

int upgrade_runtime(struct node *n, struct err *err)
{
	return upgrade_runtime_is_due(n) ? replace(n, err) : 0;
}

/* ---- what an interrupted run left ---- */

static int check_settled(struct node *n, struct err *err)
{
	auto_buf struct buf started = BUF_INIT;
	int is_open = machine_read_containerd_stage(n, &started, err);

	if (is_open < 0)
		return -1;
	return run_done_if(!is_open || started.len, "/var/lib/hactl/runtime exists");
}

int upgrade_settle_runtime(struct node *n, struct err *err)
{
	static const struct step step = {
		.name = "runtime-finish",
		.doing = "ending an interrupted installation of containerd",
		.action = "end an interrupted installation of containerd",
		.done = "ended an interrupted installation of containerd",
		.check = check_settled,
		.apply = machine_settle_containerd,
	};

	return run_step(n, &step, err);
}

static int check_confirmed(struct node *n, struct err *err)
{
	auto_buf struct buf started = BUF_INIT;

	if (machine_read_containerd_stage(n, &started, err) < 0)
		return -1;
	return run_done_if(!started.len, "/var/lib/hactl/runtime exists");
}

int upgrade_confirm_runtime(struct node *n, struct err *err)
{
	static const struct step step = {
		.name = "runtime-confirm",
		.doing = "completing the upgrade of containerd",
		.action = "complete the upgrade of containerd",
		.done = "completed the upgrade of containerd",
		.check = check_confirmed,
		.apply = confirm,
	};

	return run_step(n, &step, err);
}

/* ---- without a new release ---- */

static int end_without_work(struct run *r, struct err *err)
{
	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (machine_has_unread_source(n))
			return err_set(err, ERR_FAILED,
				       "%s: the source that it cannot read may have a newer "
				       "containerd; repair or remove that source",
				       n->name);
	run_note(&r->all, "found no newer patch release of containerd or runc to install");
	return round_run_check(&r->all, err);
}

int upgrade_only_runtimes(struct run *r, struct err *err)
{
	const struct round round = {
		.work = upgrade_runtime,
		.drains = run_target,
		.proves = &(struct proof_change){ .take_back = NULL },
	};
	int due = 0, paused;

	if (upgrade_plan_runtimes(r, err) < 0)
		return -1;
	for (struct node *n = r->nodes; n < r->nodes + r->n; n++) {
		n->target = upgrade_runtime_is_due(n);
		due += n->target;
	}
	if (!due)
		return end_without_work(r, err);
	if (upgrade_check_health(r, err) < 0 || round_check_restart(r, false, err) < 0 ||
	    round_check_drain(r, run_target, err) < 0)
		return -1;
	round_tell_window(r);
	paused = round_each(r, &round, err);
	if (!paused && !r->would_change)
		run_note(&r->all, "upgraded the container runtime of %d node%s", due,
			 due == 1 ? "" : "s");
	return paused;
}
