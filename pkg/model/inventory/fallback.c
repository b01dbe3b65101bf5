/* Sets fields from texts that are not in the file: defaults, and what a cluster has. */
#include <string.h>

#include "base/number.h"
#include "inventory/read.h"

static bool set_number(const struct inv_key *k, int *field, const char *text)
{
	long value = k->type == INV_CHOICE ? inv_choice_of(k->choices, text) : number_at(text);

	if (k->type == INV_DURATION && inventory_duration_ms(text, &value) < 0)
		return false;
	if (k->type == INV_CHOICE ? value < 0 : value < k->min || value > k->max)
		return false;
	*field = (int)value;
	return true;
}

bool inv_set_text(const struct inv_key *k, void *field, const char *text)
{
	bool is_off = !strcmp(text, inv_off_word(k) ?: ""), is_true = !strcmp(text, "true");

	if (k->type == INV_BOOL && !is_true && strcmp(text, "false") != 0)
		return false;
	if (k->type == INV_STR && k->safe && !is_off && !k->rule->ok(text))
		return false;
	if (k->type == INV_STR)
		*(const char **)field = is_off && k->safe ? nullptr : text;
	else if (k->is_switch)
		*(enum inv_switch *)field = is_true ? INV_ON : INV_OFF;
	else if (k->type == INV_BOOL)
		*(bool *)field = is_true;
	else if (is_off && *text)
		*(int *)field = 0;
	else
		return set_number(k, field, text);
	return true;
}

void inv_defaults(const struct inv_key *keys, void *base)
{
	for (const struct inv_key *k = keys; k->type; k++) {
		if (k->type == INV_MAP)
			inv_defaults(k->keys, (char *)base + k->offset);
		else if (k->offset != INV_NOWHERE && (k->safe || k->fallback))
			inv_set_text(k, (char *)base + k->offset, k->safe ?: k->fallback);
	}
}
