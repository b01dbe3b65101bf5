/* Judges the check that tells keepalived whether a node can hold the VIP. See templates/vip. */
#include <string.h>

#include "ha/ha.h"
#include "status/look.h"

#define QUICK_MS 200 /* a check that finds a slower server bad may be right */

static bool is_blind(const struct status_node *n, const char *reason)
{
	return n->check_blind && !strcmp(n->check_blind, reason);
}

/* A check that sees nothing finds all nodes alike, and the VIP stays on one that does not serve. */
void status_judge_check(const struct status_node *n)
{
	const struct facts *f = &n->node->facts;

	if (f->check_stopped && n->keepalived_active)
		PROBLEM(n->node, "vip-check-stopped",
			"the VIP's check is not running, or hangs\n"
			"systemd starts it again within 20 s; if not, run 'hactl apply'");
	else if (is_blind(n, "curl-denied"))
		PROBLEM(n->node, "vip-check-confined",
			"the VIP's check is blind: AppArmor or SELinux confines curl\n%s",
			HA_APPARMOR_CURL);
	else if (is_blind(n, "claim-unread"))
		PROBLEM(n->node, "vip-check-unread",
			"keepalived does not watch /run/hactl-vip.claim, so the VIP's check has no "
			"effect\n"
			"with SELinux, update selinux-policy; then run 'systemctl restart "
			"keepalived' on the node");
	else if (n->check_fails && f->curl && n->api.ms < QUICK_MS && !n->vip_stays)
		PROBLEM(n->node, "vip-check-fails",
			"keepalived's check does not reach the API server, which is healthy\n"
			"check 'journalctl -t hactl-vip' and the firewall on the node");
}

void status_risk_check(const struct status_node *n)
{
	if (is_blind(n, "certificate") && n->api.answer == STATUS_OK)
		RISK(n->node, "vip-check-blind",
		     "the VIP's check cannot log in to the API server, so the VIP stays on this "
		     "node if its etcd fails\n"
		     "check that /var/lib/kubelet/pki/kubelet-client-current.pem is valid, and "
		     "that curl can read it");
	if (n->check_restarted)
		RISK(n->node, "vip-check-restarted",
		     "the VIP's check ended or hung within the last hour, and systemd started it "
		     "again\n"
		     "check 'journalctl -u hactl-vip' on the node");
	if (n->vip_rival)
		RISK(n->node, "vrrp-lost",
		     "another node did not get this node's VRRP packets and has taken the VIP, or "
		     "was given it by hand\n"
		     "allow IP protocol 112 between the control-plane nodes; this node can hold "
		     "the "
		     "VIP again within an hour");
	if (n->vip_stays)
		RISK(n->node, "vip-restless",
		     "the VIP stays here although another node serves better, because the load "
		     "moves with it\n"
		     "check the load and the disks of the control-plane nodes");
	if (n->vip_unwanted)
		RISK(n->node, "vip-not-taken",
		     "another node serves better, but does not take the VIP\n"
		     "check that keepalived is running on the other control-plane nodes");
}
