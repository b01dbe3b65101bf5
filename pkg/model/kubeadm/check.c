/* Strict reading: every field must be known, and every value must have the right type. */
#include <errno.h>
#include <ctype.h>
#include <limits.h>
#include <stdarg.h>
#include <string.h>
#include <strings.h>

#include "kubeadm/releases_rules.h"
#include "kubeadm/values.h"

#define PATH_FIELDS_MAX 16 /* the deepest path in the tables has six */
#define MERGED_MAX 200

struct checking {
	struct kubeadm_config *config;
	const struct kubeadm_doc *doc; /* NULL in a component's document */
	enum kubeadm_weight at_most;
	const struct yaml_node *map; /* whose entries are checked, with its merged ones */
	size_t unknown, merged;      /* so many fields have been looked up at a cost */
	const struct kubeadm_field *path[PATH_FIELDS_MAX];
	size_t depth;
	struct err *err;
};

static int check_map(struct checking *c, const struct kubeadm_field *f, const struct yaml_node *n);
static int check_entries(struct checking *c, const struct kubeadm_field *f,
			 const struct yaml_node *n);

/* Returns -1 if checking ends here. */
static int PRINTF(4, 5) fault(struct checking *c, enum kubeadm_weight weight,
			      const struct yaml_node *n, const char *fmt, ...)
{
	const struct kubeadm_report *r = c->config->report;
	auto_free char *text = NULL;
	va_list ap;

	va_start(ap, fmt);
	text = buf_vtext(fmt, ap);
	va_end(ap);
	if (!r || kubeadm_is_full(r, KUBEADM_REFUSED))
		return yaml_error(c->config->stream, n, c->err, "%s", text);
	kubeadm_find(c->config, weight < c->at_most ? weight : c->at_most, n, "%s", text);
	return 0;
}

/* For what kubeadm reads, but hactl cannot edit. */
static enum kubeadm_weight own_limit(const struct checking *c)
{
	return c->doc && c->config->report && c->config->report->is_completed ? KUBEADM_REFUSED :
										KUBEADM_ADVICE;
}

static const char *advise(const struct yaml_node *n, const char *wanted)
{
	struct yaml_node bare = *n;

	bare.plain = true;
	if (!strncmp(wanted, "a list of maps with", 19))
		return "write each as '- {name: NAME, value: VALUE}'";
	if (!strcmp(wanted, "a list of maps"))
		return "write each item as '- {field: value, ...}'";
	if (!strncmp(wanted, "a list", 6))
		return "begin each item with '- '";
	if (!strncmp(wanted, "a map", 5))
		return "write each entry as 'name: value'";
	if (n->type != YAML_SCALAR)
		return "use a single value";
	if (!strcmp(wanted, "a string"))
		return "put it in quotes";
	if (!strncmp(wanted, "a duration", 10))
		return "add a unit";
	return n->plain || yaml_is_string(&bare) ? "use such a value" : "remove the quotes";
}

static int wrong_type(struct checking *c, const struct yaml_node *n, const char *name,
		      const char *wanted)
{
	return fault(c, KUBEADM_REFUSED, n, "'%s' must be %s, not %s; %s", name, wanted,
		     yaml_describe(n), advise(n, wanted));
}

static const char *name_of(const struct yaml_node *n)
{
	for (; n; n = n->parent)
		if (n->key)
			return n->key->value;
	return "document";
}

/* Refuses unknown tags. kubeadm supports more (!!binary), and reads unknown ones as strings. */
static int check_tag(struct checking *c, const struct yaml_node *n)
{
	if (n->key && n->key->odd_tag)
		n = n->key;
	return n->odd_tag ? fault(c, own_limit(c), n, "unknown tag; remove it") : 0;
}

/* hactl replaces these in the file for a node that joins. */
static bool is_replaced(const struct checking *c, const struct kubeadm_field *f)
{
	return c->config->report->is_completed && c->doc && c->doc->kind == JOIN && c->depth > 1 &&
	       (f->rule == RULE_KEY || !strncmp(c->path[1]->name, "discovery", c->path[1]->len));
}

