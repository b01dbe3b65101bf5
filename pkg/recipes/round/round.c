#include "round/round.h"

#include <stdlib.h>
#include <string.h>

#include "cluster/etcd.h"
#include "cluster/live.h"
#include "cluster/serve.h"
#include "vip/vip.h"
#include "hosted/hosted.h"
#include "round/dns.h"
#include "round/outage.h"
#include "round/service.h"
#include "round/window.h"
#include "steps/steps.h"

/* ---- the order ---- */

struct place {
	struct node *node;
	int rank;
};

static int by_rank(const void *a, const void *b)
{
	const struct place *x = a, *y = b;

	return x->rank != y->rank ? x->rank - y->rank : (x->node > y->node) - (x->node < y->node);
}

static int rank_of(struct node *n, const struct cluster_etcd *e)
{
	const struct etcd_member *m = cluster_etcd_member(e, n);
	auto_err struct err ignored = ERR_INIT;

	if (n->inv->is_etcd)
		return m && m->id == e->leader ? -1 : m && m->runs ? -2 : -3;
	if (!n->inv->control_plane)
		return 4;
	if (live_is_down(n, LIVE_API))
		return 0;
	if (run_has_vip(n->run) && vip_ask_holds(n, &ignored) > 0) /* it may have moved */
		return 3;
	return m && m->id == e->leader ? 2 : 1;
}

/* Returns the targets in the order of the round. The caller frees the list. */
static struct place *order(struct run *r, const struct round *round, size_t *n)
{
	auto_cluster_etcd struct cluster_etcd e = { .voting = 0 };
	struct place *list = MUST(calloc(r->n + r->netcd + 1, sizeof(*list)));
	auto_err struct err ignored = ERR_INIT;

	if (r->now->api) {
		live_settle_servers(r);
		(void)!live_etcd(r, &e, &ignored);
	}
	for (size_t i = round->skips_nodes ? r->n : 0;
	     i < r->n + (round->takes_etcd ? r->netcd : 0); i++)
		if (r->nodes[i].target && r->nodes[i].remote)
			list[(*n)++] = (struct place){ &r->nodes[i],
						       r->now->api ? rank_of(&r->nodes[i], &e) :
								     0 };
	qsort(list, *n, sizeof(*list), by_rank);
	return list;
}

/* ---- one node ---- */

static int look_others(struct node *n, struct err *err)
{
	auto_strs struct strs sick = STRS_INIT;
	struct run *r = n->run;

	if (cluster_wait_healthy(r, n, err) < 0)
		return -1;
	for (const struct node *o = r->nodes; o < r->nodes + r->n && !r->opt.allows_outage; o++)
		if (o->skipped && o->inv->control_plane && cluster_is_unserved(r, n, &sick))
			return err_set(
				err, ERR_UNHEALTHY,
				"no other API server answers; repair %s, or use --allow-outage",
				o->name);
	return 0;
}

/* An API server that has just started is slow until it has read everything. HAProxy would already
 * use it. */
static int wait_until_calm(struct node *n, struct err *err)
{
	static const char script[] = "idle() { read -r _ _ _ _ idle _ </proc/stat; }\n"
				     "for try in 1 2 3 4 5 6 7 8 9 10; do\n"
				     "	idle && before=$idle && sleep 1 && idle\n"
				     "	[ $((idle - before)) -lt $((10 * $(nproc))) ] || break # a "
				     "tenth of its time\n"
				     "done\n";

	return remote_check(n->remote, &(struct remote_cmd){ .script = script }, NULL, err);
}

static int await_member(struct node *n, struct err *err)
{
	struct clock_poll poll = run_poll(n->run, n->run->inv->timeouts.ready_ms, 300);

	if (RUN_RETRY(n->run, &poll, cluster_ask_member(n, err) > 0 ? 0 : -1, err) < 0)
		return node_explain(n, err);
	return 0;
}

static int look_all(struct node *n, struct err *err)
{
	if (n->inv->is_etcd)
		return await_member(n, err);
	if (cluster_wait_healthy(n->run, NULL, err) < 0)
		return -1;
	return run_has_haproxy(n->run) && n->rests ? wait_until_calm(n, err) : 0;
}

