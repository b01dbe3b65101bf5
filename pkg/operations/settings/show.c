/* Shows in a dry run how files would change, without their secrets. */
#include <string.h>

#include "plane/masked.h"
#include "settings/parts.h"

#define MAX_FILE (1 << 20)

static void show_file(const struct node *n, const char *path, const struct buf *old,
		      const struct buf *new)
{
	auto_buf struct buf a = BUF_INIT, b = BUF_INIT;

	if (!plane_mask(old, &a) || !plane_mask(new, &b))
		run_todo(n, "%s: its content is not shown, because it may have secrets", path);
	else if (strcmp(buf_str(&a), buf_str(&b)) != 0)
		run_todo_file(n, path, &a, &b);
	else if (strcmp(buf_str(old), buf_str(new)) != 0)
		run_todo(n, "%s: only secrets, comments or the layout differ", path);
}

void settings_show_doc(const struct node *n, const char *path, enum plane_doc doc,
		       const json_t *old, const json_t *new)
{
	auto_wipe struct buf a = BUF_INIT, b = BUF_INIT;

	if (settings_docs_agree(old, new, doc))
		return;
	plane_write_doc(old, doc, &a);
	plane_write_doc(new, doc, &b);
	show_file(n, path, &a, &b);
}

static void show_users_file(struct node *n, const char *path, const struct buf *new)
{
	const char *patches = run_patches(n, true);
	auto_err struct err why = ERR_INIT;
	auto_wipe struct buf old = BUF_INIT;
	bool found;

	if (remote_get(n->remote, &path, 1, &old, &found, MAX_FILE, &why) < 0)
		run_todo(n, "%s: cannot show the difference: %s", path, why.msg);
	else
		show_file(n, path, &old, new);
	if (patches && !strncmp(path, patches, strlen(patches)))
		run_todo(n, "%s: the diffs of the manifests lack the change of this patch", path);
}

void settings_show(struct node *n)
{
	auto_tree struct tree tree = { .paths = STRS_INIT };
	const struct tree *t = &tree;
	const struct settings_node *own = settings_of(n);
	auto_json json_t *goal = json_deep_copy(own->runs);
	auto_settings_work struct settings_work w;

	settings_find_work(n, &w);
	settings_read_tree(n, &tree);
	for (enum plane_part part = 0; part < PLANE_PARTS; part++) {
		auto_free char *path = buf_text(PLANE_MANIFESTS "%s.yaml", plane_part_name(part));

		if (w.writes[part])
			show_file(n, path, &own->manifests[part], &own->rendered[part]);
	}
	for (size_t i = 0; i < w.keys.n; i++)
		plane_copy(goal, own->new, w.keys.v[i]);
	settings_show_doc(n, facts_kubelet_file(&n->facts), PLANE_KUBELET, own->runs, goal);
	for (size_t i = 0; i < t->paths.n; i++) {
		auto_free char *key = buf_text(SETTINGS_FILE "%s", t->paths.v[i]);

		if (strs_has(&w.keys, key) && !settings_is_ring(key))
			show_users_file(n, t->paths.v[i], &t->data[i]);
	}
}
