#include "snapshot/export.h"

#include <string.h>

#include "base/pattern.h"
#include "cluster/api.h"
#include "hosted/hosted.h"
#include "kube/client.h"
#include "snapshot/sandbox.h"

enum { FIRST_PAGE = 64, LARGEST_PAGE = 512 }; /* objects */

struct export {
	struct run *run;
	const struct export_wish *wish;
	struct sandbox box;
	json_t *resources; /* entries of the discovery, with apiVersion, root and id */
	json_t *begun;     /* by id: those that one version has answered for */
	struct kube *api;  /* of the cluster itself; NULL if it does not answer */
	bool has_tried_api;
};

static void release(struct export *e)
{
	sandbox_close(&e->box);
	json_decref(e->resources);
	json_decref(e->begun);
	if (e->run->hosted)
		kube_close(e->api);
}

static void note_unread(const struct export *e, const char *id, int status, const json_t *answer)
{
	json_object_set_new(e->wish->unread, id,
			    status == 200 ? json_string("the answer is not valid JSON") :
					    json_sprintf("HTTP %d %s", status,
							 kube_text(answer, "message")));
}

/* ---- which resources there are ---- */

static bool is_named(const json_t *resource, const char *kind)
{
	auto_json json_t *word = json_string(kind);
	auto_free char *whole = buf_text("%s%s", kube_text(resource, "kind"),
					 strchrnul(kube_text(resource, "id"), '.'));

	return !strcasecmp(kind, kube_text(resource, "name")) ||
	       !strcasecmp(kind, kube_text(resource, "id")) ||
	       !strcasecmp(kind, kube_text(resource, "kind")) || !strcasecmp(kind, whole) ||
	       json_has_item(json_find(resource, "shortNames"), word);
}

static bool is_wanted(const struct export_wish *w, const json_t *resource)
{
	auto_json json_t *create = json_string("create"), *list = json_string("list");
	const json_t *verbs = json_find(resource, "verbs");
	const char *id = kube_text(resource, "id");

	if (!json_has_item(verbs, create) || !json_has_item(verbs, list))
		return false;
	if (w->kind)
		return is_named(resource, w->kind);
	if (pattern_matches("events?(.events.k8s.io)", id, 0)) /* many, and never needed */
		return false;
	return !w->space || json_is_true(json_find(resource, "namespaced")) ||
	       (!w->name && !strcmp(id, "namespaces"));
}

static int add_version(struct export *e, const char *group, const char *version, struct err *err)
{
	auto_free char *root = buf_text("/api%s/%s", *group ? "s" : "", version);
	auto_json json_t *answer = NULL;
	int status = sandbox_get(&e->box, root, &answer, err);
	json_t *resource;

	if (status < 0)
		return -1;
	if (status != 200 && status != 503) /* that of another server, which keeps its own objects
					     */
		note_unread(e, version, status, answer);
	JSON_EACH(resource, json_find(answer, "resources")) {
		json_object_update_new(resource,
				       json_pack("{s:s, s:s, s:s++}", "apiVersion", version, "root",
						 root, "id", kube_text(resource, "name"),
						 *group ? "." : "", group));
		if (is_wanted(e->wish, resource))
			json_array_append(e->resources, resource);
	}
	return 0;
}

/* As with kubectl, a kind means that of the first group that has it. */
static int discover(struct export *e, struct err *err)
{
	auto_json json_t *all = NULL;
	const json_t *group, *version;
	const char *kind = e->wish->kind;

	if (add_version(e, "", "v1", err) < 0 || sandbox_get(&e->box, "/apis", &all, err) < 0)
		return -1;
	if (!json_find(all, "groups"))
		return err_set(err, ERR_FAILED, "the temporary API server lists no groups");
	JSON_EACH(group, json_find(all, "groups")) {
		if (kind && json_array_size(e->resources))
			break;
		JSON_EACH(version, json_find(group, "versions"))
			if (add_version(e, kube_text(group, "name"),
					kube_text(version, "groupVersion"), err) < 0)
				return -1;
	}
	if (kind && !json_array_size(e->resources))
		return err_set(
			err, ERR_FAILED,
			"the snapshot has no kind '%s'; use a name from 'kubectl api-resources'",
			kind);
	return 0;
}

/* ---- volumes ---- */

static json_t *get_live(struct export *e, const char *path)
{
	auto_err struct err ignored = ERR_INIT;
	struct run *r = e->run;

	if (!e->has_tried_api && r->hosted) {
		e->api = hosted_open_api(r->hosted, &ignored);
	} else if (!e->has_tried_api) {
		r->now->seed = e->box.node;
		e->api = cluster_open_api(r, &ignored) < 0 ? NULL : r->now->api;
	}
	e->has_tried_api = true;
	if (!e->api || kube_healthy(e->api, 3000, &ignored) < 0) {
		if (r->hosted)
			kube_close(e->api);
		e->api = NULL;
	}
	return e->api ? kube_get(e->api, path, &ignored) : NULL;
}

