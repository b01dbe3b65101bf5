#include "drill/client.h"

#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define SPACE "kube-system"
#define EVERY_MS 250 /* more would slow down a busy etcd */
#define SILENCE_MS 1000 /* after which the watch connects again */
#define TIMES_MAX 10000000

/* When something succeeded. */
struct times {
	pthread_mutex_t lock;
	int64_t *v;
	size_t n;
};

struct drill_client {
	struct run *run;
	struct kube *writer, *watcher;
	struct times written, seen;
	pthread_t threads[2];
	size_t nthreads;
	_Atomic int stop;
};

static void note(void *ctx)
{
	struct times *t = ctx;

	pthread_mutex_lock(&t->lock);
	if (t->n < TIMES_MAX) {
		if (!(t->n & (t->n - 1))) /* 0 or a power of 2 */
			t->v = MUST(reallocarray(t->v, t->n ? 2 * t->n : 1, sizeof(*t->v)));
		t->v[t->n++] = clock_ms();
	}
	pthread_mutex_unlock(&t->lock);
}

static int64_t longest_gap(struct times *t, int64_t from_ms, int64_t to_ms)
{
	int64_t last = from_ms, longest = 0;
	bool any;

	pthread_mutex_lock(&t->lock);
	any = t->n;
	for (size_t i = 0; i < t->n && t->v[i] < to_ms; i++) {
		if (t->v[i] < from_ms)
			continue;
		longest = t->v[i] - last > longest ? t->v[i] - last : longest;
		last = t->v[i];
	}
	pthread_mutex_unlock(&t->lock);
	longest = to_ms - last > longest ? to_ms - last : longest;
	return !any ? -1 : longest > EVERY_MS ? longest - EVERY_MS : 0;
}

static bool stopped(const struct drill_client *c)
{
	return c->stop;
}

static void *write_all(void *arg)
{
	struct drill_client *c = arg;

	for (int n = 0; !stopped(c); n++) {
		auto_err struct err ignored = ERR_INIT;
		char holder[24];

		snprintf(holder, sizeof(holder), "%d", n);
		if (kube_write_lease(c->writer, SPACE, DRILL_LEASE, holder, DRILL_LIMIT_MS,
				     &ignored) == 0)
			note(&c->written);
		usleep(EVERY_MS * 1000);
	}
	return NULL;
}

static void *watch(void *arg)
{
	struct drill_client *c = arg;

	while (!stopped(c)) {
		auto_err struct err ignored = ERR_INIT;

		if (kube_watch_lease(c->watcher, SPACE, DRILL_LEASE, SILENCE_MS, note, &c->seen,
				     &ignored) < 0)
			usleep(EVERY_MS * 1000);
	}
	return NULL;
}

const char *drill_endpoint_host(const struct run *run)
{
	return run_has_vip(run) ? run->inv->vip.address : run->inv->endpoint_host;
}

struct kube *drill_client_api(const struct run *run, const struct node *server,
			      const _Atomic int *stop, struct err *err)
{
	auto_wipe struct buf config = BUF_INIT;
	struct kube *k;

	kube_write_config(run->now->api, "drill", &config);
	k = kube_open("admin.conf", buf_str(&config), config.len, NULL, err);
	if (!k)
		return NULL;
	if (server)
		kube_connect_to(k, server->address, node_plane(server)->api_port);
	else
		kube_connect_to(k, drill_endpoint_host(run), run->inv->endpoint_port);
	kube_set_patience(k, 1, stop);
	return k;
}

struct drill_client *drill_client_open(struct run *run, const struct node *server, struct err *err)
{
	struct drill_client *c = MUST(calloc(1, sizeof(*c)));

	c->run = run;
	pthread_mutex_init(&c->written.lock, NULL);
	pthread_mutex_init(&c->seen.lock, NULL);
	c->writer = drill_client_api(run, server, &c->stop, err);
	c->watcher = c->writer ? drill_client_api(run, server, &c->stop, err) : NULL;
	if (!c->watcher) {
		drill_client_close(c);
		return NULL;
	}
	c->nthreads += pthread_create(&c->threads[c->nthreads], NULL, write_all, c) == 0;
	c->nthreads += pthread_create(&c->threads[c->nthreads], NULL, watch, c) == 0;
	return c;
}

void drill_client_close(struct drill_client *c)
{
	auto_err struct err err = ERR_INIT;

	if (!c)
		return;
	c->stop = 1;
	while (c->nthreads)
		pthread_join(c->threads[--c->nthreads], NULL);
	if (c->written.n && kube_delete_lease(c->run->now->api, SPACE, DRILL_LEASE, &err) < 0)
		run_warn(&c->run->all,
			 "cannot delete the drill's lease: %s; run 'kubectl -n " SPACE
			 " delete lease " DRILL_LEASE "'",
			 err.msg);
	kube_close(c->writer);
	kube_close(c->watcher);
	free(c->written.v);
	free(c->seen.v);
	free(c);
}

void drill_client_read(struct drill_client *c, int64_t from_ms, int64_t to_ms,
		       int64_t *unwritten_ms, int64_t *unseen_ms)
{
	*unwritten_ms = longest_gap(&c->written, from_ms, to_ms);
	*unseen_ms = longest_gap(&c->seen, from_ms, to_ms);
}
