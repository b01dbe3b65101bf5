/* Creates the first control-plane node with kubeadm init. */
#define _GNU_SOURCE
#include <ctype.h>
#include <string.h>

#include "defaults/defaults.h"
#include "kubeadm/releases.h"
#include "machine/pull.h"
#include "proxy/service.h"
#include "render/render.h"
#include "steps/kubeadm.h"
#include "steps/outfit.h"
#include "steps/steps.h"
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

	steps_list_first_marks(n->inv, &labels, &taints);
	steps_list_ignored(n, &ignored);
	const struct render_init in = {
		.own = { labels.data, taints.data,
			 steps_find_patches(n,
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
		.security = choose_security(run, n),
		.pki_dir = run_plane(run)->pki_dir,
		.ignore_preflight_errors = (const char *const *)ignored.v,
	};

	return render_init(run->documents, &in, out, err);
}

static int check_init(struct node *n, struct err *err)
{
	auto_wipe struct buf config = BUF_INIT;
	const struct buf nothing = BUF_INIT;

	/* on a retry the API may exist: kubeadm may have finished after the connection was lost */
	if (node_facts(n, err) < 0 || cluster_adopt(n->run, err) < 0)
		return -1;
	if (n->run->now->api && !n->listed && cluster_read_members_patiently(n->run, err) < 0)
		return -1;
	if (n->run->now->api && n->listed && !n->facts.interrupted)
		return 1;
	if (n->run->now->api && !n->facts.interrupted)
		return err_set(err, ERR_FAILED, "there is a cluster, but '%s' is not in it",
			       n->name);
	/* report errors in the documents before anything runs */
	if (inventory_check_new_cluster(n->run->inv, err) < 0 ||
	    steps_render_init(n->run, n, NULL, &config, err) < 0)
		return -1;
	run_todo_file(n, STEPS_INIT_CONFIG, &nothing, &config);
	return 0;
}

static int apply_init(struct node *n, struct err *err)
{
	auto_wipe struct buf config = BUF_INIT;

	buf_reserve(&config, 64 << 10);
	if (steps_render_init(n->run, n, NULL, &config, err) < 0)
		return -1;
	if (steps_run_kubeadm(n, "kubeadm-init", "init", "all", &config, err) < 0)
		return -1;
	if (cluster_open_api(n->run, err) < 0 || cluster_read_members_patiently(n->run, err) < 0)
		return err_wrap(err, "kubeadm init succeeded, but the API does not answer");
	return node_facts(n, err);
}

static bool joins_later(const struct node *n)
{
	return n != n->run->now->seed;
}

int steps_init(struct run *r, struct err *err)
{
	static const struct step step = {
		.name = "kubeadm-init",
		.doing = "creating the control plane",
		.action = "create the control plane",
		.done = "created the control plane",
		.check = check_init,
		.apply = apply_init,
	};

	run_phase(r, "init");
	/* the first attempt may have come before the clock was right, which TLS needs */
	if (run_each(r, joins_later, 0, machine_begin_pull, err) < 0)
		return -1;
	/* Once it has keys, a cluster counts as running. A dry run shows this with steps_ready().
	 */
	if (run_live(r, defaults_record, err) < 0 || run_step(r->now->seed, &step, err) < 0 ||
	    steps_keep_etcd(r, err) < 0)
		return -1;
	return proxy_apply_service(r, err);
}
