#include "cluster/etcd.h"
#include "cluster/live.h"
#include "cluster/serve.h"
#include "drill/break.h"
#include "drill/client.h"
#include "drill/holder.h"
#include "drill/state.h"
#include "drill/watch.h"
#include "drill/workloads.h"
#include "run/connect.h"

/* The endpoint has recovered once it has answered for this long. */
#define STEADY_MS 3000
#define FRESH_MS 600
#define BROKEN_AT_LEAST_MS 8000
#define STRIKE_MS 45000
#define WHOLE_MS 240000
#define BOOT_MS 900000
/* How much longer the timer on the node waits than hactl. */
#define SPARE_S 15
#define SSH_MS 3000
#define HOLDER_TRIES 3

static void say(const struct drill *d, const struct drill_result *r, const char *node,
		const char *text)
{
	if (d->opt.say)
		d->opt.say(d->opt.ctx, drill_kind_name(r->kind), node, text);
}

/* ---- waiting ---- */

static bool is_steady(struct drill *d, unsigned target, int64_t since_ms)
{
	auto_probe_log struct probe_log l = { 0 };

	drill_read(d, since_ms, &l);
	return target < drill_first_target(d) ||
	       probe_steady(&l, target, since_ms, clock_ms() - FRESH_MS);
}

/* Checks the endpoint and all nodes except one, which is broken. */
static bool all_steady(struct drill *d, int64_t since_ms, int except)
{
	for (size_t i = 0; i <= d->n; i++)
		if ((int)i != except + 1 && !is_steady(d, (unsigned)i, since_ms))
			return false;
	return true;
}

static bool has_failed(struct drill *d, unsigned target, int64_t since_ms)
{
	auto_probe_log struct probe_log l = { 0 };

	drill_read(d, since_ms, &l);
	return probe_count(&l, target, since_ms, INT64_MAX).failed > 0;
}

static int interrupted(const struct drill_result *r, struct err *err)
{
	return err_set(err, ERR_INTERRUPTED, "interrupted in scenario '%s'",
		       drill_kind_name(r->kind));
}

static int wait_for_calm(struct drill *d, const struct drill_result *r, struct err *err)
{
	struct clock_poll poll = clock_poll_start(WHOLE_MS / 8, 100);

	if (RUN_AWAIT(d->run, &poll,
		      clock_ms() - d->open_ms > STEADY_MS &&
			      all_steady(d, clock_ms() - STEADY_MS, DRILL_NOBODY)))
		return 0;
	if (run_stopped(d->run))
		return interrupted(r, err);
	return err_set(err, ERR_UNHEALTHY,
		       "%s%sthe API servers never answered for %d s in a row, so this scenario "
		       "has not begun; check 'hactl status'",
		       drill_first_target(d) ? "" : d->run->inv->endpoint,
		       drill_first_target(d) ? "" : " and ", STEADY_MS / 1000);
}

/* Returns true once the broken part no longer answers. */
static bool has_struck(struct drill *d, const struct drill_result *r)
{
	const struct remote_cmd nothing = { .script = "true", .timeout_ms = SSH_MS };
	auto_err struct err ignored = ERR_INIT;

	if (drill_worker(d)) /* a cut of the network spares SSH */
		return !drill_traits[r->kind].boots ||
		       remote_check(drill_worker(d)->remote, &nothing, NULL, &ignored) < 0;
	return !drill_traits[r->kind].takes_api ||
	       has_failed(d, (unsigned)r->node + 1, r->break_ms);
}

static int wait_for_strike(struct drill *d, struct drill_result *r, struct err *err)
{
	int limit_ms = STRIKE_MS + (r->kind == DRILL_REBOOT ? d->run->inv->shutdown_ms : 0);
	struct clock_poll poll = clock_poll_start(limit_ms, 50);

	if (RUN_AWAIT(d->run, &poll, has_struck(d, r))) {
		r->struck_ms = clock_ms();
		return 0;
	}
	if (run_stopped(d->run))
		return interrupted(r, err);
	return err_set(err, ERR_FAILED, "%s%s still works %d s after it was stopped",
		       drill_worker(d) ? "" : "the API server on ", d->nodes[r->node]->name,
		       limit_ms / 1000);
}

/* Its earlier system may accept logins for a while. */
static int await_boot(struct drill *d, struct drill_result *r, struct err *err)
{
	const struct remote_cmd cmd = { .script = "[ ! -e " DRILL_REBOOTS " ]",
					.timeout_ms = SSH_MS };
	struct clock_poll poll = clock_poll_start(BOOT_MS, 1000);
	struct node *n = d->nodes[r->node];

	while (node_renew(n, err) < 0 || remote_check(n->remote, &cmd, NULL, err) < 0) {
		if (!run_pause(d->run, &poll) && !run_stopped(d->run))
			return err_wrap(err, "%s did not come back after its reboot", n->name);
		err_clear(err);
		if (run_stopped(d->run))
			return interrupted(r, err);
	}
	return 0;
}

