/* Finds the cures of a problem, and whether they can run now. */
#include "status/cures.h"

#include "base/pattern.h"

bool status_member_runs(const struct status *st, const struct status_node *n)
{
	return n->etcd_reply.answer == STATUS_OK && n->etcd.leader && st->etcd.nanswers &&
	       n->etcd.cluster == st->etcd.answers->cluster && !n->etcd.learner &&
	       !n->own.is_damaged;
}

bool status_has_ca(const struct status *st)
{
	for (const struct status_node *n = st->nodes; n < st->nodes + st->n; n++)
		if (n->ssh.answer == STATUS_OK && facts_pki(&n->node->facts, "ca.key"))
			return true;
	return st->run->hosts;
}

unsigned status_find_met(const struct status *st, const struct status_node *n)
{
	return (st->listed_known ? NEEDS_API : 0) |
	       (st->etcd.leader && !st->etcd.split && status_survives(st) >= 0 && !st->run->hosts &&
				run_has_members(st->run) ?
			NEEDS_QUORUM :
			0) |
	       (status_has_ca(st) && !begun_find(&st->unfinished, BEGUN_ROTATION) ? NEEDS_CA : 0) |
	       (n && status_is_settled(n) ? NEEDS_SETTLED : 0);
}

const struct cure *status_find_cure(const struct cure *const *all, const char *code, bool is_second)
{
	for (; *all; all++)
		if (pattern_matches((is_second ? (*all)->fallback : (*all)->problems) ?: "", code,
				    0))
			break;
	return *all;
}

bool status_can_cure(const struct status *st, const struct status_node *n, const struct cure *cure)
{
	if (!cure || begun_find(&st->unfinished, BEGUN_RESTORE) ||
	    (n && n->ssh.answer != STATUS_OK))
		return false;
	return !(cure->needs & ~status_find_met(st, n)) && (!cure->can || cure->can(st, n));
}

/* The caller frees it. */
static char *key_of(const struct node *n, const struct cure *cure)
{
	return buf_text("%p %s %s", (const void *)cure, n->name ?: "",
			cure->variant ? cure->variant(n->status) : "");
}

void status_note_tried(struct strs *tried, const struct node *n, const struct cure *cure)
{
	auto_free char *key = key_of(n, cure);

	strs_add(tried, key);
}

static bool is_open(const struct status *st, const struct problem *p, const struct cure *cure)
{
	auto_free char *key = cure ? key_of(p->node, cure) : NULL;

	return key && !strs_has(&st->tried, key) && !strs_has(&st->refused, key) &&
	       !(cure->not_for && pattern_matches(cure->not_for, p->text, 0)) &&
	       status_can_cure(st, p->node->status, cure);
}

const struct cure *status_next_cure(const struct status *st, const struct problem *p)
{
	if (p->cause)
		return NULL;
	if (is_open(st, p, p->cure))
		return p->cure;
	return is_open(st, p, p->then) ? p->then : NULL;
}
