#include "preflight/etcd.h"

#include "plane/options.h"
#include "render/site.h"

void preflight_check_member(const struct node *n)
{
	const struct plane_pod *etcd = &n->plane.pods[PLANE_ETCD];
	const char *lost = plane_find_lost_data(etcd), *once = plane_find_one_time(etcd);

	if (lost)
		PROBLEM(n, "etcd-data-in-container",
			"etcd keeps its data inside its container (--%s), and loses it at the next "
			"start\n"
			"do not restart the node; run 'hactl etcd snapshot', replace that option "
			"in "
			"the kubeadm file with etcd.local.dataDir, and then run 'hactl remove %s' "
			"and 'hactl apply --reconfigure', for one node at a time%s",
			lost, n->name,
			n->run->inv->ncontrol_plane > 1 ?
				"" :
				", after that command has added a second control-plane node");
	if (once && n->facts.interrupted != FACTS_RESTORE && n->run->inv->ncontrol_plane > 1)
		PROBLEM(n, "etcd-one-time-option",
			"etcd still has --%s, and drops all other members at its next start\n"
			"remove that option from the kubeadm file if it has it, and run 'hactl "
			"apply --reconfigure'",
			once);
}

void preflight_check_stored_etcd(const struct node *n)
{
	const struct run *r = n->run;
	auto_free char *why = site_judge_etcd(r->now->documents, r->kubeadm.patches_dir);

	if (why && !r->hosts)
		PROBLEM(n, "etcd-settings-unsafe",
			"kubeadm would use the ConfigMap kubeadm-config: %s\n"
			"do that in the kubeadm file, and run 'hactl apply --reconfigure'",
			why);
}