static void check_rule(const struct checking *c, const struct kubeadm_field *f,
		       const struct yaml_node *n)
{
	if (c->config->report && !is_replaced(c, f))
		kubeadm_check_value(c->config, f->type == TIME ? RULE_TIME : f->rule, n, name_of(n),
				    c->at_most);
}

/* entry is in map, or merged into it. */
static int check_override(struct checking *c, const struct yaml_node *map,
			  const struct yaml_node *entry)
{
	const struct yaml_node *own = map->alias ? map->alias : map;

	if (!c->config->report || !entry->key || entry->parent == own || ++c->merged > MERGED_MAX)
		return 0;
	own = yaml_get(map, entry->key->value);
	return own == entry ? 0 :
			      fault(c, KUBEADM_STRICT, own->key,
				    "kubeadm refuses '%s' beside the same field of a merge key; "
				    "write the map out",
				    own->key->value);
}

/* n is the list or the map, or is merged into that. */
static int check_strings(struct checking *c, const struct kubeadm_field *f,
			 const struct yaml_node *map, const struct yaml_node *n)
{
	enum yaml_type type = f->type == STRINGS ? YAML_SEQ : YAML_MAP;

	if (n->type != type)
		return wrong_type(c, n, name_of(n),
				  type == YAML_SEQ ? "a list of strings" : "a map of strings");
	for (const struct yaml_node *item = n->child; item; item = item->next) {
		if (check_tag(c, item) < 0 || (!item->merge && check_override(c, map, item) < 0))
			return -1;
		if (item->merge) {
			for (const struct yaml_node *m = item->type == YAML_SEQ ? item->child :
										  item;
			     m; m = item->type == YAML_SEQ ? m->next : NULL)
				if (check_strings(c, f, map, m) < 0)
					return -1;
		} else if (yaml_is_null(item) || yaml_is_string(item)) {
			check_rule(c, f, item);
		} else if (wrong_type(c, item, name_of(item), "a string") < 0) {
			return -1;
		}
	}
	return 0;
}

static int check_bools(struct checking *c, const struct yaml_node *n);

static int check_merged_bools(struct checking *c, const struct yaml_node *merge)
{
	const struct yaml_node *list = merge->type == YAML_SEQ ? merge->child : NULL;
	int rc = list ? 0 : check_bools(c, merge);

	for (const struct yaml_node *m = list; m && rc == 0; m = m->next)
		rc = check_bools(c, m);
	return rc;
}

static int check_bools(struct checking *c, const struct yaml_node *n)
{
	bool b;

	if (n->type != YAML_MAP)
		return wrong_type(c, n, name_of(n), "a map of true or false values");
	for (const struct yaml_node *item = n->child; item; item = item->next) {
		if (check_tag(c, item) < 0 || (item->merge && check_merged_bools(c, item) < 0))
			return -1;
		if (!item->merge && !yaml_is_null(item) && yaml_bool(item, &b) < 0 &&
		    wrong_type(c, item, name_of(item), "true or false") < 0)
			return -1;
	}
	return 0;
}

/* kubeadm also takes 1e3 and 1000.0 for an integer. */
static int check_number(struct checking *c, const struct kubeadm_field *f,
			const struct yaml_node *n)
{
	bool is_number = !strcmp(yaml_describe(n), "a number");
	long i = 0;
	bool is_whole = yaml_int(n, &i) == 0;
	double value = is_whole || !is_number ? (double)i : strtod(n->value, NULL);
	double max = f->type == INT ? INT32_MAX : 9e18;
	bool fits = is_number && value <= max && value >= -max - 1 &&
		    value == (double)(int64_t)value;

	if (f->type == NUMBER ? !is_number : !fits)
		return wrong_type(c, n, name_of(n),
				  f->type == INT  ? "a 32-bit integer" :
				  f->type == LONG ? "an integer" :
						    "a number");
	if (!is_whole && c->doc)
		return fault(c, own_limit(c), n, "'%s' must be a 32-bit integer; write it as %.0f",
			     name_of(n), value);
	if (value < 0 || value > 65535) /* 0 is the default */
		check_rule(c, f, n);
	return 0;
}

