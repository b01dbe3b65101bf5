/* Passes events from the threads of a run to the thread that called run_start(). */
#include <errno.h>
#include <pthread.h>
#include <string.h>

#include "base/clock.h"
#include "run/event.h"

struct entry {
	struct run_event event;
	struct entry *next;
};

struct run_queue {
	pthread_mutex_t lock;
	pthread_cond_t changed;
	struct entry *first, **last;
	bool closed, busy; /* busy: the observer is running */
};

struct run_queue *run_queue_new(void)
{
	struct run_queue *q = MUST(calloc(1, sizeof(*q)));

	pthread_mutex_init(&q->lock, NULL);
	pthread_cond_init(&q->changed, NULL);
	q->last = &q->first;
	return q;
}

void run_queue_free(struct run_queue *q)
{
	pthread_mutex_destroy(&q->lock);
	pthread_cond_destroy(&q->changed);
	free(q);
}

static const char *copy(const char *s)
{
	char *c = s ? strdup(s) : NULL;

	if (s && !c)
		abort();
	return c;
}

static void free_entry(struct entry *e)
{
	free((char *)e->event.text);
	free((char *)e->event.more);
	free((char *)e->event.node);
	free(e);
}

void run_tell(struct run *r, const struct run_event *event)
{
	r = run_owner(r);
	struct run_queue *q = r->engine.queue;
	struct entry *e = q ? calloc(1, sizeof(*e)) : NULL;

	if (!q)
		return;
	if (!e)
		abort();
	e->event = *event;
	e->event.text = copy(event->text);
	e->event.more = copy(event->more);
	e->event.node = copy(event->node);
	e->event.phase = r->engine.phase;
	e->event.ms = clock_ms() - r->engine.start_ms;
	pthread_mutex_lock(&q->lock);
	*q->last = e;
	q->last = &e->next;
	pthread_cond_broadcast(&q->changed);
	pthread_mutex_unlock(&q->lock);
}

void run_queue_close(struct run_queue *q)
{
	pthread_mutex_lock(&q->lock);
	q->closed = true;
	pthread_cond_broadcast(&q->changed);
	pthread_mutex_unlock(&q->lock);
}

void run_flush(struct run *r)
{
	struct run_queue *q = r->engine.queue;

	pthread_mutex_lock(&q->lock);
	while (q->first || q->busy)
		pthread_cond_wait(&q->changed, &q->lock);
	pthread_mutex_unlock(&q->lock);
}

/* Waits up to 100 ms. Returns NULL after that (a tick), or with *over set when all work is done. */
static struct entry *pop(struct run_queue *q, bool *over)
{
	struct timespec until;
	struct entry *e;

	clock_gettime(CLOCK_REALTIME, &until);
	until.tv_nsec += 100000000;
	until.tv_sec += until.tv_nsec / 1000000000;
	until.tv_nsec %= 1000000000;
	pthread_mutex_lock(&q->lock);
	q->busy = false;
	pthread_cond_broadcast(&q->changed);
	while (!q->first && !q->closed)
		if (pthread_cond_timedwait(&q->changed, &q->lock, &until) == ETIMEDOUT)
			break;
	e = q->first;
	*over = !e && q->closed;
	if (e) {
		q->busy = true;
		q->first = e->next;
		if (!q->first)
			q->last = &q->first;
	}
	pthread_mutex_unlock(&q->lock);
	return e;
}

void run_queue_drain(struct run *r)
{
	bool over;

	do {
		struct entry *e = pop(r->engine.queue, &over);

		if (e && r->observer.event)
			r->observer.event(r->observer.ctx, &e->event);
		else if (!e && !over && r->observer.tick)
			r->observer.tick(r->observer.ctx);
		if (e)
			free_entry(e);
	} while (!over);
}
