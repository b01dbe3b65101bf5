/* Finds the nodes of a run. */
#include <string.h>

#include "run/run.h"

char *run_name_failed(const struct run *r)
{
	size_t failed = 0, targets = 0, all = 0;
	const char *name = NULL;

	for (const struct node *n = r->nodes; n < run_end(r); n++) {
		failed += n->failed;
		targets += n->target;
		all += n->failed || n->target;
		name = n->failed ? n->name : name;
	}
	if (!failed)
		return NULL;
	all = targets ? all : r->n + r->netcd;
	return all == 1 ? strs_copy(name) : buf_text("%zu of %zu nodes", failed, all);
}

struct node *run_machine(const struct run *r, const char *name)
{
	for (struct node *n = r->nodes; n < run_end(r); n++)
		if (!strcmp(n->name, name))
			return n;
	return NULL;
}

const struct node *run_node(const struct run *r, const char *name)
{
	const struct node *n = run_machine(r, name);

	return n && n < r->nodes + r->n ? n : NULL;
}

bool run_target(const struct node *n)
{
	return n->target;
}

static bool is_any(const struct run *r, size_t count, run_pick *test)
{
	for (size_t i = 0; i < count; i++)
		if (test(&r->nodes[i]))
			return true;
	return false;
}

bool run_any(const struct run *r, run_pick *test)
{
	return is_any(r, r->n, test);
}

bool run_any_machine(const struct run *r, run_pick *test)
{
	return is_any(r, r->n + r->netcd, test);
}
