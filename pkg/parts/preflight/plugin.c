/* Finds nodes on which the network plugin of hactl.yaml would not work. */
#include <string.h>

#include "cluster/problem.h"
#include "preflight/newcomer.h"

#define GET_VXLAN \
	"run hactl with --install, or install the kernel's extra modules (Ubuntu on a Raspberry " \
	"Pi: linux-modules-extra-raspi)"

/* The user's own files may choose another way between the nodes. */
static void report_vxlan(const struct node *n, const struct inv_addon *plugin)
{
	if (plugin->manifest || plugin->nmanifests || plugin->chart || plugin->values)
		run_warn(n, "the kernel has no module vxlan, which %s usually needs; " GET_VXLAN,
			 plugin->name);
	else
		PROBLEM(n, "plugin-needs-vxlan", "%s needs the kernel module vxlan\n" GET_VXLAN,
			plugin->name);
}

void newcomer_check_plugin(const struct node *n)
{
	const struct inventory *inv = n->run->inv;
	const char *needs = n->facts.plugin_needs;

	if (!inventory_has_plugin(inv) || !inv->plugin.name)
		return;
	if (strstr(needs, "br_netfilter") && !strcmp(inv->plugin.name, "flannel"))
		PROBLEM(n, "plugin-needs-module",
			"flannel needs the kernel module br_netfilter\n"
			"run hactl with --install, or 'modprobe br_netfilter' on the node or, for "
			"a container, on its host");
	if (strstr(needs, "vxlan"))
		report_vxlan(n, &inv->plugin);
	if (strstr(needs, "bin_dir"))
		PROBLEM(n, "plugin-not-found",
			"containerd looks for network plugins in /usr/lib/cni, but %s installs its "
			"own in /opt/cni/bin\n"
			"run hactl with --install, or change bin_dir in "
			"/etc/containerd/config.toml",
			inv->plugin.name);
}
