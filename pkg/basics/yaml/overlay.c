#include "yaml/overlay.h"

#include <string.h>

#include "yaml/json.h"
#include "yaml/stream.h"

void yaml_attach(struct yaml_stream *s, struct yaml_stream *other)
{
	other->attached = s->attached;
	s->attached = other;
}

const struct yaml_stream *yaml_source(const struct yaml_stream *s, const struct yaml_node *n)
{
	for (const struct yaml_stream *other = s->attached; other; other = other->attached)
		if (arena_has(&other->nodes, n))
			return other;
	return s;
}

static void append(struct yaml_node *map, struct yaml_node *entry)
{
	entry->next = nullptr;
	*(map->child ? &map->last->next : &map->child) = entry;
	map->last = entry;
}

void yaml_move_entry(struct yaml_node *map, const char *key, struct yaml_node *entry)
{
	entry->key->value = key;
	entry->key->len = (uint32_t)strlen(key);
	append(map, entry);
}

/* Empties the map, and returns its entries. The caller frees the list. */
static struct yaml_node **take_entries(struct yaml_node *map)
{
	size_t n = 0;

	for (const struct yaml_node *e = map->child; e; e = e->next)
		n++;
	struct yaml_node **all = MUST(calloc(n + 1, sizeof(struct yaml_node *)));

	for (n = 0; map->child; map->child = map->child->next)
		all[n++] = map->child;
	return all;
}

/* Returns NULL if neither stays. */
static struct yaml_node *choose(struct yaml_node *own, struct yaml_node *base)
{
	if (yaml_says_null(own))
		return own->len ? nullptr : base;
	if (own->type == YAML_MAP && base->type == YAML_MAP)
		yaml_overlay(own, base);
	return own;
}

void yaml_overlay(struct yaml_node *map, struct yaml_node *base)
{
	auto_free struct yaml_node **own = take_entries(map), **under = take_entries(base);
	auto_json json_t *places = json_object();
	json_int_t n;

	for (n = 0; under[n]; n++)
		json_object_setn_new_nocheck(places, under[n]->key->value ?: "", under[n]->key->len,
					     json_integer(n));
	for (struct yaml_node **e = own; *e; e++) {
		const json_t *at = json_object_getn(places, (*e)->key->value ?: "", (*e)->key->len);
		struct yaml_node *same = at ? TAKE(under[json_integer_value(at)]) : nullptr,
				 *chosen = same ? choose(*e, same) : *e;

		if (chosen)
			append(map, chosen);
	}
	for (json_int_t i = 0; i < n; i++)
		if (under[i])
			append(map, under[i]);
}
