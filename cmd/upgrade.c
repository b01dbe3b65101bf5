#include "cmd.h"
#include "health.h"
#include "kit/kit.h"
#include "kubeadm/releases.h"
#include "session/session.h"
#include "upgrade/upgrade.h"

#define OLDEST_MINOR 19 /* whose 'kubeadm upgrade node' has preflight checks */

struct upgrade_opts {
	struct session_opts run;
	struct run_drain drain;
	struct run_upgrade upgrade;
	bool allow_outage;
	const char *check, *pause_after;
	bool allow_unknown;
	char *const *operands;
};

static const struct cli_opt opts[] = {
	OPT_FLAG(struct upgrade_opts, run.install, 0, "install",
		 "install the packages kubeadm, kubelet and kubectl of the new version"),
	SESSION_OPT_FROM,
	OPT_FLAG(struct upgrade_opts, upgrade.runtime, 0, "runtime",
		 "upgrade containerd and runc; without VERSION, only these"),
	OPT_STR(struct upgrade_opts, upgrade.binaries, 0, "binaries", "DIR",
		"copy kubeadm, kubelet and kubectl from DIR on this machine to the nodes"),
	OPT_STR(struct upgrade_opts, upgrade.images, 0, "images", "DIR",
		"import the container images DIR/*.tar on the nodes"),
	OPT_JOINED(struct upgrade_opts, check, "check", "COMMAND", CLI_ALL_PASS,
		   "run COMMAND on this machine first and after each node, and stop if it fails; "
		   "can be repeated"),
	OPT_STR(struct upgrade_opts, pause_after, 0, "pause-after", "first|N",
		"stop after the first node, or after N nodes; to continue, omit it"),
	OPT_FLAG(struct upgrade_opts, upgrade.discard_edits, 0, "discard-edits",
		 "let kubeadm remove edits of manifests, of the kubelets' settings and of the "
		 "Deployment coredns"),
	OPT_FLAG(struct upgrade_opts, allow_outage, 0, "allow-outage",
		 "upgrade a cluster that survives no failure"),
	OPT_FLAG(struct upgrade_opts, allow_unknown, 0, "allow-unknown",
		 "upgrade to a release that is newer than this version of hactl supports"),
	OPT_FLAG(struct upgrade_opts, upgrade.allows_removed_apis, 0, "allow-removed-apis",
		 "upgrade although clients have used an API that the new release removes"),
	OPT_FLAG(struct upgrade_opts, upgrade.skips_etcd_patch, 0, "skip-etcd-patch",
		 "give etcd its next minor release without the patch release that it needs first"),
	SESSION_OPTS_DRAIN(struct upgrade_opts),
	SESSION_OPT_WINDOW,
	SESSION_OPT_SKIP,
	SESSION_OPT_SKIP_PROOF,
	SESSION_OPT_SKIP_VERIFY,
	SESSION_OPT_NEEDLESS_YES,
	SESSION_OPT_DRY_RUN,
	OPT_FLAG(struct upgrade_opts, run.dry_run, 0, "plan", "the same as --dry-run"),
	SESSION_OPTS_LOCK,
	OPT_END,
};

/* Only --install can look up the newest patch of a minor release. */
static const char *find_version(const struct run *r)
{
	const char *given = run_given_version(r), *minor = releases_without_label(given);

	return run_wanted_version(r, r->opt.install && minor != given ? minor : NULL);
}

static int check_version(const struct upgrade_opts *o, const char *version, struct err *err)
{
	auto_free char *unknown = releases_warning(version);

	if (!releases_is_exact(version) && !o->run.install)
		return err_set(err, ERR_USAGE,
			       "'%s' does not name a patch release; use a version such as %s.0, or "
			       "--install for the newest one",
			       version + 1, version);
	if (o->run.install && version[strspn(version, "v0123456789.")])
		return err_set(err, ERR_USAGE,
			       "--install needs a version without a suffix; use %.*s",
			       (int)strspn(version, "v0123456789."), version);
	if (releases_minor(version) < OLDEST_MINOR)
		return err_set(err, ERR_USAGE,
			       "hactl upgrades to 1.%d and newer; use kubeadm itself for %s",
			       OLDEST_MINOR, version);
	if (unknown && !o->allow_unknown)
		return err_set(
			err, ERR_USAGE,
			"this version of hactl cannot check what Kubernetes %s removes, and you "
			"cannot undo an upgrade; install a newer hactl, or use --allow-unknown",
			version);
	return 0;
}

