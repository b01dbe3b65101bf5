/* Installs, takes over and upgrades a chart's release. */
#include <string.h>
#include <sys/param.h>

#include "addons/chart.h"
#include "base/number.h"
#include "kube/object.h"

#define SECRETS "/api/v1/namespaces/%s/secrets"
#define NOT_OURS "unknown" /* the digest of a revision that another helm has made */

/* ---- what the cluster has ---- */

static void read_revisions(const json_t *secrets, struct chart_release *out)
{
	int deployed = 0, superseded = 0, uninstalled = 0, failed = 0;
	json_t *secret;

	JSON_EACH(secret, secrets) {
		const char *status = json_find_text(secret, "metadata.labels.status");
		int revision = number_at(json_find_text(secret, "metadata.labels.version"));

		if (revision > out->last) {
			out->last = revision;
			out->is_pending = strstr(status, "pending") ||
					  !strcmp(status, "uninstalling");
		}
		deployed = MAX(deployed, strcmp(status, "deployed") ? 0 : revision);
		superseded = MAX(superseded, strcmp(status, "superseded") ? 0 : revision);
		uninstalled = MAX(uninstalled, strcmp(status, "uninstalled") ? 0 : revision);
		failed = MAX(failed,
			     strcmp(status, "failed") && !strstr(status, "pending") ? 0 : revision);
	}
	out->good = uninstalled == out->last ? 0 : deployed ?: superseded;
	out->undone = failed == out->good - 1 ? failed : 0;
}

/* Helm has a Secret for each revision. */
static int list_revisions(struct kube *k, const struct addon *a, struct chart_release *out,
			  struct err *err)
{
	auto_free char *path = buf_text(SECRETS "?labelSelector=owner%%3Dhelm,name%%3D%s",
					a->inv->space, helm_release_name(a));
	const struct kube_request q = {
		.method = "GET", .path = path, .metadata_only = true, .lists = true
	};
	auto_answer struct kube_answer answer = {};
	int tries = 0;

	if (kube_send_patiently(k, &q, &answer, &tries, err) < 0)
		return -1;
	if (answer.status != 200)
		return kube_refused(k, &q, &answer, err);
	auto_json json_t *list = kube_parse(k, &q, &answer, err);

	read_revisions(json_find(list, "items"), out);
	return list ? 0 : -1;
}

static enum release_work choose_work(const struct addon *a, const struct chart_release *release)
{
	if (!release->good)
		return *release->digest && release->noted < 0 ? RELEASE_TAKE_OVER : RELEASE_INSTALL;
	if (strcmp(release->digest, a->digest) != 0 || release->last != release->good)
		return RELEASE_UPGRADE;
	return release->noted < 0              ? RELEASE_TAKE_OVER :
	       release->noted == release->last ? RELEASE_NOTHING :
						 RELEASE_UPGRADE;
}

int release_read(const struct run *r, const struct addon *a, struct chart_release *out,
		 struct err *err)
{
	auto_buf struct buf digest = BUF_INIT;

	*out = (struct chart_release){ .noted = -1 };
	if (r->now->api && (addon_read_record(r, a, &digest, err) < 0 ||
			    addon_read_revision(r, a, &out->noted, err) < 0 ||
			    list_revisions(r->now->api, a, out, err) < 0))
		return -1;
	(void)snprintf(out->digest, sizeof(out->digest), "%s", buf_str(&digest));
	out->work = choose_work(a, out);
	return 0;
}

static bool is_begun(const struct chart_release *release)
{
	return !strncmp(release->digest, RELEASE_BEGUN, strlen(RELEASE_BEGUN));
}

static char *name_begun(const struct addon *a)
{
	return buf_text(RELEASE_BEGUN " %.32s", a->digest);
}

const char *release_describe(const struct addon *a, const struct chart_release *release)
{
	if (is_begun(release))
		return "its installation has not finished";
	if (release->work == RELEASE_INSTALL)
		return "it has no release yet";
	if (strcmp(release->digest, a->digest) != 0)
		return "its chart or its values have changed";
	return release->work == RELEASE_TAKE_OVER ? "it is not a Helm release yet" :
						    "its release was changed with helm";
}

