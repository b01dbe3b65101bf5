/* A running cluster keeps its name if hactl.yaml has none. */
#include <string.h>

#include "defaults/fields.h"
#include "inventory/safe.h"
#include "yaml/json.h"

#define NAME "name"

/* Earlier releases recorded no name, and never took that of the kubeadm file. */
int defaults_find_name(struct run *r, struct err *)
{
	struct inventory *inv = (struct inventory *)r->inv;

	if (!inv->is_unnamed || !defaults_has_cluster(r))
		return 0;
	auto_json json_t *record = defaults_read_record(r);
	const char *name = json_object_size(record) ?
				   json_string_value(json_object_get(record, NAME)) :
				   defaults_find_setting(r, "cluster");

	if (!name || !inventory_keep_name(inv, name))
		inventory_keep_name(inv, INV_USUAL_NAME);
	return 0;
}

void defaults_enter_name(const struct run *r, json_t *record)
{
	if (r->inv->hosted.config || !strcmp(r->inv->name, INV_USUAL_NAME))
		json_object_del(record, NAME);
	else
		json_object_set_new(record, NAME, json_string(r->inv->name));
}

void defaults_tell_name(const struct run *r)
{
	const struct inventory *inv = r->inv;

	if (inv->offered_name && strcmp(inv->offered_name, inv->name) != 0)
		run_note(&r->all,
			 "the cluster keeps its name, but hactl uses '%s' while it reaches no "
			 "control-plane node; add 'name: %s' to %s",
			 inv->offered_name, inv->name, inv->path);
}
