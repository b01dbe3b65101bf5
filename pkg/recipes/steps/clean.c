/* Completes what an interrupted run began on a node, or resets the node. */
#include <stdio.h>
#include <string.h>

#include "cluster/live.h"
#include "groups/groups.h"
#include "members/members.h"
#include "preflight/preflight.h"
#include "run/job.h"
#include "steps/kubeadm.h"
#include "steps/network.h"
#include "steps/repair.h"
#include "steps/reset.h"
#include "steps/steps.h"
#include "steps/units.h"
#include "tmpl/tmpl.h"

#define API_PATIENCE_MS 90000 /* after etcd had lost its quorum, the API has hung for over 30 s */
#define CLEAN_MS 60000 /* in addition to kubeadm's own time limit, as one may still be running */

enum remedy { WAIT, RESET, FINISH_INIT, FINISHED };

static const struct {
	const char *how;  /* for templates/steps/kubeadm-clean.sh */
	const char *note; /* follows "an earlier kubeadm join" */
} remedies[] = {
	[WAIT] = { "wait", NULL },
	[RESET] = { "reset", "was interrupted; resetting the node to start over" },
	[FINISH_INIT] = { "finish-init",
			  "was interrupted, but its API server works; repeating the last phases" },
	[FINISHED] = { "finished", "had finished; continuing from there" },
};

static const char *verb_of(const struct node *n)
{
	return n->facts.interrupted == FACTS_INIT  ? "init" :
	       n->facts.interrupted == FACTS_RESET ? "reset" :
						     "join";
}

/* Returns true if the node has joined completely, although the run did not see the end. */
static bool is_whole(const struct node *n, const struct kube_node *k)
{
	const struct facts *f = &n->facts;

	if (!k || !f->has_kubelet_conf || f->interrupted != FACTS_JOIN)
		return false;
	return !n->inv->control_plane ||
	       (k->control_plane && f->has_apiserver_manifest &&
		(f->has_etcd_manifest || run_plane(n->run)->external_etcd));
}

static enum remedy choose(const struct node *n)
{
	const struct kube_node *k = n->run->now->api ? cluster_member(n->run, n->name) : NULL;

	if (n->left_etcd)
		return RESET;
	if (is_whole(n, k))
		return FINISHED;
	return k && n->facts.interrupted == FACTS_INIT ? FINISH_INIT : RESET;
}

bool steps_would_reset(const struct node *n)
{
	return n->facts.interrupted && choose(n) == RESET;
}

/* Returns true if hactl stopped the node when it restored etcd (restored.c). */
static bool left_for_restore(const struct node *n)
{
	return n->facts.interrupted == FACTS_REJOIN || steps_is_restoring(n);
}

/* Returns why the node is in a running cluster, although a mark says that its init or join was
 * interrupted. NULL if it is not. kubeadm labels a control-plane node last, and no node joins
 * before init has finished. */
static const char *membership_evidence(const struct node *n, bool is_down)
{
	const struct run *run = n->run;
	const struct kube_node *k = run->now->api ? cluster_member(run, n->name) : NULL;

	if (left_for_restore(n))
		return NULL;
	if (k && !is_down && k->control_plane && n->inv->control_plane)
		return "the API lists it as a Ready control-plane node";
	if (run->opt.saved_keys && !run->now->api) /* they have survived the control plane */
		return NULL;
	for (size_t i = 0; i < run->n && n->facts.interrupted == FACTS_INIT; i++)
		if (&run->nodes[i] != n && run->nodes[i].facts.has_kubelet_conf &&
		    !run->nodes[i].facts.interrupted)
			return "other nodes have joined its cluster";
	return NULL;
}

/* The caller holds the lock, because nodes run in parallel. */
static int ask_first(struct node *n, bool is_down, struct err *err)
{
	const struct run_options *opt = &n->run->opt;
	bool last_copy = left_for_restore(n) && !n->run->now->api;
	const char *why = last_copy ? "it may have the last copy of its cluster's keys and data" :
				      membership_evidence(n, is_down);

	if (!why || (opt->confirm_reset && opt->confirm_reset(opt->yes_ctx, n->name, why)))
		return 0;
	if (last_copy)
		return err_set(err, ERR_FAILED,
			       "the cluster that 'hactl etcd restore' made without this node "
			       "cannot be found; start its node first, or use --rejoin %s to reset "
			       "this one for a new cluster",
			       n->name);
	return err_set(err, ERR_FAILED,
		       "an earlier kubeadm %s was interrupted, but the node is part of a running "
		       "cluster (%s); to reset it and join it again, use --rejoin %s",
		       verb_of(n), why, n->name);
}

