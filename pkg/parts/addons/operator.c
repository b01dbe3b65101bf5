/* Network plugins whose pods an operator starts, once it gets a custom resource. */
#include <string.h>

#include "addons/parts.h"
#include "base/address.h"
#include "base/number.h"

static bool is_custom(const json_t *object)
{
	auto_free char *group = addon_group(object);

	return strchr(group, '.') && !strstr(group, ".k8s.io");
}

bool addon_has(const json_t *objects, const char *kind)
{
	json_t *object;

	JSON_EACH(object, objects)
		if (addon_is(object, kind))
			return true;
	return false;
}

bool addon_has_custom(const json_t *objects)
{
	json_t *object;

	JSON_EACH(object, objects)
		if (is_custom(object))
			return true;
	return false;
}

json_t *addon_find_installation(const json_t *objects)
{
	json_t *object;

	JSON_EACH(object, objects)
		if (addon_is(object, "Installation") &&
		    !strcmp(json_find_text(object, "apiVersion"), "operator.tigera.io/v1"))
			return object;
	return NULL;
}

/* ---- the addon that starts a plugin ---- */

static bool defines(const json_t *objects, const json_t *resource)
{
	auto_free char *group = addon_group(resource);
	json_t *object;

	JSON_EACH(object, objects)
		if (addon_is(object, "CustomResourceDefinition") &&
		    !strcmp(json_find_text(object, "spec.group"), group))
			return true;
	return false;
}

static bool runs_without_plugin(const json_t *object)
{
	return addon_is(object, "DaemonSet") &&
	       json_is_true(json_find(object, "spec.template.spec.hostNetwork"));
}

static bool may_start(const struct addon *a, const struct addon *plugin)
{
	json_t *object;

	JSON_EACH(object, a->objects)
		if (runs_without_plugin(object) ||
		    (is_custom(object) && defines(plugin->objects, object)))
			return true;
	return false;
}

size_t addons_count_early(const struct addons *all)
{
	const struct addon *plugin = all->v;
	size_t count = 1;

	if (!plugin->is_plugin)
		return 0;
	if (!plugin->objects || addon_has(plugin->objects, "DaemonSet") ||
	    addon_has_custom(plugin->objects))
		return count;
	for (size_t i = 1; i < all->n; i++) {
		if (addon_find_installation(all->v[i].objects))
			return i + 1;
		if (may_start(&all->v[i], plugin))
			count = i + 1;
	}
	return count;
}

/* ---- Calico's Installation ---- */

static json_t *map_at(json_t *map, const char *key)
{
	if (!json_is_object(json_object_get(map, key)))
		json_object_set_new(map, key, json_object());
	return json_object_get(map, key);
}

static bool lies_in(const char *pool, const char *subnet)
{
	auto_free char *inner = strs_copy(pool), *outer = strs_copy(subnet);
	char *inner_bits = inner, *outer_bits = outer;

	strsep(&inner_bits, "/");
	strsep(&outer_bits, "/");
	return inner_bits && outer_bits && number_at(inner_bits) >= number_at(outer_bits) &&
	       address_same_subnet(inner, outer, number_at(outer_bits));
}

bool addon_needs_nat(const char *subnet)
{
	return !strchr(subnet, ':') || lies_in(subnet, "fc00::/7");
}

/* Several pools of one family are the user's own plan. subnet may be NULL. */
static void fit_pool(json_t *pools, const char *subnet, bool is_six)
{
	size_t count = 0, at = 0;

	for (size_t i = 0; i < json_array_size(pools); i++)
		if (!strchr(json_find_text(json_array_get(pools, i), "cidr"), ':') != is_six) {
			count++;
			at = i;
		}
	json_t *pool = json_array_get(pools, at);

	if (!count && subnet)
		json_array_append_new(pools,
				      json_pack("{s:s, s:s, s:s}", "cidr", subnet, "encapsulation",
						"VXLAN", "natOutgoing",
						addon_needs_nat(subnet) ? "Enabled" : "Disabled"));
	else if (count == 1 && !subnet)
		json_array_remove(pools, at);
	else if (count == 1 && !lies_in(json_find_text(pool, "cidr"), subnet))
		json_object_set_new(pool, "cidr", json_string(subnet));
}

static void follow_node(json_t *network, const char *key)
{
	if (!json_is_object(json_object_get(network, key)))
		json_object_set_new(network, key,
				    json_pack("{s:s}", "kubernetes", "NodeInternalIP"));
}

void addon_adapt_installation(json_t *installation, const char *four, const char *six)
{
	json_t *network = map_at(map_at(installation, "spec"), "calicoNetwork"),
	       *pools = json_object_get(network, "ipPools");

	if (four)
		follow_node(network, "nodeAddressAutodetectionV4");
	if (six)
		follow_node(network, "nodeAddressAutodetectionV6");
	if (!json_is_array(pools)) {
		pools = MUST(json_array());
		json_object_set_new(network, "ipPools", pools);
	} else if (!json_array_size(pools)) {
		return; /* the user creates them as objects */
	}
	fit_pool(pools, four, false);
	fit_pool(pools, six, true);
}
