/* Shows what a cluster gets, and why. */
#include <string.h>

#include "defaults/fields.h"
#include "inventory/safe.h"
#include "kube/client.h"
#include "plane/settings.h"
#include "yaml/edit.h"

static bool is_shown(const struct inventory *inv, const struct field *f)
{
	return *defaults_origin(inv, f->name) && (inv->maintenance.every_ms || f->parent ||
						  !plane_matches(f->name, INV_SNAPSHOTS ".*"));
}

json_t *defaults_list(const struct inventory *inv)
{
	json_t *list = json_array();

	for (const struct field *f = defaults_fields; f->name; f++) {
		auto_free char *value = inventory_get(inv, f->name);
		bool hides = inventory_is_secret(f->name) && !defaults_is_off(f, value);
		json_t *row = json_pack("{s:s, s:s}", "field", f->name, "value",
					hides ? "***" : value);

		json_object_update(row, json_object_get(inv->origins, f->name));
		if (is_shown(inv, f))
			json_array_append(list, row);
		json_decref(row);
	}
	return list;
}

void defaults_describe(const struct inventory *inv, bool all, struct buf *out)
{
	auto_json json_t *list = defaults_list(inv);
	const json_t *row;

	JSON_EACH(row, list)
		if (all || strcmp(kube_text(row, "origin"), FROM_FILE) != 0)
			buf_printf(out, "  %-34s %-9s %s\n", kube_text(row, "field"),
				   kube_text(row, "value"), kube_text(row, "why"));
}

/* Opens the maps of the field that the previous one was not in. */
static void write_name(const char *field, const char *previous, struct buf *out)
{
	int depth = 0;

	for (const char *name = field; *name; depth++) {
		size_t len = strcspn(name, "."), end = (size_t)(name - field) + len;

		if (!name[len] || strncmp(field, previous, end + 1) != 0)
			buf_printf(out, "%*s%.*s:%c", 2 * depth, "", (int)len, name,
				   name[len] ? '\n' : ' ');
		name += len + !!name[len];
	}
}

void defaults_export(const struct inventory *inv, struct buf *out)
{
	const char *previous = "";

	for (const struct field *f = defaults_fields; f->name; f++) {
		auto_free char *value = inventory_get(inv, f->name);

		if (!is_shown(inv, f) || defaults_is_off(f, value) ||
		    !strcmp(value, inventory_safe_value(f->name)))
			continue;
		write_name(f->name, previous, out);
		if (inventory_is_secret(f->name)) /* the only one that is free text */
			yaml_quote(out, value, true);
		else
			buf_puts(out, value);
		buf_puts(out, "\n");
		previous = f->name;
	}
}
