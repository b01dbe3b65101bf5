/*
 * Replaces an etcd member on its node, as kubeadm joins one: as a learner, which the quorum does
 * not depend on. No mark is needed. After an interruption, status finds a member that is missing,
 * has not started, or has no vote yet.
 */
#include <inttypes.h>
#include <limits.h>
#include <string.h>

#include "base/file.h"
#include "base/pattern.h"
#include "cluster/live.h"
#include "cluster/member.h"
#include "ha/ha.h"
#include "preflight/etcd.h"
#include "repair/parts.h"
#include "run/stamp.h"
#include "snapshot/snapshot.h"
#include "steps/repair.h"

#define ORDER_MS 8000               /* etcd itself gives up after 7 s */
#define SETTLE_MS 30000             /* etcd refuses changes for 5 s after a member has connected */
#define CATCH_UP_MS (5 * 60 * 1000)

/* etcd as the healthy members see it now. A damaged one may tell another story. */
struct view {
	struct cluster_etcd etcd;
	struct kube *client; /* of the leader, if that answers */
	struct node *through;
};

static void release_view(struct view *v)
{
	cluster_etcd_release(&v->etcd);
	kube_close(v->client);
}
#define auto_view AUTO(release_view)

static bool ask_member(struct node *n, struct view *v)
{
	auto_etcd_members struct etcd_members members = { 0 };
	auto_err struct err ignored = ERR_INIT;
	struct etcd_state state;
	auto_kube struct kube *k = cluster_open_member(n, &state, &ignored);

	if (!k || !state.leader || etcd_list_members(k, ORDER_MS, &members, &ignored) < 0)
		return false;
	cluster_etcd_add(&v->etcd, &state, &members);
	if (v->client && state.id != state.leader)
		return true;
	kube_close(v->client);
	v->client = TAKE(k);
	v->through = n;
	return true;
}

/* Leaves out the member to replace, which still runs if it has only an alarm. Returns true if each
 * other one runs, or is down. */
static bool ask_members(const struct node *target, struct view *v, struct live_wait *w)
{
	const struct run *r = target->run;
	bool is_settled = true;

	release_view(v);
	*v = (struct view){ 0 };
	for (struct node *n = r->nodes; n < run_end(r); n++)
		if (n->remote && status_member_runs(n->status->all, n->status) &&
		    !(n == target && n->status->own.differs))
			is_settled &= live_is_settled(w, n, "quorum", ask_member(n, v));
	return is_settled;
}

static int read_view(const struct node *target, struct view *v, struct err *err)
{
	struct live_wait w = live_begin(target->run);

	RUN_AWAIT(target->run, &w.poll, ask_members(target, v, &w));
	if (v->client && !v->etcd.split && ha_survives_now(v->etcd.voting, v->etcd.running) >= 0)
		return 0;
	return err_set(err, ERR_QUORUM,
		       "the healthy etcd members have no quorum; check 'hactl status'");
}

/* m is the node's member, or NULL. */
typedef int change(struct node *n, const struct view *v, const struct etcd_member *m,
		   struct err *err);

static int attempt(change *try, struct node *n, struct err *err)
{
	auto_view struct view v = { 0 };

	if (read_view(n, &v, err) < 0)
		return -1;
	return try(n, &v, n->name ? cluster_etcd_member(&v.etcd, n) : NULL, err);
}

/* Each attempt checks the quorum again. */
static int patiently(change *try, int limit_ms, struct node *n, struct err *err)
{
	struct clock_poll poll = run_poll(n->run, limit_ms, 1000);

	return RUN_RETRY(n->run, &poll, attempt(try, n, err), err);
}

static const char *peer_url(const struct node *n)
{
	return plane_option(&n->plane.pods[PLANE_ETCD], "initial-advertise-peer-urls") ?: "";
}

