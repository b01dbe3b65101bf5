/* What would make an upgrade fail, found before anything changes. */
#include <stdio.h>
#include <string.h>

#include "cluster/clock.h"
#include "cluster/live.h"
#include "cluster/serve.h"
#include "kubeadm/releases.h"
#include "preflight/etcd.h"
#include "preflight/preflight.h"
#include "round/round.h"
#include "steps/kubeadm.h"
#include "upgrade/upgrade.h"
#include "yaml/json.h"

#define HEALTHY_MS 30000
#define GLANCE_MS 500
#define START_MS (4 * 60 * 1000) /* for a node whose upgrade was interrupted */

bool upgrade_concerns(const struct node *n)
{
	const struct kube_node *k = cluster_member(n->run, n->name);

	return n->target || (n->remote && k && strcmp(k->version, n->run->opt.upgrade.last) != 0);
}

static const char *target_of(const struct run *r)
{
	return r->opt.upgrade.version;
}

bool upgrade_is_at(const char *version, const struct run *r)
{
	auto_err struct err ignored = ERR_INIT;
	char next[32];

	return version && releases_next(version, target_of(r), next, &ignored) == 0;
}

bool upgrade_has_control_plane(const struct node *n)
{
	return n->inv->control_plane && !*n->facts.upgrading &&
	       upgrade_is_at(n->facts.control_plane, n->run);
}

/* from: a version, or several with spaces between them, or "none". */
static int check_control_plane(struct node *n, const char *from, struct err *err)
{
	char next[32], one[48];

	for (int len; *from; from += len + (from[len] == ' ')) {
		len = (int)strcspn(from, " ");
		snprintf(one, sizeof(one), "%.*s", len, from);
		if (!strcmp(one, "none"))
			continue;
		if (releases_next(one, target_of(n->run), next, err) < 0)
			return err_wrap(err, "%s: the control plane", n->name);
		if (!releases_same_minor(one, target_of(n->run)) &&
		    !releases_same_minor(next, target_of(n->run)))
			return err_set(err, ERR_CONFIG,
				       "%s: the control plane is %s, and an upgrade goes through "
				       "every minor release; upgrade to a release of %s first",
				       n->name, one, next);
	}
	return 0;
}

/* Kubelets can skip minor releases. Once the control plane has the new one, kubeadm accepts them
 * all. */
static int check_kubelet(struct node *n, const char *kubelet, struct err *err)
{
	struct kubeadm_facts cluster;
	char next[32];

	if (releases_next(kubelet, target_of(n->run), next, err) < 0)
		return err_wrap(err, "%s: the kubelet", n->name);
	kubeadm_facts(n->run->now->documents, &cluster);
	if (!cluster.kubernetes_version || upgrade_is_at(cluster.kubernetes_version, n->run) ||
	    releases_allows_kubelet(target_of(n->run), kubelet))
		return 0;
	return err_set(err, ERR_CONFIG,
		       "%s: kubelet %s is too old for an upgrade of the control plane to %s; run "
		       "'hactl upgrade %s' first",
		       n->name, kubelet, target_of(n->run), cluster.kubernetes_version);
}

static bool can_upgrade(const struct node *n)
{
	auto_err struct err ignored = ERR_INIT;
	const char *has = n->facts.kubeadm_text;
	char next[32];

	return n->run->opt.upgrade.binaries || n->run->opt.install ||
	       (releases_same_minor(has, target_of(n->run)) &&
		releases_next(target_of(n->run), has, next, &ignored) >= 0);
}

static void check_runtime(const struct node *n, const struct kube_node *k)
{
	if (!releases_allows_runtime(n->run->opt.upgrade.last, k->runtime))
		PROBLEM(n, "runtime-too-old",
			"Kubernetes %s does not work with %s\n"
			"install containerd %s or newer first, such as with 'hactl upgrade "
			"--runtime'",
			n->run->opt.upgrade.last, k->runtime,
			releases_needed_containerd(n->run->opt.upgrade.last));
}

static void check_kubeadm(const struct node *n)
{
	if (!can_upgrade(n))
		PROBLEM(n, "kubeadm-release",
			"kubeadm is %s, not %s\n"
			"use --install or --binaries, or install that version of kubeadm yourself",
			*n->facts.kubeadm_text ? n->facts.kubeadm_text : "missing",
			target_of(n->run));
}

