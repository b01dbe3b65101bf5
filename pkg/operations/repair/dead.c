/* Frees the pods and volumes of a machine that is off, and takes it back later. */
#include <string.h>

#include "base/address.h"
#include "kube/pod.h"
#include "remove/remove.h"
#include "repair/parts.h"
#include "round/round.h"
#include "run/connect.h"
#include "tmpl/tmpl.h"

#define WITNESSES 3
#define CLEANUP_MS 120000 /* for a kubelet to end the pods that were deleted */

#define STILL_RUNS "; turn the machine off, or run 'hactl repair %s' without --dead"

static int look_ssh(struct node *n, struct err *err)
{
	const struct run_options *opt = &n->run->opt;
	auto_err struct err ignored = ERR_INIT;
	struct remote *session = opt->connect(opt->ctx, n->inv, n->address, &n->contact, &ignored);
	bool answers = session || n->contact >= REMOTE_ANSWERS;

	remote_close(session);
	return answers ? err_set(err, ERR_FAILED, "SSH still answers" STILL_RUNS, n->name) : 0;
}

static int look_from(const struct node *witness, const struct node *n, const char *address,
		     struct err *err)
{
	auto_free char *ports = buf_text("%d %d", n->inv->ssh.port ?: 22,
					 run_plane(n->run)->kubelet_port);
	const struct remote_var vars[] = { { "address", address },
					   { "ports", ports },
					   { NULL, NULL } };
	const struct remote_cmd cmd = { .script = tmpl_text("repair-answers.sh"), .vars = vars };
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;

	if (remote_check(witness->remote, &cmd, &res, err) < 0)
		return err_wrap(err, "cannot check from %s that the machine is off", witness->name);
	if (!res.out.len)
		return 0;
	return err_set(err, ERR_FAILED, "%s still answers %s (%.*s)" STILL_RUNS, address,
		       witness->name, (int)strcspn(res.out.data, "\n"), res.out.data, n->name);
}

/* A tenant must not choose what a host calls. */
static int look_silent(struct node *n, struct err *err)
{
	const struct run *all = run_machines(n->run);
	const struct kube_node *k = cluster_member(n->run, n->name);
	int asked = 0;

	if (!k)
		return err_set(err, ERR_FAILED, "is not in the cluster, so it has no pods");
	if ((!n->address && node_resolve(n, err) < 0) || look_ssh(n, err) < 0)
		return -1;
	bool has_other = all == n->run && address_same(k->internal_ip, k->internal_ip) &&
			 !address_same(k->internal_ip, n->address);

	for (const struct node *w = all->nodes; w < all->nodes + all->n && asked < WITNESSES; w++) {
		if (w->remote && (look_from(w, n, n->address, err) < 0 ||
				  (has_other && look_from(w, n, k->internal_ip, err) < 0)))
			return -1;
		asked += w->remote != NULL;
	}
	return 0;
}

STEP(check_silent, .name = "silent", .doing = "checking that the machine does not answer",
     .check = look_silent);

static int check_off(struct node *n, struct err *err)
{
	return check_silent(n, err) < 0 ? -1 : remove_check_off(n, err);
}

static int free_pods(struct node *n, struct err *err)
{
	if (remove_free_pods(n, err) < 0)
		return -1;
	if (n->changed)
		run_note(n,
			 "its pods and volumes are free; when the machine is back, run 'hactl "
			 "repair %s'",
			 n->name);
	return 0;
}

int repair_dead(struct run *r, const struct repair_wish *wish, struct err *err)
{
	auto_strs struct strs names = STRS_INIT;

	if (cluster_open(r, err) < 0 || run_each(r, run_target, 1, check_off, err) < 0)
		return -1;
	for (size_t i = 0; i < r->n; i++)
		if (r->nodes[i].target)
			strs_add(&names, r->nodes[i].name);
	auto_free char *list = strs_join(&names, ", "),
		       *question = buf_text(
			       "This starts the pods of %s elsewhere, which corrupts their volumes "
			       "if they still run.\nIs the power of %s off? [y/N] ",
			       list, list);
	int64_t asked_ms = clock_ms();

	if (wish->confirm(r, question, err) < 0)
		return -1;
	if (clock_ms() - asked_ms > 1000 && run_each(r, run_target, 1, check_silent, err) < 0)
		return -1; /* it has started meanwhile */
	return run_each(r, run_target, 1, free_pods, err);
}

/* ---- when it is back ---- */

static bool has_uid(const struct kube_pods *pods, const char *uid)
{
	for (size_t i = 0; i < pods->n; i++)
		if (!strcmp(pods->v[i].uid, uid))
			return true;
	return false;
}

/* Counts the pods that run on the node, although the API has deleted them. Returns -1 on failure.
 */
static int count_old(struct node *n, struct err *err)
{
	const struct remote_cmd cmd = {
		.script = "cat /proc/[0-9]*/cgroup 2>/dev/null | grep -oE "
			  "'pod[0-9a-f]{8}[-_][-_0-9a-f]{27}' | cut -c 4- | tr _ - | sort -u",
	};
	auto_remote_result struct remote_result res = REMOTE_RESULT_INIT;
	auto_kube_pods struct kube_pods pods = { 0 };
	int old = 0;

	if (remote_check(n->remote, &cmd, &res, err) < 0 ||
	    kube_list_pods(n->run->now->api, n->name, &pods, err) < 0)
		return -1;
	for (char *rest = res.out.data, *uid; (uid = strsep(&rest, "\n"));)
		old += *uid && !has_uid(&pods, uid);
	return old;
}

static int check_gone(struct node *n, struct err *err)
{
	struct clock_poll poll = run_long_poll(n->run, CLEANUP_MS, 2000);
	int old;

	if (!n->run->now->api)
		return err_set(err, ERR_UNHEALTHY, "no API server is healthy");
	if (RUN_AWAIT(n->run, &poll, (old = count_old(n, err)) <= 0))
		return old;
	return err_set(err, ERR_UNHEALTHY, "still runs %d of its earlier pods", old);
}

static int lift(struct node *n, struct err *err)
{
	bool changed;

	if (kube_set_taint(n->run->now->api, n->name, KUBE_OUT_OF_SERVICE, "NoExecute", false,
			   &changed, err) < 0)
		return -1;
	return kube_set_taint(n->run->now->api, n->name, KUBE_OUT_OF_SERVICE, "NoSchedule", false,
			      &changed, err);
}

STEP(await_cleanup, .name = "old-pods", .doing = "waiting until its earlier pods have ended",
     .check = check_gone);
STEP(lift_taint, .name = "in-service", .doing = "removing the taint out-of-service",
     .action = "remove the taint out-of-service", .done = "removed the taint out-of-service",
     .apply = lift);

static int cure_taint(struct node *n, struct err *err)
{
	return await_cleanup(n, err) < 0 ? -1 : lift_taint(n, err);
}

const struct cure repair_taint = {
	.text = "remove the taint",
	.problems = "out-of-service",
	.needs = NEEDS_API,
	.each = cure_taint,
};
