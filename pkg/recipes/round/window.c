#include "cluster/live.h"
#include "round/window.h"
#include "yaml/json.h"

#define MANY_WORKERS 10
#define LOOK_MS 1000     /* a node that is down can come back without an event */
#define GRIDLOCK_MS 30000

struct slot {
	struct window *window;
	struct node *node;
	pthread_t thread;
	int64_t since_ms;
	bool is_under_way, is_blocked, is_marked;
	bool is_back; /* from its work, which has removed the mark */
	bool has_drained, is_doubtful;
	bool has_company; /* another has been under way at the same time */
};

struct window {
	struct run *run;
	const struct round_workers *workers;
	int size;
	pthread_mutex_t lock; /* for the rest; taken before the run's */
	pthread_cond_t changed;
	struct slot *slots;
	size_t begun, joined;
	int under_way;
	int proven;       /* workers that have changed and come back */
	int64_t spent_ms; /* on these */
	int64_t moved_ms;
	struct err failure;
};

static thread_local struct slot *own;

/* Returns how many workers can be unavailable at a time. */
static int window_size(const struct run *r)
{
	const char *given = r->opt.max_unavailable ? r->opt.max_unavailable :
						     r->inv->max_unavailable;

	return given ? inventory_count_of(given, r->inv->nnodes - r->inv->ncontrol_plane) : 1;
}

void round_tell_window(const struct run *r)
{
	int workers = 0, size = window_size(r);

	for (size_t i = 0; i < r->n; i++)
		workers += r->nodes[i].target && !r->nodes[i].inv->control_plane;
	if (size > 1 && workers > 2)
		run_note(&r->all, "after the first worker, up to %d are unavailable at a time",
			 size);
	else if (workers > MANY_WORKERS && !r->opt.max_unavailable && !r->inv->max_unavailable)
		run_note(&r->all, "%d workers go one at a time; use --max-unavailable for more",
			 workers);
}

static void wait_for_change(struct window *w)
{
	int64_t until = clock_wall_ms() + LOOK_MS;

	pthread_cond_timedwait(&w->changed, &w->lock,
			       &(struct timespec){ until / 1000, until % 1000 * 1000000 });
}

static bool has_ended(const struct window *w)
{
	return w->failure.msg || run_stopped(w->run);
}

/* ---- drains that wait for each other ---- */

void round_set_blocked(bool is_blocked)
{
	if (!own)
		return;
	pthread_mutex_lock(&own->window->lock);
	if (!own->is_blocked)
		own->window->moved_ms = clock_ms();
	own->is_blocked = is_blocked;
	pthread_cond_broadcast(&own->window->changed);
	pthread_mutex_unlock(&own->window->lock);
}

void round_end_drain(void)
{
	if (!own)
		return;
	pthread_mutex_lock(&own->window->lock);
	own->has_drained = true;
	pthread_mutex_unlock(&own->window->lock);
	round_set_blocked(false);
}

static bool is_moving(const struct window *w)
{
	for (size_t i = w->joined; i < w->begun; i++)
		if (w->slots[i].is_under_way && !w->slots[i].is_blocked)
			return true;
	return false;
}

static int64_t moved_ms(const struct window *w)
{
	return is_moving(w) ? clock_ms() : w->moved_ms;
}

int64_t round_moved_ms(void)
{
	int64_t when;

	if (!own)
		return 0;
	pthread_mutex_lock(&own->window->lock);
	when = own->has_company ? moved_ms(own->window) : 0;
	pthread_mutex_unlock(&own->window->lock);
	return when;
}

static bool is_oldest(const struct slot *s)
{
	for (const struct slot *o = s->window->slots + s->window->joined; o < s; o++)
		if (o->is_under_way && !o->has_drained)
			return false;
	return true;
}

bool round_must_give_way(void)
{
	int limit_ms;
	bool must;

	if (!own)
		return false;
	limit_ms = own->window->run->inv->timeouts.drain_ms / 4;
	limit_ms = limit_ms < GRIDLOCK_MS ? limit_ms : GRIDLOCK_MS;
	pthread_mutex_lock(&own->window->lock);
	must = !is_oldest(own) && clock_ms() - moved_ms(own->window) > limit_ms;
	pthread_mutex_unlock(&own->window->lock);
	return must;
}

