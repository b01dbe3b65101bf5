/* The settings of a control plane that runs as pods of another cluster. */
#include <string.h>

#include "hosted/hosted.h"
#include "settings/parts.h"

int settings_list_hosted(const struct run *r, struct strs *lags, struct strs *edits,
			 struct err *err)
{
	auto_json json_t *has = hosted_files(r->hosted), *wanted = tree_encode(&r->settings->files);
	int is_outdated = hosted_is_outdated(r->hosted, err);
	const char *path;

	PLANE_EACH(path, wanted)
		if (!json_equal(json_object_get(has, path), json_object_get(wanted, path)))
			strs_printf(lags, "%s %s", path,
				    settings_describe_file(path, json_object_get(has, path)));
	if (is_outdated > 0)
		strs_add(lags, "a change has not reached all replicas");
	else if (hosted_is_unproven(r->hosted))
		strs_add(lags, "a change has not passed the proof");
	hosted_list_edits(r->hosted, edits);
	return is_outdated < 0 ? -1 : 0;
}

int settings_check_hosted(struct run *r, struct err *err)
{
	auto_json json_t *files = tree_encode(&r->settings->files);
	const struct hosted_wish wish = { .settings = r->settings->target, .files = files };
	const char *unordered = hosted_find_unordered(r->hosted, &wish);

	if (!unordered)
		return hosted_guard(r->hosted, &wish, err);
	settings_refuse_order(&r->all, unordered);
	return 0;
}

static bool has_new_settings(const struct settings *s, struct node *all)
{
	bool has_any = false;

	for (size_t i = 0; i < s->keys.n; i++) {
		const char *key = s->keys.v[i];
		auto_free char *text = plane_describe(s->read.has, s->target, key);

		if (plane_doc_of(key) != PLANE_CLUSTER || plane_agree(s->read.has, s->target, key))
			continue;
		run_todo(all, "%s", text);
		has_any = true;
	}
	return has_any;
}

static int check_plane(struct node *all, struct err *err)
{
	const struct run *r = all->run;
	auto_strs struct strs lags = STRS_INIT, edits = STRS_INIT;

	if (r->settings->has_new_plane)
		return 1;
	if (settings_list_hosted(r, &lags, &edits, err) < 0)
		return -1;
	for (size_t i = 0; i < lags.n; i++)
		run_todo(all, "%s", lags.v[i]);
	if (!has_new_settings(r->settings, all) && !lags.n && !(edits.n && r->opt.discards_edits))
		return 1;
	if (edits.n && !r->opt.discards_edits)
		return err_set(err, ERR_FAILED,
			       "%s; add that to the kubeadm file, or use --discard-edits",
			       edits.v[0]);
	return 0;
}

static int change_plane(struct node *all, struct err *err)
{
	struct run *r = all->run;
	auto_json json_t *files = tree_encode(&r->settings->files);
	struct hosted_wish wish = { .settings = r->settings->target, .files = files };
	auto_strs struct strs edits = STRS_INIT;
	bool is_broken = false;
	int rc;

	if (r->settings->only_ring)
		json_object_update_missing_new(files, hosted_files(r->hosted));
	hosted_list_edits(r->hosted, &edits);
	wish.restarts = edits.n;
	rc = hosted_change(r->hosted, &wish, &is_broken, err);
	r->settings->has_broken = is_broken;
	r->settings->has_new_plane = r->settings->has_new_manager = rc == 0;
	return rc;
}

static int revert_plane(struct node *all, struct err *err)
{
	return hosted_revert(all->run->hosted, err);
}

STEP(change, .name = "hosted-settings", .doing = "changing the control plane's settings",
     .action = "change the control plane's settings",
     .done = "changed the control plane's settings", .check = check_plane, .apply = change_plane);
STEP(revert, .name = "hosted-undo", .doing = "restoring the control plane's settings",
     .action = "restore the control plane's settings", .apply = revert_plane);

int settings_change_hosted(struct run *r, struct err *err)
{
	return change(&r->all, err);
}

int settings_undo_hosted(struct run *r, struct err *err)
{
	return revert(&r->all, err);
}