static bool was_begun(const struct node *n)
{
	return n->target && n->remote && n->facts.interrupted;
}

static int check_clean(struct node *n, struct err *err)
{
	if (node_facts(n, err) < 0)
		return -1;
	return run_done_if(!n->facts.interrupted, "/var/lib/hactl marks an interrupted run");
}

/* A node that leaves the cluster also loses hactl's own files and services. */
static void add_script(const struct node *n, struct buf *out)
{
	buf_puts(out, tmpl_text("network-clean.sh"));
	if (!n->leaving) {
		buf_puts(out, tmpl_text("kubeadm-clean.sh"));
		return;
	}
	units_add_removals(out);
	buf_printf(out, "%s%s%s%s%s\nbefore || exit\n(\n%s\n) || exit\nafter\n",
		   tmpl_text("outfit.sh"), tmpl_text("units.sh"), tmpl_text("state.sh"),
		   tmpl_text("earlier-member.sh"), tmpl_text("node-reset.sh"),
		   tmpl_text("kubeadm-clean.sh"));
}

static int run_clean(struct node *n, enum remedy remedy, struct err *err)
{
	auto_buf struct buf script = BUF_INIT;
	char wait[16];
	const struct remote_var vars[] = {
		{ "how", remedies[remedy].how },
		/* after a lost connection, the first reset may still be running */
		{ "wait", remedy == WAIT || n->leaving ? wait : "0" },
		{ "config", STEPS_INIT_CONFIG },
		{ "pki", node_plane(n)->pki_dir },
		{ "etcd_dir", node_plane(n)->etcd_dir },
		{ "join_etcd_dir", run_plane(n->run)->etcd_dir },
		{ "member", n->left_etcd ? "gone" : "" },
		{ "cri_socket", n->facts.cri_socket ? n->facts.cri_socket : "" },
		{ "has_plugin",
		  remedy == RESET && !n->leaving && steps_has_plugin(n->run) ? "yes" : "" },
		{ "leaves", n->leaving ? "yes" : "" },
		{ "keep", n->run->now->api ? "yes" : "" },
		{ "keepalived_conf",
		  n->facts.keepalived_conf_path ? n->facts.keepalived_conf_path : "" },
		{ NULL, NULL },
	};
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;

	add_script(n, &script);
	const struct remote_cmd cmd = {
		.script = buf_str(&script),
		.vars = vars,
		.name = "kubeadm-clean.sh",
		.timeout_ms = steps_kubeadm_ms(n->run) + CLEAN_MS,
		.survives = true,
	};

	snprintf(wait, sizeof(wait), "%d", steps_kubeadm_ms(n->run) / 1000);
	n->stale = true;
	if (remote_run(n->remote, &cmd, &res, err) < 0)
		return -1;
	if (res.status == NODE_LOCKED)
		return node_is_busy(err);
	if (res.status)
		return err_set(err, ERR_REMOTE, "cannot clean up after the interrupted run: %s",
			       buf_str(&res.err));
	return node_facts(n, err);
}

/* Deletes the Node object, because kubeadm does not join a node that the API lists as Ready. */
static int forget_node(struct node *n, struct err *err)
{
	struct clock_poll poll = run_poll(n->run, API_PATIENCE_MS, 500);
	struct err why = ERR_INIT;
	int rc;

	do {
		err_clear(&why);
		rc = n->run->now->api && cluster_lists(n) ?
			     kube_delete_node(n->run->now->api, n->name, &why) :
			     0;
		cluster_forget_members(n->run);
		if (rc == 0)
			return 0;
	} while (run_pause(n->run, &poll));
	*err = why;
	return -1;
}

/* Lists the nodes again first: kubeadm may have finished its last step since. */
static bool would_lose_server(const struct node *n)
{
	const struct kube_node *k;
	bool is_server;

	pthread_mutex_lock(&n->run->lock);
	k = n->run->now->api ? cluster_member(n->run, n->name) : NULL;
	is_server = k && k->control_plane && !left_for_restore(n) && steps_would_reset(n);
	pthread_mutex_unlock(&n->run->lock);
	return is_server;
}

static int see_what_it_costs(struct node *n, struct err *err)
{
	struct run *run = n->run;
	int rc = 0;

	if (run->now->api && cluster_read_members_again(run, err) < 0)
		return -1;
	bool is_down = would_lose_server(n) && live_is_down(n, LIVE_READY);

	pthread_mutex_lock(&run->lock);
	n->spared = !steps_would_reset(n);
	if (!n->spared)
		rc = ask_first(n, is_down, err);
	pthread_mutex_unlock(&run->lock);
	return rc;
}

