/* Reads the addons of a run, and checks them before anything changes. */
#include <string.h>

#include "addons/chart.h"
#include "addons/policies.h"
#include "kit/kit.h"
#include "kubeadm/releases.h"

/* Returns an empty object if the API has none at this path. */
static json_t *get_workload(struct kube *k, const char *path, struct err *err)
{
	return k && !strncmp(path, "/apis/apps/", 11) ? kube_get(k, path, err) : json_object();
}

static int exists(struct kube *k, const char *path, struct err *err)
{
	auto_json json_t *found = get_workload(k, path, err);

	return found ? json_object_size(found) > 0 : -1;
}

int addons_lacks_plugin(struct kube *k, struct err *err)
{
	auto_buf struct buf path = BUF_INIT;
	int rc = kube_config_map(k, ADDON_RECORD, ADDON_WORKLOAD, &path, err);

	if (rc <= 0 || !strstr(buf_str(&path), "/daemonsets/"))
		return rc < 0 ? -1 : 0;
	rc = exists(k, path.data, err);
	return rc < 0 ? -1 : !rc;
}

/* Also finds one that hactl has installed, and that has not reached the nodes. */
static int check_earlier_plugin(struct run *r, const struct addon *plugin, struct err *err)
{
	auto_buf struct buf path = BUF_INIT;
	int rc = kube_config_map(r->now->api, ADDON_RECORD, ADDON_WORKLOAD, &path, err);

	rc = rc > 0 ? exists(r->now->api, buf_str(&path), err) : rc;
	if (rc > 0 && !addon_has_workload(plugin, path.data))
		PROBLEM(&r->all, "earlier-plugin",
			"the cluster has another network plugin than that of %s: %s\n"
			"set networkPlugin to that one again, or first delete it with kubectl",
			r->inv->path, strrchr(path.data, '/') + 1);
	return rc;
}

/* A runtime uses the first configuration that it finds, so nodes would differ. own: the name in
 * files that may be left from hactl's own installation, or NULL. */
static void check_configurations(const struct run *r, const char *own)
{
	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (node_is_seen(n) && *n->facts.cni && !(own && strstr(n->facts.cni, own)))
			PROBLEM(n, "second-plugin",
				"has another network plugin: %.*s in /etc/cni/net.d\n"
				"remove networkPlugin from %s to keep that one, or first remove it "
				"and its file",
				(int)strlen(n->facts.cni) - 1, n->facts.cni, r->inv->path);
}

static int check_only_plugin(struct run *r, const struct addon *plugin, struct err *err)
{
	auto_free char *path = addon_workload(plugin);
	auto_json json_t *workload = get_workload(r->now->api, path, err);
	auto_buf struct buf digest = BUF_INIT;
	int runs = json_object_size(workload) > 0;

	if (!workload || addon_read_record(r, plugin, &digest, err) < 0)
		return -1;
	if (runs && !digest.len && !addon_is_from_hactl(workload))
		PROBLEM(&r->all, "foreign-plugin",
			"the cluster has a %s that hactl has not installed, and its settings may "
			"differ\n"
			"remove networkPlugin from %s to keep it",
			strrchr(path, '/') + 1, r->inv->path);
	if (!runs && r->now->api)
		runs = check_earlier_plugin(r, plugin, err);
	if (!runs && (*path || !digest.len))
		check_configurations(r, digest.len || !r->now->api ? plugin->inv->name : NULL);
	return runs < 0 ? -1 : problem_count(r) ? problem_stop(r, err) : 0;
}

static bool is_unchanged(const struct run *r, const struct addon *a)
{
	auto_err struct err ignored = ERR_INIT;
	auto_buf struct buf digest = BUF_INIT;

	return addon_read_record(r, a, &digest, &ignored) > 0 &&
	       !strcmp(buf_str(&digest), a->digest);
}

/* The directory of an earlier hactl lacks the images of hooks, which run only for a change. */
static int check_images(const struct run *r, const struct addon *a, struct err *err)
{
	auto_strs struct strs images = STRS_INIT;
	const struct kit *k = r->kit;

	strs_add_all(&images, &a->inv->images);
	addon_list_images(a->objects, &images);
	if (json_array_size(a->chart.hooks) && !is_unchanged(r, a))
		addon_list_images(a->chart.hooks, &images);
	for (size_t i = 0; i < images.n; i++) {
		auto_free char *name = kit_image_name(images.v[i]),
			       *what = buf_text("the image %s", images.v[i]);

		if (name && !kit_find(k, KIT_IMAGE, name))
			return kit_lacks(k, what, err);
	}
	return 0;
}

static bool is_chart(const struct addon *a)
{
	return a->inv->chart || (a->is_plugin && addons_is_chart(a->inv));
}

/* hactl cannot choose another name, because a chart names its objects after the release. */
static int check_release_name(const struct addons *all, const struct addon *a, struct err *err)
{
	const struct addon *plugin = all->v;

	if (all->needs || a == plugin || !plugin->is_plugin || !is_chart(plugin) ||
	    strcmp(helm_release_name(a), helm_release_name(plugin)) != 0 ||
	    strcmp(a->inv->space, plugin->inv->space) != 0)
		return 0;
	return err_set(err, ERR_CONFIG,
		       "the network plugin's Helm release has that name in %s; give the addon "
		       "another name or namespace",
		       a->inv->space);
}

/* A repository that is down must not keep hactl from repairing the cluster. */
static int load(struct run *r, struct addon *a, const char *version, struct err *err)
{
	if (addon_load(r, a, version, err) == 0 &&
	    (!a->chart.path ||
	     (check_release_name(r->addons, a, err) == 0 && helm_check(r, err) == 0)))
		return r->kit ? check_images(r, a, err) : 0;
	if (a->chart.path)
		addon_release(a);
	if (a->objects || !is_unchanged(r, a))
		return err_wrap(err, a->is_plugin ? "networkPlugin%.0s" : "addon %s", a->name);
	run_warn(&r->all, "%s has not changed, and is left alone: %s", a->name, err->msg);
	err_clear(err);
	return 0;
}

