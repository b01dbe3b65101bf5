#include "cluster/member.h"

#include <inttypes.h>
#include <string.h>

#include "cluster/live.h"
#include "cluster/serve.h"

#define ORDER_MS 8000 /* etcd itself gives up after 7 s */

/* ---- joining ---- */

int member_try_addition(struct kube *k, const struct cluster_etcd *e, const struct etcd_member *m,
			const char *url, struct err *err)
{
	if (m && !*m->name)
		return 0;
	/* the alarm of a removed member would stay */
	if (etcd_forget_alarms(k, ORDER_MS, &e->members, err) < 0 ||
	    (!m && etcd_add_learner(k, ORDER_MS, url, err) < 0))
		return -1;
	return err_set(err, ERR_UNHEALTHY, "etcd does not list the new member");
}

int member_try_promotion(struct kube *k, const struct etcd_member *m, struct err *err)
{
	if (!m || !*m->name)
		return err_set(err, ERR_UNHEALTHY, "the new etcd member has not started");
	return m->learner ? etcd_promote(k, ORDER_MS, m->id, err) : 0;
}

char *member_list_peers(const struct cluster_etcd *e, const struct etcd_member *own,
			const char *name)
{
	struct buf list = BUF_INIT;

	for (const struct etcd_member *m = e->members.v; m < e->members.v + e->members.n; m++) {
		auto_free char *id = buf_text("%" PRIx64, m->id);
		const char *known = *m->name ? m->name : id;

		buf_printf(&list, "%s%s=%s", list.len ? "," : "", m == own ? name : known,
			   m->peer_url);
	}
	return buf_detach(&list);
}

/* ---- leaving ---- */

static int check_member(struct node *n, struct err *err)
{
	auto_cluster_etcd struct cluster_etcd e = { .voting = 0 };
	const struct etcd_member *m;

	if (live_etcd(n->run, &e, err) < 0)
		return -1;
	if (cluster_etcd_member(&e, n))
		return run_done_if(false, "etcd lists its member");
	m = n->etcd_id ? NULL : cluster_unknown_member(n->run, &e);
	if (!m)
		return 1;
	if (cluster_can_lose(n, err) < 0)
		return -1;
	run_warn(n,
		 "the etcd member at %s matches no node; if it is this node's, run "
		 "'etcdctl member remove %" PRIx64 "'",
		 m->peer_url, m->id);
	return 1;
}

/* Each attempt checks the quorum again. */
static int remove_member(struct node *n, struct err *err)
{
	struct clock_poll poll = run_poll(n->run, LIVE_LAST_MS, 1000);

	do {
		auto_cluster_etcd struct cluster_etcd e = { .voting = 0 };
		const struct etcd_member *m;

		err_clear(err);
		if (live_etcd(n->run, &e, err) < 0 || cluster_can_lose(n, err) < 0)
			return -1;
		m = cluster_etcd_member(&e, n);
		if (!m || cluster_remove_member(n->run, m, err) == 0)
			return 0;
	} while (run_pause(n->run, &poll));
	return -1;
}

STEP(leave, .name = "etcd-leave", .doing = "removing its etcd member",
     .action = "remove its etcd member", .done = "removed its etcd member", .check = check_member,
     .apply = remove_member);

int member_leave(struct node *n, struct err *err)
{
	return run_holds_member(n) ? leave(n, err) : 0;
}
