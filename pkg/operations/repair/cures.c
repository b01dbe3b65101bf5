/* The list of cures, and what they all start from. */
#include <string.h>

#include "cluster/live.h"
#include "cluster/live.h"
#include "cluster/serve.h"
#include "kube/kube.h"
#include "preflight/preflight.h"
#include "repair/parts.h"
#include "run/job.h"
#include "run/lock.h"
#include "run/script.h"
#include "tmpl/tmpl.h"
#include "verify/verify.h"

#define CALL_MS (15 * 60 * 1000) /* for a copy of etcd's data on a slow disk */
/* For a link between pods. After an outage, kube-proxy waits for a dead connection. */
#define HEALTHY_MS 20000
#define RECOVERED_MS 60000

const struct cure *const repair_cures[] = {
	&repair_containerd,
	&repair_runtime,
	&repair_balancers,
	&repair_keepalived,
	&repair_name,
	&repair_resolver,
	&repair_option,
	&repair_checkpoint,
	&repair_unit,
	&repair_kubelet,
	&repair_leases,
	&repair_copies,
	&repair_pods,
	&repair_node,
	&repair_files,
	&repair_kubelet_files,
	&repair_manifests,
	&repair_addresses,
	&repair_proxy,
	&repair_dns,
	&repair_peer_url,
	&repair_learners,
	&repair_member,
	&repair_difference,
	&repair_taint,
	&repair_swap,
	&repair_kernel,
	&repair_kubelet_login,
	&repair_certificates,
	&repair_early,
	&repair_space,
	&repair_apply,
	&repair_subnet,
	&repair_firewall,
	&repair_plugin,
	&repair_services,
	&repair_controllers,
	&repair_scheduler,
	&repair_rights,
	&repair_left,
	NULL,
};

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

/* live_is_down() cannot tell for a member that hangs, because it still listens. */
static bool has_silent_member(void *node)
{
	auto_err struct err ignored = ERR_INIT;
	struct etcd_state state;
	auto_kube struct kube *k = cluster_open_member(node, &state, &ignored);

	return !k;
}

static bool stays_silent(struct node *n)
{
	if (n->inv->is_etcd)
		return n->status->etcd_reply.answer == STATUS_BAD &&
		       live_lasts(n->run, has_silent_member, n);
	return n->status->api.answer == STATUS_BAD && !cluster_is_only_slow(n);
}

int repair_wake(struct node *n, struct err *err)
{
	bool fails = stays_silent(n);
	auto_buf struct buf pods = BUF_INIT;

	for (enum plane_part part = PLANE_ETCD; part <= PLANE_API; part++)
		if (fails && status_pod_fails(n->status, part))
			buf_printf(&pods, "%s\n", plane_part_name(part));
	return repair_call(n, (struct repair_call){ .how = "wake", pods.data }, err);
}

int repair_check_kubelet(struct node *n, struct err *err)
{
	if (preflight_check_restarts(n->run, run_target, false, err) < 0)
		return -1;
	return problem_stop(n->run, err);
}

int repair_spare_kubelet(struct node *n, struct err *err)
{
	return n->status->kubelet_active && !n->status->last_words ? repair_check_kubelet(n, err) :
								     0;
}

static bool is_of_swap(const struct problem *p)
{
	return !strcmp(p->code, "swap-stops-kubelet");
}

int repair_check_swap(struct node *n, struct err *err)
{
	if (!n->status->kubelet_active || n->status->last_words)
		return 0;
	if (preflight_check_restarts(n->run, run_target, false, err) < 0)
		return -1;
	problem_filter(n->run, is_of_swap);
	return problem_stop(n->run, err);
}

bool repair_may_guess(const struct status *st, const struct status_node *n)
{
	return repair_has_api(st, n) && !status_knows_cause(n);
}

bool repair_has_server(const struct status *st, const struct status_node *)
{
	return status_find_peer(st, NULL);
}

bool repair_has_api(const struct status *st, const struct status_node *n)
{
	return st->listed_known && (st->run->hosts || repair_has_server(st, n));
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

static int look_back(struct node *n, struct err *err)
{
	const struct status_node *s = n->status;
	const bool had[] = {
		[LIVE_READY] = s->listed && !s->not_ready && n->run->now->api,
		[LIVE_API] = s->api.answer == STATUS_OK,
		[LIVE_KUBELET] = s->kubelet_active && !s->last_words,
		[LIVE_KEEPALIVED] = s->keepalived_active,
	};

	for (enum live what = 0; what < sizeof(had); what++)
		if (had[what] && live_works(n, what, err) <= 0)
			return -1;
	return 0;
}

STEP(check_back, .name = "still-works", .doing = "checking that its programs work again",
     .check = look_back, .live = true);

static int run_recipe_of(struct run *r, const struct cure *cure, struct err *err)
{
	if (cure->all)
		return cure->all(r, err);
	if (!cure->stops)
		return run_each_machine(r, run_target, 1, cure->each, err);
	for (struct node *n = r->nodes; n < run_end(r); n++)
		if (n->target && (cure->each(n, err) < 0 || check_back(n, err) < 0))
			return -1;
	return 0;
}

static int begin(const struct status *st, struct err *err)
{
	struct run *r = st->run;

	cluster_forget_members(r);
	for (struct node *n = r->nodes; n < r->nodes + r->n; n++)
		n->listed = st->listed_known ? cluster_member(r, n->name) != NULL :
					       n->facts.has_kubelet_conf;
	return run_lock(r, err) < 0 ? -1 : open_cluster(st, err);
}

static void end(struct run *r)
{
	kube_close(TAKE(r->now->api));
	r->now->direct = false;
}

int repair_run_cure(const struct status *st, const struct cure *cure, bool *has_begun,
		    struct err *err)
{
	problem_forget(st->run);
	*has_begun = begin(st, err) == 0 &&
		     (!cure->guard ||
		      run_each_machine(st->run, run_target, 1, cure->guard, err) == 0);
	int rc = *has_begun ? run_recipe_of(st->run, cure, err) : -1;

	end(st->run);
	return rc;
}

static int try_pods(const struct status *st, struct err *err)
{
	struct run *r = st->run;
	size_t before = problem_count(r);

	if (!st->listed_known)
		return err_set(err, ERR_UNHEALTHY, "the API does not answer");
	if (begin(st, err) < 0 || (!r->now->api && cluster_find(r, err) < 0) ||
	    verify_targets(r, r->changed ? RECOVERED_MS : HEALTHY_MS, err) < 0)
		return -1;
	return problem_count(r) > before ? 0 : verify_note_passed(r, err);
}

int repair_try_pods(struct status *st, struct err *err)
{
	auto_err struct err why = ERR_INIT;
	struct run *r = st->run;
	int rc = try_pods(st, &why);

	end(r);
	for (size_t i = 0; i < st->n; i++) /* the test has listed the nodes again */
		st->nodes[i].listed = cluster_member(r, r->nodes[i].name);
	if (rc < 0 && (why.kind == ERR_INTERRUPTED || why.kind == ERR_LOCKED))
		return err_set(err, why.kind, "%s", why.msg);
	if (rc < 0)
		PROBLEM(&r->all, "pods-not-tried",
			"cannot try a pod: %.600s\n"
			"correct that, then run 'hactl repair' again",
			why.msg);
	r->nfailed = 0;
	return 0;
}
