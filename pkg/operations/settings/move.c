/*
 * Moves a stacked etcd to machines of its own, or back. The machines join as further members, the
 * API servers turn to them one at a time, and then the nodes' members leave. Each step asks the
 * nodes and etcd, so the same command continues. The mark only keeps other work away.
 */
#include <string.h>

#include "cluster/live.h"
#include "cluster/member.h"
#include "cluster/serve.h"
#include "ha/ha.h"
#include "members/members.h"
#include "plane/edits.h"
#include "round/round.h"
#include "run/connect.h"
#include "settings/parts.h"
#include "snapshot/snapshot.h"

#define LIST(...) ((run_recipe *const[]){ __VA_ARGS__, NULL })
#define SETTLE_MS 60000 /* etcd refuses changes for 5 s after a member has connected */

static bool is_server(const struct node *n)
{
	return n->inv->control_plane;
}

/* ---- before ---- */

static void check_present(struct run *r)
{
	for (const struct node *n = r->nodes; n < run_end(r); n++)
		if (run_is_core(n) &&
		    (!n->target || !n->remote || (is_server(n) && !cluster_has(n))))
			PROBLEM(n, "etcd-move-needs-all",
				"etcd moves only with all control-plane nodes and etcd machines\n"
				"start it, and name no nodes; if it is gone, run 'hactl remove "
				"--dead "
				"%s', and delete it from %s, as you can a new one",
				n->name, r->inv->path);
	for (size_t i = 0; i < r->now->members.n; i++)
		if (r->now->members.v[i].control_plane && !run_node(r, r->now->members.v[i].name))
			PROBLEM(&r->all, "etcd-move-unlisted-node",
				"the control-plane node %s is not in %s\nadd it there",
				r->now->members.v[i].name, r->inv->path);
}

static bool has_guests(const struct node *n)
{
	auto_strs struct strs guests = STRS_INIT;

	facts_list_own(&n->facts, "replica", &guests);
	return guests.n;
}

/* The machines get only what kubeadm-config has. With a lower quota, etcd would refuse writes. */
static void check_edits(const struct node *n)
{
	const struct strs *own = &n->plane.pods[PLANE_ETCD].options;

	for (size_t i = 0; i < own->n; i++) {
		auto_free char *name = MUST(strndup(own->v[i], strcspn(own->v[i], "=")));

		if (!plane_is_kubeadms(PLANE_ETCD, own->v[i]) &&
		    !kubeadm_sets_etcd(n->run->now->documents, name, strchr(own->v[i], '=') + 1) &&
		    !plane_matches(own->v[i], "@(data-dir|initial-cluster-state)=*"))
			PROBLEM(n, "etcd-move-loses-option",
				"the machines would lack etcd's option --%s, which is from a "
				"patch "
				"or an edit\n"
				"add it to etcd.local.extraArgs in the kubeadm file, and roll that "
				"out "
				"without the lines under 'etcd' first",
				name);
	}
}

/* kubeadm would bring an option of the API server back. */
static void check_options(struct run *r)
{
	auto_strs struct strs options = STRS_INIT;

	kubeadm_list_options(r->now->documents, &options);
	for (size_t i = 0; i < options.n; i++)
		if (plane_matches(options.v[i], "kube-apiserver --etcd-@(servers*|*file)=*"))
			PROBLEM(&r->all, "etcd-move-server-option",
				"the cluster has its own way to etcd: %s\n"
				"remove that option from the kubeadm file, and roll that out first",
				options.v[i]);
	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++)
		check_edits(n);
}

static void check_begin(struct run *r, const struct cluster_etcd *e)
{
	const struct etcd_member *stranger = cluster_unknown_member(r, e);

	check_options(r);
	if (run_any(r, has_guests))
		PROBLEM(&r->all, "etcd-move-of-hosts",
			"the cluster hosts others, which needs stacked etcd\n"
			"remove the lines under 'etcd' from %s",
			r->inv->path);
	if (!facts_pki(&r->now->seed->facts, "etcd/ca.key"))
		PROBLEM(r->now->seed, "etcd-move-needs-key",
			"lacks the key of etcd's CA, with which the machines sign\n"
			"copy etcd/ca.key into %s on the control-plane nodes",
			run_plane(r)->pki_dir);
	if (stranger || e->running < e->voting)
		PROBLEM(&r->all, "etcd-move-unhealthy",
			"etcd has a member that %s\ncheck 'hactl status'",
			stranger ? "is not in hactl.yaml" : "does not answer");
}

