/* Writes the ConfigMaps from which kubeadm configures nodes that join or are upgraded. */
#include <string.h>

#include "settings/parts.h"

/* The caller frees it. */
static char *describe_before(const struct settings *s)
{
	auto_json json_t *values = json_object(),
			 *before = json_pack("{s:O, s:o}", "values", values, "proof",
					     proof_save(s->proof));

	for (size_t i = 0; i < s->keys.n; i++) {
		json_t *value = json_object_get(s->read.has, s->keys.v[i]);

		json_object_set(values, s->keys.v[i], value ? value : json_null());
	}
	json_object_update(values, json_object_get(s->before, "values"));
	return MUST(json_dumps(before, JSON_COMPACT));
}

/* text is NULL to remove the annotations. is_done: only skipped nodes lag, so there is nothing to
 * take back. */
static int annotate(struct run *r, const char *text, bool is_done, struct err *err)
{
	auto_free char *before = text && !is_done ? describe_before(r->settings) : NULL;

	return kube_patch(r->now->api, r->settings->read.paths[PLANE_CLUSTER],
			  json_pack("{s:{s:{s:s?, s:s?}}}", "metadata", "annotations",
				    SETTINGS_PENDING, text, SETTINGS_BEFORE, before),
			  err);
}

static void add_new(struct strs *to, const struct strs *keys)
{
	for (size_t i = 0; i < keys->n; i++)
		if (!strs_has(to, keys->v[i]) && !strchr(keys->v[i], '\n'))
			strs_add(to, keys->v[i]);
}

static int mark(struct run *r, struct err *err)
{
	struct settings *s = r->settings;
	auto_free char *text = strs_join(&s->begun, "\n");

	if (!s->is_marked && !s->is_offline && !s->only_ring &&
	    annotate(r, *text ? text : NULL, settings_is_trial(r), err) < 0)
		return -1;
	s->is_marked = true;
	return 0;
}

void settings_list_begun(struct run *r)
{
	struct settings *s = r->settings;

	add_new(&s->begun, &s->pending);
	for (size_t i = 0; i < s->keys.n && !settings_is_trial(r); i++)
		if (plane_agree(s->target, s->read.wanted, s->keys.v[i]) &&
		    !settings_is_in_effect(r, s->keys.v[i]))
			add_new(&s->begun, &(struct strs){ &s->keys.v[i], 1 });
	for (size_t i = 0; i < r->n; i++)
		if (r->nodes[i].target)
			add_new(&s->begun, &s->nodes[i].lags);
	if (strs_has(&s->servers, "kube-proxy") && !strs_has(&s->begun, SETTINGS_PROXY_SERVER))
		strs_add(&s->begun, SETTINGS_PROXY_SERVER);
}

int settings_mark(struct run *r, struct err *err)
{
	int rc;

	pthread_mutex_lock(&r->lock);
	rc = mark(r, err);
	pthread_mutex_unlock(&r->lock);
	return rc;
}

static void drop_proxy(struct strs *keys)
{
	struct strs rest = STRS_INIT;

	for (size_t i = 0; i < keys->n; i++)
		if (plane_doc_of(keys->v[i]) != PLANE_PROXY)
			strs_add(&rest, keys->v[i]);
	strs_release(keys);
	*keys = rest;
}

int settings_unmark_proxy(struct run *r, struct err *err)
{
	drop_proxy(&r->settings->pending);
	drop_proxy(&r->settings->begun);
	r->settings->is_marked = false;
	return settings_mark(r, err);
}

/* Lists the keys in which a node that was not reached, or was skipped, may still lag. */
static void list_left(const struct run *r, struct strs *out)
{
	const struct strs *begun = &r->settings->begun;

	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++) {
		if (!n->listed || (settings_is_known(n) && !n->skipped))
			continue;
		for (size_t i = 0; i < begun->n; i++)
			if (plane_doc_of(begun->v[i]) == PLANE_KUBELET ||
			    (n->inv->control_plane && plane_doc_of(begun->v[i]) == PLANE_CLUSTER))
				add_new(out, &(struct strs){ &begun->v[i], 1 });
	}
}

static int check_unmark(struct node *all, struct err *)
{
	const struct settings *s = all->run->settings;
	auto_strs struct strs left = STRS_INIT;

	list_left(all->run, &left);
	return run_done_if(!s->is_marked && !s->before && s->pending.n <= left.n,
			   "kubeadm-config has the annotation " SETTINGS_PENDING);
}

static int apply_unmark(struct node *all, struct err *err)
{
	struct settings *s = all->run->settings;
	auto_strs struct strs left = STRS_INIT;

	list_left(all->run, &left);
	auto_free char *text = strs_join(&left, "\n");

	if (annotate(all->run, left.n ? text : NULL, true, err) < 0)
		return -1;
	s->is_marked = false;
	json_decref(TAKE(s->before));
	strs_release(&s->pending);
	return 0;
}

