/* Puts each cause before its symptoms, and gives it a command that can run now. */
#include <string.h>

#include "base/pattern.h"
#include "status/cures.h"

/* ---- causes ---- */

static bool lacks_quorum(const struct status *st)
{
	return !st->run->hosts && run_has_members(st->run) && !st->listed_known &&
	       status_survives(st) < 0;
}

static bool explains(const struct status *st, const struct problem *cause, const struct problem *p)
{
	unsigned breaks = cause->row->breaks, is = p->row->is;

	if (cause->row >= p->row)
		return false;
	/* a risk that may be old, and that stays, must not hide a fault that has a cure */
	if (cause->risk && cause->cure && p->cure && !p->row->may_pass &&
	    !status_can_cure(st, cause->node->status, cause->cure))
		return false;
	if (cause->node == p->node)
		return breaks & is;
	if (cause->risk || (cause->node->name && !run_is_core(cause->node)))
		return false;
	if (!cause->node->name &&
	    breaks & is & (PART_START | PART_NETWORK | PART_SERVICES | PART_DNS))
		return true;
	if (p->node->name && !strcmp(cause->row->code, "etcd-learner")) /* it serves no client */
		return is & (PART_API | PART_READY | PART_PODS) && p->node->status->etcd.learner;
	if (p->node->name)
		return is & PART_CLIENT && breaks & PART_ETCD &&
		       (lacks_quorum(st) || !cause->node->name);
	/* one node's control plane does not take the endpoint down */
	if (st->listed_known && breaks & PART_API)
		is &= PART_PODS | PART_MEMBERS;
	return breaks & is;
}

/* Prefers one on the same node. Returns p if nothing explains it. */
static struct problem *find_cause(const struct status *st, struct problem *p)
{
	const struct cluster *c = st->run->now;
	struct problem *best = NULL;

	for (struct problem *q = c->problems; q < c->problems + c->nproblems; q++) {
		if (!explains(st, q, p))
			continue;
		if (!best || ((q->node == p->node) == (best->node == p->node) ? q->row < best->row :
										q->node == p->node))
			best = q;
	}
	return best ?: p;
}

/* A risk that explains a problem has come true. */
static struct problem *find_root(const struct status *st, struct problem *p)
{
	for (struct problem *cause; (cause = find_cause(st, p)) != p; p = cause)
		cause->risk &= p->risk;
	return p;
}

static void sort_by_causes(const struct status *st)
{
	struct cluster *c = st->run->now;
	struct problem *all = c->problems, *end = all + c->nproblems;
	struct problem *sorted = MUST(calloc(c->nproblems + 1, sizeof(*sorted))), *next = sorted;

	for (struct problem *p = all; p < end; p++)
		(void)find_root(st, p);
	for (struct problem *p = all; p < end; p++)
		p->cause = find_root(st, p);
	for (struct problem *root = all; root < end; root++) {
		struct problem *first = next;

		if (root->cause != root)
			continue;
		*next = *root;
		next++->cause = NULL;
		for (const struct problem *p = all; p < end; p++)
			if (p != root && p->cause == root) {
				*next = *p;
				next++->cause = first;
			}
	}
	free(all);
	c->problems = sorted;
}

/* A guess from the logs is the best there is only while no file or process shows the cause. */
static bool is_needed(const struct problem *p)
{
	const struct cluster *c = p->node->run->now;

	if (strcmp(p->code, "likely-cause") != 0 || !cause_may_pass(p->node->status->cause.id))
		return true;
	for (const struct problem *q = c->problems; q < c->problems + c->nproblems; q++)
		if (q->node == p->node && q->row->breaks & PART_API && !q->row->may_pass)
			return false;
	return true;
}

/* ---- commands ---- */

void status_advise_command(struct problem *p, const char *command, const char *purpose)
{
	problem_set_command(p, command);
	auto_free char *line = strs_join(&p->command, " ");

	problem_set_fix(p, buf_text("run '%s'%s%s", line, purpose ? " to " : "", purpose ?: ""));
}

static void advise_people(const struct status *st, struct problem *p)
{
	const char *command = p->row->command;
	bool has_outage = st->inv->ncontrol_plane < (run_has_stacked_etcd(st->run) ? 3 : 2) &&
			  !st->run->hosts &&
			  pattern_matches("hactl @(restart *|apply --reconfigure)", command, 0);
	auto_free char *allowed = buf_text("%s --allow-outage", command);

	if (st->has_cluster && !st->listed_known && !p->row->needs_no_api)
		problem_set_fix(p, strs_copy("first bring the API back"));
	else if (has_outage || !p->fix)
		status_advise_command(p, has_outage ? allowed : command, NULL);
	else
		problem_set_command(p, command);
}

/* Without an API, a node may not become healthy until the others have had their cure, too. */
static bool can_repair_alone(const struct status *st, const struct problem *p)
{
	return p->node->name && (st->listed_known || p->risk);
}

static void advise_root(const struct status *st, struct problem *p)
{
	const struct cure *cure = status_next_cure(st, p);

	if (cure)
		status_advise_command(p,
				      can_repair_alone(st, p) ? "hactl repair NODE" :
								"hactl repair",
				      p->then ? NULL : cure->text);
	else if (p->cure && p->cure->advise)
		p->cure->advise(st, p);
	else if (p->row->command)
		advise_people(st, p);
}

void status_advise(struct status *st)
{
	struct cluster *c = st->run->now;

	for (struct problem *p = c->problems; p < c->problems + c->nproblems; p++) {
		p->row = status_find_row(p->code);
		p->cure = status_find_cure(c->ops->cures, p->code, false);
		p->then = status_find_cure(c->ops->cures, p->code, true);
	}
	problem_filter(st->run, is_needed);
	sort_by_causes(st);
	for (struct problem *p = c->problems; p < c->problems + c->nproblems; p++)
		if (!p->cause)
			advise_root(st, p);
		else if (!p->cause->row->may_pass || strcmp(p->code, "likely-cause") != 0)
			problem_set_fix(p, NULL);
}
