/* Reads an addon on this machine: from a file, a URL or Helm. */
#define _GNU_SOURCE
#include <string.h>
#include <sys/stat.h>

#include "addons/parts.h"
#include "base/file.h"
#include "kit/fetch.h"
#include "kit/kit.h"
#include "pki/pki.h"
#include "remote/local.h"
#include "tmpl/tmpl.h"

#define HELM_MS (5 * 60 * 1000)
#define VALUES_MAX (1 << 20)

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
	char *path = r->kit ? find_in_kit(r->kit, url, a->sha256, err) :
			      kit_fetch_cached(url, a->sha256, login, r->stop, err);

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

static int run_here(const char *script, const struct remote_var *vars, struct buf *out,
		    struct err *err)
{
	const struct remote_cmd cmd = {
		.script = script,
		.vars = vars,
		.timeout_ms = HELM_MS,
		.max_output = KIT_FILE_MAX,
		.private = true,
	};
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	struct remote *here = remote_local();
	int rc;

	here->root = REMOTE_ROOT_NONE;
	rc = remote_run(here, &cmd, &res, err);
	remote_close(here);
	if (rc < 0)
		return -1;
	const char *said = strstr(buf_str(&res.err), "Error: ") ?: buf_str(&res.err);

	if (res.status)
		return err_set(err, ERR_CONFIG, "cannot render its chart: %.*s",
			       (int)strcspn(said, "\n"), said);
	buf_add(out, buf_str(&res.out), res.out.len);
	return 0;
}

/* pulled is the addon whose chart helm gets from a server, or NULL. */
static int run_helm(const char *name, const struct inv_addon *pulled, const struct remote_var *vars,
		    struct buf *out, struct err *err)
{
	auto_wipe struct buf login = BUF_INIT, script = BUF_INIT;

	if (pulled && inventory_read_login("loginFile", pulled->login_file, &login, err) < 0)
		return -1;
	buf_reserve(&script, 64 << 10);
	buf_printf(&script, "# %s\nlogin=", name); /* the first line is logged */
	remote_quote(&script, buf_str(&login));
	buf_printf(&script, "\n%s%s", tmpl_text("helm-lib.sh"), tmpl_text(name));
	if (run_here(script.data, vars, out, err) == 0)
		return 0;
	return pulled ? kit_advise_login("its loginFile", err) : -1;
}

static bool is_one_file(const struct inv_addon *a)
{
	struct stat st;

	return !a->repository && strncmp(a->chart, "oci://", 6) &&
	       (stat(a->chart, &st) < 0 || !S_ISDIR(st.st_mode));
}

static char *pull_chart(const struct run *r, const struct inv_addon *a, struct err *err)
{
	const struct remote_var vars[] = { { "PATH", or_empty(getenv("PATH")) },
					   { "work", r->addons->needs->work },
					   { "chart", a->chart },
					   { "repository", or_empty(a->repository) },
					   { "version", or_empty(a->version) },
					   { NULL, NULL } };
	auto_buf struct buf path = BUF_INIT;

	return run_helm("helm-pull.sh", a, vars, &path, err) < 0 ? NULL : strs_copy(buf_str(&path));
}

/* For a chart in a repository. Leaves *path NULL if helm is to fetch it itself. */
static int find_chart(const struct run *r, const struct inv_addon *a, char **path,
		      struct buf *place, struct err *err)
{
	buf_printf(place, "%s%s%s %s", or_empty(a->repository), a->repository ? " " : "", a->chart,
		   a->version);
	if (!r->kit && !(r->addons && r->addons->needs))
		return 0;
	*path = r->kit ? find_in_kit(r->kit, place->data, NULL, err) : pull_chart(r, a, err);
	note_need(r, place->data, *path);
	return *path ? 0 : -1;
}

static int list_directory(const char *chart, struct buf *out, struct err *err)
{
	const struct remote_var vars[] = { { "chart", chart }, { NULL, NULL } };

	return run_here("cd -- \"$chart\" && find -L . -name .git -prune -o -type f -exec "
			"sha256sum {} + | sort",
			vars, out, err);
}

/* Sets inputs to all that the result depends on, except the values in unnoted. */
static int render(const struct run *r, const struct inv_addon *a, const char *version,
		  const char *unnoted, struct buf *defaults, struct buf *inputs, struct buf *text,
		  struct err *err)
{
	auto_wipe struct buf values = BUF_INIT;
	auto_free char *path = NULL;

	if (a->values && file_read(a->values, VALUES_MAX, &values, err) < 0)
		return err->kind = ERR_CONFIG, -1;
	if (is_one_file(a) ? read_place(r, a, a->chart, &path, inputs, err) :
	    a->repository || inventory_is_url(a->chart) ? find_chart(r, a, &path, inputs, err) :
							  list_directory(a->chart, inputs, err))
		return -1;
	buf_printf(inputs, "\n%s\n%s\n%s", a->space, buf_str(defaults), buf_str(&values));
	buf_puts(defaults, unnoted);
	bool is_pulled = !path && (a->repository || inventory_is_url(a->chart));
	const struct remote_var vars[] = {
		{ "PATH", or_empty(getenv("PATH")) },
		{ "name", a->name ? a->name : "network-plugin" },
		{ "chart", path ? path : a->chart },
		{ "space", a->space },
		{ "kubernetes", version },
		{ "defaults", buf_str(defaults) },
		{ "repository", path ? "" : or_empty(a->repository) },
		{ "version", path ? "" : or_empty(a->version) },
		{ "values", or_empty(a->values) },
		{ NULL, NULL },
	};

	return run_helm("helm-template.sh", is_pulled ? a : NULL, vars, text, err);
}

/* kubectl ignores the namespace of objects that cannot have one. */
static void fill_namespaces(json_t *objects, const char *space)
{
	bool is_needed = strcmp(space, "default") && strcmp(space, "kube-system");
	json_t *object;

	JSON_EACH(object, objects) {
		if (addon_is(object, "Namespace"))
			is_needed = is_needed &&
				    strcmp(json_find_text(object, "metadata.name"), space);
		else if (!*json_find_text(object, "metadata.namespace"))
			json_object_set_new(json_find(object, "metadata"), "namespace",
					    json_string(space));
	}
	if (is_needed)
		json_array_insert_new(objects, 0,
				      json_pack("{s:s, s:s, s:{s:s}}", "apiVersion", "v1", "kind",
						"Namespace", "metadata", "name", space));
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
	auto_wipe struct buf text = BUF_INIT, inputs = BUF_INIT, defaults = BUF_INIT;
	int rc;

	if (a->is_plugin && addons_plugin_values(r, &defaults, err) < 0)
		return -1;
	rc = render(r, inv, version, a->is_plugin ? addons_restart_values(r) : "", &defaults,
		    &inputs, &text, err);
	if (inputs.len)
		pki_sha256(inputs.data, inputs.len, a->digest);
	if (rc < 0)
		return -1;
	return add_objects(a, "the output of helm", &text, err);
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
	fill_namespaces(a->objects, inv.space);
	if (!inv.chart)
		addon_set_digest(a);
	if (a->is_plugin)
		addons_set_first_pools(a->inv, a->objects);
	return 0;
}
