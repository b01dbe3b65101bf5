#include "drill/workloads.h"

#include <string.h>
#include <unistd.h>

#include "cluster/cluster.h"
#include "cluster/live.h"
#include "drill/app.h"
#include "drill/client.h"
#include "drill/effect.h"
#include "tmpl/tmpl.h"
#include "yaml/json.h"

#define CALM_MS 6000
#define START_MS 90000
#define SILENCE_MS 20000
#define CLIENT_MS 3000000 /* longer than any scenario */
#define EXTEND_TURNS 5

struct drill_workloads {
	struct drill_app app;
	struct node *survivor;
	struct remote *remote; /* the client's own session */
	struct kube *api;
	pthread_t client, watcher;
	bool has_client, has_watcher;
	_Atomic int stop;
	_Atomic long pid;   /* of the client; 0 until it runs */
	_Atomic bool ended; /* the client, and why is set */
	struct err why;
	pthread_mutex_t lock; /* protects log */
	struct probe_log log;
};

static void note(struct drill_workloads *w, enum drill_row row, bool ok, int64_t took_ms)
{
	pthread_mutex_lock(&w->lock);
	probe_log_add(&w->log, (struct probe_sample){ clock_ms() - took_ms, (int)took_ms, row,
						      ok ? PROBE_OK : PROBE_LOST });
	pthread_mutex_unlock(&w->lock);
}

static void copy_log(struct drill_workloads *w, struct probe_log *out)
{
	pthread_mutex_lock(&w->lock);
	for (size_t i = 0; i < w->log.n; i++)
		probe_log_add(out, w->log.v[i]);
	pthread_mutex_unlock(&w->lock);
	probe_log_sort(out);
}

static void on_line(void *ctx, int fd, const char *line, size_t len)
{
	struct drill_workloads *w = ctx;
	auto_free char *text = MUST(strndup(line, len));
	char *rest = text, *key = strsep(&rest, " "), *word = strsep(&rest, " ");
	long ms = rest ? strtol(rest, NULL, 10) : -1;

	if (fd != 1 || !word)
		return;
	if (!strcmp(key, "pid"))
		w->pid = strtol(word, NULL, 10);
	for (int row = 0; row <= DRILL_ROW_SERVICE; row++)
		if (!strcmp(key, drill_rows[row].key) && ms >= 0 && ms < CLIENT_MS)
			note(w, row, !strcmp(word, "ok"), ms);
}

static void *run_client(void *arg)
{
	struct drill_workloads *w = arg;
	const struct remote_var vars[] = {
		{ "how", "run" },
		{ "uid", w->app.pods[DRILL_POD_CLIENT].uid },
		{ "program", tmpl_text("drill-client.sh") },
		{ "arguments", w->app.arguments },
		{ NULL, NULL },
	};
	auto_free char *script = buf_text("%s%s", tmpl_text("pod-network.sh"),
					  tmpl_text("verify-pod.sh"));
	const struct remote_cmd cmd = {
		.script = script,
		.vars = vars,
		.timeout_ms = CLIENT_MS,
		.silence_ms = SILENCE_MS,
		.on_line = on_line,
		.ctx = w,
	};

	if (remote_check(w->remote, &cmd, NULL, &w->why) == 0)
		err_set(&w->why, ERR_FAILED, "the client's pod has ended");
	w->ended = true;
	return NULL;
}

static void *watch_cluster(void *arg)
{
	struct drill_workloads *w = arg;
	int64_t last = 0, worked_ms = clock_ms();

	for (int turn = 0; !w->stop; turn++) {
		int64_t generation = drill_app_touch(&w->app, w->api);
		int ready;

		if (generation > last)
			worked_ms = clock_ms();
		note(w, DRILL_ROW_CONTROLLERS, generation > last, clock_ms() - worked_ms);
		last = generation > last ? generation : last;
		ready = drill_app_node_ready(&w->app, w->api);
		if (ready >= 0)
			note(w, DRILL_ROW_NOT_READY, ready, 0);
		note(w, DRILL_ROW_REPLACED, ready != 0 || !drill_app_is_replaced(&w->app, w->api),
		     0);
		if (turn % EXTEND_TURNS == 0)
			drill_app_extend(&w->app, w->api);
		sleep(1);
	}
	return NULL;
}

static int check_client(const struct drill_workloads *w, struct err *err)
{
	return w->ended ? err_set(err, w->why.kind, "%s: cannot measure from a pod: %s",
				  w->survivor->name, w->why.msg) :
			  0;
}

/* Returns a row that has failed lately, or else one that has not worked for long enough, or -1. */
static int find_unsteady(struct drill_workloads *w)
{
	auto_probe_log struct probe_log log = { 0 };
	int64_t since_ms = clock_ms() - CALM_MS;

	copy_log(w, &log);
	for (size_t i = 0; i < log.n; i++)
		if (log.v[i].result != PROBE_OK && log.v[i].ms + log.v[i].took_ms >= since_ms)
			return log.v[i].target;
	for (int row = 0; row < DRILL_ROWS; row++)
		if (!probe_count(&log, row, 0, since_ms).requests)
			return row;
	return -1;
}

