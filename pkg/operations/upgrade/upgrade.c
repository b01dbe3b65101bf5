/*
 * Upgrades a cluster to another release of Kubernetes: first all control planes, then the kubelets,
 * because a kubelet must not be of a newer minor release than an API server.
 * Each step finds out from the node and the
 * API whether it is done, so the same command continues an interrupted upgrade.
 */
#include <stdio.h>
#include <string.h>

#include "addons/dns.h"
#include "cluster/begun.h"
#include "cluster/etcd.h"
#include "hosted/hosted.h"
#include "kubeadm/releases.h"
#include "machine/containerd.h"
#include "members/members.h"
#include "round/round.h"
#include "run/job.h"
#include "run/connect.h"
#include "run/lock.h"
#include "snapshot/snapshot.h"
#include "defaults/defaults.h"
#include "steps/units.h"
#include "steps/security.h"
#include "steps/steps.h"
#include "upgrade/etcd.h"
#include "upgrade/plane.h"
#include "upgrade/upgrade.h"
#include "verify/verify.h"

#define INSTALLS 4 /* nodes at a time */

static int tell_absent(struct run *r)
{
	bool absent = false;

	for (size_t i = 0; i < r->n + r->netcd; i++) {
		if (!r->nodes[i].remote && run_is_core(&r->nodes[i]))
			return -1;
		absent |= !r->nodes[i].remote;
	}
	if (absent)
		run_note(&r->all, "to upgrade without a worker that is off, use --skip NODE");
	return -1;
}

/* Does what cluster_open() does, but without its manifest, a control plane does not start. */
static int open_cluster(struct run *r, struct err *err)
{
	if (node_connect_all(r, err) < 0)
		return tell_absent(r);
	if (run_lock(r, err) < 0 || run_each(r, NULL, 0, upgrade_settle_runtime, err) < 0 ||
	    run_each_machine(r, NULL, 0, programs_finish, err) < 0 || node_facts_all(r, err) < 0 ||
	    begun_admit(r, WORK_REPAIR, err) < 0 ||
	    run_each_machine(r, members_has_pod, 0, node_await_job, err) < 0 ||
	    run_each_machine(r, upgrade_was_interrupted, 1, upgrade_settle_plane, err) < 0 ||
	    cluster_find(r, err) < 0)
		return -1;
	return cluster_need(r, err);
}

/* ---- all of it ---- */

/* Nodes that need nothing are no targets. Returns how many are left. */
static int choose_targets(struct run *r, bool kubelets, struct err *err)
{
	int left = 0;

	for (struct node *n = r->nodes; n < run_end(r); n++) {
		n->settings_upgraded = false; /* to an earlier release */
		int todo = run_rehearse(n, upgrade_plane, err);
		int more = todo < 0 ? -1 :
			   kubelets && !n->inv->is_etcd ?
				      run_rehearse(n, upgrade_kubelets.work, err) :
				      0;

		if (more < 0)
			return -1;
		n->target = todo || more;
		left += n->target;
	}
	return left;
}

/* A worker whose kubelet skips this release still runs its kube-proxy. */
static int provide(struct node *n, struct err *err)
{
	if (n->target && programs_provide(n, err) < 0)
		return -1;
	return programs_import(n, err) < 0 ? -1 : programs_pull(n, err);
}

bool upgrade_has_begun(const struct run *r)
{
	for (size_t i = 0; i < r->n; i++)
		if (r->nodes[i].inv->control_plane &&
		    (upgrade_was_interrupted(&r->nodes[i]) ||
		     upgrade_is_at(r->nodes[i].facts.control_plane, r)))
			return true;
	return upgrade_is_at(r->now->version, r);
}

static int save_snapshot(struct node *all, struct err *err)
{
	const struct run *r = all->run;
	struct node *n = snapshot_choose(all->run, err);

	if (!n && run_plane(r)->external_etcd && err->kind == ERR_CONFIG) {
		run_warn(all, "saved no snapshot: %s", err->msg);
		err_clear(err);
		return 0;
	}
	return n ? snapshot_save(n, NULL, "upgrade", err) :
		   err_wrap(err, "cannot save a snapshot of etcd");
}

STEP(take_snapshot, .name = "snapshot", .doing = "saving a snapshot of etcd",
     .action = "save a snapshot of etcd", .apply = save_snapshot);

static void tell_end(struct run *r, int nodes, int64_t ms)
{
	if (!nodes)
		return;
	run_note(&r->all, "upgraded %d node%s to %s in %d s", nodes, nodes == 1 ? "" : "s",
		 r->opt.upgrade.version, (int)(ms / 1000));
}

int upgrade_has_only_nodes(struct run *, struct err *)
{
	return 1;
}

