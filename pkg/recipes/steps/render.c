/* Renders the configuration of kubeadm init for a node of this run. */
#include <ctype.h>
#include <string.h>

#include "groups/groups.h"
#include "kubeadm/releases.h"
#include "render/render.h"
#include "steps/kubeadm.h"
#include "steps/timers.h"

/* Returns the version from hactl.yaml, else from the kubeadm file, else that of the installed
 * kubeadm. Borrowed. kubeadm itself looks up a label such as stable-1, unless --install has done
 * that in the source of packages. */
static const char *choose_version(const struct run *run, const struct node *n, struct err *err)
{
	const char *wanted = run_given_version(run) ?: n->facts.kubeadm_text;
	bool label = !isdigit((unsigned char)wanted[*wanted == 'v']);

	if (label && run->opt.install &&
	    (!strchr(wanted, '.') ||
	     releases_same_minor(releases_without_label(wanted), n->facts.kubeadm_text)))
		return n->facts.kubeadm_text;
	if (label || releases_check_install(n->facts.kubeadm_text, wanted, err) == 0)
		return wanted;
	return NULL;
}

/* An API server must not demand certificates of kubelets that hactl cannot sign. */
static unsigned choose_security(const struct run *r, const struct node *n)
{
	bool lacks_key = facts_pki(&n->facts, "ca.crt") && !facts_pki(&n->facts, "ca.key");
	bool demands = plane_option(&n->plane.pods[PLANE_API], "kubelet-certificate-authority");
	unsigned parts = r->inv->security.encrypts_secrets ? RENDER_ENCRYPTION : 0;

	if (!r->inv->security.profile)
		return parts;
	if (r->inv->security.signs_kubelets && (demands || !lacks_key))
		parts |= RENDER_KUBELET_CA;
	return parts | RENDER_CIS;
}

int steps_render_init(const struct run *run, const struct node *n, const char *given,
		      struct buf *out, struct err *err)
{
	const char *version = given ? given : choose_version(run, n, err);
	auto_free char *node_ip = steps_node_ip(n),
		       *former = run->inv->former_endpoint ?
					 address_of_url(run->inv->former_endpoint) :
					 NULL;
	auto_strs struct strs sans = STRS_INIT, ignored = STRS_INIT;

	if (!version)
		return -1;
	strs_add(&sans, run->inv->endpoint_host);
	if (run->inv->vip.address && !strs_has(&sans, run->inv->vip.address))
		strs_add(&sans, run->inv->vip.address);
	if (run->inv->vip.second)
		strs_add(&sans, run->inv->vip.second);
	if (!strs_has(&sans, inventory_inside(run->inv).host))
		strs_add(&sans, inventory_inside(run->inv).host);
	if (former)
		strs_add(&sans, former);
	auto_buf struct buf labels = BUF_INIT, taints = BUF_INIT;

	groups_list_first_labels(n->inv, &labels, &taints);
	steps_list_ignored(n, &ignored);
	const struct render_init in = {
		.own = { labels.data, taints.data,
			 groups_find_patches(n,
					     !n->facts.has_kubelet_conf || run->opt.reconfigures) },
		.kubeadm = n->facts.kubeadm_text,
		.kubernetes_version = version,
		.cluster_name = run->inv->name,
		.endpoint = inventory_inside(run->inv).text,
		.outside = run->inv->endpoint,
		.failover = steps_failover(run->inv),
		.pod_subnet = run->inv->pod_subnet,
		.service_subnet = run->inv->service_subnet,
		.creates = !given,
		.cert_sans = (const char *const *)sans.v,
		.node_name = n->name,
		.advertise_address = n->address ? n->address : n->inv->address,
		.node_ip = node_ip,
		.cri_socket = n->facts.cri_socket,
		.schedulable = run->inv->schedulable,
		.has_etcd_machines = run_plane(run)->has_etcd_machines,
		.security = choose_security(run, n),
		.pki_dir = run_plane(run)->pki_dir,
		.ignore_preflight_errors = (const char *const *)ignored.v,
	};

	return render_init(run->documents, &in, out, err);
}
