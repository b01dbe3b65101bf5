/* The list of cures, and what they all start from. */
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
	&repair_space,
	&repair_apply,
	&repair_subnet,
	&repair_firewall,
	&repair_daemons,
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

bool repair_has_server(const struct status *st, const struct status_node *n)
{
	(void)n;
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

static int run_recipe_of(struct run *r, const struct cure *cure, struct err *err)
{
	return cure->all ? cure->all(r, err) : run_each(r, run_target, 1, cure->each, err);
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

int repair_run_cure(const struct status *st, const struct cure *cure, struct err *err)
{
	problem_forget(st->run);
	int rc = begin(st, err) < 0 ? -1 : run_recipe_of(st->run, cure, err);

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
