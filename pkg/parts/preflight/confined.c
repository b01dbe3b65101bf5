/* Finds where SELinux or AppArmor would keep HAProxy or the VIP's check from their work. */
#include <string.h>

#include "ha/ha.h"
#include "preflight/newcomer.h"
#include "preflight/preflight.h"

const char *preflight_selinux_denies(const struct node *n)
{
	if (!run_needs_haproxy(n))
		return NULL;
	return strstr(n->facts.selinux_denies, "haproxy") ? "haproxy_connect_any=1" : NULL;
}

static void check_selinux(const struct node *n)
{
	const char *booleans = preflight_selinux_denies(n);

	if (booleans && n->facts.selinux_permissive)
		run_warn(n,
			 "once SELinux enforces, as after a reboot, HAProxy cannot connect to API "
			 "servers; "
			 "run hactl with --install, or 'setsebool -P %s' on the node",
			 booleans);
	else if (booleans)
		PROBLEM(n, "selinux-denies",
			"SELinux does not let HAProxy connect to API servers\n"
			"run hactl with --install, or 'setsebool -P %s' on the node",
			booleans);
}

/* Returns the fields whose scripts call curl on the node, or NULL. */
static const char *find_curl_users(const struct node *n)
{
	const struct inventory *inv = n->run->inv;
	const struct inv_maintenance *m = &inv->maintenance;

	if (n->inv->control_plane && (m->renews || m->etcd || m->every_ms))
		return inv->shutdown_ms ? "maintenance and gracefulShutdown" : "maintenance";
	return inv->shutdown_ms ? "gracefulShutdown" : NULL;
}

static void check_apparmor(struct node *n)
{
	const char *denied = n->facts.apparmor_denies;

	if (strstr(denied, "curl") && n->inv->control_plane && run_has_vip(n->run))
		run_warn(n, "AppArmor confines curl, so the VIP stays on this node if it stops "
			    "serving; " HA_APPARMOR_CURL);
	if (strstr(denied, "curl") && find_curl_users(n))
		run_warn(n, "AppArmor confines curl, which breaks %s; " HA_APPARMOR_CURL,
			 find_curl_users(n));
	if (strstr(denied, "haproxy") && run_needs_haproxy(n))
		PROBLEM(n, "apparmor-denies",
			"AppArmor does not let HAProxy create its sockets\n"
			"add '/run/hactl-haproxy* rwlk,' to /etc/apparmor.d/local/haproxy, and run "
			"'systemctl reload apparmor' on the node");
}

void preflight_check_confinement(struct node *n)
{
	check_selinux(n);
	check_apparmor(n);
}
