#include "run/run.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "run/connect.h"
#include "run/event.h"
#include "run/limits.h"
#include "run/lock.h"
#include "run/start.h"

const char *run_state_name(enum run_state s)
{
	static const char *const names[] = { "running",      "unchanged", "changed",
					     "would-change", "failed",    "looked" };

	return names[s];
}

static _Thread_local bool cut_short; /* a stop has ended this thread's wait */
static _Thread_local bool timed_out; /* its time limit has */

bool run_pause(const struct run *r, struct clock_poll *poll)
{
	cut_short = run_stopped(r);
	if (cut_short)
		return false;
	run_show_seen(r);
	timed_out = !clock_poll_pause(poll);
	return !timed_out;
}

/* A wait that was cut short has not failed: its error only says how things stood. */
static void blame_stop(struct err *err)
{
	if (cut_short && err->msg && err->kind != ERR_INTERRUPTED) {
		err->kind = ERR_INTERRUPTED;
		err_wrap(err, "interrupted while waiting; last seen");
	}
	cut_short = false;
}

/* Moves why into err unless that has an earlier failure. An interruption is no failure. */
static int keep_first(struct err *err, struct err *why)
{
	if (err->msg && (err->kind != ERR_INTERRUPTED || why->kind == ERR_INTERRUPTED)) {
		err_clear(why);
		return -1;
	}
	err_clear(err);
	*err = *why;
	*why = (struct err)ERR_INIT;
	return -1;
}

/* ---- steps ---- */

static const char *title_of(const struct step *s, enum run_state state)
{
	switch (state) {
	case RUN_CHANGED: return s->done;
	case RUN_WOULD_CHANGE: return s->action;
	default: return s->doing;
	}
}

static void tell_step(const struct node *n, const struct step *s, enum run_state state,
		      const char *text, int64_t since)
{
	run_tell(n->run, &(struct run_event){ .type = RUN_STEP,
					      .state = state,
					      .step = s->name,
					      .node = n->name,
					      .title = title_of(s, state),
					      .text = text,
					      .step_ms = since ? (int)(clock_ms() - since) : 0 });
}

static struct run_place *place_of(struct run *r, const struct step *s)
{
	struct run_place *p = r->engine.places;

	while (p->step && p->step != s)
		p++;
	assert(p < r->engine.places + countof(r->engine.places));
	p->step = s;
	return p;
}

static void enter(struct run *r, const struct step *s)
{
	pthread_mutex_lock(&r->engine.counting);
	while (s->at_once && place_of(r, s)->taken >= s->at_once)
		pthread_cond_wait(&r->engine.left, &r->engine.counting);
	if (s->at_once)
		place_of(r, s)->taken++;
	pthread_mutex_unlock(&r->engine.counting);
}

static void leave(struct run *r, const struct step *s)
{
	pthread_mutex_lock(&r->engine.counting);
	if (s->at_once)
		place_of(r, s)->taken--;
	pthread_cond_broadcast(&r->engine.left);
	pthread_mutex_unlock(&r->engine.counting);
}

struct run *run_owner(struct run *r)
{
	return r->guest ? r->guest : r;
}

const struct run *run_machines(const struct run *r)
{
	return r->hosts ? r->hosts : r;
}

void run_before_change(struct node *n)
{
	if (n->run->opt.before_change)
		n->run->opt.before_change(n->run->opt.record, n);
}

static int apply(struct node *n, const struct step *s, struct err *err)
{
	int rc;

	if (run_lock_confirm(n, err) < 0)
		return -1;
	enter(n->run, s);
	run_watch((struct run_watched){ n, s->name });
	if (run_stopped(n->run) && !s->cleanup) {
		rc = err_set(err, ERR_INTERRUPTED, "interrupted before %s", s->doing);
	} else {
		run_owner(n->run)->attempted = true;
		run_before_change(n);
		rc = s->apply(n, err);
	}
	n->stale = true;
	if (rc == 0 && s->check)
		rc = s->check(n, err);
	leave(n->run, s);
	if (rc < 0 || !s->check || rc)
		return rc < 0 ? -1 : 0;
	err_set(err, ERR_FAILED, "%s did not take effect", s->doing);
	run_add_seen(err);
	return -1;
}

/* In a dry run, a check can fail because it finds the state from before an earlier change. */
static bool was_to_change(const struct run *r, const struct step *s, const struct err *err)
{
	return r->dry_run && r->would_change && s->apply && err->kind == ERR_FAILED;
}

