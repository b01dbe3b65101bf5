/* Takes a node out of etcd and out of the API. */
#define FINALIZER_MS 20000
#include <string.h>

#include "cluster/live.h"
#include "cluster/member.h"
#include "cluster/problem.h"
#include "cluster/serve.h"
#include "hosted/hosted.h"
#include "kube/client.h"
#include "members/members.h"
#include "proxy/proxy.h"
#include "remove/copies.h"
#include "remove/remove.h"
#include "remove/volumes.h"
#include "round/drain.h"
#include "run/script.h"
#include "steps/reset.h"
#include "steps/steps.h"
#include "vip/vip.h"

#define LEASE_MS 12000   /* kubelets renew their leases every 10 s */
/* Before 1.26, the API detaches volumes of a silent kubelet after 6 min. */
#define VOLUMES_MS (7 * 60 * 1000)

/* ---- the API server ---- */

static int end_server(struct node *n, struct err *err)
{
	auto_free char *script = node_script(
		n, "systemctl stop kubelet || ! systemctl -q is-active kubelet || exit\n"
		   "pod_end TERM kube-apiserver\n");
	const struct remote_cmd cmd = { .script = script, .name = "stop the API server" };

	return remote_check(n->remote, &cmd, NULL, err);
}

/* It needs its etcd member to leave the Service kubernetes, and to answer its last requests. */
STEP(stop_server, .name = "api-stop", .doing = "stopping its API server",
     .action = "stop its API server", .apply = end_server);

static int start_kubelet(struct node *n, struct err *err)
{
	return remote_check(n->remote, &(struct remote_cmd){ .script = "systemctl start kubelet" },
			    NULL, err);
}

STEP(start_server, .name = "api-start", .doing = "starting its API server",
     .action = "start its API server", .apply = start_kubelet, .cleanup = true);

/* ---- the Node object ---- */

static int check_node(struct node *n, struct err *err)
{
	if (cluster_read_members_again(n->run, err) < 0)
		return -1;
	return run_done_if(!cluster_lists(n),
			   "the API lists the node, so its kubelet may have registered it again");
}

/* Returns 1 if no finalizer keeps the Node. Otherwise names has them. */
static int check_finalizers(const struct node *n, struct buf *names, struct err *err)
{
	auto_free char *path = kube_path("/api/v1/nodes/", n->name);
	auto_json json_t *node = NULL;
	const json_t *name;

	node = kube_get(n->run->now->api, path, err);
	buf_clear(names);
	JSON_EACH(name, json_find(node, "metadata.finalizers"))
		if (json_is_string(name))
			buf_printf(names, "%s%.200s", names->len ? ", " : "",
				   json_string_value(name));
	if (!node)
		return -1;
	return run_done_if(!names->len, "the finalizer %s keeps the Node", buf_str(names));
}

/* A controller that runs removes its finalizer. */
static int await_finalizers(const struct node *n, struct err *err)
{
	struct clock_poll poll = run_poll(n->run, FINALIZER_MS, 1000);
	auto_buf struct buf names = BUF_INIT;
	int rc = RUN_AWAIT(n->run, &poll, check_finalizers(n, &names, err));

	if (rc)
		return rc < 0 ? -1 : 0;
	return err_set(
		err, ERR_FAILED,
		"the finalizer %s keeps the Node; check its controller or, if that is gone, run: "
		"kubectl patch node %s --type merge -p '{\"metadata\":{\"finalizers\":null}}'",
		names.data, n->name);
}

static int delete_node(struct node *n, struct err *err)
{
	if (kube_delete_node(n->run->now->api, n->name, err) < 0)
		return -1;
	return await_finalizers(n, err);
}

STEP(leave_api, .name = "node-delete", .doing = "removing it from the cluster",
     .action = "remove it from the cluster", .done = "removed it from the cluster",
     .check = check_node, .apply = delete_node);

/* ---- a dead machine ---- */

/* Deletes the pods that would run elsewhere, or only counts them. Returns -1 on failure. */
static int delete_pods(struct node *n, bool only_count, struct err *err)
{
	auto_kube_pods struct kube_pods pods = { NULL, 0 };
	int rc, found = 0;

	rc = kube_list_pods(n->run->now->api, n->name, &pods, err);
	for (size_t i = 0; i < pods.n && rc == 0; i++) {
		if (pods.v[i].is_static || pods.v[i].of_daemon_set)
			continue;
		found++;
		rc = only_count ? 0 : kube_delete_pod(n->run->now->api, &pods.v[i], err);
	}
	return rc < 0 ? -1 : found;
}

