/* hactl apply --reconfigure: the order of its parts. */
#include "apply/apply.h"
#include "cluster/live.h"
#include "defaults/defaults.h"
#include "groups/groups.h"
#include "proxy/proxy.h"
#include "proxy/service.h"
#include "round/round.h"
#include "settings/parts.h"
#include "steps/steps.h"
#include "yaml/json.h"

static bool is_member_plane(const struct node *n)
{
	return n->inv->control_plane && settings_is_known(n);
}

static bool has_newcomers(const struct run *r)
{
	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (n->inv->control_plane && n->remote && !settings_is_known(n))
			return true;
	return false;
}

static int add_names(struct run *r, struct err *err)
{
	return run_list(r, r->now->ops->add_names, err);
}

int settings_add_names(struct run *r, struct err *err)
{
	r->settings->pass = SETTINGS_NEW_NAMES;
	r->settings->has_new_names = true;
	if (run_each(r, is_member_plane, 0, settings_change, err) < 0)
		return -1;
	return settings_store(&r->all, err);
}

static int plan(struct run *r, struct err *err)
{
	if (settings_plan(r, err) < 0)
		return -1;
	settings_list_begun(r);
	return settings_check(r, err);
}

/* ---- the round ---- */

/* The ConfigMaps follow the first node that works. */
static int change_node(struct node *n, struct err *err)
{
	if (!settings_is_known(n) && !settings_of(n)->is_outdated)
		return 0;
	if (settings_change(n, err) < 0)
		return -1;
	if (!settings_of(n)->was_changed || settings_is_trial(n->run) ||
	    n->run->settings->only_ring)
		return 0;
	return settings_store(n, err);
}

static bool keeps_serving(const struct node *n)
{
	auto_settings_work struct settings_work w;

	settings_find_work(n, &w);
	return !n->inv->control_plane || !(w.restarts[PLANE_API] || settings_of(n)->is_unfinished);
}

static bool stops_managers(const struct node *n)
{
	auto_settings_work struct settings_work w;

	settings_find_work(n, &w);
	return w.restarts[PLANE_MANAGER] || w.restarts[PLANE_SCHEDULER];
}

static bool served_before(const struct node *n)
{
	return !settings_of(n)->stopped_api;
}

static bool had_outage(const struct run *r)
{
	for (size_t i = 0; i < r->n; i++)
		if (r->settings->nodes[i].stopped_api)
			return r->inv->ncontrol_plane <
			       (run_has_stacked_etcd(r) || r->hosts ? 3 : 2);
	return false;
}

int settings_wake_clients(struct run *r, struct err *err)
{
	return round_wait_managers(r, err) < 0 ? -1 : settings_restart_proxy(r, err);
}

static int wake_clients(struct run *r, struct err *err)
{
	return had_outage(r) ? settings_wake_clients(r, err) : 0;
}

static int undo_settings(struct run *r, struct err *err)
{
	return run_list(r, r->now->ops->undo_settings, err);
}

int settings_undo_nodes(struct run *r, struct err *err)
{
	static const struct round round = { .work = settings_undo,
					    .serves = served_before,
					    .pods = STEPS_PODS_HURRY,
					    .repairs = true };

	return round_each(r, &round, err);
}

static int end_undo(struct run *r, struct err *err)
{
	return r->settings->was_pending || r->settings->only_ring ? 0 : settings_unmark(r, err);
}

/* The nodes come first: the ConfigMaps need the API that the change may have broken. */
static void take_back(struct run *r)
{
	static run_recipe *const steps[] = { undo_settings,         proxy_apply_service,
					     settings_restore_maps, end_undo,
					     wake_clients,          NULL };
	auto_err struct err why = ERR_INIT;

	if (run_list(r, steps, &why) < 0)
		run_warn(&r->all,
			 "cannot restore all of the cluster: %s; put the earlier settings into the "
			 "files, and run it again",
			 why.msg);
	else if (r->settings->before)
		run_warn(&r->all,
			 "took back the changes of this run, but not those of an interrupted one; "
			 "put the earlier settings into the files, and run it again");
	else
		run_note(&r->all, "the cluster has its earlier settings");
}