/* Sets *state to the step's result. */
static int do_step(struct node *n, const struct step *s, enum run_state *state, struct err *err)
{
	int rc = s->check ? s->check(n, err) : 0;

	if (rc < 0 && !was_to_change(n->run, s, err))
		return -1;
	if (!s->apply || rc > 0) {
		*state = s->apply ? RUN_UNCHANGED : RUN_LOOKED;
		return 0;
	}
	if (n->run->dry_run)
		err_clear(err);
	*state = n->run->dry_run ? RUN_WOULD_CHANGE : RUN_CHANGED;
	return n->run->dry_run ? 0 : apply(n, s, err);
}

/* Returns true if the connection was lost, and there is a new one. Clears err then. */
static bool is_back(struct node *n, struct err *err)
{
	if (err->kind != ERR_CONNECT || !n->run->opt.reconnects || !node_reconnect(n, err))
		return false;
	err_clear(err);
	return true;
}

/* Repeats the step once after a lost connection. If the first attempt made the change, the second
 * one finds nothing to do, but the node still counts as changed. */
static int do_or_reconnect(struct node *n, const struct step *s, enum run_state *state,
			   struct err *err)
{
	int rc = do_step(n, s, state, err);
	bool changed = *state == RUN_CHANGED;

	if (rc == 0 || !is_back(n, err))
		return rc;
	rc = do_step(n, s, state, err);
	if (rc == 0 && changed && *state == RUN_UNCHANGED)
		*state = RUN_CHANGED;
	return rc;
}

static int do_watched(struct node *n, const struct step *s, enum run_state *state, struct err *err)
{
	struct run_watched outer = run_watch((struct run_watched){ n, s->name });
	int rc;

	timed_out = false;
	rc = do_or_reconnect(n, s, state, err);
	if (rc < 0 && timed_out && err->msg)
		run_add_seen(err);
	run_watch(outer);
	return rc;
}

static void note_result(struct node *n, enum run_state state)
{
	struct run *r = n->run;

	pthread_mutex_lock(&r->engine.counting);
	if (state == RUN_CHANGED)
		run_owner(n->run)->changed = true;
	if (state == RUN_WOULD_CHANGE)
		run_owner(n->run)->would_change = true;
	n->changed |= state == RUN_CHANGED;
	if (state == RUN_FAILED) {
		r->nfailed += !n->name || !n->failed;
		n->failed = n->name != NULL;
	}
	pthread_mutex_unlock(&r->engine.counting);
}

static int rehearse_step(struct node *n, const struct step *s, struct err *err)
{
	int rc = s->apply && s->check ? s->check(n, err) : !s->apply;

	if (rc < 0 && is_back(n, err))
		rc = s->check(n, err);
	n->todo += rc == 0;
	return rc < 0 ? -1 : 0;
}

int run_rehearse(struct node *n, run_work *work, struct err *err)
{
	int rc;

	n->todo = 0;
	n->rehearsing = true;
	rc = work(n, err);
	n->rehearsing = false;
	return rc < 0 ? -1 : n->todo;
}

int run_step(struct node *n, const struct step *s, struct err *err)
{
	enum run_state state = RUN_FAILED;
	int64_t since = clock_ms();
	struct err why = ERR_INIT;

	if (s->live && n->run->dry_run)
		return 0;
	if (n->rehearsing)
		return rehearse_step(n, s, err);
	if (run_stopped(n->run) && !s->cleanup) {
		err_set(&why, ERR_INTERRUPTED, "interrupted");
		return keep_first(err, &why);
	}
	tell_step(n, s, RUN_RUNNING, NULL, 0);
	if (do_watched(n, s, &state, &why) < 0)
		state = RUN_FAILED;
	cut_short &= !s->cleanup; /* its error says what is left to undo */
	blame_stop(&why);
	tell_step(n, s, state, why.msg, since);
	note_result(n, state);
	if (state != RUN_FAILED)
		return 0;
	if (n->name)
		err_wrap(&why, "%s", n->name);
	return keep_first(err, &why);
}

int run_step_with(struct node *n, const struct step *s, void *ctx, struct err *err)
{
	void *outer = n->ctx;
	int rc;

	n->ctx = ctx;
	rc = run_step(n, s, err);
	n->ctx = outer;
	return rc;
}

int run_list(struct run *r, run_recipe *const *list, struct err *err)
{
	for (; list && *list; list++)
		if ((*list)(r, err) < 0)
			return -1;
	return 0;
}

int run_live(struct run *r, run_recipe *part, struct err *err)
{
	return r->dry_run ? 0 : part(r, err);
}