static int read_lease(struct node *n, struct buf *when, struct err *err)
{
	return kube_lease(n->run->now->api, "kube-node-lease", n->name, when, err);
}

/* Returns true if something listens at the kubelet's port, as seen from another node. A busy
 * kubelet may renew its lease late. */
static bool has_kubelet(struct node *n)
{
	const struct kube_node *k;
	bool found;

	pthread_mutex_lock(&n->run->lock);
	k = cluster_member(n->run, n->name);
	found = k && *k->internal_ip &&
		cluster_reaches(n->run->now->seed, k->internal_ip, run_plane(n->run)->kubelet_port);
	pthread_mutex_unlock(&n->run->lock);
	return found;
}

static int refuse_running(struct err *err)
{
	return err_set(err, ERR_FAILED,
		       "its kubelet is still running; turn the machine off, or use 'hactl repair', "
		       "'hactl remove' "
		       "or 'hactl replace OLD NEW' without --dead");
}

static bool is_silent(const struct node *n)
{
	auto_err struct err why = ERR_INIT;

	return live_works(n, LIVE_READY, &why) == 0 && strstr(why.msg, "NodeStatusUnknown");
}

/* A machine that still runs would write to the same data as the new pods. The API calls a node
 * Ready for most of a minute after a power cut. */
static int look_dead(struct node *n, struct err *err)
{
	auto_buf struct buf first = BUF_INIT;
	struct clock_poll poll;

	if (check_node(n, err) < 0)
		return -1;
	if (has_kubelet(n))
		return refuse_running(err);
	if (!cluster_lists(n) || is_silent(n))
		return 0;
	if (read_lease(n, &first, err) < 0)
		return -1;
	poll = run_poll(n->run, LEASE_MS, 1000);
	while (run_pause(n->run, &poll)) {
		auto_buf struct buf now = BUF_INIT;

		if (read_lease(n, &now, err) < 0)
			return -1;
		if (strcmp(buf_str(&now), buf_str(&first)))
			return refuse_running(err);
	}
	return run_stopped(n->run) ? err_set(err, ERR_INTERRUPTED, "interrupted") : 0;
}

int remove_check_off(struct node *n, struct err *err)
{
	static const struct step step = {
		.name = "dead",
		.doing = "checking that the machine is off",
		.check = look_dead,
	};

	return run_step(n, &step, err);
}

static int check_pods(struct node *n, struct err *err)
{
	const struct kube_node *k;
	int rc = check_node(n, err);
	bool volumes;

	if (rc)
		return rc;
	pthread_mutex_lock(&n->run->lock);
	k = cluster_member(n->run, n->name);
	volumes = k && k->volumes;
	pthread_mutex_unlock(&n->run->lock);
	rc = delete_pods(n, true, err);
	if (rc < 0)
		return -1;
	return run_done_if(!rc && !volumes, "%s",
			   rc ? "the API lists pods on the node" :
				"volumes are attached to the node");
}

/* The API keeps a pod until its kubelet has stopped it, and a StatefulSet waits for that. The taint
 * does the same for volumes (KEP-2268, since 1.26), as long as the Node exists. */
static int move_pods(struct node *n, struct err *err)
{
	struct clock_poll poll = run_poll(n->run, VOLUMES_MS, 500);
	bool changed;
	int rc;

	rc = kube_set_taint_value(n->run->now->api, n->name, KUBE_OUT_OF_SERVICE, "nodeshutdown",
				  "NoExecute", true, &changed, err);
	if (rc < 0 || delete_pods(n, false, err) < 0)
		return -1;
	return RUN_AWAIT(n->run, &poll, check_pods(n, err)) < 0 ? -1 : 0;
}

int remove_free_pods(struct node *n, struct err *err)
{
	static const struct step step = {
		.name = "out-of-service",
		.doing = "moving its pods to other nodes",
		.action = "move its pods to other nodes",
		.check = check_pods,
		.apply = move_pods,
	};

	return run_step(n, &step, err);
}

