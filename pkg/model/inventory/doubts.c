/* Warnings for values that are valid, but hardly what was meant. */
#include <string.h>

#include "base/pattern.h"
#include "inventory/inventory.h"
#include "inventory/read.h"

/* 'config init --full' leaves maps empty, and no empty list of nodes or addons deletes one. */
static bool may_be_empty(const struct inv_key *k)
{
	if (k->type == INV_MAP)
		return !k->has_short_form;
	return k->type == INV_NODES || k->type == INV_LIST;
}

/* A template whose variable is not set leaves an empty value, while null is written on purpose. */
void inv_warn_of_empty(struct inv_reader *r, const struct yaml_node *n, const struct inv_key *k)
{
	auto_free char *text = buf_text(
		"%s is empty, and counts as missing; give it a value, or remove it", k->name);

	if (!may_be_empty(k) && !n->len)
		inv_warn(r, n, r->inv, text);
}

bool inv_is_range(const char *text)
{
	return strlen(text) < INV_HOST_MAX &&
	       pattern_matches("?(*@)+([0-9]).+([0-9]).+([0-9]).+([0-9])-+([0-9.])", text, 0);
}

void inv_warn_of_range(struct inv_reader *r, const struct yaml_node *n, const struct inv_key *k)
{
	if (k->rule == &inv_host_rule && inv_is_range(n->value))
		inv_warn(r, n, r->inv,
			 "this range counts as one DNS name; list each node, as 'hactl config "
			 "init' does for a range");
}