/* kubeadm survives the connection of the run that started it, and may still succeed. */
static int look_wait(struct node *n, struct err *err)
{
	if (run_clean(n, WAIT, err) < 0 ||
	    (n == n->run->now->seed && cluster_adopt(n->run, err) < 0))
		return -1;
	if (!n->facts.interrupted)
		run_note(n, "kubeadm of an earlier run has finished");
	return 0;
}

/* Deletes the Node object before the mark, so that an interruption in between leaves no node that
 * seems Ready. Not if kubeadm must remove the etcd member, because it reads the Node object for
 * that. Deletes it again at the end, in case the kubelet has just registered. */
static int reset(struct node *n, struct err *err)
{
	bool early = n->left_etcd || !n->facts.has_etcd_manifest;

	if (!n->leaving && n->run->now->api && groups_keep_labels(n, err) < 0)
		return -1;
	if ((early && forget_node(n, err) < 0) || run_clean(n, RESET, err) < 0)
		return -1;
	return forget_node(n, err);
}

static int apply_clean(struct node *n, struct err *err)
{
	enum remedy remedy = choose(n);

	if (left_for_restore(n))
		run_note(n, "the cluster has left this node behind; resetting it to join again");
	else
		run_note(n, "an earlier kubeadm %s %s", verb_of(n), remedies[remedy].note);
	return remedy == RESET ? reset(n, err) : run_clean(n, remedy, err);
}

int steps_wait_for_kubeadm(struct node *n, struct err *err)
{
	static const struct step step = {
		.name = "wait",
		.doing = "waiting for kubeadm of an earlier run",
		.check = look_wait,
		.live = true,
	};

	return run_step(n, &step, err);
}

STEP(ask, .name = "ask", .doing = "checking an interrupted run", .check = see_what_it_costs,
     .live = true);

STEP(clean, .name = "clean", .doing = "cleaning up after an interrupted run",
     .action = "clean up after an interrupted run", .done = "cleaned up after an interrupted run",
     .check = check_clean, .apply = apply_clean);

/* Asks only when all nodes have waited, because the answer depends on the others. */
int steps_settle(struct run *r, struct err *err)
{
	run_phase(r, "clean");
	if (run_each(r, was_begun, 0, steps_wait_for_kubeadm, err) < 0 ||
	    run_each(r, was_begun, 0, ask, err) < 0 || steps_leave_etcd(r, err) < 0)
		return -1;
	return run_each(r, was_begun, 0, clean, err);
}

/* ---- nodes that leave ---- */

static int check_bare(struct node *n, struct err *err)
{
	const struct facts *f = &n->facts;
	/* otherwise the data is not the cluster's */
	bool has_member = run_holds_member(n);

	if (node_facts(n, err) < 0)
		return -1;
	return run_done_if(!f->has_kubelet_conf && !f->interrupted &&
				   !(has_member && f->has_etcd_data) && !*f->manifests &&
				   !f->proxy.conf.len && !members_is_ours(n) &&
				   !unit_is_on(n, &members_proxy_unit),
			   "the node has %s",
			   f->has_kubelet_conf ? "kubelet.conf" :
			   *f->manifests       ? f->manifests :
			   f->proxy.conf.len   ? "its proxy" :
						 "etcd's data, or the mark of an interrupted run");
}

static int reset_machine(struct node *n, struct err *err)
{
	n->leaving = n->left_etcd = true;
	return run_clean(n, RESET, err);
}

int steps_reset(struct node *n, struct err *err)
{
	static const struct step step = {
		.name = "reset",
		.doing = "resetting the machine",
		.action = "reset the machine",
		.done = "reset the machine",
		.check = check_bare,
		.apply = reset_machine,
	};

	return run_step(n, &step, err) < 0 ? -1 : steps_delete_secrets(n, err);
}

/* ---- all machines ---- */

static bool is_worker(const struct node *n)
{
	return !n->inv->control_plane;
}

static bool is_control_plane(const struct node *n)
{
	return n->inv->control_plane;
}

static bool is_etcd(const struct node *n)
{
	return n->inv->is_etcd;
}

int steps_reset_workers(struct run *r, struct err *err)
{
	if (cluster_check_same(r, err) < 0 || members_check_same(r, err) < 0)
		return -1;
	run_phase(r, "reset");
	return run_each(r, is_worker, 0, steps_reset, err);
}

int steps_reset_control_plane(struct run *r, struct err *err)
{
	if (run_each(r, is_control_plane, 0, steps_reset, err) < 0)
		return -1;
	return run_each_machine(r, is_etcd, 0, steps_reset, err);
}

int steps_reset_all(struct run *r, struct err *err)
{
	return run_list(r, r->now->ops->reset, err);
}