int round_can_spare(const struct node *n, struct err *err)
{
	auto_err struct err why = ERR_INIT;

	if (cluster_can_spare(n, &why) == 0)
		return 0;
	return err_set(err, why.kind, "%s%s", why.msg,
		       why.kind == ERR_QUORUM ? "; use --allow-outage to accept that" : "");
}

static int check_others(struct node *n, struct err *err)
{
	static const struct step others = {
		.name = "others-healthy",
		.doing = "checking that the other control-plane nodes are healthy",
		.check = look_others,
	};

	if (n->inv->control_plane && run_step(n, &others, err) < 0)
		return -1;
	return n->run->opt.allows_outage ? 0 : round_can_spare(n, err);
}

static bool has_stand_in(const struct node *n)
{
	size_t others = n->run->inv->ncontrol_plane - 1;

	for (const struct node *o = n->run->nodes; o < n->run->nodes + n->run->n; o++)
		others -= o != n && o->inv->control_plane && o->skipped &&
			  !o->facts.has_apiserver_manifest;
	return others;
}

static bool spreads_dns(const struct round *round)
{
	return !round->restarts_nothing && round->pods != STEPS_PODS_HURRY;
}

static int prepare(struct node *n, const struct round *round, bool drains, struct err *err)
{
	if (check_others(n, err) < 0)
		return -1;
	/* while pods leave, a kubelet that was just upgraded may have restarted another API
	 * server */
	if (drains && (round_drain(n, err) < 0 || check_others(n, err) < 0))
		return -1;
	if (n->inv->is_etcd)
		return round_yield(n, err);
	if (hosted_make_way(n, err) < 0)
		return -1;
	if (!n->inv->control_plane || !has_stand_in(n))
		return 0;
	n->rests = true;
	if (vip_balance(n->run, err) < 0 || round_yield(n, err) < 0)
		return -1;
	return round->restarts_nothing ? 0 : round_yield_leases(n, err);
}

/* Without its API server, the node has only its etcd member to lose. */
static int repair(struct node *n, const struct round *round, struct err *err)
{
	auto_err struct err why = ERR_INIT;
	struct run *r = n->run;

	if (!r->opt.allows_outage && r->inv->ncontrol_plane > 1 && round_can_spare(n, &why) < 0 &&
	    !live_is_down(n, LIVE_MEMBER))
		return err_set(err, why.kind, "%s", why.msg);
	return round->work(n, err);
}

static int run_check(struct node *n, struct err *err)
{
	/* that of a node's shell does not have all */
	auto_free char *path =
		buf_text("%s:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
			 getenv("PATH") ? getenv("PATH") : "/bin");
	const struct remote_var vars[] = { { "PATH", path }, { NULL, NULL } };
	struct remote *here = remote_local();
	int rc;

	here->root = REMOTE_ROOT_NONE;
	rc = remote_check(here,
			  &(struct remote_cmd){ .script = n->run->opt.check,
						.vars = vars,
						.timeout_ms = REMOTE_NO_TIMEOUT,
						.name = "check" },
			  NULL, err);
	remote_close(here);
	return rc < 0 ? err_wrap(err, "--check") : 0;
}

/* It may only have missed the other workers of the window. */
static int look_check(struct node *n, struct err *err)
{
	if (run_check(n, err) == 0)
		return 0;
	if (!round_await_others())
		return -1;
	err_clear(err);
	return run_check(n, err);
}

/* Makes the node available again. */
static int give_back(struct node *n, bool drained, struct err *err)
{
	int rc = round_claim(n, err);

	n->rests = false;
	if (n->inv->control_plane && vip_balance(n->run, err) < 0)
		rc = -1;
	return (drained && round_uncordon(n, err) < 0) || rc < 0 ? -1 : 0;
}

/* A dry run leaves the work undone, and must not show it twice. */
static int count_work(struct node *n, const struct round *round, struct err *err)
{
	int count = n->run->dry_run && n->shown == round ? 0 : run_rehearse(n, round->work, err);

	if (count > 0)
		n->shown = round;
	return count;
}

/* Before the work. ready gets the pods to wait for afterwards, and may be NULL. */
static int spare_pods(struct node *n, const struct round *round, struct strs *ready,
		      struct err *err)
{
	if (ready)
		steps_list_ready_pods(n, ready);
	if (ready && ready->n > 1 && spreads_dns(round) && round_spread_dns(n, err) < 0)
		return -1;
	if (round->stops_managers && round->serves(n) && round->stops_managers(n))
		return round_yield_leases(n, err);
	return 0;
}