static int render(struct node *n, const struct view *v, struct buf *out, struct err *err)
{
	auto_wipe struct buf text = BUF_INIT;

	if (repair_read(n, PLANE_MANIFESTS "etcd.yaml", &text, err) < 0)
		return -1;
	return steps_render_member(&v->etcd, n, n, text.data, out, err);
}

/* ---- before anything changes ---- */

static int check_members(struct node *n, const struct view *v, struct err *err)
{
	const struct etcd_member *own = cluster_etcd_member(&v->etcd, n);

	for (size_t i = 0; i < v->etcd.members.n; i++) {
		const struct etcd_member *m = &v->etcd.members.v[i];

		if (m != own && !m->runs)
			return err_set(
				err, ERR_QUORUM,
				"etcd accepts no new member while the one at %s is not healthy; "
				"start that node first, or remove it with 'hactl remove'",
				m->peer_url);
	}
	if (own && own->runs)
		return err_set(err, ERR_CONFIG,
			       "another node runs the etcd member at %s; correct %s", own->peer_url,
			       n->run->inv->path);
	return 0;
}

static int look_join(struct node *n, struct err *err)
{
	auto_wipe struct buf manifest = BUF_INIT;
	auto_view struct view v = { 0 };

	if (!strstr(peer_url(n), n->address) || strchr(peer_url(n), ','))
		return err_set(err, ERR_CONFIG, "etcd's peer URL is not at %s", n->address);
	if (cluster_check_same(n->run, err) < 0 || read_view(n, &v, err) < 0 ||
	    check_members(n, &v, err) < 0 || render(n, &v, &manifest, err) < 0 ||
	    steps_check_room(n, v.etcd.answers->db_size, err) < 0)
		return -1;
	if (n->facts.curl &&
	    !cluster_reaches(n, v.through->address, node_plane(v.through)->peer_port))
		return err_set(err, ERR_UNHEALTHY, "cannot reach etcd on %s; run 'hactl preflight'",
			       v.through->name);
	preflight_check_member(n);
	preflight_check_member(v.through);
	return problem_stop(n->run, err);
}

STEP(check_join, .name = "member-check", .doing = "checking that a new etcd member can join",
     .check = look_join);

static int save_snapshot(struct node *n, struct err *err)
{
	auto_view struct view v = { 0 };

	if (read_view(n, &v, err) < 0)
		return -1;
	/* an etcd machine lacks the cluster's keys */
	struct node *from = v.through->inv->is_etcd ? snapshot_choose(n->run, err) : v.through;

	return from ? snapshot_save(from, n, "repair", err) : -1;
}

STEP(snapshot, .name = "snapshot", .doing = "saving a snapshot of etcd",
     .action = "save a snapshot of etcd", .apply = save_snapshot);

/* ---- the exchange ---- */

/* A member that has never started is as good as a new one. */
static int try_removal(struct node *, const struct view *v, const struct etcd_member *m,
		       struct err *err)
{
	if (m && *m->name && etcd_remove_member(v->client, ORDER_MS, m->id, err) < 0)
		return -1;
	return 0;
}

static int remove_old(struct node *n, struct err *err)
{
	return patiently(try_removal, SETTLE_MS, n, err);
}

STEP(leave, .name = "etcd-leave", .doing = "removing its etcd member",
     .action = "remove its etcd member", .done = "removed its etcd member", .apply = remove_old);

static int try_addition(struct node *n, const struct view *v, const struct etcd_member *m,
			struct err *err)
{
	return member_try_addition(v->client, &v->etcd, m, peer_url(n), err);
}

static int start_new(struct node *n, struct err *err)
{
	auto_wipe struct buf manifest = BUF_INIT;
	auto_view struct view v = { 0 };

	if (patiently(try_addition, SETTLE_MS, n, err) < 0 || read_view(n, &v, err) < 0 ||
	    render(n, &v, &manifest, err) < 0)
		return -1;
	return repair_call(n, (struct repair_call){ .how = "start_member", .text = manifest.data },
			   err);
}