bool release_changes_objects(const struct addon *a, const struct chart_release *release)
{
	return release->work != RELEASE_NOTHING &&
	       (release->work != RELEASE_TAKE_OVER || strcmp(release->digest, a->digest) != 0);
}

void release_claim(const struct addon *a, json_t *object)
{
	auto_json json_t *owner = json_pack("{s:{s:{s:s}, s:{s:s, s:s}}}", "metadata", "labels",
					    "app.kubernetes.io/managed-by", "Helm", "annotations",
					    "meta.helm.sh/release-name", helm_release_name(a),
					    "meta.helm.sh/release-namespace", a->inv->space);

	json_object_update_recursive(object, owner);
}

json_t *release_list_objects(const struct run *r, struct err *err)
{
	const struct addon *a = r->addons->current;
	json_t *objects = plan_read_manifest(r, r->addons->release.good, err), *object;

	JSON_EACH(object, objects)
		release_claim(a, object);
	addon_fill_namespaces(objects, a->inv->space);
	return objects;
}

/* hactl holds the cluster's lock, so its own helm has ended. */
static int check_pending(const struct addons *all, struct err *err)
{
	const struct chart_release *release = &all->release;
	const char *name = helm_release_name(all->current);

	if (!release->is_pending || release->work == RELEASE_TAKE_OVER || is_begun(release))
		return 0;
	return err_set(
		err, ERR_REMOTE,
		"cannot change %s: another helm has not finished revision %d; wait for it, or "
		"run 'kubectl -n %s delete secret sh.helm.release.v1.%s.v%d' if it has ended",
		all->current->name, release->last, all->current->inv->space, name, release->last);
}

/* ---- a dry run ---- */

static int plan_all(struct run *r, struct plan *p, struct err *err)
{
	const struct chart_release *release = &r->addons->release;
	auto_plan struct plan first = {};
	int rc = release->work == RELEASE_TAKE_OVER ? plan_takeover(r, &first, err) : 0;

	if (rc <= 0)
		return rc < 0 ? -1 : plan_change(r, p, err);
	plan_warn_of_hooks(r, &first);
	return plan_after_takeover(r, &first, p, err);
}

/* Sets the error in n->ctx, unless an earlier change or a definition of the chart may cure it. */
static void show_change(struct node *n)
{
	struct run *r = n->run;
	struct err *err = n->ctx;
	auto_plan struct plan p = {};

	if (plan_all(r, &p, err) == 0) {
		plan_show(r, &p);
	} else if (r->would_change ||
		   (r->addons->current->chart.start && addon_lacks_definition(err->msg))) {
		run_todo(n, "before the changes above, helm reports: %s", err->msg);
		err_clear(err);
	}
}

int release_preview(struct run *r, struct err *err)
{
	const struct addons *all = r->addons;
	const struct chart_release *release = &all->release;

	if (check_pending(all, err) < 0)
		return -1;
	if (release->work == RELEASE_TAKE_OVER)
		run_todo(&r->all, "would make it a Helm release, without a restart or a hook");
	if (release_changes_objects(all->current, release))
		run_todo(&r->all, "would run helm, because %s",
			 release_describe(all->current, release));
	if (!r->now->api || !addon_find_node(r) || release->is_pending ||
	    (release->work == RELEASE_TAKE_OVER && release->good))
		return 0;
	r->all.ctx = err;
	run_show(&r->all, show_change);
	r->all.ctx = nullptr;
	return err->msg ? -1 : 0;
}

/* A chart that no longer renders must not stop a run that does not change it. */
int release_check_certificates(struct run *r, const json_t *objects, struct err *err)
{
	int rc = renewal_may_be_due(r, objects, err);
	auto_plan struct plan p = {};

	if (rc <= 0)
		return rc < 0 ? -1 : 1;
	if (plan_change(r, &p, err) < 0) {
		if (err->kind == ERR_INTERRUPTED)
			return -1;
		run_warn(&r->all, "%s: cannot renew a certificate that is due: %s",
			 r->addons->current->name, err->msg);
		err_clear(err);
		return 1;
	}
	r->addons->renews = p.kept.is_due && chart_renews(&p.kept);
	if (!r->addons->renews) {
		plan_warn_of_obstacle(r, &p);
		return 1;
	}
	run_saw("%s", p.kept.renewal);
	return release_preview(r, err);
}

