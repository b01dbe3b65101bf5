/* What kubeadm would do to a node's control plane that its users would not want. */
#include <stdio.h>
#include <string.h>

#include "kubeadm/releases.h"
#include "preflight/etcd.h"
#include "preflight/preflight.h"
#include "run/script.h"
#include "steps/kubeadm.h"
#include "tmpl/tmpl.h"
#include "upgrade/edits.h"
#include "upgrade/upgrade.h"

#define CHECK_MS 60000

static void tell_unknown(const struct node *n)
{
	if (n->run->opt.upgrade.discard_edits)
		run_warn(n,
			 "cannot compare the manifests, so they may lose edits (--discard-edits)");
	else
		PROBLEM(n, "manifests-not-compared",
			"kubeadm %s cannot tell whether manifests of %s were edited, and would "
			"remove such edits\n"
			"run 'kubeadm upgrade diff' on the node to see why; if no one has edited "
			"them, use --discard-edits",
			n->facts.kubeadm_text, n->facts.control_plane);
}

/* Returns whether the upgrade takes the node's API server to this release, or past it. */
static bool reaches(const struct node *n, const char *release)
{
	auto_err struct err ignored = ERR_INIT;
	const char *last = n->run->opt.upgrade.last;
	char next[32];

	return releases_next(release, last, next, &ignored) >= 0 &&
	       !releases_same_minor(n->facts.control_plane, last);
}

static void tell_api(const struct node *n, const char *api, const char *release, int hours)
{
	if (n->run->opt.upgrade.allows_removed_apis || upgrade_has_begun(n->run))
		run_warn(n,
			 "in the last %d h, clients have used the API %s, which Kubernetes %s does "
			 "not have; an audit log would name them",
			 hours, api, release);
	else
		PROBLEM(n, "removed-api-used",
			"in the last %d h, clients have used the API %s, which Kubernetes %s does "
			"not have\n"
			"update these clients, and then use --allow-removed-apis: an API server "
			"counts each use until it restarts. To find them, turn on an audit log, "
			"as security.profile does",
			hours, api, release);
}

static void judge(const struct node *n, const char *line)
{
	const struct release *to = releases_get(n->run->opt.upgrade.last);
	const struct releases_option *gone;
	char name[64];
	int needed, left, hours, end = 0;

	if (sscanf(line, "flag %63s %n", name, &end) == 1 && end &&
	    (gone = releases_gone(to, "kubelet", name, line + end)))
		PROBLEM(n, "kubelet-flag-removed",
			"the kubelet has the option --%s, and Kubernetes 1.%d does not start with "
			"it\n"
			"%s: check /var/lib/kubelet/kubeadm-flags.env, /etc/default/kubelet and "
			"the unit kubelet.service",
			name, gone->gone, gone->instead);
	else if (sscanf(line, "room %d %d %63s", &needed, &left, name) == 3 && left <= needed)
		PROBLEM(n, "disk-too-full",
			"the disk of %s has %d MB left, and the upgrade needs %d MB there\n"
			"free some space; earlier upgrades may have left copies of etcd's data in "
			"/etc/kubernetes/tmp",
			name, left, needed + 1); /* both are rounded down */
	else if (sscanf(line, "api %63s %d %n", name, &hours, &end) == 2 && end && reaches(n, name))
		tell_api(n, line + end, name, hours);
	else if (sscanf(line, "watched %63s %d %n", name, &hours, &end) == 2 && end &&
		 reaches(n, name))
		run_warn(
			n,
			"Kubernetes %s does not have the API %s; its requests in the last %d h "
			"may all be from Kubernetes' own controllers; an audit log would show that",
			name, line + end, hours);
	else if (!strncmp(line, "moved ", 6))
		PROBLEM(n, "etcd-data-moved",
			"kubeadm would start etcd with the data in %s, but its manifest names "
			"another directory\n"
			"move the data back, or set etcd.local.dataDir in the ConfigMap "
			"kubeadm-config in kube-system",
			line + 6);
	else if (!strcmp(line, "unknown"))
		tell_unknown(n);
	else if (!strcmp(line, "uncounted"))
		run_warn(n, "cannot read the API server's metrics, which show whether clients use "
			    "APIs that will be gone; check that /etc/kubernetes/admin.conf works "
			    "on the node");
}

int upgrade_read_settings(struct run *r, struct buf *out, struct err *err)
{
	struct kubeadm_facts cluster;
	int rc;

	pthread_mutex_lock(&r->lock);
	kubeadm_facts(r->now->documents, &cluster);
	rc = cluster_read_kubelets(r, cluster.kubernetes_version, out, err);
	pthread_mutex_unlock(&r->lock);
	return rc < 0 ? -1 : 0;
}

/* Returns the directory that kubeadm will give to etcd, or "" if it has finished on this
 * node. */
