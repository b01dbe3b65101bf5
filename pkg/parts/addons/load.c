/* Reads an addon on this machine: from a file, a URL or Helm. */
#include <string.h>
#include <sys/stat.h>

#include "addons/chart.h"
#include "base/file.h"
#include "kit/fetch.h"
#include "kit/kit.h"
#include "pki/pki.h"

static const char *or_empty(const char *text)
{
	return text ? text : "";
}

/* Returns the path of a file that 'hactl download' has saved. The caller frees it. */
static char *find_in_kit(const struct kit *k, const char *place, const char *sha256,
			 struct err *err)
{
	const struct kit_file *f = kit_find(k, KIT_ADDON, place);

	if (f && kit_has_file(k, f->path, sha256 ? sha256 : f->sha256))
		return buf_text("%s/%s", k->dir, f->path);
	kit_lacks(k, place, err);
	return NULL;
}

static bool needs_only_digest(const struct run *r)
{
	return r->addons && r->addons->needs_only_digests;
}

static void note_need(const struct run *r, const char *place, const char *path)
{
	struct addons_needs *needs = r->addons ? r->addons->needs : NULL;

	if (!needs || !path || strs_has(&needs->places, place))
		return;
	strs_add(&needs->places, place);
	strs_add(&needs->paths, path);
}

static char *fetch(const struct run *r, const struct inv_addon *a, const char *url, struct err *err)
{
	const struct kit_login login = { "its loginFile", a->login_file };
	char *path = needs_only_digest(r) ? kit_find_cached(a->sha256) :
		     r->kit               ? find_in_kit(r->kit, url, a->sha256, err) :
					    kit_fetch_cached(url, a->sha256, login, r->stop, err);

	if (!path && needs_only_digest(r))
		err_set(err, ERR_CONFIG,
			"this machine has no copy of %s; use 'hactl apply --dry-run'", url);
	note_need(r, url, path);
	return path;
}

/* Reads a file or a URL, and checks it. Sets *path to where it is on this machine. */
static int read_place(const struct run *r, const struct inv_addon *a, const char *place,
		      char **path, struct buf *data, struct err *err)
{
	*path = inventory_is_url(place) ? fetch(r, a, place, err) : strs_copy(place);
	if (!*path)
		return -1;
	if (file_read(*path, KIT_FILE_MAX, data, err) < 0)
		return err->kind = ERR_CONFIG, -1;
	return a->sha256 ? kit_check_sum(place, data, a->sha256, err) : 0;
}

static bool is_one_file(const struct inv_addon *a)
{
	struct stat st;

	return !a->repository && strncmp(a->chart, "oci://", 6) &&
	       (stat(a->chart, &st) < 0 || !S_ISDIR(st.st_mode));
}

/* For a chart in a repository. */
static char *find_chart(const struct run *r, const struct inv_addon *a, const char *place,
			struct err *err)
{
	char *path = r->kit ? find_in_kit(r->kit, place, NULL, err) : helm_pull(r, a, err);

	note_need(r, place, path);
	return path;
}

/* Appends what identifies the chart, and sets *path unless it is in a repository. */
static int identify(const struct run *r, const struct inv_addon *a, char **path, struct buf *out,
		    struct err *err)
{
	if (is_one_file(a))
		return read_place(r, a, a->chart, path, out, err);
	if (a->repository || inventory_is_url(a->chart)) {
		buf_printf(out, "%s%s%s %s", or_empty(a->repository), a->repository ? " " : "",
			   a->chart, a->version);
		return 0;
	}
	*path = strs_copy(a->chart);
	return helm_list_directory(a->chart, out, err);
}

/* Puts it first. A release needs it before Helm runs, even if the chart has it. */
static void add_namespace(struct addon *a, const char *space)
{
	auto_json json_t *bare = json_pack("{s:s, s:s, s:{s:s}}", "apiVersion", "v1", "kind",
					   "Namespace", "metadata", "name", space);
	const json_t *own = addon_find(a->objects, bare, space);

	if (!strcmp(space, "default") || !strcmp(space, "kube-system") || (own && !a->chart.path))
		return;
	json_array_insert_new(a->objects, 0, json_deep_copy(own ?: bare));
	a->chart.start += a->chart.path != NULL;
	a->chart.end += a->chart.path != NULL;
}