static int wait_for_calm(struct drill_workloads *w, struct err *err)
{
	struct clock_poll poll = clock_poll_start(START_MS, 300);
	int row;

	if (RUN_AWAIT(w->app.run, &poll, (row = find_unsteady(w)) < 0 || w->ended))
		return check_client(w, err);
	return err_set(err, ERR_UNHEALTHY,
		       "%s: the test '%s' never passed for %d s in a row, so this "
		       "scenario has not begun; run 'hactl verify'",
		       w->survivor->name, drill_rows[row].lane, CALM_MS / 1000);
}

/* Prefers a worker, because applications run there. */
static struct node *find_survivor(const struct node *victim, struct err *err)
{
	struct run *r = victim->run;
	struct node *found = NULL;
	auto_json json_t *down = live_list_down(r, err);

	if (!down)
		return NULL;
	for (struct node *n = r->nodes; n < r->nodes + r->n; n++) {
		const struct kube_node *k = cluster_member(r, n->name);

		if (n != victim && n->remote && k && !kube_why_unready(down, n->name) &&
		    (!found || found->inv->control_plane))
			found = n;
	}
	if (!found)
		err_set(err, ERR_UNHEALTHY,
			"cannot measure from a pod: no node other than %s is Ready; run 'hactl "
			"verify'",
			victim->name);
	return found;
}

static int start(struct drill_workloads *w, const struct node *server, struct err *err)
{
	struct run *r = w->app.run;
	_Atomic enum remote_contact contact = REMOTE_SILENT;

	w->remote = r->opt.connect(r->opt.ctx, w->survivor->inv, w->survivor->address, &contact,
				   err);
	w->api = w->remote ? drill_client_api(r, server, &w->stop, err) : NULL;
	if (!w->api)
		return -1;
	w->has_client = pthread_create(&w->client, NULL, run_client, w) == 0;
	w->has_watcher = pthread_create(&w->watcher, NULL, watch_cluster, w) == 0;
	return w->has_client && w->has_watcher ? 0 :
						 err_set(err, ERR_FAILED, "cannot start a thread");
}

struct drill_workloads *drill_workloads_open(struct node *victim, const struct node *server,
					     struct err *err)
{
	struct drill_workloads *w = MUST(calloc(1, sizeof(*w)));

	pthread_mutex_init(&w->lock, NULL);
	w->survivor = find_survivor(victim, err);
	if (w->survivor && drill_app_create(&w->app, w->survivor, victim, err) == 0 &&
	    start(w, server, err) == 0 && wait_for_calm(w, err) == 0)
		return w;
	drill_workloads_close(w);
	return NULL;
}

/* If this fails, the client ends with its pod. */
static void stop_client(struct drill_workloads *w)
{
	struct clock_poll poll = clock_poll_start(SILENCE_MS, 100);
	auto_err struct err err = ERR_INIT;

	while (!w->pid && !w->ended && clock_poll_pause(&poll))
		;
	auto_free char *script = buf_text("kill %ld", (long)w->pid);
	const struct remote_cmd cmd = { .script = script, .timeout_ms = SILENCE_MS };

	if (w->pid > 1 && !w->ended && remote_check(w->survivor->remote, &cmd, NULL, &err) < 0)
		run_warn(w->survivor, "cannot stop the drill's client: %s", err.msg);
}

void drill_workloads_close(struct drill_workloads *w)
{
	if (!w)
		return;
	w->stop = 1;
	if (w->has_client)
		stop_client(w);
	if (w->has_watcher)
		pthread_join(w->watcher, NULL);
	drill_app_delete(&w->app);
	if (w->has_client)
		pthread_join(w->client, NULL);
	remote_close(w->remote);
	kube_close(w->api);
	err_clear(&w->why);
	probe_log_release(&w->log);
	pthread_mutex_destroy(&w->lock);
	free(w);
}

bool drill_workloads_done(struct drill_workloads *w, const struct drill_result *r)
{
	auto_probe_log struct probe_log log = { 0 };

	copy_log(w, &log);
	for (int row = 0; row < DRILL_ROWS && !w->ended; row++)
		if ((!r->restore_ms || drill_rows[row].measure != DRILL_EVENT) &&
		    drill_effect(&log, row, r->break_ms, clock_ms()).open)
			return false;
	return true;
}

int drill_workloads_read(struct drill_workloads *w, struct drill_result *r, struct err *err)
{
	if (check_client(w, err) < 0)
		return -1;
	r->seen_from = w->survivor->name;
	copy_log(w, &r->samples);
	return 0;
}
