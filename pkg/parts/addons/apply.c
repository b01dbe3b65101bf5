/* The step that installs an addon. */
#include <string.h>

#include "addons/chart.h"
#include "cluster/begun.h"

/* Returns the objects that kubectl applies: all but those of a release. */
static json_t *list_own(const struct addons *all)
{
	const struct addon *a = all->current;
	json_t *own = MUST(json_array()), *object;

	JSON_EACH(object, a->objects)
		if (all->precedes_helm || object_at < a->chart.start || object_at >= a->chart.end)
			json_array_append(own, object);
	return own;
}

static bool is_for_plugin(const struct addons *all)
{
	return all->current == &all->policies || all->current < all->v + addons_count_early(all);
}

/* A hook's pod may need the network that its own chart brings. So kubectl creates the objects
 * first, and Helm takes them over, with the hooks, once the nodes are Ready. */
static void choose_order(struct addons *all)
{
	struct addon *a = all->current;

	all->precedes_helm = a->chart.path && all->release.work == RELEASE_INSTALL &&
			     is_for_plugin(all) && !all->has_ready_nodes && chart_needs_network(a);
	a->chart.is_put_off |= all->precedes_helm;
	for (size_t i = a->chart.start; all->precedes_helm && i < a->chart.end; i++)
		release_claim(a, json_array_get(a->objects, i));
}

/* Returns 1 if none of the objects is missing. */
static int find_missing(struct run *r, const json_t *objects, json_t **missing, struct err *err)
{
	json_t *object;

	if (!(*missing = addon_find_missing(r, objects, err)))
		return -1;
	JSON_EACH(object, *missing)
		run_todo(&r->all, "would create " ADDON_OBJECT " again", ADDON_OBJECT_OF(object));
	return !json_array_size(*missing);
}

static int check_release(struct run *r, struct err *err)
{
	struct addons *all = r->addons;

	if (!all->current->chart.path || all->precedes_helm)
		return 1;
	if (all->release.work != RELEASE_NOTHING)
		return release_preview(r, err);
	auto_json json_t *objects = release_list_objects(r, err);
	int is_whole = objects ? find_missing(r, objects, &all->lost, err) : -1,
	    is_valid = is_whole < 0 ? -1 : release_check_certificates(r, objects, err);

	return is_valid < 0 ? -1 : is_whole && is_valid;
}

/* Of an addon that has not changed, only what is missing is applied. That keeps the user's edits.
 */
static int check_addon(struct node *n, struct err *err)
{
	struct run *r = n->run;
	struct addons *all = r->addons;
	const struct addon *a = all->current;
	auto_buf struct buf digest = BUF_INIT;
	int own_rc = 0, release_rc;

	json_decref(TAKE(all->due));
	json_decref(TAKE(all->lost));
	all->renews = false;
	if (addon_read_record(r, a, &digest, err) < 0 ||
	    (a->chart.path && release_read(r, a, &all->release, err) < 0))
		return -1;
	choose_order(all);
	auto_json json_t *own = list_own(all);

	if (all->precedes_helm ? digest.len > 0 : !strcmp(buf_str(&digest), a->digest))
		own_rc = find_missing(r, own, &all->due, err);
	else if (json_array_size(all->due = TAKE(own)) && (!a->chart.path || all->precedes_helm))
		run_todo(n, "would apply %zu objects", json_array_size(all->due));
	if (own_rc < 0 || (release_rc = check_release(r, err)) < 0)
		return -1;
	return own_rc && release_rc;
}

/* Returns whether a Deployment comes before this place in the current addon, or in an earlier one.
 * An operator may define its resources only when it starts. */
static bool follows_operator(const struct addons *all, size_t end)
{
	for (const struct addon *a = all->v; a < all->current; a++)
		if (addon_has(a->objects, "Deployment"))
			return true;
	for (size_t i = 0; i < end; i++)
		if (addon_is(json_array_get(all->current->objects, i), "Deployment"))
			return true;
	return false;
}

