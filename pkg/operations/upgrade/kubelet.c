/* Upgrades a node's kubelet, with a drain if that disturbs its pods. */
#include <string.h>

#include "cluster/live.h"
#include "keys/keys.h"
#include "kubeadm/releases.h"
#include "round/round.h"
#include "run/script.h"
#include "steps/kubeadm.h"
#include "upgrade/upgrade.h"

/* Returns whether any other node runs users' pods. */
static bool has_substitute(const struct node *n)
{
	const struct inventory *inv = n->run->inv;

	for (size_t i = 0; i < inv->nnodes; i++)
		if (&inv->nodes[i] != n->inv && (inv->schedulable || !inv->nodes[i].control_plane))
			return true;
	return false;
}

/* Returns the version that the API lists, or NULL. Workers ask in parallel. The caller frees it. */
static char *listed_version(const struct node *n)
{
	const struct kube_node *k;
	char *version;

	pthread_mutex_lock(&n->run->lock);
	k = cluster_member(n->run, n->name);
	version = k ? strs_copy(k->version) : NULL;
	pthread_mutex_unlock(&n->run->lock);
	return version;
}

/* A new minor release of the kubelet may start containers again. One that reports NotReady at its
 * start takes all pods of the node out of their Services for 10 s. */
bool upgrade_disturbs_pods(const struct node *n, const char *version)
{
	auto_free char *has = listed_version(n);

	return has && strcmp(has, version) &&
	       (!releases_same_minor(has, version) ||
		(!releases_get(version)->stays_ready && has_substitute(n)));
}

static bool needs_drain(const struct node *n)
{
	return upgrade_runtime_is_due(n) ||
	       (n->target && upgrade_disturbs_pods(n, n->run->opt.upgrade.version));
}

bool upgrade_will_drain(const struct node *n)
{
	return upgrade_runtime_is_due(n) ||
	       (upgrade_concerns(n) && upgrade_disturbs_pods(n, n->run->opt.upgrade.last));
}

/* A kubelet of another minor release replaces static pods at some time after its start, while the
 * next node may already be without its API server. So they end before it starts. */
static bool keeps_static_pods(const struct node *n)
{
	auto_free char *has = listed_version(n);

	return !has || releases_same_minor(has, n->run->opt.upgrade.version);
}

/* Sets *ready if the node also is Ready. Returns 1 if its kubelet has reported the new version. */
static int ask_kubelet(struct node *n, bool *ready, struct err *err)
{
	auto_err struct err ignored = ERR_INIT;
	const struct kube_node *k;
	int rc;

	if (cluster_read_member(n, err) < 0)
		return -1;
	pthread_mutex_lock(&n->run->lock);
	k = cluster_member(n->run, n->name);
	rc = k && upgrade_is_at(k->version, n->run);
	pthread_mutex_unlock(&n->run->lock);
	*ready = rc && live_ask(n, LIVE_READY, &ignored) > 0;
	return rc;
}

static int check_kubelet(struct node *n, struct err *err)
{
	bool ready;
	int rc = ask_kubelet(n, &ready, err);

	if (rc < 0)
		return -1;
	return run_done_if(ready || (rc && live_is_up(n, LIVE_READY)),
			   "the node is not Ready with kubelet %s", n->run->opt.upgrade.version);
}

static bool keeps_crashing(struct node *n)
{
	const struct remote_cmd cmd = {
		.script = "systemctl -q is-active kubelet || systemctl show -p NRestarts --value "
			  "kubelet",
	};
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	auto_err struct err ignored = ERR_INIT;

	return remote_check(n->remote, &cmd, &res, &ignored) == 0 && atoi(buf_str(&res.out)) >= 2;
}

static int wait_for_kubelet(struct node *n, struct err *err)
{
	struct clock_poll poll = run_poll(n->run, n->run->inv->timeouts.ready_ms, 1000);
	bool ready = false;
	int rc, tries = 0;

	cluster_forget_members(n->run);
	do {
		if (++tries % 10 == 0 && keeps_crashing(n)) {
			err_set(err, ERR_REMOTE, "the kubelet does not run");
			return node_explain(n, err);
		}
		rc = ask_kubelet(n, &ready, err);
	} while (rc >= 0 && !(rc && ready) && run_pause(n->run, &poll));
	if (rc < 0 || (rc && ready))
		return rc < 0 ? -1 : 0;
	if (run_stopped(n->run))
		return err_set(err, ERR_INTERRUPTED, "interrupted while waiting for the kubelet");
	err_set(err, ERR_UNHEALTHY,
		"not Ready with kubelet %s after %d s (timeouts.ready); check 'journalctl -u "
		"kubelet' on the node",
		n->run->opt.upgrade.version, n->run->inv->timeouts.ready_ms / 1000);
	return node_explain(n, err);
}

static int look_installed(struct node *n, struct err *err)
{
	n->stale = true; /* its user may have installed it since */
	if (node_facts(n, err) < 0)
		return -1;
	if (upgrade_is_at(n->facts.kubelet, n->run))
		return 0;
	return err_set(err, ERR_FAILED,
		       "kubelet is %s; the control plane is complete, so install kubelet %s on all "
		       "nodes, then run the same command again",
		       n->facts.kubelet, n->run->opt.upgrade.version);
}