/* Without them, etcd would fall behind until it had to skip a release. */
static int check_machines(struct run *r, struct err *err)
{
	if (run_plane(r)->has_etcd_machines && !r->netcd)
		PROBLEM(&r->all, "etcd-upgrade-needs-machines",
			"the cluster has etcd machines, which an upgrade includes\n"
			"list them under 'etcd' in %s",
			r->inv->path);
	for (struct node *n = r->nodes + r->n; n < run_end(r); n++) {
		if (!n->target)
			continue;
		check_kubeadm(n);
		if (upgrade_check_member(n, err) < 0)
			return -1;
	}
	return 0;
}

static int check_node(struct node *n, struct err *err)
{
	const struct kube_node *k = cluster_member(n->run, n->name);

	if (!k || n->facts.interrupted)
		return err_set(err, ERR_FAILED,
			       "%s has not joined the cluster; run 'hactl apply' first", n->name);
	if (check_control_plane(n, n->facts.control_plane, err) < 0 ||
	    check_kubelet(n, k->version, err) < 0)
		return -1;
	check_runtime(n, k);
	check_kubeadm(n);
	return 0;
}

static int list_sick(struct run *r, struct strs *sick, struct err *err)
{
	if (cluster_read_members_again(r, err) < 0)
		return -1;
	auto_json json_t *unready = live_list_unready(r, err);

	if (!unready)
		return -1;
	for (size_t i = 0; i < r->n; i++) {
		struct node *n = &r->nodes[i];
		const char *reason = kube_why_unready(unready, n->name);
		auto_err struct err why = ERR_INIT;

		if (reason)
			strs_printf(sick, "%s is not Ready: %s", n->name, reason);
		else if (n->inv->control_plane && cluster_check_api(n, &why) < 0)
			strs_printf(sick, "%s: %s", n->name, why.msg);
	}
	return 0;
}

/* Refuses an upgrade during which etcd or the API cannot stay available. */
static int check_outage(struct run *r, struct err *err)
{
	for (size_t i = 0; i < r->n + r->netcd; i++)
		if (r->nodes[i].target && run_is_core(&r->nodes[i]) &&
		    round_can_spare(&r->nodes[i], err) < 0)
			return -1;
	return 0;
}

static int look_health(struct node *all, struct err *err)
{
	struct run *r = all->run;
	int limit_ms = run_any(r, upgrade_was_interrupted) ? START_MS : HEALTHY_MS;
	struct clock_poll poll = run_guard_poll(r, limit_ms, LIVE_LAST_MS, 1000);

	if (target_of(r) && upgrade_check_learners(r, err) < 0)
		return -1;
	for (;;) {
		auto_strs struct strs sick = STRS_INIT;

		if (list_sick(r, &sick, err) < 0)
			return -1;
		if (!sick.n)
			return r->opt.allows_outage ? 0 : check_outage(r, err);
		if (!run_pause(r, &poll)) {
			auto_free char *list = strs_join(&sick, "; ");

			return err_set(err, ERR_UNHEALTHY, "the cluster is not healthy: %s%s", list,
				       strstr(list, "; run '") ? "" : "; run 'hactl status'");
		}
	}
}

/* kubeadm upgrades DNS and kube-proxy when all API servers have the same release. */
static int check_strangers(struct run *r, struct err *err)
{
	for (size_t i = 0; i < r->now->members.n; i++) {
		const struct kube_node *k = &r->now->members.v[i];

		auto_free char *why = inventory_node(r->inv, k->name) ?
					      strs_copy("skipped") :
					      buf_text("not in %s", r->inv->path);

		if (run_node(r, k->name))
			continue;
		if (k->control_plane)
			return err_set(err, ERR_CONFIG,
				       "%s is a control-plane node of the cluster, but not in %s; "
				       "add it there",
				       k->name, r->inv->path);
		if (upgrade_has_begun(r) ||
		    releases_allows_kubelet(r->opt.upgrade.last, k->version))
			run_warn(&r->all, "%s is %s, and keeps kubelet %s", k->name, why,
				 k->version);
		else
			PROBLEM(&r->all, "kubelet-too-old",
				"%s is %s, and its kubelet %s is too old for Kubernetes %s\n"
				"upgrade it with the others, or run 'kubectl delete node %s' if it "
				"is gone",
				k->name, why, k->version, r->opt.upgrade.last, k->name);
	}
	return 0;
}

