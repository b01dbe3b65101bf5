/* Turns manifests into JSON, with the types that kubectl would read. */
#include <string.h>

#include "addons/parts.h"
#include "kit/fetch.h"
#include "yaml/json.h"

bool addon_is(const json_t *object, const char *kind)
{
	return !strcmp(json_find_text(object, "kind"), kind);
}

char *addon_group(const json_t *object)
{
	const char *version = json_find_text(object, "apiVersion"), *slash = strchr(version, '/');

	return buf_text("%.*s", slash ? (int)(slash - version) : 0, version);
}

static int add_object(const struct yaml_stream *s, const struct yaml_node *n, json_t *objects,
		      bool is_rendered, struct err *err)
{
	static const char *const needed[] = { "apiVersion", "kind", "metadata.name" };
	const struct yaml_node *items = yaml_find(n, "items");

	if (items && items->type == YAML_SEQ && !yaml_find(n, "metadata.name")) {
		for (const struct yaml_node *i = items->child; i; i = i->next)
			if (add_object(s, i, objects, is_rendered, err) < 0)
				return -1;
		return 0;
	}
	bool gets_name = is_rendered && yaml_find(n, "metadata.generateName");

	for (size_t i = 0; i < countof(needed) - gets_name; i++) {
		const struct yaml_node *value = yaml_find(n, needed[i]);

		if (!value || !yaml_is_string(value) || !value->len)
			return yaml_error(s, n, err,
					  "this is not a Kubernetes object: it has no %s",
					  needed[i]);
	}
	json_array_append_new(objects, yaml_to_json(n));
	return 0;
}

/* Its errors quote no line, because manifests have secrets of any name. */
static int parse(const char *name, const char *text, size_t len, json_t *objects, bool is_rendered,
		 struct err *err)
{
	const struct yaml_limits limits = { .bytes = KIT_FILE_MAX, .depth = 200, .nodes = 2000000 };
	auto_yaml struct yaml_stream *s = yaml_parse(name, text, len, &limits, err);
	int rc = s ? 0 : -1;

	for (size_t i = 0; rc == 0 && i < yaml_count(s); i++)
		if (!yaml_is_null(yaml_root(s, i)))
			rc = add_object(s, yaml_root(s, i), objects, is_rendered, err);
	if (rc < 0)
		err->msg[strcspn(err->msg, "\n")] = '\0';
	return rc;
}

int addon_parse(const char *name, const struct buf *text, json_t *objects, struct err *err)
{
	if (parse(name, buf_str(text), text->len, objects, false, err) < 0)
		return -1;
	return json_array_size(objects) ? 0 : err_set(err, ERR_CONFIG, "%s has no objects", name);
}

int addon_parse_rendered(const char *text, json_t *objects, struct err *err)
{
	return parse("the output of helm", text, strlen(text), objects, true, err);
}

void addon_fill_namespaces(json_t *objects, const char *space)
{
	json_t *object;

	JSON_EACH(object, objects)
		if (!addon_is(object, "Namespace") &&
		    !*json_find_text(object, "metadata.namespace"))
			json_object_set_new(json_find(object, "metadata"), "namespace",
					    json_string(space));
}

/* Returns NULL for an object of the API that can have none. */
static const char *space_of(const json_t *object, const char *space)
{
	const char *own = json_find_text(object, "metadata.namespace");

	return *own ? own : json_find(object, "metadata.uid") ? NULL : space;
}

static bool is_same(const json_t *a, const json_t *b, const char *space)
{
	const char *name = kube_text(json_object_get(a, "metadata"), "name");

	if (!*name || strcmp(name, kube_text(json_object_get(b, "metadata"), "name")) != 0)
		return false;
	auto_free char *group = addon_group(a), *other = addon_group(b);
	const char *here = space_of(a, space), *there = space_of(b, space);

	return addon_is(a, kube_text(b, "kind")) && !strcmp(group, other) &&
	       (!here || !there || !strcmp(here, there));
}

json_t *addon_find(const json_t *objects, const json_t *object, const char *space)
{
	json_t *other;

	JSON_EACH(other, objects)
		if (is_same(object, other, space))
			return other;
	return NULL;
}

const char *addon_annotation(const json_t *object, const char *key)
{
	return kube_text(json_find(object, "metadata.annotations"), key);
}

bool addon_is_from_hactl(const json_t *object)
{
	json_t *fields;

	JSON_EACH(fields, json_find(object, "metadata.managedFields"))
		if (!strncmp(json_find_text(fields, "manager"), ADDON_MANAGER,
			     strlen(ADDON_MANAGER)))
			return true;
	return false;
}

static void add_images(const json_t *containers, struct strs *images)
{
	json_t *container;

	JSON_EACH(container, containers)
		if (*json_find_text(container, "image") &&
		    !strs_has(images, json_find_text(container, "image")))
			strs_add(images, json_find_text(container, "image"));
}

void addon_list_images(const json_t *objects, struct strs *images)
{
	json_t *map = (json_t *)objects, *item;

	add_images(json_object_get(map, "initContainers"), images);
	add_images(json_object_get(map, "containers"), images);
	JSON_EACH(item, objects)
		addon_list_images(item, images);
	for (void *at = json_object_iter(map); at; at = json_object_iter_next(map, at))
		addon_list_images(json_object_iter_value(at), images);
}
