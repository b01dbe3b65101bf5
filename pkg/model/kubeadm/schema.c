#include "kubeadm/schema.h"

#include <assert.h>
#include <stdatomic.h>
#include <string.h>

#include "base/near.h"

#define NAMES_MAX 160

static const char *const kind_names[KINDS + 1] = {
	[INIT] = "InitConfiguration",   [CLUSTER] = "ClusterConfiguration",
	[STATUS] = "ClusterStatus",     [JOIN] = "JoinConfiguration",
	[RESET] = "ResetConfiguration", [UPGRADE] = "UpgradeConfiguration",
};

const char *kubeadm_kind_name(enum kubeadm_kind kind)
{
	return kind_names[kind];
}

enum kubeadm_kind kubeadm_kind_by_name(const char *name)
{
	int kind = 0;

	while (kind < KINDS && strcmp(kind_names[kind], name))
		kind++;
	return (enum kubeadm_kind)kind;
}

const struct kubeadm_field *kubeadm_field(const struct kubeadm_field *parent, const char *name,
					  size_t len)
{
	for (const struct kubeadm_field *f = parent->child; f; f = f->next)
		if ((f->len == len && !memcmp(f->name, name, len)) ||
		    (f->len == 1 && *f->name == '*'))
			return f;
	return NULL;
}

char *kubeadm_nearest_field(const struct kubeadm_field *parent, const char *word)
{
	char *names[NAMES_MAX + 1] = { NULL };
	const char *found;
	char *copy = NULL;
	size_t n = 0;

	for (const struct kubeadm_field *f = parent->child; f && n < NAMES_MAX; f = f->next)
		if (!(names[n++] = strndup(f->name, f->len)))
			abort();
	found = near_match(word, (const char *const *)names);
	if (found && !(copy = strdup(found)))
		abort();
	for (size_t i = 0; i < n; i++)
		free(names[i]);
	return copy;
}

static struct kubeadm_field *new_field(const char *name, size_t len, enum kubeadm_type type)
{
	struct kubeadm_field *f = MUST(calloc(1, sizeof(*f)));

	f->name = name;
	f->len = len;
	f->type = type;
	return f;
}

/* Splits one name off a path, and returns where the next one starts. NULL after the last. */
static const char *step(const char *path, size_t *len, bool *list)
{
	*len = strcspn(path, ".[");
	*list = path[*len] == '[';
	path += strcspn(path, ".");
	return *path == '.' ? path + 1 : NULL;
}

static void add_child(struct kubeadm_field *parent, struct kubeadm_field *f)
{
	struct kubeadm_field **at = &parent->child;

	if (*f->name == '*')
		parent->type = STRUCT_MAP;
	while (*at)
		at = &(*at)->next;
	*at = f;
}

static struct kubeadm_field *add(struct kubeadm_field *f, const char *path, enum kubeadm_type type)
{
	while (path) {
		size_t len;
		bool list;
		const char *rest = step(path, &len, &list);
		struct kubeadm_field *child = (struct kubeadm_field *)kubeadm_field(f, path, len);

		if (!child) {
			child = new_field(path, len, list ? ITEMS : rest ? STRUCT : type);
			add_child(f, child);
		}
		f = child;
		path = rest;
	}
	return f;
}

/* Returns the field at a path in the tables ("nodeRegistration.taints[].key"), or NULL. */
static const struct kubeadm_field *field_at(const struct kubeadm_field *root, const char *path)
{
	while (root && path) {
		size_t len;
		bool list;
		const char *rest = step(path, &len, &list);

		root = kubeadm_field(root, path, len);
		path = rest;
	}
	return root;
}

static void free_fields(struct kubeadm_field *f)
{
	while (f) {
		struct kubeadm_field *next = f->next;

		free_fields(f->child);
		free(f);
		f = next;
	}
}

static void drop(struct kubeadm_field *root, const char *path)
{
	struct kubeadm_field *parent = root, **at;
	size_t len;
	bool list;

	for (const char *rest; (rest = step(path, &len, &list)); path = rest)
		parent = (struct kubeadm_field *)kubeadm_field(parent, path, len);
	for (at = &parent->child; *at && ((*at)->len != len || memcmp((*at)->name, path, len));)
		at = &(*at)->next;
	struct kubeadm_field *gone = *at;

	assert(gone); /* the tables only drop what they have added */
	*at = gone->next;
	gone->next = NULL;
	free_fields(gone);
}

static void list(struct kubeadm_field *root, const char *path)
{
	struct kubeadm_field *f = (struct kubeadm_field *)field_at(root, path);

	assert(f && f->type == STRING_MAP);
	f->type = ITEMS;
	add_child(f, new_field("name", 4, STRING));
	f->child->rule = RULE_OPTION;
	add_child(f, new_field("value", 5, STRING));
}

static void apply(struct kubeadm_schema *s, const struct kubeadm_change *c)
{
	struct kubeadm_field **root = &s->kinds[c->kind];

	if (c->op == OP_DROP_KIND) {
		free_fields(*root);
		*root = NULL;
		return;
	}
	if (!*root) {
		*root = new_field(kind_names[c->kind], strlen(kind_names[c->kind]), STRUCT);
		add(*root, "apiVersion", STRING);
		add(*root, "kind", STRING);
	}
	if (c->op == OP_ADD)
		add(*root, c->path, c->type)->rule = c->rule;
	else if (c->op == OP_LIST)
		list(*root, c->path);
	else if (c->op == OP_DROP || c->op == OP_MOVE)
		drop(*root, c->path);
}

static struct kubeadm_schema *new_schema(enum kubeadm_api api)
{
	struct kubeadm_schema *s = MUST(calloc(1, sizeof(*s)));

	for (enum kubeadm_api v = KUBEADM_OLDEST; v <= api; v++) {
		s->table = kubeadm_table(v);
		for (size_t i = 0; i < s->table->nchanges; i++)
			apply(s, &s->table->changes[i]);
	}
	return s;
}

const struct kubeadm_schema *kubeadm_schema(enum kubeadm_api api)
{
	static struct kubeadm_schema *_Atomic schemas[KUBEADM_NEWEST + 1];

	if (!schemas[api]) {
		struct kubeadm_schema *s = new_schema(api), *none = NULL;

		if (!atomic_compare_exchange_strong(&schemas[api], &none, s))
			kubeadm_schema_free(s);
	}
	return schemas[api];
}

struct kubeadm_schema *kubeadm_schema_of(const struct kubeadm_component *k)
{
	struct kubeadm_schema *s = MUST(calloc(1, sizeof(*s)));

	for (size_t i = 0; i < k->nfields; i++)
		apply(s, &k->fields[i]);
	return s;
}

void kubeadm_schema_free(struct kubeadm_schema *s)
{
	if (!s)
		return;
	for (int i = 0; i < KINDS; i++)
		free_fields(s->kinds[i]);
	free(s);
}