bool round_await_turn(void)
{
	struct window *w = own->window;
	bool continues;

	pthread_mutex_lock(&w->lock);
	while (!is_oldest(own) && !has_ended(w))
		wait_for_change(w);
	continues = !has_ended(w);
	pthread_mutex_unlock(&w->lock);
	return continues;
}

/* ---- one worker ---- */

void round_doubt(void)
{
	if (!own)
		return;
	pthread_mutex_lock(&own->window->lock);
	own->is_doubtful = true;
	pthread_mutex_unlock(&own->window->lock);
}

bool round_await_others(void)
{
	bool had_company;

	if (!own)
		return false;
	pthread_mutex_lock(&own->window->lock);
	own->is_doubtful = true;
	while (is_moving(own->window))
		wait_for_change(own->window);
	had_company = own->has_company;
	pthread_mutex_unlock(&own->window->lock);
	return had_company;
}

static void count_result(struct slot *s, int rc, const struct err *why)
{
	struct window *w = s->window;
	int *left = w->workers->left;

	if (rc < 0 && (!w->failure.msg || w->failure.kind == ERR_INTERRUPTED)) {
		err_clear(&w->failure);
		err_set(&w->failure, why->kind, "%s", why->msg);
	}
	s->is_back = rc > 0;
	if (rc <= 0 || s->node->skipped)
		return;
	w->proven++;
	w->spent_ms += clock_ms() - s->since_ms;
	if (*left > 0 && !--*left)
		*left = -1;
}

static void *work(void *slot)
{
	auto_err struct err why = ERR_INIT;
	struct window *w = ((struct slot *)slot)->window;
	int rc;

	own = slot;
	rc = w->workers->work(own->node, w->workers->ctx, &why);
	pthread_mutex_lock(&w->lock);
	count_result(own, rc, &why);
	own->is_under_way = false;
	w->under_way--;
	w->moved_ms = clock_ms();
	pthread_cond_broadcast(&w->changed);
	pthread_mutex_unlock(&w->lock);
	return NULL;
}

static void begin_next(struct window *w)
{
	struct slot *s = &w->slots[w->begun];
	int rc;

	s->since_ms = clock_ms();
	rc = pthread_create(&s->thread, NULL, work, s);
	if (rc) {
		err_set(&w->failure, ERR_FAILED, "cannot start a thread: %s", strerror(rc));
		return;
	}
	s->is_under_way = true;
	w->begun++;
	w->under_way++;
	for (size_t i = w->joined; i < w->begun; i++)
		w->slots[i].has_company |= w->under_way > 1;
}

/* ---- who is next ---- */

static bool is_taken(const struct window *w, const char *name)
{
	for (size_t i = w->joined; i <= w->begun; i++)
		if ((i == w->begun || w->slots[i].is_under_way) &&
		    !strcmp(w->slots[i].node->name, name))
			return true;
	return false;
}

/* Counts the workers that are down or cordoned, but for those under way and the next one. */
static int count_others_down(const struct window *w, const json_t *unready)
{
	const struct kube_nodes *all = &w->run->now->members;
	int down = 0;

	pthread_mutex_lock(&w->run->lock);
	for (size_t i = 0; i < all->n; i++) {
		const struct kube_node *k = &all->v[i];

		down += !k->control_plane && (kube_why_unready(unready, k->name) || k->cordoned) &&
			!is_taken(w, k->name);
	}
	pthread_mutex_unlock(&w->run->lock);
	return down;
}

static bool has_next(const struct window *w)
{
	return w->begun < w->workers->n && *w->workers->left >= 0 && !has_ended(w);
}

static bool has_place(const struct window *w)
{
	int left = *w->workers->left;

	for (size_t i = w->joined; i < w->begun; i++)
		if (w->slots[i].is_under_way && w->slots[i].is_doubtful)
			return false;
	return w->proven && w->under_way < w->size && (!left || w->under_way < left);
}

/* Each round_uncordon() takes the taint off again. */
static void mark_next(struct window *w)
{
	const struct round_workers *all = w->workers;

	for (size_t i = w->begun + 1; i < all->n && i <= w->begun + (size_t)w->size; i++) {
		auto_err struct err ignored = ERR_INIT; /* it only saves pods a second move */

		if (w->slots[i].is_marked || !all->drains || !all->drains(all->nodes[i]))
			continue;
		w->slots[i].is_marked = true;
		(void)!round_mark_next(all->nodes[i], true, &ignored);
	}
}

