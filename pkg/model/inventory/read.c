#include "inventory/read.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "base/duration.h"
#include "inventory/inventory.h"

enum { STRING_MAX = 4096, HOPS_MAX = 8 };

const struct inv_key *inv_find_key(const struct inv_key *keys, const char *name)
{
	for (; keys->type; keys++)
		if (!strcmp(keys->name, name))
			return keys;
	return NULL;
}

static void list_names(const struct inv_key *keys, struct strs *names)
{
	for (; keys->type; keys++)
		strs_add(names, keys->name);
}

static int unknown_key(const struct inv_reader *r, const struct yaml_node *key,
		       const struct inv_key *keys, struct err *err)
{
	auto_strs struct strs names = STRS_INIT;
	auto_free char *all = NULL, *nested = yaml_nest(key->value),
		       *first = MUST(strndup(key->value, strcspn(key->value, ".")));
	const struct inv_key *outer = inv_find_key(keys, first);
	const char *meant;

	list_names(keys, &names);
	all = strs_join(&names, ", ");
	meant = inv_meant_field(key->value, &names);
	if (nested && outer && outer->type == INV_MAP)
		(void)!yaml_error(r->stream, key, err, YAML_NOT_NESTED, key->value, nested);
	else if (meant)
		(void)!yaml_error(r->stream, key, err, "unknown field '%s'; did you mean '%s'?",
				  key->value, meant);
	else
		(void)!yaml_error(r->stream, key, err, "unknown field '%s'; known fields: %s",
				  key->value, all);
	if (inv_may_be_secret(key->value))
		err->msg[strcspn(err->msg, "\n")] = '\0';
	return -1;
}

static bool is_known(const struct yaml_node *key, const struct inv_key *keys)
{
	return key->value && inv_find_key(keys, key->value);
}

static void check_map(struct inv_reader *r, const struct yaml_node *map, const struct inv_key *keys)
{
	auto_err struct err err = ERR_INIT;

	for (const struct yaml_node *n = map->child; n && r->errors.n < INV_ERRORS_MAX; n = n->next)
		if (!is_known(n->key, keys) && !inv_is_retired(r, n) &&
		    (n->key->value ? unknown_key(r, n->key, keys, &err) :
				     yaml_error(r->stream, n->key, &err,
						"a field name must be a word")) < 0)
			inv_keep_error(r, &err);
	for (const struct inv_key *k = keys; k->type; k++) {
		const struct yaml_node *n = yaml_find(map, k->name);

		if (k->required && yaml_is_null(n) && !(k->unless && yaml_get(map, k->unless)) &&
		    yaml_error(r->stream, n && n->key ? n->key : map, &err,
			       "field '%s' is %s%s%s%s%s", k->name, n ? "empty" : "missing",
			       k->example ? ", for example " : "", k->example ? k->name : "",
			       k->example ? ": " : "", k->example ? k->example : "") < 0)
			inv_keep_error(r, &err);
	}
}

static const char *keep(struct inv_reader *r, const char *s)
{
	strs_add(&r->strings, s);
	return r->strings.v[r->strings.n - 1];
}

static bool has_control(const char *s, size_t len)
{
	for (size_t i = 0; i < len; i++)
		if ((unsigned char)s[i] < ' ' || s[i] == 0x7f)
			return true;
	return false;
}

/* Without the line of the file: the user's name may be a token, too. */
static int refuse_login(const struct inv_reader *r, const struct yaml_node *n, const char *what,
			bool is_proxy, struct err *err)
{
	const char *field = strcmp(what, "etcd") ? "loginFile" : "etcdLoginFile";

	(void)!yaml_error(
		r->stream, n, err,
		"%s must be a URL without a password; put %s into a file, and set %s to its path",
		what, is_proxy ? "the whole URL" : "USER:PASSWORD", is_proxy ? "urlFile" : field);
	err->msg[strcspn(err->msg, "\n")] = '\0';
	return -1;
}

/* Returns a scalar's text after checking it against a rule. what names it in messages. */
static int read_text(const struct inv_reader *r, const struct yaml_node *n, const char *what,
		     const struct inv_rule *rule, bool secret, const char **value, struct err *err)
{
	if (n->type != YAML_SCALAR)
		return yaml_error(r->stream, n, err, "%s must be a single value: %s", what,
				  rule->allowed);
	if (has_control(n->value, n->len))
		return yaml_error(r->stream, n, err, "%s contains a control character; use %s",
				  what, rule->allowed);
	if (inv_is_url_rule(rule) && !rule->ok(n->value) && inv_has_login(n->value))
		return refuse_login(r, n, what, secret, err);
	if (n->len > STRING_MAX || (secret && !rule->ok(n->value)))
		return yaml_error(r->stream, n, err, "this %s is not valid; use %s", what,
				  rule->allowed);
	if (!rule->ok(n->value))
		return yaml_error(r->stream, n, err, "%s '%s' is not valid; use %s", what, n->value,
				  rule->allowed);
	*value = n->value;
	return 0;
}