STEP(unmark, .name = "settings-finish", .doing = "finishing the change",
     .action = "finish the change", .check = check_unmark, .apply = apply_unmark, .live = true);

int settings_unmark(struct run *r, struct err *err)
{
	return unmark(&r->all, err);
}

/* ---- the documents ---- */

static bool has_all(const json_t *a, const json_t *b, enum plane_doc doc)
{
	const char *key;

	PLANE_EACH(key, a)
		if (plane_doc_of(key) == doc && !plane_agree(a, b, key))
			return false;
	return true;
}

bool settings_docs_agree(const json_t *a, const json_t *b, enum plane_doc doc)
{
	return has_all(a, b, doc) && has_all(b, a, doc);
}

static void copy_doc(json_t *to, const json_t *from, enum plane_doc doc)
{
	auto_json json_t *both = json_copy(to);
	const char *key;

	json_object_update(both, (json_t *)from);
	PLANE_EACH(key, both)
		if (plane_doc_of(key) == doc)
			plane_copy(to, from, key);
}

static int put(struct run *r, enum plane_doc doc, const char *text, const json_t *settings,
	       struct err *err)
{
	if (kube_patch(r->now->api, r->settings->read.paths[doc],
		       json_pack("{s:{s:s}}", "data", steps_settings_key(doc), text), err) < 0)
		return -1;
	copy_doc(r->settings->stored, settings, doc);
	return 0;
}

int settings_store_doc(struct run *r, enum plane_doc doc, const json_t *settings, struct err *err)
{
	auto_wipe struct buf text = BUF_INIT;

	if (settings_docs_agree(r->settings->stored, settings, doc))
		return 0;
	plane_write_doc(settings, doc, &text);
	return put(r, doc, buf_str(&text), settings, err);
}

/* Before the last pass, nodes that join get only what the others run. The caller frees it. */
static json_t *goal_of(const struct run *r)
{
	const struct settings *s = r->settings;
	json_t *goal = json_deep_copy(s->target);

	for (size_t i = 0; i < s->keys.n && s->pass != SETTINGS_REST; i++) {
		const char *key = s->keys.v[i];

		if (plane_is(key, PLANE_ONE_TIME))
			continue;
		if (settings_cert_of(key) ? !plane_value(s->target, key) :
					    !settings_is_in_effect(r, key))
			plane_copy(goal, s->stored, key);
	}
	return goal;
}

static int check_store(struct node *n, struct err *)
{
	const json_t *stored = n->run->settings->stored;
	auto_json json_t *goal = goal_of(n->run);

	return run_done_if(settings_docs_agree(stored, goal, PLANE_CLUSTER) &&
				   settings_docs_agree(stored, goal, PLANE_KUBELET),
			   "kubeadm's ConfigMaps have other settings");
}

static int apply_store(struct node *n, struct err *err)
{
	auto_json json_t *goal = goal_of(n->run);

	if (settings_mark(n->run, err) < 0 ||
	    settings_store_doc(n->run, PLANE_CLUSTER, goal, err) < 0)
		return -1;
	return settings_store_doc(n->run, PLANE_KUBELET, goal, err);
}

int settings_store(struct node *n, struct err *err)
{
	const struct step step = {
		.name = "settings-store",
		.doing = "storing the settings in the ConfigMaps",
		.action = "store the settings in the ConfigMaps",
		.done = "stored the settings in the ConfigMaps",
		.check = check_store,
		.apply = apply_store,
		.live = n->name != NULL,
	};

	return run_step(n, &step, err);
}

static int check_restore(struct node *all, struct err *)
{
	const struct settings *s = all->run->settings;

	for (enum plane_doc doc = 0; doc < PLANE_DOCS; doc++)
		if (!settings_docs_agree(s->stored, s->read.has, doc))
			return run_done_if(false, "kubeadm's ConfigMaps have the new settings");
	return 1;
}

static int apply_restore(struct node *all, struct err *err)
{
	const struct settings *s = all->run->settings;

	for (enum plane_doc doc = 0; doc < PLANE_DOCS; doc++) {
		const char *text = kube_text(json_object_get(s->read.maps[doc], "data"),
					     steps_settings_key(doc));

		if (!settings_docs_agree(s->stored, s->read.has, doc) &&
		    put(all->run, doc, text, s->read.has, err) < 0)
			return -1;
	}
	return s->has_new_proxy ? settings_restart_proxy(all->run, err) : 0;
}

STEP(restore, .name = "settings-restore", .doing = "restoring the ConfigMaps",
     .action = "restore the ConfigMaps", .done = "restored the ConfigMaps", .check = check_restore,
     .apply = apply_restore);

int settings_restore_maps(struct run *r, struct err *err)
{
	return restore(&r->all, err);
}
