/* Describes an object that kubectl has applied, as the first revision of its release. */
#include <string.h>

#include "addons/chart.h"

/* Returns true if the key of managedFields, such as k:{"name":"a"}, means this item of a list. */
static bool means(const char *key, const json_t *item, json_t **ids)
{
	auto_json json_t *given = strlen(key) > 2 ? json_loads(key + 2, JSON_DECODE_ANY, nullptr) :
						    nullptr;

	if (*key == 'v')
		return json_equal(given, item);
	for (void *at = json_object_iter(given); at; at = json_object_iter_next(given, at))
		if (!json_equal(json_object_iter_value(at),
				json_object_get(item, json_object_iter_key(at))))
			return false;
	if (*key != 'k' || !json_is_object(given))
		return false;
	*ids = TAKE(given);
	return true;
}

static json_t *find_fields(json_t *fields, const json_t *item, json_t **ids)
{
	for (void *at = json_object_iter(fields); at; at = json_object_iter_next(fields, at))
		if (means(json_object_iter_key(at), item, ids))
			return json_object_iter_value(at);
	return nullptr;
}

static json_t *find_named(const json_t *list, const json_t *item)
{
	json_t *other;

	JSON_EACH(other, list)
		if (json_equal(json_object_get(item, "name"), json_object_get(other, "name")))
			return other;
	return nullptr;
}

/* Returns true if the API merges it with other managers' parts. */
static bool has_parts(const json_t *fields)
{
	return json_object_size(fields) > (json_object_get(fields, ".") != nullptr);
}

// NOLINTBEGIN(misc-no-recursion): JSON has a depth limit
static json_t *pick(json_t *live, json_t *fields, const json_t *rendered);

static json_t *pick_items(const json_t *live, json_t *fields, const json_t *rendered)
{
	json_t *picked = MUST(json_array()), *item;

	JSON_EACH(item, live) {
		auto_json json_t *ids = nullptr;
		json_t *own = find_fields(fields, item, &ids), *same = find_named(rendered, item);

		if (!own && !same)
			continue;
		json_t *part = pick(item, own, same);

		json_object_del(ids, "protocol"); /* a default, unless own has it */
		json_object_update_missing(part, ids);
		json_array_append_new(picked, part);
	}
	return picked;
}

static json_t *pick(json_t *live, json_t *fields, const json_t *rendered)
{
	if (json_is_array(live) && has_parts(fields))
		return pick_items(live, fields, rendered);
	if (!json_is_object(live) || (!has_parts(fields) && !json_is_object(rendered)))
		return json_deep_copy(live);
	json_t *picked = MUST(json_object());

	for (void *at = json_object_iter(live); at; at = json_object_iter_next(live, at)) {
		const char *key = json_object_iter_key(at);
		auto_free char *name = buf_text("f:%s", key);
		json_t *own = json_object_get(fields, name), *same = json_object_get(rendered, key);

		/* a map that was applied empty may have only what others have added */
		if ((own && (has_parts(own) || !json_is_object(json_object_iter_value(at)))) ||
		    (same && !json_is_null(same)))
			json_object_set_new(picked, key,
					    pick(json_object_iter_value(at), own, same));
	}
	return picked;
}
// NOLINTEND(misc-no-recursion)

/* The API has moved these to data. */
static void add_string_data(json_t *picked, const json_t *live, const json_t *rendered)
{
	json_t *map = json_find(rendered, "stringData");
	auto_json json_t *texts = MUST(json_object());

	for (void *at = json_object_iter(map); at; at = json_object_iter_next(map, at)) {
		auto_wipe struct buf text = BUF_INIT;

		if (chart_read_secret(live, json_object_iter_key(at), &text))
			json_object_set_new(texts, json_object_iter_key(at),
					    json_stringn(buf_str(&text), text.len));
	}
	if (json_object_size(texts))
		json_object_set(picked, "stringData", texts);
}

json_t *chart_describe_live(const json_t *live, const json_t *rendered)
{
	auto_json json_t *fields = MUST(json_object());
	json_t *entry;

	JSON_EACH(entry, json_find(live, "metadata.managedFields"))
		if (!strncmp(kube_text(entry, "manager"), ADDON_MANAGER, strlen(ADDON_MANAGER)))
			json_object_update_recursive(fields, json_find(entry, "fieldsV1"));
	json_t *picked = pick((json_t *)live, fields, rendered);

	json_object_del(picked, "status");
	if (addon_is(live, "Secret"))
		add_string_data(picked, live, rendered);
	return picked;
}
