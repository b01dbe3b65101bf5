/* Collects the errors and warnings of a file, with their places. */
#include <string.h>

#include "inventory/inventory.h"
#include "inventory/read.h"
#include "yaml/overlay.h"

void inv_keep_error(struct inv_reader *r, struct err *err)
{
	/* outer maps report the first error of an inner map again */
	if (r->errors.n < INV_ERRORS_MAX && !strs_has(&r->errors, err->msg))
		strs_add(&r->errors, err->msg);
	err_clear(err);
}

int inv_errors_since(const struct inv_reader *r, size_t before, struct err *err)
{
	size_t n = r->errors.n;

	if (n < INV_ERRORS_MAX && n == before)
		return 0;
	return err_set(err, ERR_CONFIG, "%s", r->errors.v[before < n ? before : n - 1]);
}

const struct yaml_node *inv_node_at(const struct yaml_node *root, const struct inventory *inv,
				    size_t i, const char *key)
{
	const struct inv_node *n = &inv->nodes[i];
	const struct yaml_node *y = yaml_find(root, n->is_etcd              ? "etcd" :
						    i < inv->ncontrol_plane ? "controlPlane" :
									      "workers")
					    ->child,
			       *value;

	for (i -= n->is_etcd              ? inv->nnodes :
		  i < inv->ncontrol_plane ? 0 :
					    inv->ncontrol_plane;
	     i; i--)
		y = y->next;
	value = yaml_find(y, key);
	return value ? value : y;
}

void inv_warn(const struct inv_reader *r, const struct yaml_node *at, struct inventory *inv,
	      const char *message)
{
	at = at->key ?: at;
	strs_printf(&inv->warnings, "%s:%d:%d: %s", yaml_name(yaml_source(r->stream, at)), at->line,
		    at->column, message);
}
