/* Writes the reference of hactl.yaml from its key table. */
#include <jansson.h>

#include "base/duration.h"
#include "cli/cli.h"
#include "inventory/inventory.h"
#include "inventory/read.h"

static const char *type_of(const struct inv_key *k)
{
	switch (k->type) {
	case INV_STR: return k->choices ? "word" : "string";
	case INV_PATH: return "path";
	case INV_CHOICE: return "word";
	case INV_BOOL: return "true or false";
	case INV_INT: return "number";
	case INV_DURATION: return "duration";
	case INV_STRS: return "list of words";
	case INV_HOPS: return "word or list of words";
	case INV_FILES: return "path or list of paths";
	case INV_GROUPS: return "map of maps";
	case INV_SETTINGS:
	case INV_LABELS:
	case INV_MAP: return k->has_short_form || k->word ? "word or map" : "map";
	case INV_LIST: return k->has_short_form ? "list of files" : "list of maps";
	case INV_TAINTS: return "list";
	case INV_NODES: return k->word ? "list of nodes, or none" : "list of nodes";
	case INV_END: break;
	}
	abort();
}

/* Appends the valid values as sentences, if the type alone does not explain them. */
static void add_allowed(const struct inv_key *k, struct buf *out)
{
	char min[DURATION_TEXT], max[DURATION_TEXT];

	if (k->type == INV_INT)
		buf_printf(out, " From %ld to %ld.", k->min, k->max);
	if (k->type == INV_DURATION)
		buf_printf(out, " From %s to %s%s.", duration_text(k->min, min),
			   duration_text(k->max, max), k->word ? ", or none" : "");
	if (k->rule && k->type != INV_PATH)
		buf_printf(out, " Valid: %s.", k->rule->allowed);
	for (int i = 0; k->choices && k->choices[i]; i++)
		buf_printf(out, "%s%s%s", i ? ", " : " One of: ", k->choices[i],
			   k->choices[i + 1] ? "" : ".");
}

static void add_default(const struct inv_key *k, struct buf *out)
{
	const char *value = k->fallback && *k->fallback ? k->fallback : k->otherwise;

	if (k->required)
		buf_puts(out, k->unless ? " Usually required." : " Required.");
	else if (k->safe)
		buf_printf(out, " Default: %s; a running cluster keeps what it has.", k->safe);
	else if (value)
		buf_printf(out, " Default: %s.", value);
}

static void describe(const struct inv_key *keys, FILE *out)
{
	for (const struct inv_key *k = keys; k->type; k++) {
		auto_buf struct buf text = BUF_INIT;

		buf_puts(&text, k->help);
		add_allowed(k, &text);
		add_default(k, &text);
		fprintf(out, ".TP\n\\fB%s\\fP (%s)\n", k->name, type_of(k));
		cli_man_text(buf_str(&text), out);
		fputc('\n', out);
		if (k->keys && !k->like) {
			fputs(".RS\n", out);
			describe(k->keys, out);
			fputs(".RE\n", out);
		}
	}
}

void inventory_man(FILE *out)
{
	describe(inv_root_keys, out);
}

/* ---- Markdown ---- */

static void print_rows(const struct inv_key *keys, const char *path, FILE *out)
{
	for (const struct inv_key *k = keys; k->type; k++) {
		auto_free char *below = buf_text("%s%s%s.", path, k->name,
						 k->type == INV_MAP    ? "" :
						 k->type == INV_GROUPS ? ".NAME" :
									 "[]");
		auto_buf struct buf text = BUF_INIT;

		buf_puts(&text, k->help);
		add_allowed(k, &text);
		add_default(k, &text);
		fprintf(out, "| `%s%s` | %s | ", path, k->name, type_of(k));
		for (const char *c = buf_str(&text); *c; c++)
			fprintf(out, *c == '|' ? "\\%c" : "%c", *c);
		fputs(" |\n", out);
		if (k->keys && !k->like)
			print_rows(k->keys, below, out);
	}
}

void inventory_markdown(FILE *out)
{
	fputs("| key | type | meaning |\n|---|---|---|\n", out);
	print_rows(inv_root_keys, "", out);
}

/* ---- JSON schema ---- */

static json_t *schema_object(const struct inv_key *keys);
static json_t *schema_value(const struct inv_key *k);

/* Editors read a value such as 1.30 as a number, and hactl reads its text. */
static json_t *schema_string(const struct inv_rule *rule)
{
	if (rule && (rule->ok("1.30") || rule->ok("1")))
		return json_pack("{s:[s, s], s:s*}", "type",
				 rule->ok("1.30") ? "number" : "integer", "string", "pattern",
				 rule->pattern);
	return json_pack("{s:s, s:s*}", "type", "string", "pattern", rule ? rule->pattern : NULL);
}

