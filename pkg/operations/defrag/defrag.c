#include <string.h>

#include "cluster/etcd.h"
#include "defrag/defrag.h"
#include "round/round.h"

#define ASK_MS 5000
#define RESTART_MS 60000
#define COMPACT_MS (2 * 60 * 1000)
#define DEFRAGMENT_MS (15 * 60 * 1000) /* seconds for each GB, more on slow disks */

static int defragment(struct node *n, struct err *err)
{
	struct etcd_state state;
	auto_kube struct kube *k = cluster_open_member(n, &state, err);

	return k ? etcd_defragment(k, DEFRAGMENT_MS, err) : -1;
}

STEP(work, .name = "defragment", .doing = "defragmenting etcd", .action = "defragment etcd",
     .done = "defragmented etcd", .apply = defragment);

/* ---- the alarm ---- */

static struct kube *open_any(struct run *r, struct etcd_state *state, struct err *err)
{
	struct node *n = cluster_choose_own_member(r, err);

	return n ? cluster_open_member(n, state, err) : NULL;
}

/* Returns 1 if no member has reached its quota. */
static int check_alarm(struct node *all, struct err *err)
{
	auto_strs struct strs alarms = STRS_INIT;
	struct etcd_state state;
	auto_kube struct kube *k = open_any(all->run, &state, err);

	if (!k || etcd_list_alarms(k, ASK_MS, &alarms, err) < 0)
		return -1;
	for (size_t i = 0; i < alarms.n; i++)
		if (!strncmp(alarms.v[i], "NOSPACE", 7))
			return run_done_if(false, "etcd has the alarm %s", alarms.v[i]);
	return 1;
}

static int compact(struct node *all, struct err *err)
{
	struct etcd_state state;
	auto_kube struct kube *k = open_any(all->run, &state, err);

	return k ? etcd_compact(k, COMPACT_MS, state.revision, err) : -1;
}

static int disarm_all(struct node *all, struct err *err)
{
	struct etcd_state state;
	auto_kube struct kube *k = open_any(all->run, &state, err);

	return k ? etcd_disarm(k, ASK_MS, err) : -1;
}

/* etcd 3.4 fails its liveness probe while it has an alarm, so kubelets restart its members. */
static int apply_compact(struct node *all, struct err *err)
{
	struct clock_poll poll = run_poll(all->run, RESTART_MS, 500);

	return RUN_RETRY(all->run, &poll, compact(all, err), err);
}

static int check_disarmed(struct node *all, struct err *err)
{
	struct clock_poll poll = run_poll(all->run, RESTART_MS, 1000);

	return RUN_RETRY(all->run, &poll, check_alarm(all, err), err);
}

static int apply_disarm(struct node *all, struct err *err)
{
	struct clock_poll poll = run_poll(all->run, RESTART_MS, 500);

	return RUN_RETRY(all->run, &poll, disarm_all(all, err), err);
}

/* API servers do this every 5 minutes, but not while etcd refuses writes. */
STEP(drop_history, .name = "compact", .doing = "deleting etcd's history",
     .action = "delete etcd's history", .done = "deleted etcd's history", .apply = apply_compact);

static int defragment_member(struct node *n, struct err *err)
{
	return run_holds_member(n) ? work(n, err) : 0;
}

int defrag_scrub(struct run *r, struct err *err)
{
	if (!run_has_members(r)) {
		run_warn(&r->all,
			 "snapshots of the external etcd still have the Secrets' earlier form; run "
			 "'etcdctl compact', and then 'etcdctl defrag' on each member");
		return 0;
	}
	if (drop_history(&r->all, err) < 0)
		return -1;
	return round_each(r,
			  &(struct round){ .work = defragment_member,
					   .takes_etcd = true,
					   .restarts_nothing = true },
			  err);
}

STEP(clear_alarm, .name = "disarm", .doing = "clearing the NOSPACE alarm",
     .action = "clear the NOSPACE alarm", .done = "cleared the NOSPACE alarm",
     .check = check_disarmed, .apply = apply_disarm);

int defrag_members(struct run *r, bool disarm, struct err *err)
{
	const struct round round = { .work = defragment_member,
				     .takes_etcd = true,
				     .restarts_nothing = true };
	int space = check_disarmed(&r->all, err);

	if (space < 0)
		return -1;
	if (!space && !disarm)
		run_warn(&r->all, "etcd refuses writes until its alarm is cleared; use --disarm");
	disarm &= !space;
	if ((disarm && drop_history(&r->all, err) < 0) || round_each(r, &round, err) < 0)
		return -1;
	return disarm ? clear_alarm(&r->all, err) : 0;
}

int defrag_make_space(struct run *r, struct err *err)
{
	if (drop_history(&r->all, err) < 0 ||
	    run_each_machine(r, run_target, 1, defragment_member, err) < 0)
		return -1;
	return clear_alarm(&r->all, err);
}
