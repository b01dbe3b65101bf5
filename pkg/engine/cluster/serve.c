/* Whether the cluster can do without a node for a while, or for good. */
#include <string.h>

#include "cluster/etcd.h"
#include "cluster/live.h"
#include "cluster/serve.h"
#include "ha/ha.h"

#define ANSWER_MS 3000
#define SLOW_MS 20000
#define PATIENCE_MS (4 * 60 * 1000) /* for a control plane that starts on a slow machine */

/* /readyz also checks etcd, and fails as soon as the server shuts down. */
int cluster_check_api(const struct node *n, struct err *err)
{
	auto_kube struct kube *k = cluster_open_server(n);

	return kube_healthy(k, ANSWER_MS, err);
}

bool cluster_is_only_slow(const struct node *n)
{
	auto_kube struct kube *k = cluster_open_server(n);
	auto_err struct err ignored = ERR_INIT;

	return kube_healthy(k, SLOW_MS, &ignored) == 0;
}

int cluster_served(struct node *n, int64_t *expires, struct err *err)
{
	auto_kube struct kube *k = cluster_open_server(n);

	return kube_served(k, ANSWER_MS, expires, err);
}

int cluster_count_serving(struct run *r, const struct node *but, struct strs *sick)
{
	int serving = 0;

	strs_release(sick);
	*sick = (struct strs)STRS_INIT;
	for (size_t i = 0; i < r->n; i++) {
		struct node *n = &r->nodes[i];
		auto_err struct err why = ERR_INIT;

		if (!n->inv->control_plane || n == but || n->leaving || n->skipped)
			continue;
		if (n->would_join || live_ask(n, LIVE_API, &why) > 0)
			serving++;
		else
			strs_printf(sick, "%s: %s", n->name, why.msg);
	}
	if (sick->n)
		run_saw("%s", sick->v[0]);
	return serving;
}

/* Returns a control-plane node that this run could not connect to and that serves no API, or
 * NULL. */
static const struct node *find_off(struct run *r, const struct node *but)
{
	for (struct node *n = r->nodes; n < r->nodes + r->n; n++)
		if (n->inv->control_plane && n != but && !n->leaving && !n->remote &&
		    live_is_down(n, LIVE_API))
			return n;
	return NULL;
}

struct servers {
	struct run *run;
	const struct node *but; /* may be NULL */
	bool asks_all;          /* that one, too */
	struct strs *sick;
};

static bool none_serves(void *ctx)
{
	const struct servers *s = ctx;
	auto_err struct err ignored = ERR_INIT;

	return !cluster_count_serving(s->run, s->but, s->sick) &&
	       !(s->asks_all && s->but && live_ask(s->but, LIVE_API, &ignored) > 0);
}

bool cluster_is_unserved(struct run *r, const struct node *but, struct strs *sick)
{
	return live_lasts(r, none_serves, &(struct servers){ r, but, false, sick });
}

int cluster_wait_healthy(struct run *r, struct node *but, struct err *err)
{
	const struct node *off = find_off(r, but);
	struct clock_poll poll = run_guard_poll(r, PATIENCE_MS, LIVE_LAST_MS, 1000);
	auto_strs struct strs sick = STRS_INIT;
	struct servers all = { r, but, true, &sick };

	if (off)
		return err_set(err, ERR_UNHEALTHY,
			       "%s is unreachable; start it first or, if it is gone for good, run "
			       "'hactl remove --dead %s'",
			       off->name, off->name);
	if (RUN_AWAIT(r, &poll, live_lasts(r, none_serves, &all) || !sick.n))
		return 0;
	if (run_stopped(r))
		return err_set(err, ERR_INTERRUPTED,
			       "interrupted while waiting for the other nodes");
	auto_free char *list = strs_join(&sick, "; ");

	return err_set(err, ERR_UNHEALTHY, "not all other control-plane nodes are healthy: %s",
		       list);
}