/* Only the one that leads starts its controllers, and may fail then. */
static int look_leaders(struct node *all, struct err *err)
{
	struct settings *s = all->run->settings;
	const char *idle = s->has_new_manager || s->before ? round_find_idle_manager(all->run) :
							     NULL;

	if (!idle)
		return 0;
	s->has_broken = true;
	return err_set(err, ERR_UNHEALTHY,
		       "%s starts with the new settings, but does not keep leading; its log in "
		       "/var/log/pods has the cause",
		       idle);
}

STEP(await_leaders, .name = "leaders",
     .doing = "waiting for the controller manager and the scheduler", .check = look_leaders,
     .live = true);

static int change_settings(struct run *r, struct err *err)
{
	return run_list(r, r->now->ops->change_settings, err);
}

int settings_change_nodes(struct run *r, struct err *err)
{
	static const struct round round = { .work = change_node,
					    .serves = keeps_serving,
					    .stops_managers = stops_managers,
					    .pods = STEPS_PODS_WARN,
					    .repairs = true };

	if (r->settings->begun.n)
		round_tell_window(r);

	return round_each(r, &round, err);
}

static int prove_cluster(struct run *r, struct err *err)
{
	if (await_leaders(&r->all, err) < 0)
		return -1;
	if (proof_cluster(r->settings->proof, err) == 0)
		return 0;
	if (err->kind == ERR_UNHEALTHY)
		r->settings->has_broken = true;
	return -1;
}

static int store(struct run *r, struct err *err)
{
	return settings_store(&r->all, err);
}

static int roll_out(struct run *r, struct err *err)
{
	static run_recipe *const all[] = { settings_sign_first,   settings_begin_service,
					   change_settings,       settings_end_service,
					   prove_cluster,         store,
					   settings_change_proxy, settings_drop_service,
					   settings_unmark,       NULL };
	static run_recipe *const trial[] = { settings_change_nodes, NULL };
	static run_recipe *const ring[] = { change_settings, NULL };
	run_recipe *const *usual = settings_is_trial(r) ? trial : all;

	r->settings->pass = SETTINGS_REST;
	if (run_list(r, r->settings->only_ring ? ring : usual, err) == 0)
		return 0;
	if (r->settings->has_broken && !run_stopped(r))
		take_back(r);
	return -1;
}

int settings_roll_stage(struct run *r, const struct keys_ring *ring, struct err *err)
{
	if (settings_plan_stage(r, ring, err) < 0)
		return -1;
	settings_list_begun(r);
	if (settings_check(r, err) < 0)
		return -1;
	return roll_out(r, err);
}

static int warn_of_rest(struct run *r, struct err *)
{
	for (size_t i = 0; i < r->n; i++)
		r->unapplied += r->nodes[i].skipped;
	for (size_t i = 0; i < r->settings->plugins.n; i++)
		run_warn(&r->all, "%s still has the earlier endpoint; change it to %s",
			 r->settings->plugins.v[i], inventory_inside(r->inv).text);
	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++)
		for (size_t i = 0; n->target && i < settings_of(n)->edits.n; i++) {
			auto_free char *text = settings_describe(n, settings_of(n)->edits.v[i]);

			if (settings_discards(n, settings_of(n)->edits.v[i]))
				continue;
			run_warn(n,
				 "was edited by hand: %s; add that to the kubeadm file, or use "
				 "--discard-edits",
				 text);
			r->unapplied++;
		}
	return 0;
}

/* A repair demands only that it makes nothing worse. */
static int excuse_broken(struct run *r, struct err *err)
{
	auto_json json_t *down = r->now->api ? live_list_down(r, err) : json_object();
	/* otherwise, a node without a plugin waits for this run's */
	bool any_ready = json_object_size(down) < r->now->members.n;

	for (struct node *n = r->nodes; down && n < r->nodes + r->n; n++)
		n->is_excused = n->skipped || (kube_why_unready(down, n->name) &&
					       (any_ready || !n->remote || *n->facts.cni));
	return down ? 0 : -1;
}

