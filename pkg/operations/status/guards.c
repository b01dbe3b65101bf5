/* Runs the quick guards of restart, join and upgrade. Their problems are only risks here. */
#include <string.h>

#include "base/clock.h"
#include "cluster/clock.h"
#include "kubeadm/releases.h"
#include "preflight/preflight.h"
#include "status/look.h"
#include "upgrade/upgrade.h"

#define SCRIPT_MS 1500 /* a node that takes longer is skipped */

/* Makes risks of the problems from number first on, and names the work that they would stop. */
static void make_risks(struct run *r, size_t first, const char *work)
{
	for (size_t i = first; i < r->now->nproblems; i++) {
		struct problem *p = &r->now->problems[i];
		auto_free char *text = p->text;

		p->text = buf_text("before %s: %s", work, text);
		p->risk = true;
	}
}

/* Sets the minor release after the cluster's. Leaves it empty during an upgrade. */
static void find_next_release(struct status *st)
{
	const struct kube_nodes *members = &st->run->now->members;
	struct kubeadm_facts cluster;

	kubeadm_facts(st->run->now->documents, &cluster);
	if (!cluster.kubernetes_version)
		return;
	for (size_t i = 0; i < members->n; i++)
		if (members->v[i].control_plane &&
		    !releases_same_minor(members->v[i].version, cluster.kubernetes_version))
			return;
	buf_printf(&st->next_release, "v1.%d.0", releases_minor(cluster.kubernetes_version) + 1);
}

static void ask_for_upgrade(struct status *st)
{
	auto_err struct err ignored = ERR_INIT;
	struct run *r = st->run;
	size_t first = r->now->nproblems;

	if (r->hosts || cluster_read_documents(r, &ignored) < 0 ||
	    upgrade_read_settings(r, &st->kubelet_settings, &ignored) < 0)
		return;
	find_next_release(st);
	upgrade_foresee_webhooks(r);
	make_risks(r, first, "an upgrade");
}

void status_ask_guards(struct status *st, struct kube *k)
{
	struct run *r = st->run;
	struct kube *own = r->now->api;
	size_t first = r->now->nproblems;

	r->now->api = k;
	preflight_foresee_join(r);
	make_risks(r, first, "a join");
	ask_for_upgrade(st);
	r->now->api = own;
}

static bool is_member(const struct node *n)
{
	return n->remote && n->status->ssh.answer == STATUS_OK && n->status->kubelet_server;
}

static bool has_time(const struct node *n)
{
	return is_member(n) && clock_ms() + SCRIPT_MS < n->status->deadline_ms;
}

static int foresee_restart(struct node *n, struct err *)
{
	preflight_foresee_restart(n, SCRIPT_MS);
	return 0;
}

static int foresee_upgrade(struct node *n, struct err *)
{
	upgrade_foresee_node(n, n->status->kubelet_settings, SCRIPT_MS);
	return 0;
}

static int compare(const void *left, const void *right)
{
	const struct problem *a = left, *b = right;

	return a->node == b->node ? strcmp(a->text, b->text) : (int)(a->node - b->node);
}

/* The order of the results does not depend on which node answers first. */
static void ask_each(struct run *r, run_work *ask)
{
	auto_err struct err none = ERR_INIT;
	size_t first = r->now->nproblems;

	(void)!run_each(r, has_time, (int)r->n, ask, &none);
	if (r->now->nproblems > first)
		qsort(r->now->problems + first, r->now->nproblems - first, sizeof(struct problem),
		      compare);
}

static void judge_upgrade(struct status *st)
{
	struct run *r = st->run;
	size_t first = r->now->nproblems;
	auto_free char *work = buf_text("an upgrade to 1.%d",
					releases_minor(buf_str(&st->next_release)));

	for (size_t i = 0; i < st->n; i++)
		st->nodes[i].kubelet_settings = buf_str(&st->kubelet_settings);
	r->opt.upgrade.version = r->opt.upgrade.last = buf_str(&st->next_release);
	upgrade_foresee(r);
	ask_each(r, foresee_upgrade);
	r->opt.upgrade.version = r->opt.upgrade.last = NULL;
	make_risks(r, first, work);
}

void status_judge_guards(struct status *st)
{
	struct run *r = st->run;
	size_t first = r->now->nproblems;

	cluster_check_clocks(r);
	make_risks(r, first, "a join");
	first = r->now->nproblems;
	ask_each(r, foresee_restart);
	make_risks(r, first, "a restart or reboot");
	upgrade_judge_runtimes(r);
	if (st->next_release.len)
		judge_upgrade(st);
}