static bool will_restart(const struct node *n)
{
	return is_server(n) && n->plane.has_etcd_machines == n->run->inv->stacks_etcd;
}

static int look(struct node *all, struct err *err)
{
	struct run *r = all->run;
	auto_cluster_etcd struct cluster_etcd e = {};

	problem_forget(r);
	check_present(r);
	if (problem_stop(r, err) < 0 || cluster_read_documents(r, err) < 0 ||
	    live_etcd(r, &e, err) < 0)
		return -1;
	if (!run_plane(r)->moves_etcd)
		check_begin(r, &e);
	if (problem_stop(r, err) < 0)
		return -1;
	if (r->inv->ncontrol_plane == 1 && will_restart(r->nodes) && !r->opt.allows_outage)
		return round_can_spare(r->nodes, err);
	return run_plane(r)->moves_etcd ? 0 : cluster_wait_healthy(r, nullptr, err);
}

static int check(struct run *r, struct err *err)
{
	static const struct step step = { .name = "etcd-move-check",
					  .doing = "checking that etcd can move",
					  .check = look };

	return run_step(&r->all, &step, err);
}

static int save_snapshot(struct node *all, struct err *err)
{
	struct node *n = snapshot_choose(all->run, err);

	return n ? snapshot_save(n, nullptr, "move", err) : -1;
}

STEP(take_snapshot, .name = "snapshot", .doing = "saving a snapshot of etcd",
     .action = "save a snapshot of etcd", .apply = save_snapshot);

/* ---- both ways ---- */

static int restart_servers(struct run *r, struct err *err)
{
	const struct round round = {
		.work = r->inv->stacks_etcd ? members_use_own : members_use_proxy,
		.proves = &(struct proof_change){},
		.pods = STEPS_PODS_WARN,
		.repairs = true,
	};

	return round_resume(r, true, err) < 0 ? -1 : round_each(r, &round, err);
}

static int end(struct run *r, struct err *err)
{
	return run_each(r, is_server, 1, members_end_move, err) < 0 ? -1 : node_facts_all(r, err);
}

/* Returns a member that no node or machine of the run has, or NULL. One that is down comes first,
 * because the quorum can spare it. */
static const struct etcd_member *find_stranger(const struct run *r, const struct cluster_etcd *e,
					       bool only_learners)
{
	const struct etcd_member *found = nullptr;

	for (const struct etcd_member *m = e->members.v; m < e->members.v + e->members.n; m++)
		if (!cluster_has_node(r, e, m) && (m->learner || !only_learners) &&
		    (!found || !m->runs))
			found = m;
	return found;
}

static int check_strangers(struct node *all, struct err *err)
{
	auto_cluster_etcd struct cluster_etcd e = {};

	if (live_etcd(all->run, &e, err) < 0)
		return -1;
	const struct etcd_member *m = find_stranger(all->run, &e, *(bool *)all->ctx);

	return run_done_if(!m, "etcd has a member at %s", m ? m->peer_url : "");
}

static int try_removal(struct node *all, struct err *err)
{
	struct run *r = all->run;
	auto_cluster_etcd struct cluster_etcd e = {};

	if (cluster_ask_etcd(r, &e, err) < 0)
		return -1;
	const struct etcd_member *m = find_stranger(r, &e, *(bool *)all->ctx),
				 *own = cluster_etcd_member(&e, r->now->seed);

	if (!m)
		return 0;
	if (!m->learner && ha_can_remove_member(e.voting, e.running, m->runs, err) < 0)
		return -1;
	if (m->id == e.leader && own ? cluster_take_leadership(r->now->seed, m, own->id, err) :
				       cluster_remove_member(r, m, err))
		return -1;
	return err_set(err, ERR_UNHEALTHY, "etcd still lists a member at %s", m->peer_url);
}

static int remove_strangers(struct node *all, struct err *err)
{
	struct clock_poll poll = run_poll(all->run, SETTLE_MS, 500);

	return RUN_RETRY(all->run, &poll, try_removal(all, err), err);
}