/* ---- changes ---- */

static int drop_pending(const struct run *r, struct err *err)
{
	struct addons *all = r->addons;
	auto_free char *path = buf_text(SECRETS "/sh.helm.release.v1.%s.v%d",
					all->current->inv->space, helm_release_name(all->current),
					all->release.last);

	if (!all->release.is_pending)
		return 0;
	run_note(&r->all, "an earlier installation of %s was interrupted; starting it again",
		 all->current->name);
	if (kube_delete(r->now->api, path, err) < 0)
		return -1;
	return release_read(r, all->current, &all->release, err);
}

static int run_helm(struct run *r, const struct plan *p, const char *option, struct err *err)
{
	auto_json json_t *all = MUST(json_copy(p->objects));
	auto_wipe struct buf text = BUF_INIT;
	json_t *object;

	if (r->addons->helm > 3)
		json_array_extend(all, p->hooks);
	JSON_EACH(object, all) {
		buf_puts(&text, "---\n");
		yaml_from_json(object, &text);
	}
	const struct helm_order order = { p->how, .option = option,
					  .prepared = p->is_edited ? text.data : nullptr };

	return helm_run(r, &order, err);
}

/* Reads the release again, and notes that its last revision has this digest. */
static int note_revision(const struct run *r, const char *digest, struct err *err)
{
	struct addons *all = r->addons;
	auto_free char *copy = strs_copy(digest);

	if (release_read(r, all->current, &all->release, err) < 0 ||
	    addon_write_record(r, all->current, copy, all->release.last, err) < 0)
		return -1;
	return release_read(r, all->current, &all->release, err);
}

static int take_over(struct run *r, struct err *err)
{
	const struct addons *all = r->addons;
	auto_plan struct plan p = {};
	int rc = all->release.good ? 0 : plan_takeover(r, &p, err);

	if (rc < 0)
		return -1;
	if (rc > 0 && run_helm(r, &p, "--no-hooks", err) < 0)
		return err_wrap(err, "cannot make %s a Helm release", all->current->name);
	if (rc > 0)
		plan_warn_of_hooks(r, &p);
	return note_revision(r, p.needs_upgrade && p.kept.renewal ? NOT_OURS : all->release.digest,
			     err);
}

/* Helm deletes an object that the next revision lacks, or the last one in a rollback. It cannot
 * create a hook that a failure has left behind, unless the hook's policy provides for that. */
static int clear_the_way(struct run *r, const struct plan *p, struct err *err)
{
	auto_json json_t *kept = MUST(json_array()), *stale = MUST(json_array());
	const char *space = r->addons->current->inv->space;
	json_t *live;

	JSON_EACH(live, p->live) {
		const char *policy = addon_annotation(live, "helm.sh/hook-delete-policy");

		if (addon_find(p->hooks, live, space) && strstr(policy, "hook-succeeded") &&
		    !strstr(policy, "before-hook-creation"))
			json_array_append(stale, live);
		else if (r->addons->release.good &&
			 !addon_find(p->old, live, space) != !addon_find(p->objects, live, space))
			json_array_append(kept, live);
	}
	return addon_kubectl(r, "keep", kept, err) < 0 ? -1 :
							 addon_kubectl(r, "delete", stale, err);
}

/* The failed revision may have written data with a new password, so both stay, and so does their
 * namespace. */
static int keep_new_data(struct run *r, const struct plan *p, struct err *err)
{
	auto_json json_t *stores = MUST(json_array());
	json_t *object;

	JSON_EACH(object, p->objects)
		if ((addon_is(object, "Secret") || addon_is(object, "PersistentVolumeClaim") ||
		     addon_is(object, "Namespace")) &&
		    !addon_find(p->old, object, r->addons->current->inv->space))
			json_array_append(stores, object);
	auto_json json_t *live = addon_read_objects(r, stores, err);

	return live ? addon_kubectl(r, "keep", live, err) : -1;
}

