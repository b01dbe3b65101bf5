/* Converts between YAML and JSON values. Comments and styles are lost. */
#ifndef YAML_JSON_H
#define YAML_JSON_H

#include <jansson.h>

#include "yaml/yaml.h"

static inline void free_json_(json_t **j)
{
	json_decref(*j);
}
#define auto_json AUTO(free_json_)
/* Sets item to each element of an array, which it borrows. NULL has none. */
#define JSON_EACH(item, array) \
	for (size_t item##_at = 0; ((item) = json_array_get(array, item##_at)); item##_at++)

/* Returns the value with the types that kubectl would read. The caller frees it. */
json_t *yaml_to_json(const struct yaml_node *n);
/* Appends an object as a document in block style, without "---". */
void yaml_from_json(const json_t *object, struct buf *out);

/* Returns the value at a path of keys ("spec.template"), or NULL. Borrowed. */
json_t *json_find(const json_t *object, const char *path);
/* Does the same for a string, and returns "" if there is none. */
const char *json_find_text(const json_t *object, const char *path);
bool json_has_item(const json_t *list, const json_t *wanted);

#endif