static int check_numbers(struct checking *c, const struct yaml_node *n)
{
	static const struct kubeadm_field item = { .type = INT };

	if (n->type != YAML_SEQ)
		return wrong_type(c, n, name_of(n), "a list of integers");
	for (n = n->child; n; n = n->next)
		if (!yaml_is_null(n) && check_number(c, &item, n) < 0)
			return -1;
	return 0;
}

static int check_scalar(struct checking *c, const struct kubeadm_field *f,
			const struct yaml_node *n)
{
	long long ns;
	bool b;

	if (f->type == BOOL && yaml_bool(n, &b) < 0)
		return wrong_type(c, n, name_of(n), "true or false");
	if (f->type == DURATION && !yaml_is_string(n))
		return wrong_type(c, n, name_of(n), "a duration such as 4m0s");
	if ((f->type == STRING || f->type == TIME) && !yaml_is_string(n))
		return wrong_type(c, n, name_of(n), "a string");
	if (f->type == DURATION && kubeadm_duration(n->value, &ns) < 0)
		return fault(c, KUBEADM_REFUSED, n,
			     "'%s' must be a duration such as 4m0s; use the units h, m, s or ms",
			     name_of(n));
	check_rule(c, f, n);
	return 0;
}

static int check_items(struct checking *c, const struct kubeadm_field *f, const struct yaml_node *n)
{
	if (n->type != YAML_SEQ)
		return wrong_type(c, n, name_of(n),
				  n->type == YAML_MAP && kubeadm_field(f, "value", 5) &&
						  kubeadm_field(f, "name", 4) ?
					  "a list of maps with name and value in this API version" :
					  "a list");
	for (const struct yaml_node *item = n->child; item; item = item->next)
		if (!yaml_is_null(item) && check_map(c, f, item) < 0)
			return -1;
	return 0;
}

static int check_value(struct checking *c, const struct kubeadm_field *f, const struct yaml_node *n)
{
	if (check_tag(c, n) < 0)
		return -1;
	if (f->type == ANY || yaml_is_null(n))
		return 0;
	switch (f->type) {
	case INT:
	case LONG:
	case NUMBER: return check_number(c, f, n);
	case INTS: return check_numbers(c, n);
	case STRINGS:
	case STRING_MAP: return check_strings(c, f, n, n);
	case BOOL_MAP: return check_bools(c, n);
	case STRUCT:
	case STRUCT_MAP: return check_map(c, f, n);
	case ITEMS: return check_items(c, f, n);
	default: return check_scalar(c, f, n);
	}
}

/* Returns the field of this name at the same place in another API version, or NULL. */
static const struct kubeadm_field *same_place(struct checking *c, enum kubeadm_api api,
					      const struct yaml_node *key)
{
	const struct kubeadm_field *f = kubeadm_schema(api)->kinds[c->doc->kind];

	for (size_t i = 1; i < c->depth && f; i++)
		f = kubeadm_field(f, c->path[i]->name, c->path[i]->len);
	return f ? kubeadm_field(f, key->value, key->len) : NULL;
}

/* Returns the API version that has this field: the nearest newer one, else the nearest older. */
static enum kubeadm_api other_version(struct checking *c, const struct yaml_node *key)
{
	for (enum kubeadm_api v = c->doc->api + 1; v <= KUBEADM_NEWEST; v++)
		if (same_place(c, v, key))
			return v;
	for (enum kubeadm_api v = c->doc->api - 1; v >= KUBEADM_OLDEST; v--)
		if (same_place(c, v, key))
			return v;
	return KUBEADM_NONE;
}

