/* A node is complete only once pods have worked on it. Until then, it has a mark. */
#include <string.h>

#include "base/pattern.h"
#include "cluster/begun.h"
#include "cluster/live.h"
#include "kube/daemon.h"
#include "run/connect.h"
#include "verify/parts.h"

#define WITNESSES 2 /* with two, a fault of one does not look like the new node's */

static bool is_untested(const struct node *n)
{
	return n->target && n->remote && !n->failed && n->facts.has_kubelet_conf &&
	       *n->facts.untested;
}

static bool has_new_plugin(const struct node *n)
{
	return is_untested(n) && !strcmp(n->facts.untested, "plugin");
}

static bool was_upgraded(const struct node *n)
{
	return is_untested(n) && !strcmp(n->facts.untested, VERIFY_UPGRADED);
}

/* ---- the test ---- */

static int check_mark(struct node *n, struct err *)
{
	return run_done_if(!*n->facts.untested, "the node has not passed the test with pods");
}

static int drop_mark(struct node *n, struct err *err)
{
	return begun_set_untested(n, "", err);
}

STEP(drop, .name = "verify-skip", .doing = "dropping the test with pods",
     .action = "drop the test with pods", .check = check_mark, .apply = drop_mark);

STEP(pass, .name = "verify-passed", .doing = "ending the test with pods",
     .action = "test the node with pods", .done = "ended the test with pods", .check = check_mark,
     .apply = drop_mark);

/* One that is down keeps its mark. */
static bool was_tested(const struct node *n)
{
	return is_untested(n) && (n->run->would_change || !live_is_down(n, LIVE_READY));
}

static int test(void *ctx, struct err *err)
{
	struct verify *v = ctx;
	struct run *r = v->run;

	if (run_any(r, has_new_plugin) &&
	    (TAKE(v->meanwhile)(r, err) < 0 || verify_await_plugin(&r->all, err) < 0))
		return -1;
	if (run_any(r, was_upgraded) && verify_await_addons(&r->all, err) < 0)
		return -1;
	problem_forget(r);
	if (verify_test(v, err) < 0)
		return -1;
	auto_free char *again = r->continues_with ? buf_text("'hactl %s'", r->continues_with) :
						    NULL,
		       *next = buf_text("fix the cause and run %s again, or add --no-verify",
					again ?: "the same command");

	return verify_judge(r, next, err);
}

static int test_beside(struct run *r, run_recipe *work, struct err *err)
{
	struct verify v = { .run = r,
			    .patience_ms = r->inv->timeouts.ready_ms,
			    .tests = is_untested,
			    .witnesses = WITNESSES,
			    .spares_servers = run_any(r, was_upgraded),
			    .meanwhile = work };
	auto_err struct err later = ERR_INIT; /* the test's failure is the one to report */
	int rc = run_live_with(r, test, &v, err);

	return v.meanwhile && work(r, rc < 0 ? &later : err) < 0 ? -1 : rc;
}

static bool has_own_network(const struct node *n)
{
	return n->facts.cni && !pattern_matches("*(" FACTS_RUNTIMES_CNI "?( ))", n->facts.cni, 0);
}

static bool lacks_network(struct run *r)
{
	auto_err struct err ignored = ERR_INIT;

	if (r->without_network || run_any(r, has_own_network))
		return r->without_network;
	auto_json json_t *sets = kube_list_daemons(r->now->api, &ignored);

	return sets && !kube_has_daemon(sets, kube_is_plugin) && !inventory_has_plugin(r->inv);
}

static bool is_connected_target(const struct node *n)
{
	return n->target && n->remote;
}

int verify_new_nodes_beside(struct run *r, run_recipe *work, struct err *err)
{
	if (run_each(r, is_connected_target, 0, node_facts_again, err) < 0)
		return -1;
	if (!r->now->api || !run_any(r, is_untested))
		return work(r, err);
	if (r->opt.skips_verify || lacks_network(r))
		return work(r, err) < 0 ? -1 : run_each(r, is_untested, 0, drop, err);
	return test_beside(r, work, err) < 0 ? -1 : verify_note_passed(r, err);
}

static int do_nothing(struct run *, struct err *)
{
	return 0;
}

int verify_new_nodes(struct run *r, struct err *err)
{
	return verify_new_nodes_beside(r, do_nothing, err);
}

int verify_note_passed(struct run *r, struct err *err)
{
	return run_each(r, was_tested, 0, pass, err);
}