static void check_options(struct run *r)
{
	auto_strs struct strs gone = STRS_INIT;

	kubeadm_list_removed(r->now->documents, r->opt.upgrade.last, &gone);
	for (size_t i = 0; i < gone.n; i++)
		PROBLEM(&r->all, "option-removed",
			"%s\n"
			"edit the ConfigMap kubeadm-config in kube-system",
			gone.v[i]);
}

static void warn_of_plugin(struct run *r)
{
	auto_free char *doubt = releases_doubt_plugin(r->opt.upgrade.last, r->inv->plugin.name,
						      r->inv->plugin.version);

	if (doubt)
		run_warn(&r->all, "%s, and run 'hactl apply'", doubt);
}

static void warn_of_flex_volumes(struct run *r)
{
	static const char option[] = "kube-controller-manager --flex-volume-plugin-dir=";
	auto_strs struct strs options = STRS_INIT;
	struct kubeadm_facts cluster;

	kubeadm_facts(r->now->documents, &cluster);
	if (!releases_drops_flex_mount(cluster.kubernetes_version, r->opt.upgrade.last))
		return;
	kubeadm_list_options(r->now->documents, &options);
	for (size_t i = 0; i < options.n; i++)
		if (!strncmp(options.v[i], option, strlen(option)))
			run_warn(&r->all,
				 "kubeadm 1.36 no longer mounts %s (flex-volume-plugin-dir) into "
				 "the controller manager; if you use FlexVolume, check that "
				 "controllerManager.extraVolumes has it",
				 options.v[i] + strlen(option));
}

static bool enforces_selinux(const struct node *n)
{
	return node_is_seen(n) && n->facts.has_selinux && !n->facts.selinux_permissive;
}

static void warn_of_contexts(struct run *r)
{
	if (releases_begins_context_mounts(cluster_version(r), r->opt.upgrade.last) &&
	    run_any(r, enforces_selinux))
		run_warn(
			&r->all,
			"Kubernetes 1.37 mounts some volumes with an SELinux context, so pods with "
			"different labels can no longer share one; check its release notes first");
}

static void tell_versions(struct node *n)
{
	const struct kube_node *k = cluster_member(n->run, n->name);
	const char *from = n->inv->control_plane && !upgrade_is_at(n->facts.control_plane, n->run) ?
				   n->facts.control_plane :
			   k ? k->version :
			       NULL;

	if (n->target && from && strcmp(from, target_of(n->run)))
		run_todo(n, "would go from %.*s to %s", (int)strcspn(from, " "), from,
			 target_of(n->run));
}

/* kubeadm waits for the API to list each new static pod, and rolls back after 5 minutes. */
static int check_webhooks(struct run *r, int timeout_ms, struct err *err)
{
	auto_buf struct buf why = BUF_INIT;
	int rc;

	rc = kube_try_webhooks(r->now->api, "kube-system", timeout_ms, &why, err);
	if (why.len)
		PROBLEM(&r->all, "webhook-blocks-pods",
			"the API cannot create pods in kube-system, and kubeadm would wait for "
			"them: %s\n"
			"repair the webhook, or exclude kube-system with its namespaceSelector",
			buf_str(&why));
	return rc;
}

static bool has_control_planes(const struct run *r)
{
	for (size_t i = 0; i < r->n; i++)
		if (r->nodes[i].inv->control_plane && !upgrade_has_control_plane(&r->nodes[i]))
			return false;
	return true;
}

/* Ends the upgrade if there are problems. */
static int tell_problems(struct run *r, struct err *err)
{
	if (!problem_count(r))
		return 0;
	problem_tell(r);
	return err_set(err, ERR_FAILED,
		       r->changed ? "the upgrade has stopped" : "nothing was changed");
}

int upgrade_check_webhooks(struct run *r, struct err *err)
{
	return check_webhooks(r, 0, err) < 0 ? -1 : tell_problems(r, err);
}

