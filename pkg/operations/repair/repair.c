/* Checks the cluster, runs the first cure, and checks again. */
#include <string.h>

#include "cluster/live.h"
#include "repair/parts.h"
#include "run/connect.h"
#include "run/lock.h"
#include "yaml/json.h"

#define LOOK_MS 15000
#define PAUSE_MS 2000
#define QUIET_MS 10000
#define PASSING_MS 30000  /* for a problem that may end by itself, before it gets its cure */
#define RECOVERY_MS 120000 /* for a cure to take effect */

struct repair {
	const struct repair_wish *wish;
	struct status st;
	struct strs named;  /* nodes; all if there are none */
	struct strs agreed; /* "CODE NODE" */
	struct strs cured;  /* the same, for those that need only time */
	struct strs awaited;
	struct strs stopped;       /* those of them whose cure has stopped something */
	const struct node *harmed; /* where that has not come back; or NULL */
	struct strs unproven;      /* what the last test with pods has found, on any node */
	json_t *seen; /* for each such key: for how long the checks have had it, and the last that
			 did */
	int64_t checked_ms; /* when the last check ended */
	int64_t since_ms;   /* the start, or the end of the last cure */
	int64_t hope_ms;    /* until when a cure that was possible may be so again */
};

static void release_repair(struct repair *w)
{
	status_release(&w->st);
	strs_release(&w->named);
	strs_release(&w->agreed);
	strs_release(&w->cured);
	strs_release(&w->awaited);
	strs_release(&w->stopped);
	strs_release(&w->unproven);
	json_decref(w->seen);
}

/* NOLINTBEGIN(bugprone-macro-parentheses): p is declared */
#define EACH_PROBLEM(p, r) \
	for (const struct problem *p = (r)->now->problems; \
	     p < (r)->now->problems + (r)->now->nproblems; p++)

/* NOLINTEND(bugprone-macro-parentheses) */

/* The caller frees it. */
static char *key_of(const struct problem *p)
{
	return buf_text("%s %s", p->code, p->node->name ?: "");
}

static bool is_listed(const struct strs *l, const struct problem *p)
{
	auto_free char *key = key_of(p);

	return strs_has(l, key);
}

static void add_to(struct strs *l, const struct problem *p)
{
	strs_printf(l, "%s %s", p->code, p->node->name ?: "");
}

/* ---- what has lasted ---- */

/* The times add up, so that a fault whose symptoms alternate lasts, too. */
static void note_seen(struct repair *w)
{
	int64_t now = clock_ms();

	w->seen = w->seen ?: json_object();
	EACH_PROBLEM(p, w->st.run) {
		auto_free char *key = key_of(p);
		json_int_t sum_ms = 0, last_ms = 0;

		if (json_unpack(json_object_get(w->seen, key), "[II]", &sum_ms, &last_ms) == 0 &&
		    last_ms != now)
			sum_ms += last_ms == w->checked_ms ? now - last_ms : PAUSE_MS;
		json_object_set_new(w->seen, key, json_pack("[II]", sum_ms, (json_int_t)now));
	}
	w->checked_ms = now;
}

static bool is_starting_server(const struct node *n)
{
	return n->inv->control_plane && live_is_starting(n);
}

/* A boot explains a service that does not work yet, but no file or setting that is wrong. */
static bool is_of_boot(const struct problem *p)
{
	if (p->risk || !(p->row->is || p->row->may_pass || !p->cure || p->cure->is_of_boot))
		return false;
	return p->node->name ? live_is_starting(p->node) :
			       run_any(p->node->run, is_starting_server);
}

/* Such a problem gets neither a cure nor a verdict yet. A node may reboot again and again. */
static bool is_young(const struct repair *w, const struct problem *p)
{
	auto_free char *key = key_of(p);
	const json_t *sum_ms = json_array_get(json_object_get(w->seen, key), 0);

	return (is_of_boot(p) && clock_ms() < w->since_ms + LIVE_BOOT_MS) ||
	       json_integer_value(sum_ms) < LIVE_LAST_MS;
}