static const char *find_etcd_dir(const struct node *n)
{
	const struct run *r = n->run;
	struct kubeadm_facts cluster;

	kubeadm_facts(r->now->documents, &cluster);
	if (upgrade_has_control_plane(n) && upgrade_is_at(r->opt.upgrade.last, r))
		return "";
	return cluster.etcd_dir;
}

/* lines: the output of upgrade-check.sh, or NULL. */
static void judge_all(const struct node *n, const char *settings, char *lines)
{
	AUTO(upgrade_release_files) struct upgrade_files files = { .part = PLANE_ETCD };

	for (char *line; (line = strsep(&lines, "\n"));)
		if (!upgrade_take_line(&files, line))
			judge(n, line);
	upgrade_judge_edits(n, &files, *n->facts.kubelet_file ? "" : settings, find_etcd_dir(n));
}

/* With hurry_ms, skips what is slow, and has that time limit. */
static int ask_node(struct node *n, const char *settings, int size_mb, int hurry_ms,
		    struct err *err)
{
	bool matters = n->inv->control_plane && !*n->facts.upgrading;
	auto_free char *extra = buf_text("%d", size_mb);
	const struct remote_var vars[] = {
		{ "version", matters ? n->facts.control_plane : "" },
		{ "patches", steps_patches(n) },
		{ "etcd", find_etcd_dir(n) },
		{ "hurry", hurry_ms ? "yes" : "" },
		{ "extra", extra },
		{ NULL, NULL },
	};
	auto_free char *script = node_script(n, tmpl_text("upgrade-check.sh"));
	const struct remote_cmd cmd = {
		.script = script,
		.vars = vars,
		.timeout_ms = hurry_ms ?: CHECK_MS,
		.private = true,
	};
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;

	if (remote_check(n->remote, &cmd, &res, err) < 0)
		return -1;
	pthread_mutex_lock(&n->run->lock);
	preflight_check_cgroups(n, n->run->opt.upgrade.last);
	judge_all(n, settings, res.out.len ? res.out.data : NULL);
	pthread_mutex_unlock(&n->run->lock);
	return 0;
}

void upgrade_foresee_node(struct node *n, const char *settings, int timeout_ms)
{
	auto_err struct err ignored = ERR_INIT;

	(void)ask_node(n, settings, 0, timeout_ms, &ignored);
}

static int look_node(struct node *n, struct err *err)
{
	auto_buf struct buf settings = BUF_INIT;

	if (*n->facts.kubelet_file)
		run_warn(n, "the upgrade does not change %s, which the kubelet reads",
			 n->facts.kubelet_file);
	/* on the others, kubeadm does not write them again */
	if (programs_check_runtime(n, err) < 0 ||
	    (!upgrade_has_control_plane(n) && upgrade_read_settings(n->run, &settings, err) < 0))
		return -1;
	return ask_node(n, buf_str(&settings), programs_size_mb(n->run), 0, err);
}

int upgrade_check_node(struct node *n, struct err *err)
{
	static const struct step step = {
		.name = "upgrade-check",
		.doing = "checking what kubeadm would change",
		.check = look_node,
	};

	return run_step(n, &step, err);
}

static const char *place_of_pin(const struct run *r)
{
	return run_plane(r)->has_etcd_machines ? "the kubeadm file" :
						 "the ConfigMap kubeadm-config in kube-system";
}

static void check_etcd_step(const struct node *n, const char *next)
{
	const char *image = node_plane(n)->pods[PLANE_ETCD].image;
	auto_free char *name = image ? MUST(strndup(image, strcspn(image, "@"))) : NULL;
	const char *colon = name ? strrchr(name, ':') : NULL;

	if (colon && releases_etcd_steps(colon + 1, next) > 1)
		PROBLEM(n, "etcd-skips-release",
			"etcd would go from %s to %s, but cannot skip a minor release\n"
			"set etcd.local.imageTag in %s to the next minor release of etcd",
			colon + 1, next, place_of_pin(n->run));
}

void upgrade_check_etcd_image(struct run *r)
{
	struct kubeadm_facts cluster;

	if (!run_has_members(r))
		return;
	kubeadm_facts(upgrade_find_pins(r), &cluster);
	const char *pin = cluster.etcd_tag && *cluster.etcd_tag ? cluster.etcd_tag : NULL;

	preflight_check_stored_etcd(&r->all);
	if (pin && !releases_starts_etcd(r->opt.upgrade.last, pin))
		PROBLEM(&r->all, "etcd-pinned",
			"etcd is pinned to %s, which does not start with the options that kubeadm "
			"%s writes\n"
			"remove etcd.local.imageTag from %s, or set it to etcd 3.6",
			pin, r->opt.upgrade.last, place_of_pin(r));
	for (size_t i = 0; i < r->n + r->netcd; i++)
		if (run_is_core(&r->nodes[i]) && r->nodes[i].remote)
			check_etcd_step(&r->nodes[i],
					pin ? pin : releases_get(r->opt.upgrade.version)->etcd);
}
