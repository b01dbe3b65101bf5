/* What a new node needs from its operating system. */
#include <string.h>

#include "kubeadm/addons.h"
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

#define NO_SERVER "%s has no name server, so CoreDNS would not start"
#define ADD_SERVER "add any address that is not a loopback one, even if nothing answers there"

/* Only a problem if this run waits for a CoreDNS that nothing else can have configured. */
static void report_no_server(const struct node *n, const char *file)
{
	const struct run *r = n->run;

	if (r->now->api || !inventory_has_plugin(r->inv) || r->inv->naddons ||
	    preflight_ignores(r, "Network"))
		run_warn(n, NO_SERVER "; " ADD_SERVER, file);
	else
		PROBLEM(n, "no-name-server", NO_SERVER "\n" ADD_SERVER, file);
}

/* Only a warning: CoreDNS may be configured to forward elsewhere. */
void newcomer_check_name_servers(const struct node *n)
{
	const char *file = n->run->kubeadm.resolv_conf ?: facts_resolv_conf(&n->facts);
	auto_free char *word = buf_text(" %s ", file);

	if (strstr(n->facts.resolv_loops, word))
		run_warn(n,
			 "all name servers in %s are loopback addresses, so CoreDNS would ask "
			 "itself and exit; use another name server, or set resolvConf in the "
			 "KubeletConfiguration of your kubeadm file",
			 file);
	if (strstr(n->facts.resolv_empty, word) && !kubeadm_omits(n->run->documents, "dns"))
		report_no_server(n, file);
}
