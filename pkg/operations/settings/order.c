/* Finds a change that a node's API server must make in several steps. */
#include "cluster/order.h"
#include "settings/parts.h"

static bool changes(const struct node *n, const char *key)
{
	return strs_has(&settings_of(n)->lags, key) ||
	       (settings_discards(n, key) && strs_has(&settings_of(n)->edits, key));
}

static bool may_change_signers(const struct node *n)
{
	auto_strs struct strs keys = STRS_INIT;

	settings_select(n, &keys);
	for (size_t i = 0; i < keys.n; i++)
		if (plane_matches(keys.v[i], "@(" PLANE_SIGNING_KEY "|" PLANE_ACCEPTED_KEYS
					     "|" SETTINGS_FILE "*)"))
			return true;
	return false;
}

int settings_check_order(struct node *n, const char **key, const char **order, struct err *err)
{
	const struct settings_node *own = settings_of(n);
	auto_json json_t *files = tree_encode(&n->run->settings->files);
	const struct order_side old = { own->runs, NULL, n->remote };
	const struct order_side new = { own->new, files, n->remote };
	int is_safe = 1;

	*order = NULL;
	*key = PLANE_ENCRYPTION;
	if (!own->lags.n && !own->edits.n)
		return 0;
	if (changes(n, *key) || !strs_has(&own->edits, *key))
		is_safe = order_check_encryption(&old, &new, err);
	if (is_safe <= 0) {
		*order = plane_order_of(*key);
		return is_safe;
	}
	*key = PLANE_ISSUER;
	if (changes(n, *key) && !order_check_issuers(&old, &new)) {
		*order = plane_order_of(*key);
		return 0;
	}
	*key = PLANE_SIGNING_KEY;
	if (may_change_signers(n))
		is_safe = order_check_signers(&old, &new, err);
	if (!is_safe)
		*order = plane_order_of(*key);
	return is_safe < 0 ? -1 : 0;
}
