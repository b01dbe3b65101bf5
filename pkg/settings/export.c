/* Turns what a cluster runs into settings that a kubeadm file can have. */
#define _GNU_SOURCE
#include <string.h>

#include "settings/parts.h"

static bool has_field(const json_t *cluster, const json_t *runs, const char *key)
{
	bool is_early = plane_matches(kube_text(cluster, "apiVersion"), "*/v1beta[123]");

	if (is_early && (strstr(key, "/extraEnvs/") || json_is_array(json_object_get(runs, key))))
		return false;
	return plane_matches(key, "@(" PLANE_NAMES "|" PLANE_EXTRAS ")") &&
	       !plane_matches(key, "etcd/*/extraVolumes/*");
}

/* A kubeadm file has one value for all nodes, and cannot remove an option that kubeadm writes. */
static bool is_shared(const struct node *n, const char *key)
{
	const struct run *r = n->run;
	const json_t *runs = settings_of(n)->runs;
	const char *value = kube_text(runs, key);
	bool is_kubelets = plane_doc_of(key) == PLANE_KUBELET;

	if (!is_kubelets && !has_field(r->settings->read.has, runs, key))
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

static void take_edits(const struct node *n, json_t *settings, struct strs *left)
{
	const struct settings_node *own = settings_of(n);

	if (own->unrendered)
		run_warn(n, "edits by hand in its manifests are not in the files: %s",
			 own->unrendered);
	for (size_t i = 0; i < own->edits.n; i++) {
		auto_free char *text = settings_describe(n, own->edits.v[i]);

		if (is_shared(n, own->edits.v[i]))
			plane_copy(settings, own->runs, own->edits.v[i]);
		else
			strs_printf(left, "%s: %s", n->name, text);
	}
}

json_t *settings_export(struct run *r, struct strs *left, struct err *err)
{
	json_t *settings = NULL;

	if (settings_read(r, err) == 0) {
		settings = json_deep_copy(r->settings->read.has);
		for (const struct node *n = r->nodes; n < r->nodes + r->n; n++)
			take_edits(n, settings, left);
	}
	settings_free(r);
	return settings;
}