static int upgrade_release(struct run *r, struct err *err)
{
	const struct upgrade_opts *o = r->data;
	const char *wanted = *o->operands ? *o->operands :
			     r->kit       ? r->kit->kubernetes :
					    find_version(r);
	auto_free char *version = NULL;
	int rc;

	if (!wanted)
		return err_set(err, ERR_USAGE,
			       "upgrade: name a version, or set kubernetesVersion in %s to a "
			       "number, not a label such as stable; without "
			       "--install, it must be a patch release",
			       r->inv->path);
	version = releases_text(wanted, err);
	if (!version || check_version(o, version, err) < 0) {
		err->kind = *o->operands ? ERR_USAGE : ERR_CONFIG;
		return -1;
	}

	r->opt.upgrade.version = version;
	rc = upgrade_cluster(r, err);
	r->opt.upgrade.version = NULL;
	return rc;
}

static int upgrade(struct run *r, struct err *err)
{
	const struct upgrade_opts *o = r->data;

	r->opt.drain = o->drain;
	r->opt.check = o->check;
	r->opt.upgrade = o->upgrade;
	r->opt.allows_outage = o->allow_outage;
	int rc = o->upgrade.runtime && !*o->operands ? upgrade_cluster(r, err) :
						       upgrade_release(r, err);

	if (rc < 0)
		return -1;
	return r->opt.upgrade.has_paused ? 0 : health_check(r, err);
}

/* Returns the number of nodes, or -1 if text is not valid. */
static int count_nodes(const char *text)
{
	if (!strcmp(text, "first"))
		return 1;
	return strlen(text) < 6 && !text[strspn(text, "0123456789")] && atoi(text) ? atoi(text) :
										     -1;
}

static int run(const void *data, char **operands, struct err *err)
{
	struct upgrade_opts o = *(const struct upgrade_opts *)data;
	const struct session s = {
		.command = "upgrade", .data = &o, .recipe = upgrade, .changes = true
	};

	if (o.upgrade.runtime && !*operands &&
	    (o.run.install || o.upgrade.binaries || o.upgrade.images))
		return err_set(err, ERR_USAGE,
			       "upgrade: --runtime alone keeps the version of Kubernetes; name a "
			       "VERSION, or omit --install, --binaries and --images");
	if (o.run.from && o.upgrade.binaries)
		return err_set(err, ERR_USAGE, "upgrade: use either --from or --binaries");
	o.run.install |= o.run.from != NULL;
	if (o.run.install && o.upgrade.binaries)
		return err_set(err, ERR_USAGE, "upgrade: use either --install or --binaries");
	if (o.pause_after && (o.upgrade.pause_after = count_nodes(o.pause_after)) < 0)
		return err_set(err, ERR_USAGE,
			       "upgrade: --pause-after: '%s' is not valid; use 'first' or a number "
			       "of nodes",
			       o.pause_after);
	o.operands = operands;
	return session(&o.run, &s, err);
}

const struct cli_cmd cmd_upgrade = {
	.name = "upgrade",
	.summary = "upgrade Kubernetes without an outage",
	.description =
		"Saves a snapshot of etcd on a node. Then upgrades the control-plane nodes, the "
		"one with the VIP last, and the kubelets. One node at a time: it hands over etcd's "
		"leadership and, without HAProxy, the VIP, and gets its new control plane in one "
		"stop. If that does not start or fails the smoke tests, it gets the earlier one "
		"again. Otherwise kubeadm finishes the upgrade, and then there is no way back. "
		"Nodes are drained for a new minor release. Before 1.31, they "
		"are also drained for a patch release, if another node can run their pods. Without "
		"VERSION, takes that of --from, or else kubernetesVersion from hactl.yaml.\n\n"
		"Kubernetes is upgraded through every minor release: from 1.35 to 1.36, then to "
		"1.37. With --install, one command does that: all control planes first, and the "
		"kubelets as rarely as possible. It takes the newest patch releases, also of a "
		"VERSION such as 1.37. Nodes get kubeadm, kubelet and kubectl from the package "
		"sources with --install, or from this machine with --binaries, which keeps the "
		"earlier ones as NAME.old. Otherwise install the new kubeadm on all nodes first; "
		"when the control planes are complete, hactl asks for the new kubelet. --images is "
		"for nodes without a registry.\n\n"
		"If a containerd that hactl has installed is too old for the new release, "
		"--install and --from upgrade it while the node is drained. --runtime drains each "
		"node for the newest patch release of containerd and runc, or for a release that "
		"fits, also if hactl did not install the package. Without VERSION, it also takes "
		"Docker's containerd.io to its next minor release. A containerd that does not come "
		"back is put back.\n\n"
		"If it is interrupted, run the same command again to continue. At the end, prints "
		"for how long the API was unreachable, tests the nodes with pods, and checks the "
		"cluster's health as apply does.",
	.examples = "hactl upgrade --install 1.36\n"
		    "hactl upgrade --from offline\n"
		    "hactl upgrade --runtime --max-unavailable 10%\n"
		    "hactl upgrade v1.36.2 --binaries ./bin --images ./images",
	.operands = "[VERSION]",
	.max_operands = 1,
	.opts = opts,
	.common = session_common_opts,
	.opts_size = sizeof(struct upgrade_opts),
	.run = run,
};
