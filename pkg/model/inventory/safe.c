#include "inventory/safe.h"

#include <assert.h>
#include <string.h>

#include "base/duration.h"
#include "inventory/read.h"

struct place {
	const struct inv_key *key;
	size_t offset; /* in struct inventory */
};

static struct place find(const char *field)
{
	struct place p = { .offset = 0 };

	for (const struct inv_key *keys = inv_root_keys; *field; keys = p.key->keys) {
		size_t len = strcspn(field, ".");
		auto_free char *name = buf_text("%.*s", (int)len, field);

		p.key = inv_find_key(keys, name);
		assert(p.key);
		p.offset += p.key->offset;
		field += len + (field[len] == '.');
	}
	assert(p.key && p.key->safe);
	return p;
}

/* A word in the place of a map is the value of its first field. */
bool inventory_gives(const struct inventory *inv, const char *field)
{
	const struct yaml_node *root = yaml_root(((struct inv_reader *)inv->owner)->stream, 0),
			       *n = yaml_find(root, field);

	if (n)
		return !yaml_is_null(n) && (n->type != YAML_MAP || n->child);
	if (strcmp(field, INV_SNAPSHOTS_EVERY) != 0)
		return false;
	n = yaml_find(root, INV_SNAPSHOTS);
	return !yaml_is_null(n) && n->type == YAML_SCALAR;
}

const char *inventory_safe_value(const char *field)
{
	return find(field).key->safe;
}

const char *inv_off_word(const struct inv_key *k)
{
	if (!k->safe && k->type != INV_MAP)
		return nullptr;
	return k->type == INV_BOOL ? "false" : k->type == INV_CHOICE ? *k->choices : k->word;
}

const char *inventory_off_value(const char *field)
{
	return inv_off_word(find(field).key);
}

bool inventory_is_secret(const char *field)
{
	return find(field).key->secret;
}

char *inventory_get(const struct inventory *inv, const char *field)
{
	auto p = find(field);
	const void *at = (const char *)inv + p.offset;
	char text[DURATION_TEXT];

	if (p.key->type == INV_STR)
		return strs_copy(*(const char *const *)at ?: p.key->word);
	if (p.key->type == INV_BOOL && !p.key->is_switch)
		return strs_copy(*(const bool *)at ? "true" : "false");
	int number = *(const int *)at;

	switch (p.key->type) {
	case INV_BOOL: return strs_copy(number == INV_ON ? "true" : "false");
	case INV_CHOICE: return strs_copy(p.key->choices[number]);
	case INV_INT: return buf_text("%d", number);
	default: return strs_copy(number ? duration_text(number, text) : p.key->word);
	}
}

const char *inventory_keep(struct inventory *inv, const char *text)
{
	struct strs *strings = &((struct inv_reader *)inv->owner)->strings;

	strs_add(strings, text);
	return strings->v[strings->n - 1];
}

bool inventory_set(struct inventory *inv, const char *field, const char *value)
{
	auto p = find(field);

	return inv_set_text(p.key, (char *)inv + p.offset, inventory_keep(inv, value));
}

bool inventory_keep_name(struct inventory *inv, const char *name)
{
	if (!inv_name_rule.ok(name))
		return false;
	inv->name = inventory_keep(inv, name);
	inv->is_unnamed = false;
	return true;
}