static bool has_recovered(struct drill *d, struct drill_result *r)
{
	int64_t now = clock_ms();

	return now - r->struck_ms >= BROKEN_AT_LEAST_MS && is_steady(d, 0, now - STEADY_MS) &&
	       (!d->workloads || drill_workloads_done(d->workloads, r));
}

/* Waits until the endpoint and the workloads have recovered, or hold_ms have passed. */
static int watch_broken(struct drill *d, struct drill_result *r, struct err *err)
{
	struct clock_poll poll;

	if (wait_for_strike(d, r, err) < 0)
		return -1;
	if (r->kind == DRILL_REBOOT)
		return await_boot(d, r, err);
	poll = clock_poll_start(d->opt.hold_ms, d->workloads ? 500 : 100);
	RUN_AWAIT(d->run, &poll, has_recovered(d, r));
	return run_stopped(d->run) ? interrupted(r, err) : 0;
}

static bool is_whole(struct drill *d, struct drill_result *r)
{
	struct node *n = d->nodes[r->node];
	auto_err struct err err = ERR_INIT;

	if (drill_traits[r->kind].boots && !d->booted && node_renew(n, &err) < 0)
		return false;
	d->booted = true;
	if (drill_worker(d))
		return drill_check_worker(n, &err) == 0;
	return all_steady(d, clock_ms() - STEADY_MS, DRILL_NOBODY) &&
	       cluster_check_api(n, &err) == 0 && node_read_facts(n, false, 0, &err) == 0 &&
	       (!run_has_vip(d->run) || live_ask(n, LIVE_KEEPALIVED, &err) > 0);
}

static bool has_settled(struct drill *d, const struct drill_result *r)
{
	return clock_ms() - r->whole_ms >= d->opt.settle_ms &&
	       (r->kind != DRILL_REBOOT || !d->workloads || drill_workloads_done(d->workloads, r));
}

static int watch_restored(struct drill *d, struct drill_result *r, struct err *err)
{
	struct clock_poll poll = clock_poll_start(drill_traits[r->kind].boots ? BOOT_MS : WHOLE_MS,
						  200);
	bool whole;

	d->booted = false;
	whole = RUN_AWAIT(d->run, &poll, is_whole(d, r));
	if (!whole && !run_stopped(d->run))
		return err_set(
			err, ERR_UNHEALTHY,
			"%s was restored, but is not healthy after %d s; check 'hactl status'",
			d->nodes[r->node]->name,
			(drill_traits[r->kind].boots ? BOOT_MS : WHOLE_MS) / 1000);
	if (whole) {
		r->whole_ms = clock_ms();
		run_lock_again(d->nodes[r->node]);
		poll = clock_poll_start(d->opt.settle_ms + d->opt.hold_ms, 200);
		RUN_AWAIT(d->run, &poll, has_settled(d, r));
	}
	return run_stopped(d->run) ? interrupted(r, err) : 0;
}

/* ---- the result ---- */

/* Returns the node whose claim to hold the VIP does not count: it is cut off or has no power. */
static int unseen(const struct drill_result *r)
{
	return drill_traits[r->kind].cuts_off ? r->node : DRILL_NOBODY;
}

static void evaluate(struct drill *d, struct drill_result *r)
{
	struct drill_holdings h = drill_watch_read(d->watch);
	auto_probe_log struct probe_log l = { 0 };
	auto_probe_gaps struct probe_gaps silent = { 0 };

	r->end_ms = clock_ms();
	drill_read(d, r->begin_ms, &l);
	probe_outages(&l, r->break_ms, r->end_ms, PROBE_GONE, &r->broken);
	probe_gaps_split(&r->broken, r->restore_ms, &r->restored);
	probe_outages(&l, r->break_ms, r->end_ms, PROBE_SILENT, &silent);
	r->silent_ms = silent.longest_ms;
	drill_client_read(d->client, r->break_ms, r->end_ms, &r->unwritten_ms, &r->unseen_ms);
	r->counts = probe_count(&l, 0, r->break_ms, r->end_ms);
	r->before = drill_holder_at(&h, d->n, DRILL_NOBODY, r->break_ms);
	r->during = drill_holder_at(&h, d->n, unseen(r), r->restore_ms);
	r->after = drill_holder_at(&h, d->n, DRILL_NOBODY, r->end_ms);
	r->switches = drill_switches(&h, d->n, unseen(r), r->break_ms, r->restore_ms) +
		      drill_switches(&h, d->n, DRILL_NOBODY, r->restore_ms, r->end_ms);
	free(h.v);
}

void drill_result_release(struct drill_result *r)
{
	probe_gaps_release(&r->broken);
	probe_gaps_release(&r->restored);
	probe_log_release(&r->samples);
}

