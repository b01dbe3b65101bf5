/* The second half of a restore: from one control-plane node to a cluster whose pods work. */
#include <string.h>

#include "apply/apply.h"
#include "base/pattern.h"
#include "cluster/begun.h"
#include "run/connect.h"
#include "snapshot/restore.h"
#include "steps/repair.h"

#define RECONFIGURE "apply --reconfigure"

void snapshot_expect_joins(struct run *r)
{
	r->opt.file_is_optional = false;
	for (struct node *n = r->nodes; n < run_end(r); n++)
		n->dead = !n->remote; /* one that comes up now may have the earlier data */
}

/* ---- the nodes that stay ---- */

static bool stays(const struct node *n)
{
	return node_is_seen(n) && n->facts.has_kubelet_conf && !n->facts.interrupted &&
	       !n->facts.missed_rotation;
}

static int check_mark(struct node *n, struct err *)
{
	return run_done_if(!strcmp(n->facts.untested, STEPS_RESTORED), "the node lacks the mark");
}

static int set_mark(struct node *n, struct err *err)
{
	return begun_set_untested(n, STEPS_RESTORED, err);
}

STEP(mark, .name = "verify-mark", .doing = "preparing the test with pods",
     .action = "prepare the test with pods", .check = check_mark, .apply = set_mark);

/* A kube-proxy would keep the rules from before the restore for up to two minutes. A pod of CoreDNS
 * on a lost node would have no successor for five. */
static bool is_outdated(const struct node *n, const struct kube_pod *p)
{
	if (!n->remote)
		return p->is_dns && !p->of_daemon_set;
	return p->of_daemon_set && !strcmp(p->space, "kube-system") &&
	       pattern_matches("kube-proxy-?????", p->name, 0);
}

static int replace_pods(struct node *n, struct err *err)
{
	auto_kube_pods struct kube_pods pods = {};
	struct kube *api = n->run->now->api;

	if (kube_list_pods(api, n->name, &pods, err) < 0)
		return -1;
	for (const struct kube_pod *p = pods.v; p < pods.v + pods.n; p++)
		if (!p->ends && is_outdated(n, p) && kube_replace_pod(api, p, err) < 0)
			return -1;
	return 0;
}

static int replace_all_pods(struct node *all, struct err *err)
{
	struct run *r = all->run;

	for (struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if ((!n->remote || (stays(n) && !n->is_new)) && replace_pods(n, err) < 0)
			return -1;
	return 0;
}

STEP(refresh, .name = "restart-proxies", .doing = "restarting kube-proxy",
     .action = "restart kube-proxy", .apply = replace_all_pods);

/* ---- the others ---- */

static bool lacks_programs(const struct node *n)
{
	return !n->run->opt.install && !n->facts.has_kubelet_conf && !*n->facts.kubeadm_text;
}

/* Returns why no node can join now, or NULL. The caller frees it. */
static char *find_obstacle(const struct run *r)
{
	auto_err struct err why = ERR_INIT;

	if (r->file_ignored)
		return strs_copy("correct the kubeadm file, and run 'hactl apply'");
	if (r->now->as_written)
		return strs_copy("run 'hactl " RECONFIGURE "'");
	return begun_admit(r, WORK_JOIN, &why) < 0 ? TAKE(why.msg) : nullptr;
}

static void name_others(struct run *r)
{
	for (struct node *n = r->nodes; n < run_end(r); n++)
		if (n->skipped)
			run_warn(n, "was left out; fix its problem, and run 'hactl apply'");
		else if (!n->remote)
			run_warn(n, "does not answer; to join a new machine in its place, run "
				    "'hactl apply --install'");
		else if (lacks_programs(n))
			run_warn(n, "cannot join without Kubernetes' packages; run 'hactl apply "
				    "--install'");
}

static bool would_join(const struct node *n)
{
	return n->remote && !lacks_programs(n) && n != n->run->now->seed &&
	       (run_holds_member(n) || !n->facts.has_kubelet_conf);
}

static int predict(struct run *r)
{
	for (struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (would_join(n))
			run_would(n, n->inv->control_plane ? "join the control plane" :
							     "join the cluster");
	name_others(r);
	return 0;
}

/* The snapshot may be older than settings that nodes need. Rolling them out is the user's choice.
 */
static bool lacks_settings(const struct run *r)
{
	for (const struct problem *p = r->now->problems; p < r->now->problems + r->now->nproblems;
	     p++)
		if (!p->risk && !strstr(p->fix ?: "", "'hactl " RECONFIGURE "'"))
			return false;
	return problem_count(r);
}

/* Returns true if only other nodes than the seed have problems. The run continues without them. */
static bool drop_unfit(struct run *r)
{
	const struct problem *end = r->now->problems + r->now->nproblems;

	for (const struct problem *p = r->now->problems; p < end; p++)
		if (!p->node->name || p->node->run != r || p->node == r->now->seed ||
		    !p->node->target)
			return false;
	for (const struct problem *p = r->now->problems; p < end; p++) {
		struct node *n = &r->nodes[p->node - r->nodes];

		n->target = false;
		n->skipped = true;
	}
	return problem_count(r);
}

static int postpone(struct run *r, const char *advice)
{
	run_warn(&r->all, "the data is restored, but no node has joined or was tested: %s", advice);
	return 0;
}

static bool is_new(const struct node *n)
{
	return n->is_new || (node_is_seen(n) && !n->facts.has_kubelet_conf);
}

static int prepare(struct run *r, struct err *err)
{
	if (r->kit && !r->netcd && !run_any(r, is_new)) { /* it was only for etcdutl, and may be of
							   * any release
							   */
		r->kit = nullptr;
		r->opt.install = false;
	}
	snapshot_expect_joins(r);
	for (struct node *n = r->nodes; n < run_end(r); n++)
		n->target = n->remote && !lacks_programs(n);
	if (run_each(r, stays, 0, mark, err) < 0)
		return -1;
	while (apply_prepare(r, err) < 0) {
		if (run_stopped(r) || lacks_settings(r) || !drop_unfit(r))
			return -1;
		err_clear(err);
		problem_forget(r);
	}
	return 0;
}

static int join(struct run *r, struct err *err)
{
	auto_free char *obstacle = find_obstacle(r);

	if (obstacle)
		return postpone(r, obstacle);
	if (prepare(r, err) < 0) {
		if (run_stopped(r) || !lacks_settings(r))
			return -1;
		err_clear(err);
		problem_forget(r);
		return postpone(r, "run 'hactl " RECONFIGURE "'");
	}
	if (apply_prepared(r, err) < 0)
		return -1;
	r->unapplied = 0; /* the cluster is meant to have the snapshot's settings */
	name_others(r);
	return 0;
}

int snapshot_complete(struct run *r, struct err *err)
{
	if (r->would_change)
		return predict(r);
	r->continues_with = "apply";
	if (node_facts_all(r, err) < 0 || (r->now->api && refresh(&r->all, err) < 0))
		return -1;
	return join(r, err);
}
