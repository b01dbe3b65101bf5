/*
 * Starts the members. The first one starts alone, and each other joins as a learner, which the
 * quorum does not depend on. No mark is needed: etcd's list and the machine's files show what is
 * left.
 */
#include <string.h>

#include "cluster/live.h"
#include "cluster/member.h"
#include "ha/ha.h"
#include "members/members.h"

#define SETTLE_MS 60000 /* etcd refuses changes for 5 s after a member has connected */
#define CATCH_UP_MS (15 * 60 * 1000)

static int check_certificates(struct node *n, struct err *err)
{
	if (node_facts(n, err) < 0)
		return -1;
	return run_done_if(members_is_ours(n) && facts_pki(&n->facts, "apiserver-etcd-client.crt"),
			   "the machine lacks etcd's certificates");
}

static int write_certificates(struct node *n, struct err *err)
{
	return members_run(n, "certificates", nullptr, err);
}

STEP(certify, .name = "etcd-certificates", .doing = "creating etcd's certificates",
     .action = "create etcd's certificates", .check = check_certificates,
     .apply = write_certificates);

/* ---- the first member ---- */

static bool is_founded(const struct node *n)
{
	const char *state = plane_option(&n->plane.pods[PLANE_ETCD], "initial-cluster-state");

	return node_is_seen(n) && n->facts.has_etcd_data &&
	       (!n->inv->is_etcd || (state && !strcmp(state, "existing")));
}

static int check_founded(struct node *n, struct err *err)
{
	return node_facts(n, err) < 0 ? -1 : run_done_if(is_founded(n), "etcd has not started");
}

static int start_first(struct node *n, struct err *err)
{
	struct clock_poll poll;

	if (members_run(n, "found", nullptr, err) < 0 || node_facts(n, err) < 0)
		return -1;
	poll = run_poll(n->run, SETTLE_MS, 250);
	return RUN_RETRY(n->run, &poll, cluster_ask_member(n, err) > 0 ? 0 : -1, err);
}

STEP(found, .name = "etcd-init", .doing = "starting etcd", .action = "start etcd",
     .done = "started etcd", .check = check_founded, .apply = start_first);

int members_found(struct node *n, struct err *err)
{
	if (members_copy_keys(n, err) < 0 || certify(n, err) < 0 || found(n, err) < 0)
		return -1;
	n->would_join = n->run->would_change;
	return 0;
}

/* A machine that does not answer may have the data. */
static int need_first(struct run *r, struct err *err)
{
	struct node *first = r->nodes + r->n;

	if (run_any(r, cluster_has_member)) /* etcd moves */
		return 0;
	for (const struct node *n = first; n < run_end(r); n++)
		if (is_founded(n))
			return 0;
	for (const struct node *n = first; n < run_end(r); n++)
		if (!node_is_seen(n) || (n != first && n->facts.has_etcd_data))
			return r->now->api ?
				       0 :
				       err_set(err, ERR_CONNECT,
					       "cannot tell whether %s has etcd's data; start it, "
					       "and check 'hactl status'",
					       n->name);
	if (!first->target)
		return err_set(err, ERR_FAILED, "etcd does not run yet; run 'hactl apply'");
	return members_found(first, err);
}

/* ---- the others ---- */

/* The caller frees it. */
static char *peer_url(const struct node *n)
{
	return buf_text(strchr(n->address, ':') ? "https://[%s]:%d" : "https://%s:%d", n->address,
			node_plane(n)->peer_port);
}

/* Opens another member that has a leader. */
static struct kube *open_other(const struct node *n, const struct cluster_etcd *e, struct err *err)
{
	struct etcd_state state;

	for (struct node *o = n->run->nodes; o < run_end(n->run); o++) {
		const struct etcd_member *m = cluster_has_member(o) ? cluster_etcd_member(e, o) :
								      nullptr;

		if (o != n && m && m->runs)
			return cluster_open_member(o, &state, err);
	}
	err_set(err, ERR_QUORUM, "no etcd member has a leader; check 'hactl status'");
	return nullptr;
}

/* Takes one step towards a learner that has never started, and fails until there is one. */
static int try_addition(struct node *n, struct cluster_etcd *e, struct err *err)
{
	cluster_etcd_release(e);
	if (cluster_ask_etcd(n->run, e, err) < 0)
		return -1;
	const struct etcd_member *m = cluster_etcd_member(e, n);
	auto_kube struct kube *k = open_other(n, e, err);
	auto_free char *url = peer_url(n);

	if (!k)
		return -1;
	if (!m || (m->learner && !*m->name && !strcmp(m->peer_url, url)))
		return member_try_addition(k, e, m, url, err);
	if ((!m->learner && ha_can_remove_member(e->voting, e->running, m->runs, err) < 0) ||
	    cluster_remove_member(n->run, m, err) < 0)
		return -1;
	n->etcd_id = 0;
	return err_set(err, ERR_UNHEALTHY, "etcd does not list the new member");
}