static int check_claim(struct export *e, json_t *claim, struct err *err)
{
	auto_free char *path = kube_path("/api/v1/persistentvolumes/",
					 json_find_text(claim, "spec.volumeName"));
	auto_json json_t *live = get_live(e, path), *saved = NULL;
	auto_buf struct buf text = BUF_INIT;

	if (live && !json_object_size(live) && sandbox_get(&e->box, path, &saved, err) < 0)
		return -1;
	const char *state = export_judge_claim(claim, saved, live, &text);

	if (state)
		e->wish->warn(e->wish->ctx, claim, state, text.data);
	return 0;
}

/* ---- objects ---- */

static int add_object(struct export *e, const json_t *resource, json_t *item, struct err *err)
{
	const struct export_wish *w = e->wish;
	const char *kind = kube_text(resource, "kind"), *id = kube_text(resource, "id");
	auto_json json_t *o = json_pack("{s:s, s:s}", "apiVersion",
					kube_text(resource, "apiVersion"), "kind", kind);

	json_object_update_missing(o, item);
	if (!(w->name && w->kind) && export_is_needless(o))
		return json_object_set_new(
			w->skipped, kind,
			json_integer(json_integer_value(json_object_get(w->skipped, kind)) + 1));
	if (!strcmp(id, "namespaces") && json_find(o, "metadata.deletionTimestamp"))
		run_warn(&e->run->all,
			 "the namespace %s was being deleted; use an earlier snapshot",
			 json_find_text(o, "metadata.name"));
	if (!strcmp(id, "persistentvolumeclaims") && json_find(o, "spec.volumeName") &&
	    check_claim(e, o, err) < 0)
		return -1;
	export_tidy(o);
	return w->take(w->ctx, o, err);
}

/* Returns the path of its list, which ends with "limit=". The caller frees it. */
static char *list_path(const struct export_wish *w, const json_t *resource)
{
	bool is_in = w->space && json_is_true(json_find(resource, "namespaced"));
	const char *name = w->name                                                 ?:
				   strcmp(kube_text(resource, "id"), "namespaces") ? NULL :
										     w->space;
	auto_free char *selector = name ? kube_path("fieldSelector=metadata.name%3D", name) : NULL;

	return buf_text("%s%s%s/%s?%s&limit=", kube_text(resource, "root"),
			is_in ? "/namespaces/" : "", is_in ? w->space : "",
			kube_text(resource, "name"), selector ?: "");
}

/* No webhook can convert a custom resource here, so only the version in which it is stored works.
 */
static int add_resource(struct export *e, const json_t *resource, struct err *err)
{
	auto_free char *list = list_path(e->wish, resource), *next = strs_copy("");
	const char *id = kube_text(resource, "id");

	for (int limit = FIRST_PAGE; next;) {
		auto_free char *path = buf_text("%s%d%s", list, limit, next);
		auto_json json_t *page = NULL;
		int status = sandbox_get(&e->box, path, &page, err);
		json_t *item;

		if (status < 0)
			return -1;
		if (status == SANDBOX_TOO_LARGE && limit > 1) {
			limit = limit / 16 ?: 1;
			continue;
		}
		if (status != 200 || !page) {
			note_unread(e, id, status, page);
			return 0;
		}
		json_object_set_new(e->begun, id, json_true());
		json_object_del(e->wish->unread, id);
		JSON_EACH(item, json_find(page, "items"))
			if (add_object(e, resource, item, err) < 0)
				return -1;
		free(next);
		const char *token = json_find_text(page, "metadata.continue");

		next = *token ? kube_path("&continue=", token) : NULL;
		if (limit < LARGEST_PAGE && json_dumpb(page, NULL, 0, 0) < 2 << 20)
			limit *= 2;
	}
	return 0;
}

int export_objects(struct run *r, const struct export_wish *w, struct err *err)
{
	/* a pod needs its ServiceAccount */
	static const char *const order[] = { "namespaces", "customresourcedefinitions.*", "!(pods)",
					     "pods" };
	AUTO(release) struct export e = { r, w, .resources = json_array(), .begun = json_object() };
	const json_t *resource;

	if (sandbox_open(r, w->snapshot, true, &e.box, err) < 0 || discover(&e, err) < 0)
		return -1;
	run_flush(r);
	for (size_t i = 0; i < countof(order); i++)
		JSON_EACH(resource, e.resources) {
			const char *id = kube_text(resource, "id");

			if (pattern_matches(order[i], id, 0) && !json_object_get(e.begun, id) &&
			    add_resource(&e, resource, err) < 0)
				return -1;
		}
	return 0;
}
