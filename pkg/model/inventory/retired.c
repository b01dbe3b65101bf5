/* Fields and values of earlier builds, which hactl still accepts. */
#include <string.h>

#include "inventory/read.h"

void inv_read_retired(const struct inv_reader *r, const struct yaml_node *root,
		      struct inventory *inv)
{
	const struct yaml_node *provider = yaml_find(root, "vip.provider"),
			       *protect = yaml_find(root, "security.protect");
	bool protects;

	inv->vip.kube_vip = !yaml_is_null(provider) && !strcmp(provider->value, "kube-vip");
	if (inv->vip.kube_vip)
		inv_warn(r, provider, inv,
			 "hactl does not manage kube-vip, and treats its VIP as an external load "
			 "balancer; copy its manifest to new control-plane nodes yourself");
	if (!yaml_is_null(protect) && yaml_bool(protect, &protects) == 0 && !protects)
		inv_warn(r, protect, inv,
			 "security.protect has no effect; to turn a setting off, set it to false");
	for (const struct inv_key *k = inv_vip_keys; k->type; k++) {
		auto_free char *path = buf_text("vip.%s", k->name);
		const struct yaml_node *at = yaml_find(root, path);

		if (k->type == INV_RETIRED && !yaml_is_null(at)) {
			auto_free char *text = buf_text("%s has no effect; %s", path, k->help);

			inv_warn(r, at, inv, text);
		}
	}
}

int inventory_check_new_cluster(const struct inventory *inv, struct err *err)
{
	if (!inv->vip.kube_vip)
		return 0;
	return err_set(err, ERR_CONFIG,
		       "cannot create a cluster with vip.provider: kube-vip in %s: hactl does not "
		       "install kube-vip; use keepalived, or none with an external load balancer",
		       inv->path);
}