/* Always restores the node. If that fails, too, the message has both failures. */
static int break_and_restore(struct drill *d, struct drill_result *r, struct err *err)
{
	const struct drill_trait *t = &drill_traits[r->kind];
	/* An API server takes a while to stop, but a cut strikes at once. */
	int strike_ms = t->takes_api && !t->cuts_off ? STRIKE_MS : 0;
	struct drill_damage dm = {
		.node = d->nodes[r->node],
		.kind = r->kind,
		.sysrq = d->opt.sysrq,
		.seconds = (d->opt.hold_ms + strike_ms) / 1000 + SPARE_S,
	};
	auto_err struct err why = ERR_INIT;
	int rc;

	say(d, r, dm.node->name, t->doing);
	run_before_change(dm.node);
	r->break_ms = clock_ms();
	rc = drill_break(&dm, err);
	if (*dm.note)
		say(d, r, dm.node->name, dm.note);
	if (rc < 0)
		err_wrap(err, "%s", dm.node->name);
	else
		rc = watch_broken(d, r, err);
	r->restore_ms = clock_ms();
	say(d, r, dm.node->name, "restoring");
	if (drill_restore(&dm, &why) < 0)
		rc = rc < 0 ? err_wrap(err, "%s; before that", why.msg) :
			      (*err = why, why = (struct err)ERR_INIT, -1);
	if (rc == 0)
		rc = watch_restored(d, r, err);
	return rc;
}

static bool has_moved(struct drill *d)
{
	struct drill_holdings h = drill_watch_read(d->watch);
	auto_err struct err ignored = ERR_INIT;
	int holder = run_has_vip(d->run) ? drill_holder_at(&h, d->n, DRILL_NOBODY, clock_ms()) :
					   drill_find_leader(d, &ignored);

	free(h.v);
	return holder >= 0 && holder != d->victim;
}

/* Returns -1 if it is unknown. */
static int leads_etcd(struct node *n)
{
	auto_err struct err ignored = ERR_INIT;
	struct etcd_state state;
	auto_kube struct kube *k = n->facts.has_etcd_manifest ?
					   cluster_open_member(n, &state, &ignored) :
					   NULL;

	return k ? state.leader == state.id : -1;
}

static int move_client(struct drill *d, struct err *err)
{
	return inventory_has_outside(d->run->inv) ?
		       0 :
		       run_live_with(d->run, drill_open_client, d, err);
}

struct attempt {
	struct drill *drill;
	struct drill_result *result;
};

static int start_workloads(void *attempt, struct err *err)
{
	const struct attempt *a = attempt;
	struct drill *d = a->drill;

	if (!d->opt.workloads)
		return 0;
	say(d, a->result, d->nodes[d->victim]->name,
	    "starting the drill's pods; the fault will also affect this node's own pods");
	drill_workloads_close(d->workloads);
	d->workloads = drill_workloads_open(d->nodes[d->victim],
					    run_has_vip(d->run) ? NULL : drill_survivor(d), err);
	if (!run_stopped(d->run))
		return d->workloads ? 0 : -1;
	err_clear(err);
	return interrupted(a->result, err);
}

/* The VIP or the leader may move meanwhile, and breaking another node would prove nothing. */
static int find_victim(struct drill *d, struct drill_result *r, struct err *err)
{
	for (int tries = 0; tries < HOLDER_TRIES; tries++) {
		if (drill_check(d, r->kind, err) < 0 || move_client(d, err) < 0 ||
		    run_live_with(d->run, start_workloads, &(struct attempt){ d, r }, err) < 0 ||
		    wait_for_calm(d, r, err) < 0)
			return -1;
		r->node = d->victim;
		r->leads_etcd = leads_etcd(d->nodes[r->node]);
		if (d->opt.node || drill_worker(d) || !has_moved(d))
			return 0;
	}
	return err_set(err, ERR_UNHEALTHY,
		       "the %s keeps moving, so this scenario has not begun; check 'hactl status'",
		       run_has_vip(d->run) ? "VIP" : "controller manager's leader");
}

static int measure(void *attempt, struct err *err)
{
	const struct attempt *a = attempt;
	struct drill *d = a->drill;
	struct drill_result *r = a->result;
	auto_err struct err second = ERR_INIT;
	int rc = break_and_restore(d, r, err);

	evaluate(d, r);
	if (d->workloads && r->struck_ms &&
	    drill_workloads_read(d->workloads, r, rc < 0 ? &second : err) < 0)
		return -1;
	return rc;
}

int drill_run(struct drill *d, enum drill_kind kind, struct drill_result *r, struct err *err)
{
	auto_free char *action = buf_text("run scenario '%s': %s", drill_kind_name(kind),
					  drill_traits[kind].doing);
	int rc;

	*r = (struct drill_result){ .kind = kind, .begin_ms = clock_ms() };
	rc = find_victim(d, r, err);
	if (rc == 0) {
		run_would(d->nodes[r->node], action);
		rc = run_live_with(d->run, measure, &(struct attempt){ d, r }, err);
	}
	drill_workloads_close(TAKE(d->workloads));
	return rc;
}
