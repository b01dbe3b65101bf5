/* Waits until the nodes are Ready through the VIP, and sets labels and taints from hactl.yaml. */
#include <string.h>

#include "cluster/crash.h"
#include "cluster/live.h"
#include "kubeadm/releases.h"
#include "proxy/proxy.h"
#include "steps/network.h"
#include "steps/repair.h"
#include "groups/groups.h"
#include "defaults/defaults.h"
#include "steps/security.h"
#include "steps/steps.h"
#include "yaml/json.h"

#define MASTER "node-role.kubernetes.io/master"
#define CONTROL_PLANE "node-role.kubernetes.io/control-plane"
#define NO_NETWORK "NetworkReady=false"

static bool is_member_target(const struct node *n)
{
	return n->target && n->remote && n->run->now->api &&
	       (!n->run->would_change || cluster_lists(n));
}

/* Checks once. *why is the reason if the node is not Ready. The caller frees it. */
static int is_ready(struct node *n, bool *ready, char **why, struct err *err)
{
	auto_json json_t *unready = live_list_unready(n->run, err);
	const char *reason = unready ? kube_why_unready(unready, n->name) : "";
	const struct kube_node *k;

	pthread_mutex_lock(&n->run->lock);
	k = cluster_member(n->run, n->name);
	if (unready && !k)
		reason = "the node is not in the cluster";
	else if (unready && strcmp(k->heartbeat, n->started) < 0)
		reason = "its kubelet has not reported since it started";
	pthread_mutex_unlock(&n->run->lock);
	*ready = !reason;
	free(*why);
	*why = strs_copy(reason ?: "");
	return unready ? 0 : -1;
}

/* Returns 0 if the API does not answer. */
static int count_ready(struct run *r, bool only_schedulable)
{
	auto_err struct err ignored = ERR_INIT;
	auto_json json_t *unready = live_list_unready(r, &ignored);
	int count = 0;

	pthread_mutex_lock(&r->lock);
	for (size_t i = 0; unready && i < r->now->members.n; i++)
		count += !kube_why_unready(unready, r->now->members.v[i].name) &&
			 !(only_schedulable && r->now->members.v[i].cordoned);
	pthread_mutex_unlock(&r->lock);
	return count;
}

static bool was_restored(const struct node *n)
{
	return node_is_seen(n) && !strcmp(n->facts.untested, STEPS_RESTORED);
}

/* Returns whether a network plugin is in the cluster, and so will reach the node. */
static bool awaits_plugin(struct run *r)
{
	if (run_any(r, was_restored) && steps_has_plugin(r))
		return true;
	if (inventory_has_plugin(r->inv))
		return r->addons || count_ready(r, false);
	return count_ready(r, false) && steps_has_plugin(r);
}

static int explain_unready(struct node *n, const char *why, const struct cluster_crash *crash,
			   struct err *err)
{
	auto_free char *state = buf_text("not Ready after %d s (timeouts.ready): %s",
					 n->run->inv->timeouts.ready_ms / 1000, why);

	if (!strstr(why, NO_NETWORK)) {
		err_set(err, ERR_UNHEALTHY, "%s; check 'journalctl -u kubelet' on the node", state);
		return node_explain(n, err);
	}
	err_set(err, ERR_UNHEALTHY, "%s; %s%s%s", state,
		crash->text ? crash->text :
			      "check the network plugin's pod with 'kubectl get pods -A -o wide'",
		crash->lacks_proxy ? "; the node has no kube-proxy, which most plugins need: check "
				     "skipPhases and proxy.disabled in the kubeadm file" :
				     "",
		n->run->inv->naddons && !crash->text ?
			"; addons wait for Ready nodes, so put what the plugin needs into "
			"networkPlugin.manifests" :
			"");
	return inventory_has_plugin(n->run->inv) ? -1 : node_explain(n, err);
}

static int look_ready(struct node *n, struct err *err)
{
	struct clock_poll poll = clock_poll_start(n->run->inv->timeouts.ready_ms, 500);
	auto_free char *why = NULL;
	struct err last = ERR_INIT;
	auto_cluster_crash struct cluster_crash crash = { .text = NULL };
	bool ready = false;

	do {
		err_clear(&last);
		if (is_ready(n, &ready, &why, &last) == 0 && ready)
			return 0;
		if (!last.msg && !*n->facts.cni && !awaits_plugin(n->run)) {
			run_warn(n, "no network plugin installed (/etc/cni/net.d is empty); the "
				    "node becomes Ready once you install one");
			n->run->without_network++;
			return 0;
		}
		run_saw("%s", last.msg ? last.msg : why);
		if (strstr(why, NO_NETWORK))
			cluster_watch_pods(n, &crash);
	} while (run_pause(n->run, &poll));
	if (run_stopped(n->run)) {
		err_clear(&last);
		return err_set(err, ERR_INTERRUPTED,
			       "interrupted while waiting for the node to become Ready");
	}
	if (last.msg) {
		*err = last;
		return -1;
	}
	return explain_unready(n, why, &crash, err);
}