/* A chart may depend on it. */
static char *version_of(const struct run *r)
{
	const char *running = cluster_version(r);
	const char *given = r->inv->kubernetes_version ? r->inv->kubernetes_version :
							 r->now->seed->facts.kubeadm_text;
	auto_free char *first = MUST(strndup(running, strcspn(running, " ")));

	return buf_text("1.%d.0", releases_minor(*first ? first : releases_without_label(given)));
}

static int look_addons(struct node *all, struct err *err)
{
	struct run *r = all->run;
	auto_free char *version = version_of(r);

	for (struct addon *a = r->addons->v; a < r->addons->v + r->addons->n; a++)
		if (load(r, a, version, err) < 0)
			return -1;
	return r->addons->v->is_plugin && r->addons->v->objects ?
		       check_only_plugin(r, r->addons->v, err) :
		       0;
}

static void list_addons(struct run *r)
{
	const struct inventory *inv = r->inv;
	struct addons *all;

	all = r->addons = MUST(calloc(1, sizeof(*all)));
	all->v = MUST(calloc(inv->naddons + 1, sizeof(*all->v)));
	if (inventory_has_plugin(inv))
		all->v[all->n++] = (struct addon){ .inv = &inv->plugin,
						   .is_plugin = true,
						   .name = inv->plugin.name ?
								   inv->plugin.name :
								   "the network plugin" };
	for (size_t i = 0; i < inv->naddons; i++)
		all->v[all->n++] = (struct addon){ .inv = &inv->addons[i],
						   .name = inv->addons[i].name };
}

int addons_load(struct run *r, struct err *err)
{
	static const struct step step = { .name = "addons-read",
					  .doing = "reading the addons",
					  .check = look_addons };

	addons_free(r);
	if (!r->installs_addons || !r->now->seed ||
	    (!inventory_has_plugin(r->inv) && !r->inv->naddons && !addons_wants_policies(r)))
		return 0;
	list_addons(r);
	return run_step(&r->all, &step, err);
}

static void add_plugin_images(const struct run *r, struct strs *images)
{
	const struct addon *plugin = r->addons->v;
	const struct strs *named = &r->inv->plugin.images;

	for (size_t i = 0; i < named->n; i++)
		if (!strs_has(images, named->v[i]))
			strs_add(images, named->v[i]);
	if (plugin->is_plugin && !named->n && addon_has(plugin->objects, "Deployment") &&
	    !addon_has(plugin->objects, "DaemonSet"))
		run_warn(&r->all,
			 "cannot find the images that the operator of %s starts; list them in "
			 "networkPlugin.images",
			 plugin->name);
}

int addons_list_needs(struct run *r, const char *version, struct addons_needs *needs,
		      struct err *err)
{
	auto_free char *minor = buf_text("1.%d.0", releases_minor(version));
	int rc = 0;

	list_addons(r);
	r->addons->needs = needs;
	for (struct addon *a = r->addons->v; !rc && a < r->addons->v + r->addons->n; a++) {
		rc = load(r, a, minor, err);
		addon_list_images(a->objects, &needs->images);
		addon_list_images(a->chart.hooks, &needs->images);
	}
	if (rc == 0)
		add_plugin_images(r, &needs->images);
	addons_free(r);
	return rc;
}

static int compare_chart(struct run *r, struct addon *a, const struct addons_lags *lags,
			 struct err *err)
{
	auto_free char *field = a->is_plugin ? strs_copy("networkPlugin") :
					       buf_text("addons.%s", a->name);
	auto_err struct err why = ERR_INIT;
	struct chart_release release;

	if (addon_load(r, a, "", &why) < 0 || check_release_name(r->addons, a, &why) < 0) {
		strs_printf(lags->uncompared, "%s: %s", field, why.msg);
		return 0;
	}
	if (release_read(r, a, &release, err) < 0)
		return -1;
	if (release.work != RELEASE_NOTHING) {
		strs_add(lags->fields, field);
		strs_add(lags->texts, release_describe(a, &release));
	}
	return 0;
}

int addons_compare_charts(struct run *r, const struct addons_lags *lags, struct err *err)
{
	int rc = 0;

	list_addons(r);
	r->addons->needs_only_digests = true;
	for (struct addon *a = r->addons->v; !rc && a < r->addons->v + r->addons->n; a++)
		if (is_chart(a))
			rc = compare_chart(r, a, lags, err);
	addons_free(r);
	return rc;
}

void addons_release_needs(struct addons_needs *needs)
{
	strs_release(&needs->places);
	strs_release(&needs->paths);
	strs_release(&needs->images);
}

int addons_check_kubectl(struct run *r, struct err *err)
{
	if (!r->addons || addon_find_node(r))
		return 0;
	PROBLEM(r->hosts ? &r->all : r->now->seed, "kubectl-missing",
		"kubectl is not installed, and networkPlugin and addons need it on a control-plane "
		"node\n"
		"run hactl with --install, or install it yourself");
	return problem_stop(r, err);
}

void addons_free(struct run *r)
{
	for (size_t i = 0; r->addons && i < r->addons->n; i++)
		addon_release(&r->addons->v[i]);
	if (r->addons) {
		json_decref(r->addons->policies.objects);
		json_decref(r->addons->due);
		json_decref(r->addons->lost);
		helm_clean_up(r->addons);
		free(r->addons->v);
	}
	free(TAKE(r->addons));
}