/* Returns 1 if it paused. */
static int upgrade_to(struct run *r, bool with_kubelets, struct err *err)
{
	int64_t since_ms = clock_ms();
	int n = choose_targets(r, with_kubelets, err), paused;
	int has_plane = n < 0 ? -1 : r->now->ops->is_upgraded(r, err);

	/* it may have failed after the last node */
	if (has_plane < 0 || (has_plane && !n))
		return has_plane < 0 ? -1 : round_run_check(&r->all, err);
	if (r->opt.upgrade.pause_after < 0) /* at the end of the release before */
		return 1;
	if (!upgrade_has_begun(r) && begun_admit(r, WORK_RELEASE, err) < 0)
		return -1;
	if (hosted_check_loss(r, &(struct hosted_loss){ .release = r->opt.upgrade.version }, err) <
		    0 ||
	    (!has_plane && run_list(r, r->now->ops->check_upgrade, err) < 0) ||
	    upgrade_check(r, err) < 0)
		return -1;
	if (!upgrade_has_begun(r) && take_snapshot(&r->all, err) < 0)
		return -1;
	if (run_any(r, keys_should_sign) && keys_read_signer(r, err) < 0)
		return -1;
	if (run_each_machine(r, upgrade_concerns, INSTALLS, provide, err) < 0)
		return -1;
	if (run_list(r, r->now->ops->upgrade, err) < 0 || upgrade_prepare_etcd(r, err) < 0)
		return -1;
	if (with_kubelets)
		round_tell_window(r);
	paused = upgrade_planes(r, with_kubelets, err);
	if (!paused && !r->would_change)
		tell_end(r, n, clock_ms() - since_ms);
	return paused;
}

static void tell_result(struct run *r, int releases)
{
	const char *target = r->opt.upgrade.last,
		   *listed = releases_without_label(run_given_version(r));
	bool is_its_minor = releases_same_minor(listed, target) && !releases_is_exact(listed);

	if (releases > 1 && r->api_gone_ms >= 0)
		run_note(&r->all,
			 "through all %d releases, the API was unreachable for %d ms, and slow for "
			 "%d ms",
			 releases, r->api_gone_ms, r->api_slow_ms);
	if (!r->changed && !r->would_change)
		run_note(&r->all, "all nodes already run %s", target);
	else if (r->changed && listed && !is_its_minor && !upgrade_is_at(listed, r))
		run_note(&r->all, "kubernetesVersion in %s is still %s; set it to %s",
			 r->inv->kubernetes_version ? r->inv->path : r->inv->kubeadm.config, listed,
			 target);
}

/* Returns 1 if it paused. */
static int upgrade_through(struct run *r, const char *given, struct err *err)
{
	auto_free char *unknown = releases_warning(given);
	char target[32], version[32];
	int more, rc, releases = 0;
	bool kubelets;

	if (upgrade_find_patch(r, given, target, err) < 0)
		return -1;
	if (unknown)
		run_warn(&r->all, "%s", unknown);
	r->opt.upgrade.version = version;
	r->opt.upgrade.last = target;
	if (upgrade_plan_runtimes(r, err) < 0)
		return -1;
	do {
		more = upgrade_next_release(r, target, version, &kubelets, err);
		rc = more < 0 ? -1 : upgrade_to(r, kubelets, err);
		releases++;
	} while (!rc && more && !r->would_change);
	if (!rc && more)
		run_note(&r->all, "then the same steps for %s", target);
	else if (!rc)
		tell_result(r, releases);
	return rc;
}

static int update_units(struct run *r, struct err *err)
{
	return defaults_record(r, err) < 0 ? -1 : units_apply(r, err);
}

int upgrade_mark_untested(struct node *n, struct err *err)
{
	return begun_set_untested(n, VERIFY_UPGRADED, err);
}

/* Also on the nodes that had nothing to upgrade. */
static int finish(struct run *r, struct err *err)
{
	for (struct node *n = r->nodes; n < run_end(r); n++)
		n->target = true;
	if (r->opt.upgrade.has_paused)
		return update_units(r, err);
	if (r->changed && run_each(r, NULL, 0, upgrade_mark_untested, err) < 0)
		return -1;
	return verify_new_nodes_beside(r, update_units, err);
}

static int upgrade(struct run *r, struct err *err)
{
	const char *given = r->opt.upgrade.version;
	int rc;

	r->reads_certs = true;
	if (programs_open(r, err) < 0 || open_cluster(r, err) < 0 ||
	    begun_admit(r, WORK_UPGRADE, err) < 0)
		return -1;
	run_phase(r, "upgrade");
	if (run_each(r, upgrade_was_interrupted, 1, upgrade_prove_plane, err) < 0 ||
	    defaults_settle(r, err) < 0 || run_each(r, NULL, 0, upgrade_confirm_runtime, err) < 0 ||
	    round_resume(r, true, err) < 0 || addons_keep_dns(r, err) < 0 ||
	    round_aim_kubelets(r, err) < 0)
		return -1;
	rc = given ? upgrade_through(r, given, err) : upgrade_only_runtimes(r, err);
	r->opt.upgrade.version = r->opt.upgrade.last = given;
	r->opt.upgrade.has_paused = rc > 0;
	if (rc > 0)
		run_note(&r->all,
			 "paused; check 'hactl status', then continue without --pause-after");
	if (rc < 0 || round_aim_kubelets(r, err) < 0)
		return -1;
	return run_each(r, NULL, 0, steps_close_files, err) < 0 ? -1 : finish(r, err);
}

int upgrade_cluster(struct run *r, struct err *err)
{
	int rc = upgrade(r, err);

	programs_close(r);
	for (size_t i = 0; i < r->n; i++)
		machine_drop_plan(&r->nodes[i]);
	return rc;
}