static bool has_taint(const struct kube_node *k, const char *key)
{
	for (size_t i = 0; k && i < k->ntaints; i++)
		if (!strcmp(k->taints[i].key, key) && !strcmp(k->taints[i].effect, "NoSchedule"))
			return true;
	return false;
}

static bool has_control_plane_taint(const struct kube_node *k)
{
	return has_taint(k, MASTER) || has_taint(k, CONTROL_PLANE);
}

static const struct release *release_of(struct run *run, const char *node)
{
	pthread_mutex_lock(&run->lock);
	const struct kube_node *k = cluster_member(run, node);
	const struct release *release = releases_get(k ? k->version : NULL);

	pthread_mutex_unlock(&run->lock);
	return release;
}

void steps_plan_taints(struct run *run, const char *node, bool present, struct strs *set,
		       struct strs *removed)
{
	const struct release *release = release_of(run, node);

	strs_add(present && release->control_plane_taint ? set : removed, CONTROL_PLANE);
	strs_add(present && release->master_taint ? set : removed, MASTER);
}

int steps_set_taints(struct run *run, const char *node, bool present, bool *changed,
		     struct err *err)
{
	auto_strs struct strs set = STRS_INIT, removed = STRS_INIT;

	steps_plan_taints(run, node, present, &set, &removed);
	*changed = false;
	for (size_t i = 0; i < set.n + removed.n; i++) {
		const char *key = i < set.n ? set.v[i] : removed.v[i - set.n];
		bool did = false;

		if (kube_set_taint(run->now->api, node, key, "NoSchedule", i < set.n, &did, err) <
		    0)
			return -1;
		*changed |= did;
	}
	cluster_forget_members(run);
	return 0;
}

static const char *label_of(const struct kube_node *k, const char *key, size_t len)
{
	for (size_t i = 0; i < k->labels.n; i++)
		if (!strncmp(k->labels.v[i], key, len) && k->labels.v[i][len] == '=')
			return k->labels.v[i] + len + 1;
	return NULL;
}

static bool has_own_taint(const struct kube_node *k, const struct inv_taint *t)
{
	for (size_t i = 0; i < k->ntaints; i++)
		if (!strcmp(k->taints[i].key, t->key) && !strcmp(k->taints[i].effect, t->effect) &&
		    !strcmp(k->taints[i].value ? k->taints[i].value : "", t->value ? t->value : ""))
			return true;
	return false;
}

/* kubeadm gives nodes their role as a label when they join. It is gone if the Node was deleted. */
static bool lacks_role(const struct node *n, const struct kube_node *k)
{
	return n->inv->control_plane && n->facts.has_apiserver_manifest && !k->control_plane;
}

/* With schedulable: false, one of the two names of kubeadm's taint is enough. */
void steps_list_lacks(const struct node *n, const struct kube_node *k, struct strs *lacks)
{
	const struct inv_node *inv = n->inv;
	bool schedulable = n->run->inv->schedulable;

	for (size_t i = 0; i < inv->labels.n; i++) {
		const char *eq = strchr(inv->labels.v[i], '=');
		const char *has = eq ? label_of(k, inv->labels.v[i],
						(size_t)(eq - inv->labels.v[i])) :
				       NULL;

		if (!has || strcmp(has, eq + 1))
			strs_printf(lacks, "label %s", inv->labels.v[i]);
	}
	for (size_t i = 0; i < inv->ntaints; i++)
		if (!has_own_taint(k, &inv->taints[i]))
			strs_printf(lacks, "taint %s:%s", inv->taints[i].key,
				    inv->taints[i].effect);
	if (lacks_role(n, k))
		strs_add(lacks, "the control-plane role");
	if (inv->control_plane && has_control_plane_taint(k) == schedulable)
		strs_add(lacks, schedulable ? "no control-plane taint (schedulable: true)" :
					      "the control-plane taint (schedulable: false)");
}

static int check_marks(struct node *n, struct err *err)
{
	auto_strs struct strs lacks = STRS_INIT;
	const struct kube_node *k;
	int rc = 0;

	if (cluster_read_members_patiently(n->run, err) < 0)
		return -1;
	pthread_mutex_lock(&n->run->lock);
	k = cluster_member(n->run, n->name);
	if (k)
		steps_list_lacks(n, k, &lacks);
	else
		rc = err_set(err, ERR_UNHEALTHY, "the node is not in the cluster");
	pthread_mutex_unlock(&n->run->lock);
	for (size_t i = 0; i < lacks.n; i++)
		run_todo(n, "would set %s", lacks.v[i]);
	return rc < 0 ? -1 : !lacks.n;
}

