/* The rules between the fields of keys_supplies.c. */
#include <string.h>

#include "inventory/read.h"

bool inventory_has_plugin(const struct inventory *inv)
{
	const struct inv_addon *p = &inv->plugin;

	return p->name ? strcmp(p->name, "none") : p->manifest || p->nmanifests || p->chart;
}

static const char *keep(struct inv_reader *r, char *text)
{
	strs_add(&r->strings, text);
	free(text);
	return r->strings.v[r->strings.n - 1];
}

/* Returns what is wrong with the fields that addons and the plugin share, or NULL. */
static const char *source_fault(const struct inv_addon *a)
{
	const char *place = a->manifest ? a->manifest : a->chart;
	bool is_oci = place && !strncmp(place, "oci://", 6);

	if (a->manifest && a->chart)
		return "use either manifest or chart, not both";
	if (a->manifest && (a->values || a->repository || is_oci))
		return "values, repository and oci:// are for a chart, not for a manifest";
	if (a->login_file && !a->repository && !(place && inventory_is_url(place)))
		return "loginFile is for a server; remove it, or set manifest or chart to a URL";
	if ((is_oci || a->repository) && !a->version)
		return "field 'version' is missing; a chart from a repository needs it";
	if ((is_oci || a->repository) && a->sha256)
		return "sha256 is for a file; remove it, or set chart to the URL of the chart's "
		       "archive";
	if (place && !is_oci && inventory_is_url(place) && !a->sha256)
		return "field 'sha256' is missing; download the file, check it, and add what "
		       "sha256sum prints";
	return NULL;
}

static const char *plugin_fault(const struct inventory *inv)
{
	const struct inv_addon *p = &inv->plugin;
	bool is_cilium = p->name && !strcmp(p->name, "cilium");

	if (!inventory_has_plugin(inv))
		return p->manifest || p->nmanifests || p->images.n || p->chart || p->version ||
				       p->sha256 || p->values || p->login_file ?
			       "set name to flannel, calico or cilium, or set only manifest or "
			       "chart" :
			       NULL;
	if (p->manifest && p->nmanifests)
		return "use either manifest or manifests, not both";
	if (p->nmanifests && !p->chart && !is_cilium && (p->sha256 || p->values))
		return "beside manifests, sha256 and values are for a chart; give each manifest "
		       "its own sha256";
	if (is_cilium && p->manifest)
		return "cilium comes as a chart; use chart, or remove name to apply a manifest as "
		       "it is";
	if (p->name && !is_cilium && (p->chart || p->values))
		return "this plugin comes as a manifest; use manifest, or remove name to apply a "
		       "chart as it is";
	return source_fault(p);
}

static int check_manifests(const struct inv_reader *r, const struct yaml_node *y,
			   const struct inv_addon *plugin, struct err *err)
{
	for (size_t i = 0; y; i++, y = y->next) {
		const char *fault = source_fault(&plugin->manifests[i]);

		if (i == INV_MANIFESTS_MAX)
			return yaml_error(r->stream, y, err, "manifests has more than %d items",
					  INV_MANIFESTS_MAX);
		if (fault)
			return yaml_error(r->stream, y, err, "networkPlugin: %s%s", fault,
					  y->type == YAML_MAP ? "" :
								": {manifest: URL, sha256: SUM}");
	}
	return 0;
}

static int read_addons(struct inv_reader *r, const struct yaml_node *y, struct inventory *inv,
		       struct err *err)
{
	for (struct inv_addon *a = inv->addons; y; a++, y = y->next) {
		const char *fault = a->manifest || a->chart ?
					    source_fault(a) :
					    "field 'manifest' or 'chart' is missing";

		if (fault)
			return yaml_error(r->stream, y, err, "addon %s: %s", a->name, fault);
		for (const struct inv_addon *earlier = inv->addons; earlier < a; earlier++)
			if (!strcmp(earlier->name, a->name))
				return yaml_error(r->stream, y, err, "two addons are named '%s'",
						  a->name);
		if (a->chart && !a->repository && !inventory_is_url(a->chart))
			a->chart = inv_resolve(r, y, a->chart);
	}
	return 0;
}

static void trim_slashes(struct inv_reader *r, const char **url)
{
	size_t len = *url ? strlen(*url) : 0;

	while (len && (*url)[len - 1] == '/')
		len--;
	if (len)
		*url = keep(r, MUST(strndup(*url, len)));
}

static int read_registries(struct inv_reader *r, const struct yaml_node *y, struct inventory *inv,
			   struct err *err)
{
	for (struct inv_registry *m = inv->mirrors.registries; y; m++, y = y->next) {
		const char *host = strcmp(m->name, "docker.io") ? m->name : "registry-1.docker.io";

		if (!m->url && !m->login_file)
			return yaml_error(r->stream, y, err,
					  "field 'url' is missing; set it to a mirror of %s, or "
					  "set loginFile",
					  m->name);
		if (!m->url)
			m->url = keep(r, buf_text("https://%s", host));
		trim_slashes(r, &m->url);
		for (const struct inv_registry *earlier = inv->mirrors.registries; earlier < m;
		     earlier++)
			if (!strcmp(earlier->name, m->name))
				return yaml_error(r->stream, y, err, "%s has two mirrors; keep one",
						  m->name);
	}
	return 0;
}

static const struct yaml_node *first_item(const struct yaml_node *root, const char *path)
{
	const struct yaml_node *list = yaml_find(root, path);

	return list ? list->child : NULL;
}

/* Without its mirror, a login would go to the public server. */
static int check_logins(const struct inv_reader *r, const struct yaml_node *root,
			const struct inventory *inv, struct err *err)
{
	const struct {
		const char *field, *file, *url_field, *url;
	} all[] = {
		{ "mirrors.kubernetes.loginFile", inv->mirrors.kubernetes.login_file, "url",
		  inv->mirrors.kubernetes.url },
		{ "mirrors.containerd.loginFile", inv->mirrors.containerd.login_file, "url",
		  inv->mirrors.containerd.url },
		{ "download.loginFile", inv->download.packages.login_file, "url",
		  inv->download.packages.url },
		{ "download.etcdLoginFile", inv->download.etcd_login_file, "etcd",
		  inv->download.etcd },
	};

	for (size_t i = 0; i < countof(all); i++)
		if (all[i].file && !all[i].url)
			return yaml_error(r->stream, yaml_find(root, all[i].field) ?: root, err,
					  "%s is for a mirror; set %s beside it", all[i].field,
					  all[i].url_field);
	return 0;
}

int inv_read_supplies(struct inv_reader *r, const struct yaml_node *root, struct inventory *inv,
		      struct err *err)
{
	const char *fault = plugin_fault(inv);

	if (fault)
		return yaml_error(r->stream, yaml_find(root, "networkPlugin"), err,
				  "networkPlugin: %s", fault);
	if (inv->proxy.url && inv->proxy.url_file)
		return yaml_error(r->stream, yaml_find(root, "proxy.urlFile"), err,
				  "use either url or urlFile, not both");
	if (check_manifests(r, first_item(root, "networkPlugin.manifests"), &inv->plugin, err) < 0)
		return -1;
	inv->plugin.space = "kube-system";
	trim_slashes(r, &inv->mirrors.kubernetes.url);
	trim_slashes(r, &inv->mirrors.containerd.url);
	trim_slashes(r, &inv->download.packages.url);
	trim_slashes(r, &inv->download.etcd);
	if (check_logins(r, root, inv, err) < 0 ||
	    read_addons(r, first_item(root, "addons"), inv, err) < 0)
		return -1;
	return read_registries(r, first_item(root, "mirrors.registries"), inv, err);
}