STEP(start, .name = "etcd-start", .doing = "starting a new etcd member",
     .action = "move etcd's data to /var/lib/hactl, and start a new member",
     .done = "moved etcd's data to /var/lib/hactl, and started a new member", .apply = start_new);

static int try_promotion(struct node *, const struct view *v, const struct etcd_member *m,
			 struct err *err)
{
	return member_try_promotion(v->client, m, err);
}

/* An API server cannot use a learner, and has ended meanwhile. */
static int promote_new(struct node *n, struct err *err)
{
	if (patiently(try_promotion, CATCH_UP_MS, n, err) < 0)
		return -1;
	return repair_call(n, (struct repair_call){ .how = "wake", "kube-apiserver" }, err);
}

STEP(promote, .name = "etcd-promote", .doing = "waiting until the new etcd member has all data",
     .action = "give the new etcd member a vote", .done = "gave the new etcd member a vote",
     .apply = promote_new);

static int cure_member(struct node *n, struct err *err)
{
	static run_work *const steps[] = { repair_check_kubelet,
					   check_join,
					   repair_compare_members,
					   snapshot,
					   leave,
					   start,
					   promote };

	n->etcd_id = 0;
	for (size_t i = 0; i < countof(steps); i++)
		if (steps[i](n, err) < 0)
			return -1;
	return 0;
}

/* etcd accepts no new member while one is down. */
static bool lacks_other_member(const struct status *st, const struct status_node *n)
{
	const struct etcd_member *own = cluster_etcd_member(&st->etcd, n->node);

	for (size_t i = 0; i < st->etcd.members.n; i++)
		if (&st->etcd.members.v[i] != own && !st->etcd.members.v[i].runs)
			return true;
	return false;
}

/* A member that was forced to run alone has a quorum, too, but not most of the disks. */
static bool can_replace_member(const struct status *st, const struct status_node *n)
{
	int others = 0, disks = 0;

	for (const struct status_node *o = st->nodes; o < st->nodes + st->machines; o++) {
		others += o != n && status_member_runs(st, o);
		disks += run_holds_member(o->node) &&
			 (o->node->facts.has_etcd_data || o->ssh.answer != STATUS_OK);
	}
	return 2 * others > disks && others >= ha_majority(st->etcd.voting) &&
	       !lacks_other_member(st, n) && *node_plane(n->node)->etcd_dir &&
	       !plane_option(&n->node->plane.pods[PLANE_ETCD], "wal-dir");
}

static void advise_snapshot(const struct status *st, struct problem *p)
{
	auto_free char *stamp = run_find_stamp(st->run);
	auto_buf struct buf path = BUF_INIT;
	auto_err struct err ignored = ERR_INIT;
	bool is_known = file_read(stamp, PATH_MAX, &path, &ignored) == 0 &&
			!pattern_matches("*[!-A-Za-z0-9_./+:]*", buf_str(&path), 0) &&
			access(buf_str(&path), R_OK) == 0;
	auto_free char *command = buf_text("hactl etcd restore %s", is_known ? path.data : "FILE");

	status_advise_command(p, command,
			      "restore your last snapshot, which loses later changes; 'hactl etcd "
			      "snapshots' lists those on the nodes");
}

static size_t count_damaged(const struct status *st)
{
	size_t damaged = 0;

	for (size_t i = 0; i < st->machines; i++)
		damaged += st->nodes[i].own.is_damaged;
	return damaged;
}