static void add_role(const struct kube_node *k, struct strs *pairs)
{
	strs_add(pairs, CONTROL_PLANE);
	strs_add(pairs, "");
	if (!releases_get(k->version)->master_taint)
		return;
	strs_add(pairs, MASTER);
	strs_add(pairs, "");
}

static int set_labels(const struct node *n, struct err *err)
{
	const struct kube_node *k;
	auto_strs struct strs pairs = STRS_INIT;
	bool changed;

	pthread_mutex_lock(&n->run->lock);
	k = cluster_member(n->run, n->name);
	if (k && lacks_role(n, k))
		add_role(k, &pairs);
	pthread_mutex_unlock(&n->run->lock);
	for (size_t i = 0; i < n->inv->labels.n; i++) {
		const char *eq = strchr(n->inv->labels.v[i], '=');

		strs_printf(&pairs, "%.*s", (int)(eq - n->inv->labels.v[i]), n->inv->labels.v[i]);
		strs_add(&pairs, eq + 1);
	}
	if (pairs.n)
		return kube_set_labels(n->run->now->api, n->name, (const char *const *)pairs.v,
				       &changed, err);
	return 0;
}

static int set_marks(struct node *n, struct err *err)
{
	bool changed;

	if (set_labels(n, err) < 0)
		return -1;
	if (n->inv->control_plane &&
	    steps_set_taints(n->run, n->name, !n->run->inv->schedulable, &changed, err) < 0)
		return -1;
	for (size_t i = 0; i < n->inv->ntaints; i++) {
		const struct inv_taint *t = &n->inv->taints[i];

		if (kube_set_taint_value(n->run->now->api, n->name, t->key, t->value, t->effect,
					 true, &changed, err) < 0)
			return -1;
	}
	return 0;
}

static int apply_marks(struct node *n, struct err *err)
{
	int rc = set_marks(n, err);

	cluster_forget_members(n->run);
	return rc;
}

int steps_wait_ready(struct node *n, struct err *err)
{
	static const struct step step = {
		.name = "ready",
		.doing = "waiting for the node to become Ready",
		.check = look_ready,
		.live = true,
	};

	return run_step(n, &step, err);
}

static int mark(struct node *n, struct err *err)
{
	static const struct step marks = {
		.name = "labels-taints",
		.doing = "setting labels and taints",
		.action = "set labels and taints",
		.done = "set labels and taints",
		.check = check_marks,
		.apply = apply_marks,
	};

	return run_step(n, &marks, err) < 0 ? -1 : groups_settle_labels(n, err);
}

static bool has_group_marks(const struct node *n)
{
	return n->target && n->listed && (n->inv->managed.n || facts_own(&n->facts, "mark", NULL));
}

int steps_mark_groups(struct run *r, struct err *err)
{
	return run_each(r, has_group_marks, 0, mark, err);
}

static int finish(struct node *n, struct err *err)
{
	if (mark(n, err) < 0 || steps_close_files(n, err) < 0)
		return -1;
	return n->is_excused ? 0 : steps_wait_ready(n, err);
}

bool steps_spread_dns(struct run *r)
{
	auto_err struct err why = ERR_INIT;
	int rc = count_ready(r, true) > 1 ? kube_spread_dns(r->now->api, &why) : 0;

	if (rc > 0)
		run_note(&r->all, "all pods of CoreDNS were on one node; one of them starts again");
	if (rc < 0)
		run_warn(&r->all, "cannot spread the pods of CoreDNS: %s", why.msg);
	return rc > 0;
}

/* Its pods start when the first node is Ready, and would all fail with that node. */
static int look_dns(struct node *all, struct err *)
{
	steps_spread_dns(all->run);
	return 0;
}

STEP(spread_dns, .name = "dns", .doing = "spreading the pods of CoreDNS", .check = look_dns,
     .live = true);

int steps_ready(struct run *r, struct err *err)
{
	run_phase(r, "ready");
	if (defaults_record(r, err) < 0 || steps_sign_kubelets(r, err) < 0 ||
	    proxy_record(r, err) < 0 || run_each(r, is_member_target, 0, finish, err) < 0 ||
	    steps_renew_subnets(r, run_target, err) < 0)
		return -1;
	return r->changed && inventory_has_plugin(r->inv) ? spread_dns(&r->all, err) : 0;
}