/* ---- the plan ---- */

/* A control-plane node or an etcd machine stands for the cluster, too. */
static bool is_meant(const struct repair *w, const struct node *n)
{
	for (size_t i = 0; !n->name && i < w->named.n; i++)
		if (run_is_core(run_machine(n->run, w->named.v[i])))
			return true;
	return !w->named.n || (n->name && strs_has(&w->named, n->name));
}

/* The cure of another problem on the node would let a risk come true. */
static bool is_wanted(const struct repair *w, const struct problem *p)
{
	if (!is_meant(w, p->node))
		return false;
	EACH_PROBLEM(other, w->st.run)
		if (other->node == p->node && !other->risk && status_next_cure(&w->st, other))
			return true;
	return w->named.n || is_listed(&w->agreed, p);
}

/* What has not helped on one node would not on the next, unless that is the link's other end. */
static bool is_held(const struct repair *w, const struct problem *p)
{
	int failures = 0;

	if (w->harmed)
		return p->node != w->harmed;
	EACH_PROBLEM(other, w->st.run)
		failures += other->node != p->node && other->row == p->row &&
			    is_listed(&w->stopped, other);
	return failures > !!(p->row->is & PART_NETWORK);
}

static const struct cure *cure_of(const struct repair *w, const struct problem *p)
{
	const struct cure *cure = status_next_cure(&w->st, p);

	return cure && is_wanted(w, p) && !(cure->stops && is_held(w, p)) ? cure : NULL;
}

static bool must_wait(const struct repair *w, const struct problem *p)
{
	const struct run *r = w->st.run;

	if (is_young(w, p))
		return true;
	if (!p->row->may_pass && !is_listed(&w->cured, p))
		return false;
	return run_long_poll(r, 1, 1).deadline_ms &&
	       clock_ms() < w->since_ms + (r->opt.patience_ms ?: PASSING_MS);
}

static const struct problem *choose(const struct repair *w)
{
	const struct problem *first = NULL;

	EACH_PROBLEM(p, w->st.run)
		if (cure_of(w, p) && !must_wait(w, p) && (!first || p->row < first->row))
			first = p;
	return first;
}

static void tell_cure(const struct repair *w, const struct problem *p)
{
	const struct cure *cure = cure_of(w, p), *then = p->then;
	bool has_second = cure != then && status_can_cure(&w->st, p->node->status, then);

	run_note(p->node, "%s; plan: %s%s%s", p->text, cure->text,
		 has_second ? " or, if that does not help, " : "", has_second ? then->text : "");
}

/* A cure can uncover another fault, which needs its own consent. */
static int ask(struct repair *w, struct err *err)
{
	struct run *r = w->st.run;

	EACH_PROBLEM(p, r)
		if (cure_of(w, p) && !is_listed(&w->agreed, p))
			tell_cure(w, p);
	EACH_PROBLEM(p, r)
		if (cure_of(w, p))
			add_to(&w->agreed, p);
	return w->wish->confirm(r, "Run this plan? [y/N] ", err);
}

/* ---- the work ---- */

static int look(struct node *all, struct err *err)
{
	struct repair *w = all->ctx;
	struct run *r = all->run;

	r->nfailed = 0;
	for (struct node *n = r->nodes; n < run_end(r); n++) {
		n->target = n->stale = true;
		n->failed = n->lost = false;
	}
	status_look(&w->st);
	note_seen(w);
	return run_stopped(r) ? err_set(err, ERR_INTERRUPTED, "interrupted") : 0;
}

static int check(struct repair *w, struct err *err)
{
	static const struct step step = { .name = "health",
					  .doing = "checking the cluster's health",
					  .check = look };

	return run_step_with(&w->st.run->all, &step, w, err);
}

/* Makes targets of the nodes that share this cure, and lists their problems. */
static void aim(struct repair *w, const struct problem *first, const struct cure *cure,
		struct strs *treated, struct strs *tried)
{
	struct run *r = w->st.run;

