/* Checks the whole cluster: asks each node in its own thread, then combines the answers. */
#include <string.h>
#include <time.h>

#include "base/clock.h"
#include "cluster/clock.h"
#include "cluster/endpoint.h"
#include "status/cures.h"
#include "status/look.h"
#include "status/status.h"

void status_init(struct status *st, struct run *run)
{
	*st = (struct status){
		.run = run, .inv = run->inv, .n = run->n, .machines = run->n + run->netcd
	};
	st->nodes = calloc(st->machines + 1, sizeof(*st->nodes));
	if (!st->nodes)
		abort();
	for (size_t i = 0; i < st->machines; i++) {
		st->nodes[i] = (struct status_node){ .node = &run->nodes[i],
						     .inv = run->nodes[i].inv,
						     .all = st };
		run->nodes[i].status = &st->nodes[i];
	}
}

static void forget(struct status *st)
{
	for (size_t i = 0; i < st->machines; i++)
		status_forget(&st->nodes[i]);
	status_reply_set(&st->endpoint, STATUS_UNASKED, 0, NULL);
	cluster_etcd_release(&st->etcd);
	hosted_release_view(&st->replicas);
	json_decref(TAKE(st->guests));
	json_decref(TAKE(st->unready));
	begun_release(&st->unfinished);
	strs_release(&st->dns_nodes);
	json_decref(TAKE(st->dns_pods));
	strs_release(&st->unchecked);
	strs_release(&st->forbidden);
	free(TAKE(st->blindness));
	st->local_api = (struct proxy_service){ 0 };
	st->local_dns = (struct addons_dns){ 0 };
	buf_release(&st->next_release);
	buf_release(&st->kubelet_settings);
	st->listed_known = st->has_cluster = st->has_daemons = false;
	st->leader = NULL;
	st->reached = 0;
	st->scheduler_s = st->manager_s = 0;
	st->holders = -1;
}

void status_release(struct status *st)
{
	forget(st);
	for (size_t i = 0; i < st->machines; i++)
		st->nodes[i].node->status = NULL;
	free(st->nodes);
	strs_release(&st->tried);
	strs_release(&st->refused);
	*st = (struct status){ 0 };
}

static void *watch(void *data)
{
	struct status_watchdog *w = data;

	while (!run_stopped(w->run) && clock_ms() < w->deadline_ms) {
		int64_t wake = clock_wall_ms() + 20;

		if (sem_timedwait(&w->ended,
				  &(struct timespec){ wake / 1000, wake % 1000 * 1000000 }) == 0)
			return NULL;
	}
	remote_interrupt(true);
	return NULL;
}

void status_watchdog_start(struct status_watchdog *w, const struct run *run, int64_t deadline_ms)
{
	*w = (struct status_watchdog){ .run = run, .deadline_ms = deadline_ms };
	sem_init(&w->ended, 0, 0);
	w->started = pthread_create(&w->thread, NULL, watch, w) == 0;
}

void status_watchdog_stop(struct status_watchdog *w)
{
	sem_post(&w->ended);
	if (w->started)
		pthread_join(w->thread, NULL);
	sem_destroy(&w->ended);
	if (!run_stopped(w->run))
		remote_interrupt(false);
}

static void ask_nodes(struct status *st, int64_t deadline_ms)
{
	auto_err struct err none = ERR_INIT;
	struct status_watchdog w;

	for (size_t i = 0; i < st->machines; i++)
		st->nodes[i].deadline_ms = deadline_ms;
	status_watchdog_start(&w, st->run, deadline_ms);
	(void)!run_each_machine(st->run, NULL, (int)st->machines, status_ask_node, &none);
	status_watchdog_stop(&w);
}

static void follow_endpoint(struct status *st)
{
	for (struct status_node *n = st->nodes; n < st->nodes + st->n && st->inv->former_endpoint;
	     n++)
		if (n->api.answer == STATUS_OK && n->admin_conf.len &&
		    cluster_find_endpoint(n->node, &n->admin_conf))
			break;
	cluster_follow_endpoint(st->run);
	st->inv = st->run->inv;
}

static void resolve(struct status *st)
{
	auto_err struct err none = ERR_INIT;

	cluster_resolve(st->run, &none);
}

void status_look(struct status *st)
{
	int nodes_ms = st->nodes_ms ? st->nodes_ms : STATUS_NODES_MS, slow_ms;
	int64_t since = clock_ms();

	forget(st);
	problem_forget(st->run);
	kube_nodes_release(&st->run->now->members);
	st->now = (int64_t)time(NULL);
	slow_ms = status_log_in_slowly(st);
	st->deadline_ms = clock_ms() + (slow_ms > nodes_ms ? slow_ms : nodes_ms);
	ask_nodes(st, st->deadline_ms);
	st->deadline_ms += (int64_t)STATUS_REST_MS * nodes_ms / STATUS_NODES_MS;
	run_find_missed(st->run);
	(void)run_find_plane(st->run); /* the nodes with a control plane have used their own */
	resolve(st);
	follow_endpoint(st);
	st->now -= cluster_own_clock_ms(st->run) / 1000;
	for (size_t i = 0; i < st->n; i++)
		st->reached += st->nodes[i].ssh.answer == STATUS_OK;
	if (st->run->hosts)
		status_ask_hosted(st);
	else
		status_ask_endpoint(st, clock_ms() + (int64_t)STATUS_ENDPOINT_MS * nodes_ms /
							     STATUS_NODES_MS);
	for (size_t i = 0; i < st->machines; i++)
		status_wipe_keys(&st->nodes[i]);
	status_combine(st);
	status_judge(st);
	kube_close(TAKE(st->api));
	if (!st->listed_known)
		begun_read(st->run, NULL, &st->unfinished);
	begun_report(&st->unfinished);
	if (st->with_guards && st->has_cluster)
		status_judge_guards(st);
	status_advise(st);
	st->took_ms = (int)(clock_ms() - since);
}
