/* The field include: files with settings that several clusters share. */
#include <string.h>

#include "base/file.h"
#include "inventory/read.h"
#include "yaml/overlay.h"

enum { FILES_MAX = 8 };

const char *inv_resolve(struct inv_reader *r, const struct yaml_node *at, const char *path)
{
	const struct yaml_stream *source = yaml_source(r->stream, at);
	const char *file = source == r->stream ? r->path : yaml_name(source);
	bool is_device = !strncmp(file, "/dev/", 5) && strncmp(file, "/dev/shm/", 9) != 0;
	auto_free char *resolved = file_resolve(path, is_device ? nullptr : file);

	return inventory_keep(r->inv, resolved);
}

/* Another file may have secrets, so no message must show its lines. */
static bool has_a_field(const struct yaml_node *root)
{
	for (const struct inv_key *k = inv_root_keys; k->type; k++)
		if (strcmp(k->name, "apiVersion") != 0 && strcmp(k->name, "kind") != 0 &&
		    yaml_get(root, k->name))
			return true;
	return false;
}

static bool is_of_hactl(const struct yaml_node *root)
{
	const struct yaml_node *version = yaml_get(root, "apiVersion");

	if (version && version->value)
		return !strncmp(version->value, "hactl", 5);
	return has_a_field(root);
}

static int check_shared(const struct inv_reader *r, const struct yaml_node *root, struct err *err)
{
	static const char *const own[] = { "name",           "endpoint",
					   "formerEndpoint", "controlPlane",
					   "workers",        "etcd",
					   "vip.address",    "vip.virtualRouterID" };
	const struct yaml_node *n = yaml_get(root, "include");

	if (n)
		return yaml_error(r->stream, n->key, err,
				  "an included file cannot include others; list them all in the "
				  "cluster's own file");
	for (size_t i = 0; i < countof(own); i++)
		if ((n = yaml_find(root, own[i])))
			return yaml_error(r->stream, n->key, err,
					  "clusters cannot share %s; move it to the cluster's own "
					  "file",
					  own[i]);
	return 0;
}

static struct yaml_stream *parse_file(const struct inv_reader *r, const struct yaml_node *at,
				      const char *path, struct err *err)
{
	auto_wipe struct buf text = BUF_INIT, clean = BUF_INIT;
	auto_err struct err why = ERR_INIT;

	if (inv_read_file(path, inv_limits.bytes, &text, &why) < 0)
		return yaml_error(r->stream, at, err, "cannot include %s", why.msg), nullptr;
	if (inv_is_kubeadm_file(buf_str(&text), text.len))
		return yaml_error(r->stream, at, err,
				  "%s is a kubeadm file; name it in kubeadm.config instead", path),
		       nullptr;
	inv_clean(buf_str(&text), text.len, &clean);
	return yaml_parse(path, buf_str(&clean), clean.len, &inv_limits, err);
}

/* Sets *root to NULL for an empty file. */
static int read_shared(struct inv_reader *r, const struct yaml_node *at, struct yaml_node **root,
		       struct err *err)
{
	if (yaml_is_null(at) || !at->value || !inv_line_rule.ok(at->value))
		return yaml_error(r->stream, at, err, "include must be a file, or a list of files");
	if (inventory_is_url(at->value))
		return yaml_error(r->stream, at, err,
				  "include takes no URL; download the file, and name its path");
	const char *path = inv_resolve(r, at, at->value);
	struct yaml_stream *s = parse_file(r, at, path, err);

	if (!s)
		return -1;
	yaml_attach(r->stream, s);
	strs_add(&r->inv->included, path);
	*root = yaml_root(s, 0);
	for (size_t i = 1; i < yaml_count(s); i++)
		if (yaml_root(s, i))
			return yaml_error(r->stream, at, err,
					  "%s has more than one document; join them, or use one "
					  "file for each",
					  path);
	if (!*root)
		inv_warn(r, at, r->inv, "the included file is empty; fill it, or remove it here");
	if (*root && !is_of_hactl(*root))
		return yaml_error(r->stream, at, err,
				  "%s has no fields of hactl.yaml; check its path and its fields",
				  path);
	return check_shared(r, *root, err);
}

/* A map would replace the word, and leave the cluster without what it names. */
static int check_short_forms(const struct inv_reader *r, const struct yaml_node *top,
			     const struct yaml_node *base, struct err *err)
{
	for (const struct inv_key *k = inv_root_keys; k->type; k++) {
		const struct yaml_node *map = yaml_get(top, k->name),
				       *word = yaml_get(base, k->name);

		if (k->has_short_form && map && map->type == YAML_MAP && !yaml_is_null(word) &&
		    word->value && !yaml_get(map, k->keys->name))
			return yaml_error(
				r->stream, map->key, err,
				"this map replaces '%s: %s' of %s; add '%s: %s' to it, or "
				"'%s: null' to do without",
				k->name, word->value, yaml_name(yaml_source(r->stream, word)),
				k->keys->name, word->value, k->keys->name);
	}
	return 0;
}

/* Both may be NULL. */
static int lay_over(const struct inv_reader *r, struct yaml_node *top, struct yaml_node **base,
		    struct err *err)
{
	if (check_short_forms(r, top, *base, err) < 0)
		return -1;
	if (top && *base)
		yaml_overlay(top, *base);
	*base = top ?: *base;
	return 0;
}

int inv_include(struct inv_reader *r, struct yaml_node *root, struct err *err)
{
	const struct yaml_node *field = yaml_get(root, "include");
	struct yaml_node *base = nullptr;

	if (yaml_is_null(field))
		return 0;
	bool is_list = field->type == YAML_SEQ;

	for (const struct yaml_node *at = is_list ? field->child : field; at;
	     at = is_list ? at->next : nullptr) {
		struct yaml_node *shared = nullptr;

		if (r->inv->included.n == FILES_MAX)
			return yaml_error(r->stream, at, err, "include has more than %d files",
					  FILES_MAX);
		if (read_shared(r, at, &shared, err) < 0 || lay_over(r, shared, &base, err) < 0)
			return -1;
	}
	return lay_over(r, root, &base, err);
}