/* Before Helm 4.2, the first try fails at an object that the last revision has dropped. */
static int run_rollback(const struct run *r, int revision, struct err *err)
{
	const struct helm_order order = { .how = "rollback", .revision = revision };

	if (helm_run(r, &order, err) == 0)
		return 0;
	if (!strstr(err->msg, "with the name"))
		return -1;
	err_clear(err);
	return helm_run(r, &order, err);
}

static int roll_back(struct run *r, const struct plan *p, const struct chart_release *before,
		     struct err *err)
{
	struct addons *all = r->addons;

	if (release_read(r, all->current, &all->release, err) < 0)
		return -1;
	if (all->release.last != before->last &&
	    (keep_new_data(r, p, err) < 0 || run_rollback(r, before->good, err) < 0))
		return -1;
	return note_revision(r, before->noted == before->good ? before->digest : NOT_OURS, err);
}

static int recover(struct run *r, const struct plan *p, const struct chart_release *before,
		   struct err *err)
{
	auto_free char *why = TAKE(err->msg), *outcome = nullptr;
	auto_err struct err second = ERR_INIT;
	const char *name = r->addons->current->name;

	if (err->kind == ERR_INTERRUPTED)
		return err_set(err, ERR_INTERRUPTED, "interrupted");
	if (!before->good)
		outcome = strs_copy("");
	else if (roll_back(r, p, before, &second) < 0)
		outcome = buf_text("; cannot roll back either: %s", second.msg);
	else
		outcome = buf_text("; rolled back to revision %d", before->good);
	return err_set(
		err, ERR_REMOTE,
		"cannot %s %s: %s%s; correct its values or the cause, and run 'hactl apply' again",
		p->how, name, why, outcome);
}

static int change(struct run *r, struct err *err)
{
	const struct chart_release before = r->addons->release;
	auto_free char *begun = name_begun(r->addons->current);
	auto_plan struct plan p = {};

	if (plan_change(r, &p, err) < 0 || (p.restarted.n && addon_mark_nodes(r, err) < 0) ||
	    clear_the_way(r, &p, err) < 0 ||
	    addon_write_record(r, r->addons->current, begun, before.last, err) < 0)
		return -1;
	plan_warn_of_kept(r, &p);
	if (run_helm(r, &p, nullptr, err) < 0)
		return recover(r, &p, &before, err);
	plan_note_generated(r, &p);
	return release_read(r, r->addons->current, &r->addons->release, err);
}

/* An upgrade begins at the last good revision, so it would leave what other files have added. */
static int undo_abandoned(struct run *r, struct err *err)
{
	struct chart_release before = r->addons->release;
	auto_free char *begun = name_begun(r->addons->current);
	auto_err struct err why = ERR_INIT;
	auto_plan struct plan p = {};

	if (!before.good || before.last == before.good || !is_begun(&before) ||
	    !strcmp(before.digest, begun))
		return 0;
	p.old = plan_read_manifest(r, before.good, err);
	if (!p.old || !(p.objects = plan_read_manifest(r, before.last, err)))
		return -1;
	before.last = before.noted = before.good;
	if (roll_back(r, &p, &before, &why) < 0)
		run_warn(&r->all, "cannot roll back the unfinished upgrade of %s: %s",
			 r->addons->current->name, why.msg);
	return release_read(r, r->addons->current, &r->addons->release, err);
}

int release_apply(struct run *r, struct err *err)
{
	struct addons *all = r->addons;

	if (release_read(r, all->current, &all->release, err) < 0 || check_pending(all, err) < 0 ||
	    undo_abandoned(r, err) < 0 || drop_pending(r, err) < 0 ||
	    (all->release.work == RELEASE_TAKE_OVER && take_over(r, err) < 0))
		return -1;
	return all->release.work == RELEASE_NOTHING && !all->renews ? 0 : change(r, err);
}
