/* What a cluster needs before a control-plane node joins, and kubeadm join does not provide. */
#include <string.h>

#include "kube/access.h"
#include "kubeadm/releases.h"
#include "render/render.h"
#include "steps/steps.h"

#define ACCESS_MS 30000 /* for an API server to answer, and to learn of a new binding */
#define MAP "kubeadm-config"
#define KEY "ClusterConfiguration"

/* ---- logs and exec ---- */

/* Waits for an answer that is at least as good as least. */
static int ask_access(struct run *r, int least, struct err *err)
{
	struct clock_poll poll = run_poll(r, ACCESS_MS, 500);
	int rc;

	while ((rc = kube_may_call_kubelets(r->now->api, KUBE_KUBELET_CLIENT, err)) < least &&
	       run_pause(r, &poll))
		err_clear(err);
	return rc;
}

static int check_access(struct node *all, struct err *err)
{
	run_saw("the API does not allow %s to call kubelets", KUBE_KUBELET_CLIENT);
	return ask_access(all->run, 0, err);
}

static int allow_access(struct node *all, struct err *err)
{
	if (kube_allow_kubelet_client(all->run->now->api, err) < 0)
		return -1;
	return ask_access(all->run, 1, err) < 0 ? -1 : 0;
}

int steps_allow_kubelet_calls(struct run *r, struct err *err)
{
	static const struct step step = {
		.name = "kubelet-access",
		.doing = "allowing API servers to call kubelets",
		.action = "allow API servers to call kubelets",
		.check = check_access,
		.apply = allow_access,
	};

	return r->now->api ? run_step(&r->all, &step, err) : 0;
}

/* ---- the release ---- */

/* Returns the one that all control planes run, or NULL, as during an upgrade. */
static const char *common_version(const struct run *r)
{
	const char *version = r->now->seed->facts.control_plane;
	auto_err struct err ignored = ERR_INIT;

	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++) {
		const struct facts *f = &n->facts;

		if (!n->inv->control_plane || n->leaving || !n->listed)
			continue;
		if (!n->remote || *f->upgrading ||
		    (f->has_apiserver_manifest && strcmp(f->control_plane, version) != 0))
			return NULL;
	}
	return !strchr(version, ' ') && releases_check(version, &ignored) == 0 ? version : NULL;
}

/* Returns 1 if kubeadm's ConfigMap names an earlier release, as after a restore. A node that joins
 * would get that one, with an etcd that the others may refuse. Until 1.23, the name of the
 * kubelets' ConfigMap also depends on it. */
static int read_config(struct run *r, struct buf *has, struct buf *wanted, struct err *err)
{
	const char *version = common_version(r);
	auto_err struct err ignored = ERR_INIT;
	struct kubeadm_facts f;
	char next[32];

	if (!version || kube_config_map(r->now->api, MAP, KEY, has, &ignored) <= 0)
		return 0;
	auto_kubeadm struct kubeadm_config *c = kubeadm_load(MAP, buf_str(has), has->len, &ignored);

	kubeadm_facts(c, &f);
	if (!f.kubernetes_version ||
	    releases_next(f.kubernetes_version, version, next, &ignored) <= 0 ||
	    strcmp(releases_get(f.kubernetes_version)->kubelet_config,
		   releases_get(version)->kubelet_config) != 0)
		return 0;
	return render_version(c, version, wanted, err) < 0 ? -1 : 1;
}

static int check_version(struct node *all, struct err *err)
{
	auto_buf struct buf has = BUF_INIT, wanted = BUF_INIT;
	int rc = read_config(all->run, &has, &wanted, err);

	if (rc < 0)
		return -1;
	return run_done_if(!rc, "kubeadm-config has another version than the control plane");
}

static int set_version(struct node *all, struct err *err)
{
	auto_buf struct buf has = BUF_INIT, wanted = BUF_INIT;
	int rc = read_config(all->run, &has, &wanted, err);

	return rc <= 0 ? rc :
			 kube_replace_config_map(all->run->now->api, MAP, KEY, &has, &wanted, err);
}

int steps_welcome(struct run *r, struct err *err)
{
	static const struct step version = {
		.name = "cluster-version",
		.doing = "setting the running release in kubeadm-config",
		.action = "set the running release in kubeadm-config",
		.done = "set the running release in kubeadm-config",
		.check = check_version,
		.apply = set_version,
	};

	if (!r->now->api)
		return 0;
	return run_step(&r->all, &version, err) < 0 ? -1 : steps_allow_kubelet_calls(r, err);
}