static const struct step drop = { .name = "etcd-leave",
				  .doing = "removing the members of unlisted machines",
				  .action = "remove the members of unlisted machines",
				  .done = "removed the members of unlisted machines",
				  .check = check_strangers,
				  .apply = remove_strangers };

/* etcd accepts one learner, and the user may have given up on its machine. */
static int drop_learners(struct run *r, struct err *err)
{
	return run_step_with(&r->all, &drop, &(bool){ true }, err);
}

/* ---- to the machines ---- */

static int begin(struct run *r, struct err *err)
{
	if (!run_plane(r)->moves_etcd && take_snapshot(&r->all, err) < 0)
		return -1;
	return run_each(r, is_server, 0, members_mark_move, err) < 0 ? -1 : node_facts_all(r, err);
}

static int look_machine(struct node *n, struct err *err)
{
	if (live_works(n, LIVE_MEMBER, err) > 0)
		return 0;
	return err_wrap(err, "etcd moves only while all of its machines work");
}

STEP(check_machine, .name = "etcd-healthy", .doing = "checking its etcd member",
     .check = look_machine, .live = true);

static int check_machines(struct run *r, struct err *err)
{
	auto_cluster_etcd struct cluster_etcd e = {};

	if (live_etcd(r, &e, err) < 0)
		return -1;
	const struct etcd_member *m = find_stranger(r, &e, false);

	if (m && !m->learner)
		return err_set(
			err, ERR_CONFIG,
			"etcd has a member at %s; list its machine in %s again and, if it is "
			"gone, run 'hactl remove --dead'",
			m->peer_url, r->inv->path);
	return run_each_machine(r, members_has_pod, 1, check_machine, err);
}

static int leave(struct node *n, struct err *err)
{
	return round_yield_etcd(n, err) < 0 || member_leave(n, err) < 0 ? -1 :
									  members_end_own(n, err);
}

static bool has_stopped_member(const struct node *n)
{
	return cluster_has_member(n) && live_is_down(n, LIVE_MEMBER);
}

static int leave_all(struct run *r, struct err *err)
{
	if (run_each(r, has_stopped_member, 1, leave, err) < 0)
		return -1;
	return run_each(r, is_server, 1, leave, err);
}

/* ---- back ---- */

static int rejoin(struct run *r, struct err *err)
{
	return run_each(r, is_server, 1, members_join, err);
}

static int drop_machines(struct run *r, struct err *err)
{
	if (run_step_with(&r->all, &drop, &(bool){ false }, err) < 0)
		return -1;
	run_warn(&r->all, "the former etcd machines keep etcd's data and the key of its CA; run "
			  "'kubeadm reset' on each, unless etcd will move there");
	return 0;
}

static bool is_stranded(const struct node *n)
{
	return cluster_has_member(n) && n->plane.has_etcd_machines;
}

/* Without a machine that answers, no API server that uses them works. */
int settings_revive_move(struct run *r, struct err *err)
{
	auto_cluster_etcd struct cluster_etcd e = {};
	auto_err struct err unknown = ERR_INIT;

	if (!r->inv->stacks_etcd || !run_any(r, is_stranded) || live_etcd(r, &e, &unknown) < 0 ||
	    !e.leader)
		return 0;
	for (const struct etcd_member *m = e.members.v; m < e.members.v + e.members.n; m++)
		if (m->runs && !cluster_has_node(r, &e, m))
			return 0;
	return run_each(r, is_stranded, 0, members_use_own, err);
}

int settings_move_etcd(struct run *r, struct err *err)
{
	const struct plane *p = run_plane(r);

	if (!p->moves_etcd && (!r->netcd || p->external_etcd))
		return 0;
	run_phase(r, "etcd");
	if (r->netcd)
		return run_list(r,
				LIST(check, begin, drop_learners, members_apply, check_machines,
				     restart_servers, check_machines, leave_all, steps_store_layout,
				     end),
				err);
	if (!r->inv->stacks_etcd || !run_any(r, cluster_has_member))
		return err_set(err, ERR_CONFIG,
			       "etcd is moving to its machines; list them under 'etcd' in %s%s",
			       r->inv->path,
			       run_any(r, cluster_has_member) ?
				       ", or set 'etcd: none' to undo that" :
				       ", because it is too late to undo");
	return run_list(r, LIST(check, drop_learners, rejoin, restart_servers, drop_machines, end),
			err);
}
