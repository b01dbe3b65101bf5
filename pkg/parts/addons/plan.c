/* Works out the next revision of a release, from what its chart renders in the cluster. */
#include <string.h>

#include "addons/chart.h"

void plan_release(struct plan *p)
{
	json_decref(p->objects);
	json_decref(p->hooks);
	json_decref(p->old);
	json_decref(p->live);
	strs_release(&p->kept.values);
	strs_release(&p->kept.whole);
	strs_release(&p->restarted);
	free(p->kept.renewal);
	free(p->kept.obstacle);
}

json_t *plan_read_manifest(const struct run *r, int revision, struct err *err)
{
	auto_json json_t *objects = MUST(json_array());
	auto_wipe struct buf text = BUF_INIT;
	const struct helm_order order = { "manifest", revision, .out = &text };

	if (revision && helm_run(r, &order, err) < 0) {
		(void)err_wrap(err, "cannot read the release of %s", r->addons->current->name);
		return nullptr;
	}
	return addon_parse_rendered(buf_str(&text), objects, err) < 0 ? nullptr : TAKE(objects);
}

static int read_template(const char *text, struct plan *p, struct err *err)
{
	auto_json json_t *all = MUST(json_array());
	json_t *object;

	if (addon_parse_rendered(text, all, err) < 0)
		return -1;
	JSON_EACH(object, all)
		json_array_append(*addon_annotation(object, "helm.sh/hook") ? p->hooks : p->objects,
				  object);
	return 0;
}

static int read_release(const struct run *r, const char *text, struct plan *p, struct err *err)
{
	auto_json json_t *release = json_loads(text, JSON_ALLOW_NUL | JSON_DECODE_INT_AS_REAL,
					       nullptr);
	json_t *hook;

	if (!json_is_object(release))
		return err_set(err, ERR_REMOTE, "cannot %s %s: helm has printed no JSON", p->how,
			       r->addons->current->name);
	JSON_EACH(hook, json_find(release, "hooks"))
		if (addon_parse_rendered(kube_text(hook, "manifest"), p->hooks, err) < 0)
			return -1;
	return addon_parse_rendered(kube_text(release, "manifest"), p->objects, err);
}

/* Sets the objects and hooks. In a dry run, an upgrade may have no release yet. */
static int render(const struct run *r, struct plan *p, struct err *err)
{
	bool is_early = !strcmp(p->how, "upgrade") && !r->addons->release.good;
	auto_wipe struct buf text = BUF_INIT;
	const struct helm_order order = { is_early ? "template" : p->how,
					  .option = "--dry-run=server", .out = &text };

	if (helm_run(r, &order, err) < 0)
		return err_wrap(err, "cannot %s %s", p->how, r->addons->current->name);
	p->objects = MUST(json_array());
	p->hooks = MUST(json_array());
	return is_early ? read_template(buf_str(&text), p, err) :
			  read_release(r, buf_str(&text), p, err);
}

/* Returns the objects, and the hooks that will run. The caller frees the list. */
static json_t *list_due(const struct plan *p)
{
	json_t *all = MUST(json_copy(p->objects)), *hook;

	JSON_EACH(hook, p->hooks)
		if (chart_is_hook(hook, p->how))
			json_array_append(all, hook);
	return all;
}

static int look(struct run *r, struct plan *p, struct err *err)
{
	const char *space = r->addons->current->inv->space;
	json_t *object;

	p->old = p->old ?: plan_read_manifest(r, r->addons->release.good, err);
	if (!p->old || render(r, p, err) < 0)
		return -1;
	auto_json json_t *all = list_due(p);

	JSON_EACH(object, p->old)
		if (!addon_find(all, object, space))
			json_array_append(all, object);
	return (p->live = addon_read_objects(r, all, err)) ? 0 : -1;
}

static bool is_foreign(const struct addon *a, const json_t *live)
{
	const char *release = addon_annotation(live, "meta.helm.sh/release-name");

	if (addon_is(live, "Namespace"))
		return false;
	if (!*release) /* an object that has only a name has no manager */
		return json_array_size(json_find(live, "metadata.managedFields")) &&
		       !addon_is_from_hactl(live);
	return strcmp(release, helm_release_name(a)) != 0 ||
	       strcmp(addon_annotation(live, "meta.helm.sh/release-namespace"), a->inv->space) != 0;
}

/* Takes the place of Helm's own check, which would also refuse what hactl has applied. */
static int check_owners(const struct addon *a, const struct plan *p, struct err *err)
{
	json_t *object;

	JSON_EACH(object, p->objects) {
		const json_t *live = addon_find(p->live, object, a->inv->space);

		if (live && !addon_find(p->old, object, a->inv->space) && is_foreign(a, live))
			return err_set(err, ERR_REMOTE,
				       "cannot %s %s: " ADDON_OBJECT " exists, and is not part of "
				       "its release; delete it, or give it the annotations "
				       "meta.helm.sh/release-name=%s and "
				       "meta.helm.sh/release-namespace=%s",
				       p->how, a->name, ADDON_OBJECT_OF(object),
				       helm_release_name(a), a->inv->space);
	}
	return 0;
}

