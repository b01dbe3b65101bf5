/* The recipe of each cure, and what they all start from. */
#include "kube/kube.h"
#include "machine/machine.h"
#include "preflight/preflight.h"
#include "repair/parts.h"
#include "round/round.h"
#include "run/job.h"
#include "run/lock.h"
#include "run/script.h"
#include "steps/steps.h"
#include "tmpl/tmpl.h"

#define CALL_MS (15 * 60 * 1000) /* for a copy of etcd's data on a slow disk */

int repair_call(struct node *n, struct repair_call call, struct err *err)
{
	auto_free char *text = buf_text("%s%s", tmpl_text("leases.sh"), tmpl_text("repair.sh")),
		       *script = node_script(n, text);
	const struct remote_var vars[] = { { "how", call.how },
					   { "with", call.with ?: "" },
					   { "text", call.text ?: "" },
					   { NULL, NULL } };
	const struct node_job job = {
		.name = "repair",
		.what = "the repair",
		.cmd = { .script = script,
			 .name = "repair.sh",
			 .vars = vars,
			 .timeout_ms = CALL_MS,
			 .private = call.text },
	};

	return node_job(n, &job, err);
}

int repair_wake(struct node *n, struct err *err)
{
	auto_buf struct buf pods = BUF_INIT;

	for (enum plane_part part = PLANE_ETCD; part <= PLANE_API; part++)
		if (n->status->api.answer == STATUS_BAD && status_pod_fails(n->status, part))
			buf_printf(&pods, "%s\n", plane_part_name(part));
	return repair_call(n, (struct repair_call){ .how = "wake", pods.data }, err);
}

int repair_check_kubelet(struct node *n, struct err *err)
{
	if (preflight_check_restarts(n->run, run_target, false, err) < 0)
		return -1;
	return problem_stop(n->run, err);
}

static int renew_expired(struct run *r, struct err *err)
{
	kube_close(TAKE(r->now->api));
	return round_renew_certs(r, err);
}

static int make_space(struct run *r, struct err *err)
{
	return round_defragment(r, true, err);
}

static int apply(struct run *r, struct err *err)
{
	int rc;

	kube_close(TAKE(r->now->api));
	r->now->direct = r->opt.file_is_optional = false;
	rc = steps_apply(r, err);
	r->opt.file_is_optional = true;
	return rc;
}

static const struct {
	run_work *each;
	run_recipe *all;
	bool is_alone;
} recipes[CURES] = {
	[CURE_ADDRESS] = { .all = repair_addresses },
	[CURE_NAME] = { .each = repair_name },
	[CURE_SWAP] = { .each = machine_turn_swap_off },
	[CURE_KERNEL] = { .each = machine_restore_kernel },
	[CURE_LEASES] = { .each = repair_leases },
	[CURE_CONTAINERD] = { .each = repair_containerd },
	[CURE_RUNTIME] = { .each = repair_runtime },
	[CURE_BALANCERS] = { .each = repair_balancers },
	[CURE_KEEPALIVED] = { .each = repair_keepalived },
	[CURE_FILES] = { .each = repair_files },
	[CURE_KUBELET_FILES] = { .each = repair_kubelet_files },
	[CURE_KUBELET_LOGIN] = { .each = round_renew_kubelet },
	[CURE_CERTIFICATES] = { .all = renew_expired },
	[CURE_OPTION] = { .each = repair_option },
	[CURE_CHECKPOINT] = { .each = repair_checkpoint },
	[CURE_UNIT] = { .each = repair_unit },
	[CURE_RESOLVER] = { .each = repair_resolver },
	[CURE_KUBELET] = { .each = repair_kubelet },
	[CURE_COPIES] = { .each = repair_copies, .is_alone = true },
	[CURE_MANIFESTS] = { .each = repair_manifests },
	[CURE_PEER_URL] = { .each = repair_peer_url },
	[CURE_MEMBER] = { .each = repair_member, .is_alone = true },
	[CURE_COMPARE] = { .each = repair_member, .is_alone = true },
	[CURE_LEARNERS] = { .all = repair_learners },
	[CURE_SPACE] = { .all = make_space },
	[CURE_PODS] = { .each = repair_pods, .is_alone = true },
	[CURE_NODE] = { .each = repair_node },
	[CURE_APPLY] = { .all = apply },
	[CURE_PROXY] = { .all = repair_proxy },
	[CURE_DNS] = { .all = repair_dns },
	[CURE_TAINT] = { .each = repair_taint },
};

bool repair_goes_alone(enum cure cure)
{
	return recipes[cure].is_alone;
}

/* Unlike cluster_find(), this neither waits for the API nor takes a broken node for the seed. */
static int open_cluster(const struct status *st, struct err *err)
{
	const struct status_node *peer = status_find_peer(st, NULL);
	auto_err struct err ignored = ERR_INIT;
	struct run *r = st->run;

	if (r->hosts)
		return st->listed_known ? cluster_find(r, err) : 0;
	r->now->seed = peer ? peer->node : NULL;
	for (struct node *n = r->nodes; n < r->nodes + r->n && !r->now->seed; n++)
		if (n->remote && n->inv->control_plane)
			r->now->seed = n;
	if (!peer || !r->now->seed || !st->listed_known)
		return 0;
	if (cluster_open_api(r, err) < 0)
		return -1;
	r->now->direct = true;
	kube_connect_to(r->now->api, r->now->seed->address, node_plane(r->now->seed)->api_port);
	(void)!cluster_read_documents(r, &ignored);
	return 0;
}

static int run_recipe_of(struct run *r, enum cure cure, struct err *err)
{
	return recipes[cure].all ? recipes[cure].all(r, err) :
				   run_each(r, run_target, 1, recipes[cure].each, err);
}

int repair_run_cure(const struct status *st, enum cure cure, struct err *err)
{
	struct run *r = st->run;
	int rc = -1;

	problem_forget(r);
	cluster_forget_members(r);
	for (struct node *n = r->nodes; n < r->nodes + r->n; n++)
		n->listed = st->listed_known ? cluster_member(r, n->name) != NULL :
					       n->facts.has_kubelet_conf;
	if (run_lock(r, err) == 0 && open_cluster(st, err) == 0)
		rc = run_recipe_of(r, cure, err);
	kube_close(TAKE(r->now->api));
	r->now->direct = false;
	return rc;
}