/* Returns the field below f that has a field of this name, or NULL. */
static const struct kubeadm_field *find_parent(const struct kubeadm_field *f,
					       const struct yaml_node *key)
{
	const struct kubeadm_field *found = kubeadm_field(f, key->value, key->len) ? f : NULL;

	for (f = f->child; f && !found; f = f->next)
		found = find_parent(f, key);
	return found;
}

/* Returns another kind that has this field at its top, or NULL. */
static const char *find_kind(struct checking *c, const struct yaml_node *key)
{
	for (enum kubeadm_kind k = INIT; c->doc && c->depth == 1 && k <= CLUSTER; k++)
		if (kubeadm_field(kubeadm_schema(c->doc->api)->kinds[k], key->value, key->len))
			return kubeadm_kind_name(k);
	return NULL;
}

static bool looks_like_field(const char *name)
{
	const char *end = name;

	while (isalnum((unsigned char)*end))
		end++;
	return islower((unsigned char)*name) && !*end;
}

/* A slip in a component's document can be a field of a release that is newer than the tables. */
static enum kubeadm_weight weigh_slip(const struct checking *c)
{
	enum kubeadm_api unused;
	const char *version = c->doc ? NULL : kubeadm_needs(c->config, &unused, &unused);

	return version && releases_is_exact(version) &&
			       releases_minor(version) > KUBEADM_CHECKED_MINOR ?
		       KUBEADM_ADVICE :
		       KUBEADM_STRICT;
}

static bool is_later_field(const struct checking *c, const char *name)
{
	return !c->doc && c->map == kubeadm_kubelet_root(c->config) &&
	       releases_has_later_field(kubeadm_checked_release(c->config), name);
}

static int unknown_field(struct checking *c, const struct kubeadm_field *parent,
			 const struct yaml_node *key)
{
	const char *here = c->doc ? kubeadm_api_name(c->doc->api) : "this document";
	enum kubeadm_api other = c->doc ? other_version(c, key) : KUBEADM_NONE;
	const struct kubeadm_field *home = find_parent(c->path[0], key);
	const struct kubeadm_field *outer = kubeadm_field(parent, key->value,
							  strcspn(key->value, "."));
	const char *kind = find_kind(c, key);
	auto_free char *near = kubeadm_nearest_field(parent, key->value),
		       *nested = yaml_nest(key->value);

	if (nested && outer && outer->type == STRUCT)
		return fault(c, KUBEADM_STRICT, key, YAML_NOT_NESTED, key->value, nested);
	if (other != KUBEADM_NONE)
		return fault(
			c, KUBEADM_STRICT, key, "%s has no field '%.100s' here, but %s does; %s",
			here, key->value, kubeadm_api_name(other),
			other > c->doc->api ?
				"remove it, or use 'hactl config migrate' first" :
				"give the document that version, and use 'hactl config migrate'");
	if (near && !strcasecmp(near, key->value))
		return fault(c, KUBEADM_STRICT, key,
			     "unknown field '%.100s'; field names are case-sensitive: use '%s'",
			     key->value, near);
	if (home == c->path[0])
		return fault(c, weigh_slip(c), key,
			     "unknown field '%s' here; move it to the top of the document",
			     key->value);
	if (home && home->type != STRUCT_MAP)
		return fault(c, weigh_slip(c), key, "unknown field '%s' here; move it below '%.*s'",
			     key->value, (int)home->len, home->name);
	if (kind)
		return fault(c, KUBEADM_STRICT, key, "unknown field '%s' here; move it to the %s",
			     key->value, kind);
	if (near)
		return fault(c, weigh_slip(c), key, "unknown field '%.100s'; did you mean '%s'?",
			     key->value, near);
	if (!c->doc && looks_like_field(key->value))
		return fault(c, KUBEADM_ADVICE, key,
			     "Kubernetes 1.%d has no field '%.100s' here; remove it, unless your "
			     "release has it",
			     releases_checked_as(kubeadm_checked_release(c->config)), key->value);
	return fault(c, KUBEADM_STRICT, key, "unknown field '%.100s' in %s; remove it", key->value,
		     here);
}

