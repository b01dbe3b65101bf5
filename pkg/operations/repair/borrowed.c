/* Cures whose recipes are parts of other commands. */
#include "apply/apply.h"
#include "defrag/defrag.h"
#include "machine/machine.h"
#include "renew/renew.h"
#include "repair/parts.h"
#include "rotate/rotate.h"
#include "round/round.h"
#include "steps/steps.h"

const struct cure repair_swap = {
	.text = "turn swap off",
	.problems = "@(swap-on|swap-stops-kubelet)",
	.each = machine_turn_swap_off,
};

const struct cure repair_kernel = {
	.text = "configure the kernel for pods",
	.problems = "@(ip-forward-off|forwarding-off|bridge-unfiltered|local-service-unreachable)",
	.each = machine_restore_kernel,
};

const struct cure repair_kubelet_login = {
	.text = "issue a new one",
	.problems = "kubelet-certificate-missing",
	.needs = NEEDS_SETTLED | NEEDS_CA,
	.each = round_renew_kubelet,
};

static int renew_expired(struct run *r, struct err *err)
{
	kube_close(TAKE(r->now->api));
	r->now->direct = false;
	return renew_cluster(r, err);
}

static bool can_renew(const struct status *st, const struct status_node *)
{
	return status_has_ca(st);
}

const struct cure repair_certificates = {
	.text = "renew them",
	.problems = "certificate-expired",
	.can = can_renew,
	.all = renew_expired,
};

/* A CA is on all nodes. */
static int sign_early(struct run *r, struct err *err)
{
	static const struct rotate_wish extension = { .kind = ROTATE_EXTEND };
	bool has_early_ca = rotate_find_early_ca(r);

	for (struct node *n = r->nodes; n < r->nodes + r->n; n++)
		n->target |= has_early_ca && n->remote;
	if (!has_early_ca || r->hosts)
		return renew_expired(r, err);
	kube_close(TAKE(r->now->api));
	return rotate_keys(r, &extension, err);
}

const struct cure repair_early = {
	.text = "sign the certificates again",
	.problems = "certificate-not-valid-yet",
	.needs = NEEDS_CA,
	.can = status_can_sign_early,
	.all = sign_early,
};

/* A full etcd accepts no writes, so a pause of its members costs nothing more. */
static int make_space(struct run *r, struct err *err)
{
	bool is_whole = run_count_members(r) > 2;

	for (struct node *n = r->nodes; n < run_end(r); n++) {
		n->target = run_holds_member(n) && status_member_runs(n->status->all, n->status);
		is_whole &= n->target == run_holds_member(n) &&
			    (!n->inv->control_plane || n->status->api.answer == STATUS_OK);
	}
	return is_whole ? defrag_members(r, true, err) : defrag_make_space(r, err);
}

static void advise_quota(const struct status *st, struct problem *p)
{
	if (status_can_cure(st, NULL, p->cure))
		problem_set_fix(p, strs_copy("raise --quota-backend-bytes in " PLANE_MANIFESTS
					     "etcd.yaml for one member after the other, "
					     "then run 'hactl repair'"));
}

const struct cure repair_space = {
	.text = "compact and defragment it",
	.problems = "etcd-full",
	.needs = NEEDS_API | NEEDS_QUORUM,
	.advise = advise_quota,
	.all = make_space,
};

static int apply(struct run *r, struct err *err)
{
	int rc;

	kube_close(TAKE(r->now->api));
	r->now->direct = r->opt.file_is_optional = false;
	rc = apply_cluster(r, err);
	r->opt.file_is_optional = true;
	if (rc < 0 && err->kind != ERR_INTERRUPTED)
		run_note(&r->all,
			 "continue with 'hactl apply', which has the options that may be needed");
	return rc;
}

/* A machine that was removed, or has never joined, is not broken. */
static bool can_apply(const struct status *st, const struct status_node *n)
{
	bool joins = n && (!n->kubelet_server || n->node->facts.interrupted);

	if (st->run->file_ignored || (joins && begun_find(&st->unfinished, BEGUN_ROTATION)))
		return false;
	return !n || n->listed || n->kubelet_server;
}

const struct cure repair_apply = {
	.text = "apply hactl.yaml there",
	.problems = "@(left-behind|proxy-without-server|vip-check-stopped|not-joined|not-listed|"
		    "local-api-broken|kubelets-refuse-api-server|etcd-proxy-fails)",
	.fallback =
		"@(proxy-stopped|haproxy-stopped|keepalived-stopped|etcd-learner|vip-no-holder)",
	.needs = NEEDS_API,
	.can = can_apply,
	.all = apply,
};
