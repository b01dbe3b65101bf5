/* Turns manifests into JSON, with the types that kubectl would read. */
#define _GNU_SOURCE
#include <string.h>

#include "addons/parts.h"
#include "kit/fetch.h"
#include "yaml/json.h"

bool addon_is(const json_t *object, const char *kind)
{
	return !strcmp(json_find_text(object, "kind"), kind);
}

static int add_object(const struct yaml_stream *s, const struct yaml_node *n, json_t *objects,
		      struct err *err)
{
	static const char *const needed[] = { "apiVersion", "kind", "metadata.name" };
	const struct yaml_node *items = yaml_find(n, "items");

	if (items && items->type == YAML_SEQ && !yaml_find(n, "metadata.name")) {
		for (const struct yaml_node *i = items->child; i; i = i->next)
			if (add_object(s, i, objects, err) < 0)
				return -1;
		return 0;
	}
	for (size_t i = 0; i < sizeof(needed) / sizeof(*needed); i++) {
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
int addon_parse(const char *name, const struct buf *text, json_t *objects, struct err *err)
{
	const struct yaml_limits limits = { .bytes = KIT_FILE_MAX, .depth = 200, .nodes = 2000000 };
	auto_yaml struct yaml_stream *s = yaml_parse(name, buf_str(text), text->len, &limits, err);
	int rc = s ? 0 : -1;

	for (size_t i = 0; rc == 0 && i < yaml_count(s); i++)
		if (!yaml_is_null(yaml_root(s, i)))
			rc = add_object(s, yaml_root(s, i), objects, err);
	if (rc < 0)
		err->msg[strcspn(err->msg, "\n")] = '\0';
	else if (!json_array_size(objects))
		return err_set(err, ERR_CONFIG, "%s has no objects", name);
	return rc;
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
