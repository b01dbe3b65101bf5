/* Fields of earlier releases, which have no effect. */
#include "inventory/read.h"

static const struct {
	const char *path, *instead;
	bool is_still_true; /* only false causes a warning */
} fields[] = {
	{ "security.protect", "to turn a setting off, set it to false", true },
	{ "vip.checkInterval", "the holder checks its API server every 400 ms", false },
	{ "vip.fall",
	  "the VIP moves when its node's API server fails or is slow, and another one is healthy",
	  false },
	{ "vip.rise", "a node can take the VIP after one good check", false },
	{ "vip.password", "hactl uses VRRP 3, which has no passwords", false },
	{ "vip.image", "hactl does not install or update kube-vip", false },
};

bool inv_is_retired(const struct inv_reader *r, const struct yaml_node *value)
{
	for (size_t i = 0; i < countof(fields); i++)
		if (yaml_find(yaml_root(r->stream, 0), fields[i].path) == value)
			return true;
	return false;
}

void inv_warn_of_retired(const struct inv_reader *r, const struct yaml_node *root)
{
	for (size_t i = 0; i < countof(fields); i++) {
		const struct yaml_node *at = yaml_find(root, fields[i].path);
		bool is_on;

		if (yaml_is_null(at) ||
		    (fields[i].is_still_true && (yaml_bool(at, &is_on) < 0 || is_on)))
			continue;
		auto_free char *text = buf_text("%s has no effect; %s", fields[i].path,
						fields[i].instead);

		inv_warn(r, at, r->inv, text);
	}
}
