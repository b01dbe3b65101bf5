/* Upgrades a control plane that runs as pods of another cluster. */
#include <stdio.h>
#include <string.h>

#include "addons/dns.h"
#include "hosted/hosted.h"
#include "kube/object.h"
#include "kubeadm/releases.h"
#include "round/outage.h"
#include "steps/settings.h"
#include "upgrade/etcd.h"
#include "upgrade/upgrade.h"

int upgrade_has_hosted(struct run *r, struct err *err)
{
	int is_outdated = hosted_is_outdated(r->hosted, err);

	if (is_outdated < 0 || cluster_read_documents(r, err) < 0)
		return -1;
	return !is_outdated && upgrade_is_at(hosted_text(r->hosted, "version"), r) &&
	       !*hosted_text(r->hosted, "upgrading");
}

int upgrade_check_hosted(struct run *r, struct err *err)
{
	const char *from = hosted_text(r->hosted, "version"), *to = r->opt.upgrade.version;
	auto_strs struct strs edits = STRS_INIT;
	char next[32];

	if (releases_next(from, to, next, err) < 0)
		return err_wrap(err, "the control plane");
	if (!releases_same_minor(from, to) && !releases_same_minor(next, to))
		return err_set(err, ERR_CONFIG,
			       "the control plane is %s, and an upgrade goes through every minor "
			       "release; upgrade to a release of %s first",
			       from, next);
	hosted_list_edits(r->hosted, &edits);
	if (edits.n && !r->opt.upgrade.discard_edits)
		return err_set(err, ERR_FAILED,
			       "%s; add that to the kubeadm file, or use --discard-edits",
			       edits.v[0]);
	return hosted_check_release(r->hosted, to, err);
}

static int check_plane(struct node *all, struct err *err)
{
	run_saw("a replica has the earlier version");
	return upgrade_has_hosted(all->run, err);
}

/* Returns the record's settings, with what only an upgrade takes from the files. The caller frees
 * them. */
static json_t *find_target(struct run *r, const json_t *of_files)
{
	auto_json json_t *wanted = hosted_complete(of_files);
	auto_strs struct strs keys = STRS_INIT;
	json_t *target = hosted_settings(r->hosted);

	hosted_list_changes(target, wanted, &keys);
	for (size_t i = 0; i < keys.n && !r->file_ignored; i++) {
		auto_free char *text = plane_describe(target, wanted, keys.v[i]);

		if (!plane_matches(keys.v[i], HOSTED_UPGRADED))
			continue;
		run_note(&r->all, "the upgrade follows the kubeadm file: %s", text);
		plane_copy(target, wanted, keys.v[i]);
	}
	json_object_set_new(target, "kubernetesVersion", json_string(r->opt.upgrade.version));
	return target;
}

/* The settings of kubelets and kube-proxy only go back into the ConfigMaps that they are from. */
static int fill(struct run *r, const json_t *of_maps, struct err *err)
{
	auto_json json_t *settings = hosted_settings(r->hosted);
	const char *key;

	PLANE_EACH(key, of_maps)
		if (plane_doc_of(key) != PLANE_CLUSTER)
			plane_copy(settings, of_maps, key);
	return hosted_fill(r->hosted, settings, err);
}

/* The run that stores the version has stored the certificates before. */
static bool renews(const struct run *r)
{
	auto_wipe struct buf key = BUF_INIT;

	hosted_read_key(r->hosted, "pki/ca.key", &key);
	return key.len && !upgrade_is_at(hosted_text(r->hosted, "version"), r);
}

/* A replica that does not start stays so, because etcd may have changed its data. */
static int replace_pods(struct run *r, const struct steps_settings *s, struct err *err)
{
	auto_json json_t *target = find_target(r, s->wanted);
	const struct hosted_wish wish = { .settings = target,
					  .upgrades = true,
					  .renews = renews(r),
					  .restarts = r->opt.upgrade.discard_edits };
	bool is_broken = false;

	if (hosted_pull(r->hosted, &wish, err) < 0 ||
	    hosted_mark(r->hosted, "upgrading", true, err) < 0)
		return -1;
	if (hosted_change(r->hosted, &wish, &is_broken, err) < 0)
		return is_broken ? err_wrap(err, "correct the kubeadm file, run 'hactl apply "
						 "--reconfigure', and upgrade again") :
				   -1;
	if (fill(r, s->has, err) < 0 || hosted_mark(r->hosted, "upgrading", false, err) < 0)
		return -1;
	if (hosted_connect(r, err) < 0)
		return -1;
	addons_mend_dns(r);
	return 0;
}