int inv_choice_of(const char *const *choices, const char *value)
{
	for (int i = 0; choices[i]; i++)
		if (!strcmp(choices[i], value))
			return i;
	return -1;
}

static int read_choice(const struct inv_reader *r, const struct yaml_node *n,
		       const struct inv_key *k, int *index, struct err *err)
{
	auto_strs struct strs all = STRS_INIT;
	auto_free char *words = NULL;

	*index = n->type == YAML_SCALAR ? inv_choice_of(k->choices, n->value) : -1;
	if (*index >= 0)
		return 0;
	for (int i = 0; k->choices[i]; i++)
		strs_add(&all, k->choices[i]);
	for (size_t i = 0; i < all.n && n->type == YAML_SCALAR; i++)
		if (!strcasecmp(all.v[i], n->value))
			return yaml_error(r->stream, n, err, "%s '%s' is not valid; write '%s'",
					  k->name, n->value, all.v[i]);
	words = strs_choices(&all);
	return yaml_error(r->stream, n, err, "%s must be %s%s%s", k->name, words,
			  k->advice ? "; " : "", k->advice ?: "");
}

static int read_string(struct inv_reader *r, const struct yaml_node *n, const struct inv_key *k,
		       const char **value, struct err *err)
{
	auto_free char *path = NULL;
	int index;

	if (k->choices) {
		if (read_choice(r, n, k, &index, err) < 0)
			return -1;
		*value = k->choices[index];
		return 0;
	}
	if (n->type == YAML_SEQ && k == inv_find_key(inv_plugin_keys, "manifest"))
		return yaml_error(r->stream, n, err,
				  "manifest is one file; use manifests for several");
	if (read_text(r, n, k->name, k->rule ?: &inv_line_rule, k->secret, value, err) < 0)
		return -1;
	if (k->rule == &inv_subnets_rule && strchr(*value, ',')) {
		const char *second = strchr(*value, ',') + 1;

		path = buf_text("%.*s%s", (int)(second - *value), *value,
				second + strspn(second, " "));
		*value = keep(r, path);
		return 0;
	}
	inv_warn_of_range(r, n, k);
	if (k->rule == &inv_place_rule && inventory_is_url(*value))
		return 0;
	if (k->type == INV_PATH && (!k->word || strcmp(*value, k->word))) {
		*value = inv_resolve(r, n, *value);
		return inv_check_path(r, n, k, *value, err);
	}
	return 0;
}

/* Quotes change nothing where only a number, true or false can stand. */
static struct yaml_node unquoted(const struct yaml_node *n)
{
	struct yaml_node bare = *n;

	bare.plain = true;
	return bare;
}

static int read_number(const struct inv_reader *r, const struct yaml_node *n,
		       const struct inv_key *k, int *value, struct err *err)
{
	const struct yaml_node bare = unquoted(n);
	char min[DURATION_TEXT], max[DURATION_TEXT];
	long v;

	if (k->type == INV_DURATION) {
		if (n->type != YAML_SCALAR || inventory_duration_ms(n->value, &v) < 0 ||
		    v < k->min || v > k->max)
			return yaml_error(r->stream, n, err,
					  "%s must be a duration from %s to %s, in ms, s, m or h%s",
					  k->name, duration_text(k->min, min),
					  duration_text(k->max, max), k->word ? ", or none" : "");
	} else if (yaml_int(&bare, &v) < 0 || v < k->min || v > k->max) {
		return yaml_error(r->stream, n, err, "%s must be a number from %ld to %ld", k->name,
				  k->min, k->max);
	}
	*value = (int)v;
	return 0;
}

int inv_count(const struct inv_reader *r, const struct yaml_node *list, const char *name,
	      const char *items, size_t *n, struct err *err)
{
	*n = 0;
	if (yaml_is_null(list))
		return 0;
	if (list->type != YAML_SEQ)
		return yaml_error(r->stream, list, err, "%s must be a list of %s", name, items);
	for (const struct yaml_node *i = list->child; i; i = i->next)
		if (++*n > INV_ITEMS_MAX)
			return yaml_error(r->stream, i, err, "%s has more than %d items", name,
					  INV_ITEMS_MAX);
	return 0;
}

static int read_strs(struct inv_reader *r, const struct yaml_node *n, const struct inv_key *k,
		     struct strs *list, struct err *err)
{
	const char *value = NULL;
	size_t count;

	if (inv_count(r, n, k->name, "words", &count, err) < 0)
		return -1;
	for (const struct yaml_node *i = n->child; i; i = i->next) {
		if (read_text(r, i, k->name, k->rule ?: &inv_line_rule, false, &value, err) < 0)
			return -1;
		strs_add(list, value);
	}
	return 0;
}

