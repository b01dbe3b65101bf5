/* hactl apply --reconfigure: the order of its parts. */
#define _GNU_SOURCE
#include "round/round.h"
#include "settings/parts.h"
#include "steps/steps.h"

static bool is_member_plane(const struct node *n)
{
	return n->inv->control_plane && settings_is_known(n);
}

static bool has_newcomers(const struct run *r)
{
	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (n->remote && !settings_is_known(n))
			return true;
	return false;
}

static int add_names(struct run *r, struct err *err)
{
	if (r->hosts)
		return 0; /* its replicas get them with the rest */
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
	return settings_change(n, err) < 0 ? -1 : settings_store(n, err);
}

static bool keeps_serving(const struct node *n)
{
	auto_settings_work struct settings_work w;

	settings_find_work(n, &w);
	return !n->inv->control_plane || !(w.restarts[PLANE_API] || settings_of(n)->is_unfinished);
}

static bool served_before(const struct node *n)
{
	return !settings_of(n)->stopped_api;
}

static void take_back(struct run *r)
{
	static const struct round round = { .work = settings_undo, .serves = served_before };
	auto_err struct err why = ERR_INIT;
	bool was_pending = r->settings->was_pending;

	if (settings_restore_maps(r, &why) < 0 || settings_undo_hosted(r, &why) < 0 ||
	    round_each(r, &round, &why) < 0 || (!was_pending && settings_unmark(r, &why) < 0))
		run_warn(&r->all, "cannot restore all of the cluster: %s", why.msg);
	else if (was_pending)
		run_warn(&r->all,
			 "took back the changes of this run, but not those of an interrupted "
			 "one; put the earlier settings into the files, and run it again");
	else
		run_note(&r->all, "the cluster has its earlier settings");
}

/* Only the one that leads starts its controllers, and may fail then. */
static int look_leaders(struct node *all, struct err *err)
{
	struct settings *s = all->run->settings;
	const char *idle = s->has_new_manager ? round_find_idle_manager(all->run) : NULL;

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

static int roll_out(struct run *r, struct err *err)
{
	static const struct round round = { .work = change_node, .serves = keeps_serving };

	r->settings->pass = SETTINGS_REST;
	if (settings_change_hosted(r, err) == 0 && round_each(r, &round, err) == 0 &&
	    await_leaders(&r->all, err) == 0 && settings_store(&r->all, err) == 0 &&
	    settings_change_proxy(r, err) == 0)
		return settings_unmark(r, err);
	if (r->settings->has_broken && !run_stopped(r))
		take_back(r);
	return -1;
}

static void warn_of_rest(struct run *r)
{
	for (size_t i = 0; i < r->settings->plugins.n; i++)
		run_warn(&r->all, "%s still has the earlier endpoint; change it to %s",
			 r->settings->plugins.v[i], r->inv->endpoint);
	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++)
		for (size_t i = 0; i < settings_of(n)->edits.n; i++) {
			auto_free char *text = settings_describe(n, settings_of(n)->edits.v[i]);

			if (settings_discards(n, settings_of(n)->edits.v[i]))
				continue;
			run_warn(n,
				 "was edited by hand: %s; add that to the kubeadm file, or use "
				 "--discard-edits",
				 text);
			r->unapplied++;
		}
}

/* Nodes join before any API server restarts: one control-plane node cannot be spared, but three
 * can. An interrupted round may have left a node without keepalived. */
static int reconfigure(struct run *r, struct err *err)
{
	bool moves, grows;

	if (plan(r, err) < 0)
		return -1;
	moves = settings_moves_endpoint(r) || r->now->vip_is_new;
	grows = has_newcomers(r);
	if (((moves || grows) && add_names(r, err) < 0) || steps_endpoint(r, err) < 0 ||
	    (r->settings->pending.n && run_each(r, is_member_plane, 0, round_claim, err) < 0))
		return -1;
	if ((settings_moves_endpoint(r) && settings_move_endpoint(r, err) < 0) ||
	    steps_nodes(r, err) < 0)
		return -1;
	if (((moves || grows) && run_live(r, plan, err) < 0) || roll_out(r, err) < 0)
		return -1;
	warn_of_rest(r);
	return 0;
}

int settings_apply(struct run *r, struct err *err)
{
	int rc;

	r->opt.reconfigures = true;
	r->continues_with = "apply --reconfigure";
	if (steps_prepare(r, err) < 0)
		return -1;
	if (r->now->api && (r->hosts || !r->now->seed->facts.interrupted))
		rc = reconfigure(r, err);
	else
		rc = steps_endpoint(r, err) < 0 ? -1 : steps_nodes(r, err);
	settings_free(r);
	return rc < 0 || steps_settings(r, err) < 0 ? -1 : steps_check_absent(r, err);
}