/* Returns 1 if the node needed anything. */
static int work_on(struct node *n, const struct round *round, struct proof *proof,
		   struct strs *ready, struct err *err)
{
	static const struct step healthy = {
		.name = "healthy",
		.doing = "waiting until the control plane is healthy",
		.check = look_all,
		.live = true,
	};
	bool drains = round->drains && !n->inv->is_etcd && round->drains(n),
	     serves = round->serves && round->serves(n);
	auto_err struct err later = ERR_INIT;
	int rc = count_work(n, round, err);
	bool is_broken;

	if (rc <= 0)
		return rc;
	if (proof && !n->inv->is_etcd)
		proof_baseline(proof, n);
	n->steady_ms = 0;
	is_broken = round->repairs && n->inv->control_plane && live_is_down(n, LIVE_API);
	if (!n->run->dry_run && !is_broken && spare_pods(n, round, ready, err) < 0)
		return -1;
	if (serves && !drains)
		return round->work(n, err) < 0 || round_await_ended(n, err) < 0 ? -1 : 1;
	if (is_broken)
		return repair(n, round, err) < 0 ? -1 : 1;
	rc = serves ? round_drain(n, err) : prepare(n, round, drains, err);
	if (rc == 0)
		rc = round->work(n, err);
	if (rc == 0 && round->overlaps && !n->inv->is_etcd &&
	    work_on(n, round->next, proof, NULL, err) < 0)
		rc = -1;
	if (rc == 0 && run_is_core(n))
		rc = run_step(n, &healthy, err) < 0 ? -1 : round_await_ended(n, err);
	if (rc == 0 && !round->repairs && *n->started && cluster_lists(n)) /* its kubelet */
		rc = steps_wait_ready(n, err);
	if (rc == 0)
		return give_back(n, drains, err) < 0 ? -1 : 1;
	round_doubt();
	(void)!give_back(n, drains, &later);
	return -1;
}

int round_run_check(struct node *n, struct err *err)
{
	static const struct step check = {
		.name = "check",
		.doing = "running --check",
		.check = look_check,
		.live = true,
	};

	return n->run->opt.check ? run_step(n, &check, err) : 0;
}

/* What all rounds of one round_each() share. */
struct trip {
	const struct round *round; /* the present one */
	pthread_mutex_t checking;  /* opt.check runs once at a time */
	_Atomic bool has_worked;
	int *left;           /* see struct round_workers */
	struct proof *proof; /* NULL if there is none */
	const struct proof_change *change;
};

/* Returns 1 if the node needed anything. */
static int visit(struct node *n, void *trip, struct err *err)
{
	struct trip *t = trip;
	auto_strs struct strs ready = STRS_INIT;
	int rc = work_on(n, t->round, t->proof, &ready, err);

	t->has_worked |= rc != 0;
	if (rc <= 0)
		return rc;
	if (t->proof && !n->inv->is_etcd && proof_node(t->proof, n, t->change, err) < 0)
		return -1;
	if (steps_await_pods(n, &ready, t->round->pods, err) < 0)
		return -1;
	round_set_blocked(true);
	pthread_mutex_lock(&t->checking);
	rc = round_run_check(n, err);
	pthread_mutex_unlock(&t->checking);
	if (rc == 0 && t->round->finished)
		rc = t->round->finished(n, err);
	return rc < 0 ? -1 : 1;
}

/* Returns 1 if a node needs work after the pause. */
static int visit_in_turn(struct node **nodes, size_t n, struct trip *t, struct err *err)
{
	for (size_t i = 0; i < n; i++) {
		bool has_paused = *t->left < 0;
		int todo = has_paused ? run_rehearse(nodes[i], t->round->work, err) :
					visit(nodes[i], t, err);

		if (todo < 0)
			return -1;
		if (todo && has_paused)
			return 1;
		if (todo && *t->left > 0 && !--*t->left)
			*t->left = -1;
	}
	return 0;
}