/* Reads one value, or a list in order. */
static int read_hops(struct inv_reader *r, const struct yaml_node *n, const struct inv_key *k,
		     const char **hops, struct err *err)
{
	const struct yaml_node *first = n->type == YAML_SEQ ? n->child : n;
	auto_buf struct buf all = BUF_INIT;
	const char *value = NULL;
	int count = 0;

	for (const struct yaml_node *i = first; i; i = n->type == YAML_SEQ ? i->next : NULL) {
		bool none = i == n && i->type == YAML_SCALAR && k->word &&
			    !strcmp(i->value, k->word);

		if (!none &&
		    read_text(r, i, k->name, k->rule ?: &inv_line_rule, false, &value, err) < 0)
			return -1;
		if (++count > HOPS_MAX)
			return yaml_error(r->stream, i, err, "%s has more than %d items", k->name,
					  HOPS_MAX);
		if (!none)
			buf_printf(&all, "%s%s", all.len ? "," : "", value);
	}
	*hops = all.len ? keep(r, buf_str(&all)) : k->word;
	return 0;
}

static int read_labels(struct inv_reader *r, const struct yaml_node *n, const struct inv_key *k,
		       struct strs *list, struct err *err)
{
	const char *key = NULL, *value = NULL;

	if (n->type != YAML_MAP)
		return yaml_error(r->stream, n, err, "%s must be a map, such as %s", k->name,
				  k->example);
	for (const struct yaml_node *i = n->child; i; i = i->next) {
		if (read_text(r, i->key, k->rule ? "name" : "label key",
			      k->rule ?: &inv_label_key_rule, false, &key, err) < 0 ||
		    read_text(r, i, k->rule ? "value" : "label value",
			      k->rule ? &inv_line_rule : &inv_label_value_rule, false, &value,
			      err) < 0)
			return -1;
		strs_printf(list, "%s=%s", key, value);
		if (list->n > INV_ITEMS_MAX)
			return yaml_error(r->stream, i, err, "%s has more than %d items", k->name,
					  INV_ITEMS_MAX);
	}
	return 0;
}

/* Splits KEY[=VALUE]:EFFECT, as in kubectl taint. */
static int split_taint(struct inv_reader *r, const struct yaml_node *n, struct inv_taint *t,
		       struct err *err)
{
	const struct inv_key *effect = inv_find_key(inv_taint_keys, "effect");
	auto_free char *text = MUST(strdup(n->value));
	char *colon, *equals;
	int index;

	colon = strrchr(text, ':');
	if (has_control(n->value, n->len) || !colon ||
	    (index = inv_choice_of(effect->choices, colon + 1)) < 0)
		return yaml_error(r->stream, n, err,
				  "a taint must be KEY[=VALUE]:EFFECT, with the effect NoSchedule, "
				  "PreferNoSchedule or NoExecute");
	*colon = '\0';
	equals = strchr(text, '=');
	if (equals)
		*equals++ = '\0';
	if (!inv_label_key_rule.ok(text))
		return yaml_error(r->stream, n, err, "taint key '%s' is not valid; use %s", text,
				  inv_label_key_rule.allowed);
	if (equals && !inv_label_value_rule.ok(equals))
		return yaml_error(r->stream, n, err, "taint value '%s' is not valid; use %s",
				  equals, inv_label_value_rule.allowed);
	t->key = keep(r, text);
	t->value = keep(r, equals ? equals : "");
	t->effect = effect->choices[index];
	return 0;
}

static int read_taints(struct inv_reader *r, const struct yaml_node *n, const struct inv_key *k,
		       struct inv_node *node, struct err *err)
{
	size_t count;

	if (inv_count(r, n, k->name, "KEY[=VALUE]:EFFECT", &count, err) < 0)
		return -1;
	node->taints = MUST(calloc(count + 1, sizeof(*node->taints)));
	for (const struct yaml_node *i = n->child; i; i = i->next) {
		struct inv_taint *t = &node->taints[node->ntaints++];
		int rc = -1;

		inv_defaults(k->keys, t);
		if (i->type == YAML_SEQ)
			return yaml_error(r->stream, i, err, "a taint must be KEY[=VALUE]:EFFECT");
		rc = i->type == YAML_MAP ? inv_read_map(r, i, k->keys, t, err) :
					   split_taint(r, i, t, err);
		if (rc < 0)
			return -1;
	}
	return 0;
}

