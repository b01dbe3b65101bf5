/*
 * Protects etcd's data during upgrades.
 *
 * With only the arguments that kubeadm writes, an etcd whose data directory was emptied starts a
 * second cluster, which reports itself as healthy. This concerns the node where the cluster was
 * created and, after an upgrade, every control-plane node. So this step adds the missing argument
 * to the configuration that kubeadm keeps in the cluster.
 */
#include "apply/apply.h"
#include "render/render.h"
#include "steps/settings.h"

#define MAP "kubeadm-config"
#define KEY "ClusterConfiguration"

/* Returns 1 if kubeadm's configuration in the cluster lacks the argument. has is that
 * configuration, wanted the corrected one. */
static int read_config(struct run *run, struct buf *has, struct buf *wanted, struct err *err)
{
	int rc;

	rc = kube_config_map(run->now->api, MAP, KEY, has, err);
	return rc > 0 ? render_keep_etcd(has, wanted, err) : rc;
}

/* An unreadable ConfigMap does not stop a run: settings.c reports it. */
static int check_keep(struct node *n, struct err *)
{
	auto_buf struct buf has = BUF_INIT, wanted = BUF_INIT;
	auto_err struct err why = ERR_INIT;

	return run_done_if(read_config(n->run, &has, &wanted, &why) <= 0,
			   "kubeadm-config lacks etcd's initial-cluster-state");
}

static int apply_keep(struct node *n, struct err *err)
{
	struct run *run = n->run;
	auto_buf struct buf has = BUF_INIT, wanted = BUF_INIT;
	int rc = read_config(run, &has, &wanted, err);

	if (rc <= 0)
		return rc;
	return kube_replace_config_map(run->now->api, MAP, KEY, &has, &wanted, err);
}

int apply_keep_etcd(struct run *r, struct err *err)
{
	static const struct step step = {
		.name = "etcd-data",
		.doing = "updating etcd's options in kubeadm-config",
		.action = "update etcd's options in kubeadm-config",
		.done = "updated etcd's options in kubeadm-config",
		.check = check_keep,
		.apply = apply_keep,
	};

	if (!r->now->api || !r->now->seed->listed || run_plane(r)->moves_etcd)
		return 0;
	return steps_store_layout(r, err) < 0 ? -1 : run_step(r->now->seed, &step, err);
}