static int visit_workers(struct run *r, struct node **nodes, size_t n, struct trip *t,
			 struct err *err)
{
	const struct round_workers workers = { nodes, n, visit, t, t->round->drains, t->left };
	int begun = n > 1 && r->now->api && !r->dry_run && !t->round->next ?
			    round_slide(r, &workers, err) :
			    0;

	if (begun < 0)
		return -1;
	return visit_in_turn(nodes + begun, n - (size_t)begun, t, err);
}

static int go_round(struct run *r, struct trip *t, struct err *err)
{
	size_t n = 0, servers = 0;
	auto_free struct place *list = order(r, t->round, &n);
	auto_free struct node **nodes = MUST(calloc(n + 1, sizeof(struct node *)));
	int rc;

	if (t->round->begin && run_live(r, t->round->begin, err) < 0)
		return -1;
	for (size_t i = 0; i < n; i++) {
		nodes[i] = list[i].node;
		servers += run_is_core(nodes[i]);
	}
	rc = visit_in_turn(nodes, servers, t, err);
	return rc ? rc : visit_workers(r, nodes + servers, n - servers, t, err);
}

static bool always(const struct node *)
{
	return true;
}

int round_kubelets(struct run *r, run_pick *pick, run_work *work, enum steps_pods pods,
		   struct err *err)
{
	const struct round round = { .work = work, .serves = always, .pods = pods };
	struct trip t = { .round = &round,
			  .checking = PTHREAD_MUTEX_INITIALIZER,
			  .left = &(int){ 0 } };
	auto_free struct node **nodes = MUST(calloc(r->n + 1, sizeof(struct node *)));
	size_t n = 0, servers = 0;

	for (struct node *o = r->nodes; o < r->nodes + r->n; o++) {
		if (!o->remote || !pick(o))
			continue;
		o->shown = NULL;
		nodes[n++] = o;
		servers += o->inv->control_plane;
	}
	if (visit_in_turn(nodes, servers, &t, err) < 0)
		return -1;
	return visit_workers(r, nodes + servers, n - servers, &t, err);
}

static void tell_order(struct run *r, const struct round *round)
{
	size_t n = 0;
	auto_free struct place *list = order(r, round, &n);
	auto_strs struct strs names = STRS_INIT;
	int servers = 0;

	for (size_t i = 0; i < n; i++) {
		strs_add(&names, list[i].node->name);
		servers += list[i].node->inv->control_plane;
	}
	auto_free char *text = strs_join(&names, ", ");

	if (n > 1)
		run_note(&r->all, "in this order: %s%s", text,
			 servers > 1 ? "; it changes if the VIP or etcd's leader moves" : "");
	if (r->opt.upgrade.pause_after)
		run_note(&r->all,
			 "would pause after %d of them; these are the steps of the whole upgrade",
			 r->opt.upgrade.pause_after);
}

static int go_rounds(struct run *r, struct trip *t, struct err *err)
{
	int rc = 0;

	for (; t->round && rc == 0; t->round = t->round->next)
		rc = go_round(r, t, err);
	return rc;
}

int round_each(struct run *r, const struct round *round, struct err *err)
{
	int64_t since_ms = clock_ms();
	int rc, never = 0;
	auto_proof struct proof *proof = round->proves && !round->proof ? proof_new(r) : NULL;
	struct trip t = { .round = round,
			  .checking = PTHREAD_MUTEX_INITIALIZER,
			  .left = r->dry_run ? &never : &r->opt.upgrade.pause_after,
			  .proof = r->dry_run   ? NULL :
				   round->proof ?:
						  proof,
			  .change = round->proves };
	struct round_service service = { NULL, NULL };
	struct probe *p;

	if (r->dry_run) {
		tell_order(r, round);
		return go_rounds(r, &t, err);
	}
	run_phase(r, "round");
	if (round_run_check(&r->all, err) < 0)
		return -1;
	round_note_service(r, &service);
	p = round_watch_api(r);
	rc = go_rounds(r, &t, err);
	if (t.has_worked)
		round_tell_outage(r, p, since_ms);
	else
		probe_close(p);
	if (rc >= 0 && t.has_worked && round_await_service(r, &service, err) < 0)
		rc = -1;
	round_service_release(&service);
	if (rc == 0 && t.has_worked && spreads_dns(round))
		return round_spread_dns(&r->all, err);
	return rc;
}
