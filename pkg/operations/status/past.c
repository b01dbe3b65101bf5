/* What edits by hand, or another release of kubeadm, have left in a cluster. */
#include "cluster/certs.h"
#include "kube/access.h"
#include "preflight/preflight.h"
#include "status/look.h"
#include "status/status.h"

void status_ask_access(struct status *st, struct kube *k)
{
	for (struct status_node *n = st->nodes; n < st->nodes + st->n; n++) {
		auto_err struct err why = ERR_INIT;
		struct pki_client who;

		n->kubelets_refuse = n->ssh.answer == STATUS_OK &&
				     certs_needs_binding(n->node, &who) &&
				     kube_may_call_kubelets(k, who.user, &why) == 0;
		if (why.msg) {
			status_note_blind(st, "the API servers' rights", why.msg);
			return;
		}
	}
}

static void judge_file(struct run *r)
{
	auto_strs struct strs lines = STRS_INIT;

	if (r->file_ignored)
		RISK(&r->all, "kubeadm-file-unreadable",
		     "%s\n"
		     "correct it before nodes join",
		     r->file_ignored);
	run_list_contradictions(r, &lines);
	for (size_t i = 0; i < lines.n; i++)
		RISK(&r->all, "kubeadm-file-contradicts",
		     "%s\n"
		     "correct the file; hactl follows the cluster",
		     lines.v[i]);
}

static void judge_plugin(const struct status_node *n)
{
	const struct inventory *inv = n->node->run->inv;

	for (size_t i = 0; n->listed && i < n->listed->plugin_addresses.n; i++) {
		const char *address = n->listed->plugin_addresses.v[i];

		if ((inv->vip.address && address_same(address, inv->vip.address)) ||
		    (inv->vip.second && address_same(address, inv->vip.second)))
			RISK(n->node, "plugin-uses-vip",
			     "the network plugin takes the VIP %s for this node's address, so its "
			     "pods lose their network when the VIP moves\n"
			     "set networkPlugin in hactl.yaml and run 'hactl apply'; or give "
			     "Flannel FLANNELD_IFACE from status.hostIP, or Calico the "
			     "autodetection method kubernetes-internal-ip",
			     address);
	}
}

static void judge_node(const struct status_node *n)
{
	if (n->kubelets_refuse)
		PROBLEM(n->node, "kubelets-refuse-api-server",
			"kubectl logs and exec fail through this API server: its client "
			"certificate "
			"has no group, and its user has no rights\n"
			"run 'hactl apply' to create the ClusterRoleBinding");
	if (n->node->facts.awaits_serving_cert)
		RISK(n->node, "serving-certificate-waits",
		     "kubectl logs and exec fail until the kubelet's request for a serving "
		     "certificate is approved (serverTLSBootstrap)\n"
		     "run 'kubectl get csr', then 'kubectl certificate approve NAME'");
	judge_plugin(n);
	preflight_check_name(n->node);
	preflight_check_copies(n->node);
}

void status_judge_past(struct status *st)
{
	judge_file(st->run);
	for (size_t i = 0; i < st->n; i++)
		if (st->nodes[i].ssh.answer == STATUS_OK && st->nodes[i].kubelet_server)
			judge_node(&st->nodes[i]);
}
