/* Writes a group for the nodes whose kubelets differ in the same way. */
#include <string.h>

#include "adopt/parts.h"
#include "plane/settings.h"
#include "groups/groups.h"
#include "yaml/edit.h"

static void drop_reserve(const struct node *n, json_t *own)
{
	auto_json json_t *reserve = json_object(), *flat = json_object();
	const char *key;

	groups_add_reserve(n, reserve);
	plane_flatten(flat, "kubelet/", reserve);
	PLANE_EACH(key, flat)
		if (json_equal(json_object_get(own, key), json_object_get(flat, key)))
			json_object_del(own, key);
}

/* Returns the name of the group with these settings, which it adds if it is new. Borrowed. */
static const char *find_group(const struct run *r, json_t *groups, json_t *own)
{
	const char *name;

	PLANE_EACH(name, groups)
		if (json_equal(json_object_get(groups, name), own))
			return name;
	for (size_t number = 1;; number++) {
		auto_free char *next = buf_text("group-%zu", number);

		if (!json_object_get(groups, next) && !inventory_node(r->inv, next))
			return json_object_set(groups, next, own), find_group(r, groups, own);
	}
}

/* adopt_find_nodes() has written each node on one line, in braces. */
static void join_group(struct buf *nodes, const char *node, const char *group)
{
	auto_buf struct buf start = BUF_INIT;
	auto_free char *all = buf_detach(nodes);

	buf_puts(&start, "{name: ");
	yaml_quote(&start, node, false);
	buf_puts(&start, ",");
	const char *line = strstr(all, start.data), *end = line ? strstr(line, "}\n") : NULL;

	if (end)
		buf_printf(nodes, "%.*s, groups: [%s]%s", (int)(end - all), all, group, end);
	else
		buf_puts(nodes, all);
}

static void write_group(const char *name, const json_t *settings, struct buf *out)
{
	auto_buf struct buf text = BUF_INIT;

	plane_write_doc(settings, PLANE_KUBELET, &text);
	buf_printf(out, "  %s:\n    kubelet:\n", name);
	for (char *rest = text.data, *line; (line = strsep(&rest, "\n"));)
		if (*line && !plane_matches(line, "@(apiVersion|kind): *"))
			buf_printf(out, "      %s\n", line);
}

void adopt_take_groups(const struct run *r, json_t *kubelets)
{
	struct adopt *a = r->data;
	auto_json json_t *groups = json_object();
	const char *name;

	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++) {
		json_t *own = json_object_get(kubelets, n->name);

		if (own && r->inv->reserves)
			drop_reserve(n, own);
		if (json_object_size(own))
			join_group(&a->nodes, n->name, find_group(r, groups, own));
		if (facts_own(&n->facts, "wrote", NULL) || facts_own(&n->facts, "mark", NULL))
			strs_printf(&a->differently,
				    "remove the files, labels and taints that %s has from groups, "
				    "unless you add these groups to hactl.yaml; "
				    "'hactl diff' lists them",
				    n->name);
	}
	buf_puts(&a->nodes, json_object_size(groups) ? "groups:\n" : "");
	PLANE_EACH(name, groups)
		write_group(name, json_object_get(groups, name), &a->nodes);
	if (json_object_size(groups))
		strs_add(&a->differently,
			 "keep the kubelets' settings that are now in groups through upgrades, "
			 "once you have run 'hactl apply --reconfigure'");
}
