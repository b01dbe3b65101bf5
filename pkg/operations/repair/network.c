/* Cures for the pod network. The last three are guesses, for symptoms without a known cause. */
#include "machine/machine.h"
#include "repair/parts.h"
#include "steps/network.h"

#define LINKS \
	"pod-network-down|pods-unreachable|services-down|service-unreachable|dns-fails|dns-silent"

static int cure_subnet(struct node *n, struct err *err)
{
	return steps_renew_subnet(n, err) < 0 ? -1 : repair_await_plugin(n, err);
}

const struct cure repair_subnet = {
	.text = "restart its pods in that subnet",
	.problems = "pod-subnet-outdated",
	.needs = NEEDS_SETTLED | NEEDS_API,
	.can = repair_has_api,
	.guard = repair_check_plugin,
	.each = cure_subnet,
	.stops = true,
};

static int move_file(struct node *n, struct err *err)
{
	return repair_call(n, (struct repair_call){ .how = "discard", n->status->own.left_cni },
			   err);
}

STEP(cure_left, .name = "plugin-file", .doing = "moving an earlier plugin's file aside",
     .action = "move an earlier plugin's file aside",
     .done = "moved an earlier plugin's file aside", .apply = move_file);

static const char *left_file_of(const struct status_node *n)
{
	return n->own.left_cni ?: "";
}

/* Otherwise the file works, and may be all that does. */
static bool is_in_the_way(const struct status *, const struct status_node *n)
{
	return (problem_find(n->node, "pods-do-not-start") ||
		problem_find(n->node, "pod-does-not-start")) &&
	       !problem_find(n->node, "plugin-fails");
}

const struct cure repair_left = {
	.text = "move that file aside",
	.problems = "plugin-file-left",
	.can = is_in_the_way,
	.variant = left_file_of,
	.each = cure_left,
	.is_alone = true,
};

static bool has_firewall(const struct status *, const struct status_node *n)
{
	return status_own_find(&n->own, "firewall");
}

const struct cure repair_firewall = {
	.text = "restore hactl's rules in its firewall",
	.problems = "@(" LINKS "|kubelet-unreachable|forwarding-dropped|vrrp-blocked)",
	.needs = NEEDS_SETTLED,
	.can = has_firewall,
	.each = machine_open_firewall,
};

static bool has_daemons(const struct status *st, const struct status_node *n)
{
	return st->has_daemons && repair_may_guess(st, n);
}

const struct cure repair_plugin = {
	.text = "restart its pod of the network plugin",
	.problems = "@(plugin-fails|plugin-not-ready|cni-config-missing|pods-do-not-start|"
		    "pod-does-not-start)",
	.fallback = "@(pod-network-down|pods-unreachable)",
	.not_for = REPAIR_OF_MACHINE,
	.needs = NEEDS_API,
	.can = has_daemons,
	.guard = repair_check_plugin,
	.each = repair_restart_plugin,
	.stops = true,
};

/* An error is an answer of the DNS, so the way there works. */
const struct cure repair_services = {
	.text = "restart its proxy of Services",
	.fallback = "@(services-down|service-unreachable|dns-fails|dns-silent)",
	.not_for = "*@(the answer is |CoreDNS does not run|it has no pod)*",
	.needs = NEEDS_API,
	.can = has_daemons,
	.guard = repair_check_proxy,
	.each = repair_restart_proxy,
	.stops = true,
};
