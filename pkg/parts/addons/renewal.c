/* When a release can get new certificates, and which of its pods then restart. */
#include <string.h>

#include "addons/chart.h"
#include "pki/pki.h"

#define MARK "hactl/certificates" /* an annotation of pods, which changes with theirs */

/* Returns true if the object has a certificate that the other one lacks. other may be NULL. */
static bool has_other_certificate(const json_t *object, const json_t *other)
{
	auto_strs struct strs own = STRS_INIT, known = STRS_INIT;

	certs_list(object, &own);
	certs_list(other, &known);
	for (size_t i = 0; i < own.n; i++)
		if (!strs_has(&known, own.v[i]))
			return true;
	return false;
}

int renewal_may_be_due(struct run *r, const json_t *objects, struct err *err)
{
	auto_json json_t *all = MUST(json_copy((json_t *)objects)), *holders = MUST(json_array());
	auto_strs struct strs found = STRS_INIT;
	json_t *object;

	json_array_extend(all, r->addons->current->chart.hooks);
	JSON_EACH(object, all)
		if (has_other_certificate(object, nullptr))
			json_array_append(holders, object);
	auto_json json_t *live = addon_read_objects(r, holders, err);

	json_array_extend(holders, live); /* the release's own may be about to be restored */
	JSON_EACH(object, holders)
		certs_list(object, &found);
	for (size_t i = 0; i < found.n; i++)
		if (certs_is_due(found.v[i]))
			return 1;
	return live ? 0 : -1;
}

char *renewal_find_obstacle(const struct addons *all, const json_t *hooks, const json_t *again,
			    const char *event)
{
	json_t *hook;

	JSON_EACH(hook, hooks) {
		bool runs = chart_is_hook(hook, event);

		if (!has_other_certificate(hook, json_array_get(again, hook_at)))
			continue;
		if (runs && all->helm == 3)
			return buf_text("Helm 3 would give the hook " ADDON_OBJECT
					" other ones; install Helm 4",
					ADDON_OBJECT_OF(hook));
		if (!runs && !addon_is(hook, "Job") && !addon_is(hook, "Pod"))
			return buf_text("the hook " ADDON_OBJECT
					" has one, and does not run in an %s; set your own in the "
					"chart's values",
					ADDON_OBJECT_OF(hook), event);
	}
	return nullptr;
}

/* A killed run may have stored the new certificates, so the last good revision counts. */
static json_t *list_changed(const struct plan *p, const json_t *now, const json_t *again,
			    const char *space)
{
	json_t *changed = MUST(json_array()), *object;

	JSON_EACH(object, now) {
		const json_t *before = addon_find(p->old, object, space) ?:
					       addon_find(p->live, object, space);

		if ((addon_is(object, "Secret") || addon_is(object, "ConfigMap")) &&
		    has_other_certificate(object, addon_find(again, object, space)) &&
		    (before ? has_other_certificate(object, before) : chart_renews(&p->kept)))
			json_array_append(changed, object);
	}
	return changed;
}

/* A pod that reads a Secret through the API has its name in an argument. */
static json_t *make_mark(const json_t *pod, const json_t *changed)
{
	auto_free char *text = json_dumps(json_find(pod, "spec"), JSON_COMPACT);
	auto_strs struct strs used = STRS_INIT;
	json_t *object;
	char sum[65];

	JSON_EACH(object, changed)
		if (strstr(text ?: "", json_find_text(object, "metadata.name")))
			certs_list(object, &used);
	auto_free char *all = strs_join(&used, "");

	pki_sha256(all, strlen(all), sum);
	return used.n ? json_sprintf("%.16s", sum) : nullptr;
}

static void set_mark(json_t *pod, const char *mark)
{
	auto_json json_t *more = json_pack("{s:{s:{s:s}}}", "metadata", "annotations", MARK, mark);

	json_object_update_recursive(pod, more);
}

void renewal_restart_pods(struct plan *p, const json_t *now, const json_t *again, const char *space)
{
	auto_json json_t *changed = list_changed(p, now, again, space);
	json_t *object;

	JSON_EACH(object, p->objects) {
		if (!addon_is(object, "Deployment") && !addon_is(object, "DaemonSet") &&
		    !addon_is(object, "StatefulSet"))
			continue;
		json_t *pod = json_find(object, "spec.template"),
		       *old = addon_find(p->old, object, space);
		auto_json json_t *fresh = make_mark(pod, changed);
		const char *mark = json_string_value(fresh) ?:
					   addon_annotation(json_find(old, "spec.template"), MARK);

		if (*mark)
			set_mark(pod, mark);
		p->is_edited |= *mark != '\0';
		if (fresh && old &&
		    strcmp(json_find_text(object, "spec.updateStrategy.type"), "OnDelete") != 0)
			strs_printf(&p->restarted, ADDON_OBJECT, ADDON_OBJECT_OF(object));
	}
}