/* Helm 3 does not let hactl edit hooks. */
static int check_hooks(const struct addons *all, const struct plan *p, const json_t *before,
		       struct err *err)
{
	json_t *hook;

	JSON_EACH(hook, p->hooks)
		if (all->helm == 3 && !json_equal(hook, json_array_get(before, hook_at)))
			return err_set(err, ERR_REMOTE,
				       "cannot %s %s: with Helm 3, its hook " ADDON_OBJECT
				       " would get a new generated value; install Helm 4, or set "
				       "that value in the chart's values",
				       p->how, all->current->name, ADDON_OBJECT_OF(hook));
	return 0;
}

static void add_missing_keys(json_t *known, const json_t *secret, const char *field)
{
	const char *key;
	json_t *value;

	json_object_foreach(json_find(secret, field), key, value)
	{
		auto_wipe struct buf text = BUF_INIT;
		auto_json json_t *entry = json_pack("{s:{s:O}}", field, key, value);

		if (!chart_read_secret(known, key, &text))
			json_object_update_recursive(known, entry);
	}
}

/* A revision that was rolled back may have written data with a password that only it has. */
static int add_undone(const struct run *r, json_t *known, struct err *err)
{
	auto_json json_t *undone = plan_read_manifest(r, r->addons->release.undone, err);
	json_t *object;

	JSON_EACH(object, undone) {
		json_t *own = addon_find(known, object, r->addons->current->inv->space);

		if (!own)
			json_array_append(known, object);
		else if (addon_is(object, "Secret")) {
			add_missing_keys(own, object, "data");
			add_missing_keys(own, object, "stringData");
		}
	}
	return undone ? 0 : -1;
}

/* The last revision has the values of an object that was deleted. */
static int keep_generated(struct run *r, struct plan *p, struct err *err)
{
	auto_json json_t *known = MUST(json_deep_copy(p->live)), *hooks = json_deep_copy(p->hooks);
	auto_plan struct plan second = { .how = p->how };
	const char *space = r->addons->current->inv->space;

	json_array_extend(known, p->old);
	if (!json_array_size(known))
		return 0;
	if (add_undone(r, known, err) < 0 || render(r, &second, err) < 0)
		return -1;
	auto_json json_t *now = list_due(p), *again = list_due(&second);

	p->kept.obstacle = renewal_find_obstacle(r->addons, p->hooks, second.hooks,
						 p->kept.is_takeover ? "upgrade" : p->how);
	chart_keep_generated(now, again, known, space, &p->kept);
	p->is_edited = p->kept.values.n;
	if (!p->kept.is_takeover)
		renewal_restart_pods(p, now, again, space);
	return check_hooks(r->addons, p, hooks, err);
}

int plan_change(struct run *r, struct plan *p, struct err *err)
{
	p->how = r->addons->release.good || p->old ? "upgrade" : "install";
	if (look(r, p, err) < 0 || check_owners(r->addons->current, p, err) < 0)
		return -1;
	return keep_generated(r, p, err);
}

/* What is missing is created, as for any unchanged addon. Otherwise an upgrade follows. */
int plan_takeover(struct run *r, struct plan *p, struct err *err)
{
	const struct addon *a = r->addons->current;
	bool has_changed = release_changes_objects(a, &r->addons->release), has_any = false;
	auto_json json_t *first = MUST(json_array());
	json_t *object;

	p->how = "install";
	p->kept.is_takeover = true;
	if (look(r, p, err) < 0 ||
	    (has_changed ? check_owners(a, p, err) : keep_generated(r, p, err)) < 0)
		return -1;
	p->needs_upgrade = has_changed || (p->kept.renewal && !p->kept.obstacle);
	JSON_EACH(object, p->objects) {
		const json_t *live = addon_find(p->live, object, a->inv->space);

		has_any |= live && !addon_is(live, "Namespace");
		if (live)
			json_array_append_new(first, chart_describe_live(live, object));
		else if (!p->needs_upgrade && !addon_is(object, "Job") &&
			 *json_find_text(object, "metadata.name"))
			json_array_append(first, object);
	}
	json_decref(p->objects);
	p->objects = TAKE(first);
	p->is_edited = true;
	return has_any;
}

int plan_after_takeover(struct run *r, struct plan *first, struct plan *p, struct err *err)
{
	p->old = TAKE(first->objects);
	if (first->needs_upgrade)
		return plan_change(r, p, err);
	p->objects = json_incref(p->old);
	p->live = TAKE(first->live);
	return 0;
}
