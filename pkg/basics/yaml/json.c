#include "yaml/json.h"

#include <math.h>
#include <string.h>

#include "base/strs.h"
#include "yaml/edit.h"

static json_t *convert_scalar(const struct yaml_node *n)
{
	double real = strtod(n->value, NULL);
	bool truth;
	long number;

	if (yaml_is_null(n))
		return json_null();
	if (yaml_is_string(n))
		return json_stringn(n->value, n->len);
	if (yaml_bool(n, &truth) == 0)
		return json_boolean(truth);
	if (yaml_int(n, &number) == 0)
		return json_integer(number);
	if (!strcmp(yaml_describe(n), "a number") && isfinite(real))
		return json_real(real);
	return json_stringn(n->value, n->len);
}

/* The map's own entries win over those of '<<', and earlier maps of its list over later ones. */
static void merge(json_t *map, json_t *more)
{
	json_t *one;

	json_object_update_missing(map, more);
	JSON_EACH(one, more)
		json_object_update_missing(map, one);
	json_decref(more);
}

json_t *yaml_to_json(const struct yaml_node *n)
{
	json_t *all;

	if (n->type == YAML_SCALAR)
		return convert_scalar(n);
	all = MUST(n->type == YAML_SEQ ? json_array() : json_object());
	for (const struct yaml_node *i = n->child; i; i = i->next)
		if (n->type == YAML_SEQ)
			json_array_append_new(all, yaml_to_json(i));
		else if (i->merge)
			merge(all, yaml_to_json(i));
		else
			json_object_set_new(all, i->key->value, yaml_to_json(i));
	return all;
}

json_t *json_find(const json_t *object, const char *path)
{
	auto_free char *copy = strs_copy(path);
	json_t *at = (json_t *)object;

	for (char *rest = copy, *key; (key = strsep(&rest, "."));)
		at = json_object_get(at, key);
	return at;
}

const char *json_find_text(const json_t *object, const char *path)
{
	const char *text = json_string_value(json_find(object, path));

	return text ? text : "";
}

static bool is_block(const json_t *value)
{
	return json_object_size(value) || json_array_size(value);
}

/* It can contain NUL. */
static void write_string(const char *text, size_t len, struct buf *out)
{
	yaml_quote(out, text, strlen(text) < len);
	for (const char *at = text + strlen(text); at++ < text + len; at += strlen(at)) {
		auto_buf struct buf more = BUF_INIT;

		yaml_quote(&more, at, true);
		out->len--; /* the closing quote */
		buf_printf(out, "\\0%s", more.data + 1);
	}
}

static void write_line(const json_t *value, struct buf *out)
{
	auto_free char *text = MUST(json_dumps(value, JSON_ENCODE_ANY));

	if (json_is_string(value))
		write_string(json_string_value(value), json_string_length(value), out);
	else
		buf_puts(out, text);
	buf_puts(out, "\n");
}

static void write_block(const json_t *block, int indent, bool is_begun, struct buf *out);

static void write_entry(const char *key, const json_t *value, int indent, struct buf *out)
{
	yaml_quote(out, key, false);
	buf_puts(out, is_block(value) ? ":\n" : ": ");
	if (is_block(value))
		write_block(value, json_is_array(value) ? indent : indent + 2, false, out);
	else
		write_line(value, out);
}

/* is_begun: the first line has its indentation already. */
static void write_block(const json_t *block, int indent, bool is_begun, struct buf *out)
{
	const char *key;
	json_t *value;

	json_object_foreach((json_t *)block, key, value)
	{
		buf_printf(out, "%*s", is_begun ? 0 : indent, "");
		write_entry(key, value, indent, out);
		is_begun = false;
	}
	JSON_EACH(value, block) {
		buf_printf(out, "%*s- ", is_begun ? 0 : indent, "");
		if (is_block(value))
			write_block(value, indent + 2, true, out);
		else
			write_line(value, out);
		is_begun = false;
	}
}

void yaml_from_json(const json_t *object, struct buf *out)
{
	write_block(object, 0, false, out);
}

bool json_has_item(const json_t *list, const json_t *wanted)
{
	const json_t *item;

	JSON_EACH(item, list)
		if (json_equal(item, wanted))
			return true;
	return false;
}
