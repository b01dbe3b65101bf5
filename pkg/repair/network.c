/* Cures for the pod network. The last two are guesses, for symptoms without a known cause. */
#include "machine/machine.h"
#include "repair/parts.h"
#include "steps/network.h"

#define LINKS \
	"pod-network-down|pods-unreachable|services-down|service-unreachable|dns-fails|dns-silent"

const struct cure repair_subnet = {
	.text = "restart its pods in that subnet",
	.problems = "pod-subnet-outdated",
	.needs = NEEDS_SETTLED | NEEDS_API,
	.can = repair_has_api,
	.each = steps_renew_subnet,
	.is_alone = true,
};

static bool has_firewall(const struct status *st, const struct status_node *n)
{
	(void)st;
	return status_own_find(&n->own, "firewall");
}

const struct cure repair_firewall = {
	.text = "restore hactl's rules in its firewall",
	.problems = "@(" LINKS "|kubelet-unreachable)",
	.needs = NEEDS_SETTLED,
	.can = has_firewall,
	.each = machine_open_firewall,
};

static bool has_daemons(const struct status *st, const struct status_node *n)
{
	return st->has_daemons && repair_has_api(st, n);
}

static int restart(struct node *n, struct err *err)
{
	return steps_restart_network(n, true, err);
}

STEP(cure_daemons, .name = "network-restart", .doing = "restarting its network pods",
     .action = "restart its pods of the network plugin and kube-proxy",
     .done = "restarted its pods of the network plugin and kube-proxy", .apply = restart);

const struct cure repair_daemons = {
	.text = "restart its pods of the network plugin and kube-proxy",
	.problems = "@(plugin-fails|plugin-not-ready|pods-do-not-start|pod-does-not-start)",
	.fallback = "@(" LINKS ")",
	.needs = NEEDS_API,
	.can = has_daemons,
	.each = cure_daemons,
	.is_alone = true,
};