int run_live_with(const struct run *r, int (*part)(void *ctx, struct err *err), void *ctx,
		  struct err *err)
{
	return r->dry_run ? 0 : part(ctx, err);
}

void run_would(const struct node *n, const char *action)
{
	n->run->would_change |= n->run->dry_run;
	if (n->run->dry_run && action)
		run_note(n, "would %s", action);
}

/* ---- nodes ---- */

/* A run_each() that is running. Shared by its threads. */
struct fan_out {
	struct run *run;
	run_pick *pick;
	run_work *work;
	pthread_mutex_t lock; /* protects the fields below */
	size_t next, end;     /* indexes of the nodes that are left */
	size_t failures;
	struct err *err;
};

static struct node *next_node(struct fan_out *c)
{
	struct node *found = NULL;

	pthread_mutex_lock(&c->lock);
	while (!found && c->next < c->end) {
		struct node *n = &c->run->nodes[c->next++];

		found = !n->failed && (!c->pick || c->pick(n)) ? n : NULL;
	}
	pthread_mutex_unlock(&c->lock);
	return found;
}

static void *work(void *data)
{
	struct fan_out *c = data;
	struct node *n;

	while ((n = next_node(c))) {
		struct err why = ERR_INIT;
		int rc = c->work(n, &why);

		blame_stop(&why);
		if (rc == 0)
			continue;
		pthread_mutex_lock(&c->lock);
		c->failures += why.kind != ERR_INTERRUPTED;
		keep_first(c->err, &why);
		pthread_mutex_unlock(&c->lock);
	}
	return NULL;
}

/* The calling thread works, too, so it does not matter if others cannot be started. */
static int fan_out(struct run *r, size_t end, run_pick *pick, int at_once, run_work *function,
		   struct err *err)
{
	struct err first = ERR_INIT;
	struct fan_out c = { .run = r, .pick = pick, .work = function, .end = end, .err = &first };
	size_t wanted = (size_t)(at_once         ? at_once :
				 r->parallel > 0 ? r->parallel :
						   run_parallel()),
	       n = 0;
	pthread_t *threads = MUST(calloc(end + 1, sizeof(*threads)));
	pthread_attr_t attr;

	pthread_mutex_init(&c.lock, NULL);
	pthread_attr_init(&attr);
	pthread_attr_setstacksize(&attr, 512 * 1024);
	while (n + 1 < wanted && n + 1 < end && pthread_create(&threads[n], &attr, work, &c) == 0)
		n++;
	work(&c);
	while (n)
		pthread_join(threads[--n], NULL);
	pthread_attr_destroy(&attr);
	pthread_mutex_destroy(&c.lock);
	free(threads);
	if (c.failures > 1)
		err_wrap(&first, "%zu failures, first", c.failures);
	return first.msg ? keep_first(err, &first) : 0;
}

int run_each(struct run *r, run_pick *pick, int at_once, run_work *function, struct err *err)
{
	return fan_out(r, r->n, pick, at_once, function, err);
}

int run_each_machine(struct run *r, run_pick *pick, int at_once, run_work *function,
		     struct err *err)
{
	return fan_out(r, r->n + r->netcd, pick, at_once, function, err);
}

/* ---- the run ---- */

struct start {
	struct run *run;
	run_recipe *recipe;
	struct err *err;
	int rc;
};

static void *follow(void *data)
{
	struct start *s = data;

	s->rc = s->recipe(s->run, s->err);
	blame_stop(s->err);
	run_queue_close(s->run->engine.queue);
	return NULL;
}

static int result(const struct run *r, int rc, struct err *err)
{
	auto_free char *msg = NULL;

	if (rc == 0)
		return 0;
	if (err->kind != ERR_INTERRUPTED || strchr(err->msg, ';')) /* the recipe has said more */
		return -1;
	msg = buf_text("%s; %s", err->msg,
		       r->attempted ? "run the same command again to continue" :
				      "nothing was changed");
	free(err->msg);
	err->msg = TAKE(msg);
	return -1;
}

int run_start(struct run *r, run_recipe *recipe, struct err *err)
{
	struct start s = { .run = r, .recipe = recipe, .err = err };
	pthread_t thread;
	int rc;

	r->engine.queue = run_queue_new();
	r->engine.start_ms = clock_ms();
	rc = pthread_create(&thread, NULL, follow, &s);
	if (rc == 0) {
		run_queue_drain(r);
		pthread_join(thread, NULL);
	} else {
		s.rc = err_set(err, ERR_FAILED, "cannot start a thread: %s", strerror(rc));
	}
	run_queue_free(TAKE(r->engine.queue));
	return result(r, s.rc, err);
}
