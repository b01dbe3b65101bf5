/* Finds options with which newer components do not start, although the file is valid. */
#include <string.h>

#include "kubeadm/args.h"
#include "kubeadm/migrate.h"
#include "kubeadm/releases.h"

/* Where a document has options, and for which component. */
static const struct place {
	const char *path, *component;
} places[] = {
	{ "apiServer.extraArgs", "kube-apiserver" },
	{ "controllerManager.extraArgs", "kube-controller-manager" },
	{ "scheduler.extraArgs", "kube-scheduler" },
	{ "etcd.local.extraArgs", "etcd" },
	{ "nodeRegistration.kubeletExtraArgs", "kubelet" },
	{ "featureGates", "kubeadm" },
};
enum { CLUSTER_PLACES = 4 }; /* the first ones, with options in ClusterConfiguration */

struct removed {
	const struct kubeadm_config *config;
	const struct release *release;
	const char *component;
	struct strs *notices;
};

static void look_at_entry(const struct removed *r, const struct yaml_node *name,
			  const struct yaml_node *value)
{
	const char *text = value ? value->value : NULL;
	const struct releases_option *o = NULL;

	if (name && name->value)
		o = releases_gone(r->release, r->component, name->value, text);
	if (o && o->value)
		kubeadm_notice(r->config, value, r->notices,
			       "'%s' in %s was dropped in Kubernetes 1.%d: %s", o->value, o->name,
			       o->gone, o->instead);
	else if (o)
		kubeadm_notice(r->config, name, r->notices, "Kubernetes dropped '%s' in 1.%d: %s",
			       name->value, o->gone, o->instead);
}

/* Checks a map of names and values or, since v1beta4, a list of maps with these keys. */
static void look_at_entries(const struct removed *r, const struct yaml_node *all)
{
	for (const struct yaml_node *n = all ? all->child : NULL; n; n = n->next)
		if (all->type == YAML_MAP)
			look_at_entry(r, n->key, n);
		else if (n->type == YAML_MAP)
			look_at_entry(r, yaml_get(n, "name"), yaml_get(n, "value"));
}

/* The options of a pinned etcd are those of its tag. Returns NULL if that is unknown. */
static const struct release *release_of(const char *component, const struct yaml_node *root,
					const struct release *to)
{
	const struct yaml_node *tag = yaml_find(root, "etcd.local.imageTag");

	if (strcmp(component, "etcd") || !tag || !tag->value || !*tag->value)
		return to;
	return releases_with_etcd(tag->value);
}

void kubeadm_notice_removed(const struct kubeadm_config *c, const struct yaml_node *root,
			    const struct release *to, struct strs *notices)
{
	for (size_t i = 0; i < countof(places); i++) {
		const struct removed r = { c, release_of(places[i].component, root, to),
					   places[i].component, notices };

		if (r.release)
			look_at_entries(&r, yaml_find(root, places[i].path));
	}
}

void kubeadm_list_removed(const struct kubeadm_config *c, const char *version, struct strs *notices)
{
	for (size_t i = 0; c && i < c->ndocs; i++)
		kubeadm_notice_removed(c, c->docs[i].root, releases_get(version), notices);
}

static void add_option(const char *component, const struct yaml_node *name,
		       const struct yaml_node *value, struct strs *out)
{
	if (name && name->value && value && value->value && !strpbrk(name->value, " \n") &&
	    !strchr(value->value, '\n'))
		strs_printf(out, "%s --%s=%s", component, name->value, value->value);
}

static void add_options(const char *component, const struct yaml_node *all, struct strs *out)
{
	for (const struct yaml_node *n = all ? all->child : NULL; n; n = n->next)
		if (all->type == YAML_MAP)
			add_option(component, n->key, n, out);
		else
			add_option(component, yaml_get(n, "name"), yaml_get(n, "value"), out);
}

void kubeadm_list_options(const struct kubeadm_config *c, struct strs *out)
{
	const struct kubeadm_doc *d = c ? kubeadm_doc(c, CLUSTER) : NULL;

	for (size_t i = 0; d && i < CLUSTER_PLACES; i++)
		if (strcmp(places[i].component, "etcd") ||
		    !yaml_find(d->root, "etcd.local.imageTag"))
			add_options(places[i].component, yaml_find(d->root, places[i].path), out);
}

void kubeadm_list_kubelet_options(const struct kubeadm_config *c, struct strs *out)
{
	for (size_t i = 0; c && i < c->ndocs; i++)
		add_options("kubelet",
			    yaml_find(c->docs[i].root, "nodeRegistration.kubeletExtraArgs"), out);
}

void kubeadm_list_kubelet_gates(const struct kubeadm_config *c, struct strs *out)
{
	const struct yaml_node *root = kubeadm_kubelet_root(c),
			       *gates = root ? yaml_get(root, "featureGates") : NULL;
	bool on;

	for (const struct yaml_node *n = gates && gates->type == YAML_MAP ? gates->child : NULL; n;
	     n = n->next)
		if (n->key->value && yaml_bool(n, &on) == 0)
			strs_printf(out, "gates --feature-gates=%s=%s", n->key->value,
				    on ? "true" : "false");
}

bool kubeadm_sets_etcd(const struct kubeadm_config *c, const char *option, const char *value)
{
	const struct kubeadm_doc *d = c ? kubeadm_doc(c, CLUSTER) : NULL;
	const char *set = d ? args_value(yaml_find(d->root, "etcd.local.extraArgs"), option) : NULL;

	return set && !strcmp(set, value);
}

bool kubeadm_gives_etcd(const struct kubeadm_config *c, const char *variable)
{
	const struct kubeadm_doc *d = c ? kubeadm_doc(c, CLUSTER) : nullptr;
	const struct yaml_node *list = d ? yaml_find(d->root, "etcd.local.extraEnvs") : nullptr;

	for (const struct yaml_node *n = list ? list->child : nullptr; n; n = n->next)
		if (yaml_is_string(yaml_find(n, "name")) &&
		    !strcmp(yaml_find(n, "name")->value, variable))
			return true;
	return false;
}
