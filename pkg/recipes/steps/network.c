#include "steps/network.h"

#include "cluster/begun.h"
#include "cluster/subnet.h"
#include "kube/daemon.h"
#include "tmpl/tmpl.h"

bool steps_has_plugin(const struct run *r)
{
	auto_err struct err ignored = ERR_INIT;
	auto_json json_t *sets = r->now->api ? kube_list_daemons(r->now->api, &ignored) : NULL;

	return kube_has_daemon(sets, kube_is_plugin);
}

static int delete_pod(void *api, const json_t *pod, struct err *err)
{
	return kube_delete_own_pod(api, pod, err);
}

static int restart_plugin(struct node *n, struct err *err)
{
	struct kube *api = n->run->now->api;
	auto_json json_t *sets = kube_list_daemons(api, err);
	const json_t *set;

	JSON_EACH(set, sets)
		if (kube_is_plugin(set) &&
		    kube_each_pod(api, set, n->name, delete_pod, api, err) < 0)
			return -1;
	return sets ? 0 : -1;
}

/* ---- its subnet ---- */

static int call(struct node *n, const char *line, struct err *err)
{
	auto_free char *script = buf_text("%s%s\n", tmpl_text("network-clean.sh"), line);
	const struct remote_cmd cmd = { .script = script, .name = "network-clean.sh" };

	n->stale = true;
	return remote_check(n->remote, &cmd, NULL, err);
}

static int check_subnet(struct node *n, struct err *err)
{
	if (node_facts(n, err) < 0)
		return -1;
	const char *old = cluster_old_bridge(n);

	return run_done_if(!old, "its bridge has %s", old);
}

/* The bridge goes last, because it shows that the work is due. */
static int renew_subnet(struct node *n, struct err *err)
{
	if (begun_set_untested(n, "join", err) < 0 ||
	    call(n, "forget_subnet /etc/cni/net.d/*.conf*", err) < 0 || restart_plugin(n, err) < 0)
		return -1;
	return call(n, "drop_bridge", err);
}

int steps_renew_subnet(struct node *n, struct err *err)
{
	static const struct step step = {
		.name = "pod-subnet",
		.doing = "moving its pods to its new subnet",
		.action = "restart its pods in its new subnet",
		.done = "restarted its pods in its new subnet",
		.check = check_subnet,
		.apply = renew_subnet,
	};

	return run_step(n, &step, err);
}

/* One at a time, because the check reads the facts of the others. */
int steps_renew_subnets(struct run *r, run_pick *pick, struct err *err)
{
	for (struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (pick(n) && cluster_old_bridge(n) && steps_has_plugin(r) &&
		    steps_renew_subnet(n, err) < 0)
			return -1;
	return 0;
}