/* Checks the value of a merge key (<<). Its entries count as entries of the surrounding map. */
static int check_merged(struct checking *c, const struct kubeadm_field *f,
			const struct yaml_node *n)
{
	const struct yaml_node *list = n->type == YAML_SEQ ? n->child : NULL;
	int rc = 0;

	if (n->type == YAML_MAP)
		rc = check_entries(c, f, n);
	for (const struct yaml_node *m = list; m && rc == 0; m = m->next)
		rc = check_entries(c, f, m);
	return rc;
}

static int check_entry(struct checking *c, const struct kubeadm_field *f, const struct yaml_node *n)
{
	const struct kubeadm_field *field;

	if (n->merge)
		return check_merged(c, f, n);
	if (n->key->explicit_key &&
	    fault(c, own_limit(c), n->key, "write '%.100s: ...' instead of '? %.100s'",
		  n->key->value, n->key->value) < 0)
		return -1;
	field = kubeadm_field(f, n->key->value, n->key->len);
	if (!field && is_later_field(c, n->key->value))
		return 0;
	if (!field && ++c->unknown > KUBEADM_FINDINGS_MAX) /* each asks what was meant */
		return yaml_error(c->config->stream, n->key, c->err,
				  "more than %d unknown fields; remove them", KUBEADM_FINDINGS_MAX);
	if (!field)
		return unknown_field(c, f, n->key);
	if (check_override(c, c->map, n) < 0)
		return -1;
	int needed = c->doc ? 0 :
			      releases_lacks_field(kubeadm_checked_release(c->config),
						   n->key->value);

	if (needed)
		return fault(c, KUBEADM_ADVICE, n->key,
			     "Kubernetes before 1.%d has no field '%s'; remove it, unless your "
			     "release has it",
			     needed, n->key->value);
	return check_value(c, field, n);
}

static int check_entries(struct checking *c, const struct kubeadm_field *f,
			 const struct yaml_node *n)
{
	int rc = 0;

	for (const struct yaml_node *entry = n->child; entry && rc == 0; entry = entry->next)
		rc = check_entry(c, f, entry);
	return rc;
}

static int check_map(struct checking *c, const struct kubeadm_field *f, const struct yaml_node *n)
{
	const struct yaml_node *outer = c->map;
	int rc;

	if (n->type != YAML_MAP)
		return wrong_type(c, n, name_of(n),
				  n->key || !n->parent ? "a map" : "a list of maps");
	if (c->depth == PATH_FIELDS_MAX)
		return yaml_error(c->config->stream, n, c->err, "too deeply nested");
	c->path[c->depth++] = f;
	c->map = n;
	rc = check_entries(c, f, n);
	c->map = outer;
	c->depth--;
	return rc;
}

int kubeadm_check(struct kubeadm_config *config, const struct kubeadm_doc *d, struct err *err)
{
	struct checking c = { .config = config, .doc = d, .at_most = KUBEADM_REFUSED, .err = err };

	if (d->kind == UPGRADE && own_limit(&c) == KUBEADM_ADVICE)
		c.at_most = kubeadm_weigh_upgrade(config, d->root);
	return check_map(&c, kubeadm_schema(d->api)->kinds[d->kind], d->root);
}

/* kubeadm reads it only beside the cluster's documents. */
void kubeadm_check_component(struct kubeadm_config *config, const struct kubeadm_component *k,
			     const struct yaml_node *root)
{
	bool is_read = config->report->is_completed || kubeadm_doc(config, INIT) ||
		       kubeadm_doc(config, CLUSTER);
	struct kubeadm_schema *s = kubeadm_schema_of(k);
	auto_err struct err err = ERR_INIT;
	struct checking c = { .config = config,
			      .at_most = is_read ? KUBEADM_REFUSED : KUBEADM_ADVICE,
			      .err = &err };

	if (check_map(&c, s->kinds[0], root) < 0)
		(void)kubeadm_keep(config, KUBEADM_STRICT, &err);
	kubeadm_schema_free(s);
}
