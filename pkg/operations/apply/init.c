/* Creates the first control-plane node with kubeadm init. */
#include "apply/apply.h"
#include "defaults/defaults.h"
#include "machine/pull.h"
#include "proxy/service.h"
#include "steps/kubeadm.h"
#include "steps/steps.h"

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

int apply_seed(struct run *r, struct err *err)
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
	    apply_keep_etcd(r, err) < 0)
		return -1;
	return proxy_apply_service(r, err);
}