void addon_release(struct addon *a)
{
	json_decref(TAKE(a->objects));
	json_decref(a->chart.hooks);
	free(a->chart.path);
	free(a->chart.defaults);
	a->chart = (struct chart){ 0 };
}

void addon_set_digest(struct addon *a)
{
	auto_free char *all = MUST(json_dumps(a->objects, JSON_COMPACT | JSON_SORT_KEYS));

	pki_sha256(all, strlen(all), a->digest);
}

static int add_objects(struct addon *a, const char *name, const struct buf *text, struct err *err)
{
	auto_json json_t *found = MUST(json_array());

	if (!a->objects)
		a->objects = MUST(json_array());
	if (addon_parse(name, text, found, err) < 0)
		return -1;
	json_array_extend(a->objects, found);
	return 0;
}

static int add_chart(const struct run *r, struct addon *a, const struct inv_addon *inv,
		     const char *version, struct err *err)
{
	auto_wipe struct buf values = BUF_INIT, inputs = BUF_INIT, defaults = BUF_INIT;
	auto_free char *path = NULL;

	if (a->is_plugin && addons_plugin_values(r, &defaults, err) < 0)
		return -1;
	if (inv->values && file_read(inv->values, CHART_VALUES_MAX, &values, err) < 0)
		return err->kind = ERR_CONFIG, -1;
	if (identify(r, inv, &path, &inputs, err) < 0)
		return -1;
	auto_free char *place = path ? NULL : strs_copy(buf_str(&inputs));

	buf_printf(&inputs, "\n%s\n%s\n%s", inv->space, buf_str(&defaults), buf_str(&values));
	pki_sha256(inputs.data, inputs.len, a->digest);
	if (needs_only_digest(r))
		return 0;
	if (!(a->chart.path = TAKE(path) ?: find_chart(r, inv, place, err)))
		return -1;
	buf_puts(&defaults, a->is_plugin ? addons_restart_values(r) : "");
	a->chart.defaults = strs_copy(buf_str(&defaults));
	return chart_render(r, a, version, err);
}

/* Extends the digest, for a manifest that follows a chart. */
static int add_manifest(const struct run *r, struct addon *a, const struct inv_addon *file,
			struct err *err)
{
	auto_wipe struct buf text = BUF_INIT;
	auto_free char *path = NULL;

	if (read_place(r, file, file->manifest, &path, &text, err) < 0 ||
	    add_objects(a, file->manifest, &text, err) < 0)
		return -1;
	buf_puts(&text, a->digest);
	pki_sha256(text.data, text.len, a->digest);
	return 0;
}

static int add_files(const struct run *r, struct addon *a, const struct inv_addon *inv,
		     const char *version, struct err *err)
{
	if (inv->manifest)
		return add_manifest(r, a, inv, err);
	if (inv->chart && add_chart(r, a, inv, version, err) < 0)
		return -1;
	for (size_t i = 0; i < inv->nmanifests; i++) {
		a->starts[i] = json_array_size(a->objects);
		if (add_manifest(r, a, &inv->manifests[i], err) < 0)
			return -1;
	}
	return 0;
}

int addon_load(const struct run *r, struct addon *a, const char *version, struct err *err)
{
	auto_free char *url = NULL;
	struct inv_addon inv = *a->inv;

	if (a->is_plugin && addons_find_plugin(&inv, &url, err) < 0)
		return -1;
	if (add_files(r, a, &inv, version, err) < 0)
		return -1;
	if (a->is_plugin && addons_adapt_plugin(r, a->objects, err) < 0)
		return -1;
	addon_fill_namespaces(a->objects, inv.space);
	add_namespace(a, inv.space);
	if (!inv.chart)
		addon_set_digest(a);
	if (a->is_plugin)
		addons_set_first_pools(a->inv, a->objects);
	return 0;
}