/* While a node is off, a quorum may return with it. */
static void advise_restore(const struct status *st, struct problem *p)
{
	size_t damaged = count_damaged(st), left = run_count_members(st->run) - damaged;
	const struct status_node *whole = NULL;

	for (const struct status_node *n = st->nodes; n < st->nodes + st->machines; n++)
		if (!n->own.is_damaged && run_holds_member(n->node) && n->ssh.answer == STATUS_OK &&
		    n->node->facts.has_etcd_data &&
		    (!whole || n->etcd.raft_index > whole->etcd.raft_index))
			whole = n;
	if (!left) {
		advise_snapshot(st, p);
	} else if (whole && damaged >= left) {
		auto_free char *command = buf_text("hactl etcd restore --from-member %s%s",
						   whole->inv->name,
						   left == 1 ? " --skip-newest-check" : "");

		status_advise_command(p, command, "continue with the data of that node");
	}
}

static void advise_member(const struct status *st, struct problem *p)
{
	if (status_can_cure(st, p->node->status, p->cure))
		status_advise_command(p, "hactl repair NODE",
				      "continue, after you have corrected the error above");
	else if (status_survives(st) < 0)
		advise_restore(st, p);
	else if (!st->etcd.split &&
		 (count_damaged(st) > 1 || !lacks_other_member(st, p->node->status)))
		status_advise_command(p, "hactl remove NODE", "reset the node, then join it again");
}

const struct cure repair_member = {
	.text = "replace the member after a snapshot",
	.problems = "etcd-member-damaged",
	.needs = NEEDS_SETTLED | NEEDS_QUORUM,
	.can = can_replace_member,
	.is_alone = true,
	.advise = advise_member,
	.each = cure_member,
};

static void advise_difference(const struct status *st, struct problem *p)
{
	char *fix = status_can_cure(st, p->node->status, p->cure) ?
			    strs_copy("keep this node's data, and follow the steps above") :
			    status_advise_difference(st, p->node->status);

	if (fix)
		problem_set_fix(p, fix);
}

const struct cure repair_difference = {
	.text = "compare the other members, and replace this one only if they agree",
	.problems = "etcd-data-differs",
	.needs = NEEDS_SETTLED | NEEDS_QUORUM,
	.can = can_replace_member,
	.is_alone = true,
	.advise = advise_difference,
	.each = cure_member,
};

/* ---- what an interruption or a move leaves ---- */

static int try_learners(struct node *, const struct view *v, const struct etcd_member *m,
			struct err *err)
{
	for (m = v->etcd.members.v; m < v->etcd.members.v + v->etcd.members.n; m++) {
		if (!*m->name && etcd_remove_member(v->client, ORDER_MS, m->id, err) < 0)
			return -1;
		if (*m->name && m->learner && etcd_promote(v->client, ORDER_MS, m->id, err) < 0)
			return -1;
	}
	return 0;
}

static int settle_learners(struct node *all, struct err *err)
{
	return patiently(try_learners, SETTLE_MS, all, err);
}

STEP(learners, .name = "etcd-learners", .doing = "promoting or removing unfinished etcd members",
     .action = "promote or remove unfinished etcd members",
     .done = "promoted or removed unfinished etcd members", .apply = settle_learners);

static int cure_learners(struct run *r, struct err *err)
{
	return learners(&r->all, err);
}

const struct cure repair_learners = {
	.text = "promote members that run, and remove those that never started",
	.problems = "@(etcd-learner|etcd-member-not-started)",
	.needs = NEEDS_QUORUM,
	.all = cure_learners,
};

static int try_update(struct node *n, const struct view *v, const struct etcd_member *m,
		      struct err *err)
{
	return m ? etcd_move_member(v->client, ORDER_MS, m->id, peer_url(n), err) : 0;
}

static int update_url(struct node *n, struct err *err)
{
	return patiently(try_update, SETTLE_MS, n, err);
}

STEP(cure_peer_url, .name = "etcd-update", .doing = "giving etcd the new address",
     .action = "give etcd the new address", .done = "gave etcd the new address",
     .apply = update_url);

const struct cure repair_peer_url = {
	.text = "update the member",
	.problems = "etcd-address-outdated",
	.needs = NEEDS_SETTLED | NEEDS_QUORUM,
	.each = cure_peer_url,
};