STEP(check_installed, .name = "kubelet-installed", .doing = "checking the installed kubelet",
     .check = look_installed);

static bool has_old_kubelet(const struct node *n)
{
	const struct kube_node *k = cluster_member(n->run, n->name);

	return n->target && n->remote && k && !upgrade_is_at(k->version, n->run);
}

/* If users install the kubelets, finds those that are missing before any node is drained. */
static int begin_kubelets(struct run *r, struct err *err)
{
	if (round_aim_kubelets(r, err) < 0) /* all API servers have their release now */
		return -1;
	if (r->opt.install || r->opt.upgrade.binaries)
		return 0;
	return run_each(r, has_old_kubelet, 0, check_installed, err);
}

static int restart_kubelet(struct node *n, struct err *err)
{
	if (n->inv->control_plane && !keeps_static_pods(n))
		return round_restart_pods(n, ROUND_ALL_PODS, true, err);
	return node_restart_kubelet(n, err);
}

/* kubeadm removes options that it has written itself, but only with the release that drops them,
 * which a worker's kubelet may skip. They go before the new kubelet is installed, which would start
 * with them after a power cut. */
static int drop_flags(struct node *n, struct err *err)
{
	static const char *const written[] = { "container-runtime", "pod-infra-container-image" };
	auto_buf struct buf orders = BUF_INIT;

	for (size_t i = 0; i < countof(written); i++)
		if (releases_gone(releases_get(n->run->opt.upgrade.version), "kubelet", written[i],
				  ""))
			buf_printf(&orders, "s/--%s=[^ \"]* *//;", written[i]);
	const struct remote_var vars[] = { { "orders", buf_str(&orders) }, { NULL, NULL } };
	const struct remote_cmd cmd = {
		.vars = vars,
		.script = "flags=/var/lib/kubelet/kubeadm-flags.env\n"
			  "[ ! -f $flags ] || { sed -i \"$orders\" $flags && sync -d $flags; }",
	};

	return orders.len ? remote_check(n->remote, &cmd, NULL, err) : 0;
}

int upgrade_install_kubelet(struct node *n, struct err *err)
{
	const struct remote_cmd clean = {
		.script = "rm -rf /var/lib/hactl/upgrade; systemctl daemon-reload"
	};

	/* kubectl comes first, because a node that has the new kubelet after a power cut is
	 * complete */
	if (drop_flags(n, err) < 0 || programs_install(n, "kubectl kubelet", err) < 0 ||
	    look_installed(n, err) < 0)
		return -1;
	return remote_check(n->remote, &clean, NULL, err);
}

static int upgrade_kubelet(struct node *n, struct err *err)
{
	if (upgrade_mark_untested(n, err) < 0 || upgrade_install_kubelet(n, err) < 0 ||
	    keys_sign_kubelet(n, false, err) < 0)
		return -1;
	if (restart_kubelet(n, err) < 0) {
		err_wrap(err, "cannot restart the kubelet");
		return node_explain(n, err);
	}
	return wait_for_kubelet(n, err);
}

static int check_settings(struct node *n, struct err *err)
{
	bool ready;
	int done = node_facts(n, err) < 0 ? -1 : ask_kubelet(n, &ready, err);

	if (done < 0)
		return -1;
	return run_done_if(!*n->facts.upgrading && (done || n->settings_upgraded),
			   "kubeadm has not finished its upgrade on the node");
}

static int upgrade_settings(struct node *n, struct err *err)
{
	if (steps_run_kubeadm(n, "kubelet-settings", "upgrade", "node", NULL, err) < 0)
		return -1;
	n->settings_upgraded = true;
	return 0;
}

static int do_kubelet(struct node *n, struct err *err)
{
	static const struct step settings = {
		.name = "kubelet-settings",
		.doing = "upgrading the kubelet's settings",
		.action = "upgrade the kubelet's settings",
		.check = check_settings,
		.apply = upgrade_settings,
	};
	static const struct step kubelet = {
		.name = "upgrade-kubelet",
		.doing = "upgrading the kubelet",
		.action = "upgrade the kubelet",
		.done = "upgraded the kubelet",
		.check = check_kubelet,
		.apply = upgrade_kubelet,
	};

	/* first, because a node with the new kubelet is not drained again */
	if (upgrade_runtime(n, err) < 0)
		return -1;
	if (!n->inv->control_plane && run_step(n, &settings, err) < 0)
		return -1;
	return run_step(n, &kubelet, err);
}

static bool keeps_serving(const struct node *n)
{
	return keeps_static_pods(n) && !upgrade_runtime_is_due(n);
}

const struct round upgrade_kubelets = {
	.begin = begin_kubelets,
	.work = do_kubelet,
	.drains = needs_drain,
	.serves = keeps_serving,
};

/* A kubelet may be a patch release ahead of API servers. That saves time where it needs a drain.
 * Other API servers must answer meanwhile. */
bool upgrade_can_overlap(const struct run *r)
{
	if (r->inv->ncontrol_plane < 3)
		return false;
	for (size_t i = 0; i < r->n; i++)
		if (r->nodes[i].inv->control_plane && !keeps_serving(&r->nodes[i]))
			return false;
	return (r->opt.install || r->opt.upgrade.binaries) &&
	       !releases_get(r->opt.upgrade.version)->stays_ready;
}