static int try_promotion(struct node *n, struct err *err)
{
	auto_cluster_etcd struct cluster_etcd e = {};

	if (cluster_ask_etcd(n->run, &e, err) < 0)
		return -1;
	const struct etcd_member *m = cluster_etcd_member_at(&e, n);

	if (m && m->runs)
		return 0;
	auto_kube struct kube *k = open_other(n, &e, err);

	if (!k || member_try_promotion(k, m, err) < 0)
		return -1;
	return err_set(err, ERR_UNHEALTHY, "the new etcd member does not answer with a vote");
}

/* A voting member that has its data stays, also if it is down. Without its data, it cannot. */
static int check_joined(struct node *n, struct err *err)
{
	auto_cluster_etcd struct cluster_etcd e = {};

	if (node_facts(n, err) < 0)
		return -1;
	if (!is_founded(n) || !n->facts.has_etcd_manifest)
		return run_done_if(false, "the machine has no etcd member");
	if (live_etcd(n->run, &e, err) < 0)
		return -1;
	const struct etcd_member *m = cluster_etcd_member_at(&e, n);
	auto_err struct err down = ERR_INIT;

	if (!m && e.split && cluster_ask_member(n, &down) > 0)
		return err_set(err, ERR_UNHEALTHY,
			       "the etcd machines form two clusters; turn off those with the wrong "
			       "data, and give new machines their addresses");
	return run_done_if(!e.leader || (m && !m->learner), "its etcd member %s",
			   m ? "has no vote" : "was removed");
}

/* hactl cannot tell whether the machine at the other address still runs. */
static int check_namesake(struct node *n, const struct cluster_etcd *e, struct err *err)
{
	const struct etcd_member *m = cluster_etcd_member(e, n);
	const struct run_options *opt = &n->run->opt;

	if (!m || cluster_etcd_member_at(e, n))
		return 0;
	auto_free char *why = buf_text("etcd already has a member of this name at '%s'",
				       m->peer_url);

	if (opt->confirm_reset && opt->confirm_reset(opt->yes_ctx, n->name, why))
		return 0;
	return err_set(err, ERR_FAILED, "%s; if that machine is gone for good, use --rejoin %s",
		       why, n->name);
}

static int start_other(struct node *n, struct err *err)
{
	auto_cluster_etcd struct cluster_etcd e = {};

	if (live_etcd(n->run, &e, err) < 0 || check_namesake(n, &e, err) < 0)
		return -1;
	struct clock_poll poll = run_poll(n->run, SETTLE_MS, 500);

	if (RUN_RETRY(n->run, &poll, try_addition(n, &e, err), err) < 0)
		return -1;
	auto_free char *peers = member_list_peers(&e, cluster_etcd_member_at(&e, n), n->name);

	if (members_run(n, "join", peers, err) < 0)
		return -1;
	poll = run_poll(n->run, CATCH_UP_MS, 500);
	if (RUN_RETRY(n->run, &poll,
		      node_read_facts(n, false, 0, err) < 0 ? -1 : try_promotion(n, err), err) < 0)
		return node_explain(n, err);
	return 0;
}

int members_join(struct node *n, struct err *err)
{
	static const struct step step = { .name = "etcd-join",
					  .doing = "joining etcd",
					  .action = "join etcd",
					  .done = "joined etcd",
					  .check = check_joined,
					  .apply = start_other };

	if (run_step(n, &step, err) < 0)
		return -1;
	n->would_join = n->inv->is_etcd && n->run->would_change && !members_has_pod(n);
	return 0;
}

static bool needs_member(const struct node *n)
{
	return n->inv->is_etcd && n->target && n->remote && !n->would_join;
}

static bool needs_certificates(const struct node *n)
{
	return needs_member(n) && !(members_has_pod(n) && n->facts.has_etcd_data);
}

int members_apply(struct run *r, struct err *err)
{
	if (!r->netcd)
		return 0;
	run_phase(r, "etcd");
	if (need_first(r, err) < 0 ||
	    run_each_machine(r, needs_member, 1, members_copy_keys, err) < 0 ||
	    run_each_machine(r, needs_certificates, 0, certify, err) < 0 ||
	    run_each_machine(r, needs_member, 1, members_join, err) < 0)
		return -1;
	return members_connect(r, err);
}
