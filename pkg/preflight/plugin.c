/* Finds nodes on which the network plugin of hactl.yaml would not work. */
#include <string.h>

#include "cluster/problem.h"
#include "preflight/newcomer.h"

void newcomer_check_plugin(const struct node *n)
{
	const struct inventory *inv = n->run->inv;
	const char *needs = n->facts.plugin_needs;

	if (!inventory_has_plugin(inv) || !inv->plugin.name)
		return;
	if (!strcmp(needs, "br_netfilter") && !strcmp(inv->plugin.name, "flannel"))
		PROBLEM(n, "plugin-needs-module",
			"flannel needs the kernel module br_netfilter\n"
			"run hactl with --install, or 'modprobe br_netfilter' on the node or, for "
			"a container, on its host");
	if (!strcmp(needs, "bin_dir"))
		PROBLEM(n, "plugin-not-found",
			"containerd looks for network plugins in /usr/lib/cni, but %s installs its "
			"own in /opt/cni/bin\n"
			"run hactl with --install, or change bin_dir in "
			"/etc/containerd/config.toml",
			inv->plugin.name);
}
