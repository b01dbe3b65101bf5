/* Turns what a cluster runs into settings that a kubeadm file can have. */
#include <string.h>

#include "kubeadm/releases.h"
#include "settings/parts.h"

/* Variables and repeated options came with v1beta4. */
static bool needs_newer_api(const json_t *cluster, const json_t *runs, const char *key)
{
	return plane_matches(kube_text(cluster, "apiVersion"), "*/v1beta[123]") &&
	       (strstr(key, "/extraEnvs/") || json_is_array(json_object_get(runs, key)));
}

/* A kubeadm file has one value for all nodes, and cannot remove an option that kubeadm writes. */
static bool is_shared(const struct node *n, const char *key)
{
	const struct run *r = n->run;
	const json_t *runs = settings_of(n)->runs;
	const char *value = kube_text(runs, key);
	bool is_kubelets = plane_doc_of(key) == PLANE_KUBELET;

	if (plane_is(key, PLANE_PER_NODE | PLANE_ONE_TIME | PLANE_NO_FIELD | PLANE_HOLDS_DATA))
		return false;
	if (!is_kubelets && needs_newer_api(r->settings->read.has, runs, key))
		return false;
	if ((!is_kubelets && !plane_value(runs, key) && !plane_value(r->settings->read.has, key)) ||
	    strstr(value, n->address))
		return false;
	for (const struct node *other = r->nodes; other < r->nodes + r->n; other++)
		if (settings_is_known(other) && (is_kubelets || other->inv->control_plane) &&
		    !plane_agree(settings_of(other)->runs, runs, key))
			return false;
	return true;
}

/* Returns true if one dataDir describes all members, as after a restore by hand. */
static bool take_data_dir(const struct run *r, json_t *settings)
{
	const char *dir = plane_option(&run_plane(r)->pods[PLANE_ETCD], "data-dir");
	auto_free char *fault = plane_judge_settings(settings, false);

	if (plane_value(settings, PLANE_ETCD_OPTION "data-dir") && !fault)
		return false; /* it is below dataDir */
	if (!dir || *dir != '/' || !settings_fits_data(r, dir))
		return false;
	json_object_set_new(settings, PLANE_DATA_DIR, json_string(dir));
	json_object_del(settings, PLANE_ETCD_OPTION "data-dir");
	return true;
}

/* Removes what the ConfigMaps have, and no further node must get. */
static void drop_unshared(const json_t *has, json_t *settings, struct strs *left)
{
	const char *key;

	PLANE_EACH(key, has) {
		auto_free char *name = plane_show_key(key);

		if (!plane_is(key, PLANE_PER_NODE | PLANE_ONE_TIME) || !plane_value(has, key))
			continue;
		json_object_del(settings, key);
		strs_printf(left, "the cluster's %s is for one %s only", name,
			    plane_is(key, PLANE_ONE_TIME) ? "start" : "node");
	}
}

/* Returns false if a group cannot have it. */
static bool take_kubelet(const struct node *n, const char *key, json_t *value, json_t *all)
{
	auto_free char *usual = buf_text("kubelet/%s", key + strcspn(key, "/:") + 1),
		       *field = buf_text("%.*s", (int)strcspn(usual + 8, "/"), usual + 8);

	if (!value || *n->facts.kubelet_file || !inventory_fits_group(field) || *field == '-' ||
	    !releases_has_config_dir(n->facts.kubelet))
		return false;
	if (!json_object_get(all, n->name))
		json_object_set_new(all, n->name, json_object());
	return json_object_set(json_object_get(all, n->name), usual, value) == 0;
}

static void take_edits(const struct node *n, bool has_data_dir, json_t *settings, json_t *kubelets,
		       struct strs *left)
{
	const struct settings_node *own = settings_of(n);
	const char *once = plane_find_one_time(&n->plane.pods[PLANE_ETCD]);

	if (once)
		run_warn(n,
			 "etcd still has --%s, which is for one start only; " STEPS_RECONFIGURE
			 " to remove it",
			 once);
	if (own->unrendered)
		run_warn(n, "edits by hand in its manifests are not in the files: %s",
			 own->unrendered);
	for (size_t i = 0; i < own->edits.n; i++) {
		auto_free char *text = settings_describe(n, own->edits.v[i]);

		if (has_data_dir && plane_is(own->edits.v[i], PLANE_OF_DATA_DIR))
			continue;
		if (is_shared(n, own->edits.v[i]))
			plane_copy(settings, own->runs, own->edits.v[i]);
		else if (plane_doc_of(own->edits.v[i]) != PLANE_KUBELET ||
			 !take_kubelet(n, own->edits.v[i],
				       json_object_get(own->runs, own->edits.v[i]), kubelets))
			strs_printf(left, "%s: %s", n->name, text);
	}
	for (size_t i = 0; i < own->lags.n; i++)
		if (plane_matches(own->lags.v[i], SETTINGS_OWN "*"))
			take_kubelet(n, own->lags.v[i],
				     settings_own_value(own->runs, own->lags.v[i]), kubelets);
}

json_t *settings_export(struct run *r, json_t *own, struct strs *left, struct err *err)
{
	json_t *settings = NULL;

	if (settings_read(r, err) == 0) {
		settings = json_deep_copy(r->settings->read.has);
		drop_unshared(r->settings->read.has, settings, left);
		bool has_data_dir = take_data_dir(r, settings);

		for (const struct node *n = r->nodes; n < r->nodes + r->n; n++)
			take_edits(n, has_data_dir, settings, own, left);
	}
	settings_free(r);
	return settings;
}