int addon_mark_nodes(struct run *r, struct err *err)
{
	if (!is_for_plugin(r->addons))
		return 0;
	for (struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (n->target && n->remote && !n->failed && cluster_has(n) &&
		    strcmp(n->facts.untested ?: "", "plugin") != 0 &&
		    begun_set_untested(n, "plugin", err) < 0)
			return err_wrap(err, "%s", n->name);
	return 0;
}

static bool awaits_operator(const struct addons *all, const json_t *objects, size_t end)
{
	return is_for_plugin(all) && addon_has_custom(objects) && follows_operator(all, end);
}

/* Applies what is due of the objects before end, and takes it off that list. */
static int apply_file(struct run *r, size_t end, struct err *err)
{
	struct addons *all = r->addons;
	auto_json json_t *now = MUST(json_array()), *later = MUST(json_array());
	size_t n = 0;
	json_t *object;

	JSON_EACH(object, all->current->objects)
		if (object == json_array_get(all->due, n))
			json_array_append(object_at < end ? now : later,
					  json_array_get(all->due, n++));
	if (!json_array_size(now))
		return 0;
	if (addon_mark_nodes(r, err) < 0 ||
	    addon_apply_objects(r, now, all->due, awaits_operator(all, now, end), err) < 0)
		return -1;
	json_decref(all->due);
	all->due = TAKE(later);
	return 0;
}

static int apply_release(struct run *r, struct err *err)
{
	struct addons *all = r->addons;
	const struct addon *a = all->current;
	struct addon_tries tries = { .awaits_operator = awaits_operator(all, a->objects, 0) };
	bool restarts = json_array_size(all->lost) || release_changes_objects(a, &all->release);

	if (apply_file(r, a->chart.start, err) < 0 || (restarts && addon_mark_nodes(r, err) < 0))
		return -1;
	if (json_array_size(all->lost) &&
	    addon_apply_objects(r, all->lost, all->lost, false, err) < 0)
		return -1;
	while (release_apply(r, err) < 0) {
		if (!addon_may_retry(r, &tries, err->msg))
			return -1;
		err_clear(err);
	}
	return 0;
}

static int apply_addon(struct node *n, struct err *err)
{
	struct run *r = n->run;
	const struct addons *all = r->addons;
	const struct addon *a = all->current;

	if (a->chart.path && !all->precedes_helm && apply_release(r, err) < 0)
		return -1;
	for (size_t i = 0; i < a->inv->nmanifests; i++)
		if (apply_file(r, a->starts[i], err) < 0)
			return -1;
	if (apply_file(r, json_array_size(a->objects), err) < 0)
		return -1;
	return addon_write_record(r, a, all->precedes_helm ? RELEASE_BEGUN : a->digest,
				  a->chart.path ? all->release.last : -1, err);
}

struct verb {
	const char *doing, *action, *done;
};

/* The step reports it if the release cannot be read. */
static struct verb choose_verb(const struct run *r, const struct addon *a)
{
	auto_err struct err ignored = ERR_INIT;
	struct chart_release release;

	if (!a->chart.path || release_read(r, a, &release, &ignored) < 0 ||
	    release.work == RELEASE_INSTALL)
		return (struct verb){ "installing", "install", "installed" };
	if (release_changes_objects(a, &release))
		return (struct verb){ "upgrading", "upgrade", "upgraded" };
	return (struct verb){ "updating", "update", "updated" };
}

int addon_install(struct run *r, struct addon *a, struct err *err)
{
	const struct verb verb = choose_verb(r, a);
	auto_free char *doing = buf_text("%s %s", verb.doing, a->name),
		       *action = buf_text("%s %s", verb.action, a->name),
		       *done = buf_text("%s %s", verb.done, a->name);
	const struct step step = { .name = a->is_plugin ? "network-plugin" : "addon",
				   .doing = doing,
				   .action = action,
				   .done = done,
				   .check = check_addon,
				   .apply = apply_addon };
	int rc;

	r->addons->current = a;
	rc = run_step(&r->all, &step, err);
	run_flush(r); /* events borrow the step's texts */
	return rc;
}

static int install_range(struct run *r, const char *phase, size_t start, size_t end,
			 struct err *err)
{
	if (start < end)
		run_phase(r, phase);
	for (size_t i = start; i < end; i++)
		if (addon_install(r, &r->addons->v[i], err) < 0)
			return -1;
	return 0;
}

/* A hosted cluster has no node for an operator until its workers have joined. */
static size_t count_before_join(const struct run *r)
{
	const struct addon *first = r->addons->v;

	return first->is_plugin && !(r->hosts && addon_has_custom(first->objects));
}

int addons_install_plugin(struct run *r, struct err *err)
{
	if (r->addons && install_range(r, "network-plugin", 0, count_before_join(r), err) < 0)
		return -1;
	return addon_apply_policies(r, err);
}

int addons_start_plugin(struct run *r, struct err *err)
{
	if (!r->addons)
		return 0;
	return install_range(r, "network-plugin", count_before_join(r),
			     addons_count_early(r->addons), err);
}

int addons_install_others(struct run *r, struct err *err)
{
	if (!r->addons)
		return 0;
	r->addons->has_ready_nodes = true;
	for (size_t i = 0; i < r->addons->n; i++)
		if (r->addons->v[i].chart.is_put_off &&
		    install_range(r, "network-plugin", i, i + 1, err) < 0)
			return -1;
	return install_range(r, "addons", addons_count_early(r->addons), r->addons->n, err);
}
