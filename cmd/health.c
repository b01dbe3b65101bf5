#include "health.h"

#include <string.h>

#include "base/clock.h"
#include "run/lock.h"
#include "status/causes.h"
#include "status/status.h"

#define PASSING_MS 20000 /* for a busy node to catch up */
#define PATIENCE_MS 30000
#define FIRST_PAUSE_MS 1000
#define PAUSE_MS 5000    /* each check costs the nodes time */

/* Leaves out the fix, because most problems pass by themselves. */
static void show_wait(struct run *r, const struct problem *p)
{
	auto_free char *line = problem_line(&(struct problem){ .node = p->node, .text = p->text });

	run_progress(&r->all, "health", line);
}

/* Of all risks, only this one leaves the user something to do before the cluster is usable. */
static void warn_of_requests(const struct run *r)
{
	for (const struct problem *p = r->now->problems; p < r->now->problems + r->now->nproblems;
	     p++)
		if (!strcmp(p->code, "serving-certificate-waits"))
			run_warn(p->node, "%s; %s", p->text, p->fix);
}

/* Time cures neither a node that was skipped, nor an old fault that has a command. */
static bool may_pass(const struct problem *p)
{
	const struct node *n = p->node;

	if (!n->name)
		return p->row->may_pass || !p->row->command;
	return n->changed || (p->row->may_pass && n->target && !n->is_excused);
}

/* Returns a problem that is worth waiting for, or NULL. */
static const struct problem *find_pending(const struct run *r, int64_t since_ms)
{
	for (const struct problem *p = r->now->problems; p < r->now->problems + r->now->nproblems;
	     p++)
		if (!p->risk && !p->cause && !p->node->skipped && !p->row->stays &&
		    (may_pass(p) || clock_ms() < since_ms + PASSING_MS))
			return p;
	return NULL;
}

/* Waits longer if this run changed something. */
static int look_health(struct node *all, struct err *err)
{
	struct run *r = all->run;
	struct clock_poll poll = clock_poll_start(r->changed ? r->inv->timeouts.ready_ms :
							       PASSING_MS,
						  PAUSE_MS);
	auto_status struct status st = { 0 };
	int64_t since_ms = clock_ms();
	const struct problem *p;

	poll.pause_ms = FIRST_PAUSE_MS;
	status_init(&st, r);
	st.without_network = st.with_workloads = true;
	st.nodes_ms = PATIENCE_MS;
	for (status_look(&st); (p = find_pending(r, since_ms)) && run_pause(r, &poll);
	     status_look(&st))
		show_wait(r, p);
	if (run_stopped(r))
		return err_set(err, ERR_INTERRUPTED,
			       "interrupted while checking the cluster's health");
	warn_of_requests(r);
	problem_tell(r);
	if (problem_count(r))
		return err_set(err, ERR_UNHEALTHY,
			       "the cluster is not healthy; check 'hactl status'");
	return 0;
}

int health_check(struct run *r, struct err *err)
{
	static const struct step step = {
		.name = "health",
		.doing = "checking the cluster's health",
		.check = look_health,
	};

	if (r->would_change)
		return 0;
	run_unlock(r); /* nothing changes from here on, and status_look closes slow sessions */
	run_phase(r, "health");
	return run_step(&r->all, &step, err);
}