	for (struct node *n = r->nodes; n < run_end(r); n++)
		n->target = !first->node->name && n->inv->control_plane && n->remote &&
			    cluster_member(r, n->name);
	EACH_PROBLEM(p, r) {
		if (p != first &&
		    (cure->is_alone || cure->stops || cure->guard || p->row != first->row ||
		     is_young(w, p) || cure_of(w, p) != cure || !is_listed(&w->agreed, p)))
			continue;
		if (p->node->name)
			r->nodes[p->node - r->nodes].target = true;
		add_to(treated, p);
		status_note_tried(tried, p->node, cure);
	}
}

/* A cure that was refused may be safe after another one. */
static void note_tried(struct repair *w, const struct strs *tried, bool has_begun)
{
	strs_add_all(has_begun ? &w->st.tried : &w->st.refused, tried);
	if (has_begun)
		strs_release(&w->st.refused);
}

/* A cure that fails does not stop the others. */
static int treat(struct repair *w, const struct problem *first, struct err *err)
{
	const struct cure *cure = cure_of(w, first);
	const struct node *node = first->node;
	auto_strs struct strs treated = STRS_INIT, tried = STRS_INIT;
	auto_err struct err why = ERR_INIT;
	struct run *r = w->st.run;
	bool has_begun;

	aim(w, first, cure, &treated, &tried);
	int rc = repair_run_cure(&w->st, cure, &has_begun, &why);

	note_tried(w, &tried, has_begun);
	if (cure->stops && has_begun && rc < 0)
		w->harmed = node;
	else if (cure->stops && has_begun && !r->would_change)
		strs_add_all(&w->stopped, &treated);
	if (rc == 0)
		strs_add_all(&w->cured, &treated);
	else if (why.kind == ERR_INTERRUPTED || why.kind == ERR_LOCKED || r->untrusted)
		return err_set(err, why.kind, "%s", why.msg);
	else if (!r->nfailed)
		run_warn(&r->all, "%s", why.msg);
	w->since_ms = clock_ms();
	w->hope_ms = 0;
	return 0;
}

/* Returns a problem that time may end, or bring its cure to; or NULL. */
static const struct problem *find_pending(const struct repair *w)
{
	const struct run *r = w->st.run;
	bool is_recovering = r->changed &&
			     clock_ms() < w->since_ms + (r->opt.patience_ms ?: RECOVERY_MS);

	EACH_PROBLEM(p, r)
		if (cure_of(w, p) ||
		    (!p->risk && !p->cause && is_meant(w, p->node) &&
		     ((is_young(w, p) && !status_is_silent(&w->st)) || clock_ms() < w->hope_ms ||
		      (is_recovering && (p->row->may_pass || is_listed(&w->cured, p))))))
			return p;
	return NULL;
}

static void pause_for(struct repair *w, const struct problem *p)
{
	auto_free char *line = problem_line(&(struct problem){ .node = p->node, .text = p->text });
	struct run *r = p->node->run;
	struct clock_poll poll = run_poll(r, PAUSE_MS, 200);

	if (!is_listed(&w->awaited, p) && clock_ms() - w->since_ms > QUIET_MS) {
		add_to(&w->awaited, p);
		run_note(&r->all, "waiting for this to pass: %.200s", line);
	}
	run_progress(&r->all, "health", line);
	RUN_AWAIT(r, &poll, false);
}

/* Returns 1 if the cluster must be checked again, as after a question that took a while. */
static int advance(struct repair *w, struct err *err)
{
	const struct problem *p = choose(w);
	int64_t asked_ms = clock_ms();

	if (p)
		w->checked_ms = 0; /* no check sees the time of a question or a cure */
	if (p && !is_listed(&w->agreed, p) && ask(w, err) < 0)
		return -1;
	if (p)
		return clock_ms() - asked_ms > PAUSE_MS || treat(w, p, err) == 0 ? 1 : -1;
	EACH_PROBLEM(due, w->st.run)
		if (cure_of(w, due))
			w->hope_ms = asked_ms + LIVE_LAST_MS;
	p = find_pending(w);
	if (p)
		pause_for(w, p);
	return p != NULL;
}