static int upgrade_plane(struct node *all, struct err *err)
{
	struct run *r = all->run;
	AUTO(steps_release_settings) struct steps_settings s = { .has = NULL };
	int64_t since_ms = clock_ms();
	struct probe *p;
	int rc;

	if (steps_read_settings(r, &s, err) < 0)
		return -1;
	p = round_watch_api(r);
	rc = replace_pods(r, &s, err);
	round_tell_outage(r, p, since_ms);
	return rc;
}

STEP(upgrade_all, .name = "upgrade", .doing = "upgrading the control plane",
     .action = "upgrade the control plane", .done = "upgraded the control plane",
     .check = check_plane, .apply = upgrade_plane);

static struct kube *open_etcd(struct run *r, struct node *host, struct err *err)
{
	return hosted_open_etcd(r->hosted, host, err);
}

static void list_members(const struct hosted *g, const char *dir, const json_t *settings,
			 struct upgrade_etcd *e)
{
	auto_hosted_view struct hosted_view view = {};

	hosted_look_at_etcd(g, &view);
	for (const struct hosted_replica *r = view.v; r < view.v + view.n; r++) {
		struct upgrade_member m = {
			.node = r->host,
			.dir = dir,
			.snapshot_count = kube_text(settings,
						    "etcd/local/extraArgs/snapshot-count"),
		};

		snprintf(m.version, sizeof(m.version), "%s", r->etcd.version);
		if (r->host->remote)
			upgrade_add_member(e, &m);
	}
}

/* Only an upgrade changes etcd's image here, so there is no step for its patch release. */
static int check_patch(struct run *r, const struct upgrade_etcd *e, struct err *err)
{
	const char *tag = upgrade_find_etcd_patch(e);

	if (upgrade_breaks_etcd(r, e)) {
		PROBLEM(&r->all, "hosted-etcd-too-old",
			"after the upgrade, etcd can take members of etcd 3.5.23 and older for "
			"learners, and then does not start\n"
			"set etcd.local.imageTag to 3.5.32-0 in the kubeadm file, and remove it "
			"again after this upgrade");
		return problem_stop(r, err);
	}
	if (tag)
		run_warn(&r->all,
			 "etcd's guide asks for %s before %s; to follow it, set "
			 "etcd.local.imageTag to that in the kubeadm file for one upgrade",
			 tag, e->next);
	return 0;
}

static int prepare_etcd(struct run *r, struct err *err)
{
	AUTO(steps_release_settings) struct steps_settings s = { .has = NULL };
	auto_upgrade_etcd struct upgrade_etcd e = { .open = open_etcd };
	auto_json json_t *stored = hosted_settings(r->hosted);
	auto_free char *dir = buf_text("%s/etcd", r->hosted->dir);

	if (steps_read_settings(r, &s, err) < 0)
		return -1;
	const char *pin = kube_text(r->file_ignored ? stored : s.wanted, "etcd/local/imageTag");

	e.next = *pin ? pin : releases_get(r->opt.upgrade.version)->etcd;
	list_members(r->hosted, dir, stored, &e);
	if (check_patch(r, &e, err) < 0 || upgrade_check_logs(r, &e, err) < 0)
		return -1;
	return upgrade_renew_logs(r, &e, err);
}

int upgrade_hosted(struct run *r, struct err *err)
{
	const char *version = r->opt.upgrade.version;

	if (prepare_etcd(r, err) < 0 || hosted_import(r->hosted, r->kit, version, err) < 0 ||
	    hosted_import(r->hosted, r->opt.upgrade.archives, version, err) < 0)
		return -1;
	if (hosted_publish(r, err) < 0) /* the workers' kubeadm reads it */
		return -1;
	return upgrade_all(&r->all, err);
}
