#include "inventory/inventory.h"

#include <jansson.h>
#include <string.h>

#include "base/near.h"
#include "inventory/read.h"

const struct inv_node *inventory_node(const struct inventory *inv, const char *name)
{
	for (size_t i = 0; i < inv->nnodes; i++)
		if (!strcmp(inv->nodes[i].name, name))
			return &inv->nodes[i];
	return NULL;
}

const struct inv_node *inventory_etcd(const struct inventory *inv, const char *name)
{
	for (size_t i = inv->nnodes; i < inventory_machines(inv); i++)
		if (!strcmp(inv->nodes[i].name, name))
			return &inv->nodes[i];
	return NULL;
}

const struct inv_node *inventory_named(const struct inventory *inv, const char *name,
				       struct err *err)
{
	const struct inv_node *found = inventory_node(inv, name);
	auto_strs struct strs names = STRS_INIT;
	const char *meant;

	if (found)
		return found;
	if (inventory_etcd(inv, name))
		return err_set(err, ERR_USAGE, "'%s' is an etcd machine; here, name a node", name),
		       NULL;
	if (inventory_is_group(inv, name))
		return err_set(err, ERR_USAGE, "'%s' is a group in %s; here, name each node", name,
			       inv->path),
		       NULL;
	for (size_t i = 0; i < inv->nnodes; i++)
		strs_add(&names, inv->nodes[i].name);
	meant = near_match(name, (const char *const *)names.v);
	if (meant)
		err_set(err, ERR_USAGE, "'%s' is not a node in %s; did you mean '%s'?", name,
			inv->path, meant);
	else
		err_set(err, ERR_USAGE, "'%s' is not a node in %s", name, inv->path);
	return NULL;
}

int inventory_need_machines(const struct inventory *inv, struct err *err)
{
	if (!inv->hosted.config)
		return 0;
	return err_set(err, ERR_USAGE,
		       "this command needs control-plane nodes, and %s is a hosted cluster; use it "
		       "with '-c %s' for the hosts",
		       inv->name, inv->hosted.config);
}

void inv_release_node(struct inv_node *n)
{
	strs_release(&n->labels);
	free(n->taints);
	strs_release(&n->groups);
	strs_release(&n->managed);
	strs_release(&n->packages);
	strs_release(&n->modules);
	strs_release(&n->sysctls);
	strs_release(&n->files);
	json_decref(n->kubelet);
}
