/* What the user reads about the plan for a release. */
#include "addons/chart.h"

void plan_warn_of_obstacle(const struct run *r, const struct plan *p)
{
	if (p->kept.renewal && p->kept.obstacle)
		run_warn(&r->all, "%s: cannot replace the generated certificates, although %s: %s",
			 r->addons->current->name, p->kept.renewal, p->kept.obstacle);
}

void plan_warn_of_kept(const struct run *r, const struct plan *p)
{
	plan_warn_of_obstacle(r, p);
	for (size_t i = 0; i < p->kept.whole.n; i++)
		run_warn(&r->all,
			 "%s: %s stays as it is, because it has a generated part; to change the "
			 "rest, set that part in the chart's values",
			 r->addons->current->name, p->kept.whole.v[i]);
}

/* An earlier hactl has left them out, and no upgrade makes up for that. */
void plan_warn_of_hooks(const struct run *r, const struct plan *p)
{
	const struct addon *a = r->addons->current;
	auto_strs struct strs hooks = STRS_INIT;
	json_t *hook;

	JSON_EACH(hook, p->hooks)
		if (chart_is_hook(hook, "install") && !chart_is_hook(hook, "upgrade") &&
		    !addon_find(p->live, hook, a->inv->space))
			strs_printf(&hooks, ADDON_OBJECT, ADDON_OBJECT_OF(hook));
	auto_free char *names = strs_join(&hooks, ", ");

	if (hooks.n)
		run_warn(&r->all,
			 "%s: these install hooks have never run: %s; if it needs them, apply them "
			 "from 'helm get hooks -n %s %s'",
			 a->name, names, a->inv->space, helm_release_name(a));
}

void plan_show(const struct run *r, const struct plan *p)
{
	const char *space = r->addons->current->inv->space;
	json_t *object;

	JSON_EACH(object, p->objects) {
		bool exists = addon_find(p->live, object, space);

		if (!exists || !json_equal(object, addon_find(p->old, object, space)))
			run_todo(&r->all, "would %s " ADDON_OBJECT, exists ? "change" : "create",
				 ADDON_OBJECT_OF(object));
	}
	JSON_EACH(object, p->old)
		if (!addon_find(p->objects, object, space) && addon_find(p->live, object, space))
			run_todo(&r->all,
				 "would leave " ADDON_OBJECT ", which the chart no longer has",
				 ADDON_OBJECT_OF(object));
	JSON_EACH(object, p->hooks)
		if (chart_is_hook(object, p->how))
			run_todo(&r->all, "would run the hook " ADDON_OBJECT "%s",
				 ADDON_OBJECT_OF(object),
				 json_find_text(object, "metadata.generateName"));
	for (size_t i = 0; i < p->kept.values.n; i++)
		run_todo(&r->all, "would keep the generated value of %s", p->kept.values.v[i]);
	if (chart_renews(&p->kept))
		run_todo(&r->all, "would replace the generated certificates, because %s",
			 p->kept.renewal);
	for (size_t i = 0; i < p->restarted.n; i++)
		run_todo(&r->all, "would restart %s", p->restarted.v[i]);
	plan_warn_of_kept(r, p);
}

void plan_note_generated(const struct run *r, const struct plan *p)
{
	auto_free char *kept = strs_join(&p->kept.values, ", "),
		       *restarted = strs_join(&p->restarted, ", ");
	const char *name = r->addons->current->name;

	if (*kept)
		run_note(&r->all, "%s: kept the generated values of %s", name, kept);
	if (*restarted)
		run_note(&r->all, "%s: restarted %s", name, restarted);
	if (chart_renews(&p->kept))
		run_note(&r->all,
			 "%s: replaced the generated certificates, because %s; restart any %spod "
			 "that has loaded the old ones",
			 name, p->kept.renewal, *restarted ? "other " : "");
}