static int read_fields(struct inv_reader *r, const struct yaml_node *n, const struct inv_key *k,
		       char *field, struct err *err)
{
	struct inv_key first = k->keys[0];

	if (k->advice && n->type != YAML_MAP)
		return yaml_error(r->stream, n, err, "%s must be a map; %s", k->name, k->advice);
	if (!k->has_short_form || n->type != YAML_SCALAR)
		return inv_read_map(r, n, k->keys, field, err);
	first.name = k->name;
	return read_string(r, n, &first, (const char **)(field + first.offset), err);
}

struct list {
	char *items;
	size_t n;
};

static int read_list(struct inv_reader *r, const struct yaml_node *n, const struct inv_key *k,
		     char *field, struct err *err)
{
	const struct yaml_node *item = n->child;
	struct list l;

	if (inv_count(r, n, k->name, k->has_short_form ? "files" : "maps", &l.n, err) < 0)
		return -1;
	if (k->has_short_form && !l.n)
		return yaml_error(r->stream, n, err, "%s is empty; list its files, or remove it",
				  k->name);
	l.items = MUST(calloc(l.n + 1, k->size));
	memcpy(field, &l, sizeof(l));
	for (char *at = l.items; item; item = item->next, at += k->size) {
		inv_defaults(k->keys, at);
		if (read_fields(r, item, k, at, err) < 0)
			return -1;
	}
	return 0;
}

/* Where one of false and none turns a field off, the other does, too. */
static bool is_off(const struct yaml_node *n, const struct inv_key *k)
{
	bool is_true;

	return inv_off_word(k) && n->type == YAML_SCALAR &&
	       (!strcmp(n->value, "none") || (yaml_bool(n, &is_true) == 0 && !is_true));
}

static int read_value(struct inv_reader *r, const struct yaml_node *n, const struct inv_key *k,
		      void *base, struct err *err)
{
	const struct yaml_node bare = unquoted(n);
	int nowhere = 0;
	char *field = k->offset == INV_NOWHERE ? (char *)&nowhere : (char *)base + k->offset;
	bool is_true;

	assert(k->offset != INV_NOWHERE || k->type == INV_CHOICE); /* nowhere is only an int */
	if (is_off(n, k)) {
		const struct inv_key *first = k->keys ?: k;

		inv_set_text(first, field + (k->keys ? first->offset : 0), inv_off_word(first));
		return 0;
	}
	switch (k->type) {
	case INV_STR:
	case INV_PATH: return read_string(r, n, k, (const char **)field, err);
	case INV_CHOICE: return read_choice(r, n, k, (int *)field, err);
	case INV_BOOL:
		if (yaml_bool(&bare, &is_true) < 0)
			return yaml_error(r->stream, n, err, "%s must be true or false", k->name);
		if (k->is_switch)
			*(enum inv_switch *)field = is_true ? INV_ON : INV_OFF;
		else
			*(bool *)field = is_true;
		return 0;
	case INV_INT:
	case INV_DURATION: return read_number(r, n, k, (int *)field, err);
	case INV_STRS: return read_strs(r, n, k, (struct strs *)field, err);
	case INV_HOPS: return read_hops(r, n, k, (const char **)field, err);
	case INV_LABELS: return read_labels(r, n, k, (struct strs *)field, err);
	case INV_TAINTS: return read_taints(r, n, k, (struct inv_node *)field, err);
	case INV_MAP: return read_fields(r, n, k, field, err);
	case INV_LIST: return read_list(r, n, k, field, err);
	case INV_SETTINGS:
		*(const struct yaml_node **)field = n;
		return n->type == YAML_MAP ?
			       0 :
			       yaml_error(r->stream, n, err, "%s must be a map, such as %s",
					  k->name, k->example);
	case INV_FILES:
	case INV_NODES:
	case INV_GROUPS: return 0;
	case INV_END: break;
	}
	abort();
}

int inv_read_map(struct inv_reader *r, const struct yaml_node *map, const struct inv_key *keys,
		 void *base, struct err *err)
{
	size_t before = r->errors.n;

	if (map->type != YAML_MAP) {
		auto_strs struct strs names = STRS_INIT;
		auto_free char *all = NULL;

		list_names(keys, &names);
		all = strs_join(&names, ", ");
		return yaml_error(r->stream, map, err, "%s%smust be %sa map with the fields %s",
				  map->key && map->key->value ? map->key->value : "",
				  map->key && map->key->value ? " " : "this ",
				  inv_off_word(keys) && keys->word ? "none, or " : "", all);
	}
	check_map(r, map, keys);
	for (const struct yaml_node *n = map->child; n && r->errors.n < INV_ERRORS_MAX;
	     n = n->next) {
		if (!is_known(n->key, keys))
			continue;
		if (yaml_is_null(n))
			inv_warn_of_empty(r, n, inv_find_key(keys, n->key->value));
		else if (read_value(r, n, inv_find_key(keys, n->key->value), base, err) < 0)
			inv_keep_error(r, err);
	}
	return inv_errors_since(r, before, err);
}
