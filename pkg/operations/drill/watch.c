#include "drill/watch.h"

#include <pthread.h>
#include <stdio.h>
#include <string.h>

#include "tmpl/tmpl.h"

/* Checks per command, 0.1 s apart. The command can outlive hactl by no more than this. */
#define TURNS 30
#define TURN_TIMEOUT_MS 8000
#define CONNECT_MS 2000
#define HOLDINGS_MAX 100000

struct watcher {
	struct drill_watch *watch;
	struct node *node;
	int number;
	int holds; /* as last recorded */
	pthread_t thread;
	bool started;
};

struct drill_watch {
	struct run *run;
	struct watcher *watchers;
	size_t n;
	_Atomic bool stop;
	pthread_mutex_t lock; /* protects log */
	struct drill_holdings log;
};

static void tell(struct watcher *w, int holds)
{
	struct drill_holdings *l = &w->watch->log;

	if (w->holds == holds)
		return;
	w->holds = holds;
	pthread_mutex_lock(&w->watch->lock);
	if (l->n < HOLDINGS_MAX) {
		l->v = MUST(reallocarray(l->v, l->n + 1, sizeof(*l->v)));
		l->v[l->n++] = (struct drill_holding){ clock_ms(), w->number, holds };
	}
	pthread_mutex_unlock(&w->watch->lock);
}

static void on_line(void *ctx, int fd, const char *line, size_t len)
{
	if (fd == 1)
		tell(ctx, len == 3 && !memcmp(line, "yes", 3));
}

static bool stopped(const struct drill_watch *w)
{
	return w->stop || remote_interrupted();
}

static struct remote *connect_again(struct watcher *w)
{
	struct run *run = w->watch->run;
	struct inv_node inv = *w->node->inv;
	auto_err struct err err = ERR_INIT;
	_Atomic enum remote_contact contact = REMOTE_SILENT;

	if (inv.ssh.connect_timeout_ms > CONNECT_MS)
		inv.ssh.connect_timeout_ms = CONNECT_MS;
	return run->opt.connect(run->opt.ctx, &inv, w->node->address, &contact, &err);
}

/* Watches for a few seconds. Returns -1 if the node could not be asked. */
static int look(struct watcher *w, struct remote *r)
{
	auto_err struct err err = ERR_INIT;
	auto_free char *turns = buf_text("%d", TURNS);

	const struct remote_var vars[] = {
		{ "vip", w->watch->run->inv->vip.address },
		{ "turns", turns },
		{ NULL, NULL },
	};
	const struct remote_cmd cmd = {
		.script = tmpl_text("drill-watch.sh"),
		.vars = vars,
		.timeout_ms = TURN_TIMEOUT_MS,
		.on_line = on_line,
		.ctx = w,
	};

	return remote_check(r, &cmd, NULL, &err);
}

static void *watch(void *arg)
{
	struct watcher *w = arg;
	struct remote *r = NULL;

	while (!stopped(w->watch)) {
		struct clock_poll poll = clock_poll_start(INT32_MAX, 500);

		while (!r && !stopped(w->watch) && !(r = connect_again(w))) {
			tell(w, -1);
			clock_poll_pause(&poll);
		}
		if (r && look(w, r) < 0) {
			tell(w, -1);
			remote_close(r);
			r = NULL;
		}
	}
	remote_close(r);
	return NULL;
}

struct drill_watch *drill_watch_open(struct run *run, struct node **nodes, size_t n)
{
	struct drill_watch *w = MUST(calloc(1, sizeof(*w)));

	w->watchers = MUST(calloc(n + 1, sizeof(*w->watchers)));
	w->run = run;
	w->n = n;
	pthread_mutex_init(&w->lock, NULL);
	for (size_t i = 0; i < n; i++) {
		struct watcher *one = &w->watchers[i];

		*one = (struct watcher){
			.watch = w, .node = nodes[i], .number = (int)i, .holds = -2
		};
		one->started = pthread_create(&one->thread, NULL, watch, one) == 0;
	}
	return w;
}

void drill_watch_close(struct drill_watch *w)
{
	if (!w)
		return;
	w->stop = true;
	for (size_t i = 0; i < w->n; i++)
		if (w->watchers[i].started)
			pthread_join(w->watchers[i].thread, NULL);
	pthread_mutex_destroy(&w->lock);
	free(w->log.v);
	free(w->watchers);
	free(w);
}

struct drill_holdings drill_watch_read(struct drill_watch *w)
{
	struct drill_holdings copy = { NULL, 0 };

	pthread_mutex_lock(&w->lock);
	copy.n = w->log.n;
	copy.v = MUST(calloc(copy.n + 1, sizeof(*copy.v)));
	if (copy.n)
		memcpy(copy.v, w->log.v, copy.n * sizeof(*copy.v));
	pthread_mutex_unlock(&w->lock);
	return copy;
}