/* One at a time always continues. Releases the lock while it uses the API. */
static bool can_begin(struct window *w)
{
	auto_err struct err why = ERR_INIT;
	bool is_alone = !w->under_way;

	if (!has_next(w) || (!is_alone && !has_place(w)))
		return false;
	pthread_mutex_unlock(&w->lock);
	mark_next(w);
	auto_json json_t *unready = is_alone ? NULL : live_list_unready(w->run, &why);

	pthread_mutex_lock(&w->lock);
	if (!has_next(w) || !w->under_way)
		return has_next(w);
	return unready && has_place(w) && w->under_way + count_others_down(w, unready) < w->size;
}

static void show_progress(const struct window *w)
{
	size_t left = w->workers->n - w->begun,
	       turns = (left + (size_t)w->under_way + (size_t)w->size - 1) / (size_t)w->size;
	int seconds = w->proven ? (int)(w->spent_ms / w->proven * (int64_t)turns / 1000) : 0;
	auto_buf struct buf text = BUF_INIT;

	buf_printf(&text, "%zu done, %d under way, %zu left", w->begun - (size_t)w->under_way,
		   w->under_way, left);
	if (seconds >= 120)
		buf_printf(&text, ", about %d min", (seconds + 30) / 60);
	else if (seconds)
		buf_printf(&text, ", about %d s", seconds);
	run_progress(&w->run->all, "workers", text.data);
}

/* The workers' own steps have reported their failures. */
static int look_workers(struct node *all, struct err *)
{
	struct window *w = all->ctx;
	size_t shown = 0;

	pthread_mutex_lock(&w->lock);
	while (w->under_way || has_next(w)) {
		if (can_begin(w))
			begin_next(w);
		else if (w->under_way)
			wait_for_change(w);
		size_t events = 2 * w->begun - (size_t)w->under_way;

		if (events != shown)
			show_progress(w);
		shown = events;
		while (w->joined < w->begun && !w->slots[w->joined].is_under_way)
			pthread_join(w->slots[w->joined++].thread, NULL);
	}
	pthread_mutex_unlock(&w->lock);
	return 0;
}

/* Those that an interrupted run has cordoned are unavailable already, and go first. */
static void fill_slots(struct window *w)
{
	const struct round_workers *all = w->workers;
	size_t count = 0;

	for (int cordoned = 1; cordoned >= 0; cordoned--)
		for (size_t i = 0; i < all->n; i++) {
			const struct kube_node *k = cluster_member(w->run, all->nodes[i]->name);

			if ((k && k->cordoned_by_hactl) == cordoned)
				w->slots[count++] = (struct slot){ .window = w,
								   .node = all->nodes[i],
								   .is_marked = round_is_next(k) };
		}
	for (size_t i = 0; i < all->n; i++)
		all->nodes[i] = w->slots[i].node;
}

static void unmark_rest(const struct window *w)
{
	for (const struct slot *s = w->slots; s < w->slots + w->workers->n; s++) {
		auto_err struct err why = ERR_INIT;

		if (s->is_marked && !s->is_back && round_mark_next(s->node, false, &why) < 0) {
			run_warn(s->node, "cannot remove the taint " ROUND_NEXT ": %s", why.msg);
			if (why.kind == ERR_CONNECT)
				return;
		}
	}
}

int round_slide(struct run *r, const struct round_workers *workers, struct err *err)
{
	static const struct step step = { .name = "workers",
					  .doing = "working on the workers",
					  .check = look_workers };
	auto_free struct slot *slots = MUST(calloc(workers->n + 1, sizeof(*slots)));
	struct window w = { .run = r,
			    .workers = workers,
			    .size = window_size(r),
			    .slots = slots,
			    .lock = PTHREAD_MUTEX_INITIALIZER,
			    .changed = PTHREAD_COND_INITIALIZER };

	fill_slots(&w);
	if (run_step_with(&r->all, &step, &w, err) < 0)
		return -1;
	unmark_rest(&w);
	*err = w.failure;
	if (!err->msg && run_stopped(r) && w.begun < workers->n)
		err_set(err, ERR_INTERRUPTED, "interrupted");
	return err->msg ? -1 : (int)w.begun;
}