static json_t *schema_choices(const struct inv_key *k)
{
	json_t *list = json_array();

	for (const char *const *choice = k->choices; *choice; choice++)
		json_array_append_new(list, json_string(*choice));
	return json_pack("{s:o}", "enum", list);
}

static json_t *schema_map(const struct inv_key *k)
{
	if (!k->has_short_form)
		return schema_object(k->keys);
	return json_pack("{s:[o, o]}", "anyOf", schema_value(k->keys), schema_object(k->keys));
}

static json_t *schema_nodes(const struct inv_key *k)
{
	json_t *list = json_pack("{s:s, s:i, s:{s:[o, o]}}", "type", "array", "minItems",
				 (int)k->required, "items", "anyOf", schema_string(NULL),
				 schema_object(k->keys));

	return k->word ? json_pack("{s:[o, {s:s}]}", "anyOf", list, "const", k->word) : list;
}

static json_t *schema_value(const struct inv_key *k)
{
	switch (k->type) {
	case INV_BOOL: return json_pack("{s:s}", "type", "boolean");
	case INV_INT:
		return json_pack("{s:s, s:I, s:I}", "type", "integer", "minimum",
				 (json_int_t)k->min, "maximum", (json_int_t)k->max);
	case INV_DURATION:
		return json_pack("{s:[s, s], s:s}", "type", "integer", "string", "pattern",
				 DURATION_PATTERN);
	case INV_STRS:
		return json_pack("{s:s, s:o}", "type", "array", "items", schema_string(k->rule));
	case INV_FILES:
	case INV_HOPS:
		return json_pack("{s:[s, s], s:o}", "type", "string", "array", "items",
				 schema_string(k->rule));
	case INV_LABELS:
		return json_pack("{s:s, s:{s:[s, s, s]}}", "type", "object", "additionalProperties",
				 "type", "string", "number", "boolean");
	case INV_TAINTS:
		return json_pack("{s:s, s:{s:[{s:s, s:s}, o]}}", "type", "array", "items", "anyOf",
				 "type", "string", "pattern",
				 ":(NoSchedule|PreferNoSchedule|NoExecute)$",
				 schema_object(k->keys));
	case INV_NODES: return schema_nodes(k);
	case INV_GROUPS:
		return json_pack("{s:[s, s], s:o}", "type", "object", "null",
				 "additionalProperties", schema_object(k->keys));
	case INV_SETTINGS: return json_pack("{s:s}", "type", "object");
	case INV_MAP: return schema_map(k);
	case INV_LIST: return json_pack("{s:s, s:o}", "type", "array", "items", schema_map(k));
	default: return k->choices ? schema_choices(k) : schema_string(k->rule);
	}
}

static json_t *schema_field(const struct inv_key *k)
{
	if (!inv_off_word(k) || k->type == INV_BOOL || k->type == INV_CHOICE)
		return schema_value(k);
	return json_pack("{s:[o, {s:[s, b]}]}", "anyOf", schema_value(k), "enum", "none", false);
}

static json_t *schema_object(const struct inv_key *keys)
{
	json_t *required = json_array(), *fields = json_object();

	for (const struct inv_key *k = keys; k->type; k++) {
		bool bare = k->type == INV_INT || k->type == INV_BOOL; /* written without quotes */
		const char *usual = k->safe ?: k->fallback;
		json_t *field = schema_field(k);

		json_object_set_new(field, "description", json_string(k->help));
		if (usual)
			json_object_set_new(field, "default",
					    bare ? json_loads(usual, JSON_DECODE_ANY, NULL) :
						   json_string(usual));
		if (k->required && !k->unless)
			json_array_append_new(required, json_string(k->name));
		json_object_set_new(fields, k->name, field);
	}
	/* A map whose fields are all commented out is null. */
	return json_pack("{s:[s, s], s:b, s:o, s:o}", "type", "object", "null",
			 "additionalProperties", 0, "required", required, "properties", fields);
}

void inventory_schema(FILE *out)
{
	json_t *schema = schema_object(inv_root_keys);

	json_object_set_new(schema, "$schema",
			    json_string("http://json-schema.org/draft-07/schema#"));
	json_object_set_new(schema, "title", json_string("hactl.yaml"));
	json_dumpf(schema, out, JSON_INDENT(2));
	fputc('\n', out);
	json_decref(schema);
}