static int resume(struct run *r, struct err *err)
{
	if (!r->settings->pending.n && !r->settings->ring.serial)
		return 0;
	return round_resume(r, false, err);
}

static int move_endpoint(struct run *r, struct err *err)
{
	return settings_moves_endpoint(r) ? settings_move_endpoint(r, err) : 0;
}

static int plan_again(struct run *r, struct err *err)
{
	return run_live(r, plan, err);
}

static int roll_out_again(struct run *r, struct err *err)
{
	if (plan(r, err) < 0)
		return -1;
	if (!r->settings->held)
		return roll_out(r, err);
	run_warn(&r->all,
		 "not applied: %s, which needs all nodes first; repair those that were skipped, "
		 "and " STEPS_RECONFIGURE,
		 strrchr(r->settings->held, '/') + 1);
	r->unapplied++;
	return 0;
}

static int roll_out_held(struct run *r, struct err *err)
{
	if (!r->settings->held)
		return 0;
	run_note(&r->all, "%s waits for these changes, and follows in the same run",
		 strrchr(r->settings->held, '/') + 1);
	return run_live(r, roll_out_again, err);
}

static int end_trial(struct run *r, struct err *)
{
	if (r->changed)
		run_note(&r->all,
			 "the other nodes and the ConfigMaps have not changed; " STEPS_RECONFIGURE
			 " to give all nodes what the files have then");
	return 0;
}

/* Settings come first, because they may be what the rest needs. */
static run_recipe *const in_place[] = {
	excuse_broken, apply_endpoint, resume,      roll_out,
	roll_out_held, warn_of_rest,   apply_nodes, settings_finish_stages,
	proxy_remove,  steps_settings, NULL,
};
/* Nodes join before any API server restarts: one control-plane node cannot be spared, but three
 * can. */
static run_recipe *const growing[] = {
	excuse_broken,
	add_names,
	apply_endpoint,
	resume,
	move_endpoint,
	apply_nodes,
	plan_again,
	roll_out,
	roll_out_held,
	warn_of_rest,
	settings_finish_stages,
	proxy_remove,
	steps_settings,
	NULL,
};
static run_recipe *const some_workers[] = { groups_apply, steps_mark_groups, roll_out,
					    warn_of_rest, end_trial,         NULL };
static run_recipe *const creating[] = { apply_endpoint, apply_nodes, steps_settings, NULL };

static int reconfigure(struct run *r, struct err *err)
{
	if (!r->now->ops->is_created(r))
		return run_list(r, creating, err);
	if (settings_move_etcd(r, err) < 0)
		return -1;
	if (r->would_change &&
	    (run_plane(r)->moves_etcd || (r->netcd && run_has_stacked_etcd(r)))) {
		run_note(&r->all, "then other settings follow, if they differ");
		return 0;
	}
	if (settings_change_members(r, err) < 0 || plan(r, err) < 0)
		return -1;
	if (settings_is_trial(r))
		return run_list(r, some_workers, err);
	if (settings_check_stages(r, err) < 0)
		return -1;
	if (settings_moves_endpoint(r) || r->now->vip_is_new || has_newcomers(r))
		return run_list(r, growing, err);
	return run_list(r, in_place, err);
}

/* A setting that needs restarts counts as turned off only when they are done. */
static int record_choices(struct run *r, struct err *err)
{
	return run_live(r, defaults_record, err);
}

int settings_apply(struct run *r, struct err *err)
{
	static run_recipe *const all[] = {
		apply_prepare, reconfigure, record_choices, apply_finish, apply_check_absent, NULL,
	};
	int rc;

	r->opt.reconfigures = r->opt.orders_timers = true;
	r->continues_with = r->continues_with ? r->continues_with : "apply --reconfigure";
	rc = run_list(r, all, err);
	settings_free(r);
	return rc;
}