/* Counts the members as they would be if a dry run had made its changes. */
static void count_planned(const struct run *r, const struct node *but, struct cluster_etcd *e)
{
	for (const struct node *n = r->nodes; n < run_end(r); n++) {
		const struct etcd_member *m = cluster_etcd_member(e, n);

		if (n == but || !(n->inv->is_etcd || run_holds_member(n)))
			continue;
		if (n->would_join && !m) {
			e->voting++;
			e->running++;
		} else if (n->would_leave && m && !m->learner) {
			e->voting--;
			e->running -= m->runs;
		}
	}
}

/* lasting: the node leaves for good. Sets *silent if a member does not answer. */
static int ask_quorum(const struct node *n, bool lasting, bool *silent, struct err *err)
{
	auto_cluster_etcd struct cluster_etcd e = { .voting = 0 };
	const struct etcd_member *m;
	bool runs;

	if (!run_holds_member(n))
		return 0;
	*silent = true;
	if (cluster_ask_etcd(n->run, &e, err) < 0)
		return err_wrap(err, "cannot tell whether etcd survives without %s", n->name);
	count_planned(n->run, n, &e);
	*silent = e.running < e.voting;
	m = cluster_etcd_member(&e, n);
	runs = m && m->runs;
	/* A member that matches no node may be its own, and may run although it cannot be asked. */
	if (m ? m->learner : !n->facts.has_etcd_manifest || !cluster_unknown_member(n->run, &e))
		return 0;
	if (lasting && m)
		return ha_can_remove_member(e.voting, e.running, runs, err);
	if (ha_survives_now(e.voting, e.running - runs) >= 0)
		return 0;
	return err_set(err, ERR_QUORUM,
		       "%d of %d etcd members answer, and without %s etcd would lose its quorum",
		       e.running, e.voting, n->name);
}

/* A silent member may only be slow. */
static int check_quorum(const struct node *n, bool lasting, struct err *err)
{
	struct clock_poll poll = run_poll(n->run, LIVE_LAST_MS, 1000);
	struct err why = ERR_INIT;
	bool silent = false;

	while (ask_quorum(n, lasting, &silent, &why) < 0) {
		run_saw("%s", why.msg);
		if (!silent || !run_pause(n->run, &poll)) {
			*err = why;
			return -1;
		}
		err_clear(&why);
	}
	return 0;
}

int cluster_can_spare(const struct node *n, struct err *err)
{
	if (n->run->inv->ncontrol_plane == 1 && n->inv->control_plane)
		return err_set(err, ERR_QUORUM,
			       "%s is the only control-plane node; without it, there is no API",
			       n->name);
	return check_quorum(n, false, err);
}

/* A member of etcd is no use without an API server. */
static int check_others(const struct node *n, struct err *err)
{
	struct clock_poll poll = run_poll(n->run, LIVE_LAST_MS, 1000);
	auto_strs struct strs sick = STRS_INIT;

	if (RUN_AWAIT(n->run, &poll, cluster_count_serving(n->run, n, &sick)))
		return 0;
	auto_free char *list = strs_join(&sick, "; ");

	return err_set(err, ERR_UNHEALTHY, "without %s, no API server would be left: %s", n->name,
		       list);
}

int cluster_can_lose(const struct node *n, struct err *err)
{
	if (check_quorum(n, true, err) < 0)
		return -1;
	/* while etcd moves, a member leaves without its API server */
	bool stays = run_plane(n->run)->moves_etcd && !n->leaving;

	return n->inv->control_plane && !stays ? check_others(n, err) : 0;
}

/* If etcd cannot be asked, nodes may still join: etcd itself refuses harmful changes, only later
 * and with another message. */
static int look_quorum(struct node *all, struct err *err)
{
	auto_cluster_etcd struct cluster_etcd e = { .voting = 0 };
	auto_err struct err why = ERR_INIT;

	if (run_plane(all->run)->external_etcd)
		return 0;
	if (live_etcd(all->run, &e, &why) < 0) {
		run_note(all, "cannot tell whether etcd survives another failure: %s", why.msg);
		return 0;
	}
	count_planned(all->run, NULL, &e);
	return ha_can_add_member(e.voting, e.running, err);
}

int cluster_check_quorum(struct run *r, struct err *err)
{
	static const struct step step = {
		.name = "quorum",
		.doing = "checking etcd's quorum",
		.check = look_quorum,
	};

	return run_step(&r->all, &step, err);
}