/* ---- the end ---- */

static bool is_left(const struct repair *w, const struct problem *p)
{
	const struct problem *root = p->cause ?: p;

	if (w->st.run->would_change && is_listed(&w->cured, root))
		return false;
	return is_listed(&w->agreed, root) || is_listed(&w->unproven, p) ||
	       (!p->risk && is_meant(w, p->node));
}

static bool keep_all(const struct problem *)
{
	return true;
}

static int test_pods(void *ctx, struct err *err)
{
	struct repair *w = ctx;
	struct run *r = w->st.run;
	size_t first = r->now->nproblems;

	problem_filter(r, keep_all); /* the list grows, and symptoms point into it */
	for (struct node *n = r->nodes; n < run_end(r); n++)
		n->target = is_meant(w, n);
	if (repair_try_pods(&w->st, err) < 0)
		return -1;
	for (size_t i = first; i < r->now->nproblems; i++)
		add_to(&w->unproven, &r->now->problems[i]);
	status_advise(&w->st);
	run_phase(r, "repair");
	return 0;
}

/* No known problem proves nothing. Returns 1 after a cure for what the test has found; it has
 * waited for that already. */
static int prove(struct repair *w, struct err *err)
{
	strs_release(&w->unproven);
	EACH_PROBLEM(p, w->st.run)
		if (is_left(w, p))
			return 0;
	if (run_live_with(w->st.run, test_pods, w, err) < 0)
		return -1;
	EACH_PROBLEM(p, w->st.run)
		if (w->unproven.n && cure_of(w, p))
			return (!is_listed(&w->agreed, p) && ask(w, err) < 0) ||
					       treat(w, p, err) < 0 ?
				       -1 :
				       1;
	return 0;
}

static int conclude(struct repair *w, struct err *err)
{
	struct run *r = w->st.run;
	const struct problem *told = NULL;
	size_t left = 0;

	EACH_PROBLEM(p, r) {
		const struct problem *root = p->cause ?: p;

		if (!is_left(w, p)) {
			if (status_next_cure(&w->st, p) && !is_listed(&w->cured, p))
				run_note(p->node, "%s; %s", p->text, p->fix);
			continue;
		}
		if (root != told && ++left)
			problem_tell_one(told = root);
		if (p != root)
			problem_tell_one(p);
		else if (status_next_cure(&w->st, p) && !cure_of(w, p) && is_held(w, p))
			run_note(
				p->node,
				"not tried here, because a restart has not helped on another node");
	}
	if (!left)
		return 0;
	return err_set(err, status_is_silent(&w->st) ? ERR_CONNECT : ERR_UNHEALTHY,
		       "cannot repair %zu problem%s; %s", left, left == 1 ? "" : "s",
		       r->attempted ? "the next step is above" : "nothing was changed");
}

/* No node is needed: one that is off is a problem like any other. */
static int begin(struct repair *w, struct run *r, struct err *err)
{
	status_init(&w->st, r);
	w->st.nodes_ms = LOOK_MS;
	w->st.with_guards = w->st.with_causes = w->st.with_workloads = r->reads_certs = true;
	for (struct node *n = r->nodes; n < run_end(r); n++) {
		if (n->target && w->wish->has_names)
			strs_add(&w->named, n->name);
		n->target = false;
	}
	if (node_connect_all(r, err) < 0 || run_lock(r, err) < 0)
		return -1;
	run_phase(r, "repair");
	w->since_ms = clock_ms();
	return 0;
}

int repair_cluster(struct run *r, const struct repair_wish *wish, struct err *err)
{
	AUTO(release_repair) struct repair w = { .wish = wish };
	int rc = begin(&w, r, err) < 0 ? -1 : 1;

	while (rc > 0)
		rc = check(&w, err) < 0 ? -1 : advance(&w, err) ?: prove(&w, err);
	return rc < 0 ? -1 : conclude(&w, err);
}
