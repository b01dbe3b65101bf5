/* Puts each cause before its symptoms, and gives it a command that can run now. */
#include <limits.h>
#include <string.h>

#include "base/file.h"
#include "base/pattern.h"
#include "status/cures.h"

/* ---- causes ---- */

static bool lacks_quorum(const struct status *st)
{
	return run_has_stacked_etcd(st->run) && !st->listed_known && status_survives(st) < 0;
}

static bool explains(const struct status *st, const struct problem *cause, const struct problem *p)
{
	unsigned breaks = cause->row->breaks, is = p->row->is;

	if (cause->row >= p->row)
		return false;
	/* a risk that may be old, and that stays, must not hide a fault that has a cure */
	if (cause->risk && cause->row->cure && p->row->cure && !p->row->may_pass &&
	    !status_can_cure(st, cause->node->status, cause->row->cure))
		return false;
	if (cause->node == p->node)
		return breaks & is;
	if (cause->risk || (cause->node->name && !cause->node->inv->control_plane))
		return false;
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

static char *key_of(const struct node *n, enum cure cure)
{
	/* a kubelet names only one of its unknown flags at a time */
	return buf_text("%d %s %s", cure, n->name ?: "",
			cure == CURE_OPTION ? n->status->own.option : "");
}

void status_note_tried(struct status *st, const struct node *n, enum cure cure)
{
	auto_free char *key = key_of(n, cure);

	strs_add(&st->tried, key);
}

static bool is_open(const struct status *st, const struct problem *p, enum cure cure)
{
	auto_free char *key = key_of(p->node, cure);

	return !strs_has(&st->tried, key) && status_can_cure(st, p->node->status, cure);
}

enum cure status_next_cure(const struct status *st, const struct problem *p)
{
	if (p->cause)
		return CURE_NONE;
	if (is_open(st, p, p->row->cure))
		return p->row->cure;
	return is_open(st, p, p->row->then) ? p->row->then : CURE_NONE;
}

/* Takes the text. */
static void set_fix(struct problem *p, char *text)
{
	free(p->fix);
	p->fix = text;
}

static void advise(struct problem *p, const char *command, const char *purpose)
{
	problem_set_command(p, command);
	auto_free char *line = strs_join(&p->command, " ");

	set_fix(p, buf_text("run '%s'%s%s", line, purpose ? " to " : "", purpose ?: ""));
}

static void advise_snapshot(const struct status *st, struct problem *p)
{
	auto_free char *stamp = buf_text("%s/" RUN_SNAPSHOT_STAMP, st->run->opt.log_dir ?: "");
	auto_buf struct buf path = BUF_INIT;
	auto_err struct err ignored = ERR_INIT;
	bool is_known = file_read(stamp, PATH_MAX, &path, &ignored) == 0 &&
			!pattern_matches("*[!-A-Za-z0-9_./+:]*", buf_str(&path), 0) &&
			access(buf_str(&path), R_OK) == 0;
	auto_free char *command = buf_text("hactl etcd restore %s", is_known ? path.data : "FILE");

	advise(p, command, "restore your last snapshot, which loses later changes");
}

static size_t count_damaged(const struct status *st)
{
	size_t damaged = 0;

	for (size_t i = 0; i < st->n; i++)
		damaged += st->nodes[i].own.is_damaged;
	return damaged;
}

/* While a node is off, a quorum may return with it. */
static void advise_restore(const struct status *st, struct problem *p)
{
	size_t damaged = count_damaged(st), left = st->inv->ncontrol_plane - damaged;
	const struct status_node *whole = NULL;

	for (const struct status_node *n = st->nodes; n < st->nodes + st->n; n++)
		if (!n->own.is_damaged && n->inv->control_plane && n->ssh.answer == STATUS_OK &&
		    n->node->facts.has_etcd_data &&
		    (!whole || n->etcd.raft_index > whole->etcd.raft_index))
			whole = n;
	if (!left) {
		advise_snapshot(st, p);
	} else if (whole && damaged >= left) {
		auto_free char *command = buf_text("hactl etcd restore --from-member %s%s",
						   whole->inv->name,
						   left == 1 ? " --skip-newest-check" : "");

		advise(p, command, "continue with the data of that node");
	}
}

static void advise_member(const struct status *st, struct problem *p)
{
	if (status_can_cure(st, p->node->status, CURE_MEMBER))
		advise(p, "hactl repair NODE",
		       "continue, after you have corrected the error above");
	else if (status_survives(st) < 0)
		advise_restore(st, p);
	else if (!st->etcd.split &&
		 (count_damaged(st) > 1 || !status_lacks_other_member(st, p->node->status)))
		advise(p, "hactl remove NODE", "reset the node, then join it again");
}

static void advise_people(const struct status *st, struct problem *p)
{
	const char *command = p->row->command;
	bool has_outage = st->inv->ncontrol_plane < 3 && !st->run->hosts &&
			  pattern_matches("hactl @(restart *|apply --reconfigure)", command, 0);
	auto_free char *allowed = buf_text("%s --allow-outage", command);

	if (st->has_cluster && !st->listed_known && !p->row->needs_no_api)
		set_fix(p, strs_copy("first bring the API back"));
	else if (has_outage || !p->fix)
		advise(p, has_outage ? allowed : command, NULL);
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
	enum cure cure = status_next_cure(st, p);

	if (cure)
		advise(p, can_repair_alone(st, p) ? "hactl repair NODE" : "hactl repair",
		       p->row->then ? NULL : status_cure_text(cure));
	else if (p->row->cure == CURE_MEMBER)
		advise_member(st, p);
	else if (p->row->cure == CURE_COMPARE)
		set_fix(p, status_advise_difference(st, p->node->status) ?: TAKE(p->fix));
	else if (p->row->cure == CURE_SPACE && status_can_cure(st, NULL, CURE_SPACE))
		set_fix(p, strs_copy("raise --quota-backend-bytes in " PLANE_MANIFESTS
				     "etcd.yaml on one control-plane node after the other, then "
				     "run 'hactl repair'"));
	else if (p->row->command)
		advise_people(st, p);
}

void status_advise(struct status *st)
{
	struct cluster *c = st->run->now;

	for (size_t i = 0; i < c->nproblems; i++)
		c->problems[i].row = status_find_row(c->problems[i].code);
	problem_filter(st->run, is_needed);
	sort_by_causes(st);
	for (struct problem *p = c->problems; p < c->problems + c->nproblems; p++)
		if (!p->cause)
			advise_root(st, p);
		else if (!p->cause->row->may_pass || strcmp(p->code, "likely-cause") != 0)
			set_fix(p, NULL);
}
