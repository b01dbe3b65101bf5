/* What a new node needs from its operating system. */
#include <string.h>

#include "preflight/newcomer.h"
#include "preflight/preflight.h"

void newcomer_check_controllers(const struct node *n)
{
	const char *missing = n->facts.cgroups_missing;

	if (!*missing)
		return;
	if (preflight_ignores(n->run, "SystemVerification"))
		run_warn(n, "the kubelet may not start without these cgroup controllers: %s",
			 missing);
	else if (!strcmp(missing, "memory"))
		PROBLEM(n, "memory-cgroup-off",
			"the kubelet needs the cgroup controller 'memory', which is off\n"
			"on a Raspberry Pi, add cgroup_enable=memory to the line in "
			"/boot/firmware/cmdline.txt; elsewhere, remove cgroup_disable=memory from "
			"the "
			"kernel's command line; then reboot");
	else
		PROBLEM(n, "cgroups-missing",
			"the kubelet needs cgroup controllers that are off: %s\n"
			"remove cgroup_disable from the kernel's command line and reboot or, for a "
			"container, delegate them to it",
			missing);
}

/* Only a warning: CoreDNS may be configured to forward elsewhere. */
void newcomer_check_name_servers(const struct node *n)
{
	const char *file = n->run->kubeadm.resolv_conf ?: facts_resolv_conf(&n->facts);
	auto_free char *word = buf_text(" %s ", file);

	if (strstr(n->facts.resolv_loops, word))
		run_warn(n,
			 "all name servers in %s are loopback addresses, so CoreDNS would ask "
			 "itself "
			 "and exit; use another name server, or set resolvConf in the "
			 "KubeletConfiguration",
			 file);
}