static int look_plan(struct node *all, struct err *err)
{
	struct run *r = all->run;

	if (check_strangers(r, err) < 0 || check_machines(r, err) < 0)
		return -1;
	warn_of_plugin(r);
	warn_of_flex_volumes(r);
	warn_of_contexts(r);
	check_options(r);
	upgrade_check_etcd_image(r);
	for (size_t i = 0; i < r->n; i++)
		if (check_node(&r->nodes[i], err) < 0)
			return -1;
	if ((!has_control_planes(r) || (r->hosts && !upgrade_has_begun(r))) &&
	    (upgrade_check_addons(r, err) < 0 || check_webhooks(r, 0, err) < 0))
		return -1;
	for (size_t i = 0; i < r->n; i++)
		tell_versions(&r->nodes[i]);
	return 0;
}

/* ---- long before an upgrade ---- */

void upgrade_foresee_webhooks(struct run *r)
{
	auto_err struct err ignored = ERR_INIT;

	(void)check_webhooks(r, GLANCE_MS, &ignored);
}

void upgrade_foresee(struct run *r)
{
	check_options(r);
	upgrade_check_etcd_image(r);
	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++) {
		const struct kube_node *k = cluster_member(r, n->name);

		if (k)
			check_runtime(n, k);
	}
}

/* ---- with the new images ---- */

static int list_options(struct run *r, struct strs *options, struct err *err)
{
	auto_buf struct buf settings = BUF_INIT;
	auto_err struct err ignored = ERR_INIT;
	auto_kubeadm struct kubeadm_config *kubelets = NULL;

	if (upgrade_read_settings(r, &settings, err) < 0)
		return -1;
	kubelets = kubeadm_load("kubelet-config", buf_str(&settings), settings.len, &ignored);
	kubeadm_list_options(r->now->documents, options);
	kubeadm_list_kubelet_gates(kubelets, options);
	return 0;
}

static int look_options(struct node *n, struct err *err)
{
	auto_strs struct strs options = STRS_INIT, errors = STRS_INIT;
	struct kubeadm_facts cluster;

	kubeadm_facts(n->run->now->documents, &cluster);
	if (list_options(n->run, &options, err) < 0 ||
	    preflight_try_options(n, target_of(n->run), cluster.image_repository, &options, &errors,
				  err) < 0)
		return -1;
	if (options.n && !errors.n)
		run_todo(n,
			 "would try the cluster's options and feature gates with the new images");
	for (size_t i = 0; i < errors.n; i++)
		PROBLEM(&n->run->all, "option-unknown",
			"the new release does not start with the cluster's options: %s\n"
			"remove it from the ConfigMap kubeadm-config (kubelet: kubelet-config) in "
			"kube-system, and use --discard-edits",
			errors.v[i]);
	return tell_problems(n->run, err);
}

int upgrade_try_options(struct run *r, struct err *err)
{
	static const struct step step = {
		.name = "options",
		.doing = "trying the cluster's options with the new release",
		.check = look_options,
	};

	return run_step(r->now->seed, &step, err);
}

static int check_restarts(struct run *r, struct err *err)
{
	int rc = preflight_check_restarts(r, upgrade_concerns, false, err);

	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (upgrade_concerns(n) && n->inv->control_plane) {
			preflight_check_copies(n);
			preflight_check_member(n);
		}
	problem_raise_risks(r);
	return rc;
}

int upgrade_check_health(struct run *r, struct err *err)
{
	static const struct step health = {
		.name = "health",
		.doing = "checking the cluster",
		.check = look_health,
	};

	return run_step(&r->all, &health, err);
}

int upgrade_check(struct run *r, struct err *err)
{
	static const struct step plan = {
		.name = "plan",
		.doing = "planning the upgrade",
		.check = look_plan,
	};

	if (upgrade_check_health(r, err) < 0 || cluster_check_signing_clocks(r, err) < 0)
		return -1;
	if (check_restarts(r, err) < 0 ||
	    run_each(r, upgrade_concerns, 0, upgrade_check_node, err) < 0 ||
	    run_step(&r->all, &plan, err) < 0) {
		problem_tell(r);
		return -1;
	}
	return round_check_drain(r, upgrade_will_drain, err) < 0 ? -1 : tell_problems(r, err);
}