/* ---- all of it ---- */

/* If it fails, the node serves again. */
static int make_way(struct node *n, bool *ends_pods, struct err *err)
{
	auto_err struct err why = ERR_INIT, later = ERR_INIT;
	bool serves = n->facts.has_apiserver_manifest;

	if (round_drain(n, err) == 0 && remove_check_volumes_again(n->run, err) == 0 &&
	    round_yield(n, err) == 0 && round_yield_vip(n, err) == 0 &&
	    round_yield_leases(n, err) == 0) {
		*ends_pods = !cluster_lists(n) || drain_can_end_pods(n, &why) > 0;
		if ((!serves || stop_server(n, err) == 0) && member_leave(n, err) == 0)
			return 0;
	}
	if (!n->facts.has_kubelet_conf)
		return -1; /* an earlier run has reset it */
	if (serves)
		(void)!start_server(n, &later);
	(void)!round_claim(n, &later);
	(void)!round_uncordon(n, &later);
	return -1;
}

/* The reset sets aside the data of an earlier member. */
static int move_new_copies(void *node, struct err *err)
{
	return remove_move_copies(node, err);
}

/* A StatefulSet starts a pod again once the API has lost the old one, so that must have ended. */
static int leave_running(struct node *n, struct err *err)
{
	bool ends_pods = false;

	if (make_way(n, &ends_pods, err) < 0 || steps_reset(n, err) < 0)
		return -1;
	if (!ends_pods && (drain_end_containers(n, err) < 0 || remove_free_pods(n, err) < 0))
		return -1;
	return run_live_with(n->run, move_new_copies, n, err);
}

/* Its pods and its etcd member go before the Node. */
static int leave_dead(struct node *n, struct err *err)
{
	return remove_free_pods(n, err) < 0 ? -1 : member_leave(n, err);
}

static int leave_machine(struct node *n, struct err *err)
{
	if (cluster_can_lose(n, err) < 0 || (!n->dead && round_yield(n, err) < 0) ||
	    members_leave(n, err) < 0)
		return -1;
	n->would_leave = true;
	return n->dead ? 0 : steps_reset(n, err);
}

static int leave(struct node *n, struct err *err)
{
	n->leaving = true;
	if (n->inv->is_etcd)
		return leave_machine(n, err);
	if ((n->dead && remove_check_off(n, err) < 0) || cluster_can_lose(n, err) < 0 ||
	    (!n->dead && remove_move_copies(n, err) < 0) || hosted_leave(n, err) < 0)
		return -1;
	if ((n->dead ? leave_dead(n, err) : leave_running(n, err)) < 0)
		return -1;
	n->would_leave = true; /* after a real run, etcd does not list it anyway */
	return leave_api(n, err);
}

static bool is_drained(const struct node *n)
{
	return n->target && !n->dead;
}

int remove_check(struct run *r, struct err *err)
{
	size_t before = problem_count(r);

	for (const struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (is_drained(n) && r->inv->ncontrol_plane > 1 &&
		    address_same(n->inv->address, r->inv->endpoint_host))
			return err_set(err, ERR_CONFIG,
				       "%s: its address is the cluster's endpoint; first set a VIP "
				       "as the endpoint, and run 'hactl apply --reconfigure'",
				       n->name);
	if (proxy_check_removal(r, err) < 0 || remove_find_volumes(r, err) < 0 ||
	    drain_check_before_reset(r, is_drained, err) < 0)
		return -1;
	return problem_count(r) > before ? problem_stop(r, err) : 0;
}

int remove_targets(struct run *r, struct err *err)
{
	static run_recipe *const forgetting[] = { vip_apply_haproxy, vip_apply_keepalived,
						  proxy_update, round_aim_kubelets, NULL };
	bool peers = false;

	if (cluster_check_same(r, err) < 0 || members_check_same(r, err) < 0 ||
	    proxy_update(r, err) < 0 || round_redirect_kubelets(r, err) < 0 ||
	    run_each_machine(r, run_target, 1, leave, err) < 0)
		return -1;
	for (size_t i = 0; i < r->n; i++)
		peers |= r->nodes[i].target && r->nodes[i].inv->control_plane;
	return peers ? run_list(r, forgetting, err) : 0;
}
